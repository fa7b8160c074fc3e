//! Benchmarks the workshop, the page in which a visitor edits a Raft in JavaScript. The page suggests several edits
//! that break the Raft (invitations). For each, this measures the time from "Run" until the faulty line is marked.
//!
//! `cargo bench -p raftbox-benches --bench workshop` prints the figures. It needs zig, and Chromium with its driver.

#![allow(dead_code, reason = "the tests of the page use the rest of these modules")]

#[path = "../tests/system/page/browser.rs"]
mod browser;
#[path = "../tests/system/page/stage.rs"]
mod stage;

use serde_json::json;

/// Presses the button that edits the line and runs the script. The time ends after the browser has drawn the verdict.
const MEASURE: &str = "
    $(`#step-${args}`).click();
    await until('became idle', () => $('#stop').hidden);
    const start = performance.now();
    $('#try').click();
    do await new Promise(requestAnimationFrame);
    while ($('#result').dataset.state === 'running');
    await turn();
    const milliseconds = Math.round(performance.now() - start);
    if ($('#result').dataset.state !== 'failed') throw new Error($('#verdict').textContent);
    return [milliseconds, $('.listing :is(.wrong, .near)') !== null, $('#title').textContent];";

fn main() {
    stage::with_browser(|page| {
        // The cluster plays, as it does for most visitors.
        page.devtools("Emulation.setEmulatedMedia", &json!({ "features": [] }));
        page.visit("workshop.html#break");
        let invitations = page.eval("await until('started', () => $('#try')); return $('#steps').children.length");
        // `cargo test` only checks that the measurement works.
        let count = if browser::is_benchmark() { invitations.as_u64().unwrap() } else { 1 };

        let mut times = Vec::new();
        for number in 1..=count {
            let (milliseconds, is_marked, question): (u64, bool, String) =
                serde_json::from_value(page.js(MEASURE, &json!(number))).unwrap();
            let remark = if is_marked { "" } else { " (a verdict without a line)" };
            println!("{milliseconds:>6} ms  {question}{remark}");
            times.push(milliseconds);
        }

        times.sort_unstable();
        println!("{count} edits: median {} ms, slowest {} ms", times[times.len() / 2], times[times.len() - 1]);
    });
}
