//! Refuses a command line in which two flags would write the same file.
//!
//! For example, `--out a --html ./a` is an error. The check finds such flags by their heading in the help, so a new
//! flag needs no line here.

use super::bug_report;
use super::test::{FAILURE_FILES, JUNIT};
use crate::Error;
use clap::error::ErrorKind;
use clap::{ArgMatches, Command, Parser};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The heading of the help under which each flag with an output file stands.
const HEADING: &str = "Files to write";

/// Parses a command line, and checks its outputs.
pub(crate) fn parse<T: Parser>(args: impl IntoIterator<Item = impl Into<OsString> + Clone>) -> Result<T, clap::Error> {
    T::from_arg_matches(&matches(T::command(), args)?)
}

/// Does the same for a command that is put together at run time.
pub(super) fn matches(
    mut command: Command,
    args: impl IntoIterator<Item = impl Into<OsString> + Clone>,
) -> Result<ArgMatches, clap::Error> {
    let matches = command.try_get_matches_from_mut(args)?;
    match collision(&command, &matches) {
        Some(message) => Err(clap::Error::raw(ErrorKind::ArgumentConflict, message + "\n")),
        None => Ok(matches),
    }
}

/// Converts an error of the parser.
pub(super) fn refusal(error: &clap::Error) -> Error {
    wrong(error.to_string().trim_start_matches("error: ").trim())
}

/// Returns the message for the first file that two flags would write.
fn collision(command: &Command, matches: &ArgMatches) -> Option<String> {
    if let Some((name, inner)) = matches.subcommand() {
        return collision(command.find_subcommand(name)?, inner);
    }

    let mut flags_by_file = BTreeMap::new();
    for arg in command.get_arguments().filter(|arg| arg.get_help_heading() == Some(HEADING)) {
        let Ok(Some(path)) = matches.try_get_one::<PathBuf>(arg.get_id().as_str()) else { continue };
        let flag = arg.get_long().unwrap_or_default();
        let mut outputs = vec![path.clone()];
        if flag == "report" {
            outputs.extend(bug_report::picture_files(path));
        } else if flag == "artifacts" {
            let has_own_junit = matches!(matches.try_get_one::<PathBuf>("junit"), Ok(Some(_)));
            let names = FAILURE_FILES.into_iter().chain((!has_own_junit).then_some(JUNIT));
            outputs.extend(names.map(|name| path.join(name)));
        }

        // Several outputs can share a device, such as `/dev/stdout`.
        for file in outputs.iter().filter(|file| !files::is_device(file)) {
            if let Some(other) = flags_by_file.insert(resolved(file), flag).filter(|other| *other != flag) {
                return Some(format!(
                    "--{other} and --{flag} would both write {}; give them different names",
                    file.display()
                ));
            }
        }
    }
    None
}

/// Returns the same path for all spellings of a file, which need not exist.
fn resolved(file: &Path) -> PathBuf {
    let file = Path::new(".").join(file);
    let in_real_folder = || file.file_name().zip(file.parent()).map(|(name, folder)| resolved(folder).join(name));
    file.canonicalize().ok().or_else(in_real_folder).unwrap_or(file)
}
