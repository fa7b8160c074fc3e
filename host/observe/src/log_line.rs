//! Reads a line that a program has printed through its logger. All code that looks for Raft state or for the operations
//! of clients in printed lines uses this reader.
//!
//! It removes colours, and finds the fields of JSON and logfmt. Both of these lines have the message `a "b"`, and the
//! field `term`:
//!
//! ```text
//! level=INFO msg="a \"b\"" term=3
//! {"level": "INFO", "fields": {"message": "a \"b\"", "term": 3}}
//! ```

use std::borrow::Cow;
use std::cell::OnceCell;

/// A printed line.
pub struct LogLine<'a> {
    text: Cow<'a, str>,
    /// The result of [`LogLine::forms`] without the line itself. It is empty for most lines.
    unwrapped: OnceCell<Vec<String>>,
}

/// A field of a structured line.
#[derive(Debug, PartialEq, Eq)]
pub struct Field<'a> {
    /// Its name.
    pub name: &'a str,
    /// Its value, without quotation marks, escapes and colours.
    pub value: Cow<'a, str>,
    /// Whether the value stood in quotation marks, as a message does.
    pub is_quoted: bool,
}

impl<'a> LogLine<'a> {
    /// Reads a line.
    #[must_use]
    pub fn new(line: &'a str) -> Self {
        Self { text: without_colours(line), unwrapped: OnceCell::new() }
    }

    /// Returns the whole line, without its colours.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns its fields in their order, also those of nested objects. Other words can stand between them.
    #[must_use]
    pub fn fields(&self) -> Vec<Field<'_>> {
        let mut fields = Vec::new();
        let mut rest = self.text();
        loop {
            rest = rest.trim_start_matches(|letter: char| letter.is_whitespace() || "{}[],=".contains(letter));
            if rest.is_empty() {
                return fields;
            }

            // A name with `=` is logfmt, and one with `:` is JSON. Any other word is no field.
            let (name, after_name) = split_token(rest, "={");
            let value;
            (value, rest) = match after_name.split_at_checked(1) {
                Some(("=", after)) => split_token(after, ""),
                Some((":", after)) => split_token(after.trim_start(), "{},"),
                _ => {
                    rest = after_name;
                    continue;
                }
            };
            fields.push(Field {
                name: name.trim_matches('"'),
                value: unquoted(value),
                is_quoted: value.starts_with('"'),
            });
        }
    }

    /// Returns the texts that a *log rule*, a pattern for printed lines, can match: the line itself, and then its
    /// fields as `name=value name=value`.
    pub fn forms(&self) -> impl Iterator<Item = &str> {
        let unwrapped = self.unwrapped.get_or_init(|| self.unwrapped_forms());
        std::iter::once(self.text()).chain(unwrapped.iter().map(String::as_str))
    }

    fn unwrapped_forms(&self) -> Vec<String> {
        let mut forms = Vec::from_iter(json_without_quotes(&self.text));
        let is_json = !forms.is_empty();

        // The parsed fields add something only if JSON has escapes, or if logfmt has quoted values.
        let needs_parsing = self.text.contains(if is_json { '\\' } else { '"' });
        if needs_parsing {
            let mut form = String::new();
            for Field { name, value, .. } in self.fields() {
                form.extend([name, "=", &value, " "]);
            }
            forms.push(form);
        }
        forms
    }
}

/// Splits a text behind its first token: a text in quotation marks, a flat list, or a word up to one of the letters in
/// `ends`.
fn split_token<'a>(text: &'a str, ends: &str) -> (&'a str, &'a str) {
    if text.starts_with('"') {
        let mut is_escaped = false;
        for (offset, byte) in text.bytes().enumerate().skip(1) {
            if byte == b'"' && !is_escaped {
                return text.split_at(offset + 1);
            }
            is_escaped = byte == b'\\' && !is_escaped;
        }
        return (text, "");
    }

    // A list such as `[1 2]` can contain spaces. With a `{` it is a list of objects, whose fields count separately.
    let mut is_in_list = text.starts_with('[');
    let end = text.find(|letter: char| {
        is_in_list &= !"]{".contains(letter);
        !is_in_list && (letter.is_whitespace() || ends.contains(letter))
    });
    text.split_at(end.unwrap_or(text.len()))
}

/// Returns the text of a token. One that is cut off, or has an unknown escape, keeps its quotation marks.
fn unquoted(token: &str) -> Cow<'_, str> {
    let Some(inner) = token.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else { return token.into() };
    if !inner.contains('\\') {
        return inner.into();
    }
    // Go and Rust have their own escapes for the start of a colour.
    let json = token.replace("\\x1b", "\\u001b").replace("\\u{1b}", "\\u001b");
    match serde_json::from_str::<String>(&json) {
        Ok(text) => without_colours(&text).into_owned().into(),
        Err(_) => token.into(),
    }
}

/// Returns a line of JSON as `name=value name=value`. Unlike [`LogLine::fields`], it keeps the braces of nested
/// objects, which rules can name.
fn json_without_quotes(line: &str) -> Option<String> {
    let inner = line.trim().strip_prefix("{\"")?.strip_suffix('}')?;
    Some(inner.replace("\": ", "=").replace("\":", "=").replace(", \"", " ").replace(",\"", " ").replace('"', ""))
}

/// Removes the escape sequences that give a line its colours.
#[must_use]
pub fn without_colours(line: &str) -> Cow<'_, str> {
    // Such a sequence is `ESC [`, some numbers and a letter, as in `\x1b[1;32m`.
    const ESCAPE_START: &str = "\u{1b}[";
    let Some((before_first, rest)) = line.split_once(ESCAPE_START) else { return line.into() };

    let mut plain = before_first.to_owned();
    for part in rest.split(ESCAPE_START) {
        if let Some((_numbers, text)) = part.split_once(|letter: char| letter.is_ascii_alphabetic()) {
            plain += text;
        }
    }
    plain.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_and_logfmt_have_the_same_fields() {
        for text in [
            r#"12:00 [INFO] msg="a \"b\"" ids=[1,2] term=3"#,
            "\x1b[3mmsg\x1b[0m=\"\\x1b[32ma \\\"b\\\"\" ids=[1,2]\tterm=\"3\"\r",
            r#"{"fields": {"msg": "a \u0022b\"", "ids": [1,2]},"term":3}"#,
        ] {
            let line = LogLine::new(text);
            assert!(line.forms().any(|form| form.contains(r#"msg=a "b" ids=[1,2] term=3"#)), "{:?}", line.fields());
        }
    }

    #[test]
    fn any_line_is_read_to_its_end() {
        const PIECES: [&str; 12] = ["\"", "\\", "=", ":", "{", "}", "[", "]", ",", " ", "é", "\x1b["];
        for seed in 0..5_000_u64 {
            let draws = raftbox_abi::hash(&seed.to_le_bytes()).to_le_bytes();
            let text = draws.map(|draw| PIECES[usize::from(draw) % PIECES.len()]).concat();
            assert!(LogLine::new(&text).fields().len() <= text.matches(['=', ':']).count(), "{text}");
        }
    }
}
