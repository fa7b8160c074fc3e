//! The wrapper that cargo calls in place of rustc. It changes the arguments for some crates, and for the linker.

use super::limits::TLS;
use super::patches::PATCHES;
use super::{LINK_FILE, PATHS_FILE, TARGET, keep, run};
use crate::Failure;
use crate::cache::files_below;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::Path;
use std::process::{Command, Stdio};

/// The variable that makes the command a wrapper. Its value is the folder of the build.
pub const FOLDER: &str = "RAFTBOX_RUSTC_FOLDER";

/// Runs the compiler, which is the first argument, and returns its exit code. `variable` reads the environment.
///
/// # Errors
/// If a change does not fit a crate, or the compiler does not start.
pub fn compile(mut args: Vec<String>, variable: &dyn Fn(&str) -> String) -> Result<i32, Failure> {
    let mut rustc = Command::new(args.remove(0));
    let has = |wanted: &str| args.iter().any(|arg| arg == wanted);
    let name = args.iter().skip_while(|arg| *arg != "--crate-name").nth(1).cloned().unwrap_or_default();
    let (is_guest, is_test, is_program) = (has(TARGET), has("--test"), has("bin") || !has("--crate-type"));
    if is_guest && has("--print=cfg") {
        // Cargo chooses dependencies by this answer, and many crates leave theirs out for `wasm32`.
        let answer = run(rustc.args(args).stdin(Stdio::inherit()).stderr(Stdio::inherit()))?;
        let answer = answer.replace("=\"wasm32\"", "=\"wasi\"").replace("=\"wasm\"", "=\"wasi\"");
        return Ok(std::io::stdout().write_all(answer.as_bytes()).is_err().into());
    }
    let [folder, package, version, source] =
        [FOLDER, "CARGO_PKG_NAME", "CARGO_PKG_VERSION", "CARGO_MANIFEST_DIR"].map(variable);
    let (folder, source) = (Path::new(&folder), Path::new(&source));
    // Build scripts call the compiler too, to try it. Only cargo names the crate in the environment.
    let root = args.iter().position(|arg| arg.ends_with(".rs")).filter(|_| variable("CARGO_CRATE_NAME") == name);
    match root {
        Some(root) if TLS.contains(&package.as_str()) && (is_guest || name.starts_with("build_script_")) => {
            let empty = folder.join(format!("empty/{package}-{version}-{name}.rs"));
            keep(&empty, "fn main() {}\n")?;
            backdate(&empty, folder);
            args[root] = empty.to_string_lossy().into_owned();
        }
        Some(root) if is_guest => {
            let (mut sources, full_name) = (source.to_owned(), format!("{package}-{version}"));
            let patch = PATCHES.iter().find(|patch| patch.package == package);
            // The packages of the workspace have relative paths, and stay as they are.
            if let (Some(patch), Ok(file)) = (patch, Path::new(&args[root]).strip_prefix(source)) {
                sources = folder.join(&full_name);
                patch.copy(source, &sources, &version)?;
                files_below(&sources).iter().for_each(|file| backdate(file, folder));
                args[root] = sources.join(file).to_string_lossy().into_owned();
                rustc.arg("--cap-lints=allow");
                args = without(args, "--cap-lints", |_| true);
            }
            rustc.args(remapped(folder, &sources, &full_name));
            match package.as_str() {
                "getrandom" => drop(rustc.arg("--cfg=getrandom_backend=\"custom\"")),
                "reqwest" => args = without(args, "--cfg", |feature| feature.contains("tls")),
                _ => {}
            }
            if is_test {
                // Then the harness can run one test as a process of its own, also one that should panic.
                rustc.env("RUSTC_BOOTSTRAP", &name).arg("-Zpanic-abort-tests");
            }
            if is_program {
                args.push(format!("@{}", folder.join(LINK_FILE).display()));
            }
        }
        _ => {}
    }
    let status = rustc.args(args).status().map_err(|error| Failure(format!("cannot run rustc: {error}")))?;
    Ok(status.code().unwrap_or(1))
}

/// Returns the flags that make a program the same on any machine: wherever Rust, the build and the sources of a package are.
fn remapped(folder: &Path, sources: &Path, name: &str) -> Vec<String> {
    let mut paths = [(folder, "raftbox"), (sources, name)];
    // One can be inside the other, and the last flag that fits wins.
    paths.sort_by_key(|(path, _)| path.as_os_str().len());
    let own = paths.map(|(path, name)| format!("--remap-path-prefix={}={name}", path.display()));
    [format!("@{}", folder.join(PATHS_FILE).display())].into_iter().chain(own).collect()
}

/// Makes a new file older than the build. Otherwise cargo takes it for changed, and compiles its crate again the next time.
fn backdate(file: &Path, folder: &Path) {
    let time = fs::metadata(folder.join(LINK_FILE)).and_then(|about| about.modified());
    drop(time.and_then(|time| File::options().append(true).open(file)?.set_modified(time)));
}

/// Removes a flag wherever its value matches.
fn without(mut args: Vec<String>, flag: &str, matches: impl Fn(&str) -> bool) -> Vec<String> {
    while let Some(place) = args.windows(2).position(|pair| pair[0] == flag && matches(&pair[1])) {
        args.drain(place..place + 2);
    }
    args
}
