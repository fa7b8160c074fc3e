//! The lines above the servers in a *figure*, the picture of a cluster: the last request of each client, its answer,
//! and what has become of a write.
//!
//! ```text
//! C1: write x=9 to S1 → ✓ “ok”  on 2 of 3 servers
//! C2: read from S3 → “1”  ✗ an old value
//! ```
//!
//! A [`Scene`] is the state of the run that the figure shows. An [`Operation`] is the record of a client's request,
//! with its attempts and its outcome. Its [`Command`] is the content, such as a put.

use super::model::{Request, Token};
use super::scene::Scene;
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_abi::note::ReadMode;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, Effect, Event, NodeId};
use raftbox_explain::phrases::{QUOTED_MAX, node_names};
use raftbox_explain::view::client::{Attempt, Operation, Outcome};
use raftbox_explain::view::label;

/// The number of last entries of a log in which a write is looked for.
const SEARCHED_MAX: u64 = 1000;

/// Returns the lines of the clients that the figure shows, with the changes since the state `before`.
///
/// With `has_reader`, C1 stands for the person who follows the lesson, and is called "You".
pub(super) fn describe_requests(now: &Scene<'_>, before: &Scene<'_>, has_reader: bool) -> Vec<Request> {
    let mut requests = Vec::new();
    for operation in choose_operations(now) {
        let name = if has_reader && operation.client == 1 { "You".into() } else { format!("C{}", operation.client) };
        let Some(mut request) = now.describe_request(operation, &name) else { continue };
        match before.describe_request(operation, &name) {
            Some(old) => {
                request.asks.compare(&old.asks);
                request.answer.compare(&old.answer);
                request.fate.compare(&old.fate);
            }
            None => request.asks.new = true,
        }
        requests.push(request);
    }
    requests
}

/// Returns the last operation of each client, in the order of their starts. If that is a read, the client's last other
/// operation is returned too.
fn choose_operations<'a>(scene: &Scene<'a>) -> Vec<&'a Operation> {
    let mut chosen = Vec::new();
    for (client, newest_first) in scene.operations() {
        if !scene.parts.all_clients && !scene.parts.clients.contains(&client) {
            continue;
        }
        let mut earlier = newest_first.peekable();
        let Some(last) = earlier.next() else { continue };
        if earlier.peek().is_none() && scene.only_opens_session(last) {
            continue;
        }
        if scene.is_read(last) {
            chosen.extend(earlier.find(|operation| !scene.is_read(operation)));
        }
        chosen.push(last);
    }
    chosen.shared_sort_by_key(|operation| operation.asked.event);
    chosen
}

/// Returns the label of a log entry with this command, such as `x=9`.
pub(super) fn entry_label(command: &Command<'_>) -> String {
    match command {
        Command::Get(_) | Command::Read(..) => "read".into(),
        _ => label::label(command),
    }
}

fn describe_command(command: &Command<'_>, server: NodeId) -> String {
    let names = |ids: &[u8]| node_names(&Vec::from_iter(ids.iter().map(|id| NodeId::from(*id))));
    match command {
        Command::Read(mode @ (ReadMode::Local | ReadMode::Lease), _) => format!("{} read from S{server}", mode.word()),
        Command::Get(_) | Command::Read(..) => format!("read from S{server}"),
        Command::Members { voters, learners, gone } => {
            let mut changes = Vec::new();
            for (verb, ids) in [("add", voters), ("add learner", learners), ("remove", gone)] {
                if !ids.is_empty() {
                    changes.push(format!("{verb} {}", names(ids)));
                }
            }
            changes.join(", ")
        }
        Command::Transfer(node) => format!("let S{node} lead"),
        Command::Compact => format!("snapshot on S{server}"),
        _ => format!("write {} to S{server}", entry_label(command)),
    }
}

/// Whether an operation has succeeded up to an event.
fn has_succeeded(operation: &Operation, event: u64) -> bool {
    matches!(operation.outcome(event), Some((_, Outcome::Done(_))))
}

/// An operation that changes a key.
struct KeyWrite<'a> {
    operation: &'a Operation,
    /// The value of a put. Any other write counts as a possible source of each value.
    value: Option<&'a [u8]>,
}

impl<'a> Scene<'a> {
    pub(super) fn command(&self, operation: &Operation) -> Option<Command<'a>> {
        self.recording.tables().entries.command(operation.client, operation.number)
    }

    pub(super) fn is_read(&self, operation: &Operation) -> bool {
        matches!(self.command(operation), Some(Command::Get(_) | Command::Read(..)))
    }

    /// Returns each client with the operations that it has begun, the newest first. Registrations are left out.
    pub(super) fn operations(&self) -> impl Iterator<Item = (ClientId, impl Iterator<Item = &'a Operation>)> {
        let is_shown =
            move |operation: &&Operation| self.command(operation).is_some_and(|command| command != Command::Register);
        self.recording.tables().operations.clients().map(move |(client, all)| {
            let begun = all.partition_point(|operation| operation.asked.event < self.events);
            (client, all[..begun].iter().rev().filter(is_shown))
        })
    }

    /// Whether it is a local read with a correct answer. Scenarios send such a first request only to open a session.
    fn only_opens_session(&self, operation: &Operation) -> bool {
        let Some((answered, _)) = operation.outcome(self.events.saturating_sub(1)) else { return false };
        matches!(self.command(operation), Some(Command::Read(ReadMode::Local, _)))
            && !self.is_stale_read(operation, answered.event)
    }

    /// Returns the line of an operation; `None` if it has not been sent in this state.
    fn describe_request(&self, operation: &Operation, name: &str) -> Option<Request> {
        let command = self.command(operation)?;
        let last_event = self.events.checked_sub(1)?;
        let attempt = operation.attempts(last_event).last()?;

        let succeeded_in = match operation.outcome(last_event) {
            Some((moment, Outcome::Done(_))) => Some(moment.event),
            _ => None,
        };
        let fate = match command {
            Command::Get(_) | Command::Read(..) => {
                let is_stale = succeeded_in.is_some_and(|event| self.is_stale_read(operation, event));
                if is_stale { Some(Token::Bad("an old value".into())) } else { None }
            }
            Command::Members { .. } | Command::Transfer(_) | Command::Compact => None,
            _ => Some(self.describe_copies(operation, succeeded_in.is_some())),
        };
        Some(Request {
            name: name.into(),
            asks: describe_command(&command, attempt.to).into(),
            answer: self.describe_answer(operation, attempt, last_event).into(),
            fate: fate.into(),
        })
    }

    /// Returns the answer to the last attempt of an operation, or the words for its absence.
    fn describe_answer(&self, operation: &Operation, attempt: &Attempt, last_event: u64) -> Token {
        match operation.outcome(last_event) {
            Some((moment, Outcome::Done(words))) => {
                let answer = match self.client_reply(moment.event) {
                    Some(Reply::Ok(client::Outcome::Value(Some(value)))) if value.len() <= QUOTED_MAX => {
                        format!("“{}”", value.escape_ascii())
                    }
                    _ => format!("“{words}”"),
                };
                // A read gets no check mark, because its value can still be stale.
                if self.is_read(operation) { Token::Text(answer) } else { Token::Good(answer) }
            }
            // An answer that leaves the outcome unknown says that the session has expired.
            Some((moment, Outcome::Unknown)) if attempt.answers.iter().any(|answer| answer.moment == *moment) => {
                Token::Bad("session expired".into())
            }
            _ if attempt.answers.iter().any(|answer| answer.moment.event <= last_event) => Token::Bad("refused".into()),
            Some(_) => Token::Text("no answer".into()),
            None => Token::Text("waiting…".into()),
        }
    }

    /// Returns the reply that a client receives in an event.
    fn client_reply(&self, event: u64) -> Option<Reply<'a>> {
        let (_, Event::Effect(Effect::Received { body, .. })) = self.recording.event(event)? else { return None };
        Reply::decode(body)
    }

    /// Whether a read has returned a value that a completed write had replaced before the read began.
    fn is_stale_read(&self, read: &Operation, answer_event: u64) -> bool {
        let Some(Command::Get(key) | Command::Read(_, key)) = self.command(read) else { return false };
        let Some(Reply::Ok(client::Outcome::Value(value))) = self.client_reply(answer_event) else { return false };

        let writes = self.writes_of(key);
        let completed = writes.iter().filter(|write| has_succeeded(write.operation, read.asked.event));
        let Some(newest_start) = completed.map(|write| write.operation.asked.event).max() else { return false };

        // The value is stale if each write that can have made it was done before the newest completed one began.
        let mut sources = writes.iter().filter(|write| write.value.is_none() || write.value == value);
        sources.all(|write| has_succeeded(write.operation, newest_start))
    }

    fn writes_of(&self, key: &[u8]) -> Vec<KeyWrite<'a>> {
        let mut writes = Vec::new();
        for operation in self.operations().flat_map(|(_, operations)| operations) {
            let (written_key, value) = match self.command(operation) {
                Some(Command::Put(key, value)) => (key, Some(value)),
                Some(
                    Command::Delete(key)
                    | Command::Append(key, _)
                    | Command::Increment(key, _)
                    | Command::CompareAndSet(key, ..),
                ) => (key, None),
                _ => continue,
            };
            if written_key == key {
                writes.push(KeyWrite { operation, value });
            }
        }
        writes
    }

    /// Says how many servers have a write.
    fn describe_copies(&self, write: &Operation, is_acknowledged: bool) -> Token {
        let copies = self.view.shown().filter(|(id, _)| self.has_write(*id, write)).count();
        if copies == 0 && is_acknowledged {
            return Token::Bad("lost: on no server".into());
        }
        if copies == 0 {
            return Token::Text("stored nowhere".into());
        }

        // A server outside the cluster counts only if it has a copy.
        let members = self.view.newest_members();
        let is_member = |id| {
            members.is_none_or(|all| [&all.voters, &all.outgoing, &all.learners].iter().any(|ids| ids.contains(&id)))
        };
        let servers = self.view.shown().filter(|(id, _)| is_member(*id) || self.has_write(*id, write)).count();
        Token::Text(format!("on {copies} of {servers} servers"))
    }

    /// Whether the log or the snapshot of a server has the entry of a write.
    fn has_write(&self, id: NodeId, write: &Operation) -> bool {
        if self.is_wiped(id) {
            return false;
        }

        // A retried write can be in several entries, and the tables know only the newest. So search the end of the log
        // too.
        let last = self.log(id).last();
        if let Some(request) = self.recording.tables().entries.request_of(write.client, write.number)
            && let Some((index, _)) = request.entry
            && index <= last
            && self.has_write_at(id, write, index)
        {
            return true;
        }
        (last.saturating_sub(SEARCHED_MAX).max(1)..=last).any(|index| self.has_write_at(id, write, index))
    }

    fn has_write_at(&self, id: NodeId, write: &Operation, index: u64) -> bool {
        let log = self.log(id);
        let term = match log.term(index) {
            // Of a leader's snapshot, a server knows only the last term. Then the newest entry up to that term counts.
            0 => self.recording.tables().entries.newest(index, log.term(log.first() - 1)),
            term => Some(term),
        };
        let Some(request) = term.and_then(|term| self.request_at(id, index, term)) else { return false };
        request.client == write.client && request.number == write.number && !self.is_unsaved(id, index)
    }
}
