//! Unpacks the archive that the feature `full` embeds in the command. It has the web page and the broken Raft nodes.
//!
//! `site` calls this at each use of these files. The first call unpacks them into the cache, which all raftbox
//! processes of the user share.

use super::{UnpackedSite, page_data};
use crate::Error;
use crate::environment::Environment;
use anyhow::Context as _;
use flate2::Compression;
use flate2::read::GzEncoder;
use raftbox_scenario::archive;
use raftbox_sim::cache;
use raftbox_tools::error::wrong;
use std::fs;
use std::io::Read as _;
use std::path::Path;

/// Returns the folder with the contents of the archive, and unpacks it if necessary. `None` if the archive is empty.
pub(super) fn unpack_embedded_site(environment: &Environment) -> Result<Option<UnpackedSite>, Error> {
    let archive_bytes = raftbox_site::SITE;
    if archive_bytes.is_empty() {
        return Ok(None);
    }
    let cache_folder = environment.builds();
    let cache_lock = cache::hold(&cache_folder);

    // Each version has its own folder, so several versions can run at the same time.
    let folder = cache_folder.join(format!("site-{:016x}", xxhash_rust::xxh3::xxh3_64(archive_bytes)));
    if !folder.exists() {
        unpack_atomically(archive_bytes, &cache_folder, &folder).map_err(|error| {
            wrong(format!("cannot unpack the page and the broken nodes into {}: {error:#}", cache_folder.display()))
        })?;
    }
    cache::mark_used(&folder);
    Ok(Some(UnpackedSite { folder, cache_lock }))
}

/// Fills a temporary folder, and renames it to `destination`. So no process ever sees an incomplete page.
fn unpack_atomically(archive_bytes: &[u8], cache_folder: &Path, destination: &Path) -> anyhow::Result<()> {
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
    page_data::write(&staging, |names| names.iter().map(read_broken_node).collect(), gzip_fast)?;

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
