//! Slows a film down so that the viewer can see messages fly, and writes the lines about clients that retry.
//!
//! A film is the replay of a run in the browser, and a line is a candidate for one of its captions.

use super::writer::{Writer, screen_time};
use crate::film::FULL_DETAIL;
use crate::film::line::{FilmLine, Weight};
use raftbox_event::{Micros, NodeId};
use raftbox_explain::view::band::Fault;
use raftbox_explain::view::client::{Attempt, Operation};
use raftbox_explain::view::message::{Message, Shape};

impl Writer<'_> {
    /// Slows the film down for the messages of elections. The other messages get more time as `detail` rises from 0 to
    /// 100.
    pub(super) fn claim_time_for_messages(&mut self, detail: u64) {
        let tables = self.recording.tables();
        for (won, since) in tables.incidents.elections() {
            for message in tables.messages.sent_between(since, won.moment.at + 1) {
                if matches!(message.shape(), Shape::PreVote | Shape::PreVoteReply | Shape::Vote | Shape::VoteReply) {
                    self.claim_flight(message, screen_time::MESSAGE);
                }
            }
        }

        // The cube keeps ordinary messages fast until the detail is almost full.
        let flight_time = screen_time::ANY_MESSAGE * detail.pow(3) / FULL_DETAIL.pow(3);
        if flight_time > 0 {
            for message in tables.messages.all() {
                self.claim_flight(message, flight_time);
            }
        }
    }

    /// Slows the film down from the departure of a message to its first arrival or loss.
    fn claim_flight(&mut self, message: &Message, lasts: Micros) {
        if let Some(fate) = message.fates.first() {
            self.slow_down(message.sent.at, fate.moment.at.max(message.sent.at + 1), lasts);
        }
    }

    /// Returns the line about an attempt without an answer, after which its client tries the node `to`.
    pub(super) fn retry(&self, operation: &Operation, attempt: &Attempt, retry_at: Micros, to: NodeId) -> FilmLine {
        let client = operation.client;
        let from = attempt.to;
        let mut faults = self.recording.tables().bands.between(attempt.asked.at, retry_at);
        let why = if faults.any(|band| band.fault == Fault::Down(from)) {
            format!("S{from} was down. It may have stored the request before.")
        } else {
            format!("The request or the answer got lost, or S{from} can't reach a majority.")
        };

        let because = format!("{why} C{client} can't tell, so it sends the same request again. It counts only once.");
        let text = format!("C{client} gets no answer from S{from}.");
        FilmLine::new(Weight::Once, text, format!("It tries S{to}."), because)
    }
}
