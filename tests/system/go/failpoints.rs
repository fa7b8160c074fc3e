//! The comments of gofail are the fault `sites`.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;

/// Runs the program with an argument, with more keys for it and for the faults.
fn run((argument, program): (&str, &str), faults: &str, seeds: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/failpoints");
    let text = format!(
        "nodes = 2\nfor = '20s'\n[program]\ngo = {source:?}\nargs = ['{argument}']\n{program}\n\
         [faults]\nsites = {{ active = '1/1', fires = '1/2' }}\n{faults}"
    );
    on_cluster(&text, &format!("cluster c.toml --twice --seeds {seeds}"))
}

#[test]
fn a_failpoint_kills_a_server_between_two_writes() {
    let (said, code) = run(("trusts", ""), "", "1");
    let facts = ["the failpoint betweenFiles pauses", "SIGKILL", "the files differ"];
    assert!(code == 1 && facts.iter().all(|fact| said.contains(fact)) && !said.contains("ignored"), "{said}");
    let (said, code) = run(("checks", ""), "", "0..4");
    assert!(code == 0 && said.contains("failpoints fired") && said.contains("recoveries"), "{said}");
}

#[test]
fn failpoints_keep_to_the_fault_window_and_spare_programs() {
    let (said, code) = run(("trusts", "without = ['kill']"), "", "0..4");
    assert!(code == 0 && said.contains("failpoints fired"), "{said}");
    let (said, code) = run(("panics", "without = ['kill']"), "", "0..2");
    assert!(
        code == 1 && said.contains("exit code 2: panic: it is late"),
        "the line of a failpoint is no reason: {said}"
    );
    for faults in ["from = '30s'", "from = '1ms'\nuntil = '2ms'"] {
        let (said, code) = run(("trusts", ""), faults, "0..4");
        assert!(code == 3 && said.contains("`sites` never happened"), "{faults}: {said}");
    }
}
