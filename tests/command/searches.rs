//! Tests searches of WASI programs. A search runs a cluster file (`hunt`) or a test program (`test`) with many seeds.
//!
//! - The output says "cause" for a group of similar failures in the report.
//! - A *ledger* is a file with the result of each seed.
//! - A *pack* is a file with the built programs, for machines without their compilers.
//! - A *shard* is the share of the seeds that one machine runs. `merge` joins the ledgers of the shards.
//!
//! A `Folder` starts with `servers.toml`, a cluster that runs `server.wasm`, and `guests.toml`, a failing scenario of
//! built-in Raft nodes. `Folder::server` writes a `server.wasm` that prints a random one of the given texts, and fails
//! unless that text is empty. In a command line, `@` stands for the temporary folder of the test.
//!
//! The exit codes are 0 for a pass, 1 for a failure, 2 for invalid input, and 3 for no result.

use raftbox_test_support::folder::Folder;
use serde_json::Value;

/// The output of a Go program that panics in a line of `main.go`.
fn panic(text: &str, line: u32) -> String {
    format!("panic: {text}\n\ngoroutine 7 [running]:\nmain.apply(0x1)\n\t/src/main.go:{line} +0x1d\n")
}

/// Searches 24 seeds in which each program prints one of these texts. Returns the sorted messages of the causes.
fn causes(search: &str, texts: &[&str]) -> Vec<String> {
    let folder = Folder::new();
    folder.server(texts);
    let summary = folder.json(&format!("{search} --seeds 0..24"));
    let message = |cause: &Value| cause["message"].as_str().unwrap().to_owned();
    let mut causes: Vec<String> = summary["causes"].as_array().unwrap().iter().map(message).collect();
    causes.sort();
    causes
}

#[test]
fn causes_differ_by_what_went_wrong_and_not_by_the_machine() {
    for search in ["hunt @servers.toml", "test @server.wasm"] {
        let one = causes(search, &[&panic("index 3 is gone", 17), &panic("index 41 is gone", 17), ""]);
        assert!(matches!(&one[..], [one] if one.ends_with(" is gone; at main.go:17")), "{search}: {one:?}");
        for other in [panic("a nil map", 17), panic("the log is short", 90)] {
            assert_eq!(causes(search, &[&panic("the log is short", 17), &other, ""]).len(), 2, "{search}: {other}");
        }
        let fatal = causes(search, &["2026/01/02 03:04:05 no quorum\n", "2026/01/02 03:04:06 a bad snapshot\n", ""]);
        assert!(
            fatal.len() == 2 && fatal[0].ends_with("a bad snapshot") && fatal[1].ends_with("no quorum"),
            "{fatal:?}"
        );
        assert_eq!(causes(search, &[""]), [""; 0]);
    }
}

#[test]
fn a_run_lists_the_failure_of_each_server() {
    let folder = Folder::new();
    folder.server(&[&panic("first", 1), &panic("second", 2)]);
    let has_both = |seed| {
        let (said, _) = folder.command(&format!("run @servers.toml --without crash --quiet --seed {seed}"));
        said.contains("panic: first") && said.contains("panic: second")
    };
    assert!((0..5).any(has_both));
}

#[test]
fn a_ledger_remembers_failed_seeds_after_a_fix_and_under_another_path() {
    for (search, input) in [("hunt", "servers.toml --nodes 1"), ("test", "server.wasm")] {
        let folder = Folder::new();
        folder.server(&["panic: planted\n", ""]);
        let search =
            |path: &str, seeds| folder.json(&format!("{search} {path}{input} --seeds {seeds} --ledger @a.jsonl"));
        let failed = search("@", "0..12")["failed"].as_u64().unwrap();
        assert!((1..12).contains(&failed));
        assert_eq!(search("@./", "0..12")["seeds"], failed, "only the failed seeds run again");
        folder.server(&[""]);
        let fixed = search("@", "100..101");
        assert_eq!((&fixed["seeds"], &fixed["failed"]), (&(failed + 1).into(), &0.into()), "they run first");
    }
}

/// Removes the real time and the CPU time from a report.
fn without_times(report: &str) -> String {
    let is_timed = |line: &&str| line.starts_with("speed ") || line.starts_with("ledger ");
    let lines = report.lines().filter(|line| !is_timed(line)).map(|line| line.split(", on ").next().unwrap());
    let words = lines.flat_map(|line| line.split([' ', ',']));
    let is_kept = |word: &&str| !["time", "\"wall", "\"cpu_us", "\"seconds"].iter().any(|time| word.starts_with(time));
    words.filter(is_kept).collect::<Vec<_>>().join(" ")
}

/// Removes the account, which explains a failure, and its trials from a report. They need a run, and `merge` has only
/// ledgers. For the same reason, this removes the nodes' code from the title.
fn without_accounts(report: &str) -> String {
    let report = report.replacen("testing the built-in node with", "testing", 1).replacen(
        "testing the servers with",
        "testing",
        1,
    );
    let line = |line: &str| match serde_json::from_str::<serde_json::Map<_, _>>(line) {
        Ok(mut object) => (object.remove("accounts"), Value::from(object).to_string()).1,
        Err(_) => line.to_owned(),
    };
    let parts =
        report.split("\n\n").filter(|part| !part.starts_with("Account of seed") && !part.starts_with("Trials\n"));
    without_times(&Vec::from_iter(Vec::from_iter(parts).join("\n\n").lines().map(line)).join("\n"))
}

#[test]
fn merged_shards_give_the_report_of_one_machine() {
    for (search, input) in [("hunt", "guests.toml"), ("hunt", "servers.toml"), ("test", "server.wasm")] {
        let folder = Folder::new();
        folder.server(&[&panic("first", 1), &panic("second", 2), "", "", ""]);
        assert_eq!(folder.command(&format!("{search} @{input} --pack @a.pack")).1, 0);
        // With a ledger, each seed runs to its end.
        let whole =
            |input: &str, flags: &str| folder.command(&format!("{search} @{input} --seeds 0..10 --run-to-end{flags}"));
        let from_sources = whole(input, " --quiet").0.replace(input, "a.pack");
        std::fs::remove_file(folder.path("server.wasm")).unwrap();
        assert_eq!(whole("a.pack", " --quiet").0.replace(input, "a.pack"), from_sources);

        let shard = |index: u32| whole("a.pack", &format!(" --shard {index}/3 --ledger @{{shard}}.jsonl"));
        shard(3);
        shard(1);
        let (said, code) = folder.command("merge @1.jsonl @3.jsonl");
        assert!(code != 0 && said.contains("--shard 2/3"), "{said}");
        shard(2);

        for flags in ["", " --format json"] {
            let (one, merged) =
                (whole("a.pack", flags), folder.command(&format!("merge @3.jsonl @1.jsonl @2.jsonl{flags}")));
            assert_eq!((without_accounts(&merged.0), merged.1), (without_accounts(&one.0), one.1), "{input}{flags}");
        }
        whole("a.pack", " --junit @one.xml");
        folder.command("merge @1.jsonl @2.jsonl @3.jsonl --junit @merged.xml");
        let cases = |file| folder.read(file).split_once("<testcase").map(|(_, cases)| without_times(cases)).unwrap();
        assert_eq!(cases("merged.xml"), cases("one.xml"));
    }
}

#[test]
fn merge_excuses_missing_seeds_only_if_the_budget_of_their_shard_has_ended() {
    let folder = Folder::new();
    folder.server(&[""]);
    let hunt = |shard: u32| {
        let flags = format!("--seeds 0..1000000000 --budget 100ms --shard {shard}/2 --ledger @{shard}.jsonl");
        // On a busy machine, the budget can end before the first seed.
        assert!((0..50).any(|_| folder.json(&format!("hunt @servers.toml {flags}"))["seeds"] != 0));
        folder.read(&format!("{shard}.jsonl"))
    };
    let (first, second) = (hunt(1), hunt(2));
    let merge = |ledgers: [&str; 2]| {
        folder.write("joined.jsonl", ledgers.concat());
        ledgers.iter().zip(["a.jsonl", "b.jsonl"]).for_each(|(text, name)| folder.write(name, text));
        let (said, code) = folder.command("merge @a.jsonl @b.jsonl");
        assert_eq!(folder.command("merge @joined.jsonl").1, code);
        (said, code)
    };
    let (said, code) = merge([&first, &second]);
    assert!(code == 0 && said.contains("the budget ended"), "{said}");

    // A process that is killed does not write its last line.
    let killed = |ledger: &str| ledger[..=ledger.trim_end().rfind('\n').unwrap()].to_owned();
    for ledger in [killed(&second), killed(&hunt(2))] {
        let (said, code) = merge([&first, &ledger]);
        assert!(code == 3 && said.contains("again for --shard 2/2\n"), "{said}");
    }
}

#[test]
fn merge_wants_the_seeds_of_all_ledgers_in_any_order_and_only_their_last_version() {
    let folder = Folder::new();
    folder.server(&[""]);
    let hunt = |flags: &str| assert_eq!(folder.command(&format!("hunt @servers.toml {flags}")).1, 0);
    hunt("--seeds 0..6 --shard 1/2 --ledger @1.jsonl");
    hunt("--seeds 0..6 --shard 2/2 --ledger @2.jsonl");
    hunt("--seeds 0..10 --shard 1/2 --ledger @1.jsonl");
    for files in ["@1.jsonl @2.jsonl", "@2.jsonl @1.jsonl"] {
        let (said, code) = folder.command(&format!("merge {files}"));
        assert!(code == 3 && said.contains("again for --seeds 0..10 --shard 2/2\n"), "{said}");
    }
    folder.write("servers.toml", folder.read("servers.toml").replace("'1s'", "'2s'"));
    hunt("--seeds 0..4 --shard 1/2 --ledger @1.jsonl");
    let (said, code) = folder.command("merge @1.jsonl @2.jsonl");
    assert!(code == 2 && said.contains("different versions"), "{said}");
    hunt("--seeds 0..4 --shard 2/2 --ledger @2.jsonl");
    let (said, code) = folder.command("merge @1.jsonl @2.jsonl --quiet");
    assert!(code == 0 && said.starts_with("✓ 4 seeds, no violations\n· excused: "), "{said}");
    assert!(said.contains("\n· not judged: election-safety (add"), "{said}");
    assert!(folder.command("merge @servers.toml").0.contains("this is not a ledger"));
}

#[test]
fn a_damaged_pack_and_a_pack_of_the_other_kind_are_refused() {
    let folder = Folder::new();
    folder.command("hunt @servers.toml --pack @a.pack");
    folder.command("test @server.wasm --pack @tests.pack");
    let pack = std::fs::read(folder.path("a.pack")).unwrap();
    folder.write("half.pack", &pack[..pack.len() / 2]);
    // Replaces the 18 bytes at the start, which have the format of the pack, with those of a later format.
    folder.write("new.pack", [b"{\"raftbox_pack\":9}", &pack[18..]].concat());
    for (line, why) in [
        ("hunt @half.pack", "damaged or incomplete"),
        ("hunt @new.pack", "a newer raftbox"),
        ("hunt @tests.pack", "run it with `raftbox test`"),
        ("hunt @servers.toml --pack @guests.toml", "this file exists"),
    ] {
        let (said, code) = folder.command(line);
        assert!(code == 2 && said.contains(why), "{line}: {said}");
    }
}

#[test]
fn shrinking_keeps_the_one_random_kill_that_a_failure_needs() {
    use raftbox_test_support::wasi::{module, with_file};
    // The server creates a lock file, and fails if that is there already. 5 is `O_CREAT | O_EXCL` in WASI.
    let server = with_file("tmp/lock", 5, "(call $sleep (i64.const 3600000000000))");
    let folder = Folder::new();
    folder.write("server.wasm", module(&server));
    folder.write("c.toml", "program.wasm = 'server.wasm'\nfaults.kill = { every = '1s', lasts = '10ms' }");
    assert_eq!(folder.command("run @c.toml --without kill").1, 0);
    let (said, code) = folder.command("cluster @c.toml --out @0.run --shrink @small.toml");
    assert!(code == 1 && said.contains("gets SIGKILL"), "{said}");
    assert!(folder.command("replay @0.run --events").0.contains("✗ SIGKILL"));
    let small = folder.read("small.toml");
    assert!(small.matches("kill").count() == 1 && small.contains("do = \"kill\""), "{small}");
    assert_eq!(folder.command("run @small.toml").1, 1);
}
