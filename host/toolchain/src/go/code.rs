//! Tells the code of a Go file from its comments and strings.

/// Returns a file with spaces inside its comments and strings. Their delimiters and all line breaks stay, and so does each offset.
#[must_use]
pub fn masked(source: &str) -> String {
    let (mut masked, mut rest) = (String::with_capacity(source.len()), source);
    while let Some(start) = rest.find(['/', '"', '\'', '`']) {
        let (opens, closes) = match rest.as_bytes()[start..] {
            [b'/', b'/', ..] => (2, "\n"),
            [b'/', b'*', ..] => (2, "*/"),
            [b'/', ..] => (1, ""),
            _ => (1, &rest[start..=start]),
        };
        masked += &rest[..start + opens];
        rest = &rest[start + opens..];
        let mut end = 0;
        while end < rest.len() && !rest.as_bytes()[end..].starts_with(closes.as_bytes()) {
            end += 1 + usize::from(rest.as_bytes()[end] == b'\\' && matches!(closes, "\"" | "'"));
        }
        masked.extend(rest.bytes().take(end).map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
        let Some(after) = rest.get(end + closes.len()..) else { return masked };
        masked += closes;
        rest = after;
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

/// Returns the path that a line of formatted code imports, if it can be such a line.
pub(super) fn import(line: &str) -> Option<&str> {
    let (name, path) = line.trim().trim_start_matches("import ").strip_suffix('"')?.split_once('"')?;
    name.trim_end().chars().all(|letter| letter.is_alphanumeric() || "._".contains(letter)).then_some(path)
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
