//! The compiler flags for *guests*, the WebAssembly modules of nodes. They keep local paths out of the module.

use crate::TARGET;
use crate::link::LINK_ARGS;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;
use std::time::Duration;

/// Returns the value of `CARGO_ENCODED_RUSTFLAGS`, which also overrides the flags in cargo's configuration files.
///
/// `dependencies` has the folder of each dependency, and its `name-version`. `link_args` override the usual arguments
/// of the linker.
pub(crate) fn flags(
    folder: &Path,
    rustc: &Rustc,
    dependencies: &[(PathBuf, String)],
    link_args: &[String],
) -> OsString {
    let mut flags = OsString::new();
    let mut flag = |flag: &dyn AsRef<OsStr>| {
        if !flags.is_empty() {
            flags.push("\x1f");
        }
        flags.push(flag);
    };
    // Panic messages carry paths. The last mapping that fits wins, so the general ones come first.
    let mut remap = |from: &Path, to: &str| {
        let mut mapping = OsString::from("--remap-path-prefix=");
        mapping.push(from);
        mapping.push("=");
        mapping.push(to);
        flag(&mapping);
    };
    remap(&rustc.sysroot, "/rust");
    remap(&rustc.sysroot.join("lib/rustlib/src/rust"), &format!("/rustc/{}", rustc.commit));
    remap(folder, "/raftbox");
    for (folder, name) in dependencies {
        remap(folder, &format!("/{name}"));
    }
    for argument in LINK_ARGS.into_iter().chain(link_args.iter().map(String::as_str)) {
        flag(&format!("-Clink-arg={argument}"));
    }
    // A node with a deliberate bug can leave code unused, so warnings are off.
    flag(&"-Awarnings");
    flags
}

/// Checks that there is a standard library for the target of guests, and adds it if rustup is there. rustup runs in
/// `folder`, which can select a toolchain.
pub(crate) fn require_target(rustc: &Rustc, folder: &Path) -> Result<(), String> {
    let library = rustc.sysroot.join("lib/rustlib").join(TARGET).join("lib");
    if library.exists() {
        return Ok(());
    }
    // If two builds add it at the same time, rustup fails in one of them. It succeeds there once the other is done.
    for seconds in [0, 2, 5] {
        thread::sleep(Duration::from_secs(seconds));
        let Ok(added) = Command::new("rustup").args(["target", "add", TARGET]).current_dir(folder).status() else {
            break;
        };
        if added.success() && library.exists() {
            return Ok(());
        }
    }
    Err(format!(
        "guests need the target {TARGET}, which is not in {}, and rustup could not add it there: run `rustup target add \
         {TARGET}`, or install the target's standard library with whatever installed this compiler",
        rustc.sysroot.display(),
    ))
}

/// The compiler of guests.
pub(crate) struct Rustc {
    sysroot: PathBuf,
    commit: String,
}

impl Rustc {
    /// Asks a compiler about itself, in a folder that can select its toolchain.
    ///
    /// # Errors
    /// If it does not answer.
    pub(crate) fn new(rustc: &OsStr, folder: &Path) -> Result<Self, String> {
        let ask = |arguments: &[&str]| match Command::new(rustc).args(arguments).current_dir(folder).output() {
            Ok(answer) if answer.status.success() => Ok(String::from_utf8_lossy(&answer.stdout).into_owned()),
            _ => Err(format!("rustc does not answer {arguments:?}")),
        };
        let sysroot = PathBuf::from(ask(&["--print", "sysroot"])?.trim());
        let version = ask(&["-vV"])?;
        let commit = version.lines().find_map(|line| line.strip_prefix("commit-hash: "));
        Ok(Self { sysroot, commit: commit.unwrap_or("unknown").to_owned() })
    }
}
