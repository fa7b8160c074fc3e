//! Measures how soon `raftbox hunt` finds each mutant, on one thread, and prints a Markdown table.
//!
//! A mutant, or broken node, is the built-in Raft with one planted bug. A hunt runs a scenario with one seed after
//! another until a property is violated. Each mutant is hunted with two scenarios, `deep` and `chaos`, in three ranges
//! of seeds.
//!
//! `cargo run --release -p raftbox-benches --bin mutants` tries all mutants. The optional arguments are:
//!
//! - the names of mutants, or the paths of other WebAssembly nodes, to try only those;
//! - a number, which is the time limit of each hunt in seconds;
//! - `known`, to shrink each mutant's known failing run instead. That fails if 40 steps or more are left.

use raftbox::Cluster;
use raftbox_mutants::{Mutant, all, build, here};
use raftbox_test_support::on_all_cores;
use raftbox_test_support::scoreboard::{Broken, each};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The first seed of each range.
const RANGES: [u64; 3] = [0, 1_000_000, 2_000_000];

/// The time limits of the hunts, in seconds.
#[derive(Clone, Copy)]
struct Limits {
    usual: u64,
    /// The limit of `chaos` if `deep` has already found the bug.
    after_find: u64,
}

const DEFAULT_LIMITS: Limits = Limits { usual: 30, after_find: 5 };

/// The result of one hunt.
struct Attempt {
    time: Duration,
    /// The failing seed, and its first violated property.
    found: Option<(u64, String)>,
}

impl Attempt {
    /// Hunts from the seed `first` on.
    fn new(scenario: &str, guest: &Path, first: u64, seconds: u64) -> Result<Self, raftbox::Error> {
        let cluster = Cluster::built_in(scenario)?.guest(guest);
        let search = cluster.search(first..first + RANGES[1]).jobs(1).fail_fast();
        let summary = search.budget(Duration::from_secs(seconds)).run()?;
        let found = summary.failed.first_key_value().map(|(seed, broken)| (*seed, broken[0].property.clone()));

        // A failure only counts if the correct node passes the same seed.
        if let Some((seed, property)) = &found {
            let control = Cluster::built_in(scenario)?.run(*seed)?;
            assert!(
                control.is_well(),
                "the built-in node also fails seed {seed} of {scenario}, which violates {property}"
            );
        }
        Ok(Self { time: summary.wall, found })
    }

    fn time_to_find(&self) -> Option<Duration> {
        self.found.as_ref().map(|_| self.time)
    }

    /// Formats the seconds for the table: `0.25`, or `>30` if the hunt found nothing.
    fn cell(&self) -> String {
        match self.time_to_find() {
            Some(time) => format!("{:.2}", time.as_secs_f64()),
            None => format!(">{}", self.time.as_secs()),
        }
    }
}

/// The results for one mutant.
struct Score {
    /// For each range of seeds, the hunt with `deep` and the one with `chaos`.
    attempts: Vec<[Attempt; 2]>,
    /// The number of steps in the first failure of `deep`, after shrinking.
    steps: Option<usize>,
}

fn score(guest: &Path, limits: Limits) -> Result<Score, raftbox::Error> {
    let mut attempts = Vec::new();
    for first in RANGES {
        let deep = Attempt::new("deep", guest, first, limits.usual)?;
        let chaos_seconds = if deep.found.is_some() { limits.after_find } else { limits.usual };
        let chaos = Attempt::new("chaos", guest, first, chaos_seconds)?;
        attempts.push([deep, chaos]);
    }

    let shrunk_scenario = match attempts.iter().find_map(|[deep, _]| deep.found.as_ref()) {
        Some((seed, _)) => {
            Cluster::built_in("deep")?.guest(guest).shrink(*seed, guest.with_extension("shrunk.toml"))?
        }
        None => None,
    };
    Ok(Score { attempts, steps: shrunk_scenario.map(|toml| toml.matches("{ do = ").count()) })
}

/// Prints one row for each mutant.
fn print_table(scores: &[(&PathBuf, Score)]) {
    println!("| node | `deep` (s) | `chaos` (s) | first violation | steps |\n|---|---|---|---|---|");
    for (guest, Score { attempts, steps }) in scores {
        let name = guest.file_stem().unwrap_or_default().display();
        let deep = Vec::from_iter(attempts.iter().map(|[deep, _]| deep.cell())).join(" / ");
        let chaos = Vec::from_iter(attempts.iter().map(|[_, chaos]| chaos.cell())).join(" / ");
        let first_find = attempts.iter().flatten().find_map(|attempt| attempt.found.as_ref());
        let property = first_find.map_or("", |(_, property)| property);
        let steps = steps.map(|steps| steps.to_string()).unwrap_or_default();
        println!("| `{name}` | {deep} | {chaos} | {property} | {steps} |");
    }
}

/// Returns the time to the first find if these hunts share one thread. Two hunts need twice the time of the quicker
/// one.
fn shared_time_to_find(hunts: &[Attempt]) -> Option<Duration> {
    let quickest = hunts.iter().filter_map(Attempt::time_to_find).min()?;
    Some(quickest * u32::try_from(hunts.len()).ok()?)
}

/// Prints, for each range of seeds, how many mutants each hunt has found, with the median and the longest time.
fn print_totals(scores: &[(&PathBuf, Score)]) {
    let format_time = |time: Option<&Duration>| match time {
        Some(time) => format!("{:.2} s", time.as_secs_f64()),
        None => "none".into(),
    };
    for (range, first) in RANGES.into_iter().enumerate() {
        for (name, hunts) in [("deep", 0..1), ("chaos", 1..2), ("together", 0..2)] {
            let mut times = Vec::new();
            for (_, score) in scores {
                times.extend(shared_time_to_find(&score.attempts[range][hunts.clone()]));
            }
            times.sort();

            // The median is that of all mutants. One that was not found counts as slowest.
            let median = format_time(times.get(scores.len() / 2));
            let longest = format_time(times.last());
            println!(
                "from seed {first}, {name}: {} of {}, median {median}, longest {longest}",
                times.len(),
                scores.len()
            );
        }
    }
}

/// Shrinks the known failing run of each mutant, and prints how many steps are left.
fn shrink_known_runs(mutants: &[Mutant], guests: &BTreeMap<String, Vec<u8>>) {
    let mut wrong = 0;
    for (name, steps) in each(mutants, guests, |broken: &Broken<'_>| broken.small()) {
        wrong += usize::from(steps.is_err());
        match steps {
            Ok(steps) => println!("{name}: {steps} steps are left"),
            Err(why) => println!("{name}: {why}"),
        }
    }
    assert_eq!(wrong, 0, "so many do not show, or are not small");
}

#[allow(clippy::disallowed_methods, reason = "what is to be tried is the caller's choice; a run is not")]
fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let limits = match arguments.iter().find_map(|argument| argument.parse().ok()) {
        Some(seconds) => Limits { usual: seconds, after_find: seconds },
        None => DEFAULT_LIMITS,
    };
    let is_known = arguments.iter().any(|argument| argument == "known");
    arguments.retain(|argument| argument != "known" && argument.parse::<u64>().is_err());

    // Each remaining argument is a file or the name of a mutant.
    let mut modules = Vec::from_iter(arguments.iter().map(PathBuf::from).filter(|path| path.is_file()));
    let all = all(here())?;
    let mut mutants = all.clone();
    mutants.retain(|mutant| mutant.is_broken() && (arguments.is_empty() || arguments.contains(&mutant.name)));
    if mutants.len() + modules.len() < arguments.len() {
        return Err("an argument is neither a broken node nor a file".into());
    }

    let guests = build(here(), &all, Some(&Vec::from_iter(mutants.iter().map(|mutant| mutant.name.as_str()))))?;
    if is_known {
        shrink_known_runs(&mutants, &guests);
        return Ok(());
    }

    // A hunt loads its node from a file.
    let folder = here().join("target/scoreboard");
    std::fs::create_dir_all(&folder)?;
    for Mutant { name, .. } in &mutants {
        let module = folder.join(name).with_extension("wasm");
        std::fs::write(&module, &guests[name])?;
        modules.push(module);
    }
    let scores = on_all_cores(modules.iter(), |module| score(module, limits).map(|score| (module, score)));
    let scores = scores.into_iter().collect::<Result<Vec<_>, _>>()?;
    print_table(&scores);
    print_totals(&scores);
    Ok(())
}
