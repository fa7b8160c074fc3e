//! Tests the guarantees that the host gives to guests, the Raft nodes that it runs. The test's node has many syncs
//! pending, relies on their order and on the writes that they cover, and keeps resetting its timer. Meanwhile it is
//! paused and crashed.

use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Event};
use raftbox_test_support::{header_of, run, verdicts};

use raftbox_abi::{Boot, Guest, Imports};
use raftbox_sim::engine::native::Native;
use std::collections::VecDeque;
use std::rc::Rc;

/// The length of a record in bytes.
const RECORD: u64 = 8;

/// A guest that writes a number to file 0 each millisecond, syncs it at once, and asserts each guarantee of the host.
#[derive(Clone)]
struct Trusting {
    /// The next number.
    next: u64,
    /// The syncs under way, in order.
    asked: VecDeque<u64>,
    /// When the alarm rings.
    alarm: u64,
}

fn read<I: Imports>(imports: &mut I, file: u32, place: u64) -> Option<u64> {
    let mut bytes = [0; 8];
    let read = imports.disk_read(file, place * RECORD, &mut bytes).expect("the disk is sound");
    (u64::from(read) == RECORD).then(|| u64::from_le_bytes(bytes))
}

fn write<I: Imports>(imports: &mut I, file: u32, place: u64, number: u64) {
    imports.disk_write(file, place * RECORD, &number.to_le_bytes()).expect("the disk is sound");
}

impl Trusting {
    fn set<I: Imports>(&mut self, imports: &mut I, after: u64) {
        self.alarm = imports.now() + after;
        imports.wake_at(self.alarm);
    }
}

impl Guest for Trusting {
    fn boot<I: Imports>(imports: &mut I, _: &Boot<'_>) -> Self {
        // File 1 has the count of the durable numbers. The node writes it only after their syncs have completed.
        let known = read(imports, 1, 0).unwrap_or(0);
        for place in 0..known {
            assert_eq!(read(imports, 0, place), Some(place), "what was synced survives");
        }
        let mut node = Self { next: known, asked: VecDeque::new(), alarm: 0 };
        node.set(imports, 1_000);
        node
    }

    fn deliver<I: Imports>(&mut self, _: &mut I, from: u32, datagram: &[u8]) {
        assert_eq!(datagram, from.to_le_bytes(), "a datagram comes from whom the host says");
    }

    fn wake<I: Imports>(&mut self, imports: &mut I) {
        assert!(imports.now() >= self.alarm, "an alarm that was set anew rang at its old time");
        assert_eq!(imports.now(), imports.now(), "a turn takes no time");
        write(imports, 0, self.next, self.next);
        imports.disk_sync(self.next);
        self.asked.push_back(self.next);
        self.next += 1;
        // The second alarm replaces the first, which must never ring.
        self.set(imports, 50);
        self.set(imports, 1_000);
    }

    fn request<I: Imports>(&mut self, _: &mut I, _: u32, _: u64, _: &[u8]) {}

    fn synced<I: Imports>(&mut self, imports: &mut I, ticket: u64, status: i32) {
        assert_eq!((self.asked.pop_front(), status), (Some(ticket), 0), "syncs are answered in order, each once");
        write(imports, 1, 0, ticket + 1);
    }
}

/// Runs a cluster whose syncs take the time `sync`, in TOML. Returns how many syncs were requested, and how many
/// completed.
fn syncs(seed: u64, sync: &str) -> [usize; 2] {
    let steps = r#"
        { at = "300ms", do = "pause", node = "S1" },
        { at = "400ms", do = "resume", node = "S1" },
        { at = "700ms", do = "crash", node = "S2" },
        { at = "750ms", do = "restart", node = "S2" },
        { at = "900ms", do = "clock", node = "S3", jump = "5ms" },
    "#;
    let keys = format!("nodes = 3\nfor = '2s'\nsettle = '1s'\nclients.think = '24h'\ndisk.sync = {sync}");
    let header = header_of(&format!("{keys}\nstep = [{steps}]"), seed);
    let (record, _) = run(Rc::new(Native::<Trusting>::new()), &header, Keep::All).unwrap();
    let trap = record.log.iter().map(|(_, line)| &line.line).next();
    let verdicts = verdicts(&record.checkers);
    let trapped = verdicts.iter().find(|(name, _)| *name == "guest-trap").map(|(_, verdict)| verdict.is_violated());
    assert_eq!(trapped, Some(false), "seed {seed}: {trap:?}");
    let count = |is: fn(&Event<'_>) -> bool| record.trace.iter().filter(|(_, event)| is(event)).count();
    [
        count(|event| matches!(event, Event::Effect(raftbox_event::Effect::Sync { .. }))),
        count(|event| matches!(event, Event::Cause(Cause::Synced { .. }))),
    ]
}

#[test]
fn each_promise_of_the_boundary_is_kept_to_a_guest_that_uses_it_to_the_limit() {
    for seed in 0..20 {
        for sync in [r#"["1ms", "50ms"]"#, r#""10ms""#, r#""0s""#] {
            let [asked, answered] = syncs(seed, sync);
            assert!(asked > 5_000 && answered + 200 > asked, "seed {seed}: {answered} of {asked} syncs are answered");
        }
    }
}
