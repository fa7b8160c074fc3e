//! `go test`: builds the tests of Go packages with the user's Go, and runs them.

use super::paint::quoted;
use super::programs::{Options, Single, Unit, compiling, worse};
use super::schedules::Shrink;
use super::{CliError, EXIT_CODES, Environment, code, files, interrupts, tool_flags, wrong};
use raftbox_programs::go::flags::Flags;
use raftbox_programs::go::{LeftOut, Package, Tests, Toolchain, default_flags, output};
use serde_json::json;
use std::io::Write;

const EXAMPLES: &str = "\
Examples:
  raftbox go test ./...                       run all tests once, on the usual schedule
  raftbox go test ./queue --seeds 0..1000     run the tests of a package under 1000 seeds
  raftbox go test ./queue --seeds 0..1000 --shrink
                                              also print the steps that lead to the first failure
  raftbox go test ./queue -run TestPop -v     the flags of `go test` work as usual

`-count N` runs N seeds. The exit code is 1 if a test fails or does not compile.";

#[derive(clap::Args, Debug)]
pub(super) struct Args {
    /// `test`, with packages and flags of `go test`; see `raftbox go test --help`
    #[arg(value_name = "ARGS", trailing_var_arg = true, allow_hyphen_values = true)]
    words: Vec<String>,
}

/// Run Go tests under a seed: the same seed always gives the same run
#[derive(clap::Parser, Debug)]
#[command(name = "raftbox go test", after_help = format!("{EXAMPLES}\n\n{EXIT_CODES}"), max_term_width = 100)]
struct Test {
    /// Packages, and flags of `go test`
    #[arg(value_name = "PACKAGES")]
    #[allow(dead_code, reason = "only the help shows it")]
    packages: Vec<String>,
    #[command(flatten)]
    options: Options,
    /// Version of the schedule: 1 interrupts no goroutine [default: 2 for several seeds, 1 for a single one]
    #[arg(long, value_name = "VERSION", value_parser = clap::value_parser!(u8).range(1..=2), help_heading = "Schedule")]
    schedule: Option<u8>,
    #[command(flatten)]
    shrink: Shrink,
}

/// Finds the user's Go. In text output it warns about changes that this version does not allow.
pub(super) fn toolchain(
    flags: &Flags,
    environment: &Environment,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<Toolchain, CliError> {
    let folder = environment.cache.clone().unwrap_or_else(|| std::env::temp_dir().join("raftbox")).join("go");
    let go = Toolchain::find(&folder, flags).map_err(|failure| wrong(failure.to_string()))?;
    for missing in go.missing.iter().filter(|_| is_text) {
        writeln!(out, "warning: with this version of Go {missing}")?;
    }
    Ok(go)
}

/// Returns the environment of this process.
pub(super) fn variables() -> Vec<(String, String)> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect()
}

/// Runs the tests of Go packages.
pub(super) fn run(
    args: &Args,
    environment: &Environment,
    out: &mut dyn Write,
    err: &mut dyn Write,
) -> Result<u8, CliError> {
    let Some((Test { mut options, schedule, shrink, .. }, theirs)) = tool_flags::parse(&args.words, out)? else {
        return Ok(code::WELL);
    };
    let set = default_flags().map_err(|failure| wrong(failure.to_string()))?;
    let mut flags = Flags::split(&[set, theirs].concat()).map_err(wrong)?;
    options.seeds = options.seeds.or_else(|| flags.count.map(|count| 0..count.max(1)));
    options.execution.check_junit()?;
    shrink.check()?;
    flags.without_points = version(schedule, &options, &shrink, out)? == 1;
    let is_text = options.is_text();
    if flags.has_benchmarks && is_text {
        writeln!(out, "{BENCHMARKS}")?;
    }
    let go = toolchain(&flags, environment, is_text, out)?;
    let variables = variables();
    let (mut suites, mut written, mut last) = (Vec::new(), Vec::new(), code::WELL);
    for package in go.packages(&flags).map_err(|failure| wrong(failure.to_string()))? {
        if !package.has_tests {
            if is_text {
                writeln!(out, "?   \t{}\t[no test files]", package.path)?;
            }
            continue;
        }
        let shown = compiling(&package.path, environment);
        let (module, code) = build(&go, &package, &flags, is_text, out)?;
        drop(shown);
        last = worse(last, code);
        let Some(module) = module else { continue };
        let command = |options: &Options, seed| command(&package, &flags, options, seed);
        let settings = go.settings(&package, &module, &flags, &variables);
        let single = Single::new(&package.path, &module, settings, failed_tests, &options, environment)?;
        let unit = Unit {
            name: &package.path,
            identity: single.identity(&module),
            run: &|seed| single.run(seed, &options),
            command: &|seed| command(&options, seed),
            is_verbose: flags.is_verbose,
        };
        let tested = unit.run(&options, environment, out, err)?;
        suites.push(tested.suite);
        written.extend([tested.written, shrink.run(&single, tested.first, &options, &command, out)]);
        last = worse(last, tested.code);
        if let Some(signal) = interrupts::received() {
            last = worse(last, signal.code());
            break;
        }
    }
    if is_text && last == code::VIOLATED {
        writeln!(out, "FAIL")?;
    }
    written.push(options.execution.write_junit("raftbox go test", suites));
    files::all_written(written)?;
    Ok(last)
}

/// Returns the version of the schedule. Earlier releases printed a single seed without a version, so that stays version 1.
fn version(given: Option<u8>, options: &Options, shrink: &Shrink, out: &mut dyn Write) -> Result<u8, CliError> {
    match (given, options.interrupt.is_some() || shrink.is_wanted(), options.single()) {
        (Some(1), true, _) => {
            Err(wrong("--schedule 1 has no interruptions; --interrupt and --shrink need --schedule 2"))
        }
        (Some(version), ..) => Ok(version),
        (None, false, Some(seed)) => {
            if seed > 0 && options.is_text() {
                writeln!(
                    out,
                    "note: seed {seed} runs without interruptions; to repeat it as in a range of seeds, add --schedule 2"
                )?;
            }
            Ok(1)
        }
        (None, ..) => Ok(2),
    }
}

const BENCHMARKS: &str =
    "warning: time is virtual here, so the times of benchmarks mean nothing; run `go test -bench` for them";

/// Builds the tests of a package, and prints what does not compile. Returns the module, if there is one, and an exit code.
fn build(
    go: &Toolchain,
    package: &Package,
    flags: &Flags,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<(Option<Vec<u8>>, u8), CliError> {
    let Tests { module, left_out } = match go.build_tests(package, flags) {
        Ok(tests) => tests,
        Err(failure) => {
            tell_build_failure(package, &failure.to_string(), is_text, out)?;
            return Ok((None, code::VIOLATED));
        }
    };
    if let Some(left_out) = left_out {
        tell_left_out(package, &left_out, is_text, out)?;
    }
    Ok((module, code::WELL))
}

/// Prints that some tests of a package do not run.
fn tell_left_out(package: &Package, left_out: &LeftOut, is_text: bool, out: &mut dyn Write) -> Result<(), CliError> {
    let LeftOut { files, reason } = left_out;
    if is_text {
        let files = files.join(", ");
        writeln!(
            out,
            "warning: {}: the tests in {files} do not run: they do not compile for wasip1: {reason}",
            package.path
        )?;
    } else {
        writeln!(out, "{}", json!({ "program": package.path, "left_out": files, "reason": reason }))?;
    }
    Ok(())
}

/// Prints that a package cannot be built.
fn tell_build_failure(package: &Package, failure: &str, is_text: bool, out: &mut dyn Write) -> Result<(), CliError> {
    if is_text {
        writeln!(out, "{failure}\nFAIL\t{} [build failed]", package.path)?;
    } else {
        writeln!(out, "{}", json!({ "program": package.path, "build": failure }))?;
    }
    Ok(())
}

/// Returns the failed tests in the output of a test program, with their messages.
pub(super) fn failed_tests(output: &str) -> Vec<(String, String)> {
    output::failed(output).into_iter().map(|failed| (failed.test, failed.message)).collect()
}

/// Returns the command that runs a seed of a package again.
fn command(package: &Package, flags: &Flags, options: &Options, seed: u64) -> String {
    let words: String = flags.words.iter().map(|word| format!(" {}", quoted(word))).collect();
    let version = if flags.without_points { 1 } else { 2 };
    format!("raftbox go test {}{} --schedule {version}{words}", quoted(&package.path), options.flags(seed))
}
