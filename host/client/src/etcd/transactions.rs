//! Sends transactions to etcd, one at a time, and checks that each is atomic.
//!
//! Each client has its own pair of keys, such as `kt1a` and `kt1b`. A transaction reads both, and then sets both to one
//! new value, deletes both, or leaves them. So each must read two keys with the same value and revision. That value
//! must come from the previous transaction, or from an earlier one whose result is unknown:
//!
//! ```text
//! sets   reads     result
//! 1      nothing   ok
//! 2                timeout: it can still take effect at any time
//! 3      1, 1      ok
//! 4      2, 2      ok: the second transaction has come late
//! 5      4, 2      violation: only a part of a transaction
//! ```

use super::revision_log::{Change, RevisionLog, describe_change, parse_change};
use crate::rpc::Rpc;
use crate::{Config, RunInfo};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use raftbox_observe::client_line::etcd::TRANSACTIONS;
use raftbox_programs::native::{NEVER, Nanos, NativeProcess, RandomStream, SyscallResult};
use serde_json::{Value, json};

/// The start of the keys of all pairs.
const KEY_PREFIX: &str = "kt";
/// The shortest and the longest pause between two transactions.
const PAUSE: (Nanos, Nanos) = (Nanos::from_millis(20), Nanos::from_millis(300));

/// Whether a key belongs to the pair of any client.
pub(super) fn is_pair_key(key: &str) -> bool {
    let client = key.strip_prefix(KEY_PREFIX).and_then(|rest| rest.strip_suffix(['a', 'b']));
    client.is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Whether these are both keys of a pair, with the same revision and value.
pub(super) fn is_whole_pair(changes: &[(u64, Change)]) -> bool {
    let [(first_revision, first), (second_revision, second)] = changes else { return false };
    first_revision == second_revision && first.value == second.value
}

/// A transaction that waits for its reply.
struct Pending {
    call: Rpc,
    /// The value that it sets, if any. The empty value deletes.
    new_value: Option<String>,
    /// The highest revision that the client knew when the request began.
    revision_at_start: u64,
}

#[derive(Default)]
pub(super) struct Transactions {
    first_key: String,
    second_key: String,
    /// The exclusive end of the range with both keys.
    range_end: String,
    pending: Option<Pending>,
    next_request_at: Nanos,
    sent: usize,
    pub(super) answered: usize,
    /// The value of the pair after the last reply. It is empty if the keys do not exist.
    value: String,
    /// The values of the transactions without a reply that no read has shown yet.
    possible_values: Vec<String>,
}

impl Transactions {
    pub(super) fn new(client: u32) -> Self {
        let [first_key, second_key, range_end] = ['a', 'b', 'c'].map(|suffix| format!("{KEY_PREFIX}{client}{suffix}"));
        Self { first_key, second_key, range_end, ..Self::default() }
    }

    /// Returns the next time at which a transaction starts or times out.
    pub(super) fn next_wakeup(&self) -> Nanos {
        match &self.pending {
            Some(pending) => pending.call.deadline,
            None => self.next_request_at,
        }
    }

    /// Sends and receives without waiting. `is_idle` says that the workload has ended; no new transaction begins then.
    pub(super) fn advance(
        &mut self,
        process: &mut NativeProcess,
        config: &Config,
        run_info: &RunInfo,
        revisions: &mut RevisionLog,
        rng: &mut RandomStream,
        is_idle: bool,
    ) -> SyscallResult {
        let now = process.now();
        if is_idle {
            self.next_request_at = NEVER;
        }

        if self.pending.is_none() && now >= self.next_request_at {
            // A quarter of the transactions only read, and a quarter delete, if there is a value.
            self.sent += 1;
            let new_value = match rng.below(4) {
                0 => None,
                1 if !self.value.is_empty() => Some(String::new()),
                _ => Some(self.sent.to_string()),
            };
            let call = Rpc::start(process, config, run_info.random_server(rng), &self.request(new_value.as_deref()))?;
            self.pending = Some(Pending { call, new_value, revision_at_start: revisions.highest });
        }

        let Some(Pending { call, .. }) = &mut self.pending else { return Ok(()) };
        let Some((_, text)) = call.poll_reply(process, config)? else { return Ok(()) };
        if let Some(Pending { call, new_value, revision_at_start }) = self.pending.take() {
            let body = serde_json::from_str(&text).unwrap_or_default();
            self.record_reply(call.server, revision_at_start, new_value, &body, revisions);
            call.close(process);
        }
        self.next_request_at = run_info.end_of_background_pause(now, rng.duration_within(PAUSE));
        Ok(())
    }

    fn request(&self, new_value: Option<&str>) -> String {
        let keys = [&self.first_key, &self.second_key].map(|key| BASE64_STANDARD.encode(key));
        let both_keys = json!({ "key": keys[0], "range_end": BASE64_STANDARD.encode(&self.range_end) });

        let mut steps = vec![json!({ "request_range": both_keys })];
        match new_value {
            None => {}
            Some("") => steps.push(json!({ "request_delete_range": both_keys })),
            Some(value) => {
                let value = BASE64_STANDARD.encode(value);
                steps.extend(keys.map(|key| json!({ "request_put": { "key": key, "value": value } })));
            }
        }
        format!("POST /v3/kv/txn {}", json!({ "success": steps }))
    }

    /// Checks the reply to a transaction. After an error or a timeout, `body` lacks the result of the read.
    fn record_reply(
        &mut self,
        server: u32,
        revision_at_start: u64,
        new_value: Option<String>,
        body: &Value,
        revisions: &mut RevisionLog,
    ) {
        let range = &body["responses"][0]["response_range"];
        if !range.is_object() {
            self.possible_values.extend(new_value);
            return;
        }

        let key_values = range["kvs"].as_array().map(Vec::as_slice).unwrap_or_default();
        let read: Vec<(u64, Change)> = key_values.iter().filter_map(parse_change).collect();
        revisions.lacks_revision |= read.len() < key_values.len();
        let read_value = read.first().map(|(_, change)| change.value.clone()).unwrap_or_default();
        if let Err(problem) = self.check_read(&read, &read_value) {
            revisions.add_violation(TRANSACTIONS, format!("a transaction at S{server} sees {problem}"));
        }

        // The deletion of missing keys changes nothing, so it gets no new revision.
        let written = match &new_value {
            Some(value) if *value != read_value => Some(Change::new(self.first_key.clone(), value)),
            _ => None,
        };
        revisions.record_reply(server, "transaction", revision_at_start, body, &range["kvs"][0], written);
        self.value = new_value.unwrap_or(read_value);
        self.answered += 1;
    }

    /// Checks the keys that a transaction has read. The error describes what it has seen.
    fn check_read(&mut self, read: &[(u64, Change)], read_value: &str) -> Result<(), String> {
        if !read.is_empty() && !is_whole_pair(read) {
            let parts: Vec<String> = read
                .iter()
                .map(|(revision, change)| format!("{} of revision {revision}", describe_change(change)))
                .collect();
            return Err(format!("a part of another one: {}", parts.join(" and ")));
        }
        if read_value == self.value {
            return Ok(());
        }

        // A transaction without a reply can take effect only once.
        if let Some(index) = self.possible_values.iter().position(|value| value == read_value) {
            self.possible_values.swap_remove(index);
            return Ok(());
        }
        let describe = |value: &str| describe_change(&Change::new(self.first_key.clone(), value));
        Err(format!("{}, but the last one left {}", describe(read_value), describe(&self.value)))
    }
}

#[cfg(test)]
mod tests {
    use super::super::revision_log::pair;
    use super::*;

    #[test]
    fn a_transaction_sees_the_whole_last_one_or_one_without_a_reply() {
        let whole = |value| vec![pair("kt1a", value, 2), pair("kt1b", value, 2)];
        // Each row has the results of successive reads, and whether they are correct. `pair` takes a key, a value and a
        // revision. The pair is 1 at first, and a transaction without a reply may set it to 2.
        for (reads, holds) in [
            (vec![whole("1"), whole("2"), whole("2")], true),
            // Wrong: the value goes back, the keys vanish, one key is missing, the two keys differ.
            (vec![whole("2"), whole("1")], false),
            (vec![Vec::new()], false),
            (vec![whole("1")[..1].to_vec()], false),
            (vec![vec![pair("kt1a", "2", 3), pair("kt1b", "1", 2)]], false),
        ] {
            let mut transactions = Transactions::new(1);
            let mut revisions = RevisionLog::default();
            let reply = |read: &[Value]| json!({ "responses": [{ "response_range": { "kvs": read } }] });

            // The first transaction sets 1. The second sets 2, but gets no reply. The others only read.
            transactions.record_reply(1, 0, Some("1".into()), &reply(&[]), &mut revisions);
            transactions.record_reply(1, 0, Some("2".into()), &Value::Null, &mut revisions);
            for read in &reads {
                transactions.record_reply(1, 0, None, &reply(read), &mut revisions);
            }

            let expected = if holds { Vec::new() } else { vec![TRANSACTIONS] };
            assert_eq!(revisions.violated(), expected, "{reads:?}");
        }
    }
}
