//! Merges Go's package `syscall` for `linux/arm64` into the one for WASI, so that code for Linux compiles and works.
//!
//! raftbox compiles Go programs for WASI, whose `syscall` lacks most names of Linux. This file edits the source text of
//! the package before the build. The sources for both systems come from the user's Go. raftbox adds files of its own,
//! which emulate Linux's system calls.
//!
//! Go allows only one declaration of each name. So the first of these wins, and the others are removed:
//!
//! 1. raftbox's files;
//! 2. a function for WASI that does more than return `ENOSYS`;
//! 3. the files for Linux;
//! 4. the rest of the files for WASI.
//!
//! For example, `Fsync` comes from raftbox's files, although both systems have it. The constant `AF_ALG`, which WASI
//! lacks, comes from Linux.

use super::code::{identifier, masked};
use super::declarations::{self, Declaration};
use super::library::Library;
use std::collections::BTreeSet;
use std::fmt::Write;

const PACKAGE: &str = "syscall";
/// Selects the files for Linux that the package gets, each by one name that it declares. File names would not do,
/// because Go changes those more often.
const LINUX_NAMES: [&str; 14] = [
    "FcntlFlock",
    "LsfStmt",
    "NetlinkRIB",
    "sys_SETUID",
    "UnixCredentials",
    "CmsgLen",
    "cmsgAlignOf",
    "RawSyscall",
    "Fstatat",
    "mmapper",
    "AF_ALG",
    "faccessat",
    NUMBER_NAME,
    "Timex",
];
/// Selects the file with the numbers of the system calls.
const NUMBER_NAME: &str = "SYS_OPENAT";
/// Selects the files that start processes. Their functions and variables need the runtime of Linux, so they give only
/// their types, constants and functions of one line.
const PROCESS_NAMES: [&str; 2] = ["SysProcIDMap", "ForkLock"];

/// A file of the package.
struct File {
    path: String,
    text: String,
    /// The text with blanks inside comments and strings, so that a search finds only code.
    masked: String,
    /// Whether it is one of those that [`PROCESS_NAMES`] selects.
    needs_runtime: bool,
}

impl File {
    fn read(library: &Library, path: String) -> Self {
        let text = library.text(&path).to_owned();
        Self { path, masked: masked(&text), text, needs_runtime: false }
    }

    /// Returns the declarations that can work on WASI.
    fn declarations(&self) -> Vec<Declaration<'_>> {
        let mut all = declarations::split(&self.text, &self.masked);
        if self.needs_runtime {
            all.retain(|declaration| {
                let is_long_function = declaration.is("func") && !declaration.code.contains("{ return ");
                !declaration.is("var") && !is_long_function
            });
        }
        all
    }
}

/// Adds the declarations for Linux to the package, and removes those that lose against another one.
pub(super) fn merge(library: &mut Library) -> Result<(), String> {
    // raftbox's files are in the package already, and win against all others.
    let mut own_paths = library.files(PACKAGE, ".go");
    own_paths.retain(|path| path.starts_with("syscall/raftbox"));
    if own_paths.is_empty() {
        return Err("syscall lacks raftbox's files".into());
    }
    let own_names: BTreeSet<String> = own_paths.iter().flat_map(|path| library.names_in(path)).collect();

    let wasi_paths = library.files_only_for_wasi(PACKAGE);
    let wasi_files: Vec<File> = wasi_paths.into_iter().map(|path| File::read(library, path)).collect();
    let linux_files = read_linux_files(library)?;
    let numbers = File::read(library, library.find_linux_file(PACKAGE, NUMBER_NAME)?);
    let working_names = names_of(&wasi_files, &is_working_function);
    let linux_names = names_of(&linux_files, &|_| true);

    // Rewrite each file without the names that a better declaration has taken.
    for file in &wasi_files {
        let is_taken = |declaration: &Declaration<'_>, name: &str| {
            own_names.contains(name) || (!is_working_function(declaration) && linux_names.contains(name))
        };
        library.write(PACKAGE, &file.path, file_without_taken_names(&file.declarations(), &is_taken));
    }
    for file in &linux_files {
        let is_taken = |_: &Declaration<'_>, name: &str| own_names.contains(name) || working_names.contains(name);
        // Go would skip `syscall/lsf_linux.go` for its suffix, so it becomes `syscall/raftbox_lsf_linux_.go`.
        let path = file.path.replace('/', "/raftbox_").replace(".go", "_.go");
        library.write(PACKAGE, &path, file_without_taken_names(&file.declarations(), &is_taken));
    }

    library.write(PACKAGE, "syscall/raftbox_names.go", call_names(&numbers.declarations()));
    Ok(())
}

/// Returns the files for Linux that the package gets. A version of Go can have two of the names in one file.
fn read_linux_files(library: &Library) -> Result<Vec<File>, String> {
    let mut files: Vec<File> = Vec::new();
    for name in LINUX_NAMES.into_iter().chain(PROCESS_NAMES) {
        let path = library.find_linux_file(PACKAGE, name)?;
        if files.iter().all(|file| file.path != path) {
            files.push(File { needs_runtime: PROCESS_NAMES.contains(&name), ..File::read(library, path) });
        }
    }
    Ok(files)
}

/// Returns the names of the wanted declarations, except those that a package can have several times.
fn names_of(files: &[File], is_wanted: &dyn Fn(&Declaration<'_>) -> bool) -> BTreeSet<String> {
    let wanted = files.iter().flat_map(File::declarations).filter(|declaration| is_wanted(declaration));
    let names = wanted.flat_map(|declaration| declaration.names()).map(|name| name.qualified);
    names.filter(|name| name != "_" && name != "init").collect()
}

/// Whether a declaration is a function, not a method, that does more than return `ENOSYS`.
fn is_working_function(declaration: &Declaration<'_>) -> bool {
    // After its signature, a stub has only a line such as `return 0, ENOSYS`, and the closing brace.
    let body: Vec<&str> = declaration.code.lines().skip(1).take(3).collect();
    let is_stub = matches!(body[..], [only, "}"] if only.ends_with(" ENOSYS"));
    declaration.is("func") && !declaration.is("func (") && !is_stub
}

/// Returns a file with these declarations and no build constraint. It lacks the names that another file has taken,
/// and the imports that only they need, because Go rejects an unused import. If `A` and `F` are taken:
///
/// ```text
/// const (                       const (
///     A = iota                      _ = iota
///     B                  ──▶        B
/// )                             )
/// func F() { … }
/// ```
fn file_without_taken_names(all: &[Declaration<'_>], is_taken: &dyn Fn(&Declaration<'_>, &str) -> bool) -> String {
    let mut body = String::new();
    let mut masked_body = String::new();
    for declaration in all.iter().filter(|one| !one.is("import") && !one.is("package")) {
        let mut taken_names = declaration.names();
        taken_names.retain(|name| is_taken(declaration, &name.qualified));
        let is_group = !declaration.is("func") && declaration.code.contains(" (\n");
        if !taken_names.is_empty() && !is_group {
            continue;
        }

        // A constant of a group keeps its place, because `iota` counts them.
        let mut text = declaration.text.to_owned();
        for name in taken_names.into_iter().rev() {
            text.replace_range(name.range, "_");
        }
        body += &text;
        masked_body += declaration.code;
    }

    // Keep the imports that the remaining code uses. `//go:linkname` needs the import of `unsafe`.
    let mut file = String::from("package syscall\n\nimport _ \"unsafe\"\n");
    let import_lines =
        all.iter().filter(|one| one.is("import")).flat_map(|one| one.text[one.keyword_offset()..].lines());
    for import in import_lines.map(|line| line.trim_start_matches("import").trim()).filter(|line| line.ends_with('"')) {
        if uses_import(&masked_body, import) {
            writeln!(file, "import {import}").expect("writing to a string cannot fail");
        }
    }
    file + &body
}

/// Whether masked code uses an import, which is like `"a/b"` or `name "a/b"`.
fn uses_import(code: &str, import: &str) -> bool {
    let name = identifier(import).or_else(|| import.trim_matches('"').rsplit('/').next()).unwrap_or_default();
    let qualifier = format!("{name}.");
    code.match_indices(&qualifier).any(|(offset, _)| !code[..offset].ends_with(char::is_alphanumeric))
}

/// Returns a Go file with the name of each system call, in rows such as `{SYS_OPENAT, "openat"}`.
fn call_names(numbers: &[Declaration<'_>]) -> String {
    let mut cases = String::new();
    for name in numbers.iter().flat_map(Declaration::names) {
        let word = name.qualified.trim_start_matches("SYS_").to_lowercase();
        writeln!(cases, "\t{{{}, \"{word}\"}},", name.qualified).expect("writing to a string cannot fail");
    }
    format!(
        "package syscall\n\nvar raftboxCallNames = [...]struct {{\n\tnumber uintptr\n\tname string\n}}{{\n{cases}}}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn taken_names_go_with_their_comments_and_imports() {
        let text = "//go:build x\n\npackage a\n\nimport (\n\tone \"a/b\"\n\t\"a/two\"\n)\n\n\
                    const (\n\tA = iota // (\n\tB\n)\n\n//go:nosplit\n\
                    func A2(\n\tx int,\n) {\nagain:\n\tone.F()\n}\n\nfunc (t *T) A() { two.F(\"one.\") }\n";
        let code = masked(text);
        let all = declarations::split(text, &code);
        let expected = "package syscall\n\nimport _ \"unsafe\"\nimport \"a/two\"\n\nconst (\n\t_ = iota // (\n\tB\n)\n\n\
                        func (t *T) A() { two.F(\"one.\") }\n";
        assert_eq!(file_without_taken_names(&all, &|_, name| name.starts_with('A')), expected);
    }
}
