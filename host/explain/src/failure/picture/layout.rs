//! Computes the positions of all parts in the picture of a failure. `picture.rs` then draws them.
//!
//! The picture has a *lane* for each server, and time runs along the lanes. A *step* is a numbered event of the
//! failure, with a label. A *span* is a period with one state, such as "leader, term 2". An arrow is a message.
//! Positions show the order of events, not the time between them. All lengths are in pixels.
//!
//! Each lane consists of *strips* that run along the time axis:
//!
//! ```text
//! gap       [vote term=2]                 the texts on arrows
//! labels          S2 votes for S1         the labels of steps
//! bands     ==term 1==(3)==term 2====     a band for each span, and a numbered disc for each step
//! ```
//!
//! Spans that overlap in time get further strips of bands.
//!
//! Each part reserves some space before and after its position, on each strip that it covers. One pass in the order of
//! events puts each part right after the earlier reservations on its strips, so nothing overlaps. For example, a disc
//! reserves 12 pixels on each side. If one is at 100, the next disc on its strip cannot come before 124.

use super::pen::{FAINT, Font, INK, SURFACE, TextBlock};
use crate::account_line::{Lane, Line};
use crate::failure::account::{Arrow, FailureAccount, Phase, Span};
use crate::failure::lanes::EARLY_REPLY;
use crate::story::seconds;
use raftbox_event::{EventNumber, Micros};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

pub(super) const SMALL: Font = Font::regular(12);
pub(super) const DISC_RADIUS: i32 = 11;
/// The space between a label and its frame.
pub(super) const PADDING: i32 = 8;
/// The distance along the time axis in which an arrow crosses from one lane to another.
pub(super) const ARROW_LENGTH: i32 = 26;
/// A label needs this width to stand beside the lanes. With narrower labels, the bands get shorter texts too.
const LABEL_WIDTH_MIN: i32 = 150;
/// A label that is wider than this has the whole sentence of its step, and not the short form.
const SENTENCE_WIDTH_MIN: i32 = 3 * LABEL_WIDTH_MIN;
/// The space above and below a label, if time runs to the right.
pub(super) const LABEL_MARGIN: i32 = 6;
/// The size of a strip of bands, across the lanes. A disc fits into it.
const BAND_STRIP_SIZE: i32 = 2 * DISC_RADIUS + 3;

/// The index of the labels within the strips of a lane. The gap is at 0.
const LABEL_STRIP: usize = 1;
/// The index of the first strip of bands within the strips of a lane.
const FIRST_BAND_STRIP: usize = 2;
/// The number of invisible strips after those of the lanes. See [`Layout::reservations`].
const EXTRA_STRIPS: usize = 3;

/// The key by which parts are ordered in time: an event, and a rank within it. The steps of an event count from 0.
type Slot = (EventNumber, usize);
/// The rank of a band's text, within the event that begins the band.
pub(super) const BAND_TEXT_RANK: usize = usize::MAX;
/// The rank of the tip of an early reply, within the event that sends it.
const EARLY_TIP_RANK: usize = BAND_TEXT_RANK - 1;
/// The end of the time axis.
const END: Slot = (EventNumber::MAX, 0);

/// The least distances from a part to its neighbours, along the time axis.
mod spacing {
    pub(super) const AFTER_BAND_TEXT: i32 = 7;
    /// From the centre of a disc.
    pub(super) const AROUND_DISC: i32 = super::DISC_RADIUS + 1;
    /// After a label above horizontal lanes, beside vertical ones, and across vertical ones.
    pub(super) const AFTER_LABEL_ABOVE: i32 = 14;
    pub(super) const AFTER_LABEL_BESIDE: i32 = 10;
    pub(super) const AFTER_LABEL_ACROSS: i32 = 6;
    pub(super) const AROUND_TIME: i32 = 4;
    /// From the centre of a time, however short its text is.
    pub(super) const HALF_TIME_WIDTH_MIN: i32 = 28;
    /// On the strips that an arrow crosses.
    pub(super) const AFTER_ARROW: i32 = 2;
    pub(super) const AROUND_ARROW_TEXT: i32 = 10;
}

/// The direction of time.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    /// The labels are above their lanes, with at most this width.
    Right(i32),
    /// The labels are beside the lanes, or across them if these are many.
    Down,
}

/// The extent of a strip across the lanes.
pub(super) struct Strip {
    pub(super) start: i32,
    pub(super) size: i32,
}

pub(super) struct PlacedStep<'a> {
    pub(super) line: &'a Line,
    pub(super) slot: Slot,
    /// The strip of its disc.
    pub(super) disc_strip: usize,
    pub(super) label: TextBlock,
    pub(super) time: String,
    /// The space around the label, or 0 if that has no frame.
    pub(super) padding: i32,
    /// The distance from the centre of the disc to the start of the label, along the time axis.
    pub(super) offset: i32,
}

/// The bar that shows a span.
pub(super) struct Band<'a> {
    pub(super) span: &'a Span,
    pub(super) strip: usize,
    pub(super) text: String,
    /// Its first and last event. Those outside of the steps are moved to the edges of the picture.
    pub(super) events: [EventNumber; 2],
}

/// The space that a part needs on some strips, before and after its position.
struct Reservation {
    strips: RangeInclusive<usize>,
    before: i32,
    after: i32,
}

pub(super) struct Layout<'a> {
    pub(super) flow: Flow,
    pub(super) strips: Vec<Strip>,
    /// The strips of each lane: its gap, its labels, and then its bands.
    pub(super) lanes: BTreeMap<Lane, RangeInclusive<usize>>,
    pub(super) bands: Vec<Band<'a>>,
    pub(super) steps: Vec<PlacedStep<'a>>,
    pub(super) arrows: &'a [Arrow],
    /// Whether the labels lie across the lanes, because too little space is left beside them.
    pub(super) is_crowded: bool,
    /// The position of each slot along the time axis.
    pub(super) positions: BTreeMap<Slot, i32>,
}

fn band_text(phase: &Phase, is_short: bool) -> String {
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

/// Returns the label of a step: a heading such as `Wrong step · 0.412 s · raft.go:81`, and below it the sentence.
fn step_label(line: &Line, time: Option<String>, width: i32) -> TextBlock {
    let font = if line.tag().is_some() { Font::bold } else { Font::regular };
    // The label of the wrong step has a red background.
    let heading_colour = if line.is_wrong() { SURFACE } else { FAINT };
    let sentence_colour = if line.is_wrong() { SURFACE } else { INK };

    let location = line.frame().map(|frame| {
        let file_name = frame.file.rsplit('/').next().unwrap_or_default();
        format!("{file_name}:{}", frame.line)
    });
    let heading_parts = [line.tag().map(str::to_owned), time, location];
    let heading = Vec::from_iter(heading_parts.into_iter().flatten()).join(" · ");
    let sentence = if width > SENTENCE_WIDTH_MIN { &line.text } else { line.label() };

    let mut label = TextBlock::default();
    label.add(&heading, font(12), heading_colour, width);
    label.add(sentence, font(14), sentence_colour, width);
    label
}

impl Band<'_> {
    /// Returns the space before its text, for the crown of a leader or the zigzag line of a cut.
    pub(super) fn indent(&self) -> i32 {
        const WITH_SYMBOL: i32 = 24;
        const PLAIN: i32 = 4;
        if matches!(self.span.phase, Phase::Leader(_) | Phase::Cut(_)) { WITH_SYMBOL } else { PLAIN }
    }
}

impl PlacedStep<'_> {
    pub(super) fn size(&self) -> [i32; 2] {
        [self.label.width, self.label.height].map(|size| size + 2 * self.padding)
    }
}

impl<'a> Layout<'a> {
    /// Lays an account out. `width` is that of the time axis if it runs to the right, or else that of lanes and labels.
    pub(super) fn new(account: &'a FailureAccount, flow: Flow, width: i32) -> Self {
        let mut layout = Self {
            flow,
            strips: Vec::new(),
            lanes: BTreeMap::new(),
            bands: Vec::new(),
            steps: Vec::new(),
            arrows: &account.messages,
            is_crowded: false,
            positions: BTreeMap::new(),
        };

        let step_lanes = account.steps().map(Line::lane);
        let span_lanes = account.spans.iter().map(|span| span.lane);
        let arrow_lanes = account.messages.iter().flat_map(|arrow| [arrow.from, arrow.to]);
        for lane in BTreeSet::from_iter(step_lanes.chain(span_lanes).chain(arrow_lanes)) {
            layout.add_lane(account, lane);
        }
        if flow == Flow::Down {
            layout.fit_lanes_into(width);
        }

        let label_width = match flow {
            Flow::Right(label_width) => label_width,
            Flow::Down if layout.is_crowded => width,
            Flow::Down => width - layout.breadth() - 2 * PADDING,
        };
        for line in account.steps() {
            layout.add_step(line, label_width);
        }

        // The labels have now given their strips the final size.
        let mut start = 0;
        for strip in &mut layout.strips {
            strip.start = start;
            start += strip.size;
        }

        // A second pass spreads the unused width over the steps.
        layout.assign_positions(0);
        if flow != Flow::Down && layout.length() < width {
            let space_count = i32::try_from(layout.steps.len() + 1).unwrap_or(1);
            layout.assign_positions((width - layout.length()) / space_count);
            layout.positions.insert(END, width);
        }
        layout
    }

    /// Makes vertical lanes thinner if they exceed `width`, or widens their gaps if they fill less than half of it.
    fn fit_lanes_into(&mut self, width: i32) {
        const EXTRA_GAP_MAX: i32 = 50;

        let breadth = self.breadth();
        for strip in &mut self.strips {
            strip.size = strip.size * width.min(breadth) / breadth;
        }

        let gap_count = i32::try_from(self.lanes.len() + 1).unwrap_or(1);
        let extra_gap = ((width / 2 - breadth) / gap_count).clamp(0, EXTRA_GAP_MAX);
        for strips in self.lanes.values() {
            self.strips[*strips.start()].size += extra_gap;
        }
        self.is_crowded = width - self.breadth() < LABEL_WIDTH_MIN;
    }

    /// Adds the strips and the bands of a lane.
    fn add_lane(&mut self, account: &'a FailureAccount, lane: Lane) {
        // The sizes of the gap before a lane.
        const VERTICAL_GAP: i32 = 5;
        const HORIZONTAL_GAP: i32 = 12;
        const GAP_WITH_ARROW_TEXT: i32 = 26;

        let gap_strip = self.strips.len();
        let step_events = account.steps().map(Line::picture_event);
        let send_events = self.arrows.iter().map(|arrow| arrow.sent);
        let first_event = step_events.chain(send_events).min().unwrap_or(EventNumber::FIRST);
        let has_short_texts = !matches!(self.flow, Flow::Right(LABEL_WIDTH_MIN..));

        // For each row of bands, the event from which it is free again.
        let mut free_from = vec![EventNumber::FIRST];
        for span in account.spans.iter().filter(|span| span.lane == lane) {
            let shows_start = span.from >= first_event || matches!(span.phase, Phase::Operation(_) | Phase::Unsaved(_));
            let from = if shows_start { span.from } else { EventNumber::FIRST };
            let to = span.to.unwrap_or(EventNumber::MAX);
            if to < first_event {
                continue;
            }

            // Take the first free row, or add one. Unsaved data leaves row 0 to the state of the server.
            let first_row = if matches!(span.phase, Phase::Unsaved(_)) { 1 } else { 0 };
            let row = (first_row..free_from.len()).find(|row| free_from[*row] <= from).unwrap_or(free_from.len());
            if row == free_from.len() {
                free_from.push(to);
            } else {
                free_from[row] = to;
            }

            let text = band_text(&span.phase, has_short_texts);
            self.bands.push(Band { span, strip: gap_strip + FIRST_BAND_STRIP + row, text, events: [from, to] });
        }

        let has_arrow_text = self.arrows.iter().any(|arrow| !arrow.text.is_empty() && arrow.from.max(arrow.to) == lane);
        let gap_size = match self.flow {
            Flow::Down => VERTICAL_GAP,
            Flow::Right(_) if has_arrow_text => GAP_WITH_ARROW_TEXT,
            Flow::Right(_) => HORIZONTAL_GAP,
        };
        // `add_step` makes room for the labels themselves.
        let label_size = if self.flow == Flow::Down { 0 } else { LABEL_MARGIN };
        let band_sizes = free_from.iter().map(|_| BAND_STRIP_SIZE);
        self.strips.extend([gap_size, label_size].into_iter().chain(band_sizes).map(|size| Strip { start: 0, size }));
        self.lanes.insert(lane, gap_strip..=self.strips.len() - 1);
    }

    fn add_step(&mut self, line: &'a Line, label_width: i32) {
        const MARKED_EXTRA_WIDTH: i32 = 60;
        // The distance by which a label avoids an arrow or its own disc.
        const CLEARANCE: i32 = 4;

        let event = line.picture_event();
        let is_down = self.flow == Flow::Down;

        // The step that broke a rule and the one that shows the harm are marked. They get a larger label in a frame.
        let is_marked = line.tag().is_some();
        let padding = if is_marked || self.is_crowded { PADDING } else { 0 };
        let outer_width = if is_marked && !is_down { label_width + MARKED_EXTRA_WIDTH } else { label_width };
        let time = time_label(line.at, self.steps.last().map(|step| step.line.at));
        let time_in_label = if is_down { Some(time.clone()) } else { None };
        let label = step_label(line, time_in_label, outer_width - 2 * padding);

        // An arrow from above would cross a label that begins before its disc.
        let has_arrow_from_above = self.arrows.iter().any(|arrow| arrow.arrived == event && arrow.from < arrow.to);
        let offset = match self.flow {
            Flow::Right(_) if has_arrow_from_above => CLEARANCE,
            Flow::Down if self.is_crowded => DISC_RADIUS + CLEARANCE,
            _ => -DISC_RADIUS - padding,
        };

        let rank = self.steps.iter().filter(|step| step.line.picture_event() == event).count();
        let disc_strip = self.band_strip_at(line.lane(), event);
        let step = PlacedStep { line, slot: (event, rank), disc_strip, label, time, padding, offset };
        if !is_down {
            let [_, height] = step.size();
            let label_strip = self.label_strip(line.lane());
            self.strips[label_strip].size = self.strips[label_strip].size.max(height + 2 * LABEL_MARGIN);
        }
        self.steps.push(step);
    }

    pub(super) fn label_strip(&self, lane: Lane) -> usize {
        self.lanes[&lane].start() + LABEL_STRIP
    }

    pub(super) fn first_band_strip(&self, lane: Lane) -> usize {
        self.lanes[&lane].start() + FIRST_BAND_STRIP
    }

    /// Returns the strip of an event in a lane: that of the operation which ends with it, or else the first band.
    pub(super) fn band_strip_at(&self, lane: Lane, event: EventNumber) -> usize {
        let ends_here = |band: &&Band<'_>| lane == Lane::Clients && band.span.lane == lane && band.events[1] == event;
        match self.bands.iter().find(ends_here) {
            Some(operation) => operation.strip,
            None => self.first_band_strip(lane),
        }
    }

    /// Returns the strip for the text of an arrow: the gap before the later one of its two lanes.
    pub(super) fn arrow_text_strip(&self, arrow: &Arrow) -> usize {
        *self.lanes[&arrow.from.max(arrow.to)].start()
    }

    /// Returns the slot at which an arrow ends.
    ///
    /// If a reply has left before the sync of its data, its arrow ends right after the step that sends it, unless a
    /// step handles it. Drawn at its arrival, it would seem to leave after the sync, which is the correct order.
    pub(super) fn tip(&self, arrow: &Arrow) -> Slot {
        let handles =
            |step: &PlacedStep<'_>| step.line.lane() == arrow.to && step.line.picture_event() == arrow.arrived;
        if arrow.text == EARLY_REPLY && !self.steps.iter().any(handles) {
            (arrow.sent, EARLY_TIP_RANK)
        } else {
            (arrow.arrived, 0)
        }
    }

    /// Returns the space that the parts in each slot need.
    fn reservations(&self) -> BTreeMap<Slot, Vec<Reservation>> {
        // Two extra strips keep later arrows and later bands visibly after a step, also those in other lanes. The last
        // one has the times below the lanes, or the labels beside them.
        let arrow_order = self.strips.len();
        let band_order = arrow_order + 1;
        let margin = arrow_order + 2;

        let mut all = BTreeMap::<_, Vec<_>>::new();
        let mut reserve =
            |slot, strips, before, after| all.entry(slot).or_default().push(Reservation { strips, before, after });

        for band in &self.bands {
            let Band { strip, events: [from, to], .. } = *band;
            reserve((from, 0), strip..=strip, 0, 0);
            reserve((from, 0), band_order..=band_order, 0, 0);
            let text_space = band.indent() + SMALL.width(&band.text) + spacing::AFTER_BAND_TEXT;
            reserve((from, BAND_TEXT_RANK), strip..=strip, 0, text_space);
            reserve((to, 0), strip..=strip, 0, 0);
        }

        for step in &self.steps {
            let PlacedStep { line, slot, disc_strip, offset, .. } = *step;
            reserve(slot, self.first_band_strip(line.lane())..=disc_strip, spacing::AROUND_DISC, spacing::AROUND_DISC);
            reserve(slot, arrow_order..=arrow_order, 0, 0);
            reserve(slot, band_order..=band_order, 0, spacing::AROUND_DISC);

            let [width, height] = step.size();
            match self.flow {
                Flow::Right(_) => {
                    let labels = self.label_strip(line.lane());
                    reserve(slot, labels..=labels, -offset, offset + width + spacing::AFTER_LABEL_ABOVE);
                    let half_time_width =
                        (SMALL.width(&step.time) / 2 + spacing::AROUND_TIME).max(spacing::HALF_TIME_WIDTH_MIN);
                    reserve(slot, margin..=margin, half_time_width, half_time_width);
                }
                Flow::Down if self.is_crowded => {
                    reserve(slot, 0..=margin, DISC_RADIUS, offset + height + spacing::AFTER_LABEL_ACROSS);
                }
                Flow::Down => reserve(slot, margin..=margin, -offset, offset + height + spacing::AFTER_LABEL_BESIDE),
            }
        }

        for arrow in self.arrows {
            let slot = self.tip(arrow);
            let from = self.band_strip_at(arrow.from, arrow.sent);
            let to = self.band_strip_at(arrow.to, arrow.arrived);
            reserve(slot, from.min(to)..=from.max(to), ARROW_LENGTH - DISC_RADIUS, 0);
            reserve(slot, from.min(to) + 1..=from.max(to) - 1, ARROW_LENGTH, spacing::AFTER_ARROW);
            reserve(slot, arrow_order..=arrow_order, ARROW_LENGTH, 0);
            if self.flow != Flow::Down {
                let strip = self.arrow_text_strip(arrow);
                let half_text_width = SMALL.width(&arrow.text) / 2 + spacing::AROUND_ARROW_TEXT;
                reserve(slot, strip..=strip, half_text_width + ARROW_LENGTH / 2, half_text_width);
            }
        }

        reserve(END, 0..=margin, 0, 0);
        all
    }

    /// Gives each slot the first position that its reservations allow, and adds `extra_space` before each step.
    fn assign_positions(&mut self, extra_space: i32) {
        // For each strip, the position from which it is free.
        let mut free_from = vec![0; self.strips.len() + EXTRA_STRIPS];
        let mut position = -1;
        for (slot, reservations) in self.reservations() {
            position += 1;
            for reservation in &reservations {
                for free in &free_from[reservation.strips.clone()] {
                    position = position.max(free + reservation.before);
                }
            }
            if self.steps.iter().any(|step| step.slot == slot) {
                position += extra_space;
            }
            self.positions.insert(slot, position);

            for Reservation { strips, after, .. } in reservations {
                for free in &mut free_from[strips] {
                    *free = (position + after).max(*free);
                }
            }
        }
    }

    /// Returns the position at which a message leaves: as late as the steps and the sender's bands allow.
    pub(super) fn departure(&self, arrow: &Arrow) -> i32 {
        let step_events = self.steps.iter().map(|step| step.line.picture_event());
        let band_edges = self.bands.iter().filter(|band| band.span.lane == arrow.from).flat_map(|band| band.events);

        let mut position = self.positions[&self.tip(arrow)] - ARROW_LENGTH;
        for event in step_events.chain(band_edges).filter(|event| *event >= arrow.sent) {
            let distance = if event == arrow.sent { 0 } else { DISC_RADIUS };
            position = position.min(self.positions[&(event, 0)] - distance);
        }
        position
    }

    /// Returns the position of a strip's centre line, across the lanes.
    pub(super) fn middle(&self, strip: usize) -> i32 {
        self.strips[strip].start + self.strips[strip].size / 2
    }

    /// Returns the size along the time axis.
    pub(super) fn length(&self) -> i32 {
        self.positions[&END]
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
