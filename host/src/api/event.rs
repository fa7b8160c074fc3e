//! *For compatibility.* The events of a run, their binary form, and its times and random numbers.
//!
//! Earlier releases exported these names. They keep compiling, and none is added. New code starts with `Cluster` or
//! `Test` in the [crate] root.
//!
//! An event is a *cause*, an input of a node, or an *effect*, its response. A *turn* is one call into a node. A
//! *digest* is the hash of all events of a run.
//!
//! Details: [`raftbox_event`].

#[doc(hidden)]
pub use crate::explain::event_lines as text;
pub use raftbox_event::{
    AddedCause, Alteration, Cause, ClientId, Connection, DATAGRAM, Decision, Decoder, DiskFault, Effect, Encoder,
    Endpoint, Event, FileName, MessageName, Micros, Moot, NAMES_FILE, NodeId, SERVERS_MAX, Survivor, SyncScope, names,
    one_line, printable, sectors_of,
};
#[doc(hidden)]
pub use raftbox_event::{as_text, node_index};

/// The clock of a node. It shows virtual time, but may jump and drift.
pub mod clock {
    pub use raftbox_event::clock::Clock;
}

/// The canonical binary form of events.
pub mod codec {
    pub use raftbox_event::codec::{Decoder, Encoder, Malformed};
}

#[doc(hidden)]
pub mod covered {
    pub use raftbox_event::covered::Covered;
}

/// The places within a turn at which a node can crash.
pub mod crash_point {
    pub use raftbox_event::crash_point::CrashPoint;
}

/// Describes the datagrams of programs as text.
pub mod datagram {
    pub use raftbox_event::datagram::{Packet, describe};

    #[doc(hidden)]
    pub mod wire {
        pub use raftbox_event::datagram::wire::{ACK, END, HEADER, PROBE, PROTOCOL, RESET, SYN, UDP};
    }
}

/// The random numbers of a run, except those that a node draws itself. Each is derived from the seed and a key.
///
/// Details: [`raftbox_event::draw`].
pub mod draw {
    #[doc(hidden)]
    pub use raftbox_event::draw::mix;
    pub use raftbox_event::draw::{Concern, Draw, Range, Ratio, key};
}

#[doc(hidden)]
pub mod sorted {
    pub use raftbox_event::sorted::{Map, Set, SharedSort};
}

/// The events of a run: their bytes, their digest, and the first difference between two runs.
///
/// Details: [`raftbox_event::trace`].
pub mod trace {
    pub use raftbox_event::trace::{
        CHECKPOINT_EVENTS, Checkpoint, Difference, Digest, Keep, Trace, causes, difference,
    };
}

/// Times, ranges, ratios and sizes as text: `150ms`, `["1ms", "5ms"]`, `1/100`, `4MiB`.
pub mod units {
    #[doc(hidden)]
    pub use raftbox_event::units::from_text;
    pub use raftbox_event::units::{Range, Ratio, Size, Span, Spans, seconds};
}
