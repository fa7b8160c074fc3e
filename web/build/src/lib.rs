//! Builds the code of the page: its modules, the JavaScript that goes with them, the static files, and the manual.
//!
//! Crates and the cargo at hand do all the work, and no tool is downloaded. This crate does not use the library `raftbox`, so
//! `cargo install --features full` need not compile that a second time. The command adds the page's data itself.
//!
//! | file | purpose |
//! |---|---|
//! | [`archive`] | the page and the broken nodes as one file, for the command |
//! | `compact` | scripts and style sheets without their comments |
//! | `header` | the header of all pages |
//! | `imports` | shorter names for a module's imports |
//! | [`kept`] | the results of slow steps |
//! | `manual` | the Markdown files of the repository as pages, with the index of their search |
//! | `order` | a module that packs well |
//! | [`script`] | the interpreter of scripts |
//!
//! Left out: `wasm-opt`. It takes an eighth off the module, but the result compresses worse, so more bytes are sent.

pub mod archive;
mod compact;
mod header;
mod imports;
mod kept;
mod manual;
mod order;
pub mod script;

use anyhow::{Context as _, Error, Result, bail, ensure};
pub use kept::kept;
use raftbox_guest_build::nested::nested_cargo;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs};
use wasm_bindgen_cli_support::Bindgen;

const TARGET: &str = "wasm32-unknown-unknown";

/// The modules: the package that each is built from, and the name of its files. The first is the page itself.
const MODULES: [(&str, &str); 4] = [
    ("raftbox-web", "raftbox"),
    ("raftbox-web-analysis", "gate"),
    ("raftbox-web-intro", "explain"),
    ("raftbox-web-worker", "worker"),
];

/// The code that [`bind`] runs. The version of wasm-bindgen is in the modules.
const SOURCES: [&str; 3] = [include_str!("lib.rs"), include_str!("imports.rs"), include_str!("order.rs")];

/// The flags of the compiler. They name no folder, so all checkouts with one target folder share the crates of others.
const FLAGS: [&str; 2] = [
    // Leptos then compiles each component once, and not once for each place where it stands.
    "--cfg=erase_components",
    // `engine.js` puts the stack pointer back when a trap unwinds an import.
    "-Clink-arg=--export=__stack_pointer",
];

/// The checkout that contains the current folder, or else the one that this was built in. Checkouts that share a target folder
/// also share this program.
#[must_use]
pub fn workspace() -> PathBuf {
    let current = env::current_dir().unwrap_or_default();
    let checkout = current.ancestors().find(|folder| folder.join("web/build/Cargo.toml").is_file());
    checkout.unwrap_or(raftbox_mutants::here()).to_owned()
}

/// The folder into which cargo builds.
#[must_use]
pub fn target() -> PathBuf {
    let target = env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    target.unwrap_or_else(|| workspace().join("target"))
}

/// Writes the code of the page into a folder.
///
/// # Errors
/// If a module does not build, or a file cannot be written.
pub fn code(folder: &Path) -> Result<()> {
    let modules = modules()?;
    let paths = MODULES.map(|(package, _)| modules.join(file_name(package)));
    let [page, gate, explain, worker] =
        paths.map(|path| fs::read(&path).with_context(|| format!("{} cannot be read", path.display())));
    let page = page?;
    let guest = raftbox_guest_bytes::BYTES;
    ensure!(
        page.windows(guest.len()).any(|window| window == guest),
        "the page's guest is another than the command's, so that their runs would differ; remove the target folder, and \
         build both again"
    );
    let input = ([page, gate?, explain?, worker?], SOURCES);
    copy(&kept("bound", &input, |folder| bind(&modules, folder))?, folder)?;
    copy(&workspace().join("web").join("static"), folder)?;
    copy(&workspace().join("web").join("pictures"), &folder.join("pictures"))?;
    header::insert_into_pages(folder)?;
    script::write(folder)?;
    manual::write(&workspace(), folder)
}

/// Writes the modules, made small, and their JavaScript into a folder.
fn bind(modules: &Path, folder: &Path) -> Result<()> {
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
        let [module, script] = ["_bg.wasm", ".js"].map(|end| folder.join([name, end].concat()));
        let (bytes, text) = imports::shortened(&order::ordered(&fs::read(&module)?)?, fs::read_to_string(&script)?)?;
        fs::write(module, bytes)?;
        fs::write(script, text)?;
    }
    Ok(())
}

/// Builds the broken nodes of these names, or all. Returns the description of each one's bug, and its module.
///
/// # Errors
/// If one of them does not build.
pub fn broken_nodes(names: Option<&[&str]>) -> Result<BTreeMap<String, (String, Vec<u8>)>> {
    let all = raftbox_mutants::all(&workspace()).map_err(Error::msg)?;
    let mut built = raftbox_mutants::build(&workspace(), &all, names).map_err(Error::msg)?;
    let described =
        all.into_iter().filter_map(|node| Some((node.name.clone(), (node.about, built.remove(&node.name)?))));
    Ok(described.collect())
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
    let outer_target = std::path::absolute(target())?;
    let target = outer_target.join("web");
    let status = nested_cargo(&cargo)
        .current_dir(&workspace)
        .env(raftbox_guest_build::OUTER_TARGET_DIR, &outer_target)
        .env("CARGO_ENCODED_RUSTFLAGS", FLAGS.join("\x1f"))
        .args(["build", "--locked", "--lib", "--profile", "web", "--target", TARGET])
        .args(MODULES.iter().flat_map(|(package, _)| ["--package", package]))
        .arg("--target-dir")
        .arg(&target)
        .status()
        .context("cargo does not start")?;
    ensure!(status.success(), "the page's modules do not build ({status}); the errors are above");
    Ok(target.join(TARGET).join("web"))
}

/// Copies what a folder holds, and all below it. Scripts and style sheets lose their comments.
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
            fs::write(target, compact::without_comments(&fs::read_to_string(entry.path())?))?;
        } else if target.extension().is_some_and(|extension| extension == "css") {
            fs::write(target, compact::style_sheet(&fs::read_to_string(entry.path())?))?;
        } else {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
