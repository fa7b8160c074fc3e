//! Splits Rust into tokens and groups, which suffices to find attributes, modules and functions.
//!
//! `syn` is no option: if a program links it, cargo builds it and `proc-macro2` a second time.

/// A token of Rust source. Plain comments and character literals are skipped.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name, a number or one mark.
    Word(&'a str),
    /// The inside of a string, with its escapes.
    Text(&'a str),
    /// The inside of a doc comment, and whether it is about the enclosing item.
    Doc(&'a str, bool),
    /// An opening bracket, and all up to the closing one.
    Group(char, Vec<Token<'a>>),
}

/// Removes a text's start and `skipped` more bytes, and returns that start.
fn take<'a>(rest: &mut &'a str, end: Option<usize>, skipped: usize) -> &'a str {
    let (taken, after) = rest.split_at(end.unwrap_or(rest.len()));
    *rest = after.get(skipped..).unwrap_or_default();
    taken
}

/// Reads up to a quote without a backslash.
fn quoted<'a>(rest: &mut &'a str, quote: char) -> &'a str {
    let mut is_escaped = false;
    let end = rest.find(|letter| {
        let ends = letter == quote && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        ends
    });
    take(rest, end, 1)
}

/// Returns the end of a block comment, which can contain others.
fn comment_end(text: &str) -> Option<usize> {
    let (mut depth, mut place) = (0, 0);
    loop {
        (depth, place) = match text.as_bytes().get(place..place + 2)? {
            b"*/" if depth == 0 => return Some(place),
            b"*/" => (depth - 1, place + 2),
            b"/*" => (depth + 1, place + 2),
            _ => (depth, place + 1),
        };
    }
}

/// Reads a comment after its first slash.
fn comment<'a>(rest: &mut &'a str) -> Option<Token<'a>> {
    let mark = take(rest, Some(1), 0);
    let text = if mark == "/" { take(rest, rest.find('\n'), 0) } else { take(rest, comment_end(rest), 2) };
    let outer = text.strip_prefix(mark).filter(|text| !text.starts_with(mark));
    Some(Token::Doc(outer.or(text.strip_prefix('!'))?, outer.is_none()))
}

/// Reads up to the end of the text or of the current group.
pub(super) fn read<'a>(rest: &mut &'a str) -> Vec<Token<'a>> {
    let mut tokens = Vec::new();
    loop {
        *rest = rest.trim_start();
        let Some(first) = rest.chars().next() else { return tokens };
        let start = if rest.starts_with("r#") && !rest[2..].starts_with(['#', '"']) { 2 } else { 0 };
        let end = rest[start..].find(|letter: char| !letter.is_alphanumeric() && letter != '_');
        match take(rest, end.map(|end| first.len_utf8().max(start + end)), 0) {
            ")" | "]" | "}" => return tokens,
            "(" | "[" | "{" => tokens.push(Token::Group(first, read(rest))),
            "/" if rest.starts_with(['/', '*']) => tokens.extend(comment(rest)),
            "\"" => tokens.push(Token::Text(quoted(rest, '"'))),
            "'" if rest.starts_with('\\') || rest.chars().nth(1) == Some('\'') => _ = quoted(rest, '\''),
            "r" | "br" | "cr" if rest.starts_with(['#', '"']) => {
                let end = format!("\"{}", take(rest, rest.find('"'), 1));
                tokens.push(Token::Text(take(rest, rest.find(&end), end.len())));
            }
            word => tokens.push(Token::Word(word)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Token::{Doc, Group, Text, Word};
    use super::*;

    #[test]
    fn brackets_in_comments_strings_and_characters_end_no_group() {
        let source = "{ /* } /* ü */ } */ '}' '\\'' \"\\\"}\\\\\" r#\"\"}\"# 'a r#fn //// }\n/// }\n/**/ } //! é";
        let inner = vec![Text("\\\"}\\\\"), Text("\"}"), Word("'"), Word("a"), Word("r#fn"), Doc(" }", false)];
        assert_eq!(read(&mut { source }), [Group('{', inner), Doc(" é", true)]);
        source.char_indices().for_each(|(end, _)| drop(read(&mut &source[..end])));
    }
}
