//! Explains why the replay of an old run differs from its file.
//!
//! A saved cluster runs with the *quirks* of the version that saved it: its old behaviours. So the run repeats. Only a
//! [`Correction`] applies to every version, because it replaces a result that no real machine gives.
//!
//! A correction can therefore change a saved run. The caller of such a replay asks [`explain`], which finds the first
//! differing event, and looks for the symptom of each correction there. An event is a *cause*, such as an arriving
//! datagram, or an *effect*, a node's response. The replay gets the saved causes, so it first differs in an effect.

use super::version::Version;

use raftbox_abi::boundary::status;
use raftbox_event::{Cause, Decision, Effect, Endpoint, Event, NodeId};
use std::fmt;

/// The correction of a wrong result.
#[derive(Clone, Copy, Debug)]
pub struct Correction {
    /// The first version with the right result.
    since: Version,
    /// The right behaviour, in words for the user.
    text: &'static str,
    /// Whether a difference has the symptom of this correction.
    explains: fn(&Difference<'_>) -> bool,
}

impl fmt::Display for Correction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text)
    }
}

/// The first match wins. So corrections that show in the differing event itself come first.
const CORRECTIONS: [Correction; 3] = [
    Correction { since: Version::V0_1_3, text: "a file can shrink on a full disk", explains: truncates_on_a_full_disk },
    Correction {
        since: Version::V0_1_3,
        text: "the built-in client does not take `false` or the status 202 for a success",
        explains: judges_a_refusal,
    },
    Correction {
        since: Version::V0_1_3,
        text: "a failed sync loses no names, and no data in a page that is written again",
        explains: has_restarted_after_a_failed_sync,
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
    /// Returns the node that acts differently. Both runs have the same causes, so one of the two events is its effect.
    fn diverging_node(&self) -> Option<NodeId> {
        self.recorded.iter().chain(&self.replayed).find(|event| matches!(event, Event::Effect(_)))?.node()
    }

    /// Returns the datagram that the last cause has delivered, and the one before it on that link.
    ///
    /// One datagram is not enough, because a reply can end with an empty segment.
    fn last_delivered_datagrams(&self) -> Vec<&[u8]> {
        let last_cause = self.common.iter().rfind(|event| matches!(event, Event::Cause(_)));
        let Some(Event::Cause(Cause::Deliver { message: delivered, .. })) = last_cause else { return Vec::new() };

        // A delivery has only the id of its message. The bytes are in the event that has sent it.
        let mut datagrams = Vec::new();
        for event in self.common.iter().rev() {
            let Event::Effect(Effect::Sent { message, bytes, .. }) = event else { continue };
            let is_same_link = message.from == delivered.from && message.to == delivered.to;
            if is_same_link && message <= delivered {
                datagrams.push(*bytes);
            }
            if datagrams.len() == 2 {
                break;
            }
        }
        datagrams
    }
}

/// Whether the replay truncates a file right after the simulator has decided that the disk is full.
fn truncates_on_a_full_disk(difference: &Difference<'_>) -> bool {
    let full = Decision::Failed { status: status::FULL };
    matches!(difference.common.last(), Some(Event::Cause(Cause::Decide { decision, .. })) if *decision == full)
        && matches!(difference.replayed, Some(Event::Effect(Effect::Truncate { .. })))
}

/// Whether a client prints another result after an HTTP reply with the body `false` or the status 202.
fn judges_a_refusal(difference: &Difference<'_>) -> bool {
    is_client_output(difference.recorded.as_ref())
        && is_client_output(difference.replayed.as_ref())
        && difference.last_delivered_datagrams().into_iter().any(is_refusal)
}

fn is_client_output(event: Option<&Event<'_>>) -> bool {
    match event {
        Some(Event::Effect(Effect::Printed { node, .. })) => matches!(Endpoint::of_node(*node), Endpoint::Client(_)),
        _ => false,
    }
}

fn is_refusal(reply: &[u8]) -> bool {
    ["\r\nfalse", " 202 "].iter().any(|pattern| memchr::memmem::find(reply, pattern.as_bytes()).is_some())
}

/// Whether the diverging server has had a failed sync, and a boot after it.
///
/// A program reads its disk only when it starts, and no event shows the bytes. So any later effect of this server can
/// differ.
fn has_restarted_after_a_failed_sync(difference: &Difference<'_>) -> bool {
    let Some(server) = difference.diverging_node() else { return false };
    let is_failed_sync = |event: &Event<'_>| matches!(event, Event::Cause(Cause::Synced { status: ..status::OK, .. }));

    let server_events = difference.common.iter().filter(|event| event.node() == Some(server));
    let mut since_failure = server_events.skip_while(|event| !is_failed_sync(event));
    since_failure.any(|event| matches!(event, Event::Cause(Cause::Boot { .. })))
}

/// Returns the correction that causes the first difference between a run that a version saved and its replay.
pub fn explain<'a>(
    version: Version,
    recorded: impl Iterator<Item = Event<'a>>,
    replayed: impl Iterator<Item = Event<'a>>,
) -> Option<Correction> {
    let mut recorded = recorded.peekable();
    let mut replayed = replayed.peekable();
    let mut common = Vec::new();
    while recorded.next_if(|event| replayed.peek() == Some(event)).is_some() {
        common.extend(replayed.next());
    }
    let difference = Difference { common, recorded: recorded.next(), replayed: replayed.next() };

    // A correction that the saving version already had cannot be the reason.
    CORRECTIONS.into_iter().find(|correction| correction.since > version && (correction.explains)(&difference))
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
