//! Tests that each cause of a wrong answer has its own headline, group and path of the deciding value.
//!
//! The servers are `tests/programs/causes`, whose header lists their flaws.

use crate::tools::{command_in, folder_with, needs_go};
use raftbox_test_support::in_checkout;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use tempfile::TempDir;

const HTTP: &str = "protocol = 'http'\nread = 'GET /get/{key}'\nwrite = 'PUT /put/{key}/{value}'\n";
const DELETE: &str = "delete = 'DELETE /delete/{key}'\n";
const CRASH: &str = "[disk]\nsurvive = '0'\n\
    [[step]]\nat = '8s'\ndo = 'crash'\nnode = 'S1'\n[[step]]\nat = '8200ms'\ndo = 'restart'\nnode = 'S1'\n";

/// Returns a folder with `c.toml`. `rest` goes into `[client]`, and can add tables.
fn cluster(flaws: &str, rest: &str) -> TempDir {
    needs_go();
    let args = Vec::from_iter(["{node}"].into_iter().chain(flaws.split_whitespace()));
    let package = in_checkout("tests/programs/causes");
    let text = format!(
        "nodes = 2\nfor = '12s'\nsettle = '2s'\nprogram = {{ go = {package:?}, args = {args:?} }}\n\
         [client]\nport = 80\nservers = ['S1']\nworkers = 1\nrejected = ['not leader']\n{rest}"
    );
    folder_with(&[("c.toml", &text)])
}

fn adapter() -> String {
    format!("protocol = 'adapter'\ngo = {:?}\npadding = '0B'\n", in_checkout("tests/programs/causes/adapter"))
}

/// Returns the summary of a search that fails.
fn search(folder: &TempDir, flags: &str) -> Value {
    let (said, code) = command_in(folder, &format!("test c.toml --format=json {flags}"));
    assert_eq!(code, 1, "{said}");
    let mut objects = said.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    objects.next_back().unwrap_or_else(|| panic!("{said}"))
}

fn causes(summary: &Value) -> BTreeSet<&str> {
    summary["causes"].as_array().unwrap().iter().map(|group| group["cause"].as_str().unwrap()).collect()
}

#[test]
fn the_account_follows_a_lost_value_only_where_its_bytes_show() {
    let account = |flaws: &str| {
        let summary = search(&cluster(flaws, &format!("{HTTP}padding = '0B'\n{CRASH}")), "--seeds 0..2");
        assert_eq!(causes(&summary), ["lost write after a restart"].into());
        summary["accounts"][0].clone()
    };

    let plain = account("forgets");
    let network = plain["value"]["network"].as_str().unwrap();
    assert!(network.ends_with("reached S1 once from the client, and S2 once from another server"), "{plain}");
    let disks = "S1 had it in /tmp/log, and lacked it at the restart at 8.200 s; S2 still had it in /tmp/log";
    assert!(plain["value"]["disks"] == disks && plain["hint"].is_null(), "{plain}");

    let hidden = &account("forgets scrambles")["value"];
    assert!(hidden["network"].to_string().contains("cannot see it between the servers"), "{hidden}");
    assert!(hidden["disks"].to_string().contains("cannot see it in the files"), "{hidden}");
}

#[test]
fn a_write_that_went_nowhere_is_told_from_one_that_raftbox_cannot_see() {
    let summary = search(&cluster("drops-writes", HTTP), "--seeds 0..4");
    for account in summary["accounts"].as_array().unwrap() {
        let value = &account["value"];
        assert!(value["network"].to_string().contains("reached S1 once from the client, but not S2"), "{account}");
        assert_eq!(value["disks"], "no server wrote it to a file", "{account}");
    }
    assert!(causes(&summary).contains("lost write at a running server"), "{summary}");
}

#[test]
fn the_hint_of_stale_reads_needs_a_run_that_passes_with_that_key() {
    for (flaws, has_hint) in [("reads-behind", true), ("reads-behind rejects-late", false)] {
        let summary = search(&cluster(flaws, HTTP), "--seeds 0..4");
        let accounts = summary["accounts"].as_array().unwrap();
        assert!(causes(&summary).iter().any(|cause| cause.starts_with("stale read")), "{summary}");
        assert_eq!(accounts.iter().any(|account| account["hint"].to_string().contains("stale_reads")), has_hint);
    }
}

#[test]
fn a_known_cause_hides_no_other_one_in_a_search_a_report_or_a_merge() {
    let [deleted, rejected] = ["a deleted value returns at a running server", "a rejected write took effect"];
    let run = |known: &str, flags: &str| {
        let folder = cluster("keeps-deleted rejects-late", &format!("{HTTP}{DELETE}{known}"));
        let (said, code) = command_in(&folder, &format!("test c.toml --seeds 0..8 {flags}"));
        (folder, said, code)
    };
    let table = |cause: &str| format!("[[known]]\nproperty = 'linearizability'\ncause = '{cause}'\nreason = 'later'\n");

    let (folder, said, _) = run("", "--ledger a.ledger --junit a.xml --junit-by cause");
    let junit = fs::read_to_string(folder.as_ref().join("a.xml")).unwrap();
    let (merged, _) = command_in(&folder, "merge a.ledger");
    for cause in [deleted, rejected] {
        assert!(junit.contains(&format!("name=\"linearizability: {cause}\"")), "{junit}");
        assert!(said.contains(cause) && merged.contains(cause), "{said}{merged}");
    }

    // The debugger begins at the false rejection, and not at the read that reveals it.
    let rejection = said.lines().find(|line| line.contains("S1 rejects")).unwrap_or_else(|| panic!("{said}"));
    let (_, moment) = rejection.trim_end_matches(']').rsplit_once('[').unwrap();
    assert!(said.contains(&format!(" at {moment}\n")), "{said}");

    // In seed 0, the check must go on after the known wrong answer.
    let (_, said, code) = run(&table(deleted), "");
    assert!(code == 1 && said.contains("first in seed 0") && said.contains("✗ seed 0: linearizability"), "{said}");
    assert_eq!(run(&(table(deleted) + &table(rejected)), "").2, 0);
    assert_eq!(run(&table("no order of the operations explains this answer"), "").2, 0);
}

#[test]
fn a_retry_of_the_adapter_gives_no_result_and_hides_no_bug() {
    for (flaws, expected_code, text) in [
        ("hangs-up", 3, "but the adapter sent it twice"),
        ("rejects-late", 1, "a rejected write took effect"),
        ("hangs-up drops-writes", 1, "at a running server"),
        ("", 0, "ok"),
    ] {
        let folder = cluster(flaws, &adapter());
        let (said, code) = command_in(&folder, "test c.toml --seeds 0..3");
        let words = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(code == expected_code && words.contains(text), "{flaws}: exit code {code}\n{said}");
    }
}
