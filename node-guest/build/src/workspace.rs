//! Writes the cargo workspace in which a *guest*, the WebAssembly module of a node, is built.
//!
//! It has copies of all sources, and manifests that fix every setting, so that the module is the same on every machine.

use crate::{Guest, Sources, TARGET, nested};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The dependencies. Their versions are those of the lock file: another version would be another guest.
const HASH: &str = "xxhash-rust = { version = \"0.8\", features = [\"xxh3\", \"xxh64\"] }\n";
const ALLOCATOR: &str = "\n[target.'cfg(target_arch = \"wasm32\")'.dependencies]\n\
                         dlmalloc = { version = \"0.2\", default-features = false }\n";

/// The lock file of the workspace, without the guests, which cargo adds.
const LOCK: &str = include_str!("guest.lock");

/// Returns the profile `guest`. It sets every key, because a user's cargo configuration could fill in a missing one.
fn profile() -> String {
    // Level 3 is no faster, and adds 5 KB to the page's download.
    let each = "opt-level = 2\ncodegen-units = 1\ndebug = false\nstrip = true\noverflow-checks = true\ndebug-assertions = false\n";
    format!(
        "\n[profile.guest]\ninherits = \"release\"\nlto = \"fat\"\npanic = \"abort\"\nincremental = false\nrpath = false\n\
         split-debuginfo = \"off\"\n{each}\n[profile.guest.package.\"*\"]\n{each}"
    )
}

pub(crate) fn manifest(name: &str, lib: &str, dependencies: &str) -> String {
    format!(
        "[package]\nname = {name:?}\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[lib]\n{lib}\n[dependencies]\n{HASH}{dependencies}"
    )
}

/// The manifest of `raftbox-abi` for a crate that contains a copy of its sources.
#[must_use]
pub fn abi_manifest() -> String {
    format!(
        "# A copy of the crate in raftbox {version}.\n[package]\nname = \"raftbox-abi\"\nversion = {version:?}\n\
         edition = \"2024\"\nrust-version = {:?}\nlicense = {:?}\n\n[dependencies]\n{HASH}{ALLOCATOR}",
        env!("CARGO_PKG_RUST_VERSION"),
        env!("CARGO_PKG_LICENSE"),
        version = env!("CARGO_PKG_VERSION"),
    )
}

/// The lock file of a crate that contains a copy of `raftbox-abi`, and needs nothing else. With it, the first build
/// asks no registry for versions.
#[must_use]
pub fn lock_file(name: &str, version: &str) -> String {
    let lock = LOCK.replace("version = \"0.0.0\"", concat!("version = \"", env!("CARGO_PKG_VERSION"), "\""));
    let (head, packages) = lock.split_once("[[package]]\n").unwrap_or_default();
    let own = format!("name = {name:?}\nversion = {version:?}\ndependencies = [\n \"raftbox-abi\",\n]");
    let mut packages: Vec<&str> = packages.split("[[package]]\n").map(str::trim_end).chain([own.as_str()]).collect();
    packages.sort_unstable();
    format!("{head}[[package]]\n{}\n", packages.join("\n\n[[package]]\n"))
}

/// The lock file of the workspace, with one more crate from the same registry. Cargo adds its dependencies.
pub(crate) fn lock_file_with(name: &str, version: &str, checksum: &str) -> String {
    let source = LOCK.lines().find(|line| line.starts_with("source = ")).unwrap_or_default();
    format!("{LOCK}\n[[package]]\nname = {name:?}\nversion = {version:?}\n{source}\nchecksum = {checksum:?}\n")
}

/// Writes the workspace.
pub(crate) fn write(folder: &Path, sources: &Sources, guest: &Guest<'_>) -> io::Result<()> {
    copy(&sources.abi, &folder.join("abi/src"), "", &BTreeMap::new())?;

    let Guest { name, files } = guest;
    let package = folder.join(name);
    copy(&sources.node, &package.join("src"), "", files)?;
    for (path, text) in files {
        write_if_new(&package.join("src").join(path), text.as_bytes())?;
    }
    write_manifests(folder, name, &[])
}

/// Writes the manifests of `raftbox-abi`, of the guest with this name, and of their workspace.
pub(crate) fn write_manifests(folder: &Path, name: &str, other_members: &[&str]) -> io::Result<()> {
    write_if_new(&folder.join("abi/Cargo.toml"), manifest("raftbox-abi", "", ALLOCATOR).as_bytes())?;

    let lib = format!("name = \"guest_{name}\"\ncrate-type = [\"cdylib\"]\n");
    let manifest = manifest(&format!("guest-{name}"), &lib, "raftbox-abi = { path = \"../abi\" }\n");
    write_if_new(&folder.join(name).join("Cargo.toml"), manifest.as_bytes())?;

    let members = [&["abi", name], other_members].concat();
    let workspace = format!("[workspace]\nresolver = \"3\"\nmembers = {members:?}\n{}", profile());
    write_if_new(&folder.join("Cargo.toml"), workspace.as_bytes())?;
    let lock = folder.join("Cargo.lock");
    if lock.exists() { Ok(()) } else { fs::write(lock, LOCK) }
}

/// Writes a file, unless it already has this content. A new modification time would make cargo rebuild.
pub(crate) fn write_if_new(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|there| there == bytes) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, bytes)
}

/// Copies a folder whose path below the sources is `prefix`, without the files that `texts` replaces.
fn copy(from: &Path, to: &Path, prefix: &str, texts: &BTreeMap<String, String>) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        let path = format!("{prefix}{}", name.to_string_lossy());
        if entry.path().is_dir() {
            copy(&entry.path(), &to.join(name), &format!("{path}/"), texts)?;
        } else if !texts.contains_key(&path) {
            write_if_new(&to.join(name), &fs::read(entry.path())?)?;
        }
    }
    Ok(())
}

/// Returns the source folder of each dependency, and its `name-version`. The folder can be that of a registry, of a
/// mirror, or a vendored one. Cargo runs in `place`, and uses the configuration there.
pub(crate) fn dependencies(cargo: &OsStr, manifest: &Path, place: &Path) -> Result<Vec<(PathBuf, String)>, String> {
    let mut ask = nested::nested_cargo(cargo);
    ask.current_dir(place)
        .args(["metadata", "--format-version", "1", "--filter-platform", TARGET, "--manifest-path"])
        .arg(manifest);
    let answer = ask.output().map_err(|error| format!("cargo does not start: {error}"))?;
    if !answer.status.success() {
        return Err(format!("the dependencies of guests cannot be had:\n{}", String::from_utf8_lossy(&answer.stderr)));
    }
    Ok(packages(&String::from_utf8_lossy(&answer.stdout)))
}

/// The folders of the packages in the output of `cargo metadata` that are no members, each with its name and version.
/// Each package has its `id` first, as `SOURCE#NAME@VERSION`, and the path of its manifest later.
fn packages(metadata: &str) -> Vec<(PathBuf, String)> {
    let (mut found, mut last) = (Vec::new(), None);
    let mut rest = metadata;
    while let Some(at) = rest.find("\":\"") {
        let key = rest[..at].rsplit('"').next().unwrap_or_default();
        rest = &rest[at + 3..];
        let value = string(rest);
        match key {
            "id" => {
                let package = value.rsplit_once('#').filter(|(source, _)| !source.starts_with("path+"));
                last = package.map(|(_, package)| package.replace('@', "-"));
            }
            "manifest_path" => found.extend(Path::new(&value).parent().map(Path::to_owned).zip(last.take())),
            _ => {}
        }
    }
    found
}

/// Returns the value of a JSON string, given the text after its opening quote. It handles only the escapes that paths
/// need, such as `\\`.
fn string(text: &str) -> String {
    let mut value = String::new();
    let mut letters = text.chars();
    while let Some(letter) = letters.next().filter(|letter| *letter != '"') {
        value.extend(if letter == '\\' { letters.next() } else { Some(letter) });
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Cargo writes packages in this order, and refuses another one with `--locked`.
    #[test]
    fn the_lock_file_of_a_new_crate_has_its_packages_in_order() {
        let lock = lock_file("my-raft", "0.1.0");
        let names: Vec<&str> = lock.lines().filter_map(|line| line.strip_prefix("name = ")).collect();
        assert!(names.is_sorted() && names.contains(&"\"my-raft\""), "{names:?}");
        assert!(!lock.contains("0.0.0"), "{lock}");
    }

    #[test]
    fn folders_are_found_wherever_packages_come_from() {
        let metadata = concat!(
            r#"{"packages":[{"name":"dlmalloc","version":"0.2.14","id":"registry+https://example.org/index#dlmalloc@0.2.14","#,
            r#""dependencies":[{"name":"cfg-if","source":"x"}],"manifest_path":"C:\\vendor\\dlmalloc\\Cargo.toml"},"#,
            r#"{"name":"raftbox-abi","id":"path+file:///tmp/abi#raftbox-abi@0.0.0","manifest_path":"/tmp/abi/Cargo.toml"}],"#,
            r#""resolve":{"nodes":[{"id":"registry+https://example.org/index#dlmalloc@0.2.14"}]}}"#,
        );
        let found: Vec<String> = packages(metadata).into_iter().map(|(_, name)| name).collect();
        assert_eq!(found, ["dlmalloc-0.2.14"]);
        assert_eq!(string(r#"C:\\vendor\\a","#), r"C:\vendor\a");
    }
}
