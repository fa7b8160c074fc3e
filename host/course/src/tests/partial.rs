//! Tests Rafts that raftbox cannot follow, for example because of unknown fields. It must report no wrong step, and
//! name the rules that it has switched off.
//!
//! [`Lab`] plays the Raft. `Lab::running()` has three servers with entry 1, and S1 leads term 1. A [`Message`] has a
//! word for each field, with a letter for its kind, and then the values.
//!
//! An entry is written `[index, term]`, but `[term, command]` in the list of an `append`. The helpers take these
//! arguments:
//!
//! ```text
//! campaign(candidate, receiver, term, last entry)     sends a RequestVote
//! elect(candidate, voter, term, last entry)           a whole RequestVote that is granted
//! append(term, previous entry, entries, commit)       an AppendEntries request
//! accept(from, to, request)                           a whole AppendEntries that succeeds
//! start(leader, entry, command)                       the leader appends a client's command
//! commit(index, followers)                            S1 appends an entry, and these followers accept it
//! call, handle, reply                                 an RPC is sent, its handler begins, and it returns
//! ```

use super::{Lab, Message, SECOND, append, command, granted, snapshot, success, vote};
use crate::record::RecordKind;

#[test]
fn a_leader_goes_on_after_its_crash() {
    let mut lab = Lab::running();
    lab.crash(1);
    lab.accept(1, 2, append(1, [1, 1], &[[1, command(2)]], 1));
    lab.campaign(2, 3, 2, [2, 1]);
    lab.assert_reports("all rules are off: a server went on as a leader after its crash");
}

#[test]
fn entries_travel_without_a_previous_index() {
    let mut lab = Lab::running();
    let request = Message("iTerm [Log iTerm aCommand ]", vec![1, 2, 1, command(1), 1, command(2)]);
    lab.rpc(1, 2, "Raft.Synchronize", request, &success(1, true));
    lab.campaign(2, 3, 2, [2, 1]);
    lab.assert_reports("the rules on logs are off: Synchronize has entries");
}

#[test]
fn entries_follow_a_snapshot_in_the_same_request() {
    // With `bytes` = 0 the snapshot is empty. Then the rules stay on, and find that the request puts command 2 at index
    // 1.
    for (bytes, result) in [(9, "the rules on logs are off: AppendEntries has a snapshot"), (0, "log-matching")] {
        let mut lab = Lab::running();
        lab.commit(2, &[2]);
        let words = "iTerm iPrevLogIndex iPrevLogTerm iLeaderCommit ySnapshot [Entries iTerm aCommand ]";
        lab.accept(1, 3, Message(words, vec![1, 0, 0, 1, bytes, 1, 1, command(2)]));
        lab.assert_reports(result);
    }
}

#[test]
fn acknowledgements_travel_in_requests_of_their_own() {
    let mut lab = Lab::new();
    lab.elect(1, 2, 1, [0, 0]);
    lab.accept(1, 2, append(1, [0, 0], &[], 0));
    lab.rpc(1, 2, "Raft.AppendEntries", append(1, [0, 0], &[[1, command(1)]], 0), &success(1, false));
    lab.call(1, 2, "Raft.AppendEntries", append(1, [1, 1], &[], 1));
    lab.assert_reports("the rules on logs are off: the first entry is committed without");
}

#[test]
fn a_reply_comes_from_an_unseen_handler() {
    let mut lab = Lab::running();
    let call = lab.campaign(2, 3, 2, [1, 1]);
    lab.returns(&call);
    lab.call(2, 3, "Raft.AppendEntries", append(2, [1, 1], &[], 1));
    lab.assert_reports("all rules are off: the handler of RequestVote is no method");
}

#[test]
fn the_handler_of_an_equal_call_is_not_unseen() {
    let mut lab = Lab::running();
    let [first, _] = [0; 2].map(|_| lab.campaign(2, 3, 2, [1, 1]));
    lab.handle(&first);
    lab.save(3);
    lab.reply(&first, &granted(2));
    lab.assert_silent();
}

#[test]
fn a_service_calls_another_one_through_the_ends_of_its_raft() {
    let mut lab = Lab::running();
    let call = lab.call(2, 1, "KVServer.PutAppend", Message("sKey sValue", vec![1, 2]));
    lab.returns(&call);
    lab.assert_silent();
    let mut lab = Lab::running();
    (2..=3).for_each(|index| lab.commit(index, &[2]));
    lab.call(1, 3, "KVServer.InstallSnapshot", snapshot(1, 2));
    lab.accept(1, 3, append(1, [2, 1], &[[1, command(3)]], 2));
    lab.assert_reports("all rules are off: the handler of KVServer.InstallSnapshot is no method");
}

#[test]
fn a_group_starts_from_an_unseen_state() {
    let mut lab = Lab::running();
    for id in 4..=6 {
        lab.save(id);
        lab.boot(id);
    }
    lab.elect(4, 5, 8, [20, 7]);
    lab.assert_reports("all rules are off: a server starts with a saved state");
}

#[test]
fn a_test_kills_a_server_and_goes_on() {
    // `killed` is the number of servers that get `Kill`: only S1, or all of them.
    for killed in [1, 3] {
        let mut lab = Lab::running();
        (1..=killed).for_each(|id| lab.report(RecordKind::Kill, id, &[]));
        lab.now += 2 * SECOND;
        lab.call(2, 3, "Raft.RequestVote", vote(2, 2, [1, 1]));
        lab.assert_reports_if(killed == 1, "all rules are off: S1 got Kill without");
    }
}

#[test]
fn servers_share_a_channel() {
    let mut lab = Lab::running();
    lab.report(RecordKind::Shared, 3, &[]);
    lab.apply(3, 1);
    lab.assert_reports("state-machine-safety is off: two calls of Make got the same applyCh");
}

#[test]
fn a_field_has_an_unknown_name() {
    let applies = [
        ("bCommandValid aCommand iSlot", "state-machine-safety is off: Message has no known field for command_index"),
        (
            "bCommandValid aOp iCommandIndex",
            "the comparison of commands on applyCh is off: Message has no known field for command;",
        ),
    ];
    for (words, result) in applies {
        let mut lab = Lab::running();
        lab.commit(2, &[2]);
        lab.deliver(2, &Message(words, vec![1, command(2), 2]));
        lab.assert_reports(result);
    }
    let requests = [
        ("iTerm iPrevLogIndex iPrevLogTerm iSafe [Entries iTerm aCommand ]", "the check of commit indexes in requests"),
        ("iTerm iPrevLogIndex iPrevLogTerm iLeaderCommit [Entries iTerm yData ]", "the comparison of commands is off"),
    ];
    for (words, result) in requests {
        let mut lab = Lab::running();
        lab.accept(1, 2, Message(words, vec![1, 1, 1, 1, 0]));
        lab.assert_reports(result);
    }
}

#[test]
fn one_run_names_all_unknown_fields() {
    let mut lab = Lab::running();
    lab.accept(1, 2, Message("iEpoch iPrevLogIndex iBefore iSafe [Entries iTerm aCommand ]", vec![1, 1, 1, 1, 0]));
    lab.deliver(2, &Message("bCommandValid aOp iSlot", vec![1, command(2), 2]));
    let result = lab.result(false);
    let keys = ["term", "prev_log_term", "leader_commit", "command_index", "command"];
    assert!(keys.iter().all(|key| result.contains(&format!("no known field for {key};"))), "{result}");
    assert_eq!(result.lines().count(), keys.len(), "{result}");
}
