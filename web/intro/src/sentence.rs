//! Says where the write is, and what that means. It follows from the state of the cluster alone.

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

/// The sentence for one cluster.
#[must_use]
pub fn of<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    if cluster.receipt == Receipt::Hand {
        return say("Still in your hand.", "");
    }
    if cluster.nodes.len() < 5 {
        return of_few(cluster);
    }
    let (copies, leader) = (cluster.copies(), cluster.leader());
    if cluster.is_lost() {
        let fact = if copies > 0 { format!("Only on {copies} of 5, and soon gone.") } else { "Gone.".into() };
        return say(fact, "And yet you were told “done”.");
    }
    if copies == 0 {
        return match (cluster.asked, leader) {
            (Some((to, _)), _) if cluster.is_on_its_way() => say(format!("On its way to S{to}, the leader."), ""),
            (_, Some(_)) => say("In your hand again.", ""),
            (_, None) => say("In your hand again.", "Nobody leads, so nobody can take it."),
        };
    }
    let on = format!("On {copies} of 5");
    let down: Vec<NodeId> = cluster.nodes.iter().filter(|node| !node.is_up).map(|node| node.node).collect();
    if !cluster.is_safe {
        return match leader {
            None => say(format!("{on}, and nobody leads."), "It can still get lost."),
            Some(leader) => match cluster.word_of(leader) {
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
    if copies == 3 && cluster.receipt != Receipt::Done {
        let meaning = if down.is_empty() { "" } else { "Each new leader will have it." };
        return say(format!("{on}: now it can’t get lost."), meaning);
    }
    of_safe(cluster, &on, copies, &down)
}

/// The sentence for a write that cannot get lost.
fn of_safe<E: Engine<Turn>>(cluster: &Cluster<E>, on: &str, copies: usize, down: &[NodeId]) -> Sentence {
    let running = cluster.nodes.len() - down.len();
    if running < cluster.majority() {
        let running = ["no server runs", "only one server runs", "only two servers run"][running];
        return say(format!("{on}, but {running}."), "Nobody can change it until three run.");
    }
    if !cluster.side.is_empty() {
        let is_on = |inside: bool| {
            cluster.nodes.iter().any(|node| cluster.side.contains(&node.node) == inside && cluster.has_word(node))
        };
        let fact = if is_on(true) && is_on(false) {
            "On both sides of the cut.".into()
        } else {
            format!("{on}, on one side of the cut.")
        };
        let meaning = match cluster.leader() {
            Some(leader) if cluster.decides() => format!("Only S{}’s side can still save new words.", leader.node),
            _ => "The smaller side can’t save anything now.".into(),
        };
        return say(stuck(cluster).unwrap_or(fact), meaning);
    }
    let without: Vec<NodeId> = down.iter().copied().filter(|node| !cluster.has_word(cluster.computer(*node))).collect();
    let meaning = match (without.len(), down.len()) {
        (1.., _) => format!("{} will get it later.", names(&without)),
        (_, 2..) => format!("{} are down, but their disks keep the copies.", names(down)),
        (_, 1) => format!("{} is down, but its disk keeps the copy.", names(down)),
        _ if copies == 5 => "Everybody has it.".into(),
        _ => "It can’t get lost any more.".into(),
    };
    say(of_election(cluster).unwrap_or_else(|| format!("{on}.")), meaning)
}

/// The fact that a cut-off leader has the other client's write, and cannot commit it.
fn stuck<E: Engine<Turn>>(cluster: &Cluster<E>) -> Option<String> {
    let have = || cluster.nodes.iter().filter(|node| cluster.other_of(node).is_some());
    if have().count() >= cluster.majority() {
        return None;
    }
    let leader = have().find(|node| node.leads())?;
    Some(format!(
        "S{} has the next word, “{}”, on only {} of 5: no “done”.",
        leader.node,
        cluster.scene.other,
        have().count()
    ))
}

/// The state of an election, from the crash of the leader to the new one.
pub(crate) fn of_election<E: Engine<Turn>>(cluster: &Cluster<E>) -> Option<String> {
    if let Some(leader) = cluster.leader() {
        return (cluster.elections > 0).then(|| format!("S{} leads now.", leader.node));
    }
    let newest = cluster.nodes.iter().map(|node| node.term).max();
    let asking: Vec<_> =
        cluster.nodes.iter().filter(|node| node.campaigns_now() && Some(node.term) == newest).collect();
    Some(match asking[..] {
        [] => "Nobody leads.".into(),
        [one] => format!("S{} needs 3 votes, and has {}.", one.node, one.votes.len()),
        [one, other] if one.votes.len() == 2 && other.votes.len() == 2 => {
            format!("S{} and S{} have two votes each. Nobody wins.", one.node, other.node)
        }
        _ => format!("{} ask for votes.", names(&asking.iter().map(|node| node.node).collect::<Vec<_>>())),
    })
}

/// The sentence for two writes at the same time.
#[must_use]
pub fn of_order<E: Engine<Turn>>(cluster: &Cluster<E>) -> Sentence {
    match cluster.copies() {
        _ if cluster.receipt == Receipt::Hand => say("Still in your hand.", "Somebody else has a word, too."),
        0 => say("Two words are on their way.", "The leader takes them in the order in which they arrive."),
        5 => say("The same order on all five.", "The other word is first, and yours is second."),
        copies => say(format!("On {copies} of 5."), "Your word is second in each log that has it."),
    }
}

/// The sentence for one or two computers.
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

/// The sentence for two clusters, of which the second breaks a rule.
#[must_use]
pub fn of_two<E: Engine<Turn>>(correct: &Cluster<E>, broken: &Cluster<E>) -> Sentence {
    let copies = correct.copies();
    let on = match broken.copies() {
        other if other == copies => format!("On {copies} of 5, left and right."),
        other => format!("On {copies} of 5 on the left, on {other} of 5 on the right."),
    };
    let fate = if broken.copies() > 0 { "doomed" } else { "gone" };
    match (correct.receipt == Receipt::Done, broken.receipt == Receipt::Done, broken.is_lost()) {
        (true, _, true) => {
            say(format!("Safe on the left, {fate} on the right."), "You were told “done” on both sides.")
        }
        (false, _, true) => say(format!("On the right it is {fate}."), "On the left you send it again."),
        (true, ..) => say(on, "Only one vote is different."),
        (false, true, _) => say(on, "But the right side already says “done”."),
        _ if copies > 0 => say(on, ""),
        _ if correct.receipt == Receipt::Hand => say("Still in your hand.", ""),
        _ => say("On its way to both leaders.", ""),
    }
}
