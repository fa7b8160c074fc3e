//! The workflow that runs `raftbox test` in GitHub Actions, for `raftbox init --ci`.

use crate::Error;
use crate::paths::relative_path;
use raftbox_tools::error::wrong;
use std::path::{Path, PathBuf};

/// The workflow of a Go project at the root of its repository. The manual shows the same text.
const TEMPLATE: &str = include_str!("workflow.yml");
/// The start of the step that only Go needs.
const GO_STEP: &str = "      - uses: actions/setup-go";
/// The start of the step that runs raftbox.
const RAFTBOX_STEP: &str = "      - uses: OWNER/";

/// The text of the `# TODO` line in a new workflow.
pub(crate) const QUESTION: &str =
    "Replace OWNER/raftbox by the repository of raftbox, and VERSION by a tag or a commit.";

/// A new workflow.
pub(crate) struct Workflow {
    /// Its place, relative to the current folder.
    pub(crate) path: PathBuf,
    pub(crate) text: String,
    /// The number of the line with the [`QUESTION`].
    pub(crate) marked_line: usize,
}

impl Workflow {
    /// Returns the workflow of the project in the current folder. GitHub looks for it at the root of the repository.
    pub(crate) fn of_current_folder(needs_go: bool) -> Result<Self, Error> {
        let folder = std::env::current_dir()?;
        let root = folder.ancestors().find(|ancestor| ancestor.join(".git").exists()).unwrap_or(&folder);
        let project = folder.strip_prefix(root).unwrap_or(Path::new("")).to_string_lossy();
        if project.contains("${{") {
            return Err(wrong(format!("--ci: GitHub would take the name of the folder {project} for an expression")));
        }

        // The template ends with Go's step and raftbox's step. Only a Go project keeps the first of them.
        let (head, steps) = TEMPLATE.split_at(TEMPLATE.find(GO_STEP).expect("the template has this step"));
        let (go_step, raftbox_step) = steps.split_at(steps.find(RAFTBOX_STEP).expect("the template has this step"));
        let mut text = [head, if needs_go { go_step } else { "" }].concat();
        let marked_line = text.lines().count() + 1;
        text += &format!("      # TODO: {QUESTION}\n{raftbox_step}");
        if !project.is_empty() {
            // The strings of JSON are valid in YAML.
            text += &format!("          working-directory: {}\n", serde_json::Value::from(&*project));
        }

        let path = relative_path(&folder, &root.join(".github/workflows/raftbox.yml"));
        Ok(Self { path, text, marked_line })
    }
}
