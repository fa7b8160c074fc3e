//! Runs the golden files in `tests/scripts/check`. They test that the checkers accept correct traces and reject wrong
//! ones.
//!
//! A golden file is a scripted run: the Raft state that its nodes report in notes, and the replies that its clients
//! get. A command adds one event or a few, and prints the properties that they violate. `UPDATE_GOLDENFILES=1` rewrites
//! the outputs. `3@1` is the entry with index 3 and term 1.
//!
//! | command | meaning |
//! |---|---|
//! | `cluster 3 clients=2` | a new run, of 3 nodes and 2 clients |
//! | `S1/S2 start` | the nodes boot with an empty disk, and all nodes as voters (`all start`: all nodes) |
//! | `S1 boot`, `S1 config 1/2/3 outgoing=3/4/5 index=2` | `start` in single steps: a boot, and its members |
//! | `S1 recovered term=2 vote=1 log=1@1/2@1 snapshot=1@1` | the state that it finds on its disk |
//! | `S1 crash`, `S1 crash-in-turn`, `S1 halt`, `S1 trap` | the end of a boot |
//! | `S1 follower 2`, `S1 candidate 2`, `S1 leader 2` | the role and the term |
//! | `S1 hard 2 vote=3` | term and vote are durable |
//! | `S1 elected 2 by=1/2` | these nodes have a durable vote for it in that term, and it leads |
//! | `S1 append 1@1 2@1 as=x kind=no-op` | appends entries; `as` names their command, which is otherwise `INDEX@TERM` |
//! | `S1 stores 1@1` | appends the entry, and reports it as durable |
//! | `S1 writes`, `S1 syncs 0`, `S1 synced 0`, `S1 failed 0` | a write to disk, a sync by its number, and its answer |
//! | `S1 wipe`, `S1 alarm 300ms` | the disk of a node that is down is wiped; a node sets its alarm |
//! | `S1 lies`, `S1 rot 7` | its disk confirms syncs and keeps nothing; byte 7 of file 0 changes |
//! | `C1 altered` | the network changes a request of the client to S1 |
//! | `wait 12s` | 12 seconds pass |
//! | `S1 truncate 2`, `S1 durable 2`, `S1 commit 2`, `S1 apply 1@1 as=x result=y` | the node reports this in a note |
//! | `S1 snapshot log=1@1/2@1`, `S1 install log=1@1/2@1` | a snapshot of that log |
//! | `S1 apply 1@1 of=C1.0 number=2` | the command returns that number (or `length`, `swapped`) |
//! | `S1 answers C1 n=0 number=2` | a node sends that result |
//! | `S1 garbage 4`, `S1 garbage 0x80000000` | a note of that kind that cannot be read |
//! | `settle 5s` | the scenario's time to settle |
//! | `group 7` | the next notes are about that Raft group |
//! | `S1 asks S2 term=2 last=3@1`, `S2 votes S1 term=2`, `S2 acks S1 3 term=2` | a node sends that RPC |
//! | `S1 hears-vote S2 term=2`, `S1 hears-ack S2 3 term=2` | it arrives |
//! | `S2 sends S1 0`, `S1 gets S2 0` | the message with that number leaves, and arrives |
//! | `S1 script` | a node promises complete notes, as a Raft in JavaScript does |
//! | `S2 hears-ask S1 term=2`, `S2 denies S1 term=2` | a request arrives, and is denied |
//! | `warnings`, `duty` | prints the warnings; prints the missing step that would explain a standstill now |
//! | `S1 wakes` | a new turn (one call into the node) begins |
//! | `S1 clock jump=5 ppm=100` | its clock jumps, and then drifts at this rate |
//! | `S1 reads C1 3 n=0`, `S1 lease 900` | it serves a read at index 3; it has a lease until that time |
//! | `S1 recovered snapshot=9@2 last=9@2`, `S1 install last=9@2` | a log without a hash |
//! | `C1 append a1 "x;" n=0`, `C1 increment c1 5 n=0`, `C1 get a1 n=0`, `C1 put a1 x n=0` | C1 sends its operation 0 |
//! | `C1 ok n=0`, `C1 value "x;" n=0`, `C1 redirect n=0`, `C1 undefined n=0` | C1 gets this reply to it |
//! | `verdicts`, `verdict notes` | all verdicts, or that of one property |

use crate::golden::{BoxError, ids, key, number, position, span};
use goldenscript::{ArgumentConsumer, Command, Context, Runner};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reason, Reply, Request};
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, EntryKind, ReadMode, Role};
use raftbox_abi::{Note, chain, figure2, hash};
use raftbox_check::duties::Duties;
use raftbox_check::{Breach, BreachKind, Checkers, Expected, Observed, Ruling, Timing, Verdict};
use raftbox_event::{Alteration, Cause, Decision, DiskFault, Effect, Endpoint, Event, MessageName};
use raftbox_scenario::judgement::GroupKey;
use raftbox_test_support::verdicts;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

#[test]
fn scripts() {
    crate::golden::run_all("check", 38, || Trace::new(3, 2));
}

#[test]
fn a_verdict_is_a_word_or_an_object() {
    let checkers = Checkers::new(1, 1);
    let verdicts = serde_json::to_string(&verdicts(&checkers)[0]).unwrap();
    assert_eq!(verdicts, r#"["election-safety",{"unobserved":{"missing":"a leader"}}]"#);
    assert_eq!(serde_json::to_string(&Verdict::Pass).unwrap(), r#""pass""#);
}

/// Asserts that parsing the text of a violation gives back its fields. Old ledgers have only that text, and
/// must group and explain the violation in the same way.
fn assert_text_agrees(ruling: &Ruling) {
    let Some(mut breach) = ruling.breach().cloned() else { return };
    // Those ledgers have no cause of a wrong answer.
    if let BreachKind::WrongAnswer { cause, .. } = &mut breach.kind {
        *cause = None;
    }
    let fields = |one: &Breach| (GroupKey::of(one), BTreeSet::from_iter(one.machines()), one.entry, one.term);
    let read = Breach::from_ledger_text(ruling.property, breach.moment(), &breach.to_string());
    assert_eq!(fields(&breach), fields(&read), "{breach}");
}

/// The state of the run that a golden file describes.
struct Trace {
    nodes: u32,
    group: u32,
    checkers: Checkers,
    /// A second set of checkers, without the shortcut that gives each checker only some events. Its verdicts must not
    /// differ.
    all_checkers: Checkers,
    duties: Duties,
    events: u64,
    /// The total of all `wait` commands, in microseconds. Each event takes another millisecond.
    waited: u64,
    /// The correct answer to each operation, by its client and its number.
    operations: Vec<((u32, u64), Answer)>,
    /// The current length of each key that gets appends.
    lengths: BTreeMap<String, u64>,
    /// The current value of each key that gets increments.
    numbers: BTreeMap<String, i64>,
    /// The command of each operation, as its hash.
    commands: BTreeMap<(u32, u64), u64>,
    output: String,
}

/// How to compute the result of an operation when it completes.
#[derive(Clone)]
enum Answer {
    /// An append of this many bytes to a key returns the new length.
    Length(String, u64),
    /// An increment of a key by this amount returns the new value.
    Number(String, i64),
    Done,
}

impl Runner for Trace {
    type Command = Command;

    fn run(&mut self, command: &Command, _: &Context) -> Result<String, BoxError> {
        let name = command.name.as_str();
        let mut args = command.consume_args();
        match name {
            "cluster" => *self = Self::new(number(&mut args)?, key(&mut args, "clients", 2)?),
            "settle" => {
                // Only `within` matters here: the faults end at a time that no golden file reaches.
                let (healed, within) = (u64::MAX / 2, span(&mut args)?);
                let expected =
                    Expected { healed, within, core: vec![], agree: false, acted: false, auditor: 1, keys: 0 };
                self.checkers = self.checkers.clone().expecting(expected.clone());
                self.all_checkers = self.all_checkers.clone().expecting(expected);
            }
            "group" => self.group = number(&mut args)?,
            "wait" => self.waited += span(&mut args)?,
            "warnings" => {
                self.checkers.warnings().iter().try_for_each(|(_, text)| writeln!(self.output, "warning: {text}"))?;
            }
            "duty" => match self.duties.explain(&Breach::default().kind(BreachKind::Standstill)) {
                Some(missed) => writeln!(self.output, "{}: {missed}", missed.duty.name())?,
                None => writeln!(self.output, "no duty")?,
            },
            "verdicts" => self.print_verdicts(None)?,
            "verdict" => self.print_verdicts(Some(args.next_pos().ok_or("verdict of what?")?))?,
            _ => match name.strip_prefix('C') {
                Some(client) => self.client(client.parse()?, &mut args)?,
                None => {
                    for node in self.subjects(name)? {
                        args = command.consume_args();
                        self.node(node, &mut args)?;
                    }
                }
            },
        }
        args.reject_next()?;
        Ok(std::mem::take(&mut self.output))
    }
}

impl Trace {
    fn new(nodes: u32, clients: u32) -> Self {
        Self {
            nodes,
            group: 0,
            checkers: Checkers::new(nodes, clients),
            all_checkers: Checkers::new(nodes, clients).asking_all(),
            duties: Duties::new(nodes, Timing::default()),
            events: 0,
            waited: 0,
            operations: Vec::new(),
            lengths: BTreeMap::new(),
            numbers: BTreeMap::new(),
            commands: BTreeMap::new(),
            output: String::new(),
        }
    }

    fn print_verdicts(&mut self, only: Option<&str>) -> Result<(), BoxError> {
        self.checkers.rulings().iter().for_each(assert_text_agrees);
        let mut listed = verdicts(&self.checkers);
        listed.retain(|(name, _)| only.is_none_or(|only| only == *name));
        if listed.is_empty() {
            return Err("there is no such property".into());
        }
        for (name, verdict) in listed {
            match verdict {
                Verdict::Pass => writeln!(self.output, "{name}: pass")?,
                Verdict::Violated { event, what, .. } => {
                    writeln!(self.output, "{name}: violated in event {event}: {what}")?;
                }
                Verdict::Unobserved { missing } => {
                    writeln!(self.output, "{name}: unobserved, missing: {missing}")?;
                }
                Verdict::Unknown { why } => writeln!(self.output, "{name}: unknown: {why}")?,
            }
        }
        Ok(())
    }

    /// Gives an event to the checkers, and prints each property that it newly violates.
    fn event(&mut self, event: &Event<'_>) {
        let note = match event {
            Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(*kind, body),
            _ => None,
        };
        let before = verdicts(&self.checkers);
        let index = self.events;
        let at = self.events * 1000 + self.waited;
        let observed = Observed { index, at, event, note: note.as_ref() };
        self.checkers.observe(&observed);
        self.all_checkers.observe(&observed);
        self.duties.observe(&observed);
        assert_eq!(
            verdicts(&self.checkers),
            verdicts(&self.all_checkers),
            "an event did not reach a checker: {event:?}"
        );
        self.events += 1;

        let first = self.checkers.first_breach().map(|breach| breach.event.get());
        for (name, verdict) in verdicts(&self.checkers) {
            let Verdict::Violated { event, what, .. } = verdict else { continue };
            match before.iter().find(|(known, _)| *known == name) {
                Some((_, Verdict::Violated { .. })) => continue,
                before => assert!(!matches!(before, Some((_, Verdict::Unknown { .. }))), "{before:?}"),
            }
            let when = if event == index { String::new() } else { format!(" (event {event})") };
            writeln!(self.output, "{name}{when}: {what}").unwrap();
            // `first_breach` must not be later than this one, except for properties that are judged at the end.
            let judged_at_the_end = ["acknowledged-writes", "linearizability"].contains(&name);
            assert!(first.is_some_and(|first| first <= event) || judged_at_the_end);
        }
    }

    fn note(&mut self, node: u32, body: Body) {
        let mut bytes = Vec::new();
        let kind = Note { group: self.group, body }.encode(&mut bytes);
        self.event(&Event::Effect(Effect::Note { node, kind, body: &bytes }));
    }

    /// Parses the nodes to which a command applies: `all`, or a list such as `S1/S2`.
    fn subjects(&self, names: &str) -> Result<Vec<u32>, BoxError> {
        match names {
            "all" => Ok((1..=self.nodes).collect()),
            _ => ids(names),
        }
    }

    fn node(&mut self, node: u32, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let verb = args.next_pos().ok_or("what does it do?")?;
        match verb {
            "start" => {
                self.event(&Event::Cause(Cause::Boot { node, survivors: Vec::new() }));
                let voters = (1..=self.nodes).collect();
                self.note(node, configuration(0, voters, Vec::new()));
                self.note(node, recovered((0, 0), (0, 0), &[]));
            }
            "boot" => self.event(&Event::Cause(Cause::Boot { node, survivors: Vec::new() })),
            "crash" => self.event(&Event::Cause(Cause::Crash { node })),
            "crash-in-turn" => {
                let decision = Decision::Crash;
                let cause = Cause::Decide { node, boot: 1, call: 0, n: 0, decision };
                self.event(&Event::Cause(cause));
            }
            "clock" => {
                let (jump, ppm) = (key(args, "jump", 0)?, key(args, "ppm", 0)?);
                self.event(&Event::Cause(Cause::Clock { node, jump, ppm }));
            }
            "writes" => self.event(&Event::Effect(Effect::Write { node, file: 0, offset: 0, len: 1, hash: 0 })),
            "syncs" => {
                let sync = number(args)?;
                self.event(&Event::Effect(Effect::Sync { node, sync, ticket: sync }));
            }
            "synced" | "failed" => {
                let (sync, status) = (number(args)?, if verb == "synced" { 0 } else { -1 });
                let boot = key(args, "boot", 1)?;
                self.event(&Event::Cause(Cause::Synced { node, boot, sync, status }));
            }
            "wipe" => self.event(&Event::Cause(Cause::Disk { node, fault: DiskFault::Wiped })),
            "lies" => self.event(&Event::Cause(Cause::Disk { node, fault: DiskFault::Lies { lies: true } })),
            "rot" => {
                let fault = DiskFault::Rot { file: 0, offset: number(args)?, xor: 1 };
                self.event(&Event::Cause(Cause::Disk { node, fault }));
            }
            "alarm" => {
                let after = span(args)?;
                let at = self.events * 1000 + self.waited + after;
                self.event(&Event::Effect(Effect::WakeAt { node, alarm: 0, at }));
            }
            "halt" => self.event(&Event::Effect(Effect::Halted { node, code: 1, reason: b"" })),
            "trap" => self.event(&Event::Effect(Effect::Trapped { node })),
            "garbage" => {
                let kind = args.next_pos().ok_or("of which kind?")?;
                let kind = match kind.strip_prefix("0x") {
                    Some(digits) => u32::from_str_radix(digits, 16)?,
                    None => kind.parse()?,
                };
                self.event(&Event::Effect(Effect::Note { node, kind, body: b"?" }));
            }
            "wakes" => self.event(&Event::Cause(Cause::Wake { node, boot: 1, alarm: 0 })),
            "script" => self.event(&Event::Effect(Effect::Note { node, kind: figure2::COMPLETE, body: b"" })),
            "hears-ask" | "denies" | "asks" | "votes" | "acks" | "hears-vote" | "hears-ack" | "sends" | "gets" => {
                self.exchange(node, verb, args)?;
            }
            "elected" => {
                let term = number(args)?;
                for voter in ids(args.take_key("by").ok_or("by whom?")?)? {
                    self.note(voter, Body::HardState { term, vote: node });
                }
                self.note(node, Body::Role { role: Role::Leader, term, leader: node });
            }
            "append" | "stores" | "apply" => self.entries(node, verb, args)?,
            "answers" => {
                let client = args.next_pos().ok_or("whom?")?.trim_start_matches('C').parse()?;
                let operation = Attempt { operation: key(args, "n", 0)?, attempt: key(args, "attempt", 0)? }.pack();
                let reply = returned(args)?.map_or(Reply::Redirect(1), Reply::Ok);
                let message = MessageName { from: Endpoint::Node(node), to: Endpoint::Client(client), n: 0 };
                self.event(&Event::Effect(Effect::Sent { message, operation, bytes: &encoded(&reply) }));
            }
            _ => {
                let body = body(node, verb, args)?;
                self.note(node, body);
            }
        }
        Ok(())
    }

    /// Runs a command about a message between two nodes.
    fn exchange(&mut self, node: u32, verb: &str, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let (peer, term) = (ids(args.next_pos().ok_or("with whom?")?)?[0], key(args, "term", 0)?);
        let name = |from, to, n| MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), n };
        let rpc = match verb {
            "sends" | "gets" => {
                let (n, bytes) = (number(args)?, &vec![0; key(args, "bytes", 1)?]);
                self.event(&match verb {
                    "sends" => Event::Effect(Effect::Sent { message: name(node, peer, n), operation: 0, bytes }),
                    _ => Event::Cause(Cause::Deliver {
                        message: name(peer, node, n),
                        copy: 0,
                        keep: false,
                        alterations: Vec::new(),
                    }),
                });
                return Ok(());
            }
            "denies" => Rpc::Vote { term, is_granted: false, is_pre_vote: false },
            "asks" | "hears-ask" => {
                Rpc::RequestVote { term, last: position(args.take_key("last").unwrap_or("0@0"))?, is_pre_vote: false }
            }
            "votes" | "hears-vote" => Rpc::Vote { term, is_granted: true, is_pre_vote: false },
            _ => Rpc::Acknowledge { term, index: number(args)? },
        };
        let mut bytes = Vec::new();
        let kind = RpcNote { group: self.group, is_sent: !verb.starts_with("hears"), peer, rpc }.encode(&mut bytes);
        self.event(&Event::Effect(Effect::Note { node, kind, body: &bytes }));
        Ok(())
    }

    fn entries(&mut self, node: u32, verb: &str, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let content = args.take_key("as");
        // `of=C1.0`: the command is what C1 asked first.
        let asked = match args.take_key("of").map(|of| of.trim_start_matches('C').split_once('.')) {
            None => None,
            Some(None) => return Err("an operation is written C1.0".into()),
            Some(Some((client, n))) => {
                let name = (client.parse()?, n.parse()?);
                Some(*self.commands.get(&name).ok_or("that was never asked")?)
            }
        };
        let kind = match args.take_key("kind") {
            None => EntryKind::Command,
            Some("no-op") => EntryKind::Noop,
            Some("configuration") => EntryKind::Config,
            Some(_) => return Err("there is no such kind of entry".into()),
        };
        let refused = |why: &str| Reply::Refused(if why == "full" { Reason::LogFull } else { Reason::Stale });
        let returned = match args.take_key("refused") {
            Some(why) => Some(refused(why)),
            None => returned(args)?.map(Reply::Ok),
        };
        let result = match returned {
            None => hash(args.take_key("result").unwrap_or("done").as_bytes()),
            Some(reply) => hash(&encoded(&reply)),
        };
        while let Some(entry) = args.next_pos() {
            let (index, term) = position(entry)?;
            let command = asked.unwrap_or_else(|| command(index, term, content));
            if verb == "apply" {
                self.note(node, Body::Apply { index, term, command, result });
            } else {
                self.note(node, Body::Append { index, term, kind, hash: command });
            }
            if verb == "stores" {
                self.note(node, Body::Durable { last: index });
            }
        }
        Ok(())
    }

    fn client(&mut self, client: u32, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let n = key(args, "n", 0)?;
        let attempt = key(args, "attempt", 0)?;
        let verb = args.next_pos().ok_or("what does it do?")?;
        let mut word = || args.next_pos().ok_or("an argument is missing");
        let asked = match verb {
            "append" => {
                let (key, value) = (word()?, word()?);
                let answer = Answer::Length(key.to_owned(), value.len() as u64);
                Some((Operation::Append(key.as_bytes(), value.as_bytes()), answer))
            }
            "increment" => {
                let (key, by) = (word()?, word()?.parse()?);
                Some((Operation::Increment(key.as_bytes(), by), Answer::Number(key.to_owned(), by)))
            }
            "get" => Some((Operation::Get(word()?.as_bytes()), Answer::Done)),
            "read" => {
                let mode = mode(word()?)?;
                Some((Operation::Read(mode, word()?.as_bytes()), Answer::Done))
            }
            "put" => Some((Operation::Put(word()?.as_bytes(), word()?.as_bytes()), Answer::Done)),
            "swap" => {
                let (key, old, new) = (word()?, word()?, word()?);
                let swap = Operation::CompareAndSet(key.as_bytes(), Some(old.as_bytes()), new.as_bytes());
                Some((swap, Answer::Done))
            }
            _ => None,
        };
        if let Some((operation, answer)) = asked {
            self.ask(client, n, attempt, operation, answer);
            return Ok(());
        }
        if verb == "altered" {
            let message = MessageName { from: Endpoint::Client(client), to: Endpoint::Node(1), n: 0 };
            let alterations = vec![Alteration { offset: 0, xor: 1 }];
            self.event(&Event::Cause(Cause::Deliver { message, copy: 0, keep: false, alterations }));
            return Ok(());
        }
        let reply = match verb {
            "ok" => {
                let answer = self.operations.iter().rfind(|(name, _)| *name == (client, n));
                Reply::Ok(match answer.ok_or("that was never asked")?.1.clone() {
                    Answer::Length(key, by) => {
                        let length = self.lengths.entry(key).or_default();
                        *length += by;
                        Outcome::Length(*length)
                    }
                    Answer::Number(key, by) => {
                        let number = self.numbers.entry(key).or_default();
                        *number += by;
                        Outcome::Number(*number)
                    }
                    Answer::Done => Outcome::Done,
                })
            }
            "value" => Reply::Ok(Outcome::Value(Some(word()?.as_bytes()))),
            "absent" => Reply::Ok(Outcome::Value(None)),
            "undefined" => Reply::Ok(Outcome::Undefined),
            "redirect" => Reply::Redirect(1),
            _ => return Err(format!("clients do not {verb}").into()),
        };
        let operation = Attempt { operation: n, attempt }.pack();
        self.event(&Event::Effect(Effect::Received { client, operation, body: &encoded(&reply) }));
        Ok(())
    }

    fn ask(&mut self, client: u32, n: u64, attempt: u64, asked: Operation<'_>, answer: Answer) {
        let mut body = Vec::new();
        Request { session: 1, sequence: n + 1, operation: asked }.encode(&mut body);
        self.operations.push(((client, n), answer));
        self.commands.insert((client, n), hash(&body));
        self.event(&Event::Cause(Cause::Request { client, operation: n, attempt, to: 1, body }));
    }
}

/// Reads the result of an operation from the argument `number`, `length` or `swapped`, if there is one.
fn returned(args: &mut ArgumentConsumer<'_>) -> Result<Option<Outcome<'static>>, BoxError> {
    Ok(match (args.take_key("number"), args.take_key("length"), args.take_key("swapped")) {
        (Some(number), ..) => Some(Outcome::Number(number.parse()?)),
        (_, Some(length), _) => Some(Outcome::Length(length.parse()?)),
        (.., Some(swapped)) => Some(Outcome::Swapped(swapped.parse()?)),
        _ => None,
    })
}

fn encoded(reply: &Reply<'_>) -> Vec<u8> {
    let mut bytes = Vec::new();
    reply.encode(&mut bytes);
    bytes
}

/// Builds the note for a command that only reports one, such as `S1 commit 2`.
fn body(node: u32, verb: &str, args: &mut ArgumentConsumer<'_>) -> Result<Body, BoxError> {
    let role = |role, term| Body::Role { role, term, leader: if role == Role::Leader { node } else { 0 } };
    Ok(match verb {
        "config" => {
            let outgoing = args.take_key("outgoing").map_or(Ok(Vec::new()), ids)?;
            let index = key(args, "index", 0)?;
            configuration(index, ids(args.next_pos().ok_or("with which voters?")?)?, outgoing)
        }
        "recovered" => {
            let snapshot = args.take_key("snapshot").map_or(Ok((0, 0)), position)?;
            let hard = (key(args, "term", 0)?, u32::try_from(key(args, "vote", 0)?)?);
            match args.take_key("last").map(position).transpose()? {
                Some(last) => Body::Recovered { term: hard.0, vote: hard.1, snapshot, last, prefix: 0 },
                None => recovered(hard, snapshot, &log(args)?),
            }
        }
        "follower" => role(Role::Follower, number(args)?),
        "candidate" => role(Role::Candidate, number(args)?),
        "leader" => role(Role::Leader, number(args)?),
        "hard" => Body::HardState { term: number(args)?, vote: key(args, "vote", 0)? },
        "truncate" => Body::Truncate { from: number(args)? },
        "durable" => Body::Durable { last: number(args)? },
        "commit" => Body::Commit { index: number(args)? },
        "snapshot" | "install" => {
            let log = log(args)?;
            let state = hash(args.take_key("state").unwrap_or("").as_bytes());
            let ((index, term), prefix) = (args.take_key("last").map_or(Ok(end(&log)), position)?, prefix(&log));
            if verb == "snapshot" {
                Body::Snapshot { index, term, prefix, state }
            } else {
                Body::Install { index, term, prefix, state }
            }
        }
        "reads" => {
            let client = args.next_pos().ok_or("whose read?")?.trim_start_matches('C').parse()?;
            let attempt = Attempt { operation: key(args, "n", 0)?, attempt: key(args, "attempt", 0)? };
            let mode = mode(args.take_key("mode").unwrap_or("read-index"))?;
            Body::Read { client, operation: attempt.pack(), mode, index: number(args)? }
        }
        "lease" => Body::Lease { until: number(args)? },
        _ => return Err(format!("nodes do not {verb}").into()),
    })
}

fn mode(word: &str) -> Result<ReadMode, BoxError> {
    let modes = [ReadMode::Log, ReadMode::Index, ReadMode::Lease, ReadMode::Local];
    modes.into_iter().find(|mode| mode.word() == word).ok_or_else(|| "there is no such way to read".into())
}

fn configuration(index: u64, voters: Vec<u32>, outgoing: Vec<u32>) -> Body {
    Body::Config { index, voters, outgoing, learners: Vec::new() }
}

/// A log as (index, term, hash).
type Log = [(u64, u64, u64)];

fn recovered((term, vote): (u64, u32), snapshot: (u64, u64), log: &Log) -> Body {
    Body::Recovered { term, vote, snapshot, last: end(log), prefix: prefix(log) }
}

fn end(log: &Log) -> (u64, u64) {
    log.last().map_or((0, 0), |(index, term, _)| (*index, *term))
}

/// Returns the chained hash of all entries, by which the checkers compare logs.
fn prefix(log: &Log) -> u64 {
    log.iter().fold(0, |prefix, (_, term, hash)| chain(prefix, *term, EntryKind::Command, *hash))
}

fn log(args: &mut ArgumentConsumer<'_>) -> Result<Vec<(u64, u64, u64)>, BoxError> {
    let content = args.take_key("as");
    let entries = args.take_key("log").unwrap_or("").split('/').filter(|entry| !entry.is_empty());
    entries.map(|entry| position(entry).map(|(index, term)| (index, term, command(index, term, content)))).collect()
}

/// Returns the hash of an entry's command: of `content` if the golden file gives one, or else of `INDEX@TERM`.
fn command(index: u64, term: u64, content: Option<&str>) -> u64 {
    content.map_or_else(|| hash(format!("{index}@{term}").as_bytes()), |name| hash(name.as_bytes()))
}
