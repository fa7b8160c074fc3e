//! The built-in log rules for well-known Raft libraries.
//!
//! raftbox infers the role and the term of a real server from the lines that it prints. A *rule* is a pattern for such
//! a line, with its meaning. In a pattern, `*` stands for any text, and `{term}`, `{index}`, `{node}` and `{group}`
//! capture a word. A server can run several Raft groups, so this file also finds the group that a line is about.

use super::rule::{find, is_in_name};
use super::{CANDIDATE, FOLLOWER, LEADER, Meaning};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;

/// The form of a library's log.
struct Library {
    rules: &'static [(&'static str, Meaning)],
    /// The text that it prints once for each of its groups, when that starts.
    start: Option<&'static str>,
    /// Whether a line is from a logger whose groups raftbox can tell apart. Only such lines can violate Election
    /// Safety.
    is_own_logger: fn(&str) -> bool,
}

const LIBRARIES: &[Library] = &[ETCD, HASHICORP, NATS, OPENRAFT, TUBE];

/// The log of etcd and raft-rs.
const ETCD: Library = Library {
    rules: &[
        ("became leader at term {term}", LEADER),
        ("became follower at term {term}", FOLLOWER),
        ("became candidate at term {term}", CANDIDATE),
        ("became pre-candidate at term {term}", Meaning::Role(Role::PreCandidate)),
        ("elected leader {node} at term {term}", FOLLOWER),
        ("changed leader from * to {node} at term {term}", FOLLOWER),
        ("cast MsgVote for {node} * at term {term}", Meaning::Vote),
        ("newRaft *, commit: {index}", Meaning::Commit),
    ],
    start: Some("newRaft"),
    // raft-rs has no prefix. The default logger of etcd's library prints `raft` and then the date, and etcd itself
    // prints JSON.
    is_own_logger: |line| {
        line.starts_with("became") || line.starts_with("raft2") || line.contains(r#""logger":"raft""#)
    },
};

/// The log of hashicorp/raft. Its logger can have any name, or none.
const HASHICORP: Library = Library {
    rules: &[
        ("election won: term={term}", LEADER),
        ("entering leader state: ", LEADER),
        ("entering follower state: ", FOLLOWER),
        ("entering candidate state: * term={term}", CANDIDATE),
        ("@message=election won * term={term}", LEADER),
        ("@message=entering leader state", LEADER),
        ("@message=entering follower state", FOLLOWER),
        ("@message=entering candidate state * term={term}", CANDIDATE),
    ],
    start: Some("initial configuration"),
    is_own_logger: |line| line.contains("election won"),
};

/// The log of NATS.
const NATS: Library = Library {
    rules: &[
        ("Switching to leader", LEADER),
        ("Switching to follower", FOLLOWER),
        ("Switching to candidate", CANDIDATE),
        ("Switching to observer", Meaning::Role(Role::Learner)),
    ],
    start: None,
    is_own_logger: |_| false,
};

/// The log of openraft 0.9, and of 0.10.
const OPENRAFT: Library = Library {
    rules: &[
        ("vote is changing from * to T{term}-N{node}:committed", FOLLOWER),
        ("vote is changing from * to T{term}-N{node}:uncommitted", Meaning::Vote),
        ("become leader id=", LEADER),
        ("quit leader id=", FOLLOWER),
        ("vote is changing from * to <T{term}-N{node}:Q>", FOLLOWER),
        ("vote is changing from * to <T{term}-N{node}:->", Meaning::Vote),
        ("id=* becomes leader", LEADER),
        ("id=* steps down from leader", FOLLOWER),
    ],
    start: None,
    is_own_logger: |_| false,
};

/// The log of Tube.
const TUBE: Library = Library {
    rules: &[("becomeLeader of term {term}", LEADER), ("becomeFollower. new term = {term}", FOLLOWER)],
    start: None,
    is_own_logger: |_| false,
};

/// Each built-in rule has one of these words. Most lines have none.
const WORDS: [&str; 8] =
    ["term", "Switching", " state", "vote is", "leader id", "becomes leader", "from leader", "newRaft"];

/// Returns the rules that can match a line. The first one that matches counts.
pub(super) fn rules_for(line: &str) -> impl Iterator<Item = &'static (&'static str, Meaning)> + use<> {
    let libraries = if WORDS.iter().any(|word| line.contains(word)) { LIBRARIES } else { &[] };
    libraries.iter().flat_map(|library| library.rules)
}

pub(super) fn starts_a_group(line: &str) -> bool {
    LIBRARIES.iter().filter_map(|library| library.start).any(|start| line.contains(start))
}

pub(super) fn has_known_logger(line: &str) -> bool {
    LIBRARIES.iter().any(|library| (library.is_own_logger)(line))
}

/// Returns the name that a server has for itself in a line, as in etcd's `8e9e05 became leader`.
pub(super) fn own_name(line: &str) -> Option<&str> {
    line.split_once(" became ")?.0.rsplit(|letter| !is_in_name(letter)).next()
}

/// Returns the group in a line of a well-known server: that of NATS, or the name of the logger of hashicorp/raft.
///
/// For example, `shard1-raft: election won` gives `shard1`. The result is "" if the line names no group.
pub(super) fn group(line: &str, node: NodeId) -> &str {
    // NATS prints its group, and hashicorp/raft has the name of its logger in a field if it prints JSON.
    if let Some(values) = find("RAFT [* - {group}", line).or_else(|| find("@module={group}", line)) {
        return group_of_logger(values.group.unwrap_or_default(), node);
    }

    // In plain text, that name precedes the message.
    let split_line = [": election won", ": entering "].iter().find_map(|message| line.split_once(message));
    let logger = split_line.and_then(|(prefix, _)| prefix.rsplit(|letter| !is_in_name(letter)).next());
    group_of_logger(logger.unwrap_or_default(), node)
}

/// Returns the name of a logger without a final `raft`, or "" if it is named after its server, as in `node-2`.
fn group_of_logger(logger: &str, node: NodeId) -> &str {
    const SEPARATORS: [char; 3] = ['.', '-', '_'];
    const SERVER_PREFIXES: [&str; 9] = ["", "s", "n", "node", "server", "peer", "member", "raft", "10.0.0"];

    let name = logger.trim_end_matches("raft").trim_end_matches(SEPARATORS);
    let Some(before_number) = name.strip_suffix(&node.to_string()) else { return name };
    let prefix = before_number.trim_end_matches(SEPARATORS).to_ascii_lowercase();
    if SERVER_PREFIXES.contains(&prefix.as_str()) { "" } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_built_in_rule_has_a_word_that_lets_its_lines_through() {
        for (rule, _) in LIBRARIES.iter().flat_map(|library| library.rules) {
            assert!(WORDS.iter().any(|word| rule.contains(word)), "{rule}");
        }
    }
}
