//! The versions of the simulated machine, and the differences between them.
//!
//! A saved cluster runs on the version that saved it, so it repeats: each later addition is off. Only a [`Correction`] applies to
//! every version, because it replaces a result that no real machine gives. It can change a saved run, and [`explain`] then names it.

use raftbox_abi::boundary::status;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, NodeId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A version of the machine. Run files and packs store its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Version(u32);

impl Version {
    /// The machine of release 0.1.2, whose files have no number.
    pub const V0_1_2: Self = Self(0);
    /// The machine of release 0.1.3.
    pub const V0_1_3: Self = Self(1);
    /// The machine of release 0.1.4.
    pub const V0_1_4: Self = Self(2);
    /// The machine of release 0.1.5.
    pub const V0_1_5: Self = Self(3);
    /// The machine of release 0.1.6.
    pub const V0_1_6: Self = Self(4);
    /// The machine of new runs.
    pub const CURRENT: Self = Self::V0_1_6;

    pub(crate) fn has(self, addition: Addition) -> bool {
        self >= addition.since()
    }
}

impl Default for Version {
    fn default() -> Self {
        Self::CURRENT
    }
}

/// A behaviour that earlier versions lack. It is off for runs that they saved, so that those runs repeat.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Addition {
    /// Notes give the paths of files.
    PathNotes,
    /// A sync of a file can leave names unsynced.
    UnsyncedNames,
    /// A disk has a size, the write that fills it is short, and a removed file frees its space and its unsynced data.
    DiskSpace,
    /// Keepalive is off until a program turns it on. Go programs that were built earlier never do that.
    OptionalKeepalive,
    /// A Rust program reads the date without moving its clock.
    FreeDate,
    /// An assertion or an entry of the history needs no newline, and a panic begins a line.
    UnfinishedLines,
    /// `{node0}`, `{client}` and `{id}` have values, and a backslash keeps other braces.
    MorePlaceholders,
    /// A sync of a new file can leave its name unsynced, whatever its rights are.
    UnsyncedRights,
    /// Files keep their times across a restart, holes take no room, each descriptor learns of a failed sync, a mapped page is saved after
    /// one, a sync of a range leaves the rest unsynced, `pwrite` obeys `O_APPEND`, and `flock` gives up its old lock. Files have times of access,
    /// paths a limit, and the machine more folders. Saved runs keep the wrong results, so that they repeat.
    LinuxFiles,
    /// An old unsynced write that later ones have overwritten survives no crash.
    ForgottenVersions,
    /// A thread that never waits gets growing pauses. Go programs that were built earlier never ask for them.
    LoopPauses,
    /// A line with `@raft` is a fact.
    Facts,
    /// A sync waits for the disk also if descriptor 0 is closed. Saved runs keep the wrong result, so that they repeat.
    SyncsWithoutInput,
    /// `statfs` shows that a fault has filled the disk, and a removed file then makes room.
    RoomOnFullDisk,
    /// inotify reports opens, reads and an overflow, checks rights, and keeps watching a removed file while it is open.
    LinuxWatches,
    /// Notes say when a program reads damaged data, or gets the error of an earlier sync.
    DiskNotes,
    /// Bytes that were rewritten and synced no longer count as damaged.
    RepairedBytes,
    /// A fact can have colours, stand in JSON or logfmt, and lack its newline at an exit.
    WrappedFacts,
}

impl Addition {
    /// The first version that has it.
    const fn since(self) -> Version {
        match self {
            Self::PathNotes | Self::UnsyncedNames | Self::DiskSpace | Self::OptionalKeepalive | Self::FreeDate => {
                Version::V0_1_3
            }
            Self::UnfinishedLines
            | Self::MorePlaceholders
            | Self::UnsyncedRights
            | Self::LinuxFiles
            | Self::ForgottenVersions
            | Self::LoopPauses => Version::V0_1_4,
            Self::Facts | Self::SyncsWithoutInput | Self::RoomOnFullDisk | Self::LinuxWatches | Self::DiskNotes => {
                Version::V0_1_5
            }
            Self::RepairedBytes | Self::WrappedFacts => Version::V0_1_6,
        }
    }
}

/// The correction of a wrong result.
#[derive(Clone, Copy, Debug)]
pub struct Correction {
    /// The first version with the right result.
    since: Version,
    text: &'static str,
    causes: fn(&Difference<'_>) -> bool,
}

impl fmt::Display for Correction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)
    }
}

/// Corrections that show in the differing event itself come first.
const CORRECTIONS: [Correction; 3] = [
    Correction { since: Version::V0_1_3, text: "a file can shrink on a full disk", causes: truncates_on_a_full_disk },
    Correction {
        since: Version::V0_1_3,
        text: "the built-in client does not take `false` or the status 202 for a success",
        causes: judges_a_refusal,
    },
    Correction {
        since: Version::V0_1_3,
        text: "a failed sync loses no names, and no data in a page that is written again",
        causes: has_restarted_after_a_failed_sync,
    },
];

/// The first difference between a saved run and its replay.
struct Difference<'a> {
    /// The events that both runs begin with.
    common: Vec<Event<'a>>,
    /// The next event of each run, unless that run has ended.
    recorded: Option<Event<'a>>,
    replayed: Option<Event<'a>>,
}

impl Difference<'_> {
    /// The server that acts differently. Both runs have the same causes, so one of the two events is its effect.
    fn server(&self) -> Option<NodeId> {
        self.recorded.iter().chain(&self.replayed).find(|event| matches!(event, Event::Effect(_)))?.node()
    }

    /// The datagram whose arrival began the turn, and the one before it on that link. A reply can end with an empty segment.
    fn arrived(&self) -> impl Iterator<Item = &[u8]> {
        let delivered = match self.common.iter().rfind(|event| matches!(event, Event::Cause(_))) {
            Some(Event::Cause(Cause::Deliver { message, .. })) => Some(message),
            _ => None,
        };
        let sent = self.common.iter().rev().filter_map(move |event| match (event, delivered?) {
            (Event::Effect(Effect::Sent { message, bytes, .. }), last)
                if (message.from, message.to) == (last.from, last.to) =>
            {
                (message <= last).then_some(*bytes)
            }
            _ => None,
        });
        sent.take(2)
    }
}

fn truncates_on_a_full_disk(difference: &Difference<'_>) -> bool {
    let full = Decision::Failed { status: status::FULL };
    matches!(difference.common.last(), Some(Event::Cause(Cause::Decide { decision, .. })) if *decision == full)
        && matches!(difference.replayed, Some(Event::Effect(Effect::Truncate { .. })))
}

/// Whether a client prints another result when it gets one of these replies.
fn judges_a_refusal(difference: &Difference<'_>) -> bool {
    let is_result = |event: &Option<Event<'_>>| match event {
        Some(Event::Effect(Effect::Printed { node, .. })) => matches!(Endpoint::of_node(*node), Endpoint::Client(_)),
        _ => false,
    };
    let is_refusal =
        |reply: &[u8]| ["\r\nfalse", " 202 "].iter().any(|sign| memchr::memmem::find(reply, sign.as_bytes()).is_some());
    is_result(&difference.recorded) && is_result(&difference.replayed) && difference.arrived().any(is_refusal)
}

/// A program reads its disk only when it starts, and no event shows the bytes. So any later effect of this server can differ.
fn has_restarted_after_a_failed_sync(difference: &Difference<'_>) -> bool {
    let Some(server) = difference.server() else { return false };
    let mut own = difference.common.iter().filter(|event| event.node() == Some(server));
    own.any(|event| matches!(event, Event::Cause(Cause::Synced { status: ..status::OK, .. })))
        && own.any(|event| matches!(event, Event::Cause(Cause::Boot { .. })))
}

/// Returns the correction that causes the first difference between a run that a version saved and its replay.
pub fn explain<'a>(
    version: Version,
    recorded: impl Iterator<Item = Event<'a>>,
    replayed: impl Iterator<Item = Event<'a>>,
) -> Option<Correction> {
    let (mut recorded, mut replayed) = (recorded.peekable(), replayed.peekable());
    let mut common = Vec::new();
    while recorded.next_if(|event| replayed.peek() == Some(event)).is_some() {
        common.extend(replayed.next());
    }
    let difference = Difference { common, recorded: recorded.next(), replayed: replayed.next() };
    CORRECTIONS.into_iter().find(|correction| correction.since > version && (correction.causes)(&difference))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_sync_explains_only_its_own_server_after_a_restart_in_an_older_run() {
        let synced = |status| Event::Cause(Cause::Synced { node: 1, boot: 1, sync: 0, status });
        let boot = |node| Event::Cause(Cause::Boot { node, survivors: Vec::new() });
        let is_explained = |version, common: [Event<'static>; 2], node| {
            let run = |line| common.clone().into_iter().chain([Event::Effect(Effect::Printed { node, line })]);
            explain(version, run(b"lost"), run(b"kept")).is_some()
        };
        assert!(is_explained(Version::V0_1_2, [synced(status::IO), boot(1)], 1));
        assert!(!is_explained(Version::V0_1_3, [synced(status::IO), boot(1)], 1));
        assert!(!is_explained(Version::V0_1_2, [synced(status::OK), boot(1)], 1));
        assert!(!is_explained(Version::V0_1_2, [boot(1), synced(status::IO)], 1));
        assert!(!is_explained(Version::V0_1_2, [synced(status::IO), boot(2)], 2));
    }
}
