//! Code for Unix and Linux, of this package and of crates that do not know WASI.

#![cfg(unix)]

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, symlink};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::PathBuf;
use tokio::io::{AsyncReadExt, Interest};

fn folder(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("store-{}-{name}", std::process::id()));
    DirBuilder::new().mode(0o700).create(&folder).unwrap();
    folder
}

#[test]
fn files_have_rights_and_places() {
    let folder = folder("rights");
    let mode = |name| fs::metadata(folder.join(name)).unwrap().mode();
    let file = File::options().create_new(true).read(true).write(true).mode(0o600).open(folder.join("a")).unwrap();
    symlink("a", folder.join("b")).unwrap();
    assert_eq!([mode("."), mode("b")], [0o40700, 0o100600]);
    file.set_permissions(Permissions::from_mode(0o444)).unwrap();
    assert!(file.metadata().unwrap().permissions().readonly());
    fs::set_permissions(folder.join("b"), Permissions::from_mode(0o640)).unwrap();
    assert_eq!(mode("a"), 0o100640);
    fs::copy(folder.join("a"), folder.join("c")).unwrap();
    assert_eq!(mode("c"), 0o100640);
    assert_eq!(fs::remove_dir(&folder).unwrap_err().kind(), ErrorKind::DirectoryNotEmpty);
    let mut bytes = [1; 3];
    file.write_all_at(b"xy", 5).unwrap();
    file.read_exact_at(&mut bytes, 4).unwrap();
    assert_eq!(&bytes, b"\0xy");
    fs::remove_dir_all(folder).unwrap();
}

#[cfg(target_os = "linux")]
#[test]
fn fs2_locks_and_allocates() {
    use fs2::FileExt;
    assert_eq!(std::env::consts::OS, "linux");
    let folder = folder("locks");
    let [one, other] = [(); 2].map(|()| File::create(folder.join("a")).unwrap());
    one.lock_exclusive().unwrap();
    assert_eq!(other.try_lock_exclusive().unwrap_err().kind(), fs2::lock_contended_error().kind());
    drop(one);
    other.try_lock_exclusive().unwrap();
    other.allocate(8192).unwrap();
    assert_eq!(other.metadata().unwrap().size(), 8192);
    assert!(fs2::available_space(&folder).unwrap() > 8192 && fs2::available_space(folder.join("b")).is_err());
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn an_old_socket2_connects() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address: SocketAddr = listener.local_addr().unwrap();
    let mut socket = socket2::Socket::new(socket2::Domain::IPV4, socket2::Type::STREAM, None).unwrap();
    socket.set_keepalive(true).unwrap();
    socket.connect(&address.into()).unwrap();
    assert_eq!(socket.peer_addr().unwrap().as_socket(), Some(address));
    socket.write_all(b"hello").unwrap();
    drop(socket);
    let mut text = String::new();
    listener.accept().unwrap().0.read_to_string(&mut text).unwrap();
    assert_eq!(text, "hello");
}

#[test]
fn home_is_that_of_the_shell() {
    assert_eq!(home::home_dir(), std::env::var_os("HOME").map(PathBuf::from));
}

#[tokio::test]
async fn unix_sockets_have_paths() {
    let folder = folder("sockets");
    let [stream, one, other] = ["a".repeat(40), "b".into(), "c".into()].map(|name| folder.join(name));
    let listener = tokio::net::UnixListener::bind(&stream).unwrap();
    let mut client = UnixStream::connect(&stream).unwrap();
    assert_eq!(client.peer_addr().unwrap().as_pathname(), Some(&*stream));
    client.write_all(b"x").unwrap();
    client.shutdown(std::net::Shutdown::Write).unwrap();
    let mut server = listener.accept().await.unwrap().0;
    while !server.ready(Interest::READABLE).await.unwrap().is_read_closed() {
        tokio::task::yield_now().await;
    }
    assert_eq!(server.read_u8().await.unwrap(), b'x');
    let [sender, receiver] = [&one, &other].map(|path| UnixDatagram::bind(path).unwrap());
    sender.send_to(b"hello", &other).unwrap();
    let (count, from) = receiver.recv_from(&mut [0; 3]).unwrap();
    assert_eq!((count, from.as_pathname()), (3, Some(&*one)));
    fs::remove_dir_all(folder).unwrap();
}

#[test]
#[expect(clippy::disallowed_methods, reason = "raftbox orders this thread")]
fn a_long_datagram_arrives_whole() {
    let (sender, receiver) = UnixDatagram::pair().unwrap();
    let mut sender = File::from(std::os::fd::OwnedFd::from(sender));
    let writer = std::thread::spawn(move || {
        for _ in 0..20 {
            assert_eq!(sender.write_vectored(&[std::io::IoSlice::new(&[1; 3000])]).unwrap(), 3000);
        }
    });
    for _ in 0..20 {
        assert_eq!(receiver.recv(&mut [0; 4000]).unwrap(), 3000);
    }
    writer.join().unwrap();
}

#[tokio::test]
async fn tokio_has_its_methods_for_unix() {
    let folder = folder("tokio");
    tokio::fs::File::options().create(true).append(true).mode(0o600).open(folder.join("a")).await.unwrap();
    tokio::fs::symlink("a", folder.join("b")).await.unwrap();
    assert_eq!(fs::metadata(folder.join("b")).unwrap().mode(), 0o100600);
    fs::remove_dir_all(folder).unwrap();
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_reuseport(true).unwrap();
    socket.set_recv_buffer_size(4096).unwrap();
    assert_eq!((socket.reuseport().unwrap(), socket.recv_buffer_size().unwrap()), (true, 8192));
}

#[test]
#[cfg(not(target_os = "wasi"))]
fn a_removed_folder_is_not_the_current_one() {
    let folder = folder("removed");
    std::env::set_current_dir(&folder).unwrap();
    fs::remove_dir(folder).unwrap();
    assert_eq!(std::env::current_dir().unwrap_err().kind(), ErrorKind::NotFound);
}
