//! Writes the sentences about faults for the *story*, the list of a run's important events. They cover crashes and
//! restarts, pauses, and faults of disks and clocks.
//!
//! ```text
//! S1, the leader, crashes during a turn, right after it started a sync; ...
//! ```
//!
//! A *turn* is one input of a node with all its reactions, and a crash can interrupt it. A node is a *guest*, a Raft
//! module for raftbox's own interface, or a *program*, an ordinary server with a file system. In all methods, `nodes`
//! has the state before the event.
//!
//! Boots or clock changes at the same time become one sentence, such as "S1 to S5 boot with empty disks".
//! [`Faults::flush`] adds it when another cause arrives.

mod restarts;

use super::sentence::{Story, Topic};
use crate::incident::{Incident, IncidentKind, Lifecycle, Stop, may_continue_group};
use crate::marks::Tone;
use crate::phrases::{clock, node_names, printable};
use raftbox_abi::boundary::status;
use raftbox_abi::note::{Body, Role};
use raftbox_event::sorted::Map;
use raftbox_event::{
    Cause, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, FileName, Micros, NodeId, node_index,
};
use raftbox_observe::builds::Builds;
use raftbox_observe::files::Files;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_observe::unsynced::{self, Unsynced};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;
use restarts::{Recovered, Restarts};

/// A disk that is found full again within this time gets no second sentence. Programs retry their writes.
const FULL_DISK_REPEAT_WINDOW: Micros = 1_000_000;

/// A change of a clock.
#[derive(Clone, Copy, Debug)]
struct ClockChange {
    moment: EventRef,
    node: NodeId,
    /// In microseconds.
    jump: i64,
    /// Its drift from now on, in parts per million.
    ppm: i32,
}

/// The last effect of a node, after which it may crash.
#[derive(Clone, Copy, Debug)]
enum LastAction {
    Sent(Endpoint),
    Wrote(u32),
    Truncated,
    StartedSync,
    SetAlarm,
}

impl LastAction {
    fn of(effect: &Effect<'_>) -> Option<Self> {
        match *effect {
            Effect::Sent { message, .. } => Some(Self::Sent(message.to)),
            Effect::Write { len, .. } => Some(Self::Wrote(len)),
            Effect::Truncate { .. } => Some(Self::Truncated),
            Effect::Sync { .. } => Some(Self::StartedSync),
            Effect::WakeAt { .. } => Some(Self::SetAlarm),
            _ => None,
        }
    }

    fn words(self) -> String {
        match self {
            Self::Sent(to) => format!("sent a message to {to}"),
            Self::Wrote(len) => format!("wrote {len} bytes"),
            Self::Truncated => "truncated a file".into(),
            Self::StartedSync => "started a sync".into(),
            Self::SetAlarm => "set its alarm".into(),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    /// The writes that each node has not synced, from S1 on.
    disks: Vec<Unsynced>,
    /// The files of programs; `None` in a cluster of guests.
    files: Option<Files>,
    /// The version of the code that each node runs.
    builds: Builds,
    last_actions: Map<NodeId, LastAction>,
    /// When each node has last found its disk full.
    disk_full_at: Map<NodeId, Micros>,
    restarts: Restarts,
    /// The changes that have no sentence yet.
    clock_changes: Vec<ClockChange>,
}

impl Faults {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let disks = vec![Unsynced::default(); scenario.nodes as usize];
        Self {
            disks,
            files: if scenario.has_programs() { Some(Files::new(scenario.disk.stale_cache)) } else { None },
            builds: scenario.builds(),
            ..Self::default()
        }
    }

    fn disk(&self, node: NodeId) -> Option<&Unsynced> {
        self.disks.get(node_index(node))
    }

    /// Returns the name of a node, with its version if the nodes run different ones.
    fn name_with_build(&self, node: NodeId) -> String {
        let build = self.disk(node).map(|disk| self.builds.beside(node, disk.boot())).unwrap_or_default();
        format!("{}{build}", Endpoint::of_node(node))
    }

    /// The writes of a node that are not on its disk, as a clause.
    fn describe_unsynced(&self, node: NodeId) -> String {
        let files = self.files.as_ref().map(|files| files.in_doubt(node)).unwrap_or_default();
        self.disk(node).map(Unsynced::words).unwrap_or_default() + &files
    }

    /// Follows the files of programs, and adds a restart as soon as its losses are known.
    pub(super) fn follow_files(&mut self, observed: &Observed<'_>, story: &mut Story) {
        if let Some(restart) = self.files.as_mut().and_then(|files| files.observe(observed)) {
            let (event, at) = restart.event;
            let text = Lifecycle::RESTARTS.clause(Endpoint::of_node(restart.node));
            let sentence = story.add_at(EventRef { event, at }, '▲', Tone::Good, text);
            sentence.about(restart.node, Topic::Restarts { has_loss: !restart.losses.is_empty() });
            for clause in restart.clauses() {
                sentence.add_clause(&printable(&clause));
            }
        }
    }

    /// Processes an event with its incidents.
    pub(super) fn observe(
        &mut self,
        observed: &Observed<'_>,
        incidents: &[Incident],
        nodes: &Nodes,
        story: &mut Story,
    ) {
        for incident in incidents {
            self.add_incident(incident, observed.event, nodes, story);
        }
        if let Event::Effect(effect) = observed.event
            && let Some(node) = observed.event.node()
        {
            self.on_effect(node, effect, observed, story);
        }
        unsynced::follow(&mut self.disks, |disk| disk, observed.event);
    }

    fn add_incident(&mut self, incident: &Incident, event: &Event<'_>, nodes: &Nodes, story: &mut Story) {
        let Incident { moment, node, .. } = *incident;
        match incident.kind {
            IncidentKind::Lifecycle(Lifecycle::Stops(Stop::Halt | Stop::Trap)) => self.add_failure(node, event, story),
            IncidentKind::Lifecycle(change @ Lifecycle::Signal(signal)) => {
                story.add('✗', Tone::Bad, change.clause(Endpoint::of_node(node))).about(node, Topic::Signal(signal));
            }
            IncidentKind::Lifecycle(change) if let Some(before) = nodes.get(node) => {
                self.add_server_change(node, change, event, before, story);
            }
            IncidentKind::SyncFails { boot, sync, status } => {
                if let Some(disk) = self.disk(node).filter(|disk| disk.awaits(boot, sync)) {
                    let who = Endpoint::of_node(node);
                    let text = match self.files.as_ref().and_then(|files| files.syncing(node)) {
                        Some(file) => format!("{who}'s sync of {} fails", printable(&file)),
                        None => format!("{who}'s sync {sync} fails, with status {status}"),
                    };
                    let sentence = story.add('✗', Tone::Bad, text).about(node, Topic::Disk);
                    if let Some(clause) = disk.failing_clause() {
                        sentence.add_clause(&clause);
                    }
                }
            }
            IncidentKind::Disk(fault) => self.add_disk_fault(node, fault, story),
            IncidentKind::FaultInTurn(fault @ (Decision::Failed { .. } | Decision::Misdirected { .. })) => {
                self.add_failed_call(node, fault, story);
            }
            IncidentKind::Clock { jump, ppm } => self.clock_changes.push(ClockChange { moment, node, jump, ppm }),
            _ => {}
        }
    }

    /// A server boots, crashes, pauses or resumes.
    fn add_server_change(
        &mut self,
        node: NodeId,
        change: Lifecycle,
        event: &Event<'_>,
        before: &Node,
        story: &mut Story,
    ) {
        let who = Endpoint::of_node(node);
        let who_with_role = &format!("{who}{}", if before.role == Some(Role::Leader) { ", the leader," } else { "" });
        match (change, event) {
            // The sentence comes later, when the node has reported its state.
            (Lifecycle::Boots { .. }, Event::Cause(Cause::Boot { survivors, .. })) if !before.state.is_up() => {
                let unsynced_writes = self.disk(node).map(|disk| disk.fate(survivors));
                self.restarts.on_boot(node, story.now(), unsynced_writes, before.log.last());
            }
            (Lifecycle::Stops(stop), _) => {
                let after = match self.last_actions.get(&node) {
                    Some(last) if stop == Stop::CrashInTurn => format!(", right after it {}", last.words()),
                    _ => String::new(),
                };
                let sentence = story.add('✗', Tone::Bad, change.clause(who_with_role) + &after);
                sentence.about(node, Topic::Stops(stop)).add_clause(&self.describe_unsynced(node));
                // The headline is for readers who do not know turns, so it only says "crashes".
                sentence.headline = Some(Lifecycle::Stops(Stop::Crash).clause(who_with_role) + &after);
            }
            (Lifecycle::Pauses, _) => {
                let sentence = story.add('‖', Tone::Bad, change.clause(who_with_role));
                sentence.about(node, Topic::Pauses).explain("it does nothing, and keeps its memory");
            }
            (Lifecycle::Resumes, _) => {
                story.add('▲', Tone::Good, change.clause(who)).about(node, Topic::Resumes);
            }
            _ => {}
        }
    }

    /// A node halts or traps in an event.
    fn add_failure(&mut self, node: NodeId, event: &Event<'_>, story: &mut Story) {
        self.restarts.on_failure(node);
        let name = self.name_with_build(node);
        if let Event::Effect(Effect::Halted { reason, code, .. }) = event {
            let details = format!("{} (code {code})", printable(&String::from_utf8_lossy(reason)));
            story.add('✗', Tone::Bad, format!("{name} halts")).about(node, Topic::Stops(Stop::Halt)).explain(&details);
        } else {
            let text = format!("{name} traps and is down");
            let is_program = self.files.is_some();
            let details = if is_program { "raftbox stopped its program" } else { "its guest panicked or broke a rule" };
            story.add('✗', Tone::Bad, text).about(node, Topic::Stops(Stop::Trap)).explain(details);
        }
    }

    fn add_disk_fault(&self, node: NodeId, fault: DiskFault, story: &mut Story) {
        let file_name = |file| match &self.files {
            Some(files) => files.name(node, file),
            None => FileName::numbered(file),
        };
        let text = format!("{}'s disk {}", Endpoint::of_node(node), printable(&fault.action(&file_name)));
        let (mark, tone) = if fault.mends() { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
        let sentence = story.add(mark, tone, text).about(node, Topic::Disk);
        if let Some(consequence) = fault.consequence() {
            sentence.explain(consequence);
        }
    }

    /// A node's call to its disk fails, or writes to the wrong offset.
    fn add_failed_call(&mut self, node: NodeId, decision: Decision, story: &mut Story) {
        if matches!(decision, Decision::Failed { status: status::FULL }) {
            let previous = self.disk_full_at.insert(node, story.at);
            if previous.is_some_and(|previous| story.at - previous < FULL_DISK_REPEAT_WINDOW) {
                return;
            }
        }
        let text = format!("{} {}", Endpoint::of_node(node), decision.words());
        story.add('✗', Tone::Bad, text).about(node, Topic::Disk);
    }

    fn on_effect(&mut self, node: NodeId, effect: &Effect<'_>, observed: &Observed<'_>, story: &mut Story) {
        if let Some(action) = LastAction::of(effect) {
            self.last_actions.insert(node, action);
        }
        match effect {
            Effect::Truncate { .. } => self.restarts.on_truncate(node),
            // A program gets an error from its disk.
            _ if let Some(error) = DiskEncounter::of(effect).filter(|error| error.failed_call().is_some()) => {
                let text = format!("{} {}", Endpoint::of_node(node), error.words());
                story.add('✗', Tone::Bad, text).about(node, Topic::Disk);
            }
            Effect::Note { .. } => {
                if let Some(note) = observed.note
                    && let Body::Recovered { term, vote, snapshot: (snapshot_index, _), last: (last_index, _), .. } =
                        note.body
                {
                    let name = self.name_with_build(node);
                    self.restarts.on_recovered(
                        node,
                        &name,
                        Recovered { term, vote, snapshot_index, last_index },
                        story,
                    );
                }
            }
            _ => {}
        }
    }

    /// Adds the combined sentences, unless the next cause, at the time `next_at`, may belong to them.
    pub(super) fn flush(&mut self, next: Option<&Cause>, next_at: Micros, story: &mut Story) {
        if next.is_some_and(may_continue_group) && next_at == story.at {
            return;
        }

        self.restarts.flush(story);
        if let Some(&ClockChange { moment, node, .. }) = self.clock_changes.first() {
            story.add_at(moment, '·', Tone::Bad, describe_clocks(&self.clock_changes)).about(node, Topic::Clock);
            self.clock_changes.clear();
        }
    }
}

fn describe_clocks(changes: &[ClockChange]) -> String {
    if let [ClockChange { node, jump, ppm, .. }] = *changes {
        return format!("{}'s clock {}", Endpoint::of_node(node), clock(jump, ppm));
    }
    if changes.iter().all(|change| change.jump == 0 && change.ppm == 0) {
        return format!("the clocks of {} run normally again", node_names(changes.iter().map(|change| &change.node)));
    }
    let describe = |&ClockChange { node, jump, ppm, .. }| format!("{}'s {}", Endpoint::of_node(node), clock(jump, ppm));
    format!("clocks change: {}", Vec::from_iter(changes.iter().map(describe)).join("; "))
}
