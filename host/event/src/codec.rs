//! Encodes and decodes the events of a run. Run files store these bytes, and the digest of a run is their hash.
//!
//! An event is a *cause*, an input such as a crash, or an *effect*, a node's response to the last cause. Its encoding
//! is a tag byte, and then its fields in order. Numbers are LEB128 varints (signed ones zigzag first), and a byte
//! string follows its length. A cause begins with the time since the previous cause, and its effects share its time:
//!
//! ```text
//! 02 ac 02 03   CRASH, 300 µs later, node 3
//! 2b 03 01      EXITED, node 3, code 1
//! ```
//!
//! Only [`Cause::Decide`] has no time, because it happens in the middle of the response to another cause.
//!
//! SIGKILL and the actions of the operator have no tags. They are encoded as requests of client 0, which does not
//! exist, and the digests of stored runs depend on that.
//!
//! Each event has exactly one encoding, so equal runs have equal bytes. The decoder rejects overlong varints, unknown
//! tags and values that do not fit their field.

use super::{
    Alteration, Cause, ClientId, Connection, Decision, DiskFault, Effect, Endpoint, Event, MessageName, Micros, Moot,
    NodeId, Operation, Signal, Survivor,
};
use std::fmt;

mod tag {
    pub(super) const BOOT: u8 = 1;
    pub(super) const CRASH: u8 = 2;
    pub(super) const PAUSE: u8 = 3;
    pub(super) const RESUME: u8 = 4;
    pub(super) const DELIVER: u8 = 5;
    pub(super) const LOSE: u8 = 6;
    pub(super) const WAKE: u8 = 7;
    pub(super) const SYNCED: u8 = 8;
    pub(super) const REQUEST: u8 = 9;
    pub(super) const CLIENT_TIMEOUT: u8 = 10;
    pub(super) const CLOCK: u8 = 11;
    pub(super) const LINK: u8 = 12;
    pub(super) const DECIDE: u8 = 13;
    pub(super) const DISK: u8 = 14;
    pub(super) const TERMINATE: u8 = 15;
    pub(super) const SENT: u8 = 32;
    pub(super) const RECEIVED: u8 = 33;
    pub(super) const WAKE_AT: u8 = 34;
    pub(super) const WRITE: u8 = 35;
    pub(super) const TRUNCATE: u8 = 36;
    pub(super) const SYNC: u8 = 37;
    pub(super) const NOTE: u8 = 38;
    pub(super) const HALTED: u8 = 39;
    pub(super) const TRAPPED: u8 = 40;
    pub(super) const MOOT: u8 = 41;
    pub(super) const PRINTED: u8 = 42;
    pub(super) const EXITED: u8 = 43;
    pub(super) const SYNC_FILE: u8 = 44;
    pub(super) const CONNECTION: u8 = 45;
}

/// The client and the attempt of a request that stands for another cause.
const NO_CLIENT: ClientId = 0;
const NO_ATTEMPT: u64 = u64::MAX;
/// The operation of the request that stands for SIGKILL.
const KILL: u64 = 0;
/// The operation of the request that stands for an [`Operation`], which is its body.
const OPERATE: u64 = 1;

/// Whether an event that begins with this tag is a cause.
const fn is_cause(tag: u8) -> bool {
    tag < tag::SENT
}

/// Writes events, one behind the other, and remembers where each ends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Encoder {
    bytes: Vec<u8>,
    ends: Vec<u32>,
    /// Each event as a value, so that [`event`](Self::event) need not decode it.
    values: Vec<Value>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Value {
    /// A cause. Few steps have more than one, so it is decoded when it is needed.
    Cause,
    /// An effect without its payload, and the length of that payload. The payload is the end of the effect's encoding.
    Effect(Effect<'static>, usize),
}

impl Encoder {
    /// The events written since the last [`clear`](Self::clear).
    #[must_use]
    #[inline]
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The encoded events without the first one, which is the cause of the others.
    #[must_use]
    pub fn effects(&self) -> &[u8] {
        &self.bytes[self.ends.first().map_or(0, |end| *end as usize)..]
    }

    /// The offset in `bytes` at which each event ends.
    #[must_use]
    #[inline]
    pub fn ends(&self) -> &[u32] {
        &self.ends
    }

    /// The event with this number, from 0.
    ///
    /// # Panics
    /// If there is no such event.
    #[must_use]
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    pub fn event(&self, number: usize) -> Event<'_> {
        let end = self.ends[number] as usize;
        match self.values[number] {
            Value::Effect(effect, 0) => Event::Effect(effect),
            Value::Effect(effect, len) => Event::Effect(effect.with_bytes(&self.bytes[end - len..end])),
            Value::Cause => self.decode(number),
        }
    }

    #[cold]
    fn decode(&self, number: usize) -> Event<'_> {
        let start = number.checked_sub(1).map_or(0, |before| self.ends[before] as usize);
        let event = Decoder::new(&self.bytes[start..], 0).next().expect("it was written");
        event.expect("what was written can be read").1
    }

    /// Forgets all events, and keeps the allocated memory.
    #[inline]
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.ends.clear();
        self.values.clear();
    }

    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn finish_event(&mut self, value: Value) {
        self.ends.push(u32::try_from(self.bytes.len()).expect("the events of one step stay below 4 GiB"));
        self.values.push(value);
    }

    /// Writes a cause. `later` is the time since the previous cause.
    pub fn cause(&mut self, later: Micros, cause: &Cause) {
        match cause {
            Cause::Boot { node, survivors } => {
                self.row(tag::BOOT, |row| row.numbers([later, u64::from(*node), survivors.len() as u64]));
                for Survivor { operation, sector, count } in survivors {
                    self.untagged_row(|row| row.numbers([*operation, *sector, *count].map(u64::from)));
                }
            }
            Cause::Crash { node } => self.row(tag::CRASH, |row| row.numbers([later, u64::from(*node)])),
            Cause::Pause { node } => self.row(tag::PAUSE, |row| row.numbers([later, u64::from(*node)])),
            Cause::Signal { node, signal: Signal::Terminate } => {
                self.row(tag::TERMINATE, |row| row.numbers([later, u64::from(*node)]));
            }
            Cause::Signal { node, signal: Signal::Kill } => {
                self.request(later, NO_CLIENT, [KILL, NO_ATTEMPT], *node, &[]);
            }
            Cause::Operate { node, operation } => {
                self.request(later, NO_CLIENT, [OPERATE, NO_ATTEMPT], *node, &operation.encode());
            }
            Cause::Resume { node } => self.row(tag::RESUME, |row| row.numbers([later, u64::from(*node)])),
            Cause::Deliver { message, copy, keep, alterations } => {
                self.row(tag::DELIVER, |row| {
                    row.number(later);
                    row.message(*message);
                    row.numbers([u64::from(*copy), u64::from(*keep), alterations.len() as u64]);
                });
                for Alteration { offset, xor } in alterations {
                    self.untagged_row(|row| row.numbers([u64::from(*offset), u64::from(*xor)]));
                }
            }
            Cause::Lose { message, keep } => self.row(tag::LOSE, |row| {
                row.number(later);
                row.message(*message);
                row.number(u64::from(*keep));
            }),
            Cause::Wake { node, boot, alarm } => {
                self.row(tag::WAKE, |row| row.numbers([later, u64::from(*node), u64::from(*boot), *alarm]));
            }
            Cause::Synced { node, boot, sync, status } => {
                let numbers = [later, u64::from(*node), u64::from(*boot), *sync, zigzag(i64::from(*status))];
                self.row(tag::SYNCED, |row| row.numbers(numbers));
            }
            Cause::Request { client, operation, attempt, to, body } => {
                self.request(later, *client, [*operation, *attempt], *to, body);
            }
            Cause::ClientTimeout { client, operation, attempt, last } => {
                let numbers = [later, u64::from(*client), *operation, *attempt, u64::from(*last)];
                self.row(tag::CLIENT_TIMEOUT, |row| row.numbers(numbers));
            }
            Cause::Clock { node, jump, ppm } => {
                let numbers = [later, u64::from(*node), zigzag(*jump), zigzag(i64::from(*ppm))];
                self.row(tag::CLOCK, |row| row.numbers(numbers));
            }
            Cause::Link { from, to, up } => {
                self.row(tag::LINK, |row| row.numbers([later, endpoint(*from), endpoint(*to), u64::from(*up)]));
            }
            Cause::Disk { node, fault } => self.row(tag::DISK, |row| {
                row.numbers([later, u64::from(*node)]);
                fault.write(|number| row.number(number));
            }),
            Cause::Decide { node, boot, call, n, decision } => self.row(tag::DECIDE, |row| {
                row.numbers([u64::from(*node), u64::from(*boot), *call, u64::from(*n)]);
                decision.write(|number| row.number(number));
            }),
        }
        self.finish_event(Value::Cause);
    }

    fn request(&mut self, later: Micros, client: ClientId, [operation, attempt]: [u64; 2], to: NodeId, body: &[u8]) {
        let numbers = [later, u64::from(client), operation, attempt, u64::from(to), body.len() as u64];
        self.row(tag::REQUEST, |row| row.numbers(numbers));
        self.bytes.extend_from_slice(body);
    }

    /// Writes an effect. Most callers know its kind, so only one arm remains after inlining.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    pub fn effect(&mut self, effect: &Effect<'_>) {
        match *effect {
            Effect::Sent { message, operation, bytes } => {
                self.row(tag::SENT, |row| {
                    row.message(message);
                    row.numbers([operation, bytes.len() as u64]);
                });
                self.bytes.extend_from_slice(bytes);
            }
            Effect::Received { client, operation, body } => {
                self.row(tag::RECEIVED, |row| row.numbers([u64::from(client), operation, body.len() as u64]));
                self.bytes.extend_from_slice(body);
            }
            Effect::WakeAt { node, alarm, at } => {
                self.row(tag::WAKE_AT, |row| row.numbers([u64::from(node), alarm, at]));
            }
            Effect::Write { node, file, offset, len, hash } => {
                self.row(tag::WRITE, |row| row.numbers([u64::from(node), u64::from(file), offset, u64::from(len)]));
                self.bytes.extend_from_slice(&hash.to_le_bytes());
            }
            Effect::Truncate { node, file, len } => {
                self.row(tag::TRUNCATE, |row| row.numbers([u64::from(node), u64::from(file), len]));
            }
            Effect::Sync { node, sync, ticket } => {
                self.row(tag::SYNC, |row| row.numbers([u64::from(node), sync, ticket]));
            }
            Effect::Note { node, kind, body } => {
                self.row(tag::NOTE, |row| row.numbers([u64::from(node), u64::from(kind), body.len() as u64]));
                self.bytes.extend_from_slice(body);
            }
            Effect::Halted { node, code, reason } => {
                self.row(tag::HALTED, |row| row.numbers([u64::from(node), u64::from(code), reason.len() as u64]));
                self.bytes.extend_from_slice(reason);
            }
            Effect::Trapped { node } => self.row(tag::TRAPPED, |row| row.number(u64::from(node))),
            Effect::Moot { reason } => self.bytes.extend([tag::MOOT, reason as u8]),
            Effect::Printed { node, line } => {
                self.row(tag::PRINTED, |row| row.numbers([u64::from(node), line.len() as u64]));
                self.bytes.extend_from_slice(line);
            }
            Effect::Exited { node, code } => self.row(tag::EXITED, |row| row.numbers([node, code].map(u64::from))),
            Effect::SyncFile { node, sync, file } => {
                self.row(tag::SYNC_FILE, |row| row.numbers([u64::from(node), sync, u64::from(file)]));
            }
            Effect::Connection { node, peer, port, change } => {
                let numbers = [u64::from(node), u64::from(peer), u64::from(port), change as u64];
                self.row(tag::CONNECTION, |row| row.numbers(numbers));
            }
        }
        self.finish_event(Value::Effect(effect.with_bytes(&[]), effect.bytes().len()));
    }

    /// Writes a tag and numbers.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn row(&mut self, tag: u8, fill: impl FnOnce(&mut Row<'_>)) {
        self.untagged_row(
            #[cfg_attr(not(target_family = "wasm"), inline(always))]
            |row| {
                row.byte(tag);
                fill(row);
            },
        );
    }

    /// Writes numbers. It reserves space for all of them at once, because a capacity check for each byte would be slow.
    #[cfg_attr(not(target_family = "wasm"), inline(always))]
    fn untagged_row(&mut self, fill: impl FnOnce(&mut Row<'_>)) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; ROW_BYTES]);
        let buffer = self.bytes[start..].first_chunk_mut().expect("it was made longer by so much");
        let mut row = Row { buffer, len: 0 };
        fill(&mut row);
        let end = start + row.len;
        self.bytes.truncate(end);
    }
}

/// More bytes than any `Row` takes. For example, a delivery has a tag and seven numbers, four of them below 2³³.
const ROW_BYTES: usize = 64;

/// The tag and the numbers of an event, which are being written into reserved space.
struct Row<'a> {
    buffer: &'a mut [u8; ROW_BYTES],
    len: usize,
}

impl Row<'_> {
    #[inline(always)]
    fn byte(&mut self, byte: u8) {
        self.buffer[self.len] = byte;
        self.len += 1;
    }

    #[inline(always)]
    fn number(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.byte(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        self.byte(value.to_le_bytes()[0]);
    }

    #[inline(always)]
    fn numbers<const N: usize>(&mut self, values: [u64; N]) {
        for value in &values {
            self.number(*value);
        }
    }

    #[inline(always)]
    fn message(&mut self, MessageName { from, to, n }: MessageName) {
        self.numbers([endpoint(from), endpoint(to), n]);
    }
}

/// Maps 0, -1, 1, -2 to 0, 1, 2, 3, so that small negative numbers get short varints.
pub(super) const fn zigzag(value: i64) -> u64 {
    ((value << 1) ^ (value >> 63)).cast_unsigned()
}

pub(super) const fn unzigzag(value: u64) -> i64 {
    (value >> 1).cast_signed() ^ -((value & 1).cast_signed())
}

/// An endpoint as a number: nodes are even, clients odd.
fn endpoint(endpoint: Endpoint) -> u64 {
    match endpoint {
        Endpoint::Node(node) => u64::from(node) << 1,
        Endpoint::Client(client) => u64::from(client) << 1 | 1,
    }
}

/// Bytes that are not events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed {
    /// The offset in bytes at which the unreadable event starts.
    pub offset: u64,
    /// The reason why it cannot be read.
    pub what: &'static str,
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the event at byte {} of the trace cannot be read: {}", self.offset, self.what)
    }
}

impl std::error::Error for Malformed {}

/// Reads events, one behind the other; an iterator over them and their times.
#[derive(Clone, Debug)]
pub struct Decoder<'a> {
    bytes: &'a [u8],
    offset: usize,
    at: Micros,
}

impl<'a> Decoder<'a> {
    /// Reads `bytes`, where the last cause before them was at `at`.
    #[must_use]
    pub const fn new(bytes: &'a [u8], at: Micros) -> Self {
        Self { bytes, offset: 0, at }
    }

    /// The time of the last cause that was read.
    #[must_use]
    pub const fn at(&self) -> Micros {
        self.at
    }

    /// How many bytes were read.
    #[must_use]
    pub const fn place(&self) -> usize {
        self.offset
    }

    /// Whether the next event is a cause; `None` at the end.
    #[must_use]
    pub fn next_is_cause(&self) -> Option<bool> {
        self.bytes.get(self.offset).map(|tag| is_cause(*tag))
    }

    /// Whether the next event says that its cause was ignored.
    #[must_use]
    pub fn next_is_moot(&self) -> bool {
        self.bytes.get(self.offset) == Some(&tag::MOOT)
    }

    fn byte(&mut self) -> Result<u8, &'static str> {
        let byte = *self.bytes.get(self.offset).ok_or("the trace ends within it")?;
        self.offset += 1;
        Ok(byte)
    }

    #[inline]
    fn number(&mut self) -> Result<u64, &'static str> {
        // Most numbers are one byte.
        match self.bytes.get(self.offset) {
            Some(byte) if *byte < 0x80 => {
                self.offset += 1;
                Ok(u64::from(*byte))
            }
            _ => self.long_number(),
        }
    }

    fn long_number(&mut self) -> Result<u64, &'static str> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            let byte = self.byte()?;
            let part = u64::from(byte & 0x7f);
            if part << shift >> shift != part {
                return Err("a number is larger than 64 bits");
            }
            value |= part << shift;
            if byte < 0x80 {
                return if byte == 0 && shift > 0 { Err("a number is longer than it need be") } else { Ok(value) };
            }
        }
        Err("a number is larger than 64 bits")
    }

    /// Reads a number for a field of less than 64 bits.
    fn narrow<T: TryFrom<u64>>(&mut self) -> Result<T, &'static str> {
        T::try_from(self.number()?).map_err(|_| "a number is larger than its field")
    }

    fn signed<T: TryFrom<i64>>(&mut self) -> Result<T, &'static str> {
        T::try_from(unzigzag(self.number()?)).map_err(|_| "a number is larger than its field")
    }

    fn flag(&mut self) -> Result<bool, &'static str> {
        match self.number()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err("a yes or no is neither"),
        }
    }

    fn bytes(&mut self) -> Result<&'a [u8], &'static str> {
        let len: usize = self.narrow()?;
        let bytes = self.bytes[self.offset..].get(..len).ok_or("the trace ends within it")?;
        self.offset += len;
        Ok(bytes)
    }

    fn endpoint(&mut self) -> Result<Endpoint, &'static str> {
        let number = self.number()?;
        let id = u32::try_from(number >> 1).map_err(|_| "a node or client has too large a number")?;
        Ok(if number & 1 == 0 { Endpoint::Node(id) } else { Endpoint::Client(id) })
    }

    fn message(&mut self) -> Result<MessageName, &'static str> {
        Ok(MessageName { from: self.endpoint()?, to: self.endpoint()?, n: self.number()? })
    }

    /// Reads a list. Each item takes at least one byte, so a count above the remaining bytes is rejected before any
    /// allocation.
    fn list<T>(&mut self, item: impl Fn(&mut Self) -> Result<T, &'static str>) -> Result<Vec<T>, &'static str> {
        let count: usize = self.narrow()?;
        if count > self.bytes.len() - self.offset {
            return Err("the trace ends within it");
        }
        (0..count).map(|_| item(self)).collect()
    }

    fn cause(&mut self, tag: u8) -> Result<Cause, &'static str> {
        if tag != tag::DECIDE {
            self.at = self.at.checked_add(self.number()?).ok_or("its time is past the end of time")?;
        }
        Ok(match tag {
            tag::BOOT => Cause::Boot {
                node: self.narrow()?,
                survivors: self.list(|decoder| {
                    Ok(Survivor { operation: decoder.narrow()?, sector: decoder.narrow()?, count: decoder.narrow()? })
                })?,
            },
            tag::CRASH => Cause::Crash { node: self.narrow()? },
            tag::PAUSE => Cause::Pause { node: self.narrow()? },
            tag::TERMINATE => Signal::Terminate.to(self.narrow()?),
            tag::RESUME => Cause::Resume { node: self.narrow()? },
            tag::DELIVER => Cause::Deliver {
                message: self.message()?,
                copy: self.narrow()?,
                keep: self.flag()?,
                alterations: self
                    .list(|decoder| Ok(Alteration { offset: decoder.narrow()?, xor: decoder.narrow()? }))?,
            },
            tag::LOSE => Cause::Lose { message: self.message()?, keep: self.flag()? },
            tag::WAKE => Cause::Wake { node: self.narrow()?, boot: self.narrow()?, alarm: self.number()? },
            tag::SYNCED => Cause::Synced {
                node: self.narrow()?,
                boot: self.narrow()?,
                sync: self.number()?,
                status: self.signed()?,
            },
            tag::REQUEST => self.request()?,
            tag::CLIENT_TIMEOUT => Cause::ClientTimeout {
                client: self.narrow()?,
                operation: self.number()?,
                attempt: self.number()?,
                last: self.flag()?,
            },
            tag::CLOCK => Cause::Clock { node: self.narrow()?, jump: self.signed()?, ppm: self.signed()? },
            tag::LINK => Cause::Link { from: self.endpoint()?, to: self.endpoint()?, up: self.flag()? },
            tag::DISK => Cause::Disk { node: self.narrow()?, fault: DiskFault::read(|| self.number())? },
            tag::DECIDE => Cause::Decide {
                node: self.narrow()?,
                boot: self.narrow()?,
                call: self.number()?,
                n: self.narrow()?,
                decision: Decision::read(|| self.number())?,
            },
            _ => return Err("it is of an unknown kind"),
        })
    }

    /// Reads a request, or the cause that it stands for.
    fn request(&mut self) -> Result<Cause, &'static str> {
        let client = self.narrow()?;
        let operation = self.number()?;
        let attempt = self.number()?;
        let to = self.narrow()?;
        let body = self.bytes()?;

        match (client, operation, attempt) {
            (NO_CLIENT, KILL, NO_ATTEMPT) if body.is_empty() => Ok(Signal::Kill.to(to)),
            (NO_CLIENT, OPERATE, NO_ATTEMPT) => match Operation::decode(body) {
                Some(operation) if operation.encode() == body => Ok(operation.on(to)),
                _ => Err("it is an unknown action of the operator"),
            },
            (NO_CLIENT, ..) => Err("it is of an unknown kind"),
            _ => Ok(Cause::Request { client, operation, attempt, to, body: body.to_vec() }),
        }
    }

    fn effect(&mut self, tag: u8) -> Result<Effect<'a>, &'static str> {
        Ok(match tag {
            tag::SENT => Effect::Sent { message: self.message()?, operation: self.number()?, bytes: self.bytes()? },
            tag::RECEIVED => {
                Effect::Received { client: self.narrow()?, operation: self.number()?, body: self.bytes()? }
            }
            tag::WAKE_AT => Effect::WakeAt { node: self.narrow()?, alarm: self.number()?, at: self.number()? },
            tag::WRITE => Effect::Write {
                node: self.narrow()?,
                file: self.narrow()?,
                offset: self.number()?,
                len: self.narrow()?,
                hash: {
                    let hash = self.bytes[self.offset..].first_chunk().ok_or("the trace ends within it")?;
                    self.offset += hash.len();
                    u64::from_le_bytes(*hash)
                },
            },
            tag::TRUNCATE => Effect::Truncate { node: self.narrow()?, file: self.narrow()?, len: self.number()? },
            tag::SYNC => Effect::Sync { node: self.narrow()?, sync: self.number()?, ticket: self.number()? },
            tag::NOTE => Effect::Note { node: self.narrow()?, kind: self.narrow()?, body: self.bytes()? },
            tag::HALTED => Effect::Halted { node: self.narrow()?, code: self.narrow()?, reason: self.bytes()? },
            tag::TRAPPED => Effect::Trapped { node: self.narrow()? },
            tag::MOOT => Effect::Moot {
                reason: match self.byte()? {
                    0 => Moot::NodeDown,
                    1 => Moot::NodeUp,
                    2 => Moot::NodePaused,
                    3 => Moot::NodeRunning,
                    4 => Moot::BootOver,
                    5 => Moot::AlarmReplaced,
                    6 => Moot::NoSuchSync,
                    7 => Moot::NoSuchMessage,
                    8 => Moot::NoSuchEndpoint,
                    9 => Moot::TooLarge,
                    10 => Moot::NothingThere,
                    _ => return Err("it is moot for an unknown reason"),
                },
            },
            tag::PRINTED => Effect::Printed { node: self.narrow()?, line: self.bytes()? },
            tag::EXITED => Effect::Exited { node: self.narrow()?, code: self.narrow()? },
            tag::SYNC_FILE => Effect::SyncFile { node: self.narrow()?, sync: self.number()?, file: self.narrow()? },
            tag::CONNECTION => Effect::Connection {
                node: self.narrow()?,
                peer: self.narrow()?,
                port: self.narrow()?,
                change: {
                    let change: usize = self.narrow()?;
                    *Connection::ALL.get(change).ok_or("a connection changes in an unknown way")?
                },
            },
            _ => return Err("it is of an unknown kind"),
        })
    }
}

impl<'a> Iterator for Decoder<'a> {
    type Item = Result<(Micros, Event<'a>), Malformed>;

    fn next(&mut self) -> Option<Self::Item> {
        let start = self.offset;
        let tag = *self.bytes.get(start)?;
        self.offset += 1;
        let event = if is_cause(tag) { self.cause(tag).map(Event::Cause) } else { self.effect(tag).map(Event::Effect) };
        Some(match event {
            Ok(event) => Ok((self.at, event)),
            Err(what) => {
                self.offset = self.bytes.len();
                Err(Malformed { offset: start as u64, what })
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MESSAGE: MessageName = MessageName { from: Endpoint::Node(1), to: Endpoint::Client(2), n: 300 };

    fn causes() -> Vec<Cause> {
        vec![
            Cause::Boot { node: 1, survivors: vec![Survivor { operation: 0, sector: 2, count: 1 }] },
            Cause::Crash { node: 1 },
            Cause::Pause { node: 1 },
            Cause::Resume { node: 1 },
            Cause::Deliver {
                message: MESSAGE,
                copy: 1,
                keep: true,
                alterations: vec![Alteration { offset: 9, xor: 255 }],
            },
            Cause::Lose { message: MESSAGE, keep: false },
            Cause::Wake { node: 1, boot: 2, alarm: 3 },
            Cause::Synced { node: 1, boot: 2, sync: 3, status: -1 },
            Cause::Request { client: 1, operation: 2, attempt: 3, to: 4, body: b"body".to_vec() },
            Signal::Terminate.to(2),
            Signal::Kill.to(3),
            Cause::ClientTimeout { client: 1, operation: 2, attempt: 3, last: true },
            Cause::Clock { node: 1, jump: i64::MIN, ppm: i32::MAX },
            Cause::Link { from: Endpoint::Client(1), to: Endpoint::Node(1), up: false },
            Cause::Decide { node: 1, boot: 2, call: 3, n: 4, decision: Decision::Crash },
            Cause::Decide { node: 1, boot: 2, call: 3, n: 4, decision: Decision::Chance { site: 5 } },
            Cause::Decide { node: 1, boot: 2, call: 3, n: 4, decision: Decision::Failed { status: -2 } },
            Cause::Decide { node: 1, boot: 2, call: 3, n: 4, decision: Decision::Misdirected { to: 1 << 20 } },
            Cause::Disk { node: 1, fault: DiskFault::Rot { file: 2, offset: 1 << 20, xor: 0x80 } },
            Cause::Disk { node: 1, fault: DiskFault::Wiped },
            Cause::Disk { node: 1, fault: DiskFault::Swapped { with: 2 } },
            Cause::Disk { node: 1, fault: DiskFault::Lies { lies: true } },
            Cause::Disk { node: 1, fault: DiskFault::BackedUp },
            Cause::Disk { node: 1, fault: DiskFault::Restored { from: 2 } },
        ]
    }

    fn effects() -> Vec<Effect<'static>> {
        vec![
            Effect::Sent { message: MESSAGE, operation: u64::MAX, bytes: b"bytes" },
            Effect::Received { client: 1, operation: 2, body: b"" },
            Effect::WakeAt { node: 1, alarm: 2, at: u64::MAX },
            Effect::Write { node: 1, file: 255, offset: 1 << 30, len: 1 << 20, hash: u64::MAX },
            Effect::Truncate { node: 1, file: 2, len: 3 },
            Effect::Sync { node: 1, sync: 2, ticket: 3 },
            Effect::Note { node: 1, kind: 0x8000_0000, body: b"note" },
            Effect::Halted { node: 1, code: 2, reason: b"why" },
            Effect::Trapped { node: 1 },
            Effect::Moot { reason: Moot::NoSuchEndpoint },
            Effect::Printed { node: 1, line: b"hello" },
            Effect::Exited { node: 10, code: 2 },
            Effect::SyncFile { node: 1, sync: 2, file: 3 },
            Effect::Connection { node: 1, peer: 10, port: 7000, change: Connection::TimedOut },
        ]
    }

    /// Returns the encoding of `causes()` and `effects()`, with 1,000 µs between causes, and the same events as values.
    fn trace() -> (Encoder, Vec<Event<'static>>) {
        let mut encoder = Encoder::default();
        causes().iter().for_each(|cause| encoder.cause(1000, cause));
        effects().iter().for_each(|effect| encoder.effect(effect));
        let events = causes().into_iter().map(Event::Cause).chain(effects().into_iter().map(Event::Effect));
        (encoder, events.collect())
    }

    #[test]
    fn every_event_survives_its_encoding() {
        let (encoder, expected) = trace();
        let mut decoder = Decoder::new(encoder.bytes(), 0);
        let mut ends = Vec::new();
        let mut events = Vec::new();
        while let Some(event) = decoder.next() {
            events.push(event.unwrap().1);
            ends.push(u32::try_from(decoder.place()).unwrap());
        }
        assert_eq!(events, expected);
        assert_eq!(ends, encoder.ends());
        assert_eq!(decoder.at(), 20_000, "all but the decisions moved time");
    }

    #[test]
    fn no_part_of_an_event_is_read_as_one() {
        let (encoder, _) = trace();
        for cut in 0..encoder.bytes().len() {
            let whole = encoder.ends().iter().filter(|&&end| end as usize <= cut).count();
            let mut decoder = Decoder::new(&encoder.bytes()[..cut], 0);
            assert_eq!(decoder.by_ref().take_while(Result::is_ok).count(), whole);
        }
    }

    #[test]
    fn a_number_longer_than_need_be_is_refused() {
        let read = |bytes: &[u8]| Decoder::new(bytes, 0).next().unwrap().map(drop).map_err(|error| error.what);
        assert_eq!(read(&[tag::TRAPPED, 0x81, 0x00]), Err("a number is longer than it need be"));
        assert_eq!(read(&[tag::CRASH, 0, 0xff, 0xff, 0xff, 0xff, 0x7f]), Err("a number is larger than its field"));
        // The unknown tag 31 is in the range of causes, so the decoder first tries to read a time.
        assert_eq!(read(&[31]), Err("the trace ends within it"));
        assert_eq!(read(&[99]), Err("it is of an unknown kind"));
    }

    #[test]
    fn signed_numbers_survive_their_encoding() {
        for value in [0, 1, -1, i64::MIN, i64::MAX] {
            assert_eq!(unzigzag(zigzag(value)), value);
        }
    }

    #[test]
    fn client_0_stands_only_for_known_causes() {
        let decoded = |client, operation, attempt, body: &[u8]| {
            let mut encoder = Encoder::default();
            encoder.request(0, client, [operation, attempt], 2, body);
            Decoder::new(encoder.bytes(), 0).next().unwrap().ok().and_then(|(_, event)| event.cause().cloned())
        };
        assert_eq!(decoded(0, 0, u64::MAX, &[]), Some(Signal::Kill.to(2)));
        assert_eq!(decoded(0, 1, u64::MAX, &[5, 0, 0, 0]), Some(Operation::ShutsDown.on(2)));
        assert!(matches!(decoded(1, 0, u64::MAX, &[]), Some(Cause::Request { client: 1, .. })));

        assert_eq!(decoded(0, 0, 0, &[]), None);
        assert_eq!(decoded(0, 999, u64::MAX, &[]), None);
        assert_eq!(decoded(0, 1, u64::MAX, &[5, 1, 0, 0]), None, "an unused argument must be 0");
    }
}
