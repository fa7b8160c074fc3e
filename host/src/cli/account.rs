//! Builds and prints the accounts of failures. It runs a failing plan again to find the faults that it needs, and for `--likelihood`.

use super::paint::{BAD, BOLD, FAINT, wrap};
use super::waiting::Waiting;
use super::{Environment, Error, interrupts};
use crate::Summary;
use crate::cluster::{Built, Nodes};
use raftbox_check::Breach;
use raftbox_explain::failure::{FailureAccount, WRONG};
use raftbox_scenario::judgement::Failure;
use raftbox_scenario::plan::Header;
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
pub(super) struct Explained {
    /// The seed.
    pub(super) seed: u64,
    /// The event of the failure.
    pub(super) event: u64,
    #[serde(flatten)]
    pub(super) account: FailureAccount,
    /// With `--likelihood`: `samples`, `runs`, and the `points` of the curve, with `rare` and `certain` among them. A point has
    /// `events`, `at_us` and `failed`.
    likelihood: Option<Likelihood>,
}

/// Builds the accounts of failures, by running their plans again.
pub(super) struct Inquirer<'a> {
    pub(super) nodes: &'a Nodes,
    pub(super) threads: usize,
    pub(super) environment: &'a Environment,
    /// The writer for progress messages.
    pub(super) err: &'a mut dyn Write,
}

impl Inquirer<'_> {
    /// Returns an account for each cause of a plan's failures. `--likelihood` applies only to the first one.
    pub(super) fn explain(
        &mut self,
        header: &Header,
        failures: &[Failure],
        questions: &Questions,
    ) -> Result<Vec<Explained>, Error> {
        let mut all = Vec::new();
        for breach in examples::of_run(&header.plan.scenario, failures) {
            let questions = &Questions { likelihood: questions.likelihood && all.is_empty() };
            all.extend(self.explain_one(header, breach, failures, questions)?);
        }
        Ok(all)
    }

    /// Explains one of the violations of a plan. Returns `None` after an interrupt.
    pub(super) fn explain_one(
        &mut self,
        header: &Header,
        breach: &Breach,
        failures: &[Failure],
        questions: &Questions,
    ) -> Result<Option<Explained>, Error> {
        let Some(mut account) = self.nodes.account(header, breach, failures, self.environment)? else {
            return Ok(None);
        };
        let faults = self.nodes.try_suspects(header, &account, self.threads, interrupts::ends_search())?;
        account.needed = self.nodes.try_sorted_listings(header, faults, interrupts::ends_search())?;
        let mut explained = Explained::new(header, account);
        if questions.likelihood {
            let mut waiting = Waiting::new(self.environment, self.err);
            let progress = &mut |runs| waiting.tell(|| format!("measuring the likelihood: {runs} runs"));
            explained.likelihood =
                self.nodes.likelihood(header, breach, self.threads, progress, interrupts::ends_search())?;
            explained.account.certain = explained.likelihood.as_ref().map(Likelihood::words);
        }
        Ok(Some(explained))
    }

    /// Explains the shortest run of the most frequent causes of a search. `--likelihood` applies only to its first failing seed.
    pub(super) fn explain_search(
        &mut self,
        built: &Built,
        summary: &Summary,
        questions: &Questions,
    ) -> Result<Vec<Explained>, Error> {
        let (asked, mut all) = (summary.first().filter(|_| questions.likelihood), Vec::new());
        for (seed, breach) in examples::to_explain(summary, asked) {
            if interrupts::received().is_none() {
                let questions = Questions { likelihood: Some(seed) == asked && all.is_empty() };
                all.extend(self.explain_one(&built.header(seed), breach, &summary.failures[&seed], &questions)?);
            }
        }
        Ok(all)
    }
}

impl Explained {
    pub(super) fn new(header: &Header, account: FailureAccount) -> Self {
        Self { seed: header.plan.seed, event: account.breach.event, account, likelihood: None }
    }

    /// Returns the account as the content of `findings.json`, which the page reads.
    pub(super) fn findings(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("it has no maps")
    }

    /// Prints it after an empty line.
    pub(super) fn tell(&self, title: &str, environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
        writeln!(out, "\n{BOLD}{title}{BOLD:#}")?;
        for (word, mark, text) in self.account.rows() {
            let style = match (mark, word.as_str()) {
                (WRONG, _) => BAD,
                (_, "broken") => BOLD,
                (_, "") => FAINT,
                _ => anstyle::Style::new(),
            };
            writeln!(out, "{FAINT}{word:>10}{FAINT:#}  {style}{mark} {}{style:#}", wrap(&text, 14, environment.width))?;
        }
        Ok(())
    }
}

/// Prints the accounts of some seeds.
pub(super) fn tell_each(all: &[Explained], environment: &Environment, out: &mut dyn Write) -> io::Result<()> {
    all.iter().try_for_each(|one| one.tell(&format!("Account of seed {}", one.seed), environment, out))
}
