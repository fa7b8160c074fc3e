//! `raftbox-pack FILE` writes the archive that the feature `full` puts into the command. The build of `raftbox-site` runs it.

use anyhow::{Context as _, Result};
use std::path::Path;

fn main() -> Result<()> {
    let file = std::env::args_os().nth(1).context("expected the path of the archive")?;
    raftbox_web_build::archive::pack(Path::new(&file))
}
