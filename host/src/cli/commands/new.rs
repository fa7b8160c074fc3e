//! `new`: creates a crate with a Raft node and its test, a Raft in JavaScript, or a cluster of real servers.
//!
//! The crate is in `host/template`. It contains a copy of `raftbox-abi`, which is small. So it builds anywhere, however
//! this raftbox was installed. The servers are in `host/servers`.

use crate::Error;
use crate::cli::arguments::new::{Args, Servers};
use crate::cli::exit_code;
use crate::cli::output::paint::FAINT;
use crate::cli::script_files::SCRIPT_FILES;
use crate::cluster::crates::has_cargo;
use crate::cluster::scripts::is_script;
use crate::environment::quoted;
use raftbox_guest_build::{abi_manifest, lock_file};
use raftbox_guest_bytes::ABI;
use raftbox_tools::error::wrong;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// The files of a cluster in `host/servers`.
macro_rules! cluster {
    ($folder:literal: $($file:literal)*) => {
        &[("README.md", include_str!(concat!("../../../servers/", $folder, "/README.md"))),
            ("cluster.toml", include_str!(concat!("../../../servers/", $folder, "/cluster.toml"))),
            ("members.toml", include_str!(concat!("../../../servers/", $folder, "/members.toml"))),
            $(($file, include_str!(concat!("../../../servers/", $folder, "/", $file)))),*]
    };
}

fn server_files(servers: Servers) -> &'static [(&'static str, &'static str)] {
    match servers {
        Servers::Dragonboat => {
            cluster!("dragonboat": "go.mod" "go.sum" "server/main.go" "server/members.go" "server/store.go")
        }
        Servers::Etcd => cluster!("etcd": "go.mod" "go.sum" "server/main.go"),
        Servers::HashicorpRaft => {
            cluster!("hashicorp-raft": "go.mod" "go.sum" "server/main.go" "server/members.go" "server/store.go")
        }
        Servers::Nats => {
            cluster!("nats": "go.mod" "go.sum" "server/main.go" "server/members.go" "server/set.go" "server/timeouts.go" "bucket.toml" "client/main.go")
        }
        Servers::Openraft => {
            cluster!("openraft": "manifest.toml" "manifest.lock" "src/main.rs" "src/members.rs" "src/network.rs" "src/records.rs" "src/store.rs")
        }
        Servers::RaftRs => {
            cluster!("raft-rs": "manifest.toml" "manifest.lock" "src/main.rs" "src/members.rs" "src/network.rs" "src/records.rs" "src/store.rs")
        }
    }
}

/// The files of the crate, with `NAME` for its name. The template has no `Cargo.toml` or `.gitignore`, which cargo and
/// git would obey.
const FILES: [(&str, &str); 8] = [
    ("Cargo.toml", include_str!("../../../template/manifest.toml")),
    (".gitignore", "/target\n"),
    ("src/lib.rs", include_str!("../../../template/src/lib.rs")),
    ("src/raft.rs", include_str!("../../../template/src/raft.rs")),
    ("src/message.rs", include_str!("../../../template/src/message.rs")),
    ("src/journal.rs", include_str!("../../../template/src/journal.rs")),
    ("rustfmt.toml", include_str!("../../../template/rustfmt.toml")),
    ("tests/raft.rs", include_str!("../../../template/tests/raft.rs")),
];

/// Crate names that Rust's own libraries or the template already use.
const TAKEN: [&str; 6] = ["alloc", "core", "proc_macro", "raftbox_abi", "std", "test"];

/// Returns the name of the crate in this folder.
fn crate_name(folder: &Path) -> Result<&str, Error> {
    let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_word || !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        let what = "this is not a name for a crate: it needs a letter, and then letters, digits, - and _";
        return Err(wrong(format!("{}: {what}, for example my-raft", folder.display())));
    }
    if TAKEN.contains(&name.replace('-', "_").as_str()) {
        return Err(wrong(format!(
            "{name}: another crate has this name; choose a different one, for example my-{name}"
        )));
    }
    Ok(name)
}

fn write(folder: &Path, path: &str, text: &str) -> io::Result<()> {
    let file = folder.join(path);
    fs::create_dir_all(file.parent().unwrap_or(folder))?;
    fs::write(file, text)
}

/// Creates the crate.
pub(crate) fn run(args: &Args, out: &mut dyn Write) -> Result<u8, Error> {
    let folder = &args.folder;
    if is_script(folder) {
        return Err(wrong(format!(
            "{}: expected a folder; `raftbox new my-raft --script` writes raft.js into it",
            folder.display()
        )));
    }
    let name = if args.servers.is_some() || args.script { "" } else { crate_name(folder)? };
    let failed = |error: io::Error| wrong(format!("{}: cannot create this folder: {error}", folder.display()));
    fs::create_dir_all(folder.parent().unwrap_or(Path::new(""))).map_err(failed)?;
    fs::create_dir(folder).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists if folder == Path::new(".") => {
            wrong("`raftbox new` needs a new folder; for the servers in this one, run `raftbox init`")
        }
        ErrorKind::AlreadyExists => wrong(format!("{}: this exists already; choose another name", folder.display())),
        _ => failed(error),
    })?;
    let shown = quoted(&folder.display().to_string());
    let width = if args.servers.is_some() { 30 } else { 40 };
    let with_purpose = |line: &str, what: &str| format!("  {line:<width$} {FAINT}{what}{FAINT:#}");
    if let Some(servers) = args.servers {
        for (path, text) in server_files(servers) {
            write(folder, &path.replace("manifest.", "Cargo."), text).map_err(failed)?;
        }
        writeln!(out, "created {shown}, a cluster of three servers and a client\n\n  cd {shown}")?;
        writeln!(out, "{}", with_purpose("raftbox test", "run them under 20 seeds"))?;
        writeln!(out, "{}", with_purpose("raftbox test members.toml", "also change the members"))?;
        writeln!(out, "{}", with_purpose("raftbox serve cluster.toml", "watch a run in the browser"))?;
        return Ok(exit_code::SUCCESS);
    }
    if args.script {
        for (path, text) in SCRIPT_FILES {
            write(folder, path, text).map_err(failed)?;
        }
        writeln!(out, "created {shown}, with a whole Raft in raft.js\n\n  cd {shown}")?;
        writeln!(out, "{}", with_purpose("raftbox test", "run the script under many seeds"))?;
        writeln!(out, "{}", with_purpose("raftbox run calm --guest raft.js", "watch one run"))?;
        return Ok(exit_code::SUCCESS);
    }
    for (path, text) in FILES {
        write(folder, path, &text.replace("NAME", name)).map_err(failed)?;
    }
    write(folder, "Cargo.lock", &lock_file(name, "0.1.0")).map_err(failed)?;
    write(folder, "raftbox-abi/Cargo.toml", &abi_manifest()).map_err(failed)?;
    for (path, text) in ABI {
        write(folder, &format!("raftbox-abi/src/{path}"), text).map_err(failed)?;
    }
    writeln!(out, "created {shown}, a crate with a small Raft node\n")?;
    writeln!(out, "  cd {shown}")?;
    writeln!(out, "{}", with_purpose("raftbox test", "run the node under many seeds"))?;
    writeln!(out, "{}", with_purpose("raftbox run chaos --seed 7 --guest .", "build the node, and watch one run"))?;
    if !has_cargo(folder) {
        writeln!(out, "\nwarning: there is no `cargo` here. Install Rust first: https://rustup.rs")?;
    }
    Ok(exit_code::SUCCESS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_crates_are_checked() {
        for name in ["raft", "a/b/my-raft_2", "x"] {
            assert!(crate_name(Path::new(name)).is_ok(), "{name}");
        }
        for name in ["", "..", "2raft", "-raft", "my raft", "räft", "a.b", "std", "raftbox-abi"] {
            assert!(crate_name(Path::new(name)).is_err(), "{name}");
        }
    }
}
