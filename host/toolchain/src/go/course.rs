//! Adds hooks to the Raft lab of a course, such as MIT's 6.5840, that report its RPCs to raftbox's checker, the *watcher*. A lab is
//! recognised by its code, not by its paths: one package has `ClientEnd.Call`, and one has a function `Make` that takes such ends.

use super::code;
use super::edits::COURSE_FILES;
use super::signature::{Function, functions};
use crate::build_notes::BuildNote;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The hooks in the lab's RPC package: the type, the method, and the statements for its start. `signature.rs` explains `$` and `#`.
const NETWORK: [(&str, &str, &str); 5] = [
    (
        "*ClientEnd",
        "Call",
        "defer raftboxCall($r, $0, $1, $2)(&#0); if raftboxOwnNetwork != nil { return raftboxOwnNetwork.call($r, $0, $1, $2) }",
    ),
    ("*Network", "Connect", "defer raftboxConnect($r, $0, $1)"),
    ("*Network", "Enable", "defer raftboxEnable($0, $1)"),
    ("*Network", "DeleteServer", "defer raftboxDeleteServer($r, $0)"),
    ("*Network", "Cleanup", "raftboxCleanup($r)"),
];
const END: &str = "type ClientEnd struct {";
/// The call of a handler, after the name of its variable.
const HANDLER: &str = ".Call([]reflect.Value{";

/// The method by which a server in the lab of 2026 sends an annotation to the tester. With `--faults` there is no tester to call.
const ANNOTATOR: &str = ") RPCMarshall(";

/// A change of a file: the place and its new text.
type Change = (Range<usize>, String);

/// Returns a file with its changes, if it has any. Messages of the compiler still name the file itself.
fn changed(file: &Path, text: &str, mut changes: Vec<Change>) -> Option<(PathBuf, String)> {
    changes.sort_by_key(|(place, _)| std::cmp::Reverse(place.start));
    let mut text = text.to_owned();
    changes.iter().for_each(|(place, new)| text.replace_range(place.clone(), new));
    let text = format!("//line {}:1\n{}", file.display(), text.trim_start_matches('\u{feff}'));
    (!changes.is_empty()).then(|| (file.to_owned(), text))
}

fn in_network(masked: &str) -> Vec<Change> {
    let method = |function: Function<'_>| {
        let kind = function.receiver.as_ref()?.kind;
        function.beginning(NETWORK.iter().find(|hook| (hook.0, hook.1) == (kind, function.name))?.2)
    };
    let mut changes = Vec::from_iter(functions(masked).into_iter().filter_map(method));
    changes.extend(masked.find(END).map(|start| (start..start + END.len(), format!("{END} raftbox raftboxEnd;"))));
    for (end, _) in masked.match_indices(HANDLER) {
        let start = masked[..end].trim_end_matches(|c: char| c.is_alphanumeric() || ['_', '.'].contains(&c)).len();
        changes.push((start..end + ".Call(".len(), format!("raftboxHandle({}, ", &masked[start..end])));
    }
    changes
}

/// Returns the name by which a function `Make` knows the package of its peers.
fn peers<'a>(function: &Function<'a>) -> Option<&'a str> {
    let [peers, me, _, channel, more @ ..] = &function.parameters[..] else { return None };
    // A sharded service can pass its group, in a way that the tester's call still fits.
    let is_optional = more.iter().all(|parameter| parameter.kind.starts_with("..."));
    let is_make = function.name == "Make" && me.kind == "int" && channel.kind.starts_with("chan") && is_optional;
    peers.kind.strip_prefix("[]*")?.strip_suffix(".ClientEnd").filter(|_| is_make && function.receiver.is_none())
}

fn in_raft(masked: &str) -> Vec<Change> {
    let hook = |function: Function<'_>| {
        let results = Vec::from_iter(function.results.iter().map(|result| result.kind));
        function.beginning(match (function.name, function.parameters.len(), &results[..]) {
            _ if peers(&function).is_some() => "defer raftboxMake($0, $1, $2, $3)(&#0)",
            ("Start", 1, ["int", "int", "bool"]) => "defer raftboxStart($r, $0)(&#0, &#1, &#2)",
            ("Snapshot", 2, []) if function.parameters[0].kind == "int" => "raftboxSnapshot($r, $0)",
            ("Kill", 0, []) => "raftboxKill($r)",
            _ => return None,
        })
    };
    functions(masked).into_iter().filter_map(hook).collect()
}

/// Returns the file that joins the package of a Raft to the watcher, if this file has its `Make`.
fn joint(text: &str, masked: &str) -> Option<String> {
    let name = functions(masked).iter().find_map(peers)?;
    let is_import = |line: &&str| line.contains(&format!("{name}\"")) || line.contains(&format!("{name} \""));
    let code = text.lines().zip(masked.lines()).filter(|(_, masked)| masked.contains('"')).map(|(line, _)| line);
    let path = code.into_iter().find(is_import)?.split('"').nth(1)?;
    let (_, package) = code::package(masked)?;
    Some(format!(
        "package {package}\n\nimport raftboxWatcher {path:?}\n\n\
         var raftboxMake, raftboxStart, raftboxKill = raftboxWatcher.RaftboxMake, raftboxWatcher.RaftboxStart, raftboxWatcher.RaftboxKill\n\n\
         var raftboxSnapshot = raftboxWatcher.RaftboxSnapshot\n\n\
         func init() {{ raftboxWatcher.RaftboxFaults(Make) }}\n"
    ))
}

/// Returns a note if sources without hooks have the network and the `Make` of a lab.
pub(super) fn note_on_unwatched_lab(sources: &[(PathBuf, String)]) -> Option<BuildNote> {
    // The hooks need the fields of an end too, and this note does not.
    let (network, _) = sources.iter().find(|(_, text)| text.contains(END.trim_end_matches(" {")))?;
    let masked_sources = Vec::from_iter(sources.iter().map(|(_, text)| code::masked(text)));
    let all_functions = masked_sources.iter().flat_map(|masked| functions(masked));
    let makes = Vec::from_iter(all_functions.filter(|function| function.name == "Make"));
    if makes.is_empty() {
        return None;
    }

    let has_usual_make = makes.iter().any(|make| peers(make).is_some());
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

/// Returns the changed and the added files, if these sources are a lab.
pub(super) fn add_hooks(sources: &[(PathBuf, String)]) -> Option<Vec<(PathBuf, String)>> {
    let (file, text) = sources.iter().find(|(_, text)| text.contains(END))?;
    let (network, masked) = (file.parent()?, code::masked(text));
    let package = format!("\npackage {}\n", code::package(&masked)?.1);
    let mut files = Vec::from_iter(
        COURSE_FILES.map(|(name, text)| (network.join(name), text.replace("\npackage labrpc\n", &package))),
    );
    let has_make = sources.iter().filter(|(_, text)| text.contains("func Make(") && text.contains(".ClientEnd"));
    // Go runs `init` functions in the order of their file names, so `zz_` puts this one last.
    let joints = has_make
        .filter_map(|(file, text)| Some((file.with_file_name("zz_raftbox.go"), joint(text, &code::masked(text))?)));
    let joints = Vec::from_iter(joints);
    for (file, text) in sources {
        if file.parent() == Some(network) {
            files.extend(changed(file, text, in_network(&code::masked(text))));
        } else if joints.iter().any(|(joint, _)| joint.parent() == file.parent()) {
            files.extend(changed(file, text, in_raft(&code::masked(text))));
        } else if text.contains(ANNOTATOR) {
            let masked = code::masked(text);
            let all = functions(&masked).into_iter().filter(|function| function.name == "RPCMarshall");
            files.extend(changed(
                file,
                text,
                all.filter_map(|one| one.beginning("if $r == nil { return false }")).collect(),
            ));
        }
    }
    let has = |hook: &str| files[COURSE_FILES.len()..].iter().any(|(_, text)| text.contains(hook));
    ["defer raftboxCall(", "raftboxHandle(", "defer raftboxMake("]
        .into_iter()
        .all(has)
        .then(|| [files, joints].concat())
}
