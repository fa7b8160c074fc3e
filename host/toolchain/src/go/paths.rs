//! Locates the user's sources for Go: the working folder, paths relative to it, and `GOPATH`.
//!
//! Sources without a `go.mod` need Go's older *GOPATH mode*, which looks for `import "raft"` in `$GOPATH/src/raft`.
//! `Toolchain::find` asks here whether they need that mode, and with which `GOPATH`.

use super::code;
use super::flags::Flags;
use std::fs;
use std::path::{Path, PathBuf};

/// Returns the canonical path of the folder in which Go runs, if it exists.
pub(super) fn working_folder(flags: &Flags) -> Option<PathBuf> {
    flags.folder.as_deref().unwrap_or(Path::new(".")).canonicalize().ok()
}

/// Returns a path relative to the working folder. It begins with `.`, so that Go does not take it for an import path.
/// For example, the path from `/app/raft` to `/app/cmd` is `./../cmd`.
pub(super) fn relative_pattern(flags: &Flags, target: &Path) -> String {
    let base = working_folder(flags).unwrap_or_default();
    let target = target.canonicalize().unwrap_or(target.to_owned());
    let common_len = base.components().zip(target.components()).take_while(|(left, right)| left == right).count();

    let up = base.components().skip(common_len).map(|_| "/..".to_owned());
    let down = target.components().skip(common_len).map(|name| format!("/{}", name.as_os_str().to_string_lossy()));
    format!(".{}", up.chain(down).collect::<String>())
}

/// Returns the folder above the nearest `src`, if Go runs in that folder or inside that `src`.
///
/// Returns `None` if a file has a relative import, which Go allows only outside of `GOPATH`.
pub(super) fn find_gopath(flags: &Flags) -> Option<PathBuf> {
    let current = working_folder(flags)?;
    let gopath = current.ancestors().find(|folder| folder.join("src").is_dir())?;
    if current != gopath && !current.starts_with(gopath.join("src")) {
        return None;
    }

    let mut package_folders = flags.packages.iter().map(|pattern| current.join(pattern.trim_end_matches("...")));
    if package_folders.any(|folder| has_relative_import(&folder)) || has_relative_import(&current) {
        return None;
    }
    Some(gopath.to_owned())
}

/// Whether a Go file directly in this folder has an import such as `"../labrpc"`.
fn has_relative_import(folder: &Path) -> bool {
    let Ok(entries) = fs::read_dir(folder) else { return false };
    let files = entries.flatten().map(|entry| entry.path());
    let go_files = files.filter(|file| file.extension().is_some_and(|extension| extension == "go"));
    let mut sources = go_files.flat_map(fs::read_to_string);
    sources.any(|source| source.lines().filter_map(code::import).any(|path| path.starts_with("../")))
}

/// Whether plain Go builds the named packages without a module: the standard library, and files that import only that.
/// They must not get a `GOPATH`, which would give them the behaviour of Go 1.20.
pub(super) fn builds_without_module(flags: &Flags, goroot: &Path) -> bool {
    !flags.packages.is_empty() && flags.packages.iter().all(|pattern| needs_only_std(pattern, flags, goroot))
}

fn needs_only_std(pattern: &str, flags: &Flags, goroot: &Path) -> bool {
    let is_in_std = |path: &str| !path.starts_with(['.', '/']) && goroot.join("src").join(path).is_dir();
    if !pattern.ends_with(".go") {
        return is_in_std(pattern);
    }

    let file = working_folder(flags).unwrap_or_default().join(pattern);
    let source = fs::read_to_string(file).unwrap_or_default();
    let before_functions = source.split("\nfunc ").next().unwrap_or_default();
    before_functions.lines().filter_map(code::import).all(is_in_std)
}
