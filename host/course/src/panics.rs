//! Reads the report that Go prints for a panic, to find the server and the line that have panicked.
//!
//! ```text
//! panic: runtime error: index out of range [3] with length 3
//!
//! goroutine 7 [running]:
//! 6.5840/raft.(*Raft).AppendEntries(0xc000102000, 0xc00001a0c0)
//!     /lab/raft/raft.go:120 +0x1d
//! ```

use crate::record::{SourcePlace, source_place};

/// The most bytes of a report that are kept.
const BYTES_MAX: usize = 16 << 10;
/// The names of functions that are not the student's begin like this.
const RUNTIME_PREFIXES: [&str; 5] = ["panic", "runtime.", "sync.", "internal/", "reflect."];

/// A call in the stack of a panic.
pub(crate) struct StackFrame {
    pub(crate) function: String,
    pub(crate) place: SourcePlace,
    /// The first argument. In a method of `Raft`, this address identifies the server.
    pub(crate) receiver: Option<u64>,
}

impl StackFrame {
    /// Reads the two lines of a call. Returns `None` for a call of the runtime.
    fn read([call, position]: &[&str; 2]) -> Option<Self> {
        let (function, arguments) = call.rsplit_once('(')?;
        if RUNTIME_PREFIXES.iter().any(|start| function.starts_with(start)) {
            return None;
        }
        let (file, rest) = position.trim().rsplit_once(':')?;
        let line = rest.split(' ').next()?.parse().ok()?;
        let (function, place) = source_place(function, file, line);
        let address = arguments.split([',', ')', '?']).next()?.strip_prefix("0x");
        Some(Self { function, place, receiver: address.and_then(|digits| u64::from_str_radix(digits, 16).ok()) })
    }
}

/// The output of the first process that has panicked, from the first words of the panic on.
#[derive(Default)]
pub(crate) struct PanicReport {
    pub(crate) process: u32,
    text: Vec<u8>,
}

impl PanicReport {
    /// Takes the bytes of one write. Go's runtime prints `panic: ` in a write of its own, which distinguishes a real
    /// panic from a test that prints that word.
    pub(crate) fn add(&mut self, process: u32, bytes: &[u8]) {
        if self.text.is_empty() {
            if bytes == b"panic: " || bytes == b"fatal error: " {
                *self = Self { process, text: bytes.to_vec() };
            }
        } else if process == self.process && self.text.len() < BYTES_MAX {
            self.text.extend_from_slice(bytes);
        }
    }

    /// Returns the message, and the student's calls in the goroutine that has panicked, the innermost first.
    pub(crate) fn read(&self) -> Option<(String, Vec<StackFrame>)> {
        let text = String::from_utf8_lossy(&self.text);
        let (message, stacks) = text.split_once("\ngoroutine ")?;
        // The calls from `raftboxHandle` on belong to the lab's network.
        let ends_stack =
            |line: &str| line.is_empty() || line.starts_with("created by") || line.contains(".raftboxHandle(");
        let lines = Vec::from_iter(stacks.lines().skip(1).take_while(|line| !ends_stack(line)));

        // Each call has two lines.
        let (calls, _) = lines.as_chunks();
        Some((message.lines().next()?.into(), calls.iter().filter_map(StackFrame::read).collect()))
    }
}
