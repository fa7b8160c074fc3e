//! `cargo test`: builds the tests of Rust packages with the user's cargo, and runs them.

use super::go::variables;
use super::paint::quoted;
use super::programs::{Options, Single, Unit, worse};
use super::schedules::Shrink;
use super::{CliError, EXIT_CODES, Environment, code, files, interrupts, tool_flags, wrong};
use raftbox_programs::rust::harness::{Tests, message};
use raftbox_programs::rust::{Cargo, Limits, wrapper};
use serde_json::json;
use std::io::Write;
use std::path::Path;

const EXAMPLES: &str = "\
Examples:
  raftbox cargo test                          run all tests once, on the usual schedule
  raftbox cargo test --seeds 0..1000          run them under 1000 seeds
  raftbox cargo test -p queue pop -- --exact  the flags of `cargo test` work as usual

Doctests do not run. The exit code is 1 if a test fails or does not compile.";

/// The flags of `cargo test` whose value can be the next word.
const VALUES: [&str; 17] = [
    "-p",
    "--package",
    "--exclude",
    "--bin",
    "--example",
    "--test",
    "--bench",
    "-F",
    "--features",
    "-j",
    "--profile",
    "--manifest-path",
    "--config",
    "--color",
    "-Z",
    "--lockfile-path",
    "-m",
];
/// The flags that raftbox refuses, each with the reason.
const REFUSED: [(&str, &str); 4] = [
    ("--doc", "raftbox does not run doctests; use `cargo test --doc`"),
    ("--target", "raftbox always builds for WASI"),
    ("--target-dir", "raftbox builds in its cache; see `raftbox cache`"),
    ("--message-format", "use --format json"),
];

#[derive(clap::Args, Debug)]
pub(super) struct Args {
    /// `test`, with flags of `cargo test`; see `raftbox cargo test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// Run Rust tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox cargo test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
struct Test {
    /// Part of the names of tests, and flags of `cargo test`
    #[arg(value_name = "TESTNAME")]
    #[allow(dead_code, reason = "only the help shows it")]
    names: Vec<String>,
    /// Build the tests, but do not run them
    #[arg(long, help_heading = "Run options")]
    no_run: bool,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    shrink: Shrink,
}

/// Runs the compiler if cargo has called this process in place of it, and returns the exit code.
#[must_use]
pub fn wrap_rustc() -> Option<i32> {
    std::env::var_os(wrapper::FOLDER)?;
    let args = Some(std::env::args().skip(1).collect::<Vec<_>>()).filter(|args| !args.is_empty())?;
    let variable = |name: &str| std::env::var_os(name).unwrap_or_default().to_string_lossy().into_owned();
    Some(wrapper::compile(args, &variable).unwrap_or_else(|failure| {
        eprintln!("error: {failure}");
        1
    }))
}

/// Finds the workspace of a folder, and reports the parts of it that cannot work.
pub(super) fn prepare(
    folder: &Path,
    flags: Vec<String>,
    for_tests: bool,
    environment: &Environment,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<Cargo, CliError> {
    let is_given = |name: &str| flags.iter().any(|flag| flag.split('=').next() == Some(name));
    if let Some((flag, why)) = REFUSED.iter().find(|(name, _)| is_given(name)) {
        return Err(wrong(format!("{flag}: {why}")));
    }
    let cache = environment.cache.clone().unwrap_or_else(|| std::env::temp_dir().join("raftbox"));
    let cargo = Cargo::find(folder, flags, &cache, std::env::current_exe()?).map_err(|failure| wrong(failure.0))?;
    let Limits { errors, warnings } = cargo.limits(for_tests).map_err(|failure| wrong(failure.0))?;
    for warning in warnings.iter().filter(|_| is_text) {
        writeln!(out, "warning: {warning}")?;
    }
    out.flush()?;
    if errors.is_empty() { Ok(cargo) } else { Err(wrong(errors.join("\n"))) }
}

/// Separates the flags of cargo from the arguments of the tests.
fn parted(words: &[String]) -> (Vec<String>, Vec<String>) {
    let (mut flags, mut args, mut words) = (Vec::new(), Vec::new(), words.iter().cloned());
    while let Some(word) = words.next() {
        match word.as_str() {
            "--" => args.extend(words.by_ref()),
            flag if VALUES.contains(&flag) => flags.extend([word].into_iter().chain(words.next())),
            flag if flag.starts_with('-') => flags.push(word),
            _ => args.push(word),
        }
    }
    (flags, args)
}

/// Runs the tests of Rust packages.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, CliError> {
    let Some((Test { options, no_run, shrink, .. }, words)) = tool_flags::parse(&args.words, out)? else {
        return Ok(code::WELL);
    };
    options.execution.check_junit()?;
    shrink.check()?;
    let ((flags, args), is_text) = (parted(&words), options.is_text());
    let cargo = prepare(Path::new("."), flags, true, environment, is_text, out)?;
    let artifacts = match cargo.build(true, environment.progress) {
        Ok(_) if no_run => return Ok(code::WELL),
        Ok(artifacts) => artifacts,
        Err(failure) if is_text => return Ok(writeln!(out, "{failure}\nFAIL [build failed]").map(|()| code::VIOLATED)?),
        Err(failure) => return Ok(writeln!(out, "{}", json!({ "build": failure.0 })).map(|()| code::VIOLATED)?),
    };
    let words: String = words.iter().map(|word| format!(" {}", quoted(word))).collect();
    let command = |options: &Options, seed| format!("raftbox cargo test{}{words}", options.flags(seed));
    let only_prints = args.iter().any(|arg| ["--list", "--help", "-h"].contains(&arg.as_str()));
    let (mut suites, mut written, mut last) = (Vec::new(), Vec::new(), code::WELL);
    for artifact in artifacts {
        let (name, module) = (artifact.source.to_string_lossy(), &artifact.module);
        let mut settings = cargo.settings(&artifact, &variables());
        settings.args.extend(args.iter().cloned());
        let failures = |output: &str| message(output).map(|message| ("program".into(), message)).into_iter().collect();
        let mut single = Single::new(&name, module, settings, failures, &options, environment)?;
        let tests = if only_prints { Ok(None) } else { Tests::list(&single.program, module, &single.settings) };
        single.tests = tests.map_err(|failure| wrong(failure.0))?;
        if single.tests.as_ref().is_some_and(Tests::is_empty) {
            if is_text {
                writeln!(out, "?   \t{name}\t[no tests to run]")?;
            }
            continue;
        }
        let (run, repeat) = (|seed| single.run(seed, &options), |seed| command(&options, seed));
        let unit =
            Unit { name: &name, identity: single.identity(module), run: &run, command: &repeat, is_verbose: true };
        let tested = unit.run(&options, environment, out, err)?;
        suites.push(tested.suite);
        written.extend([tested.written, shrink.run(&single, tested.first, &options, &command, out)]);
        last = worse(last, tested.code);
        if let Some(signal) = interrupts::received() {
            last = worse(last, signal.code());
            break;
        }
    }
    written.push(options.execution.write_junit("raftbox cargo test", suites));
    files::all_written(written)?;
    Ok(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_words_after_two_dashes_are_for_the_tests() {
        let (flags, args) =
            parted(&"-p a pop --lib --test=b -- --skip c".split(' ').map(Into::into).collect::<Vec<_>>());
        assert_eq!([flags.join(" "), args.join(" ")], ["-p a --lib --test=b", "pop --skip c"]);
    }
}
