//! The lines that the prompt of `debug` takes. Their doc comments are its help.
//!
//! A *moment* is a point of a run inside a server. The prompt has a current one, which steps move in both directions.

use super::question::{MomentArg, Question, VisitFlags, parse_expression};
use raftbox_debug::Expression;

/// `.` is the current moment, and the default of each question. Put an expression with spaces into quotes.
#[derive(clap::Parser, Debug)]
#[command(name = "", no_binary_name = true, max_term_width = 100, help_template = "{subcommands}\n\n{about}")]
pub(crate) enum Line {
    #[command(flatten)]
    Question(Question),
    /// Print values at the current moment
    #[command(alias = "p")]
    Show {
        #[arg(value_name = "EXPR", required = true, value_parser = parse_expression)]
        expressions: Vec<Expression>,
    },
    /// Go to a moment
    Go { moment: MomentArg },
    /// Go to the next line of this call (n)
    #[command(alias = "n")]
    Next,
    /// Go to the next line, also in a function that this one calls (s)
    #[command(alias = "s")]
    Step,
    /// Go to the next line of the caller (f)
    #[command(alias = "f")]
    Finish,
    /// Go to the next breakpoint (c)
    #[command(alias = "c")]
    Continue,
    /// Do one of those four backwards, such as `back step` (b); by default `next`
    #[command(alias = "b")]
    Back { step: Option<Movement> },
    /// Add a breakpoint at a line
    Break(VisitFlags),
    /// Add a breakpoint at each line that changes a value
    Watch {
        #[arg(value_name = "EXPR", value_parser = parse_expression)]
        expression: Expression,
    },
    /// Remove all breakpoints
    Clear,
    /// End the debugger (q)
    #[command(aliases = ["q", "exit"])]
    Quit,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug)]
pub(crate) enum Movement {
    #[value(alias = "n")]
    Next,
    #[value(alias = "s")]
    Step,
    #[value(alias = "f")]
    Finish,
    #[value(alias = "c")]
    Continue,
}
