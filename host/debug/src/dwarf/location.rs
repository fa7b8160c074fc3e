//! Finds the storage of a variable. DWARF describes it by an expression for a small stack machine.
//!
//! An optimised variable has other expressions for other instructions, and none where it has no value. Its parts can
//! also lie in different *locals*, the registers of WebAssembly.
//!
//! ```text
//! expression                                    location
//! FrameOffset 16                                the memory at the frame base + 16
//! WasmLocal 3, StackValue                       a copy of local 3
//! WasmLocal 3, StackValue, Piece 8, Piece 8     8 bytes of local 3, and 8 that are optimised out
//! ```

use super::{Bytes, Dwarf, Entry, EntryId};
use gimli::{AttributeValue, DebugAddrIndex, Operation, constants};
use std::ops::Range;

/// The most bytes of a variable that lies in pieces.
const PIECES_BYTES_MAX: u64 = 1 << 16;

/// The expressions of a variable.
#[derive(Clone, Debug)]
pub(crate) struct Locations {
    entry: EntryId,
    /// The expressions, each with the addresses of the instructions for which it holds.
    expressions: Vec<(Range<u64>, gimli::Expression<Bytes>)>,
    /// The value of a variable that the compiler has replaced by a constant.
    constant: Option<u64>,
}

/// The state of a call that expressions can read.
#[derive(Clone, Debug, Default)]
pub(crate) struct Registers {
    /// The address from which the variables in the frame count.
    pub(crate) frame_base: Option<u64>,
    /// The indexes and values of the locals that are known.
    pub(crate) locals: Vec<(u32, u64)>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Memory(u64),
    /// A copy of the value. A byte that is optimised out is `None`, and so is each one behind the end.
    Bytes(Vec<Option<u8>>),
}

impl Entry<'_> {
    pub(super) fn locations(&self) -> Locations {
        self.locations_in(constants::DW_AT_location)
    }

    pub(super) fn locations_in(&self, attribute: gimli::DwAt) -> Locations {
        let mut expressions = Vec::new();
        match self.raw.attr_value(attribute) {
            Some(AttributeValue::Exprloc(expression)) => expressions.push((0..u64::MAX, expression)),
            Some(value) => {
                let mut list = self.unit.dwarf.sections.attr_locations(self.unit.parsed, value).ok().flatten();
                while let Some(item) = list.as_mut().and_then(|list| list.next().ok()?) {
                    expressions.push((item.range.begin..item.range.end, item.data));
                }
            }
            None => {}
        }
        Locations { entry: self.id(), expressions, constant: self.number(constants::DW_AT_const_value) }
    }
}

impl Dwarf {
    /// Returns the operations for an instruction. There are none if one of them cannot be read.
    fn operations(&self, locations: &Locations, address: u64) -> Option<Vec<Operation<Bytes>>> {
        let (_, expression) = locations.expressions.iter().find(|(range, _)| range.contains(&address))?;
        let mut reader = expression.operations(self.unit_of(locations.entry)?.parsed.encoding());
        let mut operations = Vec::new();
        while let Some(operation) = reader.next().ok()? {
            operations.push(operation);
        }
        Some(operations)
    }

    /// Returns the locals that the expression for an instruction reads.
    pub(crate) fn locals_of(&self, locations: &Locations, address: u64) -> impl Iterator<Item = u32> {
        let operations = self.operations(locations, address).into_iter().flatten();
        operations
            .filter_map(|operation| if let Operation::WasmLocal { index } = operation { Some(index) } else { None })
    }

    /// Returns the storage of a variable at an instruction.
    pub(crate) fn locate(&self, locations: &Locations, address: u64, registers: &Registers, memory: &[u8]) -> Location {
        if let Some(constant) = locations.constant {
            return Location::Bytes(constant.to_le_bytes().map(Some).into());
        }

        let operations = self.operations(locations, address).unwrap_or_default();
        let machine = Machine { dwarf: self, entry: locations.entry, registers, memory };
        let is_piece = |operation: &Operation<Bytes>| matches!(operation, Operation::Piece { .. });
        if !operations.iter().any(is_piece) {
            return machine.run(&operations).unwrap_or(Location::Bytes(Vec::new()));
        }

        // Each piece ends with its size. One without operations is optimised out.
        let mut bytes = Vec::new();
        for piece in operations.split_inclusive(is_piece) {
            let [own_operations @ .., Operation::Piece { size_in_bits, .. }] = piece else { break };
            let size = usize::try_from((size_in_bits / 8).min(PIECES_BYTES_MAX)).unwrap_or(0);
            let mut piece_bytes = match machine.run(own_operations) {
                Some(Location::Memory(start)) => {
                    machine.read(start, size).unwrap_or(&[]).iter().copied().map(Some).collect()
                }
                Some(Location::Bytes(value)) => value,
                None => Vec::new(),
            };
            piece_bytes.resize(size, None);
            bytes.extend(piece_bytes);
        }
        Location::Bytes(bytes)
    }
}

/// The stack machine that runs the expressions of one variable.
struct Machine<'a> {
    dwarf: &'a Dwarf,
    entry: EntryId,
    registers: &'a Registers,
    memory: &'a [u8],
}

impl Machine<'_> {
    fn read(&self, address: u64, size: usize) -> Option<&[u8]> {
        self.memory.get(usize::try_from(address).ok()?..)?.get(..size)
    }

    fn indexed_address(&self, index: DebugAddrIndex) -> Option<u64> {
        self.dwarf.sections.address(self.dwarf.unit_of(self.entry)?.parsed, index).ok()
    }

    /// Runs the operations of one piece. Returns `None` if it needs an unknown value, or has an unusual operation.
    fn run(&self, operations: &[Operation<Bytes>]) -> Option<Location> {
        let mut stack = Vec::new();
        for operation in operations {
            let value = match *operation {
                Operation::StackValue => return Some(Location::Bytes(u64::to_le_bytes(stack.pop()?).map(Some).into())),
                Operation::ImplicitValue { data } => {
                    return Some(Location::Bytes(data.iter().copied().map(Some).collect()));
                }

                Operation::Address { address: value } | Operation::UnsignedConstant { value } => value,
                Operation::SignedConstant { value } => value.cast_unsigned(),
                Operation::AddressIndex { index } => self.indexed_address(index)?,
                Operation::CallFrameCFA => self.registers.frame_base?,
                Operation::FrameOffset { offset } => self.registers.frame_base?.wrapping_add_signed(offset),
                Operation::WasmLocal { index } => self.registers.locals.iter().find(|(own, _)| *own == index)?.1,

                Operation::Deref { size, .. } => little_endian(self.read(stack.pop()?, size.into())?),
                Operation::PlusConstant { value } => stack.pop()?.wrapping_add(value),
                _ => {
                    let right = stack.pop()?;
                    combine(operation, stack.pop()?, right)?
                }
            };
            stack.push(value);
        }
        stack.pop().map(Location::Memory)
    }
}

fn combine(operation: &Operation<Bytes>, left: u64, right: u64) -> Option<u64> {
    match operation {
        Operation::Plus => Some(left.wrapping_add(right)),
        Operation::Minus => Some(left.wrapping_sub(right)),
        Operation::Mul => Some(left.wrapping_mul(right)),
        Operation::And => Some(left & right),
        Operation::Or => Some(left | right),
        Operation::Xor => Some(left ^ right),
        _ => None,
    }
}

/// Returns the number in the first 8 bytes, or in fewer.
pub(crate) fn little_endian(bytes: &[u8]) -> u64 {
    bytes.iter().take(8).rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
