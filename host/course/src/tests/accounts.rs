//! Tests the *accounts*, the explanations that a student gets: of wrong elections, of a lack of progress, and of wrong
//! answers of a key/value service. Each test scripts the RPCs of a Raft with [`Lab`].
//!
//! An entry is written `[index, term]`. `elect` takes the candidate, its voter, the term and the last entry. `append`
//! takes the term, the previous entry, the new entries and the commit index. `Lab::running()` has three servers that
//! have applied entry 1, and S1 leads term 1.

use super::{APPLY, Lab, Message, SECOND, append, granted, numbers, snapshot, success, text, vote};
use crate::record::RecordKind;

impl Lab {
    /// Returns the account at the end of a failed test.
    fn account(mut self) -> String {
        self.watcher.finish(self.now, true).finding.map(|finding| finding.to_string()).unwrap_or_default()
    }

    /// A clerk, the client of the key/value service, calls a server. `request` and `reply` are fields such as `Key=k
    /// Value=x`. An empty `reply` means that the call got no answer.
    fn ask(&mut self, server: i64, method: &str, request: &str, reply: &str) {
        let fields = |fields: &str| Vec::from_iter(fields.split([' ', '=']).flat_map(text));
        let number = self.new_number();
        let end = text("clerk");
        self.record(RecordKind::Connect, 0, &[end.clone(), text(&server.to_string())], &[]);
        self.record(RecordKind::ClerkCall, number, &[end.clone(), numbers(&[7]), text(method), fields(request)], &[]);
        self.record(
            RecordKind::ClerkReturn,
            number,
            &[end, numbers(&[(!reply.is_empty()).into()]), fields(reply)],
            &[],
        );
    }
}

#[test]
fn the_vote_of_a_candidate_for_its_rival_is_suspect_once_both_lead() {
    let mut lab = Lab::new();
    lab.elect(1, 3, 1, [0, 0]);
    lab.rpc(2, 1, "Raft.RequestVote", vote(1, 2, [0, 0]), &granted(1));
    lab.accept(2, 1, append(1, [0, 0], &[], 0));
    lab.call(1, 3, "Raft.AppendEntries", append(1, [0, 0], &[], 0));
    let account = lab.account();
    assert!(account.contains("suspect    raft.go:1 in RequestVote"), "{account}");
    assert!(account.contains(" s  · S2 → S1 RequestVote") && !account.contains(" s  ! "), "{account}");
}

#[test]
fn rejections_between_snapshots_are_no_slow_backup() {
    for has_snapshots in [false, true] {
        let mut lab = Lab::running();
        for _ in 0..15 {
            lab.now += SECOND / 10;
            lab.rpc(1, 3, "Raft.AppendEntries", append(1, [1, 1], &[], 1), &success(1, false));
            if has_snapshots {
                lab.rpc(1, 3, "Raft.InstallSnapshot", snapshot(1, 1), &success(1, true));
            }
        }
        let account = lab.account();
        assert_eq!(account.contains("they alternate with 15 snapshots"), has_snapshots, "{account}");
        assert_eq!(account.contains("nextIndex stays"), !has_snapshots, "{account}");
    }
}

#[test]
fn a_standstill_without_a_diagnosis_has_the_last_states() {
    assert_eq!(Lab::running().account(), "");
    let mut lab = Lab::running();
    // This record says that S3 has applied the fewest commands when the test's time is over.
    lab.report(RecordKind::Stuck, 3, &[numbers(&[1])]);
    let account = lab.account();
    for fact in [
        "liveness",
        "S3 has applied nothing after index 1, and raftbox cannot identify",
        "S1 is leader in term 1",
        "S2 applies index 1",
    ] {
        assert!(account.contains(fact), "no {fact:?} in {account}");
    }
}

#[test]
fn a_wrong_order_on_the_channel_has_its_own_lesson() {
    let mut twice = Lab::running();
    twice.apply(2, 1);
    let account = twice.account();
    assert!(
        account.contains("lesson log-replication") && account.matches("S2 applies index 1").count() == 3,
        "{account}"
    );
    let mut overtaken = Lab::running();
    overtaken.deliver(2, &Message(APPLY, vec![0, 0, 0, 1, 1, 1]));
    overtaken.apply(2, 3);
    assert!(overtaken.account().contains("lesson snapshot-race"));
}

#[test]
fn an_account_names_its_group_if_there_are_several() {
    for has_two in [false, true] {
        let mut lab = Lab::running();
        if has_two {
            for id in 4..=6 {
                lab.boot(id);
            }
        }
        lab.apply(2, 3);
        assert_eq!(lab.account().contains("after index 1 (in the group whose S1 is 1)"), has_two);
    }
}

#[test]
fn a_repeated_append_is_reported_and_a_retried_one_is_not() {
    for (value, is_wrong) in [("x", false), ("xx", true)] {
        let mut lab = Lab::running();
        let request = "Key=k Value=x Op=Append ClerkId=9 Seq=1";
        lab.ask(1, "KVServer.PutAppend", request, "");
        lab.ask(2, "KVServer.PutAppend", request, "Err=ErrWrongLeader");
        lab.ask(1, "KVServer.PutAppend", request, "Err=OK");
        lab.ask(1, "KVServer.Get", "Key=k ClerkId=9 Seq=2", &format!("Err=OK Value={value}"));
        let account = lab.account();
        let facts = [
            "but that has C1's Append \"x\" of \"k\" twice",
            "· S1 answers C1's Append \"x\" of \"k\" (sent at 0.000 s, 3 calls)",
        ];
        assert!(
            if is_wrong { facts.iter().all(|fact| account.contains(fact)) } else { account.is_empty() },
            "{account}"
        );
    }
}

#[test]
fn two_puts_cannot_take_one_version_unless_a_call_is_of_an_unknown_kind() {
    for (version, method, is_wrong) in [(1, "KV.Get", false), (0, "KV.Get", true), (0, "KV.Delete", false)] {
        let mut lab = Lab::running();
        lab.ask(1, "KV.Put", "Key=k Value=a Version=0", "Err=OK");
        lab.ask(1, method, "Key=k", "Err=OK Value=a Version=1");
        lab.ask(1, "KV.Put", &format!("Key=k Value=b Version={version}"), "Err=OK");
        let account = lab.account();
        assert_eq!(account.contains("S1 answered C1's Put \"b\" of \"k\" as version 1 with OK"), is_wrong, "{account}");
        assert_eq!(account.is_empty(), !is_wrong, "{account}");
    }
}
