//! Checks that raftbox compiles only a part of a Go program after an edit, and that its cache never changes a run.
//!
//! raftbox *splits* a program's WebAssembly module. The *base* has the functions of an earlier build, whose machine
//! code is cached, and the *delta* has the changed ones. *Fuel* is the count of executed instructions. An *account* is
//! the explanation that raftbox prints for a failure.

use crate::tools::{folder_with, needs_go, output, raftbox_in};
use raftbox_programs::{Compiler, Ending, Outcome, Program, Schedule, Settings};
use raftbox_test_support::{cache, in_checkout};
use raftbox_toolchain::go::Toolchain;
use raftbox_toolchain::go::flags::Flags;
use std::fs;
use std::path::Path;
use std::process::Command;

/// Prints stacks and addresses, and polls, so that its pauses depend on fuel. With an argument, it loops forever.
const PROGRAM: &str = r#"package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"time"
)

type parcel struct {
	// FIELDS
	text string
}

// FUNCTIONS

func pack(number int) *parcel {
	defer func() { fmt.Printf("%v\n%s", recover(), debug.Stack()) }()
	// STATEMENTS
	return &parcel{text: strings.Repeat("x", 60/(number%3))}
}

func main() {
	belt := make(chan *parcel)
	for number := range 3 {
		go func() { belt <- pack(number) }()
	}
	for range 3 {
		fmt.Printf("%p %p\n", <-belt, pack)
		runtime.GC()
	}
	for len(os.Args) > 1 {
		_ = fmt.Sprint(parcel{text: os.Args[1]})
	}
	for timer, polls := time.After(time.Millisecond), 0; ; polls++ {
		select {
		case <-timer:
			fmt.Println("polls:", polls)
			return
		default:
		}
	}
}
"#;

/// The kinds of edits. Each pair names a comment in `PROGRAM`, and the code to add below it. `#` stands for a number.
const EDITS: [&[(&str, &str)]; 6] = [
    &[("STATEMENTS", r#"fmt.Println("a new string #")"#)],
    &[("STATEMENTS", "number ^= #")],
    &[("FIELDS", "field# *int")],
    &[("FUNCTIONS", "//go:noinline\nfunc add#(x int) int { return x + # }"), ("STATEMENTS", "number = add#(number)")],
    &[("FUNCTIONS", "var table# = [#]byte{1}"), ("STATEMENTS", "number += int(table#[number%2])")],
    &[("STATEMENTS", r##"fmt.Println(strings.NewReplacer("ab", "#").Replace("abc"))"##)],
];

/// Returns the program after each of some seeded edits. Every fourth edit takes an earlier one back.
fn edited_programs(count: u64) -> Vec<String> {
    let mut applied = Vec::new();
    let mut programs = Vec::new();
    for step in 0..count {
        let hash = raftbox_scenario::plan::sha256(&step.to_le_bytes());
        let random = usize::from_str_radix(&hash[..5], 16).unwrap();
        if step % 4 == 3 {
            applied.remove(random % applied.len());
        } else {
            // Cycle through the kinds. The steps that undo an edit do not count.
            applied.push((EDITS[(programs.len() - programs.len() / 4) % EDITS.len()], random + 2));
        }

        let mut text = PROGRAM.to_owned();
        for (lines, number) in &applied {
            for (mark, line) in *lines {
                text = text.replace(mark, &format!("{mark}\n{}", line.replace('#', &number.to_string())));
            }
        }
        programs.push(text);
    }
    programs
}

fn build(folder: &Path, source: &str) -> (Vec<u8>, Settings) {
    fs::write(folder.join("main.go"), source).unwrap();
    let flags = Flags { folder: Some(folder.into()), packages: vec![".".into()], ..Flags::default() };
    let go = Toolchain::find(&cache().unwrap().join("go"), &flags).unwrap();
    let package = go.packages(&flags).unwrap().remove(0);
    let module = go.build_program(&package, &flags).unwrap();
    let settings = go.layout(&package).settings(&module, &flags, &[]);
    (module, Settings { hashes: true, ..settings })
}

/// Returns the same program with a second, unreadable section of names. wasmtime ignores that, but raftbox then
/// compiles it whole.
fn unsplittable(module: &[u8]) -> Vec<u8> {
    [module, b"\0\x06\x04name\x01"].concat()
}

/// Everything that the runs of a program show: output with source lines, time, memory, fuel, and the native stack.
#[derive(Debug, PartialEq)]
struct Observed {
    outcome: Outcome,
    fuel: u64,
    endless_loop: Ending,
}

fn observe(program: &Program, settings: &Settings, seed: u64) -> Observed {
    let outcome = program.run(settings, seed, Schedule { head_start: 1_000_000, ..Schedule::for_test(seed) }).unwrap();
    let text = String::from_utf8_lossy(&outcome.output);
    assert!(text.contains("main.go:") && text.contains("polls:"), "{text}");
    let fuel = program.usage().unwrap().instructions;

    let mut endless = Settings { work: 50_000_000, ..settings.clone() };
    endless.args.push("forever".into());
    let endless_loop = program.run(&endless, seed, Schedule::USUAL).unwrap().ending;
    assert!(matches!(&endless_loop, Ending::Endless(stack) if !stack.is_empty()), "{endless_loop:?}");
    Observed { outcome, fuel, endless_loop }
}

#[test]
#[allow(clippy::disallowed_methods, reason = "a longer trial asks for more edits")]
fn each_edit_runs_as_with_an_empty_cache() {
    needs_go();
    let folder = folder_with(&[("go.mod", "module edited\ngo 1.25")]);
    let warm_cache = tempfile::tempdir().unwrap();
    let compilers = [Compiler::Baseline, Compiler::Optimizing];

    // The first build leaves a base for each compiler. It runs as the whole module does.
    let (module, settings) = build(folder.path(), PROGRAM);
    let whole = Program::new(&unsplittable(&module), None).unwrap();
    assert_eq!(
        whole.usage().unwrap().compiler,
        Compiler::Optimizing,
        "a split program would start with the quick compiler"
    );
    let mut expected = observe(&whole, &settings, 0);
    for compiler in compilers {
        let split = Program::with_compiler(&module, Some(warm_cache.path()), compiler).unwrap();
        assert_eq!(observe(&split, &settings, 0), expected, "{compiler:?}");
    }

    let count = std::env::var("RAFTBOX_SEEDS").map_or(8, |count| count.parse().unwrap());
    for (seed, source) in (1..).zip(edited_programs(count)) {
        let (module, settings) = build(folder.path(), &source);
        let empty_cache = tempfile::tempdir().unwrap();
        let fresh = Program::new(&module, Some(empty_cache.path())).unwrap();
        expected = observe(&fresh, &settings, seed);

        for compiler in compilers {
            let reusing = Program::with_compiler(&module, Some(warm_cache.path()), compiler).unwrap();
            let usage = reusing.usage().unwrap();
            assert!(usage.compiled_bytes < fresh.usage().unwrap().compiled_bytes / 10, "{usage:?}\n{source}");
            assert_eq!(observe(&reusing, &settings, seed), expected, "{compiler:?}\n{source}");
        }
    }
}

#[test]
fn no_state_of_the_cache_changes_the_digest_or_the_account_of_a_cluster() {
    needs_go();
    let folder = tempfile::tempdir().unwrap();
    for name in ["cluster.toml", "go.mod", "go.sum", "main.go"] {
        fs::copy(in_checkout("tests/programs/ready").join(name), folder.path().join(name)).unwrap();
    }
    let home = tempfile::tempdir().unwrap();
    let run_with_limit = |limit: &str| {
        let mut command = raftbox_in(&folder, "cluster cluster.toml --set loop=send-first");
        output(command.env("XDG_CACHE_HOME", home.path()).env("RAFTBOX_CACHE_MAX", limit))
    };
    let run = || run_with_limit("1GiB");
    let entries = || raftbox_sim::cache::entries(&home.path().join("raftbox"));
    let files = |extension: &str| {
        let paths = entries().into_iter().map(|entry| entry.path);
        Vec::from_iter(paths.filter(|path| path.extension().is_some_and(|own| own == extension)))
    };
    // With `loop=send-first`, the server sends before it saves, and the account names that line.
    assert!(run().0.contains("(main.go:81)"));

    // This edit moves the function that sends too early into the delta, and its call by one line.
    let source = fs::read_to_string(folder.path().join("main.go")).unwrap();
    let mut lines = Vec::from_iter(source.lines());
    lines.insert(80, r#"println("about to send")"#);
    fs::write(folder.path().join("main.go"), lines.join("\n")).unwrap();
    let on_old_base = run();
    assert!(
        on_old_base.0.contains("(main.go:83)")
            && !on_old_base.0.contains("(main.go:81)")
            && on_old_base.0.contains("\ndigest "),
        "{on_old_base:?}"
    );
    assert_eq!(files("base").len(), 1);

    // With all machine code damaged, two processes compile a new base at once.
    for file in files("cwasm") {
        flip_a_bit(&file);
    }
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(run(), on_old_base));
        assert_eq!(run(), on_old_base);
    });
    assert_eq!(files("base").len(), 2);

    // Damaged `.base` files, the indexes of the bases, do no harm either. The size limit of the cache applies to them
    // too.
    for file in files("base") {
        flip_a_bit(&file);
    }
    assert_eq!(run_with_limit("1KiB"), on_old_base);
    let sizes = fs::read_dir(home.path().join("raftbox")).unwrap().map(|entry| entry.unwrap().metadata().unwrap());
    assert!(sizes.filter(fs::Metadata::is_file).map(|file| file.len()).sum::<u64>() <= 1024, "{:?}", entries());
}

fn flip_a_bit(file: &Path) {
    let mut bytes = fs::read(file).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(file, bytes).unwrap();
}

#[test]
fn neither_a_damaged_program_in_the_cache_nor_an_edited_module_gives_a_wrong_run() {
    needs_go();
    let main = "package main\n\nimport \"go.etcd.io/raft/v3\"\n\nfunc main() { println(raft.ErrStopped.Error(), \"planted text\") }\n";
    let folder =
        folder_with(&[("main.go", main), ("c.toml", "nodes = 1\nfor = '1s'\nprogram = { go = '.', tap = false }")]);
    for name in ["go.mod", "go.sum"] {
        fs::copy(in_checkout("tests/programs/ready").join(name), folder.path().join(name)).unwrap();
    }

    // Go's own cache of downloads fills a private module cache, which the test may edit.
    let (shared_modules, _) = output(Command::new("go").args(["env", "GOMODCACHE"]));
    assert_eq!(output(Command::new("go").args(["mod", "download"]).current_dir(&folder)).1, 0);
    let home = tempfile::tempdir().unwrap();
    let modules = home.path().join("modules");
    let run = || {
        let mut command = raftbox_in(&folder, "cluster c.toml");
        command.env("XDG_CACHE_HOME", home.path()).env("GOMODCACHE", &modules).env("GOFLAGS", "-modcacherw");
        output(command.env("GOPROXY", format!("file://{}/cache/download", shared_modules.trim()))).0
    };
    let find = |place: &Path, pattern: &str| output(Command::new("find").arg(place).args(["-path", pattern])).0;
    assert!(run().contains("raft: stopped planted text"));

    // Go itself trusts the ID at the start of a program, and would keep this file.
    for program in find(home.path(), "*/go/*.wasm").lines() {
        let mut bytes = fs::read(program).unwrap();
        let text = bytes.windows(12).position(|window| window == b"planted text").unwrap();
        bytes[text] = b'g';
        fs::write(program, bytes).unwrap();
    }
    fs::write(folder.path().join("main.go"), main).unwrap();
    assert!(run().contains("raft: stopped planted text"));

    let node = find(&modules, "*/raft/v3@*[0-9]/node.go");
    let edited = fs::read_to_string(node.trim()).unwrap().replace("raft: stopped", "raft: edited");
    fs::write(node.trim(), edited).unwrap();
    assert!(run().contains("raft: edited planted text"));
}
