//! Answers one question of `debug`, from its command line or its prompt.
//!
//! A *moment* is a point of a run inside a server. A *turn* is all that a server does in response to one input.

use crate::Error;
use crate::cli::arguments::debug::question::{MomentArg, Question};
use crate::cli::output::debug::Printer;
use crate::debug::convert;
use crate::progress::Wait;
use raftbox_debug::{Moment, MomentName, Session};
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
    pub(crate) current: Moment,
}

impl Answerer<'_> {
    /// Prints the answer to a question. `at` and `sender` make their moment the current one.
    pub(crate) fn answer(&mut self, question: &Question, out: &mut dyn Write) -> Result<(), Error> {
        let _progress = Wait::with_lines("replaying the run for the answer");
        let session = self.session;
        match question {
            Question::Print { visits, expressions, last, focus } => {
                let answer =
                    session.print(&visits.line, expressions, &visits.filter(*last), focus.focus()).map_err(convert)?;
                self.print(&answer, Printer::visits, out)
            }
            Question::Why { moment, expression, last, focus } => {
                let answer = session.why(self.resolve(*moment)?, expression, focus.focus(), *last).map_err(convert)?;
                self.print(&answer, Printer::history, out)
            }
            Question::At { moment, expressions, focus } => {
                self.current = self.resolve(*moment)?;
                let answer = session.at(self.current, expressions, focus.focus()).map_err(convert)?;
                self.print(&answer, Printer::state, out)
            }
            Question::Turn { moment, only } => {
                let most = if self.printer.is_verbose || self.is_json { usize::MAX } else { TURN_LINES_MAX };
                self.print(&session.turn(self.resolve(*moment)?, only, most), Printer::turn, out)
            }
            Question::Sender { moment, focus } => {
                self.current = session.sender(self.name(*moment)).map_err(convert)?;
                self.print(&session.at(self.current, &[], focus.focus()).map_err(convert)?, Printer::state, out)
            }
        }
    }

    fn name(&self, MomentArg(name): MomentArg) -> MomentName {
        name.unwrap_or(MomentName::Position(self.current))
    }

    pub(crate) fn resolve(&self, moment: MomentArg) -> Result<Moment, Error> {
        self.session.resolve(self.name(moment)).map_err(convert)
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
