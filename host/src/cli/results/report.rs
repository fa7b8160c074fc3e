//! The result of one run. `work/watch.rs` builds it, and the short text, the verbose text and JSON all show it.
//!
//! A *ruling* is the result of one property. A violation need not be a *failure*, because a scenario can expect it.
//! The *scope* counts the requested faults and checks, and a *gap* is one that did not happen. A *guest* is a Raft
//! node written for raftbox. The *digest* is a hash of all events.

use super::opened_link::StageVerdict;
use crate::Error;
use crate::cluster::Built;
use raftbox_check::Ruling;
use raftbox_event::trace::Digest;
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId, names, one_line};
use raftbox_explain::summary::Summary;
use raftbox_observe::nodes::{Node, State as Power};
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::judgement::{Failure, failures};
use raftbox_scenario::plan::Header;
use raftbox_sim::scheduler::script::Remark;
use raftbox_sim::simulation::Record;
use raftbox_sim::world::turn::LogLine;
use raftbox_tools::hunt::{Outcome, tally};
use raftbox_tools::scope::{Gap, Item, Scope, Topic};
use raftbox_tools::search::Conclusion;

/// The maximum number of guest errors to print.
const ERRORS_MAX: usize = 5;

/// The level of an error in a guest's log.
const ERROR_LEVEL: u32 = 1;

/// The report of a run.
pub(crate) struct Report<'a> {
    pub(crate) header: &'a Header,
    pub(crate) record: Record,
    /// The number of calls into nodes.
    pub(crate) turns: u64,
    pub(crate) wall_us: u64,
    pub(crate) cpu_us: u64,
    pub(crate) rulings: Vec<Ruling>,
    /// The story, and the last state of each node.
    pub(crate) summary: Summary,
    /// The counts of faults and progress, which a search sums up over its seeds.
    pub(crate) counts: tally::Tally,
    pub(crate) scope: Scope,
    /// Whether gaps in the scope prevent a pass. They do not in a replay, a link or a lesson, which only repeat a run.
    pub(crate) requires_scope: bool,
    /// The remarks about steps. `None` in a replay, which performs no steps.
    pub(crate) remarks: Option<Vec<Remark>>,
    /// The expectations of the scenario and its steps. `None` in a replay.
    pub(crate) expectations: Option<Expectations>,
    /// Whether the user runs a guest of their own.
    pub(crate) has_own_guest: bool,
    /// The states of nodes that belong to a violation, or that the user asked for.
    pub(crate) states: Vec<NodeState>,
    /// The number of events that were printed as the start of the run's JSON object, if the user asked for them.
    pub(crate) json_event_count: Option<u64>,
    /// The verdict of the workshop, if the run is that of a link to one of its stages.
    pub(crate) stage: Option<StageVerdict>,
}

impl Report<'_> {
    /// Adds the faults and checks that the scenario asks for to the scope. The run then passes only if they happened.
    pub(crate) fn require_scope_of(&mut self, built: &Built) {
        // A regression test from `raftbox keep` also asks for the situation in which its bug once appeared.
        if let Some(goal) = built.kept_goal() {
            let has_violation = self.failures().iter().any(Failure::is_violation);
            self.scope.add_situation(goal, has_violation);
            self.counts.recorded.add_situation(goal, has_violation);
        }
        self.scope.merge(&built.scope);
        self.requires_scope = true;
    }

    /// Lets a stage of the workshop decide the result.
    pub(crate) fn defer_to_stage(&mut self, verdict: StageVerdict) {
        // The plan of a stage lists the properties that it does not judge as known failures. No student wrote those.
        let unjudged = &self.header.plan.scenario.known;
        for known in unjudged {
            self.scope.remove(Topic::Known, &known.to_string());
        }
        if !unjudged.is_empty() {
            let properties = names(unjudged.iter().map(|known| &known.property));
            let item =
                Item::counted(unjudged.len() as u64).because(format_args!("this run does not judge {properties}"));
            self.scope.add(Topic::LeftOut, "properties", item);
        }
        self.stage = Some(verdict);
    }

    pub(crate) fn conclusion(&self) -> Conclusion {
        if let Some(stage) = &self.stage {
            return stage.result;
        }
        let required_scope = if self.requires_scope { &self.scope } else { &Scope::default() };
        Conclusion::of(&self.failures(), required_scope, None)
    }

    /// Whether the run has a failure of its own, or by the rules of its stage.
    pub(crate) fn has_failed(&self) -> bool {
        !self.failures().is_empty() || self.stage.as_ref().is_some_and(|stage| stage.failure.is_some())
    }

    pub(crate) fn is_pass(&self) -> bool {
        self.conclusion() == Conclusion::Pass
    }

    /// Returns the unexpected violations, the undecided properties and the unmet expectations.
    pub(crate) fn failures(&self) -> Vec<Failure> {
        let expectations = self.expectations.as_ref().map(|expectations| expectations.results.as_slice());
        let last_event = self.record.trace.events().saturating_sub(1);
        failures(&self.header.plan.scenario, expectations, &self.rulings, last_event)
    }

    /// Returns the first errors that guests logged, each with its node.
    pub(crate) fn logged_errors(&self) -> impl Iterator<Item = String> {
        // The message of the first trap is skipped, because the verdict already shows it.
        let is_new_error = |line: &LogLine| line.level == ERROR_LEVEL && self.record.trap() != Some(line.line.as_str());
        let errors = self.record.log.iter().filter(move |(_, line)| is_new_error(line)).take(ERRORS_MAX);
        errors
            .map(|(event, line)| format!("{} at event {event}: {}", Endpoint::of_node(line.node), one_line(&line.line)))
    }

    /// Returns an error if every node halted at its first boot. The guest then rejected its settings.
    pub(crate) fn check_settings_accepted(&self) -> Result<(), Error> {
        let halted_at_boot = |node: &Node| node.state == Power::Halted && node.durable == 0 && node.term == 0;
        if let Some(reason) = &self.summary.halted
            && self.summary.story.nodes().iter().all(|(_, node)| halted_at_boot(node))
        {
            return Err(Built::rejected_settings_error(reason));
        }
        Ok(())
    }

    pub(crate) fn digest(&self) -> Digest {
        self.record.trace.digest()
    }

    /// Returns the run as one seed of a search.
    pub(crate) fn outcome(&self) -> Outcome {
        Outcome {
            seed: self.header.plan.seed,
            digest: self.digest(),
            events: self.record.trace.events(),
            broken: self.failures(),
            tally: self.counts.clone(),
        }
    }

    /// Whether the report prints a gap. Most gaps only limit a pass, so a failure or a replay leaves them out.
    pub(crate) fn is_relevant(&self, gap: &Gap) -> bool {
        let has_own_mix = self.header.plan.scenario.faults.swarm;
        gap.is_observation() || (self.requires_scope && self.failures().is_empty() && gap.concerns_one_run(has_own_mix))
    }
}

/// The state of a node after an event.
#[derive(Clone, Debug)]
pub(crate) struct NodeState {
    pub(crate) node: NodeId,
    pub(crate) event: EventNumber,
    pub(crate) at: Micros,
    pub(crate) text: String,
}
