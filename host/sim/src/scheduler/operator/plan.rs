//! Turns a task into moves, in the order that a careful administrator would use.
//!
//! The steps of a file can ask for anything, and shrinking removes some of them. So each task is checked against the members when it begins.

use super::Operator;
use super::moves::Move;
use raftbox_event::{Change, Micros, NodeId, Operation, Standing};
use raftbox_observe::roster::{NUMBER_STEP, NUMBERS_MAX, Server, change_to};
use raftbox_scenario::Replacement;
use raftbox_scenario::step::Task;

/// The work on one machine.
#[derive(Clone, Copy, Debug)]
pub(super) enum Job {
    Place(Standing),
    Retire,
    Replace(Replacement, Micros),
    Upgrade(Micros),
}

impl Job {
    pub(super) fn of(task: &Task) -> Option<Self> {
        match *task {
            Task::Retire(_) => Some(Self::Retire),
            Task::Replace(_, how, by) => Some(Self::Replace(how, by.0)),
            Task::Upgrade(_, by) => Some(Self::Upgrade(by.0)),
            Task::Send(..) => None,
        }
    }
}

/// Moves, or the reason why the operator does not make them.
type Planned = Result<Vec<Move>, String>;

const SHUT_DOWN: [Move; 2] = [Move::Settle { needs_all: false }, Move::ShutDown];

impl Operator {
    /// Returns the moves of a job. `is_used` says whether the machine has ever run.
    pub(super) fn plan(&self, node: NodeId, job: Job, is_used: bool) -> Planned {
        let Server { standing, is_off, program, .. } = self.roster.server(node);
        match job {
            _ if self.abandoned.is_some() => {
                Err("the operator has given up a change, so it does not know the members".into())
            }
            _ if !self.group.has(node) => Err(format!("S{node} is not in the Raft group of [program]")),
            Job::Place(wanted) if wanted == standing || !wanted.is_member() && !standing.is_member() => {
                Err(format!("S{node} is {} already", standing.words()))
            }
            Job::Place(Standing::Removed) => self.leave(node, false),
            Job::Place(wanted) if standing.is_member() => Ok(vec![self.change(node, change_to(wanted))?]),
            Job::Place(wanted) => self.join(node, wanted, self.table.renewal(), 0, is_used),
            Job::Retire if standing.is_member() => self.leave(node, true),
            Job::Retire | Job::Replace(Replacement::NewAddress, _) | Job::Upgrade(_) if is_off || !is_used => {
                Err(format!("S{node} is off"))
            }
            Job::Retire => Ok(SHUT_DOWN.into()),
            Job::Replace(Replacement::NewAddress, by) => {
                Ok(vec![Move::ShutDown, Move::Pause(by), Move::Record(Operation::Moves), Move::Start, Move::CatchUp])
            }
            Job::Replace(how, by) if standing.is_member() => {
                Ok([self.leave(node, false)?, self.join(node, standing, how, by, is_used)?].concat())
            }
            Job::Replace(how, by) => self.join(node, Standing::Voter, how, by, is_used),
            Job::Upgrade(by) => {
                let new = self.upgrade.filter(|new| program != Some(*new));
                let upgrade =
                    Move::Record(Operation::Upgrades(new.ok_or_else(|| format!("S{node} is upgraded already"))?));
                Ok(vec![upgrade, Move::Terminate, Move::Pause(by), Move::Start, Move::CatchUp])
            }
        }
    }

    fn voters(&self) -> u32 {
        self.roster.those(self.group, Server::votes).len()
    }

    fn change(&self, node: NodeId, change: Change) -> Result<Move, String> {
        let takes_a_vote = matches!(change, Change::Demote | Change::Remove) && self.roster.server(node).votes();
        match self.table.can(change) {
            false => Err(format!("[operator] has no `{}`", change.key())),
            true if takes_a_vote && self.voters() == 1 => Err(format!("S{node} is the only voter")),
            true if change == Change::Remove && !takes_a_vote && !self.table.removes_learners() => {
                Err("`remove` names only the voters, so it cannot remove a learner".into())
            }
            true => Ok(Move::Change(change)),
        }
    }

    /// Removes a member. One that `retires` is shut down first, unless the others need its vote for the removal.
    fn leave(&self, node: NodeId, retires: bool) -> Planned {
        let remove = self.change(node, Change::Remove)?;
        let is_needed = self.roster.server(node).votes() && self.voters() < 3;
        // A server that joins by itself would join again at its next start, so it is shut down too.
        Ok(match (retires || self.table.joins_by_itself(), is_needed) {
            (true, false) => [&SHUT_DOWN[..], &[remove]].concat(),
            (true, true) => [&[remove], &SHUT_DOWN[..]].concat(),
            (false, _) => vec![remove],
        })
    }

    /// Puts a new server on a machine without a member, and adds it.
    fn join(&self, node: NodeId, wanted: Standing, how: Replacement, by: Micros, is_used: bool) -> Planned {
        let (old, table) = (self.roster.server(node), &self.table);
        let changes = match wanted {
            Standing::Voter if table.joins_by_itself() => Vec::new(),
            Standing::Voter if !table.can(Change::Add) => vec![Change::AddLearner, Change::Promote],
            Standing::Voter => vec![Change::Add],
            _ => vec![Change::AddLearner],
        };
        let mut adding = changes.iter().map(|change| self.change(node, *change)).collect::<Planned>()?;
        let number = match how {
            _ if is_used && !table.reuses_machines() => return Err(format!("S{node} would need a new number")),
            Replacement::NewName if is_used && old.number / NUMBER_STEP == NUMBERS_MAX => {
                return Err(format!("S{node} has had {NUMBERS_MAX} new names"));
            }
            Replacement::NewName if is_used => old.number + NUMBER_STEP,
            _ => old.number,
        };
        let mut moves = Vec::new();
        if is_used {
            moves.extend(SHUT_DOWN);
            // A server that has missed the removal would take the empty disk for the old member, and count its vote.
            if number == old.number {
                moves.extend([Move::Settle { needs_all: true }, Move::ShutDownRemoved]);
            }
            moves.extend([Move::Wipe, Move::Pause(by)]);
        }
        let founds = how == Replacement::FoundingFlags && self.founders.has(node) && NodeId::from(number) == node;
        let upgraded =
            self.upgrade.filter(|new| self.group.iter().any(|one| self.roster.server(one).program == Some(*new)));
        let joins_as = (!founds).then(|| changes.first().map_or(wanted, |change| change.result()));
        moves.push(Move::Record(Operation::Installs {
            number,
            joins_as,
            program: upgraded.or((!founds).then_some(0)),
        }));
        if adding.is_empty() {
            adding = vec![Move::Record(Operation::Requests(Change::Add)), Move::Start, Move::AwaitJoin];
        } else {
            adding.insert(usize::from(table.add_first), Move::Start);
        }
        Ok([moves, adding, vec![Move::CatchUp]].concat())
    }
}
