//! Chooses the rules that the facts of a group can show, and names its nodes in their violations.
//!
//! The judge of Raft is made for *guests*, nodes that report their whole state as *notes*. A real server prints *facts*
//! instead, and may omit whole kinds of them. Its *sight* is the set of kinds of notes that its facts stand for.
//!
//! `RaftFacts` calls [`judge_group`] for each Raft group. That runs the judge, and keeps only the results (*rulings*)
//! that the facts support. Any other rule is listed as off, with the thing that would switch it on. A violation needs
//! less support than a pass: a part of the run can prove it.
//!
//! Usually one judge sees all nodes of a group together. It cannot if two nodes may share an ID, or after an
//! *override*, in which a user replaces a node's state. Then each *life* of a node, from a start to its stop, is judged
//! alone, by the rules that need no other node.

use super::groups::{FactGroup, NO_OVERRIDE};
use super::step::lives;
use super::{JudgedFacts, RaftFacts, clues, source, twins};
use crate::ruling::add_ruling;
use crate::{Breach, Caveat, Ruling, Sight, Status, durable_state_monotonic, notes};
use raftbox_event::{Endpoint, EventNumber, NodeId, SERVERS_MAX, printable};
use raftbox_observe::facts::{Change, Start, TapLimit};
use std::collections::BTreeSet;

/// The rules that need the clients or the disks of guests.
const GUEST_ONLY_RULES: [&str; 6] =
    ["read-safety", "lease-safety", "exactly-once", "guest-trap", "durable-is-synced", "read-is-confirmed"];
/// The rules that facts can violate, but never confirm. Facts lack the state of the state machine, and some
/// libraries omit the members in an entry.
const UNCONFIRMABLE_RULES: [&str; 4] = ["state-machine-safety", "snapshot-safety", "members-follow-log", "notes"];
/// The rules that need only the facts of one node.
pub(super) const SINGLE_NODE_RULES: [&str; 4] =
    ["term-monotonic", "leader-append-only", "commit-monotonic", "saved-before-reply"];
/// The rules that need the syncs of a disk.
const DURABILITY_RULES: [&str; 3] = ["saved-before-reply", "commit-is-durable", "durable-state-monotonic"];

/// The facts that stand for each kind of note.
const FACTS_FOR_NOTES: [(Sight, &str); 6] = [
    (Sight::ROLE, "the facts `leader`, `candidate` and `follower`"),
    (Sight::HARD_STATE, "the facts `term` and `vote`"),
    (Sight::CONFIG, "the fact `members`"),
    (Sight::APPEND, "the fact `append`"),
    (Sight::COMMIT, "the fact `commit`"),
    (Sight::of(&[Sight::DURABLE, Sight::SENDS]), "the fact `ack`, and `heard` if replies are queued"),
];

/// Whether a group reports each fact of some kind. A node promises that by printing one. A tap, which raftbox adds to a
/// library, promises all kinds.
fn reports(group: &FactGroup<'_>, is_of_kind: fn(&Change<'_>) -> bool) -> bool {
    group
        .steps
        .iter()
        .any(|step| is_of_kind(&step.change) || matches!(step.change, Change::Start(start) if start.is_tap))
}

/// Returns the kinds of notes that the facts of a group stand for.
fn infer_sight(group: &FactGroup<'_>) -> Sight {
    // A queued reply is known to have left only if its receiver reports it.
    let shows_arrivals = reports(group, |change| matches!(change, Change::Heard { index: Some(_), .. }));
    let shows_departures = shows_arrivals || !group.steps.iter().any(|step| step.life.start.queues_replies);

    // A single node sends no replies, so none is missing.
    let is_single = group.nodes.len() == 1;
    let shows_votes = is_single || (shows_departures && reports(group, |change| matches!(change, Change::Vote { .. })));
    let shows_acks = is_single || (shows_departures && reports(group, |change| matches!(change, Change::Ack { .. })));
    let shows_appends = reports(group, |change| matches!(change, Change::Append { .. }));

    let kinds = [
        (Sight::ROLE, reports(group, |change| matches!(change, Change::Role { .. }))),
        (Sight::HARD_STATE, shows_votes && reports(group, |change| matches!(change, Change::Term { .. }))),
        (Sight::CONFIG, reports(group, |change| matches!(change, Change::Members { .. }))),
        (Sight::of(&[Sight::APPEND, Sight::EXACT_LOGS]), shows_appends),
        (Sight::COMMIT, reports(group, |change| matches!(change, Change::Commit { .. }))),
        (Sight::of(&[Sight::DURABLE, Sight::SENDS]), shows_acks),
        (Sight::RECEIVES, shows_arrivals),
        (Sight::APPLY, true),
    ];
    let visible: Vec<Sight> = kinds.into_iter().filter(|(_, is_visible)| *is_visible).map(|(kind, _)| kind).collect();
    Sight::of(&visible)
}

/// Describes how much of a run the facts of a group show.
struct FactCoverage<'a> {
    group: &'a FactGroup<'a>,
    sight: Sight,
    /// Set if the syncs of some node are not judged.
    needed_to_judge_syncs: Option<&'static str>,
    /// Set if the tap of some node has given up.
    tap_limit: Option<TapLimit>,
    /// Whether any fact lists the members in an entry.
    shows_members_in_log: bool,
}

impl<'a> FactCoverage<'a> {
    fn new(facts: &RaftFacts, group: &'a FactGroup<'a>) -> Self {
        let mut starts = group.steps.iter().filter(|step| step.is_start());
        let shows_members_in_log = group.steps.iter().any(|step| {
            matches!(step.change, Change::Append { voters: Some(_), .. } | Change::Start(Start { voters: Some(_), .. }))
        });
        Self {
            group,
            sight: infer_sight(group),
            needed_to_judge_syncs: starts.find_map(|step| facts.needed_to_judge_syncs(step.life.machine)),
            tap_limit: group.steps.iter().find_map(|step| step.life.tap_limit),
            shows_members_in_log,
        }
    }

    /// Whether a rule is left out of the result altogether.
    fn ignores(&self, property: &str) -> bool {
        GUEST_ONLY_RULES.contains(&property) || (property == "members-follow-log" && !self.shows_members_in_log)
    }

    /// Names the first facts that the group lacks for a rule which `needs` these notes.
    fn missing_facts(&self, needs: Sight) -> Option<&'static str> {
        let (_, facts) =
            FACTS_FOR_NOTES.iter().find(|(kinds, _)| needs.overlaps(*kinds) && !self.sight.covers(*kinds))?;
        Some(facts)
    }

    /// Returns `Some` if even a violation of this rule proves nothing. The text says what would switch the rule on.
    fn missing_for_violation(&self, property: &str, needs: Sight) -> Option<&'static str> {
        // An unsaved vote violates `saved-before-reply`, even if the facts show no acknowledgements.
        let votes_suffice = property == "saved-before-reply" && self.sight.covers(Sight::HARD_STATE);
        if let Some(limit) = self.tap_limit {
            Some(limit.remedy())
        } else if !votes_suffice && let Some(facts) = self.missing_facts(needs) {
            Some(facts)
        } else if SINGLE_NODE_RULES.contains(&property) {
            None
        } else {
            self.group.needed_to_judge_together
        }
    }

    /// Returns `Some` if a pass does not count, because the rule has seen only a part of the run.
    fn missing_for_pass(&self, property: &str, needs: Sight, status: &Status) -> Option<&'static str> {
        if let Some(facts) = self.missing_facts(needs) {
            Some(facts)
        } else if self.needed_to_judge_syncs.is_some() && DURABILITY_RULES.contains(&property) {
            self.needed_to_judge_syncs
        } else if !self.group.overrides.is_empty() {
            Some(NO_OVERRIDE)
        } else if matches!(status, Status::Unobserved(_)) {
            // For example, a node that is judged alone can install a snapshot of entries that its judge has never seen.
            self.group.needed_to_judge_together
        } else {
            None
        }
    }
}

/// Whether the rules that judge a group will stay the same while its nodes run on.
///
/// Only a tap promises each kind of fact, and prints no unreadable one. A member that has not started yet can bring a
/// log from before the run, or lack a tap. The first file of a server switches the rules of durability on.
pub(super) fn are_rules_fixed(facts: &RaftFacts, group: &FactGroup<'_>) -> bool {
    let started_ids = BTreeSet::from_iter(lives(&group.steps).map(|life| life.id));
    let is_unsynced = |machine| facts.servers.as_ref().is_some_and(|servers| servers.unsynced.contains(&machine));
    let has_known_store = |machine| is_unsynced(machine) || facts.machines.history(machine).writes_files;

    group.is_judged_together()
        && group.rescues.is_empty()
        && started_ids.len() == group.nodes.len()
        && lives(&group.steps).all(|life| life.start.is_tap && has_known_store(life.machine))
}

/// Judges a Raft group, and adds its rulings to `result`.
pub(super) fn judge_group(result: &mut JudgedFacts, facts: &RaftFacts, group: &FactGroup<'_>) {
    if group.is_judged_together() {
        run_judge(result, facts, group);
    } else if let Some(breach) = twins::find_forgotten_term(facts, group.steps_before_override()) {
        // A *life* ends with a restart, so the judge of a single life cannot notice a term that is forgotten there.
        add_ruling(&mut result.rulings, Ruling::new(durable_state_monotonic::NAME, breach.into()));
    }

    for life in group.lives_judged_alone(facts.is_cluster()) {
        run_judge(result, facts, &life);
    }
}

/// Runs one judge on the steps of `group`, and adds the rulings that count to `result`.
fn run_judge(result: &mut JudgedFacts, facts: &RaftFacts, group: &FactGroup<'_>) {
    let coverage = FactCoverage::new(facts, group);
    let judge = source::replay(facts, group, coverage.sight);
    if group.is_judged_together() {
        let entries_before_run = judge.model.tree.base();
        result.old_entries = result.old_entries.max(entries_before_run);
    }

    for (needs, Ruling { property, status, examined }) in judge.rulings_with_needs() {
        if coverage.ignores(property) {
            continue;
        }
        let missing_for_violation = coverage.missing_for_violation(property, needs);
        let needed = missing_for_violation.or(coverage.missing_for_pass(property, needs, &status));

        let status = match status {
            Status::Violated(breach) if missing_for_violation.is_none() => {
                translate_breach(*breach, facts, group).into()
            }
            _ if UNCONFIRMABLE_RULES.contains(&property) => continue,
            _ if let Some(needed) = needed => {
                if result.disabled_rules.iter().all(|(listed, _)| *listed != property) {
                    result.disabled_rules.push((property, needed.to_owned()));
                }
                continue;
            }
            status => status,
        };
        add_ruling(&mut result.rulings, Ruling { property, status, examined }.in_group(&group.label));
    }
}

/// Translates the judge's numbers of nodes back to IDs and machines, as of one event.
struct NodeNames<'a> {
    group: &'a FactGroup<'a>,
    is_cluster: bool,
    event: EventNumber,
}

impl NodeNames<'_> {
    fn id(&self, number: NodeId) -> Option<&str> {
        let (id, _) = self.group.nodes.iter().find(|(_, other)| **other == number)?;
        Some(id)
    }

    /// The machine on which a node has last run. The nodes of a test have no machines of their own.
    fn machine(&self, node: Endpoint) -> Option<NodeId> {
        if !self.is_cluster {
            return None;
        }
        let id = self.id(node.program())?;
        let last_step =
            self.group.steps.iter().rfind(|step| step.life.id == id && step.moment.number() <= self.event)?;
        Some(last_step.life.machine)
    }

    /// Says which node has this number, unless that is obvious: the number is its machine, or its ID.
    fn explain(&self, number: NodeId) -> Option<String> {
        let id = printable(self.id(number)?);
        let names_a_server = self.is_cluster && number <= SERVERS_MAX;
        match self.machine(Endpoint::Node(number)) {
            Some(machine) if machine != number => Some(format!("S{number} is the node {id} on S{machine}")),
            None if number.to_string() != id && !names_a_server => Some(format!("S{number} is the node {id}")),
            _ => None,
        }
    }
}

/// Turns a violation of the judge into one for the user, with machines, IDs, and the facts behind it.
fn translate_breach(mut breach: Breach, facts: &RaftFacts, group: &FactGroup<'_>) -> Breach {
    let names = NodeNames { group, is_cluster: facts.is_cluster(), event: breach.event };

    // The sentence keeps the judge's numbers, so it needs a legend.
    let numbers: BTreeSet<NodeId> = breach.machines().map(Endpoint::program).collect();
    let mut legend: Vec<String> = numbers.into_iter().filter_map(|number| names.explain(number)).collect();
    if let Some(name) = group.name {
        legend.push(format!("the group is {}", printable(name)));
    }

    // The other fields get events and machines of the run.
    breach.clues = clues::find(&breach, facts, group);
    breach.culprit = breach.culprit.and_then(|node| names.machine(node)).map(Endpoint::Node);
    let others = std::mem::take(&mut breach.others);
    let mut breach = breach.involving(others.into_iter().filter_map(|node| names.machine(node)));
    if !legend.is_empty() {
        breach.caveats.push(Caveat::Names(legend.join(", ")));
    }

    // Point to harmless causes: a user has replaced the state before a start, or a server omits syncs on purpose.
    if breach.property == notes::NAME
        && group.steps.iter().any(|step| step.moment.number() == breach.event && step.is_start())
    {
        breach.caveats.push(Caveat::Override);
    }
    if breach.property == "saved-before-reply" {
        breach.caveats.push(Caveat::NoSync);
    }
    breach
}
