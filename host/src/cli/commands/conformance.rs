//! `conformance`: runs a node in all situations that raftbox knows, and prints a table.
//!
//! The node is a *guest*, a Raft node written for raftbox. A [`Case`] is one scenario with one seed, and belongs to one
//! of the [`GROUPS`]. A case is *not applicable* if the guest lacks something that it needs. The guest's *declaration*
//! lists its features, and its *arena* is the memory of each node.
//!
//! Worker threads run the cases, and this thread collects their verdicts in [`Results`].

use crate::Error;
use crate::cli::arguments::conformance::Args;
use crate::cli::interrupts;
use crate::cli::output::conformance::Table;
use crate::cli::output::deferred::{DeferredErrors, output_if};
use crate::cli::output::{frame, hints};
use crate::cli::results::conformance::Results;
use crate::cli::results::last_failure::LastFailure;
use crate::cli::work::{last_failure, project};
use crate::cluster::guests::{Guests, declaration};
use crate::cluster::scripts::is_script;
use crate::environment::{ENDS_SEEDS, Environment};
use indicatif::{ProgressBar, ProgressStyle};
use raftbox_event::units::Size;
use raftbox_scenario::Scenario;
use raftbox_scenario::mistake::nearest;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::{Compiled, Wasmtime};
use raftbox_sim::world::turn::Turn;
use raftbox_tools::conformance::{Case, GROUPS, Verdict, cases};
use raftbox_tools::error::wrong;
use raftbox_tools::hunt::Hunt;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io::Write;
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

/// The engines of one thread, by the size of their arena.
type Engines = BTreeMap<u64, Rc<Wasmtime<Turn>>>;

struct JudgedCase {
    index: usize,
    verdict: Verdict,
}

/// The message of a worker thread. It has `None` if a signal has ended the case.
type CaseResult = Result<Option<JudgedCase>, Abort>;

/// Runs the command, and returns its exit code.
pub(crate) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let cases = selected_cases(args)?;
    let guests = Guests::read(&Scenario::default(), args.guest().map(PathBuf::as_path), environment)?;

    // The guest is compiled once for each size of the arena.
    let mut compiled: BTreeMap<u64, Compiled> = BTreeMap::new();
    for Size(arena) in cases.iter().map(|case| case.scenario.arena) {
        if let Entry::Vacant(entry) = compiled.entry(arena) {
            entry.insert(guests.compiled(arena, environment)?);
        }
    }
    let guest_hash = guests.sha256().concat();
    let declaration = raftbox_gate::declaration(guests.modules()[0]);

    let title = format!("{} in {} runs", guests.describe(), cases.len());
    frame::print_title(&title, environment, &mut output_if(args.format.is_text(), out))?;

    // A `Hunt` spreads seeds over threads. Here each of its seeds is the index of a case.
    let stop = AtomicBool::new(false);
    let hunt = Hunt { seeds: 0..cases.len() as u64, shard: 0, shards: 1, jobs: args.jobs.threads(), stop: &stop };
    let create_engines = || -> Result<Engines, Abort> {
        compiled.iter().map(|(arena, compiled)| Ok((*arena, Rc::new(Wasmtime::new(compiled)?)))).collect()
    };
    let run_case = |engines: &mut Engines, index: u64| {
        let index = usize::try_from(index).expect("it is the number of a case");
        let case = &cases[index];
        let verdict = case.judge(&engines[&case.scenario.arena.0], &guest_hash, Some(&declaration), &ENDS_SEEDS)?;
        Ok(verdict.map(|verdict| JudgedCase { index, verdict }))
    };
    let mut results = Results { cases: &cases, verdicts: vec![None; cases.len()] };
    let mut table = Table::new(args, environment);
    interrupts::start_handling();
    let hunt_result = hunt.collect(create_engines, run_case, |receiver| {
        receive_all(&mut results, &mut table, &receiver, environment, &stop, out)
    });

    // The user gets the finished cases even if another one could not run.
    table.print_remainder(&results, out)?;
    if let Some(failure) = first_failure(&results, args) {
        last_failure::remember(&failure, environment, &mut output_if(args.format.is_text() && !args.verbose, out))?;
    }
    out.flush()?;
    project::warn_of_untested_guest(Some(&guests), err)?;
    if args.seeds.end - args.seeds.start == 1
        && let Some(note) = hints::only_seed_note(args.seeds.start)
    {
        writeln!(err, "note: {note}")?;
    }
    hunt_result?;
    Ok(results.exit_code())
}

/// Returns the cases that `--only` selects, fitted to the guest and to `--arena`.
fn selected_cases(args: &Args) -> Result<Vec<Case>, Error> {
    let mut cases = cases(&args.seeds).map_err(|mistake| wrong(mistake.to_string()))?;

    let selects = |name: &str, case: &Case| case.group == name || case.name == name;
    for name in &args.only {
        if !cases.iter().any(|case| selects(name, case)) {
            return Err(unknown_name_error(name, &cases));
        }
    }
    if !args.only.is_empty() {
        cases.retain(|case| args.only.iter().any(|name| selects(name, case)));
    }

    let declaration = args.guest().map(|guest| declaration(guest)).transpose()?;
    for case in &mut cases {
        if let Some(declaration) = &declaration {
            case.scenario.fit_guest(declaration);
        }
        if args.guest().is_some_and(|guest| is_script(guest)) {
            case.scenario.fit_script();
        }
        if let Some(arena) = args.arena {
            case.scenario.arena = arena;
        }
        // The message begins with the key `arena`, which the dashes turn into the flag.
        case.scenario.check().map_err(|mistake| wrong(format!("--{}", mistake.what)))?;
    }
    Ok(cases)
}

fn unknown_name_error(name: &str, cases: &[Case]) -> Error {
    let groups = GROUPS.map(|(group, _)| group);
    let known_names = groups.into_iter().chain(cases.iter().map(|case| case.name.as_str()));
    let hint = match nearest(name, known_names) {
        Some(known) => format!("did you mean {known}?"),
        None => format!("groups: {}", groups.join(", ")),
    };
    wrong(format!("--only: there is no group or scenario {name:?}; {hint}"))
}

/// Takes all results, until the last case has ended. Returns the first error.
fn receive_all(
    results: &mut Results<'_>,
    table: &mut Table<'_>,
    receiver: &Receiver<CaseResult>,
    environment: &Environment,
    stop: &AtomicBool,
    out: &mut DeferredErrors<'_>,
) -> Result<(), Abort> {
    const SIGNAL_POLL_INTERVAL: Duration = Duration::from_millis(100);

    let bar = progress_bar(results.cases.len(), environment);
    let mut result = Ok(());
    let mut failed = 0;
    loop {
        if interrupts::received().is_some() || out.has_failed() {
            stop.store(true, Ordering::Relaxed);
        }

        match receiver.recv_timeout(SIGNAL_POLL_INTERVAL) {
            Ok(Ok(Some(JudgedCase { index, verdict }))) => {
                failed += u64::from(matches!(verdict, Verdict::Violated(_)));
                results.verdicts[index] = Some(verdict);
                bar.inc(1);
                bar.set_message(format!("{failed} failed"));
                // `DeferredErrors` stores a failed write, and reports it at the end.
                bar.suspend(|| drop(table.print_complete_groups(results, out)));
            }
            Ok(Err(abort)) => {
                stop.store(true, Ordering::Relaxed);
                result = result.and(Err(abort));
            }
            Ok(Ok(None)) | Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    bar.finish_and_clear();
    result
}

fn progress_bar(case_count: usize, environment: &Environment) -> ProgressBar {
    if !environment.progress {
        return ProgressBar::hidden();
    }
    let style = ProgressStyle::with_template("{pos} of {len} runs, {msg} {wide_bar}");
    let bar = ProgressBar::new(case_count as u64);
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar())).with_message("0 failed")
}

fn first_failure(results: &Results<'_>, args: &Args) -> Option<LastFailure> {
    results.judged().find_map(|(case, verdict)| match verdict {
        Verdict::Violated(failures) => LastFailure::of_cluster(failures.first()?, args.runs_to_repeat(case)),
        _ => None,
    })
}
