//! Collects what `raftbox init` can find out about a project: which program is its server, and how that is started.

use super::deployment::Deployment;
use super::dockerfile::Image;
use super::packages::{Choice, Package};
use crate::Error;
use raftbox_tools::error::wrong;
use std::path::Path;

/// The content of a new cluster file.
pub(crate) struct Draft {
    pub(crate) server: Choice,
    /// The servers of a compose file, if one has any.
    pub(crate) deployment: Option<Deployment>,
}

impl Draft {
    /// Reads the project in the current folder. `compose_file` is the user's choice among several.
    pub(crate) fn of_current_folder(compose_file: Option<&Path>) -> Result<Self, Error> {
        let packages = Package::find_all()?;
        if packages.is_empty() {
            return Err(wrong(
                "this folder has no program in Go or Rust; run `raftbox init` beside the go.mod or Cargo.toml of your \
                 server\n  `raftbox new DIR --servers tutorial` creates an example",
            ));
        }

        let deployment = Deployment::find(compose_file, &packages)?;
        let server = match &deployment {
            Some(deployment) => Choice::of(packages, deployment.program.as_deref(), &deployment.builds),
            None => Choice::of(packages, None, &Image::in_folder(Path::new("."))?.unwrap_or_default().builds),
        };
        Ok(Self { server, deployment })
    }
}
