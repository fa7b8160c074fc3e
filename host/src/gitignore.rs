//! Decides whether a project ignores a file. People keep their secrets and their local settings in such files.
//!
//! Only the project's own `.gitignore` files count, so the answer is the same for each user, with or without a
//! repository. Git's global list, `.git/info/exclude` and the index do not count.
//!
//! The rules for a folder come from that folder and from those above it, up to the root of the repository. Without a
//! repository they end below the home folder, whose `.gitignore` is the user's global list. A folder that is itself
//! ignored starts a project of its own:
//!
//! ```text
//! shop/.gitignore has `*.key` and `/scratch`
//! shop/deploy/a.key        ignored
//! shop/scratch/kv/a.key    ignored for the project in shop, but not for one in shop/scratch/kv
//! ```

use crate::paths::real_path;
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The rules that apply to the entries of one folder.
#[derive(Debug)]
pub(crate) struct IgnoreRules {
    /// The folder, without symbolic links.
    folder: PathBuf,
    /// The `.gitignore` files, from the outermost to the innermost.
    files: Vec<Gitignore>,
}

impl IgnoreRules {
    /// Reads the rules for a folder. Fails if a `.gitignore` exists, but cannot be read.
    pub(crate) fn of_folder(folder: &Path) -> io::Result<Self> {
        Self::of_folder_in(folder, &[])
    }

    /// Does the same, but the folders in `same_project` start no project of their own, even if they are ignored.
    pub(crate) fn of_folder_in(folder: &Path, same_project: &[PathBuf]) -> io::Result<Self> {
        let folder = real_path(folder);
        let mut files = Vec::new();
        for ancestor in enclosing_folders(&folder).into_iter().rev() {
            if last_match_ignores(&files, ancestor) && !same_project.iter().any(|same| same == ancestor) {
                files.clear();
            }
            files.extend(read_gitignore(ancestor)?);
        }
        Ok(Self { folder, files })
    }

    /// Whether they ignore the entry with this name.
    pub(crate) fn ignores(&self, name: &OsStr) -> bool {
        last_match_ignores(&self.files, &self.folder.join(name))
    }
}

/// Whether the project in `project_folder` ignores a path, a folder on the way to it, or the target of its links.
///
/// `project_folder` can be any folder of the project. A relative `path` starts at the current folder.
pub(crate) fn is_ignored(project_folder: &Path, path: &Path) -> io::Result<bool> {
    for step in steps_from(project_folder, path)? {
        if let (Some(folder), Some(name)) = (step.parent(), step.file_name())
            && IgnoreRules::of_folder(folder)?.ignores(name)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns a path, the target of its links, and the folders above both that do not contain `project_folder`.
pub(crate) fn steps_from(project_folder: &Path, path: &Path) -> io::Result<Vec<PathBuf>> {
    let project_folder = real_path(project_folder);
    let as_written = std::path::absolute(path)?;
    let link_target = path.canonicalize().ok();

    let mut steps = Vec::new();
    for form in [as_written].into_iter().chain(link_target) {
        let below_project = form.ancestors().take_while(|step| !project_folder.starts_with(real_path(step)));
        steps.extend(below_project.map(Path::to_owned));
    }
    Ok(steps)
}

/// Returns a folder and those above it that can belong to its project, from the innermost to the outermost.
fn enclosing_folders(folder: &Path) -> Vec<&Path> {
    let home = std::env::home_dir().map(|home| real_path(&home));
    let mut folders = Vec::new();
    for ancestor in folder.ancestors() {
        let is_repository = ancestor.join(".git").exists();
        let is_home = Some(ancestor) == home.as_deref();
        if is_repository || !is_home || ancestor == folder {
            folders.push(ancestor);
        }
        if is_repository || is_home {
            break;
        }
    }
    folders
}

/// Applies the innermost file that has a pattern for a path. As in Git, a symbolic link is never a folder.
fn last_match_ignores(files: &[Gitignore], path: &Path) -> bool {
    let is_folder = path.symlink_metadata().is_ok_and(|metadata| metadata.is_dir());
    let mut matches = files.iter().rev().map(|file| file.matched(path, is_folder));
    matches.find(|found| !found.is_none()).is_some_and(|found| found.is_ignore())
}

fn read_gitignore(folder: &Path) -> io::Result<Option<Gitignore>> {
    let file = folder.join(".gitignore");
    if !file.is_file() {
        return Ok(None);
    }
    let with_path = |error: &dyn std::fmt::Display| io::Error::other(format!("{}: {error}", file.display()));
    let bytes = fs::read(&file).map_err(|error| with_path(&error))?;

    // The crate's own reader stops at the first line that is no UTF-8, and would miss all later patterns.
    let mut builder = GitignoreBuilder::new(folder);
    for line in String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').lines() {
        // As in Git, a malformed pattern matches nothing.
        drop(builder.add_line(None, line));
    }
    builder.build().map(Some).map_err(|error| with_path(&error))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates a folder with these files and their contents.
    fn project(files: &[(&str, &[u8])]) -> tempfile::TempDir {
        let root = tempfile::tempdir().unwrap();
        for (name, content) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }
        root
    }

    fn ignores(root: &tempfile::TempDir, project_folder: &str, path: &str) -> bool {
        is_ignored(&root.path().join(project_folder), &root.path().join(path)).unwrap()
    }

    #[test]
    fn the_rules_above_a_subfolder_count_with_and_without_a_repository() {
        let root = project(&[
            (".gitignore", b"\xef\xbb\xbf*.key\r\n# caf\xe9\n[z-a]\n/local/\n"),
            ("deploy/.gitignore", b"!public.key\n"),
            ("local/settings.toml", b""),
        ]);
        for has_repository in [false, true] {
            if has_repository {
                fs::create_dir_all(root.path().join(".git/info")).unwrap();
                fs::write(root.path().join(".git/info/exclude"), "*.toml\n").unwrap();
            }
            for path in ["deploy/a.key", "a.key", "local/settings.toml", "deploy/../local/settings.toml"] {
                assert!(ignores(&root, "deploy", path), "{path}");
            }
            for path in ["deploy/public.key", "deploy/cluster.toml", "deploy/local"] {
                assert!(!ignores(&root, "deploy", path), "{path}");
            }
        }
    }

    #[test]
    fn the_rules_of_an_enclosing_project_do_not_count() {
        let root = project(&[(".gitignore", b"*.key\n/scratch\n"), ("scratch/kv/a.key", b""), ("clone/.git", b"")]);
        assert!(ignores(&root, ".", "scratch/kv/a.key"));
        assert!(!ignores(&root, "scratch/kv", "scratch/kv/a.key"));
        assert!(!ignores(&root, "clone", "clone/a.key"));
    }

    #[test]
    #[cfg(unix)]
    fn a_link_does_not_hide_that_its_target_is_ignored() {
        let root = project(&[("shop/.gitignore", b"*.key\n"), ("shop/kv/a.key", b""), ("shop/kv/a.txt", b"")]);
        for (link, target) in [("shop/secret", "kv/a.key"), ("shop/text", "kv/a.txt"), ("shortcut", "shop/kv")] {
            std::os::unix::fs::symlink(target, root.path().join(link)).unwrap();
        }
        assert!(ignores(&root, "shop", "shop/secret") && !ignores(&root, "shop", "shop/text"));
        assert!(ignores(&root, "shortcut", "shortcut/a.key") && !ignores(&root, "shortcut", "shortcut/a.txt"));
    }
}
