//! Adds hooks to the Raft lab of a university course, such as MIT's 6.5840, so that raftbox can check its RPCs.
//!
//! A *lab* is the course's programming assignment: the student's Raft, with the course's simulated network and tests.
//! `modules.rs` calls [`add_hooks`] for each build of tests. A lab is recognised by its code, not by its paths:
//!
//! | package | recognised by | gets |
//! |---|---|---|
//! | the network (`labrpc`) | the type `ClientEnd` | hooks for RPCs and links, and the files that implement all hooks |
//! | the student's Raft | `func Make(peers []*labrpc.ClientEnd, …)` | hooks for its API, and a file that imports them |
//!
//! A hook is a statement at the start of a function. In its template, `$r` is the receiver, `$0` the first parameter,
//! and `#0` the first result:
//!
//! ```text
//! template   raftboxKill($r)
//! result     func (rf *Raft) Kill() { raftboxKill(rf);
//! ```

use super::code::{self, BYTE_ORDER_MARK};
use super::edits::COURSE_FILES;
use super::signature::{Function, Replacement, functions};
use crate::build_notes::BuildNote;
use std::cmp::Reverse;
use std::path::{Path, PathBuf};

/// The path and the text of a Go file.
type SourceFile = (PathBuf, String);

/// The declaration by which the network package is recognised.
const CLIENT_END: &str = "type ClientEnd struct {";
/// The text with which the network calls the handler of an RPC, after the name of the handler's variable.
const HANDLER_CALL: &str = ".Call([]reflect.Value{";
/// The method by which a server in the lab of 2026 sends an annotation to the tester.
const ANNOTATION_METHOD: &str = "RPCMarshall";
/// The checker can only follow a lab that has got all of these hooks.
const REQUIRED_HOOKS: [&str; 3] = ["defer raftboxCall(", "raftboxHandle(", "defer raftboxMake("];

/// Returns the changed and the added files, if these sources are a lab.
pub(super) fn add_hooks(sources: &[SourceFile]) -> Option<Vec<SourceFile>> {
    let (network_file, network_text) = sources.iter().find(|(_, text)| text.contains(CLIENT_END))?;
    let network_folder = network_file.parent()?;
    let masked_network = code::masked(network_text);
    let (_, network_package) = code::package(&masked_network)?;

    let mut import_files = Vec::new();
    for (file, text) in sources {
        if text.contains("func Make(")
            && text.contains(".ClientEnd")
            && let Some(imports) = hook_imports(text)
        {
            // Go runs `init` functions in the order of their file names, so `zz_` puts this one last.
            import_files.push((file.with_file_name("zz_raftbox.go"), imports));
        }
    }

    let mut hooked_files = Vec::new();
    for (file, text) in sources {
        let hooks = if file.parent() == Some(network_folder) {
            network_hooks(&code::masked(text))
        } else if import_files.iter().any(|(import_file, _)| import_file.parent() == file.parent()) {
            raft_hooks(&code::masked(text))
        } else if text.contains(&format!(") {ANNOTATION_METHOD}(")) {
            annotation_guards(&code::masked(text))
        } else {
            continue;
        };
        if !hooks.is_empty() {
            hooked_files.push((file.clone(), apply_hooks(file, text, hooks)));
        }
    }
    let has_hook = |hook: &str| hooked_files.iter().any(|(_, text)| text.contains(hook));
    if !REQUIRED_HOOKS.into_iter().all(has_hook) {
        return None;
    }

    // The implementations of the hooks join the network package, whatever its name is.
    let mut files = Vec::new();
    let package_clause = format!("\npackage {network_package}\n");
    for (name, text) in COURSE_FILES {
        files.push((network_folder.join(name), text.replace("\npackage labrpc\n", &package_clause)));
    }
    files.extend(hooked_files);
    files.extend(import_files);
    Some(files)
}

/// Returns a note for the user if the sources look like a lab, although [`add_hooks`] has failed.
pub(super) fn note_on_unwatched_lab(sources: &[SourceFile]) -> Option<BuildNote> {
    // `add_hooks` needs the brace of `CLIENT_END`, because it adds a field after it. This search omits the brace, so
    // that it also finds a lab with another layout.
    let (network, _) = sources.iter().find(|(_, text)| text.contains(CLIENT_END.trim_end_matches(" {")))?;
    let masked_sources: Vec<String> = sources.iter().map(|(_, text)| code::masked(text)).collect();
    let all_functions = masked_sources.iter().flat_map(|masked| functions(masked));
    let makes: Vec<Function<'_>> = all_functions.filter(|function| function.name == "Make").collect();
    if makes.is_empty() {
        return None;
    }

    let has_usual_make = makes.iter().any(|make| network_name_in_make(make).is_some());
    let reason = if has_usual_make {
        format!("{} lacks the course's ClientEnd.Call, or its call of a handler", network.file_name()?.display())
    } else {
        "Make has other parameters than (peers []*labrpc.ClientEnd, me int, persister, applyCh)".to_owned()
    };
    Some(BuildNote {
        summary: format!("a lab that is not watched, because {reason}"),
        warning: format!("this lab is not watched, so raftbox checks no rule of Raft: {reason}"),
    })
}

/// Returns the text of a file with its hooks. A `//line` comment keeps its path in the compiler's messages.
fn apply_hooks(file: &Path, text: &str, mut hooks: Vec<Replacement>) -> String {
    // From the end, so that a replacement does not move the remaining ones.
    hooks.sort_by_key(|hook| Reverse(hook.range.start));
    let mut text = text.to_owned();
    for hook in hooks {
        text.replace_range(hook.range, &hook.text);
    }
    format!("//line {}:1\n{}", file.display(), text.trim_start_matches(BYTE_ORDER_MARK))
}

/// Returns the hooks for a [masked](code::masked) file of the network package.
fn network_hooks(masked: &str) -> Vec<Replacement> {
    let mut hooks = Vec::new();
    for function in functions(masked) {
        let Some(receiver) = &function.receiver else { continue };
        let template = match (receiver.type_name, function.name) {
            ("*ClientEnd", "Call") => {
                "defer raftboxCall($r, $0, $1, $2)(&#0); \
                 if raftboxOwnNetwork != nil { return raftboxOwnNetwork.call($r, $0, $1, $2) }"
            }
            ("*Network", "Connect") => "defer raftboxConnect($r, $0, $1)",
            ("*Network", "Enable") => "defer raftboxEnable($0, $1)",
            ("*Network", "DeleteServer") => "defer raftboxDeleteServer($r, $0)",
            ("*Network", "Cleanup") => "raftboxCleanup($r)",
            _ => continue,
        };
        hooks.extend(function.insert_at_start(template));
    }

    // The hooks keep their state in a new field of `ClientEnd`.
    if let Some(start) = masked.find(CLIENT_END) {
        let text = format!("{CLIENT_END} raftbox raftboxEnd;");
        hooks.push(Replacement { range: start..start + CLIENT_END.len(), text });
    }

    // `handler.Call(args)` becomes `raftboxHandle(handler, args)`.
    let is_in_name = |letter: char| letter.is_alphanumeric() || ['_', '.'].contains(&letter);
    for (name_end, _) in masked.match_indices(HANDLER_CALL) {
        let name_start = masked[..name_end].trim_end_matches(is_in_name).len();
        let text = format!("raftboxHandle({}, ", &masked[name_start..name_end]);
        hooks.push(Replacement { range: name_start..name_end + ".Call(".len(), text });
    }
    hooks
}

/// Returns the hooks for a masked file of the Raft package.
fn raft_hooks(masked: &str) -> Vec<Replacement> {
    let mut hooks = Vec::new();
    for function in functions(masked) {
        let result_types: Vec<&str> = function.results.iter().map(|result| result.type_name).collect();
        let template = match (function.name, &function.parameters[..], &result_types[..]) {
            _ if network_name_in_make(&function).is_some() => "defer raftboxMake($0, $1, $2, $3)(&#0)",
            ("Start", [_command], ["int", "int", "bool"]) => "defer raftboxStart($r, $0)(&#0, &#1, &#2)",
            ("Snapshot", [index, _snapshot], []) if index.type_name == "int" => "raftboxSnapshot($r, $0)",
            ("Kill", [], []) => "raftboxKill($r)",
            _ => continue,
        };
        hooks.extend(function.insert_at_start(template));
    }
    hooks
}

/// Makes [`ANNOTATION_METHOD`] do nothing without a tester. With `--faults`, raftbox runs the servers without one.
fn annotation_guards(masked: &str) -> Vec<Replacement> {
    let methods = functions(masked).into_iter().filter(|function| function.name == ANNOTATION_METHOD);
    methods.filter_map(|method| method.insert_at_start("if $r == nil { return false }")).collect()
}

/// Returns the `labrpc` in `func Make(peers []*labrpc.ClientEnd, me int, persister P, applyCh chan M)`.
/// Returns `None` for any other function.
fn network_name_in_make<'a>(function: &Function<'a>) -> Option<&'a str> {
    let [peers, me, _persister, apply_channel, others @ ..] = &function.parameters[..] else { return None };

    // A sharded service can pass its group as a variadic parameter, so that the tester's call still fits.
    let is_make = function.name == "Make"
        && function.receiver.is_none()
        && me.type_name == "int"
        && apply_channel.type_name.starts_with("chan")
        && others.iter().all(|parameter| parameter.type_name.starts_with("..."));
    if !is_make {
        return None;
    }
    peers.type_name.strip_prefix("[]*")?.strip_suffix(".ClientEnd")
}

/// Returns a new file that imports the hooks from the network package, if `text` declares `Make`.
fn hook_imports(text: &str) -> Option<String> {
    let masked = code::masked(text);
    let network_name = functions(&masked).iter().find_map(network_name_in_make)?;

    // The import is `"6.5840/labrpc"` or `labrpc "some/path"`. Quotes in comments are masked, so they do not count.
    let is_network_import = |(line, masked_line): &(&str, &str)| {
        masked_line.contains('"')
            && (line.contains(&format!("{network_name}\"")) || line.contains(&format!("{network_name} \"")))
    };
    let (import_line, _) = text.lines().zip(masked.lines()).find(is_network_import)?;
    let path = import_line.split('"').nth(1)?;

    let (_, package) = code::package(&masked)?;
    Some(format!(
        "package {package}\n\nimport raftboxWatcher {path:?}\n\n\
         var raftboxMake, raftboxStart, raftboxKill = raftboxWatcher.RaftboxMake, raftboxWatcher.RaftboxStart, raftboxWatcher.RaftboxKill\n\n\
         var raftboxSnapshot = raftboxWatcher.RaftboxSnapshot\n\n\
         func init() {{ raftboxWatcher.RaftboxFaults(Make) }}\n"
    ))
}
