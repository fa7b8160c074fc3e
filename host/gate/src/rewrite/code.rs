//! Rewrites the code of functions.
//!
//! - Arithmetic with a NaN gives a NaN whose bits each engine may choose. So added code after each such operator replaces a NaN
//!   with one fixed NaN. All other operators on floats are exact, or keep the bits.
//! - The memory has its final size from the start. `memory.size` and `memory.grow` use a counter instead.
//! - Mutable globals with floats are integers with the same bits, which every host can save.

use super::float;
use super::functions::Renumbered;
use super::number;
use crate::module::Module;
use wasm_encoder::reencode::{Error, Reencode as _};
use wasm_encoder::{BlockType, Function, Instruction as I, ValType};
use wasmparser::{FunctionBody, Operator};

/// The changes to the code of a module.
pub(super) struct Code<'a> {
    pub(super) module: &'a Module<'a>,
    /// The global with the size of the memory, if the module may read or change it.
    pub(super) size: Option<u32>,
    /// The largest size.
    pub(super) pages: u64,
}

/// The locals that a changed function has in addition.
struct Locals {
    f32: u32,
    f64: u32,
    i32: u32,
}

/// Returns the type of an operator's result, if it can be a NaN whose bits depend on the engine. These are the operators
/// for which the specification of WebAssembly uses `nans`.
pub(super) fn canonical(operator: &Operator<'_>) -> Option<ValType> {
    match operator {
        Operator::F32Ceil
        | Operator::F32Floor
        | Operator::F32Trunc
        | Operator::F32Nearest
        | Operator::F32Sqrt
        | Operator::F32Add
        | Operator::F32Sub
        | Operator::F32Mul
        | Operator::F32Div
        | Operator::F32Min
        | Operator::F32Max
        | Operator::F32DemoteF64 => Some(ValType::F32),
        Operator::F64Ceil
        | Operator::F64Floor
        | Operator::F64Trunc
        | Operator::F64Nearest
        | Operator::F64Sqrt
        | Operator::F64Add
        | Operator::F64Sub
        | Operator::F64Mul
        | Operator::F64Div
        | Operator::F64Min
        | Operator::F64Max
        | Operator::F64PromoteF32 => Some(ValType::F64),
        _ => None,
    }
}

impl Code<'_> {
    /// Returns the changed body of a function.
    ///
    /// # Errors
    /// If the module is not valid.
    pub(super) fn body(&self, map: &mut Renumbered, index: u32, body: &FunctionBody<'_>) -> Result<Function, Error> {
        let mut count = number(self.module.function_type(index).map_or(0, |kind| kind.params().len()));
        let mut locals = Vec::new();
        for local in body.get_locals_reader()? {
            let (more, kind) = local?;
            count += more;
            locals.push((more, map.val_type(kind)?));
        }
        let (mut floats, mut grows) = ([false; 2], false);
        for operator in body.get_operators_reader()? {
            let operator = operator?;
            grows |= matches!(operator, Operator::MemoryGrow { .. });
            match canonical(&operator) {
                Some(ValType::F32) => floats[0] = true,
                Some(_) => floats[1] = true,
                None => {}
            }
        }
        let mut add = |needed: bool, kind| {
            let place = count;
            if needed {
                locals.push((1, kind));
                count += 1;
            }
            place
        };
        let own = Locals {
            f32: add(floats[0], ValType::F32),
            f64: add(floats[1], ValType::F64),
            i32: add(grows, ValType::I32),
        };
        let mut function = Function::new(locals);
        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            self.operator(map, operators.read()?, &own, &mut function)?;
        }
        Ok(function)
    }

    fn operator(
        &self,
        map: &mut Renumbered,
        operator: Operator<'_>,
        own: &Locals,
        function: &mut Function,
    ) -> Result<(), Error> {
        let float_global = |index: u32| self.module.globals.get(index as usize).and_then(float);
        match (&operator, self.size) {
            (Operator::MemorySize { .. }, Some(size)) => _ = function.instruction(&I::GlobalGet(size)),
            (Operator::MemoryGrow { .. }, Some(size)) => self.grow(size, own.i32, function),
            (Operator::GlobalGet { global_index }, _) => {
                function.instruction(&I::GlobalGet(*global_index));
                match float_global(*global_index) {
                    Some(ValType::F32) => _ = function.instruction(&I::F32ReinterpretI32),
                    Some(_) => _ = function.instruction(&I::F64ReinterpretI64),
                    None => {}
                }
            }
            (Operator::GlobalSet { global_index }, _) => {
                match float_global(*global_index) {
                    Some(ValType::F32) => _ = function.instruction(&I::I32ReinterpretF32),
                    Some(_) => _ = function.instruction(&I::I64ReinterpretF64),
                    None => {}
                }
                function.instruction(&I::GlobalSet(*global_index));
            }
            _ => {
                let kind = canonical(&operator);
                function.instruction(&map.instruction(operator)?);
                // Keep the result, or replace it with the fixed NaN. Only a NaN is not equal to itself.
                let (local, nan, equal) = match kind {
                    Some(ValType::F32) => (own.f32, I::F32Const(f32::from_bits(0x7fc0_0000).into()), I::F32Eq),
                    Some(_) => (own.f64, I::F64Const(f64::from_bits(0x7ff8_0000_0000_0000).into()), I::F64Eq),
                    None => return Ok(()),
                };
                for instruction in [I::LocalTee(local), nan, I::LocalGet(local), I::LocalGet(local), equal, I::Select] {
                    function.instruction(&instruction);
                }
            }
        }
        Ok(())
    }

    /// Writes the replacement of `memory.grow`: it adds to the counter `size` and returns the old size, or -1 if the arena is too small.
    fn grow(&self, size: u32, more: u32, function: &mut Function) {
        for instruction in [
            I::LocalSet(more),
            I::GlobalGet(size),
            I::I64ExtendI32U,
            I::LocalGet(more),
            I::I64ExtendI32U,
            I::I64Add,
            I::I64Const(self.pages.cast_signed()),
            I::I64GtU,
            I::If(BlockType::Result(ValType::I32)),
            I::I32Const(-1),
            I::Else,
            I::GlobalGet(size),
            I::GlobalGet(size),
            I::LocalGet(more),
            I::I32Add,
            I::GlobalSet(size),
            I::End,
        ] {
            function.instruction(&instruction);
        }
    }
}
