//! The line tables of a Rust module.

use super::origins::bare_name;
use addr2line::gimli::{Dwarf, EndianSlice, LittleEndian, SectionId};
use std::borrow::Cow;
use std::collections::BTreeMap;
use wasmparser::{Parser, Payload};

pub(crate) struct LineTables<'a> {
    lines: addr2line::Context<EndianSlice<'a, LittleEndian>>,
    /// The start of the code section, from which the tables count.
    code: usize,
}

impl<'a> LineTables<'a> {
    /// Reads those of a module. They are empty if it has none. Returns `None` if they are damaged.
    pub(crate) fn read(module: &'a [u8]) -> Option<Self> {
        let (mut sections, mut code) = (BTreeMap::new(), 0);
        for payload in Parser::new(0).parse_all(module) {
            match payload.ok()? {
                Payload::CustomSection(section) => _ = sections.insert(section.name(), section.data()),
                Payload::CodeSectionStart { range, .. } => code = range.start,
                _ => {}
            }
        }
        let section = |id: SectionId| sections.get(id.name()).copied().unwrap_or_default();
        let dwarf = Dwarf::load(|id| Ok(EndianSlice::new(section(id), LittleEndian)));
        Some(Self { lines: dwarf.and_then(addr2line::Context::from_dwarf).ok()?, code })
    }

    /// Passes the file, the line or 0, and the [bare name](bare_name), for each function that was inlined at an offset in
    /// the module, and then for the function around them.
    pub(crate) fn for_each_frame(&self, offset: usize, mut see: impl FnMut(&str, u32, Cow<'a, str>)) {
        let mut frames = self.lines.find_frames((offset - self.code) as u64).skip_all_loads().ok();
        while let Some(frame) = frames.as_mut().and_then(|frames| frames.next().ok()?) {
            let Some((path, line)) = frame.location.and_then(|place| Some((place.file?, place.line))) else { continue };
            let name = frame.function.and_then(|name| name.name.to_string().ok()).unwrap_or_default();
            see(path, line.unwrap_or(0), bare_name(name));
        }
    }
}
