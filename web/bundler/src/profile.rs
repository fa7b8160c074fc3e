//! Builds the command with a profile: a first build counts what runs often, and the compiler optimises the second one for that.
//!
//! Only the crates of the host get the profile. So cargo calls this program in place of the compiler, and it adds the flags for
//! these crates. The crates of others are built once.

use crate::release::cargo;
use anyhow::{Context as _, Result, ensure};
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

/// The variable with the flag to add.
const FLAG: &str = "RAFTBOX_PROFILE_FLAG";
/// The name of the command.
const COMMAND: &str = "raftbox";
/// The packages that are built with a profile.
const PACKAGES: [&str; 9] = [
    "raftbox-event",
    "raftbox-observe",
    "raftbox-check",
    "raftbox-scenario",
    "raftbox-gate",
    "raftbox-sim",
    "raftbox-explain",
    "raftbox-tools",
    "raftbox",
];
/// The settings that optimise across all crates, so that the calls between wasmtime and the host are inlined. It takes minutes.
const WHOLE_PROGRAM: [&str; 2] = ["--config=profile.release.lto=\"fat\"", "--config=profile.release.panic=\"abort\""];
/// The runs that are counted: random faults, steady work, and large snapshots on slow links.
const RUNS: [&[&str]; 4] = [
    &["hunt", "chaos", "--seeds", "0..6", "--jobs", "1"],
    &["hunt", "slow-links", "--seeds", "0..2", "--jobs", "1"],
    &["run", "calm", "--seed", "1"],
    &["run", "chaos", "--seed", "7"],
];

/// Runs the compiler if cargo has called this program in place of it.
#[must_use]
pub fn compiles(args: &[OsString]) -> Option<std::io::Result<ExitStatus>> {
    let flag = std::env::var_os(FLAG)?;
    let (rustc, args) = args.split_first()?;
    let is_meant =
        std::env::var_os("CARGO_PKG_NAME").is_some_and(|name| PACKAGES.iter().any(|package| name == *package));
    Some(Command::new(rustc).args(args).args(is_meant.then_some(flag)).status())
}

/// Returns LLVM's tool that merges counts, if rustup has it.
fn merger() -> Option<PathBuf> {
    let told = |what: &str| {
        let output = Command::new("rustc").args(["--print", what]).output().ok()?;
        Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
    };
    let tool = Path::new(&told("sysroot")?).join("lib/rustlib").join(told("host-tuple")?).join("bin/llvm-profdata");
    let tool = tool.with_extension(std::env::consts::EXE_EXTENSION);
    tool.is_file().then_some(tool)
}

/// Runs cargo with all optimisations for these packages. The profile `release` has fewer, for a quick first build.
fn optimised(args: &[&str], target: &Path, variables: &[(&str, OsString)]) -> Result<()> {
    let settings = |package| {
        ["opt-level=3", "codegen-units=1"]
            .map(|setting| format!("--config=profile.release.package.{package}.{setting}"))
    };
    let settings = PACKAGES.map(settings);
    let settings = settings.iter().flatten().map(String::as_str);
    cargo(&args.iter().copied().chain(settings).collect::<Vec<_>>(), target, variables)
}

/// Builds the command. Cargo takes a package for unchanged if only the flag differs, so the packages are cleaned first.
fn build(args: &[&str], target: &Path, flag: OsString) -> Result<()> {
    let packages = PACKAGES.into_iter().flat_map(|package| ["--package", package]);
    cargo(&["clean", "--release"].into_iter().chain(packages).collect::<Vec<_>>(), target, &[])?;
    let wrapper = std::env::current_exe()?.into_os_string();
    optimised(args, target, &[("RUSTC_WORKSPACE_WRAPPER", wrapper), (FLAG, flag)])
}

/// Builds the command for a release, with a profile if rustup has `llvm-tools`.
///
/// # Errors
/// If something does not build, or a run fails.
pub fn command(args: &[&str], target: &Path) -> Result<()> {
    let Some(merger) = merger() else {
        println!("Run `rustup component add llvm-tools` for a faster command. This one is built without a profile.");
        return optimised(args, target, &[]);
    };
    // The settings are part of the names of functions, so both builds need them.
    let args = &[args, &WHOLE_PROGRAM].concat();
    let counts = target.join("profile");
    if counts.exists() {
        fs::remove_dir_all(&counts)?;
    }
    let flag = |name: &str, path: &Path| {
        let mut flag = OsString::from(name);
        flag.push(path);
        flag
    };
    build(args, target, flag("-Cprofile-generate=", &counts))?;
    let counted = target.join("release").join(COMMAND).with_extension(std::env::consts::EXE_EXTENSION);
    for run in RUNS {
        let status = Command::new(&counted).args(run).output().context("the counting command does not start")?.status;
        ensure!(status.success(), "`raftbox {}` fails ({status})", run.join(" "));
    }
    let merged = counts.join("merged.profdata");
    let status = Command::new(merger).arg("merge").arg("-o").arg(&merged).arg(&counts).status()?;
    ensure!(status.success(), "llvm-profdata fails ({status})");
    build(args, target, flag("-Cprofile-use=", &merged))
}
