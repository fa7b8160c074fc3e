//! The words in which checkers describe a violation.
//!
//! The same rules judge Raft nodes written for raftbox (*guests*), the labs of a course, and real servers. Their users
//! see different things. For example, a lab shows no disk, so its student reads "votes" instead of "durable votes".

/// The kind of user for whom a violation is described.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wording {
    /// For the author of a guest, who sees its notes, its disk and the numbers of events.
    #[default]
    Guest,
    /// For a student in a course's lab, who sees only RPCs.
    Lab,
    /// For the user of a server, who sees only its log.
    Logs,
    /// For the user of a server that reports facts.
    Facts,
}

impl Wording {
    /// Returns the name of a log entry.
    pub(crate) fn entry_name(self, index: u64, term: u64) -> String {
        match self {
            Self::Guest | Self::Logs | Self::Facts => format!("{index}@{term}"),
            Self::Lab => format!("entry {index} of term {term}"),
        }
    }

    /// Returns the phrase `lab` for a student in a lab, and `default` for all other users.
    pub(crate) fn default_or_lab<'a>(self, default: &'a str, lab: &'a str) -> &'a str {
        if self == Self::Lab { lab } else { default }
    }
}
