//! The moves of the profile `chaos`. A *move* is a scripted sequence of faults that leads real servers into one
//! dangerous situation. It alternates between actions (`Do`) and waits for a state of the cluster (`Await`).
//!
//! `Leader` is the server that leads when the move begins, `Chosen` is one follower, and `Rest` are the others. `Pull`
//! makes a server's Raft library do something, such as take a snapshot. `Test` reads each key at a server, and
//! `Disturb` is the moment for an optional second fault. `instruction.rs` describes each instruction.
//!
//! The comment on each move names the mistake that it exposes.

use super::Action::{
    CompleteSyncs, Crash, CutOff, DeliverReplies, Disturb, FillDisk, FreeDisk, Heal, HoldClients, HoldReplies, Pull,
    Restart, Send, StallDisk, Test, TransferTo,
};
use super::Instruction::{self, Await, Do};
use super::Move;
use super::Request::{Delete, EarlySwap, InsistOnAll, Swap, WriteAll, WriteAllLarge, WriteNext};
use super::State::{
    Answers, Appends, Applies, AppliesMore, CaughtUp, Commits, DiskIsIdle, Elected, Forwarded, GetsRequest,
    HasSnapshot, Installs, Leads, LongTime, ReplyIsHeld, RequestEnds, RequestsEnd, Syncs, Waits,
};
use super::Who::{Chosen, Followers, Leader, Rest, Successor};
use crate::FaultKind;
use crate::step::Survive;
use raftbox_event::Lever::{Compact, Resume, Snapshot, Stall};
use raftbox_event::Work::{Applying, Saving};

/// All moves.
pub const MOVES: [&Move; 11] = [
    &LATE_REPLIES,
    &SHORT_REIGN,
    &LAGGING_LEADER,
    &LATE_FORWARD,
    &CATCH_UP,
    &SLOW_SNAPSHOT,
    &CRASH_IN_APPLY,
    &FULL_IN_APPLY,
    &LONELY_START,
    &FOLLOWER_LEADS,
    &EACH_LEADS,
];

/// The second faults of a server whose role changes.
const CLOCK_FAULTS: &[FaultKind] = &[FaultKind::Clock];
/// The second faults of a server that saves a snapshot.
const DISK_FAULTS: &[FaultKind] =
    &[FaultKind::WriteFails, FaultKind::SyncFails, FaultKind::ReadFails, FaultKind::OpenFails];
/// The second faults of a server that starts.
const STARTUP_FAULTS: &[FaultKind] = &[FaultKind::ReadFails, FaultKind::OpenFails];

/// Each key gets a value, and nothing else changes it.
const FILL_KEYS: &[Instruction] =
    &[Do(HoldClients), Do(Send(Leader, WriteAll)), Await(RequestsEnd), Await(CaughtUp(Chosen))];

/// A read without a quorum, or one that counts the replies to earlier heartbeats.
const LATE_REPLIES: Move = Move {
    name: "late-replies",
    sentence: "A leader's disk stalls, it is cut off, and old replies reach it after its successor has committed.",
    affects_follower: false,
    second_faults: CLOCK_FAULTS,
    parts: &[&[
        // A leader that waits for a sync does not step down. A slow clock would do that too, but also break a sound
        // lease.
        Do(HoldClients),
        Do(StallDisk(Leader)),
        Do(Send(Leader, WriteNext)),
        Await(Appends(Leader)),
        Do(HoldReplies(Followers)),
        Await(ReplyIsHeld(Followers)),
        Do(CutOff(Leader)),
        Do(Disturb(Leader)),
        // From here on, each value of the old leader is stale.
        Await(Elected),
        Do(Send(Successor, WriteAll)),
        Await(Commits(Successor)),
        Await(RequestsEnd),
        Do(Test(Leader)),
        Await(GetsRequest(Leader)),
        // The first reply keeps it from stepping down when its disk answers. The others seem to confirm the reads.
        Do(DeliverReplies(Chosen)),
        Do(CompleteSyncs(Leader)),
        Await(DiskIsIdle(Leader)),
        Do(DeliverReplies(Rest)),
        Await(RequestsEnd),
    ]],
};

/// A new leader that answers before it knows what is committed, or that takes a lost leadership for a refusal.
const SHORT_REIGN: Move = Move {
    name: "short-reign",
    sentence: "A new leader gets requests, and is deposed before its first commit.",
    affects_follower: false,
    second_faults: CLOCK_FAULTS,
    parts: &[&[
        // The followers do not know yet that the last of these writes is committed.
        Do(Send(Leader, WriteAll)),
        Await(RequestsEnd),
        Do(CutOff(Leader)),
        Await(Elected),
        Do(CutOff(Successor)),
        Do(Disturb(Successor)),
        Do(Test(Successor)),
        Do(Send(Successor, WriteNext)),
        Await(Elected),
        Await(Commits(Successor)),
        Await(Answers(Successor)),
    ]],
};

/// A read that does not wait for the state machine.
const LAGGING_LEADER: Move = Move {
    name: "lagging-leader",
    sentence: "A follower becomes the leader, and gets reads before it has applied the last writes.",
    affects_follower: false,
    second_faults: CLOCK_FAULTS,
    parts: &[
        FILL_KEYS,
        &[
            Do(Pull(Chosen, Stall(Applying))),
            Do(Send(Leader, WriteAll)),
            Await(RequestsEnd),
            Await(Waits(Chosen)),
            Do(Disturb(Chosen)),
            Do(TransferTo(Chosen)),
            Await(Leads(Chosen)),
            Do(Test(Chosen)),
            Await(RequestsEnd),
        ],
    ],
};

/// A follower that forwards a write again, although the first copy may have had an effect.
const LATE_FORWARD: Move = Move {
    name: "late-forward",
    sentence: "A follower forwards a write, and the leader's reply is late while another client changes that key.",
    affects_follower: false,
    second_faults: CLOCK_FAULTS,
    parts: &[
        FILL_KEYS,
        &[
            Do(Pull(Leader, Stall(Applying))),
            Do(Send(Chosen, WriteNext)),
            Await(Forwarded),
            Do(Disturb(Chosen)),
            // This compare-and-set succeeds only after the first copy of the write. A second copy then restores the
            // overwritten value.
            Do(Send(Leader, Swap)),
            Await(RequestEnds),
            Do(Pull(Leader, Resume(Applying))),
            Await(RequestsEnd),
            Do(Send(Leader, InsistOnAll)),
            Await(RequestsEnd),
        ],
    ],
};

/// A restore that keeps old data, or a snapshot that lacks some.
const CATCH_UP: Move = Move {
    name: "catch-up",
    sentence: "A follower misses writes and a delete, and catches up by a snapshot.",
    affects_follower: true,
    second_faults: DISK_FAULTS,
    parts: &[
        FILL_KEYS,
        &[
            Do(CutOff(Chosen)),
            // TCP delivers the first entries after the cut has healed, so the important ones come later.
            Do(Send(Leader, WriteAll)),
            Await(RequestsEnd),
            Do(Send(Leader, WriteAll)),
            Await(RequestsEnd),
            Do(Send(Leader, WriteAllLarge)),
            Await(RequestsEnd),
            Do(Send(Leader, Delete)),
            Await(RequestsEnd),
            Await(CaughtUp(Rest)),
            // The follower can depose the leader when it returns. So all other servers must drop the entries that it
            // lacks, or the next leader would need no snapshot.
            Do(Pull(Leader, Compact)),
            Do(Pull(Rest, Compact)),
            Await(HasSnapshot(Leader)),
            Await(HasSnapshot(Rest)),
            Do(Disturb(Chosen)),
            Do(Heal),
            Await(Installs(Chosen)),
        ],
    ],
};

/// A snapshot that reads the live data, and so has later entries than its index says. Large values also expose a
/// restore that expects its data in one read.
const SLOW_SNAPSHOT: Move = Move {
    name: "slow-snapshot",
    sentence: "A follower applies writes while it saves a snapshot, and then restarts from that snapshot.",
    affects_follower: true,
    second_faults: DISK_FAULTS,
    parts: &[
        FILL_KEYS,
        &[
            Do(Send(Leader, WriteAllLarge)),
            Await(RequestsEnd),
            Await(CaughtUp(Chosen)),
            Do(Pull(Chosen, Stall(Saving))),
            Do(Pull(Chosen, Snapshot)),
            Await(Waits(Chosen)),
            Do(Send(Leader, EarlySwap)),
            Await(RequestsEnd),
            Do(Send(Leader, Swap)),
            Await(RequestsEnd),
            Await(CaughtUp(Chosen)),
            Do(Disturb(Chosen)),
            Do(Pull(Chosen, Resume(Saving))),
            Await(HasSnapshot(Chosen)),
            Do(Crash(Chosen)),
            Do(Restart(Chosen, None)),
            Await(CaughtUp(Chosen)),
        ],
    ],
};

const BEGIN_APPLYING: &[Instruction] = &[Do(Send(Leader, WriteNext)), Await(Applies(Chosen))];
/// Crashes and restarts the follower. All its writes so far survive, so the crash only prevents the later ones.
const CRASH_AND_RECOVER: &[Instruction] =
    &[Do(Crash(Chosen)), Do(Restart(Chosen, Some(Survive::All))), Await(RequestsEnd), Await(CaughtUp(Chosen))];

/// A state machine on disk that does not save its applied index and its data atomically.
const CRASH_IN_APPLY: Move = Move {
    name: "crash-in-apply",
    sentence: "A follower loses power while it applies an entry: at its first, its second and its third sync.",
    affects_follower: true,
    second_faults: STARTUP_FAULTS,
    parts: &[
        FILL_KEYS,
        BEGIN_APPLYING,
        CRASH_AND_RECOVER,
        BEGIN_APPLYING,
        &[Await(Syncs(Chosen, 1))],
        CRASH_AND_RECOVER,
        BEGIN_APPLYING,
        &[Await(Syncs(Chosen, 2)), Do(Disturb(Chosen))],
        CRASH_AND_RECOVER,
    ],
};

/// A state machine on disk that goes on after it has failed to save an entry.
const FULL_IN_APPLY: Move = Move {
    name: "full-in-apply",
    sentence: "A follower's disk is full while it applies an entry that its log already has.",
    affects_follower: true,
    second_faults: &[],
    parts: &[
        FILL_KEYS,
        &[
            // A random fault mostly hits the log first, and a server that exits there never reaches its state machine.
            Do(Pull(Chosen, Stall(Applying))),
            Do(Send(Leader, WriteNext)),
            Await(RequestsEnd),
            Await(Waits(Chosen)),
            Await(DiskIsIdle(Chosen)),
            Do(FillDisk(Chosen)),
            Do(Pull(Chosen, Resume(Applying))),
            Await(AppliesMore(Chosen)),
            Do(FreeDisk(Chosen)),
            Await(CaughtUp(Chosen)),
        ],
    ],
};

/// A server that gives up on its peers, and founds a cluster of its own or answers from its old data.
const LONELY_START: Move = Move {
    name: "lonely-start",
    sentence: "A follower restarts, finds no other server for a long time, and then gets requests.",
    affects_follower: false,
    second_faults: STARTUP_FAULTS,
    parts: &[&[
        Do(Crash(Chosen)),
        Do(CutOff(Chosen)),
        Do(Disturb(Chosen)),
        Do(Restart(Chosen, None)),
        Await(LongTime),
        Do(Test(Chosen)),
        Do(Send(Chosen, WriteNext)),
        Await(RequestsEnd),
    ]],
};

/// Makes the chosen follower the leader, and reads all keys from it. Otherwise clients may never see its data.
const LEAD_AND_ANSWER: &[Instruction] = &[
    Do(HoldClients),
    Await(CaughtUp(Chosen)),
    Do(TransferTo(Chosen)),
    Await(Leads(Chosen)),
    Do(Send(Chosen, InsistOnAll)),
    Await(Answers(Chosen)),
    Await(RequestsEnd),
];

/// It shows the data that another move has damaged.
pub const FOLLOWER_LEADS: Move = Move {
    name: "follower-leads",
    sentence: "A follower becomes the leader, and answers for all keys.",
    affects_follower: false,
    second_faults: &[],
    parts: &[LEAD_AND_ANSWER],
};

/// It shows the data that any fault has damaged. It runs once for each voter, when the fault window has ended.
pub const EACH_LEADS: Move = Move {
    name: "each-leads",
    sentence: "After the faults, each voter leads in turn, and answers for all keys.",
    affects_follower: false,
    second_faults: &[],
    parts: &[LEAD_AND_ANSWER],
};
