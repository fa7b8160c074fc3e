//! Adds *points* to Go's standard library: calls at which the simulator can switch to another goroutine.
//!
//! Go on WebAssembly never preempts a goroutine, which would hide races. So each operation on a lock, a channel, an
//! atomic value or a file first calls the [simulator](raftbox_programs::interrupt). It passes its *action*, a name such
//! as `Mutex.Lock`, and its *object*: the address of the thing that it acts on. The call is inserted into the source
//! text, on the first line of the function, so stack traces keep their line numbers. In short:
//!
//! ```text
//! before   func (m *Mutex) Lock() {
//! after    func (m *Mutex) Lock() { RaftboxPoint("Mutex.Lock", m, GetCallerPC());
//! ```
//!
//! raftbox describes its changes of Go's sources in [`.edits` files](crate::edit_list). This edit gives the function
//! `chansend1` of the package `runtime` a point with the action `send`, whose object is the parameter `c`:
//!
//! ```text
//! points runtime c
//! -chansend1 send
//! ```
//!
//! [`Library`] holds the sources while they are edited. It passes the edits with these first words to [`apply`]:
//!
//! | line | adds a point to |
//! |---|---|
//! | `points PACKAGE OBJECT` | each function in the lines `-FUNCTION [ACTION]` below it. `OBJECT` is a Go expression |
//! | `file-points os` | each function or method in the `-` lines below it. All files count as one object |
//! | `method-points PACKAGE [TYPE [ALIAS]]` | the exported methods of a type, or of all exported types |
//! | `atomic-points sync/atomic` | the exported functions, which are assembler |

use super::library::Library;
use crate::edit_list::Edit;
use raftbox_programs::interrupt::FILE_CALL;

/// The methods that change nothing, and read nothing that changes.
const METHODS_WITHOUT_POINT: [&str; 4] = ["RWMutex.RLocker", "Context.Value", "Context.String", "Context.Done"];
/// The starts of the names of the functions in `sync/atomic`.
const ATOMIC_PREFIXES: [&str; 7] = ["Add", "And", "CompareAndSwap", "Load", "Or", "Store", "Swap"];
/// The imports that a file with points needs.
const IMPORTS: [&str; 2] = ["raftboxUnsafe \"unsafe\"", "raftboxSys \"internal/runtime/sys\""];

/// Applies an edit that adds points.
pub(super) fn apply(library: &mut Library, edit: &Edit<'_>) -> Result<(), String> {
    let package = edit.target;
    match edit.verb {
        "points" => {
            // `old_lines` has the lines that begin with `-`. Without an action, the function's name serves as one.
            for line in &edit.old_lines {
                let (function, action) = line.split_once(' ').unwrap_or((line, line));
                insert_at_start(library, package, function, &|_head| point(action, edit.argument))?;
            }
            Ok(())
        }
        "file-points" => {
            for name in &edit.old_lines {
                insert_at_start(library, package, name, &|head| file_point(name, head))?;
            }
            Ok(())
        }
        "method-points" => {
            let (only_type, alias) = edit.argument.split_once(' ').unwrap_or((edit.argument, ""));
            let prefix = if package == "sync/atomic" { "atomic." } else { "" };
            change_functions(library, package, &|head| method_with_point(head, prefix, only_type, alias))
        }
        "atomic-points" => add_atomic_points(library, package),
        verb => Err(format!("raftbox has no verb {verb}")),
    }
}

/// Returns the Go statement of a point. The hook `RaftboxPoint` is a variable, and can be nil.
fn point(action: &str, object: &str) -> String {
    let arguments = format!("{action:?}, uintptr(raftboxUnsafe.Pointer({object})), raftboxSys.GetCallerPC()");
    format!(" if raftboxSys.RaftboxPoint != nil {{ raftboxSys.RaftboxPoint({arguments}) }};")
}

/// Returns the point of a function of `os`. `head` is its first line, up to the brace.
fn file_point(name: &str, head: &str) -> String {
    let function = name.rsplit('.').next().unwrap_or(name);
    // Any fixed address can serve as the one object of all files.
    let point = point(&format!("{FILE_CALL}{function}"), "&Stdin");
    match head.strip_prefix("func (").and_then(|rest| rest.split_once(" *File) ")) {
        // Standard output and standard error get no point, because printing must not change a run.
        Some((file, _)) => format!(" if {file} != Stdout && {file} != Stderr {{{point} }};"),
        None => point,
    }
}

/// Puts a statement at the start of a function. `statement` makes it from the function's signature.
fn insert_at_start(
    library: &mut Library,
    package: &str,
    name: &str,
    statement: &dyn Fn(&str) -> String,
) -> Result<(), String> {
    let found = library.find(package, name)?;
    let code = &library.text(&found.file)[found.keyword_offset..found.range.end];
    let (head, _) = code.split_once(" {").ok_or_else(|| format!("{package}.{name} has no body"))?;

    let body_offset = found.keyword_offset + head.len() + " {".len();
    library.splice(&found.file, body_offset..body_offset, &statement(head));
    IMPORTS.iter().try_for_each(|import| library.import(&found.file, import))
}

/// Changes the lines that begin a function, in all files of a package. At least one line must change.
///
/// `change` gets such a line without `func`, and returns its replacement, or `None` to keep it.
fn change_functions(
    library: &mut Library,
    package: &str,
    change: &dyn Fn(&str) -> Option<String>,
) -> Result<(), String> {
    let mut has_changed = false;
    for file in library.files(package, ".go") {
        let mut text = String::new();
        for line in library.text(&file).split_inclusive('\n') {
            match line.strip_prefix("func ").and_then(|head| change(head.trim_end())) {
                Some(changed) => text.extend(["func ", &changed, "\n"]),
                None => text.push_str(line),
            }
        }

        if text != library.text(&file) {
            library.write(package, &file, text);
            IMPORTS.iter().try_for_each(|import| library.import(&file, import))?;
            has_changed = true;
        }
    }
    if has_changed { Ok(()) } else { Err(format!("{package} has no such functions")) }
}

fn is_exported(name: &str) -> bool {
    name.starts_with(char::is_uppercase)
}

/// Returns the first line of a method with a point, if the method gets one. `head` is that line after `func`.
///
/// The action begins with `prefix`. `only_type` selects one type, and `alias` is the name under which users know it,
/// such as `Context` for `cancelCtx`. Each of the three can be empty.
fn method_with_point(head: &str, prefix: &str, only_type: &str, alias: &str) -> Option<String> {
    // For `(x *Pointer[T]) Load() *T {`, the receiver is `x`, the owner `Pointer`, and the method `Load`.
    let (receiver, rest) = head.strip_prefix('(')?.split_once(" *")?;
    let (owner, method) = rest.split_once('(')?.0.split_once(") ")?;
    let owner = owner.split('[').next()?;
    if !only_type.is_empty() && owner != only_type {
        return None;
    }

    let shown_owner = if alias.is_empty() { owner } else { alias };
    let action = format!("{prefix}{shown_owner}.{method}");
    let is_public = is_exported(shown_owner) && (is_exported(method) || method == "cancel");
    if !is_public || METHODS_WITHOUT_POINT.contains(&action.as_str()) {
        return None;
    }

    let (signature, body) = head.split_once(" {")?;
    Some(format!("{signature} {{{}{body}", point(&action, receiver)))
}

/// Adds points to the functions of `sync/atomic`. They are written in assembler, so they have no body to insert into.
/// Each gets the prefix `raw` instead, and a wrapper in Go with a point takes its name.
fn add_atomic_points(library: &mut Library, package: &str) -> Result<(), String> {
    // In Go's assembler, `TEXT ·AddInt32` begins the function `AddInt32`.
    let mut assembler_files = library.files(package, ".s");
    assembler_files.retain(|file| library.text(file).contains("TEXT ·"));
    if assembler_files.is_empty() {
        return Err(format!("{package} has no assembler"));
    }
    for file in assembler_files {
        library.write(package, &file, library.text(&file).replace("TEXT ·", "TEXT ·raw"));
    }

    // The methods of atomic types have points of their own, so they call the functions without one.
    for file in library.files(package, ".go") {
        if library.text(&file).contains("\nfunc (") {
            library.write(package, &file, with_raw_calls(library.text(&file)));
        }
    }
    change_functions(library, package, &atomic_function_with_point)
}

/// Turns `AddInt32(addr *int32, delta int32) (new int32)`, which has no body, into the declaration of `rawAddInt32`
/// and a new `AddInt32` that calls it after a point. Both are on the one original line:
///
/// ```text
/// func rawAddInt32(addr *int32, delta int32) (new int32);
/// func AddInt32(addr *int32, delta int32) (new int32) { POINT; return rawAddInt32(addr, delta) }
/// ```
fn atomic_function_with_point(head: &str) -> Option<String> {
    let (name, rest) = head.split_once('(')?;
    let (parameters, result) = rest.split_once(')')?;
    if !is_exported(name) || result.contains('{') {
        return None;
    }

    let arguments: Vec<&str> = parameters.split(", ").filter_map(|parameter| parameter.split(' ').next()).collect();
    let point = point(&format!("atomic.{name}"), "addr");
    let keyword = if result.is_empty() { "" } else { "return " };
    Some(format!("raw{head}; func {head} {{{point} {keyword}raw{name}({}) }}", arguments.join(", ")))
}

/// Replaces each call such as `AddInt32(…)` with `rawAddInt32(…)`.
fn with_raw_calls(source: &str) -> String {
    let mut text = source.to_owned();
    for verb in ATOMIC_PREFIXES {
        for kind in ["Int", "Uint", "Pointer"] {
            // The character before the name tells a call from a part of a longer name.
            for before in [' ', '\t', '(', '!'] {
                text = text.replace(&format!("{before}{verb}{kind}"), &format!("{before}raw{verb}{kind}"));
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::go::library::tests::{edited, library};

    const OTHERS: &str = "func (m *Mutex) slow() {\n}\nfunc (*noCopy) Lock() {}\nfunc (r *rlocker) Lock() {}\n";

    #[test]
    fn only_exported_methods_of_exported_types_are_points_and_no_line_moves() {
        let text = format!("{OTHERS}func (x *Pointer[T]) Load() *T {{ return x.v }}\n");
        let changed = edited(library("sync", &[("a.go", &text)]), "method-points sync").unwrap();
        assert!(changed.ends_with(&format!("*T {{{} return x.v }}\n", point("Pointer.Load", "x"))), "{changed}");
        assert_eq!((changed.lines().count(), changed.matches("!= nil").count()), (6, 1));
    }

    #[test]
    fn each_function_of_an_edit_must_be_there() {
        for (edits, reason) in [
            ("method-points sync", "sync has no such functions"),
            ("points sync m\n-Mutex.slow wait\n-closechan close", "sync does not declare closechan"),
            ("file-points sync\n-Mutex.slow\n-File.Read", "sync does not declare File.Read"),
            ("atomic-points sync", "sync has no assembler"),
        ] {
            assert_eq!(edited(library("sync", &[("a.go", OTHERS)]), edits), Err(reason.into()));
        }
    }
}
