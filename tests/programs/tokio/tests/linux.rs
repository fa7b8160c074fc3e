//! Each of these tests has the same result in plain `cargo test` on Linux and in raftbox. Those named `fails_…` fail in both.

use std::io::{ErrorKind, Read, Write};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UdpSocket};
use tokio::sync::{mpsc, oneshot};
use tokio::task::{block_in_place, spawn_blocking};
use tokio::time::{Instant, sleep, timeout};

const MOMENT: Duration = Duration::from_millis(20);

async fn pair() -> (TcpStream, TcpStream) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let client = TcpStream::connect(("localhost", listener.local_addr().unwrap().port())).await.unwrap();
    let (server, from) = listener.accept().await.unwrap();
    assert_eq!([from, server.local_addr().unwrap()], [client.local_addr().unwrap(), client.peer_addr().unwrap()]);
    (client, server)
}

#[tokio::test(flavor = "multi_thread")]
async fn more_bytes_than_the_buffers_hold_arrive() {
    let (mut client, mut server) = pair().await;
    let sent = b"0123456789a".repeat(1 << 20);
    let copy = sent.clone();
    tokio::spawn(async move { client.write_all(&copy).await });
    let mut received = Vec::new();
    server.read_to_end(&mut received).await.unwrap();
    assert!(received == sent);
}

#[tokio::test]
async fn a_peek_leaves_the_bytes_and_a_shutdown_ends_one_direction() {
    let (mut client, mut server) = pair().await;
    assert!(timeout(MOMENT, server.read_u8()).await.is_err());
    client.write_all(b"hello").await.unwrap();
    client.shutdown().await.unwrap();
    while !server.ready(tokio::io::Interest::READABLE).await.unwrap().is_read_closed() {
        sleep(MOMENT).await;
    }
    assert_eq!(server.peek(&mut [0; 2]).await.unwrap(), 2);
    let mut text = String::new();
    server.read_to_string(&mut text).await.unwrap();
    server.write_u8(7).await.unwrap();
    assert_eq!((text.as_str(), client.read_u8().await.unwrap()), ("hello", 7));
}

#[tokio::test]
async fn errors_have_their_kinds() {
    let listener = TcpListener::bind("127.0.0.2:0").await.unwrap();
    let at = listener.local_addr().unwrap();
    assert_eq!(TcpListener::bind(at).await.unwrap_err().kind(), ErrorKind::AddrInUse);
    drop(listener);
    assert_eq!(TcpStream::connect(at).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    assert_eq!(std::net::TcpStream::connect_timeout(&at, MOMENT).unwrap_err().kind(), ErrorKind::ConnectionRefused);
    let (mut client, server) = pair().await;
    client.write_u8(1).await.unwrap();
    server.readable().await.unwrap();
    drop(server);
    assert_eq!(client.read_u8().await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_socket_keeps_its_address_and_its_options() {
    let (listener, socket) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), TcpSocket::new_v4().unwrap());
    assert!(!socket.nodelay().unwrap() && !socket.keepalive().unwrap());
    socket.set_nodelay(true).unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let own = socket.local_addr().unwrap();
    assert_eq!(TcpStream::connect(own).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
    let stream = socket.connect(listener.local_addr().unwrap()).await.unwrap();
    assert_eq!((listener.accept().await.unwrap().1, stream.nodelay().unwrap()), (own, true));
}

#[test]
fn each_version_of_ip_has_its_own_ports() {
    use std::net::{TcpListener, TcpStream, UdpSocket};
    for (own, other) in [("127.0.0.1", "::1"), ("::1", "127.0.0.1"), ("0.0.0.0", "::1")] {
        let listener = TcpListener::bind((own, 0)).unwrap();
        let at = listener.local_addr().unwrap();
        assert_eq!(at.ip().to_string(), own);
        assert!(TcpStream::connect(at).unwrap().peer_addr().unwrap().ip().is_loopback());
        assert_eq!(TcpStream::connect((other, at.port())).unwrap_err().kind(), ErrorKind::ConnectionRefused);
        TcpListener::bind((other, at.port())).unwrap();
        let socket = UdpSocket::bind((own, 0)).unwrap();
        UdpSocket::bind((other, socket.local_addr().unwrap().port())).unwrap();
    }
    let both = TcpListener::bind("[::]:0").unwrap();
    for (own, seen) in [("127.0.0.1", "::ffff:127.0.0.1"), ("::1", "::1")] {
        let _stream = TcpStream::connect((own, both.local_addr().unwrap().port())).unwrap();
        assert_eq!(both.accept().unwrap().1.ip().to_string(), seen);
    }
}

#[test]
fn a_blocking_read_times_out() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut client = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    client.set_read_timeout(Some(MOMENT)).unwrap();
    assert_eq!(client.read(&mut [0]).unwrap_err().kind(), ErrorKind::WouldBlock);
    listener.accept().unwrap().0.write_all(b"x").unwrap();
    assert_eq!(client.read(&mut [0; 9]).unwrap(), 1);
}

#[tokio::test]
async fn datagrams_keep_their_borders() {
    let (one, other) = (UdpSocket::bind("127.0.0.3:0").await.unwrap(), UdpSocket::bind("127.0.0.3:0").await.unwrap());
    let [from, to] = [&one, &other].map(|socket| socket.local_addr().unwrap());
    assert!(one.multicast_loop_v4().unwrap());
    one.send_to(b"hello", to).await.unwrap();
    one.connect(to).await.unwrap();
    one.send(b"").await.unwrap();
    assert_eq!(other.peek_from(&mut [0; 1]).await.unwrap(), (1, from));
    assert_eq!(other.recv_from(&mut [0; 3]).await.unwrap(), (3, from));
    assert_eq!(other.recv(&mut [0; 3]).await.unwrap(), 0);
    drop(other);
    one.send(b"x").await.unwrap();
    assert_eq!(one.recv(&mut [0]).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn files_are_in_the_package_and_in_the_temporary_folder() {
    assert!(tokio::fs::read_to_string("Cargo.toml").await.unwrap().starts_with("[package]"));
    let folder = std::env::temp_dir().join(format!("store-{}", std::process::id()));
    tokio::fs::create_dir_all(folder.join("a")).await.unwrap();
    for text in ["x", "y"] {
        let mut file = tokio::fs::File::options().create(true).append(true).open(folder.join("a/b")).await.unwrap();
        file.write_all(text.as_bytes()).await.unwrap();
        file.sync_data().await.unwrap();
    }
    assert_eq!(tokio::fs::read(folder.join("a/b")).await.unwrap(), b"xy");
    assert_eq!(tokio::fs::create_dir(&folder).await.unwrap_err().kind(), ErrorKind::AlreadyExists);
    tokio::fs::remove_dir_all(folder).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn blocking_work_waits_for_other_tasks() {
    let (sender, mut jobs) = mpsc::channel::<(u32, oneshot::Sender<u32>)>(1);
    let worker = spawn_blocking(move || {
        while let Some((number, reply)) = jobs.blocking_recv() {
            reply.send(2 * number).unwrap();
        }
    });
    for number in 0..3 {
        let (reply, result) = oneshot::channel();
        sleep(MOMENT).await;
        sender.send((number, reply)).await.unwrap();
        assert_eq!(result.await.unwrap(), 2 * number);
    }
    drop(sender);
    worker.await.unwrap();
    let task = tokio::spawn(sleep(MOMENT));
    block_in_place(|| tokio::runtime::Handle::current().block_on(task)).unwrap();
}

#[test]
fn a_runtime_without_sockets_sleeps() {
    let (runtime, start) = (tokio::runtime::Builder::new_multi_thread().enable_time().build().unwrap(), Instant::now());
    runtime.block_on(async { sleep(MOMENT).await });
    assert!(start.elapsed() >= MOMENT);
}

#[test]
#[should_panic(expected = "as planned")]
fn panics() {
    panic!("as planned");
}

#[test]
#[should_panic(expected = "as planned")]
fn fails_by_another_panic() {
    panic!("a surprise");
}

#[test]
#[should_panic]
fn fails_without_a_panic() {}

#[tokio::test]
#[should_panic]
async fn fails_because_only_a_task_panics() {
    drop(tokio::spawn(async { panic!("in a task") }).await);
}

#[tokio::test]
async fn fails_by_blocking_its_only_thread() {
    block_in_place(|| {});
}

#[tokio::test(flavor = "multi_thread")]
async fn a_runtime_has_its_flavor() {
    assert_eq!(tokio::runtime::Handle::current().runtime_flavor(), tokio::runtime::RuntimeFlavor::MultiThread);
}

#[tokio::test]
async fn the_tasks_of_one_thread_start_in_order() {
    let (sender, mut receiver) = tokio::sync::mpsc::unbounded_channel();
    for number in 0..5 {
        let sender = sender.clone();
        tokio::spawn(async move { sender.send(number) });
    }
    for number in 0..5 {
        assert_eq!(receiver.recv().await, Some(number));
    }
}

#[test]
fn tokio_rejects_a_blocking_socket_and_a_signal_without_a_runtime() {
    use tokio::signal::unix::{SignalKind, signal};
    assert!(std::panic::catch_unwind(|| signal(SignalKind::terminate())).is_err());
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _inside = runtime.enter();
    assert!(std::panic::catch_unwind(|| TcpListener::from_std(std::net::TcpListener::bind("127.0.0.1:0")?)).is_err());
}

#[test]
fn fails_with_an_error() -> Result<(), String> {
    Err("no luck".into())
}

#[test]
#[cfg_attr(test, ignore)]
fn is_ignored() {
    unreachable!();
}
