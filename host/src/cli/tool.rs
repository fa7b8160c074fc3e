//! The commands that run a search. Each one has its own style of output.
//!
//! A ledger, the file with the result of each seed, stores the name of the command. So `merge` can print in its style.

use raftbox_tools::search::About;

/// A command that runs many seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tool {
    Hunt,
    Cluster,
    Test,
    GoTest,
    CargoTest,
}

impl Tool {
    const ALL: [Self; 5] = [Self::Hunt, Self::Cluster, Self::Test, Self::GoTest, Self::CargoTest];

    /// Returns the command of a search. A ledger can have any name, so it can be unknown.
    pub(super) fn of(about: &About) -> Option<Self> {
        Self::ALL.into_iter().find(|tool| tool.name() == about.tool)
    }

    /// Returns the words after `raftbox`, which ledgers and JUnit reports store.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Hunt => "hunt",
            Self::Cluster => "cluster",
            Self::Test => "test",
            Self::GoTest => "go test",
            Self::CargoTest => "cargo test",
        }
    }
}
