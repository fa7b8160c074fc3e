//! Prints the answers of the debugger for people.

use super::frame::print_next;
use super::paint::{BOLD, FAINT, cut, format_thousands};
use raftbox_debug::answer::{
    Change, History, Location, NamedValue, Origin, Position, StackFrame, State, Task, Turn, Visits,
};
use raftbox_event::printable;
use std::io::{self, Write};

/// The most characters of a variable in a stack, unless the terminal has a width or the user wants all.
const VARIABLE_CHARS_MAX: usize = 160;

/// The most frames that list their variables, and the most groups of other tasks, without `--verbose`.
const DETAILED_FRAMES_MAX: usize = 4;

const TASK_GROUPS_MAX: usize = 12;

/// The most callers behind the line of a change.
const CALLERS_MAX: usize = 3;

pub(crate) struct Printer {
    pub(crate) width: Option<usize>,
    pub(crate) is_verbose: bool,
    /// The words before a further question, with a space at the end. A prompt needs none.
    pub(crate) command: String,
}

impl Printer {
    /// Prints a moment with its line.
    pub(crate) fn position(&self, position: &Position, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}  {} {}", when(position), position.language.task_word(), position.task)?;
        self.line(2, &with_function(&position.location), &position.location, out)
    }

    pub(crate) fn values(&self, values: &[NamedValue], indent: usize, out: &mut dyn Write) -> io::Result<()> {
        values.iter().try_for_each(|value| writeln!(out, "{:indent$}{}", "", assignment(value)))
    }

    pub(crate) fn visits(&self, answer: &Visits, out: &mut dyn Write) -> io::Result<()> {
        self.line(0, &with_function(&answer.location), &answer.location, out)?;
        for visit in &answer.visits {
            let values = visit.values.iter().map(|value| format!("  {}", assignment(value)));
            writeln!(out, "{}{}", when(&visit.position), String::from_iter(values))?;
        }

        let mut summary = format!("the line ran {}", times(answer.visit_count));
        if answer.match_count != answer.visit_count {
            summary += &format!(", and the condition was true {}", times(answer.match_count));
        }
        if let Some(reason) = &answer.unknown_reason {
            summary += &format!("; it had no value {} ({reason})", times(answer.unknown_count));
        }
        if answer.visits.len() < answer.match_count {
            summary += &format!("; these are the last {} (--last N)", answer.visits.len());
        }
        writeln!(out, "{FAINT}{summary}{FAINT:#}")
    }

    pub(crate) fn history(&self, answer: &History, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "{}  {BOLD}{}{BOLD:#}", when(&answer.position), assignment(&answer.value))?;
        for change in &answer.changes {
            self.change(change, "became", out)?;
        }

        let hidden_count = answer.change_count - answer.changes.len();
        if hidden_count > 0 {
            return writeln!(out, "{FAINT}before that, it changed {} (--last N){FAINT:#}", times(hidden_count));
        }
        match answer.origin {
            Origin::Process => writeln!(out, "it was {} when the process started", value_text(&answer.first.value)),
            Origin::Allocation => self.change(&answer.first, "was allocated as", out),
            Origin::Call => self.change(&answer.first, "began as", out),
        }
    }

    pub(crate) fn change(&self, change: &Change, verb: &str, out: &mut dyn Write) -> io::Result<()> {
        let value = value_text(&change.value);
        let Some(writer) = &change.writer else {
            return writeln!(
                out,
                "after {}, it {verb} {value}, in code without probes; --in adds such code",
                change.seen_after
            );
        };
        writeln!(out, "{}  {verb} {value}", when(writer))?;

        let callers = change.callers.iter().take(CALLERS_MAX).map(|caller| format!(" ← {}", place(caller)));
        self.line(4, &(with_function(&writer.location) + &String::from_iter(callers)), &writer.location, out)?;
        if let Some(other) = &change.other_writer {
            self.line(
                4,
                &format!("or in {} {}, at {}", other.language.task_word(), other.task, place(&other.location)),
                &other.location,
                out,
            )?;
        }
        Ok(())
    }

    pub(crate) fn state(&self, answer: &State, out: &mut dyn Write) -> io::Result<()> {
        let State { position, task, values, other_tasks } = answer;
        writeln!(out, "{}  {}", when(position), task_name(task, position))?;
        if !values.is_empty() {
            return self.values(values, 2, out);
        }

        let mut detailed_count = 0;
        for (number, StackFrame { location, variables }) in task.frames.iter().enumerate() {
            if !location.has_probes {
                writeln!(out, "{FAINT}#{number:<2} {}{FAINT:#}", with_function(location))?;
                continue;
            }
            self.line(0, &format!("#{number:<2} {}", with_function(location)), location, out)?;
            detailed_count += 1;
            if self.is_verbose || detailed_count <= DETAILED_FRAMES_MAX {
                variables
                    .iter()
                    .try_for_each(|variable| writeln!(out, "      {}", self.shortened(&assignment(variable), 6)))?;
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
        let mut groups = Vec::<(&Task, &Location, usize)>::new();
        let mut elsewhere_count = 0;
        for task in tasks {
            let locations = || task.frames.iter().map(|frame| &frame.location);
            let Some(location) = locations()
                .find(|location| location.has_probes)
                .or(locations().next_back().filter(|_| self.is_verbose))
            else {
                elsewhere_count += 1;
                continue;
            };
            match groups
                .iter_mut()
                .find(|(first, own, _)| *own == location && first.waits_for == task.waits_for && !self.is_verbose)
            {
                Some((.., more_count)) => *more_count += 1,
                None => groups.push((task, location, 0)),
            }
        }

        let shown_count = if self.is_verbose { groups.len() } else { groups.len().min(TASK_GROUPS_MAX) };
        for (task, location, more_count) in &groups[..shown_count] {
            let more = if *more_count > 0 { format!(" and {more_count} more") } else { String::new() };
            let reason = task.waits_for.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
            writeln!(
                out,
                "{}",
                self.shortened(
                    &format!("{}{more} at {}{reason}", task_name(task, position), with_function(location)),
                    0
                )
            )?;
        }

        let hidden_count =
            elsewhere_count + groups[shown_count..].iter().map(|(.., more_count)| more_count + 1).sum::<usize>();
        if hidden_count > 0 {
            writeln!(out, "{FAINT}others: {hidden_count} (--verbose lists them, and --task N prints one){FAINT:#}")?;
        }
        Ok(())
    }

    pub(crate) fn turn(&self, answer: &Turn, out: &mut dyn Write) -> io::Result<()> {
        let cause = answer.cause.map(|cause| format!("  the turn of e{cause}")).unwrap_or_default();
        writeln!(out, "{}{cause}", when(&answer.position))?;

        let mut task = None;
        for line in &answer.lines {
            let Position { moment, language, location, .. } = &line.position;
            if task.replace(line.position.task) != Some(line.position.task) {
                writeln!(out, "{} {}", language.task_word(), line.position.task)?;
            }
            let count = if line.count > 1 { format!(" ×{}", line.count) } else { String::new() };
            self.line(2, &format!("{moment:<8} {}{}{count}", "  ".repeat(line.depth), place(location)), location, out)?;
        }

        if answer.hidden_count > 0 {
            writeln!(out, "{FAINT}lines in deeper calls: {} (--verbose prints them){FAINT:#}", answer.hidden_count)?;
        }
        Ok(())
    }

    /// Prints a heading, and the source of its line behind it.
    pub(crate) fn line(
        &self,
        indent: usize,
        heading: &str,
        location: &Location,
        out: &mut dyn Write,
    ) -> io::Result<()> {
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
fn when(position: &Position) -> String {
    let node = position.node.as_ref().map(|node| format!("  {node}")).unwrap_or_default();
    format!("{:>2}.{:06} s{node}  {}", position.time_us / 1_000_000, position.time_us % 1_000_000, position.moment)
}

fn place(location: &Location) -> String {
    format!("{}:{}", printable(&location.file), location.line)
}

fn with_function(location: &Location) -> String {
    if location.function.is_empty() { place(location) } else { format!("{} in {}", place(location), location.function) }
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

fn times(count: usize) -> String {
    if count == 1 { "once".into() } else { format!("{} times", format_thousands(count as u64)) }
}
