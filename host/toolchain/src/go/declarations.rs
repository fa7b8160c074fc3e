//! Splits a Go file into its top-level declarations, and finds the names that each one declares.
//!
//! `library` uses this to edit single declarations of Go's standard library. It is no parser: it relies on the layout
//! that gofmt gives a file.
//!
//! ```text
//! declaration                      names
//! const ( A = iota; B )            A, B
//! func (f *File) Read() { … }      File.Read
//! ```

use super::code::identifier;
use std::ops::Range;

/// A top-level declaration, with the comments before it.
pub(super) struct Declaration<'a> {
    /// The offset of `text` in the file.
    pub(super) start: usize,
    /// The whole text.
    pub(super) text: &'a str,
    /// The end of that text from the keyword on, with [masked](super::code::masked) comments and strings.
    pub(super) code: &'a str,
}

/// A name that a declaration introduces.
pub(super) struct Name {
    /// Such as `Open`. A method has its type first, as in `File.Read`.
    pub(super) qualified: String,
    /// The bytes of its last part in the text of the declaration.
    pub(super) range: Range<usize>,
}

/// Splits a file. `masked` is the same file without the contents of its comments and strings.
///
/// A declaration begins with a keyword in the first column. It ends with a line after which no bracket is open, unless
/// an indented line continues it.
pub(super) fn split<'a>(text: &'a str, masked: &'a str) -> Vec<Declaration<'a>> {
    let mut declarations = Vec::new();
    let mut start = 0;
    let mut keyword_offset = None;
    let mut open_brackets = 0_usize;
    let mut end = 0;
    for line in masked.split_inclusive('\n') {
        if keyword_offset.is_none() && line.starts_with(|letter: char| letter.is_ascii_lowercase()) {
            keyword_offset = Some(end);
        }
        end += line.len();
        for byte in line.bytes() {
            match byte {
                b'(' | b'{' => open_brackets += 1,
                b')' | b'}' => open_brackets = open_brackets.saturating_sub(1),
                _ => {}
            }
        }

        if let Some(offset) = keyword_offset
            && open_brackets == 0
            && !masked[end..].starts_with('\t')
        {
            declarations.push(Declaration { start, text: &text[start..end], code: &masked[offset..end] });
            start = end;
            keyword_offset = None;
        }
    }
    declarations
}

impl Declaration<'_> {
    /// Whether it begins with a keyword, such as `func`.
    pub(super) fn is(&self, keyword: &str) -> bool {
        self.code.starts_with(keyword)
    }

    /// Returns its bytes in the file.
    pub(super) fn range(&self) -> Range<usize> {
        self.start..self.start + self.text.len()
    }

    /// Returns the offset of its keyword in `text`.
    pub(super) fn keyword_offset(&self) -> usize {
        self.text.len() - self.code.len()
    }

    /// Returns the declared names. A group in parentheses can have many.
    pub(super) fn names(&self) -> Vec<Name> {
        if self.is("import") || self.is("package") {
            return Vec::new();
        }

        // Each entry is a text that begins with a name.
        let (_, after_keyword) = self.code.split_once(' ').unwrap_or_default();
        let (type_prefix, entries) = match after_keyword.strip_prefix('(') {
            Some(method) if self.is("func") => {
                let (receiver, after_receiver) = method.split_once(") ").unwrap_or_default();
                let receiver_type = receiver.rsplit([' ', '*']).next().and_then(identifier).unwrap_or_default();
                (format!("{receiver_type}."), vec![after_receiver])
            }
            Some(group) => (String::new(), group.lines().filter_map(|line| line.strip_prefix('\t')).collect()),
            None => (String::new(), vec![after_keyword]),
        };

        let mut names = Vec::new();
        for name in entries.into_iter().filter_map(identifier) {
            // `name` is a slice of `code`, so their addresses give its offset.
            let offset = self.keyword_offset() + (name.as_ptr().addr() - self.code.as_ptr().addr());
            names.push(Name { qualified: format!("{type_prefix}{name}"), range: offset..offset + name.len() });
        }
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::go::code::masked;

    #[test]
    fn a_declaration_has_its_comments_and_its_whole_body() {
        let parts = [
            "//go:build x\n\npackage a\n",
            "\nconst (\n\tA = iota // (\n\tB\n)\n",
            "\n//go:nosplit\nfunc F(\n\tx int,\n) {\nagain:\n\tg(\"}\")\n}\n",
            "\nfunc (p *Pointer[T]) Load() *T { if a { b() };\n\treturn nil\n}\n",
            "\nvar sum = 1 +\n\t2\n",
        ];
        let text = parts.concat();
        let code = masked(&text);
        let declarations = split(&text, &code);
        assert_eq!(Vec::from_iter(declarations.iter().map(|declaration| &text[declaration.range()])), parts);

        let mut found = Vec::new();
        for declaration in &declarations {
            for Name { qualified, range } in declaration.names() {
                found.push(format!("{qualified}={}", &declaration.text[range]));
            }
        }
        assert_eq!(found, ["A=A", "B=B", "F=F", "Pointer.Load=Load", "sum=sum"]);
    }
}
