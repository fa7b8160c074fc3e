//! `turn`: the lines that a server has run between one input and its next wait.

use crate::answer::{Turn, TurnLine};
use crate::session::Session;
use crate::tracker::Moment;
use std::collections::BTreeMap;

/// The first visit of a line by a task.
struct FirstVisit {
    moment: Moment,
    depth: usize,
    count: usize,
    is_own: bool,
}

impl Session {
    /// Returns the lines of the turn with a moment. `only` is a part of the names of the files that count.
    ///
    /// To stay within `most` lines, it leaves out the deepest calls of libraries, but never the user's own lines.
    #[must_use]
    pub fn turn(&self, moment: Moment, only: &str, most: usize) -> Turn {
        let stretch = *self.trace.stretch(moment);
        let mut visits = self.first_visits(stretch.turn, only);
        let first =
            self.trace.moments_where(|other| other.turn == stretch.turn).next().map_or(moment, |(first, _)| first);

        let total = visits.len();
        let mut depth_max = visits.iter().map(|visit| visit.depth).max().unwrap_or(0);
        while visits.len() > most && depth_max > 0 {
            depth_max -= 1;
            visits.retain(|visit| visit.is_own || visit.depth <= depth_max);
        }

        let hidden_count = total - visits.len();
        let to_line = |visit: FirstVisit| TurnLine {
            position: self.position(visit.moment),
            depth: visit.depth,
            count: visit.count,
        };
        let cause = stretch.event.map(|_| stretch.turn);
        Turn { position: self.position(first), cause, lines: visits.into_iter().map(to_line).collect(), hidden_count }
    }

    fn first_visits(&self, turn: u64, only: &str) -> Vec<FirstVisit> {
        let mut visits = Vec::<FirstVisit>::new();
        let mut indexes = BTreeMap::new();
        // For each task, its calls that have had a line in this turn: the level of each, and the index of that line.
        let mut open_calls = BTreeMap::<_, Vec<(_, usize)>>::new();

        for (moment, stretch) in self.trace.moments_where(move |stretch| stretch.turn == turn) {
            let (image, statement) = self.statement(moment);
            let file = image.file_of(statement);
            if !self.trace.point(moment).begins_line || !file.name.contains(only) {
                continue;
            }

            // The end of a function has code, and says nothing.
            let lines = image.tables.sources.lines(file);
            if lines.get(statement.line as usize - 1).is_some_and(|text| text.trim() == "}") {
                continue;
            }

            let level = self.level(moment);
            let callers = open_calls.entry(stretch.task).or_default();
            callers.retain(|(outer_level, _)| *outer_level < level);
            let depth = callers.len();

            // A helper that two lines call appears below each of them, and the lines of a loop appear once.
            let key = (stretch.task, statement.file, statement.line, callers.last().map(|(_, caller)| *caller));
            let index = *indexes.entry(key).or_insert_with(|| {
                visits.push(FirstVisit { moment, depth, count: 0, is_own: file.is_own });
                visits.len() - 1
            });
            visits[index].count += 1;
            callers.push((level, index));
        }
        visits
    }
}
