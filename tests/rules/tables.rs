//! Generates the references of the guides, and of the pages on taps, moves and the machine.

use crate::docs::read;
use crate::reference::Reference;
use crate::source::members;
use raftbox_scenario::moves::MOVES;

/// Returns the strings in the code of a member, each on one line.
fn strings(code: &str) -> Vec<String> {
    let one_line = |text: &str| Vec::from_iter(text.split_whitespace().filter(|word| *word != "\\")).join(" ");
    code.split('"').skip(1).step_by(2).map(one_line).collect()
}

/// The facts that a server can print.
pub(crate) fn facts() -> Reference {
    let variants = members(&read("host/observe/src/facts.rs"), "pub enum Change<'a> {");
    let rows = variants.iter().map(|variant| {
        let (line, when) = variant.doc.split_once(": ").expect("the doc comment of a fact begins with its line");
        let advice = match when.strip_prefix("never. ") {
            Some(reason) => format!("Do not print it. {reason}"),
            None => format!("Print it {when}"),
        };
        [line.to_owned(), advice]
    });
    Reference::new(["kind and keys", "when to print it"], rows)
}

/// The built-in sequences of faults for servers.
pub(crate) fn moves() -> Reference {
    Reference::new(["move", "situation"], MOVES.map(|one| [format!("`{}`", one.name), one.sentence.to_owned()]))
}

/// The rules that raftbox checks in a lab.
pub(crate) fn lab_rules() -> Reference {
    let rules = members(&read("host/course/src/rules.rs"), "rules! {");
    let rows = rules.iter().map(|rule| {
        let [name, _lesson, text] = strings(&rule.code).try_into().expect("a name, a lesson and a text");
        [format!("`{name}`"), text]
    });
    Reference::new(["rule", "meaning"], rows)
}

/// The Rust crates that raftbox patches.
pub(crate) fn patches() -> Reference {
    let patches = members(&read("host/toolchain/src/patches.rs"), "const PATCHES:");
    let rows = patches.iter().map(|patch| {
        let [name, oldest, newest, _edits] = strings(&patch.code).try_into().expect("a name, two versions and a file");
        [name, format!("{oldest} to {newest}")]
    });
    Reference::new(["crate", "versions"], rows)
}
