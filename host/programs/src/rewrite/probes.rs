//! Inserts [probes](crate::probes) into a module: calls of the host, by which a debugger sees where a program is, and
//! reads its locals. The module is one of Go, or one of Rust that `lower` has rewritten.
//!
//! A probe leaves the stack of operands as it was, so it can stand before any instruction:
//!
//! ```text
//! i32.const NUMBER, i32.const FUEL, OPERAND, OPERAND, OPERAND, call $probe
//! if
//!     i32.const MORE_LOCALS, i32.const FUEL, LOCAL, LOCAL, LOCAL, call $probe, drop       until all locals are passed
//! end
//! ```
//!
//! wasmtime counts instructions as *fuel*, and a probe must not change that count. So the host gives back `FUEL`: the
//! cost of the instructions in that line, with the `if`. Each costs 1, except for `drop` and `end`, which are free.

use super::call_sites::{self, CallSites};
use crate::ending::ProgramError;
use raftbox_sim::engine::wasmtime::PROBE_IMPORT;
use std::collections::BTreeMap;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{BlockType, CodeSection, CustomSection, Encode as _, EntityType, ImportSection, Instruction};
use wasm_encoder::{InstructionSink, Module, TypeSection, ValType};
use wasmparser::{FuncType, FunctionBody, Operator, Parser, Payload, TypeRef};

/// Stands in place of a probe's number in a follow-up call, which passes three more locals of the preceding probe.
pub const MORE_LOCALS: u32 = u32::MAX;

/// A value that a probe passes to the host, as 64 bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Operand {
    /// The number 0.
    #[default]
    Zero,
    /// The local with this index.
    Local(u32),
    /// The global with this index.
    Global(u32),
    /// The result of the function, for a probe at its exit.
    Result,
}

/// A call of the host.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Probe {
    /// Identifies the probe.
    pub number: u32,
    /// The values that it always passes.
    pub operands: [Operand; 3],
    /// The indexes of the locals that it passes if the host asks for them.
    pub locals: Vec<u32>,
}

/// The probes of one function.
#[derive(Clone, Debug, Default)]
pub struct FunctionProbes {
    /// The probe before its first instruction.
    pub at_entry: Option<Probe>,
    /// The probes before other instructions, by their offsets in the function's body.
    pub inside: BTreeMap<usize, Probe>,
    /// The probe before each return. A function with several results gets none.
    pub at_exit: Option<Probe>,
}

/// Returns a module with probes, and without DWARF. The keys of `probes` count the functions that have a body.
///
/// # Errors
/// If the module is not valid.
pub fn insert(module: &[u8], probes: &BTreeMap<u32, FunctionProbes>) -> Result<Vec<u8>, ProgramError> {
    let rewrite = || {
        let mut inserter = Inserter::new(module, probes)?;
        let mut probed = Module::new();
        inserter.parse_core_module(&mut probed, Parser::new(0), module)?;
        Ok(probed.finish())
    };
    rewrite().map_err(|error: Error| ProgramError(format!("raftbox cannot add probes to this program: {error}")))
}

/// Copies a module. The new import takes the index of the first function with a body, so all of those move by one.
struct Inserter<'a> {
    probes: &'a BTreeMap<u32, FunctionProbes>,
    types: Vec<FuncType>,
    /// The index of the type of each function with a body.
    function_types: Vec<u32>,
    global_types: Vec<wasmparser::ValType>,
    /// The number of imported functions, which is also the index of the new one.
    import_count: u32,
    /// The calls of a program in Rust. Their functions and offsets move too.
    call_sites: Option<CallSites>,
    /// The number of those calls that have been moved.
    moved_calls: usize,
}

impl<'a> Inserter<'a> {
    fn new(module: &[u8], probes: &'a BTreeMap<u32, FunctionProbes>) -> Result<Self, Error> {
        let mut inserter = Self {
            probes,
            types: Vec::new(),
            function_types: Vec::new(),
            global_types: Vec::new(),
            import_count: 0,
            call_sites: CallSites::of(module),
            moved_calls: 0,
        };
        for payload in Parser::new(0).parse_all(module) {
            match payload? {
                Payload::TypeSection(types) => inserter.types = types.into_iter_err_on_gc_types().flatten().collect(),
                Payload::FunctionSection(indexes) => inserter.function_types = indexes.into_iter().flatten().collect(),
                Payload::ImportSection(imports) => {
                    for import in imports.into_imports() {
                        match import?.ty {
                            TypeRef::Func(_) => inserter.import_count += 1,
                            TypeRef::Global(global) => inserter.global_types.push(global.content_type),
                            _ => {}
                        }
                    }
                }
                Payload::GlobalSection(globals) => {
                    inserter.global_types.extend(globals.into_iter().flatten().map(|global| global.ty.content_type));
                }
                Payload::CodeSectionStart { .. } => break,
                _ => {}
            }
        }
        Ok(inserter)
    }

    /// Notes that the instruction at an offset of a function has moved, if it is the next call in `call_sites`.
    fn move_call(&mut self, function: u32, old_offset: usize, new_offset: usize) {
        let Some(call_sites) = &mut self.call_sites else { return };
        if let Some([index, offset, _]) = call_sites.calls.get_mut(self.moved_calls)
            && (*index, *offset as usize) == (self.import_count + function, old_offset)
        {
            *index += 1;
            *offset = u32::try_from(new_offset).expect("a function is smaller than 4 GiB");
            self.moved_calls += 1;
        }
    }
}

impl Reencode for Inserter<'_> {
    type Error = std::convert::Infallible;

    fn function_index(&mut self, index: u32) -> Result<u32, Error> {
        Ok(index + u32::from(index >= self.import_count))
    }

    fn parse_type_section(
        &mut self,
        types: &mut TypeSection,
        old: wasmparser::TypeSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_type_section(self, types, old)?;
        types.ty().function([ValType::I32, ValType::I32, ValType::I64, ValType::I64, ValType::I64], [ValType::I32]);
        Ok(())
    }

    fn parse_import_section(
        &mut self,
        imports: &mut ImportSection,
        old: wasmparser::ImportSectionReader<'_>,
    ) -> Result<(), Error> {
        utils::parse_import_section(self, imports, old)?;
        let type_index = u32::try_from(self.types.len()).expect("a module counts its types in 32 bits");
        imports.import("raftbox", PROBE_IMPORT, EntityType::Function(type_index));
        Ok(())
    }

    fn parse_function_body(&mut self, code: &mut CodeSection, body: FunctionBody<'_>) -> Result<(), Error> {
        let function = code.len();
        let no_probes = FunctionProbes::default();
        let probes = self.probes.get(&function).unwrap_or(&no_probes);
        let signature = self.types[self.function_types[function as usize] as usize].clone();
        let at_exit = probes.at_exit.as_ref().filter(|_| signature.results().len() <= 1);

        // For a probe at the exit, the function gets a local for its result, and a block that catches its branches.
        let result = at_exit.and(signature.results().first().copied());
        let mut writer = BodyWriter::new(&body, &signature, result, self)?;
        if let Some(probe) = &probes.at_entry {
            writer.write_probe(probe);
        }
        if at_exit.is_some() {
            let block_type = result.map(|result| self.val_type(result)).transpose()?;
            writer.sink().block(block_type.map_or(BlockType::Empty, BlockType::Result));
        }

        let start = body.range().start;
        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            let (operator, position) = operators.read_with_offset()?;
            let offset = position - start;
            if let Some(probe) = probes.inside.get(&offset) {
                writer.write_probe(probe);
            }
            self.move_call(function, offset, writer.bytes.len());

            match (operator, at_exit) {
                (Operator::Call { function_index }, _) => _ = writer.sink().call(self.function_index(function_index)?),
                (operator @ (Operator::ReturnCall { .. } | Operator::RefFunc { .. }), _) => {
                    self.instruction(operator)?.encode(&mut writer.bytes);
                }
                (Operator::Return, Some(probe)) => writer.write_exit(probe, &Instruction::Return),
                _ => writer.bytes.extend_from_slice(&body.as_bytes()[offset..operators.original_position() - start]),
            }
        }

        if let Some(probe) = at_exit {
            writer.write_exit(probe, &Instruction::End);
        }
        code.raw(&writer.bytes);
        Ok(())
    }

    fn parse_custom_section(
        &mut self,
        module: &mut Module,
        section: wasmparser::CustomSectionReader<'_>,
    ) -> Result<(), Error> {
        if let Some(call_sites) = self.call_sites.as_ref().filter(|_| section.name() == call_sites::SECTION) {
            module.section(&CustomSection { name: call_sites::SECTION.into(), data: call_sites.encode().into() });
        } else if !section.name().starts_with(".debug_") {
            utils::parse_custom_section(self, module, section)?;
        }
        Ok(())
    }
}

/// The new body of a function.
struct BodyWriter {
    bytes: Vec<u8>,
    /// The types of its parameters and locals.
    local_types: Vec<wasmparser::ValType>,
    global_types: Vec<wasmparser::ValType>,
    /// The added local that holds the result during the probe at an exit.
    result_local: Option<u32>,
    /// The index of the import that probes call.
    import_index: u32,
}

impl BodyWriter {
    /// Writes the declarations of the locals, with one more for a `result`.
    fn new(
        body: &FunctionBody<'_>,
        signature: &FuncType,
        result: Option<wasmparser::ValType>,
        inserter: &mut Inserter<'_>,
    ) -> Result<Self, Error> {
        let mut groups = body.get_locals_reader()?.into_iter().collect::<Result<Vec<_>, _>>()?;
        groups.extend(result.map(|result| (1, result)));

        let mut bytes = Vec::new();
        let mut local_types = signature.params().to_vec();
        groups.len().encode(&mut bytes);
        for (count, local_type) in groups {
            count.encode(&mut bytes);
            inserter.val_type(local_type)?.encode(&mut bytes);
            local_types.extend(std::iter::repeat_n(local_type, count as usize));
        }

        let result_local = result.and_then(|_| u32::try_from(local_types.len() - 1).ok());
        let global_types = inserter.global_types.clone();
        Ok(Self { bytes, local_types, global_types, result_local, import_index: inserter.import_count })
    }

    fn sink(&mut self) -> InstructionSink<'_> {
        InstructionSink::new(&mut self.bytes)
    }

    /// Writes the probe at an exit, and the instruction that leaves the function.
    fn write_exit(&mut self, probe: &Probe, exit: &Instruction<'_>) {
        if let Some(local) = self.result_local {
            self.sink().local_tee(local);
        }
        self.write_call(probe.number, probe.operands, usize::from(self.result_local.is_some()));
        self.sink().drop();
        exit.encode(&mut self.bytes);
    }

    fn write_probe(&mut self, probe: &Probe) {
        if probe.locals.is_empty() {
            self.write_call(probe.number, probe.operands, 0);
            self.sink().drop();
            return;
        }

        // The one other instruction whose fuel comes back is the `if`.
        self.write_call(probe.number, probe.operands, 1);
        self.sink().if_(BlockType::Empty);
        for locals in probe.locals.chunks(3) {
            let operands =
                std::array::from_fn(|index| locals.get(index).map_or(Operand::Zero, |local| Operand::Local(*local)));
            self.write_call(MORE_LOCALS, operands, 0);
            self.sink().drop();
        }
        self.sink().end();
    }

    /// Writes a call of the host. It also gets back the fuel of `other_count` instructions around it.
    fn write_call(&mut self, number: u32, operands: [Operand; 3], other_count: usize) {
        let mut instructions = Vec::from_iter(operands.into_iter().flat_map(|operand| self.push_as_i64(operand)));
        instructions.push(Instruction::Call(self.import_index));

        // The 2 counts the constants for the number and the fuel.
        let fuel = i32::try_from(2 + instructions.len() + other_count).expect("a probe is short");
        self.sink().i32_const(number.cast_signed()).i32_const(fuel);
        for instruction in instructions {
            instruction.encode(&mut self.bytes);
        }
    }

    /// Returns the instructions that push the bits of an operand. A vector or a reference gives 0.
    fn push_as_i64(&self, operand: Operand) -> Vec<Instruction<'static>> {
        let (get, value_type) = match (operand, self.result_local) {
            (Operand::Local(index), _) | (Operand::Result, Some(index)) => {
                (Instruction::LocalGet(index), self.local_types.get(index as usize))
            }
            (Operand::Global(index), _) => (Instruction::GlobalGet(index), self.global_types.get(index as usize)),
            (Operand::Zero | Operand::Result, _) => return vec![Instruction::I64Const(0)],
        };
        match value_type {
            Some(wasmparser::ValType::I64) => vec![get],
            Some(wasmparser::ValType::I32) => vec![get, Instruction::I64ExtendI32U],
            Some(wasmparser::ValType::F64) => vec![get, Instruction::I64ReinterpretF64],
            Some(wasmparser::ValType::F32) => vec![get, Instruction::I32ReinterpretF32, Instruction::I64ExtendI32U],
            _ => vec![Instruction::I64Const(0)],
        }
    }
}
