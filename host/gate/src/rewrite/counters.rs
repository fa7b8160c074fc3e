//! Meters a WebAssembly module, so that an endless loop or recursion traps at the same place in every engine.
//!
//! [`metered`] adds two counters as globals. The host fills them with the [`budget`] before each call into the module.
//!
//! - `loops`: each function and each loop begins by subtracting its cost, and traps if the result is negative.
//! - `stack`: each function that can recurse subtracts its frame from the bytes that its caller has left. The remainder
//!   stays in a local, and goes into the global before each call. So a return needs no code.
//!
//! ```text
//! fn f() {              fn f() {
//!                           left = stack - FRAME_OF_F; if left < 0 { stack = left; trap }
//!                           loops -= COST_OF_F; if loops < 0 { trap }
//!     loop {                loop {
//!                               loops -= COST_OF_LOOP; if loops < 0 { trap }
//!                               stack = left
//!         f()                   f()
//!     }                     }
//! }                     }
//! ```
//!
//! Apart from that, the module stays as it is: its functions, globals and memory keep their indexes.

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
const OPERATORS_PER_ITERATION: u64 = 64;
/// The number of operators that a call of the host counts as.
const OPERATORS_PER_HOST_CALL: u64 = 32 * OPERATORS_PER_ITERATION;
/// A copy costs one loop iteration for each `1 << COPY_SHIFT` bytes.
const COPY_SHIFT: i64 = 5;

/// Returns the module with the counters added.
///
/// # Errors
/// If the module is not valid.
pub(crate) fn metered(module: &[u8]) -> Result<Vec<u8>, Error> {
    let frames = Frames::of(module)?;
    let mut output = Module::new();
    let mut counters = None;
    let mut bodies = CodeSection::new();
    let mut body_count = 0;
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::GlobalSection(section) => {
                let mut globals = GlobalSection::new();
                RoundtripReencoder.parse_global_section(&mut globals, section)?;
                counters = Some(Counters::add(&mut output, globals));
            }
            Payload::ExportSection(section) => {
                // A module without globals has no section of them, which would stand before this one.
                let counters = counters.get_or_insert_with(|| Counters::add(&mut output, GlobalSection::new()));
                counters.is_interpreter =
                    section.clone().into_iter().flatten().any(|export| export.name == script::BUFFER);
                let mut exports = ExportSection::new();
                RoundtripReencoder.parse_export_section(&mut exports, section)?;
                exports.export(budget::LOOPS, ExportKind::Global, counters.loops);
                exports.export(budget::STACK, ExportKind::Global, counters.stack);
                output.section(&exports);
            }
            Payload::CodeSectionStart { count, .. } => body_count = count,
            Payload::CodeSectionEntry(body) => {
                let counters = counters.as_ref().expect("a guest has exports, which come first");
                let function = frames.imported + bodies.len();
                bodies.raw(&counters.metered_body(&frames, function, &body)?);
                if bodies.len() == body_count {
                    output.section(&bodies);
                }
            }
            payload => {
                let names = match &payload {
                    Payload::CustomSection(section) => names::function_names(section, Some),
                    _ => None,
                };
                if let Some(names) = names {
                    output.section(&names);
                } else if let Some((id, range)) = payload.as_section() {
                    output.section(&RawSection { id, data: &module[range] });
                }
            }
        }
    }
    Ok(output.finish())
}

/// The indexes of the added globals.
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
    fn add(output: &mut Module, mut globals: GlobalSection) -> Self {
        let first = globals.len();
        let kind = |val_type| GlobalType { val_type, mutable: true, shared: false };
        globals.global(kind(ValType::I64), &ConstExpr::i64_const(LOOPS_MAX));
        globals.global(kind(ValType::I32), &ConstExpr::i32_const(STACK_MAX));
        globals.global(kind(ValType::I32), &ConstExpr::i32_const(0));
        output.section(&globals);
        Self { loops: first, stack: first + 1, length: first + 2, is_interpreter: false }
    }

    /// Returns the body of a function with the counting code added.
    fn metered_body(&self, frames: &Frames, function: u32, body: &FunctionBody<'_>) -> Result<Vec<u8>, Error> {
        let bytes = body.as_bytes();
        let body_start = body.range().start;
        let mut operators = body.get_operators_reader()?;
        let locals_end = operators.original_position() - body_start;
        let mut costs = costs(frames, body, self.is_interpreter)?.into_iter();
        let mut output = Vec::with_capacity(bytes.len() * 2);

        // Write the prologue. An added local holds the stack that is left for the functions that this one calls.
        let mut stack_left_local = None;
        if frames.checks(function) {
            let mut new_local = frames.parameters[function as usize];
            for group in body.get_locals_reader()? {
                let (count, _) = group?;
                new_local += count;
            }
            add_local(&bytes[..locals_end], &mut output)?;
            self.charge_frame(new_local, frames.sizes[function as usize], &mut output);
            stack_left_local = Some(new_local);
        } else {
            output.extend_from_slice(&bytes[..locals_end]);
        }
        self.charge_loops(costs.next().unwrap_or(1), &mut output);

        // Copy the bytes of each operator, with the added code before and after it.
        let mut operator_start = locals_end;
        while !operators.eof() {
            let operator = operators.read()?;
            match (&operator, stack_left_local) {
                (Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryInit { .. }, _) => {
                    self.charge_copy(&mut output);
                }
                (_, Some(local)) if frames.leads_to_check(&operator) => {
                    write(&[I::LocalGet(local), I::GlobalSet(self.stack)], &mut output);
                }
                _ => {}
            }

            let operator_end = operators.original_position() - body_start;
            output.extend_from_slice(&bytes[operator_start..operator_end]);
            operator_start = operator_end;

            if matches!(operator, Operator::Loop { .. }) {
                self.charge_loops(costs.next().unwrap_or(1), &mut output);
            }
        }
        Ok(output)
    }

    /// Writes code that subtracts from the loop counter, and traps if none are left.
    fn charge_loops(&self, loops: i64, output: &mut Vec<u8>) {
        write(&[I::GlobalGet(self.loops), I::I64Const(loops), I::I64Sub, I::GlobalSet(self.loops)], output);
        self.trap_if_exhausted(output);
    }

    fn trap_if_exhausted(&self, output: &mut Vec<u8>) {
        let check =
            [I::GlobalGet(self.loops), I::I64Const(0), I::I64LtS, I::If(BlockType::Empty), I::Unreachable, I::End];
        write(&check, output);
    }

    /// Writes code that charges for a copy. Its length is on top of the operand stack, and stays there.
    fn charge_copy(&self, output: &mut Vec<u8>) {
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
        write(&count, output);
        self.trap_if_exhausted(output);
        write(&[I::GlobalGet(self.length)], output);
    }

    /// Writes code that sets the local `left` to the stack counter minus `frame`, and traps if that is negative.
    fn charge_frame(&self, left: u32, frame: u32, output: &mut Vec<u8>) {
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
        write(&check, output);
    }
}

fn write(instructions: &[I<'_>], output: &mut Vec<u8>) {
    for instruction in instructions {
        instruction.encode(output);
    }
}

/// Writes the locals of a function, given as bytes, with one more of type i32.
fn add_local(locals: &[u8], output: &mut Vec<u8>) -> Result<(), Error> {
    let mut reader = BinaryReader::new(locals, 0);

    // The format is a count of groups, and then a count and a type for each group.
    let groups = reader.read_var_u32()?;
    (groups + 1).encode(output);
    output.extend_from_slice(&locals[reader.original_position()..]);
    1_u32.encode(output);
    ValType::I32.encode(output);
    Ok(())
}

/// Returns the cost of a function, and then that of each of its loops, in order. An operator in nested loops counts for
/// the innermost one.
///
/// The main loop of an interpreter has hundreds of cases, and each iteration runs one. With `averages_cases`, such a
/// loop costs its size divided by their number. Other modules pay for all cases in each iteration, because the replay
/// of a saved run must trap at the same place as before.
fn costs(frames: &Frames, body: &FunctionBody<'_>, averages_cases: bool) -> Result<Vec<i64>, Error> {
    /// The code of a function or a loop, without the loops inside it.
    struct Region {
        operators: u64,
        cases: u64,
    }

    let mut regions = vec![Region { operators: 0, cases: 1 }];
    // For each open block, the index of its region.
    let mut open_blocks = vec![0];
    for operator in body.get_operators_reader()? {
        let operator = operator?;
        let current = open_blocks.last().copied().unwrap_or(0);
        regions[current].operators += match operator {
            Operator::Call { function_index } if function_index < frames.imported => OPERATORS_PER_HOST_CALL,
            _ => 1,
        };

        match operator {
            Operator::Block { .. } | Operator::If { .. } => open_blocks.push(current),
            Operator::Loop { .. } => {
                open_blocks.push(regions.len());
                regions.push(Region { operators: 0, cases: 1 });
            }
            // The code of the cases can lie in any loop around the `br_table`, so each of those gets their number.
            Operator::BrTable { targets } if averages_cases => {
                for &enclosing in &open_blocks {
                    regions[enclosing].cases = regions[enclosing].cases.max(targets.len().into());
                }
            }
            Operator::End => _ = open_blocks.pop(),
            _ => {}
        }
    }

    let cost = |region: &Region| 1 + region.operators / region.cases / OPERATORS_PER_ITERATION;
    Ok(regions.iter().map(|region| cost(region).cast_signed()).collect())
}
