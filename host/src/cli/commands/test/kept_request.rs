//! Reads the request of a *kept file*, a regression test from `raftbox keep`.
//!
//! The file of a cluster is itself a scenario. The file of a Go or Rust test stores the words of its command, and the
//! flags of its schedule.
//!
//! Unless the user names it, a kept file gets only the flags that do not change what it tests, such as `--jobs`.

use crate::Error;
use crate::cli::arguments::request::Request;
use crate::cli::arguments::subject_flags;
use crate::cli::results::runs::Runs;
use crate::environment::spaced;
use crate::kept::KeptFile;
use crate::paths::relative_path;
use crate::subject::{GoTests, Subject, split_at_arguments};
use raftbox_tools::error::wrong;
use std::ffi::OsString;
use std::path::Path;

/// Returns the subject of a kept file, still without the words for Go or cargo.
pub(super) fn kind_of_subject(file: &KeptFile) -> Subject {
    let name = file.path.to_string_lossy().into_owned();
    match file.kept.test.first().map(String::as_str) {
        Some("go") => Subject::Go(GoTests::new(Vec::new())),
        Some(_) => Subject::Cargo(Vec::new()),
        None if file.kept.cluster.is_some() => Subject::Cluster(name),
        None => Subject::Scenario(name),
    }
}

/// Returns the request that a kept file stores. It has no seeds yet.
pub(super) fn read(file: &KeptFile) -> Result<Request, Error> {
    let runs = Runs::new(kind_of_subject(file));
    if !file.kept.is_of_test() {
        return Ok(Request::new(runs));
    }

    // `Kept::read` has checked the first two words, `go test` or `cargo test`.
    let mut flags = Vec::from_iter(file.kept.schedule.iter().map(|(key, value)| format!("--{key}={value}").into()));
    flags.extend(file.kept.test.iter().skip(2).map(OsString::from));
    let mut request = subject_flags::parse("raftbox test", runs, &flags)
        .map_err(|error| wrong(format!("{}: {error}", file.path.display())))?;
    enter_folder(file, &mut request.runs.subject)?;
    Ok(request)
}

/// Lets Go or cargo change into the folder of a kept test, because its words have paths from there.
fn enter_folder(file: &KeptFile, subject: &mut Subject) -> Result<(), Error> {
    let folder = relative_path(Path::new("."), &file.resolve(file.kept.folder.as_deref().unwrap_or(".")));
    let (words, flag, path) = match subject {
        Subject::Go(tests) if folder != Path::new(".") => (&mut tests.words, "-C", folder.clone()),
        Subject::Cargo(words) if folder != Path::new(".") => (words, "--manifest-path", folder.join("Cargo.toml")),
        _ => return Ok(()),
    };

    let has_flag = split_at_arguments(words).0.iter().any(|word| word.split('=').next() == Some(flag));
    if has_flag || !path.exists() {
        return Err(wrong(format!("{}: run this kept file in the folder {}", file.path.display(), folder.display())));
    }
    words.splice(..0, [flag.to_owned(), path.to_string_lossy().into_owned()]);
    Ok(())
}

/// Gives a kept file those flags of the user that do not change what it tests.
pub(super) fn share_flags(users_request: &Request, kept: &mut Request) {
    let Request { execution, outputs, .. } = users_request;
    kept.execution.jobs = execution.jobs.clone();
    kept.execution.twice |= execution.twice;
    kept.execution.reports = execution.reports.clone();
    kept.execution.ledger.clone_from(&execution.ledger);
    kept.execution.cover.clone_from(&execution.cover);

    // The kept file can be the first failure, so it gets each file of a failure that it can write.
    if kept.runs.subject.has_test_sources() {
        kept.outputs.save_files.clone_from(&outputs.save_files);
        kept.outputs.shrink.svg.clone_from(&outputs.shrink.svg);
        return;
    }
    kept.outputs.quiet = outputs.quiet;
    kept.outputs.paths = outputs.paths.clone();
    kept.outputs.bug_report = outputs.bug_report.clone();
    if let Subject::Cluster(_) = kept.runs.subject {
        kept.outputs.save_files.clone_from(&outputs.save_files);
        kept.outputs.shrunk_cluster.clone_from(&outputs.shrunk_cluster);
        kept.outputs.harm.clone_from(&outputs.harm);
    }
}

/// Returns the flags that a folder of kept files ignores, as text. A file that they would not write is an error.
pub(super) fn unshared_flags(users_request: &Request) -> Result<String, Error> {
    let Request { runs, execution, outputs } = users_request;
    let unwritten_files =
        [("--pack", &execution.pack), ("--data", &outputs.measuring.data), ("--plot", &outputs.measuring.plot)];
    if let Some((flag, _)) = unwritten_files.iter().find(|(_, file)| file.is_some()) {
        return Err(wrong(format!("{flag} does not apply to a folder of kept files; name one of them instead")));
    }

    let mut flags = String::new();
    if let Some(seeds) = &runs.seeds {
        flags += &format!(" --seeds {}..{}", seeds.start, seeds.end);
    }
    if let Some(budget) = execution.budget {
        flags += &format!(" --budget {budget}");
    }
    flags += &runs.changes.flags();
    if let Subject::Go(GoTests { words, .. }) | Subject::Cargo(words) = &runs.subject {
        flags += &spaced(words);
    }
    Ok(flags)
}
