//! Parses values in EDN and JSON, which have nearly the same syntax. EDN is the data format of Clojure, in which Jepsen
//! writes its histories. As in Clojure, a parsed value is a [`Form`].
//!
//! ```text
//! {:f :cas, :value [1 "a"]}
//! Map([(Keyword("f"), Keyword("cas")), (Keyword("value"), List([Number("1"), Text("a")]))])
//! ```
//!
//! Histories have forms that other EDN readers reject: `#object[...]` of an exception, `##NaN`, `\u` in strings. JSON
//! readers round large numbers. This reader keeps all digits, knows the line of each value, and rejects values that are
//! nested too deeply.

use raftbox_event::sorted::SharedSort as _;
use std::borrow::Cow;
use std::fmt;

/// A mistake in a text, and its line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    /// The line, from 1.
    pub line: u64,
    /// The mistake, and what is valid there.
    pub what: String,
}

/// The most levels of brackets, tags and discards inside one another.
pub(super) const DEPTH_MAX: u32 = 100;

/// One value, without its tags: `#inst "2026-01-01"` becomes the text, and a record becomes its map.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Form<'a> {
    Nil,
    /// A keyword, without its colon.
    Keyword(&'a str),
    Text(Cow<'a, str>),
    /// A number in its normal form: `1.50M` and `15e-1` are `1.5`.
    Number(Cow<'a, str>),
    /// A symbol, a character, `true` or `false`.
    Word(&'a str),
    List(Vec<Self>),
    Set(Vec<Self>),
    Map(Vec<(Self, Self)>),
}

/// The syntax of values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    Edn,
    Json,
}

/// Reads values one by one.
pub(crate) struct Reader<'a> {
    text: &'a str,
    syntax: Syntax,
    /// The byte offset of the unread text.
    offset: usize,
    /// The line number at the offset `lines_counted_to`.
    line: u64,
    lines_counted_to: usize,
}

/// Whether a character is invisible. Joined files contain byte-order marks, and copied text contains zero-width spaces.
pub(super) fn is_space(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, '\u{feff}' | '\u{200b}' | '\u{2060}')
}

/// Whether a character only separates values.
fn is_blank(letter: char) -> bool {
    is_space(letter) || letter == ','
}

/// Whether a comment begins here. Text from a README may include code fences.
fn is_comment(rest: &str, syntax: Syntax) -> bool {
    match rest.as_bytes() {
        [b';', ..] => syntax == Syntax::Edn,
        [b'/', b'/', ..] | [b'`', b'`', b'`', ..] => true,
        _ => false,
    }
}

/// Finds a character that a program or a keyboard has put in place of a plain one. Also returns its name, and the
/// plain character.
fn find_lookalike(word: &str) -> Option<(char, &'static str, &'static str)> {
    if word.is_ascii() {
        return None;
    }
    let is_dash = |letter| "\u{2010}\u{2011}\u{2012}\u{2013}\u{2014}\u{2212}".contains(letter);
    let is_negative_number =
        word.strip_prefix(is_dash).is_some_and(|digits| digits.starts_with(|digit: char| digit.is_ascii_digit()));
    word.chars().enumerate().find_map(|(index, letter)| match letter {
        '“' | '”' | '„' | '‟' | '″' => Some((letter, "a curly quote", "\"")),
        '‘' | '’' | '‚' => Some((letter, "a curly quote", "'")),
        '！'..='～' => Some((letter, "a full-width character", "the plain one")),
        _ if index == 0 && is_negative_number => Some((letter, "a dash", "-")),
        _ => None,
    })
}

/// The number of line ends in a part of a text: LF, CR or both.
fn count_line_ends(text: &str, from: usize, to: usize) -> u64 {
    let bytes = text.as_bytes();
    let ends = |offset: &usize| match bytes[*offset] {
        b'\n' => true,
        b'\r' => bytes.get(offset + 1) != Some(&b'\n'),
        _ => false,
    };
    (from..to).filter(ends).count() as u64
}

impl<'a> Reader<'a> {
    pub(crate) fn new(text: &'a str, syntax: Syntax) -> Self {
        Self { text, syntax, offset: 0, line: 1, lines_counted_to: 0 }
    }

    /// The text that is not read yet.
    pub(super) fn rest(&self) -> &'a str {
        &self.text[self.offset..]
    }

    /// Returns the line at a byte offset. Callers pass offsets in ascending order.
    fn line_of(&mut self, offset: usize) -> u64 {
        if offset > self.lines_counted_to {
            self.line += count_line_ends(self.text, self.lines_counted_to, offset);
            self.lines_counted_to = offset;
        }
        self.line
    }

    fn mistake<T>(&mut self, offset: usize, what: impl Into<String>) -> Result<T, Mistake> {
        // An unclosed bracket began in an earlier line.
        let line = if offset < self.lines_counted_to {
            1 + count_line_ends(self.text, 0, offset)
        } else {
            self.line_of(offset)
        };
        Err(Mistake { line, what: what.into() })
    }

    /// Skips blanks and comments, and returns the next character with its line.
    pub(super) fn peek(&mut self) -> Option<(char, u64)> {
        let next = self.skip_blanks()?;
        Some((next, self.line_of(self.offset)))
    }

    /// Skips blanks and comments, and returns the next character.
    fn skip_blanks(&mut self) -> Option<char> {
        // Nearly all of a history is ASCII, which needs no decoding.
        loop {
            match *self.text.as_bytes().get(self.offset)? {
                b' ' | b',' | b'\n' => self.offset += 1,
                b';' | b'/' | b'`' => break,
                byte if byte.is_ascii_graphic() => return Some(byte.into()),
                _ => break,
            }
        }
        loop {
            let rest = self.rest();
            self.offset += rest.find(|letter| !is_blank(letter)).unwrap_or(rest.len());
            let next = self.rest().chars().next()?;
            if !is_comment(self.rest(), self.syntax) {
                return Some(next);
            }
            let rest = self.rest();
            self.offset += rest.find(['\n', '\r']).unwrap_or(rest.len());
        }
    }

    /// Takes the next character if it is this one.
    pub(super) fn take(&mut self, wanted: char) -> bool {
        let found = self.skip_blanks() == Some(wanted);
        self.offset += if found { wanted.len_utf8() } else { 0 };
        found
    }

    /// The next value; `None` before a closing bracket and at the end.
    pub(crate) fn read(&mut self) -> Result<Option<Form<'a>>, Mistake> {
        self.read_form(0)
    }

    fn read_form(&mut self, depth: u32) -> Result<Option<Form<'a>>, Mistake> {
        loop {
            let Some(first) = self.skip_blanks() else { return Ok(None) };
            let start = self.offset;
            if depth > DEPTH_MAX {
                return self.mistake(start, format!("values are nested more than {DEPTH_MAX} levels deep here"));
            }
            if matches!(first, ']' | ')' | '}') {
                return Ok(None);
            }
            self.offset += first.len_utf8();
            return Ok(Some(match first {
                '[' => Form::List(self.read_items(start, ']', depth)?),
                '(' => Form::List(self.read_items(start, ')', depth)?),
                '{' => Form::Map(self.read_map(start, depth)?),
                '"' => Form::Text(self.read_string(start)?),
                '#' if self.syntax == Syntax::Edn => match self.read_after_hash(start, depth)? {
                    Some(form) => form,
                    None => continue,
                },
                _ => self.read_word(start, first)?,
            }));
        }
    }

    /// The values up to a closing bracket.
    fn read_items(&mut self, start: usize, close: char, depth: u32) -> Result<Vec<Form<'a>>, Mistake> {
        let mut forms = Vec::new();
        while let Some(form) = self.read_form(depth + 1)? {
            forms.push(form);
        }
        self.expect_closing(start, close)?;
        Ok(forms)
    }

    fn read_map(&mut self, start: usize, depth: u32) -> Result<Vec<(Form<'a>, Form<'a>)>, Mistake> {
        let mut pairs = Vec::new();
        while let Some(key) = self.read_form(depth + 1)? {
            if self.syntax == Syntax::Json && !self.take(':') {
                return self.mistake(self.offset, format!("expected a colon after {key}"));
            }
            match self.read_form(depth + 1)? {
                Some(value) => pairs.push((key, value)),
                None if self.rest().is_empty() => break,
                None => {
                    return self.mistake(self.offset, format!("{key} has no value"));
                }
            }
        }
        self.expect_closing(start, '}')?;
        Ok(pairs)
    }

    fn expect_closing(&mut self, start: usize, close: char) -> Result<(), Mistake> {
        if self.take(close) {
            return Ok(());
        }
        let open = self.text[start..].chars().next().unwrap_or_default();
        match self.rest().chars().next() {
            None => self.mistake(start, format!("the {open} here is never closed: the file is incomplete")),
            Some(found) => self.mistake(self.offset, format!("expected {close}, but found {found}")),
        }
    }

    /// Reads the value after a `#`; `None` if it is discarded.
    fn read_after_hash(&mut self, start: usize, depth: u32) -> Result<Option<Form<'a>>, Mistake> {
        let tag = match self.rest().chars().next() {
            Some('{') => {
                self.offset += 1;
                return Ok(Some(Form::Set(self.read_items(start, '}', depth)?)));
            }
            // A regular expression.
            Some('"') => {
                self.offset += 1;
                let text = self.read_raw_string(start)?;
                return Ok(Some(Form::Text(text.into())));
            }
            // An object without a text: `#<Object java.lang.Object@1f>`.
            Some('<') => {
                let end = self.rest().find(['>', '\n', '\r']).unwrap_or(self.rest().len());
                self.offset = (self.offset + end + 1).min(self.text.len());
                return Ok(Some(Form::Word(&self.text[start..self.offset])));
            }
            Some('_') => {
                self.offset += 1;
                "_"
            }
            _ => self.read_token(),
        };
        // `##NaN` and `#'a/variable` are whole words.
        if tag.starts_with(['#', '\'']) {
            return Ok(Some(Form::Word(&self.text[start..self.offset])));
        }
        match self.read_form(depth + 1)? {
            Some(_) if tag == "_" => Ok(None),
            Some(form) => Ok(Some(form)),
            None => self.mistake(start, format!("expected a value after #{tag}")),
        }
    }

    /// The letters up to a blank or a bracket.
    fn read_token(&mut self) -> &'a str {
        let rest = self.rest();
        let is_json = self.syntax == Syntax::Json;
        let ends = |letter| {
            matches!(letter, '[' | ']' | '(' | ')' | '{' | '}' | '"' | ';')
                || is_blank(letter)
                || (is_json && letter == ':')
        };
        let plain = rest.bytes().take_while(u8::is_ascii_alphanumeric).count();
        let token = &rest[..rest[plain..].find(ends).map_or(rest.len(), |length| plain + length)];
        self.offset += token.len();
        token
    }

    fn read_word(&mut self, start: usize, first: char) -> Result<Form<'a>, Mistake> {
        if first == '\\' {
            // A character can be a bracket.
            self.offset += self.rest().chars().next().map_or(0, char::len_utf8);
        }
        self.read_token();
        let word = &self.text[start..self.offset];
        if first != '\\'
            && let Some((letter, name, plain)) = find_lookalike(word)
        {
            return self.mistake(start, format!("{letter} is {name}: write {plain} instead"));
        }
        if let Some(number) = normalize_number(word) {
            return Ok(Form::Number(number));
        }
        match (self.syntax, word) {
            (Syntax::Edn, "nil") | (Syntax::Json, "null") => Ok(Form::Nil),
            (Syntax::Edn, _) if first == ':' && word.len() > 1 => Ok(Form::Keyword(&word[1..])),
            (Syntax::Edn, _) if first != ':' => Ok(Form::Word(word)),
            (Syntax::Json, "true" | "false" | "NaN" | "Infinity" | "-Infinity") => Ok(Form::Word(word)),
            _ => self.mistake(start, format!("{word} is not a value")),
        }
    }

    /// The text up to its closing quote, with its escapes.
    fn read_raw_string(&mut self, start: usize) -> Result<&'a str, Mistake> {
        let from = self.offset;
        let mut escaped = false;
        for (index, byte) in self.rest().bytes().enumerate() {
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = true,
                b'"' => {
                    self.offset = from + index + 1;
                    return Ok(&self.text[from..from + index]);
                }
                _ => {}
            }
        }
        self.mistake(start, "the text that begins here has no closing quote")
    }

    fn read_string(&mut self, start: usize) -> Result<Cow<'a, str>, Mistake> {
        let raw = self.read_raw_string(start)?;
        if !raw.contains('\\') {
            return Ok(raw.into());
        }
        match unescape(raw) {
            Ok(text) => Ok(text.into()),
            Err(escape) => self.mistake(start, format!("the text has an unknown escape, \\{escape}")),
        }
    }
}

/// Replaces the escapes of a text, or returns the first unknown escape.
fn unescape(raw: &str) -> Result<String, String> {
    let mut text = String::with_capacity(raw.len());
    let mut rest = raw;
    while let Some((plain, escape)) = rest.split_once('\\') {
        text.push_str(plain);
        let letter = escape.chars().next().unwrap_or_default();
        rest = &escape[letter.len_utf8().min(escape.len())..];
        text.push(match letter {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'b' => '\u{8}',
            'f' => '\u{c}',
            '"' | '\\' | '/' | '\'' => letter,
            'u' => {
                let unit = |text: &str| u16::from_str_radix(text.get(..4)?, 16).ok();
                let first = unit(rest).ok_or("u without four digits")?;
                rest = &rest[4..];
                // In UTF-16, a character beyond the first 65,536 is a pair of surrogates.
                let is_high_surrogate = (0xd800..0xdc00).contains(&first);
                let second = if is_high_surrogate { rest.strip_prefix("\\u").and_then(unit) } else { None };
                let decoded = char::decode_utf16([first].into_iter().chain(second)).next();
                if second.is_some() && matches!(decoded, Some(Ok(_))) {
                    rest = &rest[6..];
                }
                let Some(Ok(letter)) = decoded else {
                    // Python writes bytes as single surrogates, and different ones must not become equal.
                    text.push_str(&format!("{}{first:04x}", char::REPLACEMENT_CHARACTER));
                    continue;
                };
                letter
            }
            _ => return Err(letter.to_string()),
        });
    }
    text.push_str(rest);
    Ok(text)
}

/// The largest power of ten that the normal form writes out. Beyond it, a number keeps an exponent.
const ZEROS_MAX: i64 = 30;
/// The most digits of a whole number that is kept as it is.
const DIGITS_PLAIN: usize = 30;

/// A number in its normal form; `None` if the word is not a number.
fn normalize_number(word: &str) -> Option<Cow<'_, str>> {
    let (sign, digits) = match word.as_bytes().first()? {
        b'-' => ("-", &word[1..]),
        b'+' => ("", &word[1..]),
        _ => ("", word),
    };
    if !digits.as_bytes().first()?.is_ascii_digit() {
        return None;
    }
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    if word == "0" || (is_number(digits) && !digits.starts_with('0') && digits.len() <= DIGITS_PLAIN) {
        return Some(if sign.is_empty() { digits.into() } else { word.into() });
    }

    // In EDN, `N` marks a big integer, and `M` a decimal.
    let digits = digits.strip_suffix(['N', 'M']).unwrap_or(digits);
    let (mantissa, exponent) = digits.split_once(['e', 'E']).unwrap_or((digits, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    if !is_number(whole) || (!fraction.is_empty() && !is_number(fraction)) {
        return None;
    }

    // Write the number as its significant digits times a power of ten: 1.50 is 15e-1, and 1200 is 12e2.
    let exponent = exponent.parse::<i32>().ok()?;
    let all_digits = format!("{whole}{fraction}");
    let trailing_zeros = all_digits.len() - all_digits.trim_end_matches('0').len();
    let exponent = i64::from(exponent) - fraction.len() as i64 + trailing_zeros as i64;
    let significant = all_digits.trim_matches('0');

    let shift = usize::try_from(exponent.abs()).ok()?;
    Some(Cow::Owned(match exponent {
        _ if significant.is_empty() => "0".to_owned(),
        0..=ZEROS_MAX => format!("{sign}{significant}{}", "0".repeat(shift)),
        _ if exponent.abs() > ZEROS_MAX => format!("{sign}{significant}e{exponent}"),
        _ if shift < significant.len() => {
            let (whole, fraction) = significant.split_at(significant.len() - shift);
            format!("{sign}{whole}.{fraction}")
        }
        _ => format!("{sign}0.{significant:0>shift$}"),
    }))
}

/// The longest part of a value that messages show.
const SHOWN_CHARS_MAX: usize = 60;

impl Form<'_> {
    pub(super) fn text(text: impl Into<String>) -> Self {
        Self::Text(Cow::Owned(text.into()))
    }

    pub(super) fn is_collection(&self) -> bool {
        matches!(self, Self::List(_) | Self::Set(_) | Self::Map(_))
    }

    /// Returns the value with its fields and the elements of its sets in order. Texts that are numbers become numbers.
    pub(super) fn normal(&self) -> Self {
        let sorted = |mut forms: Vec<Self>| {
            forms.shared_sort();
            forms
        };
        match self {
            Self::Text(text) if normalize_number(text).as_deref() == Some(text) => Self::Number(text.clone()),
            Self::List(forms) => Self::List(forms.iter().map(Self::normal).collect()),
            Self::Set(forms) => Self::Set(sorted(forms.iter().map(Self::normal).collect())),
            Self::Map(pairs) => {
                let mut pairs = Vec::from_iter(pairs.iter().map(|(name, value)| (name.normal(), value.normal())));
                pairs.shared_sort();
                Self::Map(pairs)
            }
            _ => self.clone(),
        }
    }

    /// The name in a keyword or a text.
    pub(crate) fn name(&self) -> Option<&str> {
        match self {
            Self::Keyword(name) => Some(name),
            Self::Text(name) => Some(name),
            _ => None,
        }
    }

    /// Returns a field of a map, in whatever case its name is.
    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        let Self::Map(pairs) = self else { return None };
        pairs
            .iter()
            .find(|(key, _)| key.name().is_some_and(|key| key.eq_ignore_ascii_case(name)))
            .map(|(_, value)| value)
    }

    /// The beginning of the value, for a message.
    pub(super) fn shown(&self) -> String {
        let text = self.to_string();
        match text.char_indices().nth(SHOWN_CHARS_MAX) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    }
}

/// A text in EDN syntax.
pub(super) fn quoted(text: &str) -> String {
    let mut quoted = String::from("\"");
    for letter in text.chars() {
        match letter {
            '"' | '\\' => quoted.extend(['\\', letter]),
            '\n' => quoted.push_str("\\n"),
            '\r' => quoted.push_str("\\r"),
            '\t' => quoted.push_str("\\t"),
            letter if letter.is_control() => quoted.push_str(&format!("\\u{:04x}", u32::from(letter))),
            letter => quoted.push(letter),
        }
    }
    quoted.push('"');
    quoted
}

impl fmt::Display for Form<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |f: &mut fmt::Formatter<'_>, open: &str, forms: &[Self], close: &str| {
            f.write_str(open)?;
            for (number, form) in forms.iter().enumerate() {
                write!(f, "{}{form}", if number > 0 { " " } else { "" })?;
            }
            f.write_str(close)
        };
        match self {
            Self::Nil => f.write_str("nil"),
            Self::Keyword(word) => write!(f, ":{word}"),
            Self::Text(text) => f.write_str(&quoted(text)),
            Self::Number(number) => f.write_str(number),
            Self::Word(word) => f.write_str(word),
            Self::List(forms) => list(f, "[", forms, "]"),
            Self::Set(forms) => list(f, "#{", forms, "}"),
            Self::Map(pairs) => {
                f.write_str("{")?;
                for (number, (key, value)) in pairs.iter().enumerate() {
                    write!(f, "{}{key} {value}", if number > 0 { ", " } else { "" })?;
                }
                f.write_str("}")
            }
        }
    }
}

/// The text that a store has for a value: numbers and texts that look alike are equal, and so are objects with their
/// fields in any order.
pub(super) fn text(form: &Form<'_>) -> String {
    match form {
        Form::Text(text) | Form::Number(text) => String::from(&**text),
        Form::List(_) | Form::Set(_) | Form::Map(_) => form.normal().to_string(),
        _ => form.to_string(),
    }
}
