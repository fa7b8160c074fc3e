//! Builds the page, and releases.
//!
//! [`build`] joins the code of the page, from `raftbox-web-build`, and its data, from the command. The result in `web/dist` is
//! ready for any static host. The page must load quickly anywhere, so what it loads at first has a budget, over which the build
//! fails ([`check_budget`]).
//!
//! | file | what it makes |
//! |---|---|
//! | `compress` | compressed copies beside the files |
//! | [`profile`] | the command, optimised for what it does often |
//! | [`release`] | archives and packages |

mod compress;
pub mod profile;
pub mod release;

use anyhow::{Context as _, ensure};
pub use anyhow::{Error, Result};
use raftbox::cli::{Environment, page_data};
use raftbox::scenario::release::gzip;
use raftbox_web_build::{broken_nodes, workspace};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

/// The most bytes that the page may load at first, all files together, compressed with Brotli: what it takes today, so that it
/// does not grow unseen.
pub const BUDGET: u64 = 822_500;

/// What is loaded later, or only one of it: paths that begin so do not count for the budget.
const LATER: [&str; 22] = [
    "exercises",
    "figure-failure",
    "inspector",
    "findings",
    "install",
    "gate",
    "guest.js",
    "raft-sandbox",
    "scenarios/",
    "guests/",
    "course",
    "lesson",
    "index",
    "front",
    "explain",
    "computers",
    "guide",
    "embed",
    "article",
    "studio",
    "whole",
    "preview",
];

/// A file of the page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Its path in `web/dist`.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// Its size when it is sent: compressed with Brotli, if that helps.
    pub sent: u64,
}

/// Where the page is left.
#[must_use]
pub fn dist() -> PathBuf {
    workspace().join("web").join("dist")
}

/// Builds the page into a folder, in place of what was there, and returns its files.
///
/// # Errors
/// If the module does not build, or a file cannot be written.
pub fn build(dist: &Path) -> Result<Vec<File>> {
    let aside = aside(dist);
    let files = page(&aside);
    let done = files.and_then(|files| {
        if dist.exists() {
            fs::remove_dir_all(dist).with_context(|| format!("{} cannot be replaced", dist.display()))?;
        }
        fs::rename(&aside, dist).with_context(|| format!("{} cannot be written", dist.display()))?;
        Ok(files)
    });
    if done.is_err() {
        drop(fs::remove_dir_all(&aside));
    }
    done
}

/// Builds only the files that the command needs, unless the folder has a page. The command runs a lesson when somebody opens it, and
/// needs no compressed copies to serve this machine.
///
/// # Errors
/// As for [`build`].
pub fn build_for_command(dist: &Path) -> Result<()> {
    let aside = aside(dist);
    let built = essentials(&aside).and_then(|()| match fs::rename(&aside, dist) {
        Err(_) if dist.join("index.html").exists() => Ok(()),
        renamed => renamed.with_context(|| format!("{} cannot be written; remove it", dist.display())),
    });
    drop(fs::remove_dir_all(&aside));
    built
}

/// Returns the folder in which a page is built. It is renamed at the end, so a server never sees half of a page.
fn aside(dist: &Path) -> PathBuf {
    dist.with_file_name(format!(".dist.{}", std::process::id()))
}

/// Writes the code of the page, its scenarios and their broken nodes into a folder.
fn essentials(folder: &Path) -> Result<()> {
    raftbox_web_build::code(folder)?;
    page_data::write(folder, |names| broken_nodes(Some(names)), gzip::pack)
}

/// Writes all of the page into a folder.
fn page(folder: &Path) -> Result<Vec<File>> {
    essentials(folder)?;
    page_data::write_beats(folder, &Environment { checkout: Some(workspace()), ..Environment::of_this_process() })?;
    let mut files = compress::all(folder)?;
    files.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(files)
}

/// How many bytes the page loads at first, compressed.
fn first_load(files: &[File]) -> u64 {
    let first = files.iter().filter(|file| !LATER.iter().any(|later| file.path.starts_with(later)));
    first.map(|file| file.sent).sum()
}

/// The sizes of all files, a line each, and what is loaded at first.
#[must_use]
pub fn table(files: &[File]) -> String {
    let mut text = format!("{:>9}  {:>9}  file\n", "bytes", "sent");
    for File { path, bytes, sent } in files {
        writeln!(text, "{bytes:>9}  {sent:>9}  {path}").expect("a string takes everything");
    }
    let first = first_load(files);
    writeln!(text, "the page loads {first} bytes at first, compressed; {BUDGET} are allowed")
        .expect("a string takes everything");
    text
}

/// Whether the page is small enough.
///
/// # Errors
/// If it is not.
pub fn check_budget(files: &[File]) -> Result<()> {
    let first = first_load(files);
    ensure!(
        first <= BUDGET,
        "the page loads {first} bytes at first, compressed, and {BUDGET} are allowed; make it smaller"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_over_the_budget_is_refused() {
        let file = |path: &str, sent| File { path: path.into(), bytes: 2 * sent, sent };
        let later = file("gate_bg.wasm", BUDGET);
        assert!(check_budget(&[file("a", BUDGET - 1), file("b", 1), later.clone()]).is_ok());
        let error = check_budget(&[file("a", BUDGET), file("b", 1), later]).unwrap_err().to_string();
        let over = BUDGET + 1;
        let expected =
            format!("the page loads {over} bytes at first, compressed, and {BUDGET} are allowed; make it smaller");
        assert_eq!(error, expected);
        assert!(table(&[file("a", 3), file("b", 4)]).contains("the page loads 7 bytes at first"));
    }
}
