//! The result of checking a student's Raft (a *lab*). The *watcher*, which follows the lab's RPCs during a test,
//! creates it, and the `raftbox` command prints it.

use raftbox_event::trace::{Keep, Trace};
use raftbox_event::units::Span;
use raftbox_event::{Effect, Encoder, Micros};
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::watched_run;
use raftbox_observe::EventRef;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use std::collections::BTreeSet;
use std::fmt;

/// The result of watching a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The explanation of the first wrong step. If the test has failed without one, it explains the lack of progress.
    pub finding: Option<FailureAccount>,
    /// The number of RPCs.
    pub rpcs: u64,
    /// The number of terms with a leader.
    pub leaders: u64,
    /// The number of committed entries.
    pub committed: u64,
    /// The rules that the watcher could not check.
    pub off: BTreeSet<RulesOff>,
    /// The events of one cluster, if the options ask for them.
    pub recording: Option<LabRecording>,
}

impl Report {
    /// Adds the report of a later test. The first finding stays, with its events.
    pub fn add(&mut self, later: Self) {
        self.rpcs += later.rpcs;
        self.leaders += later.leaders;
        self.committed += later.committed;
        self.off.extend(later.off);
        if self.finding.is_none() && (later.finding.is_some() || later.recording.is_some()) {
            self.finding = later.finding;
            self.recording = later.recording;
        }
    }
}

/// Rules that the watcher has switched off, because it sees too little of the lab.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RulesOff {
    /// The rules, such as "the rules on logs".
    pub rules: String,
    /// The reason.
    pub why: String,
    verb: &'static str,
}

impl RulesOff {
    pub(crate) fn one(rule: &str, why: &str) -> Self {
        Self { rules: rule.into(), why: why.into(), verb: "is" }
    }

    pub(crate) fn several(rules: &str, why: &str) -> Self {
        Self { rules: rules.into(), why: why.into(), verb: "are" }
    }
}

impl fmt::Display for RulesOff {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} off: {}", self.rules, self.verb, self.why)
    }
}

/// The events of a cluster, from which the `raftbox` command writes a run file or a web page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LabRecording {
    pub(crate) servers: u32,
    /// The time and the encoded events of each *turn*: an input of one server, with its responses.
    pub(crate) turns: Vec<(Micros, Encoder)>,
    /// The properties that were checked.
    pub(crate) checked: Vec<&'static str>,
    /// The last event before the tester ended the cluster.
    pub end: EventRef,
}

impl LabRecording {
    /// Returns the content of a run file with this name and seed. Its last event is a note with the result.
    #[must_use]
    pub fn run(&self, name: &str, seed: u64, finding: Option<&FailureAccount>) -> (Header, Trace) {
        let end = self.turns.last().map_or(0, |(at, _)| *at);
        // The events need the header of a run, so make up a scenario that fits them.
        let duration = Span(end.max(1_000));
        let mut scenario = Scenario { name: name.to_owned(), nodes: self.servers, duration, ..Scenario::default() };
        scenario.clients.count = 1;
        let header = Header::new(Plan { scenario, seed, interventions: Vec::new() }, watched_run::GUEST.to_owned());

        let mut trace = Trace::new(&header.bytes(), Keep::All);
        for (at, turn) in &self.turns {
            trace.append(*at, turn);
        }
        let result = watched_run::result_note(&self.checked, finding);
        let mut last = Encoder::default();
        last.effect(&Effect::Note { node: 1, kind: watched_run::RESULT, body: result.as_bytes() });
        trace.append(end, &last);
        (header, trace)
    }
}
