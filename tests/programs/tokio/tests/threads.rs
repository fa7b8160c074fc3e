//! Threads and panics. Each test passes in plain `cargo test` on Linux and in raftbox.

#![allow(clippy::disallowed_methods, reason = "these tests are about threads")]

use std::cell::RefCell;
use std::fs::{File, TryLockError};
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicI8, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, RwLock, mpsc};
use std::thread;
use std::time::Duration;

#[test]
fn locks_in_one_order_never_deadlock() {
    let (first, second) = (Mutex::new(0), RwLock::new(0));
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                let mut count = first.lock().unwrap();
                *second.write().unwrap() += 1;
                *count += 1;
            });
            scope.spawn(|| *second.read().unwrap());
        }
    });
    assert_eq!((*first.lock().unwrap(), *second.read().unwrap()), (4, 4));
}

#[test]
fn a_wait_times_out_and_a_spin_ends() {
    let (lock, is_set) = (Mutex::new(()), AtomicBool::new(false));
    thread::scope(|scope| {
        scope.spawn(|| {
            let waited = Condvar::new().wait_timeout_while(lock.lock().unwrap(), Duration::from_millis(5), |()| true);
            is_set.store(waited.unwrap().1.timed_out(), SeqCst);
        });
        while !is_set.load(SeqCst) {
            std::hint::spin_loop();
        }
    });
}

#[test]
fn atomics_of_each_size_compute() {
    let (small, large) = (AtomicI8::new(-1), AtomicU64::new(1 << 40));
    assert_eq!(
        [small.compare_exchange(-1, -2, SeqCst, SeqCst), small.compare_exchange(1, 0, SeqCst, SeqCst)],
        [Ok(-1), Err(-2)]
    );
    assert_eq!([small.fetch_sub(127, SeqCst), small.fetch_xor(1, SeqCst), small.swap(0, SeqCst)], [-2, 127, 126]);
    assert_eq!(
        [large.fetch_or(3, SeqCst), large.fetch_and(6, SeqCst), large.load(SeqCst)],
        [1 << 40, (1 << 40) + 3, 2]
    );
}

#[test]
fn a_panic_ends_its_thread_and_drops_its_values() {
    thread_local!(static KEPT: RefCell<Option<mpsc::Sender<()>>> = const { RefCell::new(None) });
    let (lock, (sender, receiver)) = (Arc::new(Mutex::new(())), mpsc::channel());
    let copy = Arc::clone(&lock);
    let ended = thread::spawn(move || {
        KEPT.set(Some(sender));
        let _guard = copy.lock();
        std::panic::resume_unwind(Box::new(7_u8));
    });
    assert_eq!(ended.join().unwrap_err().downcast_ref(), Some(&7_u8));
    assert!(lock.is_poisoned() && receiver.recv().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_panic_ends_its_task() {
    assert!(tokio::spawn(async { panic!("as planned") }).await.unwrap_err().is_panic());
}

#[test]
fn a_socket_blocks_one_thread_and_outlives_its_original() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut copy = TcpStream::connect(listener.local_addr().unwrap()).unwrap().try_clone().unwrap();
    let server = thread::spawn(move || std::io::read_to_string(listener.accept().unwrap().0).unwrap());
    copy.write_all(b"hello").unwrap();
    copy.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!((copy.read(&mut [0]).unwrap(), server.join().unwrap()), (0, "hello".into()));
}

#[test]
fn a_file_lock_keeps_others_away() {
    let path = std::env::temp_dir().join(format!("lock-{}", std::process::id()));
    let [first, second] = [(); 2].map(|()| File::create(&path).unwrap());
    std::fs::remove_file(path).unwrap();
    first.lock().unwrap();
    assert!(matches!(second.try_lock_shared(), Err(TryLockError::WouldBlock)));
    let waiter = thread::spawn(move || second.lock());
    drop(first);
    waiter.join().unwrap().unwrap();
}

#[test]
fn a_loop_that_only_locks_lets_others_run() {
    let is_done = Mutex::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            thread::sleep(Duration::from_millis(2));
            *is_done.lock().unwrap() = true;
        });
        while !*is_done.lock().unwrap() {}
    });
}

#[test]
fn a_loop_that_polls_a_socket_or_a_file_lets_others_run() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let file = std::env::temp_dir().join(format!("store-{}-polled", std::process::id()));
    listener.set_nonblocking(true).unwrap();
    thread::scope(|scope| {
        scope.spawn(|| TcpStream::connect(listener.local_addr().unwrap()).unwrap());
        while listener.accept().is_err() {}
        scope.spawn(|| File::create(&file).unwrap());
        while !file.exists() {}
    });
    std::fs::remove_file(file).unwrap();
}

#[test]
fn cargo_gives_its_variables_and_folders() {
    let variables = ["CARGO_PKG_NAME", "FROM_CONFIG"].map(|name| std::env::var(name).unwrap());
    assert_eq!(variables, ["store", "given"]);
    std::fs::write(concat!(env!("CARGO_TARGET_TMPDIR"), "/file"), "").unwrap();
}

/// If raftbox misses that a wait releases the mutex, this thread seems to wait for itself.
#[test]
fn a_mutex_of_parking_lot_is_free_after_a_wait() {
    let (mutex, (sender, receiver)) = (parking_lot::Mutex::new(0), mpsc::channel());
    parking_lot::Condvar::new().wait_for(&mut mutex.lock(), Duration::from_millis(1));
    thread::scope(|scope| {
        scope.spawn(|| {
            let mut count = mutex.lock();
            sender.send(()).unwrap();
            thread::sleep(Duration::from_millis(5));
            *count += 1;
        });
        receiver.recv().unwrap();
        assert_eq!(*mutex.lock(), 1);
    });
}

#[test]
fn the_library_has_its_threads() {
    assert_eq!(store::add_elsewhere(1, 2), 3);
}
