//! Writes that are shown in full, and important messages.

use super::{ScriptLine, Weight, Writer, count, kind, lasts, upper};
use crate::view::band::Fault;
use crate::view::client::{Attempt, Operation, Outcome};
use crate::view::film::followed_write;
use crate::view::film::pace::Claim;
use crate::view::message::{Message, Shape};
use crate::view::milestone::{Milestone, What};
use crate::view::{EventRef, in_order, label};
use raftbox_event::sorted::Set;
use raftbox_event::{Micros, NodeId};
use raftbox_observe::members::NodeSet;

/// The first time between two writes that are shown in full. It grows later.
const WRITE_EVERY: Micros = 1_200_000;
/// The number of writes that are shown in full before they become rarer.
const WRITES: u32 = 3;
/// A write to a new key is shown if there was none for this time.
const NEW_AFTER: Micros = 800_000;
/// If a run has at most this number of requests, each one is shown.
const FEW: usize = 12;
/// A write that takes longer waits for something else, which the film shows instead.
const WRITE_WITHIN: Micros = 60_000;
/// The time before a write in which an explanation is shown. The leader sends heartbeats meanwhile.
const QUIET: Micros = 60_000;

impl Writer<'_> {
    /// Chooses the writes that are shown in full: one after each election, and fewer later. Before some of them, while only heartbeats
    /// are under way, it is time for an idea of what to try, or for an explanation of the picture.
    pub(super) fn writes(&mut self, detail: u64, ideas: Vec<ScriptLine>) {
        let entries = &self.recording.tables().entries;
        let leads = |beat: &&Milestone| matches!(beat.what, What::Leads { .. });
        let turns: Vec<Micros> =
            self.recording.tables().beats.all().iter().filter(leads).map(|beat| beat.moment.at).collect();
        let operations = self.recording.tables().operations.clients().flat_map(|(_, operations)| operations);
        let fits = |operation: &Operation| {
            let done = operation.ended.as_ref().filter(|(_, outcome)| matches!(outcome, Outcome::Done(_)));
            let quick = done.is_some_and(|(ended, _)| ended.at - operation.asked.at < WRITE_WITHIN);
            quick && followed_write::writes(entries, operation) && operation.attempts.len() == 1
        };
        let all = in_order(operations.collect(), |operation| operation.asked.event);
        let (are_few, mut ideas, mut explained) = (all.len() <= FEW, ideas.into_iter().peekable(), 0);
        let (mut due, mut turn, mut shown, mut busy) = (0, 0, 0_u32, 0);
        let (mut keys, mut newest, mut slow) = (Set::default(), 0, 0);
        for operation in all {
            let (asked, ended) =
                (operation.asked.at, operation.ended.as_ref().map_or(Micros::MAX, |(ended, _)| ended.at));
            let quiet = (asked.saturating_sub(QUIET).max(busy).min(asked), asked);
            busy = busy.max(ended.min(asked + WRITE_WITHIN));
            if are_few {
                self.claim(asked, ended.clamp(asked + 1, asked + WRITE_WITHIN), lasts::WRITE);
            }
            if !fits(operation) {
                continue;
            }
            let passed = turns.partition_point(|turn| *turn <= asked);
            let is_first = passed != turn;
            if is_first {
                (turn, shown, due) = (passed, shown / 2, due.min(asked));
            }
            // Users who write to a new key want to see it. At first every key is new.
            let is_new = keys.insert(entries.command(operation.client, operation.number).as_ref().map(label::key));
            let is_late = is_new && asked > newest + NEW_AFTER;
            newest = if is_new { asked } else { newest };
            if asked < due && !is_late && !are_few {
                continue;
            }
            shown += 1;
            let every = WRITE_EVERY << shown.saturating_sub(WRITES).min(3);
            due = asked + every * (100 - detail) / 100;
            // After an election, people still read about that.
            if quiet.1 - quiet.0 >= QUIET / 2 && !are_few && !is_first {
                let idea = ideas.next_if(|idea| idea.moment.at <= quiet.0);
                let aside = idea.or_else(|| {
                    explained += 1;
                    self.explanation(explained, operation)
                });
                if let (Some(aside), Some(event)) = (aside, self.recording.event_at(quiet.0)) {
                    self.claim(quiet.0, quiet.1, lasts::ASIDE);
                    self.script.calm.push(vec![aside.at(EventRef { event, at: quiet.0 })]);
                }
            }
            self.claim(asked, ended, lasts::WRITE);
            let caption = super::writes::caption(self.recording, operation);
            slow += 1;
            if slow <= WRITES || is_late {
                self.copies(operation, ended);
            }
            self.script.calm.push(vec![if slow <= WRITES || are_few || is_late {
                caption
            } else {
                caption.of(kind::BRIEF)
            }]);
        }
    }

    /// Time nearly stops when another voter has the entry, up to a majority.
    fn copies(&mut self, operation: &Operation, ended: Micros) {
        let tables = self.recording.tables();
        let request = tables.entries.request_of(operation.client, operation.number);
        let Some((index, term)) = request.and_then(|request| request.entry) else { return };
        let Some((leader, appended)) = tables.entries.get(index, term).map(|entry| entry.first) else { return };
        let members = self.recording.view(appended.event).members_of(leader);
        let mut have = NodeSet::only(leader);
        for message in tables.messages.sent_between(operation.asked.at, ended) {
            let confirms = message.shape() == Shape::AppendReply
                && message.number("match").is_some_and(|matched| matched >= index);
            let more = have | NodeSet::only(message.name.from.program()) & members.voting();
            if confirms && more != have && !members.is_quorum(have) {
                have = more;
                let at = message.sent.at;
                self.claim(at, at, if members.is_quorum(have) { lasts::MAJORITY } else { lasts::COPY });
            }
        }
    }

    /// The explanation of the picture that comes at this place, before a write.
    fn explanation(&self, place: u32, operation: &Operation) -> Option<ScriptLine> {
        let node = operation.attempts.first().map_or(0, |attempt| attempt.to);
        let members = || self.recording.view(operation.asked.event).members().all().len() as usize;
        let calm = |text: String, more: String, because: &str| {
            Some(ScriptLine::new(Weight::Calm, text, more, because).of(kind::LEADER))
        };
        match place {
            1 => calm(
                format!("{} servers keep the same data.", upper(&count(members()))),
                format!("S{node} leads them."),
                "If one server fails, the others still have each committed write. The hard part is to agree on the order of \
                 the writes, so one of them leads. The rules for that are called Raft.",
            ),
            2 => calm(
                "The rings are timers.".into(),
                "A message from a leader refills one.".into(),
                "An empty ring means: no word from the leader for too long. Then this server asks for votes. Crash the \
                 leader to see it.",
            ),
            3 => calm(
                "Each row is the log of a server.".into(),
                "Filled entries are committed.".into(),
                "Every server keeps the same entries in the same order. Servers that apply them in this order have the \
                 same data.",
            ),
            _ => None,
        }
    }

    /// Claims time for the messages of elections, and for all others if the film shows every event.
    pub(super) fn messages(&mut self, detail: u64) {
        let tables = self.recording.tables();
        let elections = tables.beats.all().iter().filter_map(|beat| match beat.what {
            What::Leads { since, .. } => Some((since, beat.moment.at)),
            _ => None,
        });
        let any = lasts::ANY_MESSAGE * detail.pow(3) / 1_000_000;
        let shapes = [Shape::PreVote, Shape::PreVoteReply, Shape::Vote, Shape::VoteReply];
        let mut claims = Vec::new();
        for (from, until) in elections {
            let votes = tables.messages.sent_between(from, until + 1).iter();
            let votes = votes.filter(|message| shapes.contains(&message.shape()));
            claims.extend(votes.filter_map(|message| flight(message, lasts::MESSAGE)));
        }
        if any > 0 {
            claims.extend(tables.messages.all().iter().filter_map(|message| flight(message, any)));
        }
        self.script.claims.extend(claims);
    }

    /// A client tries another node, because it got no answer.
    pub(super) fn retries(&self, operation: &Operation, attempt: &Attempt, until: Micros, to: NodeId) -> ScriptLine {
        let (client, from) = (operation.client, attempt.to);
        let mut bands = self.recording.tables().bands.between(attempt.asked.at, until);
        let why = if bands.any(|band| band.fault == Fault::Down(from)) {
            format!("S{from} was down. It may have stored the request before.")
        } else {
            format!("The request or the answer got lost, or S{from} can't reach a majority.")
        };
        let because = format!("{why} C{client} can't tell, so it sends the same request again. It counts only once.");
        let text = format!("C{client} gets no answer from S{from}.");
        ScriptLine::new(Weight::Once, text, format!("It tries S{to}."), because)
    }
}

/// The claim of a message's flight.
fn flight(message: &Message, lasts: Micros) -> Option<Claim> {
    let until = message.fates.first()?.moment.at;
    Some(Claim { from: message.sent.at, until: until.max(message.sent.at + 1), lasts })
}
