//! Servers with several mappings of about 2 GiB, which do not fit into 4 GiB side by side.

use crate::tools::{needs_go, on_cluster};
use raftbox_test_support::in_checkout;

fn run(mode: &str) -> (String, i32) {
    needs_go();
    let source = in_checkout("tests/programs/mappings");
    on_cluster(&format!("nodes = 1\nfor = '1s'\n[program]\ngo = {source:?}\nargs = ['{mode}']"), "cluster c.toml")
}

#[test]
fn each_wide_mapping_keeps_its_own_bytes() {
    let (said, code) = run("fits");
    assert!(code == 0 && said.contains("S1: done"), "{said}");
}

#[test]
fn a_server_that_outgrows_its_wide_mappings_has_no_result() {
    for mode in ["stores-far", "writes-far", "has-grown"] {
        let (said, code) = run(mode);
        assert!(code == 3 && said.contains("can use only their first 32 MiB"), "{mode}: {said}");
    }

    let (said, code) = run("too-many");
    assert!(code == 3 && said.contains("S1 needs more than 4 GiB of addresses"), "{said}");
}

#[test]
fn a_failure_has_no_result_only_if_one_mapping_can_reach_another() {
    let (said, code) = run("jumps");
    assert!(code == 3 && said.contains("these overlap"), "{said}");

    for mode in ["fails-alone", "fails-with-short-files"] {
        let (said, code) = run(mode);
        assert!(code == 1 && !said.contains("overlap"), "{mode}: {said}");
    }
}

#[test]
fn a_file_that_outgrows_a_mapping_of_more_than_4_gib_gives_no_result() {
    let (said, code) = run("outgrows-a-huge-mapping");
    assert!(code == 3 && said.contains("can have only 256 MiB"), "{said}");
}

#[test]
fn several_badger_stores_run_with_their_default_options() {
    needs_go();
    let source = in_checkout("tests/programs/engines/badgers");

    // By default badger does not sync, so its writes outlast a kill, but no loss of power.
    let cluster = format!(
        "nodes = 1\nfor = '2s'\nprogram.go = {source:?}\nclient.protocol = 'http'\n\
         step = [{{ at = '1s', node = 'S1', do = 'kill' }}, {{ at = '1100ms', node = 'S1', do = 'restart' }}]"
    );
    let (said, code) = on_cluster(&cluster, "cluster c.toml");
    assert!(code == 0 && said.matches("All 0 tables opened").count() == 3, "{said}");
}
