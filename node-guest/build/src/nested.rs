//! Starts cargo from inside another build, without the environment variables that configure that outer build.

use std::env;
use std::ffi::OsStr;
use std::process::Command;

/// The variables of the outer build that must not affect the inner one.
const REMOVED: [&str; 12] = [
    "RUSTFLAGS",
    "RUSTDOCFLAGS",
    "RUSTC_WRAPPER",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTC_LINKER",
    "RUSTC_BOOTSTRAP",
    "CLIPPY_ARGS",
    "CLIPPY_CONF_DIR",
    "TARGET",
    "HOST",
    "PROFILE",
    "OPT_LEVEL",
];

/// The prefixes of the `CARGO` variables that stay. They say where cargo keeps and gets its packages, how many jobs run
/// at once, and how it prints. All others could change the output, so they are removed.
const KEPT: [&str; 8] = [
    "CARGO_HOME",
    "CARGO_MAKEFLAGS",
    "CARGO_BUILD_JOBS",
    "CARGO_NET_",
    "CARGO_HTTP_",
    "CARGO_REGISTR",
    "CARGO_SOURCE_",
    "CARGO_TERM_",
];

/// Returns a command for `cargo` without the settings of the outer build. It also turns off incremental builds, which
/// give other bytes.
#[must_use]
pub fn nested_cargo(cargo: &OsStr) -> Command {
    let mut cargo = Command::new(cargo);
    for (name, _) in env::vars_os() {
        let Some(name) = name.to_str() else { continue };
        let kept = KEPT.iter().any(|kept| name.starts_with(kept));
        if name.starts_with("CARGO") && !kept || REMOVED.contains(&name) {
            cargo.env_remove(name);
        }
    }
    // It takes precedence over `build.incremental` in a user's configuration.
    cargo.env("CARGO_INCREMENTAL", "0");
    cargo
}
