//! Checks the account of a lab against the steps that `tests/programs/course/raft/trace.go` has printed before it.
//!
//! The Raft cannot see the network, so lines about its splits are not checked.

use super::patterns::{check_place, fits, millis};
use serde_json::Value;
use std::path::Path;

/// A step of the Raft.
struct Step {
    at: u64,
    id: u64,
    name: String,
    messages: Vec<Value>,
}

fn entry(message: &Value, name: &str) -> String {
    format!("entry {} of term {}", message[format!("{name}Index")], message[format!("{name}Term")])
}

fn last(request: &Value) -> String {
    if request["LastLogIndex"] == 0 { "empty log".into() } else { format!("last: {}", entry(request, "LastLog")) }
}

impl Step {
    fn is_handler(&self) -> bool {
        self.messages.len() == 2
    }

    /// Returns the patterns of the lines that it makes true.
    fn lines(&self) -> Vec<String> {
        let Self { id, name, messages, .. } = self;
        let [request, reply] = [0, 1].map(|place| messages.get(place).unwrap_or(&Value::Null));
        let from = request["LeaderId"].as_u64().or(request["CandidateId"].as_u64()).unwrap_or(0) + 1;
        let (head, previous) =
            (format!("S{from} → S{id} {name} in term {}", request["Term"]), entry(request, "PrevLog"));
        let answer = |is: &Value, words: [&str; 2]| {
            let newer =
                (reply["Term"].as_u64() > request["Term"].as_u64()).then(|| format!(" with term {}", reply["Term"]));
            words[usize::from(*is == true)].to_owned() + &newer.unwrap_or_default()
        };
        match name.as_str() {
            "RequestVote" => {
                vec![format!("{head}, {}: {}", last(request), answer(&reply["VoteGranted"], ["denied", "granted"]))]
            }
            "InstallSnapshot" => {
                let head = format!("{head}, up to {}", entry(request, "LastIncluded"));
                vec![
                    format!("{head}: {}", answer(&Value::Null, ["answered"; 2])),
                    format!("{head}: the handler panics"),
                ]
            }
            "AppendEntries" => {
                let (index, entries) = (
                    request["PrevLogIndex"].as_u64().unwrap_or(0),
                    request["Entries"].as_array().map_or(&[][..], |all| all),
                );
                let after = if index == 0 { "from the start".into() } else { format!("after {previous}") };
                let new = entries.last().map_or("nothing".into(), |last| {
                    format!("up to entry {} of term {}", index + entries.len() as u64, last["Term"])
                });
                let (answer, is_accepted) =
                    (answer(&reply["Success"], ["rejected", "accepted"]), reply["Success"] == true);
                let mut all = vec![format!("{head}, {new} {after}, commit {}: {answer}", request["LeaderCommit"])];
                all.push(format!(
                    "S{id} {} a request that follows {previous}, *",
                    if is_accepted { "accepts" } else { "rejects" }
                ));
                all.extend(
                    is_accepted
                        .then(|| format!("S{id} had entry *, which does not conflict, but its saved state shrinks *")),
                );
                all
            }
            "asks" => vec![format!("S{id} asks for votes in term {}, {}", request["Term"], last(request))],
            "accepts a command" => vec![format!("S{id} acts as the leader of term {request}")],
            "leads" => vec![
                format!("S{id} acts as the leader of term {}", request["Term"]),
                format!("S{id} sends the commit index {}", request["LeaderCommit"]),
                format!("S{id} sends {previous} as the previous entry, *"),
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

fn is_true(steps: &[Step], at: u64, text: &str) -> bool {
    if let Some(parts) = fits(text, "S* crashes") {
        let own = steps.iter().filter(|step| step.at >= at && step.id.to_string() == parts[0]);
        return !own.take_while(|step| step.name != "starts").any(|step| step.at > at + 1 && step.is_handler());
    }
    // A goroutine can stand still before a send on `applyCh`.
    let is_near = |step: &&Step| step.at <= at + 1 && (at <= step.at + 1 || step.name == "applies");
    text.starts_with("the network ")
        || steps.iter().filter(is_near).flat_map(Step::lines).any(|pattern| fits(text, &pattern).is_some())
}

/// Returns the account in the output of one seed. `folder` has the source of the Raft.
///
/// # Errors
/// If a line is not true, or a place is not in its function.
pub fn true_lab_account(output: &str, folder: &Path) -> Result<String, String> {
    let step = |line: &str| {
        let all: Vec<Value> = serde_json::from_str(line.strip_prefix("trace ")?).ok()?;
        Some(Step {
            at: all[0].as_u64()?,
            id: all[1].as_u64()?,
            name: all[2].as_str()?.into(),
            messages: all[3..].to_vec(),
        })
    };
    let steps = Vec::from_iter(output.lines().filter_map(step));
    let account = output.split_once("\n      rule    ").and_then(|(_, rest)| rest.split_once("\n   servers "));
    let (account, _) = account.ok_or("the run has no account")?;
    for row in account.lines().skip(1) {
        let (word, text) = (row[..10].trim(), String::from_iter(row.chars().skip(14)));
        if ["seen at", "suspect"].contains(&word) {
            text.split(" ← ").try_for_each(|place| check_place(place, folder))?;
        }
        if millis(word).is_some_and(|at| !is_true(&steps, at, &text)) {
            return Err(format!("no step of the Raft fits {row:?}:\n{account}"));
        }
    }
    Ok(format!("{account}\n"))
}
