//! Finds the packages that need cgo or assembler, before the build. It says who imports them, and how to do without.

use super::code;
use super::edits::MODULES;
use super::linux_files::{ChosenPackage, is_for_others, tags};
use super::listing::ListedPackage;
use std::collections::BTreeMap;

/// Packages that compile without cgo, and then fail when they are used, with what to use instead.
const STUBS: [(&str, &str); 1] = [("github.com/mattn/go-sqlite3", "modernc.org/sqlite")];
/// The tags that Go sets, beside those of other systems.
const SET: [&str; 9] = ["arm64", "cgo", "gc", "gccgo", "ignore", "linux", "unix", "wasip1", "wasm"];

/// How certain it is that a package cannot run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Certainty {
    /// It cannot be built.
    Certain,
    /// It has files for cgo, and none that replace them. The compiler must tell whether the rest needs them.
    Likely,
    /// It can be built, but not used.
    Stub,
}

/// A package that needs native code.
#[derive(Debug)]
pub(super) struct NativeNeed {
    pub(super) path: String,
    pub(super) certainty: Certainty,
    pub(super) text: String,
}

fn is_own_tag(tag: &str) -> bool {
    !SET.contains(&tag) && !is_for_others(tag) && !tag.starts_with("go1.")
}

fn uses_cgo(package: &ListedPackage) -> bool {
    let is_cgo =
        |text: String| text.lines().any(|line| line.trim() == "import \"C\"") && !tags(&text).contains(&"ignore");
    package
        .ignored
        .iter()
        .filter(|file| !is_for_others(file) && !file.ends_with("_test.go"))
        .map(|file| package.read(file))
        .any(is_cgo)
}

/// Whether a package declares a function that it does not define.
fn lacks_a_body(package: &ListedPackage) -> bool {
    let lacks = |text: String| {
        let is_bare =
            |line: &str| line.starts_with("func ") && !line.contains('{') && !line.trim_end().ends_with(['(', ',']);
        !text.contains("//go:linkname") && code::masked(&text).lines().any(is_bare)
    };
    !package.has_assembler() && package.files.iter().map(|file| package.read(file)).any(lacks)
}

/// Returns advice on a tag with which a package imports another no more.
fn way_around(importer: &ListedPackage, imported: &str) -> Option<String> {
    let texts = importer.files.iter().map(|file| importer.read(file));
    let texts = Vec::from_iter(texts.filter(|text| text.contains(&format!("\"{imported}\""))));
    let in_all =
        |tag: &&str| is_own_tag(tag.trim_start_matches('!')) && texts.iter().all(|text| tags(text).contains(tag));
    Some(match tags(texts.first()?).into_iter().find(in_all)?.split_once('!') {
        Some((_, tag)) => format!("with -tags {tag}, {} does not import it", importer.path),
        None => format!("{} imports it only with the tag {}", importer.path, tags(&texts[0]).into_iter().find(in_all)?),
    })
}

/// Returns advice on a tag with which a package has other files.
fn portable_tag(package: &ListedPackage) -> Option<String> {
    let texts =
        Vec::from_iter(package.ignored.iter().filter(|file| !is_for_others(file)).map(|file| package.read(file)));
    let portable = texts.iter().filter(|text| !text.contains("import \"C\""));
    let tag = portable.flat_map(|text| tags(text)).find(|tag| !tag.starts_with('!') && is_own_tag(tag))?;
    Some(format!("with -tags {tag}, it has other files"))
}

fn need(all: &BTreeMap<&str, ChosenPackage<'_>>, chosen: &ChosenPackage<'_>) -> Option<NativeNeed> {
    let (package, linux) = (chosen.package, chosen.linux?);
    let stub = STUBS.iter().find(|(path, _)| *path == package.path);
    let has_replacement = || package.files.iter().any(|file| tags(&package.read(file)).contains(&"!cgo"));
    let (certainty, what) = if MODULES.iter().any(|patch| patch.module == package.module.path) {
        return None;
    } else if stub.is_some() {
        (Certainty::Stub, "cgo")
    } else if !chosen.is_for_linux() && linux.has_assembler() {
        (package.files.is_empty() || lacks_a_body(package)).then_some((Certainty::Certain, "assembler"))?
    } else if package.files.is_empty() {
        uses_cgo(linux).then_some((Certainty::Certain, "cgo"))?
    } else {
        (uses_cgo(linux) && !has_replacement()).then_some((Certainty::Likely, "cgo"))?
    };
    let mut chain =
        Vec::from_iter(std::iter::successors(Some(chosen), |last| all.get(last.importer?)).map(|one| one.package));
    chain.reverse();
    let around = chain.windows(2).rev().find_map(|pair| way_around(pair[0], &pair[1].path));
    let advice = stub
        .map(|(_, other)| format!("{other} works"))
        .into_iter()
        .chain(portable_tag(package).filter(|_| stub.is_none()))
        .chain(around);
    let mut advice = Vec::from_iter(advice);
    if advice.is_empty() && what == "cgo" {
        advice.push(
            "keep your use of C in files with `//go:build cgo`, and replace it in one with `//go:build !cgo`".into(),
        );
    }
    let lines = chain
        .iter()
        .enumerate()
        .filter(|_| chain.len() > 1)
        .map(|(place, one)| format!("\n  {}{}", if place > 0 { "imports " } else { "" }, one.path));
    let lines: String = lines.chain(advice.iter().map(|advice| format!("\n  hint: {advice}"))).collect();
    let path = package.path.clone();
    Some(NativeNeed {
        text: format!("{path} needs {what}, which cannot run in raftbox: it compiles Go to WebAssembly{lines}"),
        path,
        certainty,
    })
}

/// Returns the packages of a build that need native code.
pub(super) fn needs(all: &BTreeMap<&str, ChosenPackage<'_>>) -> Vec<NativeNeed> {
    all.values().filter_map(|chosen| need(all, chosen)).collect()
}
