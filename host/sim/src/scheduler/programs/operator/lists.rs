//! Checks that all servers agree on the members, after the faults.
//!
//! The operator, a simulated administrator, asks each member for its list of members. It compares the list with its
//! *roster*, which has the *standing* of each server after all confirmed changes: voter, learner, spare or removed. It
//! records each result as an event for the checkers, and asks again until the list is right.
//!
//! Lists name servers by number. A new server on a used machine can get a new number, which is `NUMBER_STEP` higher.

use super::calls::{Purpose, fill_placeholders};
use super::{Context, Operator};
use crate::scheduler::nodes::Nodes;
use crate::scheduler::timeline::Timeline;
use raftbox_event::{NodeId, Operation, Standing};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::{NUMBER_STEP, Server};

impl Operator {
    pub(super) fn checks_lists(&self) -> bool {
        self.is_healed && self.config.list.is_some()
    }

    /// Returns the members that are alive, and have not listed the right members yet.
    pub(super) fn members_to_check(&self, nodes: &Nodes) -> NodeSet {
        if !self.checks_lists() {
            return NodeSet::EMPTY;
        }
        self.roster.those(self.group - self.agreeing_servers, Server::is_member).filter(|node| nodes[node].is_alive())
    }

    /// Asks the next of these members for its list. Returns whether it has sent a request.
    pub(super) fn request_list(&mut self, context: &mut Context<'_>) -> bool {
        if self.may_call(context.timeline.now())
            && let Some(server) = self.choose_server(self.members_to_check(context.nodes), context)
            && let Some(request) = self.config.list.clone()
        {
            self.start_call(Purpose::List, server, &request, context);
            return true;
        }
        false
    }

    /// Checks the list that a server has sent, and records the result.
    pub(super) fn check_list(&mut self, server: NodeId, list: &str, timeline: &mut Timeline) {
        let mut wrong_entry = self.find_wrong_entry(list);

        // The operator may have given up a change without knowing its result. Either result is then right, but all
        // members must list the same. The majority decides.
        let mut is_unanimous = true;
        let changed_number = self.roster.server(self.job_node).number;
        let listed = self.listed_standing(list, changed_number);
        if let Some(standings) = &mut self.abandoned_change {
            standings.insert(server, listed);
            let same_count = standings.values().filter(|standing| **standing == listed).count();
            is_unanimous = same_count == standings.len();
            if 2 * same_count <= standings.len() {
                wrong_entry.get_or_insert((changed_number, listed));
            }
        }

        if !is_unanimous {
            self.agreeing_servers = NodeSet::EMPTY;
        } else if wrong_entry.is_none() {
            self.agreeing_servers = self.agreeing_servers | NodeSet::only(server);
            self.next_call_at = timeline.now();
        }
        timeline.apply(Operation::Lists(wrong_entry).on(server));
    }

    /// Returns the number of a server that a list gets wrong, with the listed standing.
    fn find_wrong_entry(&self, list: &str) -> Option<(u8, Standing)> {
        for node in self.group.iter() {
            let Server { number: current_number, standing, or: alternative, .. } = self.roster.server(node);
            // Check each server that this machine has had. For the number 22, these are 2, 12 and 22.
            for number in (current_number % NUMBER_STEP..=current_number).step_by(NUMBER_STEP.into()) {
                let listed = self.listed_standing(list, number);
                let is_wrong = if number == current_number {
                    // A list cannot tell a removed server from a spare, so `min` turns `Removed` into `Spare`. A
                    // standing with an `alternative` is uncertain, and is not judged.
                    alternative.is_none() && listed != standing.min(Standing::Spare)
                } else {
                    // This is an earlier server on the same machine.
                    listed.is_member()
                };
                if is_wrong {
                    return Some((number, listed));
                }
            }
        }
        None
    }

    /// Returns the standing that a list gives the server with this number.
    fn listed_standing(&self, list: &str, number: u8) -> Standing {
        let match_length = |template: &Option<String>| {
            let entry = fill_placeholders(template.as_ref()?, number, 0);
            if contains_entry(list, &entry) { Some(entry.len()) } else { None }
        };

        // The longer match counts, because "non-voter 4" contains "voter 4".
        match (match_length(&self.config.voter), match_length(&self.config.learner)) {
            (None, None) => Standing::Spare,
            (as_voter, as_learner) if as_voter >= as_learner => Standing::Voter,
            _ => Standing::Learner,
        }
    }
}

/// Whether a list contains a text, but not as part of a longer number: "voter 12" does not contain "voter 1".
fn contains_entry(list: &str, entry: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit();
    list.match_indices(entry).any(|(start, _)| {
        let begins_in_number = entry.starts_with(is_digit) && list[..start].ends_with(is_digit);
        let ends_in_number = entry.ends_with(is_digit) && list[start + entry.len()..].starts_with(is_digit);
        !begins_in_number && !ends_in_number
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_is_no_part_of_another_one() {
        let has = |text| super::contains_entry("voter 13, 21 learns, voter 3x", text);
        assert_eq!(
            ["voter 1", "voter 13", "1 learns", "21 learns", "voter 3"].map(has),
            [false, true, false, true, true]
        );
    }
}
