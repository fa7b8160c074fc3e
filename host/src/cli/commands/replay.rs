//! `replay FILE`: runs a saved run again, and compares it with its recording.
//!
//! A run file has a *plan*, which is a scenario with a seed, and a *digest*, a hash of all events. Most files also
//! have the events and the code of the nodes. The command prints one of three runs:
//!
//! | case | printed run | is a difference a failure? |
//! |---|---|---|
//! | usually | the replay with the recorded code | yes |
//! | `--current` | the same plan with the current code | no |
//! | a run of an earlier release that diverges | the recorded events | yes |
//!
//! Each violation gets an *account*: the few events that led to it. Nodes are either *guests*, written for raftbox,
//! or ordinary *programs*.

use crate::Error;
use crate::cli::arguments::replay::Args;
use crate::cli::output::deferred::output_if;
use crate::cli::output::{bug_report, difference, json, replay};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::difference::FirstDifference;
use crate::cli::results::last_failure::NO_FAILURE;
use crate::cli::results::replay::{Comparison, Mode};
use crate::cli::results::report::Report;
use crate::cli::work::difference::with_all_events;
use crate::cli::work::watch::Watch;
use crate::cli::work::{self, explainer};
use crate::cli::{exit_code, interrupts};
use crate::cluster::guests::Guests;
use crate::cluster::{Nodes, Servers, with_engine};
use crate::compat::{divergence, releases, v0_1_1};
use crate::environment::{ENDS_SEEDS, Environment, quoted};
use raftbox_event::printable;
use raftbox_event::trace::Keep;
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::judgement::first_breach;
use raftbox_scenario::plan::Header;
use raftbox_sim::stacks;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::masking::Secrets;
use raftbox_tools::run_file::{PackedGuest, RunFile};
use raftbox_tools::search::{Conclusion, examples};
use std::io::Write;
use std::path::Path;
use std::sync::atomic::Ordering;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    // Without a file, `repeat.rs` runs the last failure, if there is one.
    let file = args.run.as_deref().ok_or_else(|| wrong(NO_FAILURE))?;
    replay_file(file, args, environment, out)
}

/// Replays a saved run of any release, and returns the exit code.
fn replay_file(path: &Path, args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    bug_report::check_files(&args.bug_report)?;

    let conclusion = if v0_1_1::is_cluster_run(path) {
        // Such a file has no events, so the report gets no account.
        write_bug_report(path, args, &[], &Secrets::default(), out)?;
        let flags = v0_1_1::Flags {
            has_unsupported: args.guest.is_some() || args.current || args.output.lists_events(),
            is_json: args.output.format.is_json(),
            is_quiet: args.output.quiet,
        };
        v0_1_1::replay(path, flags, environment, out)?
    } else {
        replay_run_file(path, args, environment, out)?
    };
    Ok(exit_code::of_conclusion(conclusion))
}

fn replay_run_file(
    path: &Path,
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<Conclusion, Error> {
    let output = &args.output;
    let file = &files::read_run(path)?;
    let recorded_header = &file.header();
    let nodes = if args.current {
        current_nodes(file, path, args, environment, &mut output_if(output.format.is_text(), out))?
    } else {
        Nodes::from_run_file(path, file, args.guest.as_deref(), environment)?
    };
    let engine = nodes.engine()?;

    // A header has the hashes of the nodes' code, so `--current` needs a new header.
    let header = if args.current { &nodes.header(recorded_header.plan.clone()) } else { recorded_header };
    let mut watch = Watch::new(&nodes, header, output, environment, out);
    watch.print_title()?;
    let mode = choose_mode(args, file, &nodes)?;
    let finished = with_engine!(engine.clone(), |engine| match mode {
        Mode::Repeat => watch.replay(engine, file),
        Mode::Current => watch.run_plan(engine, &header.bytes(), Keep::All),
        Mode::Diverged { .. } => watch.show_recorded_events(file),
    })?;
    let report = watch.finish(finished)?;
    report.check_settings_accepted()?;

    let wants_accounts = output.has_account() || args.bug_report.report.is_some();
    let accounts = match wants_accounts.then(|| explain(path, file, &mode, &report, &nodes, environment)) {
        // A signal can abort a program in the middle of its turn. The accounts are then dropped, but the verdict is
        // still printed.
        Some(result) if !ENDS_SEEDS.load(Ordering::Relaxed) => result?,
        _ => Vec::new(),
    };

    // A diverged run shows the recorded events, so its digest proves nothing.
    let recorded_digest = file.head.digest;
    let is_same =
        !matches!(mode, Mode::Diverged { .. }) && recorded_digest.is_none_or(|digest| digest == report.digest());
    let difference = match &mode {
        Mode::Repeat if is_same => None,
        Mode::Repeat => Some(work::difference::of_failed_replay(file, &report.record, &engine)?),
        Mode::Current => {
            let recorded = with_all_events(path, file.clone(), None, environment)?;
            work::difference::between(&recorded, &report.record, &engine)?
        }
        Mode::Diverged { difference, .. } => Some(FirstDifference::clone(difference)),
    };
    let conclusion = if is_same || args.current { report.conclusion() } else { Conclusion::Failure };
    let recorded_release =
        releases::that_recorded(kept_releases::release_of_run(recorded_header), file.head.raftbox_run);
    let comparison = Comparison {
        mode,
        recorded_digest,
        recorded_release,
        is_same,
        difference,
        has_programs: nodes.guests().is_none(),
    };

    if output.format.is_json() {
        let mut json = json::run(&report, &accounts, conclusion);
        json.first_difference = Some(comparison.difference.as_ref().map(difference::json));
        json.replayed = Some(replay::json(&comparison, &recorded_header.plan.scenario));
        json::print_run(&report, &json, out)?;
    } else {
        replay::print_report(&report, &accounts, output, environment, out)?;
        replay::print_comparison(&comparison, report.digest(), environment, out)?;
    }

    write_bug_report(path, args, &accounts, &nodes.secrets(&header.plan.scenario), out)?;
    if output.is_brief() {
        replay::print_ending(path, &report, conclusion, out)?;
    }
    Ok(conclusion)
}

/// Chooses the run to print. For a file of an earlier release, this can need a replay of its own.
fn choose_mode(args: &Args, file: &RunFile, nodes: &Nodes) -> Result<Mode, Error> {
    if args.current {
        return Ok(Mode::Current);
    }
    let Some(divergence) = divergence::find(file, nodes)? else { return Ok(Mode::Repeat) };
    let difference = work::difference::of_failed_replay(file, &divergence.replay, &nodes.engine()?)?;
    Ok(Mode::Diverged { difference: Box::new(difference), correction: divergence.correction })
}

/// Writes the bug report, if the user wants one. It names this replay as the command that repeats each failure.
fn write_bug_report(
    path: &Path,
    args: &Args,
    accounts: &[SeedAccount],
    secrets: &Secrets,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let current = if args.current { " --current" } else { "" };
    let command = format!("raftbox replay {}{current}", quoted(&path.to_string_lossy()));

    let mut accounts = Vec::from_iter(accounts.iter().map(|seed_account| seed_account.account.clone()));
    for account in &mut accounts {
        account.command = Some(command.clone());
    }
    bug_report::write(&args.bug_report, accounts.iter(), secrets, &mut output_if(args.output.format.is_text(), out))
}

/// Returns the accounts of the violations in the printed run.
fn explain(
    path: &Path,
    file: &RunFile,
    mode: &Mode,
    report: &Report<'_>,
    nodes: &Nodes,
    environment: &Environment,
) -> Result<Vec<SeedAccount>, Error> {
    let failures = &report.failures();
    if first_breach(failures).is_none() {
        return Ok(Vec::new());
    }

    // The failures are not printed yet, so a signal must end only the runs below.
    interrupts::ends_seeds_at_once();

    // An account needs all events. If the printed run has not kept them, another replay does.
    let uses_file_events = matches!(mode, Mode::Diverged { .. });
    let has_events = uses_file_events || report.record.trace.keep() == Keep::All;
    let record = if has_events { &report.record } else { &nodes.replay(file, Keep::All)? };
    let events =
        || if uses_file_events { Box::new(file.events()) as stacks::Events<'_> } else { Box::new(record.trace.iter()) };

    let header = &file.header();
    let mut accounts = Vec::new();
    for breach in examples::to_explain_in_run(&header.plan.scenario, failures) {
        let mut account = nodes.account_from_events(header, &events, breach, failures, [], environment)?;

        // The debugger opens no run file of guests, because that file does not name their crates.
        if !uses_file_events && nodes.guests().is_none() && crate::debug::can_open(nodes, &header.plan.scenario) {
            let run_flag = format!("--run {}", quoted(&path.to_string_lossy()));
            account.offer_debugger(explainer::debugger_command(&run_flag, breach, failures));
        }
        accounts.push(SeedAccount::new(header, account));
    }
    Ok(accounts)
}

/// Returns the nodes of `--current`: programs from their sources, the built-in node, or the guest in the arguments.
fn current_nodes(
    file: &RunFile,
    path: &Path,
    args: &Args,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Nodes, Error> {
    let header = &file.header();
    let scenario = &header.plan.scenario;
    if scenario.has_programs() {
        if file.head.masked_digest.is_some() {
            return Err(wrong(
                "--current: this run comes from a page or a link, which hides the values of env and headers; ask for its run file",
            ));
        }
        if args.guest.is_some() {
            return Err(wrong("--guest is a Raft node, and this is a run of programs"));
        }
        check_sources_exist(scenario)?;
        return Servers::build(scenario, environment, warnings).map(Nodes::Programs);
    }

    // `--guest` replaces the main module. Other modules, such as an old build, stay those of the run file.
    let read_module = |name: &str| match &args.guest {
        Some(guest) if scenario.guest.as_deref() == Some(name) => files::read(guest, "guest"),
        _ => recorded_module(file, header, name).ok_or_else(|| {
            wrong(format!("{}: this run file does not contain the module {}", path.display(), printable(name)))
        }),
    };
    let guests = Guests::read_with(scenario, args.guest.as_deref(), environment, read_module)?;
    Nodes::compile_guests(guests, scenario, environment)
}

fn check_sources_exist(scenario: &Scenario) -> Result<(), Error> {
    for (_, path) in scenario.programs().flat_map(|(_, program)| program.sources()) {
        if !path.exists() {
            let path = printable(&path.to_string_lossy()).into_owned();
            return Err(wrong(format!(
                "--current: there is no {path}; run this in the folder in which the run was saved"
            )));
        }
    }
    Ok(())
}

/// Unpacks a module from a run file. The header has the hashes in the order in which the scenario has the names.
fn recorded_module(file: &RunFile, header: &Header, name: &str) -> Option<Vec<u8>> {
    let index = header.plan.scenario.guests().iter().position(|known| *known == Some(name))?;
    let sha256 = header.guests.get(index)?;
    file.guests().iter().find(|packed| packed.sha256 == *sha256).and_then(PackedGuest::unpack)
}
