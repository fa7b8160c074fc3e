//! Builds the tests of a Go package as `go test` would on Linux, and lists the tests that are left out.
//!
//! raftbox compiles for WASI, so Go would skip each test file with a constraint such as `//go:build linux`. The build
//! adds copies of these files without the constraint. It drops those that do not compile, and tries again:
//!
//! ```text
//! attempt   test files for Linux              result
//! 1         disk_test.go, epoll_test.go       errors in epoll_test.go
//! 2         disk_test.go                      success; the tests of epoll_test.go are reported as left out
//! ```
//!
//! A native build with plain Go shows whether an error is the user's or a limit of raftbox.

use super::code::BYTE_ORDER_MARK;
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
    /// The compiled WebAssembly. There is none if all tests are left out.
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

const LIMIT_NOTE: &str = "note: this is a limit of raftbox, because plain `go test` compiles this package. \
    raftbox compiles the files for linux/arm64 to WebAssembly, without cgo and assembler. \
    A file with `//go:build !cgo` can replace code that needs cgo";

/// The result of the last attempt.
struct Build {
    module: Option<Vec<u8>>,
    uncompiled: Option<Uncompiled>,
    /// The names of the test files in `module`.
    compiled_files: BTreeSet<String>,
}

impl Toolchain {
    /// Builds the tests that `go test` would run on Linux, except for the files for Linux that do not compile.
    ///
    /// # Errors
    /// If the package does not compile. The failure has the messages of the compiler.
    pub fn build_tests(&self, package: &Package, flags: &Flags) -> Result<Tests, ProgramError> {
        let Build { module, uncompiled, compiled_files } = match self.build_with_linux_tests(package, flags) {
            Ok(build) => build,
            Err(ProgramError(errors)) => {
                let compiles_natively = matches!(self.compile_natively(package, flags, &[]), Some(Ok(_)));
                return Err(ProgramError(if compiles_natively { format!("{errors}\n{LIMIT_NOTE}") } else { errors }));
            }
        };

        let Package { linux, native, has_tests, .. } = package;
        let expected_files = &native.tests | &linux.tests;
        let mut missing_files: Vec<&String> = expected_files.difference(&compiled_files).collect();
        if *has_tests {
            missing_files.extend(native.sources.difference(&linux.sources));
        }
        let mut left_out = Vec::new();
        for file in missing_files {
            let reason = if linux.tests.contains(file) { Reason::Uncompiled } else { Reason::NativeTest };
            left_out.extend(left_out_with_file(package, file, reason));
        }

        // Files that raftbox has left out can have compile errors too, so plain Go checks them. A warning can also
        // mean that files are left out.
        let has_warned = !self.warnings.lock().unwrap_or_else(PoisonError::into_inner).is_empty();
        if module.is_none() || !left_out.is_empty() || has_warned {
            self.compile_natively(package, flags, &["-vet=off"]).transpose()?;
        }
        Ok(Tests { module, uncompiled, left_out })
    }

    /// Compiles the tests with fewer and fewer of the files that only Linux has, until that works.
    fn build_with_linux_tests(&self, package: &Package, flags: &Flags) -> Result<Build, ProgramError> {
        let wasi_files = &package.wasi.tests;
        let linux_files = &package.linux.tests;
        let mut added_files = linux_files - wasi_files;
        let mut uncompiled = None;
        while !added_files.is_empty() {
            let changes = changes_for_linux_tests(package, &added_files)?;
            let errors = match self.compile(BuildKind::Tests, package, flags, &changes) {
                Ok(module) => {
                    let shared_files = wasi_files & linux_files;
                    return Ok(Build {
                        module: Some(module),
                        uncompiled,
                        compiled_files: &shared_files | &added_files,
                    });
                }
                Err(ProgramError(errors)) => errors,
            };

            // Drop the files that the errors name. If they name none, drop all.
            let has_error = |file: &String| errors.contains(&format!("/{file}:"));
            let drops_all = !added_files.iter().any(has_error);
            let reason = super::build::first_error(&errors).to_owned();
            let dropped = uncompiled.get_or_insert(Uncompiled { files: Vec::new(), reason });
            dropped.files.extend(added_files.extract_if(.., |file| drops_all || has_error(file)));
            dropped.files.sort();
        }

        let module = if wasi_files.is_empty() { None } else { Some(self.build(package, flags)?) };
        Ok(Build { module, uncompiled, compiled_files: wasi_files.clone() })
    }

    /// Has plain Go compile a package with its tests. Returns `None` if it has no files for the user's machine.
    fn compile_natively(
        &self,
        package: &Package,
        flags: &Flags,
        extra_flags: &[&str],
    ) -> Option<Result<String, ProgramError>> {
        if package.native.is_empty() {
            return None;
        }
        let null_device = if cfg!(windows) { "NUL" } else { "/dev/null" };
        let mut args = ["test", "-c", "-o", null_device].map(str::to_owned).to_vec();
        args.extend(extra_flags.iter().copied().map(str::to_owned));
        if let Some(file) = &flags.overlay {
            args.push(format!("-overlay={}", file.display()));
        }
        args.extend_from_slice(&flags.build);
        args.extend(package.patterns());
        Some(run_go(&args, self.context(flags), NATIVE))
    }
}

/// Returns the changes that add these test files for Linux to a package, and hide those that only WASI has.
fn changes_for_linux_tests(package: &Package, files: &BTreeSet<String>) -> Result<FileChanges, ProgramError> {
    let mut changes = FileChanges::new();
    for file in package.wasi.tests.difference(&package.linux.tests) {
        changes.insert(file.clone(), String::new());
    }

    // Go would skip a name such as `a_linux_test.go`. The `//line` comment keeps that name in errors and stack traces.
    for file in files {
        let path = package.folder.join(file);
        let text = fs::read_to_string(&path).map_err(|error| ProgramError(format!("{}: {error}", path.display())))?;
        let text =
            format!("//line {}:1\n{}", path.display(), for_all_systems(text.trim_start_matches(BYTE_ORDER_MARK)));
        changes.insert(file.replace("_test.go", "_raftbox_test.go"), text);
    }
    Ok(changes)
}

/// Returns the tests in a file that the build lacks. A file without tests is reported by its own name.
fn left_out_with_file(package: &Package, file: &str, reason: Reason) -> LeftOut {
    let masked = code::masked(&fs::read_to_string(package.folder.join(file)).unwrap_or_default());
    let functions = masked.lines().filter_map(|line| code::identifier(line.strip_prefix("func ")?));
    let test_names = functions.filter(|name| file.ends_with("_test.go") && harness::is_test_name(name));
    let tests: LeftOut = test_names.map(|name| (reason, name.to_owned())).collect();
    if tests.is_empty() { vec![(Reason::NativeSource, file.to_owned())] } else { tests }
}
