//! Builds the command `raftbox` with profile-guided optimisation (PGO), for `cargo dist`.
//!
//! 1. Build it with `-Cprofile-generate`, which adds counters.
//! 2. Run it on a few scenarios, and merge their counts with `llvm-profdata`.
//! 3. Build it again with `-Cprofile-use`.
//!
//! Only some of our crates get these flags, so that all others are built once. For that, cargo runs this program as a
//! wrapper of rustc, and it adds the flag for those crates.

use crate::release::cargo;
use anyhow::{Context as _, Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

/// The environment variable with the flag that the wrapper adds.
const FLAG_VARIABLE: &str = "RAFTBOX_PROFILE_FLAG";
/// The packages that are built with a profile.
const PACKAGES: [&str; 10] = [
    "raftbox-event",
    "raftbox-observe",
    "raftbox-check",
    "raftbox-scenario",
    "raftbox-gate",
    "raftbox-sim",
    "raftbox-explain",
    "raftbox-tools",
    "raftbox-teaching",
    "raftbox",
];
/// Optimises across all crates, so that the calls between wasmtime and the host are inlined. That takes minutes.
const WHOLE_PROGRAM: [&str; 2] = ["--config=profile.release.lto=\"fat\"", "--config=profile.release.panic=\"abort\""];
/// The arguments of the runs for the profile: random faults, steady work, and large snapshots on slow links.
const TRAINING_RUNS: [&[&str]; 4] = [
    &["hunt", "chaos", "--seeds", "0..6", "--jobs", "1"],
    &["hunt", "slow-links", "--seeds", "0..2", "--jobs", "1"],
    &["run", "calm", "--seed", "1"],
    &["run", "chaos", "--seed", "7"],
];

/// Runs rustc, if cargo has called this program as its wrapper. `args` begins with the path of rustc.
#[must_use]
pub fn run_as_rustc_wrapper(args: &[OsString]) -> Option<std::io::Result<ExitStatus>> {
    let flag = std::env::var_os(FLAG_VARIABLE)?;
    let (rustc, args) = args.split_first()?;

    let mut command = Command::new(rustc);
    command.args(args);
    if std::env::var_os("CARGO_PKG_NAME").is_some_and(|name| PACKAGES.iter().any(|package| name == *package)) {
        command.arg(flag);
    }
    Some(command.status())
}

/// Returns the path of `llvm-profdata`, if rustup has installed it.
fn find_profdata() -> Option<PathBuf> {
    let ask_rustc = |subject: &str| {
        let output = Command::new("rustc").args(["--print", subject]).output().ok()?;
        Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
    };
    let tools = Path::new(&ask_rustc("sysroot")?).join("lib/rustlib").join(ask_rustc("host-tuple")?);
    let profdata = tools.join("bin/llvm-profdata").with_extension(std::env::consts::EXE_EXTENSION);
    profdata.is_file().then_some(profdata)
}

/// Runs cargo with all optimisations for [`PACKAGES`]. The profile `release` has fewer, for a quick first build.
fn cargo_optimised(args: &[&str], target: &Path, variables: &[(&str, OsString)]) -> Result<()> {
    let mut settings = Vec::new();
    for package in PACKAGES {
        for setting in ["opt-level=3", "codegen-units=1"] {
            settings.push(format!("--config=profile.release.package.{package}.{setting}"));
        }
    }
    let mut args = args.to_vec();
    args.extend(settings.iter().map(String::as_str));
    cargo(&args, target, variables)
}

/// Builds the command, and passes rustc an `option` with a path for [`PACKAGES`].
fn build_with_flag(args: &[&str], target: &Path, option: &str, path: &Path) -> Result<()> {
    // Cargo does not see the flag, so it would not rebuild the packages. Clean them first.
    let mut clean = vec!["clean", "--release"];
    for package in PACKAGES {
        clean.extend(["--package", package]);
    }
    cargo(&clean, target, &[])?;

    let mut flag = OsString::from(option);
    flag.push(path);
    let wrapper = std::env::current_exe()?.into_os_string();
    cargo_optimised(args, target, &[("RUSTC_WORKSPACE_WRAPPER", wrapper), (FLAG_VARIABLE, flag)])
}

/// Builds the command for a release, with PGO if rustup has `llvm-tools`. `args` are the arguments of cargo.
///
/// # Errors
/// If something does not build, or a run fails.
pub fn build_command(args: &[&str], target: &Path) -> Result<()> {
    let Some(profdata) = find_profdata() else {
        println!("Run `rustup component add llvm-tools` for a faster command. This one is built without a profile.");
        return cargo_optimised(args, target, &[]);
    };

    // These settings affect the symbol names, by which the profile finds functions. So both builds need them.
    let args = &[args, &WHOLE_PROGRAM].concat();
    let counts = target.join("profile");
    if counts.exists() {
        fs::remove_dir_all(&counts)?;
    }
    build_with_flag(args, target, "-Cprofile-generate=", &counts)?;

    let instrumented = target.join("release").join("raftbox").with_extension(std::env::consts::EXE_EXTENSION);
    for run in TRAINING_RUNS {
        let output = Command::new(&instrumented).args(run).output().context("the counting command does not start")?;
        ensure!(output.status.success(), "`raftbox {}` fails ({})", run.join(" "), output.status);
    }
    let merged = counts.join("merged.profdata");
    let status = Command::new(profdata).arg("merge").arg("-o").arg(&merged).arg(&counts).status()?;
    ensure!(status.success(), "llvm-profdata fails ({status})");

    build_with_flag(args, target, "-Cprofile-use=", &merged)
}
