//! The messages on `applyCh`.

use super::{Cluster, Place};
use crate::fields::{Meaning, Message};
use crate::journal::Weight;
use crate::rules::{APPLYING, Level};
use raftbox_abi::note::Body;
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeMap;

/// The service above a server, in one boot.
#[derive(Debug, Default)]
pub(super) struct Service {
    /// The last index that it got, and the highest one.
    last: u64,
    pub(super) highest: u64,
    /// Whether it may have a snapshot that is newer than the last index, and whether it may ever have had one.
    has_new_snapshot: bool,
    had_snapshot: bool,
    /// The sends that wait, by goroutine.
    pub(super) sends: BTreeMap<u64, WaitingSend>,
    /// The place of the last send.
    place: Option<Place>,
}

/// A send on `applyCh` that the service has not received yet.
#[derive(Debug)]
pub(super) struct WaitingSend {
    pub(super) at: Micros,
    pub(super) place: Place,
    /// The place where its goroutine took the lock, if it holds it.
    pub(super) lock: Option<Place>,
}

impl Service {
    pub(super) fn new(is_restart: bool) -> Self {
        Self { has_new_snapshot: is_restart, ..Self::default() }
    }

    /// Returns the last index that it has, if that is known.
    pub(super) fn known(&self) -> Option<u64> {
        (!self.has_new_snapshot).then_some(self.highest)
    }
}

impl Cluster {
    /// A goroutine begins a send on `applyCh` at a place, or has ended one.
    pub(crate) fn send_on_channel(&mut self, id: NodeId, goroutine: u64, place: Option<Place>, lock: Option<Place>) {
        let (now, service) = (self.journal.now, &mut self.server(id).service);
        match place {
            Some(place) => {
                service.place = Some(place.clone());
                service.sends.insert(goroutine, WaitingSend { at: now, place, lock });
            }
            None => drop(service.sends.remove(&goroutine)),
        }
    }

    /// The service gets a message.
    pub(crate) fn apply(&mut self, id: NodeId, message: &Message) {
        let index = message.get(Meaning::CommandIndex).and_then(|index| u64::try_from(index).ok()).unwrap_or(0);
        let service = &mut self.server(id).service;
        if message.get(Meaning::CommandValid) == Some(0) || message.has_bytes || index == 0 {
            (service.has_new_snapshot, service.had_snapshot) = (true, true);
            self.journal.tell(
                Weight::Rpc,
                [id, 0],
                &format!("S{id} delivers a message without a command, such as a snapshot"),
            );
            return;
        }
        let (last, place) =
            (std::mem::replace(&mut service.last, index), service.place.clone().unwrap_or("applyCh".into()));
        // Before 2022 a service refuses a stale snapshot, and ignores the commands that a snapshot has overtaken.
        let is_in_order = index == last + 1 || std::mem::take(&mut service.has_new_snapshot) || service.had_snapshot;
        (service.highest, service.has_new_snapshot) = (service.highest.max(index), false);
        self.applied = self.applied.max(index);
        if index <= self.decided.index || !is_in_order {
            self.journal.tell(Weight::Routine, [id, 0], &format!("S{id} applies index {index}"));
        }
        if self.level < Level::Logs {
            return;
        }
        let hash = message.get(Meaning::Command).map(i64::cast_unsigned);
        if !is_in_order {
            return self.doubt(APPLYING, id, &place, format!("S{id} applies index {index} after index {last}"), &[]);
        }
        let (entry, own) = (self.logs.up_to(self.decided, index), self.logs.up_to(self.get(id).log, index));
        if entry.index < index {
            return self.commit(id, own, index, &place, "applies index");
        }
        let sent = self.logs.command(entry).and_then(|command| command.sent);
        if hash.zip(sent).is_some_and(|(hash, sent)| hash != sent) {
            let is_own =
                own.index == index && self.logs.command(own).is_some_and(|one| one.sent.or(Some(one.noted)) == hash);
            let applied = if is_own { format!("its own {own}") } else { format!("another command at index {index}") };
            return self.doubt(APPLYING, id, &place, format!("S{id} applies {applied}, but {entry} is committed"), &[]);
        }
        self.numbering.is_confirmed = true;
        self.merge_log(id, entry);
        self.commit(id, entry, index, &place, "applies index");
        // The entries in a snapshot count as applied one by one.
        for entry in self.logs.after(self.logs.up_to(entry, self.get(id).commit), self.get(id).applied) {
            let command = self.logs.command(entry).map_or(0, |command| command.noted);
            self.journal.note(id, Body::Apply { index: entry.index, term: entry.term, command, result: 0 });
            self.server(id).applied = entry.index;
        }
        self.consult(id, &place, &[]);
    }
}
