//! Runs one chapter of the introduction to Raft, as a [`Tale`].
//!
//! The *reader* of the page writes a *word* to a cluster, and each node that stores it has a *copy*. Most chapters ask
//! a question, such as "What if the leader crashes now?". Time can stop there until the reader presses a button.
//! The answer is the outcome that the cluster then shows. Two chapters compare a correct cluster with a broken one.
//!
//! JavaScript calls [`Tale::frame`] and [`Tale::picture`] in each animation frame, and [`Tale::act`] for each click.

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

/// Real time. All speeds are in thousandths of it.
const NORMAL: u64 = 1_000;
/// The speed while the first attempt of a write is in flight, and the write can still get lost.
const UNSAFE_WRITE_SPEED: u64 = 600;
/// The speed while any other write is in flight.
const WRITE_SPEED: u64 = 900;
const ELECTION_SPEED: u64 = 700;
const FAST_FORWARD_MAX: u64 = 4 * NORMAL;
/// The speed during a pause for reading, in percent of the usual one.
const READING_SPEED_PERCENT: u64 = 8;

/// Each chapter reaches its question within this time, unless the reader has broken its cluster.
const TIME_TO_QUESTION_MAX: Micros = 15 * SECOND;
/// A skip to the question advances in steps of this length, so that two clusters stay together.
const SKIP_STEP: Micros = SECOND / 100;

/// A button of the chapter.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Act {
    /// Its text.
    pub text: &'static str,
    /// The argument for [`Tale::act`]. An empty one disables the button.
    pub act: &'static str,
    /// Its look: `danger`, `you`, `next`, `quiet`, or nothing.
    pub style: &'static str,
}

pub(crate) const fn act(text: &'static str, act: &'static str, style: &'static str) -> Act {
    Act { text, act, style }
}

/// The facts about the reader's write whose changes deserve a pause for reading.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct WriteStatus {
    copies: usize,
    is_safe: bool,
    /// Whether the broken cluster has lost it.
    is_lost: bool,
}

/// A running chapter.
pub struct Tale<E: Engine<Turn>> {
    engine: Rc<E>,
    pub(crate) chapter: Chapter,
    word: String,
    /// Whether the reader has typed the word.
    has_word: bool,
    /// One cluster, or a correct and a broken one.
    pub clusters: Vec<Cluster<E>>,
    /// Whether time waits for the reader.
    pub is_held: bool,
    /// The number of copies at which time last stopped, in [`Chapter::Majority`].
    stopped_at_copies: usize,
    /// The reader's vote in [`Chapter::OldLog`].
    pub(crate) vote: Option<bool>,
    speed: u64,
    /// The remaining real time of a pause for reading, in which the simulation nearly stands still.
    reading_time: Micros,
    previous_status: WriteStatus,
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
            stopped_at_copies: 0,
            vote: None,
            speed: NORMAL,
            reading_time: 0,
            previous_status: WriteStatus::default(),
        };
        let rules: &[Rule] = match chapter {
            Chapter::Bug => &[Rule::Kept, Rule::AnswersTooEarly],
            Chapter::RuleOff => &[Rule::AnswersTooEarly],
            _ => &[Rule::Kept],
        };
        tale.create_clusters(rules)?;

        // These chapters open shortly before the first timeout ends.
        if matches!(chapter, Chapter::Votes | Chapter::Tie) {
            tale.run(SECOND * 8 / 5)?;
            tale.is_held = true;
        }
        Ok(tale)
    }

    fn create_clusters(&mut self, rules: &[Rule]) -> Result<(), Abort> {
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

    /// Simulates all clusters for a duration, or until time stops.
    fn run(&mut self, duration: Micros) -> Result<(), Abort> {
        for index in 0..self.clusters.len() {
            let until = self.clusters[index].now + duration;
            while !self.is_held && self.clusters[index].step(until)? {
                self.is_held = self.reaches_stop();
            }
        }
        Ok(())
    }

    /// Whether time must stop now, and wait for the reader.
    fn reaches_stop(&mut self) -> bool {
        let first = &self.clusters[0];
        match self.chapter {
            // Stop once just before a majority has the write, and once just after.
            Chapter::Majority if first.copies_at_crash.is_none() && first.attempts == 1 => {
                let copies = first.copies();
                let stops = (2..=3).contains(&copies) && copies != self.stopped_at_copies;
                if stops {
                    self.stopped_at_copies = copies;
                }
                stops
            }
            Chapter::OldLog => self.vote.is_none() && first.has_question,
            Chapter::Bug => first.copies_at_crash.is_none() && self.clusters[1].receipt == Receipt::Done,
            _ => false,
        }
    }

    /// Returns the speed that suits a cluster: slow while something important travels, and fast while all nodes wait.
    fn speed_for(&self, cluster: &Cluster<E>) -> u64 {
        let is_first_screen = self.chapter.is_first_screen();
        if cluster.is_write_in_flight() && !is_first_screen {
            return if cluster.is_safe || cluster.attempts > 1 { WRITE_SPEED } else { UNSAFE_WRITE_SPEED };
        }
        if cluster.flights.iter().any(|flight| matches!(flight.kind, Kind::Vote | Kind::Voted(_))) {
            return if is_first_screen { NORMAL } else { ELECTION_SPEED };
        }
        if cluster.nodes.len() < 5 || cluster.leader().is_some() {
            return NORMAL;
        }

        // Without a leader, hurry towards the next timeout. From 1.4 s before it, the speed is normal again.
        let timeouts = cluster.nodes.iter().filter_map(|node| node.timeout);
        match timeouts.map(|(_, ends)| ends.saturating_sub(cluster.now)).min() {
            Some(time_left) => (time_left / 1_400).clamp(NORMAL, FAST_FORWARD_MAX),
            None => NORMAL,
        }
    }

    /// Advances by one animation frame, after `elapsed` microseconds of real time.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn frame(&mut self, elapsed: Micros) -> Result<(), Abort> {
        if self.is_held {
            self.speed = 0;
            return Ok(());
        }

        let mut target = self.clusters.iter().map(|cluster| self.speed_for(cluster)).min().unwrap_or(NORMAL);
        if self.reading_time > 0 {
            target = target * READING_SPEED_PERCENT / 100;
        }
        self.reading_time = self.reading_time.saturating_sub(elapsed);

        // The speed approaches its target as a moving average, within about a ninth of a second.
        let weight = (elapsed * 9).min(SECOND);
        self.speed = (self.speed * (SECOND - weight) + target * weight) / SECOND;
        self.run(elapsed * self.speed / NORMAL)?;

        match self.chapter {
            Chapter::RuleOff if Progress::of(self.first()).holds_next_word() => {}
            chapter if chapter.is_first_screen() && self.first().words.len() > welcome::WORDS_MAX => {
                self.act("again")?;
            }
            Chapter::Welcome | Chapter::RuleOff => welcome::write_next_word(&mut self.clusters[0])?,
            _ => self.pause_for_reading(),
        }
        Ok(())
    }

    /// Starts a pause if the write has another copy, has become safe, or is lost, so that the caption can be read.
    fn pause_for_reading(&mut self) {
        let first = self.first();
        let is_lost = self.second().is_some_and(Cluster::is_lost);
        let status = WriteStatus { copies: first.copies(), is_safe: first.is_safe, is_lost };
        let previous = self.previous_status;

        // The pause is longest when the write becomes safe. With two clusters, only its loss causes a pause.
        let millis = if status == previous {
            0
        } else if self.clusters.len() == 2 {
            if is_lost && !previous.is_lost { 1_400 } else { 0 }
        } else if first.nodes.len() < 5 || !first.is_write_in_flight() {
            0
        } else if !status.is_safe {
            700
        } else if previous.is_safe {
            300
        } else {
            1_900
        };
        self.previous_status = status;
        self.reading_time = self.reading_time.max(millis * 1_000);
    }

    /// Whether the chapter has reached the moment of its question.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        match self.chapter {
            Chapter::Majority => self.stopped_at_copies > 0 || self.first().copies_at_crash.is_some(),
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
            Chapter::Leader if first.receipt == Receipt::Unsent => vec![act("Send it", "ask", "you")],
            Chapter::Order if first.receipt == Receipt::Unsent => vec![act("Send both", "ask", "you")],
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
                let mut buttons = vec![CRASH];
                if self.is_held || !self.is_ready() {
                    buttons.push(act("Wait", "go", ""));
                }
                buttons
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

    /// Returns the name of the answer that the cluster has shown, if it has. The page has a text for each name.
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
                let goes_on =
                    !first.side.is_empty() && first.leader_has_majority() && first.now > first.cut_at + 5 * SECOND / 2;
                goes_on.then_some("one")
            }
            Chapter::OldLog if is_lost && first.elections > 0 => self.vote.map(|yes| if yes { "yes" } else { "no" }),
            Chapter::OldLog => None,
            Chapter::Repair => when(first.copies() == 5),
            Chapter::Bug => when(is_lost && first.attempts > 1),
        }
    }

    /// Performs an action of the reader. Each action also lets time continue, and `go` does nothing else.
    ///
    /// | action | effect |
    /// |---|---|
    /// | `again` | restarts the chapter |
    /// | `ask` | sends the reader's write |
    /// | `crash:1`, `crash-leader`, `start:1` | crashes or starts a node |
    /// | `campaign:2`, `vote:yes` | lets a node time out, or decides its vote |
    /// | `cut:3,4`, `cut-leader`, `mend` | splits or heals the network |
    /// | `repair` | heals the network, and starts all nodes |
    /// | `throw:NAME` | drops a message |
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
        let node = nodes.first().copied().filter(|id| self.first().nodes.iter().any(|node| node.node == *id));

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
                // A cluster of two has no election timeouts, so make the restarted node campaign.
                if self.clusters[0].nodes.len() == 2 {
                    self.clusters[0].wake(node)?;
                }
            }
            ("ask", _) => {
                if self.chapter == Chapter::Order {
                    self.clusters[0].send_other_write(1)?;
                }
                self.clusters[0].send_write()?;
            }
            ("campaign", Some(node)) if self.first().computer(node).is_up => self.clusters[0].wake(node)?,
            ("cut", Some(_)) => self.clusters[0].cut(&nodes),
            ("cut-leader", _) => {
                // Cut off the leader together with the next node in the ring.
                let leader = self.first().leader().map_or(1, |leader| leader.node);
                self.clusters[0].cut(&[leader, leader % 5 + 1]);
            }
            ("repair", _) => {
                self.clusters[0].cut(&[]);
                for node in 1..=5 {
                    self.act(&format!("start:{node}"))?;
                }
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

    /// Shows both outcomes of the reader's vote: on the left S3 denies it, and on the right it votes for the old log.
    ///
    /// Both clusters are simulated again from the start, and are equal up to this vote.
    fn vote(&mut self, yes: bool) -> Result<(), Abort> {
        let time = self.first().now;
        self.create_clusters(&[Rule::Kept, Rule::VotesForOldLogs])?;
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
