//! Gives the memory of a WebAssembly module a fixed size, and changes no other byte of the module.
//!
//! The user chooses that size, the *arena* of a node. The memory section stores it in pages of 64 KiB:
//!
//! ```text
//! 05   04       01           01              40        40
//! id   length   one memory   has a maximum   minimum   maximum: 64 pages, or 4 MiB
//! ```

use wasm_encoder::Encode as _;
use wasmparser::{BinaryReader, Result};

/// The size of the magic number and the version, with which a module begins.
pub(super) const MODULE_HEADER_BYTES: usize = 8;
/// The id of the memory section.
const MEMORY_SECTION: u8 = 5;
/// The flags of a 32-bit memory with a maximum.
const WITH_MAXIMUM: u8 = 1;

/// Returns the module with a memory of exactly `pages` pages. If it has this size already, the bytes stay the same.
///
/// # Errors
///
/// If the module is not valid.
pub(super) fn resize(module: &[u8], pages: u64) -> Result<Vec<u8>> {
    let mut reader = BinaryReader::new(module, 0);
    reader.read_bytes(MODULE_HEADER_BYTES)?;
    while !reader.eof() {
        let begin = reader.original_position();
        let id = reader.read_u8()?;
        let len = reader.read_var_u32()?;
        let body = reader.read_bytes(len as usize)?;
        if id == MEMORY_SECTION {
            let end = reader.original_position();
            if declares_size(body, pages) {
                break;
            }
            let section = memory_section(pages);
            return Ok([&module[..begin], &section, &module[end..]].concat());
        }
    }
    Ok(module.to_vec())
}

/// Whether the section already declares this size, even if it uses more bytes than necessary.
fn declares_size(body: &[u8], pages: u64) -> bool {
    let mut reader = BinaryReader::new(body, 0);
    let mut read = || -> Result<bool> {
        if reader.read_var_u32()? != 1 || reader.read_u8()? != WITH_MAXIMUM {
            return Ok(false);
        }
        let minimum = u64::from(reader.read_var_u32()?);
        let maximum = u64::from(reader.read_var_u32()?);
        Ok(minimum == pages && maximum == pages)
    };
    read().unwrap_or(false)
}

fn memory_section(pages: u64) -> Vec<u8> {
    let mut body = vec![1, WITH_MAXIMUM];
    pages.encode(&mut body);
    pages.encode(&mut body);

    // The encoding of bytes begins with their length.
    let mut section = vec![MEMORY_SECTION];
    body.encode(&mut section);
    section
}
