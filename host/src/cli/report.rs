//! The report at the end of one run: the table of nodes, the verdicts and the statistics, as verbose text or as JSON.
//!
//! `Watch` builds the [`Report`]. `run` and `replay` print its verdicts, then the *accounts* that explain its failures,
//! and then its statistics. `brief::run` prints the short text from the same data.
//!
//! A *ruling* is the result of one property. A violation need not be a *failure*, because a scenario can expect it.
//! The *scope* counts the requested faults and checks, and a *gap* is one that did not happen. A *guest* is a Raft
//! node written for raftbox. Most properties need its *notes*, in which it reports its state.

use super::account::SeedAccount;
use super::events::List;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, format_thousands, per_second, print_marked, term, wrap};
use super::state::State;
use super::{Environment, Error, OutputOptions, json, scope};
use crate::cluster::Built;
use raftbox_check::needs::Need;
use raftbox_check::{Breach, Ruling, Status, TRAP, is_seen_by_clients};
use raftbox_event::trace::Digest;
use raftbox_event::{Endpoint, EventNumber, names, one_line};
use raftbox_explain::event_lines::printable;
use raftbox_explain::summary::Summary;
use raftbox_explain::timeline::{Tally, seconds};
use raftbox_observe::nodes::{Node, State as Power};
use raftbox_scenario::expectation::Expectations;
use raftbox_scenario::judgement::{Failure, failures};
use raftbox_scenario::plan::{Header, Plan};
use raftbox_sim::scheduler::script::Remark;
use raftbox_sim::simulation::Record;
use raftbox_sim::world::turn::LogLine;
use raftbox_tools::hunt::causes::Tested;
use raftbox_tools::hunt::{Outcome, tally};
use raftbox_tools::scope::{Gap, Scope};
use raftbox_tools::search::Conclusion;
use std::io::{self, Write};

/// Returns the hint for nodes that do not write all notes: which one to write next, and for which properties.
///
/// `unjudged` is the number of properties that wait for notes; `None` if it is unknown.
pub(super) fn missing_note_hint(lacking: &[Need], unjudged: Option<usize>) -> Option<String> {
    let Need { note, properties, .. } = lacking.first()?;
    let waiting = match unjudged {
        Some(1) => "1 property needs".to_owned(),
        Some(count) => format!("{count} properties need"),
        None => "Most properties need".to_owned(),
    };
    let properties = names(*properties);
    Some(format!(
        "{waiting} notes that this node does not write. Write `{note}` next, for {properties}: see \"Notes\" in docs/guests.md"
    ))
}

/// The hint after a trap of a user's own guest.
fn debugger_hint(seed: u64) -> String {
    format!(
        "a node in Rust can run this seed as native code, also in a debugger: Campaign::<Native<MyNode>>::native() in a test, \
         with RAFTBOX_SEED={seed}; see docs/guests.md"
    )
}

/// The report of a run.
pub(super) struct Report<'a> {
    pub(super) header: &'a Header,
    pub(super) record: Record,
    /// The number of calls into nodes.
    pub(super) turns: u64,
    pub(super) wall_us: u64,
    pub(super) rulings: Vec<Ruling>,
    /// The timeline, and the last state of each node.
    pub(super) summary: Summary,
    /// The counts for a search.
    pub(super) counts: tally::Tally,
    pub(super) scope: Scope,
    /// Whether gaps in the scope prevent a pass. A replay, a link and a lesson only repeat a run.
    pub(super) requires_scope: bool,
    /// The remarks about steps. `None` in a replay, which performs no steps.
    pub(super) remarks: Option<Vec<Remark>>,
    /// The expectations of the scenario and its steps. `None` in a replay.
    pub(super) expectations: Option<Expectations>,
    /// Whether the user runs a guest of their own.
    pub(super) has_own_guest: bool,
    /// The states of nodes that belong to a violation, or that the user asked for.
    pub(super) states: Vec<State>,
    /// The events that are printed as the start of its JSON, if the user asked for that.
    pub(super) json_events: Option<List>,
}

/// The maximum number of guest errors to print.
const ERRORS_MAX: usize = 5;
/// The level of an error in a guest's log.
const ERROR_LEVEL: u32 = 1;

const HEADINGS: [&str; 11] =
    ["node", "role", "term", "vote", "leader", "log", "durable", "commit", "applied", "boots", "crashes"];

/// Returns the row of a node in the table.
fn table_row(number: u32, node: &Node) -> [String; HEADINGS.len()] {
    // Nodes count from 1, so 0 stands for no vote or no leader.
    let name = |node: u32| if node == 0 { "-".to_owned() } else { format!("S{node}") };
    let role = node.role.map_or("-", raftbox_abi::note::Role::word);
    let log = match (node.log.first(), node.log.last()) {
        (first, last) if last < first => "empty".into(),
        (first, last) => format!("{first}..{last}"),
    };
    [
        name(number),
        match node.state {
            Power::Up => role.into(),
            Power::Paused => format!("{role}, paused"),
            Power::Down | Power::Halted | Power::Trapped => node.state.word().into(),
        },
        node.term.to_string(),
        name(node.vote()),
        name(node.leader),
        log,
        node.durable.to_string(),
        node.commit.to_string(),
        node.applied.to_string(),
        node.boots.to_string(),
        node.crashes.to_string(),
    ]
}

/// Returns the remarks about steps, one line each. Equal remarks share a line.
fn format_remarks(remarks: &[Remark]) -> Vec<String> {
    let is_same = |first: &Remark, second: &Remark| first.origin == second.origin && first.why == second.why;

    let mut lines = Vec::new();
    for (index, remark) in remarks.iter().enumerate() {
        if remarks[..index].iter().any(|earlier| is_same(earlier, remark)) {
            continue;
        }
        let equal_remarks = remarks.iter().filter(|other| is_same(remark, other));
        let step_numbers = Vec::from_iter(equal_remarks.map(|other| other.number.to_string()));
        lines.push(match step_numbers.as_slice() {
            [] | [_] => remark.to_string(),
            [others @ .., last] => {
                format!("{}s {} and {last}: {}", remark.origin.word(), others.join(", "), remark.why)
            }
        });
    }
    lines
}

/// Prints the result of one property with its reason.
fn print_ruling(ruling: &Ruling, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
    const NAME_WIDTH: usize = 25;
    /// The columns of the mark and the name, with their spaces.
    const INDENT: usize = NAME_WIDTH + 4;

    let inconclusive = || format!("inconclusive: {}", ruling.inconclusive().unwrap_or_default());
    let (mark, style, sentence) = match &ruling.status {
        Status::Held => ('✓', GOOD, String::new()),
        Status::Violated(breach) => {
            ('✗', BAD, format!("violated at {} by event {}: {breach}", seconds(breach.at), breach.event))
        }
        Status::Unobserved(_) => ('·', FAINT, inconclusive()),
        Status::Unknown(_) => ('?', DOUBT, inconclusive()),
    };
    let sentence = wrap(&printable(&sentence), INDENT, width);
    writeln!(out, "{style}{mark} {:<NAME_WIDTH$}{style:#}  {sentence}", ruling.property)
}

impl Report<'_> {
    /// Adds the faults and checks that the scenario asks for to the scope. The run then passes only if they happened.
    pub(super) fn require_scope_of(&mut self, built: &Built) {
        if let Some(goal) = built.kept_goal() {
            let has_violation = self.failures().iter().any(Failure::is_violation);
            self.scope.add_situation(goal, has_violation);
            self.counts.recorded.add_situation(goal, has_violation);
        }
        self.scope.merge(&built.scope);
        self.requires_scope = true;
    }

    pub(super) fn conclusion(&self) -> Conclusion {
        let required_scope = if self.requires_scope { &self.scope } else { &Scope::default() };
        Conclusion::of(&self.failures(), required_scope, None)
    }

    pub(super) fn is_pass(&self) -> bool {
        self.conclusion() == Conclusion::Pass
    }

    /// Returns the unexpected violations, the undecided properties and the unmet expectations.
    pub(super) fn failures(&self) -> Vec<Failure> {
        let expectations = self.expectations.as_ref().map(|expectations| expectations.results.as_slice());
        let last_event = self.record.trace.events().saturating_sub(1);
        failures(&self.header.plan.scenario, expectations, &self.rulings, last_event)
    }

    /// Returns the first errors that guests logged, each with its node.
    fn logged_errors(&self) -> impl Iterator<Item = String> {
        // The message of the first trap is skipped, because the verdict already shows it.
        let is_new_error = |line: &LogLine| line.level == ERROR_LEVEL && self.record.trap() != Some(line.line.as_str());
        let errors = self.record.log.iter().filter(move |(_, line)| is_new_error(line)).take(ERRORS_MAX);
        errors
            .map(|(event, line)| format!("{} at event {event}: {}", Endpoint::of_node(line.node), one_line(&line.line)))
    }

    /// Returns an error if every node halted at its first boot. The guest then rejected its settings.
    pub(super) fn check_settings_accepted(&self) -> Result<(), Error> {
        let halted_at_boot = |node: &Node| node.state == Power::Halted && node.durable == 0 && node.term == 0;
        if let Some(reason) = &self.summary.halted
            && self.summary.timeline.nodes().iter().all(|(_, node)| halted_at_boot(node))
        {
            return Err(Built::rejected_settings_error(reason));
        }
        Ok(())
    }

    pub(super) fn digest(&self) -> Digest {
        self.record.trace.digest()
    }

    /// Returns the run as one seed of a search.
    pub(super) fn outcome(&self) -> Outcome {
        Outcome {
            seed: self.header.plan.seed,
            digest: self.digest(),
            events: self.record.trace.events(),
            failures: self.failures(),
            tally: self.counts.clone(),
        }
    }

    /// Returns the fields that all runs have. The command adds its own.
    pub(super) fn json(&self, accounts: &[SeedAccount], conclusion: Conclusion) -> json::Run {
        let Plan { scenario, seed, .. } = &self.header.plan;
        let Tally { acknowledged, failed, unknown } = self.summary.timeline.tally();
        json::Run {
            ok: conclusion == Conclusion::Pass,
            result: conclusion,
            scope: json::Scope::of(&self.scope),
            scenario: scenario.name.clone(),
            nodes: scenario.nodes,
            seed: *seed,
            seed_text: seed.to_string(),
            digest: self.digest().to_string(),
            guest_sha256: self.header.guests.first().cloned(),
            events: self.record.trace.events(),
            turns: self.turns,
            sim_us: self.record.trace.at(),
            wall_us: self.wall_us,
            operations: serde_json::json!({ "acknowledged": acknowledged, "failed": failed, "unknown": unknown }),
            // Of several violations of a property, the map gets the first one.
            verdicts: self.rulings.iter().rev().map(Ruling::verdict).collect(),
            failures: json::FailureJson::all(&self.failures(), Tested::of(scenario)),
            accounts: accounts.to_vec(),
            expectations: self.expectations.as_ref().map(Expectations::store),
            remarks: self.remarks.clone(),
            errors: self.logged_errors().collect(),
            states: self.states.iter().map(State::json).collect(),
            started: None,
            replayed: None,
            first_difference: None,
        }
    }

    /// Writes it as one JSON object. The events come first, if the user requested them.
    pub(super) fn write_json(&self, run: &json::Run, out: &mut dyn Write) -> io::Result<()> {
        let report = &serde_json::json!(run);
        match &self.json_events {
            Some(list) => list.end(report, out),
            None => writeln!(out, "{report:#}"),
        }
    }

    /// Prints the part of the verbose text before the accounts.
    pub(super) fn print_verdicts(
        &self,
        output: &OutputOptions,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        // Programs have no terms and logs, as far as raftbox knows.
        if !output.quiet && !self.header.plan.scenario.has_programs() {
            self.print_node_table(environment, out)?;
        }

        self.print_properties(environment.width, out)?;
        super::brief::print_acceptance(&self.failures(), environment, out)?;
        self.print_expectations(environment, out)?;
        scope::print_limits(&self.scope, &|gap| self.is_relevant(gap), environment, out)?;
        self.print_errors(environment, out)?;
        for state in &self.states {
            state.print(environment, out)?;
        }
        Ok(())
    }

    fn print_node_table(&self, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
        let nodes = self.summary.timeline.nodes();
        let rows = Vec::from_iter(nodes.iter().map(|(number, node)| table_row(number, node)));

        let mut widths = HEADINGS.map(str::len);
        for row in &rows {
            for (width, cell) in widths.iter_mut().zip(row) {
                *width = cell.len().max(*width);
            }
        }

        // A narrow terminal gets one space between the columns instead of two.
        let full_width = widths.iter().sum::<usize>() + 2 * (widths.len() - 1);
        let separator = if environment.width.is_some_and(|width| width < full_width) { " " } else { "  " };
        let format_row = |cells: &[String]| {
            let padded = cells.iter().zip(widths).map(|(cell, width)| format!("{cell:<width$}"));
            Vec::from_iter(padded).join(separator).trim_end().to_owned()
        };

        writeln!(out, "\n{BOLD}{}{BOLD:#}", format_row(&HEADINGS.map(String::from)))?;
        for ((_, node), row) in nodes.iter().zip(&rows) {
            let style = if node.state.is_up() { term(node.term) } else { BAD };
            writeln!(out, "{style}{}{style:#}", format_row(row))?;
        }
        Ok(())
    }

    /// Prints the verdict on each property. Only problems get lines of their own, and the others share a list.
    fn print_properties(&self, width: Option<usize>, out: &mut dyn Write) -> io::Result<()> {
        let missing_notes = if self.header.plan.scenario.has_programs() { &[] } else { self.summary.notes.lacking() };

        let mut held = Vec::new();
        let mut unexamined = Vec::new();
        let mut waiting_for_notes = 0;
        let mut problems = Vec::new();
        for ruling in &self.rulings {
            let lacks_note = missing_notes.iter().any(|need| need.properties.contains(&ruling.property));
            match ruling.status {
                Status::Held if ruling.is_judged() => held.push(ruling.property),
                Status::Held => unexamined.push(ruling.property),
                Status::Unobserved(_) if lacks_note => waiting_for_notes += 1,
                _ => problems.push(ruling),
            }
        }

        // The violations come first, in the order of their events. One bug breaks many rules, so most of the later
        // ones are only named.
        problems.sort_by_key(|ruling| ruling.breach().map_or(EventNumber::MAX, |breach| breach.event));
        let first_property = problems.first().map(|ruling| ruling.property);
        let mut violated_later = Vec::new();
        writeln!(out)?;
        for ruling in problems {
            if !ruling.is_violated() || first_property == Some(ruling.property) || self.matters_on_its_own(ruling) {
                print_ruling(ruling, width, out)?;
            } else {
                violated_later.push(ruling.property);
            }
        }

        if !violated_later.is_empty() {
            print_marked('✗', BAD, &format!("violated later: {}", violated_later.join(", ")), width, out)?;
        }
        if !held.is_empty() {
            let noun = if held.len() == 1 { "property" } else { "properties" };
            print_marked('✓', GOOD, &format!("{} {noun} held: {}", held.len(), held.join(", ")), width, out)?;
        }
        if !unexamined.is_empty() {
            let sentence = format!("nothing to examine: {}", unexamined.join(", "));
            writeln!(out, "{FAINT}· {}{FAINT:#}", wrap(&sentence, 2, width))?;
        }
        if waiting_for_notes > 0
            && let Some(hint) = missing_note_hint(missing_notes, Some(waiting_for_notes))
        {
            print_marked('·', DOUBT, &hint, width, out)?;
        }
        Ok(())
    }

    /// Whether a violation is printed in full even after another one.
    fn matters_on_its_own(&self, ruling: &Ruling) -> bool {
        let scenario = &self.header.plan.scenario;
        let is_expected = scenario.expected_violations().iter().any(|expected| expected == ruling.property);
        let is_from_program_output = scenario.has_programs() && !ruling.breach().is_some_and(Breach::is_from_facts);
        is_expected || is_from_program_output || is_seen_by_clients(ruling.property) || ruling.property == TRAP
    }

    /// Whether the report prints a gap. Most gaps only limit a pass, so a failure or a replay leaves them out.
    pub(super) fn is_relevant(&self, gap: &Gap) -> bool {
        gap.is_observation() || (self.requires_scope && self.failures().is_empty() && gap.concerns_one_run())
    }

    /// Prints the results of the scenario's expectations, and the remarks about its steps.
    pub(super) fn print_expectations(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let width = environment.width;
        let Expectations { results, not_applicable } = self.expectations.clone().unwrap_or_default();
        if let Some(reason) = not_applicable {
            print_marked('·', DOUBT, &reason, width, out)?;
        }

        let (met, unmet): (Vec<_>, Vec<_>) = results.iter().partition(|expectation| expectation.is_met());
        if !met.is_empty() {
            let met = Vec::from_iter(met.iter().map(ToString::to_string)).join("; ");
            print_marked('✓', GOOD, &format!("as expected: {met}"), width, out)?;
        }
        for expectation in unmet {
            print_marked('✗', BAD, &format!("not as expected: {expectation}"), width, out)?;
        }

        for remark in format_remarks(self.remarks.as_deref().unwrap_or_default()) {
            print_marked('·', DOUBT, &remark, width, out)?;
        }
        Ok(())
    }

    /// Prints the errors that guests have logged, and the way to debug a trap.
    pub(super) fn print_errors(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        for error in self.logged_errors() {
            print_marked('!', BAD, &error, environment.width, out)?;
        }

        // A trap is a wrong step if its guest has named the line itself, as a script does. That needs no debugger.
        let mut breaches = self.rulings.iter().filter_map(Ruling::breach);
        if self.has_own_guest && breaches.any(|breach| breach.property == TRAP && !breach.is_wrong_step) {
            print_marked('·', DOUBT, &debugger_hint(self.header.plan.seed), environment.width, out)?;
        }
        Ok(())
    }

    /// Prints the part of the verbose text between the accounts and the digest. Only guests have statistics.
    pub(super) fn print_statistics(&self, accounts: &[SeedAccount], out: &mut dyn Write) -> Result<(), Error> {
        if self.header.plan.scenario.has_programs() {
            if !accounts.is_empty() {
                writeln!(out)?;
            }
            return Ok(());
        }

        let Tally { acknowledged, failed, unknown } = self.summary.timeline.tally();
        let acknowledged = format_thousands(acknowledged);
        let mut operations = format!("{acknowledged} acknowledged, {failed} failed, {unknown} unknown");
        if unknown > 0 {
            operations += " (no reply in time; they may have taken effect or not)";
        }

        let simulated_us = self.record.trace.at();
        let turns = format_thousands(self.turns);
        let events = format_thousands(self.record.trace.events());
        let size = format!("{turns} turns, {events} events, {} simulated", seconds(simulated_us));
        let speed = format!(
            "{} wall time, {} turns/s, {} simulated seconds per second",
            seconds(self.wall_us),
            format_thousands(per_second(self.turns, self.wall_us)),
            format_thousands(per_second(simulated_us, self.wall_us) / 1_000_000)
        );

        writeln!(out)?;
        for (label, text) in [("operations", operations), ("run", size), ("speed", speed)] {
            writeln!(out, "{FAINT}{label:<12}{FAINT:#}{text}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_check::needs::NEEDS;

    #[test]
    fn the_hint_names_the_next_note_and_its_properties() {
        assert_eq!(
            missing_note_hint(&NEEDS[6..], Some(4)).as_deref(),
            Some(
                "4 properties need notes that this node does not write. Write `Durable` next, for commit-is-durable, commit-rule and \
                 keeps-matching-entries: see \"Notes\" in docs/guests.md"
            )
        );
        assert!(
            missing_note_hint(&NEEDS, None).is_some_and(|hint| hint.contains("Write `Role` next, for election-safety"))
        );
        assert_eq!(missing_note_hint(&[], Some(0)), None);
    }
}
