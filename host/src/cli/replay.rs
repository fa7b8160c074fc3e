//! `replay FILE`: runs a saved run again, and compares it with its recording.
//!
//! A run file has a *plan*, which is a scenario with a seed, and a *digest*, a hash of all events. Most files also
//! have the events and the code of the nodes. The command prints one of three runs:
//!
//! | case | printed run | is a difference a failure? |
//! |---|---|---|
//! | usually | the replay with the recorded code | yes |
//! | `--current` | the same plan with the current code | no |
//! | a run of an earlier release that *diverges*: it does not repeat | the recorded events | yes |
//!
//! Each violation gets an *account*: the few events that led to it. Nodes are either *guests*, written for raftbox,
//! or ordinary *programs*.

use super::account::{self, SeedAccount};
use super::difference::{FirstDifference, NO_DIFFERENCE, with_all_events};
use super::json::Replayed;
use super::paint::{BAD, FAINT, GOOD};
use super::report::Report;
use super::watch::Watch;
use super::{Environment, Error, OutputOptions, Replay, brief, files, output_if, plan, scope, wrong};
use crate::cluster::guests::Guests;
use crate::cluster::{Nodes, Servers, with_engine};
use crate::compat::{divergence, releases, v0_1_1};
use crate::environment::ENDS_SEEDS;
use crate::environment::quoted;
use raftbox_event::printable;
use raftbox_event::trace::{Digest, Keep};
use raftbox_programs::compat::corrections::Correction;
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::judgement::first_breach;
use raftbox_scenario::plan::Header;
use raftbox_sim::stacks;
use raftbox_tools::run_file::{PackedGuest, RunFile};
use raftbox_tools::search::{Conclusion, examples};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::Ordering;

/// The run that the command prints: a row of the table above.
enum Mode {
    Repeat,
    Current,
    Diverged {
        difference: Box<FirstDifference>,
        /// The correction in a later release that causes the difference, if one does.
        correction: Option<Correction>,
    },
}

/// The comparison of a run with its recording.
struct Comparison {
    mode: Mode,
    recorded_digest: Option<Digest>,
    /// The release that recorded the run, if it is an earlier one.
    recorded_release: Option<&'static str>,
    /// Also `true` if the file has no digest.
    is_same: bool,
    difference: Option<FirstDifference>,
}

/// Replays a saved run of any release, and returns the exit code.
pub(super) fn replay(path: &Path, args: &Replay, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    args.bug_report.check()?;

    let conclusion = if v0_1_1::is_cluster_run(path) {
        // Such a file has no events, so the report gets no account.
        write_bug_report(path, args, &[], out)?;
        let flags = v0_1_1::Flags {
            has_unsupported: args.guest.is_some() || args.current || args.output.lists_events(),
            is_json: args.output.format.is_json(),
            is_quiet: args.output.quiet,
        };
        v0_1_1::replay(path, flags, environment, out)?
    } else {
        replay_run_file(path, args, environment, out)?
    };
    Ok(scope::exit_code(conclusion))
}

fn replay_run_file(
    path: &Path,
    args: &Replay,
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

    // A header has the hashes of the nodes' code, so other code needs another one.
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
        // A signal can abort a program in the middle of its turn. That costs the accounts, but not the verdict.
        Some(result) if !ENDS_SEEDS.load(Ordering::Relaxed) => result?,
        _ => Vec::new(),
    };

    // A diverged run shows the recorded events, so its digest proves nothing.
    let recorded_digest = file.head.digest;
    let is_same =
        !matches!(mode, Mode::Diverged { .. }) && recorded_digest.is_none_or(|digest| digest == report.digest());
    let difference = match &mode {
        Mode::Repeat if is_same => None,
        Mode::Repeat => Some(FirstDifference::of_failed_replay(file, &report.record, &engine)?),
        Mode::Current => {
            let recorded = with_all_events(path, file.clone(), None, environment)?;
            FirstDifference::between(&recorded, &report.record, &engine)?
        }
        Mode::Diverged { difference, .. } => Some(FirstDifference::clone(difference)),
    };
    let conclusion = if is_same || args.current { report.conclusion() } else { Conclusion::Failure };
    let recorded_release =
        releases::that_recorded(kept_releases::release_of_run(recorded_header), file.head.raftbox_run);
    let comparison = Comparison { mode, recorded_digest, recorded_release, is_same, difference };

    if output.format.is_json() {
        let mut json = report.json(&accounts, conclusion);
        json.first_difference = Some(comparison.difference.as_ref().map(FirstDifference::json));
        json.replayed = Some(comparison.json(&recorded_header.plan.scenario));
        report.write_json(&json, out)?;
    } else {
        print_report(&report, &accounts, output, environment, out)?;
        comparison.print(report.digest(), &nodes, environment, out)?;
    }

    write_bug_report(path, args, &accounts, out)?;
    if output.is_brief() {
        print_ending(path, &report, conclusion, out)?;
    }
    Ok(conclusion)
}

/// Chooses the run to print. For a file of an earlier release, this can need a replay of its own.
fn choose_mode(args: &Replay, file: &RunFile, nodes: &Nodes) -> Result<Mode, Error> {
    if args.current {
        return Ok(Mode::Current);
    }
    let Some(divergence) = divergence::find(file, nodes)? else { return Ok(Mode::Repeat) };
    let difference = FirstDifference::of_failed_replay(file, &divergence.replay, &nodes.engine()?)?;
    Ok(Mode::Diverged { difference: Box::new(difference), correction: divergence.correction })
}

impl Comparison {
    fn json(&self, scenario: &Scenario) -> Replayed {
        let corrections = match &self.mode {
            Mode::Diverged { correction: Some(correction), .. } => vec![correction.to_string()],
            _ => Vec::new(),
        };
        Replayed {
            same: self.is_same,
            recorded_digest: self.recorded_digest.map(|digest| digest.to_string()),
            recorded_release: self.recorded_release,
            corrections,
            program: if scenario.has_programs() { Some(scenario.name.clone()) } else { None },
        }
    }

    /// Prints the digest of the printed run, and how that run differs from the recording.
    fn print(
        &self,
        digest: Digest,
        nodes: &Nodes,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let (verdict, style) = match self.mode {
            Mode::Repeat if self.recorded_digest.is_none() => ("(no digest was recorded)", FAINT),
            Mode::Repeat if self.is_same => ("✓ as recorded", GOOD),
            Mode::Repeat => ("✗ not as recorded", BAD),
            Mode::Current if nodes.guests().is_none() => ("(run with the current programs)", FAINT),
            Mode::Current => ("(run with the current node)", FAINT),
            Mode::Diverged { .. } => ("(these are the recorded events; this version runs them differently)", BAD),
        };
        writeln!(out, "{FAINT}digest      {FAINT:#}{digest}  {style}{verdict}{style:#}")?;

        if let Mode::Diverged { correction, .. } = &self.mode {
            match correction {
                Some(correction) => writeln!(out, "{FAINT}corrected   {FAINT:#}{correction}")?,
                None => writeln!(out, "{BAD}✗{BAD:#} no known correction explains the difference")?,
            }
        } else if !self.is_same
            && let Some(recorded_digest) = self.recorded_digest
        {
            writeln!(out, "{FAINT}recorded    {FAINT:#}{recorded_digest}")?;
        }

        let uses_current_node = matches!(self.mode, Mode::Current);
        plan::print_release(self.recorded_release, uses_current_node, out)?;
        match &self.difference {
            Some(difference) => difference.print(["recorded", "now"], environment, out)?,
            None if uses_current_node => writeln!(out, "{NO_DIFFERENCE}")?,
            None => {}
        }
        Ok(())
    }
}

/// Prints the part of the text between the timeline and the digest.
fn print_report(
    report: &Report<'_>,
    accounts: &[SeedAccount],
    output: &OutputOptions,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if output.is_brief() {
        return brief::run::print_replay(report, accounts, environment, out);
    }

    report.print_verdicts(output, environment, out)?;
    for seed_account in accounts {
        seed_account.print(&account::title(seed_account.seed), environment, out)?;
    }
    report.print_statistics(accounts, out)
}

/// Prints the verdict, and the next commands for the file.
fn print_ending(path: &Path, report: &Report<'_>, conclusion: Conclusion, out: &mut dyn Write) -> io::Result<()> {
    brief::run::print_verdict(report, conclusion, out)?;

    let name = quoted(&path.to_string_lossy());
    let serve = format!("raftbox serve {name}");
    let shrink = format!("raftbox shrink {name}");
    let mut next = vec![(serve.as_str(), "shows it in your browser")];
    if first_breach(&report.failures()).is_some() {
        next.push((&shrink, "prints a small scenario"));
    }
    brief::print_next(&next, out)
}

/// Writes the bug report, if the user wants one. It names this replay as the command that repeats each failure.
fn write_bug_report(path: &Path, args: &Replay, accounts: &[SeedAccount], out: &mut dyn Write) -> Result<(), Error> {
    let current = if args.current { " --current" } else { "" };
    let command = format!("raftbox replay {}{current}", quoted(&path.to_string_lossy()));

    let mut accounts = Vec::from_iter(accounts.iter().map(|seed_account| seed_account.account.clone()));
    for account in &mut accounts {
        account.command = Some(command.clone());
    }
    args.bug_report.write(accounts.iter(), &mut output_if(args.output.format.is_text(), out))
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
    super::interrupts::ends_seeds_at_once();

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
            account.offer_debugger(account::debugger_command(&run_flag, breach, failures));
        }
        accounts.push(SeedAccount::new(header, account));
    }
    Ok(accounts)
}

/// Returns the nodes of `--current`: programs from their sources, the built-in node, or the guest in the arguments.
fn current_nodes(
    file: &RunFile,
    path: &Path,
    args: &Replay,
    environment: &Environment,
    warnings: &mut dyn Write,
) -> Result<Nodes, Error> {
    let header = &file.header();
    let scenario = &header.plan.scenario;
    if scenario.has_programs() {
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
