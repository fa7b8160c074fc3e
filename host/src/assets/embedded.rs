//! Finds the archive that the feature `full` embeds in the command. It has the web page and the broken Raft nodes.
//!
//! `assets` calls this at each use of these files. The first call unpacks them into the cache, which all raftbox
//! processes of the user share.

use crate::Error;
use crate::environment::Environment;
use std::fs;
use std::path::PathBuf;
#[cfg(feature = "full")]
use {super::unpacking::unpack_atomically, raftbox_sim::cache, raftbox_tools::error::wrong};

/// The embedded archive, as a folder in the cache.
pub(super) struct UnpackedSite {
    pub(super) folder: PathBuf,
    /// Until this lock is dropped, no other process removes the folder to trim the cache.
    pub(super) cache_lock: Option<fs::File>,
}

/// Returns `None`, because this command contains no archive.
#[cfg(not(feature = "full"))]
pub(super) fn unpack_embedded_site(_: &Environment) -> Result<Option<UnpackedSite>, Error> {
    Ok(None)
}

/// Returns the folder with the contents of the archive, and unpacks it if necessary. `None` if the archive is empty.
#[cfg(feature = "full")]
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
            wrong(format!("cannot unpack the web app and the broken nodes into {}: {error:#}", cache_folder.display()))
        })?;
    }
    cache::mark_used(&folder);
    Ok(Some(UnpackedSite { folder, cache_lock }))
}
