//! Converts lines and paths between the debugger and an editor.
//!
//! In its request `initialize`, an editor says whether it counts from 0 or from 1, and whether it writes paths as URIs.
//! It can also know the project by a symbolic link, while the debugger knows the real folder.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;
use std::path::{Path, PathBuf};

const FILE_SCHEME: &str = "file://";
const ESCAPED_IN_URIS: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-').remove(b'_').remove(b'~');

#[derive(Clone, Debug, Default)]
pub(super) struct Conventions {
    lines_start_at_0: bool,
    columns_start_at_0: bool,
    has_uris: bool,
    /// The project's folder as the editor knows it, and its real path.
    folders: Option<(PathBuf, PathBuf)>,
}

impl Conventions {
    /// Reads the arguments of `initialize`.
    pub(super) fn of(arguments: &Value) -> Self {
        Self {
            lines_start_at_0: arguments["linesStartAt1"] == false,
            columns_start_at_0: arguments["columnsStartAt1"] == false,
            has_uris: arguments["pathFormat"] == "uri",
            folders: None,
        }
    }

    /// Notes the editor's name for the project's folder.
    pub(super) fn set_folder(&mut self, folder: &str) {
        let folder = Path::new(folder);
        self.folders = folder.canonicalize().ok().filter(|_| folder.is_absolute()).map(|real| (folder.into(), real));
    }

    pub(super) fn line_from_editor(&self, line: u32) -> u32 {
        line.saturating_add(self.lines_start_at_0.into())
    }

    pub(super) fn line_for_editor(&self, line: u32) -> u32 {
        line.saturating_sub(self.lines_start_at_0.into())
    }

    pub(super) fn first_column(&self) -> u32 {
        u32::from(!self.columns_start_at_0)
    }

    /// Returns the path in a text of the editor. It can still have symbolic links.
    pub(super) fn path_from_editor(&self, text: &str) -> String {
        match text.strip_prefix(FILE_SCHEME).filter(|_| self.has_uris) {
            Some(rest) => percent_decode_str(rest.strip_prefix("localhost").unwrap_or(rest)).decode_utf8_lossy().into(),
            None => text.into(),
        }
    }

    /// Returns the name under which the editor has opened a file.
    pub(super) fn path_for_editor(&self, path: &Path) -> String {
        let in_project =
            self.folders.as_ref().and_then(|(named, real)| Some(named.join(path.strip_prefix(real).ok()?)));
        let text = in_project.as_deref().unwrap_or(path).to_string_lossy();
        if self.has_uris {
            format!("{FILE_SCHEME}{}", utf8_percent_encode(&text, ESCAPED_IN_URIS))
        } else {
            text.into()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_uri_escapes_its_path() {
        let conventions = Conventions::of(&json!({ "pathFormat": "uri" }));
        let uri = conventions.path_for_editor(Path::new("/my kv/é#.go"));
        assert_eq!(uri, "file:///my%20kv/%C3%A9%23.go");
        assert_eq!(conventions.path_from_editor(&uri), "/my kv/é#.go");
    }
}
