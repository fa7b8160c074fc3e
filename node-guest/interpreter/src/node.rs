//! Passes each input to the script, and performs its steps.
//!
//! To the script, `persist()` blocks until the disk is done. In fact it returns at once, and leaves a *barrier*:
//!
//! ```text
//! persist(); send(a)     `a` waits for the sync. Further inputs run, and their messages wait too.
//! send(a); persist()     `a` leaves. Inputs wait, because the script must not see a reply to `a` before its sync.
//! ```
//!
//! So the syncs of several inputs overlap, and a slow disk does not limit a server to one input for each sync.

use crate::clients::Clients;
use crate::clock;
use crate::command::Command;
use crate::datagram::Incoming;
use crate::location::Location;
use crate::script;
use crate::steps::{Action, Step};
use crate::storage::{NOBODY, Storage};
use raftbox_abi::boundary::status;
use raftbox_abi::client::{Reason, Reply};
use raftbox_abi::note::{Body, OWN_KINDS, Role, note};
use raftbox_abi::{Boot, Guest, Imports, figure2};
use std::collections::VecDeque;
use std::ffi::CStr;

/// The size of a server's two buffers, as of a socket. While its disk hangs, a full send buffer stops the script, and a
/// full receive buffer drops messages.
const BUFFER_BYTES: usize = 256 << 10;

/// The kind of the note of an [`Action::Access`]. `host/teaching/src/workshop/transcript.rs` reads it.
const ACCESS_NOTE: u32 = OWN_KINDS | 0x7262_0003;
/// Lets timers run during large steps. `host/observe/src/scripts.rs` reads it.
const MAY_DEFER: &[u8] = b"may defer";

// The codes of halts. The journal has the lower ones.
const SYNC_FAILED: u32 = 5;
const BAD_SETTING: u32 = 6;

enum Input {
    Message { from: u32, datagram: Vec<u8> },
    Request(Command),
    Alarm,
}

impl Input {
    fn size(&self) -> usize {
        match self {
            Self::Message { datagram, .. } => datagram.len(),
            Self::Request(command) => command.request.len(),
            Self::Alarm => 0,
        }
    }
}

/// A running sync, and the steps that wait for it.
struct Barrier {
    blocks_inputs: bool,
    steps: Vec<Step>,
}

pub(crate) struct Node {
    id: u32,
    /// The members are fixed, so the script of any other node never starts.
    is_voter: bool,
    is_only_voter: bool,
    /// The leader of the current term, if this node knows it.
    leader: u32,
    storage: Storage,
    clients: Clients,
    barriers: VecDeque<Barrier>,
    inputs: VecDeque<Input>,
    input_bytes: usize,
    unsent_bytes: usize,
    /// Whether the handler whose steps are being performed has sent a message.
    has_sent: bool,
}

impl Guest for Node {
    fn boot<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> Self {
        let globals = globals_as_json(imports, boot);
        let storage = Storage::recover(imports);
        let voters = boot.voters.clone();
        note(imports, Body::Config { index: 0, voters, outgoing: Vec::new(), learners: boot.learners.clone() });

        let mut node = Self {
            id: boot.node,
            is_voter: boot.voters.contains(&boot.node),
            is_only_voter: boot.voters == [boot.node],
            leader: NOBODY,
            storage,
            clients: Clients::default(),
            barriers: VecDeque::new(),
            inputs: VecDeque::new(),
            input_bytes: 0,
            unsent_bytes: 0,
            has_sent: false,
        };
        if node.is_voter {
            imports.note(figure2::COMPLETE, MAY_DEFER);
            clock::set_waits(boot.setting("clock_waits") == Some("true"));
            if boot.setting("note_accesses") == Some("true") {
                script::call(c"noteAccesses", b"", 0);
            }
            node.start_script(imports, &globals);
        }
        node
    }

    fn deliver<I: Imports>(&mut self, imports: &mut I, from: u32, datagram: &[u8]) {
        if self.is_voter {
            self.receive(imports, Input::Message { from, datagram: datagram.to_vec() });
        }
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        if self.is_voter {
            self.inputs.push_back(Input::Alarm);
            self.handle_inputs(imports);
        }
    }

    fn request<I: Imports>(&mut self, imports: &mut I, client: u32, attempt: u64, body: &[u8]) {
        self.receive(imports, Input::Request(Command { client, attempt, request: body.to_vec() }));
    }

    fn synced<I: Imports>(&mut self, imports: &mut I, _ticket: u64, status: i32) {
        if status != status::OK {
            imports.halt(SYNC_FAILED, "cannot sync the journal");
        }
        self.storage.finish_sync(imports);

        let barrier = self.barriers.pop_front().expect("each sync has a barrier");
        for step in barrier.steps {
            self.perform(imports, step);
        }
        self.handle_inputs(imports);
    }

    fn inspect(&self) -> String {
        script::describe(c"describeVariables", b"")
    }

    fn describe(datagram: &[u8]) -> String {
        match Incoming::decode(datagram) {
            Some(message) => script::describe(c"describeMessage", message.json),
            None => "damaged".into(),
        }
    }
}

/// Returns `me`, `peers` and `settings`. A script counts in milliseconds.
fn globals_as_json<I: Imports>(imports: &mut I, boot: &Boot<'_>) -> String {
    let mut number = |name: &str, default: u64| match boot.setting(name).map(str::parse) {
        None => default,
        Some(Ok(value @ 1..)) => value,
        Some(_) => imports.halt(BAD_SETTING, &format!("{name} must be a number above 0")),
    };
    let settings = format!(
        r#"{{"electionMin":{}e-3,"electionMax":{}e-3,"heartbeat":{}e-3,"batch":{}}}"#,
        number("election_min", 150_000),
        number("election_max", 300_000),
        number("heartbeat", 50_000),
        number("batch", 64),
    );

    let peers = Vec::from_iter(boot.voters.iter().filter(|voter| **voter != boot.node));
    format!(r#"{{"me":{},"peers":{peers:?},"settings":{settings}}}"#, boot.node)
}

impl Node {
    /// Runs the top level of the script, replaces its initial state by that on the disk, and calls `onStart`.
    fn start_script<I: Imports>(&mut self, imports: &mut I, globals: &str) {
        script::run_top_level(globals);

        let hard_state = self.storage.hard_state();
        script::call(c"restoreState", format!("[{},{}]", hard_state.term, hard_state.vote).as_bytes(), 0);
        for entry in &self.storage.log {
            match entry.texts() {
                (command, []) => script::call(c"restorePlainEntry", command, entry.term),
                (_, json) => script::call(c"restoreEntry", json, 0),
            }
        }

        self.run_handler(imports, c"start", b"", 0);
    }

    fn receive<I: Imports>(&mut self, imports: &mut I, input: Input) {
        if let Some(time) = clock::rewind() {
            imports.wake_at(time);
        }
        if self.input_bytes < BUFFER_BYTES {
            self.input_bytes += input.size();
            self.inputs.push_back(input);
        }
        self.handle_inputs(imports);
    }

    fn is_blocked(&self) -> bool {
        self.unsent_bytes >= BUFFER_BYTES || self.barriers.back().is_some_and(|barrier| barrier.blocks_inputs)
    }

    fn handle_inputs<I: Imports>(&mut self, imports: &mut I) {
        while !self.is_blocked()
            && let Some(input) = self.inputs.pop_front()
        {
            self.input_bytes -= input.size();
            Location::NONE.note();

            match input {
                Input::Alarm => {
                    clock::clear_alarm();
                    self.run_handler(imports, c"runTimer", b"", 0);
                }
                Input::Request(command) => self.handle_request(imports, &command),
                Input::Message { from, datagram } => {
                    let Some(message) = Incoming::decode(&datagram) else { continue };
                    imports.note(message.note_kind, message.note);
                    self.run_handler(imports, c"deliverMessage", message.json, from.into());
                }
            }
        }
    }

    fn handle_request<I: Imports>(&mut self, imports: &mut I, command: &Command) {
        let refusal = match command.encode() {
            None => Reply::Refused(Reason::Malformed),
            Some(_) if self.leader != self.id => Reply::Redirect(self.leader),
            Some(text) => {
                self.clients.await_result(command);
                return self.run_handler(imports, c"deliverCommand", text.as_bytes(), 0);
            }
        };
        imports.reply(command.client, command.attempt, &refusal.to_bytes());
    }

    fn run_handler<I: Imports>(&mut self, imports: &mut I, function: &CStr, text: &[u8], number: u64) {
        let mut steps = script::run_handler(function, text, number);

        // The prelude reports the role last, but the checkers judge all other steps by it. The only voter is different:
        // it leads only when its vote is saved.
        if !self.is_only_voter {
            steps.sort_by_key(|step| !matches!(step.action, Action::SetRole { .. }));
        }

        self.has_sent = false;
        for step in steps {
            let must_wait = match &step.action {
                Action::Send(message) => {
                    self.has_sent = true;
                    self.unsent_bytes += message.json.len();
                    true
                }
                // With other voters, these steps need a reply to a message that has waited already.
                Action::SetRole { .. } | Action::Commit { .. } | Action::Apply { .. } => self.is_only_voter,
                _ => false,
            };
            match self.barriers.back_mut() {
                Some(barrier) if must_wait => barrier.steps.push(step),
                _ => self.perform(imports, step),
            }
        }
    }

    fn perform<I: Imports>(&mut self, imports: &mut I, Step { location, action }: Step) {
        match action {
            Action::SetRole { role, term, leader } => {
                self.leader = if role == Role::Leader { self.id } else { leader };
                location.note();
                note(imports, Body::Role { role, term, leader: self.leader });
            }
            // A script may cut its log, and put the same entries back.
            Action::SetEntry { index, entry, .. } if self.storage.log.get(index - 1) == Some(&entry) => {}
            Action::SetEntry { index, entry, removed_at } => {
                self.storage.truncate(imports, index - 1, removed_at);
                self.storage.append(imports, entry, location);
            }
            Action::EndLog { last_index } => self.storage.truncate(imports, last_index, location),
            Action::Persist { hard_state, changed_at } => {
                if self.storage.persist(imports, hard_state, changed_at, location) {
                    let blocks_inputs = self.has_sent || self.is_only_voter;
                    self.barriers.push_back(Barrier { blocks_inputs, steps: Vec::new() });
                }
            }
            Action::Send(message) => {
                self.unsent_bytes -= message.json.len();
                location.note();
                message.send(imports, self.id);
            }
            Action::Commit { index } => {
                location.note();
                note(imports, Body::Commit { index });
            }
            Action::Apply { index } => {
                location.note();
                self.clients.apply(imports, index as u64, &self.storage.log[index - 1]);
            }
            Action::SetAlarm { time } => {
                location.note();
                imports.wake_at(clock::set_alarm(time));
            }
            Action::Access { subject, message } => {
                location.note();
                imports.note(ACCESS_NOTE, &[&[subject][..], &message.to_le_bytes()].concat());
            }
        }
    }
}
