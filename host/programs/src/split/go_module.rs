//! Reads a module as Go's linker writes it, so that it can be [split](super) and reuse the code of an earlier build.
//!
//! Each function gets a *fingerprint*: a hash of its code without the numbers that the linker has chosen. Those change
//! with each edit, also in functions that the edit has not touched:
//!
//! ```text
//! in the module          in the fingerprint
//! i64.const 0x1a2b40     a mark for any address
//! call 812               the name and the type of function 812
//! call_indirect 3        the signature of type 3
//! ```

use super::instructions::{self, Instruction};
use crate::rewrite::go_stacks::HOOK;
use std::collections::BTreeMap;
use wasmparser::{
    ConstExpr, DataKind, DataSectionReader, ElementItems, ElementKind, ExternalKind, FromReader, GlobalType,
    KnownCustom, Name, NameSectionReader, Operator, Parser, Payload, SectionLimited, TypeRef,
};
use xxhash_rust::xxh3::xxh3_128;

/// The slot of the first function in Go's table. The others follow in their order, and the slots before it are empty.
pub(super) const FIRST_SLOT: u32 = 4096;
/// The bytes of a page of memory.
pub(super) const PAGE_BYTES: u64 = 1 << 16;

/// Converts a count or an index of a module's items.
pub(super) fn to_u32(number: usize) -> u32 {
    u32::try_from(number).expect("a module counts its items in 32 bits")
}

/// Returns the slot in Go's table for an index into [`GoModule::functions`].
pub(super) fn table_slot(function: usize) -> u32 {
    FIRST_SLOT + to_u32(function)
}

/// A function of the host.
pub(super) struct Import<'a> {
    pub(super) module: &'a str,
    pub(super) name: &'a str,
    pub(super) type_index: u32,
}

/// A function with code.
#[derive(Default)]
pub(super) struct Function<'a> {
    pub(super) name: Option<&'a str>,
    pub(super) type_index: u32,
    pub(super) body: &'a [u8],
    /// Equal in two programs if the function has the same name, type and code in both, apart from its addresses.
    pub(super) fingerprint: u128,
    /// The addresses in its code, in their order.
    pub(super) addresses: Vec<u64>,
    /// The functions that call it directly.
    pub(super) callers: Vec<usize>,
}

/// A Go program that can be split.
#[derive(Default)]
pub(crate) struct GoModule<'a> {
    pub(super) type_section: &'a [u8],
    /// A hash of each type. Programs number their types differently.
    type_hashes: Vec<u128>,
    pub(super) imports: Vec<Import<'a>>,
    pub(super) functions: Vec<Function<'a>>,
    pub(super) global_section: &'a [u8],
    pub(super) globals: Vec<GlobalType>,
    pub(super) memory_pages: u64,
    data: Option<DataSectionReader<'a>>,
    /// The function that the module exports as `_start`.
    pub(super) entry: usize,
}

impl<'a> GoModule<'a> {
    /// Reads a module. Returns `None` if it has anything that Go's linker does not write.
    pub(crate) fn read(bytes: &'a [u8]) -> Option<Self> {
        /// The IDs of the sections from the types to the data, without a start function.
        const SECTIONS: [u8; 10] = [1, 2, 3, 4, 5, 6, 7, 9, 10, 11];

        let mut module = Self::default();
        let mut section_ids = Vec::new();
        let mut body_count = 0;
        for payload in Parser::new(0).parse_all(bytes) {
            let payload = payload.ok()?;
            if let Payload::CodeSectionEntry(body) = payload {
                module.functions.get_mut(body_count)?.body = body.as_bytes();
                body_count += 1;
            } else if let Some((id, range)) = payload.as_section() {
                section_ids.push(id);
                module.read_section(payload, bytes.get(range)?)?;
            }
        }

        // Custom sections, which have the ID 0, can be anywhere.
        section_ids.retain(|id| *id != 0);
        if section_ids != SECTIONS || module.entry >= body_count {
            return None;
        }
        module.scan_functions()?;
        Some(module)
    }

    /// Returns the bytes of all its code.
    pub(crate) fn code_bytes(&self) -> usize {
        self.functions.iter().map(|function| function.body.len()).sum()
    }

    /// Returns the slot of `_start` in Go's table.
    pub(crate) fn entry_slot(&self) -> u32 {
        table_slot(self.entry)
    }

    fn read_section(&mut self, payload: Payload<'a>, contents: &'a [u8]) -> Option<()> {
        match payload {
            Payload::TypeSection(types) => {
                self.type_section = contents;
                for signature in types.into_iter_err_on_gc_types() {
                    self.type_hashes.push(xxh3_128(signature.ok()?.to_string().as_bytes()));
                }
            }
            Payload::ImportSection(imports) => {
                for import in imports.into_imports() {
                    let import = import.ok()?;
                    let TypeRef::Func(type_index) = import.ty else { return None };
                    self.imports.push(Import { module: import.module, name: import.name, type_index });
                }
            }
            Payload::FunctionSection(type_indexes) => {
                for type_index in type_indexes {
                    self.functions.push(Function { type_index: type_index.ok()?, ..Function::default() });
                }
            }
            Payload::TableSection(tables) => {
                require(only(tables)?.ty.initial == u64::from(table_slot(self.functions.len())))?;
            }
            Payload::MemorySection(memories) => {
                let memory = only(memories)?;
                require(memory.maximum.is_none() && !memory.memory64 && memory.page_size_log2.is_none())?;
                self.memory_pages = memory.initial;
            }
            Payload::GlobalSection(globals) => {
                self.global_section = contents;
                for global in globals {
                    self.globals.push(global.ok()?.ty);
                }
            }
            Payload::ExportSection(exports) => {
                let exports = Vec::from_iter(exports.into_iter().flatten());
                require(exports.iter().any(|export| export.name == "memory" && export.kind == ExternalKind::Memory))?;
                let start =
                    exports.iter().find(|export| export.name == "_start" && export.kind == ExternalKind::Func)?;
                self.entry = (start.index as usize).checked_sub(self.imports.len())?;
            }
            Payload::ElementSection(elements) => {
                let element = only(elements)?;
                let ElementKind::Active { offset_expr, .. } = element.kind else { return None };
                let ElementItems::Functions(indexes) = element.items else { return None };
                let in_order = (to_u32(self.imports.len())..).take(self.functions.len());
                require(offset_of(&offset_expr)? == FIRST_SLOT && indexes.into_iter().flatten().eq(in_order))?;
            }
            Payload::DataSection(segments) => self.data = Some(segments),
            Payload::CustomSection(section) if let KnownCustom::Name(names) = section.as_known() => {
                self.read_names(names)?;
            }
            _ => {}
        }
        Some(())
    }

    fn read_names(&mut self, subsections: NameSectionReader<'a>) -> Option<()> {
        for subsection in subsections {
            let Name::Function(names) = subsection.ok()? else { continue };
            for naming in names {
                let naming = naming.ok()?;
                if let Some(function) = (naming.index as usize).checked_sub(self.imports.len()) {
                    self.functions.get_mut(function)?.name = Some(naming.name);
                }
            }
        }
        Some(())
    }

    /// Returns an identity for each import and each function, which is the same in other programs.
    fn identities(&self) -> Option<Vec<u128>> {
        let mut identities = Vec::new();
        for Import { module, name, type_index } in &self.imports {
            let type_hash = self.type_hashes.get(*type_index as usize)?;
            identities.push(xxh3_128(format!("import {type_hash} {module:?} {name}").as_bytes()));
        }

        // The linker replaces punctuation in names, so several functions can have the same one. Their order tells them
        // apart.
        let mut occurrences = BTreeMap::<u128, usize>::new();
        for Function { name, type_index, .. } in &self.functions {
            let type_hash = self.type_hashes.get(*type_index as usize)?;
            let name = name.unwrap_or_default();
            let occurrence = occurrences.entry(xxh3_128(name.as_bytes())).or_default();
            *occurrence += 1;
            identities.push(xxh3_128(format!("function {type_hash} {occurrence} {name}").as_bytes()));
        }
        Some(identities)
    }

    /// Finds the fingerprint, the addresses and the callers of each function.
    fn scan_functions(&mut self) -> Option<()> {
        /// Stands for an address in the fingerprint. It is no opcode.
        const ADDRESS_MARK: u8 = 0xff;

        let identities = self.identities()?;
        let has_hook = self.imports.iter().any(|import| import.name == HOOK);
        let mut normalized = Vec::new();
        for index in 0..self.functions.len() {
            // The compiled function also depends on the globals, and on whether `go_stacks` adds a call to it.
            normalized.clear();
            normalized.extend(self.global_section);
            normalized.push(has_hook.into());
            normalized.extend(identities[self.imports.len() + index].to_le_bytes());

            // Copy the code, but without the numbers that the linker has chosen.
            let body = self.functions[index].body;
            let mut copied = 0;
            instructions::for_each(body, table_slot(index), &mut |instruction, range| {
                match instruction {
                    Instruction::Address(address) => {
                        normalized.extend(&body[copied..range.start]);
                        normalized.push(ADDRESS_MARK);
                        self.functions[index].addresses.push(address);
                    }
                    Instruction::Call { function_index } => {
                        normalized.extend(&body[copied..=range.start]);
                        normalized.extend(identities.get(function_index)?.to_le_bytes());
                        if let Some(callee) = function_index.checked_sub(self.imports.len()) {
                            self.functions[callee].callers.push(index);
                        }
                    }
                    Instruction::CallIndirect { type_index } => {
                        normalized.extend(&body[copied..=range.start]);
                        normalized.extend(self.type_hashes.get(type_index)?.to_le_bytes());
                    }
                    Instruction::I64Load | Instruction::Nop | Instruction::VariableLength => return Some(()),
                }
                copied = range.end;
                Some(())
            })?;
            normalized.extend(&body[copied..]);
            self.functions[index].fingerprint = xxh3_128(&normalized);
        }
        Some(())
    }

    /// Returns the start of its memory, up to the last byte of data. Returns `None` if a segment is invalid.
    pub(super) fn memory_image(&self) -> Option<Vec<u8>> {
        let mut image = Vec::new();
        for segment in self.data.clone()? {
            let segment = segment.ok()?;
            let DataKind::Active { memory_index: 0, offset_expr } = segment.kind else { return None };
            let start = offset_of(&offset_expr)? as usize;
            let end = start + segment.data.len();
            require(end as u64 <= self.memory_pages.checked_mul(PAGE_BYTES)?)?;

            image.resize(image.len().max(end), 0);
            image[start..end].copy_from_slice(segment.data);
        }
        Some(image)
    }
}

fn require(condition: bool) -> Option<()> {
    condition.then_some(())
}

/// Returns the item of a section that has exactly one.
fn only<'a, T: FromReader<'a>>(section: SectionLimited<'a, T>) -> Option<T> {
    require(section.count() == 1)?;
    section.into_iter().next()?.ok()
}

/// Returns the offset of a segment, if it is a plain number.
fn offset_of(expression: &ConstExpr<'_>) -> Option<u32> {
    let mut operators = expression.get_operators_reader();
    let Operator::I32Const { value } = operators.read().ok()? else { return None };
    require(operators.is_end_then_eof())?;
    Some(value.cast_unsigned())
}
