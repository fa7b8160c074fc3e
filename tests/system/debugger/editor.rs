//! The Debug Adapter Protocol, with Microsoft's client for tests.

use super::Project;
use crate::tools::{RAFTBOX, output, with_caches};
use raftbox_test_support::in_checkout;
use serde_json::{Value, json};
use std::process::Command;

#[test]
fn an_editor_runs_backwards_to_a_condition_and_to_a_change() {
    let project = Project::of_go_test("TestChanges", "editor");
    let mut client = with_caches(Command::new("node"));
    client.arg(in_checkout("web/dap-client.mjs")).arg(RAFTBOX).arg(project.folder.join(project.main_file));
    let (said, code) = output(client.arg(project.line("advance").to_string()));
    assert_eq!(code, 0, "run `npm ci --prefix web` first: {said}");

    let expected = json!({
        "start": project.line("end"),
        "afterStepBack": project.line("end") - 1,
        "afterNext": project.line("end"),
        "atChange": project.line("promote"),
        "atBreakpoint": project.line("advance"),
        "count": "2",
        "next": "{\"s1\": 1}",
    });
    assert_eq!(serde_json::from_str::<Value>(&said).unwrap_or_else(|_| panic!("{said}")), expected);
}
