//! The promises to users of earlier releases: their programs compile, their commands and scenarios mean the same, and
//! their run files, links and ledgers open.
//!
//! | file | promise |
//! |---|---|
//! | `api` | each documented item has its types and traits, each enum its variants, and each struct its fields |
//! | `program` | a guest in Rust, which runs as native code |
//! | `files` | run files, links, ledgers and lessons |
//! | `clusters` | saved runs of programs |
//! | `saved_again` | `replay --out` saves each run in the current format |
//! | `kept` | cluster files, and the regression tests that `raftbox keep` wrote |
//! | `failures` | the digests of runs that fail, with their accounts |
//! | `command` | flags, exit codes, scenario keys, and the fields of JSON and JUnit |
//! | `reports` | the JSON that a release printed, and its ledgers and packs of programs |
//!
//! Each release has a folder here with what it wrote, and its [`Release`] below.
//!
//! A *run file* is a saved run, and a *link* is its scenario and seed as text. A *ledger* has the result of each seed
//! of a search, and a *pack* has built programs. The *digest* is the hash of a run, and an *account* explains its
//! failure.

mod api;
mod clusters;
mod command;
mod failures;
mod files;
mod kept;
mod program;
mod reports;
mod saved_again;

use raftbox_scenario as release;
use raftbox_scenario::compat::kept_releases::RELEASES;
use std::fs;
use std::path::{Path, PathBuf};

/// A release, with the texts that it left.
pub(crate) struct Release {
    pub(crate) version: &'static str,
    /// The format of its run files and links.
    pub(crate) format: u8,
    /// Its guide to scenarios, with an example of each key, step and fact.
    pub(crate) guide: &'static str,
    /// Every setting of its nodes, with a value.
    pub(crate) settings: &'static str,
    /// Command lines, one on each line, that together use each of its flags.
    pub(crate) flags: &'static str,
}

macro_rules! releases {
    ($($version:literal $format:literal)*) => {
        /// Every release that left files here.
        pub(crate) const KEPT: &[Release] = &[$(Release {
            version: $version,
            format: $format,
            guide: include_str!(concat!($version, "/guide.md")),
            settings: include_str!(concat!($version, "/settings.txt")),
            flags: include_str!(concat!($version, "/flags.txt")),
        }),*];
    };
}

releases! {
    // Each version, with the format of its run files and links.
    "0.1.0" 1
    "0.1.1" 2
    "0.1.2" 3
    "0.1.3" 4
    "0.1.4" 4
    "0.1.5" 5
    "0.1.6" 5
    "0.1.7" 6
}

impl Release {
    /// A file that the release wrote.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("released").join(self.version).join(name)
    }

    /// The names of its files with this ending.
    pub(crate) fn files(&self, ending: &str) -> Vec<String> {
        let names = fs::read_dir(self.file("")).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.ends_with(ending)).collect()
    }

    /// Returns the library's own record of this release, which has its scenarios and its Raft nodes.
    pub(crate) fn kept(&self) -> &'static release::compat::kept_releases::Release {
        RELEASES.iter().find(|release| release.version == self.version).unwrap()
    }

    /// Returns whether `out` treats this release correctly. It must say "recorded by" the release if the built-in Raft
    /// node has changed since then, and must not say so otherwise.
    pub(crate) fn is_named_in(&self, out: &str) -> bool {
        let is_current = raftbox_scenario::plan::sha256(raftbox_guest_bytes::BYTES) == self.kept().guest;
        out.contains(&format!("recorded by raftbox {}", self.version)) != is_current
    }
}

#[test]
fn every_release_has_its_promises_here() {
    let kept: Vec<&str> = KEPT.iter().map(|release| release.version).collect();
    assert_eq!(kept, RELEASES.iter().map(|release| release.version).collect::<Vec<_>>());
}

#[test]
fn the_format_tells_releases_with_the_same_node_apart() {
    for release in KEPT {
        let found = raftbox_scenario::compat::kept_releases::with_built_in_guest(release.kept().guest, release.format);
        assert_eq!(found.map(|found| (found.version, found.format)), Some((release.version, release.format)));
    }
}
