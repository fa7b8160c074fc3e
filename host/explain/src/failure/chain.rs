//! Collects the lines that an account can have, each with a rank, and keeps the best ones.

use super::{Line, WRONG};
use crate::evidence::{Category, Evidence, Output, Told};
use crate::timeline::Topic;
use crate::view::EventRef;
use raftbox_check::programs::is_entry;
use raftbox_check::reasons::last_line;
use raftbox_event::{Endpoint, Micros, NodeId};
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Range;

/// The most lines of a chain.
pub(crate) const LINES_MAX: usize = 9;
/// The most characters of a program's line.
const OUTPUT_MAX: usize = 120;
/// A program's line belongs to its next stop if at most this time lies between them.
const LAST_WORDS: Micros = 100_000;
/// The words of lines that report a problem, in lower case.
const PROBLEMS: [&str; 9] = ["warn", "[wrn]", "error", "[err]", "fatal", "panic", "corrupt", "torn", "repair"];

/// The importance of a line. Of two lines with the same rank, the later one stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Essential,
    High,
    Middle,
    Low,
    Spare,
}

pub(super) struct Chain<'a> {
    pub(super) evidence: &'a Evidence,
    /// The event of the failure.
    pub(super) end: EventRef,
    /// The event of the wrong step, if a fact leads to one.
    pub(super) wrong: Option<u64>,
    lines: Vec<(Rank, Line)>,
}

impl<'a> Chain<'a> {
    pub(super) fn new(evidence: &'a Evidence, end: EventRef) -> Self {
        Self { evidence, end, wrong: None, lines: Vec::new() }
    }

    pub(super) fn add(&mut self, rank: Rank, line: Line) {
        self.lines.push((rank, line));
    }

    pub(super) fn tell(&mut self, rank: Rank, told: &Told) {
        self.add(rank, told.line());
    }

    /// Returns the sentences of the story from an event up to the failure.
    pub(super) fn story(&self, from: u64) -> &'a [Told] {
        let story = &self.evidence.story;
        let [from, to] = [from, self.end.event + 1].map(|event| story.partition_point(|told| told.entry.event < event));
        &story[from..to.max(from)]
    }

    /// Returns the lines of a machine in some events, without those of a history.
    pub(super) fn output(
        &self,
        node: NodeId,
        events: &Range<u64>,
    ) -> impl DoubleEndedIterator<Item = &'a Output> + use<'a> {
        let all = &self.evidence.output;
        let [from, to] = [events.start, events.end].map(|event| all.partition_point(|line| line.moment.event < event));
        all[from..to.max(from)]
            .iter()
            .filter(move |line| line.node == node && !line.text.trim().is_empty() && !is_entry(&line.text))
    }

    pub(super) fn quote(&mut self, rank: Rank, Output { moment, node, text }: &Output) {
        let fields = serde_json::from_str::<Value>(text).unwrap_or_default();
        let known = ["level", "msg", "message", "@message", "error"].into_iter().filter_map(|key| fields[key].as_str());
        let text =
            Some(Vec::from_iter(known).join(": ")).filter(|text| text.contains(": ")).or_else(|| last_line(text));
        let mut text = text.unwrap_or_default().replace('\t', " ");
        if let Some((end, _)) = text.char_indices().nth(OUTPUT_MAX) {
            text.replace_range(end.., "…");
        }
        self.add(rank, Line::new(*moment, '·', &format!("{}: {text}", Endpoint::of_node(*node))));
    }

    /// Adds the last lines of a machine in some events that report a problem.
    pub(super) fn problems(&mut self, rank: Rank, node: NodeId, events: &Range<u64>, most: usize) {
        let is_problem = |line: &&Output| PROBLEMS.iter().any(|word| line.text.to_ascii_lowercase().contains(word));
        self.output(node, events).rev().filter(is_problem).take(most).for_each(|line| self.quote(rank, line));
    }

    /// Whether a sentence is about a restart after which a file lacks something.
    pub(super) fn has_loss(&self, told: &Told) -> bool {
        let restart = self.evidence.restarts.iter().find(|restart| restart.event.0 == told.entry.event);
        told.category == Category::Restart
            && restart.map_or(told.topic == Topic::Restarts { has_loss: true }, |restart| !restart.losses.is_empty())
    }

    /// Adds the faults from an event on, and those that are in force then. `own` are the machines that the failure concerns.
    pub(super) fn faults(&mut self, from: u64, own: &[NodeId]) {
        let (before, since) = self.story(0).split_at(self.story(0).len() - self.story(from).len());
        let last = |is: &dyn Fn(&Told) -> bool| before.iter().rfind(|told| is(told));
        let split = last(&|told| told.category == Category::Network)
            .filter(|told| told.topic == Topic::Network { is_whole: false });
        let states = own.iter().filter_map(|node| {
            last(&|told| {
                told.node == *node && matches!(told.category, Category::Stop | Category::Restart | Category::Pause)
            })
        });
        let in_force =
            states.filter(|told| told.category == Category::Stop || told.topic == Topic::Pauses).chain(split);
        let all = Vec::from_iter(in_force.chain(since));
        // Of many restarts, the first one after the start is the nearest to it.
        let mut seen = BTreeSet::new();
        for (place, told) in all.iter().copied().enumerate() {
            let follows_signal = told.category == Category::Stop
                && place > 0
                && all[place - 1].node == told.node
                && matches!(all[place - 1].topic, Topic::Signal(_));
            if follows_signal {
                continue;
            }
            let (is_own, is_first) = (own.contains(&told.node), seen.insert((told.node, told.category as u8)));
            let rank = match told.category {
                Category::State => continue,
                _ if self.has_loss(told) => {
                    if is_own {
                        Rank::High
                    } else {
                        Rank::Middle
                    }
                }
                Category::Disk if is_own => Rank::High,
                Category::Stop | Category::Restart if is_own && is_first => Rank::High,
                Category::Stop | Category::Restart | Category::Pause if is_own => Rank::Middle,
                Category::Leads | Category::Network => Rank::Middle,
                Category::Clock if is_own => Rank::Low,
                Category::Stop | Category::Restart | Category::Pause => Rank::Low,
                Category::Clock | Category::Disk => continue,
            };
            self.tell(rank, told);
            if is_own {
                self.words_at(told, rank.max(Rank::Middle));
            }
        }
    }

    /// Adds the last line of a program before it stops, or the first problem that it reports when it restarts.
    pub(super) fn words_at(&mut self, told: &Told, rank: Rank) {
        let Told { entry, node, .. } = told;
        match told.category {
            Category::Stop => {
                let last = self
                    .output(*node, &(0..entry.event))
                    .next_back()
                    .filter(|line| entry.at - line.moment.at <= LAST_WORDS);
                let has_ended = told.topic == Topic::Exits;
                last.into_iter().for_each(|line| self.quote(if has_ended { rank } else { Rank::Spare }, line));
            }
            Category::Restart => {
                let mut first = self
                    .output(*node, &(entry.event..self.end.event))
                    .take_while(|line| line.moment.at - entry.at <= LAST_WORDS);
                let problem =
                    first.find(|line| PROBLEMS[2..].iter().any(|word| line.text.to_ascii_lowercase().contains(word)));
                problem.into_iter().for_each(|line| self.quote(Rank::Low, line));
            }
            _ => {}
        }
    }

    /// Adds the last damage of a machine's disk before an event.
    pub(super) fn earlier_damage(&mut self, before: u64, node: NodeId) {
        let earlier = self.story(0).iter().filter(|told| told.entry.event < before && told.node == node);
        let damage = earlier.rev().find(|told| told.category == Category::Disk || self.has_loss(told));
        damage.into_iter().for_each(|told| self.tell(Rank::Middle, told));
    }

    /// Returns the best lines, in order.
    pub(super) fn finish(mut self) -> Vec<Line> {
        self.lines.sort_by_key(|(rank, line)| (*rank, Reverse(line.event)));
        let mut seen = BTreeSet::new();
        let best = self.lines.into_iter().map(|(_, line)| line).filter(|line| seen.insert(line.event));
        let mut lines = Vec::from_iter(best.take(LINES_MAX));
        lines.sort_by_key(|line| line.event);
        lines.iter_mut().filter(|line| Some(line.event) == self.wrong).for_each(|line| line.mark = WRONG);
        lines
    }
}
