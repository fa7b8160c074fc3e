//! Merges the patches of all broken nodes into the sources of one module, so that they need one build.
//!
//! A *broken node* is the built-in Raft node with a patch that adds a bug. Each patched function gets a copy for each
//! patch, and a *switch* in the module's data selects the copies of one node. For example, `vote_forgotten` changes
//! `become_follower`. If that node has the number 43, the function begins like this:
//!
//! ```text
//! fn become_follower(..) { if crate::broken_node() == 43 { return include!("node.vote_forgotten.377.rs"); }
//! ```
//!
//! New text joins existing lines, and each copy starts at the line of its function. So a panic names the line that a
//! reader finds in the sources, unless the patch has added or removed lines before it in that function.
//!
//! All nodes share their types. So a patch can change the bodies of functions, and add a field to a struct, but nothing
//! else. The field and its first value each have a line of their own. This file relies on the layout that rustfmt gives
//! the sources.

use diffy::{Line, Patch};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The text before the switch in the data of the module.
const SWITCH_LABEL: &str = "the number of this broken node: ";

/// Returns the code that reads the switch, for the end of `lib.rs`.
pub(crate) fn switch_source() -> String {
    let offset = SWITCH_LABEL.len();
    // Without a volatile read, the compiler would keep only the code for the first value.
    format!(
        "static SWITCH: [u8; {offset} + 1] = *b\"{SWITCH_LABEL}?\";\n\
         fn broken_node() -> u8 {{ unsafe {{ std::ptr::read_volatile(&SWITCH[{offset}]) }} }}\n"
    )
}

/// Returns a copy of the merged module that behaves as the node with this number.
pub(crate) fn set_switch(module: &[u8], number: u8) -> Result<Vec<u8>, String> {
    let label = SWITCH_LABEL.as_bytes();
    let start = module.windows(label.len()).position(|window| window == label).ok_or("the module has no switch")?;
    let mut copy = module.to_vec();
    copy[start + label.len()] = number;
    Ok(copy)
}

/// The text that one broken node has for a file.
pub(crate) struct PatchedFile<'a> {
    pub(crate) node: &'a str,
    pub(crate) number: u8,
    pub(crate) text: &'a str,
}

/// The changes to a file, by the indexes of its original lines.
#[derive(Default)]
struct Edits<'a> {
    deleted: BTreeSet<usize>,
    /// New lines, each with the original line that follows it.
    inserted: Vec<(usize, &'a str)>,
}

impl<'a> Edits<'a> {
    fn of(patch: &'a Patch<'_, str>) -> Self {
        let mut edits = Self::default();
        for hunk in patch.hunks() {
            let mut index = hunk.old_range().start().saturating_sub(1);
            for line in hunk.lines() {
                match line {
                    Line::Context(_) => index += 1,
                    Line::Insert(text) => edits.inserted.push((index, text.trim_end())),
                    Line::Delete(_) => {
                        edits.deleted.insert(index);
                        index += 1;
                    }
                }
            }
        }
        edits
    }

    /// Removes and returns the lines that declare or initialise a new field. Fails with the index of any other change
    /// outside `bodies`.
    fn take_fields(&mut self, bodies: &[Range<usize>]) -> Result<Vec<(usize, &'a str)>, usize> {
        if let Some(outside) = self.deleted.iter().find(|index| !bodies.iter().any(|body| body.contains(index))) {
            return Err(*outside);
        }

        let mut new_fields = Vec::new();
        for &(index, text) in &self.inserted {
            let is_in_body = bodies.iter().any(|body| (body.start..=body.end).contains(&index));
            if !is_in_body && !text.trim_start().starts_with("//") {
                new_fields.push(field_name(text).ok_or(index)?);
            }
        }
        let is_of_new_field = |text| field_name(text).is_some_and(|name| new_fields.contains(&name));
        Ok(self.inserted.extract_if(.., |(_, text)| is_of_new_field(*text)).collect())
    }

    /// Returns the lines of a function's body with these edits.
    fn apply<'b>(&'b self, lines: &'b [String], body: &Range<usize>) -> Vec<&'b str> {
        let mut edited = Vec::new();
        for (index, line) in (body.start..).zip(&lines[body.start..=body.end]) {
            edited.extend(self.inserted.iter().filter(|(before, _)| *before == index).map(|(_, text)| *text));
            if index < body.end && !self.deleted.contains(&index) {
                edited.push(line);
            }
        }
        edited
    }
}

/// Returns `kept` for a line such as `pub(super) kept: Vec<Peer>,` or `kept: Vec::new(),`.
fn field_name(line: &str) -> Option<&str> {
    let (before, _) = line.strip_suffix(',')?.split_once(": ")?;
    before.split_whitespace().last()
}

/// Returns the lines between the braces of each function. An inner function is a part of the outer one.
fn function_bodies(lines: &[String]) -> Vec<Range<usize>> {
    let mut bodies = Vec::new();
    let mut numbered = lines.iter().enumerate();
    while let Some((index, line)) = numbered.next() {
        if line.split_whitespace().find(|word| !word.starts_with("pub")) != Some("fn") {
            continue;
        }
        let signature_end = (index..lines.len()).find(|end| lines[*end].ends_with(['{', '}', ';']));
        let Some(opening) = signature_end.filter(|end| lines[*end].ends_with('{')) else { continue };

        let indentation = &line[..line.len() - line.trim_start().len()];
        if let Some((closing, _)) = numbered.find(|(_, line)| line.strip_prefix(indentation) == Some("}")) {
            bodies.push(opening + 1..closing);
        }
    }
    bodies
}

/// Merges the patched versions of a file. Returns the new file and the copies of its functions, by their paths.
pub(crate) fn merge_file(
    path: &str,
    original: &str,
    versions: &[PatchedFile<'_>],
) -> Result<BTreeMap<String, String>, String> {
    let mut lines = Vec::from_iter(original.lines().map(str::to_owned));
    let bodies = function_bodies(&lines);
    let patches = Vec::from_iter(versions.iter().map(|version| diffy::create_patch(original, version.text)));

    // New fields come first, because each copy of a constructor needs all of them.
    let mut all_edits = Vec::new();
    for (PatchedFile { node, .. }, patch) in versions.iter().zip(&patches) {
        let mut edits = Edits::of(patch);
        let fields = edits.take_fields(&bodies).map_err(|index| {
            format!("{node}: {path}:{}: a patch can only change the bodies of functions, and add fields", index + 1)
        })?;
        for (index, field) in fields {
            lines[index].insert_str(0, field);
        }
        all_edits.push(edits);
    }

    let mut files = BTreeMap::new();
    for (PatchedFile { node, number, .. }, edits) in versions.iter().zip(&all_edits) {
        for body in &bodies {
            let edited = edits.apply(&lines, body);
            if edited == lines[body.clone()] {
                continue;
            }
            // Empty lines pad the copy, so that its lines have the same numbers as in the original file.
            let copy = format!("{{{}{}\n}}\n", "\n".repeat(body.start), edited.join("\n"));
            let copy_path = format!("{}.{node}.{}.rs", path.trim_end_matches(".rs"), body.start);
            let file_name = copy_path.rsplit('/').next().unwrap_or_default();
            lines[body.start - 1] +=
                &format!(" if crate::broken_node() == {number} {{ return include!({file_name:?}); }}");
            files.insert(copy_path, copy);
        }
    }
    files.insert(path.to_owned(), lines.join("\n") + "\n");
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGINAL: &str = "struct A {\n    x: u8,\n}\npub fn new() -> A {\n    A {\n        x: 1,\n    }\n}\n";

    fn merged(first: &str, second: &str) -> Result<BTreeMap<String, String>, String> {
        let versions =
            [PatchedFile { node: "one", number: 1, text: first }, PatchedFile { node: "two", number: 2, text: second }];
        merge_file("src/a.rs", ORIGINAL, &versions)
    }

    #[test]
    fn a_copy_has_its_own_change_and_all_fields_in_the_original_lines() {
        let with_field = ORIGINAL.replace("u8,\n", "u8,\ny: u8,\n").replace("1,\n", "1,\ny: 0,\n");
        let files = merged(&with_field, &ORIGINAL.replace("x: 1", "x: 2")).unwrap();

        assert_eq!(Vec::from_iter(files.keys()), ["src/a.rs", "src/a.two.4.rs"]);
        assert_eq!(files["src/a.two.4.rs"], "{\n\n\n\n    A {\n        x: 2,\ny: 0,    }\n}\n");
        assert_eq!(
            files["src/a.rs"],
            "struct A {\n    x: u8,\ny: u8,}\n\
             pub fn new() -> A { if crate::broken_node() == 2 { return include!(\"a.two.4.rs\"); }\n    \
             A {\n        x: 1,\ny: 0,    }\n}\n"
        );
    }

    #[test]
    fn a_change_that_would_reach_other_nodes_is_refused() {
        // Each case is the old text, the new text, and the line that the error names.
        let changes = [("x: u8", "x: u16", 2), ("new()", "new(x: u8)", 4), ("pub fn", "const B: u8 = 1;\npub fn", 4)];
        for (old, new, line) in changes {
            let error = merged(ORIGINAL, &ORIGINAL.replace(old, new)).unwrap_err();
            assert!(error.starts_with(&format!("two: src/a.rs:{line}: a patch can only")), "{error}");
        }
    }
}
