//! The helpers of the unit tests. A [`Watcher`] checks a student's Raft, written in Go for a course's lab, by observing
//! its RPCs. [`Lab`] plays such a Raft, one step at a time.
//!
//! It writes the same *records* (binary reports of RPCs, commands and faults) as `host/toolchain/go/course`, and
//! decides nothing itself. So a test can script any order of RPCs, right or wrong, and then assert what the watcher
//! reports. A [`Message`] has a word for each field of its Go type, with a letter for the kind: `i` integer, `b` bool,
//! `s` string, `y` bytes, `a` any, and `[ … ]` a list. Each value is one number, and a list begins with its length.
//!
//! | file | contents |
//! |---|---|
//! | `accounts` | the explanations of wrong elections, standstills and key/value services |
//! | `correct` | correct Rafts that look wrong |
//! | `services` | the messages on `applyCh` |
//! | `partial` | labs of which the watcher sees too little |

mod accounts;
mod correct;
mod partial;
mod services;

use crate::record::RecordKind;
use crate::{Options, Watcher};
use raftbox_event::Micros;
use std::collections::BTreeMap;

const SECOND: Micros = 1_000_000;

/// The index and the term of an entry.
type Entry = [i64; 2];

/// A message: the words for its fields, and their values.
#[derive(Clone)]
struct Message(&'static str, Vec<i64>);

fn vote(term: i64, candidate: i64, [index, last_term]: Entry) -> Message {
    Message("iTerm iCandidateId iLastLogIndex iLastLogTerm", vec![term, candidate, index, last_term])
}

fn granted(term: i64) -> Message {
    Message("iTerm bVoteGranted", vec![term, 1])
}

/// Each of the `entries` is a term and a command.
fn append(term: i64, [index, prev_term]: Entry, entries: &[[i64; 2]], commit: i64) -> Message {
    let values = [&[term, index, prev_term, commit, entries.len() as i64], entries.as_flattened()].concat();
    Message("iTerm iPrevLogIndex iPrevLogTerm iLeaderCommit [Entries iTerm aCommand ]", values)
}

fn success(term: i64, is_accepted: bool) -> Message {
    Message("iTerm bSuccess", vec![term, is_accepted.into()])
}

fn snapshot(term: i64, index: i64) -> Message {
    Message("iTerm iLastIncludedIndex yData", vec![term, index, 9])
}

/// The fields of a message on `applyCh`, on which a Raft delivers committed commands, in the labs since 2021.
const APPLY: &str = "bCommandValid aCommand iCommandIndex bSnapshotValid ySnapshot iSnapshotIndex";

/// The command that `Lab::commit` gives to an index.
const fn command(index: i64) -> i64 {
    100 + index
}

/// A call that is on its way.
struct Call {
    number: i64,
    from: i64,
    to: i64,
    method: &'static str,
    message: Message,
}

/// The servers 1 to 3 are one group, 4 to 6 the next, and so on.
struct Lab {
    watcher: Watcher,
    now: Micros,
    /// The last number that was given to a boot, a call, a type of message or a place in the sources.
    last_number: i64,
    /// The number of each server's last boot.
    boots: BTreeMap<i64, i64>,
    /// The state that each server has persisted.
    saved: BTreeMap<i64, Vec<u8>>,
}

fn numbers(numbers: &[i64]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_le_bytes()).collect()
}

fn text(text: &str) -> Vec<u8> {
    [&numbers(&[text.len() as i64]), text.as_bytes()].concat()
}

/// Returns the index of a server in its group, which the lab calls `me`.
const fn me(id: i64) -> i64 {
    (id - 1) % 3
}

impl Lab {
    /// Starts one group.
    fn new() -> Self {
        let watcher = Watcher::new(Options::default());
        let mut lab = Self { watcher, now: 0, last_number: 0, boots: BTreeMap::new(), saved: BTreeMap::new() };
        for id in 1..=3 {
            lab.boot(id);
        }
        lab
    }

    /// Starts one group, in which S1 leads term 1. All servers have entry 1, and have applied it.
    fn running() -> Self {
        let mut lab = Self::new();
        lab.elect(1, 2, 1, [0, 0]);
        lab.commit(1, &[2, 3]);
        (1..=3).for_each(|id| lab.apply(id, 1));
        lab
    }

    fn new_number(&mut self) -> i64 {
        self.last_number += 1;
        self.last_number
    }

    /// Sends a record to the watcher, 10 µs after the last one.
    fn record(&mut self, kind: RecordKind, key: i64, parts: &[Vec<u8>], saved: &[u8]) {
        self.now += 10;
        self.watcher.record(self.now, 1, &[numbers(&[kind as i64, key]), parts.concat()].concat(), saved);
    }

    /// Sends a record about a server, with its saved state.
    fn report(&mut self, kind: RecordKind, id: i64, parts: &[Vec<u8>]) {
        self.record(kind, self.boots[&id], parts, &self.saved.get(&id).cloned().unwrap_or_default());
    }

    /// Defines the type of a message, and returns the bytes of its values.
    fn encode(&mut self, Message(words, values): &Message) -> Vec<u8> {
        let shape = self.new_number();
        self.record(RecordKind::Shape, shape, &[text("Message"), text(words)], &[]);
        [numbers(&[shape]), numbers(values)].concat()
    }

    fn boot(&mut self, id: i64) {
        let boot = self.new_number();
        let mut parts = vec![numbers(&[me(id), 3])];
        for to in (id - me(id)..).take(3) {
            let end = text(&format!("{boot}-{to}"));
            self.record(RecordKind::Connect, 0, &[end.clone(), text(&to.to_string())], &[]);
            self.record(RecordKind::Enable, 1, std::slice::from_ref(&end), &[]);
            parts.push(end);
        }
        self.boots.insert(id, boot);
        self.report(RecordKind::Make, id, &parts);
    }

    fn crash(&mut self, id: i64) {
        self.record(RecordKind::Delete, 0, &[text(&id.to_string())], &[]);
    }

    /// Changes a server's saved state.
    fn save(&mut self, id: i64) {
        self.saved.entry(id).or_default().push(0);
    }

    fn call(&mut self, from: i64, to: i64, method: &'static str, message: Message) -> Call {
        let number = self.new_number();
        let encoded = self.encode(&message);
        self.report(RecordKind::Call, from, &[numbers(&[number, me(to), 0, 0, 0]), text(method), encoded]);
        Call { number, from, to, method, message }
    }

    fn handle(&mut self, call: &Call) {
        let place = self.new_number();
        let encoded = self.encode(&call.message);
        let function = call.method.replace("Raft.", "raft.(*Raft).");
        self.record(RecordKind::Place, place, &[numbers(&[1]), text(&function), text("raft.go")], &[]);
        self.report(RecordKind::Handle, call.to, &[numbers(&[call.number, place, 0]), encoded]);
    }

    /// The handler returns, and so does its call.
    fn reply(&mut self, call: &Call, reply: &Message) {
        let encoded = self.encode(reply);
        self.report(RecordKind::Reply, call.to, &[numbers(&[call.number]), encoded]);
        self.returns(call);
    }

    fn returns(&mut self, call: &Call) {
        self.report(RecordKind::Return, call.from, &[numbers(&[call.number, 1])]);
    }

    /// A call reaches its handler, which goes on running.
    fn begin(&mut self, from: i64, to: i64, method: &'static str, message: Message) -> Call {
        let call = self.call(from, to, method, message);
        self.handle(&call);
        call
    }

    /// A whole RPC, whose handler saves something.
    fn rpc(&mut self, from: i64, to: i64, method: &'static str, message: Message, reply: &Message) {
        let call = self.begin(from, to, method, message);
        self.save(to);
        self.reply(&call, reply);
    }

    /// A whole `AppendEntries` that succeeds.
    fn accept(&mut self, from: i64, to: i64, request: Message) {
        let reply = success(request.1[0], true);
        self.rpc(from, to, "Raft.AppendEntries", request, &reply);
    }

    fn campaign(&mut self, id: i64, to: i64, term: i64, last: Entry) -> Call {
        self.save(id);
        self.call(id, to, "Raft.RequestVote", vote(term, id, last))
    }

    /// A candidate whose log ends with `last` gets one vote, which is a majority.
    fn elect(&mut self, id: i64, voter: i64, term: i64, last: Entry) {
        self.save(id);
        self.rpc(id, voter, "Raft.RequestVote", vote(term, id, last), &granted(term));
    }

    fn start(&mut self, id: i64, [index, term]: Entry, command: i64) {
        self.report(RecordKind::Start, id, &[numbers(&[index, term, command]), text("")]);
    }

    /// The first server of a group leads term 1. It gets the command for an index, and some followers accept that.
    fn commit(&mut self, index: i64, followers: &[i64]) {
        let leader = followers[0] - me(followers[0]);
        self.start(leader, [index, 1], command(index));
        for to in followers {
            self.accept(leader, *to, append(1, [index - 1, (index > 1).into()], &[[1, command(index)]], index - 1));
        }
    }

    fn deliver(&mut self, id: i64, message: &Message) {
        let encoded = self.encode(message);
        self.report(RecordKind::Apply, id, &[encoded]);
    }

    fn apply(&mut self, id: i64, index: i64) {
        self.deliver(id, &Message(APPLY, vec![1, command(index), index, 0, 0, 0]));
    }

    /// Returns the violation that the watcher found and the rules that it switched off, one on each line. If the
    /// course's test `has_failed`, the watcher also looks for the reason of a standstill.
    fn result(mut self, has_failed: bool) -> String {
        let report = self.watcher.finish(self.now, has_failed);
        let mut lines = Vec::from_iter(report.finding.map(|finding| finding.summary()));
        lines.extend(report.off.iter().map(ToString::to_string));
        lines.join("\n")
    }

    #[track_caller]
    fn assert_silent(self) {
        assert_eq!(self.result(false), "");
    }

    /// Asserts that the only line of the result begins with a text.
    #[track_caller]
    fn assert_reports(self, start: &str) {
        let result = self.result(false);
        assert!(result.starts_with(start) && result.lines().count() == 1, "{result}");
    }

    /// Asserts a report that begins with `start` if the Raft `is_wrong`, and otherwise no report.
    #[track_caller]
    fn assert_reports_if(self, is_wrong: bool, start: &str) {
        if is_wrong { self.assert_reports(start) } else { self.assert_silent() }
    }
}
