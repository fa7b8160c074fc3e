//! Benchmarks the web page `experiments.html`, which plots statistics of many simulated runs. It measures the time
//! until the first curves appear, and the time from a click on "Run" until 100 more runs are plotted.
//!
//! `cargo bench -p raftbox-benches --bench experiments` prints the figures. It needs Chromium with its driver.

#![allow(dead_code, reason = "the tests of the page use the rest of these modules")]

#[path = "../tests/system/page/browser.rs"]
mod browser;
#[path = "../tests/system/page/stage.rs"]
mod stage;

/// JavaScript that presses the button as soon as the page shows its curves, and returns both times in milliseconds.
/// `turn()` yields to the browser's event loop, so each time ends after the browser has drawn the curves.
const MEASURE: &str = "
    const runs = () => Number($('#count').textContent.replaceAll(',', '').split(' ')[0]);
    await until('showed the curves', () => !$('#page').inert && runs() >= 100);
    await turn();
    const start = performance.now();
    const stored = runs();

    $('#run-prepared').click();
    do await new Promise(requestAnimationFrame);
    while (runs() < stored + 100);
    await turn();
    return [start, performance.now() - start].map(Math.round);";

fn main() {
    // `cargo test` only checks that the measurement works.
    let repetitions = if browser::is_benchmark() { 5 } else { 1 };

    stage::with_browser(|page| {
        for experiment in ["figure-16", "cluster-size", "pre-vote", "leader-crash"] {
            let mut times = [Vec::new(), Vec::new()];
            for _ in 0..repetitions {
                page.visit(&format!("experiments.html#experiment={experiment}"));
                let measured = page.eval(MEASURE);
                for (index, list) in times.iter_mut().enumerate() {
                    list.push(measured[index].as_u64().unwrap());
                }
            }
            for (name, mut list) in ["first curves", "100 more runs"].into_iter().zip(times) {
                list.sort_unstable();
                println!(
                    "{experiment}, {name}: median {} ms, slowest {} ms",
                    list[list.len() / 2],
                    list[list.len() - 1]
                );
            }
        }
    });
}
