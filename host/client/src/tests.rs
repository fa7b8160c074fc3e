//! Tests how the client's workloads end if a server refuses operations, or gives replies that they do not understand.
//!
//! There is no network here. [`run_workload`] passes each operation to a correct store in memory, and a test can
//! replace the reply. After the faults, a workload must see each kind of operation succeed once more.

use crate::operation::{Action, Reply};
use crate::{Collections, Config, Generator, Registers, RunInfo};
use serde_json::json;
use std::collections::BTreeMap;

pub(crate) fn config(kind: &str) -> Config {
    let config =
        json!({ "protocol": "Etcd", "port": 1, "servers": [], "workers": 1, "keys": 20, "timeout": 1, "kind": kind });
    serde_json::from_value(config).unwrap()
}

/// The servers of the tests begin to misbehave after this step, shortly before the faults end. A step is one operation.
const LAST_GOOD_STEP: u64 = 90;

/// Runs a workload, and returns how it ends:
///
/// | result | meaning |
/// |---|---|
/// | `done` | all final operations have succeeded |
/// | the name of an operation | it still waits for a success of that operation |
/// | `damaged` | it has read a corrupt value |
/// | a sentence | it suspects a mistake in the user's cluster file |
///
/// `other_reply` gets the step, the action and the correct reply. If it returns a reply, the action has no effect.
fn run_workload(kind: &str, seed: u64, other_reply: impl Fn(u64, Action, &Reply) -> Option<Reply>) -> String {
    let mut workload: Box<dyn Generator> = match kind {
        "register" => Box::new(Registers::new(&config(kind), seed, 0)),
        _ => Box::new(Collections::new(&config(kind), &RunInfo::default(), seed)),
    };

    let mut store = BTreeMap::<u32, Vec<u64>>::new();
    for step in 0..1_000 {
        // The faults end at a different step in each seed.
        let is_healed = step > 100 + 20 * seed;
        let (operation, final_step) = workload.next(is_healed);
        let stored = store.entry(operation.key).or_default();
        let (correct_reply, new_content) = apply(kind, operation.action, stored);
        let reply = if let Some(reply) = other_reply(step, operation.action, &correct_reply) {
            reply
        } else {
            *stored = new_content;
            correct_reply
        };

        // The history has a number for a good value, and a description for a corrupt one.
        let outcome = workload.complete(operation, final_step, &reply, "");
        if outcome.value.is_string() {
            return "damaged".into();
        }
        if workload.is_done() {
            break;
        }
    }

    let ending = if workload.is_done() { "done" } else { workload.awaited_operation() };
    workload.config_error("").or_else(|| workload.inconclusive_reason()).unwrap_or_else(|| ending.into())
}

/// Returns the reply of a correct server, and the key's new content. A register or a lock has at most one number.
fn apply(kind: &str, action: Action, stored: &[u64]) -> (Reply, Vec<u64>) {
    match (kind, action) {
        ("queue", Action::Read) if !stored.is_empty() => (read_reply(&stored[..1]), stored[1..].to_vec()),
        (_, Action::Read) => (read_reply(stored), stored.to_vec()),
        (_, Action::Cas(expected, _) | Action::Release(expected)) if stored != [expected] => {
            (Reply::Mismatch, stored.to_vec())
        }
        (_, Action::Acquire(_)) if !stored.is_empty() => (Reply::Mismatch, stored.to_vec()),
        ("register", Action::Write(new) | Action::Cas(_, new)) => (Reply::Done, vec![new]),
        (_, Action::Release(_) | Action::Delete) => (Reply::Done, Vec::new()),
        (_, Action::Write(new) | Action::Acquire(new)) => (Reply::Done, [stored, &[new]].concat()),
        other => panic!("these workloads have no {other:?}"),
    }
}

fn read_reply(numbers: &[u64]) -> Reply {
    let texts: Vec<String> = numbers.iter().map(u64::to_string).collect();
    Reply::Value(if texts.is_empty() { None } else { Some(texts.join(" ")) })
}

#[test]
fn a_final_write_must_succeed_although_no_cas_has_succeeded() {
    for seed in 0..10 {
        let ending_with = |writes_until| {
            let rejects = |step, action, _: &Reply| {
                let is_rejected = matches!(action, Action::Cas(..)) || (step > writes_until && action != Action::Read);
                is_rejected.then_some(Reply::Rejected)
            };
            run_workload("register", seed, rejects)
        };
        assert_eq!(ending_with(LAST_GOOD_STEP), "write");
        assert!(ending_with(u64::MAX).starts_with("no cas succeeded"));
    }
}

#[test]
fn a_server_that_begins_to_refuse_fails() {
    for seed in 0..10 {
        for (kind, write) in
            [("register", "write"), ("set", "add"), ("log", "append"), ("queue", "enqueue"), ("lock", "acquire")]
        {
            assert_eq!(run_workload(kind, seed, |_, _, _| None), "done");
            let rejects =
                |step, action, _: &Reply| (step > LAST_GOOD_STEP && action != Action::Read).then_some(Reply::Rejected);
            assert_eq!(run_workload(kind, seed, rejects), write);
        }
        let refuses = |step, action: Action, _: &Reply| {
            (step > LAST_GOOD_STEP && action.is_conditional()).then_some(Reply::Mismatch)
        };
        assert_eq!(["register", "lock"].map(|kind| run_workload(kind, seed, refuses)), ["cas", "acquire"]);
    }
}

#[test]
fn an_unknown_reply_for_a_missing_value_is_inconclusive_in_each_seed() {
    let value = |text: &str| Reply::Value(Some(text.into()));
    for seed in 0..10 {
        for (kind, absent) in
            [("register", Reply::Unknown), ("register", value("no value")), ("queue", Reply::Rejected)]
        {
            let ending = run_workload(kind, seed, |_, _, reply| (*reply == Reply::Value(None)).then(|| absent.clone()));
            assert!(ending.contains("`missing`"), "{kind}, seed {seed}: {ending}");
        }
        let damages =
            |step, action, _: &Reply| (step > LAST_GOOD_STEP && action == Action::Read).then(|| value("1\0xx"));
        assert_eq!(run_workload("register", seed, damages), "damaged");
    }
}
