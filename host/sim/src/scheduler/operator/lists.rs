//! After the faults, the operator asks each member for the members that it knows, until they are the confirmed ones.

use super::Operator;
use super::calls::{Purpose, fill};
use crate::scheduler::Scheduler;
use raftbox_event::{NodeId, Operation, Standing};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::{NUMBER_STEP, Server};

/// Whether a reply contains a text, but not as part of a longer number: "voter 12" does not contain "voter 1".
fn has(reply: &str, text: &str) -> bool {
    let is_digit = |letter: char| letter.is_ascii_digit();
    reply.match_indices(text).any(|(start, _)| {
        !(text.starts_with(is_digit) && reply[..start].ends_with(is_digit)
            || text.ends_with(is_digit) && reply[start + text.len()..].starts_with(is_digit))
    })
}

impl Operator {
    /// Returns the standing that a member list gives the server with this number.
    fn listed(&self, reply: &str, number: u8) -> Standing {
        let texts = [(&self.table.voter, Standing::Voter), (&self.table.learner, Standing::Learner)];
        let filled = texts.into_iter().filter_map(|(text, standing)| Some((fill(text.as_ref()?, number, 0), standing)));
        // "non-voter 4" contains "voter 4".
        let longest = filled.rev().filter(|(text, _)| has(reply, text)).max_by_key(|(text, _)| text.len());
        longest.map_or(Standing::Spare, |(_, standing)| standing)
    }

    /// Records the standing that a member lists for the server of an abandoned change. Either result is right, but all must agree.
    /// Returns whether they agree, and the server's number with this standing unless most members list the same.
    fn compare(&mut self, member: NodeId, reply: &str) -> (bool, Option<(u8, Standing)>) {
        let Some(places) = self.abandoned.take() else { return (true, None) };
        let number = self.roster.server(self.node).number;
        let (place, places) = (self.listed(reply, number), self.abandoned.insert(places));
        places.insert(member, place);
        let alike = places.values().filter(|other| **other == place).count();
        (alike == places.len(), (2 * alike <= places.len()).then_some((number, place)))
    }

    /// Returns a server that a member list gets wrong, with the listed standing. Replaced servers must not be listed as members.
    fn wrong_in(&self, reply: &str) -> Option<(u8, Standing)> {
        self.group.iter().map(|node| self.roster.server(node)).find_map(
            |Server { number: newest, standing, or, .. }| {
                let numbers = (newest % NUMBER_STEP..=newest).step_by(NUMBER_STEP.into());
                numbers.map(|number| (number, self.listed(reply, number))).find(|(number, listed)| {
                    match *number == newest {
                        true => or.is_none() && *listed != standing.min(Standing::Spare),
                        false => listed.is_member(),
                    }
                })
            },
        )
    }
}

impl Scheduler {
    /// Returns the running members that have not listed the right members yet.
    pub(super) fn unlisted(&mut self, operator: &Operator) -> NodeSet {
        let asked = if self.healed && operator.table.list.is_some() { operator.group } else { NodeSet::EMPTY };
        operator.roster.those(asked - operator.agreeing, Server::is_member).filter(|node| self.runs(node))
    }

    /// Asks the next of these members for its list. Returns whether it has sent a request.
    pub(super) fn ask_for_list(&mut self, operator: &mut Operator) -> bool {
        let among = if self.may_call(operator) { self.unlisted(operator) } else { NodeSet::EMPTY };
        let next = self.next_server(operator, among).zip(operator.table.list.clone());
        next.map(|(server, request)| self.call(operator, Purpose::List, server, &request)).is_some()
    }

    pub(super) fn take_list(&mut self, operator: &mut Operator, server: NodeId, reply: &str) {
        let (are_alike, outvoted) = operator.compare(server, reply);
        let wrong = operator.wrong_in(reply).or(outvoted);
        if !are_alike {
            operator.agreeing = NodeSet::EMPTY;
        } else if wrong.is_none() {
            (operator.agreeing, operator.next_call) = (operator.agreeing | NodeSet::only(server), self.now);
        }
        self.apply(Operation::Lists(wrong).on(server));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_number_is_no_part_of_another_one() {
        let has = |text| super::has("voter 13, 21 learns, voter 3x", text);
        assert_eq!(
            ["voter 1", "voter 13", "1 learns", "21 learns", "voter 3"].map(has),
            [false, true, false, true, true]
        );
    }
}
