//! The messages in flight: sent, and not yet delivered or lost.
//!
//! A *link* is one direction between two endpoints, which are nodes or clients. It numbers its messages from 0. The
//! link and that number are the *name* of a message, such as `S1->S2#7`. The event that delivers a message has only its
//! name, and the world gets the bytes from [`InFlight`].
//!
//! The world keeps a message until an event delivers or loses it and says that no copy follows. Only the scheduler
//! decides when that happens, so a replay holds exactly the same messages as the run.
//!
//! Each message of a run passes through here. So a name leads to its message by indexing, and buffers are reused.

use raftbox_event::sorted::Map;
use raftbox_event::{Alteration, Endpoint, MessageName};
use std::collections::VecDeque;
use std::sync::Arc;

/// The most rows, and the most columns, of the table of links.
const TABLE_SIZE_MAX: u32 = 256;
/// The most buffers that wait for reuse.
const SPARE_BUFFERS_MAX: usize = 64;

/// A message that the network holds.
#[derive(Clone, Debug)]
pub struct Message {
    /// For a request or a reply, the client's operation and attempt, packed into one number. It is 0 between nodes.
    pub operation: u64,
    /// Its bytes. Duplicates of the message, and snapshots of the world, share them.
    pub bytes: Arc<Vec<u8>>,
}

impl Message {
    /// Changes bytes of this copy. Offsets beyond its end are ignored.
    #[inline]
    pub fn alter(&mut self, alterations: &[Alteration]) {
        for Alteration { offset, xor } in alterations {
            let bytes = Arc::make_mut(&mut self.bytes);
            if let Ok(offset) = usize::try_from(*offset)
                && let Some(byte) = bytes.get_mut(offset)
            {
                *byte ^= xor;
            }
        }
    }
}

/// The messages of one link, by number. They can leave in any order, so the queue has gaps:
///
/// ```text
/// action       first_number   messages
///              5              [#5, #6, #7]
/// take #6      5              [#5, None, #7]
/// take #5      7              [#7]
/// post         7              [#7, #8]
/// ```
#[derive(Clone, Debug, Default)]
struct Link {
    /// The number of the message at the front, or of the next message if the queue is empty.
    first_number: u64,
    messages: VecDeque<Option<Message>>,
}

/// All messages in flight.
#[derive(Debug, Default)]
pub struct InFlight {
    /// The links, by the [`table_index`] of the sender and then of the receiver. Both levels grow on first use.
    links: Vec<Vec<Link>>,
    /// The links to endpoints that have no index in `links`. A node may send to any number, and such messages are lost.
    unrouted: Map<(Endpoint, Endpoint), Link>,
    /// The size of all messages.
    bytes: u64,
    /// Buffers of removed messages, for reuse.
    spare: Vec<Arc<Vec<u8>>>,
}

/// A clone shares the messages, but not the spare buffers.
impl Clone for InFlight {
    fn clone(&self) -> Self {
        Self { links: self.links.clone(), unrouted: self.unrouted.clone(), bytes: self.bytes, spare: Vec::new() }
    }
}

/// The index of an endpoint in the table of links; `None` for numbers that no scenario uses.
///
/// Nodes and clients alternate, so that a small cluster has a small table: S1 is 2, C1 is 3, S2 is 4.
#[inline]
fn table_index(endpoint: Endpoint) -> Option<usize> {
    let index = match endpoint {
        Endpoint::Node(node) => node.checked_mul(2)?,
        Endpoint::Client(client) => client.checked_mul(2)? | 1,
    };
    if index < TABLE_SIZE_MAX { Some(index as usize) } else { None }
}

/// Returns the item at `index`, and grows the vector if necessary.
fn get_or_grow<T: Default>(items: &mut Vec<T>, index: usize) -> &mut T {
    if items.len() <= index {
        items.resize_with(index + 1, T::default);
    }
    &mut items[index]
}

impl InFlight {
    /// Returns a link, and creates it at its first use.
    #[inline]
    fn link(&mut self, from: Endpoint, to: Endpoint) -> &mut Link {
        match (table_index(from), table_index(to)) {
            (Some(from), Some(to)) if self.links.get(from).is_some_and(|row| to < row.len()) => {
                &mut self.links[from][to]
            }
            _ => self.new_or_unrouted_link(from, to),
        }
    }

    /// The slow path of [`link`](Self::link), for a link that is not in the table.
    #[cold]
    fn new_or_unrouted_link(&mut self, from: Endpoint, to: Endpoint) -> &mut Link {
        match (table_index(from), table_index(to)) {
            (Some(from), Some(to)) => {
                let row = get_or_grow(&mut self.links, from);
                get_or_grow(row, to)
            }
            _ => self.unrouted.or_default((from, to)),
        }
    }

    /// The size of all messages in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Adds a message, and returns its name.
    #[inline]
    pub fn post(&mut self, from: Endpoint, to: Endpoint, operation: u64, bytes: &[u8]) -> MessageName {
        // Nobody shares a spare buffer, so `make_mut` copies nothing.
        let mut buffer = self.spare.pop().unwrap_or_default();
        let content = Arc::make_mut(&mut buffer);
        content.clear();
        content.extend_from_slice(bytes);
        self.bytes += bytes.len() as u64;

        let link = self.link(from, to);
        let number = link.first_number + link.messages.len() as u64;
        link.messages.push_back(Some(Message { operation, bytes: buffer }));
        MessageName { from, to, n: number }
    }

    /// Returns the message with this name, if it is in flight. With `keep` it stays, so that it can arrive again.
    #[inline]
    pub fn take(&mut self, name: MessageName, keep: bool) -> Option<Message> {
        let link = self.link(name.from, name.to);
        let index = usize::try_from(name.n.checked_sub(link.first_number)?).ok()?;
        let slot = link.messages.get_mut(index)?;
        if keep {
            return slot.clone();
        }

        // Leave a gap, so that later messages keep their indexes. Only gaps at the front can go.
        let message = slot.take();
        while let Some(None) = link.messages.front() {
            link.messages.pop_front();
            link.first_number += 1;
        }

        if let Some(message) = &message {
            self.bytes -= message.bytes.len() as u64;
        }
        message
    }

    /// Keeps the buffer of a used message for reuse, unless a duplicate or a snapshot still shares it.
    #[inline]
    pub fn recycle(&mut self, message: Message) {
        if self.spare.len() < SPARE_BUFFERS_MAX && Arc::strong_count(&message.bytes) == 1 {
            self.spare.push(message.bytes);
        }
    }

    /// The number of messages in flight.
    #[must_use]
    pub fn count(&self) -> usize {
        let links = self.links.iter().flatten().chain(self.unrouted.values());
        links.map(|link| link.messages.iter().flatten().count()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Endpoint = Endpoint::Node(1);
    const B: Endpoint = Endpoint::Node(2);

    #[test]
    fn messages_are_numbered_by_link_and_taken_by_name() {
        let mut in_flight = InFlight::default();
        let first = in_flight.post(A, B, 0, b"first");
        let second = in_flight.post(A, B, 7, b"second");
        assert_eq!((first.n, second.n, in_flight.post(B, A, 0, b"").n), (0, 1, 0));
        assert_eq!(**in_flight.take(second, false).unwrap().bytes, *b"second");
        assert!(in_flight.take(second, false).is_none(), "it is gone");
        assert_eq!(in_flight.count(), 2);
    }

    #[test]
    fn a_message_that_is_kept_can_come_again() {
        let mut in_flight = InFlight::default();
        let name = in_flight.post(A, B, 0, b"again");
        for keep in [true, true, false] {
            assert_eq!(**in_flight.take(name, keep).unwrap().bytes, *b"again");
        }
        assert!(in_flight.take(name, true).is_none());
        assert_eq!(in_flight.post(A, B, 0, b"next").n, 1, "a number is never given twice");
    }

    #[test]
    fn a_message_to_an_unknown_node_is_stored_like_any_other() {
        let mut in_flight = InFlight::default();
        let nobody = Endpoint::Node(u32::MAX);
        let first = in_flight.post(A, nobody, 0, b"first");
        assert_eq!((first.n, in_flight.post(A, nobody, 0, b"second").n, in_flight.count()), (0, 1, 2));
        assert_eq!(**in_flight.take(first, false).unwrap().bytes, *b"first");
        assert!(in_flight.take(first, false).is_none() && in_flight.count() == 1);
    }

    #[test]
    fn a_buffer_is_reused_unless_a_fork_still_reads_it() {
        let mut in_flight = InFlight::default();
        let name = in_flight.post(A, B, 0, b"old");
        let mut fork = in_flight.clone();
        let message = in_flight.take(name, false).unwrap();
        in_flight.recycle(message);
        in_flight.post(A, B, 0, b"new");
        assert_eq!(**fork.take(name, false).unwrap().bytes, *b"old");
    }
}
