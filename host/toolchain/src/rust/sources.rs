//! Finds the tests that plain `cargo test` runs, and that a program for raftbox can lack. It reads the modules of a crate, and expands no macro.

use super::tokens::Token::{self, Doc, Group, Text, Word};
use crate::census::{LeftOut, Reason};
use pulldown_cmark::{CodeBlockKind, Event, Parser, Tag};
use std::fs::read_to_string;
use std::path::{Path, PathBuf};

/// A crate on the user's machine.
pub(super) struct Crate<'a> {
    /// The conditions that hold, as `rustc --print=cfg` writes them.
    pub(super) cfg: Vec<String>,
    pub(super) workspace: &'a Path,
    /// The reason why none of its tests runs.
    pub(super) reason: Option<Reason>,
}

/// The surroundings of an item, with the effects of its attributes.
#[derive(Clone, Default)]
struct ItemScope {
    /// Its file, after those of the enclosing modules.
    files: Vec<PathBuf>,
    /// The folder with the files of its modules.
    folder: PathBuf,
    /// The names of the enclosing modules, each with `::`.
    prefix: String,
    is_inline: bool,
    /// Whether the user's machine lacks it too.
    is_off: bool,
    /// The reason why raftbox can lack it.
    reason: Option<Reason>,
}

impl ItemScope {
    fn file(&self) -> &Path {
        self.files.last().expect("an item is in a file")
    }
}

/// The attributes of an item so far.
#[derive(Default)]
struct Item {
    scope: ItemScope,
    docs: String,
    path: Option<String>,
    is_test: bool,
}

fn parts<'a>(list: &'a [Token<'a>]) -> impl Iterator<Item = &'a [Token<'a>]> {
    list.split(|token| *token == Word(",")).filter(|part| !part.is_empty())
}

/// Whether a condition depends on the machine.
fn names_machine(condition: &[Token<'_>]) -> bool {
    condition.iter().any(|token| match token {
        Word(name) => name.starts_with("target_") || ["unix", "windows"].contains(name),
        Group(_, inner) => names_machine(inner),
        Text(_) | Doc(..) => false,
    })
}

/// Counts the examples that rustdoc compiles.
fn examples(docs: &str) -> usize {
    const RUST: [&str; 6] = ["rust", "should_panic", "no_run", "compile_fail", "edition", "test_harness"];
    let indents = docs.lines().filter_map(|line| line.find(|letter| letter != ' '));
    let indent = indents.min().unwrap_or(0);
    let text = Vec::from_iter(docs.lines().map(|line| line.get(indent..).unwrap_or_default())).join("\n");
    let is_example = |event: &Event<'_>| match event {
        Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(info))) if !info.is_empty() => {
            RUST.iter().any(|word| info.starts_with(word)) && !info.contains("ignore")
        }
        event => matches!(event, Event::Start(Tag::CodeBlock(_))),
    };
    Parser::new(&text).filter(is_example).count()
}

impl Crate<'_> {
    /// Returns its doc tests, and the tests whose `cfg` depends on the machine. The program may still have the latter.
    pub(super) fn doubtful_tests(&self, root: &Path) -> LeftOut {
        let mut found = Vec::new();
        self.file(
            root,
            ItemScope { folder: root.with_file_name(""), reason: self.reason, ..ItemScope::default() },
            &mut found,
        );
        found
    }

    fn file(&self, file: &Path, mut scope: ItemScope, found: &mut LeftOut) {
        // The compiler has not seen the modules for other machines, so they can be missing or form a cycle.
        let Ok(text) = read_to_string(file) else { return };
        if scope.files.iter().all(|outer| outer.canonicalize().ok() != file.canonicalize().ok()) {
            scope.files.push(file.to_owned());
            self.items(&super::tokens::read(&mut text.as_str()), ItemScope { is_inline: false, ..scope }, found);
        }
    }

    fn holds(&self, condition: &[Token<'_>]) -> bool {
        match condition {
            [Word("all"), Group(_, list)] => parts(list).all(|part| self.holds(part)),
            [Word("any"), Group(_, list)] => parts(list).any(|part| self.holds(part)),
            [Word("not"), Group(_, list)] => !parts(list).all(|part| self.holds(part)),
            [Word("test" | "doctest" | "true")] => true,
            [Word(name)] => self.cfg.iter().any(|set| set == name),
            [Word(name), Word("="), Text(value)] => self.cfg.contains(&format!("{name}=\"{value}\"")),
            _ => false,
        }
    }

    fn apply(&self, attribute: &[Token<'_>], item: &mut Item) {
        match attribute {
            [Word(name @ ("cfg" | "cfg_attr")), Group(_, list)] => {
                let condition = parts(list).next().unwrap_or_default();
                if self.holds(condition) {
                    item.scope.reason = item.scope.reason.or(names_machine(condition).then_some(Reason::Cfg));
                    parts(list).skip(1).for_each(|attribute| self.apply(attribute, item));
                } else if *name == "cfg" {
                    item.scope.is_off = true;
                }
            }
            [Word("path"), Word("="), Text(path)] => item.path = Some((*path).to_owned()),
            [Word("doc"), Word("="), Text(text)] => item.docs += &(text.replace("\\n", "\n") + "\n"),
            [Word("doc"), Word("="), Word("include_str"), Word("!"), Group(_, file)] => {
                if let [Text(file)] = file[..] {
                    item.docs.extend(read_to_string(item.scope.file().with_file_name(file)));
                }
            }
            [.., Word(name)] | [.., Word(name), Group(..)] => {
                item.is_test |= name.ends_with("test") || *name == "test_case";
            }
            _ => {}
        }
    }

    fn items(&self, mut rest: &[Token<'_>], scope: ItemScope, found: &mut LeftOut) {
        let (mut outer, mut next) = (Item { scope, ..Item::default() }, None);
        while !rest.is_empty() && !outer.scope.is_off {
            let new = || Item { scope: outer.scope.clone(), ..Item::default() };
            let length = match rest {
                [Doc(text, is_inner), ..] => {
                    let item = if *is_inner { &mut outer } else { next.get_or_insert_with(new) };
                    item.docs += &(text.replace("\n *", "\n") + "\n");
                    1
                }
                [Word("#"), Word("!"), Group('[', attribute), ..] => {
                    self.apply(attribute, &mut outer);
                    3
                }
                [Word("#"), Group('[', attribute), ..] => {
                    self.apply(attribute, next.get_or_insert_with(new));
                    2
                }
                _ => {
                    let is_last =
                        |pair: &[Token<'_>]| matches!(pair, [Word(";") | Group('{', _), _] | [_, Doc(..) | Word("#")]);
                    let length = rest.windows(2).position(is_last).map_or(rest.len(), |last| last + 1);
                    self.item(&rest[..length], next.take().unwrap_or_else(new), found);
                    length
                }
            };
            rest = &rest[length..];
        }
        self.doc_tests(&outer, "", found);
    }

    fn doc_tests(&self, Item { scope, docs, .. }: &Item, name: &str, found: &mut LeftOut) {
        if !scope.is_off && !docs.is_empty() {
            let file = scope.file().strip_prefix(self.workspace).unwrap_or(scope.file());
            let name = format!("{} - {}{name}", file.display(), scope.prefix);
            found.extend(vec![(Reason::Doc, name.trim_end_matches([':', ' ', '-']).to_owned()); examples(docs)]);
        }
    }

    fn item(&self, tokens: &[Token<'_>], item: Item, found: &mut LeftOut) {
        let named = (0..tokens.len()).find_map(|start| match tokens[start..] {
            [Word(kind @ ("fn" | "mod" | "struct" | "enum" | "trait" | "type")), Word(name), ..]
            | [Word(kind @ "macro_rules"), _, Word(name), ..] => Some((kind, name)),
            _ => None,
        });
        let (kind, name) = named.unwrap_or_default();
        self.doc_tests(&item, name, found);
        let Item { mut scope, path, is_test, .. } = item;
        match (kind, tokens.last()) {
            _ if scope.is_off || kind == "macro_rules" => {}
            ("fn", _) => found.extend(scope.reason.filter(|_| is_test).map(|reason| (reason, scope.prefix + name))),
            ("mod", body) => {
                let path =
                    path.map(
                        |path| {
                            if scope.is_inline { scope.folder.join(path) } else { scope.file().with_file_name(path) }
                        },
                    );
                scope.prefix += &format!("{name}::");
                scope.folder.push(name.trim_start_matches("r#"));
                match (body, path) {
                    (Some(Group(_, body)), path) => {
                        self.items(
                            body,
                            ItemScope { is_inline: true, folder: path.unwrap_or(scope.folder), ..scope },
                            found,
                        );
                    }
                    (_, Some(file)) => self.file(&file, ItemScope { folder: file.with_file_name(""), ..scope }, found),
                    (_, None) => {
                        for file in [scope.folder.with_extension("rs"), scope.folder.join("mod.rs")] {
                            self.file(&file, scope.clone(), found);
                        }
                    }
                }
            }
            (_, Some(Group(_, body))) => self.items(body, scope, found),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::edit::write_if_changed;

    fn found(files: &[(&str, &str)], wanted: Reason) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| write_if_changed(&folder.path().join(name), text).unwrap());
        let cfg = ["unix", "target_pointer_width=\"64\"", "feature=\"on\""].map(Into::into).into();
        let all = Crate { cfg, workspace: folder.path(), reason: None }.doubtful_tests(&folder.path().join("lib.rs"));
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
