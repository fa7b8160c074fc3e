//! Tests that nothing becomes public API by accident.
//!
//! The crate `raftbox` must export single names, and no globs or whole modules of other crates. Each exported item and
//! method is either `#[doc(hidden)]` or *guarded*: `tests/released/api` pins its signature. The *layers* are the
//! internal crates that `host/src/api` re-exports for compatibility. They get no new names at all.

use super::outline::{Name, Outline};
use super::tidy::{code, sources};
use std::collections::BTreeSet;

/// The crates that define exported items, with their folders.
const CRATES: [(&str, &str); 11] = [
    ("raftbox", "host/src"),
    ("raftbox_abi", "node-guest/abi/src"),
    ("raftbox_check", "host/check/src"),
    ("raftbox_event", "host/event/src"),
    ("raftbox_explain", "host/explain/src"),
    ("raftbox_gate", "host/gate/src"),
    ("raftbox_observe", "host/observe/src"),
    ("raftbox_programs", "host/programs/src"),
    ("raftbox_scenario", "host/scenarios/src"),
    ("raftbox_sim", "host/sim/src"),
    ("raftbox_tools", "host/tools/src"),
];

/// The number of names that `raftbox` exports from its layers, hidden ones included.
const NAMES_OF_LAYERS: usize = 686;

fn outline() -> Outline {
    let mut outline = Outline::default();
    for (name, folder) in CRATES {
        for (path, text) in sources(folder) {
            let file = path[folder.len()..].trim_end_matches(".rs").trim_end_matches("/lib");
            outline.read(&format!("{name}{}", file.replace('/', "::")), &text);
        }
    }
    outline
}

/// Returns the items and methods that `tests/released/api` lists, by the paths of their definitions.
fn guarded(outline: &Outline) -> BTreeSet<String> {
    let mut listed = BTreeSet::new();
    for (_, text) in sources("tests/released/api") {
        let Some((_, list)) = text.split_once("\nreleased! {") else { continue };
        let (mut module, mut owner) = (String::new(), String::new());
        for (_, line) in code(list) {
            let indent = line.len() - line.trim_start().len();
            let line = line.trim_start().replace("const fn", "fn");
            let Some((keyword, rest)) = line.split_once([' ', '[']) else { continue };
            // Skips the generic parameters in a line such as `struct[T] Name<T>`.
            let rest =
                if line[keyword.len()..].starts_with('[') { rest.split_once("] ").unwrap_or_default().1 } else { rest };
            let names = rest.split([':', '<', '[', '(', '{', '=', ';']).next().unwrap().split(',').map(str::trim);
            for name in names {
                // The indentation tells a module from its items, and an item from its methods and constants.
                match (indent, keyword) {
                    (4, "mod") => module = rest.trim_end_matches(" {").to_owned(),
                    (8, _) => {
                        owner = outline.definition(&format!("{module}::{name}"));
                        listed.insert(owner.clone());
                    }
                    (12, "fn" | "const") => drop(listed.insert(format!("{owner}::{name}"))),
                    _ => {}
                }
            }
        }
    }
    listed
}

/// Returns the exports that break a rule.
fn mistakes(outline: &Outline) -> BTreeSet<String> {
    let (guarded, members) = (guarded(outline), outline.documented_members());
    let mut mistakes = BTreeSet::new();
    // Each module to visit comes with whether it is hidden, or inside a hidden one.
    let mut modules = vec![("raftbox".to_owned(), false), ("raftbox_abi".to_owned(), false)];
    while let Some((module, is_in_hidden)) = modules.pop() {
        for Name { name, is_hidden, .. } in outline.names(&module).filter(|name| name.is_public) {
            let (path, is_hidden) = (format!("{module}::{name}"), is_in_hidden || *is_hidden);
            let defined = outline.definition(&path);
            if name == "*" {
                mistakes.insert(format!("{path} is a glob"));
            } else if !outline.is_module(&defined) {
                let members = members.get(&defined).into_iter().flatten().map(|member| format!("{defined}::{member}"));
                let missing = members.chain([defined.clone()]).filter(|item| !is_hidden && !guarded.contains(item));
                mistakes.extend(
                    missing.map(|item| format!("{item} needs #[doc(hidden)], or a line in tests/released/api")),
                );
            } else if defined.split("::").next() == module.split("::").next() {
                modules.push((defined, is_hidden));
            } else {
                mistakes.insert(format!("{path} is the whole module {defined}"));
            }
        }
    }
    mistakes
}

/// Counts the public names in a module of `host/src/api` and in its inner modules.
fn count_names(outline: &Outline, module: &str) -> usize {
    let mut count = 0;
    for name in outline.names(module).filter(|name| name.is_public) {
        let path = format!("{module}::{}", name.name);
        count += if outline.is_module(&path) { count_names(outline, &path) } else { 1 };
    }
    count
}

#[test]
fn the_layers_get_no_new_names() {
    let mut outline = outline();
    let advice = "the layers are kept for compatibility: remove no name, and add new features to `Cluster` or `Test`";
    assert_eq!(count_names(&outline, "raftbox::api"), NAMES_OF_LAYERS, "{advice}");

    outline.read("raftbox::api::event::trace", "#[doc(hidden)]\npub use raftbox_event::planted::New;");
    assert_eq!(count_names(&outline, "raftbox::api"), NAMES_OF_LAYERS + 1, "a hidden name counts too");
}

#[test]
fn exports_are_single_names_and_guarded() {
    let mistakes = Vec::from_iter(mistakes(&outline()));
    assert!(mistakes.is_empty(), "{}", mistakes.join("\n"));
}

#[test]
fn a_glob_a_module_a_new_name_and_a_new_method_are_found() {
    let mut outline = outline();
    let before = mistakes(&outline);
    outline.read("raftbox::api::event", "pub use raftbox_event::{codec::*, planted::New, trace as all};");
    let planted = "use crate::trace::Digest as Hash;
pub struct New;
impl Hash {
    pub fn documented() {}
    #[doc(hidden)]
    pub fn hidden() {}
}
pub struct Trace;
impl Trace {
    pub fn of_an_internal_namesake() {}
}";
    outline.read("raftbox_event::planted", planted);
    let expected = [
        "raftbox::api::event::* is a glob",
        "raftbox::api::event::all is the whole module raftbox_event::trace",
        "raftbox_event::planted::New needs #[doc(hidden)], or a line in tests/released/api",
        "raftbox_event::trace::Digest::documented needs #[doc(hidden)], or a line in tests/released/api",
    ];
    assert_eq!(Vec::from_iter(&mistakes(&outline) - &before), expected);
}
