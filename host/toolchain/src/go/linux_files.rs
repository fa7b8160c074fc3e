//! Gives each package the files that Go chooses for `linux/arm64` without cgo, so that a run has the code of production.
//!
//! arm64 is a compromise: nearly as many modules support it as amd64, and fewer have assembler for it. A package with assembler keeps
//! its files for WASI, which are the portable ones.

use super::listing::{ListedPackage, Listing, Listings};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

/// The package whose assembler raftbox replaces.
const UNIX: &str = "golang.org/x/sys/unix";
/// The ends of names that select files for other systems and processors.
const OTHERS: &str = "aix android darwin dragonfly freebsd illumos ios js netbsd openbsd plan9 solaris windows zos 386 amd64 arm \
                      loong64 mips mips64 mips64le mipsle ppc ppc64 ppc64le riscv64 s390x sparc64";

/// Whether a line says for which systems its file is.
fn is_constraint(line: &str) -> bool {
    line.starts_with("//go:build") || line.starts_with("// +build")
}

/// Returns the part of a file before the name of its package.
fn head(text: &str) -> &str {
    let start = text.split_inclusive('\n').take_while(|line| !line.starts_with("package ")).map(str::len).sum();
    &text[..start]
}

/// Returns the tags in the constraint of a file, each with its `!` if it has one.
pub(super) fn tags(text: &str) -> Vec<&str> {
    let lines = head(text).lines().filter(|line| is_constraint(line)).filter_map(|line| line.split_once("build"));
    lines.flat_map(|(_, rest)| rest.split([' ', '\t', ',', '(', ')', '&', '|'])).filter(|tag| !tag.is_empty()).collect()
}

fn last_word(file: &str) -> &str {
    file.split('.').next().and_then(|stem| stem.rsplit_once('_')).unwrap_or_default().1
}

/// Whether the name of a file, or a tag, stands for another system or processor.
pub(super) fn is_for_others(word: &str) -> bool {
    let word = if word.ends_with(".go") { last_word(word) } else { word };
    OTHERS.split(' ').any(|other| other == word)
}

/// Returns a file without the lines that say for which systems it is. It keeps the version of Go that they name.
pub(super) fn for_all_systems(text: &str) -> String {
    let mut version =
        tags(text).into_iter().find(|tag| tag.starts_with("go1.")).map(|tag| format!("//go:build {tag}\n"));
    let line = |line: &str| match is_constraint(line) {
        true => version.take_if(|_| line.starts_with("//go:")).unwrap_or_else(|| "//\n".into()),
        false => line.to_owned(),
    };
    head(text).split_inclusive('\n').map(line).collect::<String>() + &text[head(text).len()..]
}

/// Returns a name under which Go compiles a file for WASI too. Go skips one such as `a_linux.go`.
pub(super) fn name_for_all_systems(file: &str) -> String {
    if ["linux", "arm64"].contains(&last_word(file)) { file.replacen('.', "_.", 1) } else { file.to_owned() }
}

/// The packages of a build, by their import paths.
pub(super) type BuildPackages<'a> = BTreeMap<&'a str, ChosenPackage<'a>>;

/// A package of a build.
#[derive(Debug)]
pub(super) struct ChosenPackage<'a> {
    /// The package with the files that it gets.
    pub(super) package: &'a ListedPackage,
    /// The package on Linux, and as Go would build it. It is missing on a system whose files do not import it.
    pub(super) linux: Option<&'a ListedPackage>,
    wasi: Option<&'a ListedPackage>,
    /// The package that imports it.
    pub(super) importer: Option<&'a str>,
}

/// Returns the packages on Linux that must keep their files for WASI. `failed` are those whose other files do not compile.
pub(super) fn packages_keeping_wasi(linux: &Listing, failed: &BTreeSet<String>) -> BTreeSet<String> {
    let needs =
        |package: &&ListedPackage| failed.contains(&package.path) || package.path != UNIX && package.has_assembler();
    linux.values().filter(needs).map(|package| package.path.clone()).collect()
}

/// Returns the packages of a build by their paths.
pub(super) fn choose<'a>(Listings { linux, wasi }: &'a Listings, portable: &BTreeSet<String>) -> BuildPackages<'a> {
    let roots = linux.values().chain(wasi.values()).filter(|package| package.is_root);
    let (mut all, mut next) = (BTreeMap::new(), VecDeque::from_iter(roots.map(|root| (root.path.as_str(), None))));
    while let Some((path, importer)) = next.pop_front() {
        let (linux, wasi) = (linux.get(path), wasi.get(path));
        // A package can also be for WASI alone.
        let is_portable = portable.contains(path) || linux.is_some_and(|linux| linux.files.is_empty());
        let package = if is_portable { wasi.or(linux) } else { linux.or(wasi) };
        let Some(package) = package.filter(|_| !all.contains_key(path)) else { continue };
        // A package under test also needs its imports for WASI: its tests for WASI run if those for Linux do not compile.
        let imports =
            package.imports.iter().chain(wasi.filter(|wasi| wasi.is_root).into_iter().flat_map(|wasi| &wasi.imports));
        next.extend(imports.map(|import| (import.as_str(), Some(path))));
        all.insert(path, ChosenPackage { package, linux, wasi, importer });
    }
    all
}

impl ChosenPackage<'_> {
    /// Whether it gets the files for Linux.
    pub(super) fn is_for_linux(&self) -> bool {
        self.linux.is_some_and(|linux| std::ptr::eq(linux, self.package))
    }

    /// Adds the changes by which Go compiles the chosen files, except tests. A file without a text is hidden. Stacks show a renamed file in `named`.
    pub(super) fn enable_chosen_files(&self, changes: &mut BTreeMap<String, String>, named: &Path) {
        let ListedPackage { files, ignored, .. } = self.package;
        let is_code = |file: &&String| !file.ends_with("_test.go") && !file.contains(['/', '\\']);
        let unwanted = self.wasi.map_or(ignored, |wasi| &wasi.files).difference(files);
        for file in unwanted.filter(is_code).filter(|file| self.is_for_linux() && !is_for_others(file)) {
            changes.entry(file.clone()).or_default();
        }
        for file in files.iter().filter(is_code).filter(|file| self.wasi.is_none_or(|wasi| !wasi.files.contains(*file)))
        {
            let text = changes.get(file).cloned().unwrap_or_else(|| self.package.read(file));
            let text = text.trim_start_matches('\u{feff}');
            let new_name = name_for_all_systems(file);
            if new_name != *file {
                let text = format!("//line {}:1\n{}", named.join(file).display(), for_all_systems(text));
                changes.insert(new_name, text);
            } else if !tags(text).is_empty() {
                changes.insert(file.clone(), for_all_systems(text));
            }
        }
    }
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
