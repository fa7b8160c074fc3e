//! Finds the instructions of a Go function that the [split](super) changes, such as addresses and calls.
//!
//! Each start of raftbox reads all code of its program here. So this is a small decoder of its own, which skips most
//! operands. It knows only the instructions that Go emits. Others could name a function, a table or a memory, whose
//! indexes the split changes, so a program with any of them is not split.

use std::ops::Range;
use wasmparser::BinaryReader;

/// An instruction that the split changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Instruction {
    /// An `i64.const` whose value can be an address.
    Address(u64),
    Call {
        function_index: usize,
    },
    CallIndirect {
        type_index: usize,
    },
    I64Load,
    Nop,
    /// A `memory.copy`, `memory.fill` or `memory.grow` whose length is no constant.
    VariableLength,
}

/// The addresses at which Go's linker puts data, unless a program has more than 256 MiB of it.
const DATA_ADDRESSES: Range<u64> = 1 << 16..1 << 28;
/// The addresses of code. Each has a slot of the table in its high bits, and a position in that function in its low 16
/// bits.
const CODE_ADDRESSES: Range<u64> = 1 << 28..1 << 36;

const I32_CONST: u8 = 0x41;
const I64_LOAD: u8 = 0x29;

/// Whether a constant in the function at this slot of the table can be an address.
///
/// A wrong guess costs only time. A number that counts as an address is loaded with its right value. An address that
/// counts as a number changes the function's fingerprint when it moves. The ranges are the same for all programs, so
/// that they share functions.
fn can_be_address(value: u64, table_slot: u32) -> bool {
    let is_return_address = value >> 16 == u64::from(table_slot);
    let is_function_start = CODE_ADDRESSES.contains(&value) && value & 0xffff == 0;
    DATA_ADDRESSES.contains(&value) || is_return_address || is_function_start
}

/// Calls `visit` for each such instruction of a function's body, with its bytes in that body.
///
/// Returns `None` at an instruction that Go does not emit, or as soon as `visit` does.
pub(super) fn for_each(
    body: &[u8],
    table_slot: u32,
    visit: &mut dyn FnMut(Instruction, Range<usize>) -> Option<()>,
) -> Option<()> {
    let mut reader = Reader(BinaryReader::new(body, 0));
    // Skip the locals. Each group is a count and a type, which must be `f64`, `f32`, `i64` or `i32` (0x7c to 0x7f).
    let groups_of_locals = reader.index()?;
    for _ in 0..groups_of_locals {
        reader.index()?;
        reader.byte().filter(|value_type| (0x7c..=0x7f).contains(value_type))?;
    }

    let mut previous_opcode = 0;
    while !reader.0.eof() {
        let start = reader.0.current_position();
        let opcode = reader.byte()?;
        match reader.operands(opcode)? {
            None => {}
            Some(Instruction::Address(value)) if !can_be_address(value, table_slot) => {}
            Some(Instruction::VariableLength) if previous_opcode == I32_CONST => {}
            Some(instruction) => visit(instruction, start..reader.0.current_position())?,
        }
        previous_opcode = opcode;
    }
    Some(())
}

struct Reader<'a>(BinaryReader<'a>);

impl Reader<'_> {
    fn byte(&mut self) -> Option<u8> {
        self.0.read_u8().ok()
    }

    fn index(&mut self) -> Option<usize> {
        Some(self.0.read_var_u32().ok()? as usize)
    }

    /// Reads the index of a memory or a table. Go has one of each.
    fn index_zero(&mut self) -> Option<()> {
        (self.byte()? == 0).then_some(())
    }

    /// Reads the operands of an opcode. Returns `Some(None)` for a known instruction that stays as it is.
    fn operands(&mut self, opcode: u8) -> Option<Option<Instruction>> {
        let mut found = None;
        match opcode {
            0x01 => found = Some(Instruction::Nop),
            // `unreachable`, `else`, `end`, `return`, `drop`, `select`, and all arithmetic.
            0x00 | 0x05 | 0x0b | 0x0f | 0x1a | 0x1b | 0x45..=0xc4 => {}
            // `block`, `loop` and `if`, without a result or with one number.
            0x02..=0x04 => _ = self.byte().filter(|block_type| matches!(block_type, 0x40 | 0x7c..=0x7f))?,
            // `br`, `br_if`, locals and globals.
            0x0c | 0x0d | 0x20..=0x24 => _ = self.index()?,
            I32_CONST => _ = self.0.read_var_i32().ok()?,
            // `br_table`, with its default target.
            0x0e => {
                for _ in 0..=self.index()? {
                    self.index()?;
                }
            }
            0x10 => found = Some(Instruction::Call { function_index: self.index()? }),
            0x11 => {
                found = Some(Instruction::CallIndirect { type_index: self.index()? });
                self.index_zero()?;
            }
            // Loads and stores. A higher bit of the alignment would announce the index of a memory.
            0x28..=0x3e => {
                self.byte().filter(|alignment| *alignment <= 3)?;
                self.index()?;
                if opcode == I64_LOAD {
                    found = Some(Instruction::I64Load);
                }
            }
            // `memory.size` and `memory.grow`.
            0x3f => self.index_zero()?,
            0x40 => {
                self.index_zero()?;
                found = Some(Instruction::VariableLength);
            }
            // `i64.const`.
            0x42 => found = u64::try_from(self.0.read_var_i64().ok()?).ok().map(Instruction::Address),
            // The constants of floats.
            0x43 => _ = self.0.read_bytes(4).ok()?,
            0x44 => _ = self.0.read_bytes(8).ok()?,
            0xfc => match self.byte()? {
                // Saturating conversions.
                0..=7 => {}
                // `memory.copy` names two memories, and `memory.fill` one.
                operation @ (10 | 11) => {
                    self.index_zero()?;
                    if operation == 10 {
                        self.index_zero()?;
                    }
                    found = Some(Instruction::VariableLength);
                }
                _ => return None,
            },
            _ => return None,
        }
        Some(found)
    }
}
