//! Answers the debugger's question `turn`: the lines that a server has run between one input and its next wait.
//!
//! The answer comes from the *trace*, which has the statement of each *moment* of the run. It is a tree, in which each
//! line appears once below the line that has called its function:
//!
//! ```text
//! lines in the order of the run          answer               count
//! step:10                                step:10              1
//! step:11                                step:11              2
//! send:30, called by step:11               send:30            2
//! step:11 and send:30 again, in a loop
//! ```

use crate::answer::{Turn, TurnLine};
use crate::dwarf::EntryId;
use crate::moment::Moment;
use crate::session::Session;
use std::collections::BTreeMap;

/// The first visit of a line by a task.
struct FirstVisit {
    moment: Moment,
    /// Its depth in the tree of the answer.
    depth: usize,
    /// The number of all its visits.
    count: usize,
    /// Whether it is in the user's own code.
    is_own: bool,
}

/// A call that has had a line in the turn, and has not returned.
struct OpenCall {
    /// See [`Session::level`].
    level: (u16, usize),
    function: EntryId,
    /// The index of the first visit of its current line.
    visit: usize,
}

impl Session {
    /// Returns the lines of the turn that contains a moment. Only files whose names contain `only` count.
    ///
    /// To stay within `most` lines, it leaves out the deepest calls: first those of libraries, and then the user's own.
    #[must_use]
    pub fn turn(&self, moment: Moment, only: &str, most: usize) -> Turn {
        let stretch = *self.trace.stretch(moment);
        let mut visits = self.first_visits(stretch.turn, only);
        let first =
            self.trace.moments_where(|other| other.turn == stretch.turn).next().map_or(moment, |(first, _)| first);

        let total = visits.len();
        for spares_own_lines in [true, false] {
            let mut depth_max = visits.iter().map(|visit| visit.depth).max().unwrap_or(0);
            while visits.len() > most && depth_max > 0 {
                depth_max -= 1;
                visits.retain(|visit| visit.depth <= depth_max || (visit.is_own && spares_own_lines));
            }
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
        let mut visit_indexes = BTreeMap::new();
        let mut open_calls = BTreeMap::<u64, Vec<OpenCall>>::new();

        for (moment, stretch) in self.trace.moments_where(move |stretch| stretch.turn == turn) {
            let (image, statement) = self.statement(moment);
            let file = image.file_of(statement);
            if !self.trace.point(moment).begins_line || !file.name.contains(only) {
                continue;
            }

            // A closing brace can have code, but it is of no interest to the user.
            let lines = image.tables.sources.lines(file);
            if lines.get(statement.line as usize - 1).is_some_and(|text| text.trim() == "}") {
                continue;
            }

            let level = self.level(moment);
            let callers = open_calls.entry(stretch.task).or_default();
            callers.retain(|caller| caller.level < level);

            // A helper that two lines call appears below each of them. The lines of a loop or a recursion appear once.
            let outer_call = callers.iter().position(|caller| caller.function == statement.instance);
            let caller = callers[..outer_call.unwrap_or(callers.len())].last().map(|caller| caller.visit);
            let depth = caller.map_or(0, |caller| visits[caller].depth + 1);
            let key = (stretch.task, statement.file, statement.line, caller);
            let index = *visit_indexes.entry(key).or_insert_with(|| {
                visits.push(FirstVisit { moment, depth, count: 0, is_own: file.is_own });
                visits.len() - 1
            });
            visits[index].count += 1;
            callers.push(OpenCall { level, function: statement.instance, visit: index });
        }
        visits
    }
}
