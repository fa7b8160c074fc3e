//! Finds the page and the broken nodes. They are packed into the command, or built in a checkout.
//!
//! With the feature `full`, the command contains both in one archive. It unpacks them into the cache folder at their
//! first use. Without this feature, the command builds them in its checkout, and prints a message first, because this
//! takes a while.

#[cfg(feature = "cli")]
pub(crate) mod address;
#[cfg(feature = "cli")]
pub(crate) mod folder;
pub(crate) mod html;
#[cfg(feature = "cli")]
pub(crate) mod lessons;
#[cfg(feature = "cli")]
pub mod page_data;
mod poster;
#[cfg(feature = "cli")]
pub(crate) mod published;

use crate::Error;
use crate::environment::Environment;
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The advice for a command that has neither an archive nor a checkout.
const INSTALL: &str = "install raftbox with `--features full`, or run it in a checkout of its repository";

/// Returns the folder of the page.
pub(crate) fn page(environment: &Environment, out: &mut dyn Write) -> Result<PathBuf, Error> {
    if let Some((folder, held)) = packed::folder(environment)? {
        // The lock keeps other processes from trimming this folder out of the cache. It must last until this process ends.
        std::mem::forget(held);
        return Ok(folder);
    }
    let Some(checkout) = &environment.checkout else {
        return Err(wrong(format!("this raftbox was installed without the page; {INSTALL}")));
    };
    let folder = checkout.join("web").join("dist");
    if folder.join("index.html").exists() {
        return Ok(folder);
    }
    writeln!(
        out,
        "The page is not built yet. raftbox runs `cargo web --quick` now, which takes some minutes the first time."
    )?;
    out.flush()?;
    let built = Command::new("cargo").args(["web", "--quick"]).current_dir(checkout).status();
    match built {
        Ok(status) if status.success() && folder.join("index.html").exists() => Ok(folder),
        Ok(_) => Err(wrong("`cargo web` failed to build the page; see its output above")),
        Err(error) => Err(wrong(format!("the page is not built, and `cargo web` does not start: {error}"))),
    }
}

/// Whether [`page`] returns without a build.
#[cfg(feature = "cli")]
pub(crate) fn has_page(environment: &Environment) -> bool {
    let is_built = environment.checkout.as_ref().is_some_and(|checkout| checkout.join("web/dist/index.html").exists());
    is_built || !matches!(packed::folder(environment), Ok(None))
}

/// The error for a page that lacks something.
fn outdated() -> Error {
    wrong("an older raftbox built the page; run `cargo web` to build it again")
}

/// Returns the files of the page by their paths, without compressed copies and without the paths that have one of these prefixes.
fn read(folder: &Path, skipped: &[&str]) -> Result<BTreeMap<String, Vec<u8>>, Error> {
    let mut files = BTreeMap::new();
    gather(folder, "", skipped, &mut files)
        .map_err(|error| wrong(format!("cannot read the page in {}: {error}", folder.display())))?;
    Ok(files)
}

fn gather(folder: &Path, prefix: &str, skipped: &[&str], files: &mut BTreeMap<String, Vec<u8>>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
        let is_copy = (path.ends_with(".br") || path.ends_with(".gz")) && entry.path().with_extension("").exists();
        if is_copy || path.starts_with('.') || skipped.iter().any(|start| path.starts_with(start)) {
            continue;
        }
        if entry.file_type()?.is_dir() {
            gather(&entry.path(), &format!("{path}/"), skipped, files)?;
        } else {
            files.insert(path, fs::read(entry.path())?);
        }
    }
    Ok(())
}

/// Returns the modules of broken nodes by name.
pub(crate) fn broken(names: &[&str], environment: &Environment) -> Result<BTreeMap<String, Vec<u8>>, Error> {
    if let Some((folder, _held)) = packed::folder(environment)? {
        let read = |name: &&str| {
            let bytes = fs::read(folder.join("guests").join(format!("{name}.wasm")));
            bytes
                .map(|bytes| ((*name).to_owned(), bytes))
                .map_err(|_| wrong(format!("there is no broken node {name:?}")))
        };
        return names.iter().map(read).collect();
    }
    let Some(checkout) = &environment.checkout else {
        return Err(wrong(format!(
            "this raftbox was installed without the broken nodes ({}); {INSTALL}",
            names.join(", ")
        )));
    };
    let all = raftbox_mutants::all(checkout).map_err(wrong)?;
    if !raftbox_mutants::are_built(checkout) {
        eprintln!("Building the broken nodes, which takes half a minute the first time.");
    }
    raftbox_mutants::build(checkout, &all, Some(names)).map_err(wrong)
}

#[cfg(feature = "full")]
mod packed {
    use super::page_data;
    use super::{Environment, Error, wrong};
    use anyhow::Context as _;
    use flate2::Compression;
    use flate2::read::GzEncoder;
    use raftbox_scenario::release::archive;
    use raftbox_sim::cache;
    use std::fs::{self, File};
    use std::io::Read as _;
    use std::path::{Path, PathBuf};

    /// Returns the folder with the contents of the archive, and a lock that keeps it in the cache until the lock is dropped.
    /// The first call unpacks the archive.
    pub(super) fn folder(environment: &Environment) -> Result<Option<(PathBuf, Option<File>)>, Error> {
        let site = raftbox_site::SITE;
        if site.is_empty() {
            return Ok(None);
        }
        let cache = environment.builds();
        let held = cache::hold(&cache);
        // Each version has its own folder, so several versions can run at the same time.
        let folder = cache.join(format!("site-{:016x}", xxhash_rust::xxh3::xxh3_64(site)));
        if !folder.exists() {
            let unpacked = unpack(site, &cache, &folder);
            unpacked.map_err(|error| {
                wrong(format!("cannot unpack the page and the broken nodes into {}: {error:#}", cache.display()))
            })?;
        }
        cache::mark_used(&folder);
        Ok(Some((folder, held)))
    }

    /// Compresses quickly, since the user waits for it.
    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut packed = Vec::new();
        GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut packed).expect("memory takes everything");
        packed
    }

    /// Unpacks the archive into a temporary folder, adds the page's data, and renames the folder. So no process ever sees an
    /// incomplete page.
    fn unpack(site: &[u8], cache: &Path, folder: &Path) -> anyhow::Result<()> {
        fs::create_dir_all(cache)?;
        let aside = cache.join(format!(".site.{}", std::process::id()));
        for (path, bytes) in archive::unpack(site).context("the archive is damaged")? {
            let file = aside.join(path);
            fs::create_dir_all(file.parent().unwrap_or(&aside))?;
            fs::write(file, bytes)?;
        }
        let broken = |name: &&str| {
            let file = |ending| aside.join(format!("guests/{name}.{ending}"));
            Ok(((*name).to_owned(), (fs::read_to_string(file("txt"))?, fs::read(file("wasm"))?)))
        };
        page_data::write(&aside, |names| names.iter().map(broken).collect(), gzip)?;
        let renamed = fs::rename(&aside, folder);
        if renamed.is_err() {
            fs::remove_dir_all(&aside)?;
        }
        // Another process may have unpacked it first.
        if folder.exists() { Ok(()) } else { Ok(renamed?) }
    }
}

#[cfg(not(feature = "full"))]
mod packed {
    use super::{Environment, Error};
    use std::fs::File;
    use std::path::PathBuf;

    /// Returns `None`, because this command contains no archive.
    pub(super) fn folder(_: &Environment) -> Result<Option<(PathBuf, Option<File>)>, Error> {
        Ok(None)
    }
}
