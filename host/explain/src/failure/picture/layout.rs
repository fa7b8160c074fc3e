//! Finds a place for each part of the picture. Positions show the order of events, not their distance.
//!
//! Each lane consists of *strips* that run along the time axis:
//!
//! ```text
//! seam      [vote term=2]                 the words on arrows
//! labels          S2 votes for S1         the labels of steps
//! band      ==term 1==(3)==term 2====     spans, and a numbered disc for each step; overlapping spans get more bands
//! ```
//!
//! Each label, disc, word and arrow *claims* a stretch of some strips. One pass in the order of events puts each part just after the
//! earlier claims on its strips. So nothing overlaps.

use super::pen::{Block, FAINT, Font, INK, SURFACE};
use crate::account_line::{Lane, Line};
use crate::failure::account::{Arrow, FailureAccount, Phase, Span};
use crate::failure::lanes::EARLY_REPLY;
use crate::timeline::seconds;
use raftbox_event::{EventNumber, Micros};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

pub(super) const SMALL: Font = Font(12, false);
/// The radius of a step's disc, the space inside a framed label, and the length of an arrow along the time.
pub(super) const DISC: i32 = 11;
pub(super) const PADDING: i32 = 8;
pub(super) const SLANT: i32 = 26;
/// The least width of the labels beside the lanes.
const BESIDE_MIN: i32 = 150;

/// An event, and a rank within it: its steps count from 0, and the words of its spans have the rank [`WORDS`].
type Slot = (EventNumber, usize);
pub(super) const WORDS: usize = usize::MAX;
/// The rank of the tip of an early reply, within the event that sends it.
const EARLY_TIP: usize = WORDS - 1;

/// The direction of time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    /// The labels are above their lanes, with at most this width.
    Right(i32),
    /// The labels are beside the lanes, or across them if these are many.
    Down,
}

pub(super) struct Strip {
    pub(super) start: i32,
    pub(super) size: i32,
}

pub(super) struct PlacedLine<'a> {
    pub(super) line: &'a Line,
    pub(super) moment: Slot,
    /// The strip of its disc.
    pub(super) band: usize,
    pub(super) label: Block,
    pub(super) time: String,
    /// The space around the label, which only a framed one has, and the distance of its start from the disc.
    pub(super) padding: i32,
    pub(super) offset: i32,
}

pub(super) struct Band<'a> {
    pub(super) span: &'a Span,
    pub(super) strip: usize,
    pub(super) words: String,
    /// Its events. Those outside of the steps are moved to the edges of the picture.
    pub(super) events: [EventNumber; 2],
}

/// The room that a part needs on some strips, before and after its place.
struct Claim {
    strips: RangeInclusive<usize>,
    before: i32,
    after: i32,
}

pub(super) struct Layout<'a> {
    pub(super) flow: Flow,
    pub(super) strips: Vec<Strip>,
    /// The strips of each lane: its seam, its labels, and then its bands.
    pub(super) lanes: BTreeMap<Lane, RangeInclusive<usize>>,
    pub(super) bands: Vec<Band<'a>>,
    pub(super) steps: Vec<PlacedLine<'a>>,
    pub(super) arrows: &'a [Arrow],
    /// Whether the labels lie across the lanes.
    pub(super) is_crowded: bool,
    pub(super) places: BTreeMap<Slot, i32>,
}

fn words(phase: &Phase, is_short: bool) -> String {
    match phase {
        Phase::Leader(0) => "leader".into(),
        Phase::Candidate(0) => "candidate".into(),
        Phase::Running(0) => String::new(),
        Phase::Leader(term) if !is_short => format!("leader, term {term}"),
        Phase::Candidate(term) if !is_short => format!("candidate, term {term}"),
        Phase::Leader(term) | Phase::Candidate(term) | Phase::Running(term) => format!("term {term}"),
        Phase::Down => "down".into(),
        Phase::Paused => "paused".into(),
        Phase::Unsaved(data) => format!("{data} not on disk"),
        Phase::Operation(text) | Phase::Cut(text) | Phase::Members(text) => text.clone(),
    }
}

/// Formats the time of a step. If it would read like that of the previous step, this returns their distance instead.
fn time_label(at: Micros, previous: Option<Micros>) -> String {
    let alike = previous.filter(|previous| seconds(*previous) == seconds(at));
    match alike.and_then(|previous| at.checked_sub(previous)) {
        Some(0) => "same time".into(),
        Some(micros) => format!("+{micros} µs"),
        None => seconds(at),
    }
}

impl Band<'_> {
    /// Returns the space before its words, for a crown or the teeth of a cut.
    pub(super) fn indent(&self) -> i32 {
        if matches!(self.span.phase, Phase::Leader(_) | Phase::Cut(_)) { 24 } else { 4 }
    }
}

impl PlacedLine<'_> {
    pub(super) fn size(&self) -> [i32; 2] {
        [self.label.width, self.label.height].map(|size| size + 2 * self.padding)
    }
}

impl<'a> Layout<'a> {
    /// Lays an account out. `width` is that of the time if it runs to the right, and otherwise that of lanes and labels.
    pub(super) fn new(account: &'a FailureAccount, flow: Flow, width: i32) -> Self {
        let arrows = &*account.messages;
        let (strips, lanes, bands, steps, places) = Default::default();
        let mut layout = Self { flow, strips, lanes, bands, steps, arrows, is_crowded: false, places };
        let lanes = account.steps().map(Line::lane).chain(account.spans.iter().map(|span| span.lane));
        for lane in BTreeSet::from_iter(lanes.chain(arrows.iter().flat_map(|arrow| [arrow.from, arrow.to]))) {
            layout.add_lane(account, lane);
        }
        if flow == Flow::Down {
            // Very many bands get thinner, and a wide picture has wider seams.
            let breadth = layout.breadth();
            layout.strips.iter_mut().for_each(|strip| strip.size = strip.size * width.min(breadth) / breadth);
            let seam = ((width / 2 - breadth) / i32::try_from(layout.lanes.len() + 1).unwrap_or(1)).clamp(0, 50);
            layout.lanes.values().for_each(|strips| layout.strips[*strips.start()].size += seam);
            layout.is_crowded = width - layout.breadth() < BESIDE_MIN;
        }
        let room = match flow {
            Flow::Right(most) => most,
            Flow::Down if layout.is_crowded => width,
            Flow::Down => width - layout.breadth() - 2 * PADDING,
        };
        account.steps().for_each(|line| layout.add_step(line, room));
        let mut start = 0;
        for strip in &mut layout.strips {
            strip.start = start;
            start += strip.size;
        }
        layout.place(0);
        // A second pass spreads the unused width over the steps.
        if flow != Flow::Down && layout.length() < width {
            layout.place((width - layout.length()) / i32::try_from(layout.steps.len() + 1).unwrap_or(1));
            layout.places.insert((EventNumber::MAX, 0), width);
        }
        layout
    }

    /// Adds the strips of a lane. Spans that overlap get strips of their own, and unsaved data never has the first one.
    fn add_lane(&mut self, account: &'a FailureAccount, lane: Lane) {
        let seam = self.strips.len();
        // The event at which each band is free again.
        let mut ends = vec![EventNumber::FIRST];
        let events = || account.steps().map(Line::picture_event);
        let first = events().chain(self.arrows.iter().map(|arrow| arrow.sent)).min().unwrap_or(EventNumber::FIRST);
        for span in account.spans.iter().filter(|span| span.lane == lane) {
            let has_start = span.from >= first || matches!(span.phase, Phase::Operation(_) | Phase::Unsaved(_));
            let events = [if has_start { span.from } else { EventNumber::FIRST }, span.to.unwrap_or(EventNumber::MAX)];
            if events[1] < first {
                continue;
            }
            let least = usize::from(matches!(span.phase, Phase::Unsaved(_)));
            let row = (least..ends.len()).find(|row| ends[*row] <= events[0]).unwrap_or(ends.len());
            ends.resize(ends.len().max(row + 1), EventNumber::FIRST);
            ends[row] = events[1];
            let is_short = !matches!(self.flow, Flow::Right(BESIDE_MIN..));
            self.bands.push(Band { span, strip: seam + 2 + row, words: words(&span.phase, is_short), events });
        }
        let has_words = self.arrows.iter().any(|arrow| !arrow.text.is_empty() && arrow.from.max(arrow.to) == lane);
        let margins = if self.flow == Flow::Down { [5, 0] } else { [if has_words { 26 } else { 12 }, 6] };
        let sizes = margins.into_iter().chain(ends.iter().map(|_| 2 * DISC + 3));
        self.strips.extend(sizes.map(|size| Strip { start: 0, size }));
        self.lanes.insert(lane, seam..=self.strips.len() - 1);
    }

    fn add_step(&mut self, line: &'a Line, room: i32) {
        let (tag, is_down) = (line.tag(), self.flow == Flow::Down);
        let padding = if tag.is_some() || self.is_crowded { PADDING } else { 0 };
        let room = if tag.is_some() && !is_down { room + 60 } else { room } - 2 * padding;
        let [ink, faint] = if line.is_wrong() { [SURFACE; 2] } else { [INK, FAINT] };
        let place =
            line.frame().map(|frame| format!("{}:{}", frame.file.rsplit('/').next().unwrap_or_default(), frame.line));
        let time = time_label(line.at, self.steps.last().map(|step| step.line.at));
        let above = [tag.map(str::to_owned), is_down.then(|| time.clone()), place];
        let mut label = Block::default();
        label.add(&Vec::from_iter(above.into_iter().flatten()).join(" · "), Font(12, tag.is_some()), faint, room);
        label.add(if room > 3 * BESIDE_MIN { &line.text } else { line.label() }, Font(14, tag.is_some()), ink, room);
        let is_hit = self.arrows.iter().any(|arrow| arrow.arrived == line.picture_event() && arrow.from < arrow.to);
        let offset = match self.flow {
            Flow::Right(_) if is_hit => 4,
            Flow::Down if self.is_crowded => DISC + 4,
            _ => -DISC - padding,
        };
        let moment = (
            line.picture_event(),
            self.steps.iter().filter(|step| step.line.picture_event() == line.picture_event()).count(),
        );
        let band = self.band(line.lane(), line.picture_event());
        let step = PlacedLine { line, moment, band, label, time, padding, offset };
        if !is_down {
            let labels = &mut self.strips[self.lanes[&line.lane()].start() + 1];
            labels.size = labels.size.max(step.size()[1] + 12);
        }
        self.steps.push(step);
    }

    /// Returns the strip of an event in a lane: that of the operation which ends with it, or else the first band.
    pub(super) fn band(&self, lane: Lane, event: EventNumber) -> usize {
        let is_own = |band: &&Band<'_>| lane == Lane::Clients && band.span.lane == lane && band.events[1] == event;
        self.bands.iter().find(is_own).map_or(self.lanes[&lane].start() + 2, |band| band.strip)
    }

    /// Returns the seam for the words of a message.
    pub(super) fn seam(&self, arrow: &Arrow) -> usize {
        *self.lanes[&arrow.from.max(arrow.to)].start()
    }

    /// Returns the slot at which an arrow ends.
    ///
    /// An early reply ends right after the step that sends it, unless a step handles it. Drawn at its arrival, it would
    /// seem to leave after the sync, which is the correct order.
    pub(super) fn tip(&self, arrow: &Arrow) -> Slot {
        let handles =
            |step: &PlacedLine<'_>| step.line.lane() == arrow.to && step.line.picture_event() == arrow.arrived;
        if arrow.text == EARLY_REPLY && !self.steps.iter().any(handles) {
            (arrow.sent, EARLY_TIP)
        } else {
            (arrow.arrived, 0)
        }
    }

    fn claims(&self) -> BTreeMap<Slot, Vec<Claim>> {
        // Three more strips follow the lanes. Two keep later arrows and spans visibly after a step. The last has the times or the labels beside the lanes.
        let [order, starts, side] = [0, 1, 2].map(|more| self.strips.len() + more);
        let mut all = BTreeMap::<_, Vec<_>>::new();
        let mut claim =
            |moment, strips, before, after| all.entry(moment).or_default().push(Claim { strips, before, after });
        for band @ &Band { strip, events: [from, to], .. } in &self.bands {
            claim((from, 0), strip..=strip, 0, 0);
            claim((from, 0), starts..=starts, 0, 0);
            claim((from, WORDS), strip..=strip, 0, band.indent() + SMALL.width(&band.words) + 7);
            claim((to, 0), strip..=strip, 0, 0);
        }
        for step @ &PlacedLine { moment, band, offset, .. } in &self.steps {
            let (labels, [width, height]) = (self.lanes[&step.line.lane()].start() + 1, step.size());
            claim(moment, labels + 1..=band, DISC + 1, DISC + 1);
            claim(moment, order..=order, 0, 0);
            claim(moment, starts..=starts, 0, DISC + 1);
            match self.flow {
                Flow::Right(_) => {
                    claim(moment, labels..=labels, -offset, offset + width + 14);
                    let half = (SMALL.width(&step.time) / 2 + 4).max(28);
                    claim(moment, side..=side, half, half);
                }
                Flow::Down if self.is_crowded => claim(moment, 0..=side, DISC, offset + height + 6),
                Flow::Down => claim(moment, side..=side, -offset, offset + height + 10),
            }
        }
        for arrow in self.arrows {
            let moment = self.tip(arrow);
            let (from, to) = (self.band(arrow.from, arrow.sent), self.band(arrow.to, arrow.arrived));
            claim(moment, from.min(to)..=from.max(to), SLANT - DISC, 0);
            claim(moment, from.min(to) + 1..=from.max(to) - 1, SLANT, 2);
            claim(moment, order..=order, SLANT, 0);
            if self.flow != Flow::Down {
                let half = SMALL.width(&arrow.text) / 2 + 10;
                claim(moment, self.seam(arrow)..=self.seam(arrow), half + SLANT / 2, half);
            }
        }
        claim((EventNumber::MAX, 0), 0..=side, 0, 0);
        all
    }

    /// Places all moments, with some spare room before each step.
    fn place(&mut self, spare: i32) {
        let (mut free, mut now) = (vec![0; self.strips.len() + 3], -1);
        for (moment, claims) in self.claims() {
            let needs =
                claims.iter().flat_map(|claim| free[claim.strips.clone()].iter().map(|free| free + claim.before));
            now = needs.fold(now + 1, i32::max);
            if self.steps.iter().any(|step| step.moment == moment) {
                now += spare;
            }
            for Claim { strips, after, .. } in claims {
                free[strips].iter_mut().for_each(|free| *free = (now + after).max(*free));
            }
            self.places.insert(moment, now);
        }
    }

    /// Returns the place at which a message leaves: as late as the steps and the sender's spans allow.
    pub(super) fn departure(&self, arrow: &Arrow) -> i32 {
        let edges = self.bands.iter().filter(|band| band.span.lane == arrow.from).flat_map(|band| band.events);
        let later =
            self.steps.iter().map(|step| step.line.picture_event()).chain(edges).filter(|event| *event >= arrow.sent);
        let limits = later.map(|event| self.places[&(event, 0)] - if event == arrow.sent { 0 } else { DISC });
        limits.fold(self.places[&self.tip(arrow)] - SLANT, i32::min)
    }

    pub(super) fn middle(&self, strip: usize) -> i32 {
        self.strips[strip].start + self.strips[strip].size / 2
    }

    /// Returns the size along the time.
    pub(super) fn length(&self) -> i32 {
        self.places[&(EventNumber::MAX, 0)]
    }

    /// Returns the size across the lanes.
    pub(super) fn breadth(&self) -> i32 {
        self.strips.iter().map(|strip| strip.size).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_that_would_repeat_becomes_a_distance() {
        assert_eq!(time_label(150_200, None), "0.150 s");
        assert_eq!(time_label(150_200, Some(149_000)), "0.150 s");
        assert_eq!(time_label(150_200, Some(150_200)), "same time");
        assert_eq!(time_label(150_237, Some(150_200)), "+37 µs");
    }
}
