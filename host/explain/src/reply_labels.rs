//! Labels the binary messages of servers, such as "vote for term 3", for the arrows in the picture of a failure.
//!
//! raftbox cannot decode those messages. But a server can report *facts*, steps of Raft in a fixed text form. It
//! reports `vote` or `ack` just before that reply leaves, in the same *turn*: one run of the server after one input.
//!
//! A fact names no packet. So a message gets the words of a fact only if its turn has no other such fact, and no other
//! message with data to a server. A message whose bytes are readable keeps its own text.

use raftbox_event::datagram::Packet;
use raftbox_event::{Cause, Effect, Endpoint, Event, MessageName};
use raftbox_observe::facts::{Change, RaftFact};

/// Follows the turns of programs.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReplyLabels {
    /// The announced replies of the current turn.
    announced: Vec<String>,
    /// Its messages with data to servers, each with whether that data is readable.
    sent: Vec<(MessageName, bool)>,
}

impl ReplyLabels {
    /// Takes the next event. If that begins a turn, returns the message of the turn before it that has got a label.
    pub(crate) fn observe(&mut self, event: &Event<'_>) -> Option<(MessageName, String)> {
        match *event {
            // `Decide` injects a fault into the current turn, and does not end it.
            Event::Cause(Cause::Decide { .. }) => {}
            Event::Cause(_) => return self.end_turn(),
            // A fact comes before its message, so a turn without one needs no look at its packets.
            Event::Effect(Effect::Sent { message, bytes, .. }) if !self.announced.is_empty() => {
                let packet = Packet::read(bytes).filter(|packet| !packet.bytes.is_empty());
                if let (Some(packet), Endpoint::Node(_)) = (packet, message.to) {
                    self.sent.push((message, packet.content().is_some()));
                }
            }
            Event::Effect(_) => match RaftFact::of(event).map(|(_, fact)| fact.change) {
                Some(Change::Vote { term, .. }) => self.announced.push(format!("vote for term {term}")),
                Some(Change::Ack { index, .. }) => self.announced.push(format!("accepted {index}")),
                _ => {}
            },
        }
        None
    }

    fn end_turn(&mut self) -> Option<(MessageName, String)> {
        let Self { announced, sent } = std::mem::take(self);
        match (<[String; 1]>::try_from(announced), &sent[..]) {
            (Ok([label]), [(message, is_readable)]) if !is_readable => Some((*message, label)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_observe::facts::NOTE;

    /// Returns the label of a turn that reports a fact, and then sends these datagrams by UDP. A fact begins with its
    /// Raft group and its node, here `g 1`.
    fn label(fact: &str, datagrams: &[&[u8]]) -> Option<String> {
        let mut labels = ReplyLabels::default();
        labels.observe(&Event::Effect(Effect::Note { node: 1, kind: NOTE, body: fact.as_bytes() }));
        for (n, data) in (0..).zip(datagrams) {
            let message = MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n };
            // A header of UDP (17) with no flag and port 1 at both ends, the data, and a checksum.
            let bytes = &[&[17, 0, 0, 1, 0, 1], *data, &[0; 4]].concat();
            labels.observe(&Event::Effect(Effect::Sent { message, operation: 0, bytes }));
        }
        labels.end_turn().map(|(_, label)| label)
    }

    #[test]
    fn only_the_single_binary_message_after_a_reply_fact_gets_its_words() {
        let binary: &[u8] = &[8, 6, 16, 1];
        assert_eq!(label("g 1 vote term=3 for=2", &[binary]).unwrap(), "vote for term 3");
        assert_eq!(label("g 1 vote term=3 for=2", &[binary, binary]), None);
        assert_eq!(label("g 1 vote term=3 for=2", &[b"vote granted"]), None);
        assert_eq!(label("g 1 commit index=3", &[binary]), None);
    }
}
