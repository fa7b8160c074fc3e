//! The time on the screen for messages, and the lines about clients that retry.

use super::writer::{Writer, lasts};
use crate::view::band::Fault;
use crate::view::client::{Attempt, Operation};
use crate::view::film::line::{FilmLine, Weight};
use crate::view::message::{Message, Shape};
use raftbox_event::{Micros, NodeId};

impl Writer<'_> {
    /// Claims time for the messages of elections, and for all others if the film shows every event.
    pub(super) fn claim_time_for_messages(&mut self, detail: u64) {
        let tables = self.recording.tables();
        for (won, since) in tables.beats.elections() {
            for message in tables.messages.sent_between(since, won.moment.at + 1) {
                if matches!(message.shape(), Shape::PreVote | Shape::PreVoteReply | Shape::Vote | Shape::VoteReply) {
                    self.claim_flight(message, lasts::MESSAGE);
                }
            }
        }
        // The cube keeps ordinary messages fast until the detail is near its maximum of 100.
        let any = lasts::ANY_MESSAGE * detail.pow(3) / 1_000_000;
        if any > 0 {
            tables.messages.all().iter().for_each(|message| self.claim_flight(message, any));
        }
    }

    fn claim_flight(&mut self, message: &Message, lasts: Micros) {
        if let Some(fate) = message.fates.first() {
            self.claim(message.sent.at, fate.moment.at.max(message.sent.at + 1), lasts);
        }
    }

    /// A client tries another node, because it got no answer.
    pub(super) fn retry(&self, operation: &Operation, attempt: &Attempt, until: Micros, to: NodeId) -> FilmLine {
        let (client, from) = (operation.client, attempt.to);
        let mut bands = self.recording.tables().bands.between(attempt.asked.at, until);
        let why = if bands.any(|band| band.fault == Fault::Down(from)) {
            format!("S{from} was down. It may have stored the request before.")
        } else {
            format!("The request or the answer got lost, or S{from} can't reach a majority.")
        };
        let because = format!("{why} C{client} can't tell, so it sends the same request again. It counts only once.");
        let text = format!("C{client} gets no answer from S{from}.");
        FilmLine::new(Weight::Once, text, format!("It tries S{to}."), because)
    }
}
