//! Prints one run of a Go, Rust or WASI test program, in the way of `go test`: its own output, its exit code, and
//! notes.

use crate::test::{FailureCondition, Language};
use raftbox_event::printable;
use raftbox_programs::{Ending, Outcome as Run};
use std::io::{self, Write};

/// Prints the output of the program, unless it appeared while the program ran. In both cases, it ends the last line.
pub(crate) fn print_output(run: &Run, was_printed_live: bool, out: &mut dyn Write) -> io::Result<()> {
    if !was_printed_live {
        out.write_all(&run.output)?;
    }
    if !run.output.is_empty() && !run.output.ends_with(b"\n") {
        writeln!(out)?;
    }
    Ok(())
}

/// Prints an exit code other than 0. As in `go test`, code 1 after a last line `FAIL` is not printed.
pub(crate) fn print_exit_code(run: &Run, out: &mut dyn Write) -> io::Result<()> {
    if let Ending::Exit(code) = run.ending
        && code != 0
        && !(code == 1 && run.output.ends_with(b"FAIL\n"))
    {
        writeln!(out, "{}", describe_exit_code(code))?;
    }
    Ok(())
}

/// Describes an exit code, as `go test` does. A killed program has the code 128 plus the number of its signal.
fn describe_exit_code(code: u32) -> String {
    const SIGNALS: [(u32, &str); 9] = [
        (1, "hangup"),
        (2, "interrupt"),
        (3, "quit"),
        (6, "aborted"),
        (9, "killed"),
        (10, "user defined signal 1"),
        (12, "user defined signal 2"),
        (14, "alarm clock"),
        (15, "terminated"),
    ];
    match SIGNALS.iter().find(|(number, _)| code == 128 + number) {
        Some((_, name)) => format!("signal: {name}"),
        None => format!("exit status {code}"),
    }
}

/// Tells the user that the files which the run has written are not on the real disk.
pub(crate) fn print_note_on_files(run: &Run, out: &mut dyn Write) -> io::Result<()> {
    let Some(file) = run.files.first() else { return Ok(()) };
    // The path can begin with the name of the test that wrote the file. Cut that off.
    let root = file.path.find('/').unwrap_or(0);
    let path = printable(&file.path[root..]);
    writeln!(out, "note: the run wrote {path} only in memory; --save-files FOLDER saves its files")
}

/// Prints an unusual condition that the failure of a test needs, and the flag that switches it off.
pub(crate) fn print_condition(
    condition: &FailureCondition,
    seed: u64,
    test: &str,
    language: Language,
    out: &mut dyn Write,
) -> io::Result<()> {
    let thread = if language == Language::Go { "goroutine" } else { "thread" };
    let finding = match condition {
        FailureCondition::Lateness => format!(
            "a {thread} was late in seed {seed}, which can happen on a busy machine; --shrink shows where. \
             With --late 0s"
        ),
        FailureCondition::Variation(kind, others) => {
            format!("in seed {seed}, {}. With --vary {others}", kind.describe())
        }
    };
    writeln!(out, "note: {finding} this seed passes {}, but that can hide a real bug", printable(test))
}
