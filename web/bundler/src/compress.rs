//! Writes compressed copies beside the files of the built page, which a web server can send as they are.
//!
//! The best compression takes a minute, so the copies are cached in the target folder by the hash of their content.

use crate::{FileSize, Result};
use raftbox_scenario::gzip;
use raftbox_web_build::{archive, kept};
use std::fs;
use std::path::Path;

const COMPRESSIBLE_EXTENSIONS: [&str; 6] = ["html", "css", "js", "json", "svg", "wasm"];
/// A file of at most this number of bytes gains too little.
const SMALL_FILE_BYTES: usize = 500;
const BROTLI_QUALITY: i32 = 11;
const BROTLI_WINDOW_BITS: i32 = 22;

/// Writes `FILE.br` and `FILE.gz` beside each suitable file below a folder. Returns the sizes of all files.
///
/// # Errors
/// If a file cannot be read or written.
pub(crate) fn write_compressed_copies(folder: &Path) -> Result<Vec<FileSize>> {
    let mut files = Vec::new();
    archive::gather(folder, "", &mut files)?;

    let mut sizes = Vec::new();
    for (path, content) in files {
        let sent = if is_worth_compressing(&path, &content) {
            write_copies(&folder.join(&path), &content)?
        } else {
            content.len() as u64
        };
        sizes.push(FileSize { path, bytes: content.len() as u64, sent });
    }
    Ok(sizes)
}

fn is_worth_compressing(path: &str, content: &[u8]) -> bool {
    let is_compressible =
        path.rsplit_once('.').is_some_and(|(_, extension)| COMPRESSIBLE_EXTENSIONS.contains(&extension));
    // This folder has the many deliberately broken Raft nodes, and few users load one.
    is_compressible && content.len() > SMALL_FILE_BYTES && !path.starts_with("guests/")
}

/// Writes both copies, and returns the size of the one with Brotli.
fn write_copies(file: &Path, content: &[u8]) -> Result<u64> {
    let cache = kept("compressed", &content, |folder| {
        fs::write(folder.join("br"), archive::brotli(content, BROTLI_QUALITY, BROTLI_WINDOW_BITS)?)?;
        Ok(fs::write(folder.join("gz"), gzip::pack(content))?)
    })?;
    let brotli_size = fs::copy(cache.join("br"), format!("{}.br", file.display()))?;
    fs::copy(cache.join("gz"), format!("{}.gz", file.display()))?;
    Ok(brotli_size)
}
