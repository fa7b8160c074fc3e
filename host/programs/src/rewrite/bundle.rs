//! Stores the programs that a test can start inside the test's own module, so that one file has all of them.
//!
//! The toolchain appends each as a custom section, such as `raftbox-program:kv`. `Program::new` takes them out again.

use std::borrow::Cow;
use wasm_encoder::{CustomSection, Section as _};

/// The start of the name of a section with a program.
const SECTION_PREFIX: &str = "raftbox-program:";
/// The magic number and the version, with which a module begins.
const HEADER_BYTES: usize = 8;
const CUSTOM_SECTION_ID: u8 = 0;

/// Adds a program that a test can start to its module. In place of a module, `program` can be the reason why it does
/// not build.
pub fn add_program(module: &mut Vec<u8>, name: &str, program: &[u8]) {
    CustomSection { name: Cow::Owned(format!("{SECTION_PREFIX}{name}")), data: Cow::Borrowed(program) }
        .append_to(module);
}

/// Returns the start, the name and the content of each custom section of a module. It skips the code without reading
/// it.
#[must_use]
pub fn custom_sections(module: &[u8]) -> Vec<(usize, &str, &[u8])> {
    let mut found = Vec::new();
    let mut sections = wasmparser::BinaryReader::new(module.get(HEADER_BYTES..).unwrap_or_default(), HEADER_BYTES);
    loop {
        let start = sections.original_position();
        let Ok(id) = sections.read_u8() else { break };
        let Ok(mut body) = sections.read_reader() else { break };
        if id == CUSTOM_SECTION_ID
            && let Ok(name) = body.read_string()
        {
            found.push((start, name, body.read_bytes(body.bytes_remaining()).unwrap_or_default()));
        }
    }
    found
}

/// Returns a module without its added programs, and the name and the content of each of those.
pub(crate) fn split(module: &[u8]) -> (&[u8], Vec<(&str, &[u8])>) {
    let mut end = module.len();
    let mut programs = Vec::new();
    for (start, name, program) in custom_sections(module) {
        if let Some(name) = name.strip_prefix(SECTION_PREFIX) {
            programs.push((name, program));
            end = end.min(start);
        }
    }
    (&module[..end], programs)
}
