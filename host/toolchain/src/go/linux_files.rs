//! Makes Go compile a package's source files for Linux, although the target is WASI. So a run has production's code.
//!
//! `build` lists all packages twice, for `linux/arm64` without cgo and for WASI. [`choose`] picks one of the two
//! listings for each package. The overlay (Go's list of files to read in place of others) then changes the files
//! that Go would treat differently:
//!
//! ```text
//! mmap_linux.go                           is added as mmap_linux_.go, because Go skips the suffix `_linux`
//! lock.go, with `//go:build unix`         loses that build constraint
//! fallback.go, with `//go:build !unix`    is hidden
//! ```
//!
//! arm64 is a compromise: nearly as many modules support it as amd64, and fewer have assembler for it. A package with
//! assembler keeps its files for WASI, which are the portable ones.

use super::code::BYTE_ORDER_MARK;
use super::listing::{ListedPackage, Listing, Listings};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

/// This package gets its files for Linux in spite of its assembler, which raftbox replaces.
const UNIX_PACKAGE: &str = "golang.org/x/sys/unix";
/// The values of `GOOS` and `GOARCH` other than those of Linux on arm64, and of WASI.
const OTHER_PLATFORMS: &str = "aix android darwin dragonfly freebsd illumos ios js netbsd openbsd plan9 solaris \
    windows zos 386 amd64 arm loong64 mips mips64 mips64le mipsle ppc ppc64 ppc64le riscv64 s390x sparc64";

/// The packages of a build, by their import paths.
pub(super) type BuildPackages<'a> = BTreeMap<&'a str, ChosenPackage<'a>>;

/// A package of a build.
#[derive(Debug)]
pub(super) struct ChosenPackage<'a> {
    /// The listing whose files are compiled: `linux` or `wasi`.
    pub(super) package: &'a ListedPackage,
    /// The listing for Linux. `None` if no file for Linux imports the package.
    pub(super) linux: Option<&'a ListedPackage>,
    /// The same for WASI. It has the files that Go would choose by itself.
    wasi: Option<&'a ListedPackage>,
    /// The import path of a package that imports it. `None` if the user has named it.
    pub(super) importer: Option<&'a str>,
}

/// Returns the packages that must keep their files for WASI. `failed` are those whose files for Linux do not compile.
pub(super) fn packages_keeping_wasi(linux: &Listing, failed: &BTreeSet<String>) -> BTreeSet<String> {
    let keeps_wasi = |package: &&ListedPackage| {
        failed.contains(&package.path) || (package.path != UNIX_PACKAGE && package.has_assembler())
    };
    linux.values().filter(keeps_wasi).map(|package| package.path.clone()).collect()
}

/// Chooses the files of each package. It follows the imports of the chosen files, breadth-first from the user's
/// packages.
pub(super) fn choose<'a>(listings: &'a Listings, keeping_wasi: &BTreeSet<String>) -> BuildPackages<'a> {
    let roots = listings.linux.values().chain(listings.wasi.values()).filter(|package| package.is_root);
    let mut queue: VecDeque<_> = roots.map(|root| (root.path.as_str(), None)).collect();
    let mut chosen = BuildPackages::new();
    while let Some((path, importer)) = queue.pop_front() {
        if chosen.contains_key(path) {
            continue;
        }
        let linux = listings.linux.get(path);
        let wasi = listings.wasi.get(path);

        // A package can also have files for WASI alone.
        let prefers_wasi = keeping_wasi.contains(path) || linux.is_some_and(|linux| linux.files.is_empty());
        let Some(package) = (if prefers_wasi { wasi.or(linux) } else { linux.or(wasi) }) else { continue };
        chosen.insert(path, ChosenPackage { package, linux, wasi, importer });
        queue.extend(package.imports.iter().map(|import| (import.as_str(), Some(path))));

        // The tests for WASI run if those for Linux do not compile. So a package under test needs their imports too.
        if let Some(wasi) = wasi
            && wasi.is_root
        {
            queue.extend(wasi.imports.iter().map(|import| (import.as_str(), Some(path))));
        }
    }
    chosen
}

impl ChosenPackage<'_> {
    /// Whether it gets the files for Linux.
    pub(super) fn is_for_linux(&self) -> bool {
        self.linux.is_some_and(|linux| std::ptr::eq(linux, self.package))
    }

    /// Adds the changes that make Go compile exactly the chosen files. `linux_tests` does that for test files.
    ///
    /// `changes` has the new text of files by their names, and an empty text hides a file. Stack traces show a renamed
    /// file under its old name in `folder_in_traces`.
    pub(super) fn enable_chosen_files(&self, changes: &mut BTreeMap<String, String>, folder_in_traces: &Path) {
        let chosen_files = &self.package.files;
        let is_plain_source = |file: &&String| !file.ends_with("_test.go") && !file.contains(['/', '\\']);

        // Hide the files that only WASI has. Without a listing for WASI, any file that Linux ignores may be one.
        if self.is_for_linux() {
            let wasi_files = match self.wasi {
                Some(wasi) => &wasi.files,
                None => &self.package.ignored,
            };
            for file in wasi_files.difference(chosen_files).filter(is_plain_source) {
                if !is_for_other_platform(file) {
                    changes.entry(file.clone()).or_default();
                }
            }
        }

        // Enable the files that Go would skip for their name or their build constraint.
        for file in chosen_files.iter().filter(is_plain_source) {
            if self.wasi.is_some_and(|wasi| wasi.files.contains(file)) {
                continue;
            }
            let text = changes.get(file).cloned().unwrap_or_else(|| self.package.read(file));
            let text = text.trim_start_matches(BYTE_ORDER_MARK);
            let new_name = name_for_all_systems(file);
            if new_name != *file {
                let text = format!("//line {}:1\n{}", folder_in_traces.join(file).display(), for_all_systems(text));
                changes.insert(new_name, text);
            } else if !build_tags(text).is_empty() {
                changes.insert(file.clone(), for_all_systems(text));
            }
        }
    }
}

/// Returns the text of a file without its build constraints, except for a required version of Go. No line moves.
pub(super) fn for_all_systems(text: &str) -> String {
    let mut version_tag = build_tags(text).into_iter().find(|tag| tag.starts_with("go1."));
    let (header, body) = text.split_at(before_package_clause(text).len());

    let mut new_text = String::new();
    for line in header.split_inclusive('\n') {
        if !is_build_constraint(line) {
            new_text += line;
        } else if line.starts_with("//go:")
            && let Some(tag) = version_tag.take()
        {
            new_text.extend(["//go:build ", tag, "\n"]);
        } else {
            new_text += "//\n";
        }
    }
    new_text + body
}

/// Returns a name under which Go compiles a file for WASI too: `a_linux.go` becomes `a_linux_.go`.
pub(super) fn name_for_all_systems(file: &str) -> String {
    if ["linux", "arm64"].contains(&platform_suffix(file)) { file.replacen('.', "_.", 1) } else { file.to_owned() }
}

/// Returns the tags in the build constraints of a file: `linux` and `!race` for `//go:build linux && !race`.
pub(super) fn build_tags(text: &str) -> Vec<&str> {
    let mut tags = Vec::new();
    for line in before_package_clause(text).lines().filter(|line| is_build_constraint(line)) {
        let (_, expression) = line.split_once("build").unwrap_or_default();
        tags.extend(expression.split([' ', '\t', ',', '(', ')', '&', '|']).filter(|tag| !tag.is_empty()));
    }
    tags
}

/// Whether a file name such as `a_windows.go`, or a build tag such as `windows`, names one of [`OTHER_PLATFORMS`].
pub(super) fn is_for_other_platform(file_or_tag: &str) -> bool {
    let platform = if file_or_tag.ends_with(".go") { platform_suffix(file_or_tag) } else { file_or_tag };
    OTHER_PLATFORMS.split(' ').any(|other| other == platform)
}

fn is_build_constraint(line: &str) -> bool {
    line.starts_with("//go:build") || line.starts_with("// +build")
}

fn before_package_clause(text: &str) -> &str {
    let len = text.split_inclusive('\n').take_while(|line| !line.starts_with("package ")).map(str::len).sum();
    &text[..len]
}

/// Returns the `linux` of `mmap_linux.go`. A name without `_` has an empty suffix.
fn platform_suffix(file: &str) -> &str {
    let stem = file.split('.').next().unwrap_or_default();
    let (_, suffix) = stem.rsplit_once('_').unwrap_or_default();
    suffix
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_for_one_system_becomes_a_file_for_all() {
        let text = "// A comment\r\n//go:build linux && !race\r\n\npackage a\n\n//go:build x\n";
        assert_eq!(for_all_systems(text), "// A comment\r\n//\n\npackage a\n\n//go:build x\n");
        let text = "//go:build (unix || js) && go1.23\n// +build unix,go1.23\n\npackage a\n";
        assert_eq!(for_all_systems(text), "//go:build go1.23\n//\n\npackage a\n");
    }
}
