//! Writes a film's lines about Raft itself: elections, leaders that step down, deleted entries, snapshots and members.
//!
//! A film is the replay of a run in the browser. A line is a candidate for one of its captions, and has three texts:
//!
//! ```text
//! text      S2 hears no leader.
//! more      It asks for votes, and needs 2.
//! because   S2's timer ran out first. ...      the page shows this one on request
//! ```
//!
//! The recording has found the events already, each as a [`Milestone`]. The [`Writer`] also slows the film down for
//! them. A [`Tally`] counts voters, here those that a candidate can reach.

use super::writer::{Writer, screen_time};
use crate::phrases::{self, INSTALLS, names, node_names};
use crate::refusals;
use crate::turning_point::TurningPoint;
use crate::view::film::line::{FilmLine, Weight, kind};
use crate::view::message::Shape;
use crate::view::milestone::{Milestone, Reason, What};
use crate::view::tally::Tally;
use raftbox_abi::note::EntryKind;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};

/// The number of failed campaigns of a node that are shown in slow motion. A cut-off node never stops trying.
const SHOWN_ATTEMPTS: u32 = 2;
/// The minimum time between two failed campaigns that are shown in slow motion.
const FAILED_CAMPAIGN_GAP: Micros = 2_000_000;

impl Writer<'_> {
    /// Claims the time for a milestone, and returns its line if it gets one.
    pub(super) fn milestone(&mut self, Milestone { moment, node, what }: &Milestone) -> Option<FilmLine> {
        let node = *node;
        let at = moment.at;
        match *what {
            What::Asks { since, tries, forced, told_by: transferred_by, first: is_pre_vote, .. } => {
                let reachable = self.recording.tables().beats.tally(moment.event)?;

                // Show the timer run out, faster with each attempt. Freeze if the candidate has no chance.
                self.slow_down(since, at, screen_time::SILENCE / Micros::from(tries));
                if tries == 1 && !reachable.is_quorum() && at >= self.next_failed_campaign {
                    self.next_failed_campaign = at + FAILED_CAMPAIGN_GAP;
                    self.freeze(at, 3 * screen_time::FREEZE);
                }

                if let Some(leader) = transferred_by {
                    return Some(transfers(leader, node));
                }
                match tries {
                    _ if forced => Some(forced_to_ask(node, reachable)),
                    1 => Some(asks(node, is_pre_vote, reachable)),
                    2 => Some(asks_again(node, reachable)),
                    _ => None,
                }
            }
            What::Leads { since, rival, after: time_without_leader, .. } => {
                self.slow_down(since, at, screen_time::VOTES);
                self.freeze(at, screen_time::FREEZE);
                self.leader = Some(node);

                // A rival is an older leader that has not stepped down.
                let more = match (rival, time_without_leader) {
                    (Some(rival), _) => format!("S{rival} doesn't know it yet."),
                    (None, Some(time)) => format!("The change took {}.", seconds(time)),
                    (None, None) => self.deciding_votes(node, since, moment.event)?,
                };
                Some(leads(node, more))
            }
            What::Denies { candidate, since, tries, ref refusal } => {
                // A denied vote does not matter if the candidate wins anyway.
                if tries > SHOWN_ATTEMPTS
                    || since < self.next_failed_campaign
                    || self.winners.contains(&(candidate, since))
                {
                    return None;
                }
                self.next_failed_campaign = at + FAILED_CAMPAIGN_GAP;
                self.slow_down(since, at, screen_time::DENIAL);
                self.freeze(at, 2 * screen_time::FREEZE);

                let (more, because) = refusals::caption(node, candidate, refusal)?;
                let weight = if tries == 1 { Weight::Must } else { Weight::May };
                Some(FilmLine::new(weight, format!("S{node} denies S{candidate} its vote."), more, because))
            }
            What::StepsDown(reason) => {
                self.freeze(at, screen_time::FREEZE / 2);
                if self.leader == Some(node) {
                    self.leader = None;
                }
                Some(steps_down(node, reason))
            }
            What::Drops { ref entries, count, committed } => Some(self.drops(node, entries, count, committed)),
            What::Installs { index } => Some(installs(node, index)),
            What::Members { ref voters, ref learners, joint } => Some(members(node, voters, learners, joint)),
        }
    }

    /// Names the votes that had arrived when a node won in this event. More may be on their way.
    fn deciding_votes(&self, node: NodeId, since: Micros, event: u64) -> Option<String> {
        let reachable = self.recording.tables().beats.tally(event)?;
        let mut voted = self.recording.tables().messages.granted(node, Shape::VoteReply, since, event);
        voted.retain(|voter| reachable.members.voting().has(*voter));
        voted.shared_sort();
        Some(match &voted[..] {
            [] => String::new(),
            [one] => format!("The vote of S{one} was enough."),
            _ => format!("The votes of {} were enough.", node_names(&voted)),
        })
    }

    /// A node deletes `count` entries. `first_entries` has the index and the term of the first few.
    fn drops(&self, node: NodeId, first_entries: &[(u64, u64)], count: u64, committed: bool) -> FilmLine {
        // No-op entries mean nothing to the viewer, so only the others get their names.
        let entries = &self.recording.tables().entries;
        let mut labels = Vec::new();
        for &(index, term) in first_entries {
            if entries.get(index, term).is_none_or(|entry| entry.kind != EntryKind::Noop) {
                labels.push(entries.label(index, term));
            }
        }
        let what = if labels.is_empty() {
            "an entry".into()
        } else if count > first_entries.len() as u64 {
            format!("{} and {} more", labels.join(", "), count - labels.len() as u64)
        } else {
            names(labels)
        };

        let text = format!("S{node} deletes {what}.");
        if committed {
            let because = "A committed entry is on a majority of the servers, and each later leader must have it. Here \
                           one did not.";
            return FilmLine::new(Weight::Must, text, "But it was committed!", because).with_mark("deleted");
        }
        let because = format!(
            "The leader's log decides. S{node} replaces each entry that differs from the leader's. Only entries that \
             were never committed can be lost like this (paper, 5.3)."
        );
        FilmLine::new(Weight::Must, text, "The leader has other entries there.", because)
    }
}

/// The votes that a candidate needs, and the voters that it reaches if they are too few.
fn describe_needed_votes(node: NodeId, reachable: Tally) -> String {
    if reachable.is_quorum() {
        return format!("It asks for votes, and needs {}.", reachable.needed());
    }
    if reachable.nodes.len() == 1 && reachable.nodes.has(node) {
        return "It reaches no other voter.".into();
    }
    format!("It reaches only {} voters, and needs {}.", reachable.count(), reachable.needed())
}

fn asks(node: NodeId, is_pre_vote: bool, reachable: Tally) -> FilmLine {
    let how = if is_pre_vote {
        "First it only asks whether it would win, so it doesn't disturb the others (a pre-vote; thesis, 9.6)."
    } else {
        "It starts a new term and votes for itself (paper, 5.2)."
    };
    let because =
        format!("S{node}'s timer ran out first. Each server waits for a random time, so usually only one asks. {how}");
    FilmLine::new(Weight::Must, format!("S{node} hears no leader."), describe_needed_votes(node, reachable), because)
}

fn asks_again(node: NodeId, reachable: Tally) -> FilmLine {
    let (weight, more) = if reachable.is_quorum() {
        (Weight::Must, "Nobody got enough votes.".into())
    } else {
        (Weight::Once, describe_needed_votes(node, reachable))
    };
    let because =
        "Each attempt is for a new term. Timeouts are random, so two servers rarely keep asking at the same time.";
    FilmLine::new(weight, format!("S{node} asks again."), more, because).with_kind(kind::ASKS_AGAIN)
}

/// A node that has a leader campaigns, because its clock has been set ahead.
fn forced_to_ask(node: NodeId, reachable: Tally) -> FilmLine {
    let because = "Any server may ask for votes at any time. It starts a new term, so the others leave their leader. \
                   They vote for it if its log is as complete as their own (paper, 5.4.1).";
    FilmLine::new(
        Weight::Now,
        format!("S{node}'s timer runs out early."),
        describe_needed_votes(node, reachable),
        because,
    )
}

fn leads(node: NodeId, more: String) -> FilmLine {
    let because = "A candidate needs the votes of a majority, and each server votes once in a term. So a term has at most \
                   one leader (paper, 5.2).";
    // With the term 0, the clause names no term.
    let text = TurningPoint::Leads { term: 0 }.clause(format_args!("S{node}")) + ".";
    FilmLine::new(Weight::Must, text, more, because).with_mark(format!("S{node} leads"))
}

fn installs(node: NodeId, index: u64) -> FilmLine {
    let because = format!(
        "A log can't grow forever. So a server saves its data as a snapshot, and deletes the entries behind it. A server \
         that is too far behind gets the snapshot, here up to entry {index} (paper, 7)."
    );
    let more = "The log entries that it missed are gone.";
    FilmLine::new(Weight::May, format!("S{node} {INSTALLS}."), more, because).with_mark("snapshot")
}

fn transfers(leader: NodeId, node: NodeId) -> FilmLine {
    let because = "A leader can choose its successor: it brings the log of that server up to date, and tells it to ask \
                   for votes at once (thesis, 3.10).";
    let text = format!("S{leader} transfers leadership to S{node}.");
    FilmLine::new(Weight::Must, text, format!("S{node} asks for votes at once."), because)
}

fn steps_down(node: NodeId, reason: Reason) -> FilmLine {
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
    FilmLine::new(Weight::Must, format!("S{node} steps down."), more, because)
}

fn members(node: NodeId, voters: &[NodeId], learners: &[NodeId], joint: bool) -> FilmLine {
    let because = if joint {
        "While several members change, each decision needs a majority of the old voters and one of the new ones. So \
         the two groups can't decide apart (paper, 6)."
    } else {
        "One voter changes at a time. So each majority of the old voters shares a server with each majority of the new \
         ones (thesis, 4.1)."
    };
    let members = phrases::describe_members(voters, &[], learners);
    let more =
        if joint { "Old and new voters both count now.".into() } else { format!("The cluster now has {members}.") };
    FilmLine::new(Weight::Must, format!("S{node} changes the members."), more, because).with_mark("members")
}
