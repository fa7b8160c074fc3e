//! Tests *large steps*: steps of a scenario that each stand for a whole exchange of Raft, such as an election.
//!
//! A *walk* is a run of random large steps. The tests write one step on each line, and use these verbs and keys:
//!
//! | word | meaning |
//! |---|---|
//! | `lead` | `node` times out until it leads |
//! | `ask` | `node` gets a write, or the request in `what` |
//! | `talk` | the messages in flight arrive; with `node`, that node times out first |
//! | `reboot` | `node` crashes and restarts; `survive` or `keep` chooses the unsynced writes that it keeps |
//! | `replace` | a removed node restarts with an empty disk |
//! | `redeliver` | the `nth` message on a link in an earlier `step`, counted from 1, arrives now |
//! | `calm` | the faults end, and the nodes commit a new write; nodes outside `among` crash |
//! | `stall`, `complete` | ordinary steps that hold back and finish the syncs of a node |
//! | `among` | only these nodes and `node` exchange messages |
//! | `rounds`, `rest` | the most rounds of messages; `rest = 'hold'` keeps later ones in flight |
//!
//! A node is printed as `follower term 2 [1 1] 2`: its role, its term, and the terms of its entries, with the committed
//! ones in brackets.

use raftbox_event::trace::Keep;
use raftbox_event::{Effect, Event};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::step::{Act, Large, Request, Talk};
use raftbox_sim::simulation::Simulation;
use raftbox_test_support::manual::toml_blocks;
use raftbox_test_support::wasmtime;
use raftbox_tools::hunt::judge;
use raftbox_tools::shrink::materialized;
use raftbox_tools::steps::{Row, follow};

const THREE: &str = "nodes = 3";

fn header(scenario: Scenario, seed: u64) -> Header {
    Header::new(Plan { scenario, seed, interventions: Vec::new() }, String::new())
}

fn scenario(keys: &str, steps: &str) -> Result<Scenario, String> {
    let steps = String::from_iter(steps.lines().map(|step| format!("{{ {step} }},\n")));
    let text = format!("profile = 'steps'\nfor = '3s'\n{keys}\nstep = [{steps}]");
    Scenario::read("a.toml", &text, None).map_err(|mistake| mistake.to_string())
}

/// Runs steps, which must break no property. Returns a text for each step: the nodes after it, separated by `|`, or the
/// reason why it failed.
fn after(keys: &str, steps: &str) -> Vec<String> {
    let header = header(scenario(keys, steps).unwrap(), 1);
    assert_eq!(judge(wasmtime(), &header).unwrap().broken, []);
    let short = |line: &String| Vec::from_iter(line.split_whitespace().skip(1)).join(" ");
    let nodes = |row: &Row| Vec::from_iter(row.lines().iter().map(short)).join(" | ");
    Vec::from_iter(follow(wasmtime(), &header).unwrap().iter().map(|row| row.miss.clone().unwrap_or(nodes(row))))
}

#[test]
fn only_the_named_nodes_talk_and_only_for_their_rounds() {
    let steps = "do = 'lead', node = 'S1', among = ['S2'], rounds = 0
        do = 'talk', node = 'S1', among = ['S2'], rounds = 1, rest = 'hold'
        do = 'talk', among = ['S1', 'S2']
        do = 'talk'
        do = 'lead', node = 'S3'
        do = 'lead', node = 'S3', among = ['S3']
        do = 'ask', node = 'S2'";
    let rows = after(THREE, steps);
    assert_eq!(rows[0], "leader term 1 [] 1 | follower term 1 [] | follower term 0 []");
    assert!(rows[1].starts_with("leader term 1 [] 1 |"), "{rows:?}");
    assert!(rows[2].starts_with("leader term 1 [1] |") && rows[2].ends_with("| follower term 0 []"), "{rows:?}");
    assert_eq!(
        rows[3..],
        [
            "no message is under way",
            "S3 did not become leader, because the voters have newer logs",
            "S3 did not become leader, because no majority can answer",
            "S2 refused the request",
        ]
    );
}

#[test]
fn a_restart_keeps_the_chosen_writes_and_an_old_message_arrives_late() {
    let start =
        "do = 'lead', node = 'S1'\ndo = 'stall', node = 'S2', then = '0s'\ndo = 'ask', node = 'S1', among = ['S2']";
    let last = |step: &str| after(THREE, &format!("{start}\n{step}")).pop().unwrap();
    // Returns one node after the start and one more step. Place 0 is S1.
    let node = |step: &str, place| last(step).split(" | ").nth(place).unwrap().to_owned();
    assert_eq!(node("do = 'reboot', node = 'S2'", 1), "follower term 1 [] 1");
    assert_eq!(node("do = 'reboot', node = 'S2', survive = 'all'", 1), "follower term 1 [] 1 1");
    assert_eq!(node("do = 'reboot', node = 'S2', keep = [1, 2, 3]", 1), "follower term 1 [] 1 1");
    assert_eq!(node("do = 'reboot', node = 'S2', keep = [9]", 1), "follower term 1 [] 1");
    let late = "do = 'redeliver', from = ['S1'], to = ['S3'], step = 3";
    assert_eq!(node(&format!("{late}, rounds = 0"), 2), "follower term 1 [1] 1");
    assert_eq!(last(&format!("{late}, nth = 9")), "step 3 had no message 9 from S1 to S3");
    let calm = "do = 'calm', among = ['S1', 'S2']";
    assert_eq!([1, 2].map(|place| node(calm, place)), ["follower term 1 [1 1 1]", "down term 1 [] 1"]);
}

#[test]
fn a_disk_is_replaced_only_when_all_others_have_the_removal_and_a_spare_starts_when_it_is_named() {
    let steps = "do = 'lead', node = 'S1'
        do = 'replace', node = 'S4'
        do = 'ask', node = 'S1', what = 'members', gone = ['S4'], among = ['S2']
        do = 'replace', node = 'S4'
        do = 'talk', node = 'S1'
        do = 'replace', node = 'S4'
        do = 'ask', node = 'S1', what = 'members', learners = ['S5']";
    let rows = follow(wasmtime(), &header(scenario("nodes = 5\nvoters = 4", steps).unwrap(), 1)).unwrap();
    let misses = [1, 3, 5].map(|place| rows[place].miss.as_deref().and_then(|why| why.split(": ").nth(1)));
    assert_eq!(misses, [Some("its removal is not committed"), Some("not all other nodes have its removal"), None]);
    assert_eq!([&rows[5], &rows[6]].map(|row| (row.nodes.len(), row.nodes[3].1.log.last())), [(4, 0), (5, 0)]);
}

/// These messages would make S1 a candidate, and then the leader of a term that it has led before.
#[test]
fn a_node_with_an_empty_disk_gets_no_message_from_before() {
    let steps = "do = 'lead', node = 'S2'
        do = 'ask', node = 'S2', what = 'transfer', other = 'S1'
        do = 'ask', node = 'S1', what = 'members', gone = ['S1']
        do = 'calm'
        do = 'replace', node = 'S1'
        do = 'redeliver', from = ['S2'], to = ['S1'], step = 2
        do = 'redeliver', from = ['S1'], to = ['S2'], step = 2";
    let rows = after(THREE, steps);
    assert_eq!(rows[5], "the message was for S1 with its earlier disk");
    assert!(rows[6].starts_with("follower term 0 [] |"), "{rows:?}");
}

/// The leader sends nothing for several seconds, which a checker could take for a cluster that is stuck.
#[test]
fn the_time_in_which_nodes_wait_is_no_time_without_faults() {
    let keys = "nodes = 3\nnode = { election_min = '2500ms', election_max = '2600ms' }";
    let steps = "do = 'lead', node = 'S1'\ndo = 'ask', node = 'S1', among = ['S2']\ndo = 'talk', node = 'S3'\ndo = 'talk', node = 'S3'";
    let mut scenario = scenario(keys, steps).unwrap();
    scenario.duration.0 *= 4;
    assert_eq!(judge(wasmtime(), &header(scenario, 1)).unwrap().broken, []);
}

#[test]
fn the_examples_of_the_guide_do_what_it_says() {
    let section = raftbox_scenario::GUIDE.split("## Large steps").nth(1).unwrap();
    let mut examples = toml_blocks(section).into_iter();
    let mut rows = || {
        let header = header(Scenario::read("a.toml", &examples.next().unwrap(), Some("steps")).unwrap(), 1);
        assert_eq!(judge(wasmtime(), &header).unwrap().broken, []);
        let rows = follow(wasmtime(), &header).unwrap();
        assert_eq!(Vec::from_iter(rows.iter().filter_map(|row| row.miss.as_deref())), [""; 0]);
        rows
    };
    let figure_8 = rows();
    let terms = |row: &Row| Vec::from_iter(row.nodes.iter().map(|(_, node, _)| node.log.term(1)));
    assert_eq!([terms(&figure_8[4]), terms(&figure_8[5])], [[1, 1, 1, 0, 2], [1, 2, 2, 2, 2]]);
    assert_eq!(rows().len(), 10);
}

/// S2 notes its role again when it commits the joint configuration, after S3 has won the next term.
#[test]
fn the_members_of_a_deposed_leader_do_not_count_for_liveness() {
    let steps = "do = 'lead', node = 'S2'
        do = 'stall', node = 'S3', then = '0s'
        do = 'ask', node = 'S2', gone = ['S1', 'S2'], what = 'members'
        do = 'ask', node = 'S2'
        do = 'complete', node = 'S3', then = '0s'
        do = 'lead', node = 'S3', among = ['S1', 'S3']
        do = 'redeliver', from = ['S3'], to = ['S2'], step = 6
        do = 'redeliver', from = ['S3'], to = ['S2'], step = 6, nth = 5";
    let last = after(THREE, steps).pop().unwrap();
    assert_eq!(last.matches("outgoing").count(), 2, "{last}");
}

#[test]
fn a_wrong_large_step_is_refused() {
    for (step, why) in [
        ("do = 'lead', node = 'S4'", "there is no S4"),
        ("do = 'lead', node = 'S1', among = ['S7']", "there is no S7"),
        ("do = 'lead', node = 'S1', among = []", "among is empty"),
        ("do = 'lead', node = 'S1', among = ['C1']", "among has C1"),
        ("do = 'lead', node = 'S1', rest = 'hold'", "needs \"rounds\""),
        ("do = 'ask', node = 'S1', what = 'reed'", "available: write, read"),
        ("do = 'ask', node = 'S1', gone = ['S2']", "takes no \"gone\""),
        ("do = 'ask', node = 'S1', what = 'members', gone = ['S2'], voters = ['S2']", "S2 is named twice"),
        ("do = 'reboot', node = 'S1', keep = [0]", "from 1 to 32"),
        ("do = 'redeliver', from = ['S1', 'S2'], to = ['S3'], step = 1", "one node in from"),
        ("do = 'stall', node = 'S1'", "needs an \"at\""),
    ] {
        let mistake = scenario(THREE, step).unwrap_err();
        assert!(mistake.contains(why), "{step}: {mistake}");
    }
}

/// A walk that is written to a file as fixed steps must repeat exactly. Shrinking a failed walk relies on this.
#[test]
fn the_steps_of_a_walk_in_a_file_give_the_same_effects() {
    let run = |header: &Header| {
        let (mut simulation, mut notes) = (Simulation::start(wasmtime(), header, Keep::Nothing).unwrap(), Vec::new());
        let mut see = |observed: &raftbox_check::Observed<'_>| {
            if let Event::Effect(Effect::Note { node, body, .. }) = observed.event {
                notes.push((observed.at, *node, raftbox_abi::hash(body)));
            }
        };
        while simulation.step(&mut see).unwrap() {}
        (notes, simulation.walked_steps().to_vec())
    };
    let mut verbs = std::collections::BTreeSet::new();
    for seed in (0..12).chain([3431]) {
        let walk = header(Scenario::built_in("deep", None).unwrap(), seed);
        let (notes, steps) = run(&walk);
        let text = toml::to_string(&Scenario { step: steps, ..materialized(&walk.plan).scenario }).unwrap();
        verbs.extend(text.lines().filter(|line| line.starts_with("do = ")).map(str::to_owned));
        let (again, _) = run(&header(Scenario::read("a", &text, Some("calm")).unwrap(), seed));
        let first = notes.iter().zip(&again).find(|(one, other)| one != other);
        assert_eq!((first, notes.len()), (None, again.len()), "seed {seed}");
    }
    assert!(verbs.len() >= 11, "{verbs:?}");
}

/// Returns whether the walks of some seeds stop a snapshot between its parts, and whether they repeat a read across a
/// restart. `without` lists the faults that are off.
fn interruptions(without: &str) -> [bool; 2] {
    let scenario = Scenario::read("a", &format!("profile = 'deep'\nfaults.without = [{without}]"), None).unwrap();
    let mut found = [false; 2];
    for seed in 0..24 {
        let mut simulation = Simulation::start(wasmtime(), &header(scenario.clone(), seed), Keep::Nothing).unwrap();
        simulation.run().unwrap();
        let steps = Vec::from_iter(simulation.walked_steps().iter().filter_map(|step| match &step.act {
            Act::Large(large) => Some(large),
            _ => None,
        }));
        for steps in steps.windows(5) {
            match steps {
                [
                    Large::Ask(leader, Request::Write, first),
                    Large::Ask(_, Request::Snapshot, second),
                    Large::Talk(Some(sender), Talk { rounds: Some(_), among, .. }),
                    Large::Reboot(..),
                    _,
                ] => found[0] |= leader == sender && first == second && !(*among - first.among).is_empty(),
                [
                    Large::Ask(member, Request::Read, Talk { rounds: Some(_), .. }),
                    Large::Reboot(restarted, _),
                    Large::Talk(..),
                    Large::Ask(_, Request::Write, _),
                    Large::Ask(again, Request::Read, _),
                ] => found[1] |= member == restarted && member == again,
                _ => {}
            }
        }
    }
    found
}

#[test]
fn walks_interrupt_snapshots_and_requests_unless_their_faults_are_off() {
    assert_eq!(interruptions(""), [true, true]);
    assert_eq!(interruptions("'compact'"), [false, true]);
    assert_eq!(interruptions("'crash'"), [false, false]);
}
