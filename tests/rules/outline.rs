//! A small name resolver for Rust sources. `exports.rs` uses it to find the items that the crate `raftbox` exports.
//!
//! For example, if the module `a` has `pub use crate::b::Thing;`, the definition of `my_crate::a::Thing` is
//! `my_crate::b::Thing`.
//!
//! The parser relies on rustfmt's layout, and does not expand macros. Rustdoc's JSON has the same facts, but it needs a
//! nightly compiler and another build.

use super::tidy::code;
use std::collections::BTreeMap;

/// A name that a module defines or imports.
pub(crate) struct Name {
    pub(crate) name: String,
    pub(crate) is_public: bool,
    /// Whether it has `#[doc(hidden)]`.
    pub(crate) is_hidden: bool,
    origin: Origin,
}

/// How a name gets into a module. [`Outline::resolve`] relies on the order: from most to least likely to be a module.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Module,
    /// A `use` of this path.
    Import(String),
    Item,
}

/// An `impl` block without a trait.
struct Impl {
    module: String,
    /// The type, as the block names it.
    owner: String,
    /// Its methods and constants that are public and not hidden.
    documented: Vec<String>,
}

/// The modules of some crates.
#[derive(Default)]
pub(crate) struct Outline {
    modules: BTreeMap<String, Vec<Name>>,
    impls: Vec<Impl>,
}

impl Outline {
    /// Adds the source of a module.
    pub(crate) fn read(&mut self, module: &str, text: &str) {
        for Item { head, body, is_public, is_hidden } in items(text) {
            let names = self.modules.entry(module.into()).or_default();
            let mut add = |name: &str, origin| names.push(Name { name: name.into(), is_public, is_hidden, origin });
            match head.split([' ', '<']).next().unwrap() {
                "use" => {
                    for import in imports(&format!("{} {body}", &head["use".len()..])) {
                        let path = import.split(" as ").next().unwrap();
                        add(import.rsplit([' ', ':']).next().unwrap(), Origin::Import(path.into()));
                    }
                }
                "mod" => {
                    add(name_in(&head), Origin::Module);
                    self.read(&format!("{module}::{}", name_in(&head)), &body);
                }
                "impl" if !is_hidden && !head.contains(" for ") => {
                    let members = items(&body).into_iter().filter(|member| member.is_public && !member.is_hidden);
                    let documented = members.map(|member| name_in(&member.head).to_owned()).collect();
                    let owner = without_generics(&head).split(' ').nth(1).unwrap().to_owned();
                    self.impls.push(Impl { module: module.into(), owner, documented });
                }
                "const" | "enum" | "fn" | "static" | "struct" | "trait" | "type" => add(name_in(&head), Origin::Item),
                _ => {}
            }
        }
    }

    pub(crate) fn names(&self, module: &str) -> impl Iterator<Item = &Name> {
        self.modules.get(module).into_iter().flatten()
    }

    pub(crate) fn is_module(&self, definition: &str) -> bool {
        self.modules.contains_key(definition)
    }

    /// Follows the imports in a path that begins with a crate.
    pub(crate) fn definition(&self, path: &str) -> String {
        self.resolve("", path)
    }

    /// Returns the documented methods and constants of all types, by the definitions of the types.
    pub(crate) fn documented_members(&self) -> BTreeMap<String, Vec<&String>> {
        let mut members = BTreeMap::<_, Vec<_>>::new();
        for Impl { module, owner, documented } in &self.impls {
            members.entry(self.resolve(module, owner)).or_default().extend(documented);
        }
        members
    }

    /// Returns the definition of a path that is written in a module.
    fn resolve(&self, module: &str, path: &str) -> String {
        let mut segments = path.split("::").enumerate().peekable();
        let mut resolved = module.to_owned();
        while let Some((index, segment)) = segments.next() {
            // A module and a function can have one name. Only the last segment can mean the function.
            let named = self.names(&resolved).filter(|name| name.name == segment);
            let origins = named.map(|name| &name.origin);
            let origin = if segments.peek().is_none() { origins.max() } else { origins.min() };
            resolved = match (segment, origin) {
                ("self", _) => resolved,
                ("super", _) => resolved.rsplit_once("::").unwrap().0.into(),
                ("crate", _) => resolved.split("::").next().unwrap().into(),
                (_, Some(Origin::Import(path))) if path != segment => self.resolve(&resolved, path),
                (_, None) if index == 0 => segment.into(),
                _ => format!("{resolved}::{segment}"),
            };
        }
        resolved
    }
}

/// An item of a module or an `impl` block.
struct Item {
    /// The first line, without the visibility.
    head: String,
    /// The indented lines below it, one level further left.
    body: String,
    is_public: bool,
    is_hidden: bool,
}

/// Splits source text into its items. Each begins at a line without indentation.
fn items(text: &str) -> Vec<Item> {
    let mut items = Vec::<Item>::new();
    let mut is_hidden = false;
    let mut is_in_attribute = false;
    for (_, line) in code(text) {
        if line.starts_with('#') {
            is_hidden |= line == "#[doc(hidden)]";
            is_in_attribute = true;
        } else if line.starts_with(char::is_alphabetic) && line != "where" {
            let head = if line.starts_with("pub") { line.split_once(' ').unwrap_or_default().1 } else { line };
            let head = head.replace("const fn ", "fn ");
            items.push(Item { head, body: String::new(), is_public: line.starts_with("pub "), is_hidden });
            is_hidden = false;
            is_in_attribute = false;
        } else if !is_in_attribute
            && let Some(item) = items.last_mut()
            && let Some(line) = line.strip_prefix("    ")
        {
            item.body.extend([line, "\n"]);
        }
    }
    items
}

/// Returns the name behind the keyword of an item.
fn name_in(head: &str) -> &str {
    head.split([' ', '<', '(', ':', ';']).nth(1).unwrap()
}

/// Turns `impl<T> Foo<T> {` into `impl Foo {`.
fn without_generics(head: &str) -> String {
    let mut depth = 0;
    let is_outside = |letter: &char| {
        depth += i32::from(*letter == '<') - i32::from(*letter == '>');
        depth == 0 && *letter != '>'
    };
    head.replace("->", "").chars().filter(is_outside).collect()
}

/// Turns `a::{self, b as c};` into `a` and `a::b as c`.
fn imports(tree: &str) -> Vec<String> {
    let mut found = Vec::new();
    let mut prefixes = Vec::new();
    for part in tree.split_inclusive(['{', '}', ',', ';']) {
        let path = part.trim_end_matches(['{', '}', ',', ';']).trim();
        if part.ends_with('{') {
            prefixes.push(path);
        } else if !path.is_empty() {
            found.push((prefixes.concat() + path).replace("::self", ""));
        }
        if part.ends_with('}') {
            prefixes.pop();
        }
    }
    found
}
