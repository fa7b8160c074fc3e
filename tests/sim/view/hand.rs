//! Builds a run from the commands of a golden file, with no simulation. `view.rs` uses it for situations that a real
//! cluster would not reach. Most commands add one event.
//!
//! An event is a cause, which the simulator does to a node, or an effect, which a node does. A note is an effect in
//! which a node reports its Raft state. `3@1` is the entry with index 3 and term 1.
//!
//! | command | meaning |
//! |---|---|
//! | `tick 5ms` | time passes |
//! | `S1 boot`, `S1 crash`, `S1 pause`, `S1 resume`, `S1 trap`, `S1 halt` | S1 starts or stops |
//! | `S1 clock jump=5 ppm=20000`, `S1 synced 0 status=-1` | its clock is set; its sync 0 completes |
//! | `S1 follower 2 of=3`, `S1 candidate 2`, `S1 pre-candidate 2`, `S1 leader 2` | it notes its role and term |
//! | `S1 hard 2 vote=3`, `S1 append 1@1 2@1 as=x`, `S1 durable 2`, `S1 commit 2`, `S1 apply 1@1` | other notes |
//! | `S1 recovered term=2 last=3@1`, `S1 install 4@1`, `S1 voters 1/2/3 outgoing=3/4/5` | other notes |
//! | `S1 refuses S2 vote-log mine=2@1 theirs=1@1` | it notes that it rejected a request; see [`refusal`] |
//! | `S1 writes 100`, `S1 syncs 0`, `S1 alarm 5ms` | it writes 100 bytes, starts sync 0, or sets its timer |
//! | `S1 property always holds=true`, `S1 own 0x80000001` | an assertion; a note of a custom kind |
//! | `C1 asks S2 append a x n=0 attempt=0`, `C1 answered redirect n=0` | a client's request; the reply |
//! | `C1 waited n=0 attempt=0 last` | a client's request times out |
//! | `link S1 S2 cut`, `link S1 S2 heal` | one direction of a link changes |
//! | `message S1 S2 0 sent "append entries=1"` | S1 sends its message 0 to S2 |
//! | `message S1 S2 0 arrives`, `message S1 S2 0 lost` | with `keep`, a copy stays in flight |
//!
//! With `moot="the node is down"`, any command also adds the effect that says why its event was ignored.

use crate::golden::{BoxError, ids, key, number, position, span};
use goldenscript::{ArgumentConsumer, Command};
use raftbox_abi::client::{Attempt, Operation, Outcome, Reason, Reply, Request};
use raftbox_abi::note::{Body, EntryKind, PropertyKind, Refusal, Role};
use raftbox_abi::{Note, hash};
use raftbox_check::{Checkers, Observed, Ruling};
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::{Alteration, Cause, Effect, Encoder, Endpoint, Event, MessageName, Micros, Moot};
use raftbox_explain::view::Recording;
use raftbox_scenario::Scenario;

/// The events so far, and the current time.
pub(crate) struct HandwrittenRun {
    nodes: u32,
    trace: Trace,
    at: Micros,
}

impl HandwrittenRun {
    /// Starts a run of `nodes` nodes that has no events yet.
    pub(crate) fn new(nodes: u32) -> Self {
        Self { nodes, trace: Trace::new(b"by hand", Keep::All), at: 0 }
    }

    /// Returns the run so far.
    pub(crate) fn recording(&self) -> Recording {
        let mut recording = Recording::of(&Scenario { nodes: self.nodes, ..Scenario::default() });
        recording.follow(&self.trace, |datagram| Some(String::from_utf8_lossy(datagram).into_owned()));
        recording
    }

    /// Runs the checkers on the events, and returns the ruling on each property.
    pub(crate) fn rulings(&self) -> Vec<Ruling> {
        let mut checkers = Checkers::new(self.nodes, 1);
        for (index, (at, event)) in (0..).zip(self.trace.iter()) {
            let note = match &event {
                Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(*kind, body),
                _ => None,
            };
            checkers.observe(&Observed { index, at, event: &event, note: note.as_ref() });
        }
        checkers.rulings()
    }

    /// Adds the events of a command.
    pub(crate) fn event(&mut self, command: &Command) -> Result<(), BoxError> {
        let mut args = command.consume_args();
        let moot = args.take_key("moot");
        let name = command.name.as_str();
        if name == "tick" {
            self.at += span(&mut args)?;
            return Ok(());
        }

        let mut encoder = Encoder::default();
        let mut writer = EventWriter { elapsed: self.at - self.trace.at(), encoder: &mut encoder };
        match name {
            "link" => {
                let from = endpoint(args.next_pos())?;
                let to = endpoint(args.next_pos())?;
                writer.cause(&Cause::Link { from, to, up: args.next_pos() == Some("heal") });
            }
            "message" => writer.message(&mut args)?,
            _ => match endpoint(Some(name))? {
                Endpoint::Node(node) => writer.node(node, &mut args)?,
                Endpoint::Client(client) => writer.client(client, &mut args)?,
            },
        }
        args.reject_next()?;

        if let Some(words) = moot {
            let reasons = [Moot::NodeDown, Moot::NodeUp, Moot::NodePaused, Moot::BootOver, Moot::NoSuchMessage];
            let reason = reasons.into_iter().find(|reason| reason.words() == words).ok_or("there is no such reason")?;
            encoder.effect(&Effect::Moot { reason });
        }
        self.trace.append(self.at, &encoder);
        Ok(())
    }
}

/// Parses one command, and encodes its events.
struct EventWriter<'a> {
    /// The time since the last event. The next cause records it.
    elapsed: Micros,
    encoder: &'a mut Encoder,
}

impl EventWriter<'_> {
    fn cause(&mut self, cause: &Cause) {
        self.encoder.cause(std::mem::take(&mut self.elapsed), cause);
    }

    /// Only causes carry a time. So if time has passed, this first adds a cause that changes nothing.
    fn effect(&mut self, effect: &Effect<'_>) {
        if self.elapsed > 0 {
            self.cause(&Cause::Link { from: Endpoint::Node(0), to: Endpoint::Node(0), up: true });
        }
        self.encoder.effect(effect);
    }

    fn note(&mut self, node: u32, body: Body) {
        let mut bytes = Vec::new();
        let kind = Note { group: 0, body }.encode(&mut bytes);
        self.effect(&Effect::Note { node, kind, body: &bytes });
    }

    fn message(&mut self, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let from = endpoint(args.next_pos())?;
        let to = endpoint(args.next_pos())?;
        let message = MessageName { from, to, n: number(args)? };
        let copy = key(args, "copy", 0)?;
        let altered = key(args, "altered", 0)?;
        let verb = args.next_pos().ok_or("what becomes of it?")?;
        let detail = args.next_pos();
        match verb {
            "sent" => self.effect(&Effect::Sent { message, operation: 0, bytes: detail.unwrap_or("").as_bytes() }),
            "arrives" => {
                let alterations = (0..altered).map(|offset| Alteration { offset, xor: 1 }).collect();
                self.cause(&Cause::Deliver { message, copy, keep: detail == Some("keep"), alterations });
            }
            "lost" => self.cause(&Cause::Lose { message, keep: detail == Some("keep") }),
            _ => return Err("there is no such thing to become of a message".into()),
        }
        Ok(())
    }

    fn client(&mut self, client: u32, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let operation = key(args, "n", 0)?;
        let attempt = key(args, "attempt", 0)?;
        let packed = Attempt { operation, attempt }.pack();
        match args.next_pos().ok_or("what does it do?")? {
            "asks" => {
                let Endpoint::Node(to) = endpoint(args.next_pos())? else { return Err("it is no node".into()) };
                let mut word = || args.next_pos().map(str::as_bytes).ok_or("a word is missing");
                let requested = match word()? {
                    b"append" => Operation::Append(word()?, word()?),
                    b"put" => Operation::Put(word()?, word()?),
                    b"get" => Operation::Get(word()?),
                    _ => Operation::Register,
                };
                let mut body = Vec::new();
                Request { session: 1, sequence: operation, operation: requested }.encode(&mut body);
                self.cause(&Cause::Request { client, operation, attempt, to, body });
            }
            "waited" => {
                let last = args.next_pos() == Some("last");
                self.cause(&Cause::ClientTimeout { client, operation, attempt, last });
            }
            "answered" => {
                let reply = match args.next_pos().ok_or("what?")? {
                    "done" => Reply::Ok(Outcome::Done),
                    "redirect" => Reply::Redirect(args.next_pos().map_or(Ok(0), str::parse)?),
                    "full" => Reply::Refused(Reason::LogFull),
                    "stale" => Reply::Refused(Reason::Stale),
                    _ => Reply::SessionExpired,
                };
                let mut body = Vec::new();
                reply.encode(&mut body);
                self.effect(&Effect::Received { client, operation: packed, body: &body });
            }
            _ => return Err("clients do no such thing".into()),
        }
        Ok(())
    }

    fn node(&mut self, node: u32, args: &mut ArgumentConsumer<'_>) -> Result<(), BoxError> {
        let verb = args.next_pos().ok_or("what does it do?")?;
        let role = |role, term, leader| Body::Role { role, term, leader };
        match verb {
            "boot" => self.cause(&Cause::Boot { node, survivors: Vec::new() }),
            "crash" => self.cause(&Cause::Crash { node }),
            "pause" => self.cause(&Cause::Pause { node }),
            "resume" => self.cause(&Cause::Resume { node }),
            "wakes" => self.cause(&Cause::Wake { node, boot: 1, alarm: number(args)? }),
            "clock" => {
                let jump = key(args, "jump", 0)?;
                let ppm = key(args, "ppm", 0)?;
                self.cause(&Cause::Clock { node, jump, ppm });
            }
            "synced" => {
                let status = key(args, "status", 0)?;
                self.cause(&Cause::Synced { node, boot: 1, sync: number(args)?, status });
            }
            "trap" => self.effect(&Effect::Trapped { node }),
            "halt" => self.effect(&Effect::Halted { node, code: 3, reason: b"the disk is damaged" }),
            "writes" => {
                self.effect(&Effect::Write { node, file: 0, offset: 0, len: number(args)?, hash: 0 });
            }
            "syncs" => self.effect(&Effect::Sync { node, sync: number(args)?, ticket: 0 }),
            "alarm" => {
                let at = span(args)?;
                self.effect(&Effect::WakeAt { node, alarm: 0, at });
            }
            "own" => {
                let kind = args.next_pos().and_then(|kind| kind.strip_prefix("0x")).ok_or("of which kind?")?;
                self.effect(&Effect::Note { node, kind: u32::from_str_radix(kind, 16)?, body: b"?" });
            }
            "append" | "apply" => {
                let content = args.take_key("as").map(str::to_owned);
                while let Some(entry) = args.next_pos() {
                    let (index, term) = position(entry)?;
                    let command = hash(content.clone().unwrap_or_else(|| entry.to_owned()).as_bytes());
                    let body = match verb {
                        "append" => Body::Append { index, term, kind: EntryKind::Command, hash: command },
                        _ => Body::Apply { index, term, command, result: hash(b"done") },
                    };
                    self.note(node, body);
                }
            }
            "refuses" => {
                let peer = args.next_pos().and_then(|peer| peer.strip_prefix('S')).map_or(Ok(0), str::parse)?;
                let refusal = refusal(args)?;
                self.note(node, Body::Refused { peer, refusal });
            }
            "follower" => {
                let leader = key(args, "of", 0)?;
                self.note(node, role(Role::Follower, number(args)?, leader));
            }
            "candidate" => self.note(node, role(Role::Candidate, number(args)?, 0)),
            "pre-candidate" => self.note(node, role(Role::PreCandidate, number(args)?, 0)),
            "leader" => self.note(node, role(Role::Leader, number(args)?, node)),
            _ => {
                let body = note_body(verb, args)?;
                self.note(node, body);
            }
        }
        Ok(())
    }
}

/// Parses the remaining kinds of notes.
fn note_body(verb: &str, args: &mut ArgumentConsumer<'_>) -> Result<Body, BoxError> {
    Ok(match verb {
        "hard" => Body::HardState { vote: key(args, "vote", 0)?, term: number(args)? },
        "durable" => Body::Durable { last: number(args)? },
        "commit" => Body::Commit { index: number(args)? },
        "recovered" => Body::Recovered {
            term: key(args, "term", 0)?,
            vote: key(args, "vote", 0)?,
            snapshot: (0, 0),
            last: args.take_key("last").map_or(Ok((0, 0)), position)?,
            prefix: 0,
        },
        "install" => {
            let (index, term) = position(args.next_pos().ok_or("up to where?")?)?;
            Body::Install { index, term, prefix: 0, state: 0 }
        }
        "voters" => Body::Config {
            outgoing: args.take_key("outgoing").map_or(Ok(Vec::new()), ids)?,
            index: 0,
            voters: ids(args.next_pos().ok_or("which?")?)?,
            learners: Vec::new(),
        },
        "property" => Body::Property {
            kind: PropertyKind::Always,
            name: args.next_pos().ok_or("which?")?.to_owned(),
            value: args.take_key("holds") != Some("false"),
        },
        _ => return Err(format!("nodes do not {verb}").into()),
    })
}

/// Parses why a node rejects a request. The forms are:
/// `vote-term mine=2 theirs=1`, `vote-once term=2 by=3`, `vote-log mine=2@1 theirs=1@1`,
/// `vote-alive leader=1 heard=5 minimum=9`, `append-term mine=2 theirs=1`, `append-gap previous=5 last=3`,
/// `append-mismatch previous=5 mine=1 theirs=2`, `not-leader hint=3`, `full bytes=9 bound=8`.
fn refusal(args: &mut ArgumentConsumer<'_>) -> Result<Refusal, BoxError> {
    let why = args.next_pos().ok_or("why?")?;
    let mut value = |name: &str| args.take_key(name).ok_or_else(|| format!("{name} is missing"));
    Ok(match why {
        "vote-term" => Refusal::VoteStaleTerm { mine: value("mine")?.parse()?, theirs: value("theirs")?.parse()? },
        "vote-once" => Refusal::VoteTaken { term: value("term")?.parse()?, by: value("by")?.parse()? },
        "vote-log" => Refusal::VoteOlderLog { mine: position(value("mine")?)?, theirs: position(value("theirs")?)? },
        "vote-alive" => Refusal::VoteLeaderAlive {
            leader: value("leader")?.parse()?,
            heard: value("heard")?.parse()?,
            minimum: value("minimum")?.parse()?,
        },
        "append-term" => Refusal::AppendStaleTerm { mine: value("mine")?.parse()?, theirs: value("theirs")?.parse()? },
        "append-gap" => Refusal::AppendGap { previous: value("previous")?.parse()?, last: value("last")?.parse()? },
        "append-mismatch" => Refusal::AppendMismatch {
            previous: value("previous")?.parse()?,
            mine: value("mine")?.parse()?,
            theirs: value("theirs")?.parse()?,
        },
        "not-leader" => Refusal::NotLeader { hint: value("hint")?.parse()? },
        "full" => Refusal::LogFull { bytes: value("bytes")?.parse()?, bound: value("bound")?.parse()? },
        _ => return Err("there is no such reason".into()),
    })
}

/// Parses `S1` or `C1`.
fn endpoint(name: Option<&str>) -> Result<Endpoint, BoxError> {
    let name = name.ok_or("who?")?;
    match name.split_at_checked(1) {
        Some(("S", node)) => Ok(Endpoint::Node(node.parse()?)),
        Some(("C", client)) => Ok(Endpoint::Client(client.parse()?)),
        _ => Err(format!("{name} is nobody").into()),
    }
}
