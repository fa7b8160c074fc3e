//! Requests and responses of HTTP/1.1, as bytes.

mod response;

pub(crate) use response::{Invalid, header, response, take_chunks};

use crate::dialect::Envelope;

/// Returns a request. The headers of the dialect replace the usual ones.
pub(crate) fn request(method: &str, path: &str, body: &str, envelope: Envelope<'_>) -> Vec<u8> {
    let (host, own) = (envelope.host, envelope.headers());

    // Guess the content type from the body. The quirk keeps the behaviour of releases before 0.1.3, which sent a body
    // such as `a=b` as plain text, and not as a form.
    let is_verbatim = envelope.dialect.quirks.no_form_content_type;
    let kind = match body {
        _ if body.starts_with(['{', '[', '"']) => "application/json",
        _ if body.contains('=') && !body.contains(' ') && !is_verbatim => "application/x-www-form-urlencoded",
        _ => "text/plain",
    };
    let length = body.len().to_string();
    let usual = [("Host", host), ("Content-Type", kind), ("Content-Length", &length)].into_iter();
    let usual = usual.filter(|(name, _)| !own.keys().any(|own| own.eq_ignore_ascii_case(name)));
    let all = usual.chain(own.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let headers = all.fold(String::new(), |headers, (name, value)| headers + name + ": " + value + "\r\n");
    format!("{method} {path} HTTP/1.1\r\n{headers}\r\n{body}").into_bytes()
}
