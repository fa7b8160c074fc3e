//! Tests that a search passes only if the faults and checks that its file asks for have really happened.
//!
//! A search, such as `raftbox hunt` or `raftbox cluster`, runs a file with many seeds. Its *scope* counts the faults
//! and checks, and a *gap* is one that never happened. A gap can be a mere warning if bad luck explains it: there are
//! fewer than 20 seeds, and some other fault did happen. A *ledger* is a file with the result of each seed, with which
//! a later search skips the seeds that passed. A *pack* is a file with the built programs.
//!
//! The exit codes are 0 for a pass, 1 for a failure, 2 for invalid input, and 3 for no result. In a command line, `@`
//! stands for the temporary folder of the test.

use raftbox::Cluster;
use raftbox_test_support::folder::Folder;
use raftbox_test_support::wasi::{module, with_file};

const CRASH: &str = "faults.crash = { every = '1s', lasts = '10ms' }";

/// Returns a folder with the cluster `c.toml`. Its servers print "ready in term 7", and then "tick" each second. They
/// never use their disks. `keys` are further lines of the file, in which the word `CRASH` stands for that constant.
fn cluster(keys: &str) -> Folder {
    let start = r#"(data (i32.const 300) "ready in term 7\ntick\n") (func (export "_start") (call $print (i32.const 300) (i32.const 16))
        (loop (call $sleep (i64.const 1000000000)) (call $print (i32.const 316) (i32.const 5)) (br 0)))"#;
    let folder = Folder::new();
    folder.write("server.wasm", module(start));
    folder.write(
        "c.toml",
        format!("nodes = 3\nfor = '5s'\nprogram.wasm = 'server.wasm'\n{}", keys.replace("CRASH", CRASH)),
    );
    folder
}

#[test]
fn a_single_run_does_not_warn_of_a_kind_that_its_mix_leaves_out() {
    let rare = "CRASH\nfaults.pause = { every = '9999ms', lasts = '1ms' }";
    for (keys, warns) in [("", true), ("faults.swarm = true", false)] {
        let (said, _) = cluster(&format!("{rare}\n{keys}")).command("cluster @c.toml --seeds 1");
        assert_eq!(said.contains("warning: the fault `pause`"), warns, "{said}");
    }
}

#[test]
fn a_missing_fault_or_check_is_a_warning_or_no_pass() {
    let after = |line| format!("CRASH\nfaults.after = {{ every = '1s', lasts = '1ms', lines = ['{line}'] }}");
    // This pause is so rare that no seed draws it. `rare` adds crashes, so that some fault does happen.
    let alone = "faults.pause = { every = '9999ms', lasts = '1ms' }";
    let rare: &str = &format!("CRASH\n{alone}");
    let crash = |at, node| format!("[[step]]\nat = '{at}'\ndo = 'crash'\nnode = '{node}'\n");
    let pause = |lasts| {
        format!(
            "step = [{{ at = '1s', do = 'pause', node = 'S1' }}, {{ then = '{lasts}', do = 'resume', node = 'S1' }}]"
        )
    };
    let isolate = "step = [{ at = '1s', do = 'isolate', node = 'S1' }, { at = '4s', do = 'heal' }]";
    // `other` gives S3 a program entry of its own. With `boot = 2`, that entry is an upgrade at the first restart.
    let other = |keys: &str| format!("program.other = [{{ wasm = 'server.wasm', nodes = ['S3'], {keys} }}]\n");
    let upgrade = |faults| other("boot = 2") + faults;
    let rules = |line| other(&format!("log.leader = '{line}'")) + "program.log.leader = 'ready'";

    // Each case has the keys of the file, the number of seeds, the exit code, and a part of the output.
    for (keys, seeds, code, text) in [
        // Random faults.
        ("CRASH", 20, 0, "faults: crash "),
        ("CRASH\nfaults.from = '6s'", 1, 3, "faults begin at 6s and end at 5s"),
        ("CRASH\nprogram.without = ['crash']", 1, 3, "each program has it in `without`"),
        ("CRASH\nfaults.pause = { every = '20s', lasts = '1ms' }", 1, 3, "use a shorter `every`"),
        (alone, 1, 3, "not tested: the fault `pause` never happened"),
        (
            "profile = 'chaos'\nfaults.mute = { every = '1000s', lasts = '1s' }\nfaults.burst = false",
            8,
            3,
            "`mute` never happened",
        ),
        ("faults.partition = { every = '1s', lasts = '0s' }", 1, 3, "always 0"),
        ("faults.crash = { every = '1s', lasts = '0s' }", 1, 0, "ok "),
        (rare, 19, 0, "warning: the fault `pause` never happened"),
        (rare, 20, 3, "not tested: the fault `pause` never happened"),
        ("CRASH\nfaults.sync_fails = { every = '1s', lasts = '1ms' }", 20, 3, "no node synced"),
        ("CRASH\nfaults.full = { every = '1s', lasts = '1ms' }", 19, 0, "no node wrote"),
        ("CRASH\nfaults.full = { every = '1s', lasts = '1ms' }", 20, 3, "no node wrote"),
        ("CRASH\nfaults.sites = { active = '1/1', fires = '1/1' }", 1, 3, "no failpoints"),
        // A fault that follows a line of the log. No server prints "tock".
        (&after("tick"), 3, 0, "faults: after "),
        (&after("tick', 'tock"), 3, 0, "never followed the line \"tock\""),
        (&after("tock"), 1, 0, "warning: the fault `after`"),
        (&after("tock"), 20, 3, "no server printed any of its `lines`"),
        // Steps: the actions that the file prescribes. Here, the second crash finds S1 down already.
        (&(crash("1s", "S1") + &crash("2s", "S1")), 2, 0, "warning: step 2"),
        (&(crash("1s", "S1") + &crash("9s", "S2")), 2, 3, "not tested: step 2"),
        ("step = [{ at = '1s', do = 'wipe', node = 'S1' }]", 1, 3, "S1 is up"),
        ("step = [{ at = '1s', do = 'isolate', node = 'S1' }, { at = '1s', do = 'heal' }]", 1, 3, "at which it began"),
        (&pause("0s"), 1, 3, "at which it began"),
        (&pause("1s"), 3, 0, "ok "),
        (&format!("{isolate}\nCRASH"), 1, 0, "warning: step 1"),
        (&format!("{isolate}\nCRASH"), 20, 3, "not tested: step 1"),
        (isolate, 1, 3, "no message used a link"),
        (&format!("{alone}\n{}", pause("1s")), 1, 0, "warning: only steps or other faults caused pauses"),
        ("step = [{ at = '1s', do = 'stall', node = 'S1' }]", 3, 3, "no node ever synced"),
        ("step = [{ at = '1s', do = 'fill', node = 'S1' }]", 3, 3, "no node wrote"),
        // Faults of the network have no effect, because these servers send nothing.
        ("faults.partition = { every = '1s', lasts = '1s' }", 3, 3, "no message used a link"),
        ("faults.jam = { every = '1s', lasts = '1s' }", 3, 3, "no server sent a message"),
        ("CRASH\nfaults.burst = { every = '1s', within = '9ms' }", 1, 3, "two other kinds"),
        (&format!("{rare}\nfaults.burst = {{ every = '1s', within = '9ms' }}"), 3, 0, "ok "),
        ("network.loss = '1/2'", 20, 3, "`network.loss` never hit a message"),
        ("faults.crash = { every = '1s', lasts = '300s', again = '1/2' }", 1, 3, "`lasts` is too long"),
        ("faults.crash = { every = '1s', lasts = '3ms', again = '1/2' }", 20, 0, "ok "),
        ("faults.crash = { every = '1s', lasts = '3ms', again = '1/99999' }", 20, 3, "never hit a restart"),
        ("faults.crash = { every = '1s', lasts = '3ms', within_turn = '1/2' }", 20, 3, "never hit a turn"),
        // An expectation about commits, roles or terms needs a log rule that reports them.
        ("expect.facts = ['commit of S1 = commit of S2']", 1, 3, "needs commits"),
        ("expect.facts = ['commit of S1 = 5']", 1, 3, "`log.commit`"),
        ("expect.facts = ['elections <= 1']", 1, 3, "needs roles"),
        ("expect.facts = ['elections <= 3', 'role of S1 != down']\nprogram.log.leader = 'ready'", 1, 0, "ok "),
        ("expect.facts = ['term of S1 <= 1']\nprogram.log.leader = 'ready'", 1, 3, "needs terms"),
        ("expect.facts = ['term of S1 = 7']\nprogram.log.term = 'ready in term {term}'", 1, 0, "ok "),
        ("expect.facts = ['role of S1 != down']", 1, 0, "ok "),
        ("step = [{ at = '1s', do = 'isolate', node = 'S1', with = 2 }]", 1, 3, "no node is left"),
        ("program.log.applied = 'applied {index}'", 1, 3, "`log.applied` matches no line"),
        (&upgrade(""), 1, 3, "the upgrade at boot 2 of S3 never ran"),
        (&upgrade("CRASH"), 3, 0, "ok "),
        (&rules("tick"), 20, 0, "ok "),
        (&rules("tock"), 20, 3, "compare \"tock\""),
        // With a rule for leaders, this profile also asks for the fault `leader`, which needs a new leader in a log.
        ("profile = 'chaos'", 8, 0, " crash "),
        ("profile = 'chaos'\nprogram.log.leader = 'ready'", 8, 3, "no log showed a new one"),
        ("profile = 'chaos'\nprogram.log.leader = 'ready'\nfaults.leader = false", 8, 0, "ok "),
    ] {
        let (said, actual) = cluster(keys).command(&format!("cluster @c.toml --seeds 0..{seeds}"));
        assert!(
            actual == code && said.contains(text),
            "{keys}: expected {code} and {text:?}, but got {actual} and\n{said}"
        );
    }
}

#[test]
fn faults_that_meet_messages_and_syncs_leave_no_gap() {
    let folder = Folder::new();
    let rates = ["loss", "duplicate", "reorder", "late", "corrupt", "spike"];
    let steps = [("isolate", 500), ("stall", 500), ("fill", 550)]
        .map(|(verb, at)| format!("{{ at = '{at}ms', do = '{verb}', node = 'leader' }}"));
    let head = format!("nodes = 3\nfor = '1s'\nstep = [{}]\n[network]\nspike_delay = '5ms'\n", steps.join(", "));
    folder.write("a.toml", rates.iter().fold(head, |text, key| format!("{text}{key} = '1/9'\n")));
    let scope = &folder.json("hunt @a.toml --seeds 0..3")["scope"];
    assert!(scope["gaps"].as_array().unwrap().is_empty(), "{scope}");
    assert!(rates.iter().all(|key| scope["rates"][format!("network.{key}")].as_u64() > Some(0)), "{scope}");
    folder.write("b.toml", "for = '3s'\nfaults.crash = { every = '300ms', lasts = '9ms', within_turn = '1/2' }");
    let scope = &folder.json("hunt @b.toml --seeds 0..3")["scope"];
    assert!(scope["rates"]["faults.crash.within_turn"].as_u64() > Some(0), "{scope}");
    // With an idle client, a leader only sends a heartbeat now and then, and no node syncs. So a fault that lasts one
    // microsecond hits nothing.
    for kind in ["stall", "lie", "jam"] {
        let fault = format!("faults = {{ from = '1s', {kind} = {{ every = '300ms', lasts = '1us' }} }}");
        folder.write("d.toml", format!("nodes = 3\nfor = '2s'\nclients = {{ count = 1, think = '9s' }}\n{fault}"));
        let (said, code) = folder.command("hunt @d.toml --seeds 0..3");
        assert!(code == 3 && said.contains(&format!("`{kind}` never happened: no ")), "{said}");
    }

    for (voters, code) in [(1, 3), (3, 0)] {
        folder.write("c.toml", format!("nodes = 3\nvoters = {voters}\nfor = '2s'\nfaults.transfer.every = '300ms'"));
        assert_eq!(folder.command("hunt @c.toml --seeds 0..3").1, code, "only a voter can take over");
    }
}

#[test]
fn a_gap_survives_ledgers_shards_and_packs_and_reaches_the_library() {
    let folder = cluster("CRASH\nfaults.full = { every = '1s', lasts = '1ms' }");
    let code = |line: &str| folder.command(line).1;
    // Each shard has 10 seeds, so the gap is a warning. The merged ledger has 20, so it gives no result.
    let shards = [1, 2].map(|shard| code(&format!("hunt @c.toml --seeds 0..20 --shard {shard}/2 --ledger @a.jsonl")));
    assert_eq!((shards, code("merge @a.jsonl")), ([0, 0], 3), "only both shards have enough seeds");
    // Two seeds leave the third shard empty, so it gives no result.
    assert_eq!([2, 3].map(|shard| code(&format!("hunt calm --for 1s --seeds 0..2 --shard {shard}/3"))), [0, 3]);
    assert_eq!(code("hunt @c.toml --seeds 0..20 --ledger @a.jsonl"), 3, "skipped seeds keep their scope");
    let summary = Cluster::open(folder.path("c.toml")).unwrap().search(0..20).run().unwrap();
    assert!(!summary.is_well() && summary.to_string().contains("the fault `full` never happened"), "{summary}");

    let folder = cluster("profile = 'chaos'\nprogram.log.leader = 'ready'");
    folder.command("hunt @c.toml --pack @c.pack");
    assert_eq!(folder.json("hunt @c.pack --seeds 0..8")["result"], "no-result");
}

#[test]
fn a_flag_that_drops_the_expectations_says_so() {
    let folder = cluster("expect.facts = ['S1 has printed tock']");
    assert_eq!(folder.command("run @c.toml").1, 1);
    assert!(folder.command("run @c.toml --nodes 2").0.contains("left out: expectations (1)"));
}

#[test]
fn a_ledger_skips_no_seed_whose_checks_have_changed() {
    let folder = Folder::new();
    // Expects this many elections. Returns whether the ledger made the search skip its seeds, and the exit code.
    let hunt = |elections: u32, flags: &str| {
        folder.write("a.toml", format!("nodes = 3\nfor = '1s'\nexpect.facts = ['elections >= {elections}']"));
        let (said, code) = folder.command(&format!("hunt @a.toml --seeds 0..2 {flags}"));
        (said.contains("2 seeds passed before"), code)
    };
    let [plain, twice] = ["--ledger @a.jsonl", "--ledger @a.jsonl --twice"];
    let results = [hunt(1, plain), hunt(1, plain), hunt(1, twice), hunt(1, plain), hunt(9, plain)];
    assert_eq!(results, [(false, 0), (true, 0), (false, 0), (true, 0), (false, 1)]);

    // Shards with different expectations cannot be merged.
    hunt(0, "--ledger @b.jsonl --shard 1/2");
    hunt(1, "--ledger @c.jsonl --shard 2/2");
    assert!(folder.command("merge @b.jsonl @c.jsonl").0.contains("different versions"));
    folder.write("other.toml", "nodes = 3\nfor = '1s'");
    folder.command("hunt @other.toml --seeds 0..2 --ledger @d.jsonl");
    assert_eq!(["merge @a.jsonl @d.jsonl", "merge @d.jsonl @a.jsonl"].map(|line| folder.command(line).1), [1, 1]);

    // The content of a file that the program gets also counts as a change.
    let skips = |source: &str| {
        let cluster = format!("nodes = 1\nfor = '1s'\nprogram = {{ wasm = 'idle.wasm', files.'/conf' = '{source}' }}");
        folder.write("e.toml", cluster);
        folder.command("hunt @e.toml --seeds 0..2 --ledger @e.jsonl").0.contains("2 seeds passed before")
    };
    folder.write("idle.wasm", module(r#"(func (export "_start"))"#));
    assert_eq!(["a.toml", "a.toml", "other.toml"].map(skips), [false, true, false]);
}

#[test]
#[cfg(unix)]
fn a_ledger_skips_no_seed_of_a_cluster_in_another_folder() {
    let (ledger, [one, other]) = (Folder::new(), [Folder::new(), Folder::new()]);
    // The command has the same path each time, as a relative one would in two working directories.
    let skips = |folder: &Folder| {
        folder.server(&[""]);
        std::os::unix::fs::symlink(folder.path(""), ledger.path("here")).unwrap();
        let (said, _) = ledger.command("hunt @here/servers.toml --seeds 0..2 --ledger @a.jsonl");
        std::fs::remove_file(ledger.path("here")).unwrap();
        said.contains("2 seeds passed before")
    };
    assert_eq!([&one, &one, &other].map(skips), [false, true, false]);
}

#[test]
fn a_ledger_skips_no_seed_whose_files_have_changed() {
    let folder = Folder::new();
    // The program ends with an error unless it finds the file.
    folder.write("a.wasm", module(&with_file("data/case", 0, "")));
    std::fs::create_dir(folder.path("data")).unwrap();
    folder.write("data/case", "");
    // Returns how many seeds ran, and how many of them failed.
    let search = || {
        let summary = folder.json("test @a.wasm --dir @ --seeds 0..3 --ledger @a.jsonl --junit @a.xml");
        ["seeds", "failed"].map(|key| summary[key].as_u64().unwrap())
    };
    assert_eq!([search(), search()], [[3, 0], [0, 0]]);
    std::fs::remove_file(folder.path("data/case")).unwrap();
    assert_eq!(search(), [3, 3]);
}

#[test]
fn a_known_failure_is_counted_and_a_new_one_fails() {
    let folder = Folder::new();
    // Writes `k.toml`: a copy of `file` that declares one failure as known.
    let accept = |file: &str, keys: &str| {
        folder.write("k.toml", format!("{}known = [{{ {keys}, reason = 'issue 12' }}]", folder.read(file)));
    };
    accept("servers.toml", "property = 'programs-end-well', cause = 'index 7 is old'");
    // Each server prints a random one of the texts, and fails unless it is empty. The known cause also matches a panic
    // with another number.
    for (texts, code, text) in [
        (&[""][..], 0, "did not occur"),
        (&["panic: index 31 is old\n", "panic: new\n"], 1, "new"),
        (&["panic: index 31 is old\n"], 0, "in 3 of 3 seeds, first in seed 0: issue 12"),
    ] {
        folder.server(texts);
        let (said, actual) = folder.command("cluster @k.toml --seeds 0..3");
        assert!(actual == code && said.contains(text) && !said.contains("index 31"), "{said}");
    }
    for shard in 0..2 {
        folder.command(&format!("cluster @k.toml --seeds {}..{} --ledger @{shard}.ledger", 2 * shard, 2 * shard + 2));
    }
    let merged = folder.json("merge @0.ledger @1.ledger --junit @junit.xml");
    assert!(merged["result"] == "pass" && merged["scope"]["known"][0]["count"] == 4, "{merged}");
    assert!(folder.read("junit.xml").contains("<skipped message=\"occurred in 4 seeds: issue 12\""));
    // The nodes of `guests.toml` never elect a leader in time, which violates `liveness`.
    for (property, code) in [("liveness", 0), ("log-matching", 1), ("livenes", 2)] {
        accept("guests.toml", &format!("property = '{property}'"));
        let (said, actual) = folder.command("hunt @k.toml --seeds 0..2");
        assert_eq!((actual, said.contains("only known failures")), (code, code == 0), "{said}");
    }
}
