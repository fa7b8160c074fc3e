//! Keeps the values in files that git ignores out of the cluster file that `raftbox init` writes.
//!
//! People ignore `compose.override.yaml` because it has their own secrets, and they commit `cluster.toml`. So such a
//! file gives only the keys that choose the servers. The names of its other keys and its variables become questions:
//!
//! ```text
//! kv1:
//!   build: .                                  stays
//!   command: --gossip-key=abc                 TODO: ... takes no value from it. It sets `command`.
//!   environment: {DSN: "kv:abc@tcp(db)/kv"}   TODO: DSN comes from compose.override.yaml ...
//! ```

use super::question::Question;
use super::toml_syntax;
use crate::{Error, gitignore};
use raftbox_event::names;
use raftbox_tools::error::wrong;
use std::path::Path;

/// The names of the settings that an ignored file has for one service.
#[derive(Clone, Debug)]
pub(super) struct Withheld {
    pub(super) file: String,
    /// The keys of a compose file, or the instructions of a Dockerfile.
    pub(super) keys: Vec<String>,
    pub(super) variables: Vec<String>,
}

/// Whether the project in the current folder ignores a file.
pub(super) fn is_ignored(file: &Path) -> Result<bool, Error> {
    gitignore::is_ignored(Path::new("."), file)
        .map_err(|error| wrong(format!("{}: cannot find out whether git ignores this file: {error}", file.display())))
}

impl Withheld {
    pub(super) fn questions(&self) -> Vec<Question> {
        let Self { file, keys, variables } = self;
        let mut questions = Vec::new();
        if !keys.is_empty() {
            let keys = names(keys.iter().map(|key| format!("`{key}`")));
            questions.push(Question::new(format!(
                "Git ignores {file}, so raftbox takes no value from it. It sets {keys}. Add what the server needs."
            )));
        }
        for name in variables {
            questions.push(Question::with_example(
                format!("{name} comes from {file}, which git ignores. Write a value for tests."),
                format!("env.{} = \"value\"", toml_syntax::key(name)),
            ));
        }
        questions
    }
}
