//! Replaces the exceptions of a Rust program, which are its panics, because wasmtime's compiler Winch lacks them.
//!
//! A `throw` stores the exception in a global instead, and each caller checks that global after its call:
//!
//! ```text
//! in a `try_table`   call f; if exception != 0 { branch to the handler with take(exception) }
//! elsewhere          call f; if exception != 0 { return, with zeros as the results }
//! ```
//!
//! Rust has one kind of exception, whose value is an address. So that address also stands for the exception itself, and
//! the first handler of a `try_table` catches all. `lower` passes each instruction of a function to [`Blocks`].

use super::{LowerResult, Lowering};
use wasm_encoder::reencode::{Error, Reencode as _};
use wasm_encoder::{BlockType, Function, Instruction as I};
use wasmparser::{Catch, Operator, ValType};

/// The target of an exception.
#[derive(Clone, Copy)]
struct Handler {
    /// The depth of the block that it branches to.
    block: u32,
    /// The number of values that the handler expects: 0, 1 or 2. The exception's address stands in both for its payload
    /// and for a reference to it.
    value_count: u32,
}

/// The blocks around an instruction. The function is block 0.
pub(super) struct Blocks<'a> {
    /// The handler that applies in each block, the outermost first.
    handlers: Vec<Option<Handler>>,
    exception_global: u32,
    /// The results of the function.
    results: &'a [ValType],
}

impl<'a> Blocks<'a> {
    pub(super) fn new(exception_global: u32, results: &'a [ValType]) -> Self {
        Self { handlers: vec![None], exception_global, results }
    }

    /// Returns the depth of the innermost block, and its handler.
    fn innermost(&self) -> (u32, Option<Handler>) {
        let depth = u32::try_from(self.handlers.len()).unwrap_or(0).saturating_sub(1);
        (depth, self.handlers.last().copied().flatten())
    }

    /// Writes the jump to the handler, or out of the function, which happens if there is an exception.
    pub(super) fn check_for_exception(&self, function: &mut Function) {
        let mut code = function.instructions();
        let (depth, handler) = self.innermost();
        if let Some(Handler { block, value_count }) = handler {
            code.global_get(self.exception_global).if_(BlockType::Empty);
            for _ in 0..value_count {
                code.global_get(self.exception_global);
            }
            // The `if` is one more block to leave.
            code.i32_const(0).global_set(self.exception_global).br(depth - block + 1).end();
            return;
        }

        // A branch out of the function needs its results on the stack. If it is not taken, they are dropped again.
        for result in self.results {
            match result {
                ValType::I64 => code.i64_const(0),
                ValType::F32 => code.f32_const(wasm_encoder::Ieee32::new(0)),
                ValType::F64 => code.f64_const(wasm_encoder::Ieee64::new(0)),
                ValType::V128 => code.v128_const(0),
                _ => code.i32_const(0),
            };
        }
        code.global_get(self.exception_global).br_if(depth);
        for _ in self.results {
            code.drop();
        }
    }

    /// Writes an instruction that begins a block or has to do with exceptions. Returns `false` if the caller must copy
    /// the instruction instead.
    pub(super) fn rewrite(
        &mut self,
        lowering: &mut Lowering<'_>,
        operator: &Operator<'_>,
        function: &mut Function,
    ) -> LowerResult<bool> {
        let (depth, outer_handler) = self.innermost();
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => {
                self.handlers.push(outer_handler);
                function.instruction(&lowering.instruction(operator.clone())?);
            }
            Operator::TryTable { try_table } => {
                let own = try_table.catches.first().map(|catch| match *catch {
                    Catch::All { label } => (label, 0),
                    Catch::One { label, .. } | Catch::AllRef { label } => (label, 1),
                    Catch::OneRef { label, .. } => (label, 2),
                });
                self.handlers.push(
                    own.map(|(label, value_count)| Handler { block: depth - label, value_count }).or(outer_handler),
                );
                function.instruction(&I::Block(lowering.block_type(try_table.ty)?));
            }
            Operator::Throw { .. } | Operator::ThrowRef => {
                function.instruction(&I::GlobalSet(self.exception_global));
                self.check_for_exception(function);
                function.instruction(&I::Unreachable);
            }
            Operator::Try { .. } => return Err(Error::UserError("it has exceptions in their old form")),
            Operator::End => {
                let has_closed_block = self.handlers.pop().is_some();
                return Ok(!has_closed_block);
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}
