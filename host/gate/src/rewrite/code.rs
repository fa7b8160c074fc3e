//! Rewrites the function bodies of a WebAssembly module, so that all engines run them alike and the host can snapshot
//! the module's state.
//!
//! - Arithmetic can give a NaN whose bits each engine may choose. So added code after each such operator replaces any
//!   NaN with the canonical one. All other operators on floats are exact, or keep the bits.
//! - The memory has its final size from the start. `memory.size` and `memory.grow` use a counter in a global instead.
//! - Mutable globals with floats become integers with the same bits, which every host can save.
//!
//! ```text
//! before         after
//! f32.add        f32.add; x = result; if x == x { x } else { canonical NaN }
//! memory.size    global.get $size
//! global.get $f  global.get $f; f32.reinterpret_i32
//! ```

use super::functions::Renumbered;
use super::mutable_float_type;
use super::to_u32;
use crate::module::Module;
use wasm_encoder::reencode::{Error, Reencode as _};
use wasm_encoder::{BlockType, Function, Instruction as I, ValType};
use wasmparser::{FunctionBody, Operator};

const CANONICAL_NAN_F32: u32 = 0x7fc0_0000;
const CANONICAL_NAN_F64: u64 = 0x7ff8_0000_0000_0000;

/// Rewrites the functions of one module.
pub(super) struct CodeRewriter<'a> {
    pub(super) module: &'a Module<'a>,
    /// The global that counts the pages which the module believes it has. `None` if that is the real size.
    pub(super) size_global: Option<u32>,
    /// The number of pages up to which `memory.grow` succeeds.
    pub(super) pages_max: u64,
}

/// The indexes of the locals that the added code uses, by type. An index is valid only if the function needs it.
struct ScratchLocals {
    f32: u32,
    f64: u32,
    i32: u32,
}

/// Returns the type of an operator's result, if it can be a NaN whose bits depend on the engine. These are the
/// operators for which the specification of WebAssembly uses `nans`.
pub(super) fn nan_result_type(operator: &Operator<'_>) -> Option<ValType> {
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

impl CodeRewriter<'_> {
    /// Returns the changed body of the function with this index in the original. `map` gives its calls the new indexes.
    ///
    /// # Errors
    /// If the module is not valid.
    pub(super) fn rewrite_body(
        &self,
        map: &mut Renumbered,
        index: u32,
        body: &FunctionBody<'_>,
    ) -> Result<Function, Error> {
        // Copy the declarations of the locals. Their indexes follow those of the parameters.
        let mut next_local = to_u32(self.module.function_type(index).map_or(0, |ty| ty.params().len()));
        let mut locals = Vec::new();
        for group in body.get_locals_reader()? {
            let (count, ty) = group?;
            next_local += count;
            locals.push((count, map.val_type(ty)?));
        }

        // Add only the scratch locals that this function needs.
        let mut has_f32_arithmetic = false;
        let mut has_f64_arithmetic = false;
        let mut grows_memory = false;
        for operator in body.get_operators_reader()? {
            let operator = operator?;
            grows_memory |= matches!(operator, Operator::MemoryGrow { .. });
            match nan_result_type(&operator) {
                Some(ValType::F32) => has_f32_arithmetic = true,
                Some(_) => has_f64_arithmetic = true,
                None => {}
            }
        }
        let mut add_local_if = |is_needed: bool, ty| {
            let local = next_local;
            if is_needed {
                locals.push((1, ty));
                next_local += 1;
            }
            local
        };
        let scratch = ScratchLocals {
            f32: add_local_if(has_f32_arithmetic, ValType::F32),
            f64: add_local_if(has_f64_arithmetic, ValType::F64),
            i32: add_local_if(grows_memory, ValType::I32),
        };

        let mut function = Function::new(locals);
        let mut operators = body.get_operators_reader()?;
        while !operators.eof() {
            self.rewrite_operator(map, operators.read()?, &scratch, &mut function)?;
        }
        Ok(function)
    }

    fn rewrite_operator(
        &self,
        map: &mut Renumbered,
        operator: Operator<'_>,
        scratch: &ScratchLocals,
        function: &mut Function,
    ) -> Result<(), Error> {
        let float_global = |index: u32| self.module.globals.get(index as usize).and_then(mutable_float_type);
        match (&operator, self.size_global) {
            (Operator::MemorySize { .. }, Some(size)) => _ = function.instruction(&I::GlobalGet(size)),
            (Operator::MemoryGrow { .. }, Some(size)) => self.write_memory_grow(size, scratch.i32, function),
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
                let result_type = nan_result_type(&operator);
                function.instruction(&map.instruction(operator)?);
                // Keep the result, or replace it with the fixed NaN. Only a NaN is not equal to itself.
                let (local, nan, equal) = match result_type {
                    Some(ValType::F32) => {
                        (scratch.f32, I::F32Const(f32::from_bits(CANONICAL_NAN_F32).into()), I::F32Eq)
                    }
                    Some(_) => (scratch.f64, I::F64Const(f64::from_bits(CANONICAL_NAN_F64).into()), I::F64Eq),
                    None => return Ok(()),
                };
                for instruction in [I::LocalTee(local), nan, I::LocalGet(local), I::LocalGet(local), equal, I::Select] {
                    function.instruction(&instruction);
                }
            }
        }
        Ok(())
    }

    /// Writes the replacement of `memory.grow`. `size` is a global, and `added_pages` a local for the operand.
    ///
    /// ```text
    /// if size + added_pages > pages_max { -1 } else { old = size; size += added_pages; old }
    /// ```
    fn write_memory_grow(&self, size: u32, added_pages: u32, function: &mut Function) {
        for instruction in [
            I::LocalSet(added_pages),
            I::GlobalGet(size),
            I::I64ExtendI32U,
            I::LocalGet(added_pages),
            I::I64ExtendI32U,
            I::I64Add,
            I::I64Const(self.pages_max.cast_signed()),
            I::I64GtU,
            I::If(BlockType::Result(ValType::I32)),
            I::I32Const(-1),
            I::Else,
            I::GlobalGet(size),
            I::GlobalGet(size),
            I::LocalGet(added_pages),
            I::I32Add,
            I::GlobalSet(size),
            I::End,
        ] {
            function.instruction(&instruction);
        }
    }
}
