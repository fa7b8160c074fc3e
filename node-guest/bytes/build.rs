//! Builds the built-in Raft node as a WebAssembly module, a *guest*. `raftbox-guest-build` does the work.
//!
//! The sources are those of the checkout. A package of this crate has copies of them in `sources`.

use raftbox_guest_build::{Guest, OUTER_TARGET_DIR, Sources, build, target_dir};
use std::collections::BTreeMap;
use std::env;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

fn main() {
    let here = variable("CARGO_MANIFEST_DIR");
    let sources = match here.parent().filter(|parent| parent.join("abi/src/lib.rs").is_file()) {
        Some(node_guest) => Sources { node: node_guest.join("src"), abi: node_guest.join("abi").join("src") },
        None => Sources { node: here.join("sources/node"), abi: here.join("sources/abi") },
    };
    for watched in [Path::new("build.rs"), &sources.node, &sources.abi] {
        println!("cargo::rerun-if-changed={}", watched.display());
    }
    let out = variable("OUT_DIR");
    let guest = Guest { name: "node", files: BTreeMap::new() };
    let target = env::var_os(OUTER_TARGET_DIR).map_or_else(|| target_dir(&out).to_owned(), PathBuf::from);
    let built = build(&target.join("guest"), &sources, &guest);
    let written = built.and_then(|module| {
        let written = fs::write(out.join("guest.wasm"), module).and_then(|()| write_abi(&sources.abi, &out));
        written.map_err(|error| format!("the guest cannot be written: {error}"))
    });
    if let Err(message) = written {
        // A panic would bury the message below a backtrace.
        println!("cargo::error={}", message.replace('\n', " "));
        std::process::exit(1)
    }
}

/// Writes a list of the sources of `raftbox-abi`, for new crates with a node.
fn write_abi(folder: &Path, out: &Path) -> io::Result<()> {
    let mut files = Vec::new();
    add_sources(folder, "", &mut files)?;
    files.sort();
    fs::write(out.join("abi.rs"), format!("&{files:?}"))
}

fn add_sources(folder: &Path, path: &str, files: &mut Vec<(String, String)>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = format!("{path}{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            add_sources(&entry.path(), &format!("{name}/"), files)?;
        } else {
            files.push((name, fs::read_to_string(entry.path())?));
        }
    }
    Ok(())
}

/// Returns the path in an environment variable that cargo sets for every build script.
fn variable(name: &str) -> PathBuf {
    env::var_os(name).expect("cargo sets it for every build script").into()
}
