//! The caption in the introduction to Raft, which tells the reader of the page where their write is.
//!
//! The write is a *word*, and each node that has it on its disk holds a *copy*. A caption has a fact and its meaning,
//! such as "On 2 of 5." and "One more copy, and it can’t get lost." It follows from the state of the cluster alone.
//! "In your hand" means that no node has the word.
//!
//! A cluster has one, two or five nodes. The texts and the bare numbers assume five, where 3 is a majority and 2 is one
//! short of it. Only `of_few` handles the small clusters. Each function named `of_…` describes one kind of situation.
//! The `receipt` is the state of the reader's request: not sent, sent, or answered with "done".

use crate::cluster::{Cluster, Receipt};
use raftbox_event::NodeId;
use raftbox_sim::engine::Engine;
use raftbox_sim::world::turn::Turn;

/// A fact, and its meaning.
pub type Sentence = (String, String);

pub(crate) fn say(fact: impl Into<String>, meaning: impl Into<String>) -> Sentence {
    (fact.into(), meaning.into())
}

/// The names of nodes as a list.
pub(crate) fn names(nodes: &[NodeId]) -> String {
    raftbox_event::names(nodes.iter().map(|node| format!("S{node}")))
}

/// Returns the caption for one cluster.
#[must_use]
pub fn of<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    if cluster.receipt == Receipt::Unsent {
        return say("Still in your hand.", "");
    }
    if cluster.nodes.len() < 5 {
        return of_few(cluster);
    }

    let copies = cluster.copies();
    let leader = cluster.leader();

    // The write is *lost* if the reader was told "done", but the newest leader lacks it. Any remaining copies will be
    // overwritten.
    if cluster.is_lost() {
        let fact = if copies > 0 { format!("Only on {copies} of 5, and soon gone.") } else { "Gone.".into() };
        return say(fact, "And yet you were told “done”.");
    }

    // No node has the write. `asked` has the node that got the reader's last attempt, and the time.
    if copies == 0 {
        return match (cluster.asked, leader) {
            (Some((to, _)), _) if cluster.is_on_its_way() => say(format!("On its way to S{to}, the leader."), ""),
            (_, Some(_)) => say("In your hand again.", ""),
            (_, None) => say("In your hand again.", "Nobody leads, so nobody can take it."),
        };
    }

    // The write is *safe* once every later leader must have it.
    let on = format!("On {copies} of 5");
    if !cluster.is_safe {
        return match leader {
            None => say(format!("{on}, and nobody leads."), "It can still get lost."),
            Some(leader) => match cluster.find_write(leader) {
                None => {
                    let fact = format!("{on}, but S{} leads now and never had it.", leader.node);
                    say(fact, "You heard no “done”, so you send it again.")
                }
                // Copies of an older leader's write don't make it safe (figure 8 of the paper).
                Some((_, term)) if copies == 2 && term == leader.term => {
                    say(format!("{on}."), "One more copy, and it can’t get lost.")
                }
                Some(_) => say(format!("{on}."), "It can still get lost."),
            },
        };
    }

    // The write is safe. If it has a bare majority and the reader has no answer yet, the caption stresses that this
    // copy made it safe. If nodes are down, it adds that a new leader changes nothing.
    let down: Vec<NodeId> = cluster.nodes.iter().filter(|node| !node.is_up).map(|node| node.node).collect();
    if copies == 3 && cluster.receipt != Receipt::Done {
        let meaning = if down.is_empty() { "" } else { "Each new leader will have it." };
        return say(format!("{on}: now it can’t get lost."), meaning);
    }
    of_safe(cluster, &on, copies, &down)
}

/// Returns the caption for a write that cannot get lost. `on` is a text such as "On 4 of 5".
fn of_safe<E: Engine<Turn>>(cluster: &Cluster<E>, on: &str, copies: usize, down: &[NodeId]) -> Sentence {
    let running = cluster.nodes.len() - down.len();
    if running < cluster.majority() {
        let running = ["no server runs", "only one server runs", "only two servers run"][running];
        return say(format!("{on}, but {running}."), "Nobody can change it until three run.");
    }

    // The network is split. `side` has the nodes on one side of the cut.
    if !cluster.side.is_empty() {
        let holders = || cluster.nodes.iter().filter(|node| cluster.has_word(node));
        let is_on_one_side = holders().any(|node| cluster.side.contains(&node.node));
        let is_on_other_side = holders().any(|node| !cluster.side.contains(&node.node));
        let fact = if is_on_one_side && is_on_other_side {
            "On both sides of the cut.".into()
        } else {
            format!("{on}, on one side of the cut.")
        };
        let meaning = match cluster.leader() {
            Some(leader) if cluster.leader_has_majority() => {
                format!("Only S{}’s side can still save new words.", leader.node)
            }
            _ => "The smaller side can’t save anything now.".into(),
        };
        return say(describe_stuck_leader(cluster).unwrap_or(fact), meaning);
    }

    // These nodes are down and lack the write. `computer` returns the state of the node with an ID.
    let lacking: Vec<NodeId> = down.iter().copied().filter(|node| !cluster.has_word(cluster.computer(*node))).collect();
    let meaning = match (lacking.len(), down.len()) {
        (1.., _) => format!("{} will get it later.", names(&lacking)),
        (_, 2..) => format!("{} are down, but their disks keep the copies.", names(down)),
        (_, 1) => format!("{} is down, but its disk keeps the copy.", names(down)),
        _ if copies == 5 => "Everybody has it.".into(),
        _ => "It can’t get lost any more.".into(),
    };
    say(of_election(cluster).unwrap_or_else(|| format!("{on}.")), meaning)
}

/// Says that a cut-off leader has the write of a second client and cannot commit it, if that is so. `scene.other` is
/// the word of that client.
fn describe_stuck_leader<E: Engine<Turn>>(cluster: &Cluster<E>) -> Option<String> {
    let holders = || cluster.nodes.iter().filter(|node| cluster.find_other_write(node).is_some());
    let copies = holders().count();
    if copies >= cluster.majority() {
        return None;
    }
    let leader = holders().find(|node| node.leads())?.node;
    Some(format!("S{leader} has the next word, “{}”, on only {copies} of 5: no “done”.", cluster.scene.other))
}

/// Describes the current or the last election. Returns `None` while the first leader of the scene still leads.
pub(crate) fn of_election<E: Engine<Turn>>(cluster: &Cluster<E>) -> Option<String> {
    if let Some(leader) = cluster.leader() {
        return (cluster.elections > 0).then(|| format!("S{} leads now.", leader.node));
    }

    let newest_term = cluster.nodes.iter().map(|node| node.term).max();
    let candidates: Vec<_> =
        cluster.nodes.iter().filter(|node| node.campaigns_now() && Some(node.term) == newest_term).collect();
    Some(match candidates[..] {
        [] => "Nobody leads.".into(),
        [one] => format!("S{} needs 3 votes, and has {}.", one.node, one.votes.len()),
        [one, other] if one.votes.len() == 2 && other.votes.len() == 2 => {
            format!("S{} and S{} have two votes each. Nobody wins.", one.node, other.node)
        }
        _ => format!("{} ask for votes.", names(&candidates.iter().map(|node| node.node).collect::<Vec<_>>())),
    })
}

/// Returns the caption for the chapter in which two clients write at the same time.
#[must_use]
pub fn of_order<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    match cluster.copies() {
        _ if cluster.receipt == Receipt::Unsent => say("Still in your hand.", "Somebody else has a word, too."),
        0 => say("Two words are on their way.", "The leader takes them in the order in which they arrive."),
        5 => say("The same order on all five.", "The other word is first, and yours is second."),
        copies => say(format!("On {copies} of 5."), "Your word is second in each log that has it."),
    }
}

/// Returns the caption for a cluster of one or two nodes.
fn of_few<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    let copies = cluster.copies();
    let running: Vec<NodeId> = cluster.nodes.iter().filter(|node| node.is_up).map(|node| node.node).collect();
    match (cluster.nodes.len(), copies, &running[..]) {
        (_, 0, _) => say(if cluster.is_on_its_way() { "On its way." } else { "In your hand." }, ""),
        (1, _, []) => say("Nobody can read it.", "Its only server is down."),
        (1, ..) => say("On one server.", ""),
        (_, _, []) => say("Nobody can read it.", "Both servers are down."),
        (_, 2, [one]) => say(format!("Still on S{one}."), "One crash can’t take it away."),
        (_, 2, _) => say("On 2 of 2.", ""),
        _ => say("On 1 of 2.", "A copy is on its way."),
    }
}

/// Returns the caption for a correct cluster on the left, and a broken one on the right.
#[must_use]
pub fn of_two<E: Engine<Turn>>(correct: &Cluster<E>, broken: &Cluster<E>) -> Sentence {
    let copies = correct.copies();
    let on = match broken.copies() {
        other if other == copies => format!("On {copies} of 5, left and right."),
        other => format!("On {copies} of 5 on the left, on {other} of 5 on the right."),
    };
    let fate = if broken.copies() > 0 { "doomed" } else { "gone" };

    let is_left_done = correct.receipt == Receipt::Done;
    if broken.is_lost() && is_left_done {
        say(format!("Safe on the left, {fate} on the right."), "You were told “done” on both sides.")
    } else if broken.is_lost() {
        say(format!("On the right it is {fate}."), "On the left you send it again.")
    } else if is_left_done {
        // This text is for the chapter in which the reader decides a vote. Its two clusters differ only in that S3
        // denies its vote to a candidate with an old log on the left, and grants it on the right.
        say(on, "Only one vote is different.")
    } else if broken.receipt == Receipt::Done {
        // In another chapter, the broken leader answers before a majority has the write.
        say(on, "But the right side already says “done”.")
    } else if copies > 0 {
        say(on, "")
    } else if correct.receipt == Receipt::Unsent {
        say("Still in your hand.", "")
    } else {
        say("On its way to both leaders.", "")
    }
}
