//! Tests the rules of Raft on *facts*: the lines in which the Raft nodes inside servers report their steps.
//!
//! Each rule has a run in which it fires, and a similar one in which it stays silent. A run is a script for three
//! servers. Each step begins with the number of its server, which is also the ID of its node, and ends with `;`:
//!
//! ```text
//! 2 append index=1 term=2      a fact of S2
//! 2 sync                       S2 writes a file and syncs it
//! 2 packet                     S2 sends a packet, which arrives at S1
//! 2 boot                       S2 starts again
//! 2 wipe                       S2 loses its disk
//! 2 ?1 a leader term=2         a fact of S2, of the node with the ID `a` in its group 1
//! ```
//!
//! `Change` in `raftbox_observe::facts` defines all facts. These are the less obvious ones:
//!
//! ```text
//! start index=3 log-term=2     the node has read its disk, and this is its last entry
//! start tap=a                  a tap (raftbox's patch of a Raft library) prints all kinds of facts; `a` is any name
//! start replies=queued         `vote` and `ack` only queue a reply, which leaves in a later packet
//! term term=2 vote=1           the node begins to save this term and vote; they are durable after the next `sync`
//! ack term=2 index=1           the node acknowledges its log up to this index
//! heard from=2 term=2          the node receives a vote of S2, or with `index` an acknowledgement
//! override                     a user replaces the node's state, against the rules of Raft
//! race term=3 higher=4         hashicorp/raft saves term 3, although another goroutine has begun to save term 4
//! ```

use super::*;
use crate::LibraryBug;
use raftbox_event::{Cause, DiskFault, Effect, Endpoint, Event, EventNumber, Lever, MessageName};

/// The bytes of a packet that carries data.
const PACKET: &[u8] = &[17, 0, 0, 1, 0, 1, 7, 0, 0, 0, 0];

/// Collects the facts of a script. The servers in `unsynced` do not sync on purpose.
fn observed(script: &str, unsynced: &[NodeId]) -> RaftFacts {
    let mut facts = RaftFacts::for_cluster(Servers { groups: vec![0; 3], unsynced: unsynced.into(), are_mixed: false });
    let compact = Lever::Compact.encode();
    let mut index = 0;
    for (n, line) in (0..).zip(script.split(';').map(str::trim).filter(|line| !line.is_empty())) {
        let (node, rest) = line.split_once(' ').unwrap();
        let node = node.parse().unwrap();
        // A step that begins with `?` is the whole text of a fact.
        let text = if rest.starts_with('?') { rest.into() } else { format!("? {line}") };
        let message = MessageName { from: Endpoint::Node(node), to: Endpoint::Node(1), n };
        let events = match rest {
            "boot" => vec![Event::Cause(Cause::Boot { node, survivors: Vec::new() })],
            "trim" => vec![Event::Effect(Lever::note(node, &compact))],
            "wipe" => vec![Event::Cause(Cause::Disk { node, fault: DiskFault::Wiped })],
            "sync" => vec![
                Event::Effect(Effect::Write { node, file: 1, offset: 0, len: 1, hash: 0 }),
                Event::Effect(Effect::SyncFile { node, sync: n, file: 1 }),
                Event::Cause(Cause::Synced { node, boot: 1, sync: n, status: 0 }),
            ],
            "packet" => vec![
                Event::Effect(Effect::Sent { message, operation: 0, bytes: PACKET }),
                Event::Cause(Cause::Deliver { message, copy: 0, keep: false, alterations: Vec::new() }),
            ],
            _ => vec![Event::Effect(Effect::Note { node, kind: facts::NOTE, body: text.as_bytes() })],
        };
        for event in &events {
            index += 1;
            facts.observe(&Observed { index, at: index, event, note: None });
        }
    }
    facts
}

fn judged(script: &str, unsynced: &[NodeId]) -> JudgedFacts {
    observed(script, unsynced).judge()
}

/// Returns the first violation of a script, or else an empty text.
fn first_violation(script: &str) -> String {
    let judged = judged(script, &[]);
    assert!(judged.rulings.iter().all(|ruling| ruling.property != NAME), "{judged:?}");
    let first = judged.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event);
    first.map(|breach| format!("{}: {breach}", breach.property)).unwrap_or_default()
}

/// A script in which three voters start with empty logs. `more` are further fields of their starts.
fn started(more: &str) -> String {
    let start =
        |id| format!("{id} start tap=a term=0 index=0 log-term=0 {more}; {id} members voters=1,2,3; {id} sync;");
    String::from_iter([1, 2, 3].map(start))
}

/// S1 leads term 2, and has one entry.
fn s1_leads() -> String {
    started("")
        + "1 term term=2 vote=1; 1 candidate term=2; 1 sync; 2 term term=2 vote=1; 2 sync; 2 vote term=2 for=1; 1 leader term=2;
           1 append index=1 term=2; 1 sync;"
}

/// S2 saves and acknowledges that entry, and S1 hears of it.
const COPIED: &str = "2 append index=1 term=2; 2 sync; 2 ack term=2 index=1; 1 heard from=2 term=2 index=1;";

#[test]
fn each_wrong_step_is_found_and_a_similar_right_one_passes() {
    let restart = "2 boot; 2 start tap=a term=2 vote=1";
    let change = "1 commit index=1; 1 append index=2 term=2 voters=1,2; 1 members voters=1,2;";
    // S3 makes itself the only voter and leads term 3, so S1's term is over.
    let contradicted = "3 term term=3 vote=3; 3 candidate term=3; 3 sync; 3 members voters=3; 3 leader term=3;";
    // Each row has a rule, a script that violates it, and one that does not. Both follow `s1_leads`.
    for (rule, wrong, right) in [
        ("saved-before-reply", "2 append index=1 term=2; 2 ack term=2 index=1; 2 sync".into(), COPIED.to_owned()),
        ("commit-rule", COPIED.replace("1 heard from=2 term=2 index=1;", "1 commit index=1"), format!("{COPIED} 1 commit index=1")),
        (
            "term-monotonic",
            "2 follower term=3; 2 follower term=2".into(),
            format!("2 follower term=2; {contradicted} 3 append index=1 term=3; 1 follower term=3;
                     2 append index=1 term=3; 2 sync; 2 follower term=2 leader=1; 2 ack term=2 index=1"),
        ),
        ("log-matching", "2 append index=1 term=2 hash=other".into(), "2 append index=1 term=2".into()),
        ("ack-matches-leader", "2 append index=1 term=1; 2 sync; 2 ack term=2 index=1".into(), COPIED.into()),
        (
            "durable-state-monotonic",
            format!("{COPIED} {restart} index=0 log-term=0"),
            format!("2 append index=1 term=2; 2 sync; {restart} index=0 log-term=0"),
        ),
        (
            "durable-state-monotonic",
            "2 boot; 2 start tap=a term=0 index=0 log-term=0".into(),
            "2 wipe; 2 boot; 2 start tap=a term=0 index=0 log-term=0".into(),
        ),
        (
            "durable-state-monotonic",
            format!("{COPIED} {restart} index=0 log-term=0"),
            format!("{COPIED} {contradicted} {restart} index=0 log-term=0"),
        ),
        (
            "election-restriction",
            format!("{COPIED} 3 candidate term=3; 2 term term=3 vote=3; 2 sync; 2 vote term=3 for=3"),
            "3 candidate term=3; 2 term term=3 vote=3; 2 sync; 2 vote term=3 for=3".into(),
        ),
        (
            "one-change-at-a-time",
            format!("{COPIED} {change} 1 append index=3 term=2 voters=1"),
            format!("{COPIED} {change}"),
        ),
        (
            "members-follow-log",
            format!("{COPIED} {change} 2 append index=2 term=2 voters=1,2; 2 sync; 2 ack term=2 index=2"),
            format!("{COPIED} {change} 2 append index=2 term=2 voters=1,2; 2 members voters=1,2; 2 sync; 2 ack term=2 index=2"),
        ),
        (
            "commit-is-durable",
            format!("{COPIED} 1 commit index=1; 1 members voters=1,2,3,4; 1 append index=2 term=2; 1 sync;
                     2 append index=2 term=2; 2 sync; 2 ack term=2 index=2; 1 heard from=2 term=2 index=2; 1 commit index=2"),
            format!("{COPIED} 1 members voters=1,2,3,4; 1 commit index=1"),
        ),
        ("snapshot-safety", format!("{COPIED} 1 commit index=1; 1 snapshot index=1 term=3"), format!("{COPIED} 1 commit index=1; 1 snapshot index=1 term=2")),
    ] {
        let found = first_violation(&(s1_leads() + &wrong));
        assert!(found.starts_with(rule), "{wrong}: {found}");
        assert_eq!(first_violation(&(s1_leads() + &right)), "", "{right}");
    }
}

#[test]
fn a_queued_reply_counts_when_it_is_heard_and_has_left_with_a_packet() {
    let asked = started("replies=queued") + "1 candidate term=2; 2 term term=2 vote=1; 2 vote term=2 for=1;";
    assert!(
        first_violation(&format!("{asked} 2 packet; 2 sync; 1 heard from=2 term=2")).starts_with("saved-before-reply")
    );
    assert_eq!(first_violation(&format!("{asked} 2 sync; 2 packet; 1 heard from=2 term=2")), "");
    assert_eq!(
        first_violation(&format!("{asked} 2 packet; 2 boot; 2 start tap=a term=0 vote= index=0 log-term=0")),
        ""
    );
}

#[test]
fn a_leader_needs_its_term_on_disk_unless_it_is_alone_and_does_nothing() {
    let votes = "2 term term=2 vote=1; 2 sync; 2 vote term=2 for=1; 3 term term=2 vote=1; 3 sync; 3 vote term=2 for=1;";
    let found = first_violation(
        &(started("") + "1 term term=2 vote=1; 1 candidate term=2;" + votes + "1 leader term=2; 1 sync"),
    );
    assert!(found.contains("S1 led term 2 before it had saved that term"), "{found}");
    let start = "1 boot; 1 start tap=a term=0 index=0 log-term=0; 1 members voters=1; 1 sync;";
    let alone = format!("{start} 1 term term=2 vote=1; 1 leader term=2; 1 append index=1 term=2 hash=a;");
    assert_eq!(first_violation(&format!("{alone} {} 1 sync; 1 commit index=1", alone.replace("hash=a", "hash=b"))), "");
    assert!(first_violation(&format!("{alone} 1 commit index=1")).starts_with("leader-has-votes"));
}

#[test]
fn a_leader_may_resume_its_term_but_still_needs_copies() {
    let resumed = "1 boot; 1 start tap=a term=2 index=0 log-term=0; 1 members voters=1,2,3; 1 leader term=2;
                   1 append index=1 term=2; 1 sync;";
    assert_eq!(first_violation(&format!("{} {resumed} {COPIED} 1 commit index=1", s1_leads())), "");
    assert_eq!(first_violation(&(s1_leads() + &resumed.replace("1,2,3", "1,2,3,4"))), "");
    let campaigned = resumed.replace("1,2,3;", "1,2,3,4; 1 term term=2 vote=1; 1 sync; 1 candidate term=2;");
    assert!(first_violation(&(s1_leads() + &campaigned)).starts_with("leader-has-votes"));
    assert!(first_violation(&format!("{} {resumed} 1 commit index=1", s1_leads())).starts_with("commit-"));
}

#[test]
fn a_promise_to_a_resumed_leader_outlasts_a_restart() {
    let acknowledged = format!(
        "{} 1 boot; 1 start tap=a term=2 index=1 log-term=2; 1 members voters=1,2,3; 1 leader term=2; {COPIED}
         1 append index=2 term=2; 1 sync; 2 append index=2 term=2; 2 sync; 2 ack term=2 index=2; 1 heard from=2 term=2 index=2;
         2 boot; 2 start tap=a term=2 log-term=2",
        s1_leads()
    );
    assert_eq!(first_violation(&format!("{acknowledged} index=2; 1 commit index=2")), "");
    assert!(first_violation(&format!("{acknowledged} index=1")).starts_with("durable-state-monotonic: S2"));
}

#[test]
fn a_founder_may_commit_the_first_join_alone_but_not_two_at_once() {
    let founder = started("").replace("1,2,3", "1")
        + "1 term term=2 vote=1; 1 candidate term=2; 1 sync; 1 leader term=2; 1 append index=1 term=2; 1 sync; 1 commit index=1;";
    let change = |node, index, voters| {
        format!("{node} append index={index} term=2 voters={voters}; {node} sync; {node} members voters={voters};")
    };
    let [first_join, second_join] = [change(1, 2, "1,2"), change(1, 3, "1,2,3")];
    let copies = change(2, 2, "1,2") + &change(2, 3, "1,2,3");
    let joins = format!(
        "{founder} {first_join} 1 commit index=2; {second_join} 2 term term=2; 2 append index=1 term=2; {copies}
         2 ack term=2 index=3; 1 heard from=2 term=2 index=3; 1 commit index=3"
    );
    assert_eq!(first_violation(&joins), "");
    let jump = judged(&format!("{founder} {} 1 commit index=2", change(1, 2, "1,2,3")), &[]);
    assert!(jump.rulings.iter().any(|ruling| ruling.property == "configuration-safety" && ruling.is_violated()));
}

#[test]
fn a_start_without_a_promised_entry_leads_to_that_promise() {
    let script = format!(
        "{} 2 append index=1 term=1; 2 truncate from=1; {COPIED} 2 boot; 2 start term=2 index=1 log-term=1",
        s1_leads()
    );
    let rulings = judged(&script, &[]).rulings;
    let lost = rulings.iter().filter_map(Ruling::breach).find(|breach| breach.property == "durable-state-monotonic");
    // The clues are S2's start, its append 7 events earlier, and its acknowledgement 3 events earlier.
    let [start, append, ack] =
        [0, 7, 3].map(|before| crate::Clue::Fact(2, EventNumber::new(lost.unwrap().event.get() - before)));
    assert_eq!(lost.unwrap().clues, [start, append, ack]);
}

/// The nodes start with logs of these lengths from term 1, and S2 wins term 2 with the vote of S3.
fn s2_leads_after(lengths: [u64; 3]) -> String {
    let start = |(id, length): (u32, u64)| {
        format!(
            "{id} start tap=a term=1 index={length} log-term={}; {id} members voters=1,2,3; {id} sync;",
            length.min(1)
        )
    };
    String::from_iter((1..).zip(lengths).map(start))
        + "2 term term=2 vote=2; 2 candidate term=2; 2 sync; 3 term term=2 vote=2; 3 sync; 3 vote term=2 for=2; 2 leader term=2;"
}

#[test]
fn nodes_may_have_a_past_and_are_judged_beyond_it() {
    // Two clusters with entries from before the run: one with logs of unequal lengths, and one in which only S2 has
    // any.
    let unequal = s2_leads_after([4, 3, 3])
        + "2 append index=4 term=2; 1 boot; 1 start tap=a term=1 index=4 log-term=1; 1 truncate from=4; 1 append index=4 term=2;";
    let backup = s2_leads_after([0, 4, 0]) + "1 term term=2; 1 install index=4 term=1; 1 sync; 1 ack term=2 index=4;";
    for past in [unequal, backup] {
        let appended = past + "2 append index=5 term=2; 1 term term=2; 1 sync; 1 append index=5 term=2;";
        assert_eq!(first_violation(&format!("{appended} 1 sync; 1 ack term=2 index=5")), "");
        assert!(first_violation(&format!("{appended} 1 ack term=2 index=5")).starts_with("saved-before-reply"));
        assert_eq!(judged(&appended, &[]).old_entries, 4);
    }
}

#[test]
fn an_override_is_no_violation_and_its_node_is_still_judged_alone() {
    let start = "2 start tap=a term=2 vote=1 index=3 log-term=2";
    assert!(first_violation(&format!("{} 2 boot; {start}", s1_leads())).contains("print the fact `override`"));
    for restart in [format!("2 override; {start}"), format!("{start} committed-change=true")] {
        let overridden = format!("{} 2 boot; {restart}; 2 term term=3 vote=2; 2 sync; 2 leader term=3;", s1_leads());
        assert_eq!(first_violation(&overridden), "");
        assert!(judged(&overridden, &[]).disabled_rules.iter().any(|(_, needs)| needs == groups::NO_OVERRIDE));
        assert!(first_violation(&format!("{overridden} 2 follower term=2")).starts_with("term-monotonic"));
    }
}

#[test]
fn a_cleared_vote_forgotten_members_and_returned_entries_are_wrong_steps() {
    let voted = started("vote=") + "2 term term=2 vote=1; 2 term ";
    let changed = format!(
        "{} {COPIED} 1 commit index=1; 1 append index=2 term=2 voters=1,2; 1 boot; 1 start tap=a term=2 index=2 log-term=2; 1 members voters=",
        s1_leads()
    );
    let replaced = format!(
        "{} 3 append index=1 term=1; 3 append index=2 term=1; {COPIED} 1 commit index=1; 3 truncate from=1; 3 append index=1 term=2;
         3 snapshot index=1 term=2; 3 boot; 3 start tap=a term=2 snapshot=1 ",
        s1_leads()
    );
    // Each script above stops inside its last fact. A row adds a wrong and a right end, and a part of the message.
    for (before, wrong, right, words) in [
        (&voted, "term=2 vote=", "term=3 vote=", "S2 cleared its vote for S1 within term 2"),
        (&voted, "term=2 vote=", "term=2", "cleared its vote"),
        (&changed, "; 1 follower term=2", "; 1 members voters=1,2; 1 follower term=2", "S1 uses no members"),
        (&replaced, "index=2 log-term=1", "index=1 log-term=2", "it had removed those entries"),
    ] {
        let rulings = judged(&format!("{before}{wrong}"), &[]).rulings;
        let breaches = Vec::from_iter(rulings.iter().filter_map(Ruling::breach));
        assert!(
            matches!(breaches[..], [breach] if breach.is_wrong_step && breach.sentence.contains(words)),
            "{words}: {breaches:?}"
        );
        assert_eq!(first_violation(&format!("{before}{right}")), "");
    }
}

#[test]
fn entries_behind_a_snapshot_return_only_if_the_library_had_removed_them() {
    let script = |tap: &str, removal: &str| {
        let restart = format!("3 boot; 3 start tap={tap} term=2 snapshot=1 index=2 log-term=1;");
        format!(
            "{} 3 append index=1 term=1; 3 append index=2 term=1; {COPIED} 1 commit index=1;
             3 install index=1 term=2 saved=true; {removal} {restart} {restart} 3 append index=2 term=2",
            s1_leads().replace("tap=a", &format!("tap={tap}"))
        )
    };

    assert_eq!(first_violation(&script("hashicorp", "")), "");
    let ends_at_snapshot = script("hashicorp", "").replace("3 append index=2 term=1;", "");
    assert_eq!(first_violation(&ends_at_snapshot.replace("index=2 log-term=1", "index=1 log-term=1")), "");

    assert!(first_violation(&script("hashicorp", "3 truncate from=2;")).contains("it had removed those entries"));
    assert!(first_violation(&script("a", "")).contains("it had removed those entries"));
}

#[test]
fn nodes_with_one_id_are_accused_only_if_each_of_them_would_be_wrong() {
    let start = "start tap=a term=0 index=0 log-term=0 replies=queued";
    // The *twins* are two nodes on S2, in different groups, that both have the ID 2.
    let twins = format!("1 {start}; 2 ?1 2 {start}; 2 ?2 2 {start}; 2 sync;");
    let acknowledges =
        |twin| format!("2 ?{twin} 2 term term=2; 2 ?{twin} 2 append index=1 term=2; 2 ?{twin} 2 ack term=2 index=1;");
    let heard = "2 packet; 1 heard from=2 term=2 index=1;";
    assert!(first_violation(&format!("{twins} {} {heard}", acknowledges(1))).starts_with("saved-before-reply"));

    let unclear = format!("{twins} {} 2 sync; {} {heard}", acknowledges(1), acknowledges(2));
    assert!(
        judged(&unclear, &[])
            .rulings
            .iter()
            .all(|ruling| ruling.property != "saved-before-reply" || !ruling.is_judged())
    );

    let restarted = format!("{twins} {} 2 sync; {heard} 2 boot; 2 ?2 2 start tap=a", acknowledges(1));
    assert!(first_violation(&format!("{restarted} term=0 index=1 log-term=2")).starts_with("durable-state-monotonic"));
    assert_eq!(first_violation(&format!("{restarted} term=2 index=1 log-term=2")), "");
    assert_eq!(first_violation(&format!("{restarted} term=0 index=0 log-term=0")), "", "this can be the other twin");
}

#[test]
fn old_entries_are_no_evidence_of_leader_completeness() {
    let elections_examined = |commits: &str| {
        let script = s1_leads().replace("index=1", "index=6").replace("term=0 index=0 log-term=0", "term=1 index=5 log-term=1")
            + &COPIED.replace("index=1", "index=6")
            + commits
            + "2 term term=3 vote=2; 2 candidate term=3; 2 sync; 3 term term=3 vote=2; 3 sync; 3 vote term=3 for=2; 2 leader term=3;
               2 append index=7 term=3; 2 sync; 3 append index=6 term=2; 3 append index=7 term=3; 3 sync; 3 ack term=3 index=7;
               2 heard from=3 term=3 index=7; 2 commit index=7";
        let rulings = judged(&script, &[]).rulings;
        let ruling = rulings.iter().find(|ruling| ruling.property == "leader-completeness").unwrap();
        assert_eq!(ruling.status, Status::Held);
        ruling.examined[0].1
    };
    assert_eq!(elections_examined("1 commit index=4; 1 commit index=5;"), 0);
    assert_eq!(elections_examined("1 commit index=6;"), 1);
}

#[test]
fn votes_are_judged_without_facts_about_roles_or_entries() {
    let voter = "2 start term=0 index=0 log-term=0; 2 members voters=1,2; 2 sync; 2 term term=1 vote=1;";
    assert!(first_violation(&format!("{voter} 2 vote term=1 for=1")).starts_with("saved-before-reply: S2"));
    assert_eq!(first_violation(&format!("{voter} 2 sync; 2 vote term=1 for=1")), "");
}

#[test]
fn a_rule_that_is_off_is_named_and_does_not_hold() {
    let unsaved = s1_leads() + "2 append index=1 term=2; 2 ack term=2 index=1";
    let twins = "1 ?1 1 start term=0 index=0 log-term=0; 1 ?2 1 start term=0 index=0 log-term=0; 1 ?1 1 leader term=2; 1 ?2 1 leader term=2";
    // Each row has a script, the servers that never sync on purpose, the rule that is off, and a part of the reason.
    for (script, unsynced, rule, needs) in [
        (&*unsaved, &[2][..], "saved-before-reply", "`syncs = true`"),
        (&unsaved.replace("2 sync;", ""), &[], "saved-before-reply", "has written no file"),
        (&format!("{} 1 override; 2 leader term=2", s1_leads()), &[], "election-safety", "replaces the state"),
        ("1 start term=0 index=0 log-term=0; 1 leader term=1; 1 sync", &[], "log-matching", "the fact `append`"),
        ("1 start term=0 index=0 log-term=0; 1 override cause=ids", &[], "log-matching", "IDs below 1000"),
        ("1 start term=0 index=0 log-term=0; 1 override cause=leader-ids", &[], "log-matching", "leader_id_std"),
        (&format!("{} 1 override cause=quorums; 2 leader term=2", s1_leads()), &[], "election-safety", "majorities"),
        (twins, &[], "election-safety", "cannot tell their groups apart"),
    ] {
        let JudgedFacts { rulings, disabled_rules: off, .. } = judged(script, unsynced);
        assert!(off.iter().any(|(name, why)| *name == rule && why.contains(needs)), "{script}: {off:?}");
        assert!(rulings.iter().all(|ruling| ruling.property != rule && !ruling.is_violated()), "{script}: {rulings:?}");
    }
}

#[test]
fn nodes_in_one_process_are_a_group_only_if_they_name_each_other() {
    let two = "1 ?1 a start term=0 index=0 log-term=0; 1 ?2 b start term=0 index=0 log-term=0; 1 ?1 a leader term=2; 1 ?2 b leader term=2;";
    assert_eq!(first_violation(two), "");
    let found = first_violation(&format!("{two} 1 ?1 a heard from=b term=1"));
    assert!(found.contains("S1 and S11 both led term 2") && found.contains("S11 is the node b on S1"), "{found}");
}

#[test]
fn a_wrong_line_leaves_no_result() {
    for (script, why) in [("1 commit index=1", "has not printed `start`"), ("1 start term=1", "needs `index=`")] {
        let rulings = judged(script, &[]).rulings;
        assert!(
            matches!(&rulings[..], [Ruling { status: Status::Unknown(text), .. }] if text.contains(why)),
            "{rulings:?}"
        );
    }
}

/// The facts come from the user, so no order of them may stop raftbox.
#[test]
fn any_facts_get_a_result() {
    // Each `#` becomes a random digit from 0 to 3.
    const KINDS: [&str; 14] = [
        "start term=# index=# log-term=# snapshot=#",
        "start term=# index=1 log-term=# voters=#,#",
        "term term=# vote=#",
        "leader term=#",
        "candidate term=#",
        "append index=# term=# hash=#",
        "append index=# term=# voters=#,#",
        "truncate from=#",
        "install index=# term=#",
        "snapshot index=# term=#",
        "members voters=#,#",
        "ack term=# index=#",
        "commit index=#",
        "apply index=#",
    ];
    let mut state = 0_u64;
    let mut draw = |count: u64| {
        state += 1;
        usize::try_from(raftbox_abi::hash(&state.to_le_bytes()) % count).unwrap()
    };
    for round in 0..2_000 {
        let mut script = if round % 2 == 0 { s1_leads() } else { started("").replace("index=0", "index=2") };
        for _ in 0..12 {
            script += &format!("{} ", 1 + draw(3));
            script.extend(
                KINDS[draw(14)]
                    .chars()
                    .map(|letter| if letter == '#' { ['0', '1', '2', '3'][draw(4)] } else { letter }),
            );
            script += ";";
        }
        assert!(!judged(&script, &[]).rulings.is_empty(), "{script}");
    }
}

/// Returns the property of the first violation of a script, and the library's bug behind it.
fn property_and_bug(script: &str) -> (String, Option<LibraryBug>) {
    let facts = observed(script, &[]);
    let judged = facts.judge();
    let first = judged.rulings.iter().filter_map(Ruling::breach).min_by_key(|breach| breach.event);
    let first = first.unwrap_or_else(|| panic!("no violation in {script}: {judged:?}"));
    (first.property.to_string(), facts.library_bug(first))
}

#[test]
fn a_falling_term_is_the_librarys_bug_only_during_its_race() {
    let race = "2 term term=3 vote=; 2 term term=4 vote=; 2 race term=3 higher=4;";
    for (script, bug) in [
        (format!("{race} 2 follower term=4; 2 follower term=3"), Some(LibraryBug::TermFalls)),
        ("2 follower term=4; 2 term term=3 vote=; 2 follower term=3".into(), None),
        (format!("{race} 2 follower term=3; 2 race-ends term=3; 2 follower term=4; 2 follower term=3"), None),
        (format!("{race} 2 follower term=4; 2 follower term=1"), None),
        (format!("{race} 2 follower term=5; 2 follower term=3"), None),
        (format!("{race} 3 follower term=4; 3 follower term=3"), None),
    ] {
        let script = s1_leads() + &script;
        assert_eq!(
            property_and_bug(&script.replace("tap=a", "tap=hashicorp")),
            ("term-monotonic".into(), bug),
            "{script}"
        );
        assert_eq!(property_and_bug(&script).1, None, "another library: {script}");
    }
}

#[test]
fn a_term_that_a_store_loses_is_not_the_librarys_bug() {
    let race = "2 term term=3 vote=; 2 term term=4 vote=; 2 race term=3 higher=4;";
    let promise = "2 follower term=4; 2 sync; 2 ack term=4 index=0;";
    let fall = "2 follower term=3; 2 race-ends term=3;";
    for (life, bug) in [
        (format!("{race} {promise} {fall}"), Some(LibraryBug::TermFalls)),
        (format!("2 term term=4 vote=; {promise}"), None),
        // In these, the library has saved the higher term last.
        (format!("{race} {fall} {promise}"), None),
        (format!("{race} {promise} {fall} 2 term term=4 vote=; {promise}"), None),
    ] {
        let script = format!("{} {life} 2 boot; 2 start tap=a term=3 index=0 log-term=0", s1_leads());
        let facts = observed(&script.replace("tap=a", "tap=hashicorp"), &[]);
        let judged = facts.judge();
        let ruling = judged.rulings.iter().find(|ruling| ruling.property == "durable-state-monotonic");
        let breach = ruling.and_then(Ruling::breach).unwrap_or_else(|| panic!("{life}: {judged:?}"));
        assert_eq!(facts.library_bug(breach), bug, "{life}");
    }
}

#[test]
fn wrong_members_are_the_librarys_bug_only_after_its_faulty_step() {
    let committed = format!("{} {COPIED} 1 commit index=1;", s1_leads());
    let first_change = "1 append index=2 term=2 voters=1,2,3; 1 sync; 2 append index=2 term=2 voters=1,2,3; 2 sync;
        2 ack term=2 index=2; 1 heard from=2 term=2 index=2; 1 commit index=2;";
    let campaign = "1 term term=3 vote=1; 1 candidate term=3";
    let second_change = "1 append index=3 term=2 voters=1,2; 1 members voters=1,2; 1 sync;";
    let copy = "2 append index=3 term=2 voters=1,2; 2 sync;";
    let snapshot = "2 install index=2 term=2 saved=true; 2 members voters=1,2,3;";
    for (script, bug) in [
        (
            format!("1 append index=3 term=2 voters=1,2; 1 truncate from=3; 1 members voters=1,2; {campaign}"),
            Some(LibraryBug::UnsavedMembers),
        ),
        (format!("1 members voters=1,2; {campaign}"), None),
        (format!("{second_change} 1 truncate from=3; {campaign}"), None),
        (
            format!("{second_change} {copy} 2 members voters=1,2; {snapshot} 2 ack term=2 index=2"),
            Some(LibraryBug::SnapshotMembers),
        ),
        (format!("{second_change} {snapshot} {copy} 2 ack term=2 index=3"), None),
    ] {
        let script = format!("{committed} {first_change} {script}").replace("tap=a", "tap=hashicorp");
        assert_eq!(property_and_bug(&script), ("members-follow-log".into(), bug), "{script}");
    }
}

#[test]
fn a_lag_is_the_librarys_bug_only_if_the_log_cannot_continue_its_snapshot() {
    // S1 has led term 2, and S2 replaces its entry 3.
    let deposed =
        "1 append index=2 term=2; 1 append index=3 term=2; 2 append index=3 term=3; 1 follower term=3 leader=2;";
    for (script, is_recognised) in [
        ("", false),
        ("1 install index=3 term=3", true),
        ("1 install index=3 term=3; 1 boot; 1 start tap=a term=3 index=3 log-term=2 snapshot=3", true),
        ("1 install index=2 term=2", false),
        ("1 install index=4 term=3", false),
        ("1 install index=3 term=3; 1 install index=4 term=3", false),
        // A repaired library removes the conflicting entries.
        ("1 append index=4 term=2; 1 install index=3 term=3; 1 truncate from=4", false),
        ("1 snapshot index=2 term=2; 1 trim", true),
        ("1 snapshot index=2 term=2; 1 trim; 1 install index=1 term=2", true),
        ("1 snapshot index=2 term=2", false),
        ("1 trim; 1 snapshot index=2 term=2", false),
        ("1 snapshot index=1 term=2; 1 trim", false),
        ("1 snapshot index=2 term=2; 1 trim; 1 append index=3 term=3", false),
        ("1 snapshot index=2 term=2; 1 trim; 3 append index=3 term=4", false),
    ] {
        let bug_of = |machine: NodeId, tap: &str| {
            let facts = observed(&format!("{} {deposed} {script}", s1_leads()).replace("tap=a", tap), &[]);
            let end = EventRef { event: 1_000, at: 1_000 };
            facts.library_bug(&Breach::new(crate::member_catches_up::NAME, end, String::new()).by(machine))
        };
        let expected = is_recognised.then_some(LibraryBug::EndlessSnapshots);
        assert_eq!(bug_of(1, "tap=hashicorp"), expected, "{script}");
        assert_eq!([bug_of(2, "tap=hashicorp"), bug_of(1, "tap=a")], [None, None], "{script}");
    }
}
