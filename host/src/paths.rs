//! Converts between the forms of a path, and tells the path of a scenario from the name of a built-in one.

pub(crate) use raftbox_tools::files::folder_of;

use std::path::{Component, Path, PathBuf};

/// Whether a name on the command line is that of a file, and not of a built-in scenario.
pub(crate) fn is_scenario_file(name: &str) -> bool {
    name.contains(['/', '\\'])
        || name.contains(".toml:")
        || Path::new(name).extension().is_some_and(|end| end == "toml")
        || name.contains('.') && Path::new(name).is_file()
        || name.ends_with(".pack")
}

/// Returns the file in a name such as `cluster.toml:VARIANT`.
pub(crate) fn without_variant(name: &str) -> &Path {
    Path::new(name.find(".toml:").map_or(name, |start| &name[..start + ".toml".len()]))
}

/// Returns an absolute path without `..` and links in its folders. A file keeps its name, and need not exist.
pub(crate) fn real_path(path: &Path) -> PathBuf {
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
