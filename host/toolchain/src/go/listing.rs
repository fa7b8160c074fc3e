//! Asks Go which packages and files a build has on some system. The standard library is left out.

use super::command::{BuildKind, Platform, run_go};
use super::{Toolchain, flags::Flags};
use raftbox_programs::ProgramError;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::PathBuf;

/// The module of a package.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Module {
    /// It is empty for sources without a module.
    pub(super) path: String,
    pub(super) version: String,
    pub(super) folder: PathBuf,
    /// Its `go.mod`, which Go makes up for old modules.
    pub(super) file: PathBuf,
}

/// A package with its tests, if they are built. Files have their names below its folder.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ListedPackage {
    pub(super) path: String,
    pub(super) folder: PathBuf,
    pub(super) module: Module,
    /// Whether a pattern names it.
    pub(super) is_root: bool,
    pub(super) files: BTreeSet<String>,
    /// The Go files that are for other systems or tags, or need cgo.
    pub(super) ignored: BTreeSet<String>,
    pub(super) assembler: BTreeSet<String>,
    /// The files that it embeds or includes.
    pub(super) included_files: BTreeSet<String>,
    pub(super) imports: BTreeSet<String>,
}

impl ListedPackage {
    pub(super) fn is_in_module(&self) -> bool {
        !self.module.path.is_empty()
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read(self.folder.join(file)).map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).unwrap_or_default()
    }

    /// Whether it has functions in assembler, or includes some. An empty file only allows declarations without a body.
    pub(super) fn has_assembler(&self) -> bool {
        self.assembler.iter().map(|file| self.read(file)).any(|text| text.contains("TEXT") || text.contains(".s\""))
    }
}

/// Packages by their import paths.
pub(super) type Listing = BTreeMap<String, ListedPackage>;

/// The packages of one build, as Go lists them for each of the two platforms.
#[derive(Default)]
pub(super) struct Listings {
    pub(super) linux: Listing,
    pub(super) wasi: Listing,
}

const FORMAT: &str = "{{if and .Dir (not .Standard)}}{{.ImportPath}}\t{{.Dir}}\t{{.DepOnly}}\t\
    {{with .Module}}{{.Path}}\t{{.Version}}\t{{.Dir}}\t{{.GoMod}}{{else}}\t\t\t{{end}}\t\
    {{join .GoFiles \"|\"}}\t{{join .IgnoredGoFiles \"|\"}}\t{{join .SFiles \"|\"}}\t\
    {{join .EmbedFiles \"|\"}}|{{join .HFiles \"|\"}}\t{{join .Imports \"|\"}}{{else}}{{.Dir}}{{end}}";

/// Adds the lines of `go list`. The variants of a package for a test are in the same folder, and join it.
fn read(lines: &str, listing: &mut Listing) {
    let plain = |path: &str| path.split(" [").next().unwrap_or(path).to_owned();
    let mut paths: BTreeMap<&str, String> = BTreeMap::new();
    for line in lines.lines() {
        let parts: Vec<&str> = line.split('\t').collect();
        let [package, folder, is_dependency, path, version, own, file, ref lists @ ..] = parts[..] else { continue };
        // Go reports no folder for a vendored module, so it is derived from the folder of the package.
        let package = paths.entry(folder).or_insert_with(|| plain(package));
        let inner = package.strip_prefix(path).unwrap_or_default().trim_start_matches('/');
        let vendored = || folder.strip_suffix(inner).unwrap_or(folder).trim_end_matches(['/', '\\']);
        let own = if own.is_empty() { vendored() } else { own }.into();
        let module = Module { path: path.into(), version: version.into(), folder: own, file: file.into() };
        let new = || ListedPackage { path: package.clone(), folder: folder.into(), module, ..ListedPackage::default() };
        let ListedPackage { is_root, files, ignored, assembler, included_files, imports, .. } =
            listing.entry(package.clone()).or_insert_with(new);
        *is_root |= is_dependency == "false";
        for (set, list) in [files, ignored, assembler, included_files, imports].into_iter().zip(lists) {
            set.extend(list.split('|').filter(|name| !name.is_empty()).map(plain));
        }
    }
}

impl Toolchain {
    /// Adds the packages that some patterns need on a system.
    pub(super) fn list(
        &self,
        patterns: &[String],
        kind: BuildKind,
        flags: &Flags,
        system: Platform,
        listing: &mut Listing,
    ) -> Result<(), ProgramError> {
        let build = flags.build_flags_without_vet();
        let with_tests = kind == BuildKind::Tests;
        let list = ["list", "-e", "-deps", &format!("-test={with_tests}"), "-f", FORMAT].map(str::to_owned).to_vec();
        let lines = run_go(&[list, build, patterns.to_vec()].concat(), self.context(flags), system)?;
        read(&lines, listing);
        let mut inputs = self.inputs.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        // A package of the standard library has only its folder.
        inputs
            .packages
            .extend(lines.lines().filter(|line| !line.is_empty() && !line.contains('\t')).map(PathBuf::from));
        // People also edit Go's cache of modules, to try a fix in a library. They add no embedded files there.
        for package in listing.values() {
            inputs.packages.insert(package.folder.clone());
            if package.folder.starts_with(&self.module_cache) {
                inputs.files.extend(package.included_files.iter().map(|name| package.folder.join(name)));
            } else {
                inputs.files.insert(package.module.folder.join("go.mod"));
                inputs.is_open |= !package.included_files.is_empty();
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn modules_are_found_in_the_cache_and_in_a_vendor_folder() {
        let lines = "\n\
            a.org/b/errors\t/cache/b@v1/errors\ttrue\ta.org/b\tv1\t/cache/b@v1\t/cache/v1.mod\te.go\t\t\t|\tfmt\n\
            c.org/sys/unix\t/mine/vendor/c.org/sys/unix\ttrue\tc.org/sys\tv2\t\t\tu.go\t\t\t|\t\n\
            mine\t/mine\tfalse\tmine\t\t/mine\t/mine/go.mod\tm.go\t\t\t|\t\n\
            mine_test [mine.test]\t/mine\tfalse\tmine\t\t/mine\t/mine/go.mod\tm_test.go\t\t\t|\tmine [mine.test]\n";
        let mut listing = Listing::new();
        read(lines, &mut listing);
        let folders = Vec::from_iter(listing.values().map(|package| package.module.folder.to_str().unwrap()));
        assert_eq!(folders, ["/cache/b@v1", "/mine/vendor/c.org/sys", "/mine"]);
        let ListedPackage { files, imports, is_root, .. } = &listing["mine"];
        assert!(*is_root && files.iter().eq(["m.go", "m_test.go"]) && imports.iter().eq(["mine"]));
    }
}
