//! Tests that the explanations of a run agree with its simulated disks about unsynced writes.
//!
//! The *story* (`StoryWriter`) and the web page (`Recording`) see only the events of a run. They rebuild each disk's
//! unsynced writes in an `Unsynced`. The simulator (`World`) has the real disks. At each boot, both must report the
//! same `Fate`: how many of those writes were saved, torn and lost. Further tests cover swapped, restored and slow
//! disks.

use raftbox_check::Verdict;
use raftbox_event::trace::Keep;
use raftbox_event::units::{Span, Spans};
use raftbox_event::{Cause, Event, NodeId};
use raftbox_explain::story::StoryWriter;
use raftbox_explain::view::Recording;
use raftbox_observe::unsynced::{Fate, Unsynced, follow};
use raftbox_scenario::Recurring;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Damage, Step, Target, When};
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::{finished, header, header_of, native, on_all_cores, recorded, verdicts};

/// Returns the scenario `chaos` with every disk fault, including those that Raft does not survive. Times are in
/// microseconds.
fn broken_disks(seed: u64) -> Header {
    header("chaos", seed, |scenario| {
        scenario.duration = Span(12_000_000);
        scenario.settle = Span(2_000_000);
        let faults = &mut scenario.faults;
        (faults.from, faults.until, faults.swarm) = (Span(500_000), Span(11_000_000), false);
        (faults.members, faults.replace, faults.budget) = (None, None, Some(5));
        let every = |every| Some(Recurring { every: Span(every), lasts: Spans::micros(100_000, 900_000) });
        (faults.swap, faults.lie, faults.wipe) = (every(1_500_000), every(2_000_000), every(5_000_000));
        (faults.sync_fails, faults.write_fails) = (every(1_000_000), every(4_000_000));
        scenario.step = (1..=scenario.nodes).flat_map(old_backup).collect();
    })
}

/// Returns steps that back up the disk of a node, and 5 s later crash the node and restore a backup. S1 and S2 get
/// their own, S4 gets that of S1, and S3 and S5 get that of S5.
fn old_backup(node: NodeId) -> [Step; 4] {
    let (time, target) = (u64::from(node) * 700_000, Target::Node(node));
    let from = Some(Target::Node(1 + node % 2 * 4)).filter(|_| node > 2);
    let step = |at, act| Step { when: When::At(Span(at)), act };
    [
        step(time, Act::Disk(target, Damage::Backup)),
        step(time + 5_000_000, Act::Crash(target, None)),
        step(time + 5_100_000, Act::Disk(target, Damage::Restore(from))),
        step(time + 5_100_000, Act::Restart(target, None)),
    ]
}

/// Counts the situations in a run, so that the test can assert that each of them occurred.
#[derive(Default)]
struct Seen {
    boots: u32,
    swaps: u32,
    restores: u32,
    /// The failed syncs.
    failed: u32,
    /// The sum over all boots.
    all: Fate,
}

/// Runs a simulation. Asserts after each step that `Unsynced` has the same writes as each real disk, and after each
/// boot the same fate.
fn compare(header: &Header) -> Seen {
    let mut simulation = Simulation::start(native(), header, Keep::All).unwrap();
    let mut disks = vec![Unsynced::default(); header.plan.scenario.nodes as usize];
    let mut story = StoryWriter::of(&header.plan.scenario);
    let (mut seen, mut over) = (Seen::default(), false);
    while !over {
        let mut boots: Option<(NodeId, Fate)> = None;
        over = !simulation
            .step(|observed| {
                if let Event::Cause(cause) = observed.event {
                    match cause {
                        Cause::Boot { node, survivors } => {
                            boots = Some((*node, disks[*node as usize - 1].fate(survivors)));
                        }
                        Cause::Disk { fault: raftbox_event::DiskFault::Swapped { .. }, .. } => seen.swaps += 1,
                        Cause::Disk { fault: raftbox_event::DiskFault::Restored { .. }, .. } => seen.restores += 1,
                        Cause::Synced { status, .. } if *status != 0 => seen.failed += 1,
                        _ => {}
                    }
                }
                follow(&mut disks, |disk| disk, observed.event);
                story.observe(observed);
            })
            .unwrap();
        let (seed, event) = (header.plan.seed, simulation.record().trace.events());
        for (node, disk) in (1..).zip(&disks) {
            let real = simulation.world().disk(node).unwrap().unsynced();
            assert_eq!((disk.operations(), disk.bytes()), real, "seed {seed}, event {event}: S{node}");
        }
        let Some((node, fate)) = boots else { continue };
        let real = simulation.world().disk(node).unwrap().fate();
        assert_eq!(fate, real, "seed {seed}, event {event}: S{node}");
        // The story tells of a boot once the node has reported what it found.
        if let Some(entry) =
            story.take().iter().rfind(|entry| entry.text.starts_with(&format!("S{node} restarts with")))
        {
            let (text, words) = (&entry.text, real.words());
            assert!(words.as_ref().is_none_or(|words| text.contains(words)), "seed {seed}, event {event}: {text}");
            assert!(words.is_some() || !text.contains("unsynced"), "seed {seed}, event {event}: {text}");
        }
        seen.boots += 1;
        seen.all.saved += real.saved;
        seen.all.torn += real.torn;
        seen.all.lost += real.lost;
    }
    // At the end, the web page must show the same unsynced writes.
    let mut recording = Recording::of(&header.plan.scenario);
    recording.follow(&simulation.record().trace, |_| None);
    let view = recording.view(recording.events() - 1);
    assert!(view.nodes().zip(&disks).all(|((_, node), disk)| node.unsynced == *disk), "seed {}", header.plan.seed);
    seen
}

#[test]
fn the_story_loses_what_the_disks_lose() {
    let all = on_all_cores(0..24, |seed| compare(&broken_disks(seed)));
    let sum = |count: fn(&Seen) -> u64| all.iter().map(count).sum::<u64>();
    let counts = [
        sum(|seen| seen.boots.into()),
        sum(|seen| seen.swaps.into()),
        sum(|seen| seen.restores.into()),
        sum(|seen| seen.failed.into()),
        sum(|seen| seen.all.saved),
        sum(|seen| seen.all.torn),
        sum(|seen| seen.all.lost),
    ];
    assert!(counts.iter().all(|count| *count > 10), "{counts:?}");
}

/// S1 leads, and crashes with an entry that is not on its disk. Then S2 gets that disk.
const SWAP: &str = r#"
profile = "scripted"
nodes = 3
for = "3s"
disk.survive = "0"
step = [
    { at = "100ms", do = "timeout", node = "S1" },
    { once = "winner of term 1 = S1", do = "stall", node = "S1" },
    { then = "0s", do = "request", client = "C1", ask = "put", key = "x", value = "1", node = "S1" },
    { then = "100ms", do = "crash", node = "S1" },
    { then = "0s", do = "crash", node = "S2" },
    { then = "100ms", do = "swap", node = "S1", other = "S2" },
    { then = "0s", do = "restart", node = "S1" },
    { then = "10ms", do = "restart", node = "S2" },
]
"#;

#[test]
fn after_a_swap_each_node_finds_the_writes_of_the_other() {
    let recording = recorded(&header_of(SWAP, 1));
    let page = (0..recording.events()).filter_map(|event| recording.sentence(event)).map(|sentence| sentence.text);
    let restarts = Vec::from_iter(page.filter(|text| text.contains(" restarts (")));
    assert_eq!(restarts[..2], ["S1 restarts (2nd boot)", "S2 restarts (2nd boot); 2 unsynced writes: 2 lost"]);
}

/// S1 leads, S3 is cut off, and S2 has a backup from before the entry that S1 and S2 commit. Then S1 is lost.
const LOST_COMMIT: &str = r#"
    profile = "scripted"
    nodes = 3
    for = "8s"
    settle = "2s"
    step = [
        { at = "100ms", do = "timeout", node = "S1" },
        { once = "winner of term 1 = S1", do = "partition", groups = [["S1", "S2", "C1"], ["S3"]] },
        { then = "100ms", do = "backup", node = "S2" },
        { then = "0s", do = "request", client = "C1", ask = "put", key = "x", value = "1", node = "S1", answer = "done" },
        { once = "answer to C1 = done", do = "crash", node = "S1" },
        { then = "0s", do = "crash", node = "S2" },
        { then = "100ms", do = "restore", node = "S2" },
        { then = "0s", do = "restart", node = "S2" },
        { then = "0s", do = "heal" },
        { then = "3s", do = "timeout", node = "S3" },
    ]
"#;

/// Runs a scenario. Returns its violations, and the remarks about its steps, such as that one was ignored.
fn outcome(text: &str) -> (Vec<String>, Vec<String>) {
    let simulation = finished(native(), &header_of(text, 1), Keep::Nothing);
    let verdicts = verdicts(&simulation.record().checkers).into_iter();
    let violated = verdicts.filter_map(|(name, verdict)| match verdict {
        Verdict::Violated { what, .. } => Some(format!("{name}: {what}")),
        _ => None,
    });
    (violated.collect(), simulation.remarks().iter().map(ToString::to_string).collect())
}

#[test]
fn an_old_backup_loses_committed_entries_and_is_named() {
    let (violated, remarks) = outcome(LOST_COMMIT);
    assert_eq!(remarks, [""; 0]);
    let named = "Raft does not promise this here: S2's disk was restored from an older backup";
    let lost = violated.iter().find(|what| what.starts_with("leader-completeness"));
    assert!(lost.is_some_and(|what| what.contains(named)), "{violated:#?}");
    // Without the restore, S2 keeps the entry.
    let kept = LOST_COMMIT.replace("do = \"restore\"", "do = \"backup\"");
    assert_eq!(outcome(&kept).0, [""; 0]);
}

/// How long the syncs of a node took, from the first second on, in milliseconds: the shortest and the longest time.
fn syncs(text: &str, node: NodeId) -> [u64; 2] {
    let mut simulation = Simulation::start(native(), &header_of(text, 1), Keep::Nothing).unwrap();
    let (mut asked, mut took) = (std::collections::BTreeMap::new(), Vec::new());
    while simulation
        .step(|observed| match observed.event {
            Event::Effect(raftbox_event::Effect::Sync { node: of, sync, .. }) if *of == node => {
                asked.insert(*sync, observed.at);
            }
            Event::Cause(Cause::Synced { node: of, sync, .. })
                if *of == node && (1_000_000..2_000_000).contains(&observed.at) =>
            {
                took.extend(asked.get(sync).map(|since| (observed.at - since) / 1_000));
            }
            _ => {}
        })
        .unwrap()
    {}
    [took.iter().min(), took.iter().max()].map(|time| *time.expect("there are syncs"))
}

#[test]
fn one_disk_is_slow() {
    let cluster = "nodes = 3\nfor = \"2s\"\n[disk]\nsync = \"1ms\"\n";
    assert_eq!(syncs(cluster, 2)[0], 1);
    let own = format!("{cluster}[[disk.node]]\nnode = \"S2\"\nsync = \"20ms\"\n");
    assert!(syncs(&own, 2)[0] >= 20 && syncs(&own, 1)[1] < 5);
    let step = format!("{cluster}[[step]]\nat = '500ms'\ndo = 'slow-disk'\nnode = 'S2'\nby = '30ms'\n");
    assert!(syncs(&step, 2)[0] >= 31 && syncs(&step, 1)[1] < 5);
}
