//! Replaces exceptions, which Winch lacks, with a global that each caller looks at.
//!
//! Rust has one kind of exception, whose value is an address. So that address also stands for the exception itself, and the first
//! handler of a block catches all.

use super::{Done, Lowering};
use wasm_encoder::reencode::{Error, Reencode as _};
use wasm_encoder::{BlockType, Function, Instruction as I};
use wasmparser::{Catch, Operator, ValType};

/// The block at which an exception continues, and how many times it gets the address.
#[derive(Clone, Copy)]
struct Handler {
    block: u32,
    values: u32,
}

/// The blocks around an instruction. The function is block 0.
pub(super) struct Blocks<'a> {
    /// The handler in each block.
    handlers: Vec<Option<Handler>>,
    exception: u32,
    results: &'a [ValType],
}

impl<'a> Blocks<'a> {
    pub(super) fn new(exception: u32, results: &'a [ValType]) -> Self {
        Self { handlers: vec![None], exception, results }
    }

    fn innermost(&self) -> (u32, Option<Handler>) {
        (u32::try_from(self.handlers.len()).unwrap_or(0).saturating_sub(1), self.handlers.last().copied().flatten())
    }

    /// Writes the jump to the handler, or out of the function, which happens if there is an exception.
    pub(super) fn after_call(&self, function: &mut Function) {
        let (mut code, (depth, handler)) = (function.instructions(), self.innermost());
        if let Some(Handler { block, values }) = handler {
            code.global_get(self.exception).if_(BlockType::Empty);
            (0..values).for_each(|_| _ = code.global_get(self.exception));
            code.i32_const(0).global_set(self.exception).br(depth - block + 1).end();
            return;
        }
        for result in self.results {
            match result {
                ValType::I64 => code.i64_const(0),
                ValType::F32 => code.f32_const(wasm_encoder::Ieee32::new(0)),
                ValType::F64 => code.f64_const(wasm_encoder::Ieee64::new(0)),
                ValType::V128 => code.v128_const(0),
                _ => code.i32_const(0),
            };
        }
        code.global_get(self.exception).br_if(depth);
        self.results.iter().for_each(|_| _ = code.drop());
    }

    /// Writes an instruction that begins a block or has to do with exceptions. Returns `false` for others.
    pub(super) fn rewrite(
        &mut self,
        types: &mut Lowering<'_>,
        operator: &Operator<'_>,
        to: &mut Function,
    ) -> Done<bool> {
        let (depth, around) = self.innermost();
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => {
                self.handlers.push(around);
                to.instruction(&types.instruction(operator.clone())?);
            }
            Operator::TryTable { try_table } => {
                let own = try_table.catches.first().map(|catch| match *catch {
                    Catch::All { label } => (label, 0),
                    Catch::One { label, .. } | Catch::AllRef { label } => (label, 1),
                    Catch::OneRef { label, .. } => (label, 2),
                });
                self.handlers.push(own.map(|(label, values)| Handler { block: depth - label, values }).or(around));
                to.instruction(&I::Block(types.block_type(try_table.ty)?));
            }
            Operator::Throw { .. } | Operator::ThrowRef => {
                to.instruction(&I::GlobalSet(self.exception));
                self.after_call(to);
                to.instruction(&I::Unreachable);
            }
            Operator::Try { .. } => return Err(Error::UserError("it has exceptions in their old form")),
            Operator::End => return Ok(self.handlers.pop().is_none()),
            _ => return Ok(false),
        }
        Ok(true)
    }
}
