//! Finds two sets of files that need a build of their own: the page and the broken nodes.
//!
//! - The *page* is raftbox's web application, a folder of static files. `serve`, `site` and `--html` need it.
//! - A *broken node*, or mutant, is the built-in Raft node with a deliberate bug, as a WebAssembly module. A scenario
//!   can ask for one by name.
//!
//! Both come from the first of these sources that exists:
//!
//! 1. An archive that the feature `full` embeds in the `raftbox` executable (the *command*). Its first use unpacks it
//!    into the cache.
//! 2. A checkout of raftbox's repository. The command builds them there, after a message, because this takes a while.
//!
//! | file | contents |
//! |---|---|
//! | `embedded`, `unpacking` | find the archive, and unpack it |
//! | `catalog` | writes the built-in scenarios and guests that the page loads |
//! | `lesson_list` | the page's list of lessons |
//! | `opening` | the film that the page plays while it loads |

#[cfg(feature = "cli")]
pub(crate) mod catalog;
mod embedded;
#[cfg(feature = "cli")]
pub(crate) mod lesson_list;
#[cfg(feature = "cli")]
mod opening;
#[cfg(feature = "full")]
mod unpacking;

use crate::Error;
use crate::environment::Environment;
use embedded::unpack_embedded_site;
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The advice for a command that has neither an archive nor a checkout.
const INSTALL_ADVICE: &str = "install raftbox with `--features full`, or run it in a checkout of its repository";

/// Returns a file of the embedded archive, if the command has one with this path.
pub(crate) fn read_embedded_file(path: &str, environment: &Environment) -> Result<Option<Vec<u8>>, Error> {
    Ok(unpack_embedded_site(environment)?.and_then(|site| fs::read(site.folder.join(path)).ok()))
}

/// Returns the folder of the page. If the page needs a build first, a message to `out` says so.
pub(crate) fn find_or_build_page(environment: &Environment, out: &mut dyn Write) -> Result<PathBuf, Error> {
    if let Some(site) = unpack_embedded_site(environment)? {
        // The caller can read the folder at any later time, so the lock must last until this process ends.
        std::mem::forget(site.cache_lock);
        return Ok(site.folder);
    }

    // A page in the checkout is used as it is, even if its sources have changed since its build.
    let Some(checkout) = &environment.checkout else {
        return Err(wrong(format!("this raftbox was installed without the web app; {INSTALL_ADVICE}")));
    };
    if !is_page_built(checkout) {
        build_page(checkout, out)?;
    }
    Ok(page_folder_in(checkout))
}

/// Whether asking for the page returns without a build. An archive counts even if it cannot be unpacked.
#[cfg(feature = "cli")]
pub(crate) fn has_page(environment: &Environment) -> bool {
    if environment.checkout.as_deref().is_some_and(is_page_built) {
        return true;
    }
    matches!(unpack_embedded_site(environment), Ok(Some(_)) | Err(_))
}

fn page_folder_in(checkout: &Path) -> PathBuf {
    checkout.join("web").join("dist")
}

/// Checking one file is enough, because the build renames a complete folder into place.
fn is_page_built(checkout: &Path) -> bool {
    page_folder_in(checkout).join("index.html").exists()
}

/// Runs `cargo web`, the repository's alias for the crate in `web/bundler`.
fn build_page(checkout: &Path, out: &mut dyn Write) -> Result<(), Error> {
    writeln!(
        out,
        "The web app is not built yet. raftbox runs `cargo web --quick` now, which takes some minutes the first time."
    )?;
    out.flush()?;

    match Command::new("cargo").args(["web", "--quick"]).current_dir(checkout).status() {
        Ok(status) if status.success() && is_page_built(checkout) => Ok(()),
        Ok(_) => Err(wrong("`cargo web` failed to build the web app; see its output above")),
        Err(error) => Err(wrong(format!("the web app is not built, and `cargo web` does not start: {error}"))),
    }
}

/// Returns the error for a page that lacks a file or a field that this raftbox needs.
pub(crate) fn outdated_page_error() -> Error {
    wrong("an older raftbox built the web app; run `cargo web` to build it again")
}

/// Returns the contents of the page's files by their relative paths, such as `guests/a.wasm`.
///
/// It leaves out compressed copies, and each path that starts with a dot or with one of `skipped_prefixes`.
pub(crate) fn read_page_files(folder: &Path, skipped_prefixes: &[&str]) -> Result<BTreeMap<String, Vec<u8>>, Error> {
    let mut files = BTreeMap::new();
    read_recursively(folder, "", skipped_prefixes, &mut files)
        .map_err(|error| wrong(format!("cannot read the web app in {}: {error}", folder.display())))?;
    Ok(files)
}

/// Adds the files below `folder`. `relative_folder` is its path in the page: empty, or with a final slash.
fn read_recursively(
    folder: &Path,
    relative_folder: &str,
    skipped_prefixes: &[&str],
    files: &mut BTreeMap<String, Vec<u8>>,
) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = format!("{relative_folder}{}", entry.file_name().to_string_lossy());

        // `a.js.gz` beside `a.js` is only a copy for web servers. A compressed file without an original is needed.
        let is_compressed = path.ends_with(".br") || path.ends_with(".gz");
        let is_copy = is_compressed && entry.path().with_extension("").exists();
        let is_skipped = path.starts_with('.') || skipped_prefixes.iter().any(|prefix| path.starts_with(prefix));
        if is_copy || is_skipped {
            continue;
        }

        if entry.file_type()?.is_dir() {
            read_recursively(&entry.path(), &format!("{path}/"), skipped_prefixes, files)?;
        } else {
            files.insert(path, fs::read(entry.path())?);
        }
    }
    Ok(())
}

/// Returns the modules of these broken nodes, by name.
pub(crate) fn load_broken_nodes(names: &[&str], environment: &Environment) -> Result<BTreeMap<String, Vec<u8>>, Error> {
    if let Some(site) = unpack_embedded_site(environment)? {
        let mut modules = BTreeMap::new();
        for &name in names {
            let file = site.folder.join("guests").join(format!("{name}.wasm"));
            let module = fs::read(file).map_err(|_| wrong(format!("there is no broken node {name:?}")))?;
            modules.insert(name.to_owned(), module);
        }
        return Ok(modules);
    }

    let Some(checkout) = &environment.checkout else {
        let names = names.join(", ");
        return Err(wrong(format!("this raftbox was installed without the broken nodes ({names}); {INSTALL_ADVICE}")));
    };

    // All broken nodes share one build, so it needs the whole list.
    let all_mutants = raftbox_mutants::all(checkout).map_err(wrong)?;
    if !raftbox_mutants::are_built(checkout) {
        eprintln!("Building the broken nodes, which takes half a minute the first time.");
    }
    raftbox_mutants::build(checkout, &all_mutants, Some(names)).map_err(wrong)
}
