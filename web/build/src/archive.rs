//! Packs files into one archive, as `raftbox::scenario::release::archive` reads it.

use crate::{broken_nodes, code, kept, target};
use anyhow::{Context as _, Result};
use brotli::enc::BrotliEncoderParams;
use brotli::enc::backward_references::BrotliEncoderMode::{BROTLI_FORCE_SIGNED_PRIOR, BROTLI_MODE_GENERIC};
use std::fs;
use std::path::Path;

/// Compresses bytes with Brotli. The window has 2^`window` bytes.
///
/// # Errors
/// If that fails.
pub fn brotli(bytes: &[u8], quality: i32, window: i32) -> Result<Vec<u8>> {
    // Left to itself, Brotli takes a module for text, and its result is 1 % larger.
    let mode = if bytes.starts_with(b"\0asm") { BROTLI_FORCE_SIGNED_PRIOR } else { BROTLI_MODE_GENERIC };
    let params =
        BrotliEncoderParams { mode, quality, lgwin: window, size_hint: bytes.len(), ..BrotliEncoderParams::default() };
    let mut packed = Vec::new();
    brotli::BrotliCompress(&mut &*bytes, &mut packed, &params)?;
    Ok(packed)
}

/// Compresses files together, with a quality from 0 to 11.
///
/// # Errors
/// If that fails.
pub fn of(files: &[(String, Vec<u8>)], quality: i32) -> Result<Vec<u8>> {
    let index: Vec<(&str, usize)> = files.iter().map(|(name, bytes)| (name.as_str(), bytes.len())).collect();
    let mut bytes = serde_json::to_vec(&index)?;
    bytes.push(b'\n');
    files.iter().for_each(|(_, file)| bytes.extend_from_slice(file));
    // Guests are alike, and lie up to 16 MiB apart.
    brotli(&bytes, quality, 24)
}

/// Writes the code of the page and all broken nodes into one archive. Each broken node has a text with its description.
///
/// # Errors
/// If something does not build, or the file cannot be written.
pub fn pack(file: &Path) -> Result<()> {
    let folder = target().join(format!("site-{}", std::process::id()));
    let mut files = Vec::new();
    let gathered = code(&folder).and_then(|()| gather(&folder, "", &mut files));
    drop(fs::remove_dir_all(&folder));
    gathered?;
    for (name, (about, module)) in broken_nodes(None)? {
        files.extend([(format!("guests/{name}.txt"), about.into_bytes()), (format!("guests/{name}.wasm"), module)]);
    }
    // Everybody who installs the command waits for this, and the two highest qualities take many times as long.
    let compress = |folder: &Path| Ok(fs::write(folder.join("site.br"), of(&files, 9)?)?);
    let packed = kept("packed", &(&files, include_str!("archive.rs")), compress)?.join("site.br");
    fs::write(file, fs::read(packed)?).with_context(|| format!("{} cannot be written", file.display()))
}

/// Adds the files below a folder, in the order of their paths.
///
/// # Errors
/// If one cannot be read.
pub fn gather(folder: &Path, prefix: &str, files: &mut Vec<(String, Vec<u8>)>) -> Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let path = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if entry.file_type()?.is_dir() {
            gather(&entry.path(), &format!("{path}/"), files)?;
        } else {
            files.push((path, fs::read(entry.path())?));
        }
    }
    Ok(())
}
