//! The questions of `debug`, which its command line and its prompt share.

use super::text::Printer;
use crate::cli::{Error, events, parse_quantity};
use crate::debug::convert;
use raftbox_debug::{Expression, Focus, Moment, MomentName, Session, SourceLine, VisitFilter};
use raftbox_event::Endpoint;
use raftbox_event::units::Span;
use serde::Serialize;
use std::io::Write;

/// The most lines of a turn without `--verbose`.
const TURN_LINES_MAX: usize = 60;
const MOMENT: &str = "An event such as e120, a position such as @4711, or `failure`";

#[derive(clap::Subcommand, Debug)]
pub(super) enum Question {
    /// Print each visit of a line on any server, with values
    Print {
        #[command(flatten)]
        visits: VisitFlags,
        /// Values to print, before the line runs
        #[arg(value_name = "EXPR", value_parser = parse_expression)]
        expressions: Vec<Expression>,
        /// Print only the last N visits
        #[arg(long, value_name = "N", default_value_t = 20)]
        last: usize,
        #[command(flatten)]
        focus: FocusFlags,
    },
    /// Print the lines that changed a value, the latest first
    Why {
        #[arg(value_name = "MOMENT", help = MOMENT)]
        moment: When,
        /// The value, in the words of the function at that moment
        #[arg(value_name = "EXPR", value_parser = parse_expression)]
        expression: Expression,
        /// Print only the last N changes
        #[arg(long, value_name = "N", default_value_t = 8)]
        last: usize,
        #[command(flatten)]
        focus: FocusFlags,
    },
    /// Print the stack with its variables, and the other goroutines or threads
    At {
        #[arg(value_name = "MOMENT", help = MOMENT, default_value = HERE, hide_default_value = true)]
        moment: When,
        /// Values to print instead
        #[arg(value_name = "EXPR", value_parser = parse_expression)]
        expressions: Vec<Expression>,
        #[command(flatten)]
        focus: FocusFlags,
    },
    /// Print the lines that ran in the turn of a moment
    Turn {
        #[arg(value_name = "MOMENT", help = MOMENT, default_value = HERE, hide_default_value = true)]
        moment: When,
        /// Print only the lines of files with this text in their names
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        only: String,
    },
    /// Print the stack that sent the message whose arrival began the turn of a moment
    Sender {
        #[arg(value_name = "MOMENT", help = MOMENT, default_value = HERE, hide_default_value = true)]
        moment: When,
        #[command(flatten)]
        focus: FocusFlags,
    },
}

/// The name of the prompt's current moment. It begins at the failure.
const HERE: &str = ".";

/// A moment, or `None` for the current one.
#[derive(Clone, Copy, Debug)]
pub(super) struct When(Option<MomentName>);

impl std::str::FromStr for When {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(Self(if text == HERE { None } else { Some(text.parse()?) }))
    }
}

/// A line, and the flags that choose among its visits.
#[derive(clap::Args, Debug)]
pub(super) struct VisitFlags {
    /// The line; the end of the file's path is enough
    #[arg(value_name = "FILE:LINE")]
    pub(super) line: SourceLine,
    /// Take only the visits at which this is true
    #[arg(long = "if", value_name = "EXPR", value_parser = parse_expression)]
    condition: Option<Expression>,
    /// Take only the visits on this server or client, such as S3; can be repeated
    #[arg(long, value_name = "NAME", value_parser = events::name)]
    node: Vec<Endpoint>,
    /// Take only the visits from this time on: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>)]
    from: Option<Span>,
    /// Take only the visits up to this time: 3s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>)]
    to: Option<Span>,
}

#[derive(clap::Args, Debug, Default)]
pub(super) struct FocusFlags {
    /// Evaluate in this frame, as `at` numbers them [default: the innermost in your code or the Raft library]
    #[arg(long, value_name = "N")]
    frame: Option<usize>,
    /// Look at this goroutine, thread or task of tokio [default: the running one]
    #[arg(long, value_name = "N", aliases = ["goroutine", "thread"])]
    task: Option<u64>,
    /// Print N levels of each value, at most 8 [default: 2]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=8))]
    depth: Option<u32>,
}

pub(super) fn parse_expression(text: &str) -> Result<Expression, String> {
    Expression::parse(text).map_err(|error| error.to_string())
}

impl VisitFlags {
    pub(super) fn filter(&self, most: usize) -> VisitFilter {
        VisitFilter {
            condition: self.condition.clone(),
            nodes: self.node.iter().map(|name| name.program()).collect(),
            time: self.from.map_or(0, |from| from.0)..=self.to.map_or(u64::MAX, |to| to.0),
            most,
        }
    }
}

impl FocusFlags {
    fn focus(&self) -> Focus {
        Focus { task: self.task, frame: self.frame, depth: self.depth.unwrap_or(Focus::default().depth) }
    }
}

/// Answers questions about one run.
pub(super) struct Asker<'a> {
    pub(super) session: &'a Session,
    pub(super) printer: Printer,
    pub(super) is_json: bool,
    /// The moment of a question that names none.
    pub(super) current: Moment,
}

impl Asker<'_> {
    /// Prints the answer to a question. `at` and `sender` make their moment the current one.
    pub(super) fn ask(&mut self, question: &Question, out: &mut dyn Write) -> Result<(), Error> {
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

    fn name(&self, When(name): When) -> MomentName {
        name.unwrap_or(MomentName::Position(self.current))
    }

    pub(super) fn resolve(&self, when: When) -> Result<Moment, Error> {
        self.session.resolve(self.name(when)).map_err(convert)
    }

    /// Prints an answer as one line of JSON, or as text.
    pub(super) fn print<T: Serialize>(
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
