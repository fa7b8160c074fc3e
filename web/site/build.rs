//! Takes the archive that lies in the package, or builds it in the checkout with a cargo of its own.

use std::env;
use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    let [here, out] =
        ["CARGO_MANIFEST_DIR", "OUT_DIR"].map(|name| PathBuf::from(env::var_os(name).expect("cargo sets it")));
    let (archive, packed) = (out.join("site.br"), here.join("site.br"));
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=RAFTBOX_DIST");
    if env::var_os("CARGO_FEATURE_BUILD").is_none() {
        return fs::write(&archive, "").expect("OUT_DIR can be written");
    }
    // In a checkout the file belongs to a running `cargo dist`. One that was killed leaves an old file.
    let is_package = here.join("Cargo.toml.orig").exists();
    if packed.exists() && (is_package || env::var_os("RAFTBOX_DIST").is_some()) {
        println!("cargo::rerun-if-changed={}", packed.display());
        fs::copy(&packed, &archive).expect("OUT_DIR can be written");
        return;
    }
    let checkout = here.ancestors().nth(2).filter(|checkout| checkout.join("web/build/Cargo.toml").is_file());
    let Some(checkout) = checkout else {
        return fail("this package has no page in it: packages are made with `cargo dist`");
    };
    for watched in [
        "ARCHITECTURE.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "README.md",
        "docs",
        "host",
        "node-guest",
        "node-guest/mutants",
        "web/build",
        "web/engine",
        "web/intro",
        "web/analysis",
        "web/pictures",
        "web/src",
        "web/static",
        "web/worker",
    ] {
        println!("cargo::rerun-if-changed={}", checkout.join(watched).display());
    }
    let target = raftbox_guest_build::target_dir(&out);
    // `raftbox-pack` is built in the profile `dev`. Where the outer build is too, it has that folder for itself.
    let is_free = env::var_os("PROFILE").is_some_and(|profile| profile == "release");
    let target = if is_free { target.to_owned() } else { target.join("site") };
    if let Err(message) = build(checkout, &target, &archive) {
        fail(&message);
    }
}

fn build(checkout: &Path, target: &Path, archive: &Path) -> Result<(), String> {
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let mut pack = raftbox_guest_build::nested::nested_cargo(&cargo);
    pack.current_dir(checkout).env("CARGO_TARGET_DIR", target);
    pack.args(["run", "--locked", "--quiet", "--package", "raftbox-web-build", "--"]).arg(archive);
    match pack.status() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(format!("the page does not build ({status}); the errors are above")),
        Err(error) => Err(format!("cargo does not start: {error}")),
    }
}

/// Ends the build with a message: a panic would bury it below a backtrace.
fn fail(message: &str) {
    println!("cargo::error={message}");
    std::process::exit(1)
}
