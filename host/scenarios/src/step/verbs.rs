//! Converts the steps of a scenario between their form in a TOML file and [`Step`].
//!
//! A scenario describes a simulated run, and its steps are scripted events, such as a crash. In a file, a step is a
//! flat [`Table`] with a time, a *verb* in `do`, and the keys that this verb takes:
//!
//! ```text
//! { at = "2s", do = "isolate", node = "S1", with = 1 }   ◀──▶   Step { when: At(2 s), act: Isolate(S1, 1) }
//! ```
//!
//! | part of this file | job |
//! |---|---|
//! | [`keys!`] | defines [`Table`], with one optional field for each key of any verb |
//! | [`VERBS`] | reads a step. A row has a verb, its required keys, its optional keys, and a function to its [`Act`] |
//! | [`verb_of`], `Table::set_keys` | write a step: they turn an `Act` back into its verb and its keys |
//!
//! The comment above each row of `VERBS` is that verb's text in the manual.
//!
//! A run can be shared as a URL, which stores verbs and keys by their indexes in the two lists (see
//! [`encode`](super::encode)). So new ones are only added at the end.
//!
//! Some verbs are only for *programs*, which are ordinary servers. Their *operator* is a simulated administrator, a
//! *lever* is a command to a hook in their Raft library, and a *move* is a prepared sequence of faults. A *large step*
//! stands for a whole exchange of the protocol, such as an election.

mod disk;
mod large;
mod moves;
mod request;

use super::act::{Act, Ask, Damage, Later, Mail, Question, Syncs, Task};
use super::describe::Words;
use super::encode::{Pack, Reader};
use super::roles::LinkEnd;
use super::{Step, When};
use crate::condition::Condition;
use crate::mistake::describe_unknown;
use crate::names::{CrashPoint, Jump, Message, Name, Survive, Sync, Target};
use raftbox_event::units::Span;
use raftbox_event::{Alteration, Endpoint, FileCall, Lever, MessageName, Resolution, Work};
use serde::{Deserialize, Serialize};

/// Defines the keys of a step besides `at`, `after` and `do`.
macro_rules! keys {
    ($($key:ident: $type:ty,)*) => {
        /// A step in a file.
        #[derive(Clone, Debug, Default, Serialize, Deserialize)]
        #[serde(deny_unknown_fields)]
        #[cfg_attr(target_family = "wasm", serde(remote = "Self"))]
        pub(crate) struct Table {
            #[serde(default, skip_serializing_if = "Option::is_none")]
            at: Option<Span>,
            #[serde(default, skip_serializing_if = "Option::is_none")]
            after: Option<u64>,
            r#do: String,
            $(
                #[serde(default, skip_serializing_if = "Option::is_none")]
                $key: Option<$type>,
            )*
        }

        impl Table {
            /// The keys of this step, except for its time.
            fn given_keys(&self) -> Vec<&'static str> {
                let keys = [$((stringify!($key), self.$key.is_some())),*];
                keys.into_iter().filter(|(key, given)| *given && !TIME_KEYS.contains(key)).map(|(key, _)| key).collect()
            }

            /// The same keys, with the words for their values.
            fn words(&self) -> Vec<(&'static str, String)> {
                let words = [$((stringify!($key), self.$key.as_ref().map(Words::words))),*];
                let given = words.into_iter().filter_map(|(key, words)| Some((key, words?)));
                given.filter(|(key, _)| !TIME_KEYS.contains(key)).collect()
            }

            /// Packs a mask with one bit for each key that it has, and then their values. The first key is bit 0.
            fn pack_keys(&self, out: &mut Vec<u8>) {
                let is_given = [$(self.$key.is_some()),*];
                let mask = is_given.iter().rev().fold(0_u64, |mask, is_given| (mask << 1) | u64::from(*is_given));
                mask.pack(out);
                $(if let Some(value) = &self.$key { value.pack(out); })*
            }

            /// Reads the result of [`pack_keys`](Self::pack_keys).
            fn unpack_keys(&mut self, from: &mut Reader<'_>) -> Option<()> {
                let mut mask = u64::unpack(from)?;
                $(
                    if mask & 1 == 1 {
                        self.$key = Some(Pack::unpack(from)?);
                    }
                    mask >>= 1;
                )*
                (mask == 0).then_some(())
            }
        }
    };
}

keys! {
    node: Target,
    effect: CrashPoint,
    from: Vec<LinkEnd>,
    to: Vec<LinkEnd>,
    groups: Vec<Vec<Name>>,
    with: u32,
    jump: Jump,
    drift: i32,
    survive: Survive,
    message: Message,
    by: Span,
    until: Span,
    offset: u32,
    xor: u8,
    sync: Sync,
    client: Name,
    ask: String,
    key: String,
    value: String,
    expect: String,
    amount: i64,
    nodes: Vec<Target>,
    voters: Vec<Name>,
    learners: Vec<Name>,
    gone: Vec<Name>,
    mode: String,
    file: u32,
    other: Target,
    then: Span,
    once: Condition,
    that: Condition,
    answer: String,
    what: String,
    step: u32,
    nth: u32,
    keep: Vec<u32>,
    among: Vec<Name>,
    rounds: u32,
    rest: String,
    how: String,
    request: String,
    also: String,
}

/// The keys for the time of a step, besides `at` and `after`.
const TIME_KEYS: &[&str] = &["then", "once"];

/// The values of `how` in the step `fail-lookup`.
const NOT_FOUND: &str = "not-found";
const TIMEOUT: &str = "timeout";

/// The senders and the receivers.
type Ends = (Vec<Name>, Vec<Name>);

/// A value of `do`: its name, its required keys, its optional keys, and the act that it stands for.
struct Verb(&'static str, &'static [&'static str], &'static [&'static str], fn(&Table) -> Result<Act, String>);

/// Every verb, with its row in the guide. Share links store a verb by its index, so new rows go to the end.
const VERBS: &[Verb] = &[
    // The node loses power. With `effect`, it crashes in the middle of its work, right after its next action of that
    // kind: `"sync"`, `"write"`, `"truncate"`, `"alarm"` (it sets its timer), `"send"`, `"send to S3"`, `"reply"` or
    // `"reply to C1"`. A number counts its actions from 0, so `effect = 2` is the third.
    Verb("crash", &["node"], &["effect"], |keys| Ok(Act::Crash(keys.node(), keys.effect))),
    // The node starts again. `survive` says which of its unsynced writes are on its disk: `"none"`, `"all"`, or only
    // the `"last"`. `"torn"` keeps all of them, but only a part of the last.
    Verb("restart", &["node"], &["survive"], |keys| Ok(Act::Restart(keys.node(), keys.survive))),
    // The node stops running until `resume`, and loses nothing.
    Verb("pause", &["node"], &[], |keys| Ok(Act::Pause(keys.node()))),
    // The paused node runs again.
    Verb("resume", &["node"], &[], |keys| Ok(Act::Resume(keys.node()))),
    // All messages from the list `from` to the list `to` are lost, until `heal`.
    Verb("cut", &["from", "to"], &[], |keys| keys.links().map(|(from, to)| Act::Cut(from, to))),
    // The links from `from` to `to` work again. Without these keys, all links do.
    Verb("heal", &[], &["from", "to"], |keys| keys.links().map(|(from, to)| Act::Heal(from, to))),
    // The links between the groups are cut. Nodes and clients that are in no group keep their links.
    Verb("partition", &["groups"], &[], |keys| Ok(Act::Partition(keys.groups.clone().unwrap_or_default()))),
    // The node is cut off from the other nodes. `with = 2` keeps the next two nodes on its side, such as S2 and S3 for
    // S1.
    Verb("isolate", &["node"], &["with"], |keys| Ok(Act::Isolate(keys.node(), keys.with.unwrap_or(0)))),
    // The node's clock jumps by the time `jump`, and then runs faster by `drift` parts per million. Both can be
    // negative.
    Verb("clock", &["node"], &["jump", "drift"], |keys| {
        Ok(Act::Clock(keys.node(), keys.jump.unwrap_or_default(), keys.drift.unwrap_or(0)))
    }),
    // The node's clock jumps ahead, so that its timer runs out. Only guests have this step.
    Verb("timeout", &["node"], &[], |keys| Ok(Act::Timeout(keys.node()))),
    // The `message` waits instead of arriving. With `from` and `to`, all messages on those links wait.
    Verb("hold", &[], &["message", "from", "to"], |keys| keys.messages().map(Act::Hold)),
    // The waiting messages arrive in order. With `from` and `to`, only the messages on those links do.
    Verb("release", &[], &["from", "to"], |keys| keys.links().map(|(from, to)| Act::Release(from, to))),
    // The message arrives now.
    Verb("deliver", &["message"], &[], |keys| keys.message().map(Act::Deliver)),
    // The message is lost.
    Verb("drop", &["message"], &[], |keys| keys.message().map(Act::Drop)),
    // The `message` is delayed `by` a time, or `until` a time. With `from` and `to`, all messages on those links are
    // delayed `by` a time, until the step `release`.
    Verb("delay", &[], &["message", "from", "to", "by", "until"], Table::delay),
    // A second copy of the message arrives now. `by` or `until` delays the copy.
    Verb("duplicate", &["message"], &["by", "until"], Table::duplicate),
    // The byte at `offset` of the message changes, by an exclusive or with `xor`. Messages of clients have no checksum,
    // so a change of one can violate `linearizability`.
    Verb("alter", &["message", "offset", "xor"], &[], Table::alter),
    // The disk of `node` completes no sync until the step `complete`. With `sync` instead of `node`, the disk stalls
    // from that sync on. A server can also take `what`. Then its disk works, but the server waits before `"applying"`
    // entries, or before `"saving"` a snapshot.
    Verb("stall", &[], &["sync", "node", "what"], |keys| keys.stall(Act::Stall, Lever::Stall)),
    // A `stall` ends. The disk completes its syncs, or the server goes on with the work `what`.
    Verb("complete", &[], &["sync", "node", "what"], |keys| keys.stall(Act::Complete, Lever::Resume)),
    // The next sync of `node` fails. With `sync` instead of `node`, that sync fails.
    Verb("fail", &[], &["sync", "node"], |keys| keys.syncs().map(Act::Fail)),
    // The client sends the request `ask` for `key` to `node`. A client of guests first finishes its previous request,
    // and chooses a node if the step names none. The built-in client of servers sends the request at once, by default
    // to the leader.
    Verb(
        "request",
        &["client", "ask", "key"],
        &["value", "expect", "amount", "mode", "node", "answer"],
        Table::request,
    ),
    // The node starts an election as with `timeout`, and no other node starts one meanwhile. Only guests have this
    // step.
    Verb("elect", &["node"], &[], |keys| Ok(Act::Elect(keys.node()))),
    // The nodes ask for votes at the same time, and none of them wins. Only guests have this step.
    Verb("split-vote", &["nodes"], &[], |keys| Ok(Act::SplitVote(keys.nodes.clone().unwrap_or_default()))),
    // The leader is asked to transfer its leadership to `node`. A guest gets the request from `client`, by default C1.
    // A server needs a lever in its Raft library.
    Verb("transfer", &["node"], &["client", "answer"], Table::transfer),
    // The nodes in `voters` become voters, those in `learners` become learners, and those in `gone` are removed. A
    // guest gets the request from a client. Servers need an `[operator]`, and take neither `node` nor `answer`.
    Verb("members", &[], &["voters", "learners", "gone", "client", "node", "answer"], Table::members),
    // The node is asked to take a snapshot. A guest gets the request from a client. A server needs a lever in its Raft
    // library, and trims its log too.
    Verb("compact", &["node"], &["client", "answer"], Table::compact),
    // One durable byte on the node's disk changes. `file`, `offset` and `xor` choose the byte and its bits. Without
    // them, raftbox picks a byte whose damage the node can detect, or a byte in the files of `disk.rot`.
    Verb("rot", &["node"], &["file", "offset", "xor"], |keys| Ok(keys.disk(Damage::Rot(keys.rotten_byte()?)))),
    // The disk of a node that is down is erased.
    Verb("wipe", &["node"], &[], |keys| Ok(keys.disk(Damage::Wipe))),
    // Two nodes that are down exchange their disks.
    Verb("swap", &["node", "other"], &[], |keys| Ok(keys.disk(Damage::Swap(keys.other.unwrap_or(Target::Leader))))),
    // The node's disk confirms syncs but saves nothing, until `honest`.
    Verb("lie", &["node"], &[], |keys| Ok(keys.disk(Damage::Lie(true)))),
    // The node's disk saves data again, after `lie`.
    Verb("honest", &["node"], &[], |keys| Ok(keys.disk(Damage::Lie(false)))),
    // The node's disk is full, until `free`.
    Verb("fill", &["node"], &[], |keys| Ok(keys.disk(Damage::Fill(true)))),
    // The node's disk has room again.
    Verb("free", &["node"], &[], |keys| Ok(keys.disk(Damage::Fill(false)))),
    // The node's next write fails.
    Verb("fail-write", &["node"], &[], |keys| Ok(keys.disk(Damage::FailWrite))),
    // The node's next write goes to another place in its file, and the disk reports success.
    Verb("misdirect", &["node"], &[], |keys| Ok(keys.disk(Damage::Misdirect))),
    // The condition `that` must be true now.
    Verb("expect", &["that"], &[], |keys| Ok(Act::Expect(keys.that.clone().ok_or("a fact is expected")?))),
    // raftbox keeps a copy of the node's disk for `restore`, without its unsynced writes.
    Verb("backup", &["node"], &[], |keys| Ok(keys.disk(Damage::Backup))),
    // A node that is down gets the last `backup` of its disk. With `other`, it gets the backup of that node instead.
    Verb("restore", &["node"], &["other"], |keys| Ok(keys.disk(Damage::Restore(keys.other)))),
    // Each sync of the node takes longer by the time `by`. `by = "0s"` ends that.
    Verb("slow-disk", &["node", "by"], &[], |keys| Ok(keys.disk(Damage::Slow(keys.by.unwrap_or_default())))),
    // For programs: The server gets SIGTERM. Its machine stays on.
    Verb("terminate", &["node"], &[], |keys| Ok(Act::Terminate(keys.node()))),
    // For programs: The server gets SIGKILL. Its machine stays on, so its unsynced writes are not lost.
    Verb("kill", &["node"], &[], |keys| Ok(Act::Kill(keys.node()))),
    // For large steps: The node times out again and again, until it is the leader. `rounds` counts only the rounds
    // after its election.
    Verb("lead", &["node"], &["among", "rounds", "rest"], Table::large),
    // For large steps: The messages that are under way arrive. With `node`, that node times out first, for example for
    // a heartbeat.
    Verb("talk", &[], &["node", "among", "rounds", "rest"], Table::large),
    // For large steps: The node gets a request from a client, by default a `"write"`. `what` can also be `"read"`,
    // `"lease-read"` or `"snapshot"`. `"members"` takes `voters`, `learners` and `gone`. `"transfer"` takes the
    // successor in `other`. `"retry"` repeats the last write that got no answer.
    Verb("ask", &["node"], &["what", "other", "voters", "learners", "gone", "among", "rounds", "rest"], Table::large),
    // For large steps: The node crashes and restarts. `survive` is the same as in `restart`. `keep` instead lists the
    // unsynced writes that survive, so `keep = [1]` keeps only the first.
    Verb("reboot", &["node"], &["survive", "keep"], Table::large),
    // For large steps: A removed node restarts with an empty disk, and earlier messages no longer reach it. This
    // happens only if its removal is committed, and all other nodes have saved that entry. `how` and `by` are only for
    // servers: the operator replaces the server, whose machine is off for the time `by`.
    Verb("replace", &["node"], &["how", "by"], Table::replace),
    // For large steps: A message of an earlier step arrives now, even if it was lost or has already arrived. It is the
    // `nth` message from `from` to `to` in the step with the number `step`.
    Verb("redeliver", &["from", "to", "step"], &["nth", "among", "rounds", "rest"], Table::large),
    // For large steps: The faults end, and the nodes run until they have committed a new write. With `among`, all other
    // nodes crash. `hold`, `delay`, `slow-disk` and cut links of clients stay in effect.
    Verb("calm", &[], &["among"], Table::large),
    // For programs: The operator shuts the server down permanently, and then removes it from the cluster.
    Verb("retire", &["node"], &[], |keys| Ok(Act::Operate(Task::Retire(keys.node())))),
    // For programs: The operator restarts the server as its next version, after the time `by`.
    Verb("upgrade", &["node"], &["by"], |keys| {
        Ok(Act::Operate(Task::Upgrade(keys.node(), keys.by.unwrap_or_default())))
    }),
    // For programs: The operator sends `request` to `node`. Without `node`, it tries one server after the other, until
    // one accepts the request.
    Verb("send", &["request"], &["node"], |keys| {
        Ok(Act::Operate(Task::Send(keys.request.clone().unwrap_or_default(), keys.node)))
    }),
    // For programs: The server takes a snapshot. Unlike with `compact`, it keeps as much of its log as its own settings
    // say. This needs a lever in its Raft library.
    Verb("snapshot", &["node"], &[], |keys| Ok(Act::Pull(keys.node(), Lever::Snapshot))),
    // For programs: raftbox runs the move `what`, a built-in sequence of faults, as soon as earlier moves have ended.
    // The move waits at most the time `by` for each state. `node` chooses its follower, and `ask` adds a request to its
    // reads. `also` adds a second fault, with `jump` or `nth`.
    Verb("move", &["what", "by"], &["node", "ask", "also", "jump", "nth"], Table::move_act),
    // For programs: The server's next read of a file fails with `EIO`. With `nth = 3`, the third read from now on
    // fails. A restart does not cancel the fault.
    Verb("fail-read", &["node"], &["nth"], |keys| keys.failing_call(FileCall::Read)),
    // For programs: The server's next `open` fails with "too many open files". Otherwise this step is like `fail-read`.
    Verb("fail-open", &["node"], &["nth"], |keys| keys.failing_call(FileCall::Open)),
    // For programs: Other servers cannot look up the server's name, until `heal-lookup`. They get "no such host". With
    // `how = "timeout"`, a lookup waits instead, and fails after 10 s.
    Verb("fail-lookup", &["node"], &["how"], Table::fail_lookup),
    // For programs: Lookups of the server's name work again.
    Verb("heal-lookup", &["node"], &[], |keys| Ok(Act::Resolve(keys.node(), Resolution::Works))),
];

/// Checks that the `given` keys have all required ones, and otherwise only optional ones. `what` names their owner.
fn check_keys(what: &str, given: &[&str], required: &[&str], optional: &[&str]) -> Result<(), String> {
    if let Some(missing) = required.iter().find(|key| !given.contains(key)) {
        return Err(format!("{what} needs {} {missing:?}", article(missing)));
    }
    if let Some(extra) = given.iter().find(|key| !required.contains(key) && !optional.contains(key)) {
        return Err(format!("{what} takes no {extra:?}"));
    }
    Ok(())
}

fn article(word: &str) -> &'static str {
    if word.starts_with(['a', 'e', 'o', 'x']) { "an" } else { "a" }
}

impl Table {
    /// Returns the value of exactly one of two alternatives. `one` and `other` name them in an error.
    fn either<T>(&self, one: &str, other: &str, found: [Option<T>; 2]) -> Result<T, String> {
        let verb = &self.r#do;
        match found {
            [Some(found), None] | [None, Some(found)] => Ok(found),
            [Some(_), Some(_)] => Err(format!("the step {verb:?} takes {one} or {other}, but not both")),
            [None, None] => Err(format!("the step {verb:?} needs {one} or {other}")),
        }
    }

    fn when(&self) -> Result<Option<When>, String> {
        let found = [
            self.at.map(When::At),
            self.after.map(When::After),
            self.then.map(When::Then),
            self.once.clone().map(When::Once),
        ];
        let mut found = found.into_iter().flatten();
        match (found.next(), found.next()) {
            (when, None) => Ok(when),
            (_, Some(_)) => {
                Err(format!("the step {:?} takes one of \"at\", \"after\", \"then\" and \"once\"", self.r#do))
            }
        }
    }

    /// Returns the key `node`. Only verbs that require it call this, so the default is never used.
    fn node(&self) -> Target {
        self.node.unwrap_or(Target::Leader)
    }

    fn message(&self) -> Result<MessageName, String> {
        Ok(self.message.map(|Message(name)| name).ok_or("a message is named")?)
    }

    /// `from` and `to`, which need each other.
    fn both_ends(&self) -> Result<Option<Ends>, String> {
        match (&self.from, &self.to) {
            (Some(from), Some(to)) => Ok(Some((LinkEnd::names(from), LinkEnd::names(to)))),
            (None, None) => Ok(None),
            _ => Err(format!("the step {:?} takes both \"from\" and \"to\", or neither", self.r#do)),
        }
    }

    /// Returns `from` and `to`. Without them it returns two empty lists, which stand for all links.
    fn links(&self) -> Result<Ends, String> {
        self.both_ends().map(Option::unwrap_or_default)
    }

    fn messages(&self) -> Result<Mail, String> {
        let links = self.both_ends()?.map(|(from, to)| Mail::Links(from, to));
        self.either("a \"message\"", "both \"from\" and \"to\"", [self.message.map(Mail::from), links])
    }

    fn syncs(&self) -> Result<Syncs, String> {
        self.either("a \"sync\"", "a \"node\"", [self.sync.map(Syncs::One), self.node.map(Syncs::Of)])
    }

    /// Returns the act on a disk, or with `what` the lever for that work.
    fn stall(&self, on_disk: fn(Syncs) -> Act, lever: fn(Work) -> Lever) -> Result<Act, String> {
        let Some(word) = &self.what else { return self.syncs().map(on_disk) };
        let Some(work) = Work::ALL.into_iter().find(|work| work.word() == word) else {
            return Err(describe_unknown("work", word, &Work::ALL.map(Work::word)));
        };
        match self.syncs()? {
            Syncs::Of(node) => Ok(Act::Pull(node, lever(work))),
            Syncs::One(_) => Err(format!("the step {:?} takes a \"what\" only with a \"node\"", self.r#do)),
        }
    }

    fn later(&self) -> Result<Later, String> {
        self.either("a \"by\"", "an \"until\"", [self.by.map(Later::By), self.until.map(Later::Until)])
    }

    fn delay(&self) -> Result<Act, String> {
        match (self.messages()?, self.later()?) {
            (Mail::Links(..), Later::Until(_)) => {
                Err("the step \"delay\" takes no \"until\" with links, only \"by\"".into())
            }
            (mail, later) => Ok(Act::Delay(mail, later)),
        }
    }

    fn duplicate(&self) -> Result<Act, String> {
        let now = self.by.is_none() && self.until.is_none();
        let later = if now { Later::By(Span::default()) } else { self.later()? };
        Ok(Act::Duplicate(self.message()?, later))
    }

    /// The replacement of a program, or the large step that replaces a guest.
    fn replace(&self) -> Result<Act, String> {
        match (&self.how, self.by) {
            (Some(how), by) => Ok(Act::Operate(Task::Replace(self.node(), how.parse()?, by.unwrap_or_default()))),
            (None, Some(_)) => Err("the step \"replace\" takes a \"by\" only with a \"how\"".into()),
            (None, None) => self.large(),
        }
    }

    fn fail_lookup(&self) -> Result<Act, String> {
        match self.how.as_deref() {
            None | Some(NOT_FOUND) => Ok(Act::Resolve(self.node(), Resolution::NotFound)),
            Some(TIMEOUT) => Ok(Act::Resolve(self.node(), Resolution::Timeout)),
            Some(other) => Err(describe_unknown("failure of a lookup", other, &[NOT_FOUND, TIMEOUT])),
        }
    }

    fn alter(&self) -> Result<Act, String> {
        let offset = self.offset.unwrap_or_default();
        let xor = self.xor.unwrap_or_default();
        if xor == 0 {
            return Err("xor is 0, which changes nothing".into());
        }
        Ok(Act::Alter(self.message()?, Alteration { offset, xor }))
    }
}

impl TryFrom<Table> for Step {
    type Error = String;

    fn try_from(table: Table) -> Result<Self, String> {
        let verb = table.r#do.as_str();
        let Some(Verb(_, required, optional, to_act)) = VERBS.iter().find(|Verb(known, ..)| *known == verb) else {
            let known: Vec<_> = VERBS.iter().map(|Verb(known, ..)| *known).collect();
            return Err(describe_unknown("step", verb, &known));
        };
        check_keys(&format!("the step {verb:?}"), &table.given_keys(), required, optional)?;

        let when = table.when()?;
        let act = to_act(&table)?;
        match when {
            Some(when) => Ok(Self { when, act }),
            // Only a large step needs no time: it follows the previous step.
            None if matches!(act, Act::Large(_)) => Ok(Self::next(act)),
            None => Err(format!("the step {verb:?} needs an \"at\", an \"after\", a \"then\" or a \"once\"")),
        }
    }
}

impl Step {
    /// Packs the step for a link. `before` has the last times of the earlier steps, by `at` and by `after`.
    pub fn pack(&self, before: &mut [u64; 2], out: &mut Vec<u8>) {
        Table::from(self.clone()).pack(before, out);
    }

    /// Reads the result of [`pack`](Self::pack). Returns `None` for unknown bytes, and an error for keys that do not
    /// fit the verb.
    pub fn unpack(before: &mut [u64; 2], from: &mut Reader<'_>) -> Option<Result<Self, String>> {
        Table::unpack(before, from).map(Self::try_from)
    }
}

impl From<Step> for Table {
    fn from(Step { when, act }: Step) -> Self {
        let mut table = Self { r#do: verb_of(&act).into(), ..Self::default() };
        table.set_keys(act);
        match when {
            When::At(at) => table.at = Some(at),
            When::After(events) => table.after = Some(events),
            When::Then(span) => table.then = Some(span),
            When::Once(condition) => table.once = Some(condition),
        }
        table
    }
}

/// The row of [`VERBS`] for an act.
fn verb_of(act: &Act) -> &'static str {
    match act {
        Act::Crash(..) => "crash",
        Act::Restart(..) => "restart",
        Act::Pause(_) => "pause",
        Act::Terminate(_) => "terminate",
        Act::Resume(_) => "resume",
        Act::Cut(..) => "cut",
        Act::Heal(..) => "heal",
        Act::Partition(_) => "partition",
        Act::Isolate(..) => "isolate",
        Act::Clock(..) => "clock",
        Act::Timeout(_) => "timeout",
        Act::Elect(_) => "elect",
        Act::SplitVote(_) => "split-vote",
        Act::Disk(_, damage) => disk::verb_of(*damage),
        Act::Expect(_) => "expect",
        Act::Kill(_) => "kill",
        Act::Large(large) => large.verb(),
        Act::Operate(Task::Retire(_)) => "retire",
        Act::Operate(Task::Replace(..)) => "replace",
        Act::Operate(Task::Upgrade(..)) => "upgrade",
        Act::Operate(Task::Send(..)) => "send",
        Act::Pull(_, Lever::Snapshot) => "snapshot",
        Act::Pull(_, Lever::Compact) => "compact",
        Act::Pull(_, Lever::Transfer(_)) => "transfer",
        Act::Pull(_, Lever::Stall(_)) => "stall",
        Act::Pull(_, Lever::Resume(_)) => "complete",
        Act::Move { .. } => "move",
        Act::FailCall(_, FileCall::Read, _) => "fail-read",
        Act::FailCall(_, FileCall::Open, _) => "fail-open",
        Act::Resolve(_, Resolution::Works) => "heal-lookup",
        Act::Resolve(..) => "fail-lookup",
        Act::Release(..) => "release",
        Act::Hold(_) => "hold",
        Act::Deliver(_) => "deliver",
        Act::Drop(_) => "drop",
        Act::Delay(..) => "delay",
        Act::Duplicate(..) => "duplicate",
        Act::Alter(..) => "alter",
        Act::Stall(_) => "stall",
        Act::Complete(_) => "complete",
        Act::Fail(_) => "fail",
        Act::Request(_, Ask { what: Question::Members { .. }, .. }, _) => "members",
        Act::Request(_, Ask { what: Question::Transfer(_), .. }, _) => "transfer",
        Act::Request(_, Ask { what: Question::Compact, .. }, _) => "compact",
        Act::Request(..) => "request",
    }
}

impl Table {
    /// Sets the keys of an act.
    fn set_keys(&mut self, act: Act) {
        match act {
            Act::Crash(node, effect) => (self.node, self.effect) = (Some(node), effect),
            Act::Restart(node, survive) => (self.node, self.survive) = (Some(node), survive),
            Act::Pause(node)
            | Act::Terminate(node)
            | Act::Kill(node)
            | Act::Resume(node)
            | Act::Timeout(node)
            | Act::Elect(node) => {
                self.node = Some(node);
            }
            Act::Heal(from, to) | Act::Release(from, to) if from.is_empty() && to.is_empty() => {}
            Act::Cut(from, to) | Act::Heal(from, to) | Act::Release(from, to) => {
                self.set_messages(Mail::Links(from, to));
            }
            Act::Partition(groups) => self.groups = Some(groups),
            Act::Isolate(node, with) => (self.node, self.with) = (Some(node), Some(with)),
            Act::Clock(node, jump, drift) => (self.node, self.jump, self.drift) = (Some(node), Some(jump), Some(drift)),
            Act::SplitVote(nodes) => self.nodes = Some(nodes),
            Act::Disk(node, damage) => self.set_damage(node, damage),
            Act::FailCall(node, _, nth) => self.set_failing_call(node, nth),
            Act::Resolve(node, resolution) => {
                (self.node, self.how) = (Some(node), (resolution == Resolution::Timeout).then(|| TIMEOUT.into()));
            }
            Act::Large(large) => self.set_large(large),
            Act::Operate(task) => self.set_task(task),
            Act::Pull(node, lever) => self.set_lever(node, lever),
            Act::Move { what, follower, patience, variation } => self.set_move(what, follower, patience, variation),
            Act::Expect(that) => self.that = Some(that),
            Act::Hold(messages) => self.set_messages(messages),
            Act::Deliver(one) | Act::Drop(one) => self.message = Some(Message(one)),
            Act::Delay(messages, later) => {
                self.set_messages(messages);
                self.set_later(later);
            }
            Act::Duplicate(one, later) => {
                self.message = Some(Message(one));
                self.set_later(later);
            }
            Act::Alter(one, Alteration { offset, xor }) => {
                (self.message, self.offset, self.xor) = (Some(Message(one)), Some(offset), Some(xor));
            }
            Act::Stall(syncs) | Act::Complete(syncs) | Act::Fail(syncs) => match syncs {
                Syncs::One(sync) => self.sync = Some(sync),
                Syncs::Of(node) => self.node = Some(node),
            },
            Act::Request(client, ask, node) => {
                (self.client, self.node) = (Some(Name(Endpoint::Client(client))), node);
                self.set_request(ask);
            }
        }
    }

    fn set_lever(&mut self, node: Target, lever: Lever) {
        self.node = Some(node);
        match lever {
            Lever::Snapshot | Lever::Compact => {}
            Lever::Transfer(successor) => self.node = Some(Target::Node(successor)),
            Lever::Stall(work) | Lever::Resume(work) => self.what = Some(work.word().into()),
        }
    }

    fn set_task(&mut self, task: Task) {
        self.node = task.target();
        match task {
            Task::Retire(_) => {}
            Task::Replace(_, how, by) => (self.how, self.by) = (Some(how.to_string()), Some(by)),
            Task::Upgrade(_, by) => self.by = Some(by),
            Task::Send(request, _) => self.request = Some(request),
        }
    }

    fn set_messages(&mut self, messages: Mail) {
        match messages {
            Mail::One(one) => self.message = Some(Message(one)),
            Mail::Links(from, to) => (self.from, self.to) = (Some(LinkEnd::list(from)), Some(LinkEnd::list(to))),
        }
    }

    fn set_later(&mut self, later: Later) {
        match later {
            Later::By(by) => self.by = Some(by),
            Later::Until(until) => self.until = Some(until),
        }
    }

    /// A change of members, in a few words.
    fn members_sentence(&self) -> String {
        let becomes = |nodes: &Option<Vec<Name>>, what: &str| match nodes.as_deref() {
            None | Some([]) => None,
            Some([one]) => Some(format!("make {one} a {what}")),
            Some(all) => Some(format!("make {} {what}s", raftbox_event::names(all))),
        };
        let gone = self.gone.as_deref().map(|gone| format!("remove {}", raftbox_event::names(gone)));
        let all = [becomes(&self.voters, "voter"), becomes(&self.learners, "learner"), gone];
        all.into_iter().flatten().collect::<Vec<_>>().join(", ")
    }

    /// The verb and its object, in a few words.
    pub(super) fn sentence(&self) -> String {
        if self.r#do == "members" {
            return self.members_sentence();
        }
        if let ("move", Some(name)) = (self.r#do.as_str(), &self.what) {
            let follower = self.node.map(|node| format!(" with {node}")).unwrap_or_default();
            return format!("move {name}{follower}");
        }

        let both_ways = self.from.is_some() && self.from == self.to;
        let mut sentence = self.r#do.clone();
        for (key, words) in self.words() {
            sentence = match key {
                "from" if both_ways => sentence + " between " + &raftbox_event::names(words.split(' ')),
                "to" if both_ways => sentence,
                // These values need no key in front of them.
                "node" | "message" | "sync" | "client" | "ask" | "key" | "groups" | "nodes" | "that" | "what"
                | "how" | "request" => sentence + " " + &words,
                _ => sentence + " " + key + " " + &words,
            };
        }
        sentence
    }

    /// Packs the step as its verb, its time and its keys.
    ///
    /// The first number is twice the index of the verb, plus 1 if the time is an `after` and not an `at`. The time is
    /// the difference to the last one of the same kind, which `last_times` has for `at` and for `after`. Steps are
    /// usually in order, so that is a small number.
    fn pack(&self, last_times: &mut [u64; 2], out: &mut Vec<u8>) {
        let verb = VERBS.iter().position(|Verb(known, ..)| *known == self.r#do).expect("every act has a verb") as u64;
        let has_after = self.after.is_some();
        ((verb << 1) | u64::from(has_after)).pack(out);

        // A step that waits for the previous one has no time. It is packed with the last time.
        let last_time = &mut last_times[usize::from(has_after)];
        let time = self.after.or(self.at.map(|at| at.0)).unwrap_or(*last_time);
        time.wrapping_sub(*last_time).cast_signed().pack(out);
        *last_time = time;

        self.pack_keys(out);
    }

    /// Reads the result of [`pack`](Self::pack).
    fn unpack(last_times: &mut [u64; 2], from: &mut Reader<'_>) -> Option<Self> {
        let head = u64::unpack(from)?;
        let Verb(verb, ..) = *VERBS.get(usize::try_from(head >> 1).ok()?)?;
        let has_after = head & 1 == 1;
        let mut table = Self { r#do: verb.into(), ..Self::default() };

        let time = &mut last_times[usize::from(has_after)];
        *time = time.wrapping_add(i64::unpack(from)?.cast_unsigned());
        if has_after {
            table.after = Some(*time);
        } else {
            table.at = Some(Span(*time)).filter(|at| *at <= Span::MAX);
        }

        table.unpack_keys(from)?;
        if table.then.is_some() || table.once.is_some() {
            table.at = None;
        }
        Some(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::GUIDE;

    #[test]
    fn every_step_has_an_example_in_the_guide() {
        for Verb(verb, ..) in VERBS {
            assert!(GUIDE.contains(&format!("do = {verb:?}")), "{verb} has no example");
        }
        for (ask, ..) in request::ASKS {
            assert!(GUIDE.contains(&format!("ask = {ask:?}")), "{ask} has no example");
        }
    }
}
