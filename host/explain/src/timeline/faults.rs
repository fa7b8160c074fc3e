//! Faults in the story: crashes and what they leave on the disk, pauses, clocks and links.
//!
//! Boots, clock changes or link changes at the same time become one sentence, such as "the network splits: S1 | S2 S3".
//! [`Faults::flush`] adds it when another cause arrives.

use super::sentence::{Details, OutlineRole, Sentence, Story, Topic};
use crate::marks::Tone;
use crate::phrases::{clock, names, node_names, node_range, printable};
use crate::situations::Partition;
use crate::turning_point::{Stop, TurningPoint};
use raftbox_abi::boundary::status;
use raftbox_abi::note::Body;
use raftbox_event::sorted::{Map, SharedSort as _};
use raftbox_event::{
    Cause, Decision, DiskEncounter, DiskFault, Effect, Endpoint, Event, FileName, Micros, NodeId, node_index,
};
use raftbox_observe::builds::Builds;
use raftbox_observe::files::Files;
use raftbox_observe::links::{Cuts, Link};
use raftbox_observe::nodes::Nodes;
use raftbox_observe::unsynced::{self, Fate, Unsynced};
use raftbox_observe::{EventRef, Observed};
use raftbox_scenario::Scenario;

/// A change of a clock.
#[derive(Clone, Copy, Debug)]
struct ClockChange {
    moment: EventRef,
    node: NodeId,
    jump: i64,
    ppm: i32,
}

/// Links that change together, with the first of their events.
#[derive(Clone, Debug, Default)]
struct LinkChanges {
    moment: EventRef,
    cut: Vec<Link>,
    healed: Vec<Link>,
}

/// The last effect of a node, after which it may crash.
#[derive(Clone, Copy, Debug)]
enum Last {
    Sent(Endpoint),
    Wrote(u32),
    Cut,
    Synced,
    Alarm,
}

impl Last {
    fn of(effect: &Effect<'_>) -> Option<Self> {
        match *effect {
            Effect::Sent { message, .. } => Some(Self::Sent(message.to)),
            Effect::Write { len, .. } => Some(Self::Wrote(len)),
            Effect::Truncate { .. } => Some(Self::Cut),
            Effect::Sync { .. } => Some(Self::Synced),
            Effect::WakeAt { .. } => Some(Self::Alarm),
            _ => None,
        }
    }

    fn words(self) -> String {
        match self {
            Self::Sent(to) => format!("sent a message to {to}"),
            Self::Wrote(len) => format!("wrote {len} bytes"),
            Self::Cut => "truncated a file".into(),
            Self::Synced => "started a sync".into(),
            Self::Alarm => "set its alarm".into(),
        }
    }
}

/// A boot that is not complete yet.
#[derive(Clone, Debug)]
struct Booting {
    moment: EventRef,
    /// The fate of the writes that were not synced.
    fate: Option<Fate>,
    /// The last index before.
    last: u64,
    /// Whether the node has truncated a file during its recovery.
    has_truncated: bool,
}

/// A disk that is found full again within this time gets no second sentence.
const AGAIN: Micros = 1_000_000;

#[derive(Clone, Debug, Default)]
pub(super) struct Faults {
    /// The disks, from S1 on.
    disks: Vec<Unsynced>,
    /// The files of programs.
    files: Option<Files>,
    builds: Builds,
    last: Map<NodeId, Last>,
    booting: Map<NodeId, Booting>,
    /// When each node last found its disk full. Programs retry, and the story does not repeat that.
    full: Map<NodeId, Micros>,
    /// Nodes that booted with an empty disk.
    fresh: Vec<NodeId>,
    cuts: Cuts,
    /// The changes that have no sentence yet.
    links: Option<LinkChanges>,
    clocks: Vec<ClockChange>,
}

impl Faults {
    pub(super) fn new(scenario: &Scenario) -> Self {
        let disks = vec![Unsynced::default(); scenario.nodes as usize];
        Self {
            disks,
            files: scenario.has_programs().then(|| Files::new(scenario.disk.stale_cache)),
            builds: scenario.builds(),
            ..Self::default()
        }
    }

    fn disk(&self, node: NodeId) -> Option<&Unsynced> {
        self.disks.get(node_index(node))
    }

    /// The build that a node runs, to follow its name, if the nodes run different ones.
    fn build(&self, node: NodeId) -> String {
        self.disk(node).map(|disk| self.builds.beside(node, disk.boot())).unwrap_or_default()
    }

    /// The writes of a node that are not on its disk, as a clause.
    fn unsynced(&self, node: NodeId) -> String {
        let files = self.files.as_ref().map(|files| files.in_doubt(node)).unwrap_or_default();
        self.disk(node).map(Unsynced::words).unwrap_or_default() + &files
    }

    /// Follows the files of programs, and adds a restart as soon as its losses are known.
    pub(super) fn follow_files(&mut self, observed: &Observed<'_>, story: &mut Story) {
        if let Some(restart) = self.files.as_mut().and_then(|files| files.observe(observed)) {
            let (event, at) = restart.event;
            let text = TurningPoint::RESTARTS.clause(Endpoint::of_node(restart.node));
            let sentence = story.add_at(EventRef { event, at }, '▲', Tone::Good, text);
            sentence.about(restart.node, Topic::Restarts { has_loss: !restart.losses.is_empty() });
            for clause in restart.clauses() {
                sentence.add_clause(&printable(&clause));
            }
        }
    }

    /// Adds the sentence for a turning point of a node. Halts and traps need the details of their events, so `effect` adds them.
    pub(super) fn add_turning_point(&self, node: NodeId, point: &TurningPoint<'_>, nodes: &Nodes, story: &mut Story) {
        let who = Endpoint::of_node(node);
        let named = &format!("{who}{}", leading(node, nodes));
        match *point {
            TurningPoint::Stops(stop @ (Stop::Crash | Stop::CrashInTurn)) => {
                let after = match self.last.get(&node) {
                    Some(last) if stop == Stop::CrashInTurn => format!(", right after it {}", last.words()),
                    _ => String::new(),
                };
                let sentence = story.add('✗', Tone::Bad, point.clause(named) + &after);
                sentence.about(node, Topic::Stops(stop)).add_clause(&self.unsynced(node));
                // The readers of a headline need not know turns.
                sentence.headline = Some(TurningPoint::Stops(Stop::Crash).clause(named) + &after);
            }
            TurningPoint::Pauses => {
                let sentence = story.add('‖', Tone::Bad, point.clause(named));
                sentence.about(node, Topic::Pauses).explain("it does nothing, and keeps its memory");
            }
            TurningPoint::Resumes => {
                story.add('▲', Tone::Good, point.clause(who)).about(node, Topic::Resumes);
            }
            TurningPoint::Signal(signal) => {
                story.add('✗', Tone::Bad, point.clause(who)).about(node, Topic::Signal(signal));
            }
            _ => {}
        }
    }

    pub(super) fn observe(&mut self, observed: &Observed<'_>, nodes: &Nodes, story: &mut Story) {
        match observed.event {
            Event::Cause(cause) => self.cause(cause, nodes, story),
            Event::Effect(effect) if let Some(node) = observed.event.node() => {
                self.effect(node, effect, observed, story);
            }
            Event::Effect(_) => {}
        }
        unsynced::follow(&mut self.disks, |disk| disk, observed.event);
    }

    fn cause(&mut self, cause: &Cause, nodes: &Nodes, story: &mut Story) {
        let is_up = |node: &NodeId| nodes.get(*node).is_some_and(|node| node.state.is_up());
        match cause {
            Cause::Boot { node, survivors } if nodes.get(*node).is_some_and(|node| !node.state.is_up()) => {
                let fate = self.disk(*node).map(|disk| disk.fate(survivors));
                let last = nodes.get(*node).map_or(0, |node| node.log.last());
                self.booting.insert(*node, Booting { moment: story.now(), fate, last, has_truncated: false });
            }
            Cause::Synced { node, status, boot, sync } if *status != 0 => {
                if let Some(disk) = self.disk(*node).filter(|disk| disk.awaits(*boot, *sync)) {
                    let who = Endpoint::of_node(*node);
                    let text = match self.files.as_ref().and_then(|files| files.syncing(*node)) {
                        Some(file) => format!("{who}'s sync of {} fails", printable(&file)),
                        None => format!("{who}'s sync {sync} fails, with status {status}"),
                    };
                    let sentence = story.add('✗', Tone::Bad, text).about(*node, Topic::Disk);
                    if let Some(clause) = disk.failing_clause() {
                        sentence.add_clause(&clause);
                    }
                }
            }
            // The world ignores what would replace the disk of a running node.
            Cause::Disk { node, fault: DiskFault::Wiped | DiskFault::Restored { .. } } if is_up(node) => {}
            Cause::Disk { node, fault: DiskFault::Swapped { with } } if is_up(node) || is_up(with) => {}
            Cause::Disk { node, fault } => {
                let (mark, tone) = if fault.mends() { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
                let name =
                    |file| self.files.as_ref().map_or_else(|| FileName::numbered(file), |all| all.name(*node, file));
                let text = format!("{}'s disk {}", Endpoint::of_node(*node), printable(&fault.action(&name)));
                let sentence = story.add(mark, tone, text).about(*node, Topic::Disk);
                if let Some(consequence) = fault.consequence() {
                    sentence.explain(consequence);
                }
            }
            Cause::Decide {
                node,
                decision: decision @ (Decision::Failed { .. } | Decision::Misdirected { .. }),
                ..
            } => {
                if matches!(decision, Decision::Failed { status: status::FULL }) {
                    let last = self.full.insert(*node, story.at);
                    if last.is_some_and(|last| story.at - last < AGAIN) {
                        return;
                    }
                }
                let text = format!("{} {}", Endpoint::of_node(*node), decision.words());
                story.add('✗', Tone::Bad, text).about(*node, Topic::Disk);
            }
            &Cause::Clock { node, jump, ppm } => self.clocks.push(ClockChange { moment: story.now(), node, jump, ppm }),
            Cause::Link { from, to, up } => {
                let changes =
                    self.links.get_or_insert_with(|| LinkChanges { moment: story.now(), ..Default::default() });
                let links = if *up { &mut changes.healed } else { &mut changes.cut };
                links.push((*from, *to));
                self.cuts.set(*from, *to, *up);
            }
            _ => {}
        }
    }

    fn effect(&mut self, node: NodeId, effect: &Effect<'_>, observed: &Observed<'_>, story: &mut Story) {
        if let Some(last) = Last::of(effect) {
            self.last.insert(node, last);
        }
        match effect {
            Effect::Truncate { .. } => {
                if let Some(booting) = self.booting.get_mut(&node) {
                    booting.has_truncated = true;
                }
            }
            Effect::Halted { reason, code, .. } => {
                self.booting.remove(&node);
                let text = format!("{}{} halts", Endpoint::of_node(node), self.build(node));
                let details = format!("{} (code {code})", printable(&String::from_utf8_lossy(reason)));
                story.add('✗', Tone::Bad, text).about(node, Topic::Stops(Stop::Halt)).explain(&details);
            }
            Effect::Trapped { .. } => {
                self.booting.remove(&node);
                let text = format!("{}{} traps and is down", Endpoint::of_node(node), self.build(node));
                let details = "its guest panicked or broke a rule";
                story.add('✗', Tone::Bad, text).about(node, Topic::Stops(Stop::Trap)).explain(details);
            }
            _ if let Some(note) = DiskEncounter::of(effect).filter(|note| note.failed_call().is_some()) => {
                let text = format!("{} {}", Endpoint::of_node(node), note.words());
                story.add('✗', Tone::Bad, text).about(node, Topic::Disk);
            }
            Effect::Note { .. } => {
                if let Some(Body::Recovered { term, vote, snapshot, last, .. }) = observed.note.map(|note| &note.body) {
                    self.recovered(node, *term, *vote, (snapshot.0, last.0), story);
                }
            }
            _ => {}
        }
    }

    fn recovered(&mut self, node: NodeId, term: u64, vote: NodeId, (snapshot, last): (u64, u64), story: &mut Story) {
        let Some(booting) = self.booting.remove(&node) else { return };
        let left = booting.fate.and_then(Fate::words);
        if (term, last) == (0, 0) && left.is_none() {
            self.fresh.push(node);
            return;
        }
        let vote = if vote == 0 { String::new() } else { format!(", a vote for S{vote}") };
        let mut text = format!("{}{} restarts with term {term}{vote}", Endpoint::of_node(node), self.build(node));
        text += &match snapshot {
            0 if last == 0 => " and an empty log".into(),
            0 => format!(" and log 1 to {last}"),
            _ if snapshot >= last => format!(" and a snapshot up to {snapshot}"),
            _ => format!(", a snapshot up to {snapshot} and log {} to {last}", snapshot + 1),
        };
        if let Some(left) = left {
            text += &format!("; {left}");
        }
        if booting.has_truncated {
            text += "; it truncates a torn write";
        }
        match booting.last.saturating_sub(last) {
            0 => {}
            1 => text += &format!("; entry {} is lost", booting.last),
            _ => text += &format!("; entries {} to {} are lost", last.saturating_add(1), booting.last),
        }
        let has_loss = booting.last > last || booting.fate.is_some_and(|fate| fate.lost > 0);
        let loss = if has_loss { " without its last writes" } else { "" };
        let outline = format!("{}{} restarts{loss}", Endpoint::of_node(node), self.build(node));
        let sentence = story.add_at(booting.moment, '▲', Tone::Good, text);
        sentence.about(node, Topic::Restarts { has_loss }).outlined(OutlineRole::Recovery, outline);
    }

    /// Adds the combined sentences, unless `next` may belong to them.
    pub(super) fn flush(&mut self, next: Option<&Cause>, at: Micros, story: &mut Story) {
        let may_belong = matches!(next, Some(Cause::Boot { .. } | Cause::Clock { .. } | Cause::Link { .. }));
        if may_belong && at == story.at {
            return;
        }
        if !self.fresh.is_empty() {
            let mut fresh = std::mem::take(&mut self.fresh);
            fresh.shared_sort();
            let does = if fresh.len() == 1 { "boots with an empty disk" } else { "boot with empty disks" };
            story.add('▲', Tone::Good, format!("{} {does}", node_range(&fresh))).outlined_as(OutlineRole::Recovery);
        }
        if let Some(&ClockChange { moment, node, .. }) = self.clocks.first() {
            story.add_at(moment, '·', Tone::Bad, clocks(&self.clocks)).about(node, Topic::Clock);
            self.clocks.clear();
        }
        if let Some(changes) = self.links.take() {
            self.add_links(&changes, story).topic = Topic::Network { is_whole: self.cuts.is_empty() };
        }
    }

    /// Adds the sentence about some changes of links.
    fn add_links<'a>(
        &self,
        LinkChanges { moment, cut, healed }: &LinkChanges,
        story: &'a mut Story,
    ) -> &'a mut Sentence {
        let (mark, tone) = if cut.is_empty() { ('✓', Tone::Good) } else { ('✗', Tone::Bad) };
        if self.cuts.is_empty() {
            let text = match healed[..] {
                [(from, to)] => format!("{from} reaches {to} again"),
                _ => "the network heals".into(),
            };
            return story.add_at(*moment, mark, tone, text).explain("all links work");
        }
        if let Some(Partition { sides, label }) = Partition::find(&self.cuts) {
            let how = if cut.is_empty() { "some links heal, the network stays split" } else { "the network splits" };
            let sentence = story.add_at(*moment, mark, tone, how).explain(&label);
            sentence.details = Details::Sides(sides);
            return sentence;
        }
        let list = |links: &[Link]| {
            const SHOWN: usize = 6;
            let shown: Vec<String> = links.iter().take(SHOWN).map(|(from, to)| format!("{from}→{to}")).collect();
            let more = links.len().saturating_sub(SHOWN);
            if more == 0 { names(shown) } else { format!("{} and {more} more", shown.join(", ")) }
        };
        let does = |links: &[Link], one: &str, many: &str| {
            if links.len() == 1 {
                format!("link {} {one}", list(links))
            } else {
                format!("links {} {many}", list(links))
            }
        };
        let cuts = does(cut, "is cut", "are cut");
        let heals = does(healed, "heals", "heal");
        match (cut.is_empty(), healed.is_empty()) {
            (true, _) => story.add_at(*moment, mark, tone, heals),
            (false, true) => story.add_at(*moment, mark, tone, cuts),
            (false, false) => story.add_at(*moment, mark, tone, cuts).add_clause(&heals),
        }
    }
}

fn leading(node: NodeId, nodes: &Nodes) -> &'static str {
    let leads = nodes.get(node).is_some_and(|node| node.role == Some(raftbox_abi::note::Role::Leader));
    if leads { ", the leader," } else { "" }
}

/// Clock changes, as a sentence.
fn clocks(changes: &[ClockChange]) -> String {
    if let [ClockChange { node, jump, ppm, .. }] = *changes {
        return format!("{}'s clock {}", Endpoint::of_node(node), clock(jump, ppm));
    }
    if changes.iter().all(|change| (change.jump, change.ppm) == (0, 0)) {
        return format!("the clocks of {} run normally again", node_names(changes.iter().map(|change| &change.node)));
    }
    let one = |&ClockChange { node, jump, ppm, .. }| format!("{}'s {}", Endpoint::of_node(node), clock(jump, ppm));
    format!("clocks change: {}", Vec::from_iter(changes.iter().map(one)).join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cut(links: &[(u32, u32)]) -> Faults {
        let mut faults = Faults::default();
        links.iter().for_each(|(from, to)| faults.cuts.set(Endpoint::Node(*from), Endpoint::Node(*to), false));
        faults
    }

    #[test]
    fn a_clean_partition_names_its_sides_and_other_cuts_their_links() {
        let changes = LinkChanges { cut: vec![(Endpoint::Node(1), Endpoint::Node(2))], ..LinkChanges::default() };
        let sides = |links: &[(u32, u32)]| cut(links).add_links(&changes, &mut Story::default()).entry.text.clone();
        assert_eq!(sides(&[(1, 2), (2, 1), (1, 3), (3, 1)]), "the network splits: S1 | S2 S3");
        assert_eq!(sides(&[(1, 2)]), "link S1→S2 is cut");
    }
}
