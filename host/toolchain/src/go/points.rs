//! Adds the points at which the host can [interrupt](raftbox_programs::interrupt) a goroutine to Go's standard library.
//!
//! A point is a statement at the start of a function. It stays on the line of the function, so stack traces keep their numbers.

use crate::edit::Edit;
use raftbox_programs::interrupt::FILE_CALL;

/// The methods that change nothing, and read nothing that changes.
const CONSTANT: [&str; 4] = ["RWMutex.RLocker", "Context.Value", "Context.String", "Context.Done"];
/// The functions for channels, with their action.
const CHANNELS: [(&str, &str); 6] = [
    ("chansend1", "send"),
    ("selectnbsend", "send if ready"),
    ("chanrecv1", "receive"),
    ("chanrecv2", "receive"),
    ("selectnbrecv", "receive if ready"),
    ("closechan", "close"),
];
/// The starts of the names of the functions in `sync/atomic`.
const ATOMIC: [&str; 7] = ["Add", "And", "CompareAndSwap", "Load", "Or", "Store", "Swap"];

/// Returns the statement of a point.
fn point(action: &str, object: &str) -> String {
    let arguments = format!("{action:?}, uintptr(raftboxUnsafe.Pointer({object})), raftboxSys.GetCallerPC()");
    format!(" if raftboxSys.RaftboxPoint != nil {{ raftboxSys.RaftboxPoint({arguments}) }};")
}

/// Changes the lines that begin a function, and imports what points need. Returns `None` if no line changes.
fn change_functions(source: &str, change: impl Fn(&str) -> Option<String>) -> Option<String> {
    let (mut text, mut is_changed) = (String::new(), false);
    for line in source.lines() {
        let changed = line.strip_prefix("func ").and_then(&change);
        is_changed |= changed.is_some();
        text += &changed.map_or_else(|| line.to_owned(), |rest| format!("func {rest}"));
        if line.starts_with("package ") {
            text += "; import raftboxSys \"internal/runtime/sys\"; import raftboxUnsafe \"unsafe\"";
        }
        text.push('\n');
    }
    is_changed.then_some(text)
}

/// Puts a point at the start of a function.
fn with_point(head: &str, action: &str, object: &str) -> Option<String> {
    let (signature, body) = head.split_once(" {")?;
    Some(format!("{signature} {{{}{body}", point(action, object)))
}

/// Makes points of the exported methods in a file.
fn methods(source: &str, hidden_type: &str) -> Option<String> {
    let is_exported = |name: &str| name.starts_with(char::is_uppercase);
    let package = if source.contains("\npackage atomic\n") { "atomic." } else { "" };
    change_functions(source, |head| {
        let (receiver, rest) = head.strip_prefix('(')?.split_once(" *")?;
        let (kind, name) = rest.split_once('(')?.0.split_once(") ")?;
        let kind = if kind == hidden_type { "Context" } else { kind.trim_end_matches("[T]") };
        let action = format!("{package}{kind}.{name}");
        let is_point =
            is_exported(kind) && (is_exported(name) || name == "cancel") && !CONSTANT.contains(&action.as_str());
        with_point(head, &action, receiver).filter(|_| is_point)
    })
}

/// Makes points of the functions and methods of `os` with some names. All files count as one object.
fn file_calls(source: &str, names: &str) -> Option<String> {
    change_functions(source, |head| {
        let (receiver, rest) = head.strip_prefix('(').and_then(|rest| rest.split_once(") ")).unwrap_or(("", head));
        let name = names.split(' ').find(|name| rest.split('(').next() == Some(name))?;
        let (signature, body) = head.split_once(" {")?;
        let point = point(&format!("{FILE_CALL}{name}"), "&Stdin");
        Some(match receiver.strip_suffix(" *File") {
            // Standard output and standard error get no point, because printing must not change a run.
            Some(file) => format!("{signature} {{ if {file} != Stdout && {file} != Stderr {{{point} }};{body}"),
            None => format!("{signature} {{{point}{body}"),
        })
    })
}

/// Gives each function the prefix `raw`, and adds one with a point under its name.
fn atomic_functions(source: &str) -> Option<String> {
    change_functions(source, |head| {
        let (name, rest) = head.split_once('(')?;
        let (parameters, result) = rest.split_once(')')?;
        let arguments: Vec<&str> = parameters.split(", ").filter_map(|one| one.split(' ').next()).collect();
        let (point, call) = (point(&format!("atomic.{name}"), "addr"), if result.is_empty() { "" } else { "return " });
        Some(format!("raw{head}; func {head} {{{point} {call}raw{name}({}) }}", arguments.join(", ")))
    })
}

/// Lets the methods of atomic types call the functions without a point.
fn raw_calls(source: &str) -> String {
    let names = ATOMIC.iter().flat_map(|verb| ["Int", "Uint", "Pointer"].map(|kind| format!("{verb}{kind}")));
    let calls = names
        .flat_map(|name| [' ', '\t', '(', '!'].map(|before| [format!("{before}{name}"), format!("{before}raw{name}")]));
    calls.fold(source.to_owned(), |text, [old, new]| text.replace(&old, &new))
}

/// Applies an edit that adds points. Returns `None` if it finds no place for one.
pub(super) fn add(edit: &Edit<'_>, source: &str) -> Option<String> {
    let channel = |head: &str| {
        let (_, action) = CHANNELS.iter().find(|(name, _)| head.split('(').next() == Some(name))?;
        with_point(head, action, "c")
    };
    let select = |head: &str| with_point(head, "select", "nil").filter(|_| head.starts_with("selectgo("));
    match edit.verb {
        "channel-points" => change_functions(source, channel),
        "select-point" => change_functions(source, select),
        "atomic-points" => atomic_functions(source),
        "raw-calls" => Some(raw_calls(source)),
        "method-points" => methods(source, edit.argument),
        "file-points" => file_calls(source, edit.argument),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_exported_methods_of_exported_types_are_points_and_no_line_moves() {
        let others =
            "package sync\nfunc (m *Mutex) slow() {\n}\nfunc (*noCopy) Lock() {}\nfunc (r *rlocker) Lock() {}\n";
        assert_eq!(methods(others, ""), None);
        let changed = methods(&format!("{others}func (x *Pointer[T]) Load() *T {{ return x.v }}\n"), "").unwrap();
        assert!(changed.ends_with(&format!("*T {{{} return x.v }}\n", point("Pointer.Load", "x"))), "{changed}");
        assert_eq!((changed.lines().count(), changed.matches("!= nil").count()), (6, 1));
    }
}
