//! Explains why the replay of an old run differs from its file.
//!
//! A saved cluster runs with the quirks of the version that saved it, so it repeats. Only a [`Correction`] applies to
//! every version, because it replaces a result that no real machine gives. It can change a saved run, and [`explain`]
//! then names it.

pub use super::version::Version;

use raftbox_abi::boundary::status;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, NodeId};
use std::fmt;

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
