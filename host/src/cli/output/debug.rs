//! Prints the answers of `raftbox debug` as text. Each method of [`Printer`] takes one type of answer from the library.
//!
//! A *moment* is a point of a run inside a server, such as `@4711`. A [`Position`] adds its time, its node and its
//! source line. A *task* is a goroutine, a thread or a task of tokio. A *turn* is all that a server does in response to
//! one input.
//!
//! The debugger follows only code with *probes*: calls of the host that it has inserted before each statement.

use super::frame::print_next;
use super::paint::{BOLD, FAINT, cut, format_thousands};
use raftbox_debug::answer::{
    Change, History, Location, NamedValue, Origin, Position, StackFrame, State, Task, Turn, Visits,
};
use raftbox_event::printable;
use std::io::{self, Write};

/// The most characters of a variable in a stack, unless the terminal has a width or the user wants all.
const VARIABLE_CHARS_MAX: usize = 160;

/// The most frames that list their variables, without `--verbose`.
const DETAILED_FRAMES_MAX: usize = 4;

/// The most groups of other tasks that are listed, without `--verbose`.
const TASK_GROUPS_MAX: usize = 12;

/// The most callers behind the line of a change.
const CALLERS_MAX: usize = 3;

pub(crate) struct Printer {
    pub(crate) width: Option<usize>,
    pub(crate) is_verbose: bool,
    /// The start of each suggested follow-up command, with a space at the end. It is empty at an interactive prompt.
    pub(crate) command: String,
}

/// Tasks that wait at the same line for the same reason.
struct TaskGroup<'a> {
    first: &'a Task,
    location: &'a Location,
    size: usize,
}

impl Printer {
    /// Prints a moment with its line.
    pub(crate) fn position(&self, position: &Position, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}  {} {}", format_moment(position), position.language.task_word(), position.task)?;
        self.line(2, &format_with_function(&position.location), &position.location, out)
    }

    pub(crate) fn values(&self, values: &[NamedValue], indent: usize, out: &mut dyn Write) -> io::Result<()> {
        for value in values {
            writeln!(out, "{:indent$}{}", "", assignment(value))?;
        }
        Ok(())
    }

    /// Prints each execution of a line with its values, and then their number.
    pub(crate) fn visits(&self, answer: &Visits, out: &mut dyn Write) -> io::Result<()> {
        self.line(0, &format_with_function(&answer.location), &answer.location, out)?;
        for visit in &answer.visits {
            let values = visit.values.iter().map(|value| format!("  {}", assignment(value)));
            writeln!(out, "{}{}", format_moment(&visit.position), String::from_iter(values))?;
        }

        let mut summary = format!("the line ran {}", format_times(answer.visit_count));
        if answer.match_count != answer.visit_count {
            summary += &format!(", and the condition was true {}", format_times(answer.match_count));
        }
        if let Some(reason) = &answer.unknown_reason {
            summary += &format!("; it had no value {} ({reason})", format_times(answer.unknown_count));
        }
        if answer.visits.len() < answer.match_count {
            summary += &format!("; these are the last {} (--last N)", answer.visits.len());
        }
        writeln!(out, "{FAINT}{summary}{FAINT:#}")
    }

    /// Prints a value, and the lines that have changed it, the latest first.
    pub(crate) fn history(&self, answer: &History, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}  {BOLD}{}{BOLD:#}", format_moment(&answer.position), assignment(&answer.value))?;
        for change in &answer.changes {
            self.change(change, "became", out)?;
        }

        let hidden_count = answer.change_count - answer.changes.len();
        if hidden_count > 0 {
            return writeln!(out, "{FAINT}before that, it changed {} (--last N){FAINT:#}", format_times(hidden_count));
        }
        match answer.origin {
            Origin::Process => writeln!(out, "it was {} when the process started", value_text(&answer.first.value)),
            Origin::Allocation => self.change(&answer.first, "was allocated as", out),
            Origin::Call => self.change(&answer.first, "began as", out),
        }
    }

    fn change(&self, change: &Change, verb: &str, out: &mut dyn Write) -> io::Result<()> {
        let value = value_text(&change.value);
        let Some(writer) = &change.writer else {
            return writeln!(
                out,
                "after {}, it {verb} {value}, in code without probes; --in adds such code",
                change.seen_after
            );
        };
        writeln!(out, "{}  {verb} {value}", format_moment(writer))?;

        let callers = change.callers.iter().take(CALLERS_MAX).map(|caller| format!(" ← {}", format_location(caller)));
        self.line(4, &(format_with_function(&writer.location) + &String::from_iter(callers)), &writer.location, out)?;
        if let Some(other) = &change.other_writer {
            let task = format!("{} {}", other.language.task_word(), other.task);
            self.line(4, &format!("or in {task}, at {}", format_location(&other.location)), &other.location, out)?;
        }
        Ok(())
    }

    /// Prints the requested values at a moment. Without any, it prints the stack with its variables, and the other
    /// tasks.
    pub(crate) fn state(&self, answer: &State, out: &mut dyn Write) -> io::Result<()> {
        let State { position, task, values, other_tasks } = answer;
        writeln!(out, "{}  {}", format_moment(position), task_name(task, position))?;
        if !values.is_empty() {
            return self.values(values, 2, out);
        }

        let mut detailed_count = 0;
        for (number, StackFrame { location, variables }) in task.frames.iter().enumerate() {
            if !location.has_probes {
                writeln!(out, "{FAINT}#{number:<2} {}{FAINT:#}", format_with_function(location))?;
                continue;
            }
            self.line(0, &format!("#{number:<2} {}", format_with_function(location)), location, out)?;
            detailed_count += 1;
            if self.is_verbose || detailed_count <= DETAILED_FRAMES_MAX {
                for variable in variables {
                    writeln!(out, "      {}", self.shortened(&assignment(variable), 6))?;
                }
            }
        }

        if !self.is_verbose && detailed_count > DETAILED_FRAMES_MAX {
            writeln!(out, "{FAINT}--verbose prints the variables of the outer calls too{FAINT:#}")?;
        }

        self.other_tasks(other_tasks, position, out)?;
        let command = |question: &str| format!("{}{question} {}", self.command, position.moment);
        print_next(
            &[
                (&command("turn"), "prints the lines of this turn"),
                (&(command("why") + " EXPR"), "prints the lines that changed a value"),
            ],
            out,
        )
    }

    /// Prints the tasks that are in code with probes. Those that wait at the same line share a row.
    fn other_tasks(&self, tasks: &[Task], position: &Position, out: &mut dyn Write) -> io::Result<()> {
        let mut groups = Vec::<TaskGroup<'_>>::new();
        let mut hidden_count = 0;
        for task in tasks {
            let Some(location) = self.location_to_print(task) else {
                hidden_count += 1;
                continue;
            };
            let is_same =
                |group: &&mut TaskGroup<'_>| group.location == location && group.first.waits_for == task.waits_for;
            match groups.iter_mut().find(is_same) {
                Some(group) if !self.is_verbose => group.size += 1,
                _ => groups.push(TaskGroup { first: task, location, size: 1 }),
            }
        }

        let shown_count = if self.is_verbose { groups.len() } else { groups.len().min(TASK_GROUPS_MAX) };
        for TaskGroup { first, location, size } in &groups[..shown_count] {
            let more = if *size > 1 { format!(" and {} more", size - 1) } else { String::new() };
            let reason = first.waits_for.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            let row = format!("{}{more} at {}{reason}", task_name(first, position), format_with_function(location));
            writeln!(out, "{}", self.shortened(&row, 0))?;
        }

        hidden_count += groups[shown_count..].iter().map(|group| group.size).sum::<usize>();
        if hidden_count > 0 {
            writeln!(out, "{FAINT}others: {hidden_count} (--verbose lists them, and --task N prints one){FAINT:#}")?;
        }
        Ok(())
    }

    /// Returns the innermost line of a task that has probes. With `--verbose`, a task without one has its outermost
    /// line.
    fn location_to_print<'t>(&self, task: &'t Task) -> Option<&'t Location> {
        match task.frames.iter().find(|frame| frame.location.has_probes) {
            Some(frame) => Some(&frame.location),
            None if self.is_verbose => task.frames.last().map(|frame| &frame.location),
            None => None,
        }
    }

    /// Prints the lines that ran in a turn, below the names of their tasks.
    pub(crate) fn turn(&self, answer: &Turn, out: &mut dyn Write) -> io::Result<()> {
        let cause = answer.cause.map(|cause| format!("  the turn of e{cause}")).unwrap_or_default();
        writeln!(out, "{}{cause}", format_moment(&answer.position))?;

        let mut task = None;
        for line in &answer.lines {
            let Position { moment, language, location, .. } = &line.position;
            if task.replace(line.position.task) != Some(line.position.task) {
                writeln!(out, "{} {}", language.task_word(), line.position.task)?;
            }
            let count = if line.count > 1 { format!(" ×{}", line.count) } else { String::new() };
            let indent = "  ".repeat(line.depth);
            self.line(2, &format!("{moment:<8} {indent}{}{count}", format_location(location)), location, out)?;
        }

        if answer.hidden_count > 0 {
            writeln!(out, "{FAINT}lines in deeper calls: {} (--verbose prints them){FAINT:#}", answer.hidden_count)?;
        }
        Ok(())
    }

    /// Prints a heading, and the source of its line behind it.
    fn line(&self, indent: usize, heading: &str, location: &Location, out: &mut dyn Write) -> io::Result<()> {
        let source = if location.source.is_empty() {
            String::new()
        } else {
            format!(" | {}", location.source.replace('\t', " "))
        };
        writeln!(out, "{:indent$}{}", "", self.shortened(&printable(&format!("{heading}{source}")), indent))
    }

    /// Shortens a text to the rest of its line.
    fn shortened(&self, text: &str, indent: usize) -> String {
        let most = self.width.map_or(VARIABLE_CHARS_MAX, |width| width.saturating_sub(indent).max(40));
        if self.is_verbose { text.into() } else { cut(text, Some(most)) }
    }
}

/// Returns the time, the machine and the position of a moment.
fn format_moment(position: &Position) -> String {
    let node = position.node.as_ref().map(|node| format!("  {node}")).unwrap_or_default();
    format!("{:>2}.{:06} s{node}  {}", position.time_us / 1_000_000, position.time_us % 1_000_000, position.moment)
}

fn format_location(location: &Location) -> String {
    format!("{}:{}", printable(&location.file), location.line)
}

fn format_with_function(location: &Location) -> String {
    if location.function.is_empty() {
        format_location(location)
    } else {
        format!("{} in {}", format_location(location), location.function)
    }
}

fn task_name(task: &Task, position: &Position) -> String {
    format!("{} {}", if task.is_async { "task" } else { position.language.task_word() }, task.id)
}

fn assignment(value: &NamedValue) -> String {
    format!("{} = {}", value.name, value_text(value))
}

fn value_text(value: &NamedValue) -> String {
    value.value.clone().unwrap_or_else(|| format!("({})", value.missing.as_deref().unwrap_or_default()))
}

fn format_times(count: usize) -> String {
    if count == 1 { "once".into() } else { format!("{} times", format_thousands(count as u64)) }
}
