//! Builds Go programs and tests with DWARF, the debug information that raftbox's debugger reads.
//!
//! Go emits none for WebAssembly. So raftbox builds a compiler and a linker of its own, once for each Go. It takes the
//! sources that come with Go, and applies the text edits in `debugger.edits`. Go's flag `-toolexec` then starts a small
//! program, `toolexec.go`, which runs these tools in place of the usual ones. If the edits do not fit a version of Go,
//! only the debugger is lost.
//!
//! The standard library is most of a program, and the usual build has compiled it already. So the debugger shares that
//! code, which has no DWARF, unless the user wants to follow its lines. The other packages get a *mark*: a flag that
//! chooses raftbox's compiler, and that gives them entries of their own in Go's cache.

use super::command::{BuildKind, GoContext, LINUX, NATIVE, WASI, run_go};
use super::edits::edit_list;
use super::flags::Flags;
use super::listing::Listing;
use super::overlay::EditedLibrary;
use super::{Package, Toolchain};
use crate::debug::{DebugBuild, SourcePackage, Variant};
use crate::edit::write_if_changed;
use crate::edit_list::EditList;
use raftbox_programs::ProgramError;
use raftbox_sim::cache;
use std::env::consts::EXE_EXTENSION;
use std::fs::File;
use std::path::{Path, PathBuf};

pub(super) const EDITS: EditList<'_> = edit_list!("debugger.edits");
/// The group of those edits that the debugger needs. The other one only saves time.
const FEATURE: &str = "the debugger";
const TOOLEXEC_SOURCE: &str = include_str!("../../go/toolexec.go");

/// The packages without the optimiser: the named ones, the user's modules, and each package with `raft` in its path.
const UNOPTIMISED_PATTERNS: [&str; 3] = ["", "work=", "...raft...="];
/// `-l` also switches inlining off. Otherwise the debugger would miss variables of inlined calls and closures.
const UNOPTIMISED_FLAGS: &str = "-N -l";

impl Toolchain {
    /// Builds the program of a package, or its tests, for the debugger. It will follow the lines of each file whose
    /// name contains one of `included`.
    ///
    /// # Errors
    /// If the edits of the compiler do not fit this Go, or the package does not compile.
    pub fn build_for_debugger(
        &self,
        package: &Package,
        user_flags: &Flags,
        is_test: bool,
        variant: Variant,
        included: &[String],
    ) -> Result<DebugBuild, ProgramError> {
        // A mark would replace the user's own flags for the compiler.
        let has_compiler_flags =
            user_flags.build.iter().chain([&self.default_flags]).any(|flag| flag.contains("-gcflags"));
        let shares_library = !has_compiler_flags && !self.includes_library(included, user_flags)?;

        let mut flags = user_flags.clone();
        flags.build.extend(build_flags(&self.prepare_toolexec()?, variant, shares_library));

        let (kind, module) = if is_test {
            (BuildKind::Tests, self.build_tests(package, &flags)?.module.unwrap_or_default())
        } else {
            (BuildKind::Program, self.build_program(package, &flags)?)
        };

        let mut listing = Listing::new();
        self.list(&package.patterns(), kind, user_flags, LINUX, &mut listing)?;
        let mut packages = Vec::new();
        for listed in listing.into_values() {
            // The modules of the workspace have no version.
            let is_own = listed.module.version.is_empty();
            // The generated `main` of tests has a path in Go's cache.
            let go_files = Vec::from_iter(listed.files.into_iter().filter(|name| !Path::new(name).is_absolute()));
            packages.push(SourcePackage { name: listed.path, folder: listed.folder, is_own, go_files });
        }
        Ok(DebugBuild { module, usual_module: None, workspace: None, packages })
    }

    /// Whether the name of a file of the standard library contains one of these texts.
    fn includes_library(&self, included: &[String], flags: &Flags) -> Result<bool, ProgramError> {
        // raftbox's edits switch on some of the ignored files.
        const FILE_NAMES: &str = "-f={{range .GoFiles}}src/{{$.ImportPath}}/{{.}} {{end}}\
            {{range .IgnoredGoFiles}}src/{{$.ImportPath}}/{{.}} {{end}}";

        if included.is_empty() {
            return Ok(false);
        }
        let names = run_go(&["list", "-e", FILE_NAMES, "std"].map(str::to_owned), self.context(flags), WASI)?;
        Ok(included.iter().any(|part| names.contains(part)))
    }

    /// Builds the compiler, the linker and the program that starts them, unless the cache has them. Returns that
    /// program.
    fn prepare_toolexec(&self) -> Result<PathBuf, ProgramError> {
        let go = &self.go.installation;
        let key = format!("{} {} {} {TOOLEXEC_SOURCE}", go.version, go.root.display(), EDITS.text);
        let name = format!("debugger-{:016x}", xxhash_rust::xxh3::xxh3_64(key.as_bytes()));
        let folder = self.output_folder.with_file_name(name);

        // Another process may be building them. Some file systems have no locks.
        write_if_changed(&folder.join("toolexec.go"), TOOLEXEC_SOURCE).map_err(ProgramError)?;
        let _lock = File::create(folder.join("lock")).inspect(|lock| drop(lock.lock()));
        cache::mark_used(&folder);

        // This program is built last, so it also shows that the other two are complete.
        let toolexec = folder.join("toolexec").with_extension(EXE_EXTENSION);
        if toolexec.exists() {
            return Ok(toolexec);
        }

        let context = GoContext { folder: Some(&folder), root: Some(&go.root), gopath: None };
        let edited = EditedLibrary::of_tools(&go.root, EDITS, context)?;
        if let Some(miss) = edited.misses.iter().find(|miss| miss.lost_feature.as_deref() == Some(FEATURE)) {
            return Err(ProgramError(format!("the debugger does not fit {}: {miss}", go.version)));
        }
        let overlay = edited.write(&folder)?;

        eprintln!("building Go's compiler and linker for the debugger; this happens once");
        let build = |args: &[&str]| {
            let all_args = ["build", "-mod=readonly", "-pgo=off", "-ldflags=-w", "-o", "."].iter().chain(args);
            let result = run_go(&Vec::from_iter(all_args.map(|arg| (*arg).to_owned())), context, NATIVE);
            result.map_err(|ProgramError(errors)| {
                ProgramError(format!("the debugger does not fit {}:\n{errors}", go.version))
            })
        };
        build(&["-gcflags=cmd/...=-dwarf=false", "-overlay", &overlay.to_string_lossy(), "cmd/compile", "cmd/link"])?;
        build(&["toolexec.go"])?;
        Ok(toolexec)
    }
}

/// Returns the flags of a build with the tools beside `toolexec`. Of several `-gcflags`, the last one that fits counts.
fn build_flags(toolexec: &Path, variant: Variant, shares_library: bool) -> Vec<String> {
    let folder_name = toolexec.parent().and_then(Path::file_name).unwrap_or_default();
    let mark = format!("-env=RAFTBOX_TOOLS={}", folder_name.display());

    let packages = if shares_library { "marked" } else { "all" };
    let mut flags = vec![format!("-toolexec={} {packages}", quoted_for_go(toolexec))];
    if shares_library {
        flags.extend([format!("-gcflags=all={mark}"), "-gcflags=std=".into(), format!("-gcflags={mark}")]);
    }
    if variant == Variant::Unoptimised {
        flags.extend(UNOPTIMISED_PATTERNS.map(|pattern| format!("-gcflags={pattern}{mark} {UNOPTIMISED_FLAGS}")));
    }
    flags
}

/// Quotes a path for a flag that Go splits at spaces. Go knows no escapes there.
fn quoted_for_go(path: &Path) -> String {
    let path = path.to_string_lossy();
    if path.contains('\'') { format!("\"{path}\"") } else { format!("'{path}'") }
}
