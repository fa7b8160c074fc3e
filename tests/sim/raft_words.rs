//! Parses the arguments, and formats the entries and messages, in the golden files of the Raft core. See `raft.rs`.

use raftbox_node::raft::{Body, Change, Chunk, Entry, Index, Message, Payload, Term, Verdict};
use std::error::Error;

/// Parses a membership change: `v4` makes node 4 a voter, `l4` makes it a learner, and `r4` removes it.
pub(crate) fn change(text: &str) -> Result<Change, Box<dyn Error>> {
    let (kind, id) = text.split_at_checked(1).ok_or("no change")?;
    let id = id.parse()?;
    match kind {
        "v" => Ok(Change::Voter(id)),
        "l" => Ok(Change::Learner(id)),
        "r" => Ok(Change::Remove(id)),
        _ => Err(format!("no change {kind}").into()),
    }
}

/// Parses a list such as `1/1/4`.
pub(crate) fn numbers(list: &str) -> Result<Vec<Term>, Box<dyn Error>> {
    let numbers = list.split('/').filter(|n| !n.is_empty()).map(str::parse);
    Ok(numbers.collect::<Result<_, _>>()?)
}

/// Formats an entry as `index@term payload`.
pub(crate) fn show_entry(index: Index, entry: &Entry) -> String {
    let term = entry.term;
    match &entry.payload {
        Payload::Noop => format!("{index}@{term} no-op"),
        Payload::Command { bytes, .. } if bytes.len() > 16 => {
            format!("{index}@{term} {} bytes", bytes.len())
        }
        Payload::Command { bytes, .. } => format!("{index}@{term} {}", String::from_utf8_lossy(bytes)),
        Payload::Config(config) => format!("{index}@{term} config {config}"),
    }
}

/// Formats a message on one line.
pub(crate) fn show_message(message: &Message) -> String {
    let term = message.term;
    let answer = |granted| if granted { "yes" } else { "no" };
    match &message.body {
        Body::PreVote { last } => format!("PreVote for term {term}, log ends {last}"),
        Body::PreVoteReply { answers, granted } => {
            format!("PreVoteReply term {term}: {} for term {answers}", answer(*granted))
        }
        Body::RequestVote { last, transfer } => {
            format!("RequestVote term {term}, log ends {last}{}", if *transfer { ", for its leader" } else { "" })
        }
        Body::TimeoutNow => format!("TimeoutNow term {term}"),
        Body::RequestVoteReply { granted } => {
            format!("RequestVoteReply term {term}: {}", answer(*granted))
        }
        Body::AppendEntries { prev, entries, commit, .. } => {
            let indexed = (prev.index + 1..).zip(entries);
            let shown: Vec<_> = indexed.map(|(index, entry)| show_entry(index, entry)).collect();
            format!("Append term {term} after {prev} [{}] commit {commit}", shown.join(", "))
        }
        Body::InstallSnapshot(chunk) => {
            let Chunk { snapshot, image, offset, data, .. } = &**chunk;
            let (end, data) = (chunk.end(), String::from_utf8_lossy(data));
            let last = snapshot.last;
            format!("Snapshot term {term} up to {last}, bytes {offset} to {end} of {}: {data}", image.bytes)
        }
        Body::SnapshotReply { last, received, .. } => {
            format!("SnapshotReply term {term}: {received} bytes of that up to {last}")
        }
        Body::ReadIndex { context } => format!("ReadIndex term {term}: {context}"),
        Body::ReadIndexReply { context, index } => format!("ReadIndexReply term {term}: {context} at {index}"),
        Body::AppendReply { verdict, .. } => {
            let verdict = match verdict {
                Verdict::Matched { index } => format!("matched {index}"),
                Verdict::Short { prev, last } => format!("nothing at {prev}, log ends at {last}"),
                Verdict::Conflict { prev, term, first } => {
                    format!("at {prev} term {term}, which begins at {first}")
                }
                Verdict::StaleTerm => "stale term".to_string(),
            };
            format!("AppendReply term {term}: {verdict}")
        }
    }
}
