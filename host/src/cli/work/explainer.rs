//! Builds the accounts of failures, for a single run and for a search of many seeds.
//!
//! The *account* of a violation (a [`Breach`]) lists the few events that led to it. Failures in the same *group*
//! differ only in details, so one example of each group becomes a [`Case`]. The [`Explainer`] treats it in two phases:
//!
//! 1. It builds the account. For that, it can repeat the start of the failing *plan*, the scenario with its seed.
//! 2. It runs *trials*: many changed plans, which show the faults that the failure needs. With `--likelihood`, they
//!    also show the events between which the failure became certain.
//!
//! The trials take much longer, so the user gets all accounts before the first trial. The end of a budget stops
//! both phases, but only after the first account.

use super::cached_accounts;
use crate::cli::arguments::run_files::Questions;
use crate::cli::deadline::{Deadline, EarlyEnd};
use crate::cli::interrupts;
use crate::cli::output::account;
use crate::cli::results::account::SeedAccount;
use crate::cluster::{Built, Nodes};
use crate::environment::{Environment, quoted};
use crate::{Error, Summary, debug};
use raftbox_check::Breach;
use raftbox_scenario::judgement::{Failure, first_breach};
use raftbox_scenario::plan::Header;
use raftbox_tools::hunt::groups::FailureGroup;
use raftbox_tools::likelihood::Likelihood;
use raftbox_tools::search::examples;
use std::io::{self, Write};

/// Builds the accounts of failures, by running their plans again.
pub(crate) struct Explainer<'a> {
    pub(crate) nodes: &'a Nodes,
    pub(crate) threads: usize,
    pub(crate) environment: &'a Environment,
    /// The writer for notes and warnings.
    pub(crate) err: &'a mut dyn Write,
    /// Ends the trials and all other work of this explainer. By default it has no budget.
    pub(crate) deadline: Deadline,
    /// Whether the end of the budget has left out an account or a trial.
    pub(crate) is_out_of_budget: bool,
    has_built_account: bool,
}

/// A violation that gets an account.
pub(crate) struct Case<'a> {
    pub(crate) header: Header,
    pub(crate) breach: &'a Breach,
    /// All failures of its run.
    failures: &'a [Failure],
    /// Whether a search has ended that run early.
    is_shortened: bool,
    wants_likelihood: bool,
}

impl Case<'_> {
    /// Whether the violation of this case is an example of `group`.
    pub(crate) fn has_group(&self, group: &FailureGroup) -> bool {
        self.failures
            .iter()
            .any(|failure| failure.group == group.first.group && failure.breach.as_ref() == Some(self.breach))
    }
}

/// Returns a case for each group of a plan's failures. `--likelihood` applies only to the first one.
pub(crate) fn cases_of_run<'a>(header: &Header, failures: &'a [Failure], questions: &Questions) -> Vec<Case<'a>> {
    let mut cases = Vec::new();
    for breach in examples::to_explain_in_run(&header.plan.scenario, failures) {
        let wants_likelihood = questions.likelihood && cases.is_empty();
        cases.push(Case { header: header.clone(), breach, failures, is_shortened: false, wants_likelihood });
    }
    cases
}

/// Returns the cases of the commonest groups of a search. `--likelihood` applies only to its first failing seed.
pub(crate) fn cases_of_search<'a>(built: &Built, summary: &'a Summary, questions: &Questions) -> Vec<Case<'a>> {
    let likelihood_seed = if questions.likelihood { summary.first() } else { None };
    let mut cases = Vec::new();
    for (seed, breach) in examples::to_explain(summary, likelihood_seed) {
        let wants_likelihood = likelihood_seed == Some(seed) && cases.is_empty();
        let failures = &summary.failed[&seed];
        let is_shortened = summary.tally.shortened.contains(&seed);
        cases.push(Case { header: built.header(seed), breach, failures, is_shortened, wants_likelihood });
    }
    cases
}

impl<'a> Explainer<'a> {
    pub(crate) fn new(nodes: &'a Nodes, threads: usize, environment: &'a Environment, err: &'a mut dyn Write) -> Self {
        let deadline = Deadline::after(None);
        Self { nodes, threads, environment, err, deadline, is_out_of_budget: false, has_built_account: false }
    }

    /// Whether the next account can be built. A signal allows none, and a used budget only the first.
    pub(crate) fn has_time_for_account(&mut self) -> bool {
        if self.has_built_account { self.early_end().is_none() } else { interrupts::received().is_none() }
    }

    /// Returns the reason why the work must end now, and remembers if that is the budget.
    pub(crate) fn early_end(&mut self) -> Option<EarlyEnd> {
        let early_end = self.deadline.early_end();
        self.is_out_of_budget |= early_end == Some(EarlyEnd::Budget);
        early_end
    }

    /// Prints and returns an account for each group of a plan's failures.
    pub(crate) fn explain_run(
        &mut self,
        header: &Header,
        failures: &[Failure],
        questions: &Questions,
        out: &mut dyn Write,
    ) -> Result<Vec<SeedAccount>, Error> {
        self.explain_cases(&cases_of_run(header, failures, questions), out)
    }

    /// Explains one of the violations of a plan, and prints nothing. Returns `None` after an interrupt.
    pub(crate) fn explain_violation(
        &mut self,
        header: Header,
        breach: &Breach,
        failures: &[Failure],
        is_shortened: bool,
    ) -> Result<Option<SeedAccount>, Error> {
        let case = Case { header, breach, failures, is_shortened, wants_likelihood: false };
        Ok(self.explain_cases(&[case], &mut io::sink())?.pop())
    }

    /// Prints and returns the accounts of the commonest groups of a search.
    pub(crate) fn explain_search(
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

    /// Returns the account of a case, without its trials. Returns `None` if the work has ended early.
    pub(crate) fn build_account(&mut self, case: &Case<'_>) -> Result<Option<SeedAccount>, Error> {
        // An account from stored events runs nothing, so it would not notice the flag.
        if !self.has_time_for_account() {
            return Ok(None);
        }

        let Case { header, breach, failures, is_shortened, .. } = case;
        let _progress = self.environment.show_progress(&format!("explaining seed {}", header.plan.seed));
        let grace = (!self.has_built_account).then(|| self.deadline.grace());
        let account =
            self.nodes.account(header, breach, failures, *is_shortened, self.environment, self.deadline.stop_flag())?;
        drop(grace);
        self.has_built_account = true;
        self.is_out_of_budget |= account.is_none() && interrupts::received().is_none();

        let mut seed_account = account.map(|account| SeedAccount::new(header, account));
        if let Some(SeedAccount { seed, account, .. }) = &mut seed_account
            && debug::can_open(self.nodes, &header.plan.scenario)
        {
            account.offer_debugger(debugger_command(&format!("--seed {seed}"), breach, failures));
        }
        Ok(seed_account)
    }

    /// Prints all accounts, and then the results of their trials. An early end leaves out the remaining accounts.
    fn explain_cases(&mut self, cases: &[Case<'_>], out: &mut dyn Write) -> Result<Vec<SeedAccount>, Error> {
        out.flush()?;

        let mut accounts = Vec::new();
        for case in cases {
            let Some(seed_account) = self.build_account(case)? else { break };
            account::print_without_trials(&seed_account, self.environment, out)?;
            accounts.push(seed_account);
            if interrupts::received().is_some() {
                break;
            }
        }

        // The trials of a single account continue it. Those of several need to name their failures.
        let has_several = accounts.len() > 1;
        if has_several {
            account::print_heading("Trials", out)?;
        }
        for (seed_account, case) in accounts.iter_mut().zip(cases) {
            self.run_trials(seed_account, case)?;
            let prefix = if has_several {
                format!("seed {}, {}: ", seed_account.seed, case.breach.property)
            } else {
                String::new()
            };
            account::print_trials(seed_account, &prefix, self.environment, out)?;
        }
        Ok(accounts)
    }

    /// Runs changed plans, to find the faults that a failure needs, and the events between which it became certain.
    pub(crate) fn run_trials(&mut self, seed_account: &mut SeedAccount, case: &Case<'_>) -> Result<(), Error> {
        let Case { header, breach, .. } = case;
        if self.early_end().is_some() {
            return Ok(());
        }
        let stop = self.deadline.stop_flag();

        // First try without the suspected faults. Then try without the legal but rare behaviours of the machine that
        // the seed has chosen. Each trial of an endless loop would pay for that loop again.
        if !breach.is_endless_loop() {
            let _progress =
                self.environment.show_progress(&format!("trying seed {} with fewer faults", header.plan.seed));
            let needed_faults = self.nodes.try_suspects(header, &seed_account.account, self.threads, stop)?;
            seed_account.account.needed = self.nodes.try_usual_choices(header, needed_faults, stop)?;
        }
        if seed_account.account.may_pass_with_stale_reads {
            let _progress =
                self.environment.show_progress(&format!("trying seed {} with stale reads", header.plan.seed));
            self.nodes.try_stale_reads(header, &mut seed_account.account, self.environment, stop)?;
        }

        if case.wants_likelihood {
            let wait = self.environment.show_progress("measuring the likelihood");
            let progress = &mut |runs| wait.set_status(&format!("{runs} runs"));
            seed_account.likelihood = self.nodes.measure_likelihood(header, breach, self.threads, progress, stop)?;
            seed_account.account.certain = seed_account.likelihood.as_ref().map(Likelihood::words);
        }

        // The cache stands for the whole run of a seed, whose account can have more.
        if self.early_end().is_none() && !case.is_shortened {
            cached_accounts::keep(self.nodes, header, seed_account, self.environment);
        }
        Ok(())
    }
}

/// Returns the command that opens a violation in the debugger. `run_flag` chooses its run, which has these failures.
pub(crate) fn debugger_command(run_flag: &str, breach: &Breach, failures: &[Failure]) -> String {
    // By default, the debugger ends with the first violation.
    let is_later = first_breach(failures).is_some_and(|first| first.event < breach.event);
    let property_flag = if is_later { format!(" --property {}", quoted(&breach.property)) } else { String::new() };
    format!("raftbox debug {run_flag}{property_flag}")
}
