//! Judges the timers of a script by comparing its own times with each other.
//!
//! A script can count ticks, compare a deadline, or check a flag after each sleep, so no variable shows its timer. To
//! learn whether a message restarts that timer, three runs differ only in this message: it arrives early, late, or
//! never. Each run has the same random numbers. These are typical times of the server's next election:
//!
//! ```text
//!                                   never     early     late
//! the message restarts a timer      230 ms    170 ms    270 ms
//! it sets a flag                    230 ms    410 ms    410 ms
//! it does neither                   230 ms    230 ms    230 ms
//! ```
//!
//! A restarted timer counts from the message, so the election moves with its arrival. It can even come sooner than
//! without the message, because the restart draws a new random timeout. A flag makes the script sleep once more, so the
//! election is a whole timeout later, whenever the message arrives.

use super::mistake::{Mistake, Rule, WrongStep};
use super::reaction::{Reaction, Situation};
use super::transcript::{Action, Record};
use raftbox_abi::note::Role;
use raftbox_check::duties::{Duty, MissedDuty};
use raftbox_event::units::seconds;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::scripts::MessageKind;

/// The times of a server's next election in the three runs.
pub(super) struct Timeouts {
    pub(super) never: Micros,
    pub(super) early: Micros,
    pub(super) late: Micros,
    /// The time between the early and the late arrival.
    pub(super) delay: Micros,
}

/// Returns the rule for the timer of the server that has got a message, if figure 2 has one.
pub(super) fn rule_for(reaction: &Reaction<'_>, situation: Situation) -> Option<Rule> {
    let is_vote_granted = situation == Situation::WorthyCandidate && reaction.agrees();
    if situation == Situation::Leader || is_vote_granted {
        return Some(Rule::RestartTimer);
    }

    // A server that steps down may start a new timer.
    let steps_down = !reaction.was_follower() && reaction.message.term > reaction.before.term;
    (!steps_down).then_some(Rule::KeepTimer)
}

/// Checks one of the two rules for the election timer. `reaction` is that to the early message.
pub(super) fn check_restart(
    reaction: &Reaction<'_>,
    rule: Rule,
    timeouts: &Timeouts,
    election_min: Micros,
) -> Result<(), Mistake> {
    let Timeouts { never, early, late, delay } = *timeouts;
    let Reaction { node, peer, arrival, .. } = *reaction;
    let step = match reaction.message.kind {
        MessageKind::RequestVote { .. } if reaction.agrees() => format!("granted its vote to S{peer}"),
        MessageKind::RequestVote { .. } => format!("denied its vote to S{peer}"),
        _ if rule == Rule::KeepTimer => format!("got AppendEntries of an earlier term from S{peer}"),
        _ if reaction.agrees() => format!("accepted AppendEntries of its leader S{peer}"),
        _ => format!("rejected AppendEntries of its leader S{peer}"),
    };

    let has_no_effect = early == never && late == never;

    // A script may draw a random number for the message without a restart, which also changes the time. So only two
    // patterns prove a restart. Either the election moves with the message, by more than half of `delay`, as in the
    // first row of the table above. Or it comes at least one shortest timeout later, as in the second row.
    let follows_message = late > early + delay / 2;
    let adds_timeout = early >= never + election_min;

    let (effect, comparison) = match rule {
        Rule::RestartTimer if has_no_effect => {
            ("but its election timer ran on", "it does so at the same time without that message".to_owned())
        }
        Rule::KeepTimer if follows_message => {
            ("and restarted its election timer", "its timer has counted from that message".to_owned())
        }
        Rule::KeepTimer if adds_timeout => {
            ("and restarted its election timer", format!("without that message, it does so at {}", seconds(never)))
        }
        _ => return Ok(()),
    };

    let sentence = format!("S{node} {step}, {effect}");
    let timeout = reaction.timeout().map(|moment| (moment, format!("S{node} times out; {comparison}")));
    let steps = [(arrival, sentence.clone())].into_iter().chain(timeout).collect();
    Err(Mistake::Wrong(WrongStep { arrival: Some(arrival), steps, ..WrongStep::new(rule, node, arrival, sentence) }))
}

/// Checks that the elections of a server without any peer come at different intervals.
pub(super) fn check_random(transcript: &[Record], node: NodeId) -> Result<(), Mistake> {
    // Every campaign has a term after 0, so this selects all campaigns of the node.
    let campaigns = transcript.iter().filter(|record| record.node == node && record.is_campaign_after(0));
    let moments = Vec::from_iter(campaigns.map(|record| record.moment));
    let intervals = Vec::from_iter(moments.array_windows().map(|[earlier, later]| later.at - earlier.at));

    match intervals.as_slice() {
        [first, others @ ..] if !others.is_empty() && others.iter().all(|other| other == first) => {
            let sentence =
                format!("S{node} began {} elections, each {} after the one before", moments.len(), seconds(*first));
            Err(Mistake::Wrong(WrongStep::new(Rule::RandomTimeout, node, moments[1], sentence)))
        }
        _ => Ok(()),
    }
}

/// Checks that the first leader of a run does not wait a whole interval of its own before its first heartbeat.
pub(super) fn check_first_heartbeat(transcript: &[Record]) -> Result<(), Mistake> {
    let is_election = |record: &Record| matches!(record.action, Action::Role { role: Role::Leader, .. });
    let mut records = transcript.iter().skip_while(|record| !is_election(record));
    let Some(election) = records.next() else { return Ok(()) };

    let own_records = records.filter(|record| record.node == election.node);
    let leadership = own_records.take_while(|record| !matches!(record.action, Action::Role { .. }));
    let heartbeats = Vec::from_iter(leadership.filter_map(|record| match record.action {
        Action::Send { peer, message, .. } if matches!(message.kind, MessageKind::Append { .. }) => {
            Some((peer, record.moment.at))
        }
        _ => None,
    }));
    let Some(&(peer, first_at)) = heartbeats.first() else { return Ok(()) };

    let times = Vec::from_iter(heartbeats.iter().filter(|(to, _)| *to == peer).map(|(_, at)| *at));
    let interval = times.array_windows().map(|[earlier, later]| later - earlier).max();
    let waited = first_at - election.moment.at;
    if interval.is_some_and(|interval| waited >= interval) {
        let duty = MissedDuty::new(Duty::Heartbeat, election.node);
        return Err(Mistake::Missing(MissedDuty { peer, moment: election.moment, waited, ..duty }));
    }
    Ok(())
}
