//! Tests that fail on purpose, for the debugger. A comment such as `stop: NAME` marks a line for the questions.
#![cfg(test)]
#![allow(dead_code, reason = "only debuggers read the fields")]
#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "users have threads and hash maps")]

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::fmt::Debug;
use std::hash::{BuildHasherDefault, DefaultHasher};
use std::hint::black_box;
use std::rc::Rc;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

#[derive(Clone, Copy, Debug, Default)]
enum Role {
    #[default]
    Follower,
    Leader,
}

#[derive(Debug)]
enum Message {
    Vote { term: u64, granted: bool },
    Append(u64, String),
}

#[derive(Debug)]
struct Entry {
    term: u64,
    data: String,
}

#[derive(Default)]
struct Node {
    role: Role,
    next: HashMap<String, u32>,
}

static EPOCH: u32 = 77;

#[test]
fn values() {
    let small = -5_i8;
    let large = u64::MAX;
    let ratio = 2.5_f32;
    let flag = true;
    let text = "h\u{e9} x";
    let string = String::from("put");
    let array = [4, 5, 6];
    let slice = &array[1..];
    let tuple = (7_u16, "b");
    let role = Role::Leader;
    let vote = Message::Vote { term: 3, granted: true };
    let append = Message::Append(4, "y".into());
    let some = Some(8_u32);
    let none: Option<String> = None;
    let result: Result<u32, String> = Err("lost".into());
    let log = vec![Entry { term: 1, data: "x".into() }, Entry { term: 2, data: "y".into() }];
    let mut ring = VecDeque::from([0, 0, 21, 22]);
    ring.drain(..2);
    ring.push_back(23);
    let hashed = HashMap::from([("s1".to_owned(), 11), ("s2".to_owned(), 12)]);
    let set = HashSet::from([31_u64]);
    let sorted = BTreeMap::from([(2_u32, 14_u64), (1, 13)]);
    let sorted_set = BTreeSet::from([33_u16, 32]);
    let tall = BTreeMap::from_iter((0..2000_u32).map(|key| (key, u64::from(key) * 3)));
    let boxed = Box::new(Entry { term: 9, data: "z".into() });
    let counted = Rc::new(15_u32);
    let shared = Arc::new(Mutex::new(vec![16_u32, 17]));
    let name: Arc<str> = "shared".into();
    let atomic = AtomicU64::new(41);
    let object: Box<dyn Debug> = Box::new(Entry { term: 10, data: "w".into() });
    let timeout = Duration::from_millis(1500);

    black_box((&small, &large, &ratio, &flag, &text, &string, &slice, &tuple, &role, &vote)); // stop: values
    black_box((&append, &some, &none, &result, &log, &hashed, &set, &sorted, &sorted_set, &tall));
    black_box((&boxed, &counted, &shared, &name, &atomic, &object, &timeout, &EPOCH));
    panic!("look here");
}

impl Node {
    fn advance(&mut self, peer: &str, count: u32) {
        *self.next.entry(peer.into()).or_default() += count; // stop: advance
    }

    fn promote(&mut self) {
        self.role = choose(); // stop: promote
    }
}

fn choose() -> Role {
    Role::Leader
}

#[test]
fn changes() {
    let node = Arc::new(Mutex::new(Node::default())); // stop: create
    let shared = Arc::clone(&node);
    let worker = std::thread::spawn(move || {
        let mut node = shared.lock().unwrap();
        node.advance("s1", 3);
        for index in 0..100 {
            node.advance(&format!("other{index}"), 1);
        }
        node.advance("s1", 4);
        node.promote();
    });
    worker.join().unwrap();

    let (_sender, receiver) = mpsc::channel::<()>();
    std::thread::spawn(move || {
        receiver.recv().ok(); // stop: blocked
    });
    std::thread::sleep(Duration::from_secs(1));

    let mut total = black_box(6); // stop: declare
    total *= 2; // stop: double
    panic!("{total}"); // stop: end
}

/// Keeps the odd numbers.
#[test]
fn maps() {
    let mut numbers = HashMap::new();
    let mut names = HashMap::new();
    let mut bytes = HashMap::new();
    let mut sorted = BTreeMap::new();
    for number in 0..1780_i64 {
        numbers.insert(-number, number);
        names.insert(number.to_string(), number);
        bytes.insert(number.to_string().into_bytes(), number);
        sorted.insert(number.to_string(), number);
    }
    numbers.retain(|_, number| *number % 2 == 1);
    names.retain(|_, number| *number % 2 == 1);
    bytes.retain(|_, number| *number % 2 == 1);
    sorted.retain(|_, number| *number % 2 == 1);

    // The debugger knows neither this order nor this hasher.
    let reversed = BTreeMap::from_iter((0..40_i64).map(|number| (Reverse(number), number)));
    let unkeyed = HashMap::<_, _, BuildHasherDefault<DefaultHasher>>::from_iter((0..40_i64).zip(0_i64..));
    for number in 0..1780_i64 {
        let name = number.to_string();
        black_box((&name, &numbers, &names, &bytes, &sorted, &reversed, &unkeyed)); // stop: lookup
    }

    let huge = HashMap::<u32, u32>::from_iter((0..110_000).zip(1..));
    let tall = BTreeMap::<u32, u32>::from_iter((0..110_000).zip(1..));
    panic!("{} {} {}", huge.len(), tall.len(), numbers.len());
}

async fn wait_for_vote(term: u64, receiver: tokio::sync::oneshot::Receiver<()>) -> u64 {
    let attempt = term + 1;
    receiver.await.ok(); // stop: await
    attempt
}

#[test]
fn tasks() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    runtime.block_on(async {
        let (_sender, receiver) = tokio::sync::oneshot::channel();
        tokio::spawn(async move {
            wait_for_vote(5, receiver).await; // stop: spawned
        });
        tokio::spawn(async {}).await.unwrap();
        tokio::time::sleep(Duration::from_secs(1)).await;
        panic!("no vote"); // stop: timeout
    });
}

#[test]
fn moves() {
    let kept = String::from("kept");
    let mut dropped = vec![1_u64; 40];
    dropped.push(2);
    let replaced = String::from("first");
    let message = Entry { term: 4, data: "sent".repeat(50) };
    let log = Mutex::new(Vec::new());

    // The allocator gives the block of the first string to the second.
    drop(replaced);
    let successor = String::from("other");
    log.lock().unwrap().push(5_u32);
    drop((dropped, message.data));

    black_box((&kept, &successor, &log)); // stop: moves
    panic!("look here");
}

async fn count_votes(voters: u64) {
    let early = voters + 1;
    let needed = early * 2;
    tokio::task::yield_now().await;
    let late = needed + 1;
    black_box(late); // stop: resumed
    black_box(needed);
}

#[test]
fn awaits() {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(count_votes(3));
    panic!("look here");
}
