//! Recognises the fields in the RPCs of a student's Raft (a *lab*), and in its messages on `applyCh`.
//!
//! Each student names the fields differently: `PrevLogIndex`, `prev_idx`, `PreIndex`. So a few words in a name decide
//! its [`Meaning`], and the user can name a field in `raftbox.toml`.
//!
//! The lab sends each Go type once, which becomes a [`LabShape`]. It has a word for each field: a letter for the kind,
//! and the name. After that, the lab sends only numbers, which become a [`LabMessage`]:
//!
//! ```text
//! type      iTerm  iPrevIdx  [Log  iTerm aCommand ]
//! meaning   Term   PrevLogIndex, Entries with EntryTerm and EntryCommand
//! values    3      7         1     3     (hash)       term 3, after index 7, one entry of term 3
//! ```

use crate::record::RecordReader;
use std::collections::BTreeMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The meaning of a field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Meaning {
    Term,
    LastLogIndex,
    LastLogTerm,
    VoteGranted,
    PrevLogIndex,
    PrevLogTerm,
    Entries,
    EntryTerm,
    EntryCommand,
    LeaderCommit,
    Success,
    PreVote,
    CommandValid,
    CommandIndex,
    Command,
    SnapshotIndex,
    SnapshotTerm,
}

/// The letters for the kinds of fields, as `raftboxFields` in `record.go` writes them.
const INTEGER: char = 'i';
const BOOL: char = 'b';
const BYTES: char = 'y';
const INTERFACE: char = 'a';
const LIST: char = '[';

/// The multiplier of the FNV hash, with which the lab turns a string into a number.
const FNV_PRIME: i64 = 0x100_0000_01b3;

/// How to find the field with a meaning.
struct FieldPattern {
    meaning: Meaning,
    /// Its key in `raftbox.toml`, where the user can name the field.
    key: &'static str,
    kind: char,
    /// The usual names, the best first. "last index" fits a name with both words, "=ok" only that whole name, and ""
    /// any name.
    names: NameList,
    /// A name with one of these words does not fit.
    never: NameList,
}

type NameList = &'static [&'static str];

const fn pattern(meaning: Meaning, key: &'static str, kind: char, names: NameList, never: NameList) -> FieldPattern {
    FieldPattern { meaning, key, kind, names, never }
}

const OTHER_TERMS: NameList =
    &["prev", "pre_", "last", "log", "conflict", "xterm", "snapshot", "include", "entry", "first", "hint", "req"];
const OTHER_LASTS: NameList = &["include", "appl", "commit", "snapshot"];
/// The patterns, in the order of [`Meaning`]. Each has the meaning, the key, the kind of field, the usual names, and
/// the words that exclude a name.
const PATTERNS: [FieldPattern; 17] = [
    pattern(
        Meaning::Term,
        "term",
        INTEGER,
        &["=term", "current term", "leader term", "candidate term", "term"],
        OTHER_TERMS,
    ),
    pattern(Meaning::LastLogIndex, "last_log_index", INTEGER, &["last index", "last idx"], OTHER_LASTS),
    pattern(Meaning::LastLogTerm, "last_log_term", INTEGER, &["last term"], OTHER_LASTS),
    pattern(
        Meaning::VoteGranted,
        "vote_granted",
        BOOL,
        &["grant", "vote", "agree", "accept", "success", "=ok"],
        &["pre", "not", "already"],
    ),
    pattern(Meaning::PrevLogIndex, "prev_log_index", INTEGER, &["pre index", "pre idx"], &["snapshot"]),
    pattern(Meaning::PrevLogTerm, "prev_log_term", INTEGER, &["pre term"], &["snapshot"]),
    pattern(Meaning::Entries, "entries", LIST, &["entr", "log", ""], &[]),
    pattern(Meaning::EntryTerm, "entry_term", INTEGER, &["=term", "term"], &["prev", "snapshot"]),
    pattern(Meaning::EntryCommand, "entry_command", INTERFACE, &["command", "cmd", ""], &[]),
    pattern(Meaning::LeaderCommit, "leader_commit", INTEGER, &["leader commit", "commit"], &["term"]),
    pattern(Meaning::Success, "success", BOOL, &["succe", "=succ", "=ok", "=isok", "accept"], &["not", "unsucc"]),
    pattern(Meaning::PreVote, "pre_vote", BOOL, &["pre vote"], &[]),
    pattern(Meaning::CommandValid, "command_valid", BOOL, &["command valid"], &[]),
    pattern(Meaning::CommandIndex, "command_index", INTEGER, &["command index", "=index"], &[]),
    pattern(Meaning::Command, "command", INTERFACE, &["command"], &[]),
    pattern(
        Meaning::SnapshotIndex,
        "snapshot_index",
        INTEGER,
        &["snapshot index", "snapshot idx", "include index", "include idx"],
        &[],
    ),
    pattern(Meaning::SnapshotTerm, "snapshot_term", INTEGER, &["snapshot term", "include term"], &[]),
];

impl Meaning {
    /// Returns its key in the file of names.
    pub(crate) fn key(self) -> &'static str {
        PATTERNS[self as usize].key
    }
}

/// The names that a user has given to fields.
#[derive(Clone, Debug, Default)]
pub struct Names(BTreeMap<Meaning, Vec<GivenName>>);

/// A name such as `Accepted`, or such as `Status == 2` for a flag that is true if its field has that value.
#[derive(Clone, Debug)]
struct GivenName {
    name: String,
    true_value: Option<i64>,
}

impl GivenName {
    fn parse(text: &str) -> Self {
        let Some((name, value)) = text.split_once("==") else {
            return Self { name: text.trim().to_owned(), true_value: None };
        };
        // The lab sends a string as a hash. This must match `raftboxValue` in its Go code.
        let hash = |text: &str| text.bytes().fold(0, |sum: i64, byte| (sum ^ i64::from(byte)).wrapping_mul(FNV_PRIME));
        let value = match value.trim() {
            "false" => 0,
            "true" => 1,
            text => text.parse().unwrap_or_else(|_| hash(text.trim_matches(['"', '\'']))),
        };
        Self { name: name.trim().to_owned(), true_value: Some(value) }
    }
}

impl Names {
    /// The file with these names, in the folder of the tests.
    pub const FILE: &str = "raftbox.toml";

    /// Adds the name for a key. Commas separate several names, for several messages.
    ///
    /// # Errors
    /// If there is no such key.
    pub fn add(&mut self, key: &str, names: &str) -> Result<(), String> {
        let Some(pattern) = PATTERNS.iter().find(|pattern| pattern.key == key) else {
            let keys = PATTERNS.map(|pattern| pattern.key).join(", ");
            return Err(format!("unknown key {key:?}; expected one of {keys}"));
        };
        self.0.insert(pattern.meaning, names.split(',').map(GivenName::parse).collect());
        Ok(())
    }
}

/// A field of a Go struct. One of an inner struct has a name such as `Header.Term`.
#[derive(Clone, Debug)]
struct GoField {
    kind: char,
    name: String,
    /// Its name in small letters, without underscores.
    normalized: String,
    /// For a list, the fields of an element.
    elements: Vec<GoField>,
}

impl GoField {
    /// Reads words such as `iTerm [Entries iTerm aCommand ]`, up to their end or to the end of a list.
    fn read_all<'a>(words: &mut impl Iterator<Item = &'a str>) -> Vec<Self> {
        let mut fields = Vec::new();
        while let Some(word) = words.next()
            && word != "]"
            && let Some((letter, name)) = word.split_at_checked(1)
        {
            let kind = letter.chars().next().unwrap_or('?');
            let elements = if kind == LIST { Self::read_all(words) } else { Vec::new() };
            fields.push(Self {
                kind,
                name: name.to_owned(),
                normalized: name.to_lowercase().replace('_', ""),
                elements,
            });
        }
        fields
    }

    fn fits(&self, pattern: &FieldPattern, name: &str) -> bool {
        let has = |word: &str| match word.strip_prefix('=') {
            Some(whole) => self.normalized.rsplit('.').next() == Some(whole),
            None => self.normalized.contains(word),
        };
        self.kind == pattern.kind
            && name.split(' ').all(has)
            && !pattern.never.iter().any(|word| self.normalized.contains(word))
    }

    fn may_be_index(&self) -> bool {
        self.kind == INTEGER && ["index", "idx", "len", "match"].iter().any(|word| self.normalized.contains(word))
    }
}

/// The field that has a meaning.
#[derive(Clone, Copy, Debug)]
struct FoundField {
    position: usize,
    true_value: Option<i64>,
}

/// Finds the field of a pattern. A name that the user has given comes before the usual ones.
fn find_field(fields: &[GoField], pattern: &FieldPattern, names: &Names) -> Option<FoundField> {
    for given in names.0.get(&pattern.meaning).into_iter().flatten() {
        if let Some(position) = fields.iter().position(|field| field.name == given.name) {
            return Some(FoundField { position, true_value: given.true_value });
        }
    }
    let position = pattern.names.iter().find_map(|name| fields.iter().position(|field| field.fits(pattern, name)))?;
    Some(FoundField { position, true_value: None })
}

/// The type of a message.
#[derive(Clone, Debug)]
pub(crate) struct LabShape {
    pub(crate) name: String,
    fields: Vec<GoField>,
    /// By meaning. `EntryTerm` and `EntryCommand` have their positions in an element of `Entries`.
    found: [Option<FoundField>; PATTERNS.len()],
    /// A hash of the names of its fields.
    hash: u64,
}

/// An entry in a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SentEntry {
    pub(crate) term: i64,
    /// The hash of its command, if that field is known.
    pub(crate) hash: Option<u64>,
}

/// The content of a message. A value that is no number or flag arrives as a hash.
#[derive(Clone, Debug, Default)]
pub(crate) struct LabMessage {
    /// By meaning.
    values: [Option<i64>; PATTERNS.len()],
    pub(crate) entries: Vec<SentEntry>,
    /// A hash of all fields, without the entries themselves.
    pub(crate) content_hash: u64,
    /// Whether it has bytes, such as a snapshot.
    pub(crate) has_bytes: bool,
    /// The lowest positive number in a field that may be an index.
    pub(crate) lowest_index: Option<i64>,
}

impl LabMessage {
    pub(crate) fn get(&self, meaning: Meaning) -> Option<i64> {
        self.values[meaning as usize]
    }

    /// Returns the value of a field, or 0 if it is absent or negative.
    pub(crate) fn unsigned(&self, meaning: Meaning) -> u64 {
        self.get(meaning).and_then(|index| index.try_into().ok()).unwrap_or(0)
    }
}

impl LabShape {
    /// Reads the words of `raftboxFields`: for each field a letter for its kind, and its name.
    pub(crate) fn new(name: &str, words: &str, names: &Names) -> Self {
        let fields = GoField::read_all(&mut words.split_whitespace());
        let mut found = PATTERNS.map(|pattern| find_field(&fields, &pattern, names));
        let entry_fields =
            found[Meaning::Entries as usize].map_or(&[][..], |entries| &fields[entries.position].elements);
        for meaning in [Meaning::EntryTerm, Meaning::EntryCommand] {
            found[meaning as usize] = find_field(entry_fields, &PATTERNS[meaning as usize], names);
        }
        Self { name: name.to_owned(), fields, found, hash: xxh3_64_with_seed(words.as_bytes(), 0) }
    }

    pub(crate) fn has(&self, meaning: Meaning) -> bool {
        self.found[meaning as usize].is_some()
    }

    fn is_at(&self, meaning: Meaning, position: usize) -> bool {
        self.found[meaning as usize].is_some_and(|found| found.position == position)
    }

    /// Reads the values of a message: a number for each field. That of a list is its length, and its elements follow.
    pub(crate) fn read(&self, record: &mut RecordReader<'_>) -> Option<LabMessage> {
        let mut message = LabMessage { content_hash: self.hash, ..LabMessage::default() };
        for (position, field) in self.fields.iter().enumerate() {
            let value = record.signed()?;
            message.content_hash = xxh3_64_with_seed(&value.to_le_bytes(), message.content_hash);
            message.has_bytes |= field.kind == BYTES && value > 0;
            if value > 0 && field.may_be_index() {
                message.lowest_index = Some(message.lowest_index.map_or(value, |lowest| lowest.min(value)));
            }

            for (found, slot) in self.found.iter().zip(&mut message.values) {
                if let Some(found) = found
                    && found.position == position
                {
                    *slot = Some(found.true_value.map_or(value, |true_value| (value == true_value).into()));
                }
            }

            if field.kind == LIST {
                let elements = (0..value).map(|_| self.read_entry(field, record)).collect::<Option<_>>()?;
                if self.is_at(Meaning::Entries, position) {
                    message.entries = elements;
                }
            }
        }
        Some(message)
    }

    /// Reads one element of a list, as if it were an entry.
    fn read_entry(&self, list: &GoField, record: &mut RecordReader<'_>) -> Option<SentEntry> {
        let mut entry = SentEntry { term: 0, hash: None };
        for position in 0..list.elements.len() {
            let value = record.signed()?;
            if self.is_at(Meaning::EntryTerm, position) {
                entry.term = value;
            }
            if self.is_at(Meaning::EntryCommand, position) {
                entry.hash = Some(value.cast_unsigned());
            }
        }
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(words: &str, meaning: Meaning, names: &Names) -> Option<String> {
        let shape = LabShape::new("", words, names);
        shape.found[meaning as usize].map(|found| shape.fields[found.position].name.clone())
    }

    #[test]
    fn usual_names_are_recognised_and_similar_ones_are_not() {
        let cases = [
            ("iPrevLogTerm iLeaderTerm", Meaning::Term, Some("LeaderTerm")),
            ("iXTerm iConflictTerm iLastLogTerm", Meaning::Term, None),
            ("iHeader.Term iPrev.Term iPrev.Index", Meaning::PrevLogTerm, Some("Prev.Term")),
            ("iLastIncludedIndex iCandidate_Last_Log_Idx", Meaning::LastLogIndex, Some("Candidate_Last_Log_Idx")),
            ("iVotedFor bIsVoteGranted", Meaning::VoteGranted, Some("IsVoteGranted")),
            ("iErr bNotSuccess", Meaning::Success, None),
            ("[Items iTerm aOp ] iCommittedIndex", Meaning::LeaderCommit, Some("CommittedIndex")),
        ];
        for (words, meaning, expected) in cases {
            assert_eq!(named(words, meaning, &Names::default()).as_deref(), expected, "{words}");
        }
        assert!(PATTERNS.iter().enumerate().all(|(place, pattern)| pattern.meaning as usize == place));
    }

    #[test]
    fn a_given_name_can_have_a_value() {
        let mut names = Names::default();
        names.add("success", "Other, Err == 2").unwrap();
        let shape = LabShape::new("", "bSuccess iErr [Log iTerm aCommand ]", &names);
        // The numbers are `Success`, `Err`, the length of `Log`, and then the term and the hash of each entry.
        let read = |numbers: &[i64]| {
            shape.read(&mut RecordReader(&Vec::from_iter(numbers.iter().flat_map(|number| number.to_le_bytes()))))
        };
        assert_eq!([1, 2].map(|error| read(&[1, error, 0]).unwrap().get(Meaning::Success)), [Some(0), Some(1)]);
        assert_eq!(
            read(&[0, 0, 2, 5, 70, 6, 71]).unwrap().entries,
            [(5, 70), (6, 71)].map(|(term, hash)| SentEntry { term, hash: Some(hash) })
        );
        assert!(read(&[0, 0, i64::MAX, 5]).is_none());
        assert!(names.add("sucess", "A").unwrap_err().contains("expected one of term, "));
    }
}
