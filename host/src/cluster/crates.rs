//! Reads a *guest*, a Raft node written for raftbox, from a `.wasm` file, or builds it from the folder of its crate.
//!
//! Stack traces and the debugger need further builds with debug information. Each has its own folder inside cargo's
//! `target`, so it does not invalidate the ordinary build.

use crate::Error;
use raftbox_guest_build::{TARGET, require_target};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// With these arguments, cargo prints errors as text, and a line of JSON for each file that it builds.
const BUILD_ARGS: [&str; 7] =
    ["build", "--release", "--lib", "--target", TARGET, "--message-format", "json-render-diagnostics"];

/// Returns the bytes of the guest in this file, or of the crate in this folder.
pub(super) fn read_guest(path: &Path) -> Result<Vec<u8>, Error> {
    if !path.is_dir() {
        return files::read(path, "guest");
    }
    if !path.join("Cargo.toml").is_file() {
        let what = "this folder has no Cargo.toml; expected a guest (.wasm), or the folder of its crate";
        return Err(wrong(format!("{}: {what}", path.display())));
    }
    let module = build(path).map_err(|what| Error::Build(format!("{}: {what}", path.display())))?;
    files::read(&module, "guest")
}

/// Whether cargo starts in a folder, which can select its own toolchain.
pub(crate) fn has_cargo(folder: &Path) -> bool {
    Command::new("cargo").arg("--version").current_dir(folder).output().is_ok_and(|answer| answer.status.success())
}

/// Builds the crate in a folder, and returns the path of its module.
fn build(folder: &Path) -> Result<PathBuf, String> {
    if !has_cargo(folder) {
        return Err(
            "this is a crate, and there is no `cargo` to build it; install Rust first: https://rustup.rs".into()
        );
    }
    require_target(folder)?;
    let mut cargo = Command::new("cargo");
    cargo.args(BUILD_ARGS).stderr(Stdio::inherit());
    // Only the first build takes some seconds, so only that one shows cargo's progress.
    if folder.join("target").exists() {
        cargo.arg("--quiet");
    }
    run_cargo(&mut cargo, folder)
}

/// Builds the crate in a folder with line tables, and returns its module. The ordinary build stays as it is.
pub(super) fn build_with_lines(folder: &Path) -> Result<Vec<u8>, String> {
    let error = || format!("{} does not build with line tables", folder.display());

    // The ordinary build is up to date. It runs only to find the target folder.
    let ordinary = run_cargo(Command::new("cargo").args(BUILD_ARGS).arg("--quiet"), folder).map_err(|_| error())?;

    let mut cargo = Command::new("cargo");
    cargo.args(BUILD_ARGS).arg("--quiet").arg("--target-dir").arg(target_folder(&ordinary).join("raftbox-lines"));
    cargo.envs([("CARGO_PROFILE_RELEASE_DEBUG", "line-tables-only"), ("CARGO_PROFILE_RELEASE_STRIP", "none")]);
    let module = run_cargo(&mut cargo, folder).map_err(|_| error())?;
    std::fs::read(module).map_err(|_| error())
}

/// Builds the crate in a folder with the DWARF of its variables. The ordinary build stays as it is.
#[cfg(feature = "cli")]
pub(crate) fn build_for_debugger(
    folder: &Path,
    variant: raftbox_toolchain::debug::Variant,
) -> Result<raftbox_toolchain::debug::DebugBuild, Error> {
    use raftbox_toolchain::debug::{DebugBuild, Variant};

    let as_error = |what| Error::Build(format!("{}: {what}", folder.display()));
    let ordinary = build(folder).map_err(as_error)?;

    let mut cargo = Command::new("cargo");
    cargo.args(BUILD_ARGS).arg("--quiet").arg("--target-dir").arg(target_folder(&ordinary).join("raftbox-debugger"));
    cargo.envs([("CARGO_PROFILE_RELEASE_DEBUG", "full"), ("CARGO_PROFILE_RELEASE_STRIP", "none")]);
    if variant == Variant::Unoptimised {
        cargo.envs([("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0"), ("CARGO_PROFILE_RELEASE_LTO", "off")]);
    }
    let (file, messages) = run_cargo_with_messages(&mut cargo, folder).map_err(as_error)?;

    // The crate `raftbox-abi` lies in the user's folder, but is raftbox's code.
    let mut packages = raftbox_toolchain::rust::debugger::source_packages(&messages);
    for package in &mut packages {
        package.is_own &= !package.name.starts_with("raftbox-abi-");
    }
    Ok(DebugBuild { module: files::read(&file, "guest")?, usual_module: None, workspace: None, packages })
}

/// Returns cargo's target folder. A module lies in TARGET-FOLDER/TARGET/release.
fn target_folder(module: &Path) -> &Path {
    module.ancestors().nth(3).unwrap_or(module)
}

/// Runs a build, and returns the path of its module.
fn run_cargo(cargo: &mut Command, folder: &Path) -> Result<PathBuf, String> {
    run_cargo_with_messages(cargo, folder).map(|(module, _)| module)
}

/// Like [`run_cargo`], but also returns cargo's JSON messages.
fn run_cargo_with_messages(cargo: &mut Command, folder: &Path) -> Result<(PathBuf, Vec<Value>), String> {
    let built = cargo.current_dir(folder).output().map_err(|error| format!("cargo does not start: {error}"))?;
    if !built.status.success() {
        return Err("this crate does not build; the errors are above".into());
    }

    let manifest = std::fs::canonicalize(folder.join("Cargo.toml")).map_err(|error| error.to_string())?;
    let output = String::from_utf8_lossy(&built.stdout);
    let messages = Vec::from_iter(output.lines().filter_map(|line| serde_json::from_str(line).ok()));

    let Some(module) = find_module(&messages, &manifest) else {
        let lines = "  [lib]\n  crate-type = [\"cdylib\"]";
        return Err(format!("this crate makes no WebAssembly module; add these lines to its Cargo.toml:\n{lines}"));
    };
    Ok((module, messages))
}

/// Returns the module of the crate with this manifest. Cargo prints a message for it, and one for each dependency:
///
/// ```text
/// {"manifest_path": "/my-raft/Cargo.toml", "filenames": ["/my-raft/target/.../my_raft.wasm"], ...}
/// ```
fn find_module(messages: &[Value], manifest: &Path) -> Option<PathBuf> {
    for message in messages {
        let Some(path) = message["manifest_path"].as_str() else { continue };
        if !std::fs::canonicalize(path).is_ok_and(|path| path == manifest) {
            continue;
        }

        let Some(files) = message["filenames"].as_array() else { continue };
        for file in files.iter().filter_map(Value::as_str).map(PathBuf::from) {
            if file.extension().is_some_and(|extension| extension == "wasm") {
                return Some(file);
            }
        }
    }
    None
}
