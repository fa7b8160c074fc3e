//! How each chapter begins: the nodes, who leads, who has the write, and how long messages and timeouts take.

use crate::cluster::SECOND;
use raftbox_event::{Micros, NodeId};

/// A chapter of the page. Its name is its address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Chapter {
    /// A cluster stores one word after the other, and the reader can break it.
    Welcome,
    /// The same, but the leader answers after two copies. It takes the place of the first screen, and has no address.
    RuleOff,
    /// One computer stores the word.
    OneComputer,
    /// A second one has a copy.
    Copy,
    /// A leader copies the word to the others.
    Leader,
    /// Two clients write at the same time.
    Order,
    /// The leader crashes, and its heartbeats stop.
    Silence,
    /// The others vote.
    Votes,
    /// Two candidates get two votes each.
    Tie,
    /// The leader crashes before or after a majority has the word.
    Majority,
    /// The network is split.
    Split,
    /// A candidate without the word asks for a vote.
    OldLog,
    /// A computer returns with an old write.
    Repair,
    /// One cluster answers too early.
    Bug,
}

impl Chapter {
    /// All chapters with their names, in the order of the page.
    pub const ALL: [(&str, Self); 14] = [
        ("welcome", Self::Welcome),
        ("rule-off", Self::RuleOff),
        ("one-computer", Self::OneComputer),
        ("copy", Self::Copy),
        ("leader", Self::Leader),
        ("order", Self::Order),
        ("silence", Self::Silence),
        ("votes", Self::Votes),
        ("tie", Self::Tie),
        ("majority", Self::Majority),
        ("split", Self::Split),
        ("old-log", Self::OldLog),
        ("repair", Self::Repair),
        ("bug", Self::Bug),
    ];

    /// The chapter with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().find(|(known, _)| *known == name).map(|(_, chapter)| *chapter)
    }

    /// Whether words arrive by themselves.
    #[must_use]
    pub fn is_first_screen(self) -> bool {
        matches!(self, Self::Welcome | Self::RuleOff)
    }

    /// Whether the reader can crash nodes and cut links. Two clusters have to stay one rule apart, and a race has to stay close.
    #[must_use]
    pub fn is_free(self) -> bool {
        !matches!(self, Self::Order | Self::Tie | Self::OldLog | Self::Bug)
    }

    /// The names of the two clusters, if the chapter has two.
    #[must_use]
    pub fn names(self) -> Option<[&'static str; 2]> {
        match self {
            Self::OldLog => Some(["S3 says no", "S3 says yes"]),
            Self::Bug => Some(["Raft: “done” at 3", "Bug: “done” at 2"]),
            _ => None,
        }
    }
}

/// The node that breaks a rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// All nodes are correct.
    Kept,
    /// S3 votes for candidates whose logs are older than its own.
    VotesForOldLogs,
    /// The leader answers after two copies.
    AnswersTooEarly,
}

/// The broken nodes of `node-guest/mutants` that the chapters use, in the order of the engine's guests. The correct node comes first.
pub const BROKEN: [&str; 2] = ["log_not_compared", "quorum_too_small"];

/// Something that happens by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wish {
    /// The reader sends the word.
    Ask,
    /// Another client sends its word to this node.
    Other(NodeId),
    /// A node crashes.
    Crash(NodeId),
    /// A node starts.
    Start(NodeId),
}

/// The beginning of a chapter.
#[derive(Clone, Debug)]
pub struct Scene {
    /// The number of nodes.
    pub nodes: NodeId,
    /// The seed of timeouts.
    pub seed: u64,
    /// The first leader. If another one follows, it has an old write that nobody else has, and is down.
    pub first_leader: NodeId,
    /// The leader when the scene begins.
    pub leader: Option<NodeId>,
    /// The nodes with the word. The others are down.
    pub holders: Vec<NodeId>,
    /// The shortest and the longest first timeout of each node, in tenths of a second.
    patience: [(u64, u64); 5],
    /// A node that sends to the others in another order.
    near: Option<(NodeId, [NodeId; 4])>,
    /// By how much all but the first copy are later, and the same for vote requests.
    pub late: Micros,
    /// See `late`.
    pub late_votes: Micros,
    /// By how much the last two copies are later still.
    pub last_late: Micros,
    /// The word of the other client.
    pub other: &'static str,
    /// The node whose vote the reader decides.
    pub asks: Option<NodeId>,
    /// Events that happen by themselves, each with its time after the start.
    pub wishes: Vec<(Micros, Wish)>,
    /// The same, with times after the first election.
    pub after_election: Vec<(Micros, Wish)>,
    rule: Rule,
}

const ALL: [NodeId; 5] = [1, 2, 3, 4, 5];

impl Scene {
    /// Five nodes with empty logs, led by S1.
    fn five(rule: Rule) -> Self {
        Self {
            nodes: 5,
            seed: 4,
            first_leader: 1,
            leader: Some(1),
            holders: Vec::new(),
            patience: [(44, 62); 5],
            near: None,
            late: 0,
            late_votes: 0,
            last_late: 0,
            other: "",
            asks: None,
            wishes: Vec::new(),
            after_election: Vec::new(),
            rule,
        }
    }

    /// The beginning of a chapter. `has_word` is whether the reader has typed a word before.
    #[must_use]
    pub fn of(chapter: Chapter, rule: Rule, has_word: bool) -> Self {
        let five = Self::five(rule);
        let s4_first = Some((4, [5, 3, 2, 1]));
        match chapter {
            Chapter::Welcome => {
                Self { holders: ALL.into(), patience: [(86, 88), (44, 46), (30, 32), (72, 74), (58, 60)], ..five }
            }
            // The timeouts are long enough for a cut-off leader to confirm a word before another one is elected.
            Chapter::RuleOff => {
                Self { holders: ALL.into(), patience: [(120, 122), (78, 80), (64, 66), (106, 108), (92, 94)], ..five }
            }
            Chapter::OneComputer => {
                let wishes = if has_word { vec![(0, Wish::Ask)] } else { Vec::new() };
                Self { nodes: 1, wishes, ..five }
            }
            Chapter::Copy => Self { nodes: 2, holders: vec![1, 2], ..five },
            // So that the answer comes before the fourth copy.
            Chapter::Leader => Self { last_late: SECOND, ..five },
            Chapter::Order => Self { other: "pear", ..five },
            Chapter::Silence => {
                Self { holders: ALL.into(), patience: [(60, 70), (60, 70), (33, 35), (60, 70), (60, 70)], ..five }
            }
            Chapter::Votes => Self {
                leader: None,
                holders: ALL.into(),
                patience: [(44, 62), (40, 50), (50, 60), (45, 60), (50, 70)],
                ..five
            },
            Chapter::Tie => Self {
                leader: None,
                holders: ALL.into(),
                patience: [(44, 62), (28, 29), (44, 46), (28, 29), (75, 90)],
                ..five
            },
            Chapter::Majority => Self {
                patience: [(80, 90), (80, 90), (50, 51), (33, 35), (80, 90)],
                near: s4_first,
                wishes: vec![(SECOND * 9 / 10, Wish::Ask)],
                ..five
            },
            Chapter::Split => Self {
                other: "new",
                first_leader: 4,
                leader: Some(4),
                holders: ALL.into(),
                patience: [(34, 37), (60, 70), (80, 90), (44, 62), (60, 70)],
                ..five
            },
            Chapter::OldLog => Self {
                holders: vec![1, 2, 3],
                patience: [(90, 100), (90, 100), (64, 65), (22, 23), (90, 100)],
                near: s4_first,
                late_votes: SECOND * 7 / 10,
                asks: Some(3),
                wishes: [Wish::Crash(1), Wish::Start(4), Wish::Start(5)].map(|wish| (SECOND * 17 / 10, wish)).into(),
                after_election: vec![(4 * SECOND, Wish::Start(1))],
                ..five
            },
            Chapter::Repair => Self { leader: Some(3), holders: vec![2, 3, 4, 5], other: "old", ..five },
            Chapter::Bug => Self {
                patience: [(110, 120), (110, 120), (110, 120), (33, 35), (110, 120)],
                // So that the answer of the broken node comes before the third copy.
                late: SECOND * 19 / 10,
                wishes: vec![(SECOND * 9 / 10, Wish::Ask)],
                after_election: vec![(7 * SECOND, Wish::Start(1))],
                ..five
            },
        }
    }

    /// The engine's guest for a node.
    #[must_use]
    pub fn guest(&self, node: NodeId) -> usize {
        match self.rule {
            Rule::VotesForOldLogs if node == 3 => 1,
            Rule::AnswersTooEarly => 2,
            _ => 0,
        }
    }

    /// The shortest and the longest first timeout of a node.
    #[must_use]
    pub fn patience(&self, node: NodeId) -> (Micros, Micros) {
        let (low, high) = self.patience[node as usize - 1];
        (low * SECOND / 10, high * SECOND / 10)
    }

    /// The place of a node among those that another one sends to, from 0.
    #[must_use]
    pub fn place(&self, from: NodeId, to: NodeId) -> u64 {
        let place = match self.near {
            Some((node, order)) if node == from => order.iter().position(|other| *other == to).unwrap_or_default(),
            _ => ((to + self.nodes - from) % self.nodes).saturating_sub(1) as usize,
        };
        place as u64
    }
}
