//! A small lexer for Rust, which suffices to find attributes, modules and functions in the user's sources.
//!
//! As in a macro, brackets form nested groups. Each punctuation mark is a token of its own:
//!
//! ```text
//! source   #[cfg(os = "a")] mod b;
//! tokens   Word("#"), Group('[', [Word("cfg"), Group('(', [Word("os"), Word("="), Text("a")])]),
//!          Word("mod"), Word("b"), Word(";")
//! ```
//!
//! Each function takes the unread `rest` of the text, and advances it. Any text is accepted, also an incomplete one.
//!
//! raftbox avoids `syn`, because cargo would then build it and `proc-macro2` a second time.

/// A token of Rust source. Plain comments and character literals are skipped.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name, a number or one punctuation mark.
    Word(&'a str),
    /// The inside of a string, with its escapes.
    Text(&'a str),
    /// The inside of a doc comment. An inner one, such as `//!`, is about the enclosing item.
    Doc { text: &'a str, is_inner: bool },
    /// An opening bracket, and the tokens up to the closing one.
    Group(char, Vec<Token<'a>>),
}

/// Reads up to the end of the text or of the current group.
pub(super) fn read<'a>(rest: &mut &'a str) -> Vec<Token<'a>> {
    let mut tokens = Vec::new();
    loop {
        *rest = rest.trim_start();
        let Some(first) = rest.chars().next() else { return tokens };
        match read_word(rest, first) {
            ")" | "]" | "}" => return tokens,
            "(" | "[" | "{" => tokens.push(Token::Group(first, read(rest))),
            "/" if rest.starts_with(['/', '*']) => tokens.extend(read_comment(rest)),
            "\"" => tokens.push(Token::Text(read_quoted(rest, '"'))),
            // This is a character such as `'\n'` or `'a'`. A lifetime has no second quote.
            "'" if rest.starts_with('\\') || rest.chars().nth(1) == Some('\'') => _ = read_quoted(rest, '\''),
            // A raw string ends with as many `#` as it begins with.
            "r" | "br" | "cr" if rest.starts_with(['#', '"']) => {
                let hashes = read_until(rest, "\"");
                tokens.push(Token::Text(read_until(rest, &format!("\"{hashes}"))));
            }
            word => tokens.push(Token::Word(word)),
        }
    }
}

/// Reads a name or a number, or else only the `first` character.
fn read_word<'a>(rest: &mut &'a str, first: char) -> &'a str {
    let is_raw_identifier = rest.starts_with("r#") && !rest["r#".len()..].starts_with(['#', '"']);
    let name = if is_raw_identifier { &rest["r#".len()..] } else { *rest };
    let after_name = name.trim_start_matches(|letter: char| letter.is_alphanumeric() || letter == '_');
    let len = (rest.len() - after_name.len()).max(first.len_utf8());
    read_token(rest, Some(len), "")
}

/// Reads up to a closing quote that no backslash escapes.
fn read_quoted<'a>(rest: &mut &'a str, quote: char) -> &'a str {
    let mut is_escaped = false;
    let len = rest.find(|letter| {
        let is_end = letter == quote && !is_escaped;
        is_escaped = letter == '\\' && !is_escaped;
        is_end
    });
    read_token(rest, len, quote.encode_utf8(&mut [0; 4]))
}

/// Reads a comment after its first slash. Returns a token only for a doc comment.
fn read_comment<'a>(rest: &mut &'a str) -> Option<Token<'a>> {
    let slash_or_star = read_token(rest, Some(1), "");
    let text = if slash_or_star == "/" {
        read_token(rest, rest.find('\n'), "")
    } else {
        read_token(rest, block_comment_len(rest), "*/")
    };

    // `///` and `/**` begin doc comments, but `////` and `/***` do not.
    match text.strip_prefix(slash_or_star) {
        Some(text) if !text.starts_with(slash_or_star) => Some(Token::Doc { text, is_inner: false }),
        _ => Some(Token::Doc { text: text.strip_prefix('!')?, is_inner: true }),
    }
}

/// Returns the offset of the `*/` that ends a block comment, which can contain others.
fn block_comment_len(text: &str) -> Option<usize> {
    let mut depth = 0;
    let mut offset = 0;
    loop {
        match text.as_bytes().get(offset..offset + 2)? {
            b"*/" if depth == 0 => return Some(offset),
            b"*/" => {
                depth -= 1;
                offset += 2;
            }
            b"/*" => {
                depth += 1;
                offset += 2;
            }
            _ => offset += 1,
        }
    }
}

/// Returns the text before `terminator`, and advances past both.
fn read_until<'a>(rest: &mut &'a str, terminator: &str) -> &'a str {
    read_token(rest, rest.find(terminator), terminator)
}

/// Returns the next `len` bytes, and advances past them and their `terminator`. Without a length, it reads all.
fn read_token<'a>(rest: &mut &'a str, len: Option<usize>, terminator: &str) -> &'a str {
    let (token, after_token) = rest.split_at(len.unwrap_or(rest.len()));
    *rest = after_token.get(terminator.len()..).unwrap_or_default();
    token
}

#[cfg(test)]
mod tests {
    use super::Token::{Doc, Group, Text, Word};
    use super::*;

    #[test]
    fn brackets_in_comments_strings_and_characters_end_no_group() {
        let source = "{ /* } /* ü */ } */ '}' '\\'' \"\\\"}\\\\\" r#\"\"}\"# 'a r#fn //// }\n/// }\n/**/ } //! é";
        let inner = vec![
            Text("\\\"}\\\\"),
            Text("\"}"),
            Word("'"),
            Word("a"),
            Word("r#fn"),
            Doc { text: " }", is_inner: false },
        ];
        assert_eq!(read(&mut { source }), [Group('{', inner), Doc { text: " é", is_inner: true }]);

        // No incomplete text causes a panic.
        for (end, _) in source.char_indices() {
            read(&mut &source[..end]);
        }
    }
}
