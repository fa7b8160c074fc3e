//! Tests of TCP's addresses and ports, and of programs that talk to their own machine.
//!
//! `tests.rs` has the helpers: a `Network` with a server and a client, and `at(ip, port)` for an address. Port 0 asks
//! for a free port.

use super::*;

#[test]
fn a_full_queue_of_a_listener_takes_no_more() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(ANY, 7000)).unwrap();
    let sockets: Vec<_> =
        (0..4100).map(|_| network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap()).collect();
    network.run(500 * MILLISECOND);

    // As on Linux, the queue takes one more than the backlog of 4096.
    assert_eq!(network.machines[SERVER].listeners[&listener].accept_queue.len(), 4097);
    for _ in 0..4097 {
        network.machines[SERVER].accept(listener).unwrap();
    }
    network.run(2 * SECOND);
    assert_eq!(network.machines[SERVER].listeners[&listener].accept_queue.len(), 3, "the others tried again");
    assert!(sockets.into_iter().all(|socket| network.machines[CLIENT].connected(socket) == Ok(())));
}

#[test]
fn addresses_and_ports_are_those_of_the_machine() {
    let mut machine = Sockets::new(SERVER_IP, 0);
    let in_use = failed::<SocketId>(Errno::AddressInUse);
    let one = machine.listen(at(LOCALHOST, 80)).unwrap();
    let other = machine.listen(at(LOCALHOST + 1, 80)).unwrap();
    assert_eq!((machine.listen(at(LOCALHOST, 80)), machine.listen(at(ANY, 80))), (in_use.clone(), in_use.clone()));
    machine.close(one, Nanos::ZERO);
    assert_eq!(machine.listen(at(ANY, 80)), in_use);
    machine.close(other, Nanos::ZERO);
    let wildcard_listener = machine.listen(at(ANY, 80)).unwrap();
    assert_eq!(machine.listen(at(SERVER_IP, 80)), in_use);
    assert_eq!(machine.listen(at(CLIENT_IP, 80)), failed(Errno::AddressNotAvailable));
    assert_eq!(
        machine.dial(Some(at(CLIENT_IP, 0)), at(SERVER_IP, 80), Nanos::ZERO),
        failed(Errno::AddressNotAvailable)
    );
    assert_eq!(machine.dial(Some(at(LOCALHOST, 0)), at(CLIENT_IP, 80), Nanos::ZERO), failed(Errno::Invalid));

    // Each row has the address to connect to, and the two addresses that the connection then has.
    for (to, expected_source, expected_target) in
        [(0, LOCALHOST, LOCALHOST), (LOCALHOST + 1, LOCALHOST, LOCALHOST + 1), (SERVER_IP, SERVER_IP, SERVER_IP)]
    {
        let socket = machine.dial(None, at(to, 80), Nanos::ZERO).unwrap();
        let accepted = machine.accept(wildcard_listener).unwrap();
        let [from, target] = machine.addresses(socket).unwrap();
        assert_eq!((from.ip, target), (expected_source, at(expected_target, 80)));
        assert_eq!(machine.addresses(accepted), Ok([target, from]));
    }

    // A connection from a fixed port keeps that port in use.
    let from = at(LOCALHOST, 5000);
    let socket = machine.dial(Some(from), at(LOCALHOST, 80), Nanos::ZERO).unwrap();
    assert_eq!(machine.addresses(socket).unwrap()[0], from);
    assert_eq!(machine.listen(from), in_use);
    assert!(machine.listen(at(LOCALHOST + 1, 5000)).is_ok());
    assert_eq!(machine.dial(Some(from), at(LOCALHOST, 80), Nanos::ZERO), in_use);
    machine.close(socket, Nanos::ZERO);
    let accepted = machine.accept(wildcard_listener).unwrap();
    machine.close(accepted, Nanos::ZERO);
    assert_eq!(machine.listen(from), in_use, "the port of a closed connection waits for a minute");
}

#[test]
fn a_listener_at_localhost_is_reached_from_its_machine_only() {
    let mut network = Network::new(1);
    let listener = network.machines[SERVER].listen(at(LOCALHOST, 7000)).unwrap();
    let socket = network.machines[CLIENT].dial(None, at(SERVER_IP, 7000), network.now).unwrap();
    network.run(5 * MILLISECOND);
    assert_eq!(network.machines[CLIENT].connected(socket), failed(Errno::Refused));
    let local = network.machines[SERVER].dial(None, at(LOCALHOST, 7000), network.now).unwrap();
    assert_eq!(network.machines[SERVER].connected(local), Ok(()));
    assert!(network.machines[SERVER].is_readable(listener));
}

#[test]
fn a_program_that_talks_to_itself_needs_neither_network_nor_time() {
    let mut machine = Sockets::new(SERVER_IP, 0);
    let listener = machine.listen(at(ANY, 0)).unwrap();
    let port = machine.addresses(listener).unwrap()[0].port;
    let refused = machine.dial(None, at(LOCALHOST, port ^ 1), Nanos::ZERO).unwrap();
    assert_eq!(machine.connected(refused), failed(Errno::Refused));
    let client = machine.dial(None, at(SERVER_IP, port), Nanos::ZERO).unwrap();
    let server = machine.accept(listener).unwrap();
    assert_eq!(machine.write(client, &vec![1; 3 << 20], Nanos::ZERO), Ok(3 << 20), "much fits, as on Linux");
    let mut arrived = 0;
    while let Ok(bytes) = machine.read(server, 10_000, Nanos::ZERO) {
        arrived += bytes.len();
    }
    assert_eq!(arrived, 3 << 20);
    assert_eq!((machine.take_datagrams(Nanos::ZERO), machine.next_timer()), (Vec::new(), None));
    machine.close(client, Nanos::ZERO);
    assert_eq!(machine.read(server, 9, Nanos::ZERO), Ok(Vec::new()));
    machine.close(server, Nanos::ZERO);
    machine.close(refused, Nanos::ZERO);
    assert_eq!((machine.connections.len(), machine.routes.len(), machine.next_timer()), (0, 0, None));
}
