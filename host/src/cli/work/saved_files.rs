//! `--save-files`: saves the files that a failing seed wrote, in a new folder.

use crate::Error;
use crate::cli::interrupts;
use crate::cli::output::deferred::output_if;
use crate::cli::output::json;
use raftbox_event::printable;
use raftbox_programs::WrittenFile;
use raftbox_tools::files;
use std::fs;
use std::io::{self, Write};
use std::path::{Component, Path, PathBuf};

/// The most files that the text names.
const NAMED_MAX: usize = 5;

/// Creates a folder for a seed. It never uses one that exists.
fn new_folder(folder: &Path, seed: u64) -> io::Result<PathBuf> {
    fs::create_dir_all(folder)?;
    let mut new = folder.join(format!("seed-{seed}"));
    for number in 2.. {
        match fs::create_dir(&new) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                new = folder.join(format!("seed-{seed}.{number}"));
            }
            made => return made.map(|()| new),
        }
    }
    Ok(new)
}

/// Writes a file below a folder. The root and each `..` of its path are dropped, so it cannot end up outside.
fn write(folder: &Path, WrittenFile { path, bytes, is_removed }: &WrittenFile) -> io::Result<PathBuf> {
    let own = Path::new(path).components().filter(|part| matches!(part, Component::Normal(_)));
    let file = if *is_removed { folder.join("removed") } else { folder.to_owned() }.join(own.collect::<PathBuf>());
    fs::create_dir_all(file.parent().unwrap_or(folder))?;
    fs::write(&file, bytes).map(|()| file)
}

/// Saves the files of a failing seed, if the user wants that, and says where they are.
pub(crate) fn save(
    folder: Option<&Path>,
    seed: Option<u64>,
    written: &dyn Fn(u64) -> Result<Vec<WrittenFile>, Error>,
    is_text: bool,
    out: &mut dyn Write,
) -> Result<(), Error> {
    let (Some(folder), Some(seed), None) = (folder, seed, interrupts::received()) else { return Ok(()) };
    let written = written(seed)?;
    if written.is_empty() {
        return Ok(writeln!(output_if(is_text, out), "seed {seed} wrote no files, so there are none to save")?);
    }
    let unwritten = |error| files::unwritten("--save-files", folder, &error);
    let own = new_folder(folder, seed).map_err(unwritten)?;
    let saved = written.iter().map(|file| write(&own, file)).collect::<io::Result<Vec<_>>>().map_err(unwritten)?;
    let saved = Vec::from_iter(saved.iter().map(|file| file.to_string_lossy().into_owned()));
    if !is_text {
        return Ok(json::Line::Kept { seed, kept: saved }.print(out)?);
    }
    writeln!(out, "saved the files of seed {seed} in {}:", own.display())?;
    saved.iter().take(NAMED_MAX).try_for_each(|file| writeln!(out, "  {}", printable(file)))?;
    if saved.len() > NAMED_MAX {
        writeln!(out, "  and {} more", saved.len() - NAMED_MAX)?;
    }
    Ok(())
}
