//! Replaces the random requests of clients with steps, so that the shrinker can remove them like other steps.
//!
//! It runs the plan once, and records each request about a key. "C1 sends `put x 1` to S2 at 1.2 s" then becomes a step
//! with that time, and the clients send no requests of their own any more.

use raftbox_abi::client::{Operation, Request};
use raftbox_abi::note::ReadMode;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{Cause, Event};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Ask, Question, Step, Target, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// The maximum number of requests to replace. Single steps for more requests would take too long, so they stay random.
const REQUESTS_MAX: usize = 64;

/// Returns the scenario of a header with a step for each random request, and without random requests. Each step has the
/// time and the first node of its request. Returns `None` if there are no random requests, or too many. It also returns
/// `None` if steps send requests already, because the run does not show which requests are random.
pub(super) fn scenario_with_requests<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
) -> Result<Option<Scenario>, Abort> {
    let scenario = &header.plan.scenario;
    let requests_a_key = |step: &Step| matches!(&step.act, Act::Request(_, ask, _) if !ask.key.is_empty());
    // With 1 operation, a client only opens its session, and sends no random request.
    if scenario.clients.operations == 1 || scenario.step.iter().any(requests_a_key) {
        return Ok(None);
    }

    let steps = requests(engine, header)?;
    if steps.len() > REQUESTS_MAX {
        return Ok(None);
    }

    let mut explicit = scenario.clone();
    // Keep only that first operation.
    explicit.clients.operations = 1;
    explicit.step.extend(steps);
    Ok(Some(explicit))
}

/// Returns a step for each request about a key in a run, without those of the auditor, the client that reads all
/// keys at the end.
pub(super) fn requests<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Vec<Step>, Abort> {
    let auditor = header.plan.scenario.clients.count + 1;
    let mut steps = Vec::new();
    let mut simulation = Simulation::start(engine, header, Keep::Nothing)?;

    let mut record_request = |at: u64, event: &Event<'_>| {
        if let Some(&Cause::Request { client, attempt: 0, to, ref body, .. }) = event.cause()
            && client != auditor
            && let Some(ask) = Request::decode(body).and_then(|request| ask(&request.operation))
        {
            let act = Act::Request(client, ask, Some(Target::Node(to)));
            steps.push(Step { when: When::At(Span(at)), act });
        }
    };
    while simulation.step(|observed| record_request(observed.at, observed.event))? {}
    Ok(steps)
}

/// Converts an operation on a key to the form that steps use.
fn ask(operation: &Operation<'_>) -> Option<Ask> {
    let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).ok();
    let (key, what) = match *operation {
        Operation::Get(key) => (key, Question::Get(ReadMode::Log)),
        Operation::Read(mode, key) => (key, Question::Get(mode)),
        Operation::Put(key, value) => (key, Question::Put(text(value)?)),
        Operation::Delete(key) => (key, Question::Delete),
        Operation::CompareAndSet(key, None, value) => (key, Question::CompareAndSet(None, text(value)?)),
        Operation::CompareAndSet(key, Some(old), value) => {
            (key, Question::CompareAndSet(Some(text(old)?), text(value)?))
        }
        Operation::Append(key, value) => (key, Question::Append(text(value)?)),
        Operation::Increment(key, by) => (key, Question::Increment(by)),
        Operation::Register | Operation::Members { .. } | Operation::Transfer(_) | Operation::Compact => return None,
    };
    Some(Ask::new(&text(key)?, what))
}
