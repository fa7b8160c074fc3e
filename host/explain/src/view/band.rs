//! Finds the bands of a run: the spans of time in which something is broken, such as "S2 is down from 1.2 s to 3 s".
//!
//! The web page draws them along its timelines, and the *film*, its replay of a run, has a caption for their starts and
//! ends. Most bands begin with one event, such as a crash, and end with another. Two kinds are known only later:
//!
//! - A partition cuts many links, each in an event of its own. Links that are cut together have one band if they split
//!   the cluster into sides, and one band each otherwise. The first other cause completes such a group.
//! - A slow disk or link shows only in a long wait for a sync or a message. `wait` finds those.

mod fault;
mod wait;

pub use fault::{Band, Fault};

use super::{EventRef, Seen, View};
use crate::situations::{Lifecycle, Partition};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, DiskFault, Endpoint, Event, Micros, NodeId};
use raftbox_observe::links::Cuts;
use wait::Waits;

/// All spans of a run, in the order of their first events.
#[derive(Clone, Debug, Default)]
pub struct Bands {
    all: Vec<Band>,
    /// The indexes in `all` of the spans that have not ended.
    open: Map<Fault, usize>,
    /// The first event of the current group of link changes. More of them may follow.
    link_changes: Option<EventRef>,
    waits: Waits,
    /// For each slow disk or link: the index in `all` of its last span.
    last_waits: Map<Fault, usize>,
    /// Spans that may still change: those of the last link changes, and long waits that have not ended.
    pending: Vec<Band>,
    /// The events that erased a disk, each with its node.
    wipes: Vec<(u64, NodeId)>,
    /// The nodes on each side of each split.
    sides: Map<Fault, Vec<Vec<NodeId>>>,
}

impl Bands {
    /// Creates the bands of a run with these disks, before its first event.
    pub(super) fn for_disks(disk: &raftbox_scenario::Disk) -> Self {
        Self { waits: Waits::new(disk), ..Self::default() }
    }

    /// Each span.
    pub fn all(&self) -> impl Iterator<Item = &Band> {
        self.all.iter().chain(&self.pending)
    }

    /// The spans that contain the time after an event.
    pub fn at(&self, event: u64) -> impl Iterator<Item = &Band> {
        let begun_count = self.all.partition_point(|band| band.from.event <= event);
        let pending = self.pending.iter().filter(move |band| band.from.event <= event);
        self.all[..begun_count]
            .iter()
            .chain(pending)
            .filter(move |band| band.until.is_none_or(|until| until.event > event))
    }

    /// The spans that overlap the time between two times.
    pub fn between(&self, from: Micros, to: Micros) -> impl Iterator<Item = &Band> {
        let begun_count = self.all.partition_point(|band| band.from.at <= to);
        let pending = self.pending.iter().filter(move |band| band.from.at <= to);
        self.all[..begun_count]
            .iter()
            .chain(pending)
            .filter(move |band| band.until.is_none_or(|until| until.at >= from))
    }

    /// Whether a node is down after an event, and its disk was erased since it went down.
    #[must_use]
    pub fn is_wiped(&self, node: NodeId, event: u64) -> bool {
        let wipe = self.wipes.iter().rfind(|(wiped, whose)| *whose == node && *wiped <= event);
        let Some((wiped, _)) = wipe else { return false };
        self.at(event).any(|band| band.fault == Fault::Down(node) && band.from.event < *wiped)
    }

    /// The nodes on each side of a split of this run. Other faults have no sides.
    #[must_use]
    pub fn sides(&self, fault: &Fault) -> &[Vec<NodeId>] {
        self.sides.get(fault).map_or(&[], Vec::as_slice)
    }

    /// Returns one split for these cuts and remembers its sides, or else a fault for each cut link.
    fn link_faults(&mut self, cuts: &Cuts) -> Vec<Fault> {
        let Some(Partition { sides, label }) = Partition::find(cuts) else {
            return cuts.iter().map(Fault::Cut).collect();
        };
        let as_node = |end: &Endpoint| if let Endpoint::Node(node) = end { Some(*node) } else { None };
        let nodes_by_side = sides.iter().map(|side| side.iter().filter_map(as_node).collect()).collect();

        let split = Fault::Split(label);
        self.sides.insert(split.clone(), nodes_by_side);
        vec![split]
    }

    fn begin(&mut self, fault: Fault, from: EventRef) {
        if !self.open.contains_key(&fault) {
            self.open.insert(fault.clone(), self.all.len());
            self.all.push(Band { fault, from, until: None });
        }
    }

    /// Ends the open spans whose faults meet a condition.
    fn end(&mut self, moment: EventRef, is_over: impl Fn(&Fault) -> bool) {
        let ended: Vec<Fault> = self.open.keys().filter(|fault| is_over(fault)).cloned().collect();
        for fault in ended {
            if let Some(band) = self.open.remove(&fault).and_then(|position| self.all.get_mut(position)) {
                band.until = Some(moment);
            }
        }
    }

    /// Takes the next event into account; `before` is the state before it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, before: &View) {
        let moment = seen.moment();
        if let Some(band) = self.waits.observe(seen) {
            self.add_wait(band);
        }

        // Any *cause*, an input of the run, completes a group of link changes, except for a link change at the same
        // time.
        let event = seen.observed.event;
        match event {
            Event::Cause(Cause::Link { .. }) => {
                if self.link_changes.is_some_and(|first| first.at != moment.at) {
                    self.finish_link_changes(&before.cuts);
                }
                self.link_changes.get_or_insert(moment);
            }
            Event::Cause(cause) => {
                self.finish_link_changes(&before.cuts);
                // A moot cause is one that the simulator has ignored, such as the crash of a node that is down.
                if seen.moot.is_some() {
                    return;
                }
                self.on_disk_or_clock(cause, moment);
            }
            Event::Effect(_) => {}
        }

        if let Some(change) = Lifecycle::find(event)
            && let Some(node) = event.node()
        {
            self.on_lifecycle(node, change, moment);
        }
    }

    fn on_lifecycle(&mut self, node: NodeId, change: Lifecycle, moment: EventRef) {
        match change {
            Lifecycle::Stop(_) => {
                self.end(moment, |fault| *fault == Fault::Paused(node));
                self.begin(Fault::Down(node), moment);
            }
            Lifecycle::Boot => self.end(moment, |fault| *fault == Fault::Down(node)),
            Lifecycle::Pause => self.begin(Fault::Paused(node), moment),
            Lifecycle::Resume => self.end(moment, |fault| *fault == Fault::Paused(node)),
        }
    }

    fn on_disk_or_clock(&mut self, cause: &Cause, moment: EventRef) {
        match *cause {
            Cause::Disk { node, fault: DiskFault::Lies { lies: true } } => self.begin(Fault::Lies(node), moment),
            Cause::Disk { node, fault: DiskFault::Lies { lies: false } } => {
                self.end(moment, |fault| *fault == Fault::Lies(node));
            }
            Cause::Disk { node, fault: DiskFault::Wiped } => self.wipes.push((moment.event, node)),
            Cause::Clock { node, ppm, .. } => {
                let same = Fault::Clock(node, ppm);
                self.end(moment, |fault| matches!(fault, Fault::Clock(whose, _) if *whose == node) && *fault != same);
                if ppm != 0 {
                    self.begin(same, moment);
                }
            }
            _ => {}
        }
    }

    /// Inserts the span of a long wait, which is known only at its end. It merges overlapping spans of one fault.
    fn add_wait(&mut self, band: Band) {
        if let Some(position) = self.last_waits.get(&band.fault)
            && let Some(until) = &mut self.all[*position].until
            && until.event >= band.from.event
        {
            *until = band.until.unwrap_or(*until).max(*until);
            return;
        }
        let position = self.all.partition_point(|other| other.from.event <= band.from.event);
        // The later spans move by one.
        for other in self.open.values_mut().chain(self.last_waits.values_mut()) {
            if *other >= position {
                *other += 1;
            }
        }
        self.last_waits.insert(band.fault.clone(), position);
        self.all.insert(position, band);
    }

    /// Begins and ends the spans of a complete group of link changes, after which these links are cut.
    fn finish_link_changes(&mut self, cuts: &Cuts) {
        let Some(moment) = self.link_changes.take() else { return };
        let faults = self.link_faults(cuts);
        let is_link_fault = |fault: &Fault| matches!(fault, Fault::Split(_) | Fault::Cut(_));
        self.end(moment, |fault| is_link_fault(fault) && !faults.contains(fault));
        for fault in faults {
            self.begin(fault, moment);
        }
    }

    /// Computes the spans that may still change, after the last event so far.
    pub(super) fn update_pending(&mut self, now: &View) {
        self.pending.clear();
        if let Some(from) = self.link_changes {
            let new = self.link_faults(&now.cuts).into_iter().filter(|fault| !self.open.contains_key(fault));
            self.pending.extend(new.map(|fault| Band { fault, from, until: None }));
        }
        // Of several waits for one disk or link, the oldest counts.
        let mut waiting: Map<Fault, Band> = Map::default();
        for band in self.waits.unfinished(now.at()) {
            if waiting.get(&band.fault).is_none_or(|other| band.from < other.from) {
                waiting.insert(band.fault.clone(), band);
            }
        }
        self.pending.extend(waiting.into_values());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::entry::Entries;
    use raftbox_event::{Effect, MessageName};
    use raftbox_observe::Observed;

    fn bands(causes: &[(Micros, Cause)]) -> Vec<(String, Micros, Option<Micros>)> {
        let events: Vec<_> = causes.iter().map(|(at, cause)| (*at, Event::Cause(cause.clone()))).collect();
        spans(&events)
    }

    fn spans(events: &[(Micros, Event<'_>)]) -> Vec<(String, Micros, Option<Micros>)> {
        let (mut bands, mut view) = (Bands::default(), View::new(3));
        for (index, (at, event)) in (0..).zip(events) {
            let seen = Seen { observed: Observed { index, at: *at, event, note: None }, moot: None };
            bands.observe(&seen, &view);
            view.observe(&seen, &Entries::default());
        }
        bands.update_pending(&view);
        let described = |band: &Band| (band.fault.name(), band.from.at, band.until.map(|until| until.at));
        bands.all().map(described).collect()
    }

    fn link(from: u32, to: u32, up: bool) -> Cause {
        Cause::Link { from: Endpoint::Node(from), to: Endpoint::Node(to), up }
    }

    #[test]
    fn links_that_are_cut_together_are_one_partition() {
        let cut = [(5, link(1, 2, false)), (5, link(2, 1, false)), (5, link(1, 3, false)), (5, link(3, 1, false))];
        let healed = [(9, link(1, 2, true)), (9, link(2, 1, true)), (9, link(1, 3, true)), (9, link(3, 1, true))];
        let all: Vec<_> = cut.into_iter().chain(healed).collect();
        let all: Vec<_> = all.into_iter().chain([(10, Cause::Pause { node: 4 })]).collect();
        assert_eq!(bands(&all)[0], ("the network is split: S1 | S2 S3".to_owned(), 5, Some(9)));
        assert_eq!(bands(&[(5, link(1, 2, false))]), [("S1→S2 is cut".to_owned(), 5, None)]);
    }

    #[test]
    fn a_long_wait_is_a_span_from_its_start() {
        let message = |id| MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n: id };
        let sent = |id| Event::Effect(Effect::Sent { message: message(id), operation: 0, bytes: &[] });
        let sync = |sync| Event::Effect(Effect::Sync { node: 3, sync, ticket: sync });
        let arrives =
            |id| Event::Cause(Cause::Deliver { message: message(id), copy: 0, keep: false, alterations: Vec::new() });
        let synced = |sync| Event::Cause(Cause::Synced { node: 3, boot: 1, sync, status: 0 });
        let events = [
            (0, sent(0)),
            (10, sync(0)),
            (20_000, sent(1)),
            (30_000, Event::Cause(Cause::Pause { node: 2 })),
            (40_000, synced(0)),
            (120_000, arrives(0)),
            (130_000, arrives(1)),
            (140_000, sync(1)),
            (150_000, sent(2)),
            (240_000, synced(1)),
            (241_000, sync(2)),
            (350_000, Event::Cause(Cause::Resume { node: 2 })),
        ];
        let described = |events: &[(Micros, Event<'_>)]| {
            let all = spans(events);
            all.iter().map(|(name, from, until)| format!("{name} {from} {until:?}")).collect::<Vec<_>>().join("\n")
        };
        // A wait of less than 100 ms has no span. Overlapping spans are merged.
        assert_eq!(
            described(&events),
            "S1→S2 is slow 0 Some(130000)\nS2 is paused 30000 Some(350000)\nS3's disk does not answer 140000 \
             Some(240000)\nS3's disk does not answer 241000 None\nS1→S2 is slow 150000 None"
        );
    }

    #[test]
    fn a_crash_ends_a_pause_and_a_boot_ends_a_crash() {
        let causes = [
            (1, Cause::Pause { node: 1 }),
            (2, Cause::Crash { node: 1 }),
            (4, Cause::Boot { node: 1, survivors: Vec::new() }),
        ];
        assert_eq!(bands(&causes), [("S1 is paused".to_owned(), 1, Some(2)), ("S1 is down".to_owned(), 2, Some(4))]);
    }

    #[test]
    fn a_clock_that_is_set_anew_is_another_span() {
        let clock = |ppm| Cause::Clock { node: 2, jump: 0, ppm };
        assert_eq!(
            bands(&[(1, clock(20_000)), (2, clock(20_000)), (3, clock(-10_000)), (4, clock(0))]),
            [
                ("S2's clock runs 2.00 % fast".to_owned(), 1, Some(3)),
                ("S2's clock runs 1.00 % slow".to_owned(), 3, Some(4))
            ]
        );
    }
}
