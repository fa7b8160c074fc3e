//! Finds the tests of a crate that plain `cargo test` runs, but that its build for raftbox may lack.
//!
//! These are its doc tests, and the tests whose `cfg` depends on the platform. `artifacts` collects them, so that a
//! pass can name the tests that did not run. The search follows the `mod` items from the crate's main file, and
//! evaluates each `cfg` for the user's machine. It expands no macro. For example, on Linux:
//!
//! ```text
//! #[test] fn a() {}                    not found: every build has it
//! #[cfg(unix)] #[test] fn b() {}       found: raftbox's build may lack it
//! #[cfg(windows)] #[test] fn c() {}    not found: plain cargo does not run it either
//! ```

use super::tokens::Token::{self, Doc, Group, Text, Word};
use crate::census::{LeftOut, Reason};
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};
use std::fs::read_to_string;
use std::path::{Path, PathBuf};

/// The words after the fence of a code block that rustdoc compiles.
const RUST_FENCE_WORDS: [&str; 6] = ["rust", "should_panic", "no_run", "compile_fail", "edition", "test_harness"];

/// A crate on the user's machine.
pub(super) struct Crate<'a> {
    /// The conditions that hold, as `rustc --print=cfg` writes them.
    pub(super) cfg: Vec<String>,
    pub(super) workspace: &'a Path,
    /// The reason why raftbox runs none of its tests, as for a procedural macro. `None` for an ordinary crate.
    pub(super) reason: Option<Reason>,
}

/// The state that an item inherits from its modules. Its own attributes can change it further.
#[derive(Clone, Default)]
struct ItemScope {
    /// The files of the enclosing modules. The last one has the item.
    files: Vec<PathBuf>,
    /// The folder in which `mod NAME;` finds its file.
    folder: PathBuf,
    /// The path of the enclosing module, such as `log::tests::`.
    module_path: String,
    /// Whether the enclosing module is `mod NAME { … }`, and no file.
    is_in_inline_module: bool,
    /// Whether a `cfg` is false on the user's machine.
    is_disabled: bool,
    /// The reason why raftbox's build can lack the item.
    reason: Option<Reason>,
}

impl ItemScope {
    fn file(&self) -> &Path {
        self.files.last().expect("an item is in a file")
    }
}

/// The effects of the attributes and doc comments of an item, as far as they have been read.
#[derive(Default)]
struct Item {
    scope: ItemScope,
    docs: String,
    /// The value of `#[path = "…"]`.
    path_attribute: Option<String>,
    is_test: bool,
}

impl Item {
    fn new(scope: ItemScope) -> Self {
        Self { scope, ..Self::default() }
    }
}

impl Crate<'_> {
    /// Returns its doc tests, and the tests whose `cfg` depends on the platform. The build may still have the latter.
    pub(super) fn find_possibly_missing_tests(&self, main_file: &Path) -> LeftOut {
        let mut found = Vec::new();
        let scope = ItemScope { folder: main_file.with_file_name(""), reason: self.reason, ..ItemScope::default() };
        self.visit_file(main_file, scope, &mut found);
        found
    }

    fn visit_file(&self, file: &Path, mut scope: ItemScope, found: &mut LeftOut) {
        // The compiler has not seen the modules for other platforms, so they can be missing, broken or form a cycle.
        let Ok(text) = read_to_string(file) else { return };
        let Ok(tokens) = super::tokens::read(&text) else { return };
        if scope.files.iter().any(|outer| outer.canonicalize().ok() == file.canonicalize().ok()) {
            return;
        }
        scope.files.push(file.to_owned());
        scope.is_in_inline_module = false;
        self.visit_items(&tokens, scope, found);
    }

    /// Visits the items in a file or between braces.
    fn visit_items(&self, mut rest: &[Token<'_>], scope: ItemScope, found: &mut LeftOut) {
        // Inner attributes and doc comments belong to `parent`, and outer ones to `next_item`.
        let mut parent = Item::new(scope);
        let mut next_item = None;
        while !rest.is_empty() && !parent.scope.is_disabled {
            let new_item = || Item::new(parent.scope.clone());
            rest = match rest {
                [Doc { text, is_inner }, after @ ..] => {
                    let item = if *is_inner { &mut parent } else { next_item.get_or_insert_with(new_item) };
                    item.docs += &(text.replace("\n *", "\n") + "\n");
                    after
                }
                [Word("#"), Word("!"), Group('[', attribute), after @ ..] => {
                    self.apply_attribute(attribute, &mut parent);
                    after
                }
                [Word("#"), Group('[', attribute), after @ ..] => {
                    self.apply_attribute(attribute, next_item.get_or_insert_with(new_item));
                    after
                }
                _ => {
                    let (tokens, after) = rest.split_at(first_item_len(rest));
                    self.visit_item(tokens, next_item.take().unwrap_or_else(new_item), found);
                    after
                }
            };
        }
        self.add_doc_tests(&parent, "", found);
    }

    /// Visits one item. `tokens` begins after its attributes.
    fn visit_item(&self, tokens: &[Token<'_>], item: Item, found: &mut LeftOut) {
        let (keyword, name) = keyword_and_name(tokens).unwrap_or_default();
        self.add_doc_tests(&item, name, found);
        if item.scope.is_disabled {
            return;
        }

        let body = match tokens.last() {
            Some(Group(_, body)) => Some(&body[..]),
            _ => None,
        };
        match (keyword, body) {
            ("fn", _) => {
                if item.is_test
                    && let Some(reason) = item.scope.reason
                {
                    found.push((reason, item.scope.module_path + name));
                }
            }
            ("mod", _) => self.visit_module(name, body, item, found),
            ("macro_rules", _) | (_, None) => {}
            // For example an `impl`, or the call of a macro such as `cfg_if!`.
            (_, Some(body)) => self.visit_items(body, item.scope, found),
        }
    }

    /// Visits `mod NAME { BODY }`, or the file of `mod NAME;`.
    fn visit_module(&self, name: &str, body: Option<&[Token<'_>]>, module: Item, found: &mut LeftOut) {
        let mut scope = module.scope;
        let explicit_path = match module.path_attribute {
            Some(path) if scope.is_in_inline_module => Some(scope.folder.join(path)),
            Some(path) => Some(scope.file().with_file_name(path)),
            None => None,
        };
        scope.module_path.extend([name, "::"]);
        scope.folder.push(name.trim_start_matches("r#"));

        if let Some(body) = body {
            scope.is_in_inline_module = true;
            scope.folder = explicit_path.unwrap_or(scope.folder);
            self.visit_items(body, scope, found);
        } else if let Some(file) = explicit_path {
            scope.folder = file.with_file_name("");
            self.visit_file(&file, scope, found);
        } else {
            for file in [scope.folder.with_extension("rs"), scope.folder.join("mod.rs")] {
                self.visit_file(&file, scope.clone(), found);
            }
        }
    }

    /// Applies the tokens between `#[` and `]` to an item.
    fn apply_attribute(&self, attribute: &[Token<'_>], item: &mut Item) {
        match attribute {
            [Word(name @ ("cfg" | "cfg_attr")), Group(_, list)] => {
                let mut arguments = split_at_commas(list);
                let condition = arguments.next().unwrap_or_default();
                if self.holds(condition) {
                    if depends_on_platform(condition) {
                        item.scope.reason.get_or_insert(Reason::Cfg);
                    }
                    for conditional_attribute in arguments {
                        self.apply_attribute(conditional_attribute, item);
                    }
                } else if *name == "cfg" {
                    item.scope.is_disabled = true;
                }
            }
            [Word("path"), Word("="), Text(path)] => item.path_attribute = Some((*path).to_owned()),
            [Word("doc"), Word("="), Text(text)] => item.docs += &(text.replace("\\n", "\n") + "\n"),
            [Word("doc"), Word("="), Word("include_str"), Word("!"), Group(_, file)] => {
                if let [Text(file)] = file[..] {
                    item.docs.extend(read_to_string(item.scope.file().with_file_name(file)));
                }
            }
            // For example `test`, `rstest` or `tokio::test(…)`.
            [.., Word(name)] | [.., Word(name), Group(..)] => {
                item.is_test |= name.ends_with("test") || *name == "test_case";
            }
            _ => {}
        }
    }

    /// Evaluates the condition of a `cfg` for a build of tests on the user's machine.
    fn holds(&self, condition: &[Token<'_>]) -> bool {
        match condition {
            [Word("all"), Group(_, list)] => split_at_commas(list).all(|part| self.holds(part)),
            [Word("any"), Group(_, list)] => split_at_commas(list).any(|part| self.holds(part)),
            [Word("not"), Group(_, list)] => !split_at_commas(list).all(|part| self.holds(part)),
            [Word("test" | "doctest" | "true")] => true,
            [Word(name)] => self.cfg.iter().any(|option| option == name),
            [Word(name), Word("="), Text(value)] => self.cfg.contains(&format!("{name}=\"{value}\"")),
            _ => false,
        }
    }

    /// Adds an entry such as `src/log.rs - log::append` for each example in the docs of an item.
    fn add_doc_tests(&self, Item { scope, docs, .. }: &Item, name: &str, found: &mut LeftOut) {
        if scope.is_disabled || docs.is_empty() {
            return;
        }
        let file = scope.file().strip_prefix(self.workspace).unwrap_or(scope.file());
        let test_name = format!("{} - {}{name}", file.display(), scope.module_path);
        for _ in 0..count_examples(docs) {
            found.push((Reason::Doc, test_name.trim_end_matches([':', ' ', '-']).to_owned()));
        }
    }
}

/// Returns the number of tokens in the first item. It ends with `;` or `{…}`, or before an attribute or doc comment.
fn first_item_len(tokens: &[Token<'_>]) -> usize {
    let is_boundary = |pair: &[Token<'_>]| matches!(pair, [Word(";") | Group('{', _), _] | [_, Doc { .. } | Word("#")]);
    match tokens.windows(2).position(is_boundary) {
        Some(last_index) => last_index + 1,
        None => tokens.len(),
    }
}

/// Returns `("fn", "open")` for `pub async fn open() {}`.
fn keyword_and_name<'a>(item: &[Token<'a>]) -> Option<(&'a str, &'a str)> {
    (0..item.len()).find_map(|start| match item[start..] {
        [Word(keyword @ ("fn" | "mod" | "struct" | "enum" | "trait" | "type")), Word(name), ..]
        | [Word(keyword @ "macro_rules"), _, Word(name), ..] => Some((keyword, name)),
        _ => None,
    })
}

fn split_at_commas<'a>(list: &'a [Token<'a>]) -> impl Iterator<Item = &'a [Token<'a>]> {
    list.split(|token| *token == Word(",")).filter(|part| !part.is_empty())
}

fn depends_on_platform(condition: &[Token<'_>]) -> bool {
    condition.iter().any(|token| match token {
        Word(name) => name.starts_with("target_") || ["unix", "windows"].contains(name),
        Group(_, inner) => depends_on_platform(inner),
        Text(_) | Doc { .. } => false,
    })
}

/// Counts the code blocks that rustdoc compiles.
fn count_examples(docs: &str) -> usize {
    // Remove the common indentation, which Markdown would take for a code block.
    let indent = docs.lines().filter_map(|line| line.find(|letter| letter != ' ')).min().unwrap_or(0);
    let lines: Vec<&str> = docs.lines().map(|line| line.get(indent..).unwrap_or_default()).collect();

    let is_example = |event: &Event<'_>| match event {
        Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) if !info.is_empty() => {
            RUST_FENCE_WORDS.iter().any(|word| info.starts_with(word)) && !info.contains("ignore")
        }
        event => matches!(event, Event::Start(Tag::CodeBlock(_))),
    };
    Parser::new(&lines.join("\n")).filter(is_example).count()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::write_if_changed;

    fn found(files: &[(&str, &str)], wanted: Reason) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            write_if_changed(&folder.path().join(name), text).unwrap();
        }
        let cfg = ["unix", "target_pointer_width=\"64\"", "feature=\"on\""].map(Into::into).into();
        let all = Crate { cfg, workspace: folder.path(), reason: None }
            .find_possibly_missing_tests(&folder.path().join("lib.rs"));
        assert!(all.iter().all(|(reason, _)| *reason == wanted), "{all:?}");
        all.into_iter().map(|(_, name)| name).collect()
    }

    #[test]
    fn only_tests_that_this_machine_selects_are_found() {
        let root = r#"
            #[test] #[cfg(target_pointer_width = "64")] fn wide() {}
            #[test] fn plain() {}
            #[cfg(unix)] fn helper() {}
            #[cfg(windows)] #[test] fn other_system() {}
            #[cfg(all(unix, feature = "off"))] #[test] fn other_feature() {}
            #[cfg_attr(not(target_family = "wasm"), tokio::test(start_paused = true))] async fn task() {}
            #[cfg(all(test, unix, feature = "on"))] pub(crate) mod a { mod b; }
            #[path = "x/y.rs"] mod c;
            cfg_if! { if #[cfg(unix)] { #[test] fn chosen() {} } else { #[test] fn other() {} } }"#;
        let inner = "#![cfg(unix)]\n#[test] fn two() {} #[path = \"../x/y.rs\"] mod cycle;";
        let files = [("lib.rs", root), ("a/b/mod.rs", "#[test] fn one() {}"), ("x/y.rs", inner)];
        assert_eq!(found(&files, Reason::Cfg), ["wide", "task", "a::b::one", "c::two", "chosen"]);
    }

    #[test]
    fn only_examples_in_rust_are_doc_tests() {
        let root = "#![doc = include_str!(\"README.md\")]
            /// ```text\n/// ```\n/// ```rust,ignore\n/// ```\n// ```\nstruct A;
            impl A {\n/// ```should_panic\n/// ```\n///\n///     indented();\npub const fn twice() {} }
            /// ```\n/// ```\n#[cfg(windows)] fn other() {}";
        let files = [("lib.rs", root), ("README.md", "```\nrun();\n```\n```sh\n```")];
        assert_eq!(found(&files, Reason::Doc), ["lib.rs - twice", "lib.rs - twice", "lib.rs"]);
    }
}
