//! No caption outlives its fact. This test reads each caption as a person does, and compares it with the picture of the same frame.

use raftbox::event::units::Span;
use raftbox::event::{Endpoint, Micros};
use raftbox::explain::view::film::script::Told;
use raftbox::explain::view::film::{Film, Speed};
use raftbox::explain::view::picture::{Node, Picture};
use raftbox::explain::view::{Recording, View};
use raftbox::observe::nodes::State;
use raftbox::scenario::Scenario;
use raftbox::scenario::lesson::challenge::{CHALLENGES, Challenge};
use raftbox::scenario::lesson::{LESSONS, Lesson};
use raftbox::scenario::step::{Act, Name, Step, Target, When};
use raftbox::sim::draw::{Concern, Draw};
use raftbox_abi::note::Role;
use raftbox_test_support::situations::{Ready, guests};
use raftbox_test_support::{on_all_cores, recorded_by};
use std::collections::BTreeSet;
use std::rc::Rc;

const FRAME: Micros = 33_333;

/// Whether a sentence is true in a picture; `None` if it tells of something that has passed.
fn is_true(sentence: &str, subject: Option<&Node>, picture: &Picture) -> Option<bool> {
    let named = |word: &str| picture.nodes.iter().find(|node| format!("S{}", node.id) == word);
    let asks = |node: &Node| node.state.is_up() && matches!(node.role, Some(Role::Candidate | Role::PreCandidate));
    let newest = picture.nodes.iter().map(|node| node.term).max();
    let has_leader = picture.nodes.iter().any(|node| node.leads() && Some(node.term) == newest);
    let (first, rest) = sentence.split_once(' ')?;
    Some(match (named(first), rest) {
        (Some(node), "hears no leader" | "asks again" | "asks for votes at once") => asks(node),
        (Some(node), "is the new leader" | "leads them" | "doesn't know it yet") => node.leads(),
        (Some(node), _) if rest.starts_with("leads term") => node.leads() && rest.ends_with(&format!(" {}", node.term)),
        (Some(node), _) if rest.starts_with("can't commit") => node.leads() && node.commit < node.last,
        (Some(_), _) if rest.starts_with("won't vote for ") => asks(named(rest.rsplit(' ').next()?)?),
        (Some(node), "crashes" | "fails") => !node.state.is_up(),
        (Some(node), "pauses") => node.state == State::Paused,
        (Some(node), "is back" | "resumes") => node.state == State::Up,
        (Some(node), "steps down") => !node.leads(),
        _ => match sentence {
            "Nobody got enough votes" => asks(subject?),
            "It still believes that it leads" => subject?.leads(),
            "Nobody leads" | "They have no leader yet" | "The others wait for their leader" => !has_leader,
            "The network splits" => !picture.cuts.is_empty(),
            "All nodes reach each other again" => picture.cuts.is_empty(),
            _ => return None,
        },
    })
}

/// Returns each sentence of a caption that claims something, and whether it is true.
fn claims(told: &Told, recording: &Recording, view: &View) -> Vec<(String, bool)> {
    let picture = Picture::new(recording, view, view.at());
    let subject = picture.nodes.iter().find(|node| told.text.starts_with(&format!("S{} ", node.id)));
    let sentences = [&told.text, &told.more].map(|text| text.trim_end_matches('.'));
    sentences.into_iter().filter_map(|text| Some((text.to_owned(), is_true(text, subject, &picture)?))).collect()
}

/// Plays a film. Returns the number of claims, the false ones, and those that would be false if each caption stayed until the next.
fn play(recording: &Recording) -> (usize, BTreeSet<String>, BTreeSet<String>) {
    let film = Film::new(recording, Speed::Detail(0), Vec::new());
    let (mut view, mut found) = (recording.start().clone(), (0, BTreeSet::new(), BTreeSet::new()));
    let mut before = None;
    for place in (0..film.pace.length()).step_by(usize::try_from(FRAME).unwrap()) {
        let Some(event) = recording.event_at(film.pace.run(place)) else { continue };
        // A frame with the state and the caption of the previous one shows the same.
        if before.replace((event, film.caption(place))) == Some((event, film.caption(place))) {
            continue;
        }
        recording.seek(&mut view, event);
        let said = [false, true].into_iter().filter_map(|stands| film.said(place, recording, &view, stands));
        for (sentence, is_true) in said.flat_map(|told| claims(&told, recording, &view)) {
            found.0 += 1;
            found.1.extend((!is_true).then(|| format!("{sentence}, at event {event}")));
        }
        let stays = film.caption(place).into_iter().flat_map(|told| claims(told, recording, &view));
        found.2.extend(stays.filter(|(_, is_true)| !is_true).map(|(sentence, _)| sentence));
    }
    found
}

/// Returns six acts of a reader, in the first part of a run.
fn unexpected(scenario: &Scenario, seed: u64) -> Vec<Step> {
    let mut draw = Draw::new(seed, Concern::Clock, [0; 3]);
    let act = |_| {
        let node = 1 + u32::try_from(draw.below(scenario.nodes.into())).unwrap();
        let others = (1..=scenario.nodes).filter(|other| *other != node).map(|other| Name(Endpoint::Node(other)));
        let act = match draw.below(6) {
            0 => Act::Crash(Target::Node(node), None),
            1 => Act::Restart(Target::Node(node), None),
            2 => Act::Pause(Target::Node(node)),
            3 => Act::Resume(Target::Node(node)),
            4 => Act::Partition(vec![vec![Name(Endpoint::Node(node))], others.collect()]),
            _ => Act::Heal(Vec::new(), Vec::new()),
        };
        Step { when: When::At(Span(100_000 + draw.below(scenario.duration.0.min(3_000_000) - 100_000))), act }
    };
    (0..6).map(act).collect()
}

#[test]
fn each_caption_is_true_in_each_frame_also_after_unexpected_acts() {
    let mut runs = vec![("tour".to_owned(), Vec::new())];
    for (name, _) in LESSONS {
        let lesson = Lesson::built_in(name).unwrap();
        let shown: BTreeSet<String> = lesson.step.iter().map(|step| lesson.scenario(step, name)).collect();
        runs.extend(shown.into_iter().map(|shown| (shown, Vec::new())));
    }
    let challenges = CHALLENGES.iter().map(|(name, _)| Challenge::built_in(name).unwrap());
    runs.extend(challenges.map(|challenge| (challenge.scenario(), challenge.goal.by)));
    let read = |(name, _): &(String, _)| (name.clone(), Scenario::built_in(name, None).unwrap());
    let scenarios: Vec<_> = runs.iter().map(read).collect();
    let guests = guests(&scenarios);
    let found = on_all_cores((0..).zip(runs.iter().zip(&scenarios)), |(seed, ((name, by), (_, scenario)))| {
        let ready = Ready::new(scenario, &guests);
        let played = [by.clone(), unexpected(scenario, seed)].map(|acts| {
            let mut header = ready.header(1);
            header.plan.interventions = acts;
            play(&recorded_by(Rc::clone(&ready.engine), &header))
        });
        (name.as_str(), played)
    });
    let all = || found.iter().flat_map(|(name, played)| played.iter().map(move |one| (name, one)));
    let wrong: Vec<_> = all().filter_map(|(name, (_, wrong, _))| Some((name, wrong.first()?))).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
    let claims: usize = all().map(|(_, (claims, ..))| claims).sum();
    println!(
        "{claims} claims in {} films; {} would have a false one",
        all().count(),
        all().filter(|(_, one)| !one.2.is_empty()).count()
    );
    assert!(claims > 10_000, "{claims}");
    // The control: without their conditions, the captions of these lessons deny the leader in the picture.
    let lessons = [
        "split-vote",
        "figure-8",
        "partial-partition",
        "denied-vote",
        "vote-lost",
        "figure-7",
        "removed-server",
        "one-link-down",
    ];
    for lesson in lessons {
        let mut stale = found.iter().filter(|(name, _)| name.starts_with(lesson)).flat_map(|(_, played)| &played[0].2);
        assert!(
            stale.any(|sentence| sentence.ends_with("asks again") || sentence.ends_with("hears no leader")),
            "{lesson}"
        );
    }
}
