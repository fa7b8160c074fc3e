//! Follows the members of a cluster of programs, and judges `change-completes` and `members-agree`.
//!
//! The *operator* is the part of raftbox that acts as an administrator. It asks the servers for one change of the
//! members at a time, and for their lists of members. `Programs` passes its events to [`Members`]. They build the
//! *roster*, which has the *standing* of each server: voter, learner, spare or removed.
//!
//! After the faults comes the *settle window*. By its end, the operator's last change must be confirmed, and each
//! member's list must agree with the roster. Both are demanded only if the servers had half of that window, and the
//! voters run. If a mistake in the user's table `[operator]` explains a failure as well, the run has no result.

use super::settling::{Settling, leaves_time_to_settle};
use super::{CHANGE_COMPLETES, MEMBERS_AGREE};
use crate::{BreachKind, Missing, Ruling, Status};
use raftbox_event::{Change, Micros, NodeId, Operation, Standing, printable};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::{NUMBER_STEP, Roster, Server};
use raftbox_observe::{EventRef, Observed};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The part of a scenario that describes its operator.
#[derive(Clone, Copy, Debug, Default)]
pub struct OperatorSettings {
    /// Its machine. The programs there can fail.
    pub machine: Option<NodeId>,
    /// Whether it changes the members, so that nobody else does.
    pub changes_members: bool,
    /// The machines of its Raft group.
    pub group: NodeSet,
    /// Whether it asks them for their lists of members.
    pub has_lists: bool,
}

/// A change that the operator has requested, and that no server has confirmed yet.
#[derive(Clone, Copy, Debug)]
struct PendingChange {
    /// The server whose standing is to change.
    node: NodeId,
    change: Change,
    requested_at: Micros,
}

/// A server's answer to the request for its list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum MemberList {
    Correct,
    Wrong(ListMistake),
}

/// The first mistake in a list of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ListMistake {
    /// The server that is listed wrongly. Machine 2 has the server 2, and its replacements can be 12, 22 and so on.
    number: u8,
    /// The standing that the list gives it. It is `Spare` if the list lacks that server.
    listed_as: Standing,
}

/// The requests of the operator, and the answers of the servers.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    pub(super) operating: OperatorSettings,
    pub(super) roster: Roster,
    pending: Option<PendingChange>,
    /// The kinds of changes that have succeeded in this run.
    confirmed_changes: BTreeSet<Change>,
    /// The last refusal of each server since the last change ended.
    refusals: BTreeMap<NodeId, String>,
    /// The last list of each server.
    lists: BTreeMap<NodeId, MemberList>,
    /// The time of the last start or confirmation that the operator has caused on each machine.
    last_operated_at: BTreeMap<NodeId, Micros>,
}

impl Members {
    /// Processes the next event, if it is one of the operator.
    pub(super) fn observe(&mut self, observed: &Observed<'_>) {
        let Some((node, operation)) = Operation::of(observed.event) else { return };
        self.roster.apply(observed.at, node, operation);

        match *operation {
            Operation::Requests(change) => {
                self.pending = Some(PendingChange { node, change, requested_at: observed.at });
            }
            Operation::Confirms(change) => {
                self.end_pending_change();
                self.confirmed_changes.insert(change);
                self.last_operated_at.insert(node, observed.at);
            }
            Operation::GivesUp(_) => self.end_pending_change(),
            Operation::SwitchesOn | Operation::Stands(..) => {
                self.last_operated_at.insert(node, observed.at);
            }
            Operation::Refuses(ref reply) => {
                self.refusals.insert(node, printable(reply).into_owned());
            }
            Operation::Lists(mistake) => {
                let list = match mistake {
                    Some((number, listed_as)) => MemberList::Wrong(ListMistake { number, listed_as }),
                    None => MemberList::Correct,
                };
                self.lists.insert(node, list);
            }
            _ => {}
        }
    }

    fn end_pending_change(&mut self) {
        self.pending = None;
        self.refusals.clear();
    }

    /// Whether a server is certainly a member, and has had time to catch up after the faults.
    pub(super) fn must_catch_up(&self, node: NodeId, settle_window: &Range<Micros>) -> bool {
        self.roster.server(node).is_member()
            && self.last_operated_at.get(&node).is_none_or(|at| leaves_time_to_settle(*at, settle_window))
    }

    /// Returns the rulings. `running` has the servers that run, if the run is over and no program has failed.
    /// Without it, nothing is a violation.
    pub(super) fn rulings(
        &self,
        now: EventRef,
        settle_window: &Range<Micros>,
        running: Option<NodeSet>,
    ) -> Vec<Ruling> {
        let settling = Settling { now, window: settle_window };
        // A run ends early if its clients do. Then it is judged only if the operator has nothing left to wait for.
        let running = running.filter(|running| now.at >= settle_window.end || self.is_operator_done(*running));

        let mut rulings = Vec::new();
        if self.pending.is_some() || !self.confirmed_changes.is_empty() {
            let status = self.completion_status(settling, running);
            rulings.push(Ruling::new(CHANGE_COMPLETES, status).after_examining(self.confirmed_changes.len()));
        }
        if self.operating.has_lists {
            let status = self.agreement_status(settling, running);
            let member_count =
                running.unwrap_or_default().iter().filter(|node| self.roster.server(*node).is_member()).count();
            rulings.push(Ruling::new(MEMBERS_AGREE, status).after_examining(member_count));
        }
        rulings
    }

    /// The servers among `running` that are certainly members of the operator's group.
    fn running_members(&self, running: NodeSet) -> NodeSet {
        self.roster.those(running & self.operating.group, Server::is_member)
    }

    /// Whether the operator has nothing left to wait for.
    fn is_operator_done(&self, running: NodeSet) -> bool {
        let members = self.running_members(running);
        self.pending.is_none() && members.iter().all(|node| self.lists.get(&node) == Some(&MemberList::Correct))
    }

    /// Quotes the last refusals, for the end of a message.
    fn refusals_clause(&self) -> String {
        if self.refusals.is_empty() {
            return String::new();
        }
        let replies: Vec<String> = self.refusals.iter().map(|(node, reply)| format!("S{node}: {reply}")).collect();
        format!("; last replies: {}", replies.join("; "))
    }

    /// Judges whether the last change has completed.
    fn completion_status(&self, settling: Settling<'_>, running: Option<NodeSet>) -> Status {
        let Some(PendingChange { node, change, requested_at }) = self.pending else { return Status::Held };
        let has_all_voters = running.is_some_and(|running| self.has_all_voters(running));
        if !has_all_voters || !leaves_time_to_settle(requested_at, settling.window) {
            return Status::Unobserved(Missing::any("half of `settle` in which all voters could make the last change"));
        }

        let problem = format!("no server has confirmed the request to {}", change.words(&format!("S{node}")));
        let refusals = self.refusals_clause();
        if !self.confirmed_changes.contains(&change) {
            let advice = format!("no such change has succeeded in this run, so check `{}` in [operator]", change.key());
            return Status::Unknown(format!("{problem}; {advice}{refusals}"));
        }

        let mut breach = settling
            .breach(CHANGE_COMPLETES, &format!("{problem}{refusals}"))
            .kind(BreachKind::Standstill)
            .involving([node]);
        for (refuser, reply) in &self.refusals {
            breach = breach.involving([*refuser]).with_mentions_in(reply);
        }
        breach.into()
    }

    /// Whether each possible voter runs, unless the operator keeps it off. One can be down although no
    /// program has failed, because its exit was excused.
    fn has_all_voters(&self, running: NodeSet) -> bool {
        let stopped = self.operating.group - running;
        let missing_voters = self.roster.those(stopped, |server| server.may_vote() && !server.is_off);

        // A server that is being removed may have exited already, as long as the running ones are a majority.
        let all_may_be_removed = self.roster.those(missing_voters, Server::may_be_removed) == missing_voters;
        all_may_be_removed && self.roster.is_majority(self.operating.group, running)
    }

    /// Judges whether each member lists the right members.
    fn agreement_status(&self, settling: Settling<'_>, running: Option<NodeSet>) -> Status {
        let had_time = !self.roster.is_busy
            && self.last_operated_at.values().all(|at| leaves_time_to_settle(*at, settling.window));
        let Some(running) = running.filter(|running| had_time && self.has_all_voters(*running)) else {
            return Status::Unobserved(Missing::any("half of `settle` in which all voters ran after the last change"));
        };

        let members = self.running_members(running);
        for node in members.iter() {
            if let Some(MemberList::Wrong(mistake)) = self.lists.get(&node) {
                return self.judge_wrong_list(settling, members, node, *mistake);
            }
        }
        match members.iter().find(|node| !self.lists.contains_key(node)) {
            Some(node) => {
                Status::Unknown(format!("S{node} has not answered `list` of [operator]{}", self.refusals_clause()))
            }
            None => Status::Held,
        }
    }

    /// Judges the mistake in the list of `node`, which is one of the running `members`.
    fn judge_wrong_list(&self, settling: Settling<'_>, members: NodeSet, node: NodeId, mistake: ListMistake) -> Status {
        let ListMistake { number, listed_as } = mistake;
        // Each replacement adds a multiple of `NUMBER_STEP` to the number, so the remainder is the machine.
        let machine = NodeId::from(number % NUMBER_STEP);
        let violation = |problem: &str| settling.breach(MEMBERS_AGREE, problem).by(node).involving([machine]).into();

        // Find the server that is meant, and its true standing.
        let server = self.roster.server(machine);
        let is_replaced = server.number != number;
        let standing = if is_replaced { Standing::Removed } else { server.standing };
        let name = if is_replaced {
            format!("the old server {number} of S{machine}")
        } else if NodeId::from(number) == machine {
            format!("S{machine}")
        } else {
            format!("S{machine} (number {number})")
        };

        // After a change with an unknown result, two standings are possible. `or` then has the second one. The members
        // must still agree on one of them.
        let is_uncertain = server.or.is_some();
        if is_uncertain && !is_replaced {
            let problem = match listed_as {
                Standing::Spare => format!("S{node} does not list {name}, but other members do"),
                _ => format!("S{node} lists {name} as {}, but other members do not", listed_as.words()),
            };
            return violation(&format!("{problem}; the operator has given up that change"));
        }

        let mut problem = match listed_as {
            Standing::Spare => format!("S{node} does not list {name}, which is {}", standing.words()),
            _ => format!("S{node} lists {name} as {}, although that server is {}", listed_as.words(), standing.words()),
        };
        let equally_wrong = members.filter(|other| self.lists.get(&other) == Some(&MemberList::Wrong(mistake)));

        // If the text `voter` or `learner` of `[operator]` matches no reply, each list seems to lack the first such
        // member.
        let all_lists_lack_it =
            listed_as == Standing::Spare && self.lists.keys().all(|other| equally_wrong.has(*other));
        if all_lists_lack_it && self.is_first_with_standing(machine, standing) {
            return Status::Unknown(format!(
                "{problem}; all lists lack it, so check `{}` in [operator]",
                standing.word()
            ));
        }

        if equally_wrong.len() > 1 {
            problem += &format!("; {} of {} members have this mistake", equally_wrong.len(), members.len());
        }
        violation(&problem)
    }

    /// Whether no lower machine of the group certainly has this standing.
    fn is_first_with_standing(&self, machine: NodeId, standing: Standing) -> bool {
        let lower_machines = (1..machine).filter(|other| self.operating.group.has(*other));
        let mut servers = lower_machines.map(|other| self.roster.server(other));
        !servers.any(|server| server.standing == standing && server.or.is_none())
    }
}
