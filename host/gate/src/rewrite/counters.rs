//! Adds the counters of a turn's budget to a module. See [`budget`].
//!
//! Each function and each loop begins with a subtraction from a global, and traps if nothing is left. Functions that can
//! recurse also subtract their frame from the stack that their caller left. Apart from that, the module stays as it is: its
//! functions, globals and memory keep their numbers.

use super::frames::Frames;
use super::names;
use crate::budget::{self, LOOPS_MAX, STACK_MAX};
use crate::script;
use wasm_encoder::reencode::{Error, Reencode as _, RoundtripReencoder};
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, Encode as _, ExportKind, ExportSection, GlobalSection, GlobalType,
    Instruction as I, Module, RawSection, ValType,
};
use wasmparser::{BinaryReader, FunctionBody, Operator, Parser, Payload};

/// The budget counts loop iterations. This many operators cost as much as one.
const OPERATORS: u64 = 64;
/// The number of operators that a call of the host counts as.
const HOST_CALL: u64 = 32 * OPERATORS;
/// A copy costs one loop iteration for each `1 << COPY_SHIFT` bytes.
const COPY_SHIFT: i64 = 5;

/// Returns the module with the counters added.
///
/// # Errors
/// If the module is not valid.
pub(crate) fn metered(module: &[u8]) -> Result<Vec<u8>, Error> {
    let frames = Frames::of(module)?;
    let mut written = Module::new();
    let mut counters = None;
    let (mut bodies, mut functions) = (CodeSection::new(), 0);
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::GlobalSection(section) => {
                let mut globals = GlobalSection::new();
                RoundtripReencoder.parse_global_section(&mut globals, section)?;
                counters = Some(Counters::add(&mut written, globals));
            }
            Payload::ExportSection(section) => {
                // A module without globals has no section of them, which would stand before this one.
                let counters = counters.get_or_insert_with(|| Counters::add(&mut written, GlobalSection::new()));
                counters.is_interpreter =
                    section.clone().into_iter().flatten().any(|export| export.name == script::BUFFER);
                let mut exports = ExportSection::new();
                RoundtripReencoder.parse_export_section(&mut exports, section)?;
                exports.export(budget::LOOPS, ExportKind::Global, counters.loops);
                exports.export(budget::STACK, ExportKind::Global, counters.stack);
                written.section(&exports);
            }
            Payload::CodeSectionStart { count, .. } => functions = count,
            Payload::CodeSectionEntry(body) => {
                let counters = counters.as_ref().expect("a guest has exports, which come first");
                bodies.raw(&counters.body(&frames, frames.imported + bodies.len(), &body)?);
                if bodies.len() == functions {
                    written.section(&bodies);
                }
            }
            payload => {
                let names = match &payload {
                    Payload::CustomSection(section) => names::functions(section, Some),
                    _ => None,
                };
                if let Some(names) = names {
                    written.section(&names);
                } else if let Some((id, range)) = payload.as_section() {
                    written.section(&RawSection { id, data: &module[range] });
                }
            }
        }
    }
    Ok(written.finish())
}

/// The globals that count.
struct Counters {
    loops: u32,
    stack: u32,
    /// A scratch global that holds the length of a copy while it is counted.
    length: u32,
    /// Whether the module interprets a script, so that a loop costs only its average case: see [`costs`].
    is_interpreter: bool,
}

impl Counters {
    /// Writes the globals with the counters behind them.
    fn add(written: &mut Module, mut globals: GlobalSection) -> Self {
        let first = globals.len();
        let kind = |val_type| GlobalType { val_type, mutable: true, shared: false };
        globals.global(kind(ValType::I64), &ConstExpr::i64_const(LOOPS_MAX));
        globals.global(kind(ValType::I32), &ConstExpr::i32_const(STACK_MAX));
        globals.global(kind(ValType::I32), &ConstExpr::i32_const(0));
        written.section(&globals);
        Self { loops: first, stack: first + 1, length: first + 2, is_interpreter: false }
    }

    /// Returns the body of a function with the counting code added.
    fn body(&self, frames: &Frames, index: u32, body: &FunctionBody<'_>) -> Result<Vec<u8>, Error> {
        let (bytes, start) = (body.as_bytes(), body.range().start);
        let mut operators = body.get_operators_reader()?;
        let mut copied = operators.original_position() - start;
        let mut costs = costs(frames, body, self.is_interpreter)?.into_iter();
        let mut written = Vec::with_capacity(bytes.len() * 2);
        // The stack that is left for the functions that this one calls.
        let mut left = None;
        if frames.checks(index) {
            let mut locals = frames.parameters[index as usize];
            for local in body.get_locals_reader()? {
                locals += local?.0;
            }
            add_local(&bytes[..copied], &mut written)?;
            self.check(locals, frames.sizes[index as usize], &mut written);
            left = Some(locals);
        } else {
            written.extend_from_slice(&bytes[..copied]);
        }
        self.count(costs.next().unwrap_or(1), &mut written);
        while !operators.eof() {
            let operator = operators.read()?;
            match (&operator, left) {
                (Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryInit { .. }, _) => {
                    self.count_copy(&mut written);
                }
                (_, Some(left)) if frames.leads_to_check(&operator) => {
                    write(&[I::LocalGet(left), I::GlobalSet(self.stack)], &mut written);
                }
                _ => {}
            }
            let end = operators.original_position() - start;
            written.extend_from_slice(&bytes[copied..end]);
            copied = end;
            if matches!(operator, Operator::Loop { .. }) {
                self.count(costs.next().unwrap_or(1), &mut written);
            }
        }
        Ok(written)
    }

    /// Counts loops, and traps if none are left.
    fn count(&self, loops: i64, written: &mut Vec<u8>) {
        write(&[I::GlobalGet(self.loops), I::I64Const(loops), I::I64Sub, I::GlobalSet(self.loops)], written);
        self.trap(written);
    }

    fn trap(&self, written: &mut Vec<u8>) {
        let check =
            [I::GlobalGet(self.loops), I::I64Const(0), I::I64LtS, I::If(BlockType::Empty), I::Unreachable, I::End];
        write(&check, written);
    }

    /// Counts a copy, whose length is on the stack.
    fn count_copy(&self, written: &mut Vec<u8>) {
        let count = [
            I::GlobalSet(self.length),
            I::GlobalGet(self.loops),
            I::GlobalGet(self.length),
            I::I64ExtendI32U,
            I::I64Const(COPY_SHIFT),
            I::I64ShrU,
            I::I64Sub,
            I::GlobalSet(self.loops),
        ];
        write(&count, written);
        self.trap(written);
        write(&[I::GlobalGet(self.length)], written);
    }

    /// Takes a frame from the stack, and traps if it does not fit.
    fn check(&self, left: u32, frame: u32, written: &mut Vec<u8>) {
        let check = [
            I::GlobalGet(self.stack),
            I::I32Const(frame.cast_signed()),
            I::I32Sub,
            I::LocalTee(left),
            I::I32Const(0),
            I::I32LtS,
            I::If(BlockType::Empty),
            I::LocalGet(left),
            I::GlobalSet(self.stack),
            I::Unreachable,
            I::End,
        ];
        write(&check, written);
    }
}

fn write(instructions: &[I<'_>], written: &mut Vec<u8>) {
    instructions.iter().for_each(|instruction| instruction.encode(written));
}

/// Writes the locals of a function, given as bytes, with one more of type i32.
fn add_local(locals: &[u8], written: &mut Vec<u8>) -> Result<(), Error> {
    let mut reader = BinaryReader::new(locals, 0);
    let groups = reader.read_var_u32()?;
    (groups + 1).encode(written);
    written.extend_from_slice(&locals[reader.original_position()..]);
    1_u32.encode(written);
    ValType::I32.encode(written);
    Ok(())
}

/// Returns the cost of a function, and then that of each of its loops, in order. An operator in nested loops counts for the
/// innermost one.
///
/// The main loop of an interpreter has hundreds of cases, and each iteration runs one. With `averages_cases`, such a loop
/// costs its size divided by their number. Other guests pay for all cases, because saved runs must trap where they did.
fn costs(frames: &Frames, body: &FunctionBody<'_>, averages_cases: bool) -> Result<Vec<i64>, Error> {
    let mut operators = vec![0_u64];
    let mut cases = vec![1_u64];
    // The part to which each open block belongs.
    let mut blocks = vec![0];
    for operator in body.get_operators_reader()? {
        let operator = operator?;
        let part = blocks.last().copied().unwrap_or(0);
        operators[part] += match operator {
            Operator::Call { function_index } if function_index < frames.imported => HOST_CALL,
            _ => 1,
        };
        match operator {
            Operator::Block { .. } | Operator::If { .. } => blocks.push(part),
            Operator::Loop { .. } => {
                blocks.push(operators.len());
                operators.push(0);
                cases.push(1);
            }
            // The cases can lie in any of the loops around their table.
            Operator::BrTable { targets } if averages_cases => {
                for &open_part in &blocks {
                    cases[open_part] = cases[open_part].max(targets.len().into());
                }
            }
            Operator::End => _ = blocks.pop(),
            _ => {}
        }
    }
    Ok(operators
        .into_iter()
        .zip(cases)
        .map(|(operators, cases)| (1 + operators / cases / OPERATORS).cast_signed())
        .collect())
}
