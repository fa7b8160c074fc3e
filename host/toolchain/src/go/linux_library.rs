//! Gives the package `syscall` for WASI the declarations that Go has for `linux/arm64`. They come from the user's Go.
//!
//! If a name is declared twice, the first of these wins: raftbox's files, a function for WASI that does more than return `ENOSYS`,
//! the files for Linux, the rest of those for WASI. The functions for Linux make their system calls through the table in `calls.go`.

use super::code::{identifier, masked};
use crate::edit::Sources;
use std::collections::BTreeSet;
use std::fmt::Write;

const FOLDER: &str = "src/syscall";
const WASI: [&str; 6] = ["fs_wasip1", "net_fake", "net_wasip1", "os_wasip1", "syscall_wasip1", "tables_wasip1"];
const LINUX: [&str; 14] = [
    "flock_linux",
    "lsf_linux",
    "netlink_linux",
    "setuidgid_linux",
    "sockcmsg_linux",
    "sockcmsg_unix",
    "sockcmsg_unix_other",
    "syscall_linux",
    "syscall_linux_arm64",
    "syscall_unix",
    "zerrors_linux_arm64",
    "zsyscall_linux_arm64",
    NUMBERS,
    "ztypes_linux_arm64",
];
const NUMBERS: &str = "zsysnum_linux_arm64";
/// The files for Linux whose functions and variables need its runtime. They give only types, constants and functions of one line.
const TYPES: [&str; 2] = ["exec_linux", "exec_unix"];

/// A top-level declaration in a formatted Go file, with the comments before it.
struct Declaration<'a> {
    /// The whole text.
    text: &'a str,
    /// Its end without comments and strings, from the keyword on.
    code: &'a str,
}

/// Splits a file. Only the first and the last line of a declaration are not indented, apart from labels.
fn declarations<'a>(text: &'a str, masked: &'a str) -> Vec<Declaration<'a>> {
    let (mut all, mut start, mut keyword, mut end) = (Vec::new(), 0, None, 0);
    for line in masked.split_inclusive('\n') {
        let is_first = keyword.is_none() && line.starts_with(|letter: char| letter.is_ascii_lowercase());
        keyword = keyword.or(is_first.then_some(end));
        end += line.len();
        let last = || line.split("//").next().unwrap_or_default().trim_end();
        if let Some(at) =
            keyword.filter(|_| (is_first || line.starts_with(['}', ')'])) && !last().ends_with(['{', '(', ',']))
        {
            all.push(Declaration { text: &text[start..end], code: &masked[at..end] });
            (start, keyword) = (end, None);
        }
    }
    all
}

impl Declaration<'_> {
    fn is(&self, keyword: &str) -> bool {
        self.code.starts_with(keyword)
    }

    /// Returns the declared names, each with its offset in the text. A method has its type before its name.
    fn names(&self) -> Vec<(String, usize)> {
        let offset =
            |name: &str| self.text.len() - self.code.len() + (name.as_ptr().addr() - self.code.as_ptr().addr());
        let rest = self.code.split_once(' ').unwrap_or_default().1;
        let starts = match rest.strip_prefix('(') {
            _ if self.is("import") || self.is("package") => return Vec::new(),
            Some(method) if self.is("func") => {
                let (receiver, rest) = method.split_once(") ").unwrap_or_default();
                let owner = receiver.rsplit([' ', '*']).next().unwrap_or_default();
                return Vec::from_iter(identifier(rest).map(|name| (format!("{owner}.{name}"), offset(name))));
            }
            Some(group) => group.lines().filter_map(|line| line.strip_prefix('\t')).collect(),
            None => vec![rest],
        };
        starts.into_iter().filter_map(identifier).map(|name| (name.to_owned(), offset(name))).collect()
    }

    /// Whether it is a function, not a method, that does more than return `ENOSYS`.
    fn works(&self) -> bool {
        let body: Vec<&str> = self.code.lines().skip(1).take(3).collect();
        self.is("func") && !self.is("func (") && !matches!(body[..], [only, "}"] if only.ends_with(" ENOSYS"))
    }
}

/// Returns a file for all systems, without some names and the imports that only they need.
fn without(all: &[Declaration<'_>], is_taken: &dyn Fn(&Declaration<'_>, &str) -> bool) -> String {
    let (mut body, mut code) = (String::new(), String::new());
    for declaration in all.iter().filter(|one| !one.is("import") && !one.is("package")) {
        let taken = Vec::from_iter(declaration.names().into_iter().filter(|(name, _)| is_taken(declaration, name)));
        if !taken.is_empty() && (declaration.is("func") || !declaration.code.contains(" (\n")) {
            continue;
        }
        // A constant of a group keeps its place, because `iota` counts them.
        let mut text = declaration.text.to_owned();
        taken.iter().rev().for_each(|(name, at)| text.replace_range(*at..at + name.len(), "_"));
        body += &text;
        code += declaration.code;
    }
    let mut file = String::from("package syscall\n\nimport _ \"unsafe\"\n");
    let imports =
        all.iter().filter(|one| one.is("import")).flat_map(|one| one.text[one.text.len() - one.code.len()..].lines());
    for import in imports.map(|line| line.trim_start_matches("import").trim()).filter(|line| line.ends_with('"')) {
        let name = identifier(import).or_else(|| import.trim_matches('"').rsplit('/').next()).unwrap_or_default();
        let is_start = |(at, _): (usize, &str)| !code[..at].ends_with(|letter: char| letter.is_alphanumeric());
        if code.match_indices(&format!("{name}.")).any(is_start) {
            writeln!(file, "import {import}").expect("a text has room");
        }
    }
    file + &body
}

/// Returns a file that lists the names of the system calls.
fn call_names(numbers: &[Declaration<'_>]) -> String {
    let mut cases = String::new();
    for (name, _) in numbers.iter().flat_map(Declaration::names) {
        let word = name.trim_start_matches("SYS_").to_lowercase();
        writeln!(cases, "\t{{{name}, \"{word}\"}},").expect("a text has room");
    }
    format!(
        "package syscall\n\nvar raftboxCallNames = [...]struct {{\n\tnumber uintptr\n\tname string\n}}{{\n{cases}}}\n"
    )
}

/// Returns the sources with the declarations for Linux, or `None` if this version of Go lacks one of their files.
pub(super) fn merge(sources: &Sources) -> Option<Sources> {
    let path = |name: &str| format!("{FOLDER}/{name}.go");
    let with_code = |text: String| (masked(&text), text);
    let read =
        |names: &[&str]| names.iter().map(|name| sources.read(&path(name)).map(with_code)).collect::<Option<Vec<_>>>();
    let ours = sources.texts.iter().filter(|(file, _)| file.starts_with(&format!("{FOLDER}/raftbox")));
    let ours = ours.map(|(_, text)| with_code(text.clone())).collect();
    let texts = [ours, read(&WASI)?, read(&LINUX)?, read(&TYPES)?];
    let [ours, wasi, mut linux, mut types] =
        texts.each_ref().map(|files| Vec::from_iter(files.iter().map(|(code, text)| declarations(text, code))));
    types
        .iter_mut()
        .for_each(|file| file.retain(|one| !one.is("var") && (!one.is("func") || one.code.contains("{ return "))));
    linux.append(&mut types);
    let names = |all: &mut dyn Iterator<Item = &Declaration<'_>>| -> BTreeSet<String> {
        all.flat_map(Declaration::names).map(|(name, _)| name).filter(|name| name != "_" && name != "init").collect()
    };
    let own = names(&mut ours.iter().flatten());
    let (working, of_linux) =
        (names(&mut wasi.iter().flatten().filter(|one| one.works())), names(&mut linux.iter().flatten()));
    let mut merged = sources.clone();
    for (name, file) in WASI.iter().zip(&wasi) {
        let text = without(file, &|one, name| own.contains(name) || !one.works() && of_linux.contains(name));
        merged.texts.insert(path(name), text);
    }
    for (name, file) in LINUX.iter().chain(&TYPES).zip(&linux) {
        let text = without(file, &|_, name| own.contains(name) || working.contains(name));
        merged.texts.insert(path(&format!("raftbox_{name}_")), text);
        if *name == NUMBERS {
            merged.texts.insert(path("raftbox_names"), call_names(file));
        }
    }
    Some(merged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn taken_names_go_with_their_comments_and_imports() {
        let text = "//go:build x\n\npackage a\n\nimport (\n\tone \"a/b\"\n\t\"a/two\"\n)\n\nconst (\n\tA = iota // (\n\tB\n)\n\n\
                    //go:nosplit\nfunc A2(\n\tx int,\n) {\nagain:\n\tone.F()\n}\n\nfunc (t *T) A() { two.F(\"one.\") }\n";
        let code = masked(text);
        let all = declarations(text, &code);
        let names = Vec::from_iter(all.iter().flat_map(Declaration::names).map(|(name, _)| name));
        assert_eq!(names, ["A", "B", "A2", "T.A"]);
        let expected = "package syscall\n\nimport _ \"unsafe\"\nimport \"a/two\"\n\nconst (\n\t_ = iota // (\n\tB\n)\n\n\
                        func (t *T) A() { two.F(\"one.\") }\n";
        assert_eq!(without(&all, &|_, name| name.starts_with('A')), expected);
    }
}
