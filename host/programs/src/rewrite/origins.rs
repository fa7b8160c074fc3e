//! Tells the user's Rust code from libraries by the paths of its files, and gives functions short names.
//!
//! The scheduler interrupts a thread only at a *point*: where code calls a library for threads, such as `Mutex::lock`.
//! So `lower` must know the [`Origin`] of each source file:
//!
//! | path | origin | its calls of a library are |
//! |---|---|---|
//! | `kv-0.1.0/src/store.rs`, in the user's workspace | `Own` | points |
//! | `h2-0.4.0/src/lib.rs` | `Dependency` | points |
//! | `tokio-1.55.0/src/lib.rs`, and the standard library | `Library` | a part of the call into it |
//! | `log-0.4.2/src/lib.rs`, and C code | `Quiet` | ignored |

use std::borrow::Cow;
use std::collections::BTreeSet;

/// The libraries for threads and tasks. A call into one is a single point. A `*` stands for any rest of the name.
const LIBRARIES: [&str; 14] = [
    "async-channel",
    "async-lock",
    "crossbeam*",
    "dashmap",
    "event-listener",
    "flume",
    "futures*",
    "hashbrown",
    "lock_api",
    "mio",
    "once_cell",
    "parking_lot*",
    "rayon*",
    "tokio*",
];
/// The packages that get no points, because interruptions there would only distract from real races. Most of them log.
const QUIET_PACKAGES: [&str; 10] = [
    "bytes",
    "env_logger",
    "log",
    "log4rs",
    "regex*",
    "sharded-slab",
    "simplelog",
    "slog*",
    "thread_local",
    "tracing*",
];
/// The files of the standard library that get no points, for the same reason.
const QUIET_FILES: [&str; 9] = [
    "alloc/src/alloc.rs",
    "src/panicking.rs",
    "std/src/io/stdio.rs",
    "std/src/sync/poison.rs",
    "std/src/sys/env/common.rs",
    "std/src/thread/current.rs",
    "std/src/thread/id.rs",
    "std/src/thread/spawnhook.rs",
    "test/src/lib.rs",
];

/// The packages that the user works on.
#[derive(Debug, Default)]
pub struct Workspace {
    /// Its folder.
    pub folder: String,
    /// The packages that are not downloaded dependencies, each as `NAME-VERSION`.
    pub packages: BTreeSet<String>,
}

/// Whose code a function is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    /// Code without points.
    Quiet,
    /// Code for threads and tasks. A call into it is a point.
    Library,
    /// Any other dependency. It has points, as the user's code does.
    Dependency,
    /// The user's code.
    Own,
}

/// Returns the name in `NAME-VERSION`.
fn package_name(folder: &str) -> Option<&str> {
    let is_version = |rest: &str| rest.split('.').take(2).all(|part| part.parse::<u32>().is_ok()) && rest.contains('.');
    folder.match_indices('-').find(|(dash, _)| is_version(&folder[dash + 1..])).map(|(dash, _)| &folder[..dash])
}

fn matches_any(patterns: &[&str], name: &str) -> bool {
    patterns.iter().any(|pattern| match pattern.strip_suffix('*') {
        Some(prefix) => name.starts_with(prefix),
        None => *pattern == name,
    })
}

impl Workspace {
    /// Returns the origin of a file, and its path without the parts that depend on the machine.
    pub(crate) fn origin(&self, path: &str) -> (Origin, String) {
        let path = path.replace('\\', "/");
        if std::path::Path::new(&path).extension().is_none_or(|extension| extension != "rs") {
            return (Origin::Quiet, path);
        }
        if path.starts_with("/rustc/") {
            let is_quiet = QUIET_FILES.iter().any(|file| path.ends_with(file));
            return (if is_quiet { Origin::Quiet } else { Origin::Library }, path);
        }

        // The innermost folder of the form `NAME-VERSION` is the file's package.
        let in_workspace = path.strip_prefix(&self.folder.replace('\\', "/")).and_then(|rest| rest.strip_prefix('/'));
        let parts: Vec<&str> = in_workspace.unwrap_or(&path).split('/').collect();
        let package = parts.iter().enumerate().rev().find_map(|(index, part)| Some((index, package_name(part)?)));
        let (origin, first_shown) = match package {
            Some((index, _)) if self.packages.contains(parts[index]) => (Origin::Own, index + 1),
            Some((index, name)) if matches_any(&QUIET_PACKAGES, name) => (Origin::Quiet, index),
            Some((index, name)) if matches_any(&LIBRARIES, name) => (Origin::Library, index),
            Some((index, _)) => (Origin::Dependency, index),
            None if in_workspace.is_some() => (Origin::Own, 0),
            None => (Origin::Library, parts.len() - 1),
        };
        (origin, parts[first_shown..].join("/"))
    }
}

/// Removes the arguments of generics: `Mutex<Vec<u8>>::lock` becomes `Mutex::lock`.
fn without_generics(name: &str) -> String {
    let mut depth = 0_u32;
    let is_outside = |letter: &char| {
        let was_outside = depth == 0;
        depth = (depth + u32::from(*letter == '<')).saturating_sub(u32::from(*letter == '>'));
        was_outside && depth == 0
    };
    // The older mangling of symbols writes the arrow of a function type as `.>`.
    name.replace("->", "").replace(".>", "").chars().filter(is_outside).collect()
}

/// Returns the name of a function in debug information without its path and generics, such as `lock`.
///
/// Line tables have a name such as `lock<u8>`, and full debug information has the symbol. Both must give the same run.
pub(super) fn bare_name(name: &str) -> Cow<'_, str> {
    let Ok(symbol) = rustc_demangle::try_demangle(name) else { return name.split('<').next().unwrap_or(name).into() };
    let path = without_generics(&format!("{symbol:#}"));
    path.rsplit("::").find(|part| !part.is_empty()).unwrap_or_default().to_owned().into()
}

/// Returns the path of the function with a symbol, without generics, traits and closures.
#[must_use]
pub fn path_of(symbol: &str) -> String {
    let mut name = format!("{:#}", rustc_demangle::demangle(symbol));
    // `<a::Kind as Trait>::f` becomes `a::Kind::f`.
    if let Some(rest) = name.strip_prefix('<') {
        let type_name =
            without_generics(rest.trim_start_matches('&').trim_start_matches("mut ").trim_start_matches("dyn "));
        let type_name = type_name.split([' ', '>']).next().unwrap_or_default();
        name = type_name.to_owned() + &without_generics(&name);
    }
    let name = without_generics(&name);
    name.split("::").filter(|part| !part.is_empty() && !part.starts_with('{')).collect::<Vec<_>>().join("::")
}

/// Returns the short name by which a report shows the call of a function, such as `Mutex::lock`.
pub(super) fn action(symbol: &str) -> String {
    let name = format!("{:#}", rustc_demangle::demangle(symbol));
    if let Some((_, type_name)) = name.split_once("drop_in_place") {
        let type_name = type_name.trim_start_matches([':', '<']).split(['<', '>']).next().unwrap_or_default();
        return format!("drop({})", type_name.rsplit("::").find(|part| !part.starts_with('{')).unwrap_or(type_name));
    }
    let path = path_of(symbol);
    match path.split("::").collect::<Vec<_>>()[..] {
        [.., type_name, function] if type_name.starts_with(char::is_uppercase) => format!("{type_name}::{function}"),
        ["core", "mem", "drop"] => "drop".into(),
        ["std", "thread", .., function] => format!("thread::{function}"),
        [package, .., function] => format!("{package}::{function}"),
        _ => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_tells_whose_code_it_is() {
        let workspace = Workspace { folder: "/a/tokio-1.0.0".into(), packages: ["tokio-x-0.1.0".into()].into() };
        for (path, origin, shown) in [
            ("tokio-x-0.1.0/src/lib.rs", Origin::Own, "src/lib.rs"),
            ("/a/tokio-1.0.0/member/src/lib.rs", Origin::Own, "member/src/lib.rs"),
            ("tokio-1.55.0/tokio-1.55.0/src/lib.rs", Origin::Library, "tokio-1.55.0/src/lib.rs"),
            ("h2-0.4.0-rc.1/src/lib.rs", Origin::Dependency, "h2-0.4.0-rc.1/src/lib.rs"),
            ("log-0.4.2/src/lib.rs", Origin::Quiet, "log-0.4.2/src/lib.rs"),
            ("logic-0.4.2/src/lib.rs", Origin::Dependency, "logic-0.4.2/src/lib.rs"),
            ("libc/malloc.c", Origin::Quiet, "libc/malloc.c"),
        ] {
            assert_eq!(workspace.origin(path), (origin, shown.into()));
        }
    }

    #[test]
    fn a_function_has_one_bare_name_in_each_kind_of_debug_information() {
        for name in [
            "lock<u8>",
            "_ZN3std4sync6poison5mutex14Mutex$LT$T$GT$4lock17h0123456789abcdefE",
            "_ZN1a36lock$LT$fn$LP$$RP$$u20$.$GT$b..C$GT$17h0123456789abcdefE",
            "_RINvCs1234_1a4lockhE",
        ] {
            assert_eq!(bare_name(name), "lock", "{name}");
        }
    }

    #[test]
    fn a_step_has_a_short_name() {
        for (name, short) in [
            ("std::sync::poison::mutex::Mutex<T>::lock", "Mutex::lock"),
            ("<std::sync::Mutex<fn() -> u8>>::lock", "Mutex::lock"),
            ("<tokio::sync::Notified<'_> as core::Future>::poll", "Notified::poll"),
            ("tokio::sync::RwLock<T>::read::{{closure}}", "RwLock::read"),
            ("tokio::task::spawn::spawn", "tokio::spawn"),
            ("std::thread::functions::park", "thread::park"),
            ("core::ptr::drop_in_place<std::sync::MutexGuard<u8>>", "drop(MutexGuard)"),
        ] {
            assert_eq!(action(name), short);
        }
    }
}
