//! Applies [text edits](crate::edit_list) to Go's standard library, in memory. `overlay` then writes the changed files.
//!
//! An edit is a line from the table below. Lines with `-` follow for its old text, and lines with `+` for its new text.
//!
//! Go often renames and splits its files, but rarely its functions. So no edit names a file of Go. `go list` says
//! which files a package has for WASI, and the edit searches them. `NAME` is a function, type, variable or constant,
//! or a method such as `File.Read`.
//!
//! | line | meaning |
//! |---|---|
//! | `replace PACKAGE NAME` | replaces the old text in this declaration, or in the comment above it |
//! | `replace-once PACKAGE NAME` | the same, if it is there exactly once |
//! | `replace-in-file PACKAGE NAME` | replaces it in the whole file with this declaration |
//! | `append PACKAGE NAME` | appends the new text to that file |
//! | `import PACKAGE NAME` | lets that file import the new text |
//! | `empty PACKAGE NAME` | leaves only the `package` clause of that file |
//! | `rename PACKAGE` | puts `wasi` before each name in the `-` lines |
//! | `add PACKAGE FILE [OURS]` | adds a file with the new text, or as a copy of raftbox's file `OURS` |
//! | `linux PACKAGE NAME` | adds Linux's file with this declaration, and empties the WASI files that clash with it |
//! | `linux PACKAGE` | gives the package all its files for Linux, and no others |
//! | `merge-linux syscall` | see [`linux_library`] |
//!
//! [`points`] has the verbs that let the simulator interrupt goroutines. `rename` and `add` together wrap a function:
//!
//! ```text
//! rename os                 Go's `func Open(` becomes `func wasiOpen(`. Its callers still call `Open`.
//! -Open
//! add os raftbox.go os.go   This file can define a new `Open`, which can call `wasiOpen`.
//! ```

use super::command::{GoContext, LINUX, Platform, WASI, run_go};
use super::{code, declarations, edits, linux_files, linux_library, points};
use crate::edit_list::{Edit, Editor};
use memchr::memmem;
use raftbox_programs::ProgramError;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;

/// The files of each package. A file has its path below `GOROOT/src`, such as `os/file.go`.
type FilesByPackage = BTreeMap<String, BTreeSet<String>>;

/// Some packages of the standard library.
#[derive(Clone)]
pub(super) struct Library {
    /// The files that Go compiles for WASI, with those that edits have added.
    built_files: FilesByPackage,
    /// The files that Go compiles for Linux.
    linux_files: Rc<FilesByPackage>,
    /// The texts of all those files, as they come with Go.
    originals: Rc<BTreeMap<String, String>>,
    /// The texts of the changed and the added files.
    pub(super) changes: BTreeMap<String, String>,
}

/// A declaration in a file.
pub(super) struct FoundDeclaration {
    pub(super) file: String,
    /// Its text, with the comments above it.
    pub(super) range: Range<usize>,
    /// The offset of its keyword, such as `func`.
    pub(super) keyword_offset: usize,
    /// The offset of the declared name.
    name_offset: usize,
}

impl Library {
    /// Reads packages of the Go in `root`. `build_flags` can have tags, which select files.
    pub(super) fn read(
        root: &Path,
        packages: &BTreeSet<&str>,
        build_flags: &[String],
        context: GoContext<'_>,
    ) -> Result<Self, ProgramError> {
        let list = |platform| list_files(packages, build_flags, context, platform);
        let (wasi_files, linux_files) = std::thread::scope(|scope| {
            let linux_thread = scope.spawn(|| list(LINUX));
            (list(WASI), linux_thread.join().expect("it does not panic"))
        });
        let (wasi_files, linux_files) = (wasi_files?, linux_files?);

        let mut originals = BTreeMap::new();
        let all_files: BTreeSet<&String> = wasi_files.values().chain(linux_files.values()).flatten().collect();
        for file in all_files {
            let path = root.join("src").join(file);
            let text =
                fs::read_to_string(&path).map_err(|error| ProgramError(format!("{}: {error}", path.display())))?;
            originals.insert(file.clone(), text);
        }
        Ok(Self::new(wasi_files, linux_files, originals))
    }

    fn new(wasi_files: FilesByPackage, linux_files: FilesByPackage, originals: BTreeMap<String, String>) -> Self {
        Self {
            built_files: wasi_files,
            linux_files: Rc::new(linux_files),
            originals: Rc::new(originals),
            changes: BTreeMap::new(),
        }
    }

    /// Returns the current text of a file.
    pub(super) fn text(&self, file: &str) -> &str {
        self.changes.get(file).or_else(|| self.originals.get(file)).map_or("", String::as_str)
    }

    /// Changes or adds a file of a package, and lets Go compile it.
    pub(super) fn write(&mut self, package: &str, file: &str, text: String) {
        self.built_files.entry(package.to_owned()).or_default().insert(file.to_owned());
        self.changes.insert(file.to_owned(), text);
    }

    /// Returns the files of a package that Go compiles and whose names have an ending, such as `.go`.
    pub(super) fn files(&self, package: &str, ending: &str) -> Vec<String> {
        self.built_files.get(package).into_iter().flatten().filter(|file| file.ends_with(ending)).cloned().collect()
    }

    /// Returns the Go files of a package that come with Go, and are compiled for WASI but not for Linux.
    pub(super) fn files_only_for_wasi(&self, package: &str) -> Vec<String> {
        let is_for_linux = |file: &String| self.linux_files.get(package).is_some_and(|files| files.contains(file));
        let mut files = self.files(package, ".go");
        files.retain(|file| self.originals.contains_key(file) && !is_for_linux(file));
        files
    }

    /// Returns the Go files of a package for Linux that are not compiled under their own name.
    pub(super) fn files_only_for_linux(&self, package: &str) -> Vec<String> {
        let built_files = self.files(package, ".go");
        let files = self.linux_files.get(package).into_iter().flatten();
        files.filter(|file| file.ends_with(".go") && !built_files.contains(file)).cloned().collect()
    }

    /// Returns the only declaration of a name in a package.
    pub(super) fn find(&self, package: &str, name: &str) -> Result<FoundDeclaration, String> {
        only_one(self.search(&self.files(package, ".go"), name), package, name)
    }

    /// Returns the file that declares a name for Linux.
    pub(super) fn find_linux_file(&self, package: &str, name: &str) -> Result<String, String> {
        let files: Vec<String> = self.linux_files.get(package).into_iter().flatten().cloned().collect();
        Ok(only_one(self.search(&files, name), &format!("{package} for Linux"), name)?.file)
    }

    fn search(&self, files: &[String], name: &str) -> Vec<FoundDeclaration> {
        let mut found = Vec::new();
        for file in files.iter().filter(|file| may_declare(self.text(file), name)) {
            let text = self.text(file);
            let masked = code::masked(text);
            for declaration in declarations::split(text, &masked) {
                let Some(declared) = declaration.names().into_iter().find(|declared| declared.qualified == name) else {
                    continue;
                };
                found.push(FoundDeclaration {
                    file: file.clone(),
                    range: declaration.range(),
                    keyword_offset: declaration.start + declaration.keyword_offset(),
                    name_offset: declaration.start + declared.range.start,
                });
            }
        }
        found
    }

    /// Returns the names that a file declares, and that no other file of its package may declare.
    pub(super) fn names_in(&self, file: &str) -> BTreeSet<String> {
        let text = self.text(file);
        let masked = code::masked(text);
        let names = declarations::split(text, &masked).into_iter().flat_map(|declaration| declaration.names());
        names.map(|name| name.qualified).filter(|name| name != "_" && name != "init").collect()
    }

    /// Replaces a part of a file.
    pub(super) fn splice(&mut self, file: &str, range: Range<usize>, new_text: &str) {
        let mut text = self.text(file).to_owned();
        text.replace_range(range, new_text);
        self.changes.insert(file.to_owned(), text);
    }

    /// Lets a file import a package, unless an earlier edit has done so. No line moves.
    pub(super) fn import(&mut self, file: &str, import: &str) -> Result<(), String> {
        let addition = format!("; import {import}");
        if !self.text(file).contains(&addition) {
            let masked = code::masked(self.text(file));
            let (clause_end, _) = code::package(&masked).ok_or_else(|| format!("{file} has no package clause"))?;
            self.splice(file, clause_end..clause_end, &addition);
        }
        Ok(())
    }

    fn empty(&mut self, file: &str) -> Result<(), String> {
        let masked = code::masked(self.text(file));
        let (_, package_name) = code::package(&masked).ok_or_else(|| format!("{file} has no package clause"))?;
        self.changes.insert(file.to_owned(), format!("package {package_name}\n"));
        Ok(())
    }

    /// Applies one of the verbs that replace a text. Only `init` can have several declarations, which then all count.
    fn replace(&mut self, edit: &Edit<'_>) -> Result<(), String> {
        let Edit { verb, target: package, argument: name, .. } = *edit;
        let mut targets = self.search(&self.files(package, ".go"), name);
        if targets.is_empty() {
            return Err(format!("{package} does not declare {name}"));
        }
        if verb == "replace-in-file" {
            for target in &mut targets {
                target.range = 0..self.text(&target.file).len();
            }
        }

        let old_text = edit.old_text();
        let count_matches =
            |target: &FoundDeclaration| self.text(&target.file)[target.range.clone()].matches(&old_text).count();
        edit.check_matches(targets.iter().map(count_matches).sum(), &format!("{package}.{name}"))?;

        // From the end, so that a change does not move the remaining declarations.
        targets.retain(|target| count_matches(target) > 0);
        for FoundDeclaration { file, range, .. } in targets.into_iter().rev() {
            let changed = self.text(&file)[range.clone()].replace(&old_text, &edit.new_text());
            self.splice(&file, range, &changed);
        }
        Ok(())
    }

    fn add(&mut self, edit: &Edit<'_>) -> Result<(), String> {
        let (name, text) = match edit.argument.split_once(' ') {
            Some((name, ours)) => (name, edits::own_file(ours).ok_or_else(|| format!("raftbox has no file {ours}"))?),
            None => (edit.argument, edit.new_text()),
        };
        if self.files(edit.target, ".go").is_empty() {
            return Err(format!("there is no package {}", edit.target));
        }
        self.write(edit.target, &format!("{}/{name}", edit.target), text);
        Ok(())
    }

    /// Makes Go compile a file for Linux. Go would skip a name such as `sock_linux.go`, so it becomes `sock_linux_.go`.
    fn enable_linux_file(&mut self, package: &str, file: &str) {
        let text = linux_files::for_all_systems(self.text(file));
        self.write(package, &linux_files::name_for_all_systems(file), text);
    }

    fn use_linux_file(&mut self, package: &str, name: &str) -> Result<(), String> {
        let linux_file = self.find_linux_file(package, name)?;
        let linux_names = self.names_in(&linux_file);
        for wasi_file in self.files_only_for_wasi(package) {
            if !self.names_in(&wasi_file).is_disjoint(&linux_names) {
                self.empty(&wasi_file)?;
            }
        }
        self.enable_linux_file(package, &linux_file);
        Ok(())
    }

    fn use_all_linux_files(&mut self, package: &str) -> Result<(), String> {
        let linux_files = self.files_only_for_linux(package);
        if linux_files.is_empty() {
            return Err(format!("{package} has no files for Linux"));
        }
        for wasi_file in self.files_only_for_wasi(package) {
            self.empty(&wasi_file)?;
        }
        for linux_file in linux_files {
            self.enable_linux_file(package, &linux_file);
        }
        Ok(())
    }
}

impl Editor for Library {
    fn has(&self, package: &str, text: &str) -> bool {
        self.files(package, ".go").iter().any(|file| contains(self.text(file), text))
    }

    fn apply(&mut self, edit: &Edit<'_>) -> Result<(), String> {
        let Edit { verb, target: package, argument: name, .. } = *edit;
        match verb {
            "replace" | "replace-once" | "replace-in-file" => self.replace(edit),
            "append" => {
                let file = self.find(package, name)?.file;
                let end = self.text(&file).len();
                self.splice(&file, end..end, &edit.new_text());
                Ok(())
            }
            "import" => self.import(&self.find(package, name)?.file, &edit.new_text()),
            "empty" => self.empty(&self.find(package, name)?.file),
            "rename" => {
                for name in &edit.old_lines {
                    let FoundDeclaration { file, name_offset, .. } = self.find(package, name)?;
                    self.splice(&file, name_offset..name_offset, "wasi");
                }
                Ok(())
            }
            "add" => self.add(edit),
            "linux" if name.is_empty() => self.use_all_linux_files(package),
            "linux" => self.use_linux_file(package, name),
            "merge-linux" => linux_library::merge(self),
            _ => points::apply(self, edit),
        }
    }
}

/// Asks Go for the Go and assembler files of some packages. A package that this Go lacks has none.
fn list_files(
    packages: &BTreeSet<&str>,
    build_flags: &[String],
    context: GoContext<'_>,
    platform: Platform,
) -> Result<FilesByPackage, ProgramError> {
    const FORMAT: &str = "{{.ImportPath}} {{join .GoFiles \" \"}} {{join .SFiles \" \"}}";
    let mut args = ["list", "-e", "-find", "-f", FORMAT].map(str::to_owned).to_vec();
    args.extend_from_slice(build_flags);
    args.extend(packages.iter().map(|package| (*package).to_owned()));

    let mut files = FilesByPackage::new();
    for line in run_go(&args, context, platform)?.lines() {
        let mut words = line.split_whitespace();
        let Some(package) = words.next() else { continue };
        files.insert(package.to_owned(), words.map(|name| format!("{package}/{name}")).collect());
    }
    Ok(files)
}

fn only_one(mut found: Vec<FoundDeclaration>, package: &str, name: &str) -> Result<FoundDeclaration, String> {
    match found.len() {
        0 => Err(format!("{package} does not declare {name}")),
        1 => Ok(found.remove(0)),
        count => Err(format!("{package} declares {name} {count} times")),
    }
}

/// Whether a file is worth parsing for a name. The package `runtime` alone has some megabytes.
fn may_declare(text: &str, name: &str) -> bool {
    if let Some((_, method)) = name.split_once('.') {
        return contains(text, &format!(") {method}("));
    }
    let is_function = contains(text, &format!("\nfunc {name}"));
    is_function
        || ["\ntype ", "\nvar ", "\nconst ", "\n\t"].iter().any(|start| contains(text, &format!("{start}{name} ")))
}

/// Like `str::contains`, which is slow in this unoptimised crate.
fn contains(text: &str, part: &str) -> bool {
    memmem::find(text.as_bytes(), part.as_bytes()).is_some()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::edit_list::EditList;

    /// Returns a library with one package. A file whose name ends with `_linux.go` or `_wasip1.go` is for that system.
    pub(in crate::go) fn library(package: &str, files: &[(&str, &str)]) -> Library {
        let originals: BTreeMap<String, String> =
            files.iter().map(|(name, text)| (format!("{package}/{name}"), format!("package p\n{text}"))).collect();
        let without = |ending: &str| {
            let files = originals.keys().filter(|file| !file.ends_with(ending)).cloned().collect();
            FilesByPackage::from([(package.to_owned(), files)])
        };
        Library::new(without("_linux.go"), without("_wasip1.go"), originals)
    }

    /// Applies edits. Returns each changed file with its text, or the reason of the first miss.
    pub(in crate::go) fn edited(mut library: Library, text: &str) -> Result<String, String> {
        if let Some(miss) = (EditList { name: "x.edits", text }).apply(&mut library).first() {
            return Err(miss.reason.clone());
        }
        let files: Vec<String> = library.changes.iter().map(|(file, text)| format!("{file}: {text}")).collect();
        Ok(files.concat())
    }

    const OPEN: &str = "func Open() { fail(1) }\n";
    const READ: &str = "func (f *File) Read() {\n\tfail(1)\n}\n";

    #[test]
    fn an_edit_finds_its_declaration_in_any_file_and_changes_no_other_one() {
        let edits = "replace-once os File.Read\n-fail(1)\n+fail(2)\nrename os\n-File.Read";
        let changed = READ.replace("(1)", "(2)").replace("Read", "wasiRead");
        let together = library("os", &[("a.go", &format!("{OPEN}{READ}"))]);
        assert_eq!(edited(together, edits), Ok(format!("os/a.go: package p\n{OPEN}{changed}")));

        let apart = library("os", &[("a.go", OPEN), ("b_wasip1.go", READ), ("b_linux.go", READ)]);
        assert_eq!(edited(apart, edits), Ok(format!("os/b_wasip1.go: package p\n{changed}")));
    }

    #[test]
    fn a_file_for_linux_displaces_only_the_files_that_clash_with_it() {
        let files = [("a_wasip1.go", OPEN), ("b_wasip1.go", READ), ("c_linux.go", OPEN)];
        let expected = format!("os/a_wasip1.go: package p\nos/c_linux_.go: package p\n{OPEN}");
        assert_eq!(edited(library("os", &files), "linux os Open"), Ok(expected));

        let expected =
            format!("os/a_wasip1.go: package p\nos/b_wasip1.go: package p\nos/c_linux_.go: package p\n{OPEN}");
        assert_eq!(edited(library("os", &files), "linux os"), Ok(expected));
    }

    #[test]
    fn each_verb_can_miss() {
        for (edits, reason) in [
            ("replace os Close\n-a\n+b", "os does not declare Close"),
            ("replace os Open\n-Read\n+b", "os.Open lacks `Read`"),
            ("replace-in-file os Open\n-Write\n+b", "os.Open lacks `Write`"),
            ("append os Close\n+b", "os does not declare Close"),
            ("import os Close\n+b", "os does not declare Close"),
            ("empty os Close", "os does not declare Close"),
            ("rename os\n-Open\n-Read", "os does not declare Read"),
            ("add net raftbox.go\n+b", "there is no package net"),
            ("linux os Close", "os for Linux does not declare Close"),
            ("linux os", "os has no files for Linux"),
        ] {
            let library = library("os", &[("a.go", &format!("{OPEN}{READ}"))]);
            assert_eq!(edited(library, edits), Err(reason.into()), "{edits}");
        }
    }
}
