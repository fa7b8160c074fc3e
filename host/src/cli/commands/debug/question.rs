//! Answers one question of `debug`, from its command line or its prompt.
//!
//! A *moment* is a point of a run inside a server. A *turn* is all that a server does in response to one input.

use crate::Error;
use crate::cli::arguments::debug::question::{MomentArg, Question};
use crate::cli::output::debug::Printer;
use crate::debug::convert;
use crate::progress::Wait;
use raftbox_debug::{Moment, MomentName, Resolved, Session};
use serde::Serialize;
use std::io::Write;

/// The most lines of a turn without `--verbose`.
const TURN_LINES_MAX: usize = 60;

/// Answers questions about one run.
pub(crate) struct Answerer<'a> {
    pub(crate) session: &'a Session,
    pub(crate) printer: Printer,
    pub(crate) is_json: bool,
    /// The moment of a question that names none.
    pub(crate) current: MomentName,
}

/// Prints the note of a moment that only stands in for another one, and returns the moment.
fn print_note(Resolved { moment, note }: Resolved, err: &mut dyn Write) -> Result<Moment, Error> {
    if let Some(note) = note {
        writeln!(err, "note: {note}")?;
    }
    Ok(moment)
}

impl Answerer<'_> {
    /// Prints the answer to a question. `at` and `sender` make their moment the current one.
    pub(crate) fn answer(
        &mut self,
        question: &Question,
        out: &mut dyn Write,
        err: &mut dyn Write,
    ) -> Result<(), Error> {
        let _progress = Wait::with_lines("replaying the run for the answer");
        let session = self.session;
        match question {
            Question::Print { visits, expressions, last, focus } => {
                let answer =
                    session.print(&visits.line, expressions, &visits.filter(*last), focus.focus()).map_err(convert)?;
                self.print(&answer, Printer::visits, out)
            }
            Question::Why { moment, expression, last, focus } => {
                let answer =
                    session.why(self.resolve(*moment, err)?, expression, focus.focus(), *last).map_err(convert)?;
                self.print(&answer, Printer::history, out)
            }
            Question::At { moment, expressions, focus } => {
                let answer = session.at(self.go_to(*moment, err)?, expressions, focus.focus()).map_err(convert)?;
                self.print(&answer, Printer::state, out)
            }
            Question::Turn { moment, only } => {
                let most = if self.printer.is_verbose || self.is_json { usize::MAX } else { TURN_LINES_MAX };
                self.print(&session.turn(self.resolve(*moment, err)?, only, most), Printer::turn, out)
            }
            Question::Sender { moment, focus } => {
                let sender = print_note(session.sender(self.name(*moment)).map_err(convert)?, err)?;
                self.current = MomentName::Position(sender);
                self.print(&session.at(sender, &[], focus.focus()).map_err(convert)?, Printer::state, out)
            }
        }
    }

    fn name(&self, MomentArg(name): MomentArg) -> MomentName {
        name.unwrap_or(self.current)
    }

    fn resolve(&self, moment: MomentArg, err: &mut dyn Write) -> Result<Moment, Error> {
        print_note(self.session.resolve(self.name(moment)).map_err(convert)?, err)
    }

    /// Makes a moment the current one.
    pub(crate) fn go_to(&mut self, moment: MomentArg, err: &mut dyn Write) -> Result<Moment, Error> {
        let resolved = self.resolve(moment, err)?;
        self.current = self.name(moment);
        Ok(resolved)
    }

    pub(crate) fn current_moment(&self) -> Result<Moment, Error> {
        Ok(self.session.resolve(self.current).map_err(convert)?.moment)
    }

    /// Prints an answer as one line of JSON, or as text.
    pub(crate) fn print<T: Serialize>(
        &self,
        answer: &T,
        print_text: fn(&Printer, &T, &mut dyn Write) -> std::io::Result<()>,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        if self.is_json {
            serde_json::to_writer(&mut *out, answer).map_err(std::io::Error::from)?;
            return Ok(writeln!(out)?);
        }
        Ok(print_text(&self.printer, answer, out)?)
    }
}
