//! `--save-files`: copies the files that a failing seed wrote from the simulated disks to a real folder.
//!
//! With `--save-files out`, the file `/data/wal` of a test's seed 7 becomes `out/seed-7/data/wal`. A file that the
//! program has removed lies below `out/seed-7/removed`.

use crate::Error;
use crate::cli::interrupts;
use crate::cli::output::deferred::output_if;
use crate::cli::output::json;
use raftbox_event::printable;
use raftbox_programs::WrittenFile;
use raftbox_tools::files::{self, Created};
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};

/// The most files that the text names.
const NAMED_MAX: usize = 5;

/// Saves the files of a failing seed, if the user wants that, and says where they are.
///
/// `capture_files` runs a seed again, and returns its files.
pub(crate) fn save(
    folder: Option<&Path>,
    failed_seed: Option<u64>,
    capture_files: &dyn Fn(u64) -> Result<Vec<WrittenFile>, Error>,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<(), Error> {
    if interrupts::received().is_some() {
        return Ok(());
    }
    let (Some(folder), Some(seed)) = (folder, failed_seed) else { return Ok(()) };

    let written_files = capture_files(seed)?;
    if written_files.is_empty() {
        return Ok(writeln!(output_if(is_text, out), "seed {seed} wrote no files, so there are none to save")?);
    }

    let to_error = |error| files::unwritten("--save-files", folder, &error);
    let mut created = Created::default();
    let seed_folder = create_seed_folder(&mut created, folder, seed).map_err(to_error)?;
    let mut paths = Vec::new();
    for file in &written_files {
        let path = path_below(&seed_folder, file);
        created.file(&path, &file.bytes).map_err(to_error)?;
        paths.push(path.to_string_lossy().into_owned());
    }
    created.keep();

    if is_text {
        Ok(print_paths(seed, &seed_folder, &paths, out)?)
    } else {
        Ok(json::Line::Kept { seed, kept: paths }.print(out)?)
    }
}

/// Creates a folder for a seed. It never uses one that exists: `seed-7` is followed by `seed-7.2`.
fn create_seed_folder(created: &mut Created, parent: &Path, seed: u64) -> io::Result<PathBuf> {
    let mut folder = parent.join(format!("seed-{seed}"));
    for number in 2.. {
        match created.folder(&folder) {
            Ok(()) => break,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && parent.is_dir() => {
                folder = parent.join(format!("seed-{seed}.{number}"));
            }
            Err(error) => return Err(error),
        }
    }
    Ok(folder)
}

/// Returns the path of a file in a folder. The root and each `..` are dropped, so it cannot end up outside.
fn path_below(folder: &Path, WrittenFile { path, is_removed, .. }: &WrittenFile) -> PathBuf {
    let names = Path::new(path).components().filter(|part| matches!(part, Component::Normal(_)));
    let root = if *is_removed { folder.join("removed") } else { folder.to_owned() };
    root.join(PathBuf::from_iter(names))
}

fn print_paths(seed: u64, folder: &Path, paths: &[String], out: &mut dyn Write) -> io::Result<()> {
    writeln!(out, "saved the files of seed {seed} in {}:", folder.display())?;
    for path in paths.iter().take(NAMED_MAX) {
        writeln!(out, "  {}", printable(path))?;
    }
    if paths.len() > NAMED_MAX {
        writeln!(out, "  and {} more", paths.len() - NAMED_MAX)?;
    }
    Ok(())
}
