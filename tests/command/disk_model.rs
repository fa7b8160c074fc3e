//! Compares the disk of a program with a separate statement of what POSIX promises.
//!
//! Each case is a program that makes random calls in each of its boots, while syncs fail, and the program ends or the machine crashes.
//! It prints the result of each call, and at each start the content of its files. `RAFTBOX_SEEDS` sets the number of cases.

use raftbox::event::draw::{Concern, Draw};
use raftbox::event::trace::Keep;
use raftbox::event::{Cause, Effect, Event};
use raftbox::scenario::Scenario;
use raftbox::scenario::plan::{Header, Plan};
use raftbox::sim::engine::programs::{Kind, Programs};
use raftbox::sim::simulation::Simulation;
use raftbox_programs::{Compiler, Program, Settings};
use raftbox_test_support::on_all_cores;
use raftbox_test_support::wasi::HEAD;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::rc::Rc;

/// Two files in each of two folders, and these folders.
const PATHS: [&str; 6] = ["tmp/a/0", "tmp/a/1", "tmp/b/0", "tmp/b/1", "tmp/a", "tmp/b"];
const FILES: usize = 4;
/// The number of bytes in a file that calls write to.
const BYTES: usize = 3;
const BOOTS: usize = 5;
const CALLS: u64 = 12;

#[derive(Clone, Copy, Debug)]
enum Call {
    /// Creates a file if it is missing, and writes a letter at a place.
    Write(usize, usize, u8),
    Empty(usize),
    Rename(usize, usize),
    Remove(usize),
    /// Syncs a file or a folder.
    Sync(usize),
}

/// A value as the program sees it, and the values that a crash can leave.
#[derive(Clone, Default)]
struct Cell<T> {
    now: T,
    possible: BTreeSet<T>,
}

impl<T: Copy + Ord> Cell<T> {
    fn durable(now: T) -> Self {
        Self { now, possible: [now].into() }
    }

    fn set(&mut self, now: T) {
        self.now = now;
        self.possible.insert(now);
    }
}

/// What POSIX promises: a sync of a file keeps its bytes, and a sync of a folder its names. After a failed sync, no later one
/// keeps the bytes that were written before.
#[derive(Default)]
struct Model {
    names: [Cell<Option<usize>>; FILES],
    /// The bytes of each file, each with whether a failed sync has given it up. A missing byte is 0.
    files: Vec<[(Cell<u8>, bool); BYTES]>,
}

type Content = Option<[u8; BYTES]>;

impl Model {
    fn of(seen: [Content; FILES]) -> Self {
        let mut model = Self::default();
        for (path, content) in seen.into_iter().enumerate() {
            model.names[path] = Cell::durable(content.map(|content| model.create(content)));
        }
        model
    }

    fn create(&mut self, content: [u8; BYTES]) -> usize {
        self.files.push(content.map(|byte| (Cell::durable(byte), false)));
        self.files.len() - 1
    }

    fn seen(&self) -> [Content; FILES] {
        self.names.each_ref().map(|name| name.now.map(|file| self.files[file].each_ref().map(|(byte, _)| byte.now)))
    }

    /// Whether a crash can leave this content at a path.
    fn allows(&self, path: usize, content: Content) -> bool {
        self.names[path].possible.iter().any(|file| match (file, content) {
            (Some(file), Some(content)) => {
                self.files[*file].iter().zip(content).all(|((byte, _), is)| byte.possible.contains(&is))
            }
            _ => file.is_none() && content.is_none(),
        })
    }

    fn apply(&mut self, call: Call, has_worked: bool) {
        let file = |path: usize| self.names.get(path).and_then(|name| name.now);
        match call {
            Call::Write(path, at, letter) => {
                let file = file(path).unwrap_or_else(|| self.create([0; BYTES]));
                self.names[path].set(Some(file));
                self.files[file][at].0.set(letter);
                self.files[file][at].1 = false;
            }
            Call::Sync(path) if path >= FILES => {
                let names = self.names.iter_mut().skip(2 * (path - FILES)).take(2).filter(|_| has_worked);
                names.for_each(|name| *name = Cell::durable(name.now));
            }
            Call::Sync(path) => {
                let Some(file) = file(path) else { return };
                for (byte, is_given_up) in &mut self.files[file] {
                    *is_given_up |= !has_worked && byte.possible.len() > 1;
                    if has_worked && !*is_given_up {
                        *byte = Cell::durable(byte.now);
                    }
                }
            }
            _ if !has_worked => assert!(
                matches!(call, Call::Empty(path) | Call::Rename(path, _) | Call::Remove(path) if file(path).is_none())
            ),
            Call::Empty(path) => {
                let file = file(path).unwrap();
                self.files[file].iter_mut().for_each(|(byte, _)| byte.set(0));
            }
            Call::Rename(from, to) => {
                let moved = file(from);
                self.names[from].set(None);
                self.names[to].set(moved);
            }
            Call::Remove(path) => self.names[path].set(None),
        }
    }
}

/// Returns the program of one boot. It prints each file, makes its calls 10 ms apart, and waits.
fn program(calls: &[Call], is_first: bool) -> Kind {
    let imports = r#"
        (import "wasi_snapshot_preview1" "fd_close" (func $close (param i32) (result i32)))
        (import "wasi_snapshot_preview1" "fd_pwrite" (func $pwrite (param i32 i32 i32 i64 i32) (result i32)))
        (import "wasi_snapshot_preview1" "path_create_directory" (func $mkdir (param i32 i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "path_rename" (func $rename (param i32 i32 i32 i32 i32 i32) (result i32)))
        (import "wasi_snapshot_preview1" "path_unlink_file" (func $unlink (param i32 i32 i32) (result i32)))"#;
    let path = |path: usize| format!("(i32.const 3) (i32.const {}) (i32.const {})", 100 + 10 * path, PATHS[path].len());
    let fd = "(i32.load (i32.const 16))";
    // Returns the error of opening a path, or else that of a call with its descriptor.
    let with = |place: usize, how: u32, call: &str| {
        let (path, rights) =
            (path(place).replacen(") ", ") (i32.const 1) ", 1), if place < FILES { 0x1fff_ffff } else { 2 });
        let open = format!(
            "(call $open {path} (i32.const {how}) (i64.const {rights}) (i64.const 0) (i32.const 0) (i32.const 16))"
        );
        format!("(if (result i32) {open} (then (i32.const 1)) (else {call} (drop (call $close {fd}))))")
    };
    let buffer =
        |len: usize| format!("(i32.store (i32.const 0) (i32.const 501)) (i32.store (i32.const 4) (i32.const {len}))");
    let (sync, mut body) = (format!("(call $sync {fd})"), String::new());
    for folder in (FILES..PATHS.len()).filter(|_| is_first) {
        write!(body, "(drop (call $mkdir {}))", path(folder)).unwrap();
    }
    if is_first {
        write!(
            body,
            "(drop {})",
            with(FILES, 2, &sync).replace("(i32.const 5) (i32.const 2)", "(i32.const 3) (i32.const 2)")
        )
        .unwrap();
    }
    let read = format!("{} (call $read {fd} (i32.const 0) (i32.const 1) (i32.const 8))", buffer(BYTES));
    let reads = (0..FILES).map(|file| with(file, 0, &read));
    let calls = calls.iter().map(|call| match *call {
        Call::Write(file, at, letter) => {
            let write = format!("(call $pwrite {fd} (i32.const 0) (i32.const 1) (i64.const {at}) (i32.const 8))");
            with(file, 1, &format!("(i32.store8 (i32.const 501) (i32.const {letter})) {} {write}", buffer(1)))
        }
        Call::Empty(file) => with(file, 8, "(i32.const 0)"),
        Call::Rename(from, to) => format!("(call $rename {} {})", path(from), path(to)),
        Call::Remove(file) => format!("(call $unlink {})", path(file)),
        Call::Sync(place) => with(place, if place < FILES { 0 } else { 2 }, &sync),
    });
    for call in reads.chain(calls) {
        // A line has 0 for success or 1, and the bytes that were read.
        let result = format!("(i32.store8 (i32.const 500) (i32.add (i32.const 48) (i32.ne (i32.const 0) {call})))");
        let line = format!(
            "(i32.store (i32.const 501) (i32.const 0x0a000000)) {result} (call $print (i32.const 500) (i32.const 5))"
        );
        write!(body, "{line} (call $sleep (i64.const 10000000))").unwrap();
    }
    let data = |(place, path): (usize, &&str)| format!("(data (i32.const {}) {path:?})", 100 + 10 * place);
    let data: String = PATHS.iter().enumerate().map(data).collect();
    let text = format!(
        r#"(module {imports} {HEAD} {data} (func (export "_start") {body} (call $sleep (i64.const 3600000000000))))"#
    );
    let program = Program::with_compiler(&wat::parse_str(text).unwrap(), None, Compiler::Baseline).unwrap();
    Kind { program, settings: Settings::new("program".into()) }
}

/// Runs a case, and returns the kinds of losses in it.
fn case(seed: u64) -> BTreeSet<&'static str> {
    let mut draw = Draw::new(seed, Concern::Tie, [0; 3]);
    let mut below = |end: usize| usize::try_from(draw.below(end as u64)).unwrap();
    let (mut calls, mut steps, mut others) = (Vec::new(), Vec::new(), String::new());
    for boot in 0..BOOTS {
        let mut call = |n: u64| match below(10) {
            0..3 => Call::Write(below(FILES), below(BYTES), b'A' + u8::try_from(boot as u64 * CALLS + n).unwrap()),
            3 => Call::Empty(below(FILES)),
            4 => Call::Rename(below(FILES), below(FILES)),
            5 if below(2) == 0 => Call::Remove(below(FILES)),
            _ => Call::Sync(below(PATHS.len())),
        };
        calls.push((0..CALLS).map(&mut call).collect::<Vec<_>>());
        let step = |milliseconds: usize, verb: &str| {
            format!("{{ at = '{}ms', do = '{verb}', node = 'S1' }}", boot * 1000 + milliseconds)
        };
        steps.extend((below(2) == 0).then(|| step(40 + below(100), "fail")));
        steps.extend(
            [step(900, ["crash", "crash", "kill"][below(3)]), step(1000, "restart")]
                .into_iter()
                .filter(|_| boot + 1 < BOOTS),
        );
        write!(others, "{{ wasm = '{boot}', nodes = ['S1'], boot = {} }},", boot + 1).unwrap();
    }
    let text = format!(
        "nodes = 1\nfor = '{BOOTS}s'\nstep = [{}]\nprogram = {{ wasm = 'a', other = [{others}] }}",
        steps.join(",")
    );
    let mut kinds: Vec<Kind> = calls.iter().enumerate().map(|(boot, calls)| program(calls, boot == 0)).collect();
    kinds.insert(0, kinds[0].clone());
    let scenario = Scenario::read("model.toml", &text, None).unwrap();
    let header = Header::by(Plan { scenario, seed, interventions: Vec::new() }, vec![String::new(); kinds.len()]);
    let mut simulation = Simulation::new(Rc::new(Programs::new(kinds)), &header, Keep::All).unwrap();
    simulation.run().unwrap();
    let mut boots: Vec<(Vec<&[u8]>, bool)> = Vec::new();
    for (_, event) in simulation.record().trace.iter() {
        match event {
            Event::Cause(Cause::Boot { .. }) => boots.push((Vec::new(), false)),
            Event::Cause(Cause::Crash { .. }) => boots.last_mut().unwrap().1 = true,
            Event::Effect(Effect::Printed { line, .. }) => boots.last_mut().unwrap().0.push(line),
            _ => {}
        }
    }
    assert_eq!(boots.len(), BOOTS, "case {seed}");
    compare(seed, &calls, &boots)
}

/// Compares the lines of each boot with the model. Each boot also says whether a crash has ended it.
fn compare(seed: u64, calls: &[Vec<Call>], boots: &[(Vec<&[u8]>, bool)]) -> BTreeSet<&'static str> {
    let (mut model, mut has_crashed, mut losses) = (Model::of([None; FILES]), false, BTreeSet::new());
    for (boot, (calls, (lines, crashes))) in calls.iter().zip(boots).enumerate() {
        assert_eq!(lines.len(), FILES + calls.len(), "case {seed}, boot {boot}");
        let seen: [Content; FILES] =
            std::array::from_fn(|file| (lines[file][0] == b'0').then(|| lines[file][1..].try_into().unwrap()));
        if has_crashed {
            for (path, (is, was)) in seen.into_iter().zip(model.seen()).enumerate() {
                assert!(
                    model.allows(path, is),
                    "case {seed}, boot {boot}: {} has {is:?}, and had {was:?}",
                    PATHS[path]
                );
                let is_synced = |file: usize| {
                    model.files[file].iter().all(|(byte, _)| byte.possible.len() == 1) && was != Some([0; BYTES])
                };
                losses.extend(match (is, was) {
                    (None, Some(_)) if model.names[path].now.is_some_and(is_synced) => {
                        Some("the name of a synced file")
                    }
                    (Some(_), None) => Some("a removal"),
                    (Some(_), Some(_)) if is != was => Some("data"),
                    _ => None,
                });
            }
            model = Model::of(seen);
        }
        assert_eq!(seen, model.seen(), "case {seed}, boot {boot}: the end of a program loses nothing");
        calls.iter().zip(&lines[FILES..]).for_each(|(call, line)| model.apply(*call, line[0] == b'0'));
        has_crashed = *crashes;
    }
    losses
}

#[test]
fn a_crash_keeps_what_posix_promises_and_can_lose_the_rest() {
    let cases = std::env::var_os("RAFTBOX_SEEDS").map_or(100, |cases| cases.to_str().unwrap().parse().unwrap());
    let mut losses = BTreeMap::new();
    for loss in on_all_cores(0..cases, case).into_iter().flatten() {
        *losses.entry(loss).or_insert(0) += 1;
    }
    println!("losses in {cases} cases: {losses:?}");
    assert_eq!(losses.len(), 3, "{losses:?}");
}
