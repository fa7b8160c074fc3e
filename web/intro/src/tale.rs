//! A chapter: what the reader can do, when time stops, and when the picture has shown the answer.

use crate::cluster::{Cluster, Kind, Receipt, SECOND};
use crate::picture::Picture;
use crate::rule_off::{self, Progress};
use crate::scene::{Chapter, Rule, Scene};
use crate::sentence::{self, Sentence};
use crate::welcome;
use raftbox_event::{Micros, NodeId};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// Normal speed, in thousandths.
const NORMAL: u64 = 1_000;
/// Each chapter reaches its question within this time, unless the reader has broken its cluster.
const TIME_TO_QUESTION_MAX: Micros = 15 * SECOND;
/// The time passes in such steps on the way there, so that two clusters stay together.
const SKIP_STEP: Micros = SECOND / 100;

/// A button of the chapter.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Act {
    /// Its text.
    pub text: &'static str,
    /// The act, for [`Tale::act`].
    pub act: &'static str,
    /// Its look: `danger`, `you`, `next`, `quiet`, or nothing.
    pub style: &'static str,
}

pub(crate) const fn act(text: &'static str, act: &'static str, style: &'static str) -> Act {
    Act { text, act, style }
}

/// One chapter under way.
pub struct Tale<E: Engine<Turn>> {
    engine: Rc<E>,
    pub(crate) chapter: Chapter,
    word: String,
    has_word: bool,
    /// One cluster, or a correct and a broken one.
    pub clusters: Vec<Cluster<E>>,
    /// Whether time waits for the reader.
    pub is_held: bool,
    /// The number of copies at which time has stopped last.
    stopped_at: usize,
    /// The reader's vote in [`Chapter::OldLog`].
    pub(crate) vote: Option<bool>,
    /// The speed of time, in thousandths.
    speed: u64,
    /// For how long time nearly stands still, so that a change can be read.
    rest: Micros,
    /// The state of the write in the frame before.
    before: (usize, bool, bool),
}

impl<E: Engine<Turn>> Tale<E> {
    /// Begins a chapter. `has_word` is whether the reader has typed the word.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn new(engine: Rc<E>, chapter: Chapter, word: &str, has_word: bool) -> Result<Self, Abort> {
        let mut tale = Self {
            engine,
            chapter,
            word: word.to_owned(),
            has_word,
            clusters: Vec::new(),
            is_held: false,
            stopped_at: 0,
            vote: None,
            speed: NORMAL,
            rest: 0,
            before: (0, false, false),
        };
        let rules: &[Rule] = match chapter {
            Chapter::Bug => &[Rule::Kept, Rule::AnswersTooEarly],
            Chapter::RuleOff => &[Rule::AnswersTooEarly],
            _ => &[Rule::Kept],
        };
        tale.begin(rules)?;
        if matches!(chapter, Chapter::Votes | Chapter::Tie) {
            tale.run(SECOND * 8 / 5)?;
            tale.is_held = true;
        }
        Ok(tale)
    }

    fn begin(&mut self, rules: &[Rule]) -> Result<(), Abort> {
        let scene = |rule: &Rule| Scene::of(self.chapter, *rule, self.has_word);
        let cluster = |rule: &Rule| Cluster::new(Rc::clone(&self.engine), scene(rule), &self.word);
        self.clusters = rules.iter().map(cluster).collect::<Result<_, _>>()?;
        Ok(())
    }

    fn first(&self) -> &Cluster<E> {
        &self.clusters[0]
    }

    /// The broken cluster, if there are two.
    pub fn second(&self) -> Option<&Cluster<E>> {
        self.clusters.get(1)
    }

    /// Runs all clusters for so long, or until time stops.
    fn run(&mut self, time: Micros) -> Result<(), Abort> {
        for place in 0..self.clusters.len() {
            let until = self.clusters[place].now + time;
            while !self.is_held && self.clusters[place].step(until)? {
                self.is_held = self.stops();
            }
        }
        Ok(())
    }

    /// Whether time waits for the reader now.
    fn stops(&mut self) -> bool {
        let first = &self.clusters[0];
        match self.chapter {
            Chapter::Majority if first.copies_at_crash.is_none() && first.attempts == 1 => {
                let copies = first.copies();
                let stops = (2..=3).contains(&copies) && copies != self.stopped_at;
                if stops {
                    self.stopped_at = copies;
                }
                stops
            }
            Chapter::OldLog => self.vote.is_none() && first.has_question,
            Chapter::Bug => first.copies_at_crash.is_none() && self.clusters[1].receipt == Receipt::Done,
            _ => false,
        }
    }

    /// The speed of time: slow while the write can get lost, and fast through empty waiting.
    fn pace(&self) -> u64 {
        let of = |cluster: &Cluster<E>| {
            let votes = |kind: Kind| matches!(kind, Kind::Vote | Kind::Voted(_));
            if cluster.is_bright() && !self.chapter.is_first_screen() {
                return if cluster.is_safe || cluster.attempts > 1 { 900 } else { 600 };
            }
            if cluster.flights.iter().any(|flight| votes(flight.kind)) {
                return if self.chapter.is_first_screen() { NORMAL } else { 700 };
            }
            if cluster.nodes.len() < 5 || cluster.leader().is_some() {
                return NORMAL;
            }
            let rings =
                cluster.nodes.iter().filter_map(|node| node.ring).map(|(_, ends)| ends.saturating_sub(cluster.now));
            rings.min().map_or(NORMAL, |left| (left / 1_400).clamp(NORMAL, 4 * NORMAL))
        };
        self.clusters.iter().map(of).min().unwrap_or(NORMAL)
    }

    /// Runs the film for so long on the screen.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn frame(&mut self, time: Micros) -> Result<(), Abort> {
        if self.is_held {
            self.speed = 0;
            return Ok(());
        }
        let wanted = if self.rest > 0 { self.pace() * 8 / 100 } else { self.pace() };
        self.rest = self.rest.saturating_sub(time);
        // The speed changes within a tenth of a second.
        let part = (time * 9).min(SECOND);
        self.speed = (self.speed * (SECOND - part) + wanted * part) / SECOND;
        self.run(time * self.speed / NORMAL)?;
        match self.chapter {
            Chapter::RuleOff if Progress::of(self.first()).holds_next_word() => {}
            chapter if chapter.is_first_screen() && self.first().words.len() > welcome::WORDS_MAX => {
                self.act("again")?;
            }
            Chapter::Welcome | Chapter::RuleOff => welcome::write_on(&mut self.clusters[0])?,
            _ => self.notice(),
        }
        Ok(())
    }

    /// Lets time rest for a moment when the write has another copy, is safe, or is lost.
    fn notice(&mut self) {
        let first = self.first();
        let lost = self.second().is_some_and(Cluster::is_lost);
        let now = (first.copies(), first.is_safe, lost);
        let (_, was_safe, was_lost) = self.before;
        let rest = match self.clusters.len() {
            _ if now == self.before => 0,
            2 if lost && !was_lost => 1_400,
            2 => 0,
            _ if first.nodes.len() < 5 || !first.is_bright() => 0,
            _ if first.is_safe && !was_safe => 1_900,
            _ if first.is_safe => 300,
            _ => 700,
        };
        self.before = now;
        self.rest = self.rest.max(rest * 1_000);
    }

    /// Whether the chapter has reached the moment of its question.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        match self.chapter {
            Chapter::Majority => self.stopped_at > 0 || self.first().copies_at_crash.is_some(),
            Chapter::OldLog => self.first().has_question || self.vote.is_some(),
            Chapter::Bug => self.second().is_some_and(|broken| broken.receipt == Receipt::Done),
            _ => true,
        }
    }

    /// The buttons of the chapter.
    #[must_use]
    pub fn acts(&self) -> Vec<Act> {
        const AGAIN: Act = act("Once more", "again", "quiet");
        const CRASH: Act = act("Crash the leader", "crash-leader", "danger");
        let first = self.first();
        let has_crashed = first.copies_at_crash.is_some();
        match self.chapter {
            Chapter::Welcome => welcome::acts(first),
            Chapter::RuleOff => rule_off::acts(first),
            Chapter::OneComputer => vec![],
            Chapter::Copy if first.computer(1).is_up => vec![act("Crash S1", "crash:1", "danger")],
            Chapter::Copy => vec![act("Start S1", "start:1", "quiet")],
            Chapter::Leader if first.receipt == Receipt::Hand => vec![act("Send it", "ask", "you")],
            Chapter::Order if first.receipt == Receipt::Hand => vec![act("Send both", "ask", "you")],
            Chapter::Tie if self.is_held => vec![act("Let them ask", "go", "next")],
            Chapter::Silence if !has_crashed => vec![CRASH],
            Chapter::Votes if self.is_held => vec![
                act("S2", "campaign:2", ""),
                act("S3", "campaign:3", ""),
                act("S4", "campaign:4", ""),
                act("S5", "campaign:5", ""),
                act("Let the rings decide", "go", ""),
            ],
            Chapter::Majority if !(has_crashed || first.copies() == 5 && first.receipt == Receipt::Done) => {
                let wait = (self.is_held || !self.is_ready()).then_some(act("Wait", "go", ""));
                [CRASH].into_iter().chain(wait).collect()
            }
            Chapter::Majority if self.answer() == Some("forgot") => {
                vec![act("Try it with three copies", "again", "you")]
            }
            Chapter::Split if !first.side.is_empty() => vec![act("Mend the cable", "mend", "")],
            Chapter::Split if first.cuts == 0 => vec![act("Cut it here", "cut:3,4", "danger")],
            Chapter::OldLog if self.vote.is_none() => vec![act("Yes", "vote:yes", ""), act("No", "vote:no", "")],
            Chapter::Repair if !first.computer(1).is_up => vec![act("Start S1", "start:1", "next")],
            Chapter::Bug if !has_crashed => vec![act("Crash both leaders", "crash:1", "danger")],
            _ => vec![AGAIN],
        }
    }

    /// The name of the answer that the picture has shown; `None` if it has shown none yet.
    #[must_use]
    pub fn answer(&self) -> Option<&'static str> {
        let first = self.first();
        let when = |is_shown: bool| is_shown.then_some("yes");
        let is_lost = self.second().is_some_and(Cluster::is_lost);
        match self.chapter {
            Chapter::Welcome => when(true),
            Chapter::RuleOff => Some(Progress::of(first).name()),
            Chapter::OneComputer | Chapter::Leader => when(first.receipt == Receipt::Done),
            Chapter::Copy => when(!first.computer(1).is_up && first.copies() == 2),
            Chapter::Silence => when(first.copies_at_crash.is_some() && first.campaigns > 0),
            Chapter::Order => when(first.copies() == 5),
            Chapter::Votes | Chapter::Tie => when(first.elections > 0),
            Chapter::Majority => match first.copies_at_crash {
                Some(3..) if first.elections > 0 => Some("kept"),
                Some(_) if first.elections > 0 && first.attempts > 1 => Some("forgot"),
                None if first.copies() == 5 => Some("kept"),
                _ => None,
            },
            Chapter::Split if first.cuts == 0 => None,
            Chapter::Split if first.nodes.iter().filter(|node| node.leads()).count() > 1 => Some("two"),
            Chapter::Split => {
                let goes_on = !first.side.is_empty() && first.decides() && first.now > first.cut_at + 5 * SECOND / 2;
                goes_on.then_some("one")
            }
            Chapter::OldLog if is_lost && first.elections > 0 => self.vote.map(|yes| if yes { "yes" } else { "no" }),
            Chapter::OldLog => None,
            Chapter::Repair => when(first.copies() == 5),
            Chapter::Bug => when(is_lost && first.attempts > 1),
        }
    }

    /// Does something. An act has a name, and maybe its object after a colon.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn act(&mut self, act: &str) -> Result<(), Abort> {
        // The buttons are there from the start. An early answer skips to the moment of the question.
        if !self.is_ready() && self.acts().iter().any(|button| button.act == act) {
            for _ in 0..TIME_TO_QUESTION_MAX / SKIP_STEP {
                self.run(SKIP_STEP)?;
            }
        }

        let (verb, object) = act.split_once(':').unwrap_or((act, ""));
        let nodes: Vec<NodeId> = object.split(',').filter_map(|node| node.parse().ok()).collect();
        let node = nodes.first().copied().filter(|node| self.first().nodes.iter().any(|one| one.node == *node));
        self.is_held = false;
        match (verb, node) {
            ("again", _) => *self = Self::new(Rc::clone(&self.engine), self.chapter, &self.word, self.has_word)?,
            ("vote", _) => return self.vote(object == "yes"),
            ("crash-leader", _) => {
                if let Some(leader) = self.first().leader().map(|leader| leader.node) {
                    self.clusters[0].crash(leader)?;
                }
            }
            ("crash", Some(node)) => {
                for cluster in self.clusters.iter_mut().filter(|cluster| cluster.computer(node).is_up) {
                    cluster.crash(node)?;
                }
            }
            ("start", Some(node)) if !self.first().computer(node).is_up => {
                self.clusters[0].start(node)?;
                // Of two computers, the first one leads.
                if self.clusters[0].nodes.len() == 2 {
                    self.clusters[0].wake(node)?;
                }
            }
            ("ask", _) => {
                if self.chapter == Chapter::Order {
                    self.clusters[0].ask_other(1)?;
                }
                self.clusters[0].ask()?;
            }
            ("campaign", Some(node)) if self.first().computer(node).is_up => self.clusters[0].wake(node)?,
            ("cut", Some(_)) => self.clusters[0].cut(&nodes),
            ("cut-leader", _) => {
                let leader = self.first().leader().map_or(1, |leader| leader.node);
                self.clusters[0].cut(&[leader, leader % 5 + 1]);
            }
            ("repair", _) => {
                self.clusters[0].cut(&[]);
                (1..=5).try_for_each(|node| self.act(&format!("start:{node}")))?;
            }
            ("mend", _) => self.clusters[0].cut(&[]),
            ("throw", _) => {
                let thrown = self.first().flights.iter().find(|flight| flight.name.to_string() == object);
                if let Some(name) = thrown.map(|flight| flight.name) {
                    self.clusters[0].lose(name)?;
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// The picture splits: on the left S3 keeps the rule, on the right it votes for the old log. Both runs are the same up to this vote.
    fn vote(&mut self, yes: bool) -> Result<(), Abort> {
        let time = self.first().now;
        self.begin(&[Rule::Kept, Rule::VotesForOldLogs])?;
        self.vote = Some(yes);
        for cluster in &mut self.clusters {
            while cluster.step(time)? {}
        }
        Ok(())
    }

    /// The sentence below the picture.
    #[must_use]
    pub fn sentence(&self) -> Sentence {
        match self.second() {
            Some(broken) => sentence::of_two(self.first(), broken),
            None if self.chapter == Chapter::Welcome => welcome::sentence(self.first()),
            None if self.chapter == Chapter::RuleOff => rule_off::sentence(self.first()),
            None if self.chapter == Chapter::Order => sentence::of_order(self.first()),
            None => sentence::of(self.first()),
        }
    }

    /// All that the page shows.
    #[must_use]
    pub fn picture(&self) -> Picture {
        Picture::of(self)
    }
}
