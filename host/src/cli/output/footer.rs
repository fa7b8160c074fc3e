//! Prints the end of `raftbox run`: how to repeat the run, its files, and how it compares with its link.
//!
//! ```text
//! digest      …                                    a hash of all events
//! saved       1,234 bytes in 7.run                 with --out
//! reproduce   raftbox run chaos --seed 7           with --verbose
//! ```
//!
//! A *link* is a short text from which a run can be repeated. A *challenge* is a task for students in raftbox's web
//! page, and they submit their solution as a link.

use super::difference::{self, NO_DIFFERENCE};
use super::paint::{BAD, FAINT, GOOD, format_thousands};
use super::{hints, json, opened_link, workshop};
use crate::cli::arguments::run::{Args, reproduce_command};
use crate::cli::results::account::SeedAccount;
use crate::cli::results::difference::FirstDifference;
use crate::cli::results::opened_link::OpenedLink;
use crate::cli::results::report::Report;
use crate::cluster::Built;
use crate::environment::Environment;
use crate::tool::Tool;
use crate::{Error, Summary};
use raftbox_event::printable;
use raftbox_teaching::challenge::{self, Attempt};
use raftbox_tools::search::Conclusion;
use std::io::{self, Write};

/// The data that `run` adds to the report: how to repeat the run, and how it compares with its link.
pub(crate) struct Footer<'a> {
    pub(crate) args: &'a Args,
    pub(crate) built: &'a Built,
    pub(crate) report: &'a Report<'a>,
    /// The result of `--link`.
    pub(crate) opened_link: Option<OpenedLink>,
    /// With `--current`, the first event in which the link's own node and the current node differ, if they do.
    pub(crate) difference: Option<FirstDifference>,
    /// The result of `--share`.
    pub(crate) new_link: Option<String>,
    /// Names the user's data in the run file.
    pub(crate) privacy_note: Option<String>,
}

impl Footer<'_> {
    /// Judges the run of a link that belongs to a challenge.
    fn challenge_verdict(&self) -> Option<challenge::Verdict> {
        self.opened_link.as_ref()?;
        Some(Attempt::of(&self.report.header.plan)?.verdict(&self.report.rulings))
    }

    /// Prints the lines below the report.
    pub(crate) fn print_text(
        self,
        run_file_size: Option<u64>,
        environment: &Environment,
        out: &mut dyn Write,
    ) -> Result<(), Error> {
        let Self { args, built, report, .. } = self;
        let challenge_verdict = self.challenge_verdict();
        if let Some(verdict) = &report.stage {
            workshop::print_verdict_of_link(verdict, environment, out)?;
        }
        write!(out, "{}", hints::setting_warnings(&report.header.plan.scenario, &built.changes, environment))?;
        writeln!(out, "{FAINT}digest      {FAINT:#}{}", report.digest())?;

        if let Some(file) = &args.paths.out
            && let Some(size) = run_file_size
        {
            writeln!(out, "{FAINT}saved       {FAINT:#}{} bytes in {}", format_thousands(size), file.display())?;
            if let Some(note) = self.privacy_note {
                writeln!(out, "{note}")?;
            }
        }

        if let Some(opened_link) = self.opened_link {
            opened_link::print(&opened_link, out)?;
        }
        if let Some(challenge::Verdict { challenge, result, message, .. }) = challenge_verdict {
            let (mark, style) = if result == challenge::Outcome::Solved { ('✓', GOOD) } else { ('✗', BAD) };
            writeln!(out, "{FAINT}challenge   {FAINT:#}{style}{mark} {challenge}: {}{style:#}", printable(&message))?;
        }
        match self.difference {
            Some(difference) => difference::print(&difference, ["shared", "now"], environment, out)?,
            None if args.current => writeln!(out, "{NO_DIFFERENCE}")?,
            None => {}
        }

        if !args.output.is_brief() {
            writeln!(out, "{FAINT}reproduce   {FAINT:#}{}", reproduce_command(args, built, report.header.plan.seed))?;
        }
        if let Some(link) = self.new_link {
            writeln!(out, "{FAINT}link        {FAINT:#}{link}")?;
        }
        Ok(())
    }

    /// Prints the report and this data as one object.
    pub(crate) fn print_json(
        self,
        accounts: &[SeedAccount],
        conclusion: Conclusion,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        let Self { args, built, report, .. } = self;
        let seed = report.header.plan.seed;

        let mut run = json::run(report, accounts, conclusion);
        if self.opened_link.is_some() {
            run.first_difference = Some(self.difference.as_ref().map(difference::json));
        }
        run.started = Some(json::Started {
            reproduce: reproduce_command(args, built, seed),
            challenge: self.challenge_verdict(),
            stage: report.stage.as_ref().map(|verdict| serde_json::json!(verdict)),
            saved_contains: self.privacy_note,
            link: self.new_link,
            opened: self.opened_link,
        });
        if built.nodes.guests().is_some() || args.output.lists_events() {
            return json::print_run(report, &run, out);
        }

        // A run of programs also has some keys of a search with only its seed.
        let summary = Summary::from_failures(built.about(Tool::Hunt), 1, [(seed, report.failures())]);
        let search = json::search(&summary, &[]);
        let mut run = serde_json::json!(run);
        run["command"] = summary.about.reproduction_command(seed).into();
        for key in ["program", "seeds", "failed", "wanted", "stopped", "causes", "coverage"] {
            run[key] = search[key].clone();
        }
        writeln!(out, "{run}")
    }
}
