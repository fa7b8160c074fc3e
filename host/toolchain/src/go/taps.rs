//! Adds a *tap* to a Raft library in Go: code that prints what each node does, so that raftbox can check Raft's rules.
//!
//! `modules` asks [`find`] about each package of a build, and applies the tap to a copy of its sources. A tap is a list
//! of [text edits](crate::edit_list) in this crate's folder `go/taps`. If one of them does not find its text, it
//! *misses*. The library is then built without its tap, and the user gets a warning.

use super::edits::{self, edit_list};
use super::listing::ListedPackage;
use crate::build_notes::BuildNote;
use crate::edit::Sources;
use crate::edit_list::{EditList, Miss};
use crate::patches::{Fingerprint, TAP_FEATURE, UNTAPPED};
use crate::tested::Versions;

/// The tap of a library.
pub(super) struct Tap {
    /// The import path of the package with the Raft node.
    pub(super) package: &'static str,
    /// The oldest and the newest version that the edits were tested with.
    pub(super) versions: Versions,
    /// A file of the package, and a text in it, by which raftbox recognises a fork.
    fingerprint: Fingerprint,
    edits: EditList<'static>,
}

const ETCD: EditList<'_> = edit_list!("taps/etcd.edits");
const ETCD_FINGERPRINT: Fingerprint = Fingerprint { file: "rawnode.go", text: "func NewRawNode(" };
pub(super) const TAPS: [Tap; 4] = [
    Tap {
        package: "github.com/hashicorp/raft",
        versions: ["v1.1.2", "v1.8.0"],
        fingerprint: Fingerprint { file: "api.go", text: "func RecoverCluster(" },
        edits: edit_list!("taps/hashicorp.edits"),
    },
    Tap {
        package: "go.etcd.io/etcd/raft/v3",
        versions: ["v3.5.0", "v3.5.99"],
        fingerprint: ETCD_FINGERPRINT,
        edits: ETCD,
    },
    Tap { package: "go.etcd.io/raft/v3", versions: ["v3.6.0", "v3.7.0"], fingerprint: ETCD_FINGERPRINT, edits: ETCD },
    Tap {
        package: "github.com/lni/dragonboat/v4/internal/raft",
        versions: ["v4.0.0", "v4.0.0"],
        fingerprint: Fingerprint { file: "logentry.go", text: "type entryLog struct" },
        edits: edit_list!("taps/dragonboat.edits"),
    },
];

/// Returns the tap of a package, which can be a fork or a copy of its library.
pub(super) fn find(package: &ListedPackage) -> Option<&'static Tap> {
    let has_fingerprint = |tap: &&Tap| {
        let Fingerprint { file, text } = tap.fingerprint;
        package.files.contains(file) && package.read(file).contains(text)
    };
    // Two taps of etcd have the same fingerprint. A fork gets the newer one, which comes last.
    TAPS.iter().find(|tap| tap.package == package.path).or_else(|| TAPS.iter().rfind(has_fingerprint))
}

/// Returns the note that a build has no tap.
pub(super) fn untapped_note(package: &ListedPackage, reason: &str) -> BuildNote {
    let tap = find(package).expect("only a package with a tap can lack it");
    let [oldest, newest] = tap.versions;
    let original = if tap.package == package.path { String::new() } else { format!("{} ", tap.package) };
    BuildNote {
        warning: format!("{} {UNTAPPED}: {reason}; the tap fits {original}{oldest} to {newest}", package.path),
        ..BuildNote::lost_feature(&package.path, TAP_FEATURE)
    }
}

impl Tap {
    /// Returns the sources of a module with the tap in one of its packages, and the edits that miss.
    pub(super) fn apply(&self, package: &ListedPackage, untapped: &Sources) -> (Sources, Vec<Miss>) {
        // An edit for all files of the package searches only the loaded ones, so load them.
        let mut sources = untapped.clone();
        let folder_in_module = package.folder.strip_prefix(&package.module.folder).unwrap_or(std::path::Path::new(""));
        for file in package.files.iter().filter(|file| !file.ends_with("_test.go")) {
            let name = folder_in_module.join(file).to_string_lossy().replace('\\', "/");
            if let Some(text) = untapped.read(&name) {
                sources.texts.insert(name, text.replace("\r\n", "\n"));
            }
        }
        let (mut tapped, misses) = sources.edited(self.edits, &edits::own_file);

        // The tap of dragonboat imports another package of its module, which has another path in a fork.
        if let Some(original) = self.package.strip_suffix("/internal/raft") {
            for (_, text) in tapped.texts.iter_mut().filter(|(name, _)| name.ends_with("raftbox_tap.go")) {
                *text = text.replace(original, &package.module.path);
            }
        }

        // Unload the files that no edit has changed.
        tapped
            .texts
            .retain(|name, text| untapped.texts.contains_key(name) || untapped.read(name).as_ref() != Some(text));
        (tapped, misses)
    }
}
