//! Turns a job of the operator, a simulated administrator, into [`Stage`]s, in a safe order.
//!
//! ```text
//! job      replace the voter S2 by a server with a new name
//! stages   remove S2, wait until the others know that, shut it down, wipe its disk, pause,
//!          install the new server, start it, add it, wait until it has caught up
//! ```
//!
//! The steps of a scenario can ask for anything, and shrinking a failing run removes some of them. So each job is
//! checked when it begins, against the *standing* of its server: voter, learner, spare or removed.
//!
//! A machine counts as used if it has ever run. The cluster knows a server by its number: that of its machine at first,
//! and `NUMBER_STEP` more with each new name. A *founder* is one of the first voters.

use super::Operator;
use super::stages::{Others, Stage};
use raftbox_event::{Change, Micros, NodeId, Operation, Standing};
use raftbox_observe::roster::{NUMBER_STEP, NUMBERS_MAX, Server, change_to};
use raftbox_scenario::Replacement;
use raftbox_scenario::step::Task;

/// The work on one machine. A duration is the time for which the server stays down.
#[derive(Clone, Copy, Debug)]
pub(super) enum Job {
    SetStanding(Standing),
    /// Remove the server, and shut it down.
    Retire,
    Replace(Replacement, Micros),
    Upgrade(Micros),
}

impl Job {
    pub(super) fn from_task(task: &Task) -> Option<Self> {
        match *task {
            Task::Retire(_) => Some(Self::Retire),
            Task::Replace(_, method, downtime) => Some(Self::Replace(method, downtime.0)),
            Task::Upgrade(_, downtime) => Some(Self::Upgrade(downtime.0)),
            Task::Send(..) => None,
        }
    }
}

/// The stages of a job, or the reason why the operator ignores it.
type Planned = Result<Vec<Stage>, String>;

/// Shuts a server down, once most other voters know all earlier changes.
const SHUT_DOWN: [Stage; 2] = [Stage::Settle(Others::MostVoters), Stage::ShutDown];

impl Operator {
    /// Returns the stages of a job.
    pub(super) fn plan(&self, node: NodeId, job: Job, is_used: bool) -> Planned {
        if self.abandoned_change.is_some() {
            return Err("the operator has given up a change, so it does not know the members".into());
        }
        if !self.group.has(node) {
            return Err(format!("S{node} is not in the Raft group of [program]"));
        }

        let Server { standing, is_off, program, .. } = self.roster.server(node);
        match job {
            Job::SetStanding(wanted) if wanted == standing || (!wanted.is_member() && !standing.is_member()) => {
                Err(format!("S{node} is {} already", standing.words()))
            }
            Job::SetStanding(Standing::Removed) => self.plan_removal(node),
            Job::SetStanding(wanted) if standing.is_member() => Ok(vec![self.plan_change(node, change_to(wanted))?]),
            Job::SetStanding(wanted) => {
                let downtime = 0;
                self.plan_join(node, wanted, self.config.replacement_after_removal(), downtime, is_used)
            }

            Job::Retire if standing.is_member() => self.plan_retirement(node),
            Job::Retire | Job::Replace(Replacement::NewAddress, _) | Job::Upgrade(_) if is_off || !is_used => {
                Err(format!("S{node} is off"))
            }
            Job::Retire => Ok(SHUT_DOWN.into()),

            Job::Replace(Replacement::NewAddress, downtime) => {
                let new_address = Stage::Record(Operation::ChangesAddress);
                Ok(vec![Stage::ShutDown, Stage::Pause(downtime), new_address, Stage::Start, Stage::CatchUp])
            }
            Job::Replace(method, downtime) if standing.is_member() => {
                Ok([self.plan_removal(node)?, self.plan_join(node, standing, method, downtime, is_used)?].concat())
            }
            Job::Replace(method, downtime) => self.plan_join(node, Standing::Voter, method, downtime, is_used),

            Job::Upgrade(downtime) => match self.upgrade_program {
                Some(new_program) if program != Some(new_program) => {
                    let upgrade = Stage::Record(Operation::Upgrades(new_program));
                    Ok(vec![upgrade, Stage::Terminate, Stage::Pause(downtime), Stage::Start, Stage::CatchUp])
                }
                _ => Err(format!("S{node} is upgraded already")),
            },
        }
    }

    fn voter_count(&self) -> u32 {
        self.roster.those(self.group, Server::votes).len()
    }

    fn plan_change(&self, node: NodeId, change: Change) -> Result<Stage, String> {
        if !self.config.can(change) {
            return Err(format!("[operator] has no `{}`", change.key()));
        }
        let loses_vote = matches!(change, Change::Demote | Change::Remove) && self.roster.server(node).votes();
        if loses_vote && self.voter_count() == 1 {
            return Err(format!("S{node} is the only voter"));
        }
        if change == Change::Remove && !loses_vote && !self.config.removes_learners() {
            return Err("`remove` names only the voters, so it cannot remove a learner".into());
        }
        Ok(Stage::Change(change))
    }

    fn plan_removal(&self, node: NodeId) -> Planned {
        // A server that joins by itself would join again at its next start, so it is shut down too.
        if self.config.joins_by_itself() {
            return self.plan_retirement(node);
        }
        Ok(vec![self.plan_change(node, Change::Remove)?])
    }

    /// Shuts a member down and removes it. The removal comes first if the others need its vote for that.
    fn plan_retirement(&self, node: NodeId) -> Planned {
        let removal = self.plan_change(node, Change::Remove)?;
        let mut stages = Vec::from(SHUT_DOWN);
        // With fewer than three voters, the others are no majority without this one.
        if self.roster.server(node).votes() && self.voter_count() < 3 {
            stages.insert(0, removal);
        } else {
            stages.push(removal);
        }
        Ok(stages)
    }

    /// Puts a new server on a machine without a member, and adds it.
    fn plan_join(
        &self,
        node: NodeId,
        wanted: Standing,
        method: Replacement,
        downtime: Micros,
        is_used: bool,
    ) -> Planned {
        let changes = match wanted {
            Standing::Voter if self.config.joins_by_itself() => Vec::new(),
            Standing::Voter if !self.config.can(Change::Add) => vec![Change::AddLearner, Change::Promote],
            Standing::Voter => vec![Change::Add],
            _ => vec![Change::AddLearner],
        };
        let mut joining = changes.iter().map(|change| self.plan_change(node, *change)).collect::<Planned>()?;
        let old_number = self.roster.server(node).number;
        let number = if is_used { self.successor_number(node, method)? } else { old_number };

        // Clear the machine.
        let mut stages = Vec::new();
        if is_used {
            stages.extend(SHUT_DOWN);
            // A server that has missed the removal would take the empty disk for the old member, and count its vote.
            if number == old_number {
                stages.extend([Stage::Settle(Others::AllMembers), Stage::ShutDownRemoved]);
            }
            stages.extend([Stage::Wipe, Stage::Pause(downtime)]);
        }

        // Install the new server. Once any server is upgraded, new ones get the upgraded program.
        let is_in_use =
            |program: &u8| self.group.iter().any(|other| self.roster.server(other).program == Some(*program));
        let upgraded_program = self.upgrade_program.filter(is_in_use);
        let starts_as_founder =
            method == Replacement::FoundingFlags && self.founders.has(node) && NodeId::from(number) == node;
        let installation = if starts_as_founder {
            Operation::Installs { number, joins_as: None, program: upgraded_program }
        } else {
            let first_standing = changes.first().map_or(wanted, |change| change.result());
            Operation::Installs { number, joins_as: Some(first_standing), program: upgraded_program.or(Some(0)) }
        };
        stages.push(Stage::Record(installation));

        // Start it, and make it a member. If `joining` is empty, the server joins by itself. With `add_first`, it
        // starts only after the first change.
        if joining.is_empty() {
            joining = vec![Stage::Record(Operation::Requests(Change::Add)), Stage::Start, Stage::AwaitJoin];
        } else if self.config.add_first {
            joining.insert(1, Stage::Start);
        } else {
            joining.insert(0, Stage::Start);
        }
        stages.extend(joining);
        stages.push(Stage::CatchUp);
        Ok(stages)
    }

    /// Returns the number that names the next server on a used machine.
    fn successor_number(&self, node: NodeId, method: Replacement) -> Result<u8, String> {
        if !self.config.reuses_machines() {
            return Err(format!("S{node} would need a new number"));
        }
        let old_number = self.roster.server(node).number;
        match method {
            Replacement::NewName if old_number / NUMBER_STEP == NUMBERS_MAX => {
                Err(format!("S{node} has had {NUMBERS_MAX} new names"))
            }
            Replacement::NewName => Ok(old_number + NUMBER_STEP),
            _ => Ok(old_number),
        }
    }
}
