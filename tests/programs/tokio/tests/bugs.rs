//! Planted bugs that depend on the order of tasks. Each passes with seed 0.

use std::sync::Arc;
use tokio::sync::Mutex;

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_needs_the_writer_first() {
    let value = Arc::new(Mutex::new(0));
    let copy = Arc::clone(&value);
    tokio::spawn(async move { *copy.lock().await = 1 });
    assert_eq!(tokio::spawn(async move { *value.lock().await }).await.unwrap(), 1);
}

async fn deposit(balance: Arc<Mutex<u32>>) {
    let before = *balance.lock().await;
    *balance.lock().await = before + 1;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_update_is_lost() {
    let balance = Arc::new(Mutex::new(0));
    for task in [(); 2].map(|()| tokio::spawn(deposit(Arc::clone(&balance)))) {
        task.await.unwrap();
    }
    assert_eq!(*balance.lock().await, 2);
}

#[test]
fn two_threads_create_one_folder() {
    let path = std::env::temp_dir().join("missing");
    let create = || path.exists() || std::fs::create_dir(&path).is_ok();
    std::thread::scope(|scope| {
        assert!([(); 2].map(|()| scope.spawn(create)).map(|one| one.join().unwrap()) == [true; 2])
    });
}

async fn write_and_read(flushes: bool) {
    use tokio::io::AsyncWriteExt;
    let path = std::env::temp_dir().join(format!("note-{flushes}"));
    let mut file = tokio::fs::File::create(&path).await.unwrap();
    file.write_all(b"text").await.unwrap();
    if flushes {
        file.flush().await.unwrap();
    }
    assert_eq!(tokio::fs::read(&path).await.unwrap(), b"text");
}

#[tokio::test]
async fn a_file_is_read_before_its_flush() {
    write_and_read(false).await;
}

#[tokio::test]
async fn twin_flushes_its_file() {
    write_and_read(true).await;
}

/// Returns the length of the first read of a message.
fn first_read(size: usize) -> usize {
    use std::io::{Read, Write};
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut sender = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    let mut receiver = listener.accept().unwrap().0;
    std::thread::scope(|scope| {
        scope.spawn(|| sender.write_all(&vec![7; size]).unwrap());
        receiver.read(&mut vec![0; size]).unwrap()
    })
}

#[test]
fn a_long_message_is_taken_for_whole() {
    assert_eq!(first_read(4_000), 4_000);
}

#[test]
fn twin_sends_one_segment() {
    assert_eq!(first_read(1_000), 1_000);
}

fn wait_for_a_job(most_waits: usize) {
    let (is_done, changed) = (std::sync::Mutex::new(false), std::sync::Condvar::new());
    std::thread::scope(|scope| {
        let mut guard = is_done.lock().unwrap();
        scope.spawn(|| {
            *is_done.lock().unwrap() = true;
            changed.notify_one();
        });
        for _ in 0..most_waits {
            guard = changed.wait(guard).unwrap();
            if *guard {
                return;
            }
        }
        panic!("the job is not done");
    });
}

fn swap_weakly(most_tries: usize) {
    use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
    let flag = AtomicBool::new(false);
    assert!((0..most_tries).any(|_| flag.compare_exchange_weak(false, true, SeqCst, SeqCst).is_ok()));
}

#[test]
fn waits_once() {
    wait_for_a_job(1);
}

#[test]
fn swaps_once() {
    swap_weakly(1);
}

#[test]
#[allow(clippy::disallowed_methods, reason = "this clock is virtual")]
fn parks_once() {
    let start = std::time::Instant::now();
    std::thread::park_timeout(std::time::Duration::from_secs(1));
    assert_eq!(start.elapsed().as_secs(), 1);
}

#[test]
fn twin_tries_again() {
    wait_for_a_job(usize::MAX);
    swap_weakly(usize::MAX);
}
