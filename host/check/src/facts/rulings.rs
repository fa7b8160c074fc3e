//! Chooses the rules that the facts of a group can show, and names its nodes in their violations.

use super::groups::Group;
use super::{JudgedFacts, RaftFacts, clues, source};
use crate::{Breach, Caveat, Ruling, Sight, Status, add_ruling};
use raftbox_event::{Endpoint, printable};
use raftbox_observe::facts::Change;
use std::collections::BTreeSet;

/// The rules that need the clients or the disks of guests.
const OF_GUESTS: [&str; 6] =
    ["read-safety", "lease-safety", "exactly-once", "guest-trap", "durable-is-synced", "read-is-confirmed"];
/// Facts have no states of state machines, and of some libraries no members of entries. So they can break these rules, but not show them.
const IN_PART: [&str; 4] = ["state-machine-safety", "snapshot-safety", "members-follow-log", "notes"];
const OF_ONE_NODE: [&str; 4] = ["term-monotonic", "leader-append-only", "commit-monotonic", "saved-before-reply"];
const OF_DISKS: [&str; 3] = ["saved-before-reply", "commit-is-durable", "durable-state-monotonic"];

/// The facts that stand for each kind of note.
const NEEDS: [(Sight, &str); 6] = [
    (Sight::ROLE, "the facts `leader`, `candidate` and `follower`"),
    (Sight::HARD_STATE, "the facts `term` and `vote`"),
    (Sight::CONFIG, "the fact `members`"),
    (Sight::APPEND, "the fact `append`"),
    (Sight::COMMIT, "the fact `commit`"),
    (Sight::of(&[Sight::DURABLE, Sight::SENDS]), "the fact `ack`, and `heard` if replies are queued"),
];

/// Returns the kinds of notes that the facts of a group stand for. A node promises a kind by printing one.
fn sight(group: &Group<'_>) -> Sight {
    let has = |is_it: fn(&Change<'_>) -> bool| {
        let is_tap = |change: &Change<'_>| matches!(change, Change::Start(start) if start.is_tap);
        group.steps.iter().any(|step| is_it(&step.change) || is_tap(&step.change))
    };
    // A single node sends no replies, and a queued one leaves only if somebody hears it.
    let is_single = group.nodes.len() == 1;
    let hears = has(|change| matches!(change, Change::Heard { index: Some(_), .. }));
    let sends = hears || !group.steps.iter().any(|step| step.life.start.queues_replies);
    let votes = is_single || sends && has(|change| matches!(change, Change::Vote { .. }));
    let acknowledges = is_single || sends && has(|change| matches!(change, Change::Ack { .. }));
    let kinds = [
        (Sight::ROLE, has(|change| matches!(change, Change::Role { .. }))),
        (Sight::HARD_STATE, votes && has(|change| matches!(change, Change::Term { .. }))),
        (Sight::CONFIG, has(|change| matches!(change, Change::Members { .. }))),
        (Sight::of(&[Sight::APPEND, Sight::EXACT_LOGS]), has(|change| matches!(change, Change::Append { .. }))),
        (Sight::COMMIT, has(|change| matches!(change, Change::Commit { .. }))),
        (Sight::of(&[Sight::DURABLE, Sight::SENDS]), acknowledges),
        (Sight::RECEIVES, hears),
        (Sight::APPLY, true),
    ];
    Sight::of(&Vec::from_iter(kinds.into_iter().filter_map(|(kind, is_there)| is_there.then_some(kind))))
}

/// Adds the result of a group.
pub(super) fn add(judged: &mut JudgedFacts, all: &RaftFacts, group: &Group<'_>) {
    let sight = sight(group);
    let judge = source::judge(all, group, sight);
    let mut starts = group.steps.iter().filter(|step| matches!(step.change, Change::Start(_)));
    let without_disk = starts.find_map(|step| all.without_durability(step.life.machine));
    let [is_overridden, has_large_ids] =
        [false, true].map(|is_for_id| group.steps.iter().any(|step| step.change == Change::Override { is_for_id }));
    let has_members = group.steps.iter().any(|step| matches!(step.change, Change::Append { voters: Some(_), .. }));
    for (property, needs, status) in judge.statuses() {
        let lacking = NEEDS.iter().find(|(kinds, _)| needs.overlaps(*kinds) && !sight.covers(*kinds));
        // Votes alone can break the rule on replies.
        let (lacking, has_votes) = (lacking.map(|(_, facts)| *facts), sight.covers(Sight::HARD_STATE));
        let off = lacking.filter(|_| property != "saved-before-reply" || !has_votes);
        let off = has_large_ids.then_some("IDs below 1000 for openraft, or its feature `single-term-leader`").or(off);
        let off = off.or(group.alone.filter(|_| !OF_ONE_NODE.contains(&property)));
        let in_part = lacking.or(without_disk.as_deref().filter(|_| OF_DISKS.contains(&property)));
        let in_part = in_part.or(is_overridden.then_some("a run in which no user replaces the state of a node"));
        match (status, off.or(in_part)) {
            _ if OF_GUESTS.contains(&property) || property == "members-follow-log" && !has_members => {}
            (Status::Violated(breach), _) if off.is_none() => {
                add_ruling(&mut judged.rulings, Ruling::new(property, named(*breach, all, group).into()));
            }
            _ if IN_PART.contains(&property) => {}
            (_, Some(_)) if judged.off.iter().any(|(known, _)| *known == property) => {}
            (_, Some(needs)) => judged.off.push((property, needs.to_owned())),
            (status, None) => add_ruling(&mut judged.rulings, Ruling::new(property, status)),
        }
    }
}

/// Gives a violation the machines of its nodes, and the facts behind it.
fn named(mut breach: Breach, all: &RaftFacts, group: &Group<'_>) -> Breach {
    let node = |number| group.nodes.iter().find(|(_, (own, _))| *own == number);
    let machine = |endpoint: Endpoint| {
        let id = *node(endpoint.program())?.0;
        let own = group.steps.iter().rfind(|step| step.life.id == id && step.moment.event <= breach.event);
        own.map(|step| step.life.machine).filter(|_| all.servers.is_some())
    };
    let names = BTreeSet::from_iter(breach.machines().map(Endpoint::program)).into_iter().filter_map(|number| {
        let id = printable(node(number)?.0);
        match machine(Endpoint::Node(number)) {
            Some(machine) if machine != number => Some(format!("S{number} is the node {id} on S{machine}")),
            None if number.to_string() != id && (number > 9 || all.servers.is_none()) => {
                Some(format!("S{number} is the node {id}"))
            }
            _ => None,
        }
    });
    let mut names = Vec::from_iter(names);
    names.extend(group.name.map(|name| format!("the group is {}", printable(name))));
    let clues = clues::find(&breach, all, group);
    let (culprit, others) =
        (breach.culprit.and_then(machine), Vec::from_iter(breach.others.iter().filter_map(|one| machine(*one))));
    (breach.culprit, breach.others, breach.clues) = (culprit.map(Endpoint::Node), Vec::new(), clues);
    let no_sync = (breach.property == "saved-before-reply").then_some(Caveat::NoSync);
    breach.with(others).caveat((!names.is_empty()).then(|| Caveat::Names(names.join(", ")))).caveat(no_sync)
}
