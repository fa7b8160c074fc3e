//! The fact behind each sentence of a film. A sentence is shown only while its fact holds.
//!
//! The [`kind`](ScriptLine::kind) of a sentence and its event name the fact: a beat, the start or the end of a fault, or an operation.

use super::followed_write::FollowedWrite;
use super::script::{ScriptLine, Weight, kind};
use crate::turning::Point;
use crate::view::band::{Band, Fault};
use crate::view::client::Operation;
use crate::view::milestone::What;
use crate::view::tally::Tally;
use crate::view::{Recording, View};
use raftbox_abi::note::Role;
use raftbox_event::NodeId;

/// How much of a sentence is true.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Truth {
    Whole,
    /// Only its first part.
    Text,
    Nothing,
}

fn truth(text: bool, more: bool) -> Truth {
    match (text, more) {
        (true, true) => Truth::Whole,
        (true, false) => Truth::Text,
        (false, _) => Truth::Nothing,
    }
}

fn role(view: &View, node: NodeId) -> Option<Role> {
    view.node(node).filter(|node| node.noted.state.is_up())?.noted.role
}

fn is_asking(view: &View, node: NodeId) -> bool {
    matches!(role(view, node), Some(Role::Candidate | Role::PreCandidate))
}

/// A sentence with the state of the run.
struct Moment<'a> {
    recording: &'a Recording,
    view: &'a View,
    /// The events of the sentence and of the state.
    since: u64,
    now: u64,
}

impl Moment<'_> {
    fn is_between(&self, event: u64) -> bool {
        (self.since + 1..=self.now).contains(&event)
    }

    fn bands(&self) -> impl Iterator<Item = &Band> {
        self.recording.tables().bands.all()
    }

    /// The spans in which a node or a link does not work at all.
    fn outages(&self) -> impl Iterator<Item = &Band> {
        self.bands()
            .filter(|band| matches!(band.fault, Fault::Down(_) | Fault::Paused(_) | Fault::Split(_) | Fault::Cut(_)))
    }

    /// Whether the attempt of the sentence is the last one of its operation, and has no outcome yet.
    fn is_retrying(&self) -> bool {
        let operations = &self.recording.tables().operations;
        let waits = |one: &Operation| {
            one.outcome(self.now).is_none()
                && one.attempts(self.now).last().is_some_and(|last| last.asked.event == self.since)
        };
        operations.clients().filter_map(|(client, _)| operations.current(client, self.now)).any(waits)
    }

    /// Whether the node that appended a write still leads, reaches no majority, and has not committed it.
    fn is_stuck(&self, write: &FollowedWrite) -> bool {
        self.recording.tables().entries.get(write.index, write.term).is_some_and(|entry| {
            let (node, _) = entry.first;
            role(self.view, node) == Some(Role::Leader)
                && self.view.node(node).is_some_and(|node| node.noted.commit < write.index)
                && !Tally::reached(node, self.view).is_quorum()
        })
    }

    /// Whether the voters that the sentence counts, if any, are still the same.
    fn still_counts(&self, now: Tally) -> bool {
        self.recording.tables().beats.tally(self.since).is_none_or(|then| then == now)
    }

    /// Whether a node has been elected since the sentence.
    fn has_election(&self) -> bool {
        let beats = self.recording.tables().beats.all();
        let later = beats[beats.partition_point(|beat| beat.moment.event <= self.since)..].iter();
        later.take_while(|beat| beat.moment.event <= self.now).any(|beat| matches!(beat.what, What::Leads { .. }))
    }

    /// Whether a node or a link has failed or come back since the sentence. The links of one step change at one time.
    fn has_other_faults(&self, at: u64) -> bool {
        self.outages()
            .flat_map(|band| band.until.into_iter().chain([band.from]))
            .any(|change| change.at > at && self.is_between(change.event))
    }

    fn of_beat(&self) -> Truth {
        let Some(beat) = self.recording.tables().beats.of(self.since) else { return Truth::Whole };
        let (view, node) = (self.view, beat.node);
        match beat.what {
            What::Asks { .. } => {
                truth(is_asking(view, node), !self.has_election() && self.still_counts(Tally::reached(node, view)))
            }
            What::Denies { candidate, .. } => {
                truth(is_asking(view, candidate) && view.is_up(node), !self.has_election())
            }
            What::Leads { rival, .. } => {
                let is_unaware = |rival| role(view, rival) == Some(Role::Leader);
                truth(view.leader() == Some(node), rival.is_none_or(is_unaware))
            }
            What::StepsDown(_) => truth(role(view, node).is_some_and(|role| role != Role::Leader), true),
            What::Drops { .. } | What::Installs { .. } => truth(view.is_up(node), true),
            What::Members { .. } => truth(view.leader() == Some(node), true),
        }
    }

    fn of(&self, told: &ScriptLine) -> Truth {
        let is_quiet = || !self.has_election() && !self.has_other_faults(told.moment.at);
        match told.kind {
            kind::START => truth(!self.has_election(), true),
            kind::BEAT | kind::ASKS_AGAIN => self.of_beat(),
            kind::FAULT | kind::DISK | kind::CLOCK | kind::LATE => {
                let lasts = |band: &Band| {
                    band.from.event == self.since && band.until.is_none_or(|until| until.event > self.now)
                };
                truth(self.bands().any(lasts), is_quiet() && self.still_counts(Tally::up(self.view)))
            }
            kind::REPAIR | kind::LEADS_ON => {
                let ended = self.bands().find(|band| band.until.is_some_and(|until| until.event == self.since));
                let node = ended.and_then(|band| band.fault.node());
                let is_again = |band: &Band| band.fault.node() == node && self.is_between(band.from.event);
                let leads = node.is_some_and(|node| role(self.view, node) == Some(Role::Leader));
                truth(!self.outages().any(is_again), is_quiet() && (leads || told.kind == kind::REPAIR))
            }
            kind::RETRY => truth(self.is_retrying(), true),
            kind::STUCK => truth(told.subject.as_ref().is_some_and(|write| self.is_stuck(write)), true),
            kind::LEADER => truth(true, !self.has_election() && self.view.leader().is_some()),
            _ => Truth::Whole,
        }
    }
}

/// Returns the part of a sentence that is true in a state of the run.
pub(super) fn true_part(told: &ScriptLine, recording: &Recording, view: &View) -> Option<ScriptLine> {
    let (since, now) = (told.moment.event, view.after.map_or(0, |moment| moment.event));
    if since > now {
        return None;
    }
    match (Moment { recording, view, since, now }).of(told) {
        Truth::Whole => Some(told.clone()),
        Truth::Text => Some(ScriptLine { more: String::new(), ..told.clone() }),
        Truth::Nothing => None,
    }
}

/// Returns a sentence about the state itself, for the time in which no other one is true.
pub(super) fn state(recording: &Recording, view: &View) -> ScriptLine {
    let leads = view.leader().and_then(|leader| Some((leader, view.node(leader)?.noted.term)));
    let text = match leads {
        _ if recording.tables().programs.is_some() => String::new(),
        Some((leader, term)) => Point::Leads { term }.clause(format_args!("S{leader}")) + ".",
        None => "Nobody leads.".into(),
    };
    ScriptLine { moment: view.after.unwrap_or_default(), ..ScriptLine::new(Weight::May, text, "", "") }
}
