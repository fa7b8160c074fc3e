//! A poll sees a connection, and the wake-up of another thread.

use mio::{Events, Interest, Poll, Token, Waker};
use std::collections::BTreeSet;

#[test]
fn works() {
    let (mut poll, mut events, mut seen) = (Poll::new().unwrap(), Events::with_capacity(4), BTreeSet::new());
    let mut listener = mio::net::TcpListener::bind("127.0.0.1:0".parse().unwrap()).unwrap();
    poll.registry().register(&mut listener, Token(0), Interest::READABLE).unwrap();
    let (waker, address) = (Waker::new(poll.registry(), Token(1)).unwrap(), listener.local_addr().unwrap());
    std::thread::scope(|scope| {
        scope.spawn(|| std::net::TcpStream::connect(address).and_then(|_| waker.wake()).unwrap());
        while seen.len() < 2 {
            poll.poll(&mut events, None).unwrap();
            seen.extend(events.iter().map(|event| event.token()));
        }
    });
    listener.accept().unwrap();
}
