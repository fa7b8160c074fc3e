//! The first screen of the introduction to Raft, with one rule switched off.
//!
//! A client writes one *word* after the other. The leader here answers "done" when only two of five nodes have a word.
//!
//! The reader of the page can now lose a confirmed word. The [`Progress`] towards that follows from the state of the
//! cluster:
//!
//! ```text
//! the reader splits the network   S1 S2 | S3 S4 S5   CutOff
//! S1 answers "done" for fig       fig   |            Exposed
//! S3 wins an election             fig   | leader     Doomed
//! the reader repairs the network  S3's log wins      Lost
//! ```

use crate::cluster::{Cluster, Receipt};
use crate::sentence::{Sentence, names, say};
use crate::tale::{Act, act};
use crate::welcome;
use raftbox_event::NodeId;
use raftbox_sim::engine::Engine;
use raftbox_sim::world::turn::Turn;

/// How near the reader is to losing the current word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// No confirmed word is in danger.
    Safe,
    /// The leader reaches only a minority, which is enough for it to confirm the next word.
    CutOff,
    /// The word is confirmed, but only a minority has it.
    Exposed,
    /// The newest leader lacks the confirmed word.
    Doomed,
    /// No disk has the confirmed word.
    Lost,
}

impl Progress {
    pub(crate) fn of<E: Engine<Turn>>(cluster: &Cluster<E>) -> Self {
        let copies = holders(cluster).len();
        if cluster.receipt == Receipt::Done && copies < cluster.majority() {
            return match copies {
                0 => Self::Lost,
                _ if cluster.is_lost() => Self::Doomed,
                _ => Self::Exposed,
            };
        }

        let Some(leader) = cluster.leader() else { return Self::Safe };
        let reached = cluster.nodes.iter().filter(|node| node.is_up && cluster.reaches(leader.node, node.node));
        if reached.count() == cluster.majority() - 1 { Self::CutOff } else { Self::Safe }
    }

    /// Its name for the page's script, which has a hint for each one.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Safe => "safe",
            Self::CutOff => "cut-off",
            Self::Exposed => "exposed",
            Self::Doomed => "doomed",
            Self::Lost => "lost",
        }
    }

    /// Whether the next word must wait, so that the picture stays with the word that is in danger.
    pub(crate) fn holds_next_word(self) -> bool {
        matches!(self, Self::Exposed | Self::Doomed | Self::Lost)
    }
}

/// Returns the nodes that have the current word on their disks.
fn holders<E: Engine<Turn>>(cluster: &Cluster<E>) -> Vec<NodeId> {
    cluster.nodes.iter().filter(|node| cluster.find_write(node).is_some()).map(|node| node.node).collect()
}

/// Returns the buttons.
pub(crate) fn acts<E: Engine<Turn>>(cluster: &Cluster<E>) -> Vec<Act> {
    if Progress::of(cluster) == Progress::Lost { vec![act("Start again", "again", "")] } else { welcome::acts(cluster) }
}

/// Says where the current word is, and counts the words. Here a word counts as lost only when no disk has it.
pub(crate) fn sentence<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    let word = cluster.words.last().map_or("", |(_, word)| word);
    let leader = cluster.leader().map_or(0, |leader| leader.node);
    let fact = match Progress::of(cluster) {
        Progress::Safe => welcome::describe_cluster(cluster),
        Progress::CutOff => format!("S{leader} reaches only one server, and goes on."),
        Progress::Exposed => format!("“Done”, but “{word}” is only on {}.", names(&holders(cluster))),
        Progress::Doomed => format!("S{leader} leads now, and never got “{word}”."),
        Progress::Lost => format!("You were told “done”, and “{word}” is gone."),
    };
    say(fact, welcome::count_words(cluster, 1))
}
