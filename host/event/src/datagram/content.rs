//! Describes the data of a packet in a few words. A packet can have only a part of a message, so nothing here needs its end.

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
        self.body.iter().try_for_each(|body| write!(f, " {body}"))
    }
}

/// Returns the first bytes in hex.
pub(super) fn first_bytes(bytes: &[u8]) -> String {
    let shown = Vec::from_iter(bytes.iter().take(BYTES_MAX).map(|byte| format!("{byte:02x}"))).join(" ");
    if bytes.len() > BYTES_MAX { shown + "…" } else { shown }
}

/// Returns the start of some bytes, if they are text. A long run of one character has its length: `7x{300}`.
fn text(bytes: &[u8]) -> Option<String> {
    let chunk = bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    // The end of a packet can cut a character.
    let is_text =
        bytes.len() - chunk.len() < 4 && !chunk.contains(|c: char| c.is_control() && !c.is_ascii_whitespace());
    let (mut shown, mut rest) = (String::new(), chunk.trim_end());
    while let Some(first) = rest.chars().next().filter(|_| shown.len() < TEXT_MAX) {
        let count = rest.chars().take_while(|next| *next == first).count();
        let is_long = count > RUN_MAX && !first.is_ascii_digit();
        if first.is_control() {
            shown.extend(first.escape_default());
        } else {
            shown.push(first);
        }
        if is_long {
            shown += &format!("{{{count}}}");
        }
        rest = &rest[first.len_utf8() * if is_long { count } else { 1 }..];
    }
    (is_text && (!chunk.is_empty() || bytes.is_empty())).then(|| if rest.is_empty() { shown } else { shown + "…" })
}

/// Splits bytes at the first place with a separator.
fn split<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let place = bytes.windows(separator.len()).position(|window| window == separator)?;
    Some((&bytes[..place], &bytes[place + separator.len()..]))
}

/// Describes a request or a response: its first line, and its body.
fn http(bytes: &[u8]) -> Option<Content> {
    let (line, _) = split(bytes, b"\r\n")?;
    let status = || line.strip_prefix(b"HTTP/1.")?.get(2..);
    let line = text(line.strip_suffix(b" HTTP/1.1").or_else(|| line.strip_suffix(b" HTTP/1.0")).or_else(status)?)?;
    let (head, mut body) = split(bytes, b"\r\n\r\n").unwrap_or((bytes, b""));
    if split(head, b": chunked").is_some() {
        body = split(body, b"\r\n").map_or(body, |(_, rest)| split(rest, b"\r\n").map_or(rest, |(chunk, _)| chunk));
    }
    let body = match text(body) {
        Some(body) if body.is_empty() => None,
        Some(body) => Some(format!("\"{body}\"")),
        None => Some(first_bytes(body)),
    };
    Some(Content { head: line, body })
}

/// Describes a command or a reply of Redis, without the lines that have only lengths.
fn resp(bytes: &[u8]) -> Option<String> {
    let is_length = |line: &[u8]| matches!(line, [b'*' | b'$', digits @ ..] if digits.iter().all(u8::is_ascii_digit));
    let (first, _) = split(bytes, b"\r\n")?;
    if matches!(first, b"$-1" | b"*-1") {
        return Some("nil".into());
    }
    let lines = bytes.split(|byte| *byte == b'\n').map(|line| line.strip_suffix(b"\r").unwrap_or(line));
    let words = lines.filter(|line| !line.is_empty() && !is_length(line)).take(WORDS_MAX);
    let words = words.map(|word| text(word).unwrap_or_else(|| first_bytes(word)));
    (first.len() > 1 && (is_length(first) || b"+-:".contains(&first[0]))).then(|| Vec::from_iter(words).join(" "))
}

/// Describes data, if it is HTTP, RESP or text.
#[must_use]
pub fn describe(bytes: &[u8]) -> Option<Content> {
    // The first line is never long, so a large packet of other data costs little.
    let start = &bytes[..bytes.len().min(BYTES_MAX)];
    text(start)?;
    if let Some(content) = http(bytes) {
        return Some(content);
    }
    let head = resp(bytes).or_else(|| Some(format!("\"{}\"", text(bytes)?)))?;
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
