//! The flags that choose the format of the output, and how much of a single run it has.
//!
//! The *story* has the main events of a run in sentences. The *account* of a failure lists the few events that led
//! to it. The *brief* text, which is the default, shortens both to fit one screen.

use super::event_filter::Filter;
use super::help_texts::VERBOSE;
use clap::ValueEnum;

/// The options that choose how much of a single run is printed.
#[derive(clap::Args, Debug)]
pub(crate) struct OutputOptions {
    /// Print every event and log line, one per line, instead of the story and the account
    #[arg(long, conflicts_with = "quiet", help_heading = "Output")]
    pub(crate) events: bool,
    /// Omit the story, the table of nodes and the account of a failure
    #[arg(long, short, help_heading = "Output")]
    pub(crate) quiet: bool,
    #[arg(long, short, help = VERBOSE, help_heading = "Output")]
    pub(crate) verbose: bool,
    #[command(flatten)]
    pub(crate) format: Format,
    #[command(flatten)]
    pub(crate) filter: Filter,
}

impl OutputOptions {
    /// Whether the command prints the short form of a run.
    pub(crate) fn is_brief(&self) -> bool {
        self.format.is_text() && !self.verbose && !self.lists_events()
    }

    /// Whether the command prints events instead of the story.
    pub(crate) fn lists_events(&self) -> bool {
        self.events || self.filter.is_given()
    }

    /// Whether the command prints the account of a failure.
    pub(crate) fn has_account(&self) -> bool {
        !self.quiet && !self.lists_events()
    }

    /// Whether the command prints the story.
    pub(crate) fn has_story(&self) -> bool {
        self.has_text() && !self.lists_events()
    }

    /// Whether the command prints more text than the result.
    pub(crate) fn has_text(&self) -> bool {
        self.format.is_text() && !self.quiet
    }
}

#[derive(clap::Args, Clone, Copy, Debug, Default)]
pub(crate) struct Format {
    /// Output format: text for people, or JSON for scripts
    #[arg(long, value_enum, default_value_t = FormatName::Text, value_name = "FORMAT", help_heading = "Output")]
    pub(crate) format: FormatName,
}

impl Format {
    pub(crate) fn is_text(self) -> bool {
        self.format == FormatName::Text
    }

    pub(crate) fn is_json(self) -> bool {
        self.format == FormatName::Json
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum FormatName {
    #[default]
    Text,
    Json,
}
