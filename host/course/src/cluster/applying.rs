//! Checks the messages on `applyCh`, the Go channel on which a student's Raft passes commands to its *service*.
//!
//! Each service must get the committed commands, in order and once each (figure 2, All Servers). A snapshot can take
//! the place of some commands, and a Raft need not deliver the empty entries that it has added itself:
//!
//! ```text
//! committed log              1: a    2: empty    3: b    4: c
//! 1, 3, 4                    right: entry 2 has no command
//! 1, snapshot up to 3, 4     right
//! 1, 4                       wrong: b is missing
//! ```
//!
//! The *watcher*, which reads the steps of a test, calls the `on_…` methods. It knows a command only by its hash, and
//! a log by its last entry, a [`Tip`]. A [`LabShape`] says which fields the student's message type has. If the watcher
//! cannot follow the messages, it lowers [`ApplyChecks`] instead of blaming the student.
//!
//! A step adds a *line* of text to the journal, and *notes* for raftbox's *judge* of Raft. The *account* of a violation
//! quotes earlier lines as evidence, and names a *place* in the student's code.

use super::LabCluster;
use super::server::{LabService, SnapshotStep, WaitingSend};
use crate::fields::{LabMessage, LabShape, Meaning};
use crate::journal::{JournalLine, LineKind};
use crate::logs::Tip;
use crate::record::SourcePlace;
use crate::rules::{APPLYING, ApplyChecks, Level};
use raftbox_abi::note::Body;
use raftbox_check::Breach;
use raftbox_event::{NodeId, node_index};

/// The hash of an entry without a command.
const EMPTY_ENTRY_HASH: u64 = 0;

impl LabCluster {
    /// A goroutine begins a send on `applyCh` at `place`. Without a place, it has ended its send.
    ///
    /// `lock` is the place where it took its Raft's lock, if it holds that. A send that never ends can explain why a
    /// cluster stands still.
    pub(crate) fn on_channel_send(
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
    pub(crate) fn on_apply(&mut self, id: NodeId, shape: &LabShape, message: &LabMessage) {
        // Switch off the checks whose fields the message lacks.
        self.require_field(shape, Meaning::CommandIndex, |cluster, why| {
            cluster.lower_apply_checks(ApplyChecks::Nothing, why);
        });
        self.require_for_check(shape, Meaning::Command, "the comparison of commands on applyCh");

        self.server_mut(id).service.messages += 1;
        if self.apply_checks == ApplyChecks::Nothing {
            return;
        }

        let index = message.unsigned(Meaning::CommandIndex);
        let is_marked_invalid = message.get(Meaning::CommandValid) == Some(0);
        if is_marked_invalid || message.has_bytes || index == 0 {
            self.apply_snapshot(id, shape, message);
        } else {
            let hash = message.get(Meaning::Command).map(i64::cast_unsigned);
            self.apply_command(id, shape, index, hash);
        }
    }

    /// The service gets a command. Checks its order, and then its content.
    fn apply_command(&mut self, id: NodeId, shape: &LabShape, index: u64, hash: Option<u64>) {
        let is_in_order = self.check_order(id, shape, index);
        self.applied = self.applied.max(index);

        // An index that is in order but not committed gets its line from `check_commit`.
        let line = if is_in_order && index > self.committed.index {
            None
        } else {
            Some(self.journal.add_line(LineKind::Routine, id, &format!("S{id} applies index {index}")))
        };

        let service = &mut self.servers[node_index(id)].service;
        let previous_index = std::mem::replace(&mut service.last_index, index);
        let previous_line = std::mem::replace(&mut service.last_command, line);
        service.highest_index = service.highest_index.max(index);
        service.has_new_snapshot = false;
        service.awaits_first_command = false;

        // Both verdicts need the logs, which the watcher may have given up on.
        if self.level < Level::Logs {
            return;
        }
        if is_in_order {
            let place = service.place();
            self.check_command(id, index, hash, &place);
        } else {
            self.report_wrong_order(id, index, previous_index, previous_line);
        }
    }

    /// Reports that a service gets `index` after the command with `previous_index`.
    fn report_wrong_order(&mut self, id: NodeId, index: u64, previous_index: u64, previous_line: Option<JournalLine>) {
        let service = &mut self.server_mut(id).service;
        service.got_wrong_message = true;
        let place = service.place();

        // Quote a snapshot that has reached the previous command, and that command if the index does not advance.
        let mut evidence = Vec::new();
        if previous_index <= service.snapshot_index.unwrap_or(0) {
            evidence.extend(service.last_snapshot.clone());
        }
        if index <= previous_index {
            evidence.extend(previous_line);
        }

        let violation = format!("S{id} applies index {index} after index {previous_index}");
        self.fail_on_indexes(APPLYING, id, &place, violation, &evidence);
    }

    /// Whether a service must get one of the entries `after + 1..=last`. An uncommitted one counts as a command.
    pub(super) fn has_command_between(&self, after: u64, last: u64) -> bool {
        let entries = self.logs.entries_after(self.logs.up_to(self.committed, last), after);
        let has_unknown_entries = last > self.committed.index.max(after);
        has_unknown_entries || !entries.iter().all(|entry| self.logs.may_be_empty_entry(*entry))
    }

    /// Whether `index` comes after `previous`, with at most empty entries between them.
    fn is_next_command(&self, previous: u64, index: u64) -> bool {
        index > previous && !self.has_command_between(previous, index - 1)
    }

    /// Returns whether the service can use the command with this index next.
    ///
    /// If the watcher cannot tell, it switches the check of the order off, and returns `true`.
    fn check_order(&mut self, id: NodeId, shape: &LabShape, index: u64) -> bool {
        // After a restart, the service reads the saved snapshot itself. So any index can be the first.
        let service = &self.server(id).service;
        if service.awaits_first_command || self.is_next_command(service.last_index, index) {
            return true;
        }

        // In the labs before 2022, a service refuses a stale snapshot, and ignores the commands that one has overtaken.
        if let Some(snapshot_index) = service.snapshot_index {
            let newest = snapshot_index.max(service.highest_index);
            if index <= newest || self.is_next_command(newest, index) {
                return true;
            }
        }

        if service.was_offered_snapshot && !shape.has(Meaning::SnapshotIndex) {
            self.lower_apply_checks(ApplyChecks::Commands, "a snapshot may have reached a service without applyCh");
        }
        let checks_order = self.apply_checks == ApplyChecks::All;
        !checks_order
    }

    /// Checks that the command with a hash is the committed one at its index, and notes it as applied.
    fn check_command(&mut self, id: NodeId, index: u64, hash: Option<u64>, place: &SourcePlace) {
        let committed = self.logs.up_to(self.committed, index);
        let local = self.logs.up_to(self.server(id).log, index);

        // No majority has acknowledged this index yet, so the rules on commits decide.
        if committed.index < index {
            self.check_commit(id, local, index, place, "applies index");
            self.server_mut(id).service.last_command = self.journal.last_line(id).cloned();
            return;
        }

        if let Some(hash) = hash
            && self.logs.hash_in_rpcs(committed).is_some_and(|sent| sent != hash)
        {
            self.report_wrong_command(id, committed, local, hash, place);
            return;
        }

        // The command fits its index. So the watcher reads the lab's indexes rightly, and the server has this entry.
        self.numbering.is_confirmed = true;
        self.merge_log(id, committed);
        self.check_commit(id, committed, index, place, "applies index");
        self.note_applied_entries(id, committed);
        self.fail_if_judge_objects(id, place, &[]);
    }

    /// Notes the entries of a log as applied, up to the server's commit index. Those in a snapshot count one by one.
    fn note_applied_entries(&mut self, id: NodeId, log: Tip) {
        let applicable = self.logs.up_to(log, self.server(id).commit);
        for entry in self.logs.entries_after(applicable, self.server(id).applied) {
            let command = self.logs.hash_in_notes(entry);
            self.journal.note(id, Body::Apply { index: entry.index, term: entry.term, command, result: 0 });
            self.server_mut(id).applied = entry.index;
        }
    }

    /// Reports that a service gets another command than the `committed` entry has. Its server's log has `local` there.
    fn report_wrong_command(&mut self, id: NodeId, committed: Tip, local: Tip, hash: u64, place: &SourcePlace) {
        let index = committed.index;

        // Some correct Rafts give the service indexes that skip their own empty entries.
        if self.is_nth_command(index, hash) {
            self.numbering.is_confirmed = true;
            let why = "the indexes on applyCh do not count the entries without a command";
            self.lower_apply_checks(ApplyChecks::Nothing, why);
            return;
        }

        let local_hash = self.logs.command(local).map(|command| command.in_rpcs.unwrap_or(command.in_notes));
        let is_local_entry = local.index == index && local_hash == Some(hash);
        let applied =
            if is_local_entry { format!("its own {local}") } else { format!("another command at index {index}") };
        let violation = format!("S{id} applies {applied}, but {committed} is committed");
        self.fail_on_indexes(APPLYING, id, place, violation, &[]);
    }

    /// Whether the `n`-th committed command has this hash. The count starts at 1, and skips empty entries.
    fn is_nth_command(&self, n: u64, hash: u64) -> bool {
        let entries = self.logs.entries_after(self.committed, 0);
        let hashes = entries.into_iter().map(|entry| self.logs.hash_in_rpcs(entry));
        let commands = hashes.filter(|sent| *sent != Some(EMPTY_ENTRY_HASH));
        (1..).zip(commands).any(|(position, sent)| position == n && sent == Some(hash))
    }

    /// The service gets a message without a command: a snapshot, or an empty entry.
    fn apply_snapshot(&mut self, id: NodeId, shape: &LabShape, message: &LabMessage) {
        // Without the index of a snapshot, the index of the next command is unknown.
        let index = message.unsigned(Meaning::SnapshotIndex);
        self.require_field(shape, Meaning::SnapshotIndex, |cluster, why| {
            cluster.lower_apply_checks(ApplyChecks::Commands, why);
        });
        if index == 0 && message.has_bytes {
            self.lower_apply_checks(ApplyChecks::Commands, "a snapshot on applyCh has no index");
        }

        // An empty entry has its index in the field for commands.
        let last_covered = index.max(message.unsigned(Meaning::CommandIndex));
        let service = &mut self.servers[node_index(id)].service;
        service.snapshot_index = service.snapshot_index.max(Some(last_covered));
        service.has_new_snapshot = true;

        // A stale snapshot is no violation, because a service may refuse it. But it is a suspect for a later one.
        let highest = service.highest_index;
        let is_stale = 0 < index && index < highest;
        let text = match index {
            0 => format!("S{id} delivers a message without a command, such as a snapshot"),
            _ if is_stale => format!("S{id} delivers a snapshot up to index {index}, after index {highest}"),
            _ => format!("S{id} delivers a snapshot up to index {index}"),
        };
        let place = service.last_send_place.clone().unwrap_or_default();
        let line = self.journal.add_line(LineKind::Step, id, &text);
        service.last_snapshot = Some(line.with_place(&place).suspected_if(is_stale));
    }

    /// The service cannot use the last message. Only raftbox's own service reports this.
    ///
    /// That is a violation even if the watcher's rules are off.
    pub(crate) fn on_service_refusal(&mut self, id: NodeId, reason: &str) {
        self.server_mut(id).service.got_wrong_message = true;
        let server = self.server(id);
        let LabService { last_snapshot, restart, has_new_snapshot, messages, .. } = &server.service;
        let snapshot = server.newest_snapshot();

        // If the service refuses a snapshot that is not stale, then that snapshot was taken or installed wrongly.
        let blames_snapshot = *has_new_snapshot && last_snapshot.as_ref().is_none_or(|line| !line.is_suspect);
        let snapshot_lines = snapshot.into_iter().flat_map(SnapshotStep::lines);
        let mut evidence = Vec::from_iter(snapshot_lines.map(|line| line.clone().suspected_if(blames_snapshot)));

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
