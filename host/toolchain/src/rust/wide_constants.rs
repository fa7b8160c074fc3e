//! Finds constants of `usize` or `isize` that are too wide: they need 64 bits, such as `1 << 32`. raftbox has only 32.
//!
//! rustc reports most of them, but only after it has built all dependencies, and it says nothing about a cast.
//! So raftbox first searches the user's sources for those that consist of literals. It reads rustc's errors for the
//! rest.

use super::symptoms::USIZE_LIMIT;
use super::tokens::{self, Token};

/// Returns a warning for each wide constant that a source file gives a `usize`. It begins with the line number.
pub(super) fn find_in_source(source: &str) -> Vec<String> {
    // Each build searches all of the user's files, and most of them need no lexer.
    if !source.contains(") as usize") && !source.contains("usize =") {
        return Vec::new();
    }
    // rustc reports a file that is no Rust, if the build needs it.
    let Ok(tokens) = tokens::read(source) else { return Vec::new() };

    let mut warnings = Vec::new();
    for (type_name, value) in find_wide_values(&tokens) {
        let offset = type_name.as_ptr().addr() - source.as_ptr().addr();
        let line = 1 + source[..offset].matches('\n').count();
        warnings.push(format!("{line}: the constant {value} needs 64 bits, but {USIZE_LIMIT}"));
    }
    warnings
}

/// Searches for `: usize = VALUE;` and `(VALUE) as usize`. Returns each wide value with its word `usize`.
fn find_wide_values<'a>(tokens: &[Token<'a>]) -> Vec<(&'a str, u64)> {
    let mut found = Vec::new();
    for start in 0..tokens.len() {
        if let Token::Group(_, inner) = &tokens[start] {
            found.extend(find_wide_values(inner));
        }

        let (type_name, expression) = match &tokens[start..] {
            [Token::Word(":"), Token::Word(name @ "usize"), Token::Word("="), rest @ ..] => {
                let Some(end) = rest.iter().position(|token| *token == Token::Word(";")) else { continue };
                (*name, &rest[..end])
            }
            [Token::Group('(', value), Token::Word("as"), Token::Word(name @ "usize"), ..] => {
                // After a name, the parentheses have the arguments of a call.
                if matches!(tokens[..start], [.., Token::Word(word)] if word.ends_with(is_part_of_name)) {
                    continue;
                }
                (*name, &value[..])
            }
            _ => continue,
        };
        if let Some(value) = evaluate(expression).filter(|value| *value > u32::MAX.into()) {
            found.push((type_name, value));
        }
    }
    found
}

fn is_part_of_name(letter: char) -> bool {
    letter.is_alphanumeric() || letter == '_' || letter == '!'
}

/// Returns the value of an expression of literals with `<<`, `+`, `-` and `*`, as it is with 64 bits.
fn evaluate(tokens: &[Token<'_>]) -> Option<u64> {
    let is_shift = |pair: &[Token<'_>]| pair == [Token::Word("<"), Token::Word("<")];
    let find_last = |operators: &[&str]| {
        tokens.iter().rposition(|token| matches!(token, Token::Word(word) if operators.contains(word)))
    };

    // The operator that binds least splits the expression.
    if let Some(index) = tokens.windows(2).rposition(is_shift) {
        return apply(evaluate(&tokens[..index])?, "<<", evaluate(&tokens[index + 2..])?);
    }
    if let Some(index) = find_last(&["+", "-"]).or_else(|| find_last(&["*"]))
        && let Token::Word(operator) = tokens[index]
    {
        return apply(evaluate(&tokens[..index])?, operator, evaluate(&tokens[index + 1..])?);
    }
    match tokens {
        [Token::Group('(', inner)] => evaluate(inner),
        [Token::Word(literal)] => parse_literal(literal),
        _ => None,
    }
}

/// Returns the result of an operation, unless it overflows 64 bits too.
fn apply(left: u64, operator: &str, right: u64) -> Option<u64> {
    match operator {
        "<<" => left.checked_shl(right.try_into().ok()?),
        "*" => left.checked_mul(right),
        "+" => left.checked_add(right),
        "-" => left.checked_sub(right),
        _ => None,
    }
}

/// Reads an integer such as `1_024`, `0xff` or `8_usize`.
fn parse_literal(literal: &str) -> Option<u64> {
    let digits = literal.split(['u', 'i']).next()?.replace('_', "");
    match digits.strip_prefix("0x") {
        Some(hexadecimal) => u64::from_str_radix(hexadecimal, 16).ok(),
        None => digits.parse().ok(),
    }
}

/// Returns the note on all wide constants in the errors of rustc, each with its `FILE:LINE`. Empty lines separate the
/// errors.
pub(super) fn diagnose_errors(messages: &str) -> Option<String> {
    let mut locations = Vec::new();
    for error in messages.split("\n\n").filter(|message| !message.starts_with("warning") && is_wide_error(message)) {
        let position = error.lines().find_map(|line| line.trim_start().strip_prefix("--> "));
        let Some((location, _column)) = position.and_then(|position| position.rsplit_once(':')) else { continue };
        if !locations.contains(&location) {
            locations.push(location);
        }
    }
    if locations.is_empty() {
        return None;
    }
    Some(format!("{}: this constant needs 64 bits, but {USIZE_LIMIT}", locations.join(", ")))
}

/// Whether an error is about a constant that would fit into 64 bits.
fn is_wide_error(error: &str) -> bool {
    let quoted_after = |words: &str| Some(error.split_once(words)?.1.split_once('`')?.0);

    // For example "attempt to compute `8_usize * 1073741824_usize`", or "attempt to shift left by `32_i32`".
    if let Some(operation) = quoted_after("attempt to compute `") {
        let [left, operator, right] = Vec::from_iter(operation.split(' '))[..] else { return false };
        // rustc prints the largest value by its name, and `usize::MAX + 1` overflows on Linux too.
        let (Some(left_value), Some(right_value)) = (parse_literal(left), parse_literal(right)) else { return false };
        left.ends_with("size") && apply(left_value, operator, right_value).is_some()
    } else if let Some(bits) = quoted_after("attempt to shift left by `") {
        // This error does not name the shifted type, so only the quoted code can show a narrow one.
        let code = error.replace(&format!("`{bits}`"), "");
        let has_narrow_type = ["u8", "i8", "u16", "i16", "u32", "i32"].iter().any(|name| code.contains(name));
        parse_literal(bits).is_some_and(|bits| (32..64).contains(&bits)) && (code.contains("usize") || !has_narrow_type)
    } else {
        ["out of range for `usize`", "out of range for `isize`"].iter().any(|words| error.contains(words))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_usize_of_literals_beyond_32_bits_gets_a_warning() {
        for (line, value) in [
            ("const A: usize = 1 << 32;", Some(1_u64 << 32)),
            ("pub static B: usize = 8 * 1024 * 1024 * 1_024; // bytes", Some(8 << 30)),
            ("f(a, (5_u64 << 30) as usize)", Some(5 << 30)),
            ("let c: usize = 0x1_0000_0000usize + 2 * 3;", Some((1 << 32) + 6)),
            ("if len > (1_u64 << 33) as usize {\n}", Some(1 << 33)),
            ("const D: usize = 1 << 31;", None),
            ("const E: usize = 1 << 64;", None),
            ("const F: u64 = 1 << 32; let g: usize = count << 32;", None),
            ("log2(1 << 40) as usize", None),
            ("// const H: usize = 1 << 32;", None),
        ] {
            let expected = value.map(|value| format!("2: the constant {value} needs 64 bits, but {USIZE_LIMIT}"));
            assert_eq!(find_in_source(&format!("\n{line}")).pop(), expected, "{line}");
        }
    }

    #[test]
    fn only_an_overflow_that_64_bits_avoid_gets_a_note() {
        // Each row has the code, rustc's label for it, and whether a 64-bit `usize` would avoid the error.
        for (code, label, is_wide) in [
            ("if len > 1 << 32 {", "attempt to shift left by `32_i32`, which", true),
            ("let a: u32 = 1 << 32;", "attempt to shift left by `32_i32`, which", false),
            ("if len > 1 << 64 {", "attempt to shift left by `64_i32`, which", false),
            ("8 * GIB", "attempt to compute `8_usize * 1073741824_usize`, which", true),
            ("8 * GIB", "attempt to compute `8_u32 * 1073741824_u32`, which", false),
            ("A - B", "attempt to compute `1_usize - 2_usize`, which", false),
            ("A + 1", "attempt to compute `usize::MAX + 1_usize`, which", false),
        ] {
            let note =
                diagnose_errors(&format!("error: overflow\n --> src/a.rs:7:9\n7 | {code}\n  | ^ {label}\n\nend"));
            assert_eq!(note.is_some_and(|note| note.starts_with("src/a.rs:7: this")), is_wide, "{code} {label}");
        }
    }
}
