//! Tests whose threads get stuck, and one that only runs beside them.

use std::sync::{Barrier, Mutex, RwLock, mpsc};
use std::thread;
use std::time::Duration;

#[test]
fn a_bystander_sleeps() {
    thread::sleep(Duration::from_secs(1));
}

#[test]
fn two_of_many_threads_deadlock() {
    let (locks, both) = ([Mutex::new(()), Mutex::new(())], Barrier::new(2));
    let take = |first: usize| {
        let _held = locks[first].lock();
        both.wait();
        drop(locks[1 - first].lock());
    };
    thread::scope(|scope| {
        scope.spawn(|| take(0));
        scope.spawn(|| take(1));
        loop {
            thread::sleep(Duration::from_millis(100));
        }
    });
}

#[test]
fn nobody_sends() {
    let (_sender, receiver) = mpsc::channel::<()>();
    receiver.recv().unwrap();
}

#[test]
fn recursion_never_ends() {
    fn deeper(depth: u64) -> u64 {
        if depth == u64::MAX { 0 } else { std::hint::black_box(deeper(depth + 1)) }
    }
    deeper(0);
}

#[test]
fn a_writer_comes_between_two_reads() {
    let lock = RwLock::new(());
    thread::scope(|scope| {
        let _first = lock.read();
        scope.spawn(|| drop(lock.write()));
        thread::sleep(Duration::from_millis(10));
        drop(lock.read());
    });
}

#[test]
#[allow(clippy::disallowed_methods, reason = "raftbox orders these threads")]
fn finite_calls_end_before_a_timer_and_a_spin_after_it() {
    let ((requests, asked), (reply, replies)) = (mpsc::channel::<String>(), mpsc::channel());
    thread::spawn(move || asked.iter().try_for_each(|text| reply.send(text.split(',').count())));
    let timer = thread::spawn(|| thread::sleep(Duration::from_secs(1)));
    let call = |_: &u32| requests.send(format!("{:?}", [7; 500])).is_ok() && replies.recv().is_ok();
    assert_eq!((0..2_000).take_while(|_| !timer.is_finished()).filter(call).count(), 2_000);
    while !timer.is_finished() {}
}
