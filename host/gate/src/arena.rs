//! Changes the size of a module's memory.
//!
//! The arena of a guest is its memory after the stack and the static data, so the memory size determines the arena.
//! This size is two numbers in one section. Only this section changes.

use wasmparser::{BinaryReader, Result};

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
    reader.read_bytes(8)?;
    while !reader.eof() {
        let begin = reader.original_position();
        let id = reader.read_u8()?;
        let len = reader.read_var_u32()?;
        let body = reader.read_bytes(len as usize)?;
        if id == MEMORY_SECTION {
            let end = reader.original_position();
            if is_fixed(body, pages) {
                break;
            }
            let section = section(pages);
            return Ok([&module[..begin], &section, &module[end..]].concat());
        }
    }
    Ok(module.to_vec())
}

/// Whether the section already declares this size, even if it uses more bytes than necessary.
fn is_fixed(body: &[u8], pages: u64) -> bool {
    let mut reader = BinaryReader::new(body, 0);
    let mut read = || -> Result<bool> {
        let one_with_maximum = reader.read_var_u32()? == 1 && reader.read_u8()? == WITH_MAXIMUM;
        Ok(one_with_maximum && u64::from(reader.read_var_u32()?) == pages && u64::from(reader.read_var_u32()?) == pages)
    };
    read().unwrap_or(false)
}

fn section(pages: u64) -> Vec<u8> {
    let mut body = vec![1, WITH_MAXIMUM];
    leb128(pages, &mut body);
    leb128(pages, &mut body);
    let mut section = vec![MEMORY_SECTION];
    leb128(body.len() as u64, &mut section);
    section.extend(body);
    section
}

/// Appends a number as unsigned LEB128: seven bits per byte, lowest bits first, with the top bit set on all bytes
/// except the last.
pub(super) fn leb128(mut value: u64, into: &mut Vec<u8>) {
    while value >= 0x80 {
        into.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    into.push(value.to_le_bytes()[0]);
}
