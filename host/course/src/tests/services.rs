//! Tests the checks of the messages that a Raft passes to its *service* on `applyCh`: with snapshots, restarts, and
//! entries without a command.
//!
//! [`Lab`] plays the Raft. `Lab::running()` has three servers that have applied entry 1, and S1 leads term 1. A
//! [`Message`] has a word for each field, and then the values.
//!
//! The values of `APPLY` are `CommandValid`, `Command`, `CommandIndex`, `SnapshotValid`, `Snapshot` and
//! `SnapshotIndex`. So `[0, 0, 0, 1, 9, 3]` is a snapshot up to index 3, with arbitrary data. The command 0 stands for
//! an entry without a command. `lab.apply(server, index)` delivers the usual command of an index.

use super::{APPLY, Lab, Message, append, command, snapshot, success};

/// The property that a gap in the applied indexes violates.
const SKIPS: &str = "state-machine-safety";
const NO_ORDER: &str = "the check of the order on applyCh is off: ";

/// Returns a lab with five committed entries. S3 has applied one, and has got a snapshot up to index 3.
fn with_snapshot() -> Lab {
    let mut lab = Lab::running();
    (2..=5).for_each(|index| lab.commit(index, &[2]));
    lab.rpc(1, 3, "Raft.InstallSnapshot", snapshot(1, 3), &success(1, true));
    lab
}

/// Delivers a command in the message of 2020, which has no fields for snapshots.
fn apply_of_2020(lab: &mut Lab, id: i64, index: i64) {
    lab.deliver(id, &Message("bCommandValid aCommand iCommandIndex", vec![1, command(index), index]));
}

#[test]
fn a_snapshot_excuses_repeated_commands_but_no_gap() {
    for (indexes, is_wrong) in [(&[4, 5][..], false), (&[2, 4, 3, 5], false), (&[5], true), (&[2, 5], true)] {
        let mut lab = with_snapshot();
        lab.deliver(3, &Message(APPLY, vec![0, 0, 0, 1, 9, 3]));
        indexes.iter().for_each(|index| lab.apply(3, *index));
        lab.assert_reports_if(is_wrong, SKIPS);
    }
}

#[test]
fn a_snapshot_without_an_index_switches_the_order_off() {
    let messages = [
        (Message(APPLY, vec![0, 0, 0, 1, 9, 0]), "a snapshot on applyCh has no index"),
        (
            Message("bCommandValid aCommand iCommandIndex", vec![0, 9, 0]),
            "Message has no known field for snapshot_index",
        ),
    ];
    for (message, why) in messages {
        let mut lab = with_snapshot();
        lab.deliver(3, &message);
        lab.apply(3, 4);
        lab.assert_reports(&format!("{NO_ORDER}{why}"));
    }
}

#[test]
fn before_2021_a_snapshot_can_bypass_the_channel() {
    let mut lab = with_snapshot();
    apply_of_2020(&mut lab, 3, 4);
    lab.assert_reports(&format!("{NO_ORDER}a snapshot may have reached"));
    let mut lab = with_snapshot();
    apply_of_2020(&mut lab, 2, 4);
    lab.assert_reports(SKIPS);
    let mut lab = with_snapshot();
    lab.apply(3, 4);
    lab.assert_reports(SKIPS);
}

#[test]
fn only_the_first_command_after_a_restart_can_have_any_index() {
    for next in [4, 5] {
        let mut lab = with_snapshot();
        lab.crash(2);
        lab.boot(2);
        [3, next].into_iter().for_each(|index| lab.apply(2, index));
        lab.assert_reports_if(next == 5, SKIPS);
    }
}

/// Returns a lab in which entry 2 has a command, which may come from `Start`. Entry 3 is a usual one.
fn with_second_entry(second_command: i64, is_started: bool) -> Lab {
    let mut lab = Lab::running();
    if is_started {
        lab.start(1, [2, 1], second_command);
    }
    lab.accept(1, 2, append(1, [1, 1], &[[1, second_command]], 1));
    lab.commit(3, &[2]);
    lab
}

#[test]
fn a_raft_can_keep_its_own_entries_from_the_service() {
    // S2 skips entry 2. That is wrong only if the entry has a command that the service passed to `Start`.
    for (second_command, is_started) in [(0, false), (0, true), (7, false), (7, true)] {
        let mut lab = with_second_entry(second_command, is_started);
        lab.apply(2, 3);
        lab.assert_reports_if(second_command != 0 && is_started, SKIPS);
    }
}

#[test]
fn the_indexes_on_the_channel_can_leave_out_an_empty_entry() {
    for (second_command, result) in
        [(0, "state-machine-safety is off: the indexes on applyCh do not count"), (7, SKIPS)]
    {
        let mut lab = with_second_entry(second_command, false);
        lab.deliver(2, &Message(APPLY, vec![1, command(3), 2, 0, 0, 0]));
        lab.assert_reports(result);
    }
}
