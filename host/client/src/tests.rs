//! Tests how the workloads end with servers that refuse, or whose replies are unclear.

use crate::operation::{Action, Operation, Reply};
use crate::{ClientConfig, Collections, Config, Generator, Registers};
use serde_json::json;
use std::collections::BTreeMap;

pub(crate) fn config(kind: &str) -> Config {
    let config =
        json!({ "protocol": "Etcd", "port": 1, "servers": [], "workers": 1, "keys": 20, "timeout": 1, "kind": kind });
    serde_json::from_value(config).unwrap()
}

/// Returns how a workload ends. `quirk` gets the step, the action and the correct reply, and can refuse with another one.
fn ending(kind: &str, seed: u64, quirk: impl Fn(u64, Action, &Reply) -> Option<Reply>) -> String {
    let mut workload: Box<dyn Generator> = match kind {
        "register" => Box::new(Registers::new(&config(kind), seed, 0)),
        _ => Box::new(Collections::new(&config(kind), &ClientConfig::default(), seed)),
    };
    let mut store = BTreeMap::<u32, Vec<u64>>::new();
    for step in 0..1_000 {
        let (operation @ Operation { key, action }, last) = workload.next(step > 100 + 20 * seed);
        let old = store.entry(key).or_default();
        let shown = |all: &[u64]| Reply::Value(all.iter().map(u64::to_string).reduce(|all, one| all + " " + &one));
        let (reply, new) = match (kind, action) {
            ("queue", Action::Read) if !old.is_empty() => (shown(&old[..1]), old[1..].to_vec()),
            (_, Action::Read) => (shown(old), old.clone()),
            (_, Action::Cas(expected, _)) if *old != [expected] => (Reply::Mismatch, old.clone()),
            (_, Action::Acquire(_)) if !old.is_empty() => (Reply::Mismatch, old.clone()),
            ("register", Action::Write(new) | Action::Cas(_, new)) => (Reply::Done, vec![new]),
            (_, Action::Cas(..) | Action::Delete) => (Reply::Done, Vec::new()),
            (_, Action::Write(new) | Action::Acquire(new)) => (Reply::Done, [&old[..], &[new]].concat()),
        };
        let refusal = quirk(step, action, &reply);
        if refusal.is_none() {
            *old = new;
        }
        let outcome = workload.complete(operation, last, &refusal.unwrap_or(reply), "");
        if outcome.value.is_string() {
            return "damaged".into();
        } else if workload.is_done() {
            break;
        }
    }
    let ending = if workload.is_done() { "done" } else { workload.awaited_operation() };
    workload.config_error("").or_else(|| workload.inconclusive_reason()).unwrap_or_else(|| ending.into())
}

#[test]
fn a_standstill_fails_although_no_cas_has_succeeded() {
    for seed in 0..10 {
        let ending_with = |writes_until| {
            let rejects = |step, action, _: &Reply| {
                let is_rejected = matches!(action, Action::Cas(..)) || (step > writes_until && action != Action::Read);
                is_rejected.then_some(Reply::Rejected)
            };
            ending("register", seed, rejects)
        };
        assert_eq!(ending_with(90), "write");
        assert!(ending_with(u64::MAX).starts_with("no cas succeeded"));
    }
}

#[test]
fn a_server_that_begins_to_refuse_fails() {
    for seed in 0..10 {
        for (kind, write) in
            [("register", "write"), ("set", "add"), ("log", "append"), ("queue", "enqueue"), ("lock", "acquire")]
        {
            assert_eq!(ending(kind, seed, |_, _, _| None), "done");
            let rejects = |step, action, _: &Reply| (step > 90 && action != Action::Read).then_some(Reply::Rejected);
            assert_eq!(ending(kind, seed, rejects), write);
        }
        let refuses =
            |step, action: Action, _: &Reply| (step > 90 && action.is_conditional()).then_some(Reply::Mismatch);
        assert_eq!(["register", "lock"].map(|kind| ending(kind, seed, refuses)), ["cas", "acquire"]);
    }
}

#[test]
fn an_unknown_reply_for_a_missing_value_is_a_doubt_in_each_seed() {
    let value = |text: &str| Reply::Value(Some(text.into()));
    for seed in 0..10 {
        for (kind, absent) in
            [("register", Reply::Unknown), ("register", value("no value")), ("queue", Reply::Rejected)]
        {
            let ending = ending(kind, seed, |_, _, reply| (*reply == Reply::Value(None)).then(|| absent.clone()));
            assert!(ending.contains("`missing`"), "{kind}, seed {seed}: {ending}");
        }
        let damages = |step, action, _: &Reply| (step > 90 && action == Action::Read).then(|| value("1\0xx"));
        assert_eq!(ending("register", seed, damages), "damaged");
    }
}
