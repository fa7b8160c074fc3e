//! The messages on `applyCh`.

use super::partial::Applies;
use super::snapshots::Compaction;
use super::{Cluster, Place};
use crate::fields::{Meaning, Message, Shape};
use crate::journal::{Told, Weight};
use crate::rules::{APPLYING, Level};
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_event::{Micros, NodeId};
use std::collections::BTreeMap;

/// The service above a server, in one boot.
#[derive(Debug, Default)]
pub(super) struct Service {
    /// The last index that it got, and the highest one.
    last: u64,
    pub(super) highest: u64,
    /// The highest index in a message without a command, such as a snapshot.
    snapshot: Option<u64>,
    /// The line of the last such message. It is a wrong step if the service had later commands already.
    pub(super) last_snapshot: Option<Told>,
    /// The line of the last command.
    last_command: Option<Told>,
    /// Whether a message has come out of order, or is of no use to it.
    pub(super) is_confused: bool,
    /// Whether it got such a message after the last command.
    has_new_snapshot: bool,
    /// Whether it has got no command since a restart. It reads the saved snapshot itself, so any index can be next.
    is_restarted: bool,
    /// The line of its restart, and the number of messages since then.
    pub(super) restart: Option<Told>,
    messages: u64,
    /// Whether a request with a snapshot has reached its Raft.
    pub(super) was_offered_snapshot: bool,
    /// The sends that wait, by goroutine.
    pub(super) sends: BTreeMap<u64, WaitingSend>,
    /// The place of the last send.
    pub(super) place: Option<Place>,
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
    pub(super) fn new(is_restarted: bool) -> Self {
        Self { is_restarted, ..Self::default() }
    }

    /// Returns the last index that it has, if that is known.
    pub(super) fn known(&self) -> Option<u64> {
        (!self.has_new_snapshot && !self.is_restarted).then_some(self.highest)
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

    /// raftbox's own service cannot use the last message. That is a violation even if the watcher sees too little for its rules.
    pub(crate) fn refuse(&mut self, id: NodeId, words: &str) {
        self.server(id).service.is_confused = true;
        let (service, moment) = (&self.get(id).service, self.journal.moment());
        let place = service.place.clone().unwrap_or("applyCh".into());
        let last = self.get(id).last_compaction();
        let has_new_snapshot =
            last.is_some_and(|last| service.restart.as_ref().is_none_or(|restart| last.told.is_after(restart)));
        let restart =
            service.restart.clone().filter(|_| service.messages <= 1 && !has_new_snapshot).map(Told::suspected);
        // A snapshot that does not fit its index was taken or installed wrongly.
        let is_wrong = service.has_new_snapshot && service.last_snapshot.as_ref().is_none_or(|last| !last.is_suspect);
        let steps = last.into_iter().flat_map(Compaction::steps).cloned();
        let steps = steps.map(|told| if is_wrong { told.suspected() } else { told });
        let evidence = Vec::from_iter(steps.chain(restart).chain(service.last_snapshot.clone()));
        let breach = Breach::new(APPLYING.name, moment, format!("S{id} {words}"));
        let account = self.account(APPLYING, id, &place, breach, &evidence);
        self.finding.get_or_insert(account);
    }

    /// Whether a service must get one of the entries after an index and up to another one. A Raft can keep its own empty entries.
    pub(super) fn has_command(&self, after: u64, last: u64) -> bool {
        let entries = self.logs.after(self.logs.up_to(self.decided, last), after);
        last > self.decided.index.max(after) || !entries.iter().all(|entry| self.logs.is_empty_entry(*entry))
    }

    /// Whether the service can use the command with an index next.
    fn is_in_order(&mut self, id: NodeId, shape: &Shape, index: u64) -> bool {
        let Service { last, highest, snapshot, is_restarted, was_offered_snapshot, .. } = self.get(id).service;
        let follows = |last: u64| index > last && !self.has_command(last, index - 1);
        // Before 2022 a service refuses a stale snapshot, and ignores the commands that a snapshot has overtaken.
        let follows_snapshot = |snapshot: u64| index <= snapshot.max(highest) || follows(snapshot.max(highest));
        if follows(last) || is_restarted || snapshot.is_some_and(follows_snapshot) {
            return true;
        }
        if was_offered_snapshot && !shape.has(Meaning::SnapshotIndex) {
            self.narrow(Applies::Commands, "a snapshot may have reached a service without applyCh");
        }
        self.applies < Applies::All
    }

    /// Whether a command has an index if the committed entries without a command have none.
    fn counts_commands(&mut self, index: u64, hash: Option<u64>) -> bool {
        let entries = self.logs.after(self.decided, 0).into_iter();
        let commands = entries.map(|entry| self.logs.command(entry).and_then(|command| command.sent));
        (1..).zip(commands.filter(|sent| *sent != Some(0))).any(|command| command == (index, hash))
    }

    /// The service gets a message without a command. `index` is its index of a command, which an empty entry has.
    fn deliver_other(&mut self, id: NodeId, shape: &Shape, message: &Message, index: u64) {
        let own = message.index(Meaning::SnapshotIndex);
        self.demand_field(shape, Meaning::SnapshotIndex, |cluster, why| cluster.narrow(Applies::Commands, why));
        if own == 0 && message.has_bytes {
            self.narrow(Applies::Commands, "a snapshot on applyCh has no index");
        }
        let service = &mut self.server(id).service;
        (service.snapshot, service.has_new_snapshot) = (service.snapshot.max(Some(own.max(index))), true);
        let text = format!("S{id} delivers a message without a command, such as a snapshot");
        let text = if own > 0 { format!("S{id} delivers a snapshot up to index {own}") } else { text };
        let Service { highest, place, .. } = &self.get(id).service;
        let (is_old, place) = ((1..*highest).contains(&own), place.clone().unwrap_or_default());
        let text = if is_old { format!("{text}, after index {highest}") } else { text };
        let told = self.journal.tell(Weight::Rpc, [id, 0], &text).at(&place);
        self.server(id).service.last_snapshot = Some(if is_old { told.suspected() } else { told });
    }

    /// The service gets a message.
    pub(crate) fn apply(&mut self, id: NodeId, shape: &Shape, message: &Message) {
        self.demand_field(shape, Meaning::CommandIndex, |cluster, why| cluster.narrow(Applies::Nothing, why));
        self.demand_for_part(shape, Meaning::Command, "the comparison of commands on applyCh");
        self.server(id).service.messages += 1;
        if self.applies == Applies::Nothing {
            return;
        }
        let index = message.index(Meaning::CommandIndex);
        if message.get(Meaning::CommandValid) == Some(0) || message.has_bytes || index == 0 {
            return self.deliver_other(id, shape, message, index);
        }
        let is_in_order = self.is_in_order(id, shape, index);
        let service = &mut self.server(id).service;
        let snapshot = service.snapshot.unwrap_or(0);
        let (last, place) =
            (std::mem::replace(&mut service.last, index), service.place.clone().unwrap_or("applyCh".into()));
        (service.highest, service.has_new_snapshot, service.is_restarted) = (service.highest.max(index), false, false);
        self.applied = self.applied.max(index);
        let told = (index <= self.decided.index || !is_in_order)
            .then(|| self.journal.tell(Weight::Routine, [id, 0], &format!("S{id} applies index {index}")));
        let before = std::mem::replace(&mut self.server(id).service.last_command, told);
        if self.level < Level::Logs {
            return;
        }
        let hash = message.get(Meaning::Command).map(i64::cast_unsigned);
        if !is_in_order {
            let service = &mut self.server(id).service;
            service.is_confused = true;
            let evidence =
                [service.last_snapshot.clone().filter(|_| last <= snapshot), before.filter(|_| index <= last)];
            return self.doubt(
                APPLYING,
                id,
                &place,
                format!("S{id} applies index {index} after index {last}"),
                &evidence,
            );
        }
        let (entry, own) = (self.logs.up_to(self.decided, index), self.logs.up_to(self.get(id).log, index));
        if entry.index < index {
            self.commit(id, own, index, &place, "applies index");
            self.server(id).service.last_command = self.journal.last(id).cloned();
            return;
        }
        let sent = self.logs.command(entry).and_then(|command| command.sent);
        if hash.zip(sent).is_some_and(|(hash, sent)| hash != sent) {
            if self.counts_commands(index, hash) {
                self.numbering.is_confirmed = true;
                return self
                    .narrow(Applies::Nothing, "the indexes on applyCh do not count the entries without a command");
            }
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
