//! Sockets with options connect, and carry bytes.

use socket2::{Domain, Socket, Type};
use std::io::Read;
use std::net::SocketAddr;

#[test]
fn works() {
    let [listener, client] = [(); 2].map(|()| Socket::new(Domain::IPV4, Type::STREAM, None).unwrap());
    listener.set_reuse_address(true).unwrap();
    listener.bind(&SocketAddr::from(([127, 0, 0, 1], 0)).into()).unwrap();
    listener.listen(1).unwrap();
    client.set_keepalive(true).unwrap();
    client.connect(&listener.local_addr().unwrap()).unwrap();
    assert!(client.keepalive().unwrap());
    client.send(b"hello").unwrap();
    let mut bytes = [0; 5];
    listener.accept().unwrap().0.read_exact(&mut bytes).unwrap();
    assert_eq!(&bytes, b"hello");
}
