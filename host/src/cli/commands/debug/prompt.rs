//! The prompt of `debug`. It takes the same questions, and has a current moment that steps move in both directions.
//!
//! A *moment* is a point of a run inside a server. The run is already recorded, so a breakpoint is just the set of all
//! moments at which it would stop.

use super::question::Answerer;
use crate::Error;
use crate::cli::arguments::debug::prompt::{Line, Movement};
use crate::cli::arguments::debug::question::MomentArg;
use crate::cli::output::debug::Printer;
use crate::debug::convert;
use crate::progress::Wait;
use clap::Parser as _;
use raftbox_debug::{Direction, Focus, Moment, MomentName, Motion};
use raftbox_tools::error::wrong;
use std::collections::BTreeSet;
use std::io::{BufRead, Write};

struct Prompt<'a> {
    answerer: Answerer<'a>,
    /// The moments at which a breakpoint stops.
    stops: BTreeSet<Moment>,
}

/// Takes lines up to `quit` or to the end of the input. A wrong one only prints its error.
pub(crate) fn run(
    mut answerer: Answerer<'_>,
    input: &mut dyn BufRead,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<(), Error> {
    writeln!(err, "`help` lists the commands, and an empty line repeats the last one")?;
    answerer.printer.command = String::new();
    let mut prompt = Prompt { answerer, stops: BTreeSet::new() };
    prompt.execute(Line::Go { moment: MomentArg(None) }, out, err)?;

    let mut last_line = Vec::new();
    loop {
        out.flush()?;
        write!(err, "({}) ", prompt.answerer.current_moment()?)?;
        let mut line = Vec::new();
        let waiting_for_user = Wait::without_lines();
        if input.read_until(b'\n', &mut line).map_err(|error| wrong(format!("cannot read the input: {error}")))? == 0 {
            return Ok(writeln!(err)?);
        }
        drop(waiting_for_user);
        if !line.trim_ascii().is_empty() {
            last_line = line;
        }

        let words = match split_words(&last_line) {
            Ok(words) => words,
            Err(error) => {
                writeln!(err, "error: {error}")?;
                continue;
            }
        };
        match Line::try_parse_from(words) {
            Ok(Line::Quit) => return Ok(()),
            Ok(line) => match prompt.execute(line, out, err) {
                Err(error @ (Error::Input(_) | Error::File(_))) => writeln!(err, "error: {error}")?,
                other => other?,
            },
            Err(error) => write!(err, "{}", error.render().ansi())?,
        }
    }
}

/// Splits a line as a shell does. But unless a word begins with a double quote, those quotes belong to the expressions,
/// as in `show peers["s2"]`.
fn split_words(line: &[u8]) -> Result<Vec<String>, Error> {
    /// Stands for a double quote that shlex must keep. No line has this character.
    const KEPT_QUOTE: &str = "\0";

    let line = str::from_utf8(line.trim_ascii()).map_err(|_| wrong("this line is not UTF-8"))?;
    let opens_quote = |word: &String| {
        let flag_value = word.split_once('=').filter(|_| word.starts_with("--"));
        flag_value.map_or(word.as_str(), |(_, value)| value).starts_with(KEPT_QUOTE)
    };
    match shlex::split(&line.replace('"', KEPT_QUOTE)) {
        Some(words) if !words.iter().any(opens_quote) => {
            Ok(words.iter().map(|word| word.replace(KEPT_QUOTE, "\"")).collect())
        }
        _ => shlex::split(line).ok_or_else(|| wrong("this line lacks a closing quote, or ends with a backslash")),
    }
}

impl Prompt<'_> {
    fn execute(&mut self, line: Line, out: &mut dyn Write, err: &mut dyn Write) -> Result<(), Error> {
        let session = self.answerer.session;
        let current = self.answerer.current_moment()?;
        match line {
            Line::Question(question) => self.answerer.answer(&question, out, err),
            Line::Show { expressions } => {
                let state = session.at(current, &expressions, Focus::default()).map_err(convert)?;
                self.answerer.print(&state.values, |printer, values, out| printer.values(values, 0, out), out)
            }
            Line::Go { moment } => {
                let moment = self.answerer.go_to(moment, err)?;
                self.print_position(moment, out)
            }
            Line::Next => self.step(Movement::Next, Direction::Forward, out),
            Line::Step => self.step(Movement::Step, Direction::Forward, out),
            Line::Finish => self.step(Movement::Finish, Direction::Forward, out),
            Line::Continue => self.step(Movement::Continue, Direction::Forward, out),
            Line::Back { step } => self.step(step.unwrap_or(Movement::Next), Direction::Backward, out),
            Line::Break(visits) => {
                let stops = session.breakpoint_moments(&visits.line, &visits.filter(usize::MAX)).map_err(convert)?;
                self.add_stops(stops, out)
            }
            Line::Watch { expression } => {
                let stops = session.change_moments(current, &expression, Focus::default()).map_err(convert)?;
                self.add_stops(stops, out)
            }
            Line::Clear | Line::Quit => {
                self.stops.clear();
                Ok(())
            }
        }
    }

    fn add_stops(&mut self, stops: Vec<Moment>, out: &mut dyn Write) -> Result<(), Error> {
        let current = self.answerer.current_moment()?;
        let earlier_count = stops.iter().filter(|stop| **stop < current).count();
        if !self.answerer.is_json {
            writeln!(out, "stops in the run: {}, and {earlier_count} of them are earlier", stops.len())?;
        }
        self.stops.extend(stops);
        Ok(())
    }

    fn step(&mut self, step: Movement, direction: Direction, out: &mut dyn Write) -> Result<(), Error> {
        let session = self.answerer.session;
        let current = self.answerer.current_moment()?;
        let side = if direction == Direction::Forward { "later" } else { "earlier" };
        let motion = match step {
            Movement::Next => Motion::Over,
            Movement::Step => Motion::Into,
            Movement::Finish => Motion::Out,
            Movement::Continue => {
                let stop = direction.nearest(current, self.stops.iter().copied());
                return self.go_to(stop.ok_or_else(|| wrong(format!("no breakpoint stops {side}")))?, out);
            }
        };
        let task_word = session.position(current).language.task_word();
        let moment = session.step(current, motion, direction);
        self.go_to(moment.ok_or_else(|| wrong(format!("this {task_word} has no such line {side}")))?, out)
    }

    fn go_to(&mut self, moment: Moment, out: &mut dyn Write) -> Result<(), Error> {
        self.answerer.current = MomentName::Position(moment);
        self.print_position(moment, out)
    }

    fn print_position(&self, moment: Moment, out: &mut dyn Write) -> Result<(), Error> {
        self.answerer.print(&self.answerer.session.position(moment), Printer::position, out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_takes_both_quotes_and_tabs() {
        for (line, expected) in [
            (r#"break a.go:7 --if "i == 5""#, "break|a.go:7|--if|i == 5"),
            (r#"break a.go:7 --if="name == \"it's\"""#, r#"break|a.go:7|--if=name == "it's""#),
            (r#"show peers["s2"] 'name == "a b"'"#, r#"show|peers["s2"]|name == "a b""#),
            ("back\tstep \r\n", "back|step"),
        ] {
            assert_eq!(split_words(line.as_bytes()).unwrap().join("|"), expected);
        }
    }

    #[test]
    fn a_broken_line_gets_its_reason() {
        assert!(split_words(b"show \xff").unwrap_err().to_string().contains("not UTF-8"));
        assert!(split_words(b"show \"a").unwrap_err().to_string().contains("closing quote"));
    }
}
