//! Tests `raftbox debug` on failing Rust tests. The checks share one folder, because each folder would build tokio
//! again.
//!
//! `Project` is a copy of a program in `tests/programs/debugger`. Its methods name a line of that program by its
//! comment `// stop: NAME`, and `ask` runs `raftbox debug`. A *moment* is a point in the run, such as `failure` or
//! `@42`. The method `changes` returns each new value with the line that wrote it, latest first.

use super::{Project, has_task_at, items, line_of, value_text};

pub(super) fn fail_test(project: &Project, test: &str) {
    project.fail(&["cargo", "test", "--seeds=0", test]);
}

fn check_values(project: &Project) {
    fail_test(project, "values");
    project.check_values(
        "values",
        &[
            ("text", r#""hé x""#),
            ("vote", "Vote { term: 3, granted: true }"),
            ("some", "Some(8)"),
            ("none == None && role == Leader", "true"),
            ("log[1]", r#"Entry { term: 2, data: "y" }"#),
            ("ring", "[21, 22, 23]"),
            ("hashed", r#"{"s1": 11, "s2": 12}"#),
            ("tall[1999]", "5997"),
            ("shared", "[16, 17]"),
            ("name", r#""shared""#),
            ("object", r#"Entry { term: 10, data: "w" }"#),
            ("timeout", "1.5s"),
            ("EPOCH", "77"),
        ],
    );
}

fn check_changes(project: &Project) {
    fail_test(project, "changes");
    let advance = project.line("advance");
    assert_eq!(project.changes("failure", "node.role")[0], ("Leader".into(), project.line("promote")));
    assert_eq!(project.changes("failure", r#"node.next["s1"]"#)[..2], [("7".into(), advance), ("3".into(), advance)]);
    assert_eq!(project.changes("failure", "total"), [("12".into(), project.line("double"))]);

    let state = project.ask(&["at", "failure"]);
    assert_eq!(line_of(&state["position"]), project.line("end"));
    assert!(has_task_at(&state, project.line("blocked")), "{state}");
}

fn check_maps(project: &Project) {
    fail_test(project, "maps");
    for lookup in ["numbers[0 - number]", "names[name]", "bytes[name]", "sorted[name]"] {
        assert_eq!(project.count_matches("lookup", &format!("{lookup} == number")), [890, 890], "{lookup}");
    }
    assert_eq!(project.count_matches("lookup", "reversed[number] == unkeyed[number]"), [40, 1740]);

    // These maps have more entries than the debugger reads.
    let state = project.ask(&["at", "failure", "huge[109999]", "tall[109999]", "huge[110000]", "tall[110000]"]);
    let values = Vec::from_iter(items(&state["values"]).iter().map(value_text));
    assert_eq!(values, ["110000", "110000", "(no such key)", "(no such key)"]);
}

fn check_tasks(project: &Project) {
    fail_test(project, "tasks");
    let state = project.ask(&["at", "failure"]);
    assert!(has_task_at(&state, project.line("await")) && has_task_at(&state, project.line("spawned")), "{state}");
}

fn check_lifetimes(project: &Project) {
    fail_test(project, "moves");
    project.check_values(
        "moves",
        &[
            ("kept", r#""kept""#),
            ("successor", r#""other""#),
            ("log", "[5]"),
            ("dropped", "(moved or dropped)"),
            ("replaced", "(moved or dropped)"),
            ("message", "Entry { term: 4, data: (moved or dropped) }"),
        ],
    );

    fail_test(project, "awaits");
    project.check_values("resumed", &[("needed", "8"), ("late", "9"), ("early", "(not kept across .await)")]);
}

#[test]
fn values_their_changes_and_waiting_tasks_read_as_in_the_source() {
    let project = Project::copy("rust", "src/lib.rs", "rust");
    check_values(&project);
    check_changes(&project);
    check_maps(&project);
    check_tasks(&project);
    check_lifetimes(&project);
}
