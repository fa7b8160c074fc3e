//! Compares `raftbox debug` with Delve and gdb, the *judges*. They run the same programs on Linux, and must see the
//! same values at the line with the comment `// stop: values`.
//!
//! Each debugger has its own notation. So the *leaves* of two texts are compared: strings, numbers and constants.

use super::{Project, rust};
use crate::tools::{output, plain_target};
use std::fs;
use std::process::Command;

/// The words that are values. Other words name types and fields.
const CONSTANTS: [&str; 9] = ["true", "false", "nil", "None", "Some", "Err", "Leader", "Vote", "Append"];
/// The words before a number that only describes a container.
const SIZES: [&str; 5] = ["len: ", "cap: ", "size=", "strong=", "weak="];

fn leaves(text: &str) -> Vec<String> {
    let mut leaves = Vec::new();

    // The pieces between quotes are strings.
    for (index, piece) in text.replace("\\\"", "'").split('"').enumerate() {
        if index % 2 == 1 {
            leaves.push(piece.to_owned());
            continue;
        }
        let without_sizes = SIZES.iter().fold(piece.to_owned(), |piece, size| piece.replace(size, "size_"));
        let words = without_sizes.split(|letter: char| !letter.is_alphanumeric() && !"_.-".contains(letter));
        let is_leaf = |word: &&str| CONSTANTS.contains(word) || word.parse::<f64>().is_ok();
        leaves.extend(words.filter(is_leaf).map(str::to_owned));
    }
    leaves
}

/// Compares raftbox's values with the judge's, which are in `judged`. Each expression is a pair: in raftbox's syntax,
/// and in the judge's.
fn compare(project: &Project, expressions: &[(&str, &str)], judged: &[&str]) {
    let own = project.values_at("values", &Vec::from_iter(expressions.iter().map(|(own, _)| *own)));
    assert_eq!(own.len(), judged.len(), "{judged:?}");

    for ((expression, _), (own, judged)) in expressions.iter().zip(own.iter().zip(judged)) {
        let [mut own_leaves, mut judged_leaves] = [own.as_str(), judged].map(leaves);
        // A hash map has no order.
        if judged.contains("map[") || judged.contains("HashMap") {
            own_leaves.sort();
            judged_leaves.sort();
        }
        assert!(!own_leaves.is_empty() && own_leaves == judged_leaves, "{expression}: {own} is not {judged}");
    }
}

#[test]
fn delve_sees_the_same_values() {
    let names = "small large ratio flag text slice noSlice entry node.log[1] node.next node.peer grown[1999] len(grown) \
        noMap boxed number pointer plain wrapped noError pair epoch";
    let mut expressions = Vec::from_iter(names.split(' ').map(|name| (name, name)));
    expressions.extend([
        ("array", "array[0:3]"),
        ("bytes", "string(bytes)"),
        ("node.commits", "node.commits.v"),
        ("node.role == Leader", "node.role == 1"),
        ("timeout == 1500000000", "timeout == 1500000000"),
    ]);

    let project = Project::of_go_test("TestValues", "delve");
    let mut script = format!("break {}\ncontinue\n", project.place("values"));
    script.extend(expressions.iter().map(|(_, judged)| format!("print {judged}\n")));
    let script_file = project.folder.join("commands.txt");
    fs::write(&script_file, script + "exit\n").unwrap();

    let mut delve = Command::new("dlv");
    delve.args(["test", "--allow-non-terminal-interactive", "--", "-test.run=TestValues"]);
    let (said, _) = output(delve.current_dir(&project.folder).stdin(fs::File::open(script_file).unwrap()));

    // The greeting and the answers to `break` and `continue` come first.
    compare(&project, &expressions, &Vec::from_iter(said.split("(dlv) ").skip(3).take(expressions.len())));
}

#[test]
fn gdb_sees_the_same_values() {
    let names = "small large ratio flag text string array slice tuple role vote append some none result log ring hashed \
        set sorted sorted_set";
    let mut expressions = Vec::from_iter(names.split(' ').map(|name| (name, name)));
    expressions.extend([
        ("boxed", "*boxed"),
        ("counted", "(*counted.ptr.pointer).value"),
        ("shared", "(*shared.ptr.pointer).data.data.value"),
        ("atomic", "atomic"),
        ("len(tall)", "tall.length"),
    ]);

    let project = Project::copy("rust", "src/lib.rs", "gdb");
    rust::fail_test(&project, "values");

    // Cargo starts the test through gdb.
    let mut script = format!("break {}\nrun\n", project.place("values"));
    script.extend(expressions.iter().map(|(_, judged)| format!("echo VALUE\noutput {judged}\n")));
    fs::write(project.folder.join("commands.txt"), script + "echo VALUE\n").unwrap();
    let runner = "target.'cfg(all())'.runner = 'rust-gdb -batch -nx -x commands.txt --args'";

    let mut cargo = Command::new("cargo");
    cargo.args(["test", "--lib", "--config", runner, "--target-dir"]).arg(plain_target("debugger")).arg("values");
    // CI switches debug information off for all other builds.
    cargo.env("CARGO_PROFILE_DEV_DEBUG", "true");
    let (said, _) = output(cargo.current_dir(&project.folder));
    compare(&project, &expressions, &Vec::from_iter(said.split("VALUE").skip(1).take(expressions.len())));
}

#[test]
fn the_leaves_of_different_values_differ() {
    assert_eq!(leaves(r#"[]string len: 2, cap: 2, ["a","b"]"#), leaves(r#"["a", "b"]"#));
    assert_ne!(leaves("Vec(size=2) = {1, 2}"), leaves("[2, 1]"));
    assert_ne!(leaves("Option<u32>::Some(8)"), leaves("8"));
}
