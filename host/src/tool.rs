//! The commands that run a search. Each one has its own style of output.
//!
//! A ledger, the file with the result of each seed, stores the name of the command. So `merge` can print in its style.

#[cfg(feature = "cli")]
use raftbox_tools::search::About;

/// A command that runs many seeds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "cli"), expect(dead_code, reason = "the library runs only hunts and tests"))]
pub(crate) enum Tool {
    Hunt,
    Cluster,
    Test,
    GoTest,
    CargoTest,
}

impl Tool {
    #[cfg(feature = "cli")]
    const ALL: [Self; 5] = [Self::Hunt, Self::Cluster, Self::Test, Self::GoTest, Self::CargoTest];

    /// Returns the command of a search. A ledger can have any name, so it can be unknown.
    #[cfg(feature = "cli")]
    pub(crate) fn of(about: &About) -> Option<Self> {
        Self::ALL.into_iter().find(|tool| tool.name() == about.tool)
    }

    /// Returns the words after `raftbox`, which ledgers and JUnit reports store.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Hunt => "hunt",
            Self::Cluster => "cluster",
            Self::Test => "test",
            Self::GoTest => "go test",
            Self::CargoTest => "cargo test",
        }
    }
}
