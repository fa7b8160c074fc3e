//! Reads the report that Go prints for a panic.

use crate::cluster::Place;

/// The most bytes of a report that are kept.
const BYTES_MAX: usize = 16 << 10;

/// A call in the stack of a panic.
pub(crate) struct Frame {
    /// The name of its function, and its place.
    pub(crate) name: String,
    pub(crate) place: Place,
    /// Its first argument, which is the receiver of a method.
    pub(crate) receiver: Option<u64>,
}

/// The output of a process, from the first words of a panic on.
#[derive(Default)]
pub(crate) struct Panic {
    pub(crate) process: u32,
    text: Vec<u8>,
}

/// Returns the name of a function, and the place of a line in it.
pub(crate) fn place(function: &str, file: &str, line: u64) -> (String, Place) {
    let mut names = function.rsplit('/').next().unwrap_or_default().split('.').skip(1);
    let (name, file) =
        (names.find(|name| !name.starts_with('(')).unwrap_or_default(), file.rsplit('/').next().unwrap_or(file));
    (name.to_owned(), format!("{file}:{line} in {name}").into())
}

impl Panic {
    /// Takes output. Go's runtime writes the first words on their own.
    pub(crate) fn add(&mut self, process: u32, bytes: &[u8]) {
        if self.text.is_empty() && [&b"panic: "[..], b"fatal error: "].contains(&bytes) {
            (self.process, self.text) = (process, bytes.to_vec());
        } else if process == self.process && (1..BYTES_MAX).contains(&self.text.len()) {
            self.text.extend_from_slice(bytes);
        }
    }

    /// Returns the message, and the calls of the goroutine that has panicked, without those of the runtime.
    pub(crate) fn read(&self) -> Option<(String, Vec<Frame>)> {
        let text = String::from_utf8_lossy(&self.text);
        let (message, rest) = text.split_once("\ngoroutine ")?;
        let lines = Vec::from_iter(rest.lines().skip(1).take_while(|line| {
            !line.is_empty() && !line.starts_with("created by") && !line.contains(".raftboxHandle(")
        }));
        let frame = |[call, position]: &[&str; 2]| {
            let ((function, arguments), (file, line)) = (call.rsplit_once('(')?, position.trim().rsplit_once(':')?);
            let is_runtime =
                ["panic", "runtime.", "sync.", "internal/", "reflect."].iter().any(|start| function.starts_with(start));
            let (name, place) = place(function, file, line.split(' ').next()?.parse().ok().filter(|_| !is_runtime)?);
            let first = arguments.split([',', ')', '?']).next()?.strip_prefix("0x");
            Some(Frame { name, place, receiver: first.and_then(|first| u64::from_str_radix(first, 16).ok()) })
        };
        Some((message.lines().next()?.into(), lines.as_chunks().0.iter().filter_map(frame).collect()))
    }
}
