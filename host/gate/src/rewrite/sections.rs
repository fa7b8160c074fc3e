//! Writes the sections of a rewritten module, in their order.

use super::code::Code;
use super::functions::Functions;
use super::names;
use super::{OwnGlobal, float, number, own_name};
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
    pub(super) bytes: &'a [u8],
    pub(super) functions: Functions,
    pub(super) code: Code<'a>,
    /// The globals that are added.
    pub(super) own: Vec<OwnGlobal>,
    /// The size of the memory.
    pub(super) pages: u64,
}

impl Writer<'_> {
    /// Writes the module.
    ///
    /// # Errors
    /// If the original is not valid.
    pub(super) fn write(mut self) -> Result<Vec<u8>, Error> {
        let mut written = wasm_encoder::Module::new();
        let (mut has_globals, mut bodies) = (false, CodeSection::new());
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
                    written.section(&memories);
                }
                Payload::GlobalSection(section) => {
                    has_globals = true;
                    written.section(&self.globals(Some(section))?);
                }
                Payload::ExportSection(section) => {
                    // A module without globals has no section of them, which would stand before this one.
                    if !has_globals {
                        written.section(&self.globals(None)?);
                    }
                    written.section(&self.exports(section)?);
                }
                Payload::CustomSection(section) => {
                    if let Some(names) = names::functions(&section, |index| self.own_function(index)) {
                        written.section(&names);
                    }
                }
                Payload::CodeSectionStart { .. } | Payload::StartSection { .. } => {}
                Payload::CodeSectionEntry(body) => {
                    let index = self.module.imported_functions + bodies.len();
                    bodies.function(&self.code.body(&mut self.functions.map, index, &body)?);
                    if bodies.len() as usize == self.module.bodies.len() {
                        self.functions.added.iter().for_each(|(_, body)| _ = bodies.function(body));
                        written.section(&bodies);
                    }
                }
                payload => self.section(&payload, &mut written)?,
            }
        }
        Ok(written.finish())
    }

    /// Returns the new number of an imported or own function, and nothing for one that raftbox serves.
    fn own_function(&self, index: u32) -> Option<u32> {
        let Functions { imports, map, .. } = &self.functions;
        map.number(index).filter(|index| (*index as usize) < imports.len() + self.module.bodies.len())
    }

    /// Writes a section in which functions may get other numbers, or copies it.
    fn section(&mut self, payload: &Payload<'_>, written: &mut wasm_encoder::Module) -> Result<(), Error> {
        let Functions { imports, added, types, map, .. } = &mut self.functions;
        match payload {
            Payload::TypeSection(section) => {
                let mut all = TypeSection::new();
                map.parse_type_section(&mut all, section.clone())?;
                for (parameters, results) in types {
                    all.ty().function(parameters.iter().copied(), results.iter().copied());
                }
                written.section(&all);
                let mut all = ImportSection::new();
                for (name, kind) in imports {
                    all.import(MODULE, name, EntityType::Function(*kind));
                }
                written.section(&all);
            }
            Payload::FunctionSection(section) => {
                let mut functions = FunctionSection::new();
                map.parse_function_section(&mut functions, section.clone())?;
                added.iter().for_each(|(kind, _)| _ = functions.function(*kind));
                written.section(&functions);
            }
            Payload::TableSection(section) => {
                let mut tables = TableSection::new();
                map.parse_table_section(&mut tables, section.clone())?;
                written.section(&tables);
            }
            Payload::ElementSection(section) => {
                let mut elements = ElementSection::new();
                map.parse_element_section(&mut elements, section.clone())?;
                written.section(&elements);
            }
            Payload::ImportSection(_) => {}
            payload => {
                if let Some((id, range)) = payload.as_section() {
                    written.section(&RawSection { id, data: &self.bytes[range] });
                }
            }
        }
        Ok(())
    }

    /// Returns the module's own globals, and the added ones. Mutable floats become integers with the same bits.
    fn globals(&mut self, section: Option<GlobalSectionReader<'_>>) -> Result<GlobalSection, Error> {
        let mut globals = GlobalSection::new();
        let mutable = |val_type| GlobalType { val_type, mutable: true, shared: false };
        for (global, known) in section.into_iter().flatten().zip(&self.module.globals) {
            let global = global?;
            match float(known) {
                Some(ValType::F32) => {
                    globals.global(
                        mutable(ValType::I32),
                        &ConstExpr::i32_const(number(bits(&global.init_expr)).cast_signed()),
                    );
                }
                Some(_) => {
                    globals.global(mutable(ValType::I64), &ConstExpr::i64_const(bits(&global.init_expr).cast_signed()));
                }
                None => self.functions.map.parse_global(&mut globals, global)?,
            }
        }
        for (kind, value) in &self.own {
            let value = match kind {
                ValType::I32 => ConstExpr::i32_const(number(*value).cast_signed()),
                _ => ConstExpr::i64_const(*value),
            };
            globals.global(mutable(*kind), &value);
        }
        Ok(globals)
    }

    /// Returns the exports, with all mutable globals.
    fn exports(&mut self, section: ExportSectionReader<'_>) -> Result<ExportSection, Error> {
        let mut exports = ExportSection::new();
        let Functions { exports: own, map, .. } = &mut self.functions;
        for export in section {
            let export = export?;
            if !own.iter().any(|(name, _)| *name == export.name) {
                map.parse_export(&mut exports, export)?;
            }
        }
        for (name, function) in own {
            exports.export(name, ExportKind::Func, *function);
        }
        let old = (0..).zip(&self.module.globals);
        let hidden = old.filter(|(index, global)| global.mutable && self.module.global_export(*index).is_none());
        let first = number(self.module.globals.len());
        for index in hidden.map(|(index, _)| index).chain(first..first + number(self.own.len())) {
            exports.export(&own_name(index), ExportKind::Global, index);
        }
        Ok(exports)
    }
}

/// Returns the bits of a float constant.
fn bits(expression: &OldExpression<'_>) -> u64 {
    match expression.get_operators_reader().read() {
        Ok(Operator::F32Const { value }) => u64::from(value.bits()),
        Ok(Operator::F64Const { value }) => value.bits(),
        _ => 0,
    }
}
