//! Summarises the payload of a network packet, for the story and the pictures of a run.
//!
//! It recognises HTTP, RESP (the protocol of Redis) and plain text. A packet can hold only a part of a message, so
//! nothing here needs the end of one.
//!
//! ```text
//! payload                                   summary
//! PUT /k HTTP/1.1\r\nHost: s1\r\n\r\n17     PUT /k "17"
//! *2\r\n$3\r\nGET\r\n$1\r\nk\r\n            GET k
//! hello                                     "hello"
//! ```

use std::fmt;

/// The most characters of a text, and the most bytes of other data.
const TEXT_MAX: usize = 60;
const BYTES_MAX: usize = 12;
/// The most words of a command of RESP.
const WORDS_MAX: usize = 6;
/// The longest run of one character that a text shows.
const RUN_MAX: usize = 4;

/// The readable part of a packet's data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    /// The first line of HTTP without its version, the words of RESP, or other text in quotation marks.
    head: String,
    /// The start of a body of HTTP.
    body: Option<String>,
}

impl Content {
    /// Returns its head and its body.
    pub fn parts(&self) -> impl Iterator<Item = &String> {
        [&self.head].into_iter().chain(&self.body)
    }

    /// Whether it begins a reply: with a status of HTTP, or with a number in RESP.
    #[must_use]
    pub fn begins_reply(&self) -> bool {
        self.head.starts_with(|c: char| c.is_ascii_digit())
    }

    /// Whether it is a reply of HTTP with a status from 400 to 599.
    #[must_use]
    pub fn is_error(&self) -> bool {
        matches!(self.head.as_bytes(), [b'4' | b'5', b'0'..=b'9', b'0'..=b'9', b' ', ..])
    }

    /// Whether it contains the verb of a request, such as `GET`.
    #[must_use]
    pub fn has_verb_of(&self, request: &Self) -> bool {
        let verb = request.head.split(' ').next().unwrap_or_default();
        self.parts().any(|part| part.contains(verb))
    }
}

impl fmt::Display for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.head)?;
        match &self.body {
            Some(body) => write!(f, " {body}"),
            None => Ok(()),
        }
    }
}

/// Returns the first bytes in hex.
pub(super) fn first_bytes(bytes: &[u8]) -> String {
    let shown = Vec::from_iter(bytes.iter().take(BYTES_MAX).map(|byte| format!("{byte:02x}"))).join(" ");
    if bytes.len() > BYTES_MAX { shown + "…" } else { shown }
}

/// Returns the shortened text of some bytes, or `None` if they are binary data.
fn as_text(bytes: &[u8]) -> Option<String> {
    let valid = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());

    // The end of a packet can cut a character, which leaves up to three invalid bytes after the text.
    let invalid_len = bytes.len() - valid.len();
    let is_utf8 = invalid_len == 0 || (invalid_len < 4 && !valid.is_empty());
    if !is_utf8 || valid.contains(|c: char| c.is_control() && !c.is_ascii_whitespace()) {
        return None;
    }
    Some(shorten(valid.trim_end()))
}

/// Returns the start of a text, with escaped line breaks. A long run of one character becomes its length: `x{300}`.
fn shorten(text: &str) -> String {
    let mut shown = String::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        if shown.len() >= TEXT_MAX {
            return shown + "…";
        }

        if first.is_control() {
            shown.extend(first.escape_default());
        } else {
            shown.push(first);
        }

        let run_len = rest.chars().take_while(|next| *next == first).count();
        if run_len > RUN_MAX && !first.is_ascii_digit() {
            shown += &format!("{{{run_len}}}");
            rest = &rest[first.len_utf8() * run_len..];
        } else {
            rest = &rest[first.len_utf8()..];
        }
    }
    shown
}

/// Like `str::split_once`, for bytes.
fn split_once<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let offset = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some((&bytes[..offset], &bytes[offset + separator.len()..]))
}

/// Describes a request or a response: its first line, and its body.
fn describe_http(bytes: &[u8]) -> Option<Content> {
    // A request has the version at the end of its first line, and a response at the start: `HTTP/1.1 200 OK`.
    let (first_line, _) = split_once(bytes, b"\r\n")?;
    let request = first_line.strip_suffix(b" HTTP/1.1").or_else(|| first_line.strip_suffix(b" HTTP/1.0"));
    let line = match request {
        Some(request) => request,
        None => first_line.strip_prefix(b"HTTP/1.")?.get("1 ".len()..)?,
    };
    let line = as_text(line)?;

    // Of a chunked body, show only the first chunk. It follows the line with its size.
    let (headers, mut body) = split_once(bytes, b"\r\n\r\n").unwrap_or((bytes, b""));
    if split_once(headers, b": chunked").is_some()
        && let Some((_size, after_size)) = split_once(body, b"\r\n")
    {
        body = split_once(after_size, b"\r\n").map_or(after_size, |(chunk, _)| chunk);
    }

    let body = match as_text(body) {
        Some(body) if body.is_empty() => None,
        Some(body) => Some(format!("\"{body}\"")),
        None => Some(first_bytes(body)),
    };
    Some(Content { head: line, body })
}

/// Describes a command or a reply of Redis, without the lines that have only lengths.
fn describe_resp(bytes: &[u8]) -> Option<String> {
    let (first_line, _) = split_once(bytes, b"\r\n")?;
    if matches!(first_line, b"$-1" | b"*-1") {
        return Some("nil".into());
    }

    // `*` begins the length of an array and `$` that of a string. `+`, `-` and `:` begin a status, an error, a number.
    let is_length = |line: &[u8]| matches!(line, [b'*' | b'$', digits @ ..] if digits.iter().all(u8::is_ascii_digit));
    let is_resp = first_line.len() > 1 && (is_length(first_line) || b"+-:".contains(&first_line[0]));
    if !is_resp {
        return None;
    }

    let lines = bytes.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    let words = lines.filter(|line| !line.is_empty() && !is_length(line)).take(WORDS_MAX);
    let shown_words = words.map(|word| as_text(word).unwrap_or_else(|| first_bytes(word)));
    Some(Vec::from_iter(shown_words).join(" "))
}

/// Describes data, if it is HTTP, RESP or text.
#[must_use]
pub fn describe(bytes: &[u8]) -> Option<Content> {
    // Reject binary data by its first bytes, so that a large packet of it costs little.
    let start = &bytes[..bytes.len().min(BYTES_MAX)];
    as_text(start)?;

    if let Some(content) = describe_http(bytes) {
        return Some(content);
    }
    let head = match describe_resp(bytes) {
        Some(words) => words,
        None => format!("\"{}\"", as_text(bytes)?),
    };
    Some(Content { head, body: None })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_protocols_show_their_content() {
        let long = format!("PUT /k HTTP/1.1\r\nHost: s1\r\n\r\n100000{}", "x".repeat(300));
        for (bytes, words) in [
            (long.as_bytes(), r#"PUT /k "100000x{300}""#),
            (b"GET /k?a=1 HTTP/1.1\r\nHost", "GET /k?a=1"),
            (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n", r#"200 OK "hi""#),
            (b"HTTP/1.0 200 OK\r\n\r\n\x00\x01", "200 OK 00 01"),
            (b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$2\r\n17\r\n", "SET k 17"),
            (b"$-1\r\n", "nil"),
            (b"-ERR no\r\n", "-ERR no"),
            ("PUB a 2\r\nü\r\n".as_bytes(), r#""PUB a 2\r\nü""#),
        ] {
            assert_eq!(describe(bytes).unwrap().to_string(), words);
            for end in 0..bytes.len() {
                assert!(describe(&bytes[..end]).is_none_or(|words| !words.to_string().contains(char::is_control)));
            }
        }
    }

    #[test]
    fn a_replication_is_no_forwarded_read() {
        let request = |line: &str| describe(format!("{line} HTTP/1.1\r\n").as_bytes()).unwrap();
        assert!(request("GET /inner/value").has_verb_of(&request("GET /value")));
        assert!(!request("POST /peer").has_verb_of(&request("GET /value")));
    }

    #[test]
    fn other_data_has_no_content() {
        assert_eq!(
            [describe(b"\x1b[2J"), describe(b"\xff"), describe(b"a long text, and then \0")],
            [None, None, None]
        );
    }
}
