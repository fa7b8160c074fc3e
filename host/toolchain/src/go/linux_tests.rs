//! Tests for Linux. Go leaves out files for `linux` or `unix` when it builds for WASI. Here they are compiled with the others,
//! if they can be.

use super::flags::Flags;
use super::linux_files::for_all_systems;
use super::{Package, Toolchain, overlay};
use raftbox_programs::Failure;
use std::fs;

/// The tests of a package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tests {
    /// The module. There is none if all tests are left out.
    pub module: Option<Vec<u8>>,
    /// The tests that only Linux has, if they do not compile here.
    pub left_out: Option<LeftOut>,
}

/// Files with tests that do not compile for WASI.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeftOut {
    /// Their names.
    pub files: Vec<String>,
    /// The first error of the compiler.
    pub reason: String,
}

impl Toolchain {
    /// Builds the tests that `go test` would run on Linux. If they do not compile, it builds those that Go has for WASI.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build_tests(&self, package: &Package, flags: &Flags) -> Result<Tests, Failure> {
        let only = |these: &[String], others: &[String]| -> Vec<String> {
            these.iter().filter(|file| !others.contains(file)).cloned().collect()
        };
        let files = only(&package.linux_files, &package.files);
        if files.is_empty() {
            return Ok(Tests { module: Some(self.build(package, flags)?), left_out: None });
        }
        let mut changes: Vec<(String, String)> = Vec::new();
        for file in only(&package.files, &package.linux_files) {
            changes.push((package.folder.join(file).to_string_lossy().into(), String::new()));
        }
        for file in &files {
            let path = package.folder.join(file);
            let text = fs::read_to_string(&path).map_err(|error| Failure(format!("{}: {error}", path.display())))?;
            let name = file.replace("_test.go", "_raftbox_test.go");
            let name = package.folder.join(name).to_string_lossy().into();
            changes.push((name, format!("//line {}:1\n{}", path.display(), for_all_systems(&text))));
        }
        let overlay = overlay::extend(&self.overlay, &[], &changes)?;
        let failure = match self.compile(&["test", "-c"], package, flags, &overlay) {
            Ok(module) => return Ok(Tests { module: Some(module), left_out: None }),
            Err(Failure(failure)) => failure,
        };
        let module = if package.files.is_empty() { None } else { Some(self.build(package, flags)?) };

        Ok(Tests { module, left_out: Some(LeftOut { files, reason: super::build::first_error(&failure).to_owned() }) })
    }
}
