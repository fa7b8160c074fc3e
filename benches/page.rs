//! Benchmarks the web page: its frame times, its load time, and its speed of simulation compared with wasmtime.
//!
//! `cargo bench -p raftbox-benches --bench page` prints the figures. It needs Chromium and its driver.
//!
//! The scripts use helpers of `stage.rs`: `over()` waits until the run is simulated to its end, and `go(15)` moves to
//! its 15th second. A `Header` has all that determines a run, such as its scenario and its seed.

#![allow(dead_code, reason = "the tests of the page use the rest of these modules")]

#[path = "../tests/system/page/browser.rs"]
mod browser;
#[path = "../tests/system/page/stage.rs"]
mod stage;

use raftbox_event::Micros;
use raftbox_event::trace::{Keep, Trace};
use raftbox_event::units::{Size, Span, Spans};
use raftbox_explain::view::picture::Picture;
use raftbox_scenario::Setting;
use raftbox_scenario::plan::Header;
use raftbox_test_support::{header, load, recorded, run, wasmtime_with};
use raftbox_tools::run_file::RunFile;
use raftbox_tools::share_link::ShareLink;
use serde_json::json;
use stage::with_page;
use std::rc::Rc;
use std::time::Instant;

/// Returns the number of rounds of a measurement. `cargo test` only checks that it works, so one is enough there.
fn rounds(measured: usize) -> usize {
    if browser::is_benchmark() { measured } else { 1 }
}

/// Returns the number of messages in flight at a time of a run.
fn messages_in_flight(header: &Header, at: Micros) -> usize {
    let recording = recorded(header);
    let mut view = recording.start().clone();
    recording.seek(&mut view, recording.event_at(at).unwrap());
    Picture::new(&recording, &view, at).flights.iter().filter(|flight| flight.flies).count()
}

fn frames_with_seven_nodes_and_two_hundred_messages() {
    with_page(|page| {
        // A latency of half a second, and a heartbeat every 20 ms: each link is full.
        let header = header("calm", 1, |scenario| {
            scenario.nodes = 7;
            scenario.duration = Span(20_000_000);
            scenario.network.latency = Spans { low: Span(490_000), high: Span(510_000) };
            for (name, value) in [("heartbeat", "20ms"), ("election_min", "4s"), ("election_max", "8s")] {
                scenario.node.insert(name.into(), Setting::Text(value.into()));
            }
        });
        let flying = messages_in_flight(&header, 15_000_000);
        page.open(&ShareLink::new(header.plan, &header.guests[0]).encode());
        let javascript = "
            await over();
            await go(15);
            $('#speed').value = 1000;
            $('#speed').dispatchEvent(new Event('change', { bubbles: true }));
            $('#play').click();
            const frame = () => new Promise(requestAnimationFrame);
            const frames = [];
            let before = await frame();
            for (const end = before + 3000; before < end;) {
                const now = await frame();
                frames.push(now - before);
                before = now;
            }
            $('#play').click();
            frames.sort((a, b) => a - b);
            const at = (part) => frames[Math.floor(frames.length * part)];
            const late = frames.filter((frame) => frame > 20).length;
            return { frames: frames.length, median: at(0.5), p95: at(0.95), most: at(0.999), late };";
        let measured = page.eval(javascript);
        println!("frames in ms, with 7 nodes and {flying} messages: {measured}");
        assert!(flying >= 200, "{flying}");
    });
}

fn time_until_the_first_step_can_be_taken() {
    with_page(|page| {
        for rate in [1, 4] {
            page.devtools("Emulation.setCPUThrottlingRate", &json!({ "rate": rate }));
            page.open("scenario=tour&seed=2");
            // The page's own clock counts from the start of the navigation.
            let javascript = "
                const [opened] = performance.getEntriesByType('navigation');
                const [there] = performance.getEntriesByName('interactive');
                return { loaded: Math.round(opened.loadEventEnd), interactive: Math.round(there.startTime) };";
            let measured = page.eval(javascript);
            println!("CPU slowed {rate} times, ms from the navigation: {measured}");
        }
        page.devtools("Emulation.setCPUThrottlingRate", &json!({ "rate": 1 }));
    });
}

#[allow(clippy::disallowed_methods, reason = "the time is the result, and reaches no run")]
fn speed_of_both_engines() {
    with_page(|page| {
        let arena = Size(16 << 20);
        let header = load(Span(4_000_000), arena);
        let plan = RunFile::of(header.clone(), &Trace::new(&header.bytes(), Keep::Nothing)).write();
        let javascript = "
            const { Plan, Run } = await import('/raftbox.js');
            const run = new Run(Plan.read(new Uint8Array(args)));
            const start = performance.now();
            while (run.step(5000)) {}
            const micros = Math.round((performance.now() - start) * 1000);
            const turns = Number(run.turns());
            run.free();
            return { turns, micros };";
        let engine = wasmtime_with(arena);

        let mut turns = 0;
        let mut browser_micros = u128::MAX;
        let mut wasmtime_micros = u128::MAX;
        // The engines alternate, so that other work on the machine slows both alike.
        for _ in 0..rounds(7) {
            let result = page.browser.run(javascript, &json!(plan)).unwrap();
            turns = result["turns"].as_u64().unwrap();
            browser_micros = browser_micros.min(result["micros"].as_u64().unwrap().into());
            let start = Instant::now();
            run(Rc::clone(&engine), &header, Keep::All).unwrap();
            wasmtime_micros = wasmtime_micros.min(start.elapsed().as_micros());
        }

        let share = 100 * wasmtime_micros / browser_micros.max(1);
        println!("{turns} turns: the page {browser_micros} us, wasmtime {wasmtime_micros} us, {share} % of its speed");
        assert!(turns > 1000);
    });
}

/// Measures how soon the home page and a lesson start to play on a slow phone.
fn time_until_the_first_picture_moves() {
    with_page(|page| {
        page.devtools("Network.enable", &json!({}));
        // The throughput is in bytes per second, and -1 removes the limit.
        let speed = |bytes: i64| json!({ "offline": false, "latency": 40, "downloadThroughput": bytes, "uploadThroughput": bytes });
        page.devtools("Network.emulateNetworkConditions", &speed(500_000));
        page.devtools("Network.setCacheDisabled", &json!({ "cacheDisabled": true }));
        page.devtools("Emulation.setCPUThrottlingRate", &json!({ "rate": 4 }));
        let javascript = "
            await until('moved', () => performance.getEntriesByName('interactive').length);
            const at = (name) => Math.round(performance.getEntriesByName(name)[0].startTime);
            const bytes = performance.getEntriesByType('resource').reduce((sum, { transferSize }) => sum + transferSize, 0);
            const [text] = performance.getEntriesByName('first-contentful-paint').map(({ startTime }) => Math.round(startTime));
            return { text, drawn: at('drawn'), interactive: at('interactive'), bytes };";
        for address in ["index.html", "lesson.html#lesson=figure-8"].repeat(rounds(5)) {
            page.visit(address);
            println!("{address} at 4 Mbit/s, CPU slowed 4 times, ms: {}", page.eval(javascript));
        }
        page.devtools("Emulation.setCPUThrottlingRate", &json!({ "rate": 1 }));
        page.devtools("Network.emulateNetworkConditions", &speed(-1));
        page.devtools("Network.setCacheDisabled", &json!({ "cacheDisabled": false }));
    });
}

fn main() {
    time_until_the_first_picture_moves();
    frames_with_seven_nodes_and_two_hundred_messages();
    time_until_the_first_step_can_be_taken();
    speed_of_both_engines();
}
