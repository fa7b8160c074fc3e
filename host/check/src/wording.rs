//! The words in which checkers describe a violation.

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
    pub(crate) fn entry(self, index: u64, term: u64) -> String {
        match self {
            Self::Guest | Self::Logs | Self::Facts => format!("{index}@{term}"),
            Self::Lab => format!("entry {index} of term {term}"),
        }
    }

    /// Returns the phrase `lab` for a student in a lab, and `guest` for all other users.
    pub(crate) fn choose<'a>(self, guest: &'a str, lab: &'a str) -> &'a str {
        if self == Self::Lab { lab } else { guest }
    }
}
