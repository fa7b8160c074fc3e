//! Unpacks the archive that the feature `full` embeds in the command, and completes the web page in it.

use super::catalog;
use anyhow::Context as _;
use flate2::Compression;
use flate2::read::GzEncoder;
use raftbox_scenario::archive;
use std::fs;
use std::io::Read as _;
use std::path::Path;

/// Fills a temporary folder, and renames it to `destination`. So no process ever sees an incomplete page.
pub(super) fn unpack_atomically(archive_bytes: &[u8], cache_folder: &Path, destination: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(cache_folder)?;
    let staging = cache_folder.join(format!(".site.{}", std::process::id()));
    for (path, bytes) in archive::unpack(archive_bytes).context("the archive is damaged")? {
        let file = staging.join(path);
        fs::create_dir_all(file.parent().unwrap_or(&staging))?;
        fs::write(file, bytes)?;
    }

    // The archive lacks the page's data, such as its scenarios. The command generates that.
    let read_broken_node = |name: &&str| {
        let description = fs::read_to_string(staging.join(format!("guests/{name}.txt")))?;
        let module = fs::read(staging.join(format!("guests/{name}.wasm")))?;
        Ok(((*name).to_owned(), (description, module)))
    };
    catalog::write(&staging, |names| names.iter().map(read_broken_node).collect(), gzip_fast)?;

    // The rename fails if another process has unpacked the archive first. Its folder is just as good.
    let rename_result = fs::rename(&staging, destination);
    if rename_result.is_err() {
        fs::remove_dir_all(&staging)?;
    }
    if destination.exists() { Ok(()) } else { Ok(rename_result?) }
}

/// Compresses quickly, since the user waits for it.
fn gzip_fast(bytes: &[u8]) -> Vec<u8> {
    let mut compressed = Vec::new();
    GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut compressed).expect("memory takes everything");
    compressed
}
