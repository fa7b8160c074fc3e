//! Makes the forward jumps of a Go program direct. That changes no run, except where a limit of work stops it.
//!
//! Go compiles a function to a loop around nested blocks, with a table that picks a block by the number in a local. A jump sets the
//! local and repeats the loop. If the picked block is still open, a branch to its end does the same. Its depth is smaller than that
//! of the loop, so it fits into the same bytes.

use wasmparser::{BlockType, FunctionBody, Operator, Parser, Payload};

/// The loop of a function.
struct Dispatch {
    /// The number of blocks around the loop.
    depth: u32,
    local: u32,
    /// The number of blocks around each target of the table.
    targets: Vec<u32>,
    /// The fewest blocks that have been open since the table. Those beyond have ended.
    open: u32,
}

/// Returns the module with direct jumps.
pub(crate) fn direct(module: &[u8]) -> Vec<u8> {
    let mut changed = module.to_vec();
    for payload in Parser::new(0).parse_all(module) {
        if let Ok(Payload::CodeSectionEntry(body)) = payload {
            // The compiler reports an invalid function.
            drop(change_function(&body, &mut changed));
        }
    }
    changed
}

fn change_function(body: &FunctionBody<'_>, module: &mut [u8]) -> wasmparser::Result<()> {
    let (mut operators, mut depth) = (body.get_operators_reader()?, 0);
    // The depth of the last loop, while only blocks have followed it.
    let (mut head, mut dispatch) = (None, None::<Dispatch>);
    let mut before = [Operator::Nop, Operator::Nop];
    while !operators.eof() {
        let start = operators.original_position();
        let operator = operators.read()?;
        match (&before, &operator, head, &dispatch) {
            ([_, Operator::LocalGet { local_index }], Operator::BrTable { targets }, Some(head), None) => {
                let targets = targets.targets().map(|target| Ok(depth - (target? + 1).min(depth)));
                let targets = targets.collect::<wasmparser::Result<_>>()?;
                dispatch = Some(Dispatch { depth: head, local: *local_index, targets, open: depth });
            }
            (
                [Operator::I32Const { value }, Operator::LocalSet { local_index }],
                Operator::Br { relative_depth },
                _,
                Some(dispatch),
            ) if *local_index == dispatch.local && depth.checked_sub(*relative_depth) == Some(dispatch.depth + 1) => {
                let target = usize::try_from(*value).ok().and_then(|place| dispatch.targets.get(place));
                if let Some(target) = target.filter(|target| (dispatch.depth + 1..dispatch.open).contains(target)) {
                    write_padded(depth - 1 - target, &mut module[start + 1..operators.original_position()]);
                }
            }
            _ => {}
        }
        head = match (&before[1], &operator) {
            (_, Operator::Loop { blockty: BlockType::Empty }) => Some(depth),
            (Operator::LocalGet { .. }, _) => None,
            (_, Operator::Block { blockty: BlockType::Empty } | Operator::LocalGet { .. }) => head,
            _ => None,
        };
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => depth += 1,
            Operator::Try { .. } | Operator::TryTable { .. } => return Ok(()),
            Operator::End => depth = depth.saturating_sub(1),
            _ => {}
        }
        dispatch.iter_mut().for_each(|dispatch| dispatch.open = dispatch.open.min(depth));
        before = [std::mem::replace(&mut before[1], Operator::Nop), operator];
    }
    Ok(())
}

/// Writes a number in LEB128, so that it fills the room.
fn write_padded(mut number: u32, room: &mut [u8]) {
    for byte in room.iter_mut() {
        (*byte, number) = (number.to_le_bytes()[0] | 0x80, number >> 7);
    }
    room.last_mut().into_iter().for_each(|last| *last &= 0x7f);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A function whose second part has this code, inside an `if`.
    fn module(code: &str) -> Vec<u8> {
        let table = "loop block block block local.get 0 br_table 0 1 2 2 end";
        wat::parse_str(format!("(module (func (param i32 i32) {table} local.get 1 if {code} end end nop end end))"))
            .unwrap()
    }

    #[test]
    fn only_a_jump_to_an_open_block_changes() {
        let jump = |part, local, depth| module(&format!("i32.const {part} local.set {local} br {depth}"));
        assert_eq!([1, 2].map(|part| direct(&jump(part, 0, 3))), [jump(1, 0, 1), jump(2, 0, 2)]);
        let reopened = module("block block i32.const 0 local.set 0 br 5 end end");
        for same in [jump(0, 0, 3), jump(7, 0, 3), jump(2, 1, 3), jump(1, 0, 2), reopened, b"\0asm".to_vec()] {
            assert_eq!(direct(&same), same);
        }
    }

    #[test]
    fn a_small_depth_fills_the_bytes_of_a_large_one() {
        let mut room = [0; 2];
        write_padded(5, &mut room);
        assert_eq!(room, [0x85, 0]);
        write_padded(300, &mut room);
        assert_eq!(room, [0xac, 2]);
    }
}
