//! Shrinks one failing run, and prints the result: as a scenario file, as numbered steps, or as JSON.
//!
//! The library returns a [`Shrunk`], the smallest plan that it has found with the same violation. A [`ShrunkRun`] adds
//! its *account*, the few events that lead to the violation, and the other data of its text.
//!
//! A *walk* is a run of random *large steps*, such as "S2 times out until it leads". If a result has only such steps,
//! each one gets a [`Row`] with the logs of the nodes after it.

use crate::cli::account::{Explainer, SeedAccount};
use crate::cli::json::Line;
use crate::cli::paint::{BAD, BOLD, FAINT, print_marked, wrap};
use crate::cli::waiting::Waiting;
use crate::cli::{Environment, Error, interrupts};
use crate::cluster::{Built, with_engine};
use crate::compat::releases;
use crate::environment::ENDS_SEEDS;
use crate::environment::quoted;
use raftbox_event::printable;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::Header;
use raftbox_tools::hunt::judge;
use raftbox_tools::shrink::{Shrunk, shrunk_header, told};
use raftbox_tools::steps::{self, Row};
use serde_json::json;
use std::io::Write;
use std::path::Path;

/// A seed whose walk violates a property.
#[derive(Clone, Copy)]
pub(in crate::cli) struct FailingWalk<'a> {
    pub(in crate::cli) seed: u64,
    pub(in crate::cli) property: &'a str,
}

/// The parts of a shrunk run that its files need, such as its page.
pub(in crate::cli) struct ShrunkExample {
    pub(in crate::cli) header: Header,
    pub(in crate::cli) account: Option<SeedAccount>,
}

/// A shrunk run, with everything that its text says.
pub(in crate::cli) struct ShrunkRun {
    pub(in crate::cli) shrunk: Shrunk,
    /// The seed of the original run.
    pub(in crate::cli) seed: u64,
    /// The name of the original scenario.
    scenario_name: String,
    /// The flag that selects the user's node, with a leading space, or nothing.
    guest_flag: String,
    /// The release that made the run, if it is an earlier one.
    release: Option<&'static str>,
    /// Whether an interrupt ended the shrinking early.
    pub(super) is_interrupted: bool,
    /// The account of the result, with the faults that it needs.
    pub(in crate::cli) seed_account: Option<SeedAccount>,
    /// Its large steps with the logs after each.
    pub(in crate::cli) rows: Vec<Row>,
}

impl ShrunkRun {
    /// Shrinks a walk.
    pub(in crate::cli) fn of_walk(
        built: &Built,
        walk: FailingWalk<'_>,
        explainer: &mut Explainer<'_>,
    ) -> Result<Option<Self>, Error> {
        Self::find(explainer, &built.header(walk.seed), Some(walk.property), built.changes.guest.as_deref())
    }

    /// Shrinks a run, and keeps its violation of `property`, or its first one. `guest` is only for the printed command.
    ///
    /// Returns `None` if the run violates nothing, or a signal came before any result.
    pub(super) fn find(
        explainer: &mut Explainer<'_>,
        header: &Header,
        property: Option<&str>,
        guest: Option<&Path>,
    ) -> Result<Option<Self>, Error> {
        Self::find_and_save(explainer, header, property, guest, &mut |_| ())
    }

    /// Does the same, and passes each better result to `save`.
    pub(super) fn find_and_save(
        explainer: &mut Explainer<'_>,
        header: &Header,
        property: Option<&str>,
        guest: Option<&Path>,
        save: &mut dyn FnMut(&Shrunk),
    ) -> Result<Option<Self>, Error> {
        let Explainer { nodes, threads, environment, .. } = *explainer;
        let stop = interrupts::stop_flag();

        let mut waiting = Waiting::new(environment, explainer.err);
        let on_progress = &mut |best: &Shrunk, is_better: bool| {
            if is_better {
                save(best);
            }
            waiting.update(|| format!("shrinking: {} runs, {}", best.runs, describe_size(best)));
        };
        let shrunk = nodes.shrink(header, property, environment, threads, on_progress, stop)?;
        drop(waiting);
        let Some(shrunk) = shrunk else { return Ok(None) };

        // The rows and the account need further runs, so an interrupt leaves them out.
        let is_interrupted = interrupts::received().is_some();
        let mut rows = Vec::new();
        let mut seed_account = None;
        if !is_interrupted {
            let header = &shrunk_header(header, shrunk.plan.clone());
            if shrunk.is_row() {
                rows = with_engine!(nodes.engine()?, |engine| steps::follow(engine, header))?;
            }
            seed_account = explain(explainer, header, &shrunk)?;
        }

        let guest_flag = guest.map(|guest| format!(" --guest {}", quoted(&guest.to_string_lossy())));
        Ok(Some(Self {
            shrunk,
            seed: header.plan.seed,
            scenario_name: printable(&header.plan.scenario.name).into(),
            guest_flag: guest_flag.unwrap_or_default(),
            release: kept_releases::release_of_run(header).and_then(releases::version_if_outdated),
            is_interrupted,
            seed_account,
            rows,
        }))
    }

    pub(in crate::cli) fn into_example(self, built: &Built) -> ShrunkExample {
        ShrunkExample { header: shrunk_header(&built.header(self.seed), self.shrunk.plan), account: self.seed_account }
    }

    /// Returns the result as a scenario file.
    fn to_toml(&self) -> String {
        told(&self.shrunk, &format!("Shrunk from {}, seed {}.", self.scenario_name, self.seed))
    }

    /// Prints the result as a scenario file. All other lines are comments, so the user can redirect the output.
    pub(super) fn print_scenario(&self, out: &mut dyn Write) -> Result<(), Error> {
        if self.is_interrupted {
            writeln!(out, "{FAINT}# Interrupted: this is the best result so far.{FAINT:#}")?;
        }
        writeln!(out, "{FAINT}# {}; {} runs.{FAINT:#}", describe_size(&self.shrunk), self.shrunk.runs)?;
        let command = format!("raftbox run ./FILE.toml{}", self.guest_flag);
        writeln!(out, "{FAINT}# To see the violation, save this as FILE.toml: {command}{FAINT:#}")?;
        if let Some(release) = self.release {
            let note = format!("The node of raftbox {release} made this run; the current node may not have this bug.");
            writeln!(out, "{FAINT}# {note}{FAINT:#}")?;
        }

        if let Some(SeedAccount { account, .. }) = &self.seed_account {
            writeln!(out, "{FAINT}#{FAINT:#}")?;
            for line in account.to_string().lines() {
                writeln!(out, "{FAINT}#{FAINT:#}{line}")?;
            }
            writeln!(out, "{FAINT}#{FAINT:#}")?;
        }

        // The steps get no width, because the rest of a wrapped line would be no comment.
        for line in self.step_lines(None) {
            writeln!(out, "{FAINT}#{FAINT:#} {line}")?;
        }
        Ok(out.write_all(self.to_toml().as_bytes())?)
    }

    /// Prints the large steps for people, and then the scenario file.
    pub(super) fn print_steps(&self, environment: &Environment, out: &mut dyn Write) -> Result<(), Error> {
        let Shrunk { plan, property, what: message, before, .. } = &self.shrunk;
        let width = environment.width;

        writeln!(out, "\n{BOLD}Seed {}, shrunk from {before} steps to {}{BOLD:#}", self.seed, self.shrunk.len())?;
        let mut settings = vec![format!("{} nodes", plan.scenario.nodes)];
        settings.extend(plan.scenario.node.iter().map(|(key, value)| format!("{key} = {value}")));
        let legend = format!("{}. {}", settings.join(", "), steps::LEGEND);
        writeln!(out, "{FAINT}{}{FAINT:#}\n", wrap(&printable(&legend), 0, width))?;
        for line in self.step_lines(width) {
            writeln!(out, "{line}")?;
        }

        // The steps stand for most of the account. It adds only the node's wrong action, with its source lines.
        if let Some(SeedAccount { account, .. }) = &self.seed_account {
            for line in account.chain.iter().filter(|line| line.is_wrong()) {
                writeln!(out, "{BAD}{} {}{BAD:#}", line.mark, wrap(&line.text, 2, width))?;
                for source in &line.source {
                    writeln!(out, "  {FAINT}{}{FAINT:#}", wrap(&source.text, 2, width))?;
                }
            }
        }
        print_marked('✗', BAD, &format!("{property}: {message}"), width, out)?;

        let command = format!("raftbox run ./FILE.toml{}", self.guest_flag);
        writeln!(out, "\n{FAINT}# Save this as FILE.toml, and run it: {command}{FAINT:#}")?;
        Ok(writeln!(out, "{}", self.to_toml())?)
    }

    /// Returns the numbered large steps, each with the nodes and the violations after it.
    fn step_lines(&self, width: Option<usize>) -> Vec<String> {
        let mut lines = Vec::new();
        for (number, row) in (1..).zip(&self.rows) {
            lines.push(format!("{number:>2}. {}", wrap(&printable(&row.sentence()), 4, width)));
            for node in row.lines() {
                lines.push(format!("      {node}"));
            }
            for violation in row.violation_lines() {
                lines.push(format!("    {}", wrap(&printable(&violation), 6, width)));
            }
        }
        lines
    }

    /// Returns the result as a line of JSON.
    pub(super) fn json(&self) -> Line {
        Line::ShrunkRun {
            shrunk: self.shrunk.property.clone(),
            seed: self.seed,
            steps: self.shrunk.len(),
            before: self.shrunk.before,
            runs: self.shrunk.runs,
            interrupted: self.is_interrupted,
            toml: self.to_toml(),
            accounts: Vec::from_iter(self.seed_account.clone()),
            rows: self.rows.iter().map(|row| json!({ "step": row.sentence(), "nodes": row.lines() })).collect(),
        }
    }
}

/// Returns the account of a result, with the faults that it needs. `header` is that of the result.
fn explain(explainer: &Explainer<'_>, header: &Header, shrunk: &Shrunk) -> Result<Option<SeedAccount>, Error> {
    let nodes = explainer.nodes;
    let failures = with_engine!(nodes.engine()?, |engine| judge(engine, header))?.failures;
    let mut breaches = failures.iter().filter_map(|failure| failure.breach.as_ref());
    let Some(breach) = breaches.find(|breach| breach.property == shrunk.property) else { return Ok(None) };
    // The first Ctrl-C only ends the shrinking, and its best result still gets an account.
    let account = nodes.account(header, breach, &failures, explainer.environment, &ENDS_SEEDS)?;
    let Some(mut account) = account else { return Ok(None) };

    // Large steps are only counted. Any other plan runs again without each of its faults.
    let stop = interrupts::stop_flag();
    let needed_faults = if shrunk.is_row() {
        Some(format!("{} of its {} steps; this is the shrunk run", shrunk.len(), shrunk.before))
    } else {
        nodes.find_needed_faults(header, explainer.threads, stop)?.map(|needed| needed.words())
    };
    account.needed = nodes.try_usual_choices(header, needed_faults, stop)?;
    Ok(Some(SeedAccount::new(header, account)))
}

/// Returns a text such as `4 steps of 60, 3 nodes, 1 client`.
fn describe_size(shrunk: &Shrunk) -> String {
    let scenario = &shrunk.plan.scenario;
    let client_count = if scenario.has_programs() { scenario.client_programs() } else { scenario.clients.count };
    let has_random_requests = shrunk.makes_up() && !scenario.has_programs();

    let steps = format_count(shrunk.len(), "step");
    let nodes = format_count(scenario.nodes as usize, "node");
    let clients = format_count(client_count as usize, "client");
    let requests = if has_random_requests { " with random requests" } else { "" };
    format!("{steps} of {}, {nodes}, {clients}{requests}", shrunk.before)
}

fn format_count(count: usize, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
