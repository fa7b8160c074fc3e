//! What a release takes: the page and the broken nodes packed for the command, what links and run files of the release will
//! need later, and an archive for people who install no Rust.

use crate::{broken_nodes, build, profile, target, workspace};
use anyhow::{Context as _, Error, Result, ensure};
use brotli::enc::BrotliEncoderParams;
use flate2::Compression;
use flate2::write::GzEncoder;
use raftbox::scenario::plan::sha256;
use raftbox::scenario::release::gzip;
use raftbox::scenario::release::{NODE, Texts};
use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The files and folders in the archive with the command: the licences, the manual, and all that it links to.
const TEXTS: [&str; 10] = [
    "docs",
    "README.md",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "LICENSE-MIT",
    "LICENSE-APACHE",
    "host/scenarios/README.md",
    "tests/mutants/README.md",
    "host/tools/reports",
    "web/pictures",
];

/// Compresses files together, as `raftbox::scenario::release::archive` reads them.
///
/// # Errors
/// If that fails.
pub fn archive(files: &[(String, Vec<u8>)]) -> Result<Vec<u8>> {
    let index: Vec<(&str, usize)> = files.iter().map(|(name, bytes)| (name.as_str(), bytes.len())).collect();
    let mut bytes = serde_json::to_vec(&index)?;
    bytes.push(b'\n');
    files.iter().for_each(|(_, file)| bytes.extend_from_slice(file));
    // Guests are alike, and lie up to 16 MiB apart.
    let params =
        BrotliEncoderParams { quality: 10, lgwin: 24, size_hint: bytes.len(), ..BrotliEncoderParams::default() };
    let mut packed = Vec::new();
    brotli::BrotliCompress(&mut bytes.as_slice(), &mut packed, &params)?;
    Ok(packed)
}

/// Writes the page and all broken nodes into one archive.
///
/// # Errors
/// If something does not build, or the file cannot be written.
pub fn pack(file: &Path) -> Result<()> {
    let folder = target().join("site");
    build(&folder)?;
    let mut files = Vec::new();
    gather(&folder, "", &mut files)?;
    files.retain(|(path, _)| !(path.ends_with(".br") || path.starts_with("guests/") && path.ends_with(".wasm")));
    // What is compressed by itself could not be compressed with the others. The command compresses it again.
    for (path, bytes) in files.iter_mut().filter(|(path, _)| path.ends_with(".gz")) {
        *bytes = gzip::unpack(bytes, 1 << 30).with_context(|| format!("{path} is damaged"))?;
    }
    files.extend(broken_nodes(None)?.into_iter().map(|(name, bytes)| (format!("guests/{name}.wasm"), bytes)));
    fs::write(file, archive(&files)?).with_context(|| format!("{} cannot be written", file.display()))
}

/// The files below a folder, in the order of their paths.
fn gather(folder: &Path, prefix: &str, files: &mut Vec<(String, Vec<u8>)>) -> Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            gather(&entry.path(), &format!("{path}/"), files)?;
        } else {
            files.push((path, fs::read(entry.path())?));
        }
    }
    Ok(())
}

/// Keeps the scenarios and guests of this version, so that its links and run files can be opened by later ones.
///
/// # Errors
/// If something does not build, or a file cannot be written.
pub fn keep(version: &str) -> Result<()> {
    let mut guests = vec![(NODE.to_owned(), raftbox_guest_bytes::BYTES.to_vec())];
    guests.extend(broken_nodes(None)?);
    let hashes = guests.iter().map(|(name, bytes)| (name.clone(), sha256(bytes))).collect();
    let texts = serde_json::to_vec(&Texts::current(hashes))?;
    let folder = workspace().join("host/scenarios/releases").join(version);
    fs::create_dir_all(&folder)?;
    fs::write(folder.join("texts.json.gz"), gzip::pack(&texts))?;
    fs::write(folder.join("guests.br"), archive(&guests)?)?;
    println!("{} has what links and run files of {version} need.", folder.display());
    println!(
        "Add this line to `releases!` in host/scenarios/src/release.rs:\n    {version:?} {:?}",
        sha256(raftbox_guest_bytes::BYTES)
    );
    Ok(())
}

/// Runs a cargo in the checkout, which builds into this target folder.
pub(crate) fn cargo(args: &[&str], target: &Path, variables: &[(&str, OsString)]) -> Result<()> {
    let mut cargo = Command::new("cargo");
    cargo.envs(variables.iter().map(|(name, value)| (name, value)));
    // A folder in the user's configuration would be another one than ours.
    cargo.args(args).arg("--target-dir").arg(target).current_dir(workspace());
    let status = cargo.status().context("cargo does not start")?;
    ensure!(status.success(), "`cargo {}` fails ({status})", args.join(" "));
    Ok(())
}

/// Builds the command with everything in it, and writes it into an archive with the licences and the manual; and makes the
/// packages of all crates.
///
/// # Errors
/// If something does not build, or a file cannot be written.
pub fn dist() -> Result<()> {
    let workspace = workspace();
    let site = workspace.join("web").join("site").join("site.br");
    println!("Building the page and the broken nodes, which takes some minutes …");
    pack(&site)?;
    let target = std::path::absolute(target())?;
    let done = command(&workspace, &target).and_then(|archive| Ok([archive, packages(&workspace, &target)?]));
    fs::remove_file(&site)?;
    done?.iter().for_each(|path| println!("{}", path.display()));
    Ok(())
}

/// Writes the archive with the command, and returns its path.
fn command(workspace: &Path, target: &Path) -> Result<PathBuf> {
    // With the features of the whole workspace, cargo reuses the dependencies that `cargo run --release` has built.
    let args = ["build", "--locked", "--release", "--workspace", "--bin", "raftbox", "--features", "raftbox/full"];
    profile::command(&args, target)?;
    let name = format!("raftbox-{VERSION}-{}-{}", std::env::consts::OS, std::env::consts::ARCH);
    let file = target.join("dist").join(format!("{name}.tar.gz"));
    fs::create_dir_all(file.parent().unwrap_or(workspace))?;
    let mut tar = tar::Builder::new(GzEncoder::new(fs::File::create(&file)?, Compression::best()));
    let command = format!("raftbox{}", std::env::consts::EXE_SUFFIX);
    tar.append_path_with_name(target.join("release").join(&command), format!("{name}/{command}"))?;
    for text in TEXTS {
        let (from, to) = (workspace.join(text), format!("{name}/{text}"));
        if from.is_dir() { tar.append_dir_all(to, from) } else { tar.append_path_with_name(from, to) }?;
    }
    tar.into_inner()?.finish().map_err(Error::from)?;
    Ok(file)
}

/// Makes the packages, and returns their folder. A workspace beside them lets people install the command from them alone.
fn packages(workspace: &Path, target: &Path) -> Result<PathBuf> {
    cargo(&["package", "--locked", "--workspace", "--no-verify", "--allow-dirty"], target, &[])?;
    let folder = target.join("package");
    let mut names = Vec::new();
    for entry in fs::read_dir(&folder)? {
        let file = entry?.file_name().to_string_lossy().into_owned();
        // Those of earlier versions may lie there too.
        names.extend(file.strip_suffix(&format!("-{VERSION}.crate")).map(str::to_owned));
    }
    names.sort();
    fs::write(folder.join("Cargo.toml"), joined(&names, &fs::read_to_string(workspace.join("Cargo.toml"))?)?)?;
    fs::copy(workspace.join("Cargo.lock"), folder.join("Cargo.lock"))?;
    Ok(folder)
}

/// The manifest of a workspace of unpacked packages: they find each other in it, and are built with the profiles of ours.
fn joined(names: &[String], ours: &str) -> Result<String> {
    let folders: Vec<String> = names.iter().map(|name| format!("{name}-{VERSION}")).collect();
    let mut text = format!(
        "# Unpack the packages beside this file: docs/install.md.\n[workspace]\nresolver = \"3\"\nmembers = {folders:?}\n\n[patch.crates-io]\n"
    );
    for (name, folder) in names.iter().zip(&folders) {
        writeln!(text, "{name} = {{ path = {folder:?} }}")?;
    }
    let mut profiles: toml::Table = ours.parse()?;
    profiles.retain(|key, _| key == "profile");
    Ok(format!("{text}\n{}", toml::to_string(&profiles)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_find_each_other_and_keep_the_profiles() {
        let names = ["raftbox", "raftbox-abi"].map(str::to_owned);
        let ours = "[workspace]\nmembers = [\"host\"]\n[profile.release]\nopt-level = 1\n[profile.release.package.\"*\"]\nopt-level = 0\n";
        let joined: toml::Table = joined(&names, ours).unwrap().parse().unwrap();
        let expected = format!(
            "workspace = {{ resolver = \"3\", members = [\"raftbox-{VERSION}\", \"raftbox-abi-{VERSION}\"] }}\n\
             [patch.crates-io]\nraftbox.path = \"raftbox-{VERSION}\"\nraftbox-abi.path = \"raftbox-abi-{VERSION}\"\n\
             [profile.release]\nopt-level = 1\npackage.\"*\".opt-level = 0\n"
        );
        assert_eq!(joined, expected.parse().unwrap());
    }
}
