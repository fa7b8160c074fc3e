//! Reads two facts from the source text that DWARF lacks: whether a variable of Rust can change, and in which line one
//! of Go gets its value. The debugger needs them so that it never shows stale bytes as a value.
//!
//! DWARF has only the first line. In the lines after that one, a variable of Go is in scope and still has no value:
//!
//! ```text
//! reply := call(      the declaration begins
//!     peer,           `reply` has the bytes of an earlier frame
//! )                   it ends
//! ```

use raftbox_toolchain::go::masked;

/// The words that begin a statement whose body follows its declarations.
const HEADER_KEYWORDS: [&str; 5] = ["for", "if", "switch", "case", "else"];

/// Returns lines of Go without their comments, and with blank strings. The brackets in those do not count.
pub(crate) fn bare_go_code(lines: &[String]) -> String {
    masked(&lines.join("\n")).replace("//", "").replace("/*", "").replace("*/", "")
}

/// Returns the number of brackets that are open after a line of [bare code](bare_go_code).
pub(crate) fn open_brackets_after(line: &str, open_before: usize) -> usize {
    let opened = line.matches(['(', '[', '{']).count();
    let closed = line.matches([')', ']', '}']).count();
    (open_before + opened).saturating_sub(closed)
}

/// Returns the number of the line in which the declaration from `first_line` ends. Both count from 1.
///
/// It reads no line behind `line_max`, and returns that number if the declaration goes on.
pub(crate) fn last_line(lines: &[String], first_line: u32, line_max: u32) -> u32 {
    let Some(lines) = lines.get(first_line.saturating_sub(1) as usize..line_max as usize) else { return first_line };

    let code = bare_go_code(lines);
    let code = code.trim_start_matches([' ', '\t', '}']);
    let first_word = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next().unwrap_or_default();
    let is_header = HEADER_KEYWORDS.contains(&first_word);

    let mut open_brackets = 0_usize;
    for (number, line) in (first_line..).zip(code.lines()) {
        open_brackets = open_brackets_after(line, open_brackets);

        let line = line.trim_end();
        let opens_body = is_header && open_brackets == 1 && line.ends_with('{');
        let has_open_operator = line.ends_with(['+', '-', '*', '/', '%', '&', '|', '^', '<', '>', '=', ',', '.']);
        if opens_body || (open_brackets == 0 && !has_open_operator) {
            return number;
        }
    }
    line_max
}

/// Whether this line of Rust declares a variable that keeps its first value. Returns `false` if in doubt.
pub(crate) fn is_immutable(line: &str, name: &str) -> bool {
    let words = Vec::from_iter(line.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    let is_set_later = words.contains(&"let") && !line.contains('=');
    words.contains(&name) && !is_set_later && !words.windows(2).any(|pair| pair == ["mut", name])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_binding_with_a_value_is_immutable() {
        for line in ["let log = f(&mut other);", "fn f(&mut self, log: Vec<u8>) {", "Some(log) => {"] {
            assert!(is_immutable(line, "log"), "{line}");
        }
        for line in ["let mut log = f();", "let log: Vec<u8>;", "fn f(mut log: Vec<u8>) {", "let logs = f();"] {
            assert!(!is_immutable(line, "log"), "{line}");
        }
    }

    #[test]
    fn a_declaration_ends_with_its_expression_or_its_header() {
        for (code, expected) in [
            ("a := 1 // one", 1),
            ("a := f(\n  b,\n)", 3),
            ("a := T{\n  b: \"}\", // }\n}", 3),
            ("a := b +\n  c", 2),
            ("a := b.\n  c()", 2),
            ("format := T{\n}", 2),
            ("for i := range all {\n  use(i)\n}", 1),
            ("} else if a := f(T{\n}); a {\n  use(a)\n}", 2),
            ("case a := <-in:\n  use(a)", 1),
        ] {
            let lines = Vec::from_iter(format!("before\n{code}\nafter\nafter").lines().map(String::from));
            assert_eq!(last_line(&lines, 2, u32::try_from(lines.len()).unwrap()) - 1, expected, "{code}");
        }
    }
}
