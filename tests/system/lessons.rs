//! Lessons hold: every situation has one, each question has one right answer, by several seeds, and all answers are told.

use raftbox::event::trace::Keep;
use raftbox::event::{Endpoint, Micros};
use raftbox::explain::view::Recording;
use raftbox::explain::view::band::Fault;
use raftbox::explain::view::message::{Message, Shape};
use raftbox::scenario::lesson::challenge::{CHALLENGES, Challenge};
use raftbox::scenario::lesson::{LESSONS, Lesson, LessonFile};
use raftbox::scenario::step::Step;
use raftbox::scenario::{Scenario, parted};
use raftbox::sim::simulation::Simulation;
use raftbox_abi::note::Role;
use raftbox_test_support::command::complete_command;
use raftbox_test_support::situations::{Ready, guests, told};
use raftbox_test_support::{header, recorded};
use std::collections::BTreeSet;
use std::rc::Rc;

#[test]
fn every_situation_has_a_lesson() {
    let told = told();
    let situations = told.iter().map(|(name, _)| parted(name).0);
    let situations: BTreeSet<&str> = situations.filter(|name| !name.starts_with("lab-")).collect();
    assert_eq!(situations, LESSONS.iter().map(|(name, _)| *name).collect());
    assert!(situations.len() >= 20);
}

#[test]
fn each_question_has_one_answer() {
    let told = told();
    let guests = guests(&told);
    for (name, _) in LESSONS {
        let lesson = Lesson::built_in(name).unwrap_or_else(|mistake| panic!("{mistake}"));
        assert!(!lesson.question.is_empty() && lesson.watch.len() >= 2 && lesson.about.len() >= 2, "{name}");
        for question in &lesson.question {
            let whole = question.scenario(name);
            let scenario = Scenario::built_in(&whole, None).unwrap();
            for (_, fact) in &question.options {
                fact.check(scenario.nodes, scenario.clients.count).unwrap_or_else(|what| panic!("{name}: {what}"));
            }
            let ready = Ready::new(&scenario, &guests);
            for seed in 1..4 {
                let mut simulation =
                    Simulation::new(Rc::clone(&ready.engine), &ready.header(seed), Keep::Nothing).unwrap();
                simulation.run().unwrap();
                let answer = question.answer(simulation.facts().unwrap());
                assert!(answer.is_some(), "{whole}, seed {seed}: {}", question.ask);
            }
        }
    }
}

#[test]
fn each_step_shows_a_stretch_of_its_run_and_each_question_is_asked_once() {
    for (name, _) in LESSONS {
        let lesson = Lesson::built_in(name).unwrap();
        let mut asked: Vec<usize> = lesson.step.iter().filter_map(|step| step.asks).collect();
        asked.sort_unstable();
        assert_eq!(asked, (1..=lesson.question.len()).collect::<Vec<_>>(), "{name}");
        assert!(!lesson.learnt.is_empty(), "{name}");
        let mut ended = (lesson.scenario(&lesson.step[0], name), 0);
        for step in &lesson.step {
            let shown = lesson.scenario(step, name);
            let scenario = Scenario::built_in(&shown, None).unwrap();
            assert!(
                step.from.is_some() || shown == ended.0,
                "{name}: {} begins in another run, and says not where",
                step.title
            );
            let from = step.from.map_or(ended.1, |from| from.0);
            assert!(from < step.until.0 && step.until.0 <= scenario.duration.0, "{name}: {}", step.title);
            let asked = step.asked.map_or(from, |asked| asked.0);
            assert!((from..step.until.0).contains(&asked) && (step.asks.is_some() || step.asked.is_none()), "{name}");
            ended = (shown, step.until.0);
        }
    }
}

/// The number of a node or a client that a word names: `S3` or `S3,`.
fn number(word: &str, letter: char) -> Option<u32> {
    word.trim_end_matches([',', '.', ':', ';']).strip_prefix(letter)?.parse().ok()
}

/// Whether what a text says of nodes and clients is so in a run, at a time; each claim with its sentence.
fn claims(text: &str, recording: &Recording, at: Micros) -> Vec<(String, bool)> {
    let (view, tables) = (recording.view(recording.event_at(at).unwrap()), recording.tables());
    let mut claims = Vec::new();
    for sentence in text.split_inclusive(". ") {
        let words: Vec<&str> = sentence.split_whitespace().collect();
        for (place, word) in words.iter().enumerate() {
            let after =
                |count: usize| words.get(place + count).copied().unwrap_or_default().trim_end_matches(['.', ',']);
            let claim = match (number(word, 'S'), number(word, 'C'), after(1), after(2)) {
                // It led until it crashed.
                (Some(node), _, "leads", _) if text.contains(&format!("S{node} crashes")) => None,
                (Some(node), _, "leads", _) => Some(view.node(node).unwrap().noted.role == Some(Role::Leader)),
                (Some(node), _, "crashes", _) | (Some(node), _, "has", "crashed") => {
                    Some(tables.bands.between(0, at).any(|band| band.fault == Fault::Down(node)))
                }
                (Some(node), _, "asks", other)
                    if sentence.contains("for its vote") || sentence.contains("pre-vote") =>
                {
                    let asks = |message: &Message| {
                        let ends = (message.name.from, message.name.to);
                        let to = number(other, 'S').map_or(ends.1, Endpoint::Node);
                        ends == (Endpoint::Node(node), to) && matches!(message.shape(), Shape::Vote | Shape::PreVote)
                    };
                    Some(tables.messages.sent_between(0, at + 1).iter().any(asks))
                }
                (_, Some(client), "writes", what) if what.contains('=') => {
                    let mut asked = tables.operations.between(client, 0, at).iter();
                    Some(asked.any(|one| tables.entries.asked(client, one.number).as_deref() == Some(what)))
                }
                _ => None,
            };
            claims.extend(claim.map(|is_so| (sentence.trim().to_owned(), is_so)));
        }
    }
    claims
}

/// A question is about what has been shown, so the text before it must be true when it is asked.
#[test]
fn what_a_step_says_can_be_seen_when_it_asks_or_ends() {
    let mut checked = 0;
    for (name, _) in LESSONS {
        let lesson = Lesson::built_in(name).unwrap();
        for step in &lesson.step {
            let shown = lesson.scenario(step, name);
            let scenario = Scenario::built_in(&shown, None).unwrap();
            if scenario.guests().iter().any(Option::is_some) {
                continue;
            }
            let recording = recorded(&header(&shown, 1, |_| ()));
            let at = step.asked.filter(|_| step.asks.is_some()).unwrap_or(step.until);
            for (claim, is_so) in claims(&step.text, &recording, at.0) {
                assert!(is_so, "{shown} at {at}: {claim}");
                checked += 1;
            }
        }
    }
    assert!(checked > 40, "{checked}");
}

#[test]
fn each_step_has_a_closing_sentence_that_its_run_bears_out() {
    for (name, text) in LESSONS {
        let scenes = LessonFile::built_in(name).unwrap().scenes;
        assert_eq!(text.matches("\nshows = ").count(), scenes.len(), "{name}");
        let (said, code) = complete_command(&["lesson", name]);
        let words = said.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(code == 0 && scenes.iter().all(|scene| words.contains(&scene.says.as_ref().unwrap().0)), "{said}");
    }
}

/// The terms of the logs in the figures of the Raft paper. The run of figure 8 has three common entries where the paper has one.
#[test]
fn the_boards_have_the_logs_of_figures_7_and_8() {
    let boards = |name: &str| -> Vec<String> {
        let (said, _) = complete_command(&["lesson", name]);
        let rows = said
            .split_once("Step by step")
            .unwrap()
            .1
            .lines()
            .filter(|line| line.starts_with("    S") && !line.ends_with('.'));
        let term = |word: &str| word.trim_matches(['[', ']']).parse::<u8>().ok().map(|term| term.to_string());
        rows.map(|row| row.split_whitespace().skip(3).filter_map(term).collect()).collect()
    };
    let figure_7 = ["1114455666", "111445566", "1114", "11144556666", "111445566677", "1114444", "11122233333"];
    assert_eq!(boards("figure-7")[..7], figure_7);
    let last: Vec<String> = boards("figure-8")
        .chunks(5)
        .map(|rows| rows.iter().map(|row| &row[2..]).collect::<Vec<_>>().join(" "))
        .collect();
    assert_eq!(
        last,
        ["12 12 1 1 1", "12 12 1 1 13", "12 12 12 1 13", "12 12 12 1 13", "12 13 13 13 13", "124 124 124 1 13"]
    );
}

#[test]
fn a_challenge_is_won_by_the_moves_that_it_names_and_not_by_itself() {
    let challenge = |name: &str| Challenge::built_in(name).unwrap_or_else(|mistake| panic!("{mistake}"));
    let scenario = |name: &str| Scenario::built_in(&challenge(name).scenario(), None).unwrap();
    let all: Vec<_> = CHALLENGES.iter().map(|(name, _)| ((*name).to_owned(), scenario(name))).collect();
    let guests = guests(&all);
    for (name, scenario) in &all {
        let Challenge { moves, hint, goal, .. } = challenge(name);
        assert!(goal.by.len() <= moves && !hint.is_empty(), "{name}");
        let broken = goal.violates.as_deref().expect("a challenge is to break a promise");
        let ready = Ready::new(scenario, &guests);
        let breaks = |by: &[Step]| {
            let mut header = ready.header(1);
            header.plan.interventions = by.to_vec();
            let mut simulation = Simulation::new(Rc::clone(&ready.engine), &header, Keep::Nothing).unwrap();
            simulation.run().unwrap();
            let verdicts = simulation.record().checkers.verdicts();
            verdicts.iter().any(|(property, verdict)| *property == broken && verdict.is_violated())
        };
        assert!(!breaks(&[]), "{name} is won by itself");
        assert!(breaks(&goal.by), "{name} is not won by what it names");
    }
}

#[test]
fn a_goal_is_reached_by_what_the_lesson_says_and_not_by_itself() {
    let told = told();
    let guests = guests(&told);
    let mut goals = 0;
    for (name, _) in LESSONS {
        let Some(goal) = Lesson::built_in(name).unwrap().goal else { continue };
        assert!(goal.violates.is_some() != goal.fact.is_some(), "{name}: a goal is noticed by one thing");
        let scenario = Scenario::built_in(&goal.scenario(name), None).unwrap();
        scenario.check_steps("by", &goal.by).unwrap_or_else(|(_, what)| panic!("{name}: {what}"));
        let ready = Ready::new(&scenario, &guests);
        for seed in 1..4 {
            let reached = |by: &[Step]| {
                let mut header = ready.header(seed);
                header.plan.interventions = by.to_vec();
                let mut simulation = Simulation::new(Rc::clone(&ready.engine), &header, Keep::Nothing).unwrap();
                simulation.run().unwrap();
                goal.is_reached(simulation.facts().unwrap(), || simulation.record().checkers.verdicts())
            };
            assert!(!reached(&[]), "{name}, seed {seed}: it is so without any doing");
            assert!(reached(&goal.by), "{name}, seed {seed}: that is no way to do it");
        }
        goals += 1;
    }
    assert!(goals >= 6);
}
