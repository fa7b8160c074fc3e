//! Tests of TCP with lost datagrams, cut links and machines that restart. The expected times are those of Linux.
//!
//! `tests.rs` has the `Network`, with a server and a client. Its log has each datagram behind the index of its sender,
//! as in `"1 connect :7000"`. `sent` returns one machine's datagrams, each with its time in milliseconds.

use super::*;

#[test]
fn a_dial_is_refused_or_gives_up() {
    let mut network = Network::new(1);
    let refused = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    network.run(5 * MILLISECOND);
    assert_eq!(network.take_log(), ["1 connect :7000", "0 refuse :7000"]);
    assert!(network.machines[CLIENT].is_writable(refused) && network.machines[CLIENT].is_readable(refused));
    assert_eq!(network.machines[CLIENT].connected(refused), failed(Errno::Refused));

    let start = network.now;
    network.is_cut = true;
    let dead = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    let closed = network.machines[CLIENT].dial(None, at(SERVER_IP, 7001), network.now).unwrap();
    network.run(2 * SECOND);
    network.machines[CLIENT].close(closed, network.now);
    // A dial repeats its `SYN` six times, with doubling pauses, and gives up after 127 s.
    network.run(124 * SECOND);
    assert_eq!(network.machines[CLIENT].connected(dead), failed(Errno::Again));
    network.run(SECOND);
    assert_eq!(network.machines[CLIENT].connected(dead), failed(Errno::TimedOut));
    let sent = network.sent(CLIENT, start);
    let times = |port: &str| {
        sent.iter().filter(|(_, text)| text.ends_with(port)).map(|(millis, _)| *millis).collect::<Vec<_>>()
    };
    assert_eq!(times(":7000"), [0, 1000, 3000, 7000, 15_000, 31_000, 63_000]);
    assert_eq!(times(":7001"), [0, 1000], "a closed socket sends no more");

    let unknown = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    network.machines[CLIENT].unreachable(SERVER_IP, network.now);
    assert_eq!(network.machines[CLIENT].connected(unknown), failed(Errno::Unreachable));
}

#[test]
fn lost_bytes_are_repeated_with_growing_pauses() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.run(SECOND);
    network.log.clear();
    let start = network.now;
    network.is_cut = true;
    network.write(CLIENT, client, b"one ").unwrap();
    network.run(SECOND);
    network.write(CLIENT, client, b"two").unwrap();
    network.run(9 * SECOND);
    network.is_cut = false;
    assert_eq!(network.read(SERVER, server), failed(Errno::Again));
    network.run(10 * SECOND);
    assert_eq!(network.read(SERVER, server).unwrap(), b"one two");
    let sent = network.sent(CLIENT, start);
    // The retransmission timeout begins at 202 ms, and doubles each time.
    assert_eq!(sent.iter().map(|(millis, _)| *millis).collect::<Vec<_>>(), [0, 202, 606, 1414, 3030, 6262, 12_726]);
    assert_eq!(sent[3..].iter().filter(|(_, text)| text == "7 bytes").count(), 4, "{sent:?}");

    network.is_cut = true;
    network.write(CLIENT, client, b"three").unwrap();
    // The client gives up after the first transmission and 15 retransmissions.
    network.run(13 * MINUTE);
    assert!(!network.machines[CLIENT].is_readable(client));
    network.run(3 * MINUTE);
    assert_eq!(network.read(CLIENT, client), failed(Errno::TimedOut));
    assert_eq!(network.sent(CLIENT, start).len(), 16);
}

#[test]
fn a_single_loss_is_repaired_as_soon_as_later_bytes_arrive() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.is_cut = true;
    network.write(CLIENT, client, b"one ").unwrap();
    network.is_cut = false;
    network.write(CLIENT, client, b"two ").unwrap();
    assert_eq!(network.read(SERVER, server).unwrap(), b"one two ");
}

#[test]
fn a_reboot_is_noticed_by_writers_at_once_and_by_readers_after_15_seconds() {
    let mut network = Network::new(1);
    let [_, client, _] = network.connect();
    network.reboot_server();
    network.write(CLIENT, client, b"hello").unwrap();
    assert_eq!(network.read(CLIENT, client), failed(Errno::Reset));

    let [_, client, _] = network.connect();
    network.machines[CLIENT].set(client, SocketOption::Keepalive(true)).unwrap();
    network.reboot_server();
    network.run(14 * SECOND);
    assert!(!network.machines[CLIENT].is_readable(client));
    network.run(SECOND);
    assert_eq!(network.read(CLIENT, client), failed(Errno::Reset));

    let [_, client, _] = network.connect();
    network.reboot_server();
    network.run(60 * MINUTE);
    assert!(!network.machines[CLIENT].is_readable(client));
}

#[test]
fn an_idle_connection_notices_a_vanished_machine_after_150_seconds() {
    let mut network = Network::new(1);
    let [_, client, listener] = network.connect();
    network.machines[SERVER].set(listener, SocketOption::Keepalive(true)).unwrap();
    network.machines[CLIENT].set(client, SocketOption::Keepalive(true)).unwrap();
    network.log.clear();
    network.run(151 * SECOND);
    // A keepalive probe every 15 s makes 10 probes and their 10 answers.
    assert_eq!(network.take_log().len(), 20, "only one end probes");
    network.is_cut = true;
    network.run(148 * SECOND);
    assert!(!network.machines[CLIENT].is_readable(client));
    network.run(2 * SECOND);
    assert_eq!(network.read(CLIENT, client), failed(Errno::TimedOut));
}

#[test]
fn each_dial_makes_one_connection_whatever_is_doubled() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    let client = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    // This is the `SYN`. It arrives three times, and once more after the connection has closed.
    let first = network.machines[CLIENT].take_datagrams(network.now).remove(0).1;
    for _ in 0..3 {
        network.machines[SERVER].receive(CLIENT_IP, &first, network.now);
        network.run(5 * MILLISECOND);
    }
    let server = network.machines[SERVER].accept(listener).unwrap();
    for (machine, socket) in [(CLIENT, client), (SERVER, server)] {
        network.machines[machine].close(socket, network.now);
        network.run(5 * MILLISECOND);
    }
    network.machines[SERVER].receive(CLIENT_IP, &first, network.now);
    network.run(5 * MINUTE);
    assert_eq!(network.machines[SERVER].accept(listener), failed(Errno::Again));
    assert_eq!(network.machines[SERVER].connections.len(), 0);
}

#[test]
fn a_new_connection_replaces_one_that_only_the_other_machine_remembers() {
    let mut network = Network::new(1);
    let from = Some(at(CLIENT_IP, 5000));
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    network.machines[CLIENT].dial(from, at(SERVER_IP, 7000), network.now).unwrap();
    network.run(SECOND);
    let old = network.machines[SERVER].accept(listener).unwrap();
    // The client reboots, and dials from the same port.
    network.machines[CLIENT] = Sockets::new(CLIENT_IP, 1);
    let client = network.machines[CLIENT].dial(from, at(SERVER_IP, 7000), network.now).unwrap();
    network.run(2 * SECOND);
    assert_eq!(network.read(SERVER, old), failed(Errno::Reset));
    assert_eq!(network.machines[CLIENT].connected(client), Ok(()));
}
