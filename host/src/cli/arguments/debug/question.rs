//! The questions of `debug`, which its command line and its prompt share. Their doc comments are their help.
//!
//! A *moment* is a point of a run inside a server. A *visit* is one execution of a source line. A *turn* is all that a
//! server does in response to one input, such as a message.

use crate::cli::arguments::event_filter;
use crate::cli::arguments::values::parse_quantity;
use raftbox_debug::{Expression, Focus, MomentName, SourceLine, VisitFilter};
use raftbox_event::Endpoint;
use raftbox_event::units::Span;

const MOMENT: &str = "An event such as e120, a position such as @4711, or `failure`";

#[derive(clap::Subcommand, Debug)]
pub(crate) enum Question {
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
        moment: MomentArg,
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
        moment: MomentArg,
        /// Values to print instead
        #[arg(value_name = "EXPR", value_parser = parse_expression)]
        expressions: Vec<Expression>,
        #[command(flatten)]
        focus: FocusFlags,
    },
    /// Print the lines that ran in the turn of a moment
    Turn {
        #[arg(value_name = "MOMENT", help = MOMENT, default_value = HERE, hide_default_value = true)]
        moment: MomentArg,
        /// Print only the lines of files with this text in their names
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
        only: String,
    },
    /// Print the stack that sent the message whose arrival began the turn of a moment
    Sender {
        #[arg(value_name = "MOMENT", help = MOMENT, default_value = HERE, hide_default_value = true)]
        moment: MomentArg,
        #[command(flatten)]
        focus: FocusFlags,
    },
}

/// The name of the prompt's current moment. It begins at the failure.
const HERE: &str = ".";

/// A moment, or `None` for the current one.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MomentArg(pub(crate) Option<MomentName>);

impl std::str::FromStr for MomentArg {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(Self(if text == HERE { None } else { Some(text.parse()?) }))
    }
}

/// A line, and the flags that choose among its visits.
#[derive(clap::Args, Debug)]
pub(crate) struct VisitFlags {
    /// The line; the end of the file's path is enough
    #[arg(value_name = "FILE:LINE")]
    pub(crate) line: SourceLine,
    /// Take only the visits at which this is true
    #[arg(long = "if", value_name = "EXPR", value_parser = parse_expression)]
    condition: Option<Expression>,
    /// Take only the visits on this server or client, such as S3; can be repeated
    #[arg(long, value_name = "NAME", value_parser = event_filter::parse_endpoint)]
    pub(crate) node: Vec<Endpoint>,
    /// Take only the visits from this time on: 2s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>)]
    pub(crate) from: Option<Span>,
    /// Take only the visits up to this time: 3s
    #[arg(long, value_name = "TIME", value_parser = parse_quantity::<Span>)]
    to: Option<Span>,
}

#[derive(clap::Args, Debug, Default)]
pub(crate) struct FocusFlags {
    /// Evaluate in this frame, as `at` numbers them [default: the innermost in your code or the Raft library]
    #[arg(long, value_name = "N")]
    pub(crate) frame: Option<usize>,
    /// Look at this goroutine, thread or task of tokio [default: the running one]
    #[arg(long, value_name = "N", aliases = ["goroutine", "thread"])]
    pub(crate) task: Option<u64>,
    /// Print N levels of each value, at most 8 [default: 2]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(0..=8))]
    pub(crate) depth: Option<u32>,
}

pub(crate) fn parse_expression(text: &str) -> Result<Expression, String> {
    Expression::parse(text).map_err(|error| error.to_string())
}

impl VisitFlags {
    pub(crate) fn filter(&self, most: usize) -> VisitFilter {
        VisitFilter {
            condition: self.condition.clone(),
            nodes: self.node.iter().map(|name| name.program()).collect(),
            time: self.from.map_or(0, |from| from.0)..=self.to.map_or(u64::MAX, |to| to.0),
            most,
        }
    }
}

impl FocusFlags {
    pub(crate) fn focus(&self) -> Focus {
        Focus { task: self.task, frame: self.frame, depth: self.depth.unwrap_or(Focus::default().depth) }
    }
}
