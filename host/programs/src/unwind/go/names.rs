//! Decides which frames of a Go stack the user sees, and shortens their names.
//!
//! ```text
//! go.etcd.io/raft/v3.(*node).run       becomes   raft/v3.(*node).run
//! go.etcd.io/raft/v3@v3.6.0/node.go    becomes   raft/v3@v3.6.0/node.go, in the dependency `raft`
//! example.com/kv/store/log.go          becomes   store/log.go, if the main module is example.com/kv
//! ```

use crate::unwind::{SourceFrame, is_added_by_raftbox};
use raftbox_observe::source::Frame;
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// The first parts of the paths of the standard library.
const STANDARD: &str = "archive bufio bytes cmp compress container context crypto database debug embed encoding errors expvar flag fmt \
    go hash html image index internal io iter log maps math mime net os path plugin reflect regexp runtime slices sort strconv strings \
    structs sync syscall testing text time unicode unique uuid vendor weak";
static STANDARD_PARTS: LazyLock<BTreeSet<&str>> = LazyLock::new(|| STANDARD.split(' ').collect());

/// The libraries for logs and assertions. Stacks omit their calls, because the caller is the interesting line.
const LOGGERS: [&str; 6] = ["antithesis-sdk-go", "glog", "go-hclog", "logrus", "zap", "zerolog"];

/// The version that Go gives a module that is replaced by a folder.
const NO_VERSION: &str = "@v0.0.0-00010101000000-000000000000";

/// Whether a call is in the user's own code, for a caller that does not know the main module. The files of a
/// dependency have a version in their paths, or lie in `vendor`.
pub(crate) fn is_own_go_code(function: &str, file: &str) -> bool {
    let is_dependency = file.contains("@v") || file.contains("/vendor/");
    file.ends_with(".go") && !is_dependency && !is_added_by_raftbox(file) && !is_standard(function)
}

/// Returns the frame for a call, unless it is generated, or lies in the standard library, a logger or raftbox's code.
pub(super) fn source_frame(main_module: &str, function: &str, file: &str, line: u32) -> Option<SourceFrame> {
    let path = without_types(function);
    let is_user_code = (!main_module.is_empty() && is_in_module(path, main_module)) || path.starts_with("main.");
    if !file.ends_with(".go") || is_added_by_raftbox(file) || (!is_user_code && is_standard(path)) {
        return None;
    }

    let file = shorten_file(file, main_module).replace(NO_VERSION, "");
    let mut dependency = None;
    if !is_user_code {
        let name = match file.split_once(['@', '/']) {
            Some((name, _)) => name,
            None => first_part(path),
        };
        if LOGGERS.contains(&name) {
            return None;
        }
        dependency = Some(name.to_owned());
    }

    let function = function[last_name_start(path)..].into();
    Some(SourceFrame { dependency, frame: Frame { function, file, line, in_dependency: !is_user_code } })
}

/// Returns the path of a file from its package on, without knowing the main module.
pub(crate) fn short_file(file: &str) -> String {
    let folder = file.rfind('/').map_or("", |end| &file[..end]);
    let start = if file.contains('@') { file.len() - shorten_file(file, "").len() } else { last_name_start(folder) };
    file[start..].replace(NO_VERSION, "")
}

fn shorten_file<'a>(file: &'a str, main_module: &str) -> &'a str {
    let start = match file.find('@') {
        Some(version_start) => last_name_start(&file[..version_start]),
        None if is_in_module(file, main_module) => main_module.len() + 1,
        None => last_name_start(file),
    };
    &file[start..]
}

/// Whether a file or the full name of a function belongs to a module.
fn is_in_module(path: &str, module: &str) -> bool {
    path.strip_prefix(module).is_some_and(|rest| rest.starts_with(['/', '.']))
}

/// Whether a function belongs to the standard library, by its full name.
pub(crate) fn is_standard(function: &str) -> bool {
    let path = without_types(function);
    STANDARD_PARTS.contains(first_part(path)) || !path.contains('.')
}

/// Cuts the full name of a function before its pointer receiver or type arguments, which can contain other paths.
fn without_types(function: &str) -> &str {
    let end = function.find(['[', '(']).unwrap_or(function.len());
    &function[..end]
}

/// Returns the first part of a function's package: `net` for both `net/http.Get` and `net.Dial`.
fn first_part(path: &str) -> &str {
    let separator = if path.contains('/') { '/' } else { '.' };
    path.split(separator).next().unwrap_or(path)
}

/// Returns the start of the last name in a path. A major version belongs to the name before it, as in `raft/v3`.
pub(super) fn last_name_start(path: &str) -> usize {
    match path.rsplit_once('/') {
        Some((before, last)) if is_major_version(last) && !last.ends_with(".go") => last_name_start(before),
        Some((before, _)) => before.len() + 1,
        None => 0,
    }
}

/// Whether a part of a path is like `v3` or `v3.NewNode`.
fn is_major_version(part: &str) -> bool {
    let name = part.split('.').next().unwrap_or(part);
    name.strip_prefix('v').is_some_and(|number| number.parse::<u32>().is_ok())
}
