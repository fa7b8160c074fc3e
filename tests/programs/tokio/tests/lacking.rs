//! Code for Unix whose call raftbox lacks.

#[cfg(unix)]
#[test]
fn a_pair_of_sockets() {
    std::os::unix::net::UnixStream::pair().unwrap();
}
