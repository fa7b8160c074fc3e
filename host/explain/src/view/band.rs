//! Finds the bands of a run: the spans of time in which something is broken, such as "S2 is down from 1.2 s to 3 s".
//!
//! The web page draws them along its timelines, and the *film*, its replay of a run, has a caption for their starts and
//! ends. A band begins with one [`Incident`], such as a crash, and ends with another. Some are known only later:
//!
//! - Links that are cut together have one band if they split the cluster into sides, and one band each otherwise.
//! - A slow disk or link shows only in a long wait for a sync or a message. Its band reaches back to the start of
//!   that wait.

mod fault;

pub use fault::{Band, Fault};

use super::EventRef;
use crate::incident::{Detector, Incident, IncidentKind, Lifecycle, Network, Stall};
use crate::transit::{Transit, Transits};
use raftbox_event::sorted::Map;
use raftbox_event::{DiskFault, Endpoint, Micros, NodeId};
use raftbox_observe::Observed;

/// A link is slow if a message takes this long. The limit is fixed: unlike that for the late packets in the story, it
/// does not depend on the scenario's latency.
const LATE_AFTER: Micros = 100_000;

/// All spans of a run, in the order of their first events.
#[derive(Clone, Debug, Default)]
pub struct Bands {
    all: Vec<Band>,
    /// The indexes in `all` of the spans that have not ended.
    open: Map<Fault, usize>,
    messages: Transits,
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

    /// Returns one split and remembers its sides, or else a fault for each cut link.
    fn link_faults(&mut self, network: &Network) -> Vec<Fault> {
        let (sides, label) = match network {
            Network::Whole => return Vec::new(),
            Network::Cuts(links) => return links.iter().copied().map(Fault::Cut).collect(),
            Network::Split { sides, label } => (sides, label),
        };
        let as_node = |end: &Endpoint| if let Endpoint::Node(node) = end { Some(*node) } else { None };
        let nodes_by_side = sides.iter().map(|side| side.iter().filter_map(as_node).collect()).collect();

        let split = Fault::Split(label.clone());
        self.sides.insert(split.clone(), nodes_by_side);
        vec![split]
    }

    /// Inserts a span in the order of their first events, and returns its index.
    fn insert(&mut self, band: Band) -> usize {
        let position = self.all.partition_point(|other| other.from.event <= band.from.event);
        // The later spans move by one.
        for other in self.open.values_mut().chain(self.last_waits.values_mut()) {
            if *other >= position {
                *other += 1;
            }
        }
        self.all.insert(position, band);
        position
    }

    fn begin(&mut self, fault: Fault, from: EventRef) {
        if !self.open.contains_key(&fault) {
            let position = self.insert(Band { fault: fault.clone(), from, until: None });
            self.open.insert(fault, position);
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

    /// Begins and ends the spans of an incident.
    pub(super) fn add_incident(&mut self, incident: &Incident) {
        let Incident { moment, node, .. } = *incident;
        match incident.kind {
            IncidentKind::Lifecycle(Lifecycle::Stops(_)) => {
                self.end(moment, |fault| *fault == Fault::Paused(node));
                self.begin(Fault::Down(node), moment);
            }
            IncidentKind::Lifecycle(Lifecycle::Boots { .. }) => self.end(moment, |fault| *fault == Fault::Down(node)),
            IncidentKind::Lifecycle(Lifecycle::Pauses) => self.begin(Fault::Paused(node), moment),
            IncidentKind::Lifecycle(Lifecycle::Resumes) => self.end(moment, |fault| *fault == Fault::Paused(node)),

            IncidentKind::Disk(DiskFault::Lies { lies: true }) => self.begin(Fault::Lies(node), moment),
            IncidentKind::Disk(DiskFault::Lies { lies: false }) => {
                self.end(moment, |fault| *fault == Fault::Lies(node));
            }
            IncidentKind::Disk(DiskFault::Wiped) => self.wipes.push((moment.event, node)),
            IncidentKind::StallEnds { since, .. } => {
                self.add_wait(Band { fault: Fault::Stalled(node), from: since, until: Some(moment) });
            }

            IncidentKind::Clock { ppm, .. } => {
                let same = Fault::Clock(node, ppm);
                self.end(moment, |fault| matches!(fault, Fault::Clock(whose, _) if *whose == node) && *fault != same);
                if ppm != 0 {
                    self.begin(same, moment);
                }
            }
            IncidentKind::Links(ref changes) => {
                let faults = self.link_faults(&changes.network);
                let is_link_fault = |fault: &Fault| matches!(fault, Fault::Split(_) | Fault::Cut(_));
                self.end(moment, |fault| is_link_fault(fault) && !faults.contains(fault));
                for fault in faults {
                    self.begin(fault, moment);
                }
            }
            _ => {}
        }
    }

    /// Processes the next event, and adds a span if it ends the long wait of a message.
    pub(super) fn observe_messages(&mut self, observed: &Observed<'_>) {
        // A loss ends the wait too: a message that is lost and comes back later was not slow.
        if let Some(transit) = self.messages.observe(observed)
            && let Some(band) = late_message(transit, observed.at)
        {
            self.add_wait(Band { until: Some(observed.moment()), ..band });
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
        let fault = band.fault.clone();
        let position = self.insert(band);
        self.last_waits.insert(fault, position);
    }

    /// Computes the spans that may still change, after the last event so far. `now` is its time.
    pub(super) fn update_pending(&mut self, detector: &Detector, now: Micros) {
        self.pending.clear();
        if let Some((from, network)) = detector.incomplete_link_changes() {
            let new = self.link_faults(&network).into_iter().filter(|fault| !self.open.contains_key(fault));
            self.pending.extend(new.map(|fault| Band { fault, from, until: None }));
        }

        // Of several waits for one disk or link, the oldest counts.
        let stalled = |Stall { node, since }| Band { fault: Fault::Stalled(node), from: since, until: None };
        let late_messages = self.messages.current().filter_map(|transit| late_message(transit, now));
        let mut waiting: Map<Fault, Band> = Map::default();
        for band in detector.stalls().map(stalled).chain(late_messages) {
            if waiting.get(&band.fault).is_none_or(|other| band.from < other.from) {
                waiting.insert(band.fault.clone(), band);
            }
        }
        self.pending.extend(waiting.into_values());
    }
}

/// Returns the band of a message, without an end; `None` if it is not late at the time `now`.
fn late_message(transit: Transit, now: Micros) -> Option<Band> {
    if transit.age(now) < LATE_AFTER {
        return None;
    }
    let link = (transit.message.from, transit.message.to);
    Some(Band { fault: Fault::Late(link), from: transit.sent, until: None })
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::{Cause, Effect, Event, MessageName};

    fn bands(causes: &[(Micros, Cause)]) -> Vec<(String, Micros, Option<Micros>)> {
        let events: Vec<_> = causes.iter().map(|(at, cause)| (*at, Event::Cause(cause.clone()))).collect();
        spans(&events)
    }

    fn spans(events: &[(Micros, Event<'_>)]) -> Vec<(String, Micros, Option<Micros>)> {
        let mut bands = Bands::default();
        let mut detector = Detector::default();
        for (index, (at, event)) in (0..).zip(events) {
            let observed = Observed { index, at: *at, event, note: None };
            for incident in detector.observe(&observed, false, &|_| None) {
                bands.add_incident(&incident);
            }
            bands.observe_messages(&observed);
        }
        bands.update_pending(&detector, events.last().map_or(0, |(at, _)| *at));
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
