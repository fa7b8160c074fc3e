//! Tests that raftbox names the step that an incomplete Raft has left out.
//!
//! A *duty* is a step that a node should take, such as the reply to a request. The *account* of a failure, its
//! explanation, names the first missed one. A *script* is a Raft in one file of JavaScript. These tests edit a complete
//! script: each gap must be reported as its own duty, and no correct variant may fail.
//!
//! In the scenarios, `lead` elects a node, `ask` gives it a client's command, and `among` limits the nodes that take
//! part.

use crate::scripts::{edited, run_in, run_script};
use crate::tools::folder_with;
use raftbox_check::duties::Duty;
use serde_json::Value;

/// Pairs of a text in the complete `raft.js` and its replacement. Only the first occurrence is replaced.
type Edits = &'static [(&'static str, &'static str)];

const CALM: &str = "profile = 'calm'\nnodes = 3\nfor = '2s'\nsettle = '4s'\nclients.count = 1";
/// Without any jitter, equal timeouts end at the same time.
const EVEN: &str = "profile = 'scripted'\nnodes = 3\nfor = '1s'\nsettle = '4s'\nnode = { election_min = '150ms', election_max = '300ms' }";
/// S3 lacks many entries when a new leader begins.
const LONG_GAP: &str = "profile = 'calm'\nnodes = 3\nfor = '8s'\nsettle = '4s'\nstep = [
    { at = '1ms', do = 'crash', node = 'S3' },
    { at = '3s', do = 'crash', node = 'S1' },
    { at = '3s', do = 'crash', node = 'S2' },
    { at = '3100ms', do = 'restart', node = 'S1' },
    { at = '3100ms', do = 'restart', node = 'S2' },
    { at = '3100ms', do = 'restart', node = 'S3' },
]";
/// Each request has one entry, so a repeated one can end before the follower's commit index.
const OLD_ENTRIES: &str = "profile = 'steps'\nnodes = 3\nfor = '2s'\nnode.batch = 1\nstep = [
    { do = 'lead', node = 'S1' },
    { do = 'ask', node = 'S1', among = ['S2'] },
    { do = 'ask', node = 'S1', among = ['S2'] },
    { do = 'ask', node = 'S1' },
    { do = 'calm' },
]";
/// S1 loses its term with an entry that only it has, and its timer fires before it hears from the new leader.
const DEPOSED: &str = "profile = 'steps'\nnodes = 3\nfor = '2s'\nstep = [
    { do = 'lead', node = 'S1' },
    { do = 'ask', node = 'S1', among = ['S1'] },
    { do = 'lead', node = 'S2', rounds = 0 },
    { do = 'talk', node = 'S1', among = ['S3'] },
]";

const FOLLOW_COMMIT: &str = "commitIndex = Math.max(commitIndex, Math.min(m.leaderCommit, index));";
const LITERAL_COMMIT: &str = "if (m.leaderCommit > commitIndex) commitIndex = Math.min(m.leaderCommit, index);";
const RETRY_FROM: &str = "retryFrom: startOfTerm(m.prevLogIndex)";
const RESET_TIMER: &str = "resetElectionTimer();\n\n  if (log";

/// Returns the edits that make a script miss a duty, and a scenario that shows it.
fn gap(duty: Duty) -> (Edits, &'static str) {
    let edits: Edits = match duty {
        Duty::ElectionTimer => &[("resetElectionTimer();", "")],
        Duty::StartElection => &[("setTimeout(startElection,", "setTimeout(resetElectionTimer,")],
        Duty::BecomeCandidate => &[("role = \"candidate\";", "")],
        Duty::NewTerm => &[("currentTerm += 1;", "")],
        Duty::OwnVote => &[("votedFor = me;", "")],
        Duty::RequestVotes => &[("send(peer, { type: \"RequestVote\"", "void (peer, { type: \"RequestVote\"")],
        Duty::AdoptTerm => &[("m.term > currentTerm", "false")],
        Duty::AnswerVote => &[("onRequestVote(from, m);", ";")],
        Duty::GrantVote => &[("m.lastLogIndex >= lastIndex()", "m.lastLogIndex > lastIndex()")],
        Duty::Lead => &[("votes.add(from);", "")],
        Duty::StepDown => &[("    role = \"follower\";", ""), (RESET_TIMER, "if (log")],
        Duty::EndSplitVotes => &[("Math.random()", "0")],
        Duty::Heartbeat => &[("for (const peer of peers) sendEntries(peer);", "")],
        Duty::ResetTimer => &[(RESET_TIMER, "if (log")],
        Duty::StopTimer => &[("clearTimeout(timer);\n  timer = setTimeout(sendH", "timer = setTimeout(sendH")],
        Duty::StopHeartbeats => &[("timer = setTimeout(sendH", "setTimeout(sendH")],
        Duty::AppendCommand => &[("log.push({ term: currentTerm, command });", "")],
        Duty::SaveEntries => &[("command });\n  persist();", "command });")],
        Duty::SendEntries => &[(" + settings.batch", "")],
        Duty::AnswerAppend => &[("send(from, { ...reply, success: true, matchIndex: index });", "")],
        Duty::AcceptEntries => &[("of m.entries", "of []")],
        Duty::AdvanceNextIndex => &[("nextIndex[from] = m.matchIndex + 1;", ""), ("settings.batch", "1")],
        Duty::Retry => &[(RETRY_FROM, "")],
        Duty::SkipBack => {
            &[(RETRY_FROM, "retryFrom: m.prevLogIndex"), ("m.retryFrom;\n    sendEntries(from);", "m.retryFrom;")]
        }
        Duty::Rest => &[("  if (m.success &&", "  sendEntries(from);\n  sendEntries(from);\n  if (m.success &&")],
        Duty::Commit => &[("commitIndex = n;", ";")],
        Duty::AnnounceCommit => &[("leaderCommit: commitIndex", "leaderCommit: 0")],
        Duty::FollowCommit => &[(FOLLOW_COMMIT, "")],
        // A leader may send old entries again at any time.
        Duty::KeepCommit => &[
            (FOLLOW_COMMIT, LITERAL_COMMIT),
            ("peers) sendEntries(peer);", "peers) (nextIndex[peer] = 1), sendEntries(peer);"),
        ],
        Duty::Apply => &[("  applyCommitted();\n  send", "  send")],
    };
    let scenario = match duty {
        Duty::EndSplitVotes | Duty::Heartbeat => EVEN,
        Duty::Retry | Duty::SkipBack => LONG_GAP,
        Duty::KeepCommit => OLD_ENTRIES,
        Duty::StopHeartbeats => DEPOSED,
        _ => CALM,
    };
    (edits, scenario)
}

/// Returns the account of the first failure, or `null`.
fn account(edits: Edits, scenario: &str) -> Value {
    let folder = folder_with(&[("raft.js", &edited(edits)), ("own.toml", scenario)]);
    let (output, code) = run_in(folder, "hunt ./own.toml --seeds 0..1 --guest raft.js --format json");
    assert!(code <= 1, "{output}");

    let lines = output.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let account = lines.map(|line| line["accounts"][0].clone()).find(Value::is_object);
    assert_eq!(account.is_some(), code == 1, "{output}");
    account.unwrap_or_default()
}

#[test]
fn each_gap_gets_its_duty() {
    let mut wrong = Vec::new();
    for duty in Duty::ALL {
        let (edits, scenario) = gap(*duty);
        let account = account(edits, scenario);
        if account["duty"]["name"] != duty.name() {
            wrong.push(format!("{}: {}, {}", duty.name(), account["broken"], account["duty"]));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_complete_raft_passes_the_same_scenarios() {
    for scenario in [CALM, EVEN, LONG_GAP, OLD_ENTRIES, DEPOSED] {
        assert_eq!(account(&[], scenario), Value::Null, "{scenario}");
    }
}

#[test]
fn a_script_may_take_its_steps_late() {
    // This correct variant commits and applies only from a timer, and a new leader delays its first heartbeat.
    let with_timers: Edits = &[
        ("function onStart() {", "function onStart() { setInterval(tick, 30);"),
        (
            "function applyCommitted() {",
            "function applyCommitted() {}\nfunction tick() { if (role === 'leader') advanceCommitIndex();",
        ),
        ("    advanceCommitIndex();", ""),
        ("nextIndex[peer] === lastIndex()", "false"),
        ("  sendHeartbeats();", "  clearTimeout(timer); timer = setTimeout(sendHeartbeats, settings.heartbeat);"),
    ];
    for scenario in [CALM, LONG_GAP] {
        assert_eq!(account(with_timers, scenario), Value::Null, "{scenario}");
    }
}

#[test]
fn a_script_is_not_blamed_for_leaders_that_its_scenario_deposes() {
    let jitter = "network.latency = ['1ms', '95ms']\nnode = { election_min = '55ms', election_max = '150ms' }";
    for keys in [jitter, "node = { heartbeat = '400ms', election_min = '150ms', election_max = '300ms' }"] {
        let scenario =
            format!("profile = 'scripted'\nnodes = 3\nfor = '10s'\nexpect.facts = ['elections > 3']\n{keys}");
        assert_eq!(account(&[], &scenario), Value::Null, "{keys}");
    }
}

#[test]
fn the_short_output_names_the_missing_step() {
    let script = edited(gap(Duty::AnswerVote).0);
    for command in ["run calm --for 1s", "hunt deep --seeds 0..1"] {
        let (output, code) = run_script(&script, &format!("{command} --guest raft.js"));
        assert_eq!(code, 1, "{output}");
        assert!(output.contains("and sent no RequestVoteReply") && !output.contains("cannot identify"), "{output}");
    }
}

#[test]
fn the_removal_of_a_commit_that_the_leader_has_is_a_wrong_step() {
    let always_truncates = &[("let index = m.prevLogIndex;", "let index = m.prevLogIndex; log.length = index + 1;")];
    let scenario = OLD_ENTRIES
        .replace("'calm' },", "'calm' }, { do = 'redeliver', from = ['S1'], to = ['S2'], step = 2, nth = 1 },");
    let account = account(always_truncates, &scenario);
    assert_eq!((&account["property"], &account["unknown"]), (&"commit-monotonic".into(), &Value::Null), "{account}");
}
