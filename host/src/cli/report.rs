//! The report at the end of a run: the table of nodes, the verdicts and the statistics, as text or as JSON.

use super::account::SeedAccount;
use super::events::List;
use super::paint::{BAD, BOLD, DOUBT, FAINT, GOOD, format_thousands, term, wrap};
use super::state::State;
use super::{Environment, Error, json, scope};
use crate::cluster::Built;
use anstyle::Style;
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

/// Returns the hint for nodes that do not write all notes: which one to write next, and the properties that raftbox can check then.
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
fn native_hint(seed: u64) -> String {
    format!(
        "a node in Rust can run this seed as native code, also in a debugger: Campaign::<Native<MyNode>>::native() in a test, \
         with RAFTBOX_SEED={seed}; see docs/guests.md"
    )
}

/// The report of a run.
pub(super) struct Report<'a> {
    pub(super) header: &'a Header,
    pub(super) record: Record,
    pub(super) turns: u64,
    pub(super) wall_us: u64,
    pub(super) rulings: Vec<Ruling>,
    pub(super) summary: Summary,
    /// The counts for a search.
    pub(super) counts: tally::Tally,
    pub(super) scope: Scope,
    /// Whether gaps in the scope prevent a pass. A replay, a link and a lesson only repeat a run.
    pub(super) is_test: bool,
    /// The remarks about steps. `None` in a replay, which performs no steps.
    pub(super) remarks: Option<Vec<Remark>>,
    /// The expectations of the scenario and its steps. `None` in a replay.
    pub(super) expectations: Option<Expectations>,
    /// Whether the user runs a guest of their own.
    pub(super) has_own_guest: bool,
    /// The states of nodes that belong to a violation, or that the user asked for.
    pub(super) states: Vec<State>,
    /// The events that are printed as the start of its JSON, if the user asked for that.
    pub(super) list: Option<List>,
}

/// The maximum number of guest errors to print.
const ERRORS_SHOWN: usize = 5;

const HEADS: [&str; 11] =
    ["node", "role", "term", "vote", "leader", "log", "durable", "commit", "applied", "boots", "crashes"];

/// Returns the row of a node in the table.
fn row(number: u32, node: &Node) -> [String; 11] {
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
fn remarks(remarks: &[Remark]) -> Vec<String> {
    let same = |one: &Remark, other: &Remark| (one.origin, &one.why) == (other.origin, &other.why);
    let firsts =
        remarks.iter().enumerate().filter(|(place, remark)| !remarks[..*place].iter().any(|other| same(other, remark)));
    let line = |(_, first): (usize, &Remark)| {
        let numbers: Vec<String> =
            remarks.iter().filter(|other| same(first, other)).map(|other| other.number.to_string()).collect();
        match numbers.as_slice() {
            [] | [_] => first.to_string(),
            [others @ .., last] => format!("{}s {} and {last}: {}", first.origin.word(), others.join(", "), first.why),
        }
    };
    firsts.map(line).collect()
}

impl Report<'_> {
    /// Adds the faults and checks that the scenario asks for to the scope. The run then passes only if they happened.
    pub(super) fn require_scope_of(mut self, built: &Built) -> Self {
        self.scope.merge(&built.scope);
        Self { is_test: true, ..self }
    }

    fn conclusion(&self) -> Conclusion {
        let nothing = Scope::default();
        Conclusion::of(&self.failures(), if self.is_test { &self.scope } else { &nothing }, None)
    }

    /// Whether the run is a pass.
    pub(super) fn is_well(&self) -> bool {
        self.conclusion() == Conclusion::Pass
    }

    /// Returns the violated properties and the inconclusive ones.
    pub(super) fn failures(&self) -> Vec<Failure> {
        let expectations = self.expectations.as_ref().map(|all| all.results.as_slice());
        failures(&self.header.plan.scenario, expectations, &self.rulings, self.record.trace.events().saturating_sub(1))
    }

    /// Returns the errors that guests logged, each with its node.
    fn errors(&self) -> impl Iterator<Item = String> {
        // Level 1 is an error. The message of the first trap is skipped, because the verdict already shows it.
        let is_new = |line: &LogLine| line.level == 1 && self.record.trap() != Some(line.line.as_str());
        let errors = self.record.log.iter().filter(move |(_, line)| is_new(line)).take(ERRORS_SHOWN);
        errors
            .map(|(event, line)| format!("{} at event {event}: {}", Endpoint::of_node(line.node), one_line(&line.line)))
    }

    /// Returns an error if every node halted at its first boot. The guest then rejected its settings.
    pub(super) fn check_settings_accepted(&self) -> Result<(), Error> {
        let refuses = |node: &Node| node.state == Power::Halted && node.durable == 0 && node.term == 0;
        match &self.summary.halted {
            Some(reason) if self.summary.timeline.nodes().iter().all(|(_, node)| refuses(node)) => {
                Err(Built::refusal(reason))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn digest(&self) -> Digest {
        self.record.trace.digest()
    }

    /// Returns the outcome.
    pub(super) fn outcome(&self) -> Outcome {
        let (seed, digest, events) = (self.header.plan.seed, self.digest(), self.record.trace.events());
        Outcome { seed, digest, events, failures: self.failures(), tally: self.counts.clone() }
    }

    /// Returns the conclusion of the command. A run that differs from its recording is a failure.
    pub(super) fn compared(&self, as_recorded: bool) -> Conclusion {
        if as_recorded { self.conclusion() } else { Conclusion::Failure }
    }

    /// Returns a count per second of wall time.
    fn rate(&self, count: u64) -> u64 {
        u64::try_from(u128::from(count) * 1_000_000 / u128::from(self.wall_us.max(1))).unwrap_or(u64::MAX)
    }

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
            failures: json::Failure::all(&self.failures(), Tested::of(scenario)),
            accounts: accounts.to_vec(),
            expectations: self.expectations.as_ref().map(Expectations::store),
            remarks: self.remarks.clone(),
            errors: self.errors().collect(),
            states: self.states.iter().map(State::json).collect(),
            started: None,
            replayed: None,
            first_difference: None,
        }
    }

    /// Writes it as one JSON object. The events come first, if the user requested them.
    pub(super) fn write_json(&self, run: &json::Run, out: &mut dyn Write) -> io::Result<()> {
        let report = &serde_json::json!(run);
        match &self.list {
            Some(list) => list.end(report, out),
            None => writeln!(out, "{report:#}"),
        }
    }

    pub(super) fn table(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let nodes = self.summary.timeline.nodes();
        let rows: Vec<_> = nodes.iter().map(|(number, node)| row(number, node)).collect();
        let width = |column: usize| {
            let cells = rows.iter().map(|row| row[column].len());
            cells.chain([HEADS[column].len()]).max().unwrap_or(0)
        };
        let widths: Vec<usize> = (0..HEADS.len()).map(width).collect();
        let total = widths.iter().sum::<usize>() + 2 * (widths.len() - 1);
        let gap = if environment.width.is_some_and(|width| width < total) { " " } else { "  " };
        let line = |cells: &[String]| {
            let padded = cells.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
            padded.collect::<Vec<_>>().join(gap).trim_end().to_owned()
        };
        writeln!(out, "\n{BOLD}{}{BOLD:#}", line(&HEADS.map(String::from)))?;
        for ((_, node), row) in nodes.iter().zip(&rows) {
            let style = if node.state.is_up() { term(node.term) } else { BAD };
            writeln!(out, "{style}{}{style:#}", line(row))?;
        }
        Ok(())
    }

    /// Sorts the rulings, violations first, into those to print in full and those to print only by name. One bug breaks many rules, so a
    /// violation is printed in full only if it is the first, is expected, is seen by clients, is a trap, or comes from a program's output.
    fn order<'r>(&self, mut rulings: Vec<&'r Ruling>) -> (Vec<&'r Ruling>, Vec<&'r Ruling>) {
        rulings.sort_by_key(|ruling| ruling.breach().map_or(EventNumber::MAX, |breach| breach.event));
        let (scenario, first) = (&self.header.plan.scenario, rulings.first().map(|first| first.property));
        let is_expected = |name| scenario.expected_violations().iter().any(|one| one == name);
        rulings.into_iter().partition(|ruling @ Ruling { property, .. }| {
            let is_of_output = scenario.has_programs() && !ruling.breach().is_some_and(Breach::is_of_facts);
            let stands_alone = is_of_output || is_seen_by_clients(property) || *property == TRAP;
            !ruling.is_violated() || first == Some(property) || is_expected(property) || stands_alone
        })
    }

    /// Prints the verdict on each property.
    fn properties(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let (passed, others): (Vec<_>, Vec<_>) = self.rulings.iter().partition(|ruling| ruling.status == Status::Held);
        let (passed, idle): (Vec<&Ruling>, Vec<_>) = passed.into_iter().partition(|ruling| ruling.is_judged());
        let inconclusive = |ruling: &Ruling| format!("inconclusive: {}", ruling.inconclusive().unwrap_or_default());
        writeln!(out)?;
        let lacking = if self.header.plan.scenario.has_programs() { &[] } else { self.summary.notes.lacking() };
        let needs_notes = |Ruling { property, status, .. }: &&Ruling| {
            matches!(status, Status::Unobserved(_)) && lacking.iter().any(|need| need.properties.contains(property))
        };
        let (unjudged, others): (Vec<_>, Vec<_>) = others.into_iter().partition(needs_notes);
        let (others, later) = self.order(others);
        for ruling @ Ruling { property: name, status, .. } in others {
            let (mark, style, sentence): (char, Style, String) = match status {
                Status::Held => ('✓', GOOD, String::new()),
                Status::Violated(breach) => {
                    ('✗', BAD, format!("violated at {} by event {}: {breach}", seconds(breach.at), breach.event))
                }
                Status::Unobserved(_) => ('·', FAINT, inconclusive(ruling)),
                Status::Unknown(_) => ('?', DOUBT, inconclusive(ruling)),
            };
            let sentence = wrap(&printable(&sentence), 29, environment.width);
            writeln!(out, "{style}{mark} {name:<25}{style:#}  {sentence}")?;
        }
        if !later.is_empty() {
            let names =
                format!("violated later: {}", Vec::from_iter(later.iter().map(|ruling| ruling.property)).join(", "));
            writeln!(out, "{BAD}✗{BAD:#} {}", wrap(&names, 2, environment.width))?;
        }
        if !passed.is_empty() {
            let names: Vec<&str> = passed.iter().map(|ruling| ruling.property).collect();
            let count = match passed.len() {
                1 => "1 property held: ".to_owned(),
                count => format!("{count} properties held: "),
            };
            let names = wrap(&format!("{count}{}", names.join(", ")), 2, environment.width);
            writeln!(out, "{GOOD}✓{GOOD:#} {names}")?;
        }
        if !idle.is_empty() {
            let names = Vec::from_iter(idle.iter().map(|ruling| ruling.property)).join(", ");
            writeln!(out, "{FAINT}· {}{FAINT:#}", wrap(&format!("nothing to examine: {names}"), 2, environment.width))?;
        }
        if let Some(hint) = missing_note_hint(lacking, Some(unjudged.len())).filter(|_| !unjudged.is_empty()) {
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&hint, 2, environment.width))?;
        }
        Ok(())
    }

    pub(super) fn verdicts(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        self.properties(environment, out)?;
        self.print_expectations(environment, out)?;
        scope::print_limits(&self.scope, &|gap| self.is_relevant(gap), environment, out)?;
        self.print_errors(environment, out)?;
        self.states.iter().try_for_each(|state| state.print(environment, out))
    }

    /// Whether the report of this run needs a gap.
    pub(super) fn is_relevant(&self, gap: &Gap) -> bool {
        gap.is_observation() || self.is_test && self.failures().is_empty() && gap.concerns_one_run()
    }

    /// Prints the results of the scenario's expectations, and the remarks about its steps.
    pub(super) fn print_expectations(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let Expectations { results, not_applicable } = self.expectations.clone().unwrap_or_default();
        if let Some(remark) = not_applicable {
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&printable(&remark), 2, environment.width))?;
        }
        let (met, unmet): (Vec<_>, Vec<_>) = results.iter().partition(|expectation| expectation.is_met());
        if !met.is_empty() {
            let met = met.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ");
            writeln!(
                out,
                "{GOOD}✓{GOOD:#} {}",
                wrap(&printable(&format!("as expected: {met}")), 2, environment.width)
            )?;
        }
        for expectation in unmet {
            let text = format!("not as expected: {expectation}");
            writeln!(out, "{BAD}✗{BAD:#} {}", wrap(&printable(&text), 2, environment.width))?;
        }
        for remark in remarks(self.remarks.as_deref().unwrap_or_default()) {
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&printable(&remark), 2, environment.width))?;
        }
        Ok(())
    }

    /// Prints the errors that guests have logged, and the way to debug a trap.
    pub(super) fn print_errors(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        for error in self.errors() {
            writeln!(out, "{BAD}!{BAD:#} {}", wrap(&printable(&error), 2, environment.width))?;
        }
        if self.has_own_guest && self.rulings.iter().any(|ruling| ruling.property == TRAP && ruling.is_violated()) {
            let hint = native_hint(self.header.plan.seed);
            writeln!(out, "{DOUBT}·{DOUBT:#} {}", wrap(&hint, 2, environment.width))?;
        }
        Ok(())
    }

    pub(super) fn numbers(&self, out: &mut dyn Write) -> Result<(), Error> {
        let Tally { acknowledged, failed, unknown } = self.summary.timeline.tally();
        let mut label = |name: &str, text: String| writeln!(out, "{FAINT}{name:<12}{FAINT:#}{text}");
        let unknown_why = if unknown > 0 { " (no reply in time; they may have taken effect or not)" } else { "" };
        label(
            "operations",
            format!("{} acknowledged, {failed} failed, {unknown} unknown{unknown_why}", format_thousands(acknowledged)),
        )?;
        let (events, sim_us) = (format_thousands(self.record.trace.events()), self.record.trace.at());
        label(
            "run",
            format!("{} turns, {events} events, {} simulated", format_thousands(self.turns), seconds(sim_us)),
        )?;
        label(
            "speed",
            format!(
                "{} wall time, {} turns/s, {} simulated seconds per second",
                seconds(self.wall_us),
                format_thousands(self.rate(self.turns)),
                format_thousands(self.rate(sim_us) / 1_000_000)
            ),
        )?;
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
