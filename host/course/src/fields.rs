//! Recognises the fields of RPCs and of the messages on `applyCh`. Their names vary, so a few words in a name decide.

use crate::record::Record;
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

/// How to find a field: its key, the letters of its possible kinds, and the words of which its name has all of one group but none of the
/// last list.
type Pattern = (Meaning, &'static str, &'static str, &'static [&'static str], &'static [&'static str]);

const OTHER_TERMS: &[&str] =
    &["prev", "pre_", "last", "log", "conflict", "xterm", "snapshot", "include", "entry", "first", "hint", "req"];
const PATTERNS: [Pattern; 17] = [
    (Meaning::Term, "term", "i", &["=term", "current term", "leader term", "candidate term", "term"], OTHER_TERMS),
    (
        Meaning::LastLogIndex,
        "last_log_index",
        "i",
        &["last index", "last idx"],
        &["include", "appl", "commit", "snapshot"],
    ),
    (Meaning::LastLogTerm, "last_log_term", "i", &["last term"], &["include", "appl", "commit", "snapshot"]),
    (
        Meaning::VoteGranted,
        "vote_granted",
        "b",
        &["grant", "vote", "agree", "accept", "success", "=ok"],
        &["pre", "not", "already"],
    ),
    (Meaning::PrevLogIndex, "prev_log_index", "i", &["pre index", "pre idx"], &["snapshot"]),
    (Meaning::PrevLogTerm, "prev_log_term", "i", &["pre term"], &["snapshot"]),
    (Meaning::Entries, "entries", "[", &["entr", "log", ""], &[]),
    (Meaning::EntryTerm, "entry_term", "i", &["=term", "term"], &["prev", "snapshot"]),
    (Meaning::EntryCommand, "entry_command", "a", &["command", "cmd", ""], &[]),
    (Meaning::LeaderCommit, "leader_commit", "i", &["leader commit", "commit"], &["term"]),
    (Meaning::Success, "success", "b", &["succe", "=succ", "=ok", "=isok", "accept"], &["not", "unsucc"]),
    (Meaning::PreVote, "pre_vote", "b", &["pre vote"], &[]),
    (Meaning::CommandValid, "command_valid", "b", &["command valid"], &[]),
    (Meaning::CommandIndex, "command_index", "i", &["command index", "=index"], &[]),
    (Meaning::Command, "command", "a", &["command"], &[]),
    (
        Meaning::SnapshotIndex,
        "snapshot_index",
        "i",
        &["snapshot index", "snapshot idx", "include index", "include idx"],
        &[],
    ),
    (Meaning::SnapshotTerm, "snapshot_term", "i", &["snapshot term", "include term"], &[]),
];

impl Meaning {
    /// Returns its key in the file of names.
    pub(crate) fn key(self) -> &'static str {
        PATTERNS[self as usize].1
    }
}

/// The names that a user has given to fields. A flag can be a field with a value, such as `Status == 2`.
#[derive(Clone, Debug, Default)]
pub struct Names(BTreeMap<Meaning, Vec<(String, Option<i64>)>>);

impl Names {
    /// The file with these names, in the folder of the tests.
    pub const FILE: &str = "raftbox.toml";

    /// Adds the name for a key. Commas separate several names, for several messages.
    ///
    /// # Errors
    /// If there is no such key.
    pub fn add(&mut self, key: &str, names: &str) -> Result<(), String> {
        let keys = || PATTERNS.map(|pattern| pattern.1).join(", ");
        let pattern = PATTERNS.iter().find(|pattern| pattern.1 == key);
        let (meaning, ..) = pattern.ok_or_else(|| format!("unknown key {key:?}; expected one of {}", keys()))?;
        // `raftboxValue` hashes a string in this way.
        let hash =
            |text: &str| text.bytes().fold(0, |sum: i64, byte| (sum ^ i64::from(byte)).wrapping_mul(0x100_0000_01b3));
        let value = |text: &str| match text.trim() {
            "false" => 0,
            "true" => 1,
            text => text.parse().unwrap_or_else(|_| hash(text.trim_matches(['"', '\'']))),
        };
        let name = |text: &str| match text.split_once("==") {
            Some((name, wanted)) => (name.trim().to_owned(), Some(value(wanted))),
            None => (text.trim().to_owned(), None),
        };
        self.0.insert(*meaning, names.split(',').map(name).collect());
        Ok(())
    }
}

#[derive(Clone, Debug)]
struct Field {
    kind: char,
    name: String,
    /// Its name in small letters.
    plain: String,
    elements: Vec<Field>,
}

/// The place of a field, and the value that makes it true.
type Found = Option<(usize, Option<i64>)>;

/// The type of a message.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    pub(crate) name: String,
    fields: Vec<Field>,
    found: [Found; PATTERNS.len()],
    /// A hash of the names of its fields.
    print: u64,
}

fn fields<'a>(words: &mut impl Iterator<Item = &'a str>) -> Vec<Field> {
    let mut all = Vec::new();
    while let Some((kind, name)) = words.next().filter(|word| *word != "]").and_then(|word| word.split_at_checked(1)) {
        let elements = if kind == "[" { fields(words) } else { Vec::new() };
        let (kind, plain) = (kind.chars().next().unwrap_or('?'), name.to_lowercase().replace('_', ""));
        all.push(Field { kind, name: name.to_owned(), plain, elements });
    }
    all
}

fn find(fields: &[Field], (meaning, _, kinds, groups, never): &Pattern, names: &Names) -> Found {
    let named =
        |(name, value): &(String, Option<i64>)| Some((fields.iter().position(|field| field.name == *name)?, *value));
    let fits = |field: &Field, group: &str| {
        let last = field.plain.rsplit('.').next().unwrap_or_default();
        let has = |word: &str| word.strip_prefix('=').map_or(field.plain.contains(word), |whole| last == whole);
        kinds.contains(field.kind) && group.split(' ').all(has) && !never.iter().any(|word| field.plain.contains(word))
    };
    let guessed = || groups.iter().find_map(|group| fields.iter().position(|field| fits(field, group)));
    names.0.get(meaning).into_iter().flatten().find_map(named).or_else(|| Some((guessed()?, None)))
}

/// The content of a message.
#[derive(Clone, Debug, Default)]
pub(crate) struct Message {
    values: [Option<i64>; PATTERNS.len()],
    /// The term and the hash of the command of each entry.
    pub(crate) entries: Vec<(i64, Option<u64>)>,
    /// A hash of all fields, without the entries themselves.
    pub(crate) print: u64,
    /// Whether it has bytes, such as a snapshot.
    pub(crate) has_bytes: bool,
    /// The lowest positive number in a field that may be an index.
    pub(crate) hint: Option<i64>,
}

impl Message {
    pub(crate) fn get(&self, meaning: Meaning) -> Option<i64> {
        self.values[meaning as usize]
    }

    /// Returns the value of a field, or 0 if it is absent or negative.
    pub(crate) fn index(&self, meaning: Meaning) -> u64 {
        self.get(meaning).and_then(|index| index.try_into().ok()).unwrap_or(0)
    }
}

impl Shape {
    /// Reads the words of `raftboxFields`.
    pub(crate) fn new(name: &str, words: &str, names: &Names) -> Self {
        let fields = fields(&mut words.split_whitespace());
        let mut found = PATTERNS.map(|pattern| find(&fields, &pattern, names));
        let entries = found[Meaning::Entries as usize].map_or(&[][..], |(place, _)| &fields[place].elements);
        for meaning in [Meaning::EntryTerm, Meaning::EntryCommand] {
            found[meaning as usize] = find(entries, &PATTERNS[meaning as usize], names);
        }
        Self { name: name.to_owned(), fields, found, print: xxh3_64_with_seed(words.as_bytes(), 0) }
    }

    pub(crate) fn has(&self, meaning: Meaning) -> bool {
        self.found[meaning as usize].is_some()
    }

    /// Reads the values of a message.
    pub(crate) fn read(&self, record: &mut Record<'_>) -> Option<Message> {
        let (mut message, place_of) = (Message { print: self.print, ..Message::default() }, |meaning: Meaning| {
            self.found[meaning as usize].map(|found| found.0)
        });
        for (place, field) in self.fields.iter().enumerate() {
            let value = record.signed()?;
            message.print = xxh3_64_with_seed(&value.to_le_bytes(), message.print);
            message.has_bytes |= field.kind == 'y' && value > 0;
            if field.kind == 'i'
                && value > 0
                && ["index", "idx", "len", "match"].iter().any(|word| field.plain.contains(word))
            {
                message.hint = Some(message.hint.map_or(value, |hint| hint.min(value)));
            }
            for (found, own) in self.found.iter().zip(&mut message.values) {
                *own = found
                    .filter(|found| found.0 == place)
                    .map(|found| found.1.map_or(value, |wanted| (value == wanted).into()))
                    .or(*own);
            }
            for _ in 0..if field.kind == '[' { value } else { 0 } {
                let mut entry = (0, None);
                for inner in (0..field.elements.len()).map(Some) {
                    let value = record.signed()?;
                    entry.0 = if inner == place_of(Meaning::EntryTerm) { value } else { entry.0 };
                    entry.1 =
                        if inner == place_of(Meaning::EntryCommand) { Some(value.cast_unsigned()) } else { entry.1 };
                }
                message.entries.extend((Some(place) == place_of(Meaning::Entries)).then_some(entry));
            }
        }
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn named(words: &str, meaning: Meaning, names: &Names) -> Option<String> {
        let shape = Shape::new("", words, names);
        shape.found[meaning as usize].map(|(place, _)| shape.fields[place].name.clone())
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
        assert!(PATTERNS.iter().enumerate().all(|(place, pattern)| pattern.0 as usize == place));
    }

    #[test]
    fn a_given_name_can_have_a_value() {
        let mut names = Names::default();
        names.add("success", "Other, Err == 2").unwrap();
        let shape = Shape::new("", "bSuccess iErr [Log iTerm aCommand ]", &names);
        let read = |numbers: &[i64]| {
            shape.read(&mut Record(&Vec::from_iter(numbers.iter().flat_map(|number| number.to_le_bytes()))))
        };
        assert_eq!([1, 2].map(|error| read(&[1, error, 0]).unwrap().get(Meaning::Success)), [Some(0), Some(1)]);
        assert_eq!(read(&[0, 0, 2, 5, 70, 6, 71]).unwrap().entries, [(5, Some(70)), (6, Some(71))]);
        assert!(read(&[0, 0, i64::MAX, 5]).is_none());
        assert!(names.add("sucess", "A").unwrap_err().contains("expected one of term, "));
    }
}
