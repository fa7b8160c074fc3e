//! Compiles a crate with its code for Linux or Unix, as in production, although the target is WASI.
//!
//! The [wrapper of rustc](crate::wrapper) sets `cfg(unix)` by hand, and replaces the crate `libc` with raftbox's own.
//! Such code does not always compile, so [`compile`] makes several attempts, and keeps the first that works:
//!
//! ```text
//! attempt   extra `cfg`                   result
//! 1         unix, target_os = "linux"     error: raftbox's `libc` lacks a function
//! 2         unix                          success, with a warning that the code for Linux is left out
//! 3         none: plain WASI              not needed
//! ```
//!
//! A crate can also have an [overlay](crate::overlay): a copy of its sources in which each `cfg` for WebAssembly is
//! false. Each system is then tried first with the overlay, and then without.
//!
//! This file is part of the wrapper, so it uses only the standard library.

use crate::edit::files_below;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output};

/// The compiled `rust/unix.rs` in the build folder. It takes the place of the crate `libc`.
pub(crate) const LIBC_FILE: &str = "libraftbox_unix.rlib";
/// The words of the warning about code that does not compile.
pub(crate) const LEFT_OUT: &str = "so raftbox leaves out all code and tests of this crate for";
const UNIX_FLAGS: [&str; 3] = ["-Aexplicit_builtin_cfgs_in_flags", "--cfg=unix", "--cfg=target_family=\"unix\""];
const LINUX_FLAG: &str = "--cfg=target_os=\"linux\"";

/// A system that a crate has code for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum System {
    Linux,
    Unix,
}

/// Returns the path and text of each source of a package. Tests and examples count only for the user's own packages.
pub(crate) fn sources(package_folder: &Path, is_own: bool) -> Vec<(PathBuf, String)> {
    let folders: &[&str] = if is_own { &["src", "tests", "examples"] } else { &["src"] };
    let mut sources = Vec::new();
    for file in folders.iter().flat_map(|folder| files_below(&package_folder.join(folder))) {
        if file.extension().is_some_and(|extension| extension == "rs")
            && let Ok(text) = std::fs::read_to_string(&file)
        {
            sources.push((file, text));
        }
    }
    sources
}

/// Returns the systems that the conditions in these sources name. A dependency that mentions WASI gets none, so that it
/// keeps its code for WASI.
pub(crate) fn systems_to_try(sources: &[(PathBuf, String)], is_own: bool) -> Vec<System> {
    let has_any = |patterns: &[&str]| sources.iter().any(|(_, text)| patterns.iter().any(|part| text.contains(part)));
    let mut systems = Vec::new();
    if !is_own && has_any(&["\"wasi\""]) {
        return systems;
    }
    if has_any(&["= \"linux\"", "=\"linux\""]) {
        systems.push(System::Linux);
    }
    if has_any(&["(unix", " unix)", " unix,", "\"unix\""]) {
        systems.push(System::Unix);
    }
    systems
}

/// Whether a dependency takes WebAssembly for a browser: it leaves out code there, and never mentions WASI.
pub(crate) fn assumes_browser(sources: &[(PathBuf, String)]) -> bool {
    let has = |word: &str| sources.iter().any(|(_, text)| text.contains(word));
    let conditions = [
        r#"not(target_family = "wasm")"#,
        r#"not(target_arch = "wasm32")"#,
        r#"target_arch = "wasm32", not(target_os = "emscripten")"#,
    ];
    conditions.into_iter().any(has) && !has("\"wasi\"")
}

/// Returns the arguments of rustc for a system.
fn arguments_for_system(args: &[String], system: System, build_folder: &Path) -> Vec<String> {
    let mut args = crate::wrapper::without_flag(args.to_vec(), "--extern", |name| name.starts_with("libc="));
    args.push(format!("--extern=libc={}", build_folder.join(LIBC_FILE).display()));
    args.extend(UNIX_FLAGS.map(Into::into));
    if system == System::Linux {
        args.push(LINUX_FLAG.into());
    }
    args
}

/// Returns the first error among rustc's JSON messages, as `FILE:LINE: MESSAGE`. The wrapper has no parser of JSON.
fn first_error(messages: &[u8]) -> Option<String> {
    let messages = String::from_utf8_lossy(messages);
    let error = messages.lines().find(|line| line.contains("\"level\":\"error\""))?;
    let (_, from_message) = error.split_once("\"message\":\"")?;
    let message = from_message.split("\",").next()?.replace("\\\"", "\"");

    // Other spans, such as that of a similar name, can come before the primary one.
    let (up_to_primary_span, _) = error.split_once("\"is_primary\":true")?;
    let (_, from_file) = up_to_primary_span.rsplit_once("\"file_name\":\"")?;
    let file = from_file.split('"').next()?;
    let (_, from_line) = from_file.split_once("\"line_start\":")?;
    let line = from_line.split(',').next()?;
    Some(format!("{file}:{line}: {message}"))
}

/// The ways to compile a crate, beside the one for WASI.
#[derive(Default)]
pub(crate) struct Alternatives {
    pub(crate) systems: Vec<System>,
    pub(crate) overlay: Option<SourceOverlay>,
}

/// The folder of a crate's [overlay](crate::overlay), and the arguments that keep its path out of the program.
pub(crate) struct SourceOverlay {
    pub(crate) folder: PathBuf,
    pub(crate) remap_flags: Vec<String>,
}

/// Returns the exit code of rustc. A signal is an error that ends all attempts. Otherwise the free memory of the
/// user's machine could decide which code is built.
pub(crate) fn exit_code(status: ExitStatus) -> io::Result<i32> {
    status.code().ok_or_else(|| io::Error::other("a signal ended it, perhaps for lack of memory"))
}

/// A call of rustc that has reported errors.
struct FailedAttempt {
    /// `None` stands for plain WASI.
    system: Option<System>,
    output: Output,
}

/// Compiles a crate in the first way that works, and returns the exit code. Only one attempt's messages are printed.
pub(crate) fn compile(
    rustc: &dyn Fn(&[String]) -> Command,
    args: &[String],
    alternatives: &Alternatives,
    build_folder: &Path,
    warns_of_fallback: bool,
) -> io::Result<i32> {
    let mut failures = Vec::new();
    for system in alternatives.systems.iter().copied().map(Some).chain([None]) {
        let args = match system {
            Some(system) => arguments_for_system(args, system, build_folder),
            None => args.to_vec(),
        };
        for overlay in alternatives.overlay.iter().map(Some).chain([None]) {
            let output = match overlay {
                Some(overlay) => run_in_overlay(rustc, &args, overlay)?,
                None => rustc(&args).output()?,
            };
            let code = exit_code(output.status).inspect_err(|_| drop(io::stderr().write_all(&output.stderr)))?;
            if code == 0 {
                if warns_of_fallback {
                    warn_of_fallback(system, &failures);
                }
                io::stderr().write_all(&output.stderr)?;
                return Ok(0);
            }
            failures.push(FailedAttempt { system, output });
        }
    }

    // Every attempt failed. The one with the shortest messages probably shows the real cause.
    let Some(shortest) = failures.iter().min_by_key(|attempt| attempt.output.stderr.len()) else { return Ok(1) };
    io::stderr().write_all(&shortest.output.stderr)?;
    exit_code(shortest.output.status)
}

fn run_in_overlay(
    rustc: &dyn Fn(&[String]) -> Command,
    args: &[String],
    overlay: &SourceOverlay,
) -> io::Result<Output> {
    // Cargo names the main file of a download by its absolute path, which would bypass the overlay.
    let mut args = args.to_vec();
    if let Some(main_file) = args.iter_mut().find(|arg| arg.ends_with(".rs"))
        && let Ok(relative) = Path::new(main_file).strip_prefix(std::env::current_dir()?)
    {
        *main_file = relative.to_string_lossy().into_owned();
    }
    rustc(&args).current_dir(&overlay.folder).args(&overlay.remap_flags).output()
}

/// Says which code is left out, because these attempts failed before the one for `working_system`.
fn warn_of_fallback(working_system: Option<System>, failures: &[FailedAttempt]) {
    let warn = |attempt: &FailedAttempt, lost_targets: &str| {
        let error = first_error(&attempt.output.stderr).unwrap_or_else(|| "a call is missing".into());
        eprintln!("warning: {error}; {LEFT_OUT} {lost_targets}");
    };
    if let Some(attempt) = failures.iter().rfind(|attempt| attempt.system != working_system)
        && let Some(system) = attempt.system
    {
        warn(attempt, &format!("{system:?}"));
    }

    // If the same system has failed before, that was the attempt with the overlay.
    if let Some(attempt) = failures.last()
        && attempt.system == working_system
    {
        warn(attempt, "targets other than WebAssembly");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::write_if_changed;

    #[test]
    fn an_error_has_its_primary_place() {
        let span = |file, line, is_primary| {
            format!(r#"{{"file_name":"{file}","line_start":{line},"is_primary":{is_primary}}}"#)
        };
        let spans = [span("libc.rs", 7, false), span("a.rs", 3, true)].join(",");
        let error = format!(r#"{{"message":"no `f`","level":"error","spans":[{spans}]}}"#);
        assert_eq!(first_error(error.as_bytes()).unwrap(), "a.rs:3: no `f`");
    }

    #[cfg(unix)]
    #[test]
    fn only_an_error_of_the_compiler_leads_to_the_next_system() {
        // The attempt for Unix runs the script. That for WASI has no arguments, and succeeds.
        let compile_with = |script: &str| {
            let rustc = |args: &[String]| {
                let mut shell = Command::new("sh");
                shell.args(["-c", if args.is_empty() { "true" } else { script }]);
                shell
            };
            compile(&rustc, &[], &Alternatives { systems: vec![System::Unix], overlay: None }, Path::new(""), false)
                .ok()
        };
        assert_eq!([compile_with("exit 1"), compile_with("kill -9 $$")], [Some(0), None]);
    }

    #[test]
    fn a_crate_from_before_wasi_assumes_a_browser() {
        let old = r#"#[cfg(all(target_arch = "wasm32", not(target_os = "emscripten")))]"#;
        let texts =
            [old.into(), format!(r#"{old} #[cfg(target_os = "wasi")]"#), r#"#[cfg(target_arch = "wasm32")]"#.into()];
        assert_eq!(texts.map(|text| assumes_browser(&[(PathBuf::new(), text)])), [true, false, false]);
    }

    #[test]
    fn a_crate_is_tried_for_the_systems_that_it_names() {
        let folder = tempfile::tempdir().unwrap();
        let systems_for = |text: &str, is_own| {
            write_if_changed(&folder.path().join("src/a/b.rs"), text).unwrap();
            systems_to_try(&sources(folder.path(), is_own), is_own)
        };
        assert_eq!(systems_for("use std::os::unix::fs;", true), []);
        assert_eq!(systems_for("#[cfg(any(windows, unix))]", false), [System::Unix]);
        assert_eq!(systems_for("#[cfg(unix)] #[cfg(target_os = \"linux\")]", false), [System::Linux, System::Unix]);
        let both = "#[cfg(unix)] #[cfg(target_os = \"wasi\")]";
        assert_eq!([systems_for(both, false), systems_for(both, true)], [vec![], vec![System::Unix]]);
    }
}
