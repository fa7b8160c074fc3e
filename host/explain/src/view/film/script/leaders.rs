//! Elections, leaders that step down, and membership.

use super::{ScriptLine, Weight, Writer, kind};
use crate::phrases::{self, names, node_names};
use crate::refusals;
use crate::turning::Point;
use crate::view::entry::NOOP;
use crate::view::message::Shape;
use crate::view::milestone::Reason;
use crate::view::tally::Tally;
use raftbox_abi::note::Refusal;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};

/// An election that a node has won. [`What::Leads`](crate::view::milestone::What::Leads) describes the fields.
pub(super) struct Election {
    pub(super) since: Micros,
    pub(super) rival: Option<NodeId>,
    pub(super) after: Option<Micros>,
}

impl Writer<'_> {
    pub(super) fn leads(&self, node: NodeId, event: u64, election: &Election) -> Option<ScriptLine> {
        let Election { since, rival, after } = *election;
        let reach = self.recording.tables().beats.tally(event)?;
        let mut voted = self.recording.tables().messages.granted(node, Shape::VoteReply, since, event);
        voted.retain(|voter| reach.members.voting().has(*voter));
        voted.shared_sort();
        let more = match (rival, after) {
            (Some(rival), _) => format!("S{rival} doesn't know it yet."),
            (None, Some(after)) => format!("The change took {}.", seconds(after)),
            // More votes may be on their way.
            (None, None) => match &voted[..] {
                [] => String::new(),
                [one] => format!("The vote of S{one} was enough."),
                _ => format!("The votes of {} were enough.", node_names(&voted)),
            },
        };
        let because = "A candidate needs the votes of a majority, and each server votes once in a term. So a term has at most \
                       one leader (paper, 5.2).";
        let text = Point::Leads { term: 0 }.clause(format_args!("S{node}")) + ".";
        Some(ScriptLine::new(Weight::Must, text, more, because).mark(format!("S{node} leads")))
    }

    pub(super) fn drops(&self, node: NodeId, entries: &[(u64, u64)], dropped: u64, committed: bool) -> ScriptLine {
        let known = &self.recording.tables().entries;
        let labels = entries.iter().map(|(index, term)| known.label(*index, *term));
        let labels: Vec<String> = labels.filter(|label| label != NOOP).collect();
        let what = match labels.len() as u64 {
            0 => "an entry".into(),
            named if dropped > entries.len() as u64 => format!("{} and {} more", labels.join(", "), dropped - named),
            _ => names(labels),
        };
        let text = format!("S{node} deletes {what}.");
        if committed {
            let because = "A committed entry is on a majority of the servers, and each later leader must have it. Here \
                           one did not.";
            return ScriptLine::new(Weight::Must, text, "But it was committed!", because).mark("deleted");
        }
        let because = format!(
            "The leader's log decides. S{node} replaces each entry that differs from the leader's. Only entries that \
             were never committed can be lost like this (paper, 5.3)."
        );
        ScriptLine::new(Weight::Must, text, "The leader has other entries there.", because)
    }
}

/// The votes that a candidate needs, and the voters that it reaches if they are too few.
fn needs(node: NodeId, reach: Tally) -> String {
    match reach.nodes.len() {
        _ if reach.is_quorum() => format!("It asks for votes, and needs {}.", reach.needed()),
        1 if reach.nodes.has(node) => "It reaches no other voter.".into(),
        _ => format!("It reaches only {} voters, and needs {}.", reach.count(), reach.needed()),
    }
}

pub(super) fn asks(node: NodeId, first: bool, reach: Tally) -> ScriptLine {
    let how = if first {
        "First it only asks whether it would win, so it doesn't disturb the others (a pre-vote; thesis, 9.6)."
    } else {
        "It starts a new term and votes for itself (paper, 5.2)."
    };
    let because =
        format!("S{node}'s timer ran out first. Each server waits for a random time, so usually only one asks. {how}");
    ScriptLine::new(Weight::Must, format!("S{node} hears no leader."), needs(node, reach), because)
}

pub(super) fn asks_again(node: NodeId, reach: Tally) -> ScriptLine {
    let (weight, more) = if reach.is_quorum() {
        (Weight::Must, "Nobody got enough votes.".into())
    } else {
        (Weight::Once, needs(node, reach))
    };
    let because =
        "Each attempt is for a new term. Timeouts are random, so two servers rarely keep asking at the same time.";
    ScriptLine::new(weight, format!("S{node} asks again."), more, because).of(kind::ASKS_AGAIN)
}

pub(super) fn forced_to_ask(node: NodeId, reach: Tally) -> ScriptLine {
    let because = "Any server may ask for votes at any time. It starts a new term, so the others leave their leader. \
                   They vote for it if its log is as complete as their own (paper, 5.4.1).";
    ScriptLine::new(Weight::Now, format!("S{node}'s timer runs out early."), needs(node, reach), because)
}

pub(super) fn denies(node: NodeId, candidate: NodeId, refusal: &Refusal) -> Option<ScriptLine> {
    let (more, because) = refusals::caption(node, candidate, refusal)?;
    Some(ScriptLine::new(Weight::May, format!("S{node} denies S{candidate} its vote."), more, because))
}

pub(super) fn hands_over(leader: NodeId, node: NodeId) -> ScriptLine {
    let because = "A leader can choose its successor: it brings the log of that server up to date, and tells it to ask \
                   for votes at once (thesis, 3.10).";
    ScriptLine::new(
        Weight::Must,
        format!("S{leader} transfers leadership to S{node}."),
        format!("S{node} asks for votes at once."),
        because,
    )
}

pub(super) fn steps_down(node: NodeId, reason: Reason) -> ScriptLine {
    let (more, because) = match reason {
        Reason::Newer => (
            "It discovers a newer term.",
            "The highest term wins. That is how an old leader learns that the others have moved on (paper, 5.1).",
        ),
        Reason::Alone => (
            "It no longer hears a majority.",
            "A leader without a majority can't decide anything. It gives up, so that its clients look for another one \
             (thesis, 6.2).",
        ),
        Reason::Disk => (
            "Its disk doesn't answer.",
            "A leader that can't save anything only holds the others up, so it lets another one lead.",
        ),
        Reason::Removed => (
            "It is no longer a member.",
            "A leader that removes itself keeps leading until the change is committed. Then it steps down (thesis, \
             4.2.2).",
        ),
    };
    ScriptLine::new(Weight::Must, format!("S{node} steps down."), more, because)
}

pub(super) fn members(node: NodeId, voters: &[NodeId], learners: &[NodeId], joint: bool) -> ScriptLine {
    let because = if joint {
        "While several members change, each decision needs a majority of the old voters and one of the new ones. So \
         the two groups can't decide apart (paper, 6)."
    } else {
        "One voter changes at a time. So each majority of the old voters shares a server with each majority of the new \
         ones (thesis, 4.1)."
    };
    let members = phrases::members(voters, &[], learners);
    let more =
        if joint { "Old and new voters both count now.".into() } else { format!("The cluster now has {members}.") };
    ScriptLine::new(Weight::Must, format!("S{node} changes the members."), more, because).mark("members")
}
