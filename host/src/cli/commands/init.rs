//! `init`: writes the first cluster file of a project, and reports what its servers do without faults.
//!
//! It replaces no file. So after the user has edited the file, a second call only repeats the report. In the files that
//! it writes, it marks each line that has a question for the user.

use crate::Error;
use crate::cli::arguments::init::Args;
use crate::cli::exit_code;
use crate::cli::output::calm_run;
use crate::cli::output::init::{self, MarkedLine};
use crate::cli::output::paint::print_row;
use crate::cli::work::project::CLUSTER_FILE;
use crate::cluster::Recipe;
use crate::environment::Environment;
use crate::init::Draft;
use crate::init::calm_run::CalmRun;
use crate::init::packages::required_raft_library;
use crate::init::text::{ClusterText, line_of_missing_requests};
use crate::init::workflow::{self, Workflow};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::io::Write;
use std::path::Path;

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let mut marked_lines = write_cluster_file(args, environment, out)?;
    if args.ci {
        marked_lines.extend(write_workflow(environment, out)?);
        if let Some(library) = required_raft_library(Path::new(".")) {
            init::print_known_failures(&library, environment, out)?;
        }
    }
    out.flush()?;

    // After a failed build, the marked lines can name its cause.
    let result = CalmRun::of(CLUSTER_FILE, environment, out);
    let is_ready = match &result {
        Ok(run) => {
            let text = files::read_text(Path::new(CLUSTER_FILE), "cluster file")?;
            let requests_todo = line_of_missing_requests(&text).map(|line| format!("{CLUSTER_FILE}:{line}"));
            calm_run::print(run, requests_todo.as_deref(), environment, out)?
        }
        Err(_) => false,
    };

    init::print_marked_lines(&marked_lines, environment, out)?;
    result?;

    init::print_next_commands(is_ready, out)?;
    Ok(exit_code::SUCCESS)
}

fn write_cluster_file(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<Vec<MarkedLine>, Error> {
    let path = Path::new(CLUSTER_FILE);
    if path.symlink_metadata().is_ok() {
        if args.compose.is_some() {
            return Err(wrong(format!(
                "--compose: {CLUSTER_FILE} exists, and `init` replaces no file; remove it first"
            )));
        }
        print_row("unchanged", &format!("{CLUSTER_FILE} exists already"), environment.width, out)?;
        return Ok(Vec::new());
    }

    let progress = environment.show_progress("listing the packages of the project");
    let draft = Draft::of_current_folder(args.compose.as_deref())?;
    drop(progress);
    let file = ClusterText::of(&draft);
    files::create("init", path, file.text().as_bytes())?.keep();

    init::print_draft(&draft, CLUSTER_FILE, environment, out)?;

    Ok(file.questions.into_iter().map(|(line, text)| MarkedLine { file: path.into(), line, text }).collect())
}

fn write_workflow(environment: &Environment, out: &mut dyn Write) -> Result<Option<MarkedLine>, Error> {
    let is_file = true;
    let scenario = Recipe::read(CLUSTER_FILE, is_file, &Default::default())?.scenario;
    let needs_go = scenario.programs().any(|(_, program)| program.go.is_some() || program.go_test.is_some());

    let Workflow { path, text, marked_line } = Workflow::of_current_folder(needs_go)?;
    if path.symlink_metadata().is_ok() {
        print_row("unchanged", &format!("{} exists already", path.display()), environment.width, out)?;
        return Ok(None);
    }
    files::create("init", &path, text.as_bytes())?.keep();
    print_row("wrote", &path.to_string_lossy(), environment.width, out)?;
    Ok(Some(MarkedLine { file: path, line: marked_line, text: workflow::QUESTION.into() }))
}
