//! Searches Go source text without a parser.
//!
//! A plain search would also match inside comments and strings. So callers search a masked copy, in which spaces
//! replace the contents of both. An offset in that copy is valid in the original too:
//!
//! ```text
//! source   log("func a") /* b */ c()
//! masked   log("      ") /*   */ c()
//! ```

/// The byte order mark. Go allows it only at the start of a file, so it must go before any text is prepended.
pub(super) const BYTE_ORDER_MARK: char = '\u{feff}';

/// Returns the masked copy of a file. It keeps the delimiters of comments and strings, and all line breaks.
#[must_use]
pub fn masked(source: &str) -> String {
    let mut masked = String::with_capacity(source.len());
    let mut rest = source;
    while let Some(start) = rest.find(['/', '"', '\'', '`']) {
        let (opener_len, closer) = match rest.as_bytes()[start..] {
            [b'/', b'/', ..] => (2, "\n"),
            [b'/', b'*', ..] => (2, "*/"),
            // A division has no contents.
            [b'/', ..] => (1, ""),
            _ => (1, &rest[start..=start]),
        };
        masked += &rest[..start + opener_len];
        rest = &rest[start + opener_len..];

        let has_escapes = matches!(closer, "\"" | "'");
        let mut end = 0;
        while end < rest.len() && !rest.as_bytes()[end..].starts_with(closer.as_bytes()) {
            end += if has_escapes && rest.as_bytes()[end] == b'\\' { 2 } else { 1 };
        }
        masked.extend(rest.bytes().take(end).map(|byte| if byte == b'\n' { '\n' } else { ' ' }));

        // The file can end before the closer.
        let Some(after_closer) = rest.get(end + closer.len()..) else { return masked };
        masked += closer;
        rest = after_closer;
    }
    masked + rest
}

/// Returns the identifier that a text begins with.
pub(super) fn identifier(text: &str) -> Option<&str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').next().filter(|name| !name.is_empty())
}

/// Returns the offset after the name in the line `package NAME` of a masked file, and that name.
pub(super) fn package(masked: &str) -> Option<(usize, &str)> {
    let rest = masked[masked.find("package")? + "package".len()..].trim_start();
    let name = identifier(rest)?;
    Some((masked.len() - rest.len() + name.len(), name))
}

/// Returns `a/b` for a line such as `import "a/b"`, or `alias "a/b"` in a group of imports.
pub(super) fn import(line: &str) -> Option<&str> {
    let (alias, path) = line.trim().trim_start_matches("import ").strip_suffix('"')?.split_once('"')?;
    let is_valid_alias = alias.trim_end().chars().all(|letter| letter.is_alphanumeric() || "._".contains(letter));
    if is_valid_alias { Some(path) } else { None }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_code_and_delimiters_remain() {
        let source = "/* package ü */package a // \"\nf(\"\\\"//\", '\"', `\\\n`, 4/2) \"open\\";
        assert_eq!(masked(source), "/*            */package a //  \nf(\"    \", ' ', ` \n`, 4/2) \"     ");
        assert_eq!(package(&masked(source)), Some((25, "a")));
    }
}
