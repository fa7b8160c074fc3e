//! Tests for Linux. Go leaves out files for `linux` or `unix` when it builds for WASI. Here they are compiled with the others,
//! if they can be. Plain Go decides whether an error of the compiler is a mistake or a limit of raftbox.

use super::command::{BuildKind, NATIVE, run_go};
use super::flags::Flags;
use super::linux_files::for_all_systems;
use super::modules::FileChanges;
use super::{Package, Toolchain, code, harness};
use crate::census::{LeftOut, Reason};
use raftbox_programs::ProgramError;
use std::collections::BTreeSet;
use std::fs;
use std::sync::PoisonError;

/// The tests of a package.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tests {
    /// The module. There is none if all tests are left out.
    pub module: Option<Vec<u8>>,
    /// The tests that only Linux has, if they do not compile here.
    pub uncompiled: Option<Uncompiled>,
    /// All tests and files that the module lacks.
    pub left_out: LeftOut,
}

/// Files with tests that do not compile for WASI.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uncompiled {
    /// Their names.
    pub files: Vec<String>,
    /// The first error of the compiler.
    pub reason: String,
}

const LIMIT: &str = "note: this is a limit of raftbox, because plain `go test` compiles this package. raftbox compiles the files \
    for linux/arm64 to WebAssembly, without cgo and assembler. A file with `//go:build !cgo` can replace code that needs cgo";

/// Returns the tests in a file of a package, or else the file itself.
fn tests_in(package: &Package, file: &str, reason: Reason) -> LeftOut {
    let masked = code::masked(&fs::read_to_string(package.folder.join(file)).unwrap_or_default());
    let functions = masked.lines().filter_map(|line| code::identifier(line.strip_prefix("func ")?));
    let tests = functions.filter(|name| file.ends_with("_test.go") && harness::is_name(name));
    let tests = Vec::from_iter(tests.map(|name| (reason, name.to_owned())));
    if tests.is_empty() { vec![(Reason::NativeSource, file.to_owned())] } else { tests }
}

/// A module, the files that do not compile, and the files with the tests of the module.
type Built = (Option<Vec<u8>>, Option<Uncompiled>, BTreeSet<String>);

/// Returns the changes by which a package gets some of its tests for Linux, and loses those that only WASI has.
fn with_linux_tests(package: &Package, files: &BTreeSet<String>) -> Result<FileChanges, ProgramError> {
    let mut changes = FileChanges::from_iter(
        (&package.wasi.tests - &package.linux.tests).into_iter().map(|file| (file, String::new())),
    );
    for file in files {
        let path = package.folder.join(file);
        let text = fs::read_to_string(&path).map_err(|error| ProgramError(format!("{}: {error}", path.display())))?;
        let text = format!("//line {}:1\n{}", path.display(), for_all_systems(text.trim_start_matches('\u{feff}')));
        changes.insert(file.replace("_test.go", "_raftbox_test.go"), text);
    }
    Ok(changes)
}

impl Toolchain {
    /// Has plain Go compile a package with its tests. Returns `None` if the user's machine has no such package.
    fn compile_natively(
        &self,
        package: &Package,
        flags: &Flags,
        more: &[&str],
    ) -> Option<Result<String, ProgramError>> {
        let own = ["test", "-c", "-o", if cfg!(windows) { "NUL" } else { "/dev/null" }];
        let mut args = Vec::from_iter(own.iter().chain(more).map(|word| (*word).to_owned()));
        args.extend(flags.overlay.iter().map(|file| format!("-overlay={}", file.display())));
        args.extend(flags.build.iter().cloned().chain(package.patterns()));
        (!package.native.is_empty()).then(|| run_go(&args, self.context(flags), NATIVE))
    }

    /// Builds the tests that `go test` would run on Linux. It leaves out the files that only Linux has, and that do not compile.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build_tests(&self, package: &Package, flags: &Flags) -> Result<Tests, ProgramError> {
        let explained = |ProgramError(errors)| match self.compile_natively(package, flags, &[]) {
            Some(Ok(_)) => ProgramError(format!("{errors}\n{LIMIT}")),
            _ => ProgramError(errors),
        };
        let (module, uncompiled, tests) = self.build_for_linux(package, flags).map_err(explained)?;
        let Package { linux, native, has_tests, .. } = package;
        let mut left_out = Vec::new();
        for file in (&native.tests | &linux.tests)
            .difference(&tests)
            .chain(native.sources.difference(&linux.sources).filter(|_| *has_tests))
        {
            left_out.extend(tests_in(
                package,
                file,
                if linux.tests.contains(file) { Reason::Uncompiled } else { Reason::NativeTest },
            ));
        }
        // Files that raftbox has left out can have compile errors too, so plain Go checks them. A warning can also mean left-out files.
        let has_warned = !self.warnings.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
        if module.is_none() || !left_out.is_empty() || has_warned {
            self.compile_natively(package, flags, &["-vet=off"]).transpose()?;
        }
        Ok(Tests { module, uncompiled, left_out })
    }

    fn build_for_linux(&self, package: &Package, flags: &Flags) -> Result<Built, ProgramError> {
        let (wasi, linux) = (&package.wasi.tests, &package.linux.tests);
        let (mut files, mut uncompiled) = (linux - wasi, None::<Uncompiled>);
        while !files.is_empty() {
            let errors = match self.compile(BuildKind::Tests, package, flags, &with_linux_tests(package, &files)?) {
                Ok(module) => return Ok((Some(module), uncompiled, &(wasi & linux) | &files)),
                Err(ProgramError(errors)) => errors,
            };
            // The other files may compile without those that have errors.
            let is_blamed = |file: &String| errors.contains(&format!("/{file}:"));
            let has_blamed = files.iter().any(is_blamed);
            let reason = super::build::first_error(&errors).to_owned();
            let left_out = &mut uncompiled.get_or_insert(Uncompiled { files: Vec::new(), reason }).files;
            left_out.extend(files.extract_if(.., |file| !has_blamed || is_blamed(file)));
            left_out.sort();
        }
        Ok(((!wasi.is_empty()).then(|| self.build(package, flags)).transpose()?, uncompiled, wasi.clone()))
    }
}
