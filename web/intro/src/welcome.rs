//! The first screen of the introduction to Raft: its writes, its buttons and its caption.
//!
//! A client writes one *word* after the other, while the reader of the page crashes nodes and splits the network. The
//! caption counts the saved words and the lost ones, to show that correct nodes lose none.

use crate::cluster::{Cluster, Receipt, SECOND};
use crate::sentence::{Sentence, names, of_election, say};
use crate::tale::{Act, act};
use raftbox_event::NodeId;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;

/// The words that the client writes, in a cycle.
const WORDS: [&str; 7] = ["plum", "pear", "fig", "kiwi", "lime", "peach", "melon"];
/// These nodes take no snapshots, so the chapter begins again after this number of words.
pub(crate) const WORDS_MAX: usize = 100;

/// Sends the next word, once the reader has had time to see the last answer. The first word is stored from the start.
pub(crate) fn write_next_word<E: Engine<Turn>>(cluster: &mut Cluster<E>) -> Result<(), Abort> {
    let count = cluster.words.len();
    if cluster.receipt == Receipt::Done && (count == 1 || cluster.now > cluster.done_at + 2 * SECOND) {
        cluster.set_word(WORDS[count % WORDS.len()]);
        cluster.send_write()?;
    }
    Ok(())
}

/// Whether some running nodes are a connected majority. The node `without` does not count.
fn has_majority<E: Engine<Turn>>(cluster: &Cluster<E>, without: Option<NodeId>) -> bool {
    let running = || cluster.nodes.iter().filter(|node| node.is_up && Some(node.node) != without);
    running().any(|one| running().filter(|other| cluster.reaches(one.node, other.node)).count() >= cluster.majority())
}

/// Returns the buttons, each with its text, its action and its style. One without an action is disabled.
pub(crate) fn acts<E: Engine<Turn>>(cluster: &Cluster<E>) -> Vec<Act> {
    let crash = match cluster.leader() {
        None => act("No leader to crash", "", "danger"),
        Some(leader) if has_majority(cluster, Some(leader.node)) => act("Crash the leader", "crash-leader", "danger"),
        Some(_) => act("Crash one too many", "crash-leader", "danger"),
    };
    let is_split = !cluster.side.is_empty();
    let split = if is_split { act("Already split", "", "") } else { act("Split the network", "cut-leader", "") };

    let is_whole = !is_split && cluster.nodes.iter().all(|node| node.is_up);
    let mut acts = vec![crash, split];
    if !is_whole {
        acts.push(act("Repair everything", "repair", "you"));
    }
    acts
}

/// Says whether words are stored, or else why not. A saved word counts as lost if no majority has it.
pub(crate) fn sentence<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    say(describe_cluster(cluster), count_words(cluster, cluster.majority()))
}

/// Says who leads, and whether new words must wait.
pub(crate) fn describe_cluster<E: Engine<Turn>>(cluster: &Cluster<E>) -> String {
    match cluster.leader().map(|leader| leader.node) {
        _ if !has_majority(cluster, None) => "No three servers reach each other. New words wait.".into(),
        None => format!("{} New words wait.", of_election(cluster).unwrap_or_default()),
        Some(leader) if !cluster.leader_has_majority() => {
            format!("S{leader} is cut off. New words wait for a new leader.")
        }
        Some(leader) => {
            let missing = cluster.nodes.iter().filter(|node| !node.is_up || !cluster.reaches(leader, node.node));
            match Vec::from_iter(missing.map(|node| node.node)).as_slice() {
                [] => format!("S{leader} leads, and copies each word."),
                missing => format!("S{leader} goes on without {}.", names(missing)),
            }
        }
    }
}

/// Counts the confirmed words, and those of them that have fewer than `copies_min` copies.
pub(crate) fn count_words<E: Engine<Turn>>(cluster: &Cluster<E>, copies_min: usize) -> String {
    let done = cluster.words.len() - usize::from(cluster.receipt != Receipt::Done);
    let copies = |hash| cluster.nodes.iter().filter(|node| node.find(hash).is_some()).count();
    let lost = cluster.words[..done].iter().filter(|(hash, _)| copies(*hash) < copies_min).count();
    format!("Words saved: {done}. Words lost: {lost}.")
}
