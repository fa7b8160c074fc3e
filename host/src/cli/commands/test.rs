//! `test`: the one command that a user needs. It runs the kept files of a project, and then searches for new failures.
//!
//! It turns its arguments into a request for each kept file and each search, checks them all, and then runs them.
//!
//! | file | contents |
//! |---|---|
//! | `target` | the kept files and the searches that an argument stands for |
//! | `plan` | the requests of a command line |
//! | `kept_request` | the request of a kept file |
//! | `validation` | the checks before the first seed |
//! | `artifacts` | the files that a CI job uploads |
//! | `help` | the flags that apply to the project in this folder |
//!
//! A *kept file* is a regression test from `raftbox keep`. A *search* runs many seeds of the same code.

mod artifacts;
mod help;
mod kept_request;
mod plan;
mod target;
#[cfg(test)]
mod tests;
mod validation;

use super::execute;
use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::batch::Batch;
use crate::cli::output::deferred::DeferredErrors;
use crate::cli::output::paint::{FAINT, format_seed_count, wrap};
use crate::cli::output::{annotation, frame, junit, totals};
use crate::cli::work::seeds;
use crate::cli::{exit_code, interrupts};
use crate::environment::Environment;
use crate::kept::KeptFile;
use plan::{Job, Plan};
use raftbox_event::printable;
use std::ffi::OsString;
use std::io::{self, Write};

/// Runs the jobs of one `raftbox test`, and collects their results.
struct Runner<'a, 'b> {
    batch: Batch,
    /// The name and the exit code of each job that has run.
    results: Vec<(String, u8)>,
    /// Whether a build has failed. The later jobs mostly have the same sources, so they do not run.
    has_failed_build: bool,
    environment: &'a Environment,
    out: &'a mut DeferredErrors<'b>,
    err: &'a mut dyn Write,
}

/// Runs the command, and returns its exit code. `words` is the command line without the word `test`.
pub(crate) fn run(
    words: &[OsString],
    environment: &Environment,
    out: &mut DeferredErrors<'_>,
    err: &mut dyn Write,
) -> Result<u8, Error> {
    let (words, targets) = target::find_all(words);
    if let Some(is_long) = words.help {
        return help::print(&targets.unwrap_or_default(), is_long, out);
    }

    let plan = Plan::new(targets?, &words.flags)?;
    if let Some(folder) = &plan.artifacts {
        artifacts::prepare(folder)?;
    }
    if let Some(request) = validation::check(&plan, environment)? {
        // The search itself reports a failed build, also in its JUnit report and its ledger.
        execute::search(request, environment, out, err)?;
    }
    for note in &plan.notes {
        writeln!(err, "note: {note}")?;
    }

    let batch = Batch::of_searches(plan.requests().count());
    let mut runner = Runner { batch, results: Vec::new(), has_failed_build: false, environment, out, err };
    runner.run_jobs(&plan)?;
    runner.finish(&plan)
}

/// Prints the long help for the project in the current folder.
pub(crate) fn print_help(out: &mut dyn Write) -> Result<u8, Error> {
    let (_, targets) = target::find_all(&[]);
    let is_long = true;
    help::print(&targets.unwrap_or_default(), is_long, out)
}

impl Runner<'_, '_> {
    /// Runs all kept files, also after one has failed, so that a report has the result of each. Then runs the searches.
    fn run_jobs(&mut self, plan: &Plan) -> Result<(), Error> {
        let (kept_files, searches): (Vec<_>, Vec<_>) = plan.jobs.iter().partition(|job| job.kept_file.is_some());
        for job in kept_files {
            self.run_job(job)?;
        }

        if self.exit_code() == exit_code::FAILURE && !searches.is_empty() {
            self.out.flush()?;
            return Ok(writeln!(self.err, "note: a kept file has failed, so raftbox has not searched for other bugs")?);
        }
        for job in searches {
            self.run_job(job)?;
        }
        Ok(())
    }

    /// Runs the requests of a job, up to the first one that does not pass.
    fn run_job(&mut self, job: &Job) -> Result<(), Error> {
        if self.has_failed_build || self.received_signal().is_some() {
            return Ok(());
        }
        let kept_test = job.kept_file.as_ref().filter(|file| file.kept.is_of_test());
        if kept_test.is_some() {
            // The command of a test does not name its file.
            self.out.flush()?;
            writeln!(self.err, "{FAINT}kept{FAINT:#} {}", printable(&job.name))?;
        }

        let mut exit_code = exit_code::SUCCESS;
        for request in &job.requests {
            if exit_code != exit_code::SUCCESS {
                break;
            }
            exit_code = match self.received_signal() {
                Some(signal) => signal.code(),
                None => self.run_request(job, request.clone())?,
            };
        }
        self.results.push((job.name.clone(), exit_code));

        if let Some(KeptFile { kept, .. }) = kept_test
            && exit_code == exit_code::SUCCESS
            && !job.has_users_seeds
        {
            let seeds = format_seed_count(kept.seeds);
            let test = printable(&kept.property);
            self.out.flush()?;
            writeln!(self.err, "{FAINT}·{FAINT:#} {test} ran with the kept schedule in {seeds}, and none failed")?;
        }
        if exit_code == exit_code::SUCCESS && job.kept_file.as_ref().is_some_and(|file| file.kept.unmeasured) {
            self.out.flush()?;
            writeln!(self.err, "note: {} is unmeasured, so it can pass with the bug", printable(&job.name))?;
        }
        Ok(())
    }

    fn run_request(&mut self, job: &Job, mut request: Request) -> Result<u8, Error> {
        if self.exit_code() == exit_code::FAILURE || !self.batch.failures().is_empty() {
            request.outputs.drop_files_of_failure();
        }
        if job.is_printed {
            frame::print_command(&request.runs, request.execution.budget, self.out, self.err)?;
        }

        request.execution.reports.batch = self.batch.next_search(job.kept_file.as_ref());
        let exit_code = match execute::search(&request, self.environment, self.out, self.err) {
            Ok(exit_code) => exit_code,
            Err(error) => self.report_error(job, &request, &error)?,
        };

        // A failure has annotations of its own. Without this one, a pull request would be red for no visible reason.
        if exit_code == exit_code::NO_RESULT && request.execution.reports.annotate {
            let kept_file = job.kept_file.as_ref().map(|file| file.path.as_path());
            annotation::print_no_result(&request.runs.to_string(), kept_file, self.err)?;
        }
        Ok(exit_code)
    }

    /// Prints the error of one search, and returns its exit code. The other searches keep their results.
    fn report_error(&mut self, job: &Job, request: &Request, error: &Error) -> Result<u8, Error> {
        self.out.flush()?;
        frame::print_error(error, self.err);

        if let Error::Build(_) = error {
            self.has_failed_build = true;
        } else {
            // Without this case, the report would be all green. If it cannot be written, the exit code is still no 0.
            let reports = seeds::prepare(&request.execution, &request.runs.seed_range(), &mut io::sink()).reports;
            drop(junit::check_file(&reports).and_then(|()| junit::write_error(&reports, &job.name, error)));
        }
        Ok(exit_code::of_error(error))
    }

    /// Writes the artifacts and the last lines, and returns the exit code.
    fn finish(self, plan: &Plan) -> Result<u8, Error> {
        let exit_code = self.exit_code();
        let Self { batch, results, environment, out, err, .. } = self;
        out.flush()?;

        if let Some(library) = &plan.unused_raft_library {
            let note = format!(
                "note: only tests ran, and no cluster. This project uses {}; `raftbox init` writes a cluster.toml for its servers",
                printable(library)
            );
            writeln!(err, "{}", wrap(&note, 0, environment.width))?;
        }
        if let Some(folder) = &plan.artifacts
            && batch.has_begun()
            && interrupts::received().is_none()
        {
            artifacts::write(folder, &batch.failures(), batch.time_for_artifacts(), environment, err)?;
        }

        if plan.jobs.len() > 1 {
            let is_text = plan.requests().all(Request::is_text);
            totals::print(&results, plan.jobs.len(), exit_code, if is_text { out } else { err })?;
        }
        Ok(exit_code)
    }

    /// Returns the worst exit code so far. Apart from 0, which is a pass, a lower code is worse.
    fn exit_code(&self) -> u8 {
        let codes = self.results.iter().map(|(_, code)| *code).filter(|code| *code != exit_code::SUCCESS);
        let of_signal = || self.received_signal().map(interrupts::Signal::code);
        codes.min().or_else(of_signal).unwrap_or(exit_code::SUCCESS)
    }

    /// Returns the signal that has come after the first search. Before that, a signal ends the process.
    fn received_signal(&self) -> Option<interrupts::Signal> {
        if self.batch.has_begun() { interrupts::received() } else { None }
    }
}
