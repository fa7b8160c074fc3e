//! Puts a *tap* into the copy of a Raft library. It reports what each node does, and the folder `go/taps` has its files.

use super::edits;
use super::linux_files::Chosen;
use crate::edit::Sources;
use crate::patches::UNTAPPED;
use crate::tested::Versions;

/// The tap of a library.
pub(super) struct Tap {
    /// The package with the Raft node.
    pub(super) package: &'static str,
    pub(super) versions: Versions,
    edits: &'static str,
}

const ETCD: &str = include_str!("../../go/taps/etcd.edits");
const TAPS: [Tap; 4] = [
    Tap {
        package: "github.com/hashicorp/raft",
        versions: ["v1.1.2", "v1.8.0"],
        edits: include_str!("../../go/taps/hashicorp.edits"),
    },
    Tap { package: "go.etcd.io/etcd/raft/v3", versions: ["v3.5.0", "v3.5.99"], edits: ETCD },
    Tap { package: "go.etcd.io/raft/v3", versions: ["v3.6.0", "v3.7.0"], edits: ETCD },
    Tap {
        package: "github.com/lni/dragonboat/v4/internal/raft",
        versions: ["v4.0.0", "v4.0.0"],
        edits: include_str!("../../go/taps/dragonboat.edits"),
    },
];

/// Returns the tap of a package.
pub(super) fn of(package: &str) -> Option<&'static Tap> {
    TAPS.iter().find(|tap| tap.package == package)
}

/// Returns the warning that a build has no tap.
pub(super) fn unfit(package: &str, why: &str) -> String {
    let [oldest, newest] = of(package).map_or([""; 2], |tap| tap.versions);
    format!("{package} {UNTAPPED}: {why}; the tap fits {oldest} to {newest}")
}

impl Tap {
    /// Returns the sources of a module with the tap in one of its packages, or the file that does not fit.
    pub(super) fn apply(&self, Chosen { package, .. }: &Chosen<'_>, plain: &Sources) -> Result<Sources, String> {
        let (mut sources, inner) = (plain.clone(), package.folder.strip_prefix(&package.module.folder));
        for file in package.files.iter().filter(|file| !file.ends_with("_test.go")) {
            let name =
                inner.as_ref().map_or(file.into(), |inner| inner.join(file)).to_string_lossy().replace('\\', "/");
            sources.texts.extend(plain.read(&name).map(|text| (name, text.replace("\r\n", "\n"))));
        }
        let mut tapped = edits::try_apply(sources, self.edits)?;
        tapped.texts.retain(|name, text| plain.texts.contains_key(name) || plain.read(name).as_ref() != Some(text));
        Ok(tapped)
    }
}
