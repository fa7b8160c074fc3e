//! Compressed copies of files, which lie beside them: a server can send these as they are.
//!
//! To compress as far as that goes takes a minute, so copies are kept in the target folder by the hash of what they hold.

use crate::{FileSize, Result};
use raftbox::scenario::release::gzip;
use raftbox_web_build::{archive, kept};
use std::fs;
use std::path::Path;

/// What is text, or packs like text.
const PACKS: [&str; 6] = ["html", "css", "js", "json", "svg", "wasm"];
/// A smaller file gains too little.
const SMALL: usize = 500;

/// Writes `FILE.br` and `FILE.gz` beside each file below a folder that gets smaller by it, and measures all.
///
/// # Errors
/// If a file cannot be read or written.
pub(crate) fn write_compressed_copies(folder: &Path) -> Result<Vec<FileSize>> {
    let (mut contents, mut files) = (Vec::new(), Vec::new());
    archive::gather(folder, "", &mut contents)?;
    for (path, content) in contents {
        let packs = path.rsplit_once('.').is_some_and(|(_, end)| PACKS.contains(&end)) && content.len() > SMALL;
        // Broken nodes are many, and few people load one.
        let sent =
            if packs && !path.starts_with("guests/") { copies(&folder.join(&path), &content)? } else { content.len() };
        files.push(FileSize { path, bytes: content.len() as u64, sent: sent as u64 });
    }
    Ok(files)
}

/// Writes both copies, and returns the size of the smaller one.
fn copies(file: &Path, content: &[u8]) -> Result<usize> {
    let folder = kept("compressed", &content, |folder| {
        fs::write(folder.join("br"), archive::brotli(content, 11, 22)?)?;
        Ok(fs::write(folder.join("gz"), gzip::pack(content))?)
    })?;
    let [brotli, gzip] = ["br", "gz"].map(|end| folder.join(end));
    let sent = fs::copy(brotli, format!("{}.br", file.display()))?;
    fs::copy(gzip, format!("{}.gz", file.display()))?;
    Ok(usize::try_from(sent)?)
}
