//! The end of a connection, in all its ways.

use super::*;

#[test]
fn one_direction_can_end_before_the_other() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.machines[1].write(client, b"all", network.now).unwrap();
    network.machines[1].shut_down(client, false, true, network.now).unwrap();
    assert_eq!(network.write(1, client, b"more"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(0, server).unwrap(), b"all");
    assert_eq!(network.read(0, server).unwrap(), b"");
    network.run(MINUTE);
    assert_eq!(network.write(0, server, b"late answer"), Ok(11));
    network.machines[0].shut_down(server, false, true, network.now).unwrap();
    network.run(SECOND);
    assert_eq!(network.read(1, client).unwrap(), b"late answer");
    assert_eq!(network.read(1, client).unwrap(), b"");
    assert_eq!(network.machines[1].shut_down(client, true, true, network.now), failed(Errno::NotConnected));
    assert_eq!(network.machines[0].shut_down(server, true, true, network.now), failed(Errno::NotConnected));
}

/// The answers were seen with plain Go on Linux 6.18.
#[test]
fn errors_after_a_reset_come_in_the_order_of_linux() {
    let reset = |answer: &[u8]| {
        let mut network = Network::new(1);
        let [server, client, _] = network.connect();
        network.write(1, client, b"unread").unwrap();
        network.write(0, server, answer).unwrap();
        network.machines[0].close(server, network.now);
        network.run(5 * MILLISECOND);
        (network, client)
    };
    let (mut network, client) = reset(b"");
    assert_eq!(network.write(1, client, b"x"), failed(Errno::Reset));
    assert_eq!(network.write(1, client, b"x"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(1, client), Ok(Vec::new()));
    assert_eq!(network.machines[1].shut_down(client, false, true, network.now), failed(Errno::NotConnected));

    let (mut network, client) = reset(b"answer");
    assert_eq!(network.read(1, client).unwrap(), b"answer");
    assert_eq!(network.read(1, client), failed(Errno::Reset));
    assert_eq!(network.read(1, client), Ok(Vec::new()));
    assert_eq!(network.write(1, client, b"x"), failed(Errno::BrokenPipe));

    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.machines[0].close(server, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.write(1, client, b"x"), Ok(1));
    assert_eq!(network.write(1, client, b"x"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(1, client), Ok(Vec::new()));
}

#[test]
fn a_program_can_stop_reading() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.write(0, server, b"early").unwrap();
    network.machines[1].shut_down(client, true, false, network.now).unwrap();
    assert_eq!(network.read(1, client).unwrap(), b"early");
    assert_eq!(network.read(1, client).unwrap(), b"");
    assert_eq!(network.write(0, server, b"late"), Ok(4));
    assert_eq!(network.read(1, client).unwrap(), b"late");
    network.machines[1].shut_down(client, false, true, network.now).unwrap();
    network.run(5 * MILLISECOND);
    assert_eq!(network.write(0, server, b"too late"), Ok(8));
    assert_eq!(network.write(0, server, b"too late"), failed(Errno::BrokenPipe));
    assert_eq!(network.read(1, client), failed(Errno::Reset));
}

#[test]
fn closing_sends_what_was_written_unless_the_program_wants_a_reset() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.is_cut = true;
    network.machines[1].write(client, &[7; 80_000], network.now).unwrap();
    network.machines[1].close(client, network.now);
    network.run(SECOND);
    network.is_cut = false;
    network.run(5 * SECOND);
    let first = network.read(0, server).unwrap().len();
    network.run(5 * SECOND);
    assert_eq!(first + network.read(0, server).unwrap().len(), 80_000);
    assert_eq!(network.read(0, server).unwrap(), b"");

    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.machines[1].set(client, SocketOption::Linger(Some(0))).unwrap();
    network.machines[1].close(client, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.read(0, server), failed(Errno::Reset));
}

#[test]
fn a_program_that_ends_closes_everything() {
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    let waiting = network.machines[1].dial(None, at(SERVER, 7000), network.now).unwrap();
    network.run(5 * MILLISECOND);
    network.machines[0].close_all(network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.read(1, client), Ok(Vec::new()));
    assert_eq!(network.read(1, waiting), failed(Errno::Reset), "nobody accepted it");
    assert_eq!(network.read(0, server), failed(Errno::BadDescriptor));
    assert!(network.machines[0].listen(at(0, 7000)).is_ok(), "the port is free at once");
}

#[test]
fn closed_connections_cost_little() {
    let mut network = Network::new(1);
    let listener = network.machines[0].listen(at(0, 7000)).unwrap();
    for _ in 0..5000 {
        let client = network.machines[1].dial(None, at(SERVER, 7000), network.now).unwrap();
        network.run(3 * MILLISECOND);
        network.machines[1].close(client, network.now);
        let server = network.machines[0].accept(listener).unwrap();
        network.machines[0].close(server, network.now);
        network.run(3 * MILLISECOND);
        network.log.clear();
    }
    for machine in &network.machines {
        assert!(machine.remnants.len() <= 4096 && machine.expiries.len() <= 4096);
        assert_eq!((machine.connections.len(), machine.routes.len(), machine.timers.len()), (0, 0, 0));
    }
}

#[test]
fn the_last_words_arrive_before_a_reset() {
    for seed in 0..20 {
        let mut network = Network::new(seed);
        let [server, client, _] = network.connect();
        network.write(1, client, b"unread").unwrap();
        network.latency = (MILLISECOND, 9 * MILLISECOND);
        network.machines[0].write(server, b"last ", network.now).unwrap();
        network.send();
        network.machines[0].write(server, b"words", network.now).unwrap();
        network.machines[0].close(server, network.now);
        network.run(9 * MILLISECOND);
        assert_eq!(network.read(1, client).unwrap(), b"last words", "seed {seed}");
        assert_eq!(network.read(1, client), failed(Errno::Reset), "seed {seed}");
    }
    let mut network = Network::new(1);
    let [server, client, _] = network.connect();
    network.is_cut = true;
    network.write(0, server, b"lost").unwrap();
    network.is_cut = false;
    network.machines[0].set(server, SocketOption::Linger(Some(0))).unwrap();
    network.machines[0].close(server, network.now);
    network.run(10 * MILLISECOND);
    assert_eq!(network.read(1, client), failed(Errno::Reset));
}

#[test]
fn a_listener_that_closes_in_the_turn_of_a_dial_refuses_it() {
    let mut network = Network::new(1);
    let listener = network.machines[0].listen(at(0, 7000)).unwrap();
    let client = network.machines[1].dial(None, at(SERVER, 7000), network.now).unwrap();
    for (_, datagram) in network.machines[1].take_datagrams(network.now) {
        network.machines[0].receive(CLIENT, &datagram, network.now);
    }
    network.machines[0].close(listener, network.now);
    network.run(5 * MILLISECOND);
    assert_eq!(network.machines[1].connected(client), failed(Errno::Refused));
}
