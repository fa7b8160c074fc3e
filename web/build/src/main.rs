//! `raftbox-pack FILE` builds the page, and writes it as one archive.
//!
//! The build script of `raftbox-site` runs it, and the feature `full` embeds the archive in the command.

use anyhow::{Context as _, Result};
use std::path::Path;

fn main() -> Result<()> {
    let file = std::env::args_os().nth(1).context("expected the path of the archive")?;
    raftbox_web_build::archive::pack(Path::new(&file))
}
