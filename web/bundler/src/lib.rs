//! Builds the page: its modules, the JavaScript that goes with them, the built-in scenarios, and the static files.
//!
//! Everything is done by crates and the cargo at hand, and nothing is downloaded: [`build`] runs a cargo within cargo for
//! the modules (profile `web`), has wasm-bindgen write their JavaScript, writes each built-in scenario as a run file that
//! holds its plan, and copies `web/static`. What it leaves in `web/dist` is ready for any static host. The page must load
//! quickly anywhere, so what it loads at first has a budget, over which the build fails ([`check_budget`]).
//!
//! | file | what it makes |
//! |---|---|
//! | `scenarios` | scenarios, lessons and guests, as the page reads them |
//! | `opening` | the film that plays while the page's module is loaded |
//! | `guide` | the scenario guide as a page |
//! | `order` | a module that packs well |
//! | `compress` | compressed copies beside the files |
//! | [`profile`] | the command, optimised for what it does often |
//! | [`release`] | archives and packages |
//!
//! Left out: `wasm-opt`. It takes an eighth off the module, and yet makes what is sent larger: what it has gone over packs
//! worse.

mod compress;
mod guide;
mod opening;
mod order;
pub mod profile;
pub mod release;
mod scenarios;

use anyhow::{Context as _, bail, ensure};
pub use anyhow::{Error, Result};
use raftbox_guest_build::nested::nested_cargo;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::{env, fs};
use wasm_bindgen_cli_support::Bindgen;

const TARGET: &str = "wasm32-unknown-unknown";

/// The most bytes that the page may load at first, all files together, compressed with Brotli: what it takes today, so that it
/// does not grow unseen.
pub const BUDGET: u64 = 730_000;

/// The modules: the package that each is built from, and the name of its files. The first is the page itself.
const MODULES: [(&str, &str); 3] =
    [("raftbox-web", "raftbox"), ("raftbox-web-gate", "gate"), ("raftbox-web-explain", "explain")];

/// What is loaded later, or only one of it: paths that begin so do not count for the budget.
const LATER: [&str; 17] = [
    "gate",
    "guest.js",
    "raft-sandbox",
    "scenarios/",
    "guests/",
    "course",
    "lesson",
    "index",
    "front",
    "explain",
    "computers",
    "guide",
    "embed",
    "article",
    "studio",
    "whole",
    "preview",
];

/// How the module is linked: with its stack pointer exported, since `engine.js` puts it back when a trap unwinds an import.
const LINK_ARGS: [&str; 1] = ["--export=__stack_pointer"];

/// A file of the page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct File {
    /// Its path in `web/dist`.
    pub path: String,
    /// Its size.
    pub bytes: u64,
    /// Its size when it is sent: compressed with Brotli, if that helps.
    pub sent: u64,
}

/// The folder of the workspace.
fn workspace() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.ancestors().nth(2).expect("the package lies in web/bundler").to_owned()
}

/// Where the page is left.
#[must_use]
pub fn dist() -> PathBuf {
    workspace().join("web").join("dist")
}

/// The folder into which cargo builds.
fn target() -> PathBuf {
    let target = env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    target.unwrap_or_else(|| workspace().join("target"))
}

/// Builds the page into a folder, in place of what was there, and returns its files.
///
/// # Errors
/// If the module does not build, or a file cannot be written.
pub fn build(dist: &Path) -> Result<Vec<File>> {
    let built = modules()?;
    let page_module = built.join(file_name(MODULES[0].0));
    let code = fs::read(&page_module).with_context(|| format!("{} cannot be read", page_module.display()))?;
    let guest = raftbox_guest_bytes::BYTES;
    ensure!(
        code.windows(guest.len()).any(|window| window == guest),
        "the page's guest is another than the command's, so that their runs would differ; remove the target folder, and \
         build both again"
    );
    // Built aside and renamed, so that whoever serves the folder never sees half of a page.
    let aside = dist.with_file_name(format!(".dist.{}", std::process::id()));
    let files = page(&built, &aside);
    let done = files.and_then(|files| {
        if dist.exists() {
            fs::remove_dir_all(dist).with_context(|| format!("{} cannot be replaced", dist.display()))?;
        }
        fs::rename(&aside, dist).with_context(|| format!("{} cannot be written", dist.display()))?;
        Ok(files)
    });
    if done.is_err() {
        drop(fs::remove_dir_all(&aside));
    }
    done
}

/// The file that cargo makes of a package.
fn file_name(package: &str) -> String {
    format!("{}.wasm", package.replace('-', "_"))
}

/// Builds the modules, and returns the folder that they are in.
fn modules() -> Result<PathBuf> {
    let workspace = workspace();
    let cargo = env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    // One folder for all profiles of the outer build, and another than its own, which is locked while tests are built.
    let target = std::path::absolute(target().join("web"))?;
    let status = nested_cargo(&cargo)
        .current_dir(&workspace)
        .env("CARGO_ENCODED_RUSTFLAGS", flags(&workspace))
        .args(["build", "--locked", "--lib", "--profile", "web", "--target", TARGET])
        .args(MODULES.iter().flat_map(|(package, _)| ["--package", package]))
        .arg("--target-dir")
        .arg(&target)
        .status()
        .context("cargo does not start")?;
    ensure!(status.success(), "the page's modules do not build ({status}); the errors are above");
    Ok(target.join(TARGET).join("web"))
}

/// The flags of the nested build, in cargo's encoding. Panic messages carry paths, which are to be the same everywhere.
fn flags(workspace: &Path) -> OsString {
    let mut flags = OsString::from("--remap-path-prefix=");
    flags.push(workspace);
    flags.push("=/raftbox");
    // Leptos then compiles each component once, and not once for each place where it stands.
    flags.push("\x1f--cfg=erase_components");
    for argument in LINK_ARGS {
        flags.push("\x1f-Clink-arg=");
        flags.push(argument);
    }
    flags
}

/// Writes all of the page into a folder.
fn page(modules: &Path, folder: &Path) -> Result<Vec<File>> {
    fs::create_dir_all(folder).with_context(|| format!("{} cannot be made", folder.display()))?;
    for (package, name) in MODULES {
        Bindgen::new()
            .input_path(modules.join(file_name(package)))
            .web(true)?
            .typescript(false)
            .remove_producers_section(true)
            .omit_default_module_path(false)
            .out_name(name)
            .generate(folder)
            .with_context(|| format!("wasm-bindgen cannot make the JavaScript of {package}"))?;
        let module = folder.join(format!("{name}_bg.wasm"));
        fs::write(&module, order::ordered(&fs::read(&module)?)?)?;
    }
    strip_scripts(folder)?;
    scenarios::scenarios(&folder.join("scenarios"), &folder.join("guests"))?;
    copy(&workspace().join("web").join("static"), folder)?;
    fs::write(folder.join("opening.json"), opening::opening()?)?;
    fs::write(folder.join("guide.html"), guide::guide(&workspace())?)?;
    let mut files = Vec::new();
    compress::all(folder, "", &mut files)?;
    files.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(files)
}

/// The broken nodes of these names, or all.
fn broken_nodes(names: Option<&[&str]>) -> Result<BTreeMap<String, Vec<u8>>> {
    let checkout = workspace();
    let all = raftbox_mutants::all(&checkout).map_err(Error::msg)?;
    raftbox_mutants::build(&checkout, &all, names).map_err(Error::msg)
}

/// Copies what a folder holds, and all below it.
fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from).with_context(|| format!("{} cannot be read", from.display()))? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_name().to_string_lossy().ends_with(".d.ts") {
            // Types are for whoever changes the scripts.
            continue;
        }
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else if target.exists() {
            bail!("{} would take the place of a file that is built", entry.path().display());
        } else if target.extension().is_some_and(|extension| extension == "js") {
            fs::write(target, without_comments(&fs::read_to_string(entry.path())?))?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

/// Removes the comments from the scripts that wasm-bindgen has written below a folder.
fn strip_scripts(folder: &Path) -> Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            strip_scripts(&path)?;
        } else if path.extension().is_some_and(|extension| extension == "js") {
            fs::write(&path, without_comments(&fs::read_to_string(&path)?))?;
        }
    }
    Ok(())
}

/// A script without the lines that are comments alone: nobody should wait for them.
fn without_comments(script: &str) -> String {
    let mut bare = String::new();
    let mut is_comment = false;
    for line in script.lines() {
        let text = line.trim();
        is_comment |= text.starts_with("/**");
        if !is_comment && !text.starts_with("//") {
            bare.extend([line, "\n"]);
        }
        is_comment &= !text.ends_with("*/");
    }
    bare
}

/// How many bytes the page loads at first, compressed.
fn first_load(files: &[File]) -> u64 {
    let first = files.iter().filter(|file| !LATER.iter().any(|later| file.path.starts_with(later)));
    first.map(|file| file.sent).sum()
}

/// The sizes of all files, a line each, and what is loaded at first.
#[must_use]
pub fn table(files: &[File]) -> String {
    let mut text = format!("{:>9}  {:>9}  file\n", "bytes", "sent");
    for File { path, bytes, sent } in files {
        writeln!(text, "{bytes:>9}  {sent:>9}  {path}").expect("a string takes everything");
    }
    let first = first_load(files);
    writeln!(text, "the page loads {first} bytes at first, compressed; {BUDGET} are allowed")
        .expect("a string takes everything");
    text
}

/// Whether the page is small enough.
///
/// # Errors
/// If it is not.
pub fn check_budget(files: &[File]) -> Result<()> {
    let first = first_load(files);
    ensure!(
        first <= BUDGET,
        "the page loads {first} bytes at first, compressed, and {BUDGET} are allowed; make it smaller"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_are_sent_without_comments() {
        let script = "// What it does.\n\n/**\n * A number.\n * @type {number}\n */\nconst a = 1; // one\n  /** Two. */\n  \
                      const b = (/** @type {number} */ c) => `//${c}`;\n";
        assert_eq!(
            without_comments(script),
            "\nconst a = 1; // one\n  const b = (/** @type {number} */ c) => `//${c}`;\n"
        );
    }

    #[test]
    fn a_page_over_the_budget_is_refused() {
        let file = |path: &str, sent| File { path: path.into(), bytes: 2 * sent, sent };
        let later = file("gate_bg.wasm", BUDGET);
        assert!(check_budget(&[file("a", BUDGET - 1), file("b", 1), later.clone()]).is_ok());
        let error = check_budget(&[file("a", BUDGET), file("b", 1), later]).unwrap_err().to_string();
        let over = BUDGET + 1;
        let expected =
            format!("the page loads {over} bytes at first, compressed, and {BUDGET} are allowed; make it smaller");
        assert_eq!(error, expected);
        assert!(table(&[file("a", 3), file("b", 4)]).contains("the page loads 7 bytes at first"));
    }
}
