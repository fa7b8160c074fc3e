//! Aimed faults do no harm to a correct node. `tests/system/servers.rs` has a server that they harm.

use raftbox_check::Breach;
use raftbox_event::units::Span;
use raftbox_observe::EventRef;
use raftbox_test_support::{header, wasmtime};
use raftbox_tools::harm::find;
use std::sync::atomic::AtomicBool;

#[test]
fn a_correct_node_survives_each_recipe() {
    let header = header("calm", 1, |scenario| (scenario.nodes, scenario.duration) = (3, Span(3_000_000)));
    let wrong = Breach::new("commit-rule", EventRef::default(), String::new());
    let harm =
        find(1, &|| Ok(wasmtime()), (&header.load(), &wrong), &mut |_| (), &AtomicBool::new(false)).unwrap().unwrap();
    assert!(harm.found.is_none() && (harm.runs, harm.completed) == (29, 0), "{harm:?}");
}
