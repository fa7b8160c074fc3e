//! Changed copies of files of Go's standard library.
//!
//! | file | change |
//! |---|---|
//! | `runtime/proc.go` | asks the host which ready goroutine runs next |
//! | `syscall/syscall_wasip1.go` | adds limits for open files, which many servers raise at their start |
//! | `net/net_fake.go`, `net/fd_fake.go` | in a cluster, TCP and UDP use the network of the host |
//! | `net/raftbox.go`, `net/raftbox_udp.go` | are new: the sockets of a cluster |
//! | those in `linux.rs` beside this file | programs see Linux instead of WASI |
//! | those in `points.rs` beside this file | the host can interrupt goroutines |
//! | `runtime/raftbox.go` | is new: `ResetDsimSeed`, which tests for a Go with deterministic simulation call |

use super::{linux, points};
use crate::Failure;
use crate::cache::files_below;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The place in the scheduler where a goroutine joins the queue.
const JOINS: &str = "\t\tpp.runq[t%uint32(len(pp.runq))].set(gp)\n";
/// The code that follows it: the goroutine changes places with one that the host chooses.
const CHANGES_PLACES: &str = "\t\tif t != h {
\t\t\tif back := raftboxReorder(t - h); back != 0 {
\t\t\t\tq, n := &pp.runq, uint32(len(pp.runq))
\t\t\t\tq[t%n], q[(t-back)%n] = q[(t-back)%n], q[t%n]
\t\t\t}
\t\t}
";
/// The function of the host.
const REORDER: &str = "
// raftboxReorder returns how far before the newest goroutine the one is that changes places with it.
//
//go:wasmimport raftbox reorder
//go:nosplit
func raftboxReorder(ready uint32) uint32
";

/// The function without limits.
const NO_LIMIT: &str = "func Getrlimit(which int, lim *Rlimit) error {\n\treturn ENOSYS\n}\n";
/// The functions that keep a limit.
const LIMIT: &str = "var raftboxFileLimit = Rlimit{Cur: 1 << 20, Max: 1 << 20}

func Getrlimit(which int, lim *Rlimit) error {
\tif which != RLIMIT_NOFILE {
\t\treturn ENOSYS
\t}
\t*lim = raftboxFileLimit
\treturn nil
}

func Setrlimit(which int, lim *Rlimit) error {
\tif which != RLIMIT_NOFILE {
\t\treturn ENOSYS
\t}
\traftboxFileLimit = *lim
\treturn nil
}
";

/// Changes the scheduler of Go. Returns `None` if this version has another one.
#[must_use]
pub fn scheduler(source: &str) -> Option<String> {
    let start = source.find("\nfunc runqput(")?;
    let end = start + source[start..].find(JOINS)? + JOINS.len();
    let function_end = start + source[start..].find("\n}\n")?;
    (end < function_end).then(|| [&source[..end], CHANGES_PLACES, &source[end..], REORDER].concat())
}

/// Adds limits for open files, unless this version has them already.
#[must_use]
pub fn limits(source: &str) -> Option<String> {
    if source.contains("func Setrlimit(") {
        return Some(source.to_owned());
    }
    source.contains(NO_LIMIT).then(|| source.replace(NO_LIMIT, LIMIT))
}

/// The beginning of the function that opens sockets, up to its name.
const OPENS: &str = "\nfunc socket(";
/// The code at its start.
const IN_CLUSTER: &str = "\tif raftboxIsCluster(family, sotype) {
\t\treturn raftboxSocket(ctx, net, laddr, raddr)
\t}
";
/// The end of the function that accepts connections.
const ACCEPTED: &str = "\treturn netfd, nil\n";
/// The new file of the package.
const NETWORK: &str = include_str!("network.go");

/// The consequence if the network cannot be changed.
const NO_NETWORK: &str = "programs cannot connect in a cluster";

/// Lets sockets use the network of the host. Returns `None` if this version opens them otherwise.
#[must_use]
pub fn sockets(source: &str) -> Option<String> {
    let start = source.find(OPENS)?;
    let line = start + 1 + source[start + 1..].find(" {\n")? + 3;
    let head = &source[start..line];
    let has_names = ["ctx ", "net ", "family", "sotype", "laddr", "raddr"].iter().all(|name| head.contains(name));
    has_names.then(|| [&source[..line], IN_CLUSTER, &source[line..]].concat())
}

/// Gives accepted connections their addresses, and the calls in errors their names on Linux. Returns `None` if this version
/// accepts them otherwise.
#[must_use]
pub fn accepted(source: &str) -> Option<String> {
    let is_known = source.matches(ACCEPTED).count() == 1;
    let named = || source.replace("\"fd_read\"", "\"read\"").replace("\"fd_write\"", "\"write\"");
    is_known.then(|| named().replace(ACCEPTED, "\treturn raftboxNamed(netfd), nil\n"))
}

/// A function that only some versions of Go have. Runs depend on the seed of raftbox alone, so it does nothing.
const RESET_SEED: &str = "package runtime

// ResetDsimSeed does nothing: raftbox determines the seed.
func ResetDsimSeed(seed uint64) {}
";

/// Whether a file in a folder contains a text.
fn contains(folder: &Path, text: &str) -> bool {
    let files = fs::read_dir(folder).into_iter().flatten().flatten();
    files.into_iter().any(|file| fs::read_to_string(file.path()).is_ok_and(|source| source.contains(text)))
}

/// The overlay for a Go.
#[derive(Clone, Debug)]
pub struct Overlay {
    /// The file that lists the changed copies.
    pub file: PathBuf,
    /// The changes that do not fit this version of Go.
    pub missing: Vec<&'static str>,
}

/// Changes the text of a file. Returns `None` if this version of Go does not fit.
pub(super) type Change = Box<dyn Fn(&str) -> Option<String>>;

/// Changes that only work together, with the consequence if one of them does not fit.
type Group = (&'static str, Vec<(&'static str, Change)>);

fn groups() -> [Group; 9] {
    let network: Vec<(&str, Change)> = vec![
        ("src/net/net_fake.go", Box::new(sockets)),
        ("src/net/fd_fake.go", Box::new(accepted)),
        ("src/net/raftbox.go", Box::new(|_| Some(NETWORK.to_owned()))),
        ("src/net/raftbox_udp.go", Box::new(|_| Some(include_str!("udp.go").to_owned()))),
    ];
    [
        ("the order of goroutines cannot be changed", vec![("src/runtime/proc.go", Box::new(scheduler))]),
        ("there is no syscall.Setrlimit", vec![("src/syscall/syscall_wasip1.go", Box::new(limits))]),
        (NO_NETWORK, network),
        ("programs see WASI instead of Linux, for example in the texts of errors", linux::system()),
        ("connections inside a program differ from those of Linux", linux::network()),
        ("os.Root does not know the rights of files", linux::root()),
        ("files cannot be mapped or locked, as databases do", linux::files()),
        ("deep recursion can crash a program", linux::stack()),
        ("runtime.GOOS is wasip1", linux::name()),
    ]
}

/// Applies the changes of a group to the files of Go in `root`. If one does not fit, none is made.
fn apply(
    texts: &mut BTreeMap<String, String>,
    root: &Path,
    taken: &Map<String, Value>,
    changes: &[(&str, Change)],
) -> bool {
    let mut changed = BTreeMap::new();
    for (path, change) in changes {
        let source = root.join(path);
        let name = source.to_string_lossy().into_owned();
        let before = changed.get(&name).or_else(|| texts.get(&name)).cloned();
        let before = before.unwrap_or_else(|| fs::read_to_string(&source).unwrap_or_default());
        match change(&before) {
            Some(text) if !taken.contains_key(&name) => changed.insert(name, text),
            _ => return false,
        };
    }
    texts.extend(changed);
    true
}

/// Writes the changed copies for the Go in `root` to `folder`. `other` is an overlay of the user, which has priority.
///
/// # Errors
/// If a file cannot be read or written.
pub fn write(root: &Path, folder: &Path, other: Option<&Path>, has_points: bool) -> Result<Overlay, Failure> {
    let mut replace = match other {
        Some(file) => replaced(file)?,
        None => Map::new(),
    };
    let mut texts = BTreeMap::new();
    let points =
        has_points.then(|| ("goroutines cannot be interrupted", points::changes(|file| root.join(file).exists())));
    let missing = groups().into_iter().chain(points).filter(|(_, changes)| !apply(&mut texts, root, &replace, changes));
    let missing = missing.map(|(consequence, _)| consequence).collect();
    let runtime = root.join("src/runtime");
    let name = runtime.join("raftbox.go").to_string_lossy().into_owned();
    let is_declared =
        replace.keys().any(|file| Path::new(file).starts_with(&runtime)) || contains(&runtime, "func ResetDsimSeed(");
    if !is_declared {
        texts.insert(name, RESET_SEED.to_owned());
    }
    // The name depends on the contents, so two versions of Go, or of raftbox, never share a file.
    let all: String = texts.values().map(String::as_str).collect();
    let folder = folder.join(format!("overlay-{:016x}", xxhash_rust::xxh3::xxh3_64(all.as_bytes())));
    for (number, (name, text)) in texts.into_iter().enumerate() {
        let copy = keep(&folder, &format!("{number}.go"), &text)?;
        replace.insert(name, copy.to_string_lossy().into());
    }
    Ok(Overlay { file: list(&folder, &replace)?, missing })
}

/// Writes a file, unless it is there already.
fn keep(folder: &Path, name: &str, text: &str) -> Result<PathBuf, Failure> {
    let file = folder.join(name);
    let is_there = fs::read_to_string(&file).is_ok_and(|there| there == text);
    let written = if is_there { Ok(()) } else { fs::create_dir_all(folder).and_then(|()| fs::write(&file, text)) };
    written.map_err(|error| Failure(format!("{}: cannot write this file: {error}", file.display())))?;
    Ok(file)
}

/// Writes the list of the changed copies.
fn list(folder: &Path, replace: &Map<String, Value>) -> Result<PathBuf, Failure> {
    let list = json!({ "Replace": replace }).to_string();
    keep(folder, &format!("{:016x}.json", xxhash_rust::xxh3::xxh3_64(list.as_bytes())), &list)
}

/// Adds files to an overlay, each with its text. A file without a text is hidden. Returns the new list.
pub(super) fn extend(overlay: &Path, files: &[(String, String)]) -> Result<PathBuf, Failure> {
    let folder = overlay.parent().unwrap_or(Path::new("."));
    let mut replace = replaced(overlay)?;
    for (name, text) in files {
        let copy = match text.as_str() {
            "" => String::new(),
            _ => {
                let own = format!("{:016x}.go", xxhash_rust::xxh3::xxh3_64(text.as_bytes()));
                keep(folder, &own, text)?.to_string_lossy().into_owned()
            }
        };
        replace.insert(name.clone(), copy.into());
    }
    list(folder, &replace)
}

/// Adds the files of a folder to an overlay, at another place. Returns the new list.
pub(super) fn show(overlay: &Path, folder: &Path, place: &Path) -> Result<PathBuf, Failure> {
    let mut replace = replaced(overlay)?;
    for file in files_below(folder) {
        let shown = place.join(file.strip_prefix(folder).unwrap_or(&file));
        replace.insert(shown.to_string_lossy().into_owned(), file.to_string_lossy().into());
    }
    list(overlay.parent().unwrap_or(Path::new(".")), &replace)
}

/// Reads the files that an overlay of the user replaces.
fn replaced(file: &Path) -> Result<Map<String, Value>, Failure> {
    let text = fs::read_to_string(file).map_err(|error| Failure(format!("-overlay {}: {error}", file.display())))?;
    let list: Value =
        serde_json::from_str(&text).map_err(|error| Failure(format!("-overlay {}: {error}", file.display())))?;
    Ok(list.get("Replace").and_then(Value::as_object).cloned().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scheduler_is_changed_where_a_goroutine_joins_the_queue() {
        let source =
            format!("package runtime\n\nfunc runqput(pp *p) {{\n{JOINS}\t\treturn\n}}\n\nfunc other() {{\n}}\n");
        let changed = scheduler(&source).unwrap();
        assert!(changed.contains(&format!("{JOINS}{CHANGES_PLACES}\t\treturn\n")) && changed.ends_with(REORDER));
        assert_eq!(scheduler("package runtime\n\nfunc runqput() {\n}\n"), None);
        assert_eq!(
            scheduler(&format!("package runtime\n\nfunc runqput() {{\n}}\n\nfunc other() {{\n{JOINS}}}\n")),
            None
        );
    }

    #[test]
    fn limits_are_added_only_to_a_go_without_them() {
        let changed = limits(&format!("package syscall\n\n{NO_LIMIT}")).unwrap();
        assert!(changed.contains("func Setrlimit("));
        assert_eq!(limits(&changed), Some(changed));
        assert_eq!(limits("package syscall\n"), None);
    }

    #[test]
    fn sockets_are_those_of_the_host_if_their_function_is_known() {
        let head = "func socket(ctx context.Context, net string, family, sotype int, laddr, raddr sockaddr) (*netFD, error) {\n";
        let changed = sockets(&format!("package net\n\n{head}\treturn nil, nil\n}}\n")).unwrap();
        assert!(changed.contains(&format!("{head}{IN_CLUSTER}\treturn nil, nil\n")));
        assert_eq!(sockets("package net\n\nfunc socket(all options) {\n}\n"), None);
        assert_eq!(accepted(ACCEPTED).unwrap(), "\treturn raftboxNamed(netfd), nil\n");
        assert_eq!(accepted(&ACCEPTED.repeat(2)), None);
    }
}
