//! Writes a rewritten WebAssembly module. This is the last step of [`rewrite`](super::rewrite).
//!
//! [`Writer::write`] goes through the sections of the original, and writes each one in its new form:
//!
//! | section | change |
//! |---|---|
//! | types, imports, functions | get the added functions, and lose the imports of WASI |
//! | tables, elements | use the new indexes of the functions |
//! | memory | gets a fixed size |
//! | globals, exports | get the added globals; each mutable global is exported, so that the host can save it |
//! | start | is dropped, because an added `_initialize` calls that function |
//! | code | is rewritten, and gets the added functions |
//! | custom sections | are dropped, except for the names of functions |
//! | all others | are copied |

use super::code::CodeRewriter;
use super::functions::Functions;
use super::names;
use super::{AddedGlobal, added_export_name, mutable_float_type, to_u32};
use crate::module::Module;
use raftbox_abi::boundary::MODULE;
use wasm_encoder::reencode::{Error, Reencode as _};
use wasm_encoder::{
    CodeSection, ConstExpr, ElementSection, EntityType, ExportKind, ExportSection, FunctionSection, GlobalSection,
    GlobalType, ImportSection, MemorySection, MemoryType, RawSection, TableSection, TypeSection, ValType,
};
use wasmparser::{ConstExpr as OldExpression, ExportSectionReader, GlobalSectionReader, Operator, Parser, Payload};

/// The parts of a rewritten module.
pub(super) struct Writer<'a> {
    pub(super) module: &'a Module<'a>,
    /// The original module.
    pub(super) bytes: &'a [u8],
    pub(super) functions: Functions,
    pub(super) code: CodeRewriter<'a>,
    pub(super) added_globals: Vec<AddedGlobal>,
    /// The size of the memory, in pages of 64 KiB.
    pub(super) pages: u64,
}

impl Writer<'_> {
    /// Writes the module.
    ///
    /// # Errors
    /// If the original is not valid.
    pub(super) fn write(mut self) -> Result<Vec<u8>, Error> {
        let mut output = wasm_encoder::Module::new();
        let mut has_globals = false;
        let mut bodies = CodeSection::new();
        for payload in Parser::new(0).parse_all(self.bytes) {
            match payload? {
                Payload::MemorySection(_) => {
                    let mut memories = MemorySection::new();
                    memories.memory(MemoryType {
                        minimum: self.pages,
                        maximum: Some(self.pages),
                        memory64: false,
                        shared: false,
                        page_size_log2: None,
                    });
                    output.section(&memories);
                }
                Payload::GlobalSection(section) => {
                    has_globals = true;
                    output.section(&self.global_section(Some(section))?);
                }
                Payload::ExportSection(section) => {
                    // A module without globals has no section of them, which would stand before this one.
                    if !has_globals {
                        output.section(&self.global_section(None)?);
                    }
                    output.section(&self.export_section(section)?);
                }
                Payload::CustomSection(section) => {
                    if let Some(names) = names::function_names(&section, |index| self.index_for_name(index)) {
                        output.section(&names);
                    }
                }
                Payload::CodeSectionStart { .. } | Payload::StartSection { .. } => {}
                Payload::CodeSectionEntry(body) => {
                    let index = self.module.imported_functions + bodies.len();
                    bodies.function(&self.code.rewrite_body(&mut self.functions.map, index, &body)?);
                    if bodies.len() as usize == self.module.bodies.len() {
                        for (_, added_body) in &self.functions.added {
                            bodies.function(added_body);
                        }
                        output.section(&bodies);
                    }
                }
                payload => self.write_other_section(&payload, &mut output)?,
            }
        }
        Ok(output.finish())
    }

    /// Returns the new index of a function. Returns `None` for an import of WASI, whose replacement gets no name.
    fn index_for_name(&self, index: u32) -> Option<u32> {
        let Functions { imports, map, .. } = &self.functions;
        map.new_index(index).filter(|index| (*index as usize) < imports.len() + self.module.bodies.len())
    }

    /// Writes a section in which functions may get other numbers, or copies it.
    fn write_other_section(&mut self, payload: &Payload<'_>, output: &mut wasm_encoder::Module) -> Result<(), Error> {
        let Functions { imports, added, types, map, .. } = &mut self.functions;
        match payload {
            Payload::TypeSection(section) => {
                let mut new_types = TypeSection::new();
                map.parse_type_section(&mut new_types, section.clone())?;
                for (parameters, results) in types {
                    new_types.ty().function(parameters.iter().copied(), results.iter().copied());
                }
                output.section(&new_types);

                // The imports are written here, because the original may have no section of them.
                let mut new_imports = ImportSection::new();
                for (name, type_index) in imports {
                    new_imports.import(MODULE, name, EntityType::Function(*type_index));
                }
                output.section(&new_imports);
            }
            Payload::FunctionSection(section) => {
                let mut functions = FunctionSection::new();
                map.parse_function_section(&mut functions, section.clone())?;
                for (type_index, _) in added {
                    functions.function(*type_index);
                }
                output.section(&functions);
            }
            Payload::TableSection(section) => {
                let mut tables = TableSection::new();
                map.parse_table_section(&mut tables, section.clone())?;
                output.section(&tables);
            }
            Payload::ElementSection(section) => {
                let mut elements = ElementSection::new();
                map.parse_element_section(&mut elements, section.clone())?;
                output.section(&elements);
            }
            Payload::ImportSection(_) => {}
            payload => {
                if let Some((id, range)) = payload.as_section() {
                    output.section(&RawSection { id, data: &self.bytes[range] });
                }
            }
        }
        Ok(())
    }

    /// Returns the module's own globals, and the added ones. Mutable floats become integers with the same bits.
    fn global_section(&mut self, section: Option<GlobalSectionReader<'_>>) -> Result<GlobalSection, Error> {
        let mut globals = GlobalSection::new();
        let mutable = |val_type| GlobalType { val_type, mutable: true, shared: false };
        for (global, parsed) in section.into_iter().flatten().zip(&self.module.globals) {
            let global = global?;
            match mutable_float_type(parsed) {
                Some(ValType::F32) => {
                    globals.global(
                        mutable(ValType::I32),
                        &ConstExpr::i32_const(to_u32(float_bits(&global.init_expr)).cast_signed()),
                    );
                }
                Some(_) => {
                    globals.global(
                        mutable(ValType::I64),
                        &ConstExpr::i64_const(float_bits(&global.init_expr).cast_signed()),
                    );
                }
                None => self.functions.map.parse_global(&mut globals, global)?,
            }
        }

        for (ty, value) in &self.added_globals {
            let value = match ty {
                ValType::I32 => ConstExpr::i32_const(to_u32(*value).cast_signed()),
                _ => ConstExpr::i64_const(*value),
            };
            globals.global(mutable(*ty), &value);
        }
        Ok(globals)
    }

    /// Returns the exports, with all mutable globals.
    fn export_section(&mut self, section: ExportSectionReader<'_>) -> Result<ExportSection, Error> {
        let mut exports = ExportSection::new();
        let Functions { exports: added_exports, map, .. } = &mut self.functions;

        // An added function replaces an export with the same name.
        for export in section {
            let export = export?;
            if !added_exports.iter().any(|(name, _)| *name == export.name) {
                map.parse_export(&mut exports, export)?;
            }
        }
        for (name, function) in added_exports {
            exports.export(name, ExportKind::Func, *function);
        }

        // The host can save and restore only the globals that are exported.
        for (index, global) in (0..).zip(&self.module.globals) {
            if global.mutable && self.module.global_export(index).is_none() {
                exports.export(&added_export_name(index), ExportKind::Global, index);
            }
        }
        let first_added = to_u32(self.module.globals.len());
        for index in first_added..first_added + to_u32(self.added_globals.len()) {
            exports.export(&added_export_name(index), ExportKind::Global, index);
        }
        Ok(exports)
    }
}

/// Returns the bits of a float constant.
fn float_bits(expression: &OldExpression<'_>) -> u64 {
    match expression.get_operators_reader().read() {
        Ok(Operator::F32Const { value }) => u64::from(value.bits()),
        Ok(Operator::F64Const { value }) => value.bits(),
        _ => 0,
    }
}
