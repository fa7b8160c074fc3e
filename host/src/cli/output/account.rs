//! Prints the *account* of a failure in full: the few events that led to it, one in each row.
//!
//! Its *trials* are further runs with fewer faults, which show the faults that the failure needs. They take long, so a
//! command can print their rows later.

use super::paint::{BAD, BOLD, FAINT};
use super::screen;
use crate::cli::results::account::SeedAccount;
use crate::environment::Environment;
use raftbox_explain::failure::WRONG;
use std::io::{self, Write};

/// Prints an account with its trials, after an empty line.
pub(crate) fn print(
    seed_account: &SeedAccount,
    title: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    print_heading(title, out)?;
    print_rows(seed_account.account.rows(), environment, out)
}

/// Prints the part of an account that is known before its trials.
pub(crate) fn print_without_trials(
    seed_account: &SeedAccount,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    print_heading(&title(seed_account.seed), out)?;
    print_rows(seed_account.account.rows_of_run(), environment, out)
}

/// Prints the results of the trials of an account, each behind `prefix`.
pub(crate) fn print_trials(
    seed_account: &SeedAccount,
    prefix: &str,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut rows = seed_account.account.rows_of_trials();
    for (_, _, text) in &mut rows {
        text.insert_str(0, prefix);
    }
    print_rows(rows, environment, out)
}

pub(crate) fn print_heading(heading: &str, out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "\n{BOLD}{heading}{BOLD:#}")
}

/// Returns the title of the account of a seed.
pub(crate) fn title(seed: u64) -> String {
    format!("Account of seed {seed}")
}

/// Prints rows of an account, and flushes them. A row is `(label, mark, sentence)`, and its label is often a time.
pub(crate) fn print_rows(
    rows: Vec<(String, char, String)>,
    environment: &Environment,
    out: &mut dyn Write,
) -> io::Result<()> {
    for (label, mark, text) in rows {
        let style = match (mark, label.as_str()) {
            // `WRONG` marks the action of a node that broke a rule, and the row "broken" names that rule. Both stand
            // out. A row without a label continues the one above it.
            (WRONG, _) => BAD,
            (_, "broken") => BOLD,
            (_, "") => FAINT,
            _ => anstyle::Style::new(),
        };
        write!(out, "{}", screen::row(&label, mark, style, &text, environment.width))?;
    }
    out.flush()
}
