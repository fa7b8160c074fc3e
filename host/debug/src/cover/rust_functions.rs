//! Finds the functions and methods in a source file of Rust, so that `--cover` can name those that never ran.
//!
//! The usual build has no DWARF for that: it names functions without their types, and lacks those that nothing calls.
//! So this reads the tokens of the source. An item is a *header* followed by a body in braces, and `fn save` within
//! `impl Storage for Store` is `Store::save`. A closure or an inner function belongs to the function around it.

use super::report::Function;
use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};
use std::collections::BTreeSet;

/// Returns the functions with a statement. A file whose tokens cannot be read has none.
pub(super) fn find(text: &[String]) -> Vec<Function> {
    let mut functions = Vec::new();
    if let Ok(tokens) = text.join("\n").parse() {
        add_items(tokens, &Context::default(), &mut functions);
    }
    functions
}

#[derive(Clone, Default)]
struct Context {
    /// The type or the trait whose methods these are.
    owner: Option<String>,
    /// Whether an attribute such as `#[cfg]` can leave these items out of a build.
    is_conditional: bool,
}

fn add_items(tokens: TokenStream, context: &Context, functions: &mut Vec<Function>) {
    // The tokens of the current item before its body.
    let mut header = Vec::new();
    for token in tokens {
        match token {
            TokenTree::Group(body) if body.delimiter() == Delimiter::Brace => {
                add_item(&std::mem::take(&mut header), &body, context, functions);
            }
            TokenTree::Punct(sign) if sign.as_char() == ';' => header.clear(),
            other => header.push(other),
        }
    }
}

fn add_item(header: &[TokenTree], body: &Group, context: &Context, functions: &mut Vec<Function>) {
    let is_conditional = context.is_conditional || header.iter().any(is_condition);
    let position_of = |keyword: &str| header.iter().position(|token| is_word(token, keyword));

    if let Some(start) = position_of("fn")
        && let Some(TokenTree::Ident(name)) = header.get(start + 1)
    {
        let name = match &context.owner {
            Some(owner) => format!("{owner}::{name}"),
            None => name.to_string(),
        };
        let mut lines = BTreeSet::new();
        add_lines(header[start..].iter().cloned().chain(body.stream()).collect(), &mut lines);
        if !body.stream().is_empty() {
            functions.push(Function { name, lines: Vec::from_iter(lines), is_conditional });
        }
    } else if let Some(start) = position_of("impl") {
        let owner = implemented_type(&header[start..]);
        add_items(body.stream(), &Context { owner, is_conditional }, functions);
    } else if let Some(start) = position_of("trait") {
        let owner = header.get(start + 1).map(ToString::to_string);
        add_items(body.stream(), &Context { owner, is_conditional }, functions);
    } else if position_of("mod").is_some() {
        add_items(body.stream(), &Context { owner: None, is_conditional }, functions);
    }
}

fn is_word(token: &TokenTree, word: &str) -> bool {
    matches!(token, TokenTree::Ident(ident) if ident == word)
}

/// Whether a token is the inside of an attribute with which an item can be missing from a build.
fn is_condition(token: &TokenTree) -> bool {
    let TokenTree::Group(attribute) = token else { return false };
    let mut words = attribute.stream().into_iter();
    attribute.delimiter() == Delimiter::Bracket && words.any(|word| is_word(&word, "cfg") || is_word(&word, "test"))
}

/// Returns `Store` for `impl<T> Storage for crate::Store<T> where T: Send`: the last name outside angle brackets.
fn implemented_type(header: &[TokenTree]) -> Option<String> {
    let mut name = None;
    let mut open_brackets = 0_usize;
    let mut previous_sign = ' ';
    for token in header.iter().take_while(|token| !is_word(token, "where")) {
        let sign = if let TokenTree::Punct(sign) = token { sign.as_char() } else { ' ' };
        match token {
            TokenTree::Ident(word) if open_brackets == 0 => name = Some(word.to_string()),
            _ if sign == '<' => open_brackets += 1,
            _ if sign == '>' && previous_sign != '-' => open_brackets = open_brackets.saturating_sub(1),
            _ => {}
        }
        previous_sign = sign;
    }
    name
}

/// Adds the lines that have more than brackets and signs.
fn add_lines(tokens: TokenStream, lines: &mut BTreeSet<u32>) {
    for token in tokens {
        match token {
            TokenTree::Group(group) => add_lines(group.stream(), lines),
            TokenTree::Punct(_) => {}
            word => lines.extend(u32::try_from(word.span().start().line)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn functions_with_statements_are_found_with_their_lines() {
        let source = "// fn in_comment() { x() }
type Hook = fn(u8);
/// Opens it.
pub async fn open<'a>(name: &'a str) -> impl Send {
    let brace = '}';
    spawn(|| {
        log(r#\"}\"#)
    });
}
impl<F: Fn() -> u8> Storage for crate::Store<F> where F: Send {
    fn len(&self) -> usize { self.n }
    fn release(&self) {}
}
trait Log { fn required(&self); fn provided(&self) { work() } }
#[cfg(test)]
mod tests { fn helper() { work() } }";
        let found = find(&Vec::from_iter(source.lines().map(String::from)));
        let found = Vec::from_iter(found.iter().map(|one| (one.name.as_str(), &one.lines[..], one.is_conditional)));
        let expected = [
            ("open", &[4, 5, 6, 7][..], false),
            ("Store::len", &[11], false),
            ("Log::provided", &[14], false),
            ("helper", &[16], true),
        ];
        assert_eq!(found, expected);
    }
}
