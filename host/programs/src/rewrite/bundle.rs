//! Stores the programs that a test can start in sections of its module.

use std::borrow::Cow;
use wasm_encoder::{CustomSection, Section as _};

/// The start of the name of a section with a program.
const SECTION: &str = "raftbox-program:";

/// Adds a program that a test can start to its module. In place of a module, `program` can be the reason why it does not build.
pub fn add_program(module: &mut Vec<u8>, name: &str, program: &[u8]) {
    CustomSection { name: Cow::Owned(format!("{SECTION}{name}")), data: Cow::Borrowed(program) }.append_to(module);
}

/// Returns the start, the name and the content of each custom section of a module. It skips the code without reading it.
#[must_use]
pub fn custom_sections(module: &[u8]) -> Vec<(usize, &str, &[u8])> {
    let mut found = Vec::new();
    let mut sections = wasmparser::BinaryReader::new(module.get(8..).unwrap_or_default(), 8);
    while let (start, Ok(id), Ok(mut body)) = (sections.original_position(), sections.read_u8(), sections.read_reader())
    {
        if id == 0
            && let Ok(name) = body.read_string()
        {
            found.push((start, name, body.read_bytes(body.bytes_remaining()).unwrap_or_default()));
        }
    }
    found
}

/// Returns a module without its added programs, and these.
pub(crate) fn split(module: &[u8]) -> (&[u8], Vec<(&str, &[u8])>) {
    let (mut end, mut programs) = (module.len(), Vec::new());
    for (start, name, program) in custom_sections(module) {
        if let Some(name) = name.strip_prefix(SECTION) {
            programs.push((name, program));
            end = end.min(start);
        }
    }
    (&module[..end], programs)
}
