//! Sends one transaction of etcd after the other. Each reads a pair of keys, and then sets both, deletes both, or leaves them.

use super::revision_log::{Change, RevisionLog, describe_change, parse_change};
use crate::rpc::Rpc;
use crate::{ClientConfig, Config};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::TRANSACTIONS;
use raftbox_programs::native::{NEVER, Nanos, NativeProcess, RandomStream, SyscallResult};
use serde_json::{Value, json};

/// The start of the keys of all pairs.
const PREFIX: &str = "kt";
/// The pause between two transactions.
const PAUSE: (Nanos, Nanos) = (Nanos::from_millis(20), Nanos::from_millis(300));

/// Whether a key belongs to a pair.
pub(super) fn is_pair_key(key: &str) -> bool {
    key.strip_prefix(PREFIX)
        .and_then(|rest| rest.strip_suffix(['a', 'b']))
        .is_some_and(|rest| rest.parse::<u32>().is_ok())
}

/// Whether these are both keys of a pair, with the same revision and value.
pub(super) fn is_whole_pair(changes: &[(u64, Change)]) -> bool {
    matches!(changes, [(one, first), (other, second)] if one == other && first.value == second.value)
}

/// A transaction that waits for its reply.
struct Pending {
    call: Rpc,
    /// The value that it sets. The empty value deletes.
    new: Option<String>,
    /// The highest revision at its start.
    floor: u64,
}

#[derive(Default)]
pub(super) struct Transactions {
    /// The two keys, and the end of their range.
    keys: [String; 3],
    pending: Option<Pending>,
    /// The time of the next request.
    due: Nanos,
    sent: usize,
    pub(super) answered: usize,
    /// The value after the last reply, and those of the transactions without a reply.
    value: String,
    unknown: Vec<String>,
}

impl Transactions {
    pub(super) fn new(client: u32) -> Self {
        Self { keys: ['a', 'b', 'c'].map(|end| format!("{PREFIX}{client}{end}")), ..Self::default() }
    }

    /// Returns the next time at which it has something to do.
    pub(super) fn next_wakeup(&self) -> Nanos {
        self.pending.as_ref().map_or(self.due, |Pending { call, .. }| call.deadline)
    }

    /// Does all that it can do without waiting. No transaction begins once the client `is_idle`.
    pub(super) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        plan: &ClientConfig,
        revisions: &mut RevisionLog,
        rng: &mut RandomStream,
        is_idle: bool,
    ) -> SyscallResult {
        let now = process.now();
        if is_idle {
            self.due = NEVER;
        }
        if self.pending.is_none() && now >= self.due {
            self.sent += 1;
            let new = match rng.below(4) {
                0 => None,
                1 if !self.value.is_empty() => Some(String::new()),
                _ => Some(self.sent.to_string()),
            };
            let call = Rpc::start(process, config, plan.random_server(rng), &self.request(new.as_deref()))?;
            self.pending = Some(Pending { call, new, floor: revisions.highest });
        }
        let Some(Pending { call, .. }) = &mut self.pending else { return Ok(()) };
        let Some((_, text)) = call.poll_reply(process, config)? else { return Ok(()) };
        if let Some(Pending { call, new, floor }) = self.pending.take() {
            self.take(call.server, floor, new, &serde_json::from_str(&text).unwrap_or_default(), revisions);
            call.close(process);
        }
        self.due = now + rng.duration_within(PAUSE);
        Ok(())
    }

    fn request(&self, new: Option<&str>) -> String {
        let [first, second, end] = self.keys.each_ref().map(|key| BASE64_STANDARD.encode(key));
        let both = json!({ "key": first, "range_end": end });
        let mut steps = vec![json!({ "request_range": both })];
        match new.map(|value| BASE64_STANDARD.encode(value)).as_deref() {
            None => {}
            Some("") => steps.push(json!({ "request_delete_range": both })),
            Some(value) => {
                steps.extend([first, second].map(|key| json!({ "request_put": { "key": key, "value": value } })));
            }
        }
        format!("POST /v3/kv/txn {}", json!({ "success": steps }))
    }

    /// Takes the reply to a transaction that sets a new value, or none.
    fn take(&mut self, server: u32, floor: u64, new: Option<String>, body: &Value, revisions: &mut RevisionLog) {
        let range = &body["responses"][0]["response_range"];
        if !range.is_object() {
            return self.unknown.extend(new);
        }
        let read = Vec::from_iter(range["kvs"].as_array().into_iter().flatten().filter_map(parse_change));
        revisions.lacks_revision |= range["kvs"].as_array().is_some_and(|pairs| pairs.len() > read.len());
        let seen = read.first().map(|(_, change)| change.value.clone()).unwrap_or_default();
        let state = |value: &str| describe_change(&Change::new(self.keys[0].clone(), value));
        let mistake = match self.unknown.iter().position(|value| *value == seen) {
            _ if !read.is_empty() && !is_whole_pair(&read) => {
                let all =
                    read.iter().map(|(revision, change)| format!("{} of revision {revision}", describe_change(change)));
                Some(format!("a part of another one: {}", Vec::from_iter(all).join(" and ")))
            }
            _ if seen == self.value => None,
            Some(place) => {
                self.unknown.swap_remove(place);
                None
            }
            None => Some(format!("{}, but the last one left {}", state(&seen), state(&self.value))),
        };
        revisions
            .violations
            .extend(mistake.map(|what| (TRANSACTIONS, format!("a transaction at S{server} sees {what}"))));
        let written = new.clone().filter(|new| *new != seen).map(|new| Change::new(self.keys[0].clone(), &new));
        revisions.record_reply(server, "transaction", floor, body, &range["kvs"][0], written);
        (self.value, self.answered) = (new.unwrap_or(seen), self.answered + 1);
    }
}

#[cfg(test)]
mod tests {
    use super::super::revision_log::pair;
    use super::*;

    #[test]
    fn a_transaction_sees_the_whole_last_one_or_one_without_a_reply() {
        let whole = |value| vec![pair("kt1a", value, 2), pair("kt1b", value, 2)];
        for (reads, holds) in [
            (vec![whole("1"), whole("2"), whole("2")], true),
            (vec![whole("2"), whole("1")], false),
            (vec![Vec::new()], false),
            (vec![whole("1")[..1].to_vec()], false),
            (vec![vec![pair("kt1a", "2", 3), pair("kt1b", "1", 2)]], false),
        ] {
            let (mut transactions, mut revisions) = (Transactions::new(1), RevisionLog::default());
            let reply = |read: &[Value]| json!({ "responses": [{ "response_range": { "kvs": read } }] });
            transactions.take(1, 0, Some("1".into()), &reply(&[]), &mut revisions);
            transactions.take(1, 0, Some("2".into()), &Value::Null, &mut revisions);
            reads.iter().for_each(|read| transactions.take(1, 0, None, &reply(read), &mut revisions));
            assert_eq!(revisions.violated(), [TRANSACTIONS][..usize::from(!holds)], "{reads:?}");
        }
    }
}
