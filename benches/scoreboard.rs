//! Prints the scoreboard of broken nodes: how soon `raftbox hunt deep` and `raftbox hunt chaos` find each, on one thread.
//!
//! `cargo run --release -p raftbox-benches --bin scoreboard` tries all of them. Arguments can name some, or other modules by their
//! paths, and a number gives each hunt that many seconds. `known` instead shrinks the run that each patch names, and fails if 40 steps
//! or more are left.

use raftbox::Cluster;
use raftbox_mutants::{Mutant, all, build, here};
use raftbox_test_support::on_all_cores;
use raftbox_test_support::scoreboard::{Broken, each};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The first seed of each range.
const RANGES: [u64; 3] = [0, 1_000_000, 2_000_000];
/// The seconds of each hunt, and those of `chaos` if `deep` has found the node.
const SECONDS: [u64; 2] = [30, 5];

/// The result of one hunt.
struct Attempt {
    time: Duration,
    /// The failing seed, and its first violated property.
    found: Option<(u64, String)>,
}

impl Attempt {
    fn new(scenario: &str, guest: &Path, first: u64, seconds: u64) -> Result<Self, raftbox::Error> {
        let cluster = Cluster::built_in(scenario)?.guest(guest);
        let search = cluster.search(first..first + RANGES[1]).jobs(1).fail_fast();
        let summary = search.budget(Duration::from_secs(seconds)).run()?;
        let found = summary.failed.first_key_value().map(|(seed, broken)| (*seed, broken[0].property.clone()));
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

    fn cell(&self) -> String {
        self.time_to_find()
            .map_or_else(|| format!(">{}", self.time.as_secs()), |time| format!("{:.2}", time.as_secs_f64()))
    }
}

/// The attempts of `deep` and `chaos` in each range, and the steps of the first shrunk walk.
struct Score {
    attempts: Vec<[Attempt; 2]>,
    steps: Option<usize>,
}

fn score(guest: &Path, [long, short]: [u64; 2]) -> Result<Score, raftbox::Error> {
    let mut attempts = Vec::new();
    for first in RANGES {
        let deep = Attempt::new("deep", guest, first, long)?;
        let chaos = Attempt::new("chaos", guest, first, if deep.found.is_some() { short } else { long })?;
        attempts.push([deep, chaos]);
    }
    let shrink = |(seed, _): &(u64, String)| {
        Cluster::built_in("deep")?.guest(guest).shrink(*seed, guest.with_extension("shrunk.toml"))
    };
    let text = attempts.iter().find_map(|[deep, _]| deep.found.as_ref()).map(shrink).transpose()?.flatten();
    Ok(Score { attempts, steps: text.map(|text| text.matches("{ do = ").count()) })
}

/// Prints the table, and for each range the number of nodes that each hunt has found, with the median and the longest time.
fn print(scores: &[(&PathBuf, Score)]) {
    println!("| node | `deep` (s) | `chaos` (s) | first violation | steps |\n|---|---|---|---|---|");
    for (guest, Score { attempts, steps }) in scores {
        let cells = |hunt: usize| Vec::from_iter(attempts.iter().map(|both| both[hunt].cell())).join(" / ");
        let property = attempts.iter().flatten().find_map(|one| one.found.as_ref()).map_or("", |(_, name)| name);
        let (name, steps) = (guest.file_stem().unwrap_or_default().display(), steps.map(|steps| steps.to_string()));
        println!("| `{name}` | {} | {} | {property} | {} |", cells(0), cells(1), steps.unwrap_or_default());
    }
    for (range, first) in RANGES.into_iter().enumerate() {
        for (name, hunts) in [("deep", 0..1), ("chaos", 1..2), ("together", 0..2)] {
            // Two hunts that run side by side need twice the time of the quicker one.
            let time = |both: &[Attempt]| {
                Some(both.iter().filter_map(Attempt::time_to_find).min()? * u32::try_from(both.len()).ok()?)
            };
            let mut times =
                Vec::from_iter(scores.iter().filter_map(|(_, score)| time(&score.attempts[range][hunts.clone()])));
            times.sort();
            let [median, longest] = [times.get(scores.len() / 2), times.last()]
                .map(|time| time.map_or("none".into(), |time| format!("{:.2} s", time.as_secs_f64())));
            println!(
                "from seed {first}, {name}: {} of {}, median {median}, longest {longest}",
                times.len(),
                scores.len()
            );
        }
    }
}

/// Shrinks the run that each patch names.
fn small(mutants: &[Mutant], guests: &BTreeMap<String, Vec<u8>>) {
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
    let seconds = arguments.iter().find_map(|argument| argument.parse().ok()).map_or(SECONDS, |seconds| [seconds; 2]);
    let is_known = arguments.iter().any(|argument| argument == "known");
    arguments.retain(|argument| argument != "known" && argument.parse::<u64>().is_err());
    let mut modules = Vec::from_iter(arguments.iter().map(PathBuf::from).filter(|path| path.is_file()));
    let all = all(here())?;
    let mut mutants = all.clone();
    mutants.retain(|mutant| mutant.is_broken() && (arguments.is_empty() || arguments.contains(&mutant.name)));
    if mutants.len() + modules.len() < arguments.len() {
        return Err("an argument is neither a broken node nor a file".into());
    }
    let guests = build(here(), &all, Some(&Vec::from_iter(mutants.iter().map(|mutant| mutant.name.as_str()))))?;
    if is_known {
        small(&mutants, &guests);
        return Ok(());
    }
    let folder = here().join("target/scoreboard");
    std::fs::create_dir_all(&folder)?;
    for Mutant { name, .. } in &mutants {
        let module = folder.join(name).with_extension("wasm");
        std::fs::write(&module, &guests[name])?;
        modules.push(module);
    }
    let scores = on_all_cores(modules.iter(), |module| score(module, seconds).map(|score| (module, score)));
    print(&scores.into_iter().collect::<Result<Vec<_>, _>>()?);
    Ok(())
}
