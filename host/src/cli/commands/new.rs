//! `new`: creates a crate with a Raft node and its test, a Raft in JavaScript, or a cluster of real servers.
//!
//! The crate is in `host/template`. It contains a copy of `raftbox-abi`, which is small. So it builds anywhere, however
//! this raftbox was installed. The servers are in `host/servers`.

use crate::Error;
use crate::cli::arguments::new::{Args, Servers};
use crate::cli::exit_code;
use crate::cli::output::new;
use crate::cli::script_files::SCRIPT_FILES;
use crate::cluster::crates::has_cargo;
use crate::cluster::scripts::is_script;

use raftbox_guest_build::{abi_manifest, lock_file};
use raftbox_guest_bytes::ABI;
use raftbox_tools::error::wrong;
use raftbox_tools::files::Created;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// The files of the crate, with `NAME` for its name. The template's folder has no files named `Cargo.toml` or
/// `.gitignore`, because cargo and git would obey them in this repository.
const CRATE_FILES: [(&str, &str); 8] = [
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
const TAKEN_NAMES: [&str; 6] = ["alloc", "core", "proc_macro", "raftbox_abi", "std", "test"];

/// Runs the command, and returns its exit code.
pub(crate) fn run(args: &Args, out: &mut dyn Write) -> Result<u8, Error> {
    let folder = &args.folder;
    if is_script(folder) {
        return Err(wrong(format!(
            "{}: expected a folder; `raftbox new my-raft --script` writes raft.js into it",
            folder.display()
        )));
    }

    if let Some(servers) = args.servers {
        create_cluster(folder, servers)?;
        match servers {
            Servers::Tutorial => new::print_tutorial(folder, out)?,
            _ => new::print_cluster(folder, out)?,
        }
    } else if args.script {
        create(folder, SCRIPT_FILES)?;
        new::print_script(folder, out)?;
    } else {
        create_crate(folder)?;
        new::print_crate(folder, out)?;
        if !has_cargo(folder) {
            writeln!(out, "\nwarning: there is no `cargo` here. Install Rust first: https://rustup.rs")?;
        }
    }
    Ok(exit_code::SUCCESS)
}

fn create_cluster(folder: &Path, servers: Servers) -> Result<(), Error> {
    // The repository stores `Cargo.toml` as `manifest.toml`, so that cargo does not take it for a package.
    create(folder, server_files(servers).iter().map(|(path, text)| (path.replace("manifest.", "Cargo."), text)))
}

fn create_crate(folder: &Path) -> Result<(), Error> {
    let name = crate_name(folder)?;

    let mut files = Vec::from_iter(CRATE_FILES.map(|(path, text)| (path.to_owned(), text.replace("NAME", name))));
    files.push(("Cargo.lock".into(), lock_file(name, "0.1.0")));
    files.push(("raftbox-abi/Cargo.toml".into(), abi_manifest()));
    for (path, text) in ABI {
        files.push((format!("raftbox-abi/src/{path}"), String::from(*text)));
    }
    create(folder, files)
}

/// Returns the name of the crate in this folder.
fn crate_name(folder: &Path) -> Result<&str, Error> {
    let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let is_word = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_word || !name.starts_with(|c: char| c.is_ascii_alphabetic()) {
        let what = "this is not a name for a crate: it needs a letter, and then letters, digits, - and _";
        return Err(wrong(format!("{}: {what}, for example my-raft", folder.display())));
    }
    if TAKEN_NAMES.contains(&name.replace('-', "_").as_str()) {
        return Err(wrong(format!(
            "{name}: another crate has this name; choose a different one, for example my-{name}"
        )));
    }
    Ok(name)
}

/// Creates a folder that does not exist yet, with texts by their paths in it. After a failure, none of them is left.
fn create(folder: &Path, files: impl IntoIterator<Item = (impl AsRef<Path>, impl AsRef<[u8]>)>) -> Result<(), Error> {
    let mut created = Created::default();
    created.folder(folder).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists if folder == Path::new(".") => {
            wrong("`raftbox new` needs a new folder; for the servers in this one, run `raftbox init`")
        }
        ErrorKind::AlreadyExists => wrong(format!("{}: this exists already; choose another name", folder.display())),
        _ => creation_error(folder, &error),
    })?;

    for (path, text) in files {
        created.file(&folder.join(path), text.as_ref()).map_err(|error| creation_error(folder, &error))?;
    }
    created.keep();
    Ok(())
}

fn creation_error(folder: &Path, error: &io::Error) -> Error {
    wrong(format!("{}: cannot create this folder: {error}", folder.display()))
}

/// Returns the path and the text of each listed file in a folder of `host/servers`.
macro_rules! files {
    ($folder:literal: $($file:literal)*) => {
        &[$(($file, include_str!(concat!("../../../servers/", $folder, "/", $file)))),*]
    };
}

/// Like `files!`, with the three files that each example with a cluster file has.
macro_rules! cluster {
    ($folder:literal: $($file:literal)*) => {
        files!($folder: "README.md" "cluster.toml" "members.toml" $($file)*)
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
        // The reader of the tutorial writes the cluster file with `raftbox init`.
        Servers::Tutorial => {
            files!("tutorial": "README.md" "Dockerfile" "compose.yaml" "go.mod" "go.sum" "api.go" "cluster.go" "main.go" "store.go")
        }
    }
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
