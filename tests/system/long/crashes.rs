//! Crashes a node after each single call to its host, in each turn that writes to the disk. Each crash gets its own
//! run, and the cluster must recover from all of them.
//!
//! A *turn* is one call into a node. Its *cause* is a message, a timer or a completed sync, and its *effects* are the
//! node's calls to the host.
//!
//! The nodes take snapshots all the time. S3 is cut off for a while, and then gets a snapshot from the leader, in
//! chunks. The test crashes the turns of all nodes in the 100 ms after S3 returns. It tries each crash three times: the
//! unsynced writes are lost, they survive, or the last one is torn.

use raftbox_check::Verdict;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, Spans};
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId};
use raftbox_scenario::Setting;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, CrashPoint, Step, Survive, Target, When};
use raftbox_test_support::{header, native, run, verdicts};

/// The start and the end of S3's isolation, in microseconds.
const AWAY: (u64, u64) = (300_000, 600_000);
/// The test crashes no turn from this time on.
const UNTIL: u64 = 700_000;

fn base() -> Header {
    header("calm", 1, |scenario| {
        scenario.nodes = 3;
        scenario.duration = Span(1_000_000);
        scenario.settle = Span(2_000_000);
        for (name, value) in [("snapshot_bytes", 500), ("snapshot_keep", 0), ("batch_bytes", 250)] {
            scenario.node.insert(name.into(), Setting::Number(value));
        }
        let away = Step { when: When::At(Span(AWAY.0)), act: Act::Isolate(Target::Node(3), 0) };
        let back = Step { when: When::At(Span(AWAY.1)), act: Act::Heal(Vec::new(), Vec::new()) };
        scenario.clients.think = Spans::micros(2_000, 8_000);
        scenario.step = vec![away, back];
    })
}

/// A turn of a node in the run without a crash.
struct Turn {
    /// The index of its cause in the trace.
    cause: u64,
    at: u64,
    node: NodeId,
    /// The number of its calls after which it can crash: disk operations, sent messages and timers.
    effects: u32,
    /// Whether any of them is a disk operation.
    writes: bool,
}

/// Runs a plan, and returns the turns that use the disk.
fn turns(header: &Header) -> Vec<Turn> {
    let (record, _) = run(native(), header, Keep::All).unwrap();
    let mut turns: Vec<Turn> = Vec::new();
    for (index, (at, event)) in (0..).zip(record.trace.iter()) {
        match &event {
            Event::Cause(cause) => {
                let node = match cause {
                    Cause::Deliver { message: MessageName { to: Endpoint::Node(node), .. }, .. }
                    | Cause::Wake { node, .. }
                    | Cause::Synced { node, .. } => *node,
                    // No node has this number, so the turn is dropped below.
                    _ => 0,
                };
                turns.push(Turn { cause: index, at, node, effects: 0, writes: false });
            }
            Event::Effect(effect) => {
                let turn = turns.last_mut().expect("a cause comes first");
                let disk = matches!(effect, Effect::Write { .. } | Effect::Truncate { .. } | Effect::Sync { .. });
                turn.writes |= disk;
                turn.effects += u32::from(disk || matches!(effect, Effect::Sent { .. } | Effect::WakeAt { .. }));
            }
        }
    }
    turns.retain(|turn| turn.node > 0 && turn.writes);
    turns
}

#[test]
fn a_crash_after_any_call_to_the_host_is_recovered_from() {
    let base = base();
    let (mut crashes, mut snapshots) = (0, 0);
    let tried = turns(&base);
    // In this period S3 is back and gets a snapshot, while the others take their own.
    let tried = tried.iter().filter(|turn| (AWAY.1..UNTIL).contains(&turn.at));
    for turn in tried {
        let ways = [Survive::None, Survive::All, Survive::Torn];
        for (effect, survive) in (0..turn.effects).flat_map(|effect| ways.map(|survive| (effect, survive))) {
            let mut header = base.clone();
            let node = Target::Node(turn.node);
            header.plan.interventions = vec![
                Step { when: When::After(turn.cause), act: Act::Crash(node, Some(CrashPoint::Nth(effect))) },
                Step { when: When::At(Span(turn.at + 100_000)), act: Act::Restart(node, Some(survive)) },
            ];
            let (record, _) = run(native(), &header, Keep::All).unwrap();
            let which = format!("S{}, effect {effect} of the turn of event {}, {survive}", turn.node, turn.cause);
            let mut crashed = 0;
            for (_, event) in record.trace.iter() {
                // A `Decide` event records a fault inside a turn. Here that can only be the crash.
                crashed += u32::from(matches!(event, Event::Cause(Cause::Decide { .. })));
                snapshots += u32::from(matches!(
                    event,
                    Event::Effect(Effect::Note { kind: raftbox_abi::note::kind::INSTALL, .. })
                ));
            }
            assert_eq!(crashed, 1, "{which}: it crashed");
            for (property, verdict) in verdicts(&record.checkers) {
                assert_eq!(verdict, Verdict::Pass, "{which}: {property}");
            }
            crashes += 1;
        }
    }
    println!("{crashes} crashes, {snapshots} snapshots installed");
    assert!(crashes > 1_000 && snapshots > 1_000, "{crashes} {snapshots}");
}
