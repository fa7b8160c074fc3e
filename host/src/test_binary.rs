//! A test program after its build: a WebAssembly module, with its arguments and its environment.
//!
//! `test/build.rs` creates these values, and `test/runner.rs` runs them. A *pack*, the file of `--pack`, stores them
//! for machines without a compiler.

use raftbox_programs::Settings;
use raftbox_toolchain::census::LeftOut;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};

/// The language of a test program, which says how it reports failures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Language {
    Go,
    Rust,
    /// A WASI command in any language. It fails if its exit code is not 0.
    Wasi,
}

/// A test program as WebAssembly, with all that is needed to run it. Packs store these fields by name.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Binary {
    /// Its package, its main source file or its path.
    pub(crate) name: String,
    pub(crate) language: Language,
    /// The module. It is empty if raftbox can run none of the tests.
    #[serde(skip)]
    pub(crate) module: Vec<u8>,
    /// Its arguments, its environment variables, and the folders that it sees.
    pub(crate) settings: Settings,
    /// Whether the user wants the output of a run that passes.
    pub(crate) is_verbose: bool,
    /// Whether each Go test runs in a process of its own.
    #[serde(default)]
    pub(crate) runs_apart: bool,
    /// Whether some seeds also run all Go tests in one process, as `go test` does.
    #[serde(default)]
    pub(crate) also_together: bool,
    /// Whether seed 0 also runs all Go tests twice in one process, because the user passed a `-count` above 1.
    #[serde(default)]
    pub(crate) repeats: bool,
    /// The tests that the build has left out because raftbox cannot run them, each with the reason.
    #[serde(default)]
    pub(crate) left_out: LeftOut,
}

impl Binary {
    /// Finds a source file that a test has printed. Go names it from the package's folder, and Rust from the workspace.
    pub(crate) fn find_source(&self, file: &str) -> Option<PathBuf> {
        let (_, folder) = self.settings.environment.iter().find(|(name, _)| name == "PWD")?;
        for ancestor in Path::new(folder).ancestors() {
            // This is a path on the simulated machine. A mount leads from there to the host.
            let path = ancestor.join(file);
            for (mount_point, host_folder) in &self.settings.mounts {
                if let Ok(rest) = path.strip_prefix(mount_point)
                    && host_folder.join(rest).is_file()
                {
                    return Some(host_folder.join(rest));
                }
            }
        }
        None
    }

    /// Returns a program whose tests run together and print their output.
    pub(crate) fn new(name: String, language: Language, module: Vec<u8>, settings: Settings) -> Self {
        Self {
            name,
            language,
            module,
            settings,
            is_verbose: true,
            runs_apart: false,
            also_together: false,
            repeats: false,
            left_out: Vec::new(),
        }
    }

    /// Returns the name that identifies the program in saved results.
    ///
    /// It is empty for a WASI command: that has only a path, and its first argument already names the file.
    pub(crate) fn package(&self) -> String {
        if self.language == Language::Wasi { String::new() } else { self.name.clone() }
    }
}
