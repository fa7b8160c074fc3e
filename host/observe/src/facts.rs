//! Parses *facts*: the lines in which a real Raft server reports the changes of its state to the checkers.
//!
//! ```text
//! @raft GROUP  ID KIND   key=value ...
//! @raft shard1 2  append index=7 term=3      node 2 of the Raft group `shard1` appends entry 7
//! ```
//!
//! A server can print facts itself. For well-known Raft libraries, raftbox adds a *tap*: a patch that reports them.
//! Either way, the simulated machine records the text after `@raft` as an [`Effect::Note`]. [`RaftFact::of`] parses
//! such an event, and [`Change`] describes each kind.

mod lists;
mod nodes;
mod printed;
mod tap_limit;

pub use lists::ids;
pub use nodes::{Follower, RaftNodes};
pub use printed::in_line;
pub use tap_limit::TapLimit;

use lists::{is_plain_id, without_brackets, words};
use raftbox_abi::note::{EntryKind, Role};
use raftbox_event::{Effect, Event, Lever, NodeId};

/// The kind of the note. Run files store it.
pub const NOTE: u32 = 0x5246_0001;

/// Returns the machine and the text of the fact in an event.
#[inline]
#[must_use]
pub fn text<'a>(event: &Event<'a>) -> Option<(NodeId, &'a str)> {
    let Event::Effect(Effect::Note { node, kind: NOTE, body }) = *event else { return None };
    Some((node, str::from_utf8(body).ok()?))
}

/// A fact about one Raft node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaftFact<'a> {
    /// The name of its group. A tap that does not know the group writes `?` and the number of the node in its process.
    pub group: &'a str,
    /// The ID of the node, as the other members write it.
    pub node: &'a str,
    /// The change.
    pub change: Change<'a>,
}

/// The state that a node has found on its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Start<'a> {
    /// Its term.
    pub term: u64,
    /// Its vote in that term, if it is known. It is empty if there is none.
    pub vote: Option<&'a str>,
    /// The index and the term of its last entry, or else of its snapshot.
    pub last: (u64, u64),
    /// The last index of its snapshot.
    pub snapshot: u64,
    /// The voters in its only entry, if the program has written that before the node started.
    pub voters: Option<&'a str>,
    /// Whether its last entry is a change of members that it takes for committed. Only taps report this.
    pub ends_with_committed_change: bool,
    /// Whether the program sends the replies of the node later.
    pub queues_replies: bool,
    /// Whether it is a tap, which reports all kinds of facts.
    pub is_tap: bool,
    /// The name of that tap, such as `etcd`.
    pub tap: Option<&'a str>,
    /// The actions that the simulator can ask of that tap.
    pub levers: Levers,
    /// The library of that tap, if raftbox recognises some of its bugs.
    pub library: Option<Library>,
}

/// The [actions](Lever) that raftbox can ask of a tap. The fact `start` lists them, as in `levers=snapshot,transfer`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Levers {
    /// It can take a snapshot, and trim the log.
    pub snapshot: bool,
    /// It can hand the leadership over.
    pub transfer: bool,
    /// It can delay the node's work of applying entries and of saving them.
    pub stall: bool,
}

impl Levers {
    fn read(list: &str) -> Self {
        let has = |wanted| list.split(',').any(|word| word == wanted);
        Self { snapshot: has("snapshot"), transfer: has("transfer"), stall: has("stall") }
    }

    /// Whether the tap can perform a lever.
    #[must_use]
    pub fn has(self, lever: Lever) -> bool {
        match lever {
            Lever::Snapshot | Lever::Compact => self.snapshot,
            Lever::Transfer(_) => self.transfer,
            Lever::Stall(_) | Lever::Resume(_) => self.stall,
        }
    }
}

/// A Raft library with bugs that raftbox recognises. A fork counts as its original.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Library {
    /// `github.com/hashicorp/raft`.
    HashicorpRaft,
}

/// A change of a node. A list of nodes has their IDs, with commas between them.
///
/// The manual shows the first paragraph of each variant: the line, and when a server prints it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant describes its fields")]
pub enum Change<'a> {
    /// `start term= index= log-term= [vote=] [snapshot=] [voters=] [replies=queued]`: first, when the node has read its
    /// disk. `index` and `log-term` describe the last entry, and `snapshot` is an index. Give `voters` if the only
    /// entry is a change of members. With `replies=queued`, print `vote` and `ack` when the node queues a reply, and
    /// `heard` for both.
    Start(Start<'a>),
    /// `term term= [vote=]`: before the node saves a term or a vote. An empty vote is none.
    Term { term: u64, vote: Option<&'a str> },
    /// `ROLE term= [leader=] [alias=]`: when the role or the term changes. `ROLE` is `follower`, `pre-candidate`,
    /// `candidate`, `leader` or `learner`. If votes name a candidate by its address, give that as `alias`.
    Role { role: Role, term: u64, leader: Option<&'a str>, alias: Option<&'a str> },
    /// `append index= term= [hash=] [kind=] [voters=]`: before the node saves an entry. `hash` is any word that is
    /// equal for equal commands, and `kind` is `command`, `no-op` or `members`. Give the new `voters` if they count as
    /// soon as the entry is in the log.
    Append { index: u64, term: u64, kind: EntryKind, hash: Option<u64>, voters: Option<&'a str> },
    /// `truncate from=`: when the node removes the entries from that index on.
    Truncate { from: u64 },
    /// `snapshot index= term=`: when the node has taken a snapshot.
    Snapshot { index: u64, term: u64 },
    /// `install index= term= [saved=true]`: when the node takes a leader's snapshot. `saved` says that it is on the
    /// disk already.
    Install { index: u64, term: u64, is_saved: bool },
    /// `members voters= [outgoing=]`: after `start`, and when the node uses other voters. A joint configuration has
    /// `outgoing`.
    Members { voters: &'a str, outgoing: &'a str },
    /// `vote term= for=`: just before the reply that grants a vote leaves.
    Vote { term: u64, candidate: &'a str },
    /// `ack term= index=`: just before the reply that accepts entries or a snapshot leaves.
    Ack { term: u64, index: u64 },
    /// `heard from= term= [index=]`: when the node receives an acknowledgement, or without `index` a vote.
    Heard { from: &'a str, term: u64, index: Option<u64> },
    /// `commit index=`: when the commit index changes.
    Commit { index: u64 },
    /// `apply index= [hash=]`: when the node passes an entry to its state machine.
    Apply { index: u64, hash: Option<u64> },
    /// `override [call=] [caller=]`: before a rescue replaces the node's state. It needs no `start`, and a tapped
    /// server can print it too. The result quotes `call`, a function, and `caller`, a source line.
    ///
    /// A tap adds a `cause` if it gives up on the node, for example for its ID. That sets `is_for_id`, and
    /// [`TapLimit::in_fact`] reads the cause.
    Override { is_for_id: bool, call: Option<&'a str>, caller: Option<&'a str> },
    /// `race term= higher=`: never. The tap of hashicorp/raft reports that one goroutine saves `term`, although another
    /// one has begun to save a `higher` term that the first has not seen.
    Race { term: u64, higher: u64 },
    /// `race-ends term=`: never. That tap reports that the lower term is saved.
    RaceEnds { term: u64 },
}

const ROLES: [Role; 5] = [Role::Follower, Role::PreCandidate, Role::Candidate, Role::Leader, Role::Learner];

/// The kinds of facts, as their lines name them.
pub const KINDS: [&str; 18] = [
    "start",
    "term",
    "follower",
    "pre-candidate",
    "candidate",
    "leader",
    "learner",
    "append",
    "truncate",
    "snapshot",
    "install",
    "members",
    "vote",
    "ack",
    "heard",
    "commit",
    "apply",
    "override",
];

/// Returns the kind of the fact with this text: its third word.
#[must_use]
pub fn kind_of(text: &str) -> Option<&str> {
    text.split_ascii_whitespace().nth(2)
}

/// Parses the `key=value` fields of a fact. Each method removes the field that it reads, so unknown fields remain.
struct FieldParser<'a> {
    /// The key and the value of each field that no method has read.
    unread: Vec<(&'a str, &'a str)>,
}

impl<'a> FieldParser<'a> {
    /// Returns a value without its quotation marks. Loggers print an empty one as `""`.
    fn raw(&mut self, key: &str) -> Option<&'a str> {
        let index = self.unread.iter().position(|(unread_key, _)| *unread_key == key)?;
        let (_, value) = self.unread.swap_remove(index);
        Some(value.trim_matches('"'))
    }

    /// Returns a value without its quotation marks and square brackets.
    fn text(&mut self, key: &str) -> Option<&'a str> {
        let value = self.raw(key)?;
        Some(value.strip_prefix('[').and_then(|inner| inner.strip_suffix(']')).unwrap_or(value))
    }

    /// Returns a list of IDs without its brackets. Nested lists and maps are no IDs.
    fn list(&mut self, key: &str) -> Result<Option<&'a str>, String> {
        let Some(value) = self.raw(key) else { return Ok(None) };
        let list = without_brackets(value);
        if ids(list).all(is_plain_id) {
            Ok(Some(list))
        } else {
            Err(format!("`{key}` must be a list of IDs, such as 1,2,3"))
        }
    }

    fn required_text(&mut self, key: &str) -> Result<&'a str, String> {
        self.text(key).ok_or_else(|| format!("it needs `{key}=`"))
    }

    fn optional_number(&mut self, key: &str) -> Result<Option<u64>, String> {
        let Some(text) = self.text(key) else { return Ok(None) };
        match text.parse::<u64>() {
            Ok(number) if i64::try_from(number).is_ok() => Ok(Some(number)),
            _ => Err(format!("`{key}` must be a decimal number")),
        }
    }

    fn number(&mut self, key: &str) -> Result<u64, String> {
        self.optional_number(key)?.ok_or_else(|| format!("it needs `{key}=`"))
    }

    /// Returns the index of a value in `choices`. The first choice is the default for a missing field.
    fn choice(&mut self, key: &str, choices: &[&str]) -> Result<usize, String> {
        let Some(value) = self.text(key) else { return Ok(0) };
        choices.iter().position(|one| *one == value).ok_or_else(|| format!("`{key}` must be {}", choices.join(" or ")))
    }

    /// Reads `true` or `false`. A missing field is false.
    fn flag(&mut self, key: &str) -> Result<bool, String> {
        Ok(self.choice(key, &["false", "true"])? == 1)
    }

    fn hash(&mut self) -> Option<u64> {
        self.text("hash").map(|word| raftbox_abi::hash(word.as_bytes()))
    }

    fn parse_start(&mut self) -> Result<Start<'a>, String> {
        let tap = self.text("tap");
        Ok(Start {
            term: self.number("term")?,
            vote: self.text("vote"),
            last: (self.number("index")?, self.number("log-term")?),
            snapshot: self.optional_number("snapshot")?.unwrap_or(0),
            voters: self.list("voters")?,
            ends_with_committed_change: self.flag("committed-change")?,
            queues_replies: self.choice("replies", &["sent", "queued"])? == 1,
            is_tap: tap.is_some(),
            tap,
            levers: Levers::read(self.text("levers").unwrap_or_default()),
            library: (tap == Some("hashicorp")).then_some(Library::HashicorpRaft),
        })
    }

    fn parse_change(&mut self, kind: &str) -> Result<Change<'a>, String> {
        Ok(match kind {
            "start" => Change::Start(self.parse_start()?),
            "term" => Change::Term { term: self.number("term")?, vote: self.text("vote") },
            _ if let Some(role) = ROLES.into_iter().find(|role| role.word() == kind) => Change::Role {
                role,
                term: self.number("term")?,
                leader: self.text("leader"),
                alias: self.text("alias"),
            },
            "append" => Change::Append {
                index: self.number("index")?,
                term: self.number("term")?,
                kind: [EntryKind::Command, EntryKind::Noop, EntryKind::Config]
                    [self.choice("kind", &["command", "no-op", "members"])?],
                hash: self.hash(),
                voters: self.list("voters")?,
            },
            "truncate" => Change::Truncate { from: self.number("from")? },
            "snapshot" => Change::Snapshot { index: self.number("index")?, term: self.number("term")? },
            "install" => Change::Install {
                index: self.number("index")?,
                term: self.number("term")?,
                is_saved: self.flag("saved")?,
            },
            "members" => Change::Members {
                voters: self.list("voters")?.ok_or("it needs `voters=`")?,
                outgoing: self.list("outgoing")?.unwrap_or_default(),
            },
            "vote" => Change::Vote { term: self.number("term")?, candidate: self.required_text("for")? },
            "ack" => Change::Ack { term: self.number("term")?, index: self.number("index")? },
            "heard" => Change::Heard {
                from: self.required_text("from")?,
                term: self.number("term")?,
                index: self.optional_number("index")?,
            },
            "commit" => Change::Commit { index: self.number("index")? },
            "apply" => Change::Apply { index: self.number("index")?, hash: self.hash() },
            "override" => Change::Override {
                is_for_id: self.choice("cause", &tap_limit::CAUSES)? > 0,
                call: self.text("call"),
                caller: self.text("caller"),
            },
            "race" => Change::Race { term: self.number("term")?, higher: self.number("higher")? },
            "race-ends" => Change::RaceEnds { term: self.number("term")? },
            _ => return Err("its third word is no kind of fact".into()),
        })
    }
}

impl<'a> RaftFact<'a> {
    /// Reads the text after `@raft`.
    ///
    /// # Errors
    /// The mistake in it.
    pub fn read(text: &'a str) -> Result<Self, String> {
        let mut words = words(text);
        let group = words.next().unwrap_or_default();
        let node = words.next().unwrap_or_default();
        let kind = words.next().unwrap_or_default();

        let mut parser = FieldParser { unread: words.map(|word| word.split_once('=').unwrap_or((word, ""))).collect() };
        let change = parser.parse_change(kind)?;
        match parser.unread.first() {
            Some((key, _)) => Err(format!("`{kind}` has no field `{key}`, or has it twice")),
            None => Ok(Self { group, node, change }),
        }
    }

    /// Returns the machine and the fact in an event, if it has a readable one.
    #[inline]
    #[must_use]
    pub fn of(event: &Event<'a>) -> Option<(NodeId, Self)> {
        let (machine, text) = text(event)?;
        Some((machine, Self::read(text).ok()?))
    }

    /// Returns the name of its group, unless its tap does not know one.
    #[must_use]
    pub fn group_name(&self) -> Option<&'a str> {
        Some(self.group).filter(|group| !group.starts_with('?'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_named() {
        for (text, mistake) in [
            ("a 1", "third word"),
            ("1 commit index=7", "third word"),
            ("a 1 commit", "needs `index=`"),
            ("a 1 commit index=0x7", "decimal"),
            // A number must fit into an `i64`.
            ("a 1 commit index=18446744073709551615", "decimal"),
            ("a 1 commit index=7 term=2", "no field `term`"),
            ("a 1 append index=7 term=2 kind=noop", "command or no-op or members"),
        ] {
            assert!(RaftFact::read(text).unwrap_err().contains(mistake), "{text}");
        }
    }
}
