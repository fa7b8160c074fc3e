//! Tests of TCP, and the small network that they run on. It can lose, duplicate, reorder, delay and damage datagrams.
//!
//! A [`Network`] has two machines, [`SERVER`] and [`CLIENT`], and a virtual clock. A test calls their sockets, and lets
//! time pass with `run`. The network logs each datagram behind the index of its sender. So `"1 connect :7000"` is the
//! client's `SYN`, and `"0 ok"` a plain acknowledgement of the server.

mod addresses;
mod chaos;
mod closing;
mod losses;

use super::ports::mix;
use super::timers::{MILLISECOND, SECOND};
use super::*;
use crate::errno::SyscallError;
use crate::net::ip::ANY;

const MINUTE: Nanos = Nanos::from_secs(60);
/// The indexes of the two machines.
const SERVER: usize = 0;
const CLIENT: usize = 1;
const SERVER_IP: Ip = 0x0a00_0001;
const CLIENT_IP: Ip = 0x0a00_0002;

fn at(ip: Ip, port: u16) -> Address {
    Address { port, ip }
}

fn failed<T>(errno: Errno) -> SyscallResult<T> {
    Err(SyscallError::Failed(errno))
}

/// Random numbers of a test.
struct Random(u64);

impl Random {
    fn below(&mut self, end: u64) -> u64 {
        self.0 = self.0.wrapping_add(1);
        mix(self.0) % end
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.below(choices.len() as u64)).unwrap()]
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Fault {
    Loss,
    Duplicate,
    Damage,
    Delay,
}

/// The server, the client, and the network between them.
struct Network {
    machines: [Sockets; 2],
    now: Nanos,
    random: Random,
    /// The datagrams on their way, by the time of their arrival and their number: the receiver's index, and the bytes.
    in_flight: BTreeMap<(Nanos, usize), (usize, Vec<u8>)>,
    /// Everything that was sent: the time, the sender's index, and the description.
    log: Vec<(Nanos, usize, String)>,
    /// Whether the network drops every datagram.
    is_cut: bool,
    /// The chance that a fault hits a datagram, in percent.
    fault_percent: u64,
    /// The least and the most time that a datagram needs.
    latency: (Nanos, Nanos),
}

impl Network {
    fn new(seed: u64) -> Self {
        Self {
            machines: [Sockets::new(SERVER_IP, 0), Sockets::new(CLIENT_IP, 0)],
            now: SECOND,
            random: Random(mix(seed)),
            in_flight: BTreeMap::new(),
            log: Vec::new(),
            is_cut: false,
            fault_percent: 0,
            latency: (MILLISECOND, MILLISECOND),
        }
    }

    /// Takes the datagrams that the machines want to send, and puts them on their way.
    fn send(&mut self) {
        for sender in 0..2 {
            for (to, datagram) in self.machines[sender].take_datagrams(self.now) {
                let receiver = usize::from(to == CLIENT_IP);
                assert_eq!((receiver, [SERVER_IP, CLIENT_IP].contains(&to)), (1 - sender, true), "sent to {to:x}");
                self.log.push((self.now, sender, describe(&datagram).unwrap().0));
                let fault = self.draw_fault();
                let copies = match fault {
                    _ if self.is_cut => 0,
                    Some(Fault::Loss) => 0,
                    Some(Fault::Duplicate) => 2,
                    _ => 1,
                };
                for copy in 0..copies {
                    let mut datagram = datagram.clone();
                    if fault == Some(Fault::Damage) {
                        let offset = self.random.below(datagram.len() as u64);
                        datagram[usize::try_from(offset).unwrap()] ^= 1 << self.random.below(8);
                    }
                    let (least, most) = self.latency;
                    let late = if fault == Some(Fault::Delay) { 50 * most } else { Nanos::ZERO };
                    let time = self.now + least + Nanos::new(self.random.below((most - least).as_nanos() + 1)) + late;
                    // The number makes the key unique: each logged datagram has at most two copies.
                    self.in_flight.insert((time, 2 * self.log.len() + copy), (receiver, datagram));
                }
            }
        }
    }

    fn draw_fault(&mut self) -> Option<Fault> {
        let faults = [Fault::Loss, Fault::Duplicate, Fault::Damage, Fault::Delay];
        if self.random.below(100) < self.fault_percent { Some(self.random.pick(&faults)) } else { None }
    }

    /// Lets time pass.
    fn run(&mut self, time: Nanos) {
        let end = self.now + time;
        self.send();
        loop {
            let arrival = self.in_flight.keys().next().map(|(time, _)| *time);
            let timers = self.machines.iter().filter_map(Sockets::next_timer);
            let Some(next) = timers.chain(arrival).min().filter(|next| *next <= end) else { break };
            self.now = self.now.max(next);
            if arrival == Some(next) {
                let (_, (receiver, datagram)) = self.in_flight.pop_first().unwrap();
                self.machines[receiver].receive([CLIENT_IP, SERVER_IP][receiver], &datagram, self.now);
            } else {
                for machine in &mut self.machines {
                    machine.tick(self.now);
                }
            }
            self.send();
        }
        self.now = end;
    }

    fn reboot_server(&mut self) {
        let boot = self.machines[SERVER].boot + 1;
        self.machines[SERVER] = Sockets::new(SERVER_IP, boot);
    }

    /// Connects the client to port 7000 of the server. Returns the socket of the server, that of the client, and the
    /// listener.
    fn connect(&mut self) -> [SocketId; 3] {
        let listener = self.machines[SERVER].listen(at(ANY, 7000)).unwrap();
        let client = self.machines[CLIENT].dial(None, at(SERVER_IP, 7000), self.now).unwrap();
        assert_eq!(self.machines[CLIENT].connected(client), failed(Errno::Again));
        self.run(5 * MILLISECOND);
        assert_eq!(self.machines[CLIENT].connected(client), Ok(()));
        [self.machines[SERVER].accept(listener).unwrap(), client, listener]
    }

    /// Writes to a socket, and lets the bytes arrive.
    fn write(&mut self, machine: usize, socket: SocketId, bytes: &[u8]) -> SyscallResult<usize> {
        let count = self.machines[machine].write(socket, bytes, self.now);
        self.run(5 * MILLISECOND);
        count
    }

    fn read(&mut self, machine: usize, socket: SocketId) -> SyscallResult<Vec<u8>> {
        self.machines[machine].read(socket, 1 << 30, self.now)
    }

    /// Returns the times and texts of what a machine has sent since the last call, in milliseconds from `since`.
    fn sent(&mut self, machine: usize, since: Nanos) -> Vec<(u64, String)> {
        let log = std::mem::take(&mut self.log).into_iter().filter(|(_, sender, _)| *sender == machine);
        log.map(|(time, _, text)| ((time - since).as_nanos() / MILLISECOND.as_nanos(), text)).collect()
    }

    /// Returns the datagrams since the last call, such as `"1 8 bytes"`.
    fn take_log(&mut self) -> Vec<String> {
        std::mem::take(&mut self.log).into_iter().map(|(_, sender, text)| format!("{sender} {text}")).collect()
    }
}

#[test]
fn a_request_and_its_answer_need_few_datagrams() {
    let mut network = Network::new(1);
    let [server, client, listener] = network.connect();
    assert_eq!(network.take_log(), ["1 connect :7000", "0 accept :7000", "1 ok"]);
    for _ in 0..2 {
        assert_eq!(network.machines[CLIENT].write(client, b"ques", network.now), Ok(4));
        assert_eq!(network.write(CLIENT, client, b"tion"), Ok(4));
        assert_eq!(network.read(SERVER, server).unwrap(), b"question");
        assert_eq!(network.write(SERVER, server, b"answer"), Ok(6));
        assert_eq!(network.read(CLIENT, client).unwrap(), b"answer");
        assert_eq!(network.read(CLIENT, client), failed(Errno::Again));
    }
    network.run(SECOND);
    assert_eq!(network.take_log(), ["1 8 bytes", "0 6 bytes", "1 8 bytes", "0 6 bytes", "1 ok"]);
    network.machines[CLIENT].close(client, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.read(SERVER, server).unwrap(), b"");
    network.machines[SERVER].close(server, network.now);
    network.run(MINUTE);
    assert_eq!(network.take_log(), ["1 end", "0 ok", "0 end", "1 ok"]);
    assert_eq!(network.machines[SERVER].accept(listener), failed(Errno::Again));
    assert_eq!(network.machines.each_ref().map(Sockets::next_timer), [None, None]);
    assert_eq!(network.machines.each_ref().map(|machine| machine.connections.len()), [0, 0]);
}

#[test]
fn a_slow_reader_stops_its_writer() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    let bytes: Vec<u8> = (0..8 << 20).map(|offset: u32| (offset / 3).to_le_bytes()[0]).collect();
    let mut written = 0;
    while let Ok(count) = network.write(CLIENT, client, &bytes[written..]) {
        written += count;
    }
    assert!((100_000..1 << 20).contains(&written), "{written} bytes fit");
    assert!(!network.machines[CLIENT].is_writable(client));
    network.run(MINUTE);
    assert_eq!(network.write(CLIENT, client, b"x"), failed(Errno::Again));

    // The reader says that it has room again, but that is lost. A probe finds out.
    let mut arrived = network.read(SERVER, server).unwrap();
    network.is_cut = true;
    network.run(5 * MILLISECOND);
    network.is_cut = false;
    network.run(2 * MINUTE);
    while arrived.len() < bytes.len() {
        written += network.write(CLIENT, client, &bytes[written..]).unwrap_or(0);
        arrived.extend(network.read(SERVER, server).unwrap_or_default());
    }
    assert!(arrived == bytes);
}

#[test]
fn many_bytes_need_few_datagrams() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.log.clear();
    let mut written = 0;
    let mut arrived = 0;
    while arrived < 4 << 20 {
        written += network.write(CLIENT, client, &vec![1; (4 << 20) - written]).unwrap_or(0);
        arrived += network.read(SERVER, server).map_or(0, |bytes| bytes.len());
    }
    let count = network.log.len();
    assert!(count < 160, "{count} datagrams for 64 times 64 KiB");
}

#[test]
fn heartbeats_that_nobody_answers_share_acknowledgements() {
    let mut network = Network::new(1);
    let [_, client, _] = network.connect();
    network.log.clear();
    for _ in 0..20 {
        network.write(CLIENT, client, b"beat").unwrap();
        network.run(95 * MILLISECOND);
    }
    // The server delays its acknowledgements, so each one covers two of the 20 heartbeats.
    assert_eq!(network.take_log().iter().filter(|text| *text == "0 ok").count(), 10);
}

#[test]
fn a_program_can_change_the_settings_of_its_sockets() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    network.machines[SERVER].set(listener, SocketOption::ReadBuffer(8192)).unwrap();
    let client = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    for option in [
        SocketOption::WriteBuffer(65_536),
        SocketOption::NoDelay(false),
        SocketOption::UserTimeout(9 * SECOND),
        SocketOption::Keepalive(true),
        SocketOption::KeepaliveIdle(SECOND),
        SocketOption::KeepaliveInterval(2 * SECOND),
        SocketOption::KeepaliveCount(2),
    ] {
        network.machines[CLIENT].set(client, option).unwrap();
    }
    network.run(5 * MILLISECOND);
    let server = network.machines[SERVER].accept(listener).unwrap();
    network.log.clear();
    for bytes in [b"a", b"b", b"c"] {
        network.write(CLIENT, client, bytes).unwrap();
    }
    network.run(200 * MILLISECOND);
    assert_eq!(network.take_log(), ["1 1 byte", "0 ok", "1 2 bytes"], "small writes wait for the first one");
    assert_eq!(network.read(SERVER, server).unwrap(), b"abc");
    let fits = (0..4).map(|_| network.write(CLIENT, client, &[0; 100_000]).unwrap_or(0)).sum::<usize>();
    assert_eq!(fits, 8192 - 3 + 65_536, "the client does not know yet that the first 3 bytes have been read");

    network.is_cut = true;
    let start = network.now;
    while !network.machines[CLIENT].is_readable(client) {
        network.run(SECOND);
    }
    assert_eq!(network.read(CLIENT, client), failed(Errno::TimedOut));
    // The connection ends at about its `UserTimeout` of 9 s.
    assert!((8..=10).contains(&((network.now - start).as_nanos() / SECOND.as_nanos())));
}
