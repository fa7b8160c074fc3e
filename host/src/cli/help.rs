//! `help`: explains a command, or a word of the output. The file also has the texts of `raftbox --help`.

use super::paint::{BOLD, FAINT, wrap};
use super::{Cli, Environment, Error, cargo, code, go, test, wrong};
use clap::CommandFactory as _;
use raftbox_scenario::mistake::nearest;
use std::io::Write;

/// The first commands of a new user, for `raftbox -h`.
pub(super) const START: &str = "\
Start here:
  raftbox        watch five nodes survive three faults
  raftbox test   test the project in this folder, after `new` or `init`";

/// The first commands of each guide, for `raftbox --help`.
pub(super) const USES: &str = "\
Your Raft (docs/your-raft.md):
  raftbox new my-raft                  create a crate with a Raft node
  raftbox test my-raft                 check Raft's rules under faults
Your servers, in Go or Rust (docs/your-project.md):
  raftbox init                         write the cluster file of this project
  raftbox test                         check exits, leaders and answers
Your tests (docs/your-tests.md):
  raftbox go test --seeds 0..1000      run Go tests under 1000 schedules
  raftbox cargo test --seeds 0..1000   the same for Rust, with threads or tokio
The Raft lab of a course (docs/lab.md):
  raftbox go test                      run its tests, and show the wrong step
The page (docs/page.md):
  raftbox serve                        watch and break a cluster in the browser
  raftbox lesson figure-8              print a lesson in the terminal";

/// The commands at the end of the tour.
pub(super) const AFTER_TOUR: [(&str, &str); 3] = [
    ("raftbox new my-raft", "creates a Raft node to test and to break"),
    ("raftbox serve", "shows a cluster in your browser"),
    ("raftbox --help", "lists the commands and the guides"),
];

/// The rows of the manual's references. `tests/rules/help_words.rs` generates this file, because packages do not have the manual.
const WORDS: &str = include_str!("help/words.tsv");

#[derive(clap::Args, Debug)]
pub(super) struct Args {
    /// Command, property, fault, setting or term, such as hunt, commit-rule, swizzle or digest
    #[arg(value_name = "WORD")]
    words: Vec<String>,
}

/// One meaning of a word.
struct Definition {
    word: &'static str,
    /// For example "a random fault".
    kind: &'static str,
    page: &'static str,
    meaning: &'static str,
}

fn definitions() -> impl Iterator<Item = Definition> {
    WORDS.lines().filter_map(|line| {
        let mut cells = line.split('\t');
        Some(Definition { word: cells.next()?, kind: cells.next()?, page: cells.next()?, meaning: cells.next()? })
    })
}

/// Whether it can explain a word.
pub(super) fn knows(word: &str) -> bool {
    definitions().any(|definition| definition.word == word)
}

/// Returns the same text for `Fault Window`, `fault-window` and `fault_window`.
fn normalized(word: &str) -> String {
    word.to_lowercase().replace(['_', ' '], "-")
}

fn command(name: &str) -> Option<clap::Command> {
    let mut all = Cli::command();
    all.build();
    match name {
        "" => Some(all),
        "go" | "go-test" => Some(go::Test::command()),
        "cargo" | "cargo-test" => Some(cargo::Test::command()),
        _ => all.find_subcommand(name).cloned(),
    }
}

/// Prints each meaning of a word.
pub(super) fn run(args: &Args, environment: &Environment, out: &mut dyn Write) -> Result<u8, Error> {
    let asked = args.words.join(" ");
    let name = normalized(&asked);
    if name == "test" {
        let is_long = true;
        return test::help::print(&[], is_long, out);
    }
    if let Some(mut command) = command(&name) {
        write!(out, "{}", command.render_long_help().ansi())?;
        return Ok(code::SUCCESS);
    }

    // The output names a key with its table, as in `faults.crash`, and often has a plural.
    let key = name.rsplit('.').next().unwrap_or_default();
    let forms = [key, key.strip_suffix('s').unwrap_or(key)];
    let found = Vec::from_iter(definitions().filter(|one| forms.contains(&&*normalized(one.word))));
    if found.is_empty() {
        let commands = Cli::command();
        let mut known = Vec::from_iter(commands.get_subcommands().map(clap::Command::get_name));
        for definition in definitions() {
            known.push(definition.word);
        }
        let hint = match nearest(&name, known) {
            Some(word) => format!("did you mean {word}?"),
            None => "expected a command, a property, a fault or a term, such as commit-rule".into(),
        };
        return Err(wrong(format!("there is no help on {asked:?}; {hint}")));
    }

    for Definition { word, kind, page, meaning } in found {
        writeln!(out, "{BOLD}{word}{BOLD:#}: {kind} {FAINT}({page}){FAINT:#}")?;
        writeln!(out, "  {}", wrap(meaning, 2, environment.width))?;
    }
    Ok(code::SUCCESS)
}
