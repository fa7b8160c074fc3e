//! Enforces the project's coding rules by searching its source text. Most rules forbid some words outside a few files.
//!
//! A typical rule is `absent(folder, words, exempt paths, message)`. The *host* (`host`) is the simulator with its
//! tools. A *guest* (`node-guest`) is a Raft node in WebAssembly, and the *boundary* is the interface between them. An
//! *engine* runs guests. The *page* (`web`) is the browser application, and the *layers* are the host's internal
//! crates.

use raftbox_mutants::here as root;
use std::fs;

/// Folders that do not count as sources of the host: the crates that users get, and tests that start the command.
const APART: [&str; 3] = ["host/servers", "host/template", "host/tests"];

/// The parts of the teaching crate that run plans and read the input of students. The others only show a run.
const TEACHING_THAT_RUNS: [&str; 3] =
    ["host/teaching/src/challenge", "host/teaching/src/experiment", "host/teaching/src/workshop"];

/// Every Rust file of the project below a folder, with its path from the root and its text.
pub(crate) fn sources(folder: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(&folder).unwrap_or_else(|error| panic!("{}: {error}", folder.display())) {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap().to_string_lossy().into_owned();
            let is_apart = APART.iter().any(|apart| path.ends_with(apart));
            if path.is_dir() && !name.starts_with('.') && !["target", "node_modules"].contains(&&*name) && !is_apart {
                folders.push(path);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let relative = path.strip_prefix(root()).unwrap().to_string_lossy().replace('\\', "/");
                found.push((relative, fs::read_to_string(&path).unwrap()));
            }
        }
    }
    assert!(!found.is_empty(), "{folder} holds no sources");
    found.sort();
    found
}

/// The lines of a file that are not in a module of tests, with their numbers, and without comments.
pub(crate) fn code(text: &str) -> Vec<(usize, &str)> {
    let (mut found, mut before, mut in_tests) = (Vec::new(), "", false);
    for (number, line) in (1..).zip(text.lines()) {
        // `mod tests;` only names another file, and code can follow it.
        in_tests |= before == "#[cfg(test)]" && line.starts_with("mod ") && line.ends_with('{');
        if !in_tests {
            found.push((number, line.split("//").next().unwrap_or_default()));
        }
        in_tests &= line != "}";
        before = line;
    }
    found
}

#[test]
fn code_around_tests_is_read() {
    let text =
        "#[cfg(test)]\nmod other;\nfn a() {} // b\n#[cfg(test)]\nmod tests {\n    fn c() {\n    }\n}\nfn d() {}\n";
    let expected = [(1, "#[cfg(test)]"), (2, "mod other;"), (3, "fn a() {} "), (4, "#[cfg(test)]"), (9, "fn d() {}")];
    assert_eq!(code(text), expected);
}

/// Fails if the code below `folder` contains one of `words`, and prints `rule` with each place. Files whose paths begin
/// with an entry of `allowed` are exempt.
pub(crate) fn absent(folder: &str, words: &[&str], allowed: &[&str], rule: &str) {
    let mut places = Vec::new();
    for (path, text) in sources(folder) {
        if allowed.iter().any(|allowed| path.starts_with(allowed)) {
            continue;
        }
        for (number, line) in code(&text) {
            if let Some(word) = words.iter().find(|word| line.contains(**word)) {
                places.push(format!("{path}:{number}: {word}"));
            }
        }
    }
    assert!(places.is_empty(), "{rule}:\n{}", places.join("\n"));
}

#[test]
#[should_panic(expected = "host/event/src/draw.rs:")]
fn a_rule_that_is_broken_is_told_with_its_place() {
    absent("host", &["Pcg64Mcg"], &[], "this one is broken on purpose");
}

#[test]
fn a_long_function_is_found() {
    let text = "impl A {\n    pub fn short() {\n    }\n    fn long() {\n        1;\n        2;\n    }\n}\n";
    assert_eq!(longest_function(&text.lines().collect::<Vec<_>>()), Some(("fn long() {".to_owned(), 3)));
}

#[test]
fn the_raft_core_knows_no_boundary_no_bytes_and_no_clock() {
    let words =
        ["raftbox_abi", "to_le_bytes", "from_le_bytes", "Imports", "std::time", "Instant", "SystemTime", "rand"];
    absent("node-guest/src/raft", &words, &[], "the core of Raft is pure");
}

#[test]
fn only_the_boundary_is_foreign() {
    absent("node-guest/src", &["extern ", "unsafe"], &[], "only the abi crate has `extern`");
    let foreign = [
        "host/sim/src/engine/wasmtime",
        "host/sim/src/cache.rs",
        "host/programs/src/process/fibers/memory.rs",
        "host/toolchain/rust",
    ];
    absent("host", &["unsafe "], &foreign, "only the engine and the cache load compiled code");
    absent(
        "web",
        &["unsafe ", "extern \"C\" fn"],
        &["web/engine/src/engine.rs"],
        "only the engine is linked to guests",
    );
}

#[test]
fn an_engine_is_named_in_its_own_file_alone() {
    let words = ["use wasmtime", "wasmtime::Store", "wasmtime::Module", "wasmtime::Engine"];
    let engines = ["host/sim/src/engine/wasmtime", "host/sim/src/cache.rs", "host/programs"];
    absent("host", &words, &engines, "only the engines and their cache name wasmtime");
    absent("host", &["js_sys", "wasm_bindgen"], &[], "the browser is none of the host's business");
}

#[test]
fn the_browser_is_named_in_the_web_engine_alone() {
    let words = ["js_sys", "WebAssembly.", "JsValue", "no_mangle"];
    absent("web", &words, &["web/engine/src/engine.rs"], "only web/engine/src/engine.rs names the browser's engine");
    for entry in fs::read_dir(root().join("web/static")).unwrap() {
        let path = entry.unwrap().path();
        let text = fs::read_to_string(&path).unwrap_or_default();
        assert!(!text.contains("WebAssembly."), "{} names the browser's engine", path.display());
    }
}

#[test]
fn the_page_stands_on_the_host_and_nothing_stands_on_the_page() {
    let manifest = |path: &str| fs::read_to_string(root().join(path)).unwrap();
    // Returns the crates of this project that a manifest depends on.
    let own = |text: &str| -> Vec<String> {
        let names = text.lines().filter(|line| line.starts_with("raftbox"));
        names.filter_map(|line| Some(line.split(['.', ' ', '=']).next()?.to_owned())).collect()
    };
    // The page may depend on these layers, none of which builds or runs programs. Its other dependencies are listed
    // exactly.
    let layers = ["check", "event", "explain", "observe", "scenario", "sim", "teaching", "tools"]
        .map(|name| format!("raftbox-{name}"));
    let others = |path| Vec::from_iter(own(&manifest(path)).into_iter().filter(|name| !layers.contains(name)));
    assert_eq!(others("web/Cargo.toml"), ["raftbox-guest-bytes", "raftbox-web-engine", "raftbox-abi"]);
    assert_eq!(others("web/engine/Cargo.toml"), ["raftbox-guest-bytes", "raftbox-abi"]);
    assert_eq!(others("web/intro/Cargo.toml"), ["raftbox-abi", "raftbox-web-engine"]);
    assert_eq!(others("web/analysis/Cargo.toml"), [""; 0]);
    assert_eq!(others("web/worker/Cargo.toml"), ["raftbox-abi", "raftbox-web-engine"]);
    // An installation runs this crate, and must not compile the library for it again.
    assert_eq!(
        own(&manifest("web/build/Cargo.toml")),
        ["raftbox-guest-build", "raftbox-guest-bytes", "raftbox-mutants"]
    );

    for package in ["web", "web/engine", "web/intro", "web/analysis", "web/worker"] {
        let manifest = manifest(&format!("{package}/Cargo.toml"));
        let mut host = manifest.lines().filter(|line| line.starts_with("raftbox"));
        assert!(!host.any(|line| line.contains("features")), "{package} takes more of the host than it needs");
    }

    // No crate of the host or the guest depends on the page, and no layer has default features.
    let layers = [
        "event",
        "observe",
        "check",
        "scenarios",
        "gate",
        "sim",
        "programs",
        "client",
        "toolchain",
        "explain",
        "tools",
        "debug",
        "teaching",
    ]
    .map(|layer| format!("host/{layer}"));
    for below in layers.iter().map(String::as_str).chain(["host", "node-guest", "node-guest/abi", "node-guest/bytes"]) {
        assert!(
            !below.starts_with("host/") || !manifest(&format!("{below}/Cargo.toml")).contains("\ndefault ="),
            "the page would get the default features of {below}"
        );
        assert!(!manifest(&format!("{below}/Cargo.toml")).contains("raftbox-web"), "{below} points to the page");
    }
}

#[test]
fn nothing_that_makes_a_run_reads_the_machine() {
    // A run must be deterministic. Words 0 to 3 read the time or the environment, 4 to 6 bring randomness or a random
    // order, and 7 and 8 are floats.
    let words = ["std::time", "Instant", "SystemTime", "std::env", "thread_rng", "HashMap", "HashSet", "f32", "f64"];

    // These files build programs, keep them, or choose seeds. None of them is part of a run.
    let outside = ["host/src", "host/toolchain", "host/sim/src/cache.rs", "host/tools/src/search"];
    let outside = [&outside[..], &["host/sim/src/engine/wasmtime", "host/programs/src/program/tiers.rs"]].concat();
    // The debugger only prints the durations, maps and floats of a program.
    let values = ["host/debug/src/value", "host/debug/src/expression"];
    absent("host", &words[..4], &[&outside[..], &values].concat(), "time is the plan's");
    absent("host", &words[4..7], &values, "chance and order are the plan's");

    // The gate, which validates guests, and the rewriter of Rust programs name floats in order to rewrite them.
    // Programs with floats test this.
    let gate =
        ["host/gate", "host/sim/src/engine/wasmtime/tests.rs", "host/src/cli", "host/programs/src/rewrite/lower"];
    // serde demands methods for floats of each reader. These two read none. `unix.rs` declares the integer `off64_t`.
    let readers = ["host/scenarios/src/reader.rs", "host/scenarios/src/only_tables.rs"];
    let allowed = [&gate[..], &values, &readers, &["host/toolchain/rust/unix.rs"]].concat();
    absent("host", &words[7..], &allowed, "a float differs between engines");

    absent("node-guest/src", &words, &[], "time, chance and order are the host's");

    // Places on a screen are floats, and a browser's timers take a duration; neither reaches a run.
    absent("web/src", &words[1..7], &[], "time, chance and order are the plan's");
    absent("web/src", &["std::time", "f32", "f64"], &["web/src/page"], "time is virtual, and a float differs");
}

#[test]
fn the_world_and_the_scheduler_never_decode_raft() {
    let words = ["Note::", "note::Body", "raftbox_abi::Note"];
    for folder in
        ["host/sim/src/world", "host/sim/src/scheduler", "host/sim/src/engine", "host/programs", "host/client"]
    {
        absent(folder, &words, &[], "notes are for checkers, text and view");
    }
}

#[test]
fn only_the_events_know_how_scopes_are_stored() {
    // `Disk::sync_file` takes the scope of a sync as a number.
    let numbers = ["host/event", "host/sim/src/world/disk/syncs.rs"];
    for folder in ["host", "web"] {
        absent(folder, &["SyncScope::of"], &numbers, "read `effect.sync_scope()`");
    }
}

#[test]
fn only_the_reader_of_old_ledgers_reads_the_text_of_a_violation() {
    let edges = ["host/check/src/compat.rs", "host/tools/src/compat/ledgers.rs"];
    for folder in ["host", "web"] {
        absent(folder, &["Breach::from_ledger_text"], &edges, "read the fields of a Breach");
    }
}

/// The story is a run in sentences, and the film is its animation. Their code must not parse the text that it writes.
#[test]
fn the_story_and_the_film_never_read_their_own_words() {
    let words = [".starts_with(", ".ends_with(", ".strip_prefix(", ".split_once(", ".contains(\"", ".replacen("];
    // Guests describe their messages in a fixed form.
    let readers = [&["host/explain/src/view/message.rs"], &TEACHING_THAT_RUNS[..]].concat();
    for folder in ["host/teaching/src", "host/explain/src/story", "host/explain/src/view"] {
        absent(folder, &words, &readers, "text is made last: read the data of a sentence or a message");
    }
}

#[test]
fn runs_are_explained_from_their_events_alone() {
    // Only this dependency needs a test: the compiler enforces the direction between all other layers.
    assert!(!fs::read_to_string(root().join("host/explain/Cargo.toml")).unwrap().contains("raftbox-sim"));

    // Lessons, figures and films share a crate with code that simulates.
    absent("host/teaching/src", &["raftbox_sim", "raftbox_tools"], &TEACHING_THAT_RUNS, "read the events");
}

#[test]
fn no_layer_uses_the_teaching_code() {
    for entry in fs::read_dir(root().join("host")).unwrap() {
        let folder = entry.unwrap().path();
        let manifest = fs::read_to_string(folder.join("Cargo.toml")).unwrap_or_default();
        let uses_teaching = manifest.lines().any(|line| line.starts_with("raftbox-teaching"));
        assert!(!uses_teaching, "{} uses raftbox-teaching, which lies above the core", folder.display());
    }
}

#[test]
fn the_command_uses_no_paths_of_earlier_releases() {
    let old = ["agenda", "cuts", "draw", "engine", "expectation", "fact", "gate", "history", "hunt", "lesson", "link"];
    let old = old.into_iter().chain(["nodes", "plan", "runfile", "shrink", "simulation", "timeline", "trace", "units"]);
    let old: Vec<String> = old.chain(["view", "world"]).map(|name| format!("crate::{name}")).collect();
    let old: Vec<&str> = old.iter().map(String::as_str).collect();
    absent("host/src", &old, &[], "the old paths in lib.rs are for programs that use the library");
}

#[test]
fn the_host_links_the_guests_vocabulary_and_not_its_behaviour() {
    absent("host", &["raftbox_node"], &[], "the guest is bytes");
}

#[test]
fn chance_is_drawn_in_few_places() {
    let drawers = [
        "host/course/src/faults.rs",
        "host/event/src/draw.rs",
        "host/programs/src/random.rs",
        "host/scenarios/src/swarm.rs",
        "host/sim/src/scheduler",
        "host/sim/src/world/disk/tests.rs",
        "host/sim/src/world/turn.rs",
        "host/sim/src/world/injector.rs",
    ];
    absent(
        "host",
        &["Draw::new", "rand_pcg"],
        &drawers,
        "only the scheduler, the injector and the nodes' streams draw",
    );
}

#[test]
fn no_test_is_ignored_and_nothing_is_left_undone() {
    for folder in APART.into_iter().chain(["host", "node-guest", "tests", "benches", "web"]) {
        absent(folder, &["todo!(", "unimplemented!(", "dbg!("], &["tests/rules/tidy.rs"], "what is there works");
        for (path, text) in sources(folder).into_iter().filter(|(path, _)| path != "tests/rules/tidy.rs") {
            assert!(path.starts_with("tests/system/data/") || !text.contains("#[ignore"), "{path} ignores a test");
            let says_skipped = text.to_lowercase().contains("println!(\"skipped");
            assert!(!says_skipped, "{path}: a test that cannot run must fail, and name what is missing");
        }
    }
}

/// The most lines of a file: a file is one concept.
const FILE_LINES_MAX: usize = 620;
/// The most lines of a function's body.
const FUNCTION_LINES_MAX: usize = 72;

/// The longest function of a text: its first line, and how many lines it has.
fn longest_function(lines: &[&str]) -> Option<(String, usize)> {
    let mut longest: Option<(String, usize)> = None;
    for (start, line) in lines.iter().enumerate() {
        let indent = line.len() - line.trim_start().len();
        let head = line.trim_start().trim_start_matches("pub(super) ").trim_start_matches("pub(crate) ");
        let head = head.trim_start_matches("pub ").trim_start_matches("const ");
        if !head.starts_with("fn ") || line.trim_end().ends_with(';') || line.trim_end().ends_with('}') {
            continue;
        }
        let close = format!("{}}}", " ".repeat(indent));
        let end = lines[start..].iter().position(|line| *line == close).unwrap_or(0);
        if longest.as_ref().is_none_or(|(_, lines)| *lines < end) {
            longest = Some((line.trim().to_owned(), end));
        }
    }
    longest
}

/// Returns the lines that count towards the limits. Blank lines and comments help a reader, so they cost nothing.
fn counted_lines(text: &str) -> Vec<&str> {
    code(text).into_iter().map(|(_, line)| line).filter(|line| !line.trim().is_empty()).collect()
}

#[test]
fn blank_lines_and_comments_do_not_count() {
    let text = "/// Doc.\nfn a() {\n    1;\n\n    // Reason.\n    2; // More.\n}\n";
    assert_eq!(counted_lines(text), ["fn a() {", "    1;", "    2; ", "}"]);
}

#[test]
fn files_and_functions_stay_small() {
    let mut places = Vec::new();
    for folder in [
        "host",
        "node-guest/src",
        "node-guest/abi/src",
        "web/src",
        "web/build/src",
        "web/bundler/src",
        "web/engine/src",
        "web/intro/src",
        "web/analysis/src",
        "web/worker/src",
    ] {
        for (path, text) in sources(folder) {
            // A table of one line for each kind of event or note is long, and no harder to read for it.
            let table = ["host/event/src/codec.rs", "node-guest/abi/src/note.rs"].contains(&path.as_str());
            let code = counted_lines(&text);
            let lines = code.len();
            if lines > FILE_LINES_MAX && !table {
                places.push(format!("{path}: {lines} lines"));
            }
            if let Some((function, lines)) = longest_function(&code)
                && lines > FUNCTION_LINES_MAX
                && !table
            {
                places.push(format!("{path}: {function}: {lines} lines"));
            }
        }
    }
    assert!(places.is_empty(), "split these:\n{}", places.join("\n"));
}

#[test]
fn every_source_file_says_what_it_is() {
    for folder in ["host", "node-guest", "tests", "benches", "web"] {
        for (path, text) in sources(folder) {
            assert!(text.starts_with("//!"), "{path} begins with no `//!`");
        }
    }
}

/// The most columns of a comment. It is `max_width` in `.rustfmt.toml`, which rustfmt applies only to code.
const COMMENT_COLUMNS_MAX: usize = 120;

/// Returns the numbers of the lines whose comment is too wide.
fn wide_comments(text: &str) -> Vec<usize> {
    let is_wide = |line: &str| line.trim_start().starts_with("//") && line.chars().count() > COMMENT_COLUMNS_MAX;
    (1..).zip(text.lines()).filter(|(_, line)| is_wide(line)).map(|(number, _)| number).collect()
}

#[test]
fn a_wide_comment_is_found() {
    let fitting = format!("// {}", "µ".repeat(COMMENT_COLUMNS_MAX - 3));
    assert_eq!(wide_comments(&format!("{fitting}\n {fitting}\n")), [2]);
}

#[test]
fn comments_are_no_wider_than_code() {
    let mut places = Vec::new();
    for (path, text) in ["host", "web"].into_iter().flat_map(sources) {
        // The code of old releases is frozen. A new line in the code of users' programs could change their runs.
        if path.contains("compat/v0_") || path.starts_with("host/toolchain/rust") {
            continue;
        }
        places.extend(wide_comments(&text).into_iter().map(|number| format!("{path}:{number}")));
    }
    assert!(places.is_empty(), "these comments exceed {COMMENT_COLUMNS_MAX} columns:\n{}", places.join("\n"));
}
