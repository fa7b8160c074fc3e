//! Replaces each atomic instruction of a Rust program with the call of a helper function, which `lower` adds.
//!
//! One thread runs at a time, so a helper uses plain loads and stores. Before that, it lets the host switch threads: at
//! a *point*, which the calling code has announced in the global `site`, and at the end of a [slice](SLICE_STEPS).
//! This is the helper for `i32.atomic.rmw.add`:
//!
//! ```text
//! fn helper(address, value, offset, preemptible) {
//!     address += offset
//!     if preemptible != Never {
//!         if site != 0 { raftbox_point(address, take(site)); preemptible = AtPointOrSliceEnd }
//!         if preemptible == AtPointOrSliceEnd { slice_used += 1 }
//!         if slice_used == SLICE_STEPS { slice_used = 0; raftbox_slice() }
//!     }
//!     old = load(address); store(address, old + value); return old
//! }
//! ```

use super::survey::{Preemptible, Survey};
use super::{Globals, LowerResult};
use wasm_encoder::ValType::{I32, I64};
use wasm_encoder::reencode::Error;
use wasm_encoder::{BlockType, Function, Instruction as I, InstructionSink, MemArg, ValType};
use wasmparser::BinaryReader;

/// The opcodes, behind their prefix, of `memory.atomic.notify` and `memory.atomic.wait32`.
const NOTIFY: u8 = 0;
const WAIT: u8 = 1;
/// The opcodes that access a value: nine operations, each in the seven [`SHAPES`].
const FIRST_ACCESS: u8 = 0x10;
const LAST_ACCESS: u8 = 0x4e;

/// The numbers of those operations. From `ADD` on, there are add, subtract, and, or and xor.
const LOAD: u8 = 0;
const STORE: u8 = 1;
const ADD: u8 = 2;
const EXCHANGE: u8 = 7;
const COMPARE_EXCHANGE: u8 = 8;

/// The type of a value, and its bits in memory.
const SHAPES: [(ValType, u32); 7] = [(I32, 32), (I64, 64), (I32, 8), (I32, 16), (I64, 8), (I64, 16), (I64, 32)];
const SHAPE_COUNT: u8 = 7;

/// A *slice* of a thread's time is this many atomic instructions and polls of files or sockets. It is a prime, so the
/// slices of a loop end at each of its steps in turn, and not always while it holds a lock.
const SLICE_STEPS: i32 = 4_001;

/// The first parameter of each helper.
const ADDRESS_LOCAL: u32 = 0;

/// An atomic instruction that accesses a value.
#[derive(Clone, Copy)]
struct Access {
    operation: u8,
    /// An index into [`SHAPES`].
    shape: usize,
}

impl Access {
    /// Returns `None` for a notify or a wait.
    fn decode(opcode: u8) -> Option<Self> {
        let number = opcode.checked_sub(FIRST_ACCESS)?;
        Some(Self { operation: number / SHAPE_COUNT, shape: usize::from(number % SHAPE_COUNT) })
    }
}

/// Returns the instructions that have a helper, in the order of the helpers.
pub(super) fn opcodes() -> impl Iterator<Item = u8> {
    [NOTIFY, WAIT].into_iter().chain(FIRST_ACCESS..=LAST_ACCESS)
}

/// Returns the index of an instruction's helper among all helpers.
pub(super) fn helper_index(opcode: u8) -> LowerResult<u32> {
    let found = (0..).zip(opcodes()).find(|(_, known)| *known == opcode);
    let (index, _) = found.ok_or(Error::UserError("it has an unknown atomic instruction"))?;
    Ok(index)
}

/// Returns the parameters and the result of a helper: those of its instruction, and then two extra parameters.
pub(super) fn signature(opcode: u8) -> (Vec<ValType>, Option<ValType>) {
    let (values, result) = match Access::decode(opcode) {
        None if opcode == WAIT => (vec![I32, I64], Some(I32)),
        None => (vec![I32], Some(I32)),
        Some(Access { operation, shape }) => {
            let (value_type, _bits) = SHAPES[shape];
            match operation {
                LOAD => (Vec::new(), Some(value_type)),
                STORE => (vec![value_type], None),
                COMPARE_EXCHANGE => (vec![value_type; 2], Some(value_type)),
                _ => (vec![value_type], Some(value_type)),
            }
        }
    };
    ([&[I32], &values[..], &[I32, I32]].concat(), result)
}

/// Pushes the extra operands of a helper. `encoded_offset` is the instruction's static offset, in LEB128.
pub(super) fn write_extra_operands(
    function: &mut Function,
    encoded_offset: &[u8],
    preemptible: Preemptible,
) -> LowerResult {
    let offset = BinaryReader::new(encoded_offset, 0).read_var_u32()?;
    function.instructions().i32_const(offset.cast_signed()).i32_const(preemptible as i32);
    Ok(())
}

/// Returns the plain instructions that do the same as an atomic one. They can use `old_local` for the old value.
fn plain_instructions(Access { operation, shape }: Access, old_local: u32) -> Vec<I<'static>> {
    let loads = [I::I32Load, I::I64Load, I::I32Load8U, I::I32Load16U, I::I64Load8U, I::I64Load16U, I::I64Load32U];
    let stores = [I::I32Store, I::I64Store, I::I32Store8, I::I32Store16, I::I64Store8, I::I64Store16, I::I64Store32];
    let memory = MemArg { offset: 0, align: 0, memory_index: 0 };
    let load = loads[shape](memory);
    let store = stores[shape](memory);

    // A comparison looks only at the bits that are in memory.
    let (arithmetic, masked_equals) = match SHAPES[shape] {
        (I32, bits) => (
            [I::I32Add, I::I32Sub, I::I32And, I::I32Or, I::I32Xor],
            [I::I32Const((u32::MAX >> (32 - bits)).cast_signed()), I::I32And, I::I32Eq],
        ),
        (_, bits) => (
            [I::I64Add, I::I64Sub, I::I64And, I::I64Or, I::I64Xor],
            [I::I64Const((u64::MAX >> (64 - bits)).cast_signed()), I::I64And, I::I64Eq],
        ),
    };

    let address = I::LocalGet(ADDRESS_LOCAL);
    let operand = I::LocalGet(1);
    let old = I::LocalGet(old_local);
    let new_value = match operation {
        LOAD => return vec![address, load],
        STORE => return vec![address, operand, store],
        EXCHANGE => vec![operand],
        // The replacement if the old value equals the operand, and otherwise the old value.
        COMPARE_EXCHANGE => {
            let replacement = I::LocalGet(2);
            [&[replacement, old.clone(), old, operand][..], &masked_equals, &[I::Select]].concat()
        }
        _ => vec![old, operand, arithmetic[usize::from(operation - ADD)].clone()],
    };

    // The old value stays on the stack, as the result.
    [vec![address.clone(), load, I::LocalTee(old_local), address], new_value, vec![store]].concat()
}

/// Adds the number on the stack, 0 or 1, to the global `slice_used`, and ends a full slice.
pub(super) fn add_to_slice(code: &mut InstructionSink<'_>, slice_used: u32, survey: &Survey<'_>) -> LowerResult {
    code.global_get(slice_used).i32_add().global_set(slice_used);
    code.global_get(slice_used).i32_const(SLICE_STEPS).i32_eq().if_(BlockType::Empty);
    code.i32_const(0).global_set(slice_used);
    code.call(survey.export("raftbox_slice")?).end();
    Ok(())
}

/// Writes the part of a helper in which the host can switch threads.
fn write_preemption(
    code: &mut InstructionSink<'_>,
    preemptible_local: u32,
    Globals { site, slice_used, .. }: Globals,
    survey: &Survey<'_>,
) -> LowerResult {
    code.local_get(preemptible_local).if_(BlockType::Empty);

    code.global_get(site).if_(BlockType::Empty);
    code.local_get(ADDRESS_LOCAL).global_get(site).i32_const(0).global_set(site);
    code.call(survey.export("raftbox_point")?);
    code.i32_const(Preemptible::AtPointOrSliceEnd as i32).local_set(preemptible_local).end();

    // The shift gives 1 for `AtPointOrSliceEnd`, and 0 for `AtPoint`.
    code.local_get(preemptible_local).i32_const(1).i32_shr_u();
    add_to_slice(code, slice_used, survey)?;
    code.end();
    Ok(())
}

/// Returns the helper for an instruction.
pub(super) fn helper(opcode: u8, globals: Globals, survey: &Survey<'_>) -> LowerResult<Function> {
    let (parameters, result) = signature(opcode);
    let parameter_count = u32::try_from(parameters.len()).expect("a helper has few parameters");
    let offset_local = parameter_count - 2;
    let preemptible_local = parameter_count - 1;
    let old_local = parameter_count;

    let mut function = Function::new(result.map(|result_type| (1, result_type)));
    let mut code = function.instructions();
    code.local_get(ADDRESS_LOCAL).local_get(offset_local).i32_add().local_set(ADDRESS_LOCAL);

    if let Some(access) = Access::decode(opcode) {
        write_preemption(&mut code, preemptible_local, globals, survey)?;
        for instruction in plain_instructions(access, old_local) {
            function.instruction(&instruction);
        }
    } else {
        // A wait or a notify goes to the futexes of the host, with the operands of the instruction.
        for local in 0..offset_local {
            code.local_get(local);
        }
        code.call(survey.export(if opcode == WAIT { "raftbox_wait" } else { "raftbox_notify" })?);
    }
    function.instructions().end();
    Ok(function)
}
