//! The requests in a figure: the last operation of each client, its answer, and the fate of a write.

use super::model::{Request, Token};
use super::scene::Scene;
use crate::phrases::{QUOTED_MAX, node_names};
use crate::view::client::{Operation, Outcome};
use crate::view::label;
use raftbox_abi::client::{self, Operation as Command, Reply};
use raftbox_abi::note::ReadMode;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{ClientId, Effect, Event, NodeId};

/// The number of last entries of a log in which a write is looked for.
const SEARCHED: u64 = 1000;

/// Returns the label of an entry with this command.
pub(super) fn label(command: &Command<'_>) -> String {
    match command {
        Command::Get(_) | Command::Read(..) => "read".into(),
        _ => label::label(command),
    }
}

fn describe(command: &Command<'_>, to: NodeId) -> String {
    let names = |ids: &[u8]| node_names(&Vec::from_iter(ids.iter().map(|id| NodeId::from(*id))));
    match command {
        Command::Read(mode @ (ReadMode::Local | ReadMode::Lease), _) => format!("{} read from S{to}", mode.word()),
        Command::Get(_) | Command::Read(..) => format!("read from S{to}"),
        Command::Members { voters, learners, gone } => {
            let parts = [("add", voters), ("add learner", learners), ("remove", gone)];
            let parts =
                parts.iter().filter(|(_, ids)| !ids.is_empty()).map(|(verb, ids)| format!("{verb} {}", names(ids)));
            Vec::from_iter(parts).join(", ")
        }
        Command::Transfer(node) => format!("let S{node} lead"),
        Command::Compact => format!("snapshot on S{to}"),
        _ => format!("write {} to S{to}", label(command)),
    }
}

impl<'a> Scene<'a> {
    pub(super) fn command(&self, operation: &Operation) -> Option<Command<'a>> {
        self.recording.tables().entries.command(operation.client, operation.number)
    }

    pub(super) fn is_read(&self, operation: &Operation) -> bool {
        matches!(self.command(operation), Some(Command::Get(_) | Command::Read(..)))
    }

    /// Returns the operations that the clients have begun, each client's last one first.
    pub(super) fn operations(&self) -> impl Iterator<Item = (ClientId, impl Iterator<Item = &'a Operation>)> {
        self.recording.tables().operations.clients().map(move |(id, all)| {
            let begun = all[..all.partition_point(|one| one.asked.event < self.events)].iter().rev();
            (id, begun.filter(move |one| self.command(one).is_some_and(|command| command != Command::Register)))
        })
    }

    /// Whether it is a local read that has returned no old value. Scenarios open the session of a client with such a first request.
    fn only_opens_session(&self, operation: &Operation) -> bool {
        let answered = operation.outcome(self.events.saturating_sub(1)).map(|(moment, _)| moment.event);
        matches!(self.command(operation), Some(Command::Read(ReadMode::Local, _)))
            && answered.is_some_and(|event| !self.is_stale(operation, event))
    }

    /// Whether the log or the snapshot of a server has the entry of a write.
    fn has_write(&self, id: NodeId, operation: &Operation) -> bool {
        let (entries, log) = (&self.recording.tables().entries, self.log(id));
        let is_it = |index: u64| {
            // The term 0 means unknown: of a leader's snapshot, a server knows only the last term. Then the newest entry up to that term
            // counts.
            let term = match log.term(index) {
                0 => entries.newest(index, log.term(log.first() - 1)),
                term => Some(term),
            };
            let request = term.and_then(|term| self.request_at(id, index, term));
            request.is_some_and(|request| (request.client, request.number) == (operation.client, operation.number))
                && !self.is_unsaved(id, index)
        };
        let newest = entries.request_of(operation.client, operation.number).and_then(|request| Some(request.entry?.0));
        let last = log.last().saturating_sub(SEARCHED).max(1)..=log.last();
        !self.is_wiped(id) && newest.into_iter().filter(|index| *index <= log.last()).chain(last).any(is_it)
    }

    /// Returns the reply that a client receives in an event.
    fn client_reply(&self, event: u64) -> Option<Reply<'a>> {
        let (_, Event::Effect(Effect::Received { body, .. })) = self.recording.event(event)? else { return None };
        Reply::decode(body)
    }

    /// Whether a read has returned a value that a completed write had replaced before the read began.
    fn is_stale(&self, read: &Operation, answered: u64) -> bool {
        let Some(Command::Get(key) | Command::Read(_, key)) = self.command(read) else { return false };
        let Some(Reply::Ok(client::Outcome::Value(value))) = self.client_reply(answered) else { return false };
        // The writes of this key, each with its value if that is known.
        let puts = self.operations().flat_map(|(_, all)| all).filter_map(|one| match self.command(one)? {
            Command::Put(own, value) if own == key => Some((one, Some(value))),
            Command::Delete(own)
            | Command::Append(own, _)
            | Command::Increment(own, _)
            | Command::CompareAndSet(own, ..)
                if own == key =>
            {
                Some((one, None))
            }
            _ => None,
        });
        let puts = Vec::from_iter(puts);
        let is_done = |one: &Operation, event| matches!(one.outcome(event), Some((_, Outcome::Done(_))));
        let newest =
            puts.iter().filter(|(one, _)| is_done(one, read.asked.event)).map(|(one, _)| one.asked.event).max();
        let Some(newest) = newest else { return false };
        // Each write that can have made the value was done before the newest one began.
        let mut sources = puts.iter().filter(|(_, own)| own.is_none() || *own == value);
        sources.all(|(one, _)| is_done(one, newest))
    }

    /// Says how many servers have a write.
    fn copies(&self, write: &Operation, is_acknowledged: bool) -> Token {
        let copies = self.view.shown().filter(|(id, _)| self.has_write(*id, write)).count();
        if copies == 0 {
            return if is_acknowledged {
                Token::Bad("lost: on no server".into())
            } else {
                Token::Text("stored nowhere".into())
            };
        }
        let members = self.view.newest_members();
        let is_member = |id| {
            members.is_none_or(|all| [&all.voters, &all.outgoing, &all.learners].iter().any(|ids| ids.contains(&id)))
        };
        let servers = self.view.shown().filter(|(id, _)| is_member(*id) || self.has_write(*id, write)).count();
        Token::Text(format!("on {copies} of {servers} servers"))
    }

    fn request(&self, operation: &Operation, name: &str) -> Option<Request> {
        let (command, event) = (self.command(operation)?, self.events.checked_sub(1)?);
        let attempt = operation.attempts(event).last()?;
        let refused = attempt.answers.iter().any(|answer| answer.moment.event <= event);
        let (answer, done) = match operation.outcome(event) {
            Some((moment, Outcome::Done(words))) => {
                let answer = match self.client_reply(moment.event) {
                    Some(Reply::Ok(client::Outcome::Value(Some(value)))) if value.len() <= QUOTED_MAX => {
                        format!("“{}”", value.escape_ascii())
                    }
                    _ => format!("“{words}”"),
                };
                // The value of a read is no success in itself.
                let token = if self.is_read(operation) { Token::Text } else { Token::Good };
                (token(answer), Some(moment.event))
            }
            Some((moment, Outcome::Unknown)) if attempt.answers.iter().any(|answer| answer.moment == *moment) => {
                (Token::Bad("session expired".into()), None)
            }
            _ if refused => (Token::Bad("refused".into()), None),
            Some(_) => (Token::Text("no answer".into()), None),
            None => (Token::Text("waiting…".into()), None),
        };
        let fate = match command {
            Command::Get(_) | Command::Read(..) => {
                done.filter(|event| self.is_stale(operation, *event)).map(|_| Token::Bad("an old value".into()))
            }
            Command::Members { .. } | Command::Transfer(_) | Command::Compact => None,
            _ => Some(self.copies(operation, done.is_some())),
        };
        Some(Request {
            name: name.into(),
            asks: describe(&command, attempt.to).into(),
            answer: answer.into(),
            fate: fate.into(),
        })
    }
}

/// Returns the last request of each client that the figure shows. The last write of a client stays beside its later read. With
/// `has_reader`, C1 stands for the person who follows the lesson, and is called "You".
pub(super) fn of(now: &Scene<'_>, before: &Scene<'_>, has_reader: bool) -> Vec<Request> {
    let mut shown = Vec::new();
    for (_, all) in now.operations().filter(|(id, _)| now.parts.all_clients || now.parts.clients.contains(id)) {
        let mut all = all.peekable();
        let Some(last) = all.next() else { continue };
        if all.peek().is_none() && now.only_opens_session(last) {
            continue;
        }
        if now.is_read(last) {
            shown.extend(all.find(|one| !now.is_read(one)));
        }
        shown.push(last);
    }
    shown.shared_sort_by_key(|operation| operation.asked.event);
    let request = |operation: &Operation| {
        let name = if has_reader && operation.client == 1 { "You".into() } else { format!("C{}", operation.client) };
        let mut request = now.request(operation, &name)?;
        match before.request(operation, &name) {
            Some(old) => {
                request.asks.compare(&old.asks);
                request.answer.compare(&old.answer);
                request.fate.compare(&old.fate);
            }
            None => request.asks.new = true,
        }
        Some(request)
    };
    shown.into_iter().filter_map(request).collect()
}
