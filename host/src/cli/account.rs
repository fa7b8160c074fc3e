//! Builds and prints the accounts of failures, for a single run and for a search of many seeds.
//!
//! The *account* of a violation (a [`Breach`]) lists the few events that led to it. Failures with the same *cause*
//! differ only in details, so one example of each cause becomes a [`Case`]. The [`Explainer`] treats it in two phases:
//!
//! 1. It runs the failing *plan*, the scenario with its seed, once or twice more, and builds the account.
//! 2. It runs *trials*: many changed plans, which show the faults that the failure needs. With `--likelihood`, they
//!    also show the events between which the failure became certain.
//!
//! The trials take much longer, so the user gets all accounts before the first trial.

use super::paint::{BAD, BOLD, FAINT, wrap};
use super::waiting::Waiting;
use super::{Environment, Error, cached_accounts, interrupts};
use crate::cluster::{Built, Nodes};
use crate::environment::quoted;
use crate::{Summary, debug};
use raftbox_check::Breach;
use raftbox_event::EventNumber;
use raftbox_explain::failure::{FailureAccount, WRONG};
use raftbox_scenario::judgement::{Failure, first_breach};
use raftbox_scenario::plan::Header;
use raftbox_tools::hunt::causes::Cause;
use raftbox_tools::likelihood::Likelihood;
use raftbox_tools::search::examples;
use serde::Serialize;
use std::io::{self, Write};

/// The questions about a failure that need many runs.
#[derive(clap::Args, Clone, Debug, Default)]
pub(super) struct Questions {
    /// Find the events between which the first failure became certain; this needs some hundred runs
    #[arg(long, help_heading = "Output")]
    pub(super) likelihood: bool,
}

/// The account of a seed.
#[derive(Clone, Debug, Serialize)]
pub(super) struct SeedAccount {
    /// The seed.
    pub(super) seed: u64,
    /// The event of the failure.
    pub(super) event: EventNumber,
    #[serde(flatten)]
    pub(super) account: FailureAccount,
    /// With `--likelihood`: `samples`, `runs`, and the `points` of the curve, with `rare` and `certain` among them. A point has
    /// `events`, `at_us` and `failed`.
    likelihood: Option<Likelihood>,
}

/// Builds the accounts of failures, by running their plans again.
pub(super) struct Explainer<'a> {
    pub(super) nodes: &'a Nodes,
    pub(super) threads: usize,
    pub(super) environment: &'a Environment,
    /// The writer for progress messages.
    pub(super) err: &'a mut dyn Write,
}

/// A violation that gets an account.
pub(super) struct Case<'a> {
    header: Header,
    breach: &'a Breach,
    /// All failures of its run.
    failures: &'a [Failure],
    wants_likelihood: bool,
}

impl Case<'_> {
    /// Whether its violation is an example of this cause.
    pub(super) fn has_cause(&self, cause: &Cause) -> bool {
        self.failures
            .iter()
            .any(|failure| failure.cause == cause.first.cause && failure.breach.as_ref() == Some(self.breach))
    }
}

/// Returns a case for each cause of a plan's failures. `--likelihood` applies only to the first one.
pub(super) fn cases_of_run<'a>(header: &Header, failures: &'a [Failure], questions: &Questions) -> Vec<Case<'a>> {
    let mut cases = Vec::new();
    for breach in examples::to_explain_in_run(&header.plan.scenario, failures) {
        let wants_likelihood = questions.likelihood && cases.is_empty();
        cases.push(Case { header: header.clone(), breach, failures, wants_likelihood });
    }
    cases
}

/// Returns the cases of the commonest causes of a search. `--likelihood` applies only to its first failing seed.
pub(super) fn cases_of_search<'a>(built: &Built, summary: &'a Summary, questions: &Questions) -> Vec<Case<'a>> {
    let likelihood_seed = if questions.likelihood { summary.first() } else { None };
    let mut cases = Vec::new();
    for (seed, breach) in examples::to_explain(summary, likelihood_seed) {
        let wants_likelihood = likelihood_seed == Some(seed) && cases.is_empty();
        cases.push(Case { header: built.header(seed), breach, failures: &summary.failures[&seed], wants_likelihood });
    }
    cases
}

impl Explainer<'_> {
    /// Prints and returns an account for each cause of a plan's failures.
    pub(super) fn explain_run(
        &mut self,
        header: &Header,
        failures: &[Failure],
        questions: &Questions,
        out: &mut dyn Write,
    ) -> Result<Vec<SeedAccount>, Error> {
        self.explain_cases(&cases_of_run(header, failures, questions), out)
    }

    /// Explains one of the violations of a plan, and prints nothing. Returns `None` after an interrupt.
    pub(super) fn explain_violation(
        &mut self,
        header: Header,
        breach: &Breach,
        failures: &[Failure],
    ) -> Result<Option<SeedAccount>, Error> {
        let case = Case { header, breach, failures, wants_likelihood: false };
        Ok(self.explain_cases(&[case], &mut io::sink())?.pop())
    }

    /// Prints and returns the accounts of the commonest causes of a search.
    pub(super) fn explain_search(
        &mut self,
        built: &Built,
        summary: &Summary,
        questions: &Questions,
        out: &mut dyn Write,
    ) -> Result<Vec<SeedAccount>, Error> {
        if interrupts::received().is_some() {
            return Ok(Vec::new());
        }
        self.explain_cases(&cases_of_search(built, summary, questions), out)
    }

    /// Returns the account of a case, without its trials. Returns `None` after an interrupt.
    pub(super) fn build_account(&self, case: &Case<'_>) -> Result<Option<SeedAccount>, Error> {
        let Case { header, breach, failures, .. } = case;
        let _progress = self.environment.show_progress(&format!("explaining seed {}", header.plan.seed));
        let account = self.nodes.account(header, breach, failures, self.environment, interrupts::stop_flag())?;
        let mut seed_account = account.map(|account| SeedAccount::new(header, account));
        if let Some(SeedAccount { seed, account, .. }) = &mut seed_account
            && debug::can_open(self.nodes, &header.plan.scenario)
        {
            account.offer_debugger(debugger_command(&format!("--seed {seed}"), breach, failures));
        }
        Ok(seed_account)
    }

    /// Prints all accounts, and then the results of their trials. An interrupt leaves out the remaining accounts.
    fn explain_cases(&mut self, cases: &[Case<'_>], out: &mut dyn Write) -> Result<Vec<SeedAccount>, Error> {
        out.flush()?;

        let mut accounts = Vec::new();
        for case in cases {
            let Some(seed_account) = self.build_account(case)? else { break };
            writeln!(out, "\n{BOLD}{}{BOLD:#}", title(seed_account.seed))?;
            print_rows(seed_account.account.rows_of_run(), self.environment, out)?;
            accounts.push(seed_account);
            if interrupts::received().is_some() {
                break;
            }
        }

        // The trials of a single account continue it. Those of several need to name their failures.
        let has_several = accounts.len() > 1;
        if has_several {
            writeln!(out, "\n{BOLD}Trials{BOLD:#}")?;
        }
        for (seed_account, case) in accounts.iter_mut().zip(cases) {
            self.run_trials(seed_account, case)?;
            let mut rows = seed_account.account.rows_of_trials();
            if has_several {
                for (_, _, text) in &mut rows {
                    text.insert_str(0, &format!("seed {}, {}: ", seed_account.seed, case.breach.property));
                }
            }
            print_rows(rows, self.environment, out)?;
        }
        Ok(accounts)
    }

    /// Runs changed plans, to find the faults that a failure needs, and the events between which it became certain.
    pub(super) fn run_trials(&mut self, seed_account: &mut SeedAccount, case: &Case<'_>) -> Result<(), Error> {
        let Case { header, breach, .. } = case;
        let stop = interrupts::stop_flag();

        // First leave out the suspected faults, and then the unusual choices of the seed.
        let progress = self.environment.show_progress(&format!("trying seed {} with fewer faults", header.plan.seed));
        let needed_faults = self.nodes.try_suspects(header, &seed_account.account, self.threads, stop)?;
        seed_account.account.needed = self.nodes.try_usual_choices(header, needed_faults, stop)?;
        drop(progress);

        if case.wants_likelihood {
            let mut waiting = Waiting::new(self.environment, self.err);
            let progress = &mut |runs| waiting.update(|| format!("measuring the likelihood: {runs} runs"));
            seed_account.likelihood = self.nodes.measure_likelihood(header, breach, self.threads, progress, stop)?;
            seed_account.account.certain = seed_account.likelihood.as_ref().map(Likelihood::words);
        }

        if interrupts::received().is_none() {
            cached_accounts::keep(self.nodes, header, seed_account, self.environment);
        }
        Ok(())
    }
}

impl SeedAccount {
    pub(super) fn new(header: &Header, account: FailureAccount) -> Self {
        Self { seed: header.plan.seed, event: account.breach.event, account, likelihood: None }
    }

    /// Returns the account as the content of `findings.json`, which the page reads.
    pub(super) fn to_findings_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("it has no maps")
    }

    /// Prints the account with its trials, after an empty line.
    pub(super) fn print(&self, title: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "\n{BOLD}{title}{BOLD:#}")?;
        print_rows(self.account.rows(), environment, out)
    }
}

/// Returns the command that opens a violation in the debugger. `run_flag` chooses its run, which has these failures.
pub(super) fn debugger_command(run_flag: &str, breach: &Breach, failures: &[Failure]) -> String {
    // By default, the debugger ends with the first violation.
    let is_later = first_breach(failures).is_some_and(|first| first.event < breach.event);
    let property_flag = if is_later { format!(" --property {}", quoted(&breach.property)) } else { String::new() };
    format!("raftbox debug {run_flag}{property_flag}")
}

/// Returns the account of a cause, if it has one. That of a shrunk walk has another seed, but the same property.
pub(super) fn account_of<'a>(cause: &Cause, accounts: &'a [SeedAccount]) -> Option<&'a FailureAccount> {
    let of_property = || accounts.iter().filter(|one| one.account.property == cause.first.property);
    let only = of_property().next().filter(|_| of_property().count() == 1 && accounts.len() == 1);
    of_property().find(|one| one.seed == cause.seed).or(only).map(|one| &one.account)
}

/// Returns the title of the account of a seed.
pub(super) fn title(seed: u64) -> String {
    format!("Account of seed {seed}")
}

/// Prints rows of an account, and flushes them. A row has a label, such as a time, a mark and a sentence.
pub(super) fn print_rows(
    rows: Vec<(String, char, String)>,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    for (label, mark, text) in rows {
        let style = match (mark, label.as_str()) {
            // The wrong step and the broken rule stand out. A row without a label adds to the one above it.
            (WRONG, _) => BAD,
            (_, "broken") => BOLD,
            (_, "") => FAINT,
            _ => anstyle::Style::new(),
        };
        writeln!(out, "{FAINT}{label:>10}{FAINT:#}  {style}{mark} {}{style:#}", wrap(&text, 14, environment.width))?;
    }
    out.flush()
}
