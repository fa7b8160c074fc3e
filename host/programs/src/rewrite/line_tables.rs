//! Finds the source lines of an instruction in a Rust module, by its DWARF line tables.
//!
//! With inlining, one instruction has several frames: the inlined function, each function that it was inlined into,
//! and the function that contains the instruction. `lower` uses them to tell the user's code from libraries.

use super::origins::bare_name;
use addr2line::gimli::{Dwarf, EndianSlice, LittleEndian, SectionId};
use std::borrow::Cow;
use std::collections::BTreeMap;
use wasmparser::{Parser, Payload};

pub(crate) struct LineTables<'a> {
    lines: addr2line::Context<EndianSlice<'a, LittleEndian>>,
    /// The start of the code section, from which the tables count.
    code_start: usize,
}

impl<'a> LineTables<'a> {
    /// Reads the tables of a module. They are empty if it has none. Returns `None` if they are damaged.
    pub(crate) fn read(module: &'a [u8]) -> Option<Self> {
        let mut sections = BTreeMap::new();
        let mut code_start = 0;
        for payload in Parser::new(0).parse_all(module) {
            match payload.ok()? {
                Payload::CustomSection(section) => _ = sections.insert(section.name(), section.data()),
                Payload::CodeSectionStart { range, .. } => code_start = range.start,
                _ => {}
            }
        }

        let section = |id: SectionId| sections.get(id.name()).copied().unwrap_or_default();
        let dwarf = Dwarf::load(|id| Ok(EndianSlice::new(section(id), LittleEndian)));
        Some(Self { lines: dwarf.and_then(addr2line::Context::from_dwarf).ok()?, code_start })
    }

    /// Calls `visit` for each frame of the instruction at an offset in the module, the innermost first.
    ///
    /// It gets the file, the line or 0, and the [bare name](bare_name) of the function.
    pub(crate) fn for_each_frame(&self, offset: usize, mut visit: impl FnMut(&str, u32, Cow<'a, str>)) {
        let address = (offset - self.code_start) as u64;
        let Ok(mut frames) = self.lines.find_frames(address).skip_all_loads() else { return };
        while let Ok(Some(frame)) = frames.next() {
            let Some(addr2line::Location { file: Some(path), line, .. }) = frame.location else { continue };
            let name = frame.function.and_then(|name| name.name.to_string().ok()).unwrap_or_default();
            visit(path, line.unwrap_or(0), bare_name(name));
        }
    }
}
