//! Tests the web page that introduces Raft: in each chapter, real nodes must do what the text says.
//!
//! A `Tale` plays one chapter, in which the reader stores a *word* in a cluster. An *act* is a button, such as
//! `crash:1` (crashes S1), `start:1`, `campaign:4` (S4 times out), `cut:3,4` (splits the network), `mend` (heals it),
//! `ask` (sends the write) or `go` (lets time continue). Each chapter asks a question, and its *answer* is the name of
//! the outcome that the cluster has shown. The last argument of `Tale::new` is whether the reader has typed the word.

use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::Size;
use raftbox_mutants::{all, build, here};
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::world::turn::Turn;
use raftbox_test_support::wasmtime_by;
use raftbox_web_intro::cluster::ARENA;
use raftbox_web_intro::picture::Picture;
use raftbox_web_intro::scene::{BROKEN, Chapter};
use raftbox_web_intro::tale::Tale;

use std::rc::Rc;

/// The length of an animation frame in microseconds. There are 60 in a second.
const FRAME: u64 = 16_667;

type Engine = Rc<Wasmtime<Turn>>;

/// The correct node, and the broken ones of the last chapters.
fn nodes() -> Engine {
    let broken = build(here(), &all(here()).unwrap(), Some(&BROKEN)).unwrap();
    let guests = [raftbox_guest_bytes::BYTES, &broken[BROKEN[0]], &broken[BROKEN[1]]];
    wasmtime_by(&guests, Size(ARENA)).unwrap()
}

/// Plays a chapter until its answer is shown, and presses the buttons as soon as the question can be asked. Returns the
/// answer, the sentences, and the seconds that it took.
fn play(nodes: &Engine, chapter: Chapter, acts: &[&str]) -> (Option<&'static str>, Vec<String>, u64) {
    let mut tale = Tale::new(Rc::clone(nodes), chapter, "banana", true).unwrap();
    let mut acts = acts.iter();
    let mut said: Vec<String> = Vec::new();
    for frame in 0..60 * 60 {
        let (fact, meaning) = tale.sentence();
        let sentence = format!("{fact} {meaning}").trim().to_owned();
        if said.last() != Some(&sentence) {
            said.push(sentence);
        }
        if tale.answer().is_some() {
            return (tale.answer(), said, frame / 60);
        }
        // Some chapters stop time for their question. In the others, the test presses at most one button in a second.
        let stops = matches!(chapter, Chapter::Majority | Chapter::OldLog | Chapter::Bug);
        let is_asked = if stops { tale.is_held } else { frame % 60 == 59 };
        if is_asked
            && tale.is_ready()
            && let Some(act) = acts.next()
        {
            tale.act(act).unwrap();
        }
        tale.frame(FRAME).unwrap();
    }
    (None, said, 60)
}

#[test]
fn each_chapter_shows_its_answer() {
    let nodes = nodes();
    // Each case has the chapter, the acts, the expected answer, and a part of a sentence that must appear.
    let chapters: [(Chapter, &[&str], &str, &str); 18] = [
        (Chapter::OneComputer, &[], "yes", "On one server."),
        (Chapter::Copy, &["crash:1"], "yes", "Still on S2. One crash can’t take it away."),
        (Chapter::Leader, &["ask"], "yes", "On 3 of 5: now it can’t get lost."),
        (Chapter::Order, &["ask"], "yes", "The same order on all five."),
        (Chapter::Tie, &["go"], "yes", "S2 and S4 have two votes each. Nobody wins."),
        (Chapter::Votes, &["campaign:4"], "yes", "S4 needs 3 votes, and has 2."),
        (Chapter::Split, &["cut:3,4"], "two", "S4 has the next word, “new”, on only 2 of 5: no “done”."),
        (Chapter::Silence, &["crash-leader"], "yes", "S1 is down, but its disk keeps the copy."),
        (Chapter::Votes, &["campaign:4"], "yes", "S1 is down, but its disk keeps the copy."),
        (Chapter::Majority, &["crash-leader"], "forgot", "leads now and never had it."),
        (Chapter::Majority, &["go", "crash-leader"], "kept", "Each new leader will have it."),
        (Chapter::Majority, &["go", "go"], "kept", "On 3 of 5: now it can’t get lost."),
        (Chapter::Split, &["cut:3,4"], "two", "On both sides of the cut."),
        (Chapter::Split, &["cut:1,2"], "one", "Only S4’s side can still save new words."),
        (Chapter::OldLog, &["vote:yes"], "yes", "Safe on the left, doomed on the right."),
        (Chapter::OldLog, &["vote:no"], "no", "You were told “done” on both sides."),
        (Chapter::Repair, &["start:1"], "yes", "S1 will get it later."),
        (Chapter::Bug, &["crash:1"], "yes", "On the right it is doomed."),
    ];
    for (chapter, acts, answer, says) in chapters {
        let (shown, said, seconds) = play(&nodes, chapter, acts);
        println!("{chapter:?} {acts:?}: {shown:?} after {seconds} s\n  {}", said.join("\n  "));
        assert_eq!(shown, Some(answer), "{chapter:?} {acts:?}");
        assert!(said.iter().any(|sentence| sentence.contains(says)), "{chapter:?} {acts:?} never says {says:?}");
    }
}

#[test]
fn an_early_answer_skips_to_the_question() {
    let nodes = nodes();
    for (chapter, act, answer) in [
        (Chapter::Majority, "crash-leader", "forgot"),
        (Chapter::OldLog, "vote:no", "no"),
        (Chapter::Bug, "crash:1", "yes"),
    ] {
        let mut tale = Tale::new(Rc::clone(&nodes), chapter, "plum", true).unwrap();
        tale.act(act).unwrap();
        let shown = (0..60 * 60).find_map(|_| {
            tale.frame(FRAME).unwrap();
            tale.answer()
        });
        assert_eq!(shown, Some(answer), "{chapter:?}");
    }
}

#[test]
fn the_first_screen_stores_words_for_as_long_as_a_majority_is_connected() {
    let mut tale = Tale::new(nodes(), Chapter::Welcome, "plum", false).unwrap();
    // `stores` is whether the cluster goes on storing words after this button.
    for (button, says, stores) in [
        ("Split the network", "S3 goes on without S1 and S2.", true),
        ("Crash one too many", "No three servers reach each other.", false),
        ("Repair everything", "leads, and copies each word.", true),
        ("Crash the leader", "goes on without", true),
    ] {
        tale.act(tale.acts().iter().find(|act| act.text == button).expect(button).act).unwrap();
        let before = tale.clusters[0].words.len();
        (0..30 * 60).for_each(|_| tale.frame(FRAME).unwrap());
        assert!(tale.sentence().0.contains(says), "{button}: {:?}", tale.sentence());
        assert!(tale.sentence().1.ends_with("Words lost: 0."));
        assert_eq!(tale.clusters[0].words.len() > before + 1, stores, "{button}");
    }

    // The count of lost words must be real: it changes when three logs are erased.
    tale.clusters[0].nodes[..3].iter_mut().for_each(|node| node.log.clear());
    assert!(!tale.sentence().1.ends_with("Words lost: 0."));
}

#[test]
fn a_split_and_a_repair_lose_a_word_at_any_moment_but_only_without_the_rule() {
    let nodes = nodes();
    let play = |tale: &mut Tale<_>, frames| (0..frames).for_each(|_| tale.frame(FRAME).unwrap());
    // The nodes of `RuleOff` are broken on purpose, and those of `Welcome` are correct.
    for (chapter, lost) in [(Chapter::RuleOff, "Words lost: 1."), (Chapter::Welcome, "Words lost: 0.")] {
        for frames in (0..600).step_by(13) {
            let mut tale = Tale::new(Rc::clone(&nodes), chapter, "plum", false).unwrap();
            play(&mut tale, frames);
            tale.act("cut-leader").unwrap();
            play(&mut tale, 12 * 60);
            assert!(tale.sentence().1.ends_with("Words lost: 0."), "the cut-off servers still have the word");
            assert_eq!(tale.answer() == Some("doomed"), chapter == Chapter::RuleOff, "{frames}: {:?}", tale.sentence());

            tale.act("repair").unwrap();
            play(&mut tale, 12 * 60);
            assert!(tale.sentence().1.ends_with(lost), "{chapter:?}, {frames}: {:?}", tale.sentence());
        }
    }

    // The bug alone loses nothing.
    let mut tale = Tale::new(nodes, Chapter::RuleOff, "plum", false).unwrap();
    for _ in 0..30 * 60 {
        play(&mut tale, 1);
        assert_eq!(tale.answer(), Some("safe"));
    }
    assert!(tale.clusters[0].words.len() > 5);
}

#[test]
fn the_larger_side_elects_a_leader_whenever_the_cable_is_cut() {
    let nodes = nodes();
    for frames in (0..90).step_by(15) {
        let mut tale = Tale::new(Rc::clone(&nodes), Chapter::Split, "banana", true).unwrap();
        (0..frames).for_each(|_| tale.frame(FRAME).unwrap());
        tale.act("cut:3,4").unwrap();
        (0..9 * 60).for_each(|_| tale.frame(FRAME).unwrap());
        assert_eq!(tale.answer(), Some("two"), "{frames}");
    }
}

/// Whatever somebody does, the correct nodes never lose a write after "done", and the sentence counts the copies that
/// are there.
#[test]
fn no_act_loses_a_confirmed_write() {
    let nodes = nodes();
    let chapters =
        [Chapter::Leader, Chapter::Majority, Chapter::Split, Chapter::Repair, Chapter::Silence, Chapter::Votes];
    for (seed, chapter) in (0..40).zip(chapters.into_iter().cycle()) {
        let mut tale = Tale::new(Rc::clone(&nodes), chapter, "banana", true).unwrap();
        let mut draw = Draw::new(seed, Concern::Clock, [0; 3]);
        for frame in 0..1_500 {
            if frame % 60 == 30 {
                let node = 1 + draw.below(5);
                let act = match draw.below(10) {
                    0..=1 => format!("crash:{node}"),
                    2..=4 => format!("start:{node}"),
                    5 => format!("cut:{node},{}", node % 5 + 1),
                    6..=7 => "mend".to_owned(),
                    8 => "crash-leader".to_owned(),
                    _ => "go".to_owned(),
                };
                tale.act(&act).unwrap();
                tale.act("ask").unwrap();
            }
            tale.frame(FRAME * 2).unwrap();
            let (cluster, (fact, _)) = (&tale.clusters[0], tale.sentence());
            assert!(!cluster.is_lost(), "seed {seed}, frame {frame}: {fact}");
            let named = cluster.nodes.iter().find(|node| fact.starts_with(&format!("S{} ", node.node)));
            let holds = match named {
                Some(node) if fact.contains("asks for votes") => node.campaigns_now(),
                Some(node) if fact.contains("leads now") || fact.contains("no “done”") => node.leads(),
                _ => !fact.to_lowercase().contains("nobody leads") || cluster.leader().is_none(),
            };
            let crowns = cluster.nodes.iter().filter(|node| node.leads()).count();
            assert!(holds && (tale.answer() != Some("two") || crowns > 1), "seed {seed}, frame {frame}: {fact}");
            let counted = fact.strip_prefix("On ").and_then(|rest| rest.split_once(" of 5")).map(|(count, _)| count);
            if let Some(counted) = counted {
                assert_eq!(counted, cluster.copies().to_string(), "seed {seed}, frame {frame}: {fact}");
            }
        }
    }
}

#[test]
fn a_lost_write_is_replaced_on_the_nodes_that_run() {
    let mut tale = Tale::new(nodes(), Chapter::OldLog, "banana", true).unwrap();
    while !tale.is_held {
        tale.frame(FRAME).unwrap();
    }
    tale.act("vote:yes").unwrap();
    for _ in 0..15 * 60 {
        tale.frame(FRAME).unwrap();
    }
    let broken = tale.second().unwrap();
    let copies: Vec<bool> = broken.nodes.iter().map(|node| broken.has_word(node)).collect();
    assert_eq!(copies, [true, false, false, false, false], "S1 is down and keeps its copy");
    assert!(broken.nodes[1..].iter().all(|node| node.is_up), "a node that gave up runs again");
    let picture = serde_json::to_value(Picture::of(&tale)).unwrap();
    let kept = &picture["worlds"][0]["nodes"][1]["log"][0];
    assert_eq!(
        *kept,
        serde_json::json!({ "write": "here", "term": 1, "committed": true }),
        "the correct S2 shows its entry"
    );
}
