//! `--annotate`: prints each group as a workflow command of GitHub Actions, which shows it at its source line.
//!
//! A *group* has failures that differ only in details. Its *account* lists the few events that led to one of
//! them. An annotation looks like this:
//!
//! ```text
//! ::error file=queue_test.go,line=51,title=raftbox%3A TestPop::the message
//! ```

use super::source_files::find_source;
use crate::Summary;
use crate::cli::results::account::{SeedAccount, account_of};
use crate::cluster::Built;
use crate::cluster::scripts::is_script;
use crate::paths::relative_path;
use crate::test::Binary;
use raftbox_scenario::judgement::Failure;
use raftbox_tools::hunt::groups::FailureGroup;
use raftbox_tools::masking::Secrets;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The variable with the root of the repository, from which GitHub reads the paths.
const WORKSPACE: &str = "GITHUB_WORKSPACE";

/// The place of a failure in the user's files.
pub(crate) struct Location {
    file: PathBuf,
    line: Option<u32>,
}

impl Location {
    /// Returns the source line in the account of a group. Without one, returns the file of the cluster.
    pub(crate) fn in_cluster(group: &FailureGroup, accounts: &[SeedAccount], built: &Built) -> Option<Self> {
        let sources = built.sources();
        let in_source = account_of(group, accounts).and_then(|account| {
            let call = account.nearest_call()?;
            let script = sources.iter().find(|source| is_script(source)).map(|script| script.to_path_buf());
            Some(Self { file: script.or_else(|| find_source(&sources, &call.file))?, line: Some(call.line) })
        });

        let file = Path::new(&built.name);
        in_source.or_else(|| file.is_file().then(|| Self { file: file.to_owned(), line: None }))
    }

    /// Returns the first source line that a test has printed, such as `queue_test.go:51` or `src/lib.rs:7:5`.
    pub(crate) fn in_test(failure: &Failure, binary: &Binary) -> Option<Self> {
        failure.what.split_whitespace().find_map(|word| {
            let mut parts = word.trim_start_matches('(').split(':');
            let file = parts.next()?;
            let line = parts.next()?.trim_end_matches([')', ',']).parse().ok()?;
            Some(Self { file: binary.find_source(file)?, line: Some(line) })
        })
    }
}

/// Escapes a message, so that no text of a program can end the command and begin another one.
fn escape_message(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn escape_property(text: &str) -> String {
    escape_message(text).replace(':', "%3A").replace(',', "%2C")
}

fn file_property(file: &Path) -> String {
    let root = std::env::var_os(WORKSPACE).map_or_else(|| ".".into(), PathBuf::from);
    format!("file={}", escape_property(&relative_path(&root, file).to_string_lossy()))
}

/// Prints an annotation for a command that neither passed nor failed. If the command runs a *kept file*, a regression
/// test from `raftbox keep`, the annotation points to that file.
pub(crate) fn print_no_result(command: &str, kept_file: Option<&Path>, out: &mut dyn Write) -> io::Result<()> {
    let file = kept_file.map(|file| file_property(file) + ",").unwrap_or_default();
    let message = escape_message(&format!("Something was not tested, and the log says what.\n\n{command}"));
    writeln!(out, "::error {file}title={}::{message}", escape_property("raftbox: no result"))
}

/// Prints an annotation for each group of a search. A violation is an error, and an undecided property is a warning.
pub(crate) fn print(
    summary: &Summary,
    secrets: &Secrets,
    find_location: &dyn Fn(&FailureGroup) -> Option<Location>,
    out: &mut dyn Write,
) -> io::Result<()> {
    for group in summary.groups_by_frequency() {
        let mut properties = Vec::new();
        if let Some(Location { file, line }) = find_location(group) {
            properties.push(file_property(&file));
            properties.extend(line.map(|line| format!("line={line}")));
        }
        properties.push(format!("title={}", escape_property(&format!("raftbox: {}", group.first.property))));

        let mut message = secrets.masked_text(&group.first.what);
        message.extend(summary.about.reproduction_command(group.seed).map(|command| format!("\n\n{command}")));

        let level = if group.first.is_violation() { "error" } else { "warning" };
        writeln!(out, "::{level} {}::{}", properties.join(","), escape_message(&message))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    use raftbox_tools::search::About;

    #[test]
    fn the_text_of_a_program_stays_in_its_annotation() {
        let failure = Failure::new("a::b,c", Some(0), "100%\n::stop-commands::x".into());
        let summary = Summary::from_failures(About::default(), 1, [(0, vec![failure])]);
        let mut text = Vec::new();
        print(&summary, &Secrets::default(), &|_| None, &mut text).unwrap();
        assert_eq!(text, b"::error title=raftbox%3A a%3A%3Ab%2Cc::100%25%0A::stop-commands::x\n");
    }
}
