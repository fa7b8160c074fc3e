//! A violation of a property, as data.
//!
//! A checker creates a [`Breach`] with one sentence, and adds each detail that other code needs as a field:
//!
//! ```text
//! sentence   S1 and S2 both led term 3
//! culprit    S2, whose election showed it
//! others     S1
//! term       3
//! clues      Election(1, 3), Election(2, 3)
//! section    Election Safety, 5.2
//! ```
//!
//! Other code reads these fields instead of parsing the sentence. The *account* (explanation) of a failure follows the
//! clues back to the events that led there. A search puts similar failures into *groups*, and stores them in a
//! *ledger*, its saved results. Shrinking looks for a smaller run that fails in the same way.
//!
//! A *guest* is a Raft node that is written for raftbox. A *program* is an ordinary server or client.

use crate::mentions::Mentions;
use crate::{Clue, LibraryBug};
use raftbox_event::{Endpoint, EventNumber, Micros, NodeId};
use raftbox_observe::EventRef;
use raftbox_observe::host_line::ENDLESS_LOOP;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::fmt;

/// A violation of a property. It prints as its sentence, its section and its caveats. A wrong answer begins with its
/// cause.
///
/// No file stores it, so its fields can change. Only the two WebAssembly modules of the web page exchange it as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[must_use]
pub struct Breach {
    /// The name of the property.
    pub property: Cow<'static, str>,
    /// The number of the event that showed it, from 0.
    pub event: EventNumber,
    /// The time of that event.
    pub at: Micros,
    /// The machine that showed it, if the checker knows that.
    pub culprit: Option<Endpoint>,
    /// Whether that event breaks a rule by itself. Other violations can be the consequence of an earlier mistake, also
    /// of one on another machine.
    pub is_wrong_step: bool,
    /// The other machines that it concerns, each once.
    pub others: Vec<Endpoint>,
    /// The index of the one log entry that it is about.
    pub entry: Option<u64>,
    /// The one term that it is about.
    pub term: Option<u64>,
    /// Both terms, if the culprit has gone back to an earlier one.
    pub fall: Option<TermFall>,
    /// The pieces of state that the checker has read, and those that it has missed.
    pub clues: Vec<Clue>,
    /// Whether it is a broken rule, a standstill, a wrong answer, or the end of a guest or a program.
    pub kind: BreachKind,
    /// The violation in words. Without its numbers it also tells the causes of one property apart, and ledgers store
    /// that key. So new words count as another cause when `raftbox merge` joins ledgers of two versions.
    pub sentence: String,
    /// The section of the Raft paper or of Ongaro's thesis that states the rule.
    pub section: Option<Cow<'static, str>>,
    /// Its circumstances, in the order of its text.
    pub caveats: Vec<Caveat>,
}

/// The term that a node had, and the lower one that it has now.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TermFall {
    /// The higher term.
    pub from: u64,
    /// The lower term.
    pub to: u64,
}

/// The kinds of violations that accounts and causes treat differently.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BreachKind {
    /// A step or a state contradicts a rule.
    #[default]
    Rule,
    /// The cluster has stopped making progress.
    Standstill,
    /// No order of the operations explains an answer.
    WrongAnswer {
        /// Its cause in words, such as `lost write after a restart`. It is `None` in an old ledger.
        cause: Option<String>,
        /// Its answer, shortened so that it differs from the possible ones. It is `None` if the violation was parsed
        /// from the text in an old ledger.
        answer: Option<String>,
    },
    /// Transactions have broken their isolation level.
    Anomaly {
        /// The usual name for that, such as `lost update`.
        name: String,
    },
    /// A guest has trapped.
    Trap,
    /// A program has not ended well.
    Exit {
        /// The test that failed in it.
        test: Option<String>,
        /// The message of that test, or the way in which the program ended.
        message: String,
        /// Whether the host stopped it, and its output has no reason for that.
        is_silent_trap: bool,
    },
}

/// A circumstance of a violation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Caveat {
    /// This fault had broken an [assumption](crate::assumptions) of Raft.
    Assumption(String),
    /// The disk of this server had a fault.
    DamagedDisk(NodeId),
    /// An earlier crash can have lost file names that ext4 keeps.
    PosixNames,
    /// The culprit runs the section `[setup]` of the cluster file.
    InSetup,
    /// The engine gave this reason for a trap.
    TrapReason(String),
    /// Its nodes have other names than their machines, or their group has a name.
    Names(String),
    /// A key of the cluster file accepts a server that does not sync.
    NoSync,
    /// A user can have written the state that a node starts with.
    Override,
    /// This bug has caused it, as the reports from inside the Raft library prove.
    LibraryBug(LibraryBug),
    /// The server has the key `restart`, but neither its start nor a fault explains its exit.
    NoFault,
}

impl Breach {
    /// Creates a violation of a rule that concerns no machine, entry or term.
    pub fn new(property: impl Into<Cow<'static, str>>, moment: EventRef, sentence: String) -> Self {
        let property = property.into();
        Self {
            is_wrong_step: crate::is_step_rule(&property),
            property,
            event: moment.number(),
            at: moment.at,
            sentence,
            ..Self::default()
        }
    }

    /// Sets the culprit.
    pub fn by(self, node: NodeId) -> Self {
        Self { culprit: Some(Endpoint::of_node(node)), ..self }
    }

    /// Sets whether its event breaks a rule by itself. By default, that is so only for the [`crate::step_rules`].
    pub fn wrong_step(self, is_wrong_step: bool) -> Self {
        Self { is_wrong_step, ..self }
    }

    /// Adds nodes that it concerns.
    pub(crate) fn involving(mut self, nodes: impl IntoIterator<Item = NodeId>) -> Self {
        for node in nodes {
            self.add_machines(&[Endpoint::Node(node)]);
        }
        self
    }

    /// Adds a node or a client that it concerns.
    pub(crate) fn involving_machine(mut self, machine: Endpoint) -> Self {
        self.add_machines(&[machine]);
        self
    }

    /// Adds those of the machines that it does not name yet.
    pub(crate) fn add_machines(&mut self, machines: &[Endpoint]) {
        for machine in machines {
            if self.machines().all(|known| known != *machine) {
                self.others.push(*machine);
            }
        }
    }

    pub(crate) fn entry(self, index: impl Into<Option<u64>>) -> Self {
        Self { entry: index.into(), ..self }
    }

    pub(crate) fn term(self, term: impl Into<Option<u64>>) -> Self {
        Self { term: term.into(), ..self }
    }

    /// Records a change of the culprit's term, if the term has fallen.
    pub(crate) fn term_change(self, from: u64, to: u64) -> Self {
        Self { fall: (to < from).then_some(TermFall { from, to }), ..self }
    }

    pub(crate) fn clues(mut self, clues: &[Clue]) -> Self {
        self.clues.extend_from_slice(clues);
        self
    }

    /// Sets the kind.
    pub fn kind(self, kind: BreachKind) -> Self {
        Self { kind, ..self }
    }

    pub(crate) fn section(self, section: &'static str) -> Self {
        Self { section: Some(section.into()), ..self }
    }

    pub(crate) fn caveat(mut self, caveat: Option<Caveat>) -> Self {
        self.caveats.extend(caveat);
        self
    }

    /// Adds the machines, the entry and the term that a message of a guest or a program mentions.
    pub(crate) fn with_mentions_in(mut self, message: &str) -> Self {
        let Mentions { machines, entry, term } = Mentions::find_in(message);
        self.add_machines(&machines);
        Self { entry: self.entry.or(entry), term: self.term.or(term), ..self }
    }

    /// Adds the reason of a trap. It is in no event, so the checkers do not see it.
    pub fn add_trap_reason(&mut self, reason: &str) {
        let caveat = Caveat::TrapReason(reason.to_owned());
        match self.kind {
            // The reason has the message of the guest's panic.
            BreachKind::Trap => *self = self.clone().with_mentions_in(reason).caveat(Some(caveat)),
            _ => self.caveats.insert(0, caveat),
        }
    }

    /// Returns a part of its sentence, followed by its caveats.
    #[must_use]
    pub fn with_caveats(&self, part: &str) -> String {
        self.caveats.iter().fold(part.to_owned(), |text, caveat| text + &caveat.to_string())
    }

    /// Whether it was found in *facts*: the lines in which a program reports its steps of Raft.
    #[must_use]
    pub fn is_from_facts(&self) -> bool {
        matches!(self.clues.first(), Some(Clue::Fact(..)))
    }

    /// Whether the host has ended a program in an endless loop. Each run of that turn uses the whole limit of work.
    #[must_use]
    pub fn is_endless_loop(&self) -> bool {
        let BreachKind::Exit { message, .. } = &self.kind else { return false };
        let is_reason = |caveat: &Caveat| matches!(caveat, Caveat::TrapReason(why) if why.starts_with(ENDLESS_LOOP));
        message.contains(ENDLESS_LOOP) || self.caveats.iter().any(is_reason)
    }

    /// Returns the cause of a wrong answer, or the name of an anomaly.
    #[must_use]
    pub fn cause(&self) -> Option<&str> {
        match &self.kind {
            BreachKind::WrongAnswer { cause, .. } => cause.as_deref(),
            BreachKind::Anomaly { name } => Some(name),
            _ => None,
        }
    }

    /// Returns the bug of a library that has certainly caused it.
    #[must_use]
    pub fn library_bug(&self) -> Option<LibraryBug> {
        self.caveats.iter().find_map(|caveat| match caveat {
            Caveat::LibraryBug(bug) => Some(*bug),
            _ => None,
        })
    }

    /// Returns the event that showed it.
    #[must_use]
    pub fn moment(&self) -> EventRef {
        EventRef::new(self.event, self.at)
    }

    /// Returns the culprit, and then the other machines.
    pub fn machines(&self) -> impl Iterator<Item = Endpoint> {
        self.culprit.into_iter().chain(self.others.iter().copied())
    }
}

impl fmt::Display for Breach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let BreachKind::WrongAnswer { cause: Some(cause), .. } = &self.kind {
            write!(f, "{cause}: ")?;
        }
        f.write_str(&self.sentence)?;
        if let Some(section) = &self.section {
            write!(f, " ({section})")?;
        }
        self.caveats.iter().try_for_each(|caveat| caveat.fmt(f))
    }
}

/// The text follows the sentence of its violation directly.
impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Assumption(fault) => write!(f, ". Raft does not promise this here: {fault}"),
            Self::DamagedDisk(node) => write!(f, "; the disk of S{node} had a fault"),
            Self::PosixNames => f.write_str(" (with disk.names = \"posix\")"),
            Self::InSetup => f.write_str(" (it runs [setup])"),
            Self::TrapReason(reason) => write!(f, ": {reason}"),
            Self::Names(names) => write!(f, "; {names}"),
            Self::Override => f.write_str("; if a tool has replaced its state, print the fact `override`"),
            Self::LibraryBug(bug) => write!(f, "; this is a {bug}"),
            Self::NoFault => f.write_str("; no fault explains this exit, and `exits` does not list it"),
            Self::NoSync => f.write_str("; `syncs = false` accepts a server that does not sync"),
        }
    }
}
