//! Makes a release: the files that its links and run files will need later, an archive for people who install no Rust, and the
//! packages.

use crate::profile;
use anyhow::{Context as _, Error, Result, ensure};
use flate2::Compression;
use flate2::write::GzEncoder;
use raftbox::scenario::plan::sha256;
use raftbox::scenario::release::gzip;
use raftbox::scenario::release::{NODE, Texts};
use raftbox_web_build::{archive, broken_nodes, target, workspace};
use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The files and folders in the archive with the command: the licences, the manual, and all that it links to.
const TEXTS: [&str; 11] = [
    "docs",
    "README.md",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "LICENSE-MIT",
    "LICENSE-APACHE",
    "host/scenarios/README.md",
    "node-guest/mutants/README.md",
    "host/tools/reports",
    "web/pictures",
];

/// Keeps the scenarios and guests of this version, so that its links and run files can be opened by later ones.
///
/// # Errors
/// If something does not build, or a file cannot be written.
pub fn keep(version: &str) -> Result<()> {
    let mut guests = vec![(NODE.to_owned(), raftbox_guest_bytes::BYTES.to_vec())];
    guests.extend(broken_nodes(None)?.into_iter().map(|(name, (_, module))| (name, module)));
    guests.push((raftbox_web_build::script::NAME.to_owned(), raftbox_web_build::script::interpreter()?));
    let hashes = guests.iter().map(|(name, bytes)| (name.clone(), sha256(bytes))).collect();
    let texts = serde_json::to_vec(&Texts::current(hashes))?;
    let folder = workspace().join("host/scenarios/releases").join(version);
    fs::create_dir_all(&folder)?;
    fs::write(folder.join("texts.json.gz"), gzip::pack(&texts))?;
    fs::write(folder.join("guests.br"), archive::of(&guests, 10)?)?;
    println!("{} has what links and run files of {version} need.", folder.display());
    println!(
        "Add this line to `releases!` in host/scenarios/src/compat/kept_releases.rs:\n    {version:?} {:?}",
        sha256(raftbox_guest_bytes::BYTES)
    );
    Ok(())
}

/// Runs a cargo in the checkout, which builds into this target folder.
pub(crate) fn cargo(args: &[&str], target: &Path, variables: &[(&str, OsString)]) -> Result<()> {
    let mut cargo = Command::new("cargo");
    // The build script of `raftbox-site` then takes the archive that `dist` has packed.
    cargo.env("RAFTBOX_DIST", "1").envs(variables.iter().map(|(name, value)| (name, value)));
    // A folder in the user's configuration would be another one than ours.
    cargo.args(args).arg("--target-dir").arg(target).current_dir(workspace());
    let status = cargo.status().context("cargo does not start")?;
    ensure!(status.success(), "`cargo {}` fails ({status})", args.join(" "));
    Ok(())
}

/// Builds the command with everything in it, and writes it into an archive with the licences and the manual; and makes the
/// packages of all crates. With `is_quick`, the command is only as optimised as that of `cargo run --release`.
///
/// # Errors
/// If something does not build, or a file cannot be written.
pub fn dist(is_quick: bool) -> Result<()> {
    let workspace = workspace();
    let site = workspace.join("web").join("site").join("site.br");
    println!("Building the page and the broken nodes, which takes some minutes …");
    // A user's own installation can do without the interpreter, but a release cannot.
    raftbox_web_build::script::interpreter()?;
    archive::pack(&site)?;
    let target = std::path::absolute(target())?;
    let done = command(&workspace, &target, is_quick).and_then(|archive| Ok([archive, packages(&workspace, &target)?]));
    fs::remove_file(&site)?;
    done?.iter().for_each(|path| println!("{}", path.display()));
    Ok(())
}

/// Writes the archive with the command, and returns its path.
fn command(workspace: &Path, target: &Path, is_quick: bool) -> Result<PathBuf> {
    let args = ["build", "--locked", "--release", "--package", "raftbox", "--features", "full"];
    if is_quick { cargo(&args, target, &[]) } else { profile::command(&args, target) }?;
    let name = format!("raftbox-{VERSION}-{}-{}", std::env::consts::OS, std::env::consts::ARCH);
    let file = target.join("dist").join(format!("{name}.tar.gz"));
    fs::create_dir_all(file.parent().unwrap_or(workspace))?;
    let mut tar = tar::Builder::new(GzEncoder::new(fs::File::create(&file)?, Compression::best()));
    let command = format!("raftbox{}", std::env::consts::EXE_SUFFIX);
    // The next build replaces the command in `release`.
    let kept = file.with_file_name(&command);
    fs::copy(target.join("release").join(&command), &kept)?;
    tar.append_path_with_name(kept, format!("{name}/{command}"))?;
    for text in TEXTS {
        let (from, to) = (workspace.join(text), format!("{name}/{text}"));
        if from.is_dir() { tar.append_dir_all(to, from) } else { tar.append_path_with_name(from, to) }?;
    }
    tar.into_inner()?.finish().map_err(Error::from)?;
    Ok(file)
}

/// Makes the packages, and returns their folder. A workspace beside them lets people install the command from them alone.
fn packages(workspace: &Path, target: &Path) -> Result<PathBuf> {
    let folder = target.join("package");
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    let unpublished = [
        "--exclude=raftbox-*tests",
        "--exclude=raftbox-test-support",
        "--exclude=raftbox-benches",
        "--exclude=raftbox-interpreter",
    ];
    let args = ["package", "--locked", "--workspace", "--no-verify", "--allow-dirty"];
    cargo(&[&args[..], &unpublished].concat(), target, &[])?;
    let mut names = Vec::new();
    for entry in fs::read_dir(&folder)? {
        let file = entry?.file_name().to_string_lossy().into_owned();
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
    // Cargo warns about settings for packages that it does not have, such as those of our tests.
    let release = profiles.get_mut("profile").and_then(|profile| profile.get_mut("release")?.get_mut("package"));
    if let Some(toml::Value::Table(packages)) = release {
        packages.retain(|name, _| !name.starts_with("raftbox") || names.iter().any(|known| known == name));
    }
    Ok(format!("{text}\n{}", toml::to_string(&profiles)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn packages_find_each_other_and_keep_the_profiles() {
        let names = ["raftbox", "raftbox-abi"].map(str::to_owned);
        let ours = "[workspace]\nmembers = [\"host\"]\n[profile.release]\nopt-level = 1\n[profile.release.package.\"*\"]\nopt-level = 0\n\
                    [profile.release.package.raftbox-tests]\nopt-level = 0\n";
        let joined: toml::Table = joined(&names, ours).unwrap().parse().unwrap();
        let expected = format!(
            "workspace = {{ resolver = \"3\", members = [\"raftbox-{VERSION}\", \"raftbox-abi-{VERSION}\"] }}\n\
             [patch.crates-io]\nraftbox.path = \"raftbox-{VERSION}\"\nraftbox-abi.path = \"raftbox-abi-{VERSION}\"\n\
             [profile.release]\nopt-level = 1\npackage.\"*\".opt-level = 0\n"
        );
        assert_eq!(joined, expected.parse().unwrap());
    }
}
