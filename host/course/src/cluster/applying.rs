//! Checks the messages on `applyCh`: each service must get the committed commands, in order and once each (figure 2, All Servers).
//!
//! A snapshot can take the place of some commands, and a Raft need not deliver the empty entries that it has added itself.

use super::LabCluster;
use super::server::{LabService, SnapshotStep, WaitingSend};
use crate::fields::{LabMessage, LabShape, Meaning};
use crate::journal::LineKind;
use crate::logs::Tip;
use crate::record::SourcePlace;
use crate::rules::{APPLYING, ApplyChecks, Level};
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_event::{NodeId, node_index};

impl LabCluster {
    /// A goroutine begins a send on `applyCh` at a place. Without a place, it has ended one.
    pub(crate) fn send_on_channel(
        &mut self,
        id: NodeId,
        goroutine: u64,
        place: Option<SourcePlace>,
        lock: Option<SourcePlace>,
    ) {
        let at = self.journal.now;
        let service = &mut self.server_mut(id).service;
        if let Some(place) = place {
            service.last_send_place = Some(place.clone());
            service.sends.insert(goroutine, WaitingSend { at, place, lock });
        } else {
            service.sends.remove(&goroutine);
        }
    }

    /// The service gets a message.
    pub(crate) fn apply(&mut self, id: NodeId, shape: &LabShape, message: &LabMessage) {
        self.require_field(shape, Meaning::CommandIndex, |cluster, why| {
            cluster.lower_apply_checks(ApplyChecks::Nothing, why);
        });
        self.require_for_check(shape, Meaning::Command, "the comparison of commands on applyCh");
        self.server_mut(id).service.messages += 1;
        if self.apply_checks == ApplyChecks::Nothing {
            return;
        }
        let index = message.unsigned(Meaning::CommandIndex);
        if message.get(Meaning::CommandValid) == Some(0) || message.has_bytes || index == 0 {
            return self.apply_snapshot(id, shape, message);
        }
        let is_in_order = self.is_in_order(id, shape, index);
        self.applied = self.applied.max(index);
        // An index that is not committed gets its line from `commit`.
        let has_line = index <= self.committed.index || !is_in_order;
        let line =
            has_line.then(|| self.journal.add_line(LineKind::Routine, id, &format!("S{id} applies index {index}")));
        let service = &mut self.servers[node_index(id)].service;
        let last_index = std::mem::replace(&mut service.last_index, index);
        let last_command = std::mem::replace(&mut service.last_command, line);
        service.highest_index = service.highest_index.max(index);
        service.has_new_snapshot = false;
        service.awaits_first_command = false;
        if self.level < Level::Logs {
            return;
        }
        let place = service.place();
        if is_in_order {
            return self.check_command(id, index, message.get(Meaning::Command).map(i64::cast_unsigned), &place);
        }
        service.got_wrong_message = true;
        let mut evidence = Vec::new();
        if last_index <= service.snapshot_index.unwrap_or(0) {
            evidence.extend(service.last_snapshot.clone());
        }
        if index <= last_index {
            evidence.extend(last_command);
        }
        let broken = format!("S{id} applies index {index} after index {last_index}");
        self.fail_on_indexes(APPLYING, id, &place, broken, &evidence);
    }

    /// Whether a service must get one of the entries after an index and up to another one.
    pub(super) fn has_command_between(&self, after: u64, last: u64) -> bool {
        let entries = self.logs.after(self.logs.up_to(self.committed, last), after);
        let has_unknown_entries = last > self.committed.index.max(after);
        has_unknown_entries || !entries.iter().all(|entry| self.logs.may_be_empty_entry(*entry))
    }

    /// Whether the service can use the command with this index next, or the watcher cannot tell.
    fn is_in_order(&mut self, id: NodeId, shape: &LabShape, index: u64) -> bool {
        let service = &self.server(id).service;
        let follows = |last: u64| index > last && !self.has_command_between(last, index - 1);
        if service.awaits_first_command || follows(service.last_index) {
            return true;
        }
        if let Some(snapshot) = service.snapshot_index {
            // Before 2022 a service refuses a stale snapshot, and ignores the commands that a snapshot has overtaken.
            let newest = snapshot.max(service.highest_index);
            if index <= newest || follows(newest) {
                return true;
            }
        }
        if service.was_offered_snapshot && !shape.has(Meaning::SnapshotIndex) {
            self.lower_apply_checks(ApplyChecks::Commands, "a snapshot may have reached a service without applyCh");
        }
        self.apply_checks < ApplyChecks::All
    }

    /// Checks that the command with a hash is the committed one at its index, and notes it as applied.
    fn check_command(&mut self, id: NodeId, index: u64, hash: Option<u64>, place: &SourcePlace) {
        let committed = self.logs.up_to(self.committed, index);
        let own = self.logs.up_to(self.server(id).log, index);
        // No majority has acknowledged this index yet, so the rules on commits decide.
        if committed.index < index {
            self.commit(id, own, index, place, "applies index");
            self.server_mut(id).service.last_command = self.journal.last_line(id).cloned();
            return;
        }
        if let Some(hash) = hash
            && self.logs.hash_in_rpcs(committed).is_some_and(|sent| sent != hash)
        {
            return self.wrong_command(id, committed, own, hash, place);
        }
        self.numbering.is_confirmed = true;
        self.merge_log(id, committed);
        self.commit(id, committed, index, place, "applies index");
        // The entries in a snapshot count as applied one by one.
        for entry in self.logs.after(self.logs.up_to(committed, self.server(id).commit), self.server(id).applied) {
            let command = self.logs.hash_in_notes(entry);
            self.journal.note(id, Body::Apply { index: entry.index, term: entry.term, command, result: 0 });
            self.server_mut(id).applied = entry.index;
        }
        self.ask_judge(id, place, &[]);
    }

    /// A service gets another command than the `committed` entry has. The log of its server has `own` there.
    fn wrong_command(&mut self, id: NodeId, committed: Tip, own: Tip, hash: u64, place: &SourcePlace) {
        let index = committed.index;
        // Some correct Rafts give the service indexes that skip their own empty entries, whose hash is 0.
        let hashes = self.logs.after(self.committed, 0).into_iter().map(|entry| self.logs.hash_in_rpcs(entry));
        if (1..).zip(hashes.filter(|sent| *sent != Some(0))).any(|command| command == (index, Some(hash))) {
            self.numbering.is_confirmed = true;
            let why = "the indexes on applyCh do not count the entries without a command";
            return self.lower_apply_checks(ApplyChecks::Nothing, why);
        }
        let own_hash = self.logs.command(own).map(|command| command.in_rpcs.unwrap_or(command.in_notes));
        let is_own = own.index == index && own_hash == Some(hash);
        let applied = if is_own { format!("its own {own}") } else { format!("another command at index {index}") };
        self.fail_on_indexes(
            APPLYING,
            id,
            place,
            format!("S{id} applies {applied}, but {committed} is committed"),
            &[],
        );
    }

    /// The service gets a message without a command: a snapshot, or an empty entry.
    fn apply_snapshot(&mut self, id: NodeId, shape: &LabShape, message: &LabMessage) {
        let index = message.unsigned(Meaning::SnapshotIndex);
        self.require_field(shape, Meaning::SnapshotIndex, |cluster, why| {
            cluster.lower_apply_checks(ApplyChecks::Commands, why);
        });
        if index == 0 && message.has_bytes {
            self.lower_apply_checks(ApplyChecks::Commands, "a snapshot on applyCh has no index");
        }
        let service = &mut self.servers[node_index(id)].service;
        // An empty entry has its index in the field for commands.
        service.snapshot_index = service.snapshot_index.max(Some(index.max(message.unsigned(Meaning::CommandIndex))));
        service.has_new_snapshot = true;
        let highest = service.highest_index;
        let is_stale = 0 < index && index < highest;
        let text = match index {
            0 => format!("S{id} delivers a message without a command, such as a snapshot"),
            _ if is_stale => format!("S{id} delivers a snapshot up to index {index}, after index {highest}"),
            _ => format!("S{id} delivers a snapshot up to index {index}"),
        };
        let place = service.last_send_place.clone().unwrap_or_default();
        service.last_snapshot =
            Some(self.journal.add_line(LineKind::Step, id, &text).at(&place).suspected_if(is_stale));
    }

    /// raftbox's own service cannot use the last message, for a reason. That is a violation even if the watcher's rules are off.
    pub(crate) fn service_refuses(&mut self, id: NodeId, reason: &str) {
        self.server_mut(id).service.got_wrong_message = true;
        let server = self.server(id);
        let LabService { last_snapshot, restart, has_new_snapshot, messages, .. } = &server.service;
        let snapshot = server.newest_snapshot();
        // If the service refuses a snapshot that is not stale, then that snapshot was taken or installed wrongly.
        let is_wrong = *has_new_snapshot && last_snapshot.as_ref().is_none_or(|line| !line.is_suspect);
        let snapshot_lines = snapshot.into_iter().flat_map(SnapshotStep::lines);
        let mut evidence = Vec::from_iter(snapshot_lines.map(|line| line.clone().suspected_if(is_wrong)));
        // If it refuses the first message after a restart, and no snapshot came between, the restart is the suspect.
        if let Some(restart) = restart
            && *messages <= 1
            && !snapshot.is_some_and(|snapshot| snapshot.line.is_after(restart))
        {
            evidence.push(restart.clone().suspected_if(true));
        }
        evidence.extend(last_snapshot.clone());
        let breach = Breach::new(APPLYING.name, self.journal.last_event(), format!("S{id} {reason}"));
        let account = self.account(APPLYING, id, &server.service.place(), breach, &evidence);
        self.finding.get_or_insert(account);
    }
}
