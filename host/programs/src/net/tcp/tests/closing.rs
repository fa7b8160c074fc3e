//! Tests of the ways in which a TCP connection ends: `shutdown`, `close`, a reset, and the exit of the program.
//!
//! `tests.rs` has the `Network`, with a server and a client. Its `connect` returns the socket of each, and its `write`
//! also lets the bytes arrive. The two flags of `shut_down` end the reading and the writing direction.

use super::*;

#[test]
fn one_direction_can_end_before_the_other() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.machines[CLIENT].write(client, b"all", network.now).unwrap();
    network.machines[CLIENT].shut_down(client, false, true, network.now).unwrap();
    assert_eq!(network.write(CLIENT, client, b"more"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(SERVER, server).unwrap(), b"all");
    assert_eq!(network.read(SERVER, server).unwrap(), b"");
    network.run(MINUTE);
    assert_eq!(network.write(SERVER, server, b"late answer"), Ok(11));
    network.machines[SERVER].shut_down(server, false, true, network.now).unwrap();
    network.run(SECOND);
    assert_eq!(network.read(CLIENT, client).unwrap(), b"late answer");
    assert_eq!(network.read(CLIENT, client).unwrap(), b"");
    assert_eq!(network.machines[CLIENT].shut_down(client, true, true, network.now), failed(Errno::NotConnected));
    assert_eq!(network.machines[SERVER].shut_down(server, true, true, network.now), failed(Errno::NotConnected));
}

/// The answers were seen with plain Go on Linux 6.18.
#[test]
fn errors_after_a_reset_come_in_the_order_of_linux() {
    // The server writes `answer`, and closes with unread bytes, which sends a reset.
    let reset = |answer: &[u8]| {
        let mut network = Network::new(1);
        let [server, client, _] = network.connect();
        network.write(CLIENT, client, b"unread").unwrap();
        network.write(SERVER, server, answer).unwrap();
        network.machines[SERVER].close(server, network.now);
        network.run(5 * MILLISECOND);
        (network, client)
    };
    let (mut network, client) = reset(b"");
    assert_eq!(network.write(CLIENT, client, b"x"), failed(Errno::Reset));
    assert_eq!(network.write(CLIENT, client, b"x"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(CLIENT, client), Ok(Vec::new()));
    assert_eq!(network.machines[CLIENT].shut_down(client, false, true, network.now), failed(Errno::NotConnected));

    let (mut network, client) = reset(b"answer");
    assert_eq!(network.read(CLIENT, client).unwrap(), b"answer");
    assert_eq!(network.read(CLIENT, client), failed(Errno::Reset));
    assert_eq!(network.read(CLIENT, client), Ok(Vec::new()));
    assert_eq!(network.write(CLIENT, client, b"x"), failed(Errno::BrokenPipe));

    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.machines[SERVER].close(server, network.now);
    network.run(5 * MILLISECOND);
    // After an orderly close, the first write succeeds and provokes the reset.
    assert_eq!(network.write(CLIENT, client, b"x"), Ok(1));
    assert_eq!(network.write(CLIENT, client, b"x"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(CLIENT, client), Ok(Vec::new()));
}

#[test]
fn a_program_can_stop_reading() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.write(SERVER, server, b"early").unwrap();
    network.machines[CLIENT].shut_down(client, true, false, network.now).unwrap();
    assert_eq!(network.read(CLIENT, client).unwrap(), b"early");
    assert_eq!(network.read(CLIENT, client).unwrap(), b"");
    assert_eq!(network.write(SERVER, server, b"late"), Ok(4));
    assert_eq!(network.read(CLIENT, client).unwrap(), b"late");
    network.machines[CLIENT].shut_down(client, false, true, network.now).unwrap();
    network.run(5 * MILLISECOND);
    assert_eq!(network.write(SERVER, server, b"too late"), Ok(8));
    assert_eq!(network.write(SERVER, server, b"too late"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(CLIENT, client), failed(Errno::Reset));
}

#[test]
fn closing_sends_what_was_written_unless_the_program_wants_a_reset() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.is_cut = true;
    network.machines[CLIENT].write(client, &[7; 80_000], network.now).unwrap();
    network.machines[CLIENT].close(client, network.now);
    network.run(SECOND);
    network.is_cut = false;
    network.run(5 * SECOND);
    let first = network.read(SERVER, server).unwrap().len();
    network.run(5 * SECOND);
    assert_eq!(first + network.read(SERVER, server).unwrap().len(), 80_000);
    assert_eq!(network.read(SERVER, server).unwrap(), b"");

    let mut network = Network::new(1);
    let [server, client, _] = network.connect();

    // With a linger time of 0, `close` sends a reset.
    network.machines[CLIENT].set(client, SocketOption::Linger(Some(0))).unwrap();
    network.machines[CLIENT].close(client, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.read(SERVER, server), failed(Errno::Reset));
}

#[test]
fn a_program_that_ends_closes_everything() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    let waiting = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    network.run(5 * MILLISECOND);
    network.machines[SERVER].close_all(network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.read(CLIENT, client), Ok(Vec::new()));
    assert_eq!(network.read(CLIENT, waiting), failed(Errno::Reset), "nobody accepted it");
    assert_eq!(network.read(SERVER, server), failed(Errno::BadDescriptor));
    assert!(network.machines[SERVER].listen(at(ANY, 7000)).is_ok(), "the port is free at once");
}

#[test]
fn closed_connections_cost_little() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    for _ in 0..5000 {
        let client = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
        network.run(3 * MILLISECOND);
        network.machines[CLIENT].close(client, network.now);
        let server = network.machines[SERVER].accept(listener).unwrap();
        network.machines[SERVER].close(server, network.now);
        network.run(3 * MILLISECOND);
        network.log.clear();
    }
    for machine in &network.machines {
        assert!(machine.time_waits.len() <= 4096 && machine.expiries.len() <= 4096);
        assert_eq!((machine.connections.len(), machine.routes.len(), machine.timers.len()), (0, 0, 0));
    }
}

#[test]
fn the_last_words_arrive_before_a_reset() {
    for seed in 0..20 {
        let mut network = Network::new(seed);
        let [server, client, _] = network.connect();
        network.write(CLIENT, client, b"unread").unwrap();
        network.latency = (MILLISECOND, 9 * MILLISECOND);
        network.machines[SERVER].write(server, b"last ", network.now).unwrap();
        network.send();
        network.machines[SERVER].write(server, b"words", network.now).unwrap();
        network.machines[SERVER].close(server, network.now);
        network.run(9 * MILLISECOND);
        assert_eq!(network.read(CLIENT, client).unwrap(), b"last words", "seed {seed}");
        assert_eq!(network.read(CLIENT, client), failed(Errno::Reset), "seed {seed}");
    }
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.is_cut = true;
    network.write(SERVER, server, b"lost").unwrap();
    network.is_cut = false;
    network.machines[SERVER].set(server, SocketOption::Linger(Some(0))).unwrap();
    network.machines[SERVER].close(server, network.now);
    network.run(10 * MILLISECOND);
    assert_eq!(network.read(CLIENT, client), failed(Errno::Reset));
}

#[test]
fn a_listener_that_closes_in_the_turn_of_a_dial_refuses_it() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    let client = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    for (_, datagram) in network.machines[CLIENT].take_datagrams(network.now) {
        network.machines[SERVER].receive(CLIENT_IP, &datagram, network.now);
    }
    network.machines[SERVER].close(listener, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.machines[CLIENT].connected(client), failed(Errno::Refused));
}
