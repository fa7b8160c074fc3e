//! Tracks the membership of a cluster of real servers, and which server runs on each machine.
//!
//! raftbox's simulated *operator* adds, removes and replaces servers during a run, and records each action as an
//! [`Operation`]. [`Roster::apply`] follows those. A server's [`Standing`] says whether it is a voter, a learner or no
//! member. While a change is under way, two standings are possible:
//!
//! ```text
//! operation on S4      standing   or
//! Stands(Learner)      Learner
//! Requests(Promote)    Learner    Voter
//! Confirms(Promote)    Voter
//! ```
//!
//! Without any operation, each machine has a voter with the number of the machine.

use crate::members::NodeSet;
use raftbox_event::{
    Change, Endpoint, Micros, NodeId, Operation, Resolution, SERVERS_MAX, Standing, names, node_index,
};

/// A replacement with a new name gets the old server's number plus this: machine 2 has the servers 2, 12, 22 and so on.
pub const NUMBER_STEP: u8 = 10;
/// The most new names of one machine. The number is the last byte of the server's IP address, so it must stay below
/// 256.
pub const NUMBERS_MAX: u8 = 24;

/// The server on a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Server {
    /// Its last known standing.
    pub standing: Standing,
    /// The standing that it may have instead, while the result of a change is unknown.
    pub or: Option<Standing>,
    /// Its ID, which replaces `{node}` in its command line.
    pub number: u8,
    /// How often its IP address has changed.
    pub moves: u8,
    /// The standing with which it joins, if it starts with the arguments of a joining server.
    pub joins_as: Option<Standing>,
    /// The index of its program in the scenario; `None` for the machine's own program.
    pub program: Option<u8>,
    /// Whether the operator keeps the machine off.
    pub is_off: bool,
    /// The number of servers that the operator has put on the machine.
    pub installs: u32,
    /// The result that other servers get for its name.
    pub resolution: Resolution,
}

impl Server {
    /// The server that a machine has at the start of a run.
    fn founder(node: NodeId) -> Self {
        Self {
            standing: Standing::Voter,
            or: None,
            number: u8::try_from(node).unwrap_or(u8::MAX),
            moves: 0,
            joins_as: None,
            program: None,
            is_off: false,
            installs: 0,
            resolution: Resolution::Works,
        }
    }

    fn possible_standings(self) -> impl Iterator<Item = Standing> {
        [self.standing].into_iter().chain(self.or)
    }

    /// Whether it is certainly a voter or a learner.
    #[must_use]
    pub fn is_member(self) -> bool {
        self.possible_standings().all(Standing::is_member)
    }

    /// Whether it can be a voter or a learner.
    #[must_use]
    pub fn may_be_member(self) -> bool {
        self.possible_standings().any(Standing::is_member)
    }

    /// Whether it is certainly a voter.
    #[must_use]
    pub fn votes(self) -> bool {
        self.possible_standings().all(|standing| standing == Standing::Voter)
    }

    /// Whether it is certainly a learner.
    #[must_use]
    pub fn is_learner(self) -> bool {
        self.possible_standings().all(|standing| standing == Standing::Learner)
    }

    /// Whether it can be a voter.
    #[must_use]
    pub fn may_vote(self) -> bool {
        self.possible_standings().any(|standing| standing == Standing::Voter)
    }

    /// Whether it is certainly removed.
    #[must_use]
    pub fn is_removed(self) -> bool {
        self.possible_standings().all(|standing| standing == Standing::Removed)
    }

    /// Whether it can be removed.
    #[must_use]
    pub fn may_be_removed(self) -> bool {
        self.possible_standings().any(|standing| standing == Standing::Removed)
    }

    /// Returns its address.
    #[must_use]
    pub fn address(self) -> [u8; 4] {
        [10, self.moves, 0, self.number]
    }
}

/// The servers of all machines, and the state of the operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Roster {
    servers: [Server; SERVERS_MAX as usize],
    /// Whether the operator is in the middle of a task.
    pub is_busy: bool,
    /// Whether the operator holds back raftbox's own clients: they only read, and postpone their final operations.
    pub holds_clients: bool,
    /// The number of changes of addresses so far.
    pub edition: u32,
    /// The time at which the random faults began, if the operator has announced it.
    pub faults_began: Option<Micros>,
    /// The last time at which raftbox has asked its own clients to end their pauses.
    pub rushed_at: Option<Micros>,
}

impl Default for Roster {
    fn default() -> Self {
        let servers = [1, 2, 3, 4, 5, 6, 7, 8, 9].map(Server::founder);
        Self { servers, is_busy: false, holds_clients: false, edition: 0, faults_began: None, rushed_at: None }
    }
}

impl Roster {
    /// Returns the server on a machine. A client counts as a voter that never changes.
    #[must_use]
    pub fn server(&self, node: NodeId) -> Server {
        self.servers.get(node_index(node)).copied().unwrap_or_else(|| Server::founder(node))
    }

    /// Returns those of some machines whose server meets a condition.
    #[must_use]
    pub fn those(&self, machines: NodeSet, condition: fn(Server) -> bool) -> NodeSet {
        machines.filter(|node| condition(self.server(node)))
    }

    /// Whether a fault hits the lookups of some server's name.
    #[must_use]
    pub fn has_failing_lookups(&self) -> bool {
        self.servers.iter().any(|server| server.resolution != Resolution::Works)
    }

    /// Processes an operation on a machine.
    pub fn apply(&mut self, at: Micros, node: NodeId, operation: &Operation) {
        match *operation {
            Operation::IsBusy(is_busy) => self.is_busy = is_busy,
            Operation::HoldsClients(holds) => self.holds_clients = holds,
            Operation::FaultsBegin => self.faults_began = Some(at),
            Operation::Rushes => self.rushed_at = Some(at),
            Operation::Installs { .. } | Operation::ChangesAddress => self.edition += 1,
            _ => {}
        }

        let Some(server) = self.servers.get_mut(node_index(node)) else { return };
        match *operation {
            Operation::Stands(standing, alternative) => {
                server.standing = standing;
                server.or = alternative;
            }
            Operation::Reserves => {
                server.standing = Standing::Spare;
                server.is_off = true;
            }
            Operation::Requests(change) => server.or = Some(change.result()),
            Operation::Confirms(change) => {
                server.standing = change.result();
                server.or = None;
            }
            Operation::ShutsDown => server.is_off = true,
            Operation::SwitchesOn => server.is_off = false,
            Operation::Installs { number, joins_as, program } => {
                *server = Server {
                    standing: Standing::Spare,
                    or: None,
                    number,
                    // A server with the same ID keeps the address of its predecessor.
                    moves: if number == server.number { server.moves } else { 0 },
                    joins_as,
                    program,
                    is_off: server.is_off,
                    installs: server.installs + 1,
                    resolution: server.resolution,
                };
            }
            Operation::ChangesAddress => server.moves = server.moves.wrapping_add(1),
            Operation::Upgrades(program) => server.program = Some(program),
            Operation::Resolves(resolution) => server.resolution = resolution,
            _ => {}
        }
    }

    /// Whether `subset` has a majority of the voters among `machines`, however the current change ends.
    #[must_use]
    pub fn is_majority(&self, machines: NodeSet, subset: NodeSet) -> bool {
        let certain_voters_inside = self.those(machines & subset, Server::votes);
        let possible_voters_outside = self.those(machines - subset, Server::may_vote);
        certain_voters_inside.len() > possible_voters_outside.len()
    }

    /// Returns the machine of the server with a number.
    #[must_use]
    pub fn machine_of(&self, number: u64) -> Option<NodeId> {
        (1..=SERVERS_MAX).find(|node| u64::from(self.server(*node).number) == number)
    }

    /// Names the voters and the learners among some machines: `the voters are S1 and S2, and the learner is S4`.
    #[must_use]
    pub fn words(&self, machines: NodeSet) -> String {
        let mut clauses = Vec::new();
        for standing in [Standing::Voter, Standing::Learner] {
            let nodes = machines.filter(|node| self.server(node).standing == standing);
            if !nodes.is_empty() {
                let plural_and_verb = if nodes.len() == 1 { " is" } else { "s are" };
                let list = names(nodes.iter().map(Endpoint::Node));
                clauses.push(format!("the {}{plural_and_verb} {list}", standing.word()));
            }
        }
        clauses.join(", and ")
    }
}

/// Returns the change that gives a member this standing.
#[must_use]
pub fn change_to(standing: Standing) -> Change {
    match standing {
        Standing::Voter => Change::Promote,
        Standing::Learner => Change::Demote,
        Standing::Spare | Standing::Removed => Change::Remove,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_must_be_one_before_and_after_an_unconfirmed_change() {
        // `majorities` tests three subsets: S1 and S2; S1, S4 and S5; and S1, S2 and S4. At first the voters are S1 to
        // S3. Then S4 is promoted, and S3 is removed.
        let (mut roster, machines) = (Roster::default(), NodeSet::first(5));
        let majorities = |roster: &Roster| {
            [&[1, 2][..], &[1, 4, 5], &[1, 2, 4]]
                .map(|some| roster.is_majority(machines, some.iter().copied().collect()))
        };
        roster.apply(0, 4, &Operation::Stands(Standing::Learner, None));
        roster.apply(0, 5, &Operation::Reserves);
        assert_eq!(majorities(&roster), [true, false, true]);
        assert_eq!(roster.words(machines), "the voters are S1, S2 and S3, and the learner is S4");
        roster.apply(1, 4, &Operation::Requests(Change::Promote));
        assert_eq!(majorities(&roster), [false, false, true]);
        roster.apply(2, 4, &Operation::Confirms(Change::Promote));
        roster.apply(3, 3, &Operation::Requests(Change::Remove));
        assert_eq!(majorities(&roster), [false, false, true]);
        roster.apply(4, 3, &Operation::Confirms(Change::Remove));
        assert_eq!(majorities(&roster), [true, true, true]);
    }
}
