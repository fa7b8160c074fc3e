//! The time in the experiments from "Run" to the first curve of 100 seeds.
//!
//! `cargo bench -p raftbox-benches --bench experiments` prints the figures. It needs Chromium with its driver.

#![allow(dead_code, reason = "the tests of the page use the rest of these modules")]

#[path = "../tests/system/page/browser.rs"]
mod browser;
#[path = "../tests/system/page/stage.rs"]
mod stage;

/// Presses the button as soon as the page shows it. The time ends after the browser has drawn the curve.
const MEASURE: &str = "
    await until('started', () => !$('#page').inert);
    const start = performance.now();
    $($('#run-prepared').hidden ? '#run-own' : '#run-prepared').click();
    do await new Promise(requestAnimationFrame);
    while (!(Number($('tbody th + td')?.textContent) >= 100));
    await turn();
    return Math.round(performance.now() - start);";

fn main() {
    // `cargo test` only checks that the measurement works.
    let repetitions = if browser::is_benchmark() { 5 } else { 1 };

    stage::with_browser(|page| {
        for experiment in ["figure-16", "cluster-size", "pre-vote", "leader-crash"] {
            let mut times = Vec::new();
            for _ in 0..repetitions {
                page.visit(&format!("experiments.html#experiment={experiment}"));
                times.push(page.eval(MEASURE).as_u64().unwrap());
            }
            times.sort_unstable();
            println!("{experiment}: median {} ms, slowest {} ms", times[times.len() / 2], times[times.len() - 1]);
        }
    });
}
