//! Finds and opens *kept files*, the regression tests that `raftbox keep` writes.
//!
//! Their paths are relative to the file, so that a repository can move. The command works with paths that are relative
//! to the current folder, and this file converts between the two.

use crate::Error;
use crate::cluster::{Changes, KeptChanges, Recipe};
use raftbox_scenario::Pace;
use raftbox_scenario::kept::Kept;
use raftbox_scenario::mistake::{Mistake, find};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use raftbox_tools::scope::KeptGoal;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

/// The folder of a project in which `raftbox test` finds its kept files.
pub(crate) const FOLDER: &str = "raftbox-kept";

/// A kept file that was read.
pub(crate) struct KeptFile {
    pub(crate) path: PathBuf,
    pub(crate) kept: Kept,
    /// The text of the scenario above `[kept]`, if there is one.
    pub(crate) own_scenario: Option<String>,
}

impl KeptFile {
    /// Whether a path is that of a kept file.
    pub(crate) fn is_one(path: &Path) -> bool {
        let is_toml = path.extension().is_some_and(|extension| extension == "toml") && path.is_file();
        is_toml && files::read_scenario(path).is_ok_and(|text| Kept::is_one(&text))
    }

    pub(crate) fn read(path: &Path) -> Result<Self, Error> {
        let name = path.to_string_lossy();
        let text = files::read_text(path, "kept file")?;
        let (kept, own_scenario) = Kept::read(&name, &text).map_err(|mistake| wrong(mistake.to_string()))?;
        let file = Self { path: path.to_owned(), kept, own_scenario: own_scenario.map(str::to_owned) };

        let Kept { cluster, guest, old, folder, .. } = &file.kept;
        for (key, value) in [("cluster", cluster), ("guest", guest), ("old", old), ("folder", folder)] {
            if let Some(value) = value
                && !folder_of(path).join(without_variant(value)).exists()
            {
                let what = format!("there is no {value}; the path is relative to this file");
                return Err(wrong(Mistake::at(&name, &text, find(&text, &format!("kept.{key}")), what).to_string()));
            }
        }
        Ok(file)
    }

    /// Reads all files in a folder of kept files and below it, in the order of their paths. The folder need not exist.
    pub(crate) fn read_all(folder: &Path) -> Result<Vec<Self>, Error> {
        let unreadable = |error: io::Error| wrong(format!("{}: cannot read this folder: {error}", folder.display()));
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(unreadable)?,
        };

        let mut kept_files = Vec::new();
        for entry in entries {
            let entry = entry.map_err(unreadable)?;
            let path = entry.path();
            // Editors and macOS leave hidden files beside the real ones.
            if entry.file_name().as_encoded_bytes().starts_with(b".") {
                continue;
            }
            if entry.file_type().map_err(unreadable)?.is_dir() {
                kept_files.extend(Self::read_all(&path)?);
            } else if path.extension().is_some_and(|extension| extension == "toml") {
                kept_files.push(Self::read(&shortest_form(&path))?);
            }
        }
        kept_files.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(kept_files)
    }

    /// Whether it runs this cluster file or this guest.
    pub(crate) fn refers_to(&self, path: &Path) -> bool {
        let mut subjects = [&self.kept.cluster, &self.kept.guest].into_iter().flatten();
        let wanted = real_path(without_variant(&path.to_string_lossy()));
        subjects.any(|subject| real_path(&folder_of(&self.path).join(without_variant(subject))) == wanted)
    }

    /// Converts a path in the file into one from the current folder.
    pub(crate) fn resolve(&self, path: &str) -> PathBuf {
        shortest_form(&folder_of(&self.path).join(path))
    }

    /// Returns the name of its cluster file or scenario, as a command would have it.
    pub(crate) fn scenario_name(&self) -> Option<String> {
        match (&self.kept.cluster, &self.kept.scenario) {
            (None, Some(built_in)) if !Recipe::is_file(built_in) => Some(built_in.clone()),
            (Some(file), _) | (None, Some(file)) => Some(self.resolve(file).to_string_lossy().into_owned()),
            (None, None) => None,
        }
    }

    /// Returns its changes of the scenario, together with the user's flags, which take precedence.
    pub(crate) fn changes(&self, flags: &Changes) -> Changes {
        let kept = &self.kept;
        let mut situation = kept.situation.clone().unwrap_or_default();
        situation.settings.retain(|key, _| flags.set.iter().all(|(other, _)| other != key));
        if flags.duration.is_some() {
            situation.duration = None;
        }

        let goal = KeptGoal { situation, property: kept.property.clone() };

        let mut set = Vec::from_iter(kept.set.clone());
        set.extend(kept.pace.map(|pace| (Pace::KEY.to_owned(), pace.to_string())));
        set.extend(flags.set.iter().cloned());

        let module = |path: &Option<String>| path.as_deref().map(|path| self.resolve(path));
        Changes {
            nodes: flags.nodes.or(kept.nodes),
            profile: flags.profile.clone().or(kept.profile.clone()),
            duration: flags.duration.or(kept.duration),
            set,
            without: [kept.without.as_slice(), &flags.without].concat(),
            guest: flags.guest.clone().or(module(&kept.guest)),
            old: flags.old.clone().or(module(&kept.old)),
            arena: flags.arena.or(kept.arena),
            scheduling: flags.scheduling.clone(),
            kept: Some(Box::new(KeptChanges { goal, flags: flags.clone() })),
        }
    }
}

/// Returns the file in a name such as `cluster.toml:VARIANT`.
pub(crate) fn without_variant(name: &str) -> &Path {
    Path::new(name.find(".toml:").map_or(name, |start| &name[..start + ".toml".len()]))
}

/// Returns the folder of a file. That of a bare name is `.`.
pub(crate) fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Returns an absolute path without `..` and links in its folders. A file keeps its name, and need not exist.
fn real_path(path: &Path) -> PathBuf {
    if path.is_dir()
        && let Ok(real) = path.canonicalize()
    {
        return real;
    }
    match path.file_name() {
        Some(name) => real_path(folder_of(path)).join(name),
        // The path ends with `..` in a folder that does not exist yet.
        None if path.ends_with("..") && path.parent().is_some() => folder_of(&real_path(folder_of(path))).to_owned(),
        None => path.to_owned(),
    }
}

/// Returns a path without detours such as `raftbox-kept/..`. It is absolute only if it was.
pub(crate) fn shortest_form(path: &Path) -> PathBuf {
    if path.is_absolute() { real_path(path) } else { relative_path(Path::new("."), path) }
}

/// Returns the way from a folder to a file or folder, such as `../cluster.toml`.
pub(crate) fn relative_path(folder: &Path, target: &Path) -> PathBuf {
    let folder = real_path(folder);
    let target = real_path(target);
    let shared = folder.components().zip(target.components()).take_while(|(one, other)| one == other).count();

    let way_up = folder.components().skip(shared).map(|_| Component::ParentDir);
    let path = PathBuf::from_iter(way_up.chain(target.components().skip(shared)));
    if path.as_os_str().is_empty() { ".".into() } else { path }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_leads_from_the_folder_to_its_target() {
        let root = std::env::temp_dir().join("no such folder");
        for (folder, target, expected) in [
            ("kept", "cluster.toml", "../cluster.toml"),
            ("a/kept", "b/c.toml:variant", "../../b/c.toml:variant"),
            ("kept", "kept/../src", "../src"),
            ("kept", "kept", "."),
        ] {
            assert_eq!(relative_path(&root.join(folder), &root.join(target)), Path::new(expected));
        }
    }
}
