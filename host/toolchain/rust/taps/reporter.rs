//! The part of a tap that all libraries in Rust share. It passes the facts of one node to the host.

use std::fmt::{Arguments, Display};
use std::sync::atomic::{AtomicU64, Ordering};

#[link(wasm_import_module = "raftbox")]
unsafe extern "C" {
    /// Unless `data_size` is negative, the host adds the hash of the data.
    fn fact(text: *const u8, size: usize, data: *const u8, data_size: i32);
    /// Switches interruptions off and on.
    fn tap_reads(begins: u32);
    /// Writes the lever with this number: its kind, and the ID of a successor. Returns the size, or 0 if there is none yet.
    fn lever(number: u32, buffer: *mut u8, size: usize) -> usize;
    /// Reports that the library has performed the lever with this number.
    fn lever_performed(number: u32);
}

/// Runs code that the library itself does not have, without interruptions.
pub(crate) fn unseen<T>(code: impl FnOnce() -> T) -> T {
    // SAFETY: the host only sets a flag.
    unsafe { tap_reads(1) };
    let result = code();
    // SAFETY: as above.
    unsafe { tap_reads(0) };
    result
}

/// The start of each fact of a node. The default one reports nothing.
#[derive(Debug, Default)]
pub(crate) struct Reporter(String);

impl Reporter {
    pub(crate) fn new(id: &impl Display) -> Self {
        static NODES: AtomicU64 = AtomicU64::new(1);
        Self(unseen(|| format!("?{} {} ", NODES.fetch_add(1, Ordering::Relaxed), id)))
    }

    pub(crate) fn report(&self, text: Arguments<'_>, data: Option<&[u8]>) {
        if self.0.is_empty() {
            return;
        }
        let (data, size) = data.map_or((std::ptr::null(), -1), |data| (data.as_ptr(), data.len() as i32));
        let line = unseen(|| format!("{}{}", self.0, text));
        // SAFETY: the host only reads these bytes.
        unsafe { fact(line.as_ptr(), line.len(), data, size) };
    }
}

/// An action that raftbox asks of the library. `host/event/src/lever.rs` has the kinds.
#[derive(Debug)]
#[allow(dead_code)] // Each library uses only some of these.
pub(crate) struct Lever {
    number: u32,
    pub(crate) kind: u8,
    /// For a transfer, the ID of the next leader.
    pub(crate) successor: String,
}

impl Lever {
    pub(crate) fn performed(&self) {
        // SAFETY: the host only records an event.
        unsafe { lever_performed(self.number) };
    }
}

/// The number of levers that a node has seen.
#[derive(Debug, Default)]
pub(crate) struct Levers(u32);

impl Levers {
    /// Returns the next lever, if raftbox has pulled one.
    pub(crate) fn take(&mut self) -> Option<Lever> {
        let mut buffer = [0; 32];
        // SAFETY: the host writes at most this many bytes.
        let size = unsafe { lever(self.0, buffer.as_mut_ptr(), buffer.len()) };
        let (kind, successor) = buffer[..size].split_first()?;

        let number = self.0;
        self.0 += 1;
        Some(Lever { number, kind: *kind, successor: String::from_utf8_lossy(successor).into_owned() })
    }
}
