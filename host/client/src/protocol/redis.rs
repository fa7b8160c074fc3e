//! Encodes commands and parses replies in RESP, the wire format of Redis.
//!
//! The first byte of a frame gives its type, and each line ends with CRLF. The client flattens each reply to one text:
//!
//! ```text
//! +OK\r\n                   simple string   "OK"
//! :1\r\n                    integer         "1"
//! $2\r\n17\r\n              bulk string     "17"
//! *2\r\n$1\r\n7\r\n:8\r\n   array, set (~)  "7 8"
//! $-1\r\n  *-1\r\n  _\r\n   nil
//! -MOVED 1 s2\r\n           error
//! ```

use super::{Response, final_meaning, split_first_word};
use crate::dialect::Dialect;
use crate::operation::{Action, Reply, excerpt};

/// The errors by which Redis servers reject a command. [`Dialect::reconsider`] has the exceptions.
const REJECTIONS: [&str; 7] = ["MOVED", "ASK", "READONLY", "LOADING", "CLUSTERDOWN", "NOAUTH", "ERR unknown command"];
const CRLF: &[u8] = b"\r\n";

enum Frame {
    Nil,
    Text(String),
    Array(Vec<Option<String>>),
    /// The first line of an error, or of a frame that the client does not support.
    Error(String),
}

impl Frame {
    /// Returns it as JSON, which keeps the position of each nil in an array. Returns `None` for an error.
    fn to_json(&self) -> Option<String> {
        match self {
            Self::Nil => Some("[]".into()),
            Self::Text(text) => Some(text.clone()),
            Self::Array(elements) => Some(serde_json::json!(elements).to_string()),
            Self::Error(_) => None,
        }
    }
}

/// The position of a frame. The client does not support nested arrays.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Nesting {
    TopLevel,
    InArray,
}

/// Encodes a command such as `SET k0 17` as an array of bulk strings.
pub(super) fn encode_command(command: &str, dialect: &Dialect) -> Vec<u8> {
    let mut bulk_strings = Vec::new();
    let mut remaining = command.trim();
    while !remaining.is_empty() {
        let (argument, rest) = split_first_argument(remaining, dialect);
        bulk_strings.push(format!("${}\r\n{argument}\r\n", argument.len()));
        remaining = rest.trim();
    }
    format!("*{}\r\n{}", bulk_strings.len(), bulk_strings.concat()).into_bytes()
}

/// Returns the first word of a command and the rest. A text in quotation marks is one word.
fn split_first_argument<'a>(command: &'a str, dialect: &Dialect) -> (&'a str, &'a str) {
    if !dialect.quirks.no_quoted_words
        && let Some(quote @ ('"' | '\'')) = command.chars().next()
        && let Some((quoted, rest)) = command[1..].split_once(quote)
    {
        return (quoted, rest);
    }
    split_first_word(command)
}

/// Like [`parse_reply`], but applies the user's rules, and returns only an excerpt of the text.
pub(super) fn parse_reply_in_dialect(action: Action, bytes: &[u8], dialect: &Dialect) -> Option<(Reply, String)> {
    let frame = take_frame(&mut { bytes }, Nesting::TopLevel)?;
    let data = if let Action::Batch(_) = action { frame.to_json() } else { None };
    let (usual, text) = usual_meaning(action.for_errors(), frame);

    // Redis answers DEL with an integer. A server can answer each command that it does not know with OK.
    let is_default_delete = action == Action::Delete && dialect.delete.is_none();
    let reply = if is_default_delete && usual == Reply::Done && !bytes.starts_with(b":") {
        Reply::Unknown
    } else {
        final_meaning(action, usual, Response { status: None, text: &text, data: data.as_deref() }, dialect)
    };
    Some((reply, excerpt(&text)))
}

/// Returns the usual meaning of a reply and its text, or `None` if it is incomplete.
pub(super) fn parse_reply(action: Action, mut bytes: &[u8]) -> Option<(Reply, String)> {
    Some(usual_meaning(action, take_frame(&mut bytes, Nesting::TopLevel)?))
}

fn usual_meaning(action: Action, frame: Frame) -> (Reply, String) {
    let value = match frame {
        Frame::Nil => None,
        Frame::Text(text) => Some(text),
        Frame::Array(elements) => Some(Vec::from_iter(elements.into_iter().flatten()).join(" ")),
        Frame::Error(line) => return classify_error(line),
    };

    let text = value.clone().unwrap_or_else(|| "nil".into());
    let reply = if action == Action::Read {
        Reply::Value(value)
    } else if action.is_conditional() && matches!(value.as_deref(), None | Some("0")) {
        Reply::Mismatch
    } else {
        Reply::Done
    };
    (reply, text)
}

/// Returns the meaning of an error and its text. Only a known rejection shows that the command had no effect.
fn classify_error(line: String) -> (Reply, String) {
    match line.strip_prefix('-') {
        Some(error) if REJECTIONS.iter().any(|known| error.starts_with(known)) => (Reply::Rejected, error.into()),
        _ => (Reply::Unknown, line),
    }
}

/// Parses a frame, and moves `bytes` past it. Returns `None` if it is incomplete.
fn take_frame(bytes: &mut &[u8], nesting: Nesting) -> Option<Frame> {
    let line_len = memchr::memmem::find(bytes, CRLF)?;
    let line = String::from_utf8_lossy(&bytes[..line_len]).into_owned();
    *bytes = &bytes[line_len + CRLF.len()..];

    match line.split_at_checked(1).unwrap_or_default() {
        ("$" | "*", "-1") | ("_", "") => Some(Frame::Nil),
        ("+" | ":", text) => Some(Frame::Text(text.to_owned())),
        ("$", length) if let Ok(length) = length.parse() => {
            let (text, rest) = bytes.split_at_checked(length)?;
            *bytes = rest.get(CRLF.len()..)?;
            Some(Frame::Text(String::from_utf8_lossy(text).into_owned()))
        }
        ("*" | "~", count)
            if nesting == Nesting::TopLevel
                && let Ok(count) = count.parse() =>
        {
            take_array(bytes, count)
        }
        _ => Some(Frame::Error(line)),
    }
}

/// Parses the elements of an array. An error among them becomes the result.
fn take_array(bytes: &mut &[u8], count: u32) -> Option<Frame> {
    let mut elements = Vec::new();
    for _ in 0..count {
        match take_frame(bytes, Nesting::InArray)? {
            Frame::Nil => elements.push(None),
            Frame::Text(text) => elements.push(Some(text)),
            error => return Some(error),
        }
    }
    Some(Frame::Array(elements))
}
