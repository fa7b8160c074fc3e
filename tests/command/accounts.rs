//! Tests *accounts*: the explanations of a failure in a few events, which the `raftbox` command prints. Further runs
//! find the faults that the failure needs (the row `needed`), and the moment that made it certain (`--likelihood`).
//!
//! In JSON, the events are the `chain`, each with a `mark` and a `text`. The output says "cause" for a group of similar
//! failures in a search, and a *ledger* is a file with the result of each seed.
//!
//! Most tests use a server that exits with code 20 when it restarts, because its file `wal` exists. In the cluster
//! `ONE_CRASH`, S1 pauses, S2 crashes at 1 s, S3 is isolated, and S2 restarts at 2 s. So only the crash is needed.
//!
//! In a command line and its output, `@` stands for the test's temporary folder. The exit code is 0 for a pass, 1 for a
//! failure, 2 for wrong input, and 3 if there is no result.

use raftbox_scenario::judgement::Failure;
use raftbox_test_support::accounts::{check_picture, check_program_account};
use raftbox_test_support::folder::Folder;
use raftbox_test_support::saved_again::replay;
use raftbox_test_support::wasi::{ONE_CRASH, fails_after_a_restart, module, with_file};
use raftbox_tools::run_file::{PackedGuest, RunFile};
use raftbox_tools::search::{About, Summary};
use serde_json::Value;

/// Returns a folder with this cluster file as `c.toml`, and the server that cannot restart as `server.wasm`.
fn folder(cluster: &str) -> Folder {
    let folder = Folder::new();
    folder.write("server.wasm", wat::parse_str(fails_after_a_restart()).unwrap());
    folder.write("c.toml", cluster);
    folder
}

/// Returns the first account in the last JSON object of an output.
fn account(said: &str) -> Value {
    let objects = serde_json::Deserializer::from_str(said).into_iter::<Value>().map_while(Result::ok);
    objects.last().unwrap_or_else(|| panic!("{said}"))["accounts"][0].clone()
}

#[test]
fn each_command_tells_the_server_the_fault_and_the_lost_bytes() {
    let folder = folder(ONE_CRASH);
    for command in [
        "run @c.toml --out @c.run",
        "replay @c.run",
        "cluster @c.toml",
        "cluster @c.toml --seeds 0..4",
        "hunt @c.toml --seeds 0..4",
    ] {
        let (said, code) = folder.command(command);
        let told = said.split_once("Account of seed").unwrap_or_else(|| panic!("{command}: {said}")).1;
        let told = told.split("\n\n").next().unwrap();
        // A replay runs no trials, but its file has their results.
        let needed = "needed    crash S2 at 1.000 s (";
        for fact in ["broken    S2 ends with exit code 20", "S2 crashes", "wal lost all its 3 bytes", needed] {
            assert!(code == 1 && told.contains(fact) && told.lines().count() <= 15, "{command}: no {fact:?} in {said}");
        }
        let json = account(&folder.command(&format!("{command} --format json")).0);
        assert!(json["server"] == "S2" && json["unknown"].is_string() && json["chain"][0]["at_us"].is_u64(), "{json}");
        assert!(json["needed"].is_string(), "{json}");
    }
    let library = raftbox::Cluster::open(folder.path("c.toml")).unwrap().account(0).unwrap().unwrap();
    assert_eq!((library.server.as_deref(), &*library.property), (Some("S2"), "programs-end-well"));
}

#[test]
fn each_way_to_save_a_run_of_programs_saves_its_account() {
    let folder = folder(ONE_CRASH);
    let commands = [
        ("run @c.toml --quiet --out @quiet.run", "quiet.run"),
        ("cluster @c.toml --seeds 0..2 --out @search.run", "search.run"),
        ("shrink @quiet.run --out @small.run", "small.run"),
        ("test @c.toml --seeds 0..2 --artifacts @ci", "ci/failure.run"),
    ];
    for (command, _) in commands {
        let (said, code) = folder.command(command);
        assert_eq!(code, 1, "{command}: {said}");
    }
    raftbox::Cluster::open(folder.path("c.toml")).unwrap().save(0, folder.path("library.run")).unwrap();

    for name in commands.map(|(_, name)| name).into_iter().chain(["library.run"]) {
        let repeated = replay(&folder, &format!("@{name}"));

        // A later release has another machine, on which the programs may not even start.
        let file = RunFile::read(&std::fs::read(folder.path(name)).unwrap()).unwrap();
        let mut results: Value = serde_json::from_slice(&file.guests().last().unwrap().unpack().unwrap()).unwrap();
        results["machine"] = 1_000.into();
        let mut parts = vec![PackedGuest::new(b"no program"); file.guests().len() - 1];
        parts.push(PackedGuest::new(results.to_string().as_bytes()));
        folder.write("other.run", file.with_guests(parts).write());

        let recorded = replay(&folder, "@other.run");
        assert!(repeated["repeated"] == true && recorded["repeated"] == false, "{name}: {recorded}");
        for key in ["digest", "result", "failures", "accounts"] {
            assert_eq!(recorded[key], repeated[key], "{name}: {key}");
        }
        assert!(recorded["accounts"].to_string().contains("wal lost all its 3 bytes"), "{name}: {recorded}");
        let outcome = raftbox::Cluster::replay(folder.path("other.run")).unwrap();
        assert_eq!(recorded["digest"], outcome.digest.to_string(), "{name}");
    }
}

#[test]
fn a_run_of_programs_cannot_be_saved_without_its_events() {
    let folder = folder(ONE_CRASH);
    for flag in ["--plan-only", "--causes-only"] {
        let (said, code) = folder.command(&format!("run @c.toml --out @c.run {flag}"));
        assert!(code == 2 && said.starts_with(&format!("error: {flag} is only for guests")), "{said}");
        assert!(!std::path::Path::new(&folder.path("c.run")).exists());
    }
}

/// Runs a command, and checks its account against the events of the run. Returns the account's lines, each as its mark
/// and its text, and its row `needed`.
fn lines(folder: &Folder, command: &str) -> (Vec<String>, String) {
    let found = account(&folder.command(&format!("{command} --format json")).0);
    let events = folder.command(&format!("{command} --events --format json")).0;
    check_program_account(&found, &events, folder.path("").as_ref()).unwrap();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let lines = found["chain"].as_array().unwrap_or_else(|| panic!("{found}")).iter();
    (lines.map(|line| format!("{} {}", text(&line["mark"]), text(&line["text"]))).collect(), text(&found["needed"]))
}

#[test]
fn a_server_that_keeps_failing_has_its_first_end_the_named_file_and_its_clock() {
    let steps =
        "{ at = '200ms', do = 'clock', node = 'S1', jump = '-100ms' }, { at = '1s', do = 'crash', node = 'S1' },
        { at = '1100ms', do = 'restart', node = 'S1' }";
    let folder = folder(&format!(
        "nodes = 1\nfor = '5s'\nprogram = {{ wasm = 'server.wasm', restart = '1s' }}\ndisk = {{ survive = '0', names = 'ext4' }}\nstep = [{steps}]"
    ));
    for (error, names_file) in [("cannot create ./wal", true), ("cannot create a log", false)] {
        let prints = "(then (call $print (i32.const 400) (i32.const 20)) (call $exit";
        let server = fails_after_a_restart().replace("(then (call $exit", prints);
        let server = server.replacen("(data ", &format!("(data (i32.const 400) \"{error}\\n\") (data "), 1);
        folder.write("server.wasm", wat::parse_str(server).unwrap());
        let (lines, needed) = lines(&folder, "run @c.toml");
        let place = |text: &str| {
            lines.iter().position(|line| line.contains(text)).unwrap_or_else(|| panic!("{text}: {lines:#?}"))
        };
        let order =
            ["clock jumps back", "S1 crashes", "wal lost", error, "ends with exit", "in this way for the"].map(place);
        assert!(order.is_sorted() && lines.iter().all(|line| !line.starts_with('!')), "{lines:#?}");
        assert_eq!(lines.iter().any(|line| line.starts_with("· S1 writes to ")), names_file, "{lines:#?}");
        assert!(needed.starts_with("crash S1 at 1.000 s ("), "{needed}");
    }
}

#[test]
fn a_restart_between_two_elections_of_a_term_is_shown_without_a_mark() {
    let server = |wait: u64| {
        module(&format!(
            "(data (i32.const 300) \"I lead term 4\\n\") (func (export \"_start\") (call $sleep (i64.const {wait}000000000))
             (call $print (i32.const 300) (i32.const 14)) (call $sleep (i64.const 3600000000000)))"
        ))
    };
    let restarts =
        "step = [{ at = '1200ms', do = 'crash', node = 'S3' }, { at = '1300ms', do = 'restart', node = 'S3' }]";
    for (steps, shown) in [("", "✗ S2 leads term 4; its turn began with a timer"), (restarts, "▲ S3 restarts")] {
        let other = |node| {
            format!(
                "[[program.other]]\nwasm = 's{node}.wasm'\nnodes = ['S{node}']\nlog.leader = 'I lead term {{term}}'\n"
            )
        };
        let own = "program.wasm = 's1.wasm'\nprogram.log.leader = 'I lead term {term}'";
        let folder = folder(&format!("nodes = 3\nfor = '3s'\n{steps}\n{own}\n{}{}", other(2), other(3)));
        for (node, wait) in [(1, 1), (2, 2), (3, 99)] {
            folder.write(&format!("s{node}.wasm"), server(wait));
        }
        let lines = lines(&folder, "run @c.toml").0;
        assert!(lines.iter().any(|line| line == shown) && lines.iter().all(|line| !line.starts_with('!')), "{lines:?}");
    }
}

#[test]
fn each_cause_gets_an_account_and_a_picture_in_which_text_stays_text() {
    let printed = "lead 4\npanic: </text><b> | ![x](y) `` @me\n";
    let server = format!(
        "(data (i32.const 300) {printed:?}) (func (export \"_start\") (call $print (i32.const 300) (i32.const {}))
        (call $sleep (i64.const 1000000000)) (call $exit (i32.const 2)))",
        printed.len()
    );
    let cut = "step = [{ at = '500ms', do = 'cut', from = ['S1'], to = ['S9'] }]";
    let folder = folder(&format!(
        "nodes = 9\nfor = '2s'\nprogram = {{ wasm = 'server.wasm', log.leader = 'lead {{term}}' }}\n{cut}"
    ));
    folder.write("server.wasm", module(&server));
    for command in [
        "run @c.toml --out @c.run",
        "replay @c.run --width 390",
        "cluster @c.toml",
        "hunt @c.toml --seeds 0..2 --quiet",
    ] {
        let said = folder.command(&format!("{command} --report @bug.md")).0;
        let [report, first, second] = ["bug.md", "bug.svg", "bug.2.svg"].map(|file| folder.read(file));
        assert_eq!((check_picture(&first), check_picture(&second)), (Ok(()), Ok(())), "{said}");
        assert!(
            first.contains("election-safety")
                && second.contains("&lt;/text&gt;&lt;b&gt;")
                && second.contains("cut: S1→S9"),
            "{second}"
        );
        for part in
            [r"\</text\>\<b\> \| !\[x\](y) \`\` \@<!---->me", "(bug.2.svg)", "versions: raftbox 0.", "```\nraftbox "]
        {
            assert!(
                report.contains(part) && !(report.clone() + &second).contains("<b>"),
                "{command}: no {part} in {report}"
            );
        }
        // The check itself works: it rejects a picture whose texts are too long.
        assert!(check_picture(&second.replace("textLength='", "textLength='1")).is_err());
        std::fs::remove_file(folder.path("bug.md")).unwrap();
    }
    assert!(folder.command("run @c.toml --report @c.toml").0.contains("is not a report by raftbox"));
}

#[test]
fn a_suspect_fault_is_needed_only_if_its_exact_time_is_not() {
    let folder = folder(&ONE_CRASH.replace("'pause', node = 'S1'", "'clock', jump = '1s', node = 'S2'"));
    assert_eq!(lines(&folder, "run @c.toml").1.split(" (").next(), Some("crash S2 at 1.000 s"));
    // The restart has no effect if it comes before the crash.
    folder.write("c.toml", ONE_CRASH.replace("'2s'", "'1000500us'"));
    let needed = lines(&folder, "run @c.toml").1;
    assert!(needed.starts_with("not known: even a delay of 1 ms for crash S2"), "{needed}");
    let fault = "nodes = 1\nfor = '3s'\nprogram.wasm = 'server.wasm'\nstep = [{ at = '500ms', do = 'clock', node = 'S1', jump = '1s' }]";
    let ends = r#"(func (export "_start") (call $sleep (i64.const 1000000000)) (call $exit (i32.const 1)))"#;
    folder.write("c.toml", fault);
    folder.write("server.wasm", module(ends));
    let needed = lines(&folder, "run @c.toml").1;
    assert!(needed.starts_with("not known: the failure stays without clock S1"), "{needed}");
}

#[test]
fn the_faults_in_force_come_before_the_steps_and_a_kill_is_named() {
    let cluster = |repairs: &str| {
        format!(
            "nodes = 4\nfor = '3s'\nprogram.wasm = 'server.wasm'\nstep = [{{ at = '0s', do = 'stall', node = 'S1' }},
            {{ at = '500ms', do = 'cut', from = ['S3'], to = ['S1'] }}, {{ at = '600ms', do = 'pause', node = 'S3' }},
            {{ at = '700ms', do = 'kill', node = 'S4' }}, {{ at = '1s', do = 'kill', node = 'S2' }}, {repairs}
            {{ at = '2s', do = 'restart', node = 'S2' }}]"
        )
    };
    let folder = folder(&cluster(""));
    let said = folder.command("run @c.toml --report @bug.md").0;
    let faults = "cut: S3→S1; disk stalls: S1; killed: S4; paused: S3";
    for text in [said.split_once("Account of").unwrap().1, &folder.read("bug.md"), &folder.read("bug.svg")] {
        assert!(text.contains(faults) && text.find(faults) < text.find("S2 gets SIGKILL"), "{text}");
    }

    let repairs = "{ at = '1500ms', do = 'heal' }, { at = '1500ms', do = 'complete', node = 'S1' },
        { at = '1500ms', do = 'resume', node = 'S3' },";
    folder.write("c.toml", cluster(repairs));
    let found = account(&folder.command("run @c.toml --format json").0);
    assert_eq!(found["faults"], serde_json::json!(["killed: S4"]));
    // The account names SIGKILL, and not its exit code 137.
    assert!(lines(&folder, "run @c.toml").0.iter().all(|line| !line.contains("137")));
}

#[test]
fn a_run_that_passes_has_no_account() {
    let folder = folder(&ONE_CRASH.replace("'crash'", "'pause'").replace("'restart'", "'resume'"));
    let (said, code) = folder.command("cluster @c.toml --likelihood --save-files @kept");
    assert!(code == 0 && !said.contains("Account") && !said.contains("kept"), "{said}");
    assert_eq!(raftbox::Cluster::open(folder.path("c.toml")).unwrap().account(0).unwrap(), None);
}

#[test]
fn a_fault_is_needed_only_if_the_run_passes_without_it() {
    let folder = folder(ONE_CRASH);
    let (said, _) = folder.command("cluster @c.toml --shrink @small.toml");
    let needed = said.lines().rfind(|line| line.trim().starts_with("needed")).unwrap();
    assert!(needed.contains("crash") && needed.ends_with("a run without it has passed)"), "{said}");
    assert!(!needed.contains("pause") && !needed.contains("isolate"), "{said}");
    let (said, _) = folder.command("hunt @guests.toml --seeds 0 --shrink --format json");
    assert_eq!(account(&said)["needed"], "no fault: the failure also happens without any", "{said}");
}

#[test]
fn a_failure_becomes_certain_with_its_fault() {
    let random = "nodes = 3\nfor = '8s'\nprogram.wasm = 'server.wasm'\ndisk.names = 'ext4'\nfaults.crash = { every = '13s', lasts = '100ms' }\n";
    let folder = folder(random);
    let measure = |jobs| {
        account(&folder.command(&format!("hunt @c.toml --seeds 0..40 --likelihood --format json --jobs {jobs}")).0)
    };
    let found = measure(1);
    assert!(found.is_object(), "some seed has a crash");
    let is_crash = |line: &&Value| line["text"].as_str().unwrap().contains(" crashes");
    let (crash, rise) = (found["chain"].as_array().unwrap().iter().find(is_crash).unwrap(), &found["likelihood"]);
    assert!(rise["rare"]["at_us"].as_u64() < crash["at_us"].as_u64(), "{found}");
    assert_eq!(rise["certain"]["at_us"], crash["at_us"], "{found}");
    assert_eq!(measure(2), found, "the number of threads changes nothing");
    // A scripted crash happens in every seed, so the failure is certain from the start.
    folder.write("c.toml", ONE_CRASH);
    assert!(
        folder.command("run @c.toml --likelihood").0.contains("certain    from the start: all 12 other seeds fail")
    );
}

#[test]
fn the_files_of_a_failure_and_its_trace_are_saved() {
    let folder = folder(ONE_CRASH);
    let (said, _) = folder.command("cluster @c.toml --save-files @kept --perfetto @trace.json");
    assert!(said.contains("saved the files of seed 0 in @kept/seed-0:"), "{said}");
    let kept = |machine: &str| {
        said.lines().find_map(|line| line.trim().strip_prefix('@').filter(|path| path.contains(machine)))
    };
    assert_eq!(["/S1/", "/S2/"].map(|machine| folder.read(kept(machine).unwrap())), ["new", ""]);
    folder.command("run @guests.toml --perfetto @guests.json");
    for (file, names) in [("trace.json", ["S3", "<b>serving", "down"]), ("guests.json", ["S3", "C1", "down"])] {
        let trace: Value = serde_json::from_str(&folder.read(file)).unwrap();
        let events = trace["traceEvents"].as_array().unwrap();
        assert!(events.iter().all(|event| event["pid"].is_u64() && (event["ph"] == "M" || event["ts"].is_u64())));
        let text = trace.to_string();
        assert!(names.iter().all(|name| text.contains(name)), "{file}: {text}");
    }
    assert!(
        folder.command("run @c.toml --perfetto @c.toml").0.contains("this file exists, and is not a trace by raftbox")
    );
}

#[test]
fn raft_guests_get_the_same_account() {
    let folder = Folder::new();
    folder.write("lie.toml", "nodes = 3\nfor = '2s'\ndisk.survive = '0'\nstep = [{ at = '500ms', do = 'lie', node = 'S2' }, { at = '1s', do = 'crash', node = 'S2' }, { at = '1100ms', do = 'restart', node = 'S2' }]");
    let found = account(&folder.command("run @lie.toml --format json").0);
    let chain = found["chain"].to_string();
    assert!(found["server"] == "S2" && found["property"] == "durable-state-monotonic", "{found}");
    assert!(chain.contains("S2's disk") && chain.contains("crashes") && chain.contains("S2 restarts"), "{found}");
}

#[test]
fn a_stopped_program_has_the_reason_of_its_trap() {
    for (table, end) in [("client", ""), ("setup", " (it runs [setup])")] {
        let folder = folder(&format!("nodes = 1\nprogram.wasm = 'server.wasm'\n{table}.wasm = 'trap.wasm'"));
        let trap = r#"(module (memory (export "memory") 1) (func (export "_start") unreachable))"#;
        folder.write("trap.wasm", wat::parse_str(trap).unwrap());
        let account = account(&folder.command("cluster @c.toml --format json").0);
        let broken = account["broken"].as_str().unwrap();
        assert!(
            broken.starts_with("C1 is stopped: ") && broken.contains("unreachable") && broken.ends_with(end),
            "{broken}"
        );
    }
}

#[test]
fn a_cause_is_the_same_in_an_old_ledger_and_in_other_words() {
    let folder = folder(ONE_CRASH);
    folder.command("cluster @c.toml --seeds 0..3 --ledger @l.jsonl");
    let ledger = std::fs::read_to_string(folder.path("l.jsonl")).unwrap();
    let mut lines = Vec::from_iter(ledger.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
    // Ledgers of format 3 have no key `causes`.
    lines[0].as_object_mut().unwrap().remove("causes").unwrap();
    lines[1]["broken"][0]["what"] = "a later version says this".into();
    folder.write("l.jsonl", String::from_iter(lines.iter().map(|line| format!("{line}\n"))));
    let (said, _) = folder.command("merge @l.jsonl --format json");
    let all = Vec::from_iter(said.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
    assert!(all[..3].iter().all(|seed| seed["failures"][0]["name"] == "S2"), "{said}");
    assert!(all[3]["causes"][0]["seeds"] == 3 && all[3]["causes"][1].is_null(), "{said}");
}

#[test]
fn the_commonest_violation_comes_first() {
    let failures =
        [("short", Some(1)), ("common", Some(9)), ("common", Some(8))].into_iter().chain([("undecided", None); 3]);
    let seeds = (0..).zip(failures.map(|(property, event)| vec![Failure::new(property, event, property.to_owned())]));
    let summary = Summary::from_failures(About::default(), 6, seeds);
    // Each cause is represented by the seed that fails earliest. `undecided` has no failing event, so it comes last.
    assert_eq!(Vec::from_iter(summary.groups_by_frequency().iter().map(|cause| cause.seed)), [2, 0, 3]);
}

#[test]
fn a_report_replaces_no_notes_and_no_other_output() {
    let folder = folder(ONE_CRASH);
    let report = |flags| folder.command(format!("cluster @c.toml --report @bug.md {flags}").trim());
    for _ in 0..2 {
        assert_eq!(report("").1, 1);
    }
    for file in ["bug.md", "bug.svg"] {
        let converted = folder.read(file).replace('\n', "\r\n");
        folder.write(file, &converted);
    }
    assert_eq!(report("").1, 1, "other line ends are no notes");

    for flags in ["--junit @./bug.md", "--out @bug.svg", "--html @bug.2.svg"] {
        let (said, code) = report(flags);
        assert!(code == 2 && said.contains("would both write"), "{said}");
    }

    let with_notes = folder.read("bug.md") + "My notes.";
    for file in ["bug.md", "bug.2.svg"] {
        folder.write(file, &with_notes);
        let (said, code) = report("");
        assert!(code == 2 && said.contains(file) && !said.contains("FAIL"), "{said}");
        assert_eq!(folder.read(file), with_notes);
        std::fs::remove_file(folder.path(file)).unwrap();
    }
}

#[test]
fn a_killed_leader_restarts_without_its_crown() {
    let facts = ["start term=1 vote=1 index=0 log-term=0", "members voters=1", "leader term=1"];
    let facts = facts.map(|fact| format!("@raft g 1 {fact}\n")).concat();
    let leads =
        format!("(call $print (i32.const 300) (i32.const {})) (call $sleep (i64.const 9000000000))", facts.len());
    let steps = "{ at = '1s', do = 'kill', node = 'S1' }, { at = '2s', do = 'restart', node = 'S1' }";
    let folder = folder(&format!("nodes = 1\nfor = '3s'\nprogram.wasm = 'server.wasm'\nstep = [{steps}]"));
    // The second process ends, because the file exists.
    let create_new = 5;
    folder.write(
        "server.wasm",
        module(&format!("(data (i32.const 300) {facts:?}) {}", with_file("wal", create_new, &leads))),
    );

    let (said, _) = folder.command("run @c.toml --format json");
    let account = account(&said);
    // The picture of an account draws a crown on a leader. Only the first span of time may have one.
    let crowns = Vec::from_iter(account["spans"].as_array().unwrap().iter().map(|span| span["phase"]["leader"] == 1));
    assert!(crowns.len() > 2 && crowns[0] && !crowns[1..].contains(&true), "{account}");
}
