//! Pins the published signatures of `raftbox_abi`.
//!
//! This file compiles only while each listed item still has these types. The lines read like Rust, but generic
//! parameters stand in square brackets. `impl A: B, C` requires these traits, and `Data` means
//! `Clone + Debug + Eq + Send + Sync`. Fields and variants are complete unless they end in `..`. `../api.rs` has the
//! whole notation.

use super::Data;
use raftbox_abi::Imports;
use raftbox_abi::note::{EntryKind, PropertyKind, ReadMode};
use std::collections::BTreeMap;
use std::fmt::Debug;

released! {
    mod raftbox_abi {
        use export_node;
        const VERSION: u32;
        fn chain(prefix: u64, term: u64, kind: EntryKind, command: u64) -> u64;
        fn hash(bytes: &[u8]) -> u64;
        struct['a] Boot<'a> { version: u32, node: u32, voters: Vec<u32>, learners: Vec<u32>, settings: &'a str }
        impl['a] Boot<'a>: Data {
            fn encode(&self) -> Vec<u8>;
            fn decode(bytes: &'a [u8]) -> Option<Boot<'a>>;
            fn settings(&self) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a>;
            fn setting(&self, key: &str) -> Option<&'a str>;
        }
        trait Guest {
            fn boot[I: Imports](imports: &mut I, boot: &Boot<'_>) -> Self;
            fn deliver[I: Imports](&mut self, imports: &mut I, from: u32, datagram: &[u8]);
            fn wake[I: Imports](&mut self, imports: &mut I);
            fn request[I: Imports](&mut self, imports: &mut I, client: u32, operation: u64, body: &[u8]);
            fn synced[I: Imports](&mut self, imports: &mut I, ticket: u64, status: i32);
        } provided {
            const DECLARATION: &'static str = "";
            fn inspect(&self) -> String;
            fn describe(datagram: &[u8]) -> String;
        }
        trait Imports {
            fn now(&mut self) -> u64;
            fn random(&mut self) -> u64;
            fn send(&mut self, to: u32, datagram: &[u8]);
            fn wake_at(&mut self, at: u64);
            fn disk_len(&mut self, file: u32) -> u64;
            fn disk_read(&mut self, file: u32, offset: u64, into: &mut [u8]) -> Result<u32, i32>;
            fn disk_write(&mut self, file: u32, offset: u64, bytes: &[u8]) -> Result<(), i32>;
            fn disk_truncate(&mut self, file: u32, len: u64) -> Result<(), i32>;
            fn disk_sync(&mut self, ticket: u64);
            fn reply(&mut self, client: u32, operation: u64, body: &[u8]);
            fn note(&mut self, kind: u32, body: &[u8]);
            fn chance(&mut self, site: u32) -> bool;
            fn halt(&mut self, code: u32, reason: &str) -> !;
            fn log(&mut self, level: u32, line: &str);
        } provided {}
        struct Note { group: u32, body: note::Body }
        impl Note: Data {
            fn encode(&self, out: &mut Vec<u8>) -> u32;
            fn decode(kind: u32, bytes: &[u8]) -> Option<Note>;
        }
    }

    mod raftbox_abi::boot {
        type['a] Boot<'a> = raftbox_abi::Boot<'a>;
    }

    mod raftbox_abi::boundary {
        const BUFFER_STAYS, DECLARATION: &str;
        const EXPORTS: &[Function];
        const FILE_BYTES_MAX: u64;
        const FILE_MAX: u32;
        const IMPORTS: &[Function];
        const MEMORY, MODULE: &str;
        const NOTE_BYTES_MAX: u32;
        const OPTIONAL_EXPORTS: &[Function];
        const SECTOR: u64;
        const TRANSFER_BYTES_MAX: u32;
        const TURN_BYTES_MAX: u64;
        const TURN_EFFECTS_MAX: u32;
        struct Function { name: &'static str, parameters: &'static [Type], result: Option<Type> }
        impl Function: Data, Copy {}
        enum Type { I32, I64 }
        impl Type: Data, Copy {}
    }

    mod raftbox_abi::boundary::status {
        const FULL, IO, OK: i32;
    }

    mod raftbox_abi::client {
        const ATTEMPTS_MAX: u64;
        struct Attempt { operation: u64, attempt: u64 }
        impl Attempt: Data, Copy, Ord {
            fn pack(self) -> u64;
            fn unpack(packed: u64) -> Attempt;
        }
        enum['a] Operation<'a> {
            Register, Get(&'a [u8]), Read(ReadMode, &'a [u8]), Put(&'a [u8], &'a [u8]), Delete(&'a [u8]),
            CompareAndSet(&'a [u8], Option<&'a [u8]>, &'a [u8]), Append(&'a [u8], &'a [u8]), Increment(&'a [u8], i64),
            Members { voters: &'a [u8], learners: &'a [u8], gone: &'a [u8] }, Transfer(u32), Compact
        }
        impl['a] Operation<'a>: Data, Copy {}
        enum['a] Outcome<'a> {
            Done, Session(u64), Value(Option<&'a [u8]>), Swapped(bool), Length(u64), Number(i64), Undefined
        }
        impl['a] Outcome<'a>: Data, Copy {
            fn encode(&self, out: &mut Vec<u8>);
            fn decode(bytes: &'a [u8]) -> Option<Outcome<'a>>;
        }
        enum Reason { LogFull, Malformed, Stale, NoVoter, Members }
        impl Reason: Data, Copy {}
        enum['a] Reply<'a> { Ok(Outcome<'a>), Redirect(u32), Refused(Reason), SessionExpired }
        impl['a] Reply<'a>: Data, Copy {
            fn to_bytes(&self) -> Vec<u8>;
            fn encode(&self, out: &mut Vec<u8>);
            fn decode(bytes: &'a [u8]) -> Option<Reply<'a>>;
        }
        struct['a] Request<'a> { session: u64, sequence: u64, operation: Operation<'a> }
        impl['a] Request<'a>: Data, Copy {
            fn encode(&self, out: &mut Vec<u8>);
            fn decode(bytes: &'a [u8]) -> Option<Request<'a>>;
        }
    }

    mod raftbox_abi::codec {
        struct['a] Reader<'a> { 0: &'a [u8] }
        impl['a] Reader<'a>: Copy, Debug, Send, Sync {
            fn take(&mut self, count: usize) -> Option<&'a [u8]>;
            fn u8(&mut self) -> Option<u8>;
            fn u32(&mut self) -> Option<u32>;
            fn u64(&mut self) -> Option<u64>;
            fn bytes(&mut self) -> Option<&'a [u8]>;
            fn ids(&mut self) -> Option<Vec<u32>>;
            fn end[T](self, value: T) -> Option<T>;
        }
        trait Write {
            fn put_u32(&mut self, value: u32);
            fn put_u64(&mut self, value: u64);
            fn put_bytes(&mut self, bytes: &[u8]);
            fn put_ids(&mut self, ids: &[u32]);
        } provided {}
    }

    mod raftbox_abi::guest {
        use Guest;
        use Imports;
    }

    mod raftbox_abi::note {
        const OWN_KINDS: u32;
        type Note = raftbox_abi::Note;
        fn note[I: Imports](imports: &mut I, body: Body);
        enum Body {
            Recovered { term: u64, vote: u32, snapshot: (u64, u64), last: (u64, u64), prefix: u64 },
            Role { role: Role, term: u64, leader: u32 }, HardState { term: u64, vote: u32 },
            Append { index: u64, term: u64, kind: EntryKind, hash: u64 }, Truncate { from: u64 }, Durable { last: u64 },
            Commit { index: u64 }, Apply { index: u64, term: u64, command: u64, result: u64 },
            Config { index: u64, voters: Vec<u32>, outgoing: Vec<u32>, learners: Vec<u32> },
            Snapshot { index: u64, term: u64, prefix: u64, state: u64 },
            Install { index: u64, term: u64, prefix: u64, state: u64 },
            Read { client: u32, operation: u64, mode: ReadMode, index: u64 }, Lease { until: u64 },
            Refused { peer: u32, refusal: Refusal }, Property { kind: PropertyKind, value: bool, name: String }
        }
        impl Body: Data {}
        enum EntryKind { Noop, Command, Config }
        impl EntryKind: Data, Copy, Ord {
            fn word(self) -> &'static str;
        }
        enum PropertyKind { Always, Sometimes, Reachable, Unreachable }
        impl PropertyKind: Data, Copy, Ord {
            fn word(self) -> &'static str;
        }
        enum ReadMode { Log, Index, Lease, Local }
        impl ReadMode: Data, Copy, Ord {
            fn word(self) -> &'static str;
        }
        enum Refusal {
            VoteStaleTerm { mine: u64, theirs: u64 }, VoteTaken { term: u64, by: u32 },
            VoteOlderLog { mine: (u64, u64), theirs: (u64, u64) },
            VoteLeaderAlive { leader: u32, heard: u64, minimum: u64 }, VotePromised { left: u64 },
            AppendStaleTerm { mine: u64, theirs: u64 }, AppendGap { previous: u64, last: u64 },
            AppendMismatch { previous: u64, mine: u64, theirs: u64 }, NotLeader { hint: u32 },
            LogFull { bytes: u64, bound: u64 }, Uncommitted { bytes: u64, bound: u64 },
            ChangeUnderWay { index: u64, commit: u64 }, NothingCommitted { term: u64, commit: u64 },
            LearnerBehind { learner: u32, matched: u64, needed: u64 }, NoVoters, NotSimple { changed: u32 }, Joint,
            NotJoint, LeadQuorumSilent { heard: u32, voters: u32, within: u64 }, Transferring { to: u32 },
            NoVoter { node: u32 }, LeadDiskStalled { stalled: u64, bound: u64 }
        }
        impl Refusal: Data, Copy {}
        enum Role { Follower, PreCandidate, Candidate, Leader, Learner }
        impl Role: Data, Copy, Ord, Default {
            fn word(self) -> &'static str;
        }
    }

    mod raftbox_abi::note::rpc {
        const RECEIVES, SENDS: u32;
        fn sends[I: Imports](imports: &mut I, to: u32, rpc: Rpc);
        fn receives[I: Imports](imports: &mut I, from: u32, rpc: Rpc);
        impl Rpc: Data, Copy {}
    }

    mod raftbox_abi::note::kind {
        const APPEND, APPLY, COMMIT, CONFIG, DURABLE, HARD_STATE, INSTALL, LEASE, PROPERTY, READ, RECOVERED: u32;
        const REFUSED, ROLE, SNAPSHOT, TRUNCATE: u32;
    }

    mod raftbox_abi::property {
        fn always[I: Imports](imports: &mut I, name: &str, holds: bool);
        fn declare[I: Imports](imports: &mut I, kind: PropertyKind, name: &str);
        fn reachable[I: Imports](imports: &mut I, name: &str);
        fn sometimes[I: Imports](imports: &mut I, name: &str, holds: bool);
        fn unreachable[I: Imports](imports: &mut I, name: &str);
    }

    mod raftbox_abi::source {
        const ERROR, LOCATION: u32;
        struct['a] Call<'a> { function: &'a str, file: &'a str, line: u32 }
        impl['a] Call<'a>: Data, Copy {}
        fn locate[I: Imports](imports: &mut I, stack: &[Call<'_>]);
        fn report_error[I: Imports](imports: &mut I, reason: &str);
    }

    mod raftbox_abi::store {
        struct Store { values: BTreeMap<Vec<u8>, Vec<u8>>, sessions: BTreeMap<u64, (u64, Vec<u8>)> }
        impl Store: Data, Default {
            fn apply(&mut self, index: u64, command: &[u8]) -> Vec<u8>;
            fn read(&self, key: &[u8]) -> Vec<u8>;
        }
    }
}
