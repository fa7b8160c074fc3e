//! Tests `raftbox debug` on failing Go tests. The expected values are those in `values_test.go`.
//!
//! `Project` is a copy of a program in `tests/programs/debugger`. Its methods name a line of that program by its
//! comment `// stop: NAME`, and `ask` runs `raftbox debug`. A *moment* is a point in the run, such as `failure` or
//! `@42`.

use super::{Project, has_task_at, items, line_of, value_text};
use serde_json::Value;
use std::fs;

#[test]
fn values_read_as_in_the_source() {
    let project = Project::of_go_test("TestValues", "go-values");
    project.check_values(
        "values",
        &[
            ("large", "18446744073709551615"),
            ("text", r#""hé \"x\"""#),
            ("slice", r#"["a", "b"]"#),
            ("node.next", r#"{"s1": 11, "s2": 12}"#),
            ("node.log[1]", r#"{Term: 2, Data: "y"}"#),
            ("node.ID", "3"),
            ("node.role == Leader && len(grown) > 1999", "true"),
            ("grown[1999]", "5997"),
            ("boxed", r#"values.Entry{Term: 9, Data: "put"}"#),
            ("wrapped.err.Hint", "2"),
            ("noError == nil", "true"),
            ("bytes", r#""raw""#),
            ("timeout", "1.5s"),
            ("queue", "chan(1 of 4)"),
            ("epoch", "77"),
            ("plain", r#"*errors.errorString{s: "lost"}"#),
            ("callback", "values.keep"),
        ],
    );
}

#[test]
fn a_value_that_does_not_exist_says_why() {
    let project = Project::of_go_test("TestChanges", "go-missing");
    project.check_values("unset", &[("total", "(not yet set)")]);

    let (said, code) = project.ask_for_text(&["why", "failure", "node.rol"]);
    assert!(code == 2 && said.contains("has no field `rol`") && said.contains("role"), "{said}");
    let (said, code) = project.ask_for_text(&["why", &project.moment_of("inspect"), "total"]);
    assert!(code == 2 && said.contains("add --frame 1"), "{said}");
    let (said, code) = project.ask_for_text(&["print", "values_test.go:2", "node"]);
    assert!(code == 2 && said.contains("error: "), "{said}");
    let (said, code) = project.ask_for_text(&["at", "@99999999"]);
    assert!(code == 2 && said.contains("the run has @1 to"), "{said}");
}

#[test]
fn why_follows_a_value_through_goroutines_a_growing_map_and_a_moving_stack() {
    let project = Project::of_go_test("TestChanges", "go-why");
    let advance = project.line("advance");

    assert_eq!(project.changes("failure", "node.role"), [("Leader".into(), project.line("promote"))]);
    assert_eq!(project.changes("failure", r#"node.next["s1"]"#)[..2], [("7".into(), advance), ("3".into(), advance)]);
    assert_eq!(project.changes("failure", "total"), [("12".into(), project.line("double"))]);
    assert_eq!(project.changes(&project.moment_of("inspect"), "entry.Term")[0], ("8".into(), project.line("deep")));

    // The optimiser inlines `promote` into its caller.
    for build in [&[][..], &["--optimised"]] {
        let history = project.ask(&[&["why", "failure", "node.role"], build].concat());
        assert_eq!(history["changes"][0]["callers"][0]["source"], "node.promote()", "{history}");
    }

    let state = project.ask(&["at", "failure"]);
    assert_eq!(line_of(&state["position"]), project.line("end"));
    assert!(has_task_at(&state, project.line("blocked")), "{state}");

    // The standard library has no DWARF, but a stack has its calls.
    assert_eq!(runner_frame(&state)["location"]["source"], "fn(t)", "{state}");
}

/// Returns the frame in the standard library that has called the test.
fn runner_frame(state: &Value) -> &Value {
    let frame = items(&state["task"]["frames"]).iter().find(|frame| frame["location"]["function"] == "testing.tRunner");
    frame.unwrap_or_else(|| panic!("{state}"))
}

#[test]
fn a_lookup_finds_exactly_the_keys_of_a_map_without_reading_all_entries() {
    let project = Project::of_go_test("TestMaps", "go-maps");
    for lookup in ["numbers[number]", "small[0 - number]", "names[name]"] {
        assert_eq!(project.count_matches("lookup", &format!("{lookup} == number")), [1500, 1500], "{lookup}");
    }
    // The debugger cannot hash an interface.
    assert_eq!(project.count_matches("lookup", "boxed[number] == number"), [40, 2960]);

    let deleted = [("(no such key)".into(), project.line("delete")), ("2000".into(), project.line("insert"))];
    assert_eq!(project.changes("failure", "numbers[2000]")[..2], deleted);

    // This map has more entries than the debugger reads.
    assert_eq!(project.changes("failure", "huge[109999]")[0], ("109999".into(), project.line("huge")));
}

#[test]
fn the_prompt_steps_in_both_directions() {
    let project = Project::of_go_test("TestChanges", "go-prompt");
    let breakpoint = format!("break {} --if 'count == 4'", project.place("advance"));
    let answers = project.type_at_prompt(&[&breakpoint, "back continue", "show peer", "back finish", "step", "quit"]);

    let [start, at_breakpoint, values, in_caller, back_inside] = &answers[..] else { panic!("{answers:?}") };
    assert_eq!(line_of(start), project.line("end"));
    assert_eq!(line_of(at_breakpoint), project.line("advance"));
    assert_eq!(value_text(&values[0]), r#""s1""#);
    assert_eq!(in_caller["location"]["source"], r#"node.advance("s1", 4)"#);
    assert!(back_inside["moment"].as_u64() > in_caller["moment"].as_u64(), "{back_inside}");
}

#[test]
fn the_standard_library_has_lines_and_variables_on_request() {
    let project = Project::of_go_test("TestChanges", "go-library");
    let has_variables = |flags: &[&str]| {
        let state = project.ask(&[&["at", "failure"], flags].concat());
        let is_in_library = |frame: &&Value| frame["location"]["function"].as_str().unwrap().starts_with("testing.");
        let frames = Vec::from_iter(items(&state["task"]["frames"]).iter().filter(is_in_library));
        assert!(!frames.is_empty(), "{state}");
        frames.iter().any(|frame| !items(&frame["variables"]).is_empty())
    };
    assert!(!has_variables(&[]) && has_variables(&["--in=testing/testing.go"]));
}

#[test]
fn an_edit_since_the_failure_is_named() {
    let project = Project::of_go_test("TestChanges", "go-edit");
    let note = "your code has changed";
    let (said, _) = project.ask_for_text(&["at", "failure", "total"]);
    assert!(said.contains("total = 12") && !said.contains(note), "{said}");

    let file = project.folder.join(project.main_file);
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("total *= 2", "total *= 3")).unwrap();
    let (said, _) = project.ask_for_text(&["at", "failure", "total"]);
    assert!(said.contains("total = 18") && said.contains(note), "{said}");
}
