//! The TCP connections of a program in a cluster.
//!
//! A *stream* has two ends, in one program or in two. Each end sends packets to the other one, and the network of the
//! cluster carries them in order. A packet to an end that no longer exists is answered with a reset, as in TCP.

use crate::errno::{Errno, SyscallResult};
use std::collections::{BTreeMap, VecDeque};

/// The number of a program in its cluster, from 0.
pub(crate) type MachineId = usize;

/// One end of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct End {
    /// The program that opened the stream.
    pub(crate) opener: MachineId,
    /// The number of the stream there.
    pub(crate) number: u64,
    /// Whether this is the end that opened it.
    pub(crate) is_opener: bool,
}

impl End {
    /// Returns the other end.
    pub(crate) fn other(self) -> Self {
        Self { is_opener: !self.is_opener, ..self }
    }
}

/// A port of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Address {
    pub(crate) machine: MachineId,
    pub(crate) port: u16,
}

/// The content of a packet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Segment {
    /// A program connects to a port.
    Open { from: Address, port: u16 },
    /// The other program listens there.
    Accepted,
    /// Nobody listens there.
    Refused,
    /// Bytes, and whether the sender waits for a confirmation.
    Data { bytes: Vec<u8>, confirm: bool },
    /// This number of bytes has arrived.
    Confirmed(u64),
    /// No more bytes follow.
    End,
    /// The end no longer exists.
    Reset,
}

/// A packet to one end of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Packet {
    pub(crate) from: MachineId,
    pub(crate) to: MachineId,
    pub(crate) end: End,
    pub(crate) segment: Segment,
}

/// The first port for programs that do not name one.
const FREE_PORTS: u16 = 40_000;
/// The most bytes on their way to the other end. A program that writes more must wait.
const WINDOW: u64 = 1 << 20;
/// The sender asks for a confirmation each time after this number of bytes.
const CONFIRM: u64 = 1 << 18;

/// A stream at one of its ends.
#[derive(Debug)]
struct Stream {
    local: Address,
    remote: Address,
    /// Whether the other program has answered.
    is_connected: bool,
    /// Whether the other program has closed its direction.
    has_ended: bool,
    /// Whether this program has closed its direction.
    has_finished: bool,
    /// The reason why the stream no longer works.
    failure: Option<Errno>,
    received: VecDeque<u8>,
    /// The number of bytes that arrived.
    arrived: u64,
    sent: u64,
    confirmed: u64,
}

impl Stream {
    fn new(local: Address, remote: Address, is_connected: bool) -> Self {
        Self {
            local,
            remote,
            is_connected,
            has_ended: false,
            has_finished: false,
            failure: None,
            received: VecDeque::new(),
            arrived: 0,
            sent: 0,
            confirmed: 0,
        }
    }
}

/// All sockets of a program.
#[derive(Debug)]
pub(crate) struct Sockets {
    id: MachineId,
    next_stream: u64,
    next_port: u16,
    streams: BTreeMap<End, Stream>,
    /// The ports that accept connections, with those that wait to be accepted.
    listeners: BTreeMap<u16, VecDeque<End>>,
    /// The packets that the program sent, with the times.
    pub(crate) outbox: Vec<(u64, Packet)>,
}

impl Sockets {
    /// Creates the sockets of a program. `boots` is the number of earlier starts: the streams of each start have their own
    /// numbers.
    pub(crate) fn new(id: MachineId, boots: u32) -> Self {
        Self {
            id,
            next_stream: u64::from(boots) << 32,
            next_port: FREE_PORTS,
            streams: BTreeMap::new(),
            listeners: BTreeMap::new(),
            outbox: Vec::new(),
        }
    }

    /// Returns the number of the program.
    pub(crate) fn id(&self) -> MachineId {
        self.id
    }

    fn free_port(&mut self) -> u16 {
        let port = self.next_port;
        self.next_port = port.checked_add(1).unwrap_or(FREE_PORTS);
        port
    }

    fn send(&mut self, now: u64, to: MachineId, end: End, segment: Segment) {
        self.outbox.push((now, Packet { from: self.id, to, end, segment }));
    }

    fn stream(&mut self, end: End) -> SyscallResult<&mut Stream> {
        Ok(self.streams.get_mut(&end).ok_or(Errno::BadDescriptor)?)
    }

    /// Listens at a port, or at a free one if it is 0. Returns the port.
    pub(crate) fn listen(&mut self, port: u16) -> SyscallResult<u16> {
        let port = if port == 0 { self.free_port() } else { port };
        if self.listeners.contains_key(&port) {
            return Err(Errno::AddressInUse.into());
        }
        self.listeners.insert(port, VecDeque::new());
        Ok(port)
    }

    /// Connects to a port. The answer comes later.
    pub(crate) fn dial(&mut self, to: Address, now: u64) -> End {
        let from = Address { machine: self.id, port: self.free_port() };
        let end = End { opener: self.id, number: self.next_stream, is_opener: true };
        self.next_stream += 1;
        self.streams.insert(end, Stream::new(from, to, false));
        self.send(now, to.machine, end.other(), Segment::Open { from, port: to.port });
        end
    }

    /// Accepts a connection.
    pub(crate) fn accept(&mut self, port: u16) -> SyscallResult<End> {
        let waiting = self.listeners.get_mut(&port).ok_or(Errno::BadDescriptor)?;
        Ok(waiting.pop_front().ok_or(Errno::Again)?)
    }

    /// Whether a connection can be accepted.
    pub(crate) fn has_caller(&self, port: u16) -> bool {
        self.listeners.get(&port).is_some_and(|waiting| !waiting.is_empty())
    }

    /// Returns the error of a new connection, if the other program has refused it.
    pub(crate) fn connected(&mut self, end: End) -> SyscallResult {
        let stream = self.stream(end)?;
        match stream.failure {
            Some(failure) => Err(failure.into()),
            None if stream.is_connected => Ok(()),
            None => Err(Errno::Again.into()),
        }
    }

    /// Returns the addresses of both ends: this one, and the other one.
    pub(crate) fn addresses(&mut self, end: End) -> SyscallResult<[Address; 2]> {
        self.stream(end).map(|stream| [stream.local, stream.remote])
    }

    /// Whether a read returns at once, with bytes, the end or an error.
    pub(crate) fn is_readable(&self, end: End) -> bool {
        let ready = |stream: &Stream| !stream.received.is_empty() || stream.has_ended || stream.failure.is_some();
        self.streams.get(&end).is_none_or(ready)
    }

    /// Whether a write returns at once. A new connection becomes writable when the other program has answered.
    pub(crate) fn is_writable(&self, end: End) -> bool {
        let ready = |stream: &Stream| {
            let has_room = stream.is_connected && stream.sent - stream.confirmed < WINDOW;
            has_room || stream.has_finished || stream.failure.is_some()
        };
        self.streams.get(&end).is_none_or(ready)
    }

    /// Takes up to `most` bytes that have arrived. None are left at the end of the stream.
    pub(crate) fn read(&mut self, end: End, most: usize) -> SyscallResult<Vec<u8>> {
        let stream = self.stream(end)?;
        if stream.received.is_empty() {
            return match (stream.failure, stream.has_ended) {
                (Some(failure), _) => Err(failure.into()),
                (None, true) => Ok(Vec::new()),
                (None, false) => Err(Errno::Again.into()),
            };
        }
        let count = most.min(stream.received.len());
        Ok(stream.received.drain(..count).collect())
    }

    /// Sends bytes. Returns how many of them fit.
    pub(crate) fn write(&mut self, end: End, bytes: &[u8], now: u64) -> SyscallResult<usize> {
        let stream = self.stream(end)?;
        if stream.failure.is_some() || stream.has_finished {
            return Err(Errno::BrokenPipe.into());
        }
        let room = usize::try_from(WINDOW.saturating_sub(stream.sent - stream.confirmed)).unwrap_or(usize::MAX);
        if !stream.is_connected || room == 0 {
            return Err(Errno::Again.into());
        }
        let bytes = &bytes[..bytes.len().min(room)];
        let before = stream.sent;
        stream.sent += bytes.len() as u64;
        let data = Segment::Data { bytes: bytes.to_vec(), confirm: before / CONFIRM != stream.sent / CONFIRM };
        let to = stream.remote.machine;
        self.send(now, to, end.other(), data);
        Ok(bytes.len())
    }

    /// Sends no more bytes.
    pub(crate) fn finish(&mut self, end: End, now: u64) -> SyscallResult {
        let stream = self.stream(end)?;
        let to = stream.remote.machine;
        if !std::mem::replace(&mut stream.has_finished, true) && stream.failure.is_none() {
            self.send(now, to, end.other(), Segment::End);
        }
        Ok(())
    }

    /// Closes one end.
    pub(crate) fn close(&mut self, end: End, now: u64) {
        let Some(stream) = self.streams.remove(&end) else { return };
        if stream.failure.is_none() {
            let segment = if stream.received.is_empty() { Segment::End } else { Segment::Reset };
            self.send(now, stream.remote.machine, end.other(), segment);
        }
    }

    /// Accepts no more connections at a port.
    pub(crate) fn close_listener(&mut self, port: u16, now: u64) {
        for end in self.listeners.remove(&port).into_iter().flatten() {
            self.close(end, now);
        }
    }

    /// Closes everything, as the operating system does when a program ends.
    pub(crate) fn close_all(&mut self, now: u64) {
        self.listeners.clear();
        for end in self.streams.keys().copied().collect::<Vec<_>>() {
            self.close(end, now);
        }
    }

    /// Processes a packet for one of the ends.
    pub(crate) fn receive(&mut self, packet: Packet, now: u64) {
        let Packet { from, end, segment, .. } = packet;
        if let Segment::Open { from: caller, port } = segment {
            let answer = match self.listeners.get_mut(&port) {
                Some(waiting) => {
                    waiting.push_back(end);
                    let local = Address { machine: self.id, port };
                    self.streams.insert(end, Stream::new(local, caller, true));
                    Segment::Accepted
                }
                None => Segment::Refused,
            };
            return self.send(now, from, end.other(), answer);
        }
        let Some(stream) = self.streams.get_mut(&end) else {
            if matches!(segment, Segment::Data { .. } | Segment::Accepted) {
                self.send(now, from, end.other(), Segment::Reset);
            }
            return;
        };
        match segment {
            Segment::Open { .. } => {}
            Segment::Accepted => stream.is_connected = true,
            Segment::Refused => stream.failure = Some(Errno::Refused),
            Segment::Data { bytes, confirm } => {
                stream.arrived += bytes.len() as u64;
                stream.received.extend(bytes);
                let arrived = stream.arrived;
                if confirm {
                    self.send(now, from, end.other(), Segment::Confirmed(arrived));
                }
            }
            Segment::Confirmed(bytes) => stream.confirmed = stream.confirmed.max(bytes),
            Segment::End => stream.has_ended = true,
            Segment::Reset => {
                stream.received.clear();
                stream.failure = Some(Errno::Reset);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::errno::SyscallError;

    /// Carries all packets between two programs, until none are left.
    fn carry(programs: &mut [Sockets; 2]) {
        while let Some((now, packet)) =
            programs.iter_mut().find_map(|one| (!one.outbox.is_empty()).then(|| one.outbox.remove(0)))
        {
            programs[packet.to].receive(packet, now);
        }
    }

    fn connected() -> ([Sockets; 2], End, End) {
        let mut programs = [Sockets::new(0, 0), Sockets::new(1, 0)];
        assert_eq!(programs[1].listen(7), Ok(7));
        let mine = programs[0].dial(Address { machine: 1, port: 7 }, 1);
        assert!(!programs[0].is_writable(mine));
        carry(&mut programs);
        let theirs = programs[1].accept(7).unwrap();
        assert_eq!((programs[0].connected(mine), theirs), (Ok(()), mine.other()));
        (programs, mine, theirs)
    }

    #[test]
    fn bytes_arrive_in_order_and_then_the_end() {
        let (mut programs, mine, theirs) = connected();
        assert_eq!(programs[1].read(theirs, 9), Err(SyscallError::Failed(Errno::Again)));
        programs[0].write(mine, b"abc", 2).unwrap();
        programs[0].write(mine, b"def", 3).unwrap();
        programs[0].finish(mine, 4).unwrap();
        carry(&mut programs);
        assert_eq!(programs[1].read(theirs, 4).unwrap(), b"abcd");
        assert_eq!(programs[1].read(theirs, 4).unwrap(), b"ef");
        assert_eq!(programs[1].read(theirs, 4).unwrap(), b"");
        programs[1].write(theirs, b"still open", 5).unwrap();
        carry(&mut programs);
        assert_eq!(programs[0].read(mine, 99).unwrap(), b"still open");
        assert_eq!(programs[0].write(mine, b"x", 6), Err(SyscallError::Failed(Errno::BrokenPipe)));
    }

    #[test]
    fn a_port_without_a_listener_refuses_and_a_lost_end_resets() {
        let (mut programs, mine, theirs) = connected();
        let refused = programs[0].dial(Address { machine: 1, port: 8 }, 1);
        carry(&mut programs);
        assert_eq!(programs[0].connected(refused), Err(SyscallError::Failed(Errno::Refused)));
        programs[1] = Sockets::new(1, 1);
        programs[0].write(mine, b"to the old one", 2).unwrap();
        carry(&mut programs);
        assert_eq!(programs[0].read(mine, 9), Err(SyscallError::Failed(Errno::Reset)));
        assert!(programs[1].is_readable(theirs), "an unknown end never waits");
    }

    #[test]
    fn a_writer_waits_for_a_slow_reader_of_the_network() {
        let (mut programs, mine, theirs) = connected();
        let window = usize::try_from(WINDOW).unwrap();
        assert_eq!(programs[0].write(mine, &vec![7; window + 5], 2), Ok(window));
        assert!(!programs[0].is_writable(mine));
        assert_eq!(programs[0].write(mine, b"x", 3), Err(SyscallError::Failed(Errno::Again)));
        carry(&mut programs);
        assert!(programs[0].is_writable(mine));
        assert_eq!(programs[1].read(theirs, 2 * window).unwrap().len(), window);
    }

    #[test]
    fn a_port_is_taken_until_its_listener_closes() {
        let mut program = Sockets::new(0, 0);
        assert_eq!((program.listen(0), program.listen(7)), (Ok(FREE_PORTS), Ok(7)));
        assert_eq!(program.listen(7), Err(SyscallError::Failed(Errno::AddressInUse)));
        program.close_listener(7, 1);
        assert_eq!(program.listen(7), Ok(7));
    }
}
