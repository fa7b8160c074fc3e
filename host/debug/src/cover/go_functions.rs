//! Finds the functions and methods in a source file of Go, so that `--cover` can name those that never ran.
//!
//! It needs no parser: a declaration ends with the line that closes all its brackets. A method gets the name of its
//! type, so `func (n *Node[T]) step() {` is `Node.step`. As in `go tool cover`, a closure belongs to the function
//! around it.

use super::report::Function;
use crate::declarations::{bare_go_code, open_brackets_after};

/// Returns the functions with a statement.
pub(super) fn find(text: &[String]) -> Vec<Function> {
    let mut functions = Vec::new();
    let mut open_brackets = 0_usize;
    // The text and the lines of the declaration that has begun.
    let mut declaration = String::new();
    let mut lines = Vec::new();
    for (number, line) in (1..).zip(bare_go_code(text).lines()) {
        declaration += line;
        if line.chars().any(|letter| !letter.is_whitespace() && !")]}".contains(letter)) {
            lines.push(number);
        }
        open_brackets = open_brackets_after(line, open_brackets);

        if open_brackets == 0 {
            let lines = std::mem::take(&mut lines);
            functions.extend(name_of(declaration.trim()).map(|name| Function { name, lines, is_conditional: false }));
            declaration.clear();
        }
    }
    functions
}

/// Returns the name of a declaration, if it is that of a function with a statement.
fn name_of(declaration: &str) -> Option<String> {
    let header = declaration.strip_prefix("func").filter(|rest| rest.starts_with([' ', '\t', '(']))?.trim_start();
    let is_empty = header.strip_suffix('}')?.trim_end().ends_with('{');
    if is_empty {
        return None;
    }

    let first_word = |text: &str| text.split(['(', '[']).next().unwrap_or_default().trim().to_owned();
    let Some((receiver, rest)) = header.strip_prefix('(').and_then(|method| method.split_once(')')) else {
        return Some(first_word(header));
    };
    let receiver = first_word(receiver);
    let type_name = receiver.rsplit([' ', '*']).next().unwrap_or_default();
    Some(format!("{type_name}.{}", first_word(rest)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_with_statements_are_found_with_their_lines() {
        let source = "package kv
var hook = func() {
    run()
}
// func inComment() { x() }
func Open[T any](
    name string, // {
) error {
    go func() { log(\"}\") }()

    return nil
}
func (s *Store[K, V]) Len() int { return s.n }
func (Store) Release() {
    // Nothing.
}
func inAssembler(a int) int
func(*Log) sync() { /* { */ flush() }";
        let found = find(&Vec::from_iter(source.lines().map(String::from)));
        let found = Vec::from_iter(found.iter().map(|function| (function.name.as_str(), &function.lines[..])));
        assert_eq!(found, [("Open", &[6, 7, 8, 9, 11][..]), ("Store.Len", &[13]), ("Log.sync", &[18])]);
    }
}
