//! The table of all messages of a run: their content, their send, and their *fates*, each an arrival or a loss.
//!
//! [`Messages`] sees each event once. The browser then asks it about any earlier moment. So it knows the future of a
//! message in flight, and its position on the link at any time.
//!
//! A *guest* is a Raft module for raftbox's own interface. Only a guest can decode its messages, so it describes each
//! one in a line, the `words` of a [`Message`]. The built-in guest uses a fixed form:
//!
//! ```text
//! append-reply term=1 ok match=43      a kind, then fields as name=value and flags such as `ok`
//! ```
//!
//! The kind and the flags determine the [`Shape`] of the message in a picture. Other descriptions are shown as they
//! are, with [`Shape::Other`]. The guests of published versions write that form, so it must stay. Only [`Message`]
//! parses it.
//!
//! raftbox itself decodes the replies to clients, and the packets of *programs*, which are ordinary servers.

mod decoded;

use super::node::Node;
use super::{EventRef, Seen};
use crate::phrases::{describe_request, reply};
use crate::reply_labels::ReplyLabels;
use decoded::Decoded;
use raftbox_abi::note::Role;
use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_event::sorted::{Map, Set};
use raftbox_event::{Cause, DATAGRAM, Effect, Endpoint, Event, MessageName, Micros, Moot, NodeId};
use std::sync::Arc;

/// A possible fate of a message, or of a copy of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum What {
    /// It arrives.
    Arrives {
        /// The number of the copy, from 0.
        copy: u32,
        /// The number of altered bytes.
        altered: u32,
    },
    /// It is lost.
    Lost,
    /// It arrives, but is ignored for this reason, for example because its receiver is down.
    Ignored(Moot),
}

/// One event in the fate of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fate {
    /// The event.
    pub moment: EventRef,
    /// What happens.
    pub what: What,
    /// Whether the network keeps the message, to deliver or lose another copy later.
    pub keep: bool,
}

/// The kind of a message in a picture.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Shape {
    /// A pre-vote request.
    PreVote,
    /// A reply to a pre-vote request.
    PreVoteReply,
    /// A vote request.
    Vote,
    /// A reply to a vote request.
    VoteReply,
    /// An append without entries.
    Heartbeat,
    /// An append with this number of entries.
    Append(u64),
    /// A reply to a heartbeat or an append.
    AppendReply,
    /// A snapshot, or a part of one.
    Snapshot,
    /// A leader tells the receiver to campaign at once.
    TimeoutNow,
    /// A client's request.
    Request,
    /// An answer to a client.
    Reply,
    /// Anything else.
    Other,
    /// Bytes of a program.
    Data,
    /// The start or the end of a connection of programs.
    Connection,
    /// An acknowledgement between programs, without bytes.
    Quiet,
}

/// The kind in a guest's description, with the cases that a [`Shape`] does not distinguish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GuestKind {
    /// The shape says all.
    Plain(Shape),
    /// A leader's snapshot.
    Snapshot,
    /// The reply to a snapshot.
    SnapshotReply,
    /// A request for the index at which a read is safe.
    ReadIndex,
    /// The reply with that index.
    ReadIndexReply,
    /// The description has only the size.
    Undescribed,
}

/// A message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// Its sender, its receiver, and its number on that link.
    pub name: MessageName,
    /// For a request or a reply, the numbers of the client's operation and attempt, packed into one. It is [`DATAGRAM`]
    /// for a packet of programs, and otherwise 0.
    pub operation: u64,
    /// Its length in bytes.
    pub bytes: u64,
    /// The description of its content.
    pub words: Arc<str>,
    /// Whether it grants or rejects something; `None` if it does neither.
    pub grants: Option<bool>,
    /// The event that sent it.
    pub sent: EventRef,
    /// Its fate so far, in order.
    pub fates: Vec<Fate>,
}

impl Message {
    /// Its kind: the first of its words.
    #[must_use]
    pub fn kind(&self) -> &str {
        self.words.split(' ').next().unwrap_or_default()
    }

    /// Its fields, with their names.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &str)> {
        self.words.split(' ').filter_map(|word| word.split_once('='))
    }

    fn field(&self, name: &str) -> Option<&str> {
        self.fields().find(|(field, _)| *field == name).map(|(_, value)| value)
    }

    /// The number in a field. It is the index of `index@term`, and the start of `from..to`.
    #[must_use]
    pub fn number(&self, name: &str) -> Option<u64> {
        self.field(name)?.split(['@', '.']).next()?.parse().ok()
    }

    /// The index and the term in a field.
    #[must_use]
    pub fn position(&self, name: &str) -> Option<(u64, u64)> {
        let (index, term) = self.field(name)?.split_once('@')?;
        index.parse().ok().zip(term.parse().ok())
    }

    /// The end of the range in a field.
    #[must_use]
    pub fn range_end(&self, name: &str) -> Option<u64> {
        self.field(name)?.split_once("..")?.1.parse().ok()
    }

    /// Whether it has a flag, such as `granted`.
    #[must_use]
    pub fn has(&self, flag: &str) -> bool {
        self.words.split(' ').any(|word| word == flag)
    }

    /// Whether a guest's message grants or rejects something.
    fn grants_by_flags(&self) -> Option<bool> {
        if self.has("granted") || self.has("ok") {
            return Some(true);
        }
        let is_rejection = ["refused", "short", "conflict", "stale"].iter().any(|flag| self.has(flag));
        if is_rejection { Some(false) } else { None }
    }

    /// Its kind in a picture.
    #[must_use]
    pub fn shape(&self) -> Shape {
        if self.operation == DATAGRAM {
            // Only outside users of this crate come here. raftbox asks `Messages::shape`, which has decoded the bytes.
            return match self.kind() {
                "ok" | "probe" => Shape::Quiet,
                "connect" | "accept" | "end" | "refuse" | "reset" => Shape::Connection,
                _ => Shape::Data,
            };
        }
        match (self.name.from, self.name.to, self.guest_kind()) {
            (Endpoint::Client(_), ..) => Shape::Request,
            (_, Endpoint::Client(_), _) => Shape::Reply,
            (.., GuestKind::Plain(shape)) => shape,
            (.., GuestKind::Snapshot | GuestKind::SnapshotReply) => Shape::Snapshot,
            _ => Shape::Other,
        }
    }

    /// The kind of a message between guests.
    #[must_use]
    pub fn guest_kind(&self) -> GuestKind {
        match self.kind() {
            "pre-vote" => GuestKind::Plain(Shape::PreVote),
            "pre-vote-reply" => GuestKind::Plain(Shape::PreVoteReply),
            "vote" | "RequestVote" => GuestKind::Plain(Shape::Vote),
            "vote-reply" | "RequestVoteReply" => GuestKind::Plain(Shape::VoteReply),
            "append" | "AppendEntries" => match self.field("entries").map(str::parse) {
                Some(Ok(count)) if count > 0 => GuestKind::Plain(Shape::Append(count)),
                _ => GuestKind::Plain(Shape::Heartbeat),
            },
            "append-reply" | "AppendEntriesReply" => GuestKind::Plain(Shape::AppendReply),
            "timeout-now" => GuestKind::Plain(Shape::TimeoutNow),
            "snapshot" => GuestKind::Snapshot,
            "snapshot-reply" => GuestKind::SnapshotReply,
            "read-index" => GuestKind::ReadIndex,
            "read-index-reply" => GuestKind::ReadIndexReply,
            size if size.parse::<u64>().is_ok() => GuestKind::Undescribed,
            _ => GuestKind::Plain(Shape::Other),
        }
    }

    /// Its next fate after an event; `None` if there is none, or if it is unknown yet.
    #[must_use]
    pub fn next(&self, event: u64) -> Option<&Fate> {
        if self.is_held(event) { self.fates.iter().find(|fate| fate.moment.event > event) } else { None }
    }

    /// Its last fate up to an event.
    pub(super) fn last_fate(&self, event: u64) -> Option<&Fate> {
        self.fates.iter().rfind(|fate| fate.moment.event <= event)
    }

    /// The event at which its first copy arrives.
    #[must_use]
    pub fn arrival(&self) -> Option<EventRef> {
        self.fates.iter().find(|fate| matches!(fate.what, What::Arrives { .. })).map(|fate| fate.moment)
    }

    /// Whether a copy of it has arrived up to an event.
    #[must_use]
    pub fn has_arrived(&self, event: u64) -> bool {
        self.arrival().is_some_and(|arrival| arrival.event <= event)
    }

    /// Whether the network holds it after an event.
    #[must_use]
    pub fn is_held(&self, event: u64) -> bool {
        // The network keeps messages that a paused node ignores.
        let ends_flight = |fate: &Fate| !fate.keep && fate.what != What::Ignored(Moot::NodePaused);
        self.sent.event <= event && !self.fates.iter().any(|fate| fate.moment.event <= event && ends_flight(fate))
    }

    /// Its position on the link at `at`, after an event: the time since its start, and its whole flight time. `None` if
    /// it is not in flight, or if its end is unknown yet.
    #[must_use]
    pub fn progress(&self, event: u64, at: Micros) -> Option<(Micros, Micros)> {
        let whole = self.next(event)?.moment.at.saturating_sub(self.sent.at).max(1);
        Some((at.saturating_sub(self.sent.at).min(whole), whole))
    }
}

/// All messages of a run, in the order in which they were sent.
#[derive(Clone, Debug, Default)]
pub struct Messages {
    /// Whether they are datagrams of programs.
    are_datagrams: bool,
    all: Vec<Message>,
    links: Map<(Endpoint, Endpoint), Link>,
    /// The positions in `all` of the messages that confirm entries for the first time.
    confirms: Set<u32>,
    /// The decoded datagrams and replies, by the events that sent them.
    decoded: Map<u64, Decoded>,
    /// The requests for votes and their replies as the notes describe them, by the events that sent them.
    vote_notes: Map<u64, Rpc>,
    /// The last note about a vote, with its event. It describes the message of the next event.
    last_vote_note: Option<(u64, Rpc)>,
    replies: ReplyLabels,
}

/// The messages from one endpoint to another.
#[derive(Clone, Debug, Default)]
struct Link {
    /// The positions in `all` of its messages, in order.
    sent: Vec<u32>,
    /// The arrivals that no later message had overtaken.
    in_order: Vec<Arrival>,
    /// The last confirmation.
    confirmed: Confirmation,
}

/// The event at which the message with a number arrives.
#[derive(Clone, Copy, Debug)]
struct Arrival {
    event: u64,
    n: u64,
}

/// A follower has the log of a term's leader up to an index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Confirmation {
    term: u64,
    index: u64,
}

impl Messages {
    pub(super) fn new(are_datagrams: bool) -> Self {
        Self { are_datagrams, ..Self::default() }
    }

    /// Each message.
    #[must_use]
    pub fn all(&self) -> &[Message] {
        &self.all
    }

    /// The message with this name.
    #[must_use]
    pub fn get(&self, name: MessageName) -> Option<&Message> {
        self.all.get(self.position_of(name)?)
    }

    /// The kind of one of these messages in a picture.
    #[must_use]
    pub fn shape(&self, message: &Message) -> Shape {
        match self.decoded.get(&message.sent.event) {
            Some(decoded) => decoded.shape,
            None => message.shape(),
        }
    }

    /// The sender's own report of a message, its *note*, if the message asks for a vote or answers that.
    #[must_use]
    pub fn ballot(&self, message: &Message) -> Option<Rpc> {
        self.vote_notes.get(&message.sent.event).copied()
    }

    /// The short label of a datagram or a reply.
    pub(super) fn label(&self, message: &Message) -> Option<&str> {
        Some(&self.decoded.get(&message.sent.event)?.label)
    }

    /// The position of a message in `all`.
    fn position_of(&self, name: MessageName) -> Option<usize> {
        let sent = &self.links.get(&(name.from, name.to))?.sent;
        let has_number = |position: &&u32| self.all[**position as usize].name.n == name.n;

        // The numbers on a link have no gaps, except in a forged run file.
        if let Some(position) = usize::try_from(name.n).ok().and_then(|n| sent.get(n)).filter(has_number) {
            return Some(*position as usize);
        }
        sent.iter().rfind(has_number).map(|position| *position as usize)
    }

    /// Whether a later message on the same link has arrived up to an event.
    #[must_use]
    pub fn is_overtaken(&self, name: MessageName, event: u64) -> bool {
        let Some(link) = self.links.get(&(name.from, name.to)) else { return false };
        let arrived = link.in_order.partition_point(|arrival| arrival.event <= event);
        link.in_order[..arrived].last().is_some_and(|newest| newest.n > name.n)
    }

    /// Whether it is the first on its link to confirm an entry.
    #[must_use]
    pub fn confirms(&self, name: MessageName) -> bool {
        let position = self.position_of(name).and_then(|position| u32::try_from(position).ok());
        position.is_some_and(|position| self.confirms.contains(&position))
    }

    /// The number of votes or pre-votes that a node has, with its own; 0 if it asks for none.
    pub(crate) fn votes(&self, id: NodeId, node: &Node, event: u64) -> usize {
        // Votes for earlier terms do not count.
        let (shape, least_term) = match node.noted.role {
            Some(Role::PreCandidate) => (Shape::PreVoteReply, 0),
            Some(Role::Candidate) => (Shape::VoteReply, node.noted.term),
            _ => return 0,
        };
        let counts = |message: &Message| {
            message.shape() == shape
                && message.has_arrived(event)
                && message.number("term").is_none_or(|term| term >= least_term)
        };
        let (campaign_start, _) = node.changed.role;
        1 + self.granted_by(id, campaign_start, &counts).len()
    }

    /// The nodes that have sent `node` a grant since a time. Only messages that `counts` accepts are considered.
    fn granted_by(&self, node: NodeId, since: Micros, counts: &dyn Fn(&Message) -> bool) -> Vec<NodeId> {
        let mut granters = Vec::new();
        for ((from, to), link) in self.links.iter() {
            let sent = link.sent.iter().rev().map(|position| &self.all[*position as usize]);
            let mut recent = sent.take_while(|message| message.sent.at >= since);
            if let Endpoint::Node(from) = from
                && *to == Endpoint::Node(node)
                && recent.any(|message| message.grants == Some(true) && counts(message))
            {
                granters.push(*from);
            }
        }
        granters
    }

    /// The message that an event sends.
    #[must_use]
    pub fn sent_by(&self, event: u64) -> Option<&Message> {
        self.all.get(self.all.binary_search_by_key(&event, |message| message.sent.event).ok()?)
    }

    /// The messages sent between two times, without the last time itself.
    #[must_use]
    pub fn sent_between(&self, from: Micros, to: Micros) -> &[Message] {
        let start = self.all.partition_point(|message| message.sent.at < from);
        let end = self.all.partition_point(|message| message.sent.at < to);
        &self.all[start..end.max(start)]
    }

    /// Replaces the description of a binary packet by its meaning, such as "vote for term 3".
    fn relabel(&mut self, name: MessageName, label: &str) {
        let Some(position) = self.position_of(name) else { return };
        let message = &mut self.all[position];
        message.words = label.into();
        if let Some(decoded) = self.decoded.get_mut(&message.sent.event) {
            decoded.label = label.into();
        }
    }

    /// Takes the next event into account; `describe` describes messages between nodes.
    pub(super) fn observe(&mut self, seen: &Seen<'_>, describe: &mut dyn FnMut(&[u8]) -> Option<String>) {
        let event = seen.observed.index;
        if self.are_datagrams
            && let Some((name, label)) = self.replies.observe(seen.observed.event)
        {
            self.relabel(name, &label);
        }

        match seen.observed.event {
            Event::Effect(Effect::Note { kind, body, .. }) => {
                let is_about_vote = |note: &RpcNote| note.is_sent && !matches!(note.rpc, Rpc::Acknowledge { .. });
                self.last_vote_note = RpcNote::decode(*kind, body).filter(is_about_vote).map(|note| (event, note.rpc));
            }
            Event::Effect(Effect::Sent { message: name, operation, bytes }) => {
                if let Some((noted_in, rpc)) = self.last_vote_note.take()
                    && noted_in + 1 == event
                {
                    self.vote_notes.insert(event, rpc);
                }

                let operation = if self.are_datagrams { DATAGRAM } else { *operation };
                let (words, decoded) = read_content(*name, operation, bytes, describe);
                let mut message = Message {
                    name: *name,
                    operation,
                    bytes: bytes.len() as u64,
                    words: words.into(),
                    grants: None,
                    sent: seen.moment(),
                    fates: Vec::new(),
                };
                if let Some(decoded) = decoded {
                    message.grants = decoded.grants;
                    self.decoded.insert(event, decoded);
                } else if name.is_between_nodes() {
                    message.grants = message.grants_by_flags();
                }
                self.add(message);
            }
            Event::Cause(Cause::Deliver { message, copy, keep, alterations }) => {
                // `moot` has the reason if the simulator has ignored this event.
                let altered = u32::try_from(alterations.len()).unwrap_or(u32::MAX);
                let what = seen.moot.map_or(What::Arrives { copy: *copy, altered }, What::Ignored);
                self.add_fate(*message, seen, what, *keep);
            }
            Event::Cause(Cause::Lose { message, keep }) => {
                self.add_fate(*message, seen, seen.moot.map_or(What::Lost, What::Ignored), *keep);
            }
            _ => {}
        }
    }

    fn add(&mut self, message: Message) {
        let Ok(position) = u32::try_from(self.all.len()) else { return };
        let link = self.links.or_default((message.name.from, message.name.to));
        link.sent.push(position);

        if let (Some(term), Some(index)) = (message.number("term"), message.number("match"))
            && (Confirmation { term, index }) > link.confirmed
        {
            // The first confirmation to a new leader may only repeat an old one.
            if term == link.confirmed.term || index > link.confirmed.index {
                self.confirms.insert(position);
            }
            link.confirmed = Confirmation { term, index };
        }
        self.all.push(message);
    }

    fn add_fate(&mut self, name: MessageName, seen: &Seen<'_>, what: What, keep: bool) {
        if matches!(what, What::Arrives { .. })
            && let Some(link) = self.links.get_mut(&(name.from, name.to))
            && link.in_order.last().is_none_or(|newest| newest.n < name.n)
        {
            link.in_order.push(Arrival { event: seen.moment().event, n: name.n });
        }
        if let Some(position) = self.position_of(name) {
            self.all[position].fates.push(Fate { moment: seen.moment(), what, keep });
        }
    }
}

/// Returns the description of a message, and also its shape and label if raftbox can decode it.
fn read_content(
    name: MessageName,
    operation: u64,
    bytes: &[u8],
    describe: &mut dyn FnMut(&[u8]) -> Option<String>,
) -> (String, Option<Decoded>) {
    let size = || format!("{} bytes", bytes.len());
    match (name.from, name.to) {
        _ if operation == DATAGRAM => {
            let words = describe(bytes);
            let decoded = Decoded::of_datagram(bytes, words.as_deref());
            (words.unwrap_or_else(size), Some(decoded))
        }
        (Endpoint::Client(_), _) => (describe_request(bytes), None),
        (Endpoint::Node(_), Endpoint::Client(_)) => (reply(bytes), Some(Decoded::of_reply(bytes))),
        (Endpoint::Node(_), Endpoint::Node(_)) => (describe(bytes).unwrap_or_else(size), None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_observe::Observed;

    const NAME: MessageName = MessageName { from: Endpoint::Node(1), to: Endpoint::Node(2), n: 0 };

    /// Passes the event with the number `index` to the table. Its time is 10 µs times that number.
    fn observe(messages: &mut Messages, index: u64, event: &Event<'_>, moot: Option<Moot>) {
        let observed = Observed { index, at: index * 10, event, note: None };
        messages.observe(&Seen { observed, moot }, &mut |bytes| Some(String::from_utf8_lossy(bytes).into_owned()));
    }

    fn sent(words: &str) -> Messages {
        let mut messages = Messages::default();
        let event = Event::Effect(Effect::Sent { message: NAME, operation: 0, bytes: words.as_bytes() });
        observe(&mut messages, 1, &event, None);
        messages
    }

    #[test]
    fn a_message_moves_evenly_towards_its_arrival() {
        let mut messages = sent("append term=1 entries=2");
        assert_eq!(messages.get(NAME).unwrap().progress(1, 15), None, "its arrival is unknown yet");
        let deliver = |keep| Event::Cause(Cause::Deliver { message: NAME, copy: 0, keep, alterations: Vec::new() });
        observe(&mut messages, 5, &deliver(true), None);
        observe(&mut messages, 9, &deliver(false), None);
        let message = messages.get(NAME).unwrap();
        assert_eq!([message.progress(1, 10), message.progress(4, 45)], [Some((0, 40)), Some((35, 40))]);
        assert_eq!(message.progress(5, 50), Some((40, 80)), "its second copy is half way");
        assert_eq!((message.is_held(8), message.is_held(9), message.progress(9, 90)), (true, false, None));
    }

    #[test]
    fn the_network_keeps_a_message_to_a_paused_node() {
        let mut messages = sent("append");
        let deliver = Event::Cause(Cause::Deliver { message: NAME, copy: 0, keep: false, alterations: Vec::new() });
        observe(&mut messages, 2, &deliver, Some(Moot::NodePaused));
        assert!(messages.get(NAME).unwrap().is_held(2));
        observe(&mut messages, 3, &deliver, Some(Moot::NodeDown));
        assert!(!messages.get(NAME).unwrap().is_held(3));
    }

    #[test]
    fn a_message_is_overtaken_by_a_later_one_that_arrives_first() {
        let mut messages = Messages::default();
        let name = |n| MessageName { n, ..NAME };
        for n in 0..3 {
            let sent = Effect::Sent { message: name(n), operation: 0, bytes: b"append" };
            observe(&mut messages, n, &Event::Effect(sent), None);
        }
        let deliver =
            |n, keep| Event::Cause(Cause::Deliver { message: name(n), copy: 0, keep, alterations: Vec::new() });
        observe(&mut messages, 3, &deliver(1, true), None);
        observe(&mut messages, 4, &deliver(0, false), None);
        let overtaken = |event| [0, 1, 2].map(|n| messages.is_overtaken(name(n), event));
        assert_eq!([overtaken(2), overtaken(3)], [[false; 3], [true, false, false]]);
        let arrived = |event| messages.get(name(1)).unwrap().has_arrived(event);
        assert_eq!([arrived(2), arrived(3)], [false, true]);
    }

    #[test]
    fn the_flags_of_a_packet_decide_its_picture_and_never_its_data() {
        use raftbox_event::datagram::wire::{ACK, END, HEADER, PROTOCOL, RESET, SYN};
        for (flags, data, expected) in [
            (ACK, "GET /reset HTTP/1.1\r\n", (Shape::Data, None, "21 B")),
            (ACK | END, "x", (Shape::Data, None, "1 B, end")),
            (RESET, "", (Shape::Connection, Some(false), "reset")),
            (SYN | RESET, "", (Shape::Connection, Some(false), "refuse")),
            (ACK, "", (Shape::Quiet, None, "")),
        ] {
            let decoded =
                Decoded::of_datagram(&[&[PROTOCOL, flags], &[0; HEADER - 2][..], data.as_bytes()].concat(), None);
            assert_eq!((decoded.shape, decoded.grants, &*decoded.label), expected);
        }
    }

    #[test]
    fn words_determine_shape_and_outcome() {
        let of = |words: &str| {
            let messages = sent(words);
            (messages.all()[0].shape(), messages.all()[0].grants)
        };
        assert_eq!(of("append term=1 prev=0@0 entries=3 commit=0"), (Shape::Append(3), None));
        assert_eq!(of("append term=1 prev=0@0 entries=0 commit=0"), (Shape::Heartbeat, None));
        assert_eq!(of("append-reply term=1 ok match=3"), (Shape::AppendReply, Some(true)));
        assert_eq!(of("append-reply term=1 short prev=3 last=2"), (Shape::AppendReply, Some(false)));
        assert_eq!(of("vote-reply term=1 refused"), (Shape::VoteReply, Some(false)));
        assert_eq!(of("gossip ok"), (Shape::Other, Some(true)));
    }
}
