//! Explains a violation by guests: follows its [clues](Clue) back to the turns that caused them.
//!
//! A *guest* is a Raft module for raftbox's own interface, and reports each of its steps. A *turn* is one run of a
//! guest after one input, such as a message or an alarm. Its *actions* are what the guest does then.
//!
//! A checker reports a violation as a [`Breach`], with clues such as "entry 7 of S2" or "the vote of S3". For each kind
//! of clue, a rule finds the actions that made it so: the append, the sync, the crash that lost it. Each turn with such
//! an action becomes one line of the *account*, the short explanation of the failure.
//!
//! [`Evidence`](crate::evidence::Evidence) records the [`Turns`] of the run, and then calls this file once.
//!
//! | file | concept |
//! |---|---|
//! | `turns` | the turns of a run, with their inputs and their actions |
//! | `clue_tracer` | the turns that the rules have found so far |
//! | `entries` | the rules for entries and their commits |
//! | `states` | the rules for state machines, syncs and requests |
//! | `votes` | the rules for votes, elections, leases and members |
//! | `progress` | the last state of a node that makes no progress |
//! | `words` | a turn as a sentence |

mod clue_tracer;
mod entries;
mod progress;
mod states;
mod turns;
mod votes;
mod words;

pub(crate) use turns::Turns;

use crate::account_line::Line;
use crate::evidence::{Category, DescribedIncident};
use crate::phrases::Describe;
use clue_tracer::ClueTracer;
use raftbox_check::duties::{Duty, MissedDuty};
use raftbox_check::{Breach, Clue};
use raftbox_event::{EventNumber, NodeId};
use std::ops::Range;
use turns::{Act, Input};

/// The most faults of a disk that are shown before one start of its node.
const DISK_FAULTS_MAX: usize = 2;

/// The turns that have caused a violation, as lines of its account.
#[derive(Clone, Debug, Default)]
pub(crate) struct CausalTurns {
    /// A cluster that only fails to make progress usually has none.
    pub(crate) violating_turn: Option<ViolatingTurn>,
    /// The other lines, the most important one first.
    pub(crate) lines: Vec<Line>,
}

/// The turn that shows the violation.
#[derive(Clone, Debug)]
pub(crate) struct ViolatingTurn {
    pub(crate) node: NodeId,
    /// The events of its turn.
    pub(crate) events: Range<EventNumber>,
    pub(crate) line: Line,
}

impl CausalTurns {
    /// Follows the clues of a violation. `incidents` has the run's faults and restarts, each with its sentence.
    pub(crate) fn from_clues(
        turns: &Turns<'_>,
        breach: &Breach,
        missed_duty: Option<MissedDuty>,
        incidents: &[DescribedIncident],
        describe: Describe<'_>,
    ) -> Self {
        let mut tracer = ClueTracer::new(turns, breach);

        // The turns end at the violation, so their last action usually shows it. But a lack of progress is found by a
        // time limit, which ends in an arbitrary event.
        let is_standstill = turns.clues.iter().any(|clue| matches!(clue, Clue::Progress(..)));
        if !is_standstill
            && let Some(last_action) = turns.actions.last()
            && last_action.moment.number() == breach.event
        {
            let traced = tracer.add_violation(last_action);

            // A trap, such as a panic, says little by itself. So add the node's state, if it has reported one.
            let state = last_action.before;
            if matches!(last_action.act, Act::Trap | Act::Error) && state.role.is_some() {
                traced.remark(state.to_string());
            }
        }

        // A *duty* is a step that a node should have taken, such as a reply. Skip the two duties of the whole cluster,
        // because no single turn triggers them.
        let missed_duty =
            missed_duty.filter(|missed| !matches!(missed.duty, Duty::StartElection | Duty::EndSplitVotes));
        if let Some(missed) = &missed_duty {
            tracer.trace_duty(missed);
        }

        // The last states of other running nodes would only distract from a missing step.
        let is_bystander = |node| {
            missed_duty.is_some_and(|missed| node != missed.node && node != missed.peer)
                && turns.nodes.get(node).is_some_and(|node| node.state.is_up())
        };
        for &clue in &turns.clues {
            if !matches!(clue, Clue::Progress(node, _) if is_bystander(node) || turns.is_idle_spare(node)) {
                tracer.trace(clue);
            }
        }
        tracer.into_lines(incidents, describe)
    }

    /// Returns only the turn that has sent a wrong answer in the event `sent`, with the state of its node.
    pub(crate) fn from_wrong_answer(
        turns: &Turns<'_>,
        breach: &Breach,
        sent: EventNumber,
        describe: Describe<'_>,
    ) -> Self {
        let mut tracer = ClueTracer::new(turns, breach);
        if let Some(answer) = turns.actions.iter().rfind(|action| action.moment.number() == sent) {
            tracer.add(answer).remark(answer.before.to_string());
        }
        tracer.into_lines(&[], describe)
    }
}

impl ClueTracer<'_> {
    /// Adds the turns behind one clue, by the rule for its kind.
    fn trace(&mut self, clue: Clue) {
        match clue {
            Clue::Entry(node, index) => self.trace_entry(node, index),
            Clue::Copies(index, term) => self.trace_copies(index, term),
            Clue::Origin(index, term) => self.trace_origin(index, term),
            Clue::Commit(node, index) => self.trace_commit(node, index),
            Clue::Applied(node, index) => self.trace_applied(node, index),
            Clue::State(node, index) => self.trace_state(node, index),
            Clue::Sync(node) => self.trace_sync(node),
            Clue::Vote(node) => self.trace_vote(node),
            Clue::Election(node, term) => self.trace_election(node, term),
            Clue::Campaign(node, term) => self.trace_campaign(node, term),
            Clue::MissingVotes(node, term) => self.trace_missing_votes(node, term),
            Clue::Members(node) => self.trace_members(node),
            Clue::Lease(node) => self.trace_lease(node),
            Clue::Request(node, client) => self.trace_request(node, client),
            Clue::Progress(node, peer) => self.trace_progress(node, peer),
            // Guests leave none of these. They come from ordinary servers on the simulated Linux.
            Clue::Printed(..) | Clue::Confirmed(..) | Clue::Fact(..) | Clue::LateSync(..) | Clue::ReturnedEntries => {}
        }
    }

    /// Describes each turn that the rules have found.
    fn into_lines(self, incidents: &[DescribedIncident], describe: Describe<'_>) -> CausalTurns {
        let turns = self.turns;
        let mut result = CausalTurns::default();
        for traced in &self.traced_turns {
            let turn = turns.all[traced.turn];
            let shows_violation = self.violating_turn == Some(traced.turn);
            let line = words::turn_line(turns, traced, shows_violation, incidents, describe);

            if shows_violation {
                let end = turns.all.get(traced.turn + 1).map_or(EventNumber::MAX, |next| next.began.number());
                result.violating_turn = Some(ViolatingTurn { node: turn.node, events: turn.began.number()..end, line });
            } else {
                result.lines.push(line);
            }

            // The state with which a node starts depends on faults, and those are no turns.
            if matches!(turn.input, Input::Boot) {
                result.lines.extend(faults_before_boot(turns, traced.turn, incidents));
            }
        }
        result
    }
}

/// Returns the last faults of a node's disk since its previous start, and its stop. `boot_index` is the index of a
/// turn.
fn faults_before_boot(
    turns: &Turns<'_>,
    boot_index: usize,
    incidents: &[DescribedIncident],
) -> impl Iterator<Item = Line> {
    let boot = turns.all[boot_index];
    let node = boot.node;
    let previous_start = match turns.last_boot(node, boot_index) {
        Some(index) => turns.all[index].began.number(),
        None => EventNumber::FIRST,
    };
    let events = previous_start..boot.began.number();

    let latest_first = incidents
        .iter()
        .rev()
        .filter(move |incident| incident.node == node && events.contains(&incident.event_number()));
    let stop = latest_first.clone().find(|incident| incident.category == Category::Stop);
    let disk_faults = latest_first.filter(|incident| incident.category == Category::Disk).take(DISK_FAULTS_MAX);
    disk_faults.chain(stop).map(DescribedIncident::line)
}
