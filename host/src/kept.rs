//! Finds and opens *kept files*, the regression tests that `raftbox keep` writes.
//!
//! A kept file names a scenario, a cluster file or a test, and fixes the conditions under which that once failed.
//!
//! Its paths are relative to the file, so that a repository can move. The command works with paths that are relative
//! to the current folder, and [`KeptFile::resolve`] converts between the two.

use crate::Error;
use crate::paths::{folder_of, is_scenario_file, real_path, shortest_form, without_variant};
use raftbox_scenario::kept::Kept;
use raftbox_scenario::mistake::{Mistake, find};
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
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
        // A symbolic link that leads nowhere exists, and is an error.
        if fs::symlink_metadata(folder).is_err_and(|error| error.kind() == io::ErrorKind::NotFound) {
            return Ok(Vec::new());
        }

        let mut kept_files = Vec::new();
        Self::read_folder(folder, &mut BTreeSet::new(), &mut kept_files)?;
        kept_files.sort_by(|one, other| one.path.cmp(&other.path));
        Ok(kept_files)
    }

    /// Adds the files below a folder. It follows symbolic links, and reads each real folder once.
    fn read_folder(folder: &Path, visited: &mut BTreeSet<PathBuf>, kept_files: &mut Vec<Self>) -> Result<(), Error> {
        if !visited.insert(real_path(folder)) {
            return Ok(());
        }
        let unreadable = |path: &Path, error| wrong(format!("{}: cannot read this: {error}", path.display()));
        let entries = fs::read_dir(folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let paths: BTreeSet<PathBuf> = entries.map_err(|error| unreadable(folder, error))?;

        for path in paths {
            // Editors and macOS leave hidden files beside the real ones.
            if path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".")) {
                continue;
            }
            if fs::metadata(&path).map_err(|error| unreadable(&path, error))?.is_dir() {
                Self::read_folder(&path, visited, kept_files)?;
            } else if path.extension().is_some_and(|extension| extension == "toml") {
                kept_files.push(Self::read(&shortest_form(&path))?);
            }
        }
        Ok(())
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
            (None, Some(built_in)) if !is_scenario_file(built_in) => Some(built_in.clone()),
            (Some(file), _) | (None, Some(file)) => Some(self.resolve(file).to_string_lossy().into_owned()),
            (None, None) => None,
        }
    }
}
