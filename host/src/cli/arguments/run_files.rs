//! The flags that ask for more about one run: its files, its link, and the moment at which it was bound to fail.
//!
//! `work/run_files.rs` writes the files, and `work/sharing.rs` makes the link.
//!
//! A *link* is a short text with which somebody else can repeat the run. The *page* is raftbox's web application. A
//! *guest* is a Raft node written for raftbox, and a *program* is an ordinary server.

use crate::site::address::SiteAddress;
use clap::ValueHint;
use std::path::{Path, PathBuf};

#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Sharing {
    /// Print a link to the run. Most runs of programs are too long for one, and a run with an old guest has none
    #[arg(long, help_heading = "Output")]
    pub(crate) share: bool,
    /// Address of a site from `raftbox site`; the link then opens the run there
    #[arg(long, value_name = "URL", value_hint = ValueHint::Url, requires = "share", help_heading = "Output")]
    pub(crate) site: Option<SiteAddress>,
}

/// The questions about a failure that need many runs.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct Questions {
    /// Find the events between which the first failure became certain; this needs some hundred runs
    #[arg(long, help_heading = "Output")]
    pub(crate) likelihood: bool,
}

/// The flags that write files of a run.
#[derive(clap::Args, Clone, Debug, Default)]
pub(crate) struct OutputPaths {
    /// Save the run as a run file, for `replay`, `diff`, `shrink` and `serve`
    #[arg(long, value_name = "RUN", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) out: Option<PathBuf>,
    /// Write the requests and replies of all clients, for `raftbox check` and other checkers: Jepsen's EDN for guests,
    /// JSON lines for programs
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) history: Option<PathBuf>,
    /// Write the run and the web app as one HTML file, which works in any browser without a network
    #[arg(long, value_name = "FILE", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) html: Option<PathBuf>,
    /// Write the run as a trace for Perfetto
    #[arg(long, value_name = "JSON", value_hint = ValueHint::FilePath, help_heading = "Files to write")]
    pub(crate) perfetto: Option<PathBuf>,
}

impl OutputPaths {
    /// Returns the flags that write only a page.
    pub(crate) fn of_page(file: &Path) -> Self {
        Self { out: None, history: None, html: Some(file.to_owned()), perfetto: None }
    }
}
