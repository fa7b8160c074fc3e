//! A thing that `raftbox init` cannot find out. The new cluster file shows it as a `# TODO` line for the user.

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Question {
    pub(super) text: String,
    /// A line of TOML that could answer it. It is empty if the answer changes another line.
    pub(super) example: String,
}

impl Question {
    pub(super) fn new(text: impl Into<String>) -> Self {
        Self::with_example(text, "")
    }

    pub(super) fn with_example(text: impl Into<String>, example: impl Into<String>) -> Self {
        Self { text: text.into(), example: example.into() }
    }
}
