//! Tests that raftbox accepts correct Rafts that look wrong. Most tests also script the nearest wrong Raft, which shows
//! that the rule is on.
//!
//! [`Lab`] plays the Raft. `Lab::running()` has three servers with entry 1, and S1 leads term 1. An entry is written
//! `[index, term]`, but `[term, command]` in the list of an `append`.
//!
//! The helpers take these arguments:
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

const APPEND: &str = "Raft.AppendEntries";
const VOTE: &str = "Raft.RequestVote";

/// Returns a lab in which S1 has the entries 2 to 4, and has not sent them.
fn with_unsent_entries() -> Lab {
    let mut lab = Lab::running();
    (2..=4).for_each(|index| lab.start(1, [index, 1], command(index)));
    lab
}

/// Returns the request of term 1 with one entry.
fn entry(index: i64) -> Message {
    append(1, [index - 1, 1], &[[1, command(index)]], 1)
}

#[test]
fn a_handler_can_save_an_entry_after_the_tester_has_deleted_its_server() {
    for is_wrong in [false, true] {
        let mut lab = with_unsent_entries();
        let call = lab.call(1, 2, APPEND, entry(2));
        lab.crash(2);
        if !is_wrong {
            lab.handle(&call);
        }
        lab.boot(2);
        lab.campaign(2, 3, 2, [2, 1]);
        lab.assert_reports_if(is_wrong, "last-log-entry");
    }
}

#[test]
fn a_handler_that_began_earlier_can_run_later() {
    for is_wrong in [false, true] {
        let mut lab = with_unsent_entries();
        let third = lab.call(1, 2, APPEND, entry(3));
        if !is_wrong {
            lab.handle(&third);
        }
        lab.accept(1, 2, entry(2));
        lab.accept(1, 2, entry(4));
        lab.assert_reports_if(is_wrong, "previous-entry");
    }
}

#[test]
fn a_leader_can_have_entries_that_it_has_never_sent() {
    // After its restart, the server claims entries up to index 5. Only S1 has led term 1, so only S1 can have them.
    for id in [1, 2] {
        let mut lab = Lab::running();
        lab.crash(id);
        lab.boot(id);
        lab.campaign(id, 3, 2, [5, 1]);
        lab.assert_reports_if(id == 2, "last-log-entry");
    }
}

#[test]
fn a_leader_can_repeat_a_request_after_its_crash() {
    let mut lab = with_unsent_entries();
    lab.call(1, 3, APPEND, entry(2));
    lab.crash(1);
    lab.accept(1, 2, entry(2));
    lab.campaign(2, 3, 2, [2, 1]);
    lab.assert_silent();
}

#[test]
fn requests_of_two_types_can_have_the_same_values() {
    let mut lab = Lab::running();
    let other = lab.call(2, 3, "Raft.Probe", Message("iA iB iC iD", vec![2, 2, 1, 1]));
    lab.campaign(2, 3, 2, [1, 1]);
    // The handler has another name than its method, as a method of a value has.
    lab.handle(&super::Call { method: "raft.Raft", message: other.message.clone(), ..other });
    lab.reply(&other, &granted(1));
    lab.assert_silent();
}

#[test]
fn a_late_pre_vote_is_no_vote() {
    for method in ["Raft.PreVote", VOTE] {
        let mut lab = Lab::running();
        let late = lab.call(2, 3, method, vote(2, 2, [1, 1]));
        lab.campaign(2, 3, 2, [1, 1]);
        lab.handle(&late);
        lab.reply(&late, &granted(1));
        lab.assert_reports_if(method == VOTE, "saved-before-reply");
    }
}

#[test]
fn a_vote_for_the_last_leader_can_be_saved_already() {
    // S3 grants the vote of term 3 without saving anything. That is wrong for any candidate but S2, the last leader.
    for candidate in [2, 1] {
        let mut lab = Lab::running();
        lab.elect(2, 3, 2, [1, 1]);
        let call = lab.campaign(candidate, 3, 3, [1, 1]);
        lab.handle(&call);
        lab.reply(&call, &granted(3));
        lab.assert_reports_if(candidate == 1, "saved-before-reply");
    }
}

#[test]
fn the_first_requests_show_how_a_raft_counts_its_entries() {
    let (first, second) = ([1, command(1)], [1, command(2)]);
    let styles = [
        // A heartbeat has -1 as a mark.
        ([0, 0], [append(1, [-1, -1], &[], 0), append(1, [0, 0], &[first], 0), append(1, [1, 1], &[second], 1)]),
        // The leader sends the dummy entry.
        ([0, 0], [append(1, [0, 0], &[], 0), append(1, [-1, 0], &[[0, 0], first], 0), append(1, [1, 1], &[second], 1)]),
        // The first index is 0.
        ([-1, 0], [append(1, [-1, 0], &[], -1), append(1, [-1, 0], &[first], -1), append(1, [0, 1], &[second], 0)]),
        // The first index is 0, but the commit index counts entries.
        ([-1, 0], [append(1, [-1, 0], &[], 0), append(1, [-1, 0], &[first], 0), append(1, [0, 1], &[second], 1)]),
    ];
    for (empty, requests) in styles {
        let mut lab = Lab::new();
        lab.elect(1, 2, 1, empty);
        for (index, request) in (0..).zip(requests) {
            lab.start(1, [index, 1], command(index));
            lab.accept(1, 2, request);
        }
        (1..=2).for_each(|index| lab.apply(2, index));
        lab.assert_silent();
    }
}

#[test]
fn a_candidate_can_give_up_and_vote_for_its_rival() {
    for is_wrong in [false, true] {
        let mut lab = Lab::running();
        lab.campaign(2, 1, 2, [1, 1]);
        lab.elect(3, 2, 2, [1, 1]);
        lab.accept(3, 2, append(2, [1, 1], &[], 1));
        if is_wrong {
            lab.call(2, 1, APPEND, append(2, [1, 1], &[], 1));
        }
        lab.assert_reports_if(is_wrong, "election-safety");
    }
}

#[test]
fn a_server_need_not_save_the_term_of_a_refusal() {
    for is_accepted in [false, true] {
        let mut lab = Lab::running();
        lab.elect(2, 1, 2, [1, 1]);
        lab.rpc(2, 3, APPEND, append(2, [1, 1], &[], 1), &success(2, is_accepted));
        lab.crash(3);
        lab.boot(3);
        lab.campaign(3, 1, 2, [1, 1]);
        lab.assert_reports_if(is_accepted, "durable-state-monotonic");
    }
}

#[test]
fn a_leader_can_send_an_entry_before_it_saves_it() {
    for id in [1, 2] {
        let mut lab = Lab::running();
        lab.commit(2, &[2]);
        lab.crash(id);
        lab.boot(id);
        lab.campaign(id, 3, 2, [1, 1]);
        lab.assert_reports_if(id == 2, "keeps-acknowledged");
    }
}

#[test]
fn a_follower_can_drop_a_conflicting_entry_when_it_rejects_a_request() {
    let mut lab = Lab::running();
    lab.start(1, [2, 1], command(2));
    lab.elect(2, 3, 2, [1, 1]);
    lab.start(2, [2, 2], 7);
    lab.rpc(2, 1, APPEND, append(2, [2, 2], &[], 1), &success(2, false));
    lab.campaign(1, 3, 3, [1, 1]);
    lab.assert_silent();
}

#[test]
fn an_entry_of_an_earlier_term_is_committed_when_all_servers_have_it() {
    for followers in [&[2, 3][..], &[2]] {
        let mut lab = with_unsent_entries();
        lab.elect(1, 2, 2, [4, 1]);
        followers.iter().for_each(|to| lab.accept(1, *to, append(2, [1, 1], &[[1, command(2)]], 1)));
        lab.apply(1, 2);
        lab.assert_reports_if(followers.len() == 1, "commit-rule");
    }
}

/// A follower of three servers can commit the entry itself, and a leader can learn of it from the reply to another
/// request.
#[test]
fn an_entry_can_be_committed_before_its_handler_returns() {
    for (id, is_wrong) in [(1, false), (2, false), (1, true)] {
        let mut lab = with_unsent_entries();
        let call = lab.call(1, 2, APPEND, entry(2));
        if !is_wrong {
            lab.handle(&call);
        }
        lab.apply(id, 2);
        lab.assert_reports_if(is_wrong, "commit-is-durable");
    }
}

#[test]
fn a_snapshot_can_replace_an_entry_before_its_handler_returns() {
    for is_wrong in [false, true] {
        let mut lab = Lab::running();
        lab.commit(2, &[2]);
        let call = lab.begin(1, 3, APPEND, append(1, [1, 1], &[[1, command(2)]], 2));
        if !is_wrong {
            lab.deliver(3, &Message(super::APPLY, vec![1, command(2), 2, 0, 0, 0]));
        }
        lab.reply(&call, &success(1, true));
        lab.assert_reports_if(is_wrong, "saved-before-reply");
    }
}

#[test]
fn a_follower_can_send_its_snapshot() {
    for (method, request) in [("Raft.InstallSnapshot", snapshot(1, 1)), (APPEND, append(1, [1, 1], &[], 1))] {
        let mut lab = Lab::running();
        lab.rpc(2, 3, method, request, &success(1, true));
        lab.assert_reports_if(method == APPEND, "election-safety");
    }
}

#[test]
fn a_candidates_snapshot_can_replace_a_conflicting_entry() {
    let mut lab = Lab::running();
    // Figure 8: S3 acknowledges entry 2 of term 1, and S2 commits another one.
    lab.elect(2, 3, 2, [1, 1]);
    lab.start(2, [2, 2], 7);
    lab.elect(1, 3, 3, [2, 1]);
    lab.accept(1, 3, append(3, [1, 1], &[[1, command(2)]], 1));
    lab.elect(2, 1, 4, [2, 2]);
    lab.accept(2, 1, append(4, [1, 1], &[[2, 7], [4, 8]], 1));
    lab.campaign(1, 2, 5, [3, 4]);
    lab.rpc(1, 3, "Raft.InstallSnapshot", snapshot(5, 3), &success(5, true));
    lab.campaign(3, 2, 6, [3, 4]);
    lab.assert_silent();
}

#[test]
fn each_group_has_its_own_leaders_and_entries() {
    for is_wrong in [false, true] {
        let mut lab = Lab::running();
        (4..=6).for_each(|id| lab.boot(id));
        lab.elect(5, 6, 1, [0, 0]);
        lab.start(5, [1, 1], 7);
        lab.accept(5, 6, append(1, [0, 0], &[[1, 7]], 0));
        (1..=3).for_each(|id| lab.crash(id));
        lab.deliver(6, &Message(super::APPLY, vec![1, if is_wrong { command(1) } else { 7 }, 1, 0, 0, 0]));
        lab.assert_reports_if(is_wrong, "state-machine-safety");
    }
}

/// Lets S1 send heartbeats for 2 s.
fn idle(lab: &mut Lab, commit: i64) {
    for _ in 0..20 {
        lab.now += SECOND / 10;
        (2..=3).for_each(|to| lab.accept(1, to, append(1, [1, 1], &[], commit)));
    }
}

#[track_caller]
fn assert_diagnosis_if(lab: Lab, is_wrong: bool, words: &str) {
    let result = lab.result(true);
    assert!(if is_wrong { result.contains(words) } else { result.is_empty() }, "{result}");
}

#[test]
fn a_handler_of_an_earlier_boot_is_not_stuck() {
    for is_wrong in [false, true] {
        let mut lab = Lab::running();
        let call = lab.call(1, 2, APPEND, append(1, [0, 0], &[], 1));
        lab.crash(2);
        if is_wrong {
            lab.boot(2);
        }
        lab.handle(&call);
        if !is_wrong {
            lab.boot(2);
        }
        idle(&mut lab, 1);
        assert_diagnosis_if(lab, is_wrong, "has not answered a request");
    }
}

#[test]
fn a_leader_that_knows_a_newer_term_is_rightly_silent() {
    for is_wrong in [false, true] {
        let mut lab = Lab::running();
        idle(&mut lab, 1);
        if !is_wrong {
            lab.rpc(1, 3, APPEND, append(1, [1, 1], &[], 1), &success(2, false));
        }
        lab.now += SECOND / 2;
        lab.elect(2, 3, 2, [1, 1]);
        [1, 3].into_iter().for_each(|to| lab.accept(2, to, append(2, [1, 1], &[], 1)));
        assert_diagnosis_if(lab, is_wrong, "stopped sending");
    }
}

#[test]
fn a_leader_has_time_to_commit_and_need_not_send_its_commit_index_at_once() {
    for (waits, applies) in [(false, false), (true, true), (true, false)] {
        let mut lab = Lab::running();
        idle(&mut lab, 1);
        lab.commit(2, &[2, 3]);
        if applies {
            lab.apply(1, 2);
        }
        if waits {
            idle(&mut lab, 1);
        }
        assert_diagnosis_if(lab, waits && !applies, "its commit index stays at 1");
    }
}

#[test]
fn many_quick_rejections_are_no_standstill() {
    for pause in [SECOND / 100, SECOND / 10] {
        let mut lab = with_unsent_entries();
        for _ in 0..15 {
            lab.now += pause;
            lab.accept(1, 3, entry(2));
            lab.rpc(1, 2, APPEND, entry(4), &success(1, false));
        }
        assert_diagnosis_if(lab, pause == SECOND / 10, "has rejected 15 requests");
    }
}

#[test]
fn a_service_need_not_get_an_empty_entry_at_the_end_of_the_log() {
    // The command 0 stands for an entry without a command.
    for own in [0, command(2)] {
        let mut lab = Lab::running();
        lab.start(1, [2, 1], own);
        for _ in 0..20 {
            lab.now += SECOND / 10;
            (2..=3).for_each(|to| {
                lab.accept(1, to, append(1, [1, 1], &[[1, own]], if lab.now > SECOND / 5 { 2 } else { 1 }));
            });
        }
        assert_diagnosis_if(lab, own != 0, "has applied nothing after index 1");
    }
}
