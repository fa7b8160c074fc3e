//! Records the actions that raftbox takes on a cluster of real servers, besides the faults of networks and disks.
//!
//! Most come from the *operator*, a simulated administrator who adds, removes, replaces and upgrades servers. An
//! [`Operation`] is one such action, or something that the operator has learned about a server. Replacing S2 can give:
//!
//! ```text
//! Requests(Remove), Confirms(Remove), ShutsDown, Installs { .. }, Requests(Add), Confirms(Add)
//! ```
//!
//! Each is stored as a [cause](Cause::Operate) of the run, about one machine. So a replay, the checkers and the
//! web page know the members without running an operator.

use crate::{Cause, Endpoint, Event, FileCall, Lever, NodeId, Order, Resolution};

/// The membership of a server in its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Standing {
    /// It votes.
    Voter,
    /// It gets the log, and does not vote.
    Learner,
    /// It has never been a member.
    Spare,
    /// It was a member.
    Removed,
}

impl Standing {
    const ALL: [Self; 4] = [Self::Voter, Self::Learner, Self::Spare, Self::Removed];

    /// Whether it is that of a voter or a learner.
    #[must_use]
    pub fn is_member(self) -> bool {
        self <= Self::Learner
    }

    /// Returns its name, such as `voter`.
    #[must_use]
    pub fn word(self) -> &'static str {
        ["voter", "learner", "spare", "removed"][self as usize]
    }

    /// Returns the words that follow "is", such as `a voter`.
    #[must_use]
    pub fn words(self) -> &'static str {
        ["a voter", "a learner", "no member", "removed"][self as usize]
    }
}

/// A change of the members, which one request makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// A new server becomes a voter.
    Add,
    /// A new server becomes a learner.
    AddLearner,
    /// A learner becomes a voter.
    Promote,
    /// A voter becomes a learner.
    Demote,
    /// A member leaves.
    Remove,
}

impl Change {
    /// All changes. Run files store a change as its index in this list.
    pub const ALL: [Self; 5] = [Self::Add, Self::AddLearner, Self::Promote, Self::Demote, Self::Remove];

    /// Returns the key of its request in a cluster file.
    #[must_use]
    pub fn key(self) -> &'static str {
        ["add", "add_learner", "promote", "demote", "remove"][self as usize]
    }

    /// Returns the standing of the server afterwards.
    #[must_use]
    pub fn result(self) -> Standing {
        match self {
            Self::Add | Self::Promote => Standing::Voter,
            Self::AddLearner | Self::Demote => Standing::Learner,
            Self::Remove => Standing::Removed,
        }
    }

    /// Describes it for the server with this name, to follow "to".
    #[must_use]
    pub fn words(self, server: &str) -> String {
        match self {
            Self::Add | Self::AddLearner => format!("add {server} as {}", self.result().words()),
            _ => format!("{} {server}", self.key()),
        }
    }
}

/// A moment of a *move*: a short sequence of faults that leads to one situation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveStage {
    /// The cluster is steady, and the first fault follows.
    Begins,
    /// The move has reached its situation, and ends.
    Reaches,
    /// The state that the move has waited for did not come, so the move ends.
    Misses,
}

impl MoveStage {
    const ALL: [Self; 3] = [Self::Begins, Self::Reaches, Self::Misses];
}

/// An action on one machine, or something that the operator has learned about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// The cluster file or the servers' logs show the server's membership. The second value is an alternative, if that
    /// is uncertain.
    Stands(Standing, Option<Standing>),
    /// The machine is a spare, and stays off until the operator needs it.
    Reserves,
    /// The operator begins (`true`) or ends (`false`) a task.
    IsBusy(bool),
    /// It begins to ask for a change.
    Requests(Change),
    /// The cluster has confirmed that change.
    Confirms(Change),
    /// The operator stops asking for it, and makes no other one. Its result stays unknown.
    GivesUp(Change),
    /// The machine stays off from now on.
    ShutsDown,
    /// It may run again.
    SwitchesOn,
    /// The machine has a new server with an empty disk.
    Installs {
        /// Its ID, which replaces `{node}` in its command line.
        number: u8,
        /// The standing with which it joins, if it starts with the arguments of a joining server.
        joins_as: Option<Standing>,
        /// The index of its program in the scenario; `None` for the machine's own program.
        program: Option<u8>,
    },
    /// The machine gets a new IP address.
    ChangesAddress,
    /// The machine runs the program with this index from its next start on.
    Upgrades(u8),
    /// The operator's machine gets these arguments at its next start. A zero byte separates them.
    Runs(String),
    /// The server has not accepted a request, for this reason.
    Refuses(String),
    /// The server has accepted (`true`) or rejected a request that a step of the scenario has sent. The text has the
    /// request and the reply.
    Answers(bool, String),
    /// The server has listed the members. `None` if the list is right, or else a server's number with its wrong
    /// standing.
    Lists(Option<(u8, Standing)>),
    /// The random faults begin. A run records this only if their start has waited for a condition, and the built-in
    /// client must know about it.
    FaultsBegin,
    /// raftbox asks the server's Raft library for an action. For a transfer, the text is the ID of the successor.
    Pulls(Lever, String),
    /// raftbox tells its own client, which runs on this machine, to send a certain operation.
    Orders(Order),
    /// With `true`, the built-in clients choose only reads from now on, and do not finish. `false` ends that.
    HoldsClients(bool),
    /// The move with this name begins or ends. The machine is the leader at its start.
    Move(MoveStage, String),
    /// The nth call of this kind from now on will fail, also after a restart. With 0, none will.
    FailsCall(FileCall, u8),
    /// The run ends, and the server must report its memory, its tasks and its descriptors.
    TakesCensus,
    /// A fault is about to happen, or a server has won an election. So the built-in client on this machine ends its
    /// pauses, and sends a few operations at its full speed.
    Rushes,
    /// Other servers get this result for the server's name from now on.
    Resolves(Resolution),
}

/// The tag of `Operation::Orders`. Its binary form ends with the bytes of an `Order` instead of a text.
const ORDERS: u8 = 17;

/// Stands for a missing value in the binary form.
const NONE: u8 = u8::MAX;

impl Operation {
    /// Returns the operation in an event, with its machine.
    #[inline]
    #[must_use]
    pub fn of<'a>(event: &'a Event<'_>) -> Option<(NodeId, &'a Self)> {
        if let Event::Cause(Cause::Operate { node, operation }) = event { Some((*node, operation)) } else { None }
    }

    /// Returns the cause that records it for a machine.
    #[must_use]
    pub fn on(self, node: NodeId) -> Cause {
        Cause::Operate { node, operation: self }
    }

    /// Returns the text that ends its binary form. It is empty for most operations.
    #[must_use]
    pub fn text(&self) -> &str {
        match self {
            Self::Runs(text)
            | Self::Refuses(text)
            | Self::Answers(_, text)
            | Self::Pulls(_, text)
            | Self::Move(_, text) => text,
            _ => "",
        }
    }

    /// Whether it can change the standing of its server.
    #[must_use]
    pub fn is_change(&self) -> bool {
        matches!(self, Self::Stands(..) | Self::Reserves | Self::Requests(_) | Self::Confirms(_))
    }

    /// Returns its binary form: a tag, three bytes of arguments, and a text. Run files store it.
    ///
    /// For example, `Answers(true, "ok")` is `[12, 1, 0, 0, b'o', b'k']`.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let standing_byte = |standing: Option<Standing>| standing.map_or(NONE, |standing| standing as u8);
        let head = match *self {
            Self::Stands(standing, or) => [0, standing as u8, standing_byte(or), 0],
            Self::Reserves => [1, 0, 0, 0],
            Self::IsBusy(is_busy) => [2, is_busy.into(), 0, 0],
            Self::Requests(change) => [3, change as u8, 0, 0],
            Self::Confirms(change) => [4, change as u8, 0, 0],
            Self::ShutsDown => [5, 0, 0, 0],
            Self::SwitchesOn => [6, 0, 0, 0],
            Self::Installs { number, joins_as, program } => {
                [7, number, standing_byte(joins_as), program.unwrap_or(NONE)]
            }
            Self::ChangesAddress => [8, 0, 0, 0],
            Self::Upgrades(program) => [9, program, 0, 0],
            Self::Runs(_) => [10, 0, 0, 0],
            Self::Refuses(_) => [11, 0, 0, 0],
            Self::Answers(accepts, _) => [12, accepts.into(), 0, 0],
            Self::Lists(None) => [13, 0, NONE, 0],
            Self::Lists(Some((number, standing))) => [13, number, standing as u8, 0],
            Self::FaultsBegin => [14, 0, 0, 0],
            Self::GivesUp(change) => [15, change as u8, 0, 0],
            Self::Pulls(lever, _) => {
                let [kind, argument] = lever.encode();
                [16, kind, argument, 0]
            }
            Self::Orders(order) => return [vec![ORDERS, 0, 0, 0], order.encode()].concat(),
            Self::HoldsClients(holds) => [18, holds.into(), 0, 0],
            Self::Move(stage, _) => [19, stage as u8, 0, 0],
            Self::FailsCall(call, nth) => [20, call as u8, nth, 0],
            Self::TakesCensus => [21, 0, 0, 0],
            Self::Rushes => [22, 0, 0, 0],
            Self::Resolves(resolution) => [23, resolution as u8, 0, 0],
        };
        [&head, self.text().as_bytes()].concat()
    }

    #[cold]
    #[inline(never)]
    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        let (&[kind, first, second, third], text) = bytes.split_first_chunk()?;
        if kind == ORDERS {
            return Order::decode(text).map(Self::Orders);
        }

        let text = str::from_utf8(text).ok()?.to_owned();
        let standing = |byte: u8| Standing::ALL.get(usize::from(byte)).copied();
        let change = Change::ALL.get(usize::from(first)).copied();
        Some(match kind {
            0 => Self::Stands(standing(first)?, standing(second)),
            1 => Self::Reserves,
            2 => Self::IsBusy(first != 0),
            3 => Self::Requests(change?),
            4 => Self::Confirms(change?),
            5 => Self::ShutsDown,
            6 => Self::SwitchesOn,
            7 if first > 0 => {
                Self::Installs { number: first, joins_as: standing(second), program: (third != NONE).then_some(third) }
            }
            8 => Self::ChangesAddress,
            9 => Self::Upgrades(first),
            10 => Self::Runs(text),
            11 => Self::Refuses(text),
            12 => Self::Answers(first != 0, text),
            13 => Self::Lists(standing(second).map(|standing| (first, standing))),
            14 => Self::FaultsBegin,
            15 => Self::GivesUp(change?),
            16 => Self::Pulls(Lever::decode([first, second])?, text),
            18 => Self::HoldsClients(first != 0),
            19 => Self::Move(*MoveStage::ALL.get(usize::from(first))?, text),
            20 => Self::FailsCall(*FileCall::ALL.get(usize::from(first))?, second),
            21 => Self::TakesCensus,
            22 => Self::Rushes,
            23 => Self::Resolves(*Resolution::ALL.get(usize::from(first))?),
            _ => return None,
        })
    }

    /// Describes it for a machine, as a sentence.
    #[must_use]
    pub fn words(&self, node: NodeId) -> String {
        let name = &Endpoint::of_node(node).to_string();
        // Most sentences have the name of the machine between two parts.
        let (before, after) = match self {
            Self::Stands(standing, None) => ("", format!(" is {}", standing.words())),
            Self::Stands(standing, Some(or)) => ("", format!(" is {} or {}", standing.words(), or.words())),
            Self::Reserves => ("", " is a spare machine".into()),
            Self::IsBusy(true) => ("the operator begins its work on ", String::new()),
            Self::IsBusy(false) => ("the operator is done with ", String::new()),
            Self::Requests(change) => return format!("the operator asks to {}", change.words(name)),
            Self::GivesUp(change) => return format!("the operator gives up its attempt to {}", change.words(name)),
            Self::Confirms(change) => ("", format!(" is {} now", change.result().words())),
            Self::ShutsDown => ("the operator shuts ", " down".into()),
            Self::SwitchesOn => ("the operator switches ", " on".into()),
            Self::Installs { number, .. } => {
                ("", format!(" gets a new server with an empty disk and the number {number}"))
            }
            Self::ChangesAddress => ("", " gets a new address".into()),
            Self::Upgrades(_) => ("the operator upgrades ", String::new()),
            Self::Runs(words) => return format!("the operator's program starts with: {}", words.replace('\0', " ")),
            Self::Refuses(why) => ("", format!(" does not accept the operator's request: {why}")),
            Self::Answers(true, text) => ("", format!(" accepts {text}")),
            Self::Answers(false, text) => ("", format!(" does not accept {text}")),
            Self::Lists(None) => ("", " lists the right members".into()),
            Self::Lists(Some((number, standing))) => ("", format!(" lists server {number} as {}", standing.words())),
            Self::FaultsBegin => return "the random faults begin".into(),
            Self::Pulls(lever, _) => return lever.describe_pull(name),
            Self::Orders(order) => ("raftbox asks ", format!(" to {order}")),
            Self::HoldsClients(true) => return "the clients only read, unless raftbox asks for more".into(),
            Self::HoldsClients(false) => return "the clients choose their operations again".into(),
            Self::Move(MoveStage::Begins, name) => return format!("the move {name} begins"),
            Self::Move(MoveStage::Reaches, name) => return format!("the move {name} has reached its situation"),
            Self::Move(MoveStage::Misses, name) => return format!("the move {name} ends before its situation"),
            Self::FailsCall(call, 0) => ("", format!(" will have no failing {}", call.word())),
            Self::FailsCall(call, nth) => ("", format!("'s {} number {nth} from now on will fail", call.word())),
            Self::TakesCensus => ("raftbox counts the resources of ", String::new()),
            Self::Rushes => ("raftbox asks ", " to send its next operations at once".into()),
            Self::Resolves(resolution) => ("lookups of ", format!("'s name {}", resolution.words())),
        };
        format!("{before}{name}{after}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Access, Encoder, Work};

    #[test]
    fn each_operation_survives_its_cause() {
        let installs = |joins_as, program| Operation::Installs { number: 13, joins_as, program };
        let plain = [Operation::Reserves, Operation::ShutsDown, Operation::SwitchesOn, Operation::ChangesAddress];
        let all = [
            Operation::Stands(Standing::Voter, None),
            Operation::Stands(Standing::Learner, Some(Standing::Removed)),
            Operation::IsBusy(true),
            Operation::Requests(Change::Demote),
            Operation::Confirms(Change::Remove),
            Operation::GivesUp(Change::Promote),
            installs(None, None),
            installs(Some(Standing::Learner), Some(0)),
            Operation::Upgrades(2),
            Operation::Runs("3\0PUT /ü".into()),
            Operation::Refuses("no leader".into()),
            Operation::Answers(true, "POST /a".into()),
            Operation::Lists(None),
            Operation::Lists(Some((23, Standing::Spare))),
            Operation::FaultsBegin,
            Operation::TakesCensus,
            Operation::Rushes,
            Operation::Resolves(Resolution::Timeout),
            Operation::Pulls(Lever::Transfer(2), "node-2".into()),
            Operation::Pulls(Lever::Stall(Work::Saving), "".into()),
            Operation::Orders(Order { id: 4, server: 2, key: 1, access: Access::Cas(u64::MAX, 7), insists: true }),
            Operation::HoldsClients(true),
            Operation::Move(MoveStage::Reaches, "catch-up".into()),
            Operation::FailsCall(FileCall::Open, 3),
        ];
        for operation in plain.into_iter().chain(all) {
            let cause = operation.on(3);
            let mut encoder = Encoder::default();
            encoder.cause(0, &cause);
            assert_eq!(encoder.event(0), Event::Cause(cause));
        }
        // An unknown change, an unknown tag, too few bytes, invalid UTF-8, the server ID 0, and a cut-off `Order`.
        for damaged in [&[3, 9, 0, 0][..], &[99, 0, 0, 0], &[1], &[10, 0, 0, 0, 0xff], &[7, 0, 0, 0], &[17, 0, 0, 0, 1]]
        {
            assert_eq!(Operation::decode(damaged), None);
        }
    }
}
