//! Gives the tokens of the user's Rust sources a form that patterns of slices can match. `proc-macro2` is the lexer.
//!
//! As in a macro, brackets form nested groups. Each punctuation mark is a token of its own:
//!
//! ```text
//! source   #[cfg(os = "a")] mod b;
//! tokens   Word("#"), Group('[', [Word("cfg"), Group('(', [Word("os"), Word("="), Text("a")])]),
//!          Word("mod"), Word("b"), Word(";")
//! ```
//!
//! raftbox avoids `syn`, because cargo would then build it a second time.

use proc_macro2::{LexError, TokenStream, TokenTree};

/// A token of Rust source. Its text is a part of that source. Plain comments are skipped.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A name, a number, a character in quotes or one punctuation mark.
    Word(&'a str),
    /// The inside of a string, with its escapes.
    Text(&'a str),
    /// The inside of a doc comment. An inner one, such as `//!`, is about the enclosing item.
    Doc { text: &'a str, is_inner: bool },
    /// An opening bracket, and the tokens up to the closing one.
    Group(char, Vec<Token<'a>>),
}

/// Returns the tokens of a whole file.
pub(super) fn read(source: &str) -> Result<Vec<Token<'_>>, LexError> {
    Ok(convert(source.parse()?, source))
}

fn convert(stream: TokenStream, source: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    for tree in stream {
        let text = &source[tree.span().byte_range()];
        // The lexer turns a doc comment into the tokens of `#[doc = "…"]`. Each has the span of the whole comment.
        let is_doc = text.starts_with("//") || text.starts_with("/*");
        match tree {
            TokenTree::Group(_) if is_doc => tokens.push(doc_comment(text)),
            _ if is_doc => {}
            TokenTree::Group(group) => {
                let bracket = char::from(text.as_bytes()[0]);
                tokens.push(Token::Group(bracket, convert(group.stream(), source)));
            }
            _ => tokens.push(inside_quotes(text).map_or(Token::Word(text), Token::Text)),
        }
    }
    tokens
}

/// Reads a comment that begins with `///`, `//!`, `/**` or `/*!`.
fn doc_comment(comment: &str) -> Token<'_> {
    let (opening, rest) = comment.split_at("///".len());
    let text = if opening.starts_with("/*") { rest.trim_end_matches("*/") } else { rest };
    Token::Doc { text, is_inner: opening.ends_with('!') }
}

/// Returns the text between the first and the last double quote.
fn inside_quotes(literal: &str) -> Option<&str> {
    let (_, after_opening) = literal.split_once('"')?;
    Some(after_opening.rsplit_once('"')?.0)
}

#[cfg(test)]
mod tests {
    use super::Token::{Doc, Group, Text, Word};
    use super::*;

    #[test]
    fn brackets_in_comments_strings_and_characters_end_no_group() {
        let source = "{ /* } /* ü */ } */ '}' '\"' \"\\\"}\\\\\" r#\"\"}\"# 'a r#fn //// }\n/// }\n/**/ } //! é";
        let inner = vec![
            Word("'}'"),
            Word("'\"'"),
            Text("\\\"}\\\\"),
            Text("\"}"),
            Word("'"),
            Word("a"),
            Word("r#fn"),
            Doc { text: " }", is_inner: false },
        ];
        assert_eq!(read(source).unwrap(), [Group('{', inner), Doc { text: " é", is_inner: true }]);

        // No incomplete text causes a panic.
        for (end, _) in source.char_indices() {
            _ = read(&source[..end]);
        }
    }

    #[test]
    fn a_file_can_begin_with_a_byte_order_mark() {
        let tokens = read("\u{feff}/** ü */\r\nmod a;").unwrap();
        assert_eq!(tokens, [Doc { text: " ü ", is_inner: false }, Word("mod"), Word("a"), Word(";")]);
    }
}
