//! Randomised tests of TCP. No datagram may break a machine, bytes must arrive in order, and closed connections must be
//! freed.
//!
//! Each test runs a function with many seeds. `tests.rs` has the `Network`, with a server and a client.

use super::*;

/// Sends random segments to a machine. Many of them are near what its connection expects.
fn send_random_segments(seed: u64) {
    let mut network = Network::new(seed);
    let [server, client, _] = network.connect();
    let port = network.machines[SERVER].addresses(server).unwrap()[1].port;
    let first_sequences =
        [network.machines[CLIENT].first_sequence(client), network.machines[SERVER].first_sequence(server)];
    let random = &mut network.random;
    let machine = &mut network.machines[SERVER];
    let near = |known: u64, random: &mut Random| match random.below(4) {
        0 => random.below(u64::MAX),
        1 => known.wrapping_sub(random.below(200_000)),
        _ => known.wrapping_add(random.below(200_000)),
    };

    for _ in 0..500 {
        let mut number = |end: u64| u32::try_from(random.below(end)).unwrap();
        let segment = Segment {
            flags: number(256).to_le_bytes()[0],
            from: port,
            to: if number(9) == 0 { 1 } else { 7000 },
            window: number(1 << 32),
            missing: number(1 << 32),
            clock: number(1 << 32),
            echo: number(1 << 32),
            bytes: vec![0; number(3000) as usize],
            sequence: near(first_sequences[0], random),
            expected: near(first_sequences[1], random),
        };

        // The segment arrives whole, and then cut off.
        let mut datagram = segment.encode();
        network.now += MILLISECOND;
        machine.receive(CLIENT_IP, &datagram, network.now);
        datagram.truncate(usize::try_from(random.below(50)).unwrap());
        machine.receive(CLIENT_IP, &datagram, network.now);
        let answers = [machine.write(server, b"more", network.now).err(), machine.read(server, 9, network.now).err()];
        assert!(!answers.contains(&Some(SyscallError::Failed(Errno::BadDescriptor))));
        machine.tick(network.now);
        machine.take_datagrams(network.now);
    }
}

#[test]
fn no_datagram_can_harm_a_machine() {
    for seed in 0..60 {
        send_random_segments(seed);
    }
}

/// Both ends write and read at random times, over a network that does anything. Returns the number of datagrams.
fn converse(seed: u64) -> usize {
    let mut network = Network::new(seed);
    let [server, client, _] = network.connect();
    let sockets = [server, client];
    network.fault_percent = [5, 30, 60][usize::try_from(seed % 3).unwrap()];
    network.latency = (MILLISECOND, [1, 20, 300][usize::try_from(seed / 3 % 3).unwrap()] * MILLISECOND);
    let mut written = [Vec::new(), Vec::new()];
    let mut arrived = [Vec::new(), Vec::new()];

    for step in 0..60 {
        let machine = network.random.pick(&[SERVER, CLIENT]);
        if network.random.below(2) == 0 {
            let size = network.random.pick(&[10, 3000, 200_000]);
            let size = 1 + network.random.below(size);
            let bytes: Vec<u8> = (0..size).map(|offset| mix(offset ^ step << 32).to_le_bytes()[0]).collect();
            let count = network.machines[machine].write(sockets[machine], &bytes, network.now).unwrap_or(0);
            written[machine].extend(&bytes[..count]);
        } else {
            arrived[machine].extend(network.read(machine, sockets[machine]).unwrap_or_default());
        }
        network.is_cut = network.random.below(10) == 0;
        let pause = network.random.pick(&[0, 10, 1000]);
        network.run(pause * MILLISECOND);
        assert!(written[1 - machine].starts_with(&arrived[machine]), "seed {seed}");
    }

    // Once the network heals, all that is in flight must finish.
    network.is_cut = false;
    network.fault_percent = 0;
    for machine in [SERVER, CLIENT] {
        // Shut down only the writing direction.
        network.machines[machine].shut_down(sockets[machine], false, true, network.now).unwrap();
    }
    for _ in 0..200 {
        network.run(SECOND);
        for machine in [SERVER, CLIENT] {
            arrived[machine].extend(network.read(machine, sockets[machine]).unwrap_or_default());
        }
    }
    for machine in [SERVER, CLIENT] {
        assert!(arrived[machine] == written[1 - machine], "seed {seed}: {} bytes", arrived[machine].len());
        assert_eq!(network.read(machine, sockets[machine]), Ok(Vec::new()), "seed {seed}");
        network.machines[machine].close(sockets[machine], network.now);
        assert_eq!(network.machines[machine].connections.len(), 0, "seed {seed}");
    }
    network.log.len()
}

#[test]
fn whatever_the_network_does_the_bytes_arrive_in_order() {
    let datagrams: usize = (0..27).map(converse).sum();
    assert_eq!(datagrams, (0..27).map(converse).sum::<usize>(), "a run is determined by its seed");
}

/// Programs open, use and close connections at random, and the server restarts now and then. Then all programs end.
/// Returns the number of datagrams.
fn open_and_close_at_random(seed: u64) -> usize {
    let mut network = Network::new(seed);
    network.latency.1 = 20 * MILLISECOND;
    let mut sockets = [Vec::new(), Vec::new()];
    let mut listener = None;

    for _ in 0..150 {
        network.fault_percent = network.random.below(2) * 30;
        network.is_cut = network.random.below(8) == 0;
        let machine = network.random.pick(&[SERVER, CLIENT]);
        let Network { machines, random, now, .. } = &mut network;

        // Act on a random socket of that machine. The index behind the last one stands for a new socket.
        let picked = usize::try_from(random.below(1 + sockets[machine].len() as u64)).unwrap();
        match (random.below(12), sockets[machine].get(picked).copied()) {
            (0, _) if machine == SERVER => {
                network.reboot_server();
                sockets[SERVER].clear();
                listener = None;
            }
            (1, Some(socket)) => {
                machines[machine].close(socket, *now);
                sockets[machine].remove(picked);
            }
            (2, Some(socket)) => drop(machines[machine].shut_down(socket, random.below(2) == 0, true, *now)),
            (3, Some(socket)) => machines[machine].set(socket, SocketOption::Linger(Some(0))).unwrap(),
            (4..7, Some(socket)) => drop(machines[machine].read(socket, 50_000, *now)),
            (_, Some(socket)) => drop(machines[machine].write(socket, &[1; 30_000], *now)),
            (_, None) if machine == CLIENT => {
                sockets[CLIENT].push(machines[CLIENT].dial(None, at(SERVER_IP, 7000), *now).unwrap());
            }
            (_, None) => {
                let listener = *listener.get_or_insert_with(|| machines[SERVER].listen(at(ANY, 7000)).unwrap());
                sockets[SERVER].extend(machines[SERVER].accept(listener));
            }
        }
        let pause = network.random.pick(&[0, 30, 3000]);
        network.run(pause * MILLISECOND);
    }

    // Once the network heals, all that is in flight must finish.
    network.is_cut = false;
    network.fault_percent = 0;
    for machine in &mut network.machines {
        machine.close_all(network.now);
    }
    network.run(10 * MINUTE);
    for machine in &network.machines {
        assert_eq!((machine.connections.len(), machine.routes.len()), (0, 0), "seed {seed}");
        assert_eq!(machine.next_timer(), None, "seed {seed}");
    }
    network.log.len()
}

#[test]
fn nothing_is_left_of_connections_that_all_programs_have_closed() {
    let datagrams: usize = (0..50).map(open_and_close_at_random).sum();
    assert!(datagrams < 50 * 200, "{datagrams} datagrams");
}
