//! Tests of the simulated clients.
//!
//! Each test plays the scheduler and the nodes for client 1. A client numbers its operations from 0, and operation 0
//! opens its session. The attempts of each operation also count from 0. `ask(client, operation)` and
//! `retry(client, operation, attempt)` return the request that it sends, and [`answer`] gives it a reply. The *auditor*
//! is the last client, which reads every key at the end of a run.

use super::*;
use raftbox_abi::client::Reason;
use std::collections::BTreeSet;

/// A workload for three nodes, with the auditor and one client. That client has session 9, and gives up after 3
/// attempts.
fn registered() -> (Workload, Queue) {
    let mut workload = Workload::new(1, &Clients { count: 1, attempts: 3, ..Clients::default() }, 3);
    let mut queue = Queue::new(1);
    assert!(matches!(workload.ask(1, 0), Some(Cause::Request { attempt: 0, to: 1, .. })));
    answer(&mut workload, &mut queue, 0, 0, Reply::Ok(Outcome::Session(9)));
    (workload, queue)
}

/// Gives client 1 a reply to an attempt, at the time 100 µs.
fn answer(workload: &mut Workload, queue: &mut Queue, operation: u64, attempt: u64, reply: Reply<'_>) {
    let mut body = Vec::new();
    reply.encode(&mut body);
    workload.observe_reply(100, 1, Attempt { operation, attempt }.pack(), &body, queue);
}

/// The session of a request. It is 0 if the client asks for a new one.
fn session(cause: Option<Cause>) -> u64 {
    let Some(Cause::Request { body, .. }) = cause else { panic!("{cause:?} is no request") };
    Request::decode(&body).unwrap().session
}

#[test]
fn a_client_registers_and_then_asks_in_its_session() {
    let (mut workload, _) = registered();
    assert_eq!(session(workload.ask(1, 1)), 9);
    assert!(workload.ask(1, 1).is_none(), "one at a time");
    assert_eq!(workload.leader(), Some(1));
}

#[test]
fn a_client_follows_a_redirect_and_accepts_the_first_success() {
    let (mut workload, mut queue) = registered();
    workload.ask(1, 1);
    answer(&mut workload, &mut queue, 1, 0, Reply::Redirect(3));
    assert!(matches!(workload.retry(1, 1, 1), Some(Cause::Request { attempt: 1, to: 3, .. })));
    answer(&mut workload, &mut queue, 1, 0, Reply::Ok(Outcome::Done));
    assert!(workload.is_idle());
    assert_eq!(session(workload.ask(1, 2)), 9, "the session goes on");
}

#[test]
fn a_client_escapes_a_redirect_loop() {
    let (mut workload, mut queue) = registered();
    workload.ask(1, 1);
    let mut asked = Vec::new();
    for attempt in 0..2 {
        // S1 redirects to S2, which knows no leader.
        answer(&mut workload, &mut queue, 1, attempt, Reply::Redirect(if attempt == 0 { 2 } else { 0 }));
        let Some(Cause::Request { to, .. }) = workload.retry(1, 1, attempt + 1) else { panic!() };
        asked.push(to);
    }
    assert_eq!(asked, [2, 3], "the third may know");
}

#[test]
fn a_client_pauses_if_two_nodes_name_each_other() {
    // S1 and S3 redirect to each other. From the third redirect on, the client pauses before it retries. `is_old`
    // selects the behaviour of old releases, which never pause.
    for (is_old, pause) in [(false, CIRCLE_PAUSE), (true, 0)] {
        let (mut workload, _) = registered();
        workload.spec.attempts = 10;
        workload.quirks.follows_redirects_at_once = is_old;
        workload.ask(1, 1);
        let pauses = [(0, 3), (1, 1), (2, 3), (3, 1)].map(|(attempt, hint)| {
            let mut queue = Queue::new(1);
            answer(&mut workload, &mut queue, 1, attempt, Reply::Redirect(hint));
            workload.retry(1, 1, attempt + 1).unwrap();
            queue.pop().unwrap().at - 100
        });
        assert_eq!(pauses, [0, 0, pause, pause]);
    }
}

#[test]
fn an_unknown_outcome_ends_the_session() {
    let (mut workload, mut queue) = registered();
    workload.ask(1, 1);
    for attempt in 0..3 {
        let Some(Cause::ClientTimeout { last, .. }) = workload.timeout(1_000_000, 1, &mut queue) else { panic!() };
        assert_eq!(last, attempt == 2);
        workload.observe_timeout(100, 1, last, &mut queue);
        assert_eq!(workload.retry(1, 1, attempt + 1).is_some(), !last);
    }
    assert_eq!(session(workload.ask(1, 2)), 0, "it registers again");
}

#[test]
fn a_definite_failure_keeps_the_session() {
    let (mut workload, mut queue) = registered();
    workload.ask(1, 1);
    answer(&mut workload, &mut queue, 1, 0, Reply::Refused(Reason::LogFull));
    assert_eq!(session(workload.ask(1, 2)), 9);
    workload.observe_timeout(100, 1, false, &mut queue);
    workload.retry(1, 2, 1);
    answer(&mut workload, &mut queue, 2, 1, Reply::Refused(Reason::LogFull));
    assert_eq!(session(workload.ask(1, 3)), 0, "the first attempt of the last may yet take effect");
}

#[test]
fn an_operation_that_every_node_refused_has_failed_and_one_answer_that_comes_twice_counts_once() {
    let (mut workload, mut queue) = registered();
    workload.ask(1, 1);
    for attempt in 0..3 {
        answer(&mut workload, &mut queue, 1, attempt, Reply::Redirect(0));
        workload.retry(1, 1, attempt + 1);
    }
    assert_eq!(session(workload.ask(1, 2)), 9, "it took no effect, so the session goes on");
    workload.observe_timeout(100, 1, false, &mut queue);
    workload.retry(1, 2, 1);
    for _ in 0..2 {
        answer(&mut workload, &mut queue, 2, 1, Reply::Redirect(0));
    }
    workload.retry(1, 2, 2);
    answer(&mut workload, &mut queue, 2, 2, Reply::Refused(Reason::LogFull));
    assert_eq!(session(workload.ask(1, 3)), 0, "nobody knows what became of the first attempt");
}

#[test]
fn the_auditor_reads_every_key() {
    let mut workload = Workload::new(1, &Clients { count: 1, keys: 2, ..Clients::default() }, 3);
    let mut queue = Queue::new(1);
    let mut keys = Vec::new();
    workload.audit(0, &mut queue);
    while let Some(due) = queue.pop() {
        let Item::Ask(id, operation) = due.item else { continue };
        let Some(Cause::Request { body, .. }) = workload.ask(id, operation) else { break };
        let outcome = match Request::decode(&body).unwrap().operation {
            Operation::Register => Outcome::Session(1),
            Operation::Get(key) => {
                keys.push(String::from_utf8(key.to_vec()).unwrap());
                Outcome::Value(None)
            }
            other => panic!("the auditor asked {other:?}"),
        };
        let mut reply = Vec::new();
        Reply::Ok(outcome).encode(&mut reply);
        workload.observe_reply(due.at, id, Attempt { operation, attempt: 0 }.pack(), &reply, &mut queue);
    }
    assert_eq!(keys, ["a0", "a1", "c0", "c1", "r0", "r1"]);
    assert!(workload.is_audited());
}

#[test]
fn every_kind_of_operation_is_asked() {
    let workload = Workload::new(3, &Clients::default(), 3);
    let mut kinds = BTreeSet::new();
    for number in 0..200 {
        workload.with_own_operation(1, number, |operation| {
            kinds.insert(format!("{operation:?}").split('(').next().unwrap().to_owned());
        });
    }
    let all = ["Append", "CompareAndSet", "Delete", "Get", "Increment", "Put"];
    assert_eq!(kinds.iter().collect::<Vec<_>>(), all);
}
