//! Reads responses of HTTP/1.1 from the bytes that have arrived so far.
//!
//! `tests/fuzz` includes this file, so it must use nothing else of its crate.

use httparse::Status;

/// The most headers of a response.
const HEADERS_MAX: usize = 100;

/// The bytes are not an HTTP response.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Invalid;

/// Returns the status and the body of a response, or `None` if it is incomplete.
///
/// `is_closed` says that the server has closed the connection, which ends a body without a length.
pub(crate) fn response(mut bytes: &[u8], is_closed: bool) -> Result<Option<(u16, String)>, Invalid> {
    loop {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let Status::Complete(end) = head.parse(bytes).map_err(|_| Invalid)? else { return Ok(None) };
        let header = |name: &str| head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name));
        let status = head.code.ok_or(Invalid)?;
        bytes = &bytes[end..];
        let body = match (status, header("transfer-encoding"), header("content-length")) {
            // An interim response precedes the real one.
            (100..200, ..) => continue,
            (204 | 304, ..) => Some(Vec::new()),
            (_, Some(_), _) => chunks(bytes)?,
            (_, None, Some(length)) => {
                let length: usize = String::from_utf8_lossy(length.value).trim().parse().map_err(|_| Invalid)?;
                bytes.get(..length).map(<[u8]>::to_vec)
            }
            (_, None, None) => is_closed.then(|| bytes.to_vec()),
        };
        return Ok(body.map(|body| (status, String::from_utf8_lossy(&body).into_owned())));
    }
}

/// Returns the value of a header of a complete response.
pub(crate) fn header(bytes: &[u8], name: &str) -> Option<String> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Response::new(&mut headers);
    let Status::Complete(end) = head.parse(bytes).ok()? else { return None };
    if let Some(100..200) = head.code {
        return header(&bytes[end..], name);
    }
    let found = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
    Some(String::from_utf8_lossy(found.value).into_owned())
}

/// Removes the complete chunks from the start of a streaming body, and returns their content.
///
/// Returns `None` if the stream is malformed, or if it has ended and no content is left.
pub(crate) fn take_chunks(bytes: &mut Vec<u8>) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    while let Status::Complete((start, size)) = httparse::parse_chunk_size(bytes).ok()? {
        let end = usize::try_from(size).ok().filter(|size| *size > 0).and_then(|size| size.checked_add(start));
        // A chunk of size 0 ends the body.
        let Some(end) = end else { return Some(body).filter(|body| !body.is_empty()) };
        // Two bytes, CRLF, follow each chunk.
        let Some([chunk @ .., _, _]) = bytes.get(start..end.saturating_add(2)) else { break };
        body.extend(chunk);
        bytes.drain(..end + 2);
    }
    Some(body)
}

/// Joins the chunks of a body, if all are there.
fn chunks(mut bytes: &[u8]) -> Result<Option<Vec<u8>>, Invalid> {
    let mut body = Vec::new();
    loop {
        let Status::Complete((start, size)) = httparse::parse_chunk_size(bytes).map_err(|_| Invalid)? else {
            return Ok(None);
        };
        if size == 0 {
            // Trailers can follow, up to an empty line.
            return Ok(bytes.ends_with(b"\r\n\r\n").then_some(body));
        }
        let size = usize::try_from(size).map_err(|_| Invalid)?;
        let Some((chunk, [_, _, rest @ ..])) = bytes[start..].split_at_checked(size) else { return Ok(None) };
        body.extend(chunk);
        bytes = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_is_complete_with_its_last_byte() {
        for text in [
            "HTTP/1.1 200 OK\r\ncontent-LENGTH: 3\r\n\r\n123",
            "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n123",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n12\r\n1\r\n3\r\n0\r\n\r\n",
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n123\r\n0\r\nTrailer: x\r\n\r\n",
        ] {
            (0..text.len())
                .for_each(|end| assert_eq!(response(&text.as_bytes()[..end], false), Ok(None), "{text} {end}"));
            assert_eq!(response(text.as_bytes(), false), Ok(Some((200, "123".into()))));
        }
        assert_eq!(response(b"HTTP/1.0 200 OK\r\n\r\n1", false), Ok(None));
        assert_eq!(response(b"HTTP/1.0 200 OK\r\n\r\n1", true), Ok(Some((200, "1".into()))));
        assert_eq!(response(b"+OK\r\n", false), Err(Invalid));
    }
}
