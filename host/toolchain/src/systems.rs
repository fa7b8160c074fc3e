//! Compiles a crate with its code for Linux or Unix, as in production, wherever that code compiles. Otherwise it gets its code for WASI.
//!
//! The wrapper contains this file, so it uses only the standard library.

use crate::edit::files_below;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output};

/// The file in the folder of the build with `rust/unix.rs`, which takes the place of the crate `libc`.
pub(crate) const LIBC_FILE: &str = "libraftbox_unix.rlib";
/// The words of the warning about code that does not compile.
pub(crate) const LEFT_OUT: &str = "so raftbox leaves out all code and tests of this crate for";
const UNIX: [&str; 3] = ["-Aexplicit_builtin_cfgs_in_flags", "--cfg=unix", "--cfg=target_family=\"unix\""];
const LINUX: &str = "--cfg=target_os=\"linux\"";

/// A system that a crate has code for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum System {
    Linux,
    Unix,
}

/// Returns the sources of the package in a folder, each with its text. The tests of a dependency do not count.
pub(crate) fn sources(package: &Path, is_own: bool) -> Vec<(PathBuf, String)> {
    let files = ["src", "tests", "examples"].into_iter().take(if is_own { 3 } else { 1 });
    let files = files.flat_map(|part| files_below(&package.join(part)));
    let files = files.filter(|file| file.extension().is_some_and(|end| end == "rs"));
    files.filter_map(|file| std::fs::read_to_string(&file).ok().map(|text| (file, text))).collect()
}

/// Returns the systems to try for these sources. A dependency that knows WASI keeps its code for that.
pub(crate) fn systems_to_try(sources: &[(PathBuf, String)], is_own: bool) -> Vec<System> {
    let has = |words: &[&str]| sources.iter().any(|(_, text)| words.iter().any(|word| text.contains(word)));
    let systems = [
        (System::Linux, has(&["= \"linux\"", "=\"linux\""])),
        (System::Unix, has(&["(unix", " unix)", " unix,", "\"unix\""])),
    ];
    systems.into_iter().filter(|(_, has_code)| *has_code && (is_own || !has(&["\"wasi\""]))).map(|it| it.0).collect()
}

/// Whether a dependency leaves out code on all of WebAssembly, and does not know WASI.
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
fn arguments(args: &[String], system: System, folder: &Path) -> Vec<String> {
    let mut args = crate::wrapper::without_flag(args.to_vec(), "--extern", |name| name.starts_with("libc="));
    args.push(format!("--extern=libc={}", folder.join(LIBC_FILE).display()));
    args.extend(UNIX.into_iter().chain((system == System::Linux).then_some(LINUX)).map(Into::into));
    args
}

/// Returns the first error among rustc's messages in JSON, after its place.
fn first_error(messages: &[u8]) -> Option<String> {
    let messages = String::from_utf8_lossy(messages);
    let error = messages.lines().find(|line| line.contains("\"level\":\"error\""))?;
    // Other places, such as that of a similar name, can come before the primary one.
    let (_, place) = error.split_once("\"is_primary\":true")?.0.rsplit_once("\"file_name\":\"")?;
    let (file, line) = (place.split('"').next()?, place.split_once("\"line_start\":")?.1.split(',').next()?);
    let message = error.split_once("\"message\":\"")?.1.split("\",").next()?;
    Some(format!("{file}:{line}: {}", message.replace("\\\"", "\"")))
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

/// Returns the exit code of rustc. A signal is an error without a fallback, or the host's free memory could decide which code is built.
pub(crate) fn exit_code(status: ExitStatus) -> io::Result<i32> {
    status.code().ok_or_else(|| io::Error::other("a signal ended it, perhaps for lack of memory"))
}

/// Compiles a crate in the first way that works, and returns the exit code. If `warns`, it says which code is left out.
pub(crate) fn compile(
    rustc: &dyn Fn(&[String]) -> Command,
    args: &[String],
    alternatives: &Alternatives,
    folder: &Path,
    warns: bool,
) -> io::Result<i32> {
    let mut failed: Vec<(Option<System>, Output)> = Vec::new();
    let systems = alternatives.systems.iter().copied().map(Some).chain([None]);
    let overlays = || alternatives.overlay.iter().map(Some).chain([None]);
    for (system, overlay) in systems.flat_map(|system| overlays().map(move |overlay| (system, overlay))) {
        let mut args = system.map_or_else(|| args.to_vec(), |it| arguments(args, it, folder));
        // Cargo names the main file of a download by its whole path, which would bypass the overlay.
        if overlay.is_some()
            && let Some(root) = args.iter_mut().find(|arg| arg.ends_with(".rs"))
            && let Ok(relative) = Path::new(root).strip_prefix(std::env::current_dir()?)
        {
            *root = relative.to_string_lossy().into_owned();
        }
        let mut command = rustc(&args);
        if let Some(SourceOverlay { folder, remap_flags }) = overlay {
            command.current_dir(folder).args(remap_flags);
        }
        let output = command.output()?;
        if exit_code(output.status).inspect_err(|_| drop(io::stderr().write_all(&output.stderr)))? != 0 {
            failed.push((system, output));
            continue;
        }
        let other = failed.iter().rfind(|(one, _)| *one != system);
        let other = other.and_then(|(one, output)| Some((format!("{:?}", (*one)?), output)));
        let same = failed.last().filter(|(one, _)| *one == system);
        let same = same.map(|(_, output)| ("targets other than WebAssembly".into(), output));
        for (whom, output) in other.into_iter().chain(same).filter(|_| warns) {
            let why = first_error(&output.stderr).unwrap_or_else(|| "a call is missing".into());
            eprintln!("warning: {why}; {LEFT_OUT} {whom}");
        }
        return io::stderr().write_all(&output.stderr).map(|()| 0);
    }
    // Every attempt failed. The one with the shortest messages probably shows the real cause.
    let Some((_, shown)) = failed.iter().min_by_key(|(_, one)| one.stderr.len()) else { return Ok(1) };
    io::stderr().write_all(&shown.stderr)?;
    exit_code(shown.status)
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
        let with = |ending: &str| {
            let rustc = |args: &[String]| {
                let mut shell = Command::new("sh");
                shell.args(["-c", if args.is_empty() { "true" } else { ending }]);
                shell
            };
            compile(&rustc, &[], &Alternatives { systems: vec![System::Unix], overlay: None }, Path::new(""), false)
                .ok()
        };
        assert_eq!([with("exit 1"), with("kill -9 $$")], [Some(0), None]);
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
        let of = |text: &str, is_own| {
            write_if_changed(&folder.path().join("src/a/b.rs"), text).unwrap();
            systems_to_try(&sources(folder.path(), is_own), is_own)
        };
        assert_eq!(of("use std::os::unix::fs;", true), []);
        assert_eq!(of("#[cfg(any(windows, unix))]", false), [System::Unix]);
        assert_eq!(of("#[cfg(unix)] #[cfg(target_os = \"linux\")]", false), [System::Linux, System::Unix]);
        let both = "#[cfg(unix)] #[cfg(target_os = \"wasi\")]";
        assert_eq!([of(both, false), of(both, true)], [vec![], vec![System::Unix]]);
    }
}
