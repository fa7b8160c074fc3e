//! A client's request as the text that a script stores in its log, such as `put x 3 #1.65536.5.2`.
//!
//! People read it among a server's variables, so the operation comes first. The numbers are the client, its attempt,
//! its session, and the sequence in that session. Keys and values are percent-encoded.

use raftbox_abi::client::{Operation, Request};
use raftbox_abi::note::ReadMode;
use std::fmt::Write as _;

/// One attempt of a client.
pub(crate) struct Command {
    pub(crate) client: u32,
    pub(crate) attempt: u64,
    /// The encoded [`Request`].
    pub(crate) request: Vec<u8>,
}

impl Command {
    /// Returns its text, or `None` if figure 2 has no such request.
    pub(crate) fn encode(&self) -> Option<String> {
        let Request { session, sequence, operation } = Request::decode(&self.request)?;
        let mut text = match operation {
            Operation::Register => join("register", &[]),
            Operation::Get(key) | Operation::Read(ReadMode::Log, key) => join("get", &[key]),
            Operation::Read(ReadMode::Index, key) => join("read", &[key]),
            Operation::Read(ReadMode::Lease, key) => join("lease-read", &[key]),
            Operation::Read(ReadMode::Local, key) => join("local-read", &[key]),
            Operation::Put(key, value) => join("put", &[key, value]),
            Operation::Delete(key) => join("delete", &[key]),
            Operation::CompareAndSet(key, None, value) => join("create", &[key, value]),
            Operation::CompareAndSet(key, Some(expected), value) => join("swap", &[key, expected, value]),
            Operation::Append(key, value) => join("append", &[key, value]),
            Operation::Increment(key, amount) => join("add", &[key, amount.to_string().as_bytes()]),
            Operation::Members { .. } | Operation::Transfer(_) | Operation::Compact => return None,
        };
        write!(text, " #{}.{}.{session}.{sequence}", self.client, self.attempt).ok()?;
        Some(text)
    }

    /// Reads such a text. Returns `None` if the script has made it up, as for an empty entry.
    pub(crate) fn decode(text: &[u8]) -> Option<Self> {
        let (words, numbers) = str::from_utf8(text).ok()?.rsplit_once('#')?;
        let mut numbers = numbers.split('.');
        let client = numbers.next()?.parse().ok()?;
        let attempt = numbers.next()?.parse().ok()?;
        let session = numbers.next()?.parse().ok()?;
        let sequence = numbers.next()?.parse().ok()?;

        let mut words = words.split_terminator(' ');
        let verb = words.next()?;
        let operands: Vec<Vec<u8>> = words.map(unescape).collect::<Option<_>>()?;
        let operation = match (verb, &operands[..]) {
            ("register", []) => Operation::Register,
            ("get", [key]) => Operation::Get(key),
            ("read", [key]) => Operation::Read(ReadMode::Index, key),
            ("lease-read", [key]) => Operation::Read(ReadMode::Lease, key),
            ("local-read", [key]) => Operation::Read(ReadMode::Local, key),
            ("put", [key, value]) => Operation::Put(key, value),
            ("delete", [key]) => Operation::Delete(key),
            ("create", [key, value]) => Operation::CompareAndSet(key, None, value),
            ("swap", [key, expected, value]) => Operation::CompareAndSet(key, Some(expected), value),
            ("append", [key, value]) => Operation::Append(key, value),
            ("add", [key, amount]) => Operation::Increment(key, str::from_utf8(amount).ok()?.parse().ok()?),
            _ => return None,
        };

        let mut request = Vec::with_capacity(text.len() + 32);
        Request { session, sequence, operation }.encode(&mut request);
        Some(Self { client, attempt, request })
    }
}

fn join(verb: &str, operands: &[&[u8]]) -> String {
    let mut text = verb.to_owned();
    for operand in operands {
        text.push(' ');
        for &byte in *operand {
            if byte.is_ascii_graphic() && byte != b'%' {
                text.push(byte.into());
            } else {
                text += &format!("%{byte:02x}");
            }
        }
    }
    text
}

fn unescape(word: &str) -> Option<Vec<u8>> {
    let mut parts = word.split('%');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, plain) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend_from_slice(plain.as_bytes());
    }
    Some(bytes)
}
