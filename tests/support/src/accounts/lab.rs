//! Checks an account, the explanation that raftbox prints for a failure, of a student's Raft in a course's lab.
//!
//! The Raft under test prints each of its actions, through `tests/programs/course/raft/trace.go`. Each timed sentence
//! of the account must describe one of those actions. For example, the first line here confirms the second:
//!
//! ```text
//! trace [1250, 2, "asks", {"Term": 3, "LastLogIndex": 0}]
//!    1.250 s    S2 asks for votes in term 3, empty log
//! ```
//!
//! The Raft cannot see the network, so sentences about partitions are not checked.

use super::patterns::{check_place, fits, millis};
use serde_json::Value;
use std::path::Path;

/// The columns of an account's row: a label or a time ends at the first, and the sentence starts at the second.
const LABEL_END: usize = 10;
const SENTENCE_START: usize = 14;

/// An action that the Raft has printed.
struct TracedAction {
    millis: u64,
    /// The server, from 1.
    id: u64,
    /// The name of an RPC that the server handled, or a verb such as `applies`.
    name: String,
    /// The request and the reply of an RPC, or the argument of a verb.
    messages: Vec<Value>,
}

/// Describes the entry in the fields `{prefix}Index` and `{prefix}Term` of a message.
fn entry(message: &Value, prefix: &str) -> String {
    format!("entry {} of term {}", message[format!("{prefix}Index")], message[format!("{prefix}Term")])
}

/// Describes the end of the candidate's log in a vote request.
fn log_end(request: &Value) -> String {
    if request["LastLogIndex"] == 0 { "empty log".into() } else { format!("last: {}", entry(request, "LastLog")) }
}

impl TracedAction {
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<Value> = serde_json::from_str(line.strip_prefix("trace ")?).ok()?;
        Some(Self {
            millis: fields[0].as_u64()?,
            id: fields[1].as_u64()?,
            name: fields[2].as_str()?.into(),
            messages: fields[3..].to_vec(),
        })
    }

    fn is_rpc_handler(&self) -> bool {
        self.messages.len() == 2
    }

    fn request(&self) -> &Value {
        self.messages.first().unwrap_or(&Value::Null)
    }

    fn reply(&self) -> &Value {
        self.messages.get(1).unwrap_or(&Value::Null)
    }

    /// Returns the start of a sentence about an RPC, such as `S1 → S2 RequestVote in term 3`.
    fn rpc_heading(&self) -> String {
        let request = self.request();
        let sender = request["LeaderId"].as_u64().or(request["CandidateId"].as_u64()).unwrap_or(0) + 1;
        format!("S{sender} → S{} {} in term {}", self.id, self.name, request["Term"])
    }

    /// Returns the verb, followed by the reply's term if that is newer than the request's.
    fn describe_reply(&self, verb: &str) -> String {
        let term = &self.reply()["Term"];
        if term.as_u64() > self.request()["Term"].as_u64() { format!("{verb} with term {term}") } else { verb.into() }
    }

    fn append_entries_patterns(&self) -> Vec<String> {
        let id = self.id;
        let request = self.request();
        let previous = entry(request, "PrevLog");
        let previous_index = request["PrevLogIndex"].as_u64().unwrap_or(0);
        let after = if previous_index == 0 { "from the start".into() } else { format!("after {previous}") };
        let sent = match request["Entries"].as_array().map(Vec::as_slice) {
            Some(entries @ [.., last]) => {
                format!("up to entry {} of term {}", previous_index + entries.len() as u64, last["Term"])
            }
            _ => "nothing".into(),
        };

        let is_accepted = self.reply()["Success"] == true;
        let answer = self.describe_reply(if is_accepted { "accepted" } else { "rejected" });
        let verb = if is_accepted { "accepts" } else { "rejects" };
        let mut patterns = vec![
            format!("{}, {sent} {after}, commit {}: {answer}", self.rpc_heading(), request["LeaderCommit"]),
            format!("S{id} {verb} a request that follows {previous}, *"),
        ];
        if is_accepted {
            patterns.push(format!("S{id} had entry *, which does not conflict, but its saved state shrinks *"));
        }
        patterns
    }

    /// Returns the patterns of all sentences that this action confirms. `*` matches any text.
    fn patterns(&self) -> Vec<String> {
        let id = self.id;
        let request = self.request();
        match self.name.as_str() {
            "RequestVote" => {
                let verb = if self.reply()["VoteGranted"] == true { "granted" } else { "denied" };
                vec![format!("{}, {}: {}", self.rpc_heading(), log_end(request), self.describe_reply(verb))]
            }
            "InstallSnapshot" => {
                let heading = format!("{}, up to {}", self.rpc_heading(), entry(request, "LastIncluded"));
                vec![
                    format!("{heading}: {}", self.describe_reply("answered")),
                    format!("{heading}: the handler panics"),
                ]
            }
            "AppendEntries" => self.append_entries_patterns(),
            "asks" => vec![format!("S{id} asks for votes in term {}, {}", request["Term"], log_end(request))],
            "accepts a command" => vec![format!("S{id} acts as the leader of term {request}")],
            "leads" => vec![
                format!("S{id} acts as the leader of term {}", request["Term"]),
                format!("S{id} sends the commit index {}", request["LeaderCommit"]),
                format!("S{id} sends {} as the previous entry, *", entry(request, "PrevLog")),
            ],
            "sends a snapshot" => vec![format!("S{id} sends a snapshot up to {}, *", entry(request, "LastIncluded"))],
            "applies" if request["SnapshotValid"] == true => {
                vec![format!("S{id} delivers a snapshot up to index {}*", request["SnapshotIndex"])]
            }
            "applies" => vec![format!("S{id} applies index {}", request["CommandIndex"])],
            "compacts" => vec![format!("S{id}'s service calls Snapshot for index {request}")],
            "starts" => vec![format!("S{id} restarts")],
            _ => Vec::new(),
        }
    }
}

/// Returns whether the actions confirm a sentence about the time `millis`. Times may differ by 1 ms.
fn is_true(actions: &[TracedAction], millis: u64, sentence: &str) -> bool {
    // A server cannot print its crash. But it must handle no RPC until it restarts.
    if let Some(captures) = fits(sentence, "S* crashes") {
        let later = actions.iter().filter(|action| action.millis >= millis && action.id.to_string() == captures[0]);
        let mut while_down = later.take_while(|action| action.name != "starts");
        return !while_down.any(|action| action.millis > millis + 1 && action.is_rpc_handler());
    }
    if sentence.starts_with("the network ") {
        return true;
    }

    // `applies` may be printed much earlier, because a goroutine can stall before its send on `applyCh`.
    let is_near = |action: &&TracedAction| {
        action.millis <= millis + 1 && (millis <= action.millis + 1 || action.name == "applies")
    };
    actions.iter().filter(is_near).flat_map(TracedAction::patterns).any(|pattern| fits(sentence, &pattern).is_some())
}

/// Checks the account in the output of one seed, and returns it. `folder` has the source of the Raft.
///
/// # Errors
/// If a sentence is not true, or a source location is not in the function that it names.
pub fn true_lab_account(output: &str, folder: &Path) -> Result<String, String> {
    let actions = Vec::from_iter(output.lines().filter_map(TracedAction::parse));
    let account = output.split_once("\n      rule    ").and_then(|(_, rest)| rest.split_once("\n   servers "));
    let (account, _) = account.ok_or("the run has no account")?;

    for row in account.lines().skip(1) {
        let label = row[..LABEL_END].trim();
        let text = String::from_iter(row.chars().skip(SENTENCE_START));
        if ["seen at", "suspect"].contains(&label) {
            for location in text.split(" ← ") {
                check_place(location, folder)?;
            }
        }
        if millis(label).is_some_and(|time| !is_true(&actions, time, &text)) {
            return Err(format!("no step of the Raft fits {row:?}:\n{account}"));
        }
    }
    Ok(format!("{account}\n"))
}
