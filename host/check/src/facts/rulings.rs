//! Chooses the rules that the facts of a group can show, and names its nodes in their violations.

use super::groups::{FactGroup, NO_OVERRIDE};
use super::step::FactStep;
use super::{JudgedFacts, RaftFacts, clues, source, twins};
use crate::ruling::add_ruling;
use crate::{Breach, Caveat, Ruling, Sight, Status, durable_state_monotonic, notes};
use raftbox_event::{Endpoint, printable};
use raftbox_observe::facts::{Change, Start};
use std::collections::BTreeSet;

/// The rules that need the clients or the disks of guests.
const OF_GUESTS: [&str; 6] =
    ["read-safety", "lease-safety", "exactly-once", "guest-trap", "durable-is-synced", "read-is-confirmed"];
/// The rules that facts can violate, but never confirm. Facts lack the state of the state machine, and some libraries omit the members in
/// an entry.
const IN_PART: [&str; 4] = ["state-machine-safety", "snapshot-safety", "members-follow-log", "notes"];
/// The rules that need only the facts of one node.
const OF_ONE_NODE: [&str; 4] = ["term-monotonic", "leader-append-only", "commit-monotonic", "saved-before-reply"];
/// The rules that need the syncs of a disk.
const OF_DISKS: [&str; 3] = ["saved-before-reply", "commit-is-durable", "durable-state-monotonic"];

/// The facts that stand for each kind of note.
const FACTS_OF_NOTES: [(Sight, &str); 6] = [
    (Sight::ROLE, "the facts `leader`, `candidate` and `follower`"),
    (Sight::HARD_STATE, "the facts `term` and `vote`"),
    (Sight::CONFIG, "the fact `members`"),
    (Sight::APPEND, "the fact `append`"),
    (Sight::COMMIT, "the fact `commit`"),
    (Sight::of(&[Sight::DURABLE, Sight::SENDS]), "the fact `ack`, and `heard` if replies are queued"),
];

/// Returns the kinds of notes that the facts of a group stand for. A node promises a kind by printing one.
fn sight(group: &FactGroup<'_>) -> Sight {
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
pub(super) fn add(judged: &mut JudgedFacts, all: &RaftFacts, group: &FactGroup<'_>) {
    if group.alone.is_none() {
        add_judge(judged, all, group);
    } else if let Some(breach) = twins::forgotten_term(all, group.regular_steps()) {
        add_ruling(&mut judged.rulings, Ruling::new(durable_state_monotonic::NAME, breach.into()));
    }
    for life in group.single_lives(all.servers.is_some()) {
        add_judge(judged, all, &life);
    }
}

/// Adds the result of nodes that share a judge.
fn add_judge(judged: &mut JudgedFacts, all: &RaftFacts, group: &FactGroup<'_>) {
    let sight = sight(group);
    let judge = source::judge(all, group, sight);
    if group.alone.is_none() {
        judged.old_entries = judged.old_entries.max(judge.model.tree.base());
    }
    let mut starts = group.steps.iter().filter(|step| matches!(step.change, Change::Start(_)));
    let without_disk = starts.find_map(|step| all.without_durability(step.life.machine));
    let has_large_ids = group.steps.iter().any(|step| step.change == Change::Override { is_for_id: true });
    let has_members = group.steps.iter().any(|step| {
        matches!(step.change, Change::Append { voters: Some(_), .. } | Change::Start(Start { voters: Some(_), .. }))
    });
    for (needs, Ruling { property, status, examined }) in judge.rulings_with_needs() {
        let ruling = |status| Ruling { property, status, examined }.in_group(&group.label);
        if OF_GUESTS.contains(&property) || (property == "members-follow-log" && !has_members) {
            continue;
        }
        let lacking = FACTS_OF_NOTES.iter().find(|(kinds, _)| needs.overlaps(*kinds) && !sight.covers(*kinds));
        let lacking = lacking.map(|(_, facts)| *facts);
        // Votes alone can break the rule on replies.
        let needs_only_votes = property == "saved-before-reply" && sight.covers(Sight::HARD_STATE);
        // If this is `Some`, the rule is off, and even a violation proves nothing. The text says what would switch it on.
        let needed_to_fail = if has_large_ids {
            Some("IDs below 1000 for openraft, or its feature `single-term-leader`")
        } else if lacking.is_some() && !needs_only_votes {
            lacking
        } else if !OF_ONE_NODE.contains(&property) {
            group.alone
        } else {
            None
        };
        // If this is `Some`, a violation counts, but a pass does not: the rule has seen only a part of the run.
        let needed_to_hold = if lacking.is_some() {
            lacking
        } else if without_disk.is_some() && OF_DISKS.contains(&property) {
            without_disk.as_deref()
        } else if !group.overrides.is_empty() {
            Some(NO_OVERRIDE)
        } else if matches!(status, Status::Unobserved(_)) {
            // For example, a single node can install a snapshot of entries that its judge has never seen.
            group.alone
        } else {
            None
        };
        match (status, needed_to_fail.or(needed_to_hold)) {
            (Status::Violated(breach), _) if needed_to_fail.is_none() => {
                add_ruling(&mut judged.rulings, ruling(named(*breach, all, group).into()));
            }
            _ if IN_PART.contains(&property) => {}
            (_, Some(_)) if judged.off.iter().any(|(known, _)| *known == property) => {}
            (_, Some(needed)) => judged.off.push((property, needed.to_owned())),
            (status, None) => add_ruling(&mut judged.rulings, ruling(status)),
        }
    }
}

/// The judge knows nodes by its own numbers. This gives a violation their machines instead, says which ID each number has, and adds the
/// facts behind the violation.
fn named(mut breach: Breach, all: &RaftFacts, group: &FactGroup<'_>) -> Breach {
    let is_cluster = all.servers.is_some();
    let id_of = |number| group.nodes.iter().find(|(_, own)| **own == number).map(|(id, _)| *id);
    let event = breach.event;
    let machine_of = |node: Endpoint| {
        let id = id_of(node.program())?;
        let last_step = group.steps.iter().rfind(|step| step.life.id == id && step.moment.number() <= event)?;
        // The nodes of a test have no machines of their own.
        is_cluster.then_some(last_step.life.machine)
    };
    let mut names = Vec::new();
    for number in BTreeSet::from_iter(breach.machines().map(Endpoint::program)) {
        let Some(id) = id_of(number).map(printable) else { continue };
        match machine_of(Endpoint::Node(number)) {
            Some(machine) if machine != number => names.push(format!("S{number} is the node {id} on S{machine}")),
            None if number.to_string() != id && (number > 9 || !is_cluster) => {
                names.push(format!("S{number} is the node {id}"));
            }
            _ => {}
        }
    }
    names.extend(group.name.map(|name| format!("the group is {}", printable(name))));
    breach.clues = clues::find(&breach, all, group);
    breach.culprit = breach.culprit.and_then(machine_of).map(Endpoint::Node);
    let others = std::mem::take(&mut breach.others);
    let mut breach = breach.with(others.into_iter().filter_map(machine_of));
    if !names.is_empty() {
        breach.caveats.push(Caveat::Names(names.join(", ")));
    }
    let is_start = |step: &FactStep<'_>| step.moment.number() == event && matches!(step.change, Change::Start(_));
    if breach.property == notes::NAME && group.steps.iter().any(is_start) {
        breach.caveats.push(Caveat::Override);
    }
    if breach.property == "saved-before-reply" {
        breach.caveats.push(Caveat::NoSync);
    }
    breach
}
