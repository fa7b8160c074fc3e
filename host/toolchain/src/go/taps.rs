//! Puts a *tap* into the copy of a Raft library. It reports what each node does, and the folder `go/taps` has its files.

use super::edits::{self, edit_list};
use super::listing::ListedPackage;
use crate::build_notes::BuildNote;
use crate::edit::Sources;
use crate::edit_list::{EditList, Miss};
use crate::patches::{Fingerprint, TAP_FEATURE, UNTAPPED};
use crate::tested::Versions;

/// The tap of a library.
pub(super) struct Tap {
    /// The package with the Raft node.
    pub(super) package: &'static str,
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
    let is_fork = |Tap { fingerprint: Fingerprint { file, text }, .. }: &&Tap| {
        package.files.iter().any(|own| own == file) && package.read(file).contains(text)
    };
    TAPS.iter().find(|tap| tap.package == package.path).or_else(|| TAPS.iter().rfind(is_fork))
}

/// Returns the note that a build has no tap.
pub(super) fn untapped_note(package: &ListedPackage, why: &str) -> BuildNote {
    let tap = find(package).expect("only a package with a tap can lack it");
    let [oldest, newest] = tap.versions;
    let original = if tap.package == package.path { String::new() } else { format!("{} ", tap.package) };
    BuildNote {
        warning: format!("{} {UNTAPPED}: {why}; the tap fits {original}{oldest} to {newest}", package.path),
        ..BuildNote::lost_feature(&package.path, TAP_FEATURE)
    }
}

impl Tap {
    /// Returns the sources of a module with the tap in one of its packages, and the edits that miss.
    pub(super) fn apply(&self, package: &ListedPackage, plain: &Sources) -> (Sources, Vec<Miss>) {
        let mut sources = plain.clone();
        let inner = package.folder.strip_prefix(&package.module.folder);
        for file in package.files.iter().filter(|file| !file.ends_with("_test.go")) {
            let name =
                inner.as_ref().map_or(file.into(), |inner| inner.join(file)).to_string_lossy().replace('\\', "/");
            sources.texts.extend(plain.read(&name).map(|text| (name, text.replace("\r\n", "\n"))));
        }
        let (mut tapped, misses) = sources.edited(self.edits, &edits::own_file);

        // The tap of dragonboat imports another package of its module, which has another path in a fork.
        if let Some(original) = self.package.strip_suffix("/internal/raft") {
            for (_, text) in tapped.texts.iter_mut().filter(|(name, _)| name.ends_with("raftbox_tap.go")) {
                *text = text.replace(original, &package.module.path);
            }
        }
        tapped.texts.retain(|name, text| plain.texts.contains_key(name) || plain.read(name).as_ref() != Some(text));
        (tapped, misses)
    }
}
