//! Joins a *script*, a Raft node in JavaScript, with the WebAssembly module that interprets it.
//!
//! The result is an ordinary module, whose last section has the text. So its hash covers both parts, and raftbox stores
//! it like the module of any other node. An edit changes only that section, and the checks and the compiled code of the
//! rest stay cached.
//!
//! Before `_initialize`, an engine passes the length of the text to the export [`BUFFER`]. It then writes the text to
//! the address that this returns.

use crate::arena::MODULE_HEADER_BYTES;
use std::fmt;
use wasm_encoder::Encode as _;
use wasmparser::BinaryReader;

/// The most bytes of a script.
pub const BYTES_MAX: usize = 64 << 10;
/// The name of each script in stacks and errors. The real name must not matter to a run.
pub const FILE_NAME: &str = "raft.js";
/// The export of an interpreter that makes room for its script.
pub const BUFFER: &str = "script_buffer";

const CUSTOM_SECTION: u8 = 0;
/// The name of the section as WebAssembly encodes it: a byte with the length, and then the text.
const SECTION_NAME: &[u8] = b"\x0eraftbox script";

/// A script has this number of bytes, which is above [`BYTES_MAX`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong(pub usize);

impl fmt::Display for TooLong {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "this script has {} KiB, but the limit is {} KiB", self.0.div_ceil(1 << 10), BYTES_MAX >> 10)
    }
}

impl std::error::Error for TooLong {}

/// Returns the interpreter with a script. The way in which an editor has saved the text makes no difference.
///
/// # Errors
/// If the script is too long.
pub fn attach(interpreter: &[u8], text: &str) -> Result<Vec<u8>, TooLong> {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
    if text.len() > BYTES_MAX {
        return Err(TooLong(text.len()));
    }

    let mut section_header = vec![CUSTOM_SECTION];
    (SECTION_NAME.len() + text.len()).encode(&mut section_header);
    Ok([interpreter, &section_header, SECTION_NAME, text.as_bytes()].concat())
}

/// Returns a module without its script, and that script if it has one.
#[must_use]
pub fn split(module: &[u8]) -> (&[u8], Option<&str>) {
    match find(module) {
        Some((start, text)) => (&module[..start], Some(text)),
        None => (module, None),
    }
}

/// Returns the offset and the text of the last section, if that is a script.
fn find(module: &[u8]) -> Option<(usize, &str)> {
    let mut reader = BinaryReader::new(module.get(MODULE_HEADER_BYTES..)?, MODULE_HEADER_BYTES);
    loop {
        let start = reader.original_position();
        let id = reader.read_u8().ok()?;
        let len = reader.read_var_u32().ok()?;
        let body = reader.read_bytes(len as usize).ok()?;
        if reader.eof() && id == CUSTOM_SECTION {
            return Some((start, str::from_utf8(body.strip_prefix(SECTION_NAME)?).ok()?));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY_MODULE: &[u8] = b"\0asm\x01\0\0\0";

    #[test]
    fn a_script_comes_back_from_a_valid_module() {
        for text in [String::new(), "// größer\n".into(), "x".repeat(BYTES_MAX)] {
            let module = attach(EMPTY_MODULE, &text).unwrap();
            assert!(wasmparser::validate(&module).is_ok());
            assert_eq!(split(&module), (EMPTY_MODULE, Some(&*text)));
            assert_eq!(split(&module[..module.len() - 1]).1, None);
        }
        assert_eq!(split(EMPTY_MODULE), (EMPTY_MODULE, None));
        assert_eq!(attach(EMPTY_MODULE, &"x".repeat(BYTES_MAX + 1)), Err(TooLong(BYTES_MAX + 1)));
    }

    #[test]
    fn line_ends_and_a_byte_order_mark_do_not_change_the_module() {
        for saved in ["\u{feff}a\r\nb\r\n", "a\rb\r"] {
            assert_eq!(attach(EMPTY_MODULE, saved), attach(EMPTY_MODULE, "a\nb\n"));
        }
    }
}
