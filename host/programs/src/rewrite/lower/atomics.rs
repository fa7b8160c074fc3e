//! Replaces each atomic instruction with the call of a helper. One thread runs at a time, so the helper uses plain loads and stores.
//! Before that, it lets the host interrupt the thread.

use super::survey::{Survey, Weight};
use super::{Done, Globals};
use wasm_encoder::ValType::{I32, I64};
use wasm_encoder::reencode::Error;
use wasm_encoder::{BlockType, Function, Instruction as I, InstructionSink, MemArg, ValType};
use wasmparser::BinaryReader;

/// The numbers of atomic instructions.
const NOTIFY: u8 = 0;
const WAIT: u8 = 1;
/// From here on there are nine operations, each in the seven [`SHAPES`].
const FIRST: u8 = 0x10;
const LAST: u8 = 0x4e;
const LOAD: u8 = 0;
const STORE: u8 = 1;
const EXCHANGE: u8 = 7;
const COMPARE: u8 = 8;
/// The type of the value, and its bits in memory.
const SHAPES: [(ValType, u32); 7] = [(I32, 32), (I64, 64), (I32, 8), (I32, 16), (I64, 8), (I64, 16), (I64, 32)];
/// A *slice* of time is this many atomic instructions and polls of files or sockets. It is a prime, so the slices of a loop end at each
/// of its steps in turn, and not always while it holds a lock.
const SLICE: i32 = 4_001;

/// Returns the instructions that have a helper, in the order of the helpers.
pub(super) fn codes() -> impl Iterator<Item = u8> {
    [NOTIFY, WAIT].into_iter().chain(FIRST..=LAST)
}

/// Returns the types of a helper. Its last two operands are the offset and the weight.
pub(super) fn signature(code: u8) -> (Vec<ValType>, Option<ValType>) {
    let (values, result) = match code.checked_sub(FIRST).map(|number| (number / 7, SHAPES[usize::from(number % 7)].0)) {
        None => (if code == WAIT { vec![I32, I64] } else { vec![I32] }, Some(I32)),
        Some((LOAD, kind)) => (Vec::new(), Some(kind)),
        Some((STORE, kind)) => (vec![kind], None),
        Some((COMPARE, kind)) => (vec![kind; 2], Some(kind)),
        Some((_, kind)) => (vec![kind], Some(kind)),
    };
    ([&[I32], &values[..], &[I32, I32]].concat(), result)
}

/// Writes the last operands of a helper, and returns its place among the helpers.
pub(super) fn call(function: &mut Function, code: u8, offset: &[u8], weight: Weight) -> Done<u32> {
    let offset = BinaryReader::new(offset, 0).read_var_u32()?;
    function.instructions().i32_const(offset.cast_signed()).i32_const(weight as i32);
    let place = (0..).zip(codes()).find(|(_, one)| *one == code);
    Ok(place.ok_or(Error::UserError("it has an unknown atomic instruction"))?.0)
}

/// Returns the plain instructions of an operation on the address in local 0. The local `old` is free.
fn plain(number: u8, old: u32) -> Vec<I<'static>> {
    let (operation, shape) = (number / 7, usize::from(number % 7));
    let at = MemArg { offset: 0, align: 0, memory_index: 0 };
    let load = [I::I32Load, I::I64Load, I::I32Load8U, I::I32Load16U, I::I64Load8U, I::I64Load16U, I::I64Load32U];
    let store = [I::I32Store, I::I64Store, I::I32Store8, I::I32Store16, I::I64Store8, I::I64Store16, I::I64Store32];
    let (load, store, address, value) = (load[shape](at), store[shape](at), I::LocalGet(0), I::LocalGet(1));
    let (arithmetic, equals) = match SHAPES[shape] {
        (I32, bits) => (
            [I::I32Add, I::I32Sub, I::I32And, I::I32Or, I::I32Xor],
            [I::I32Const((u32::MAX >> (32 - bits)).cast_signed()), I::I32And, I::I32Eq],
        ),
        (_, bits) => (
            [I::I64Add, I::I64Sub, I::I64And, I::I64Or, I::I64Xor],
            [I::I64Const((u64::MAX >> (64 - bits)).cast_signed()), I::I64And, I::I64Eq],
        ),
    };
    let new = match operation {
        LOAD => return vec![address, load],
        STORE => return vec![address, value, store],
        EXCHANGE => vec![value],
        COMPARE => [&[I::LocalGet(2), I::LocalGet(old), I::LocalGet(old), value][..], &equals, &[I::Select]].concat(),
        _ => vec![I::LocalGet(old), value, arithmetic[usize::from(operation) - 2].clone()],
    };
    [vec![address.clone(), load, I::LocalTee(old), address], new, vec![store]].concat()
}

/// Adds the number on the stack, 0 or 1, to the steps of the slice of time, and ends a full slice.
pub(super) fn spend(out: &mut InstructionSink<'_>, used: u32, survey: &Survey<'_>) -> Done {
    out.global_get(used).i32_add().global_set(used);
    out.global_get(used).i32_const(SLICE).i32_eq().if_(BlockType::Empty).i32_const(0).global_set(used);
    out.call(survey.export("raftbox_slice")?).end();
    Ok(())
}

/// Returns the helper for an instruction.
pub(super) fn helper(code: u8, Globals { site, used, .. }: Globals, survey: &Survey<'_>) -> Done<Function> {
    let (operands, result) = signature(code);
    let old = operands.iter().map(|_| 1).sum::<u32>();
    let (offset, weight, mut function) = (old - 2, old - 1, Function::new(result.map(|kind| (1, kind))));
    let mut out = function.instructions();
    out.local_get(0).local_get(offset).i32_add().local_set(0);
    let rest = if let Some(number) = code.checked_sub(FIRST) {
        out.local_get(weight).if_(BlockType::Empty);
        out.global_get(site).if_(BlockType::Empty).local_get(0).global_get(site).i32_const(0).global_set(site);
        out.call(survey.export("raftbox_point")?).i32_const(Weight::Full as i32).local_set(weight).end();
        out.local_get(weight).i32_const(1).i32_shr_u();
        spend(&mut out, used, survey)?;
        out.end();
        plain(number, old)
    } else {
        let real = survey.export(if code == WAIT { "raftbox_wait" } else { "raftbox_notify" })?;
        (0..offset).map(I::LocalGet).chain([I::Call(real)]).collect()
    };
    rest.iter().chain([&I::End]).for_each(|one| _ = function.instruction(one));
    Ok(function)
}
