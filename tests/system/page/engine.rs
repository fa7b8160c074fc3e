//! Tests the web page's simulation engine in a real browser: it must make the same runs as wasmtime, event for event.
//! `page.rs` tests the user interface.
//!
//! A `Header` has all inputs of a run: its *plan* (the scenario, the seed and the interventions) and the hashes of its
//! *guests*, the WebAssembly modules of the nodes. A *turn* is one call into a guest, and the *arena* is a guest's
//! memory. `Span` counts microseconds.

use super::browser::Browser;
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::units::{Size, Span};
use raftbox_event::{Cause, Decision, Event};
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::Step;
use raftbox_scenario::{LIBRARY, Scenario};
use raftbox_sim::simulation::Record;
use raftbox_test_support::{header, hostile, run, wasmtime_with, wasmtime_with_budget};
use raftbox_tools::run_file::RunFile;
use serde_json::{Value, json};

/// Hands the page's browser to `test`.
fn with_page(test: impl FnOnce(&Browser)) {
    super::stage::with_page(|page| test(page.browser));
}

/// Returns a run file with only the header, and no events.
fn plan(header: &Header) -> Vec<u8> {
    RunFile::of(header.clone(), &Trace::new(&header.bytes(), Keep::Nothing)).write()
}

/// Returns the result of a run, in the form that `in_page` returns too.
fn outcome(record: &Record, turns: u64) -> Value {
    json!({ "digest": record.trace.digest().to_string(), "events": record.trace.events(), "turns": turns })
}

/// JavaScript that creates `run` from the run file `args.file`. `args.guest`, if given, replaces the built-in guest.
const OPEN: &str = "
    const { Plan, Run } = await import('/raftbox.js');
    const plan = Plan.read(new Uint8Array(args.file));
    const { admit } = await import('/guest.js');
    const guest = args.guest ? await admit(new Uint8Array(args.guest), plan.arena()) : undefined;
    const run = new Run(plan, guest);";

/// Runs a header's plan in the page, to the end.
fn in_page(browser: &Browser, header: &Header, guest: Option<&[u8]>) -> Result<Value, String> {
    let script = format!(
        "{OPEN}
        try {{
            while (run.step(5000)) {{}}
            return {{ digest: run.digest(), events: Number(run.events()), turns: Number(run.turns()) }};
        }} finally {{
            run.free();
        }}"
    );
    browser.run(&script, &json!({ "file": plan(header), "guest": guest }))
}

/// Returns short, named runs of each random built-in scenario, under three fault profiles and with four seeds. Faults
/// are more frequent than usual, so that a short run still has many.
fn headers() -> Vec<(String, Header)> {
    let mut headers = Vec::new();
    // A scenario with expected results tells a fixed story, and is left out.
    let tells = |name: &str| Scenario::built_in(name, None).is_ok_and(|scenario| scenario.expect.is_some());
    headers.extend((1..=4).map(|seed| (format!("deep, seed {seed}"), header("deep", seed, |_| ()))));
    for (name, _) in LIBRARY.iter().filter(|(name, _)| !tells(name) && *name != "deep") {
        for profile in ["calm", "lossy", "chaos"] {
            for seed in 1..=4 {
                let header = header(name, seed, |scenario| {
                    *scenario = Scenario::built_in(name, Some(profile)).unwrap();
                    let long = *name == "tour" && seed == 1;
                    scenario.duration = Span(if long { 12_000_000 } else { 3_000_000 });
                    scenario.settle = Span(2_000_000);
                    scenario.arena = Size(scenario.arena.0.min(8 << 20));
                    (scenario.faults.from, scenario.faults.until) = (Span(300_000), Span(2_500_000));
                    if let Some(crash) = &mut scenario.faults.crash {
                        crash.every = Span(150_000);
                    }
                    if let Some(pause) = &mut scenario.faults.pause {
                        pause.every = Span(700_000);
                    }
                    let faults = &mut scenario.faults;
                    for often in [&mut faults.sync_fails, &mut faults.write_fails, &mut faults.full, &mut faults.stall]
                    {
                        often.iter_mut().for_each(|fault| fault.every = Span(1_500_000));
                    }
                    faults.rot.iter_mut().for_each(|rot| rot.every = Span(1_500_000));
                    faults.swarm &= seed == 4;
                });
                headers.push((format!("{name} over {profile}, seed {seed}"), header));
            }
        }
    }
    headers
}

#[test]
fn the_page_makes_the_same_runs() {
    with_page(|browser| {
        let headers = headers();
        assert!(headers.len() >= 60);
        let (mut crashes, mut pauses, mut torn, mut disks) = (0, 0, 0, 0);
        for (name, header) in headers {
            let (record, turns) = run(wasmtime_with(header.plan.scenario.arena), &header, Keep::All).unwrap();
            assert_eq!(in_page(browser, &header, None), Ok(outcome(&record, turns)), "{name}");
            for (_, event) in record.trace.iter() {
                match event {
                    Event::Cause(Cause::Decide { decision: Decision::Crash, .. }) => crashes += 1,
                    Event::Cause(Cause::Pause { .. }) => pauses += 1,
                    Event::Cause(Cause::Disk { .. } | Cause::Decide { decision: Decision::Failed { .. }, .. }) => {
                        disks += 1;
                    }
                    Event::Cause(Cause::Boot { survivors, .. }) if !survivors.is_empty() => torn += 1,
                    _ => {}
                }
            }
        }
        println!(
            "{crashes} crashes in mid-turn, {pauses} pauses, {torn} boots from a disk with survivors, {disks} disks"
        );
        assert!(crashes >= 40 && pauses >= 20 && torn >= 15 && disks >= 15, "the runs are to be eventful");
    });
}

#[test]
fn where_no_module_can_copy_between_memories_javascript_does() {
    with_page(|browser| {
        let header = header("chaos", 5, |scenario| {
            scenario.duration = Span(3_000_000);
            // No other run has this size, so the page must create a new engine.
            scenario.arena = Size(5 << 20);
        });
        // Pretend that the browser lacks multi-memory: the page's feature test fails.
        let knows_one_memory = "globalThis.asked = 0; WebAssembly.validate = () => { asked++; return false; }";
        browser.run(knows_one_memory, &json!(null)).unwrap();
        let (record, turns) = run(wasmtime_with(header.plan.scenario.arena), &header, Keep::All).unwrap();
        assert_eq!(in_page(browser, &header, None), Ok(outcome(&record, turns)));
        assert_eq!(browser.run("return asked", &json!(null)), Ok(json!(1)), "the page asks what the browser can");
    });
}

/// Runs a header's plan over a foreign guest in wasmtime.
fn in_wasmtime(header: &Header, guest: &[u8]) -> Result<Value, String> {
    let engine = wasmtime_with_budget(guest, header.plan.scenario.arena)?;
    let (record, turns) = run(engine, header, Keep::All).map_err(|abort| abort.to_string())?;
    Ok(outcome(&record, turns))
}

#[test]
fn hostile_guests_end_alike_and_the_page_goes_on() {
    with_page(|browser| {
        let traps = hostile::MISBEHAVING.iter().map(|(name, edits, _)| (*name, *edits));
        for (name, edits) in traps.chain([("halt", hostile::HALTS)]) {
            let guest = hostile::edited(edits);
            let header = hostile::alone(&guest);
            let expected = in_wasmtime(&header, &guest).unwrap();
            assert_eq!(in_page(browser, &header, Some(&guest)), Ok(expected), "guests that {name}");
        }
        for (name, edits, reason) in hostile::UNABLE_TO_START {
            let guest = hostile::edited(edits);
            let thrown = in_page(browser, &hostile::alone(&guest), Some(&guest)).unwrap_err();
            // The page has better words for a call of the host.
            let reason = reason.replace("the host ended the turn", "an import was called outside a turn");
            assert!(thrown.contains(&reason), "guests that {name}: {thrown}");
        }
        let header = header("calm", 1, |scenario| scenario.duration = Span(1_000_000));
        let (record, turns) = run(raftbox_test_support::wasmtime(), &header, Keep::All).unwrap();
        assert_eq!(in_page(browser, &header, None), Ok(outcome(&record, turns)), "the page is as before");
    });
}

#[test]
fn traps_and_log_lines_have_the_same_words_as_in_the_command() {
    const WAKE: &str = r#"(func (export "wake") (; wake ;)"#;
    const SEND: &str = r#"(import "raftbox" "send" (func $send (param i32 i32 i32)))
        (import "raftbox" "log" (func $log (param i32 i32 i32)))"#;
    with_page(|browser| {
        // A trap, an endless loop, and a call of `send` with an invalid buffer.
        for body in ["unreachable", "(loop br 0)", "i32.const 2 i32.const -1 i32.const -1 call $send"] {
            let more = format!("(func $raft::Node::apply {body}) (func $turn (call $raft::Node::apply))");
            let wake =
                r#"(func $wake (export "wake") (call $log (i32.const 3) (i32.const 64) (i32.const 8)) (call $turn)"#;
            let guest = hostile::edited(&[(hostile::IMPORT, SEND), (hostile::MORE, &more), (WAKE, wake)]);
            let header = hostile::alone(&guest);
            let engine = wasmtime_with_budget(&guest, header.plan.scenario.arena).unwrap();
            let (record, _) = run(engine, &header, Keep::Nothing).unwrap();
            let expected: Vec<&str> = record.log.iter().map(|(_, line)| line.line.as_str()).collect();
            assert_eq!(expected[..1], ["a reason"]);
            assert_eq!(expected[2], "in raft::Node::apply, called by turn, wake");
            let script = format!("{OPEN} while (run.step(5000)) {{}} return run.log();");
            let log = browser.run(&script, &json!({ "file": plan(&header), "guest": guest }));
            assert_eq!(log, Ok(json!(expected)), "{body}");
        }
    });
}

#[test]
fn ten_thousand_turns_that_imports_end_leave_nothing_behind() {
    with_page(|browser| {
        let guest = hostile::guest(hostile::SEND, "i32.const 2 i32.const -1 i32.const -1 call $send", "", "");
        let mut header = hostile::alone(&guest);
        header.plan.scenario.duration = Span(20_000_000);
        header.plan.interventions = (1..10_000)
            .map(|n| toml::from_str::<Step>(&format!("at = \"{n}ms\"\ndo = \"restart\"\nnode = \"S1\"")).unwrap())
            .collect();
        let expected = in_wasmtime(&header, &guest).unwrap();
        assert!(expected["turns"].as_u64() > Some(10_000), "{expected}");
        assert_eq!(in_page(browser, &header, Some(&guest)), Ok(expected));
    });
}

#[test]
fn a_run_goes_back_to_a_moment_and_on_as_before() {
    with_page(|browser| {
        let header = header("chaos", 3, |scenario| {
            scenario.duration = Span(8_000_000);
            (scenario.faults.from, scenario.faults.until) = (Span(500_000), Span(7_000_000));
        });
        let script = "
            const moments = [];
            let more = true;
            while (more) {
                moments.push([run.digest(), run.save()]);
                // Looking at a node, and going back and forth, changes nothing.
                for (let node = 1; node <= 5; node++) run.inspect(node);
                const [digest, moment] = moments[moments.length >> 1];
                run.restore(moment);
                if (run.digest() !== digest) throw new Error('a moment has another digest');
                run.restore(moments.at(-1)[1]);
                more = run.step(500);
            }
            const end = () => ({ digest: run.digest(), events: Number(run.events()), turns: Number(run.turns()) });
            const ends = [end()];
            for (const at of [0, moments.length >> 1, moments.length - 1]) {
                run.restore(moments[at][1]);
                while (run.step(2000)) {}
                ends.push(end());
            }
            return { moments: moments.length, ends };";
        let told = browser.run(&[OPEN, script].concat(), &json!({ "file": plan(&header) })).unwrap();
        assert!(told["moments"].as_u64() >= Some(5), "{told}");
        let (record, turns) = run(raftbox_test_support::wasmtime(), &header, Keep::All).unwrap();
        assert_eq!(told["ends"], json!(vec![outcome(&record, turns); 4]));
    });
}

#[test]
fn the_engine_refuses_a_plan_of_another_guest() {
    with_page(|browser| {
        let (file, other) = (plan(&header("calm", 1, |_| ())), hostile::guest("", "", "", ""));
        let thrown = browser.run(OPEN, &json!({ "file": file, "guest": other })).unwrap_err();
        assert!(thrown.starts_with("Error: this run was made with another guest: "), "{thrown}");
    });
}
