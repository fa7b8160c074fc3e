//! The layers of the machine for programs.

use crate::tidy::{absent, code, sources};

const FOLDER: &str = "host/programs/src/";

#[test]
fn a_module_of_the_machine_uses_only_those_before_it() {
    let all = sources(FOLDER);
    let (_, root) = all.iter().find(|(path, _)| path.ends_with("/lib.rs")).unwrap();
    let cells = root.lines().filter_map(|line| line.strip_prefix("//! | ")?.split(" | ").next());
    let layers: Vec<&str> = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    let layer = |path: &str| {
        let path = path.replace('/', "::");
        let continues_name = |letter: char| letter.is_alphanumeric() || letter == '_';
        // A part of a module can have a later row of its own, as `compat::v0_1_1` has.
        layers.iter().rposition(|layer| path.strip_prefix(*layer).is_some_and(|rest| !rest.starts_with(continues_name)))
    };
    for (path, text) in all.iter().filter(|(path, _)| !path.ends_with("/lib.rs")) {
        let own = layer(&path[FOLDER.len()..]).unwrap_or_else(|| panic!("{path} is not in the table of lib.rs"));
        for (number, line) in code(text) {
            // The exports of the crate hide their modules, so only the last layer may use them.
            let mut used = line.split("crate::").skip(1).map(|path| layer(path).unwrap_or(layers.len() - 1));
            assert!(
                used.all(|used| used <= own),
                "{path}:{number} uses no earlier module of the table in lib.rs: {line}"
            );
        }
    }
}

#[test]
fn the_machine_and_the_runner_of_go_tests_know_no_course() {
    absent("host/programs", &["raftbox_course"], &[], "reports are bytes to the machine");
    absent("host/client", &["raftbox_course"], &[], "the client knows only its machine");
    let knowing = ["host/src/test/lab.rs", "host/src/test/course.rs", "host/src/test/runner.rs"];
    absent("host/src/test", &["course::", "lab::"], &knowing, "a lab is one judge of tests among others");
}

#[test]
fn one_file_knows_how_a_call_carries_a_signal() {
    absent("host", &["Call::SIG", "Deliver(0"], &["host/sim/src/engine.rs"], "use `Call::signal`");
}
