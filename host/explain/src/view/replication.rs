//! Derives the match and next index that each leader has for its followers from their messages, for the browser.
//!
//! Nodes do not report these indexes. But an append starts at the follower's *next* index, and its answer contains
//! *match* (paper, figure 2). At first a leader probes: *next* stays the same until the follower accepts an append.
//! After that, each append increases *next*, and a rejection decreases it:
//!
//! ```text
//! message                              match   next   mode
//! append prev=6 entries=1              0       7      Probing
//! append-reply short prev=6 last=4     0       5      Probing
//! append prev=4 entries=3              0       5      Probing
//! append-reply ok match=7              7       8      Replicating
//! append prev=7 entries=2              7       10     Replicating
//! ```
//!
//! If the follower needs entries that a snapshot replaced, the leader sends the snapshot until the follower has it all.
//!
//! This works only for nodes that describe their [messages](super::message) in this form, as the built-in one does.

use super::message::{GuestKind, Message, Messages, Shape};
use super::{Seen, View};
use raftbox_event::sorted::Map;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName, NodeId};

/// How a leader sends to a follower.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// One append at a time, to find where the logs agree.
    Probing,
    /// Appends ahead of their answers.
    Replicating,
    /// A snapshot, in parts.
    Snapshot {
        /// The bytes that the follower has confirmed.
        received: u64,
        /// The size of the snapshot in bytes.
        of: u64,
    },
}

/// The progress of a follower, as its leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// How the leader sends to it.
    pub mode: Mode,
    /// The leader.
    pub leader: NodeId,
    /// The leader's term.
    pub term: u64,
    /// The follower.
    pub follower: NodeId,
    /// The match index; 0 if it is unknown.
    pub matched: u64,
    /// The next index.
    pub next: u64,
}

/// A leader's knowledge about a follower, from an event on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct MatchSample {
    event: u64,
    term: u64,
    matched: u64,
    next: u64,
    /// [`Mode::Probing`] until the follower accepts an append after the last rejection.
    mode: Mode,
}

/// A leader and one of its followers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Pair {
    leader: NodeId,
    follower: NodeId,
}

/// The progress of every follower of a run, in order.
#[derive(Clone, Debug, Default)]
pub struct Replications {
    pairs: Map<Pair, Vec<MatchSample>>,
}

impl Replications {
    /// The progress of the followers in this state, for every leader. It includes an old leader that still believes to
    /// lead.
    #[must_use]
    pub fn at(&self, view: &View) -> Vec<Progress> {
        let Some(now) = view.after else { return Vec::new() };
        let mut all = Vec::new();
        for (leader, node) in view.nodes().filter(|(_, node)| node.leads()) {
            for (&Pair { follower, .. }, samples) in self.pairs.iter().filter(|(pair, _)| pair.leader == leader) {
                let past = &samples[..samples.partition_point(|sample| sample.event <= now.event)];
                if let Some(&MatchSample { term, matched, next, mode, .. }) = past.last()
                    && term == node.noted.term
                {
                    all.push(Progress { mode, leader, term, follower, matched, next });
                }
            }
        }
        all
    }

    /// Takes the next event into account; `messages` already contains it.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, messages: &Messages) {
        let event = seen.observed.index;
        // `moot` is set if the simulator has ignored a delivery, for example because the receiver is down.
        let (name, arrives) = match seen.observed.event {
            Event::Effect(Effect::Sent { message, .. }) => (*message, false),
            Event::Cause(Cause::Deliver { message, alterations, .. })
                if seen.moot.is_none() && alterations.is_empty() =>
            {
                (*message, true)
            }
            _ => return,
        };
        let MessageName { from: Endpoint::Node(from), to: Endpoint::Node(to), .. } = name else { return };
        let Some(message) = messages.get(name) else { return };

        // Only what a leader sends or gets changes its knowledge.
        let pair = if arrives { Pair { leader: to, follower: from } } else { Pair { leader: from, follower: to } };
        match (message.guest_kind(), arrives) {
            (GuestKind::Plain(Shape::Heartbeat | Shape::Append(_)), false) => self.sends_append(pair, event, message),
            (GuestKind::Plain(Shape::AppendReply), true) => self.gets_append_reply(pair, event, message),
            (GuestKind::Snapshot, false) => self.sends_snapshot(pair, event, message),
            (GuestKind::SnapshotReply, true) => self.gets_snapshot_reply(pair, event, message),
            _ => {}
        }
    }

    fn sends_append(&mut self, pair: Pair, event: u64, message: &Message) {
        let (Some(term), Some(prev)) = (message.number("term"), message.number("prev")) else { return };
        let last = self.last_sample(pair, term);
        let (matched, mode) = last.map_or((0, Mode::Probing), |sample| (sample.matched, sample.mode));
        // While the leader probes, it waits for the answer before it increases the next index.
        let entries = if mode == Mode::Replicating { message.number("entries").unwrap_or(0) } else { 0 };
        let next = prev.saturating_add(entries).saturating_add(1);
        self.add_sample(pair, MatchSample { event, term, matched, next, mode });
    }

    fn sends_snapshot(&mut self, pair: Pair, event: u64, message: &Message) {
        let (Some(term), Some(last)) = (message.number("term"), message.number("last")) else { return };
        let Some(of) = message.number("of") else { return };
        let before = self.last_sample(pair, term);
        let next = last.saturating_add(1);
        let matched = before.map_or(0, |sample| sample.matched);

        // Parts are sent ahead of their answers, so a part does not say how much the follower has.
        let received = match before {
            Some(MatchSample { mode: Mode::Snapshot { received, .. }, next: same, .. }) if same == next => received,
            _ => 0,
        };
        let mode = Mode::Snapshot { received, of };
        self.add_sample(pair, MatchSample { event, term, matched, next, mode });
    }

    fn gets_snapshot_reply(&mut self, pair: Pair, event: u64, message: &Message) {
        let Some(received) = message.number("received") else { return };
        let Some(last) = message.number("term").and_then(|term| self.last_sample(pair, term)) else { return };
        if let (Mode::Snapshot { of, .. }, Some(end)) = (last.mode, message.number("last"))
            && last.next == end.saturating_add(1)
        {
            self.add_sample(pair, MatchSample { event, mode: Mode::Snapshot { received, of }, ..last });
        }
    }

    fn gets_append_reply(&mut self, pair: Pair, event: u64, message: &Message) {
        let Some(term) = message.number("term") else { return };
        let Some(last) = self.last_sample(pair, term) else { return };
        if let Some(index) = message.number("match") {
            // An answer that a later one overtook does not decrease the index.
            if index >= last.matched {
                let next = last.next.max(index.saturating_add(1));
                let needs_snapshot = matches!(last.mode, Mode::Snapshot { .. }) && index.saturating_add(1) < last.next;
                let mode = if needs_snapshot { last.mode } else { Mode::Replicating };
                self.add_sample(pair, MatchSample { event, matched: index, next, mode, ..last });
            }
            return;
        }

        // A rejection names the first index of the conflicting term, or the end of a log that is too short.
        let Some(prev) = message.number("prev") else { return };
        let retry = match (message.number("first"), message.number("last")) {
            (Some(first), _) => first,
            (None, Some(end)) => end.saturating_add(1),
            (None, None) => return,
        };

        // The leader ignores the rejection of an append that it has since replaced.
        let is_current = match last.mode {
            Mode::Probing => prev.saturating_add(1) == last.next,
            Mode::Replicating => true,
            Mode::Snapshot { .. } => false,
        };
        if is_current && last.matched < prev && prev < last.next {
            let next = retry.max(last.matched.saturating_add(1)).min(prev);
            self.add_sample(pair, MatchSample { event, next, mode: Mode::Probing, ..last });
        }
    }

    /// The last state of the pair in this term, if there is one.
    fn last_sample(&self, pair: Pair, term: u64) -> Option<MatchSample> {
        self.pairs.get(&pair)?.last().copied().filter(|sample| sample.term == term)
    }

    /// Adds a state, unless it repeats the last one.
    fn add_sample(&mut self, pair: Pair, sample: MatchSample) {
        let samples = self.pairs.or_default(pair);
        let same = |last: &MatchSample| MatchSample { event: sample.event, ..*last } == sample;
        if !samples.last().is_some_and(same) {
            samples.push(sample);
        }
    }
}

impl std::fmt::Display for Mode {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Probing => f.write_str("probes"),
            Self::Replicating => f.write_str("replicates"),
            Self::Snapshot { received, of } => write!(f, "sends a snapshot, {received} of {of} bytes"),
        }
    }
}
