//! Answers the debugger's question `print`: each visit of a line on any server, with values. It is a log line that
//! needs no edit.
//!
//! A *probe* before each statement calls the debugger, and each such call is a *moment*. The *trace* lists the
//! statement of each moment, so it has the visits of a line. Only a condition or a value needs a replay of the run,
//! which then stops at those moments.

use super::Focus;
use crate::answer::{Location, Visit, Visits};
use crate::error::{Error, Result};
use crate::expression::Expression;
use crate::moment::Moment;
use crate::placement::Site;
use crate::session::Session;
use crate::sources::SourceFile;
use crate::trace::Stretch;
use crate::tracker::Paused;
use crate::value::Missing;
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::str::FromStr;

/// A line in the words of a user, such as `raft.go:120`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SourceLine {
    /// The path of its file, or the end of that path.
    pub file: String,
    /// Its number.
    pub line: u32,
}

impl FromStr for SourceLine {
    type Err = String;

    fn from_str(text: &str) -> std::result::Result<Self, String> {
        if let Some((file, line)) = text.rsplit_once(':')
            && let Ok(line) = line.parse()
            && !file.is_empty()
        {
            return Ok(Self { file: file.into(), line });
        }
        Err("expected FILE:LINE, for example raft.go:120".into())
    }
}

/// Chooses among the visits of a line.
#[derive(Clone, Debug)]
pub struct VisitFilter {
    /// An expression that must be true.
    pub condition: Option<Expression>,
    /// The machines. All count if it is empty.
    pub nodes: Vec<NodeId>,
    /// The span of time.
    pub time: RangeInclusive<Micros>,
    /// The most visits of the answer. They are the last ones.
    pub most: usize,
}

impl Default for VisitFilter {
    fn default() -> Self {
        Self { condition: None, nodes: Vec::new(), time: 0..=Micros::MAX, most: usize::MAX }
    }
}

impl Session {
    /// Returns the visits of a line, with the values of some expressions before it runs.
    ///
    /// # Errors
    /// If the line has no code with probes, or the condition is wrong at each visit.
    pub fn print(
        &self,
        line: &SourceLine,
        expressions: &[Expression],
        filter: &VisitFilter,
        focus: Focus,
    ) -> Result<Visits> {
        let (location, mut moments) = self.visits(line, filter)?;
        let visit_count = moments.len();
        if filter.condition.is_none() {
            moments.drain(..visit_count.saturating_sub(filter.most));
        }

        let needs_values = filter.condition.is_some() || !expressions.is_empty();
        let condition = filter.condition.clone();
        let expressions = expressions.to_vec();
        let look = move |paused: Paused<'_>| {
            let frame = paused.focused_frame(focus).map_err(|error| Missing::Mistake(error.to_string()))?;
            let lookup = &|name: &str| paused.lookup(&frame, name);
            if let Some(condition) = &condition
                && !paused.reader().is_true(&condition.root, lookup)?
            {
                return Ok(None);
            }
            Ok(Some(paused.values(&frame, &expressions, focus.depth)))
        };

        // Each visit gives its values, `None` if the condition is false, or the reason why the condition has no value.
        let results =
            if needs_values { self.look_at(&moments, look)? } else { vec![Ok(Some(Vec::new())); moments.len()] };

        // A condition that never has a value must not look like one that is never true.
        let unknown: Vec<&Missing> = results.iter().filter_map(|result| result.as_ref().err()).collect();
        if let Some(missing) = unknown.last().filter(|missing| missing.is_unknown())
            && unknown.len() == results.len()
        {
            return Err(Error::Question(format!(
                "no visit of {}:{} has a value for this: {missing}",
                location.file, location.line
            )));
        }
        let unknown_count = unknown.len();
        let unknown_reason = unknown.last().map(ToString::to_string);

        let mut matches = Vec::new();
        for (moment, result) in moments.into_iter().zip(results) {
            if let Ok(Some(values)) = result {
                matches.push((moment, values));
            }
        }
        let match_count = if filter.condition.is_some() { matches.len() } else { visit_count };
        matches.drain(..matches.len().saturating_sub(filter.most));
        let visits =
            matches.into_iter().map(|(moment, values)| Visit { position: self.position(moment), values }).collect();
        Ok(Visits { location, visit_count, match_count, unknown_count, unknown_reason, visits })
    }

    /// Returns the moments at which a breakpoint stops.
    ///
    /// # Errors
    /// As for [`print`](Self::print).
    pub fn breakpoint_moments(&self, line: &SourceLine, filter: &VisitFilter) -> Result<Vec<Moment>> {
        if filter.condition.is_none() {
            return Ok(self.visits(line, filter)?.1);
        }
        let answer = self.print(line, &[], &VisitFilter { most: usize::MAX, ..filter.clone() }, Focus::default())?;
        Ok(answer.visits.iter().map(|visit| visit.position.moment).collect())
    }

    /// Returns a line, and the moments at which it begins on the chosen machines in the chosen time.
    fn visits(&self, line: &SourceLine, filter: &VisitFilter) -> Result<(Location, Vec<Moment>)> {
        let file = self.find_file(&line.file)?;

        // Find the probes of the line in each program. Several programs can have the same file.
        let mut location = None;
        let mut lines_with_code = BTreeSet::new();
        let mut wanted_sites_by_image = Vec::new();
        for image in self.images.iter() {
            let sites = &image.tables.sites.all;
            let mut is_wanted = vec![false; sites.len()];
            for (index, site) in sites.iter().enumerate() {
                let Site::Statement(statement) = site else { continue };
                if image.file_of(statement).name != file.name {
                    continue;
                }
                lines_with_code.insert(statement.line);
                if statement.line == line.line {
                    location.get_or_insert_with(|| image.statement_location(statement));
                    is_wanted[index] = true;
                }
            }
            wanted_sites_by_image.push(is_wanted);
        }
        let location = location.ok_or_else(|| error_for_line_without_code(line, &lines_with_code))?;

        // A stretch is a series of moments with the same process and the same time.
        let process_of = |stretch: &Stretch| self.trace.processes[&stretch.process];
        let is_chosen = |stretch: &Stretch| {
            let is_on_node =
                filter.nodes.is_empty() || process_of(stretch).node.is_some_and(|node| filter.nodes.contains(&node));
            is_on_node && filter.time.contains(&stretch.time)
        };
        let mut moments = Vec::new();
        for (index, stretch) in self.trace.stretches.iter().enumerate().filter(|(_, stretch)| is_chosen(stretch)) {
            let is_wanted_site = &wanted_sites_by_image[process_of(stretch).image];
            moments.extend(self.trace.numbers_of(index).map(Moment).filter(|moment| {
                let point = self.trace.point(*moment);
                point.begins_line && is_wanted_site[point.site as usize]
            }));
        }
        Ok((location, moments))
    }

    /// Returns the file with probes that a text means. The user's own files come first.
    pub(crate) fn find_file(&self, text: &str) -> Result<&SourceFile> {
        let all = self.images.iter().flat_map(|image| &image.tables.sites.files);
        let mut matching = Vec::from_iter(all.filter(|file| file.is_meant_by(text)));
        if matching.iter().any(|file| file.is_own) {
            matching.retain(|file| file.is_own);
        }
        let names = BTreeSet::from_iter(matching.iter().map(|file| file.name.as_str()));

        match matching.first() {
            Some(file) if names.len() == 1 => Ok(file),
            Some(_) => {
                Err(Error::Question(format!("{text} can mean {}; write more of its path", raftbox_event::names(names))))
            }
            None => Err(Error::Question(format!(
                "no file with probes is called {text}. Your own files have them, and those with `raft` in their paths. \
                 For another library, add --in with a part of its name"
            ))),
        }
    }
}

fn error_for_line_without_code(line: &SourceLine, lines_with_code: &BTreeSet<u32>) -> Error {
    let before = lines_with_code.range(..line.line).next_back();
    let after = lines_with_code.range(line.line..).next();
    let nearest = Vec::from_iter(before.into_iter().chain(after).map(u32::to_string)).join(" or ");
    Error::Question(format!("{}:{} has no code in this program; try line {nearest}", line.file, line.line))
}
