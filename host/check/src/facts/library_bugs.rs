//! Recognises the violations that a [bug of a Raft library](LibraryBug) has certainly caused.
//!
//! A user's own bug can have the same symptom: a store that loses the term also makes it fall. So the symptom never
//! suffices. The evidence must come from the *tap*: code that raftbox adds to the library, and that reports its steps
//! in lines called *facts*. These must show the faulty steps, with the terms or the indexes of this violation.
//! Without them, a violation gets no name. The version of the library does not count, because a fork or a later
//! release has the bug exactly if it takes these steps.
//!
//! A *life* is the facts of one node since its last start. In this one, a term falls by the library's bug:
//!
//! ```text
//! term term=3               a heartbeat begins to save term 3
//! term term=4               a vote request begins to save term 4
//! race term=3 higher=4      the tap has seen both calls at once
//! follower term=4
//! follower term=3           <- violation, while the race lasts
//! race-ends term=3
//! ```

use super::{RaftFacts, stuck_follower};
use crate::{
    Breach, Clue, LibraryBug, TermFall, durable_state_monotonic, member_catches_up, members_follow_log, term_monotonic,
};
use raftbox_abi::note::Role;
use raftbox_event::{Endpoint, EventNumber};
use raftbox_observe::facts::{Change, Library, RaftFact};
use std::collections::BTreeMap;

/// The facts of a node of hashicorp/raft from one start on, as far as they precede the violation.
struct Life<'a> {
    id: &'a str,
    boot: usize,
    began: EventNumber,
    facts: Vec<(EventNumber, Change<'a>)>,
}

impl RaftFacts {
    /// Returns the bug of a library that has certainly caused a violation in a cluster.
    pub(crate) fn library_bug(&self, breach: &Breach) -> Option<LibraryBug> {
        match &*breach.property {
            term_monotonic::NAME => {
                let fall = breach.fall?;
                let machine = breach.culprit?.program();
                let boot = || self.machines.history(machine).boots_until(breach.event);

                // A line of a log does not name its node. A fact does, by its event.
                let is_culprit = |life: &&Life<'_>| {
                    if breach.is_from_facts() { life.has_fact_in(breach.event) } else { life.boot == boot() }
                };
                let is_caused_by_race =
                    self.lives_of_culprit(breach).iter().filter(is_culprit).any(|life| life.is_in_race(fall));
                is_caused_by_race.then_some(LibraryBug::TermFalls)
            }
            durable_state_monotonic::NAME => {
                let fall = breach.fall?;
                let lives = self.lives_of_culprit(breach);
                let (restarted, earlier) = lives.split_last().filter(|(last, _)| last.began == breach.event)?;
                let previous = earlier.iter().rfind(|life| life.id == restarted.id)?;
                previous.ends_after_race(fall).then_some(LibraryBug::TermFalls)
            }
            members_follow_log::NAME => {
                self.lives_of_culprit(breach).iter().find_map(|life| life.bug_in_members(breach))
            }
            member_catches_up::NAME => {
                let is_stuck = stuck_follower::is_proven(self, breach.culprit?.program(), breach.event);
                is_stuck.then_some(LibraryBug::EndlessSnapshots)
            }
            _ => None,
        }
    }

    /// Returns the lives of hashicorp/raft on the culprit's machine, in the order of their starts.
    fn lives_of_culprit(&self, breach: &Breach) -> Vec<Life<'_>> {
        let earlier_lines = self.lines.iter().take_while(|line| line.moment.number() <= breach.event);
        let machine = breach.culprit.map(Endpoint::program);

        let mut lives = Vec::new();
        let mut index_of_node = BTreeMap::new();
        for line in earlier_lines.filter(|line| Some(line.machine) == machine) {
            let Ok(fact) = RaftFact::read(&line.text) else { continue };
            let event = line.moment.number();
            let node = (line.boot, fact.group, fact.node);
            if matches!(fact.change, Change::Start(start) if start.library == Some(Library::HashicorpRaft)) {
                index_of_node.insert(node, lives.len());
                lives.push(Life { id: fact.node, boot: line.boot, began: event, facts: Vec::new() });
            }
            if let Some(&index) = index_of_node.get(&node) {
                lives[index].facts.push((event, fact.change));
            }
        }
        lives
    }
}

impl<'a> Life<'a> {
    fn has_fact_in(&self, event: EventNumber) -> bool {
        self.facts.iter().any(|(own, _)| *own == event)
    }

    fn newest_first(&self) -> impl Iterator<Item = Change<'a>> {
        self.facts.iter().rev().map(|(_, change)| *change)
    }

    /// Whether the library still saves the lower term of a fall, in a race with the higher one.
    fn is_in_race(&self, TermFall { from, to }: TermFall) -> bool {
        let mut since_last_race = self.newest_first().take_while(|change| *change != Change::RaceEnds { term: to });
        since_last_race.any(|change| change == Change::Race { term: to, higher: from })
    }

    /// Whether the race has lowered the library's term for the rest of this life. A store that returns that term at the
    /// next start is right.
    fn ends_after_race(&self, TermFall { from, to }: TermFall) -> bool {
        let mut term = None;
        let mut is_racing = false;
        let mut has_fallen = false;
        for (_, change) in &self.facts {
            match *change {
                Change::Race { term, higher } if (term, higher) == (to, from) => is_racing = true,
                Change::RaceEnds { term } if term == to => is_racing = false,
                Change::Role { term: new_term, .. } if term != Some(new_term) => {
                    has_fallen = is_racing && term == Some(from) && new_term == to;
                    term = Some(new_term);
                }
                _ => {}
            }
        }
        has_fallen
    }

    /// Returns the bug by which this node has got the wrong members of a violation.
    fn bug_in_members(&self, breach: &Breach) -> Option<LibraryBug> {
        let is_clue = |event| breach.clues.iter().any(|clue| matches!(*clue, Clue::Fact(_, own) if own == event));
        let position = self.facts.iter().rposition(|(_, change)| matches!(change, Change::Members { .. }))?;
        let (event, Change::Members { voters, .. }) = self.facts[position] else { return None };
        if !is_clue(event) {
            return None;
        }

        // The violation names the last change in the log. If the node has ignored a later one, that is another bug.
        let is_that_change = |change| matches!(change, Change::Append { index, .. } if Some(index) == breach.entry);
        if self.facts[position..].iter().any(|(_, change)| is_that_change(*change)) {
            return None;
        }

        // Other goroutines can report between these steps, but none of them changes the log or the members.
        let earlier = || self.facts[..position].iter().rev().map(|(_, change)| *change);
        let mut steps = earlier().filter(changes_log_or_members);
        match (steps.next()?, steps.next()) {
            // The tap takes back the entries of a failed write. A leader removes no others.
            (Change::Truncate { from }, Some(Change::Append { index, voters: Some(appended), .. })) => {
                let has_led = earlier()
                    .skip_while(|change| !matches!(change, Change::Append { .. }))
                    .find(|change| matches!(change, Change::Role { .. }))
                    .is_some_and(|change| matches!(change, Change::Role { role: Role::Leader, .. }));
                (has_led && from == index && appended == voters).then_some(LibraryBug::UnsavedMembers)
            }
            (Change::Install { index, .. }, _) => (breach.entry? > index).then_some(LibraryBug::SnapshotMembers),
            _ => None,
        }
    }
}

fn changes_log_or_members(change: &Change<'_>) -> bool {
    matches!(change, Change::Append { .. } | Change::Truncate { .. } | Change::Install { .. } | Change::Members { .. })
}
