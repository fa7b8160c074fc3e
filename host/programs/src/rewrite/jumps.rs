//! Makes the forward jumps of a Go program direct. That changes no run, except where a limit of work stops it.
//!
//! Go compiles a function to a loop around nested blocks, with a table that picks a block by the number in a local. A jump sets the
//! local and repeats the loop. If the picked block is still open, a branch to its end does the same. A call picks the first block, so
//! that one gets a test before the table.

use wasm_encoder::{CodeSection, InstructionSink, Module, RawSection};
use wasmparser::{BlockType, Encoding, FunctionBody, Operator, Parser, Payload};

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

/// Returns the module with direct jumps. An invalid one stays as it is, for the compiler to report.
pub(crate) fn direct(module: &[u8]) -> Vec<u8> {
    change_module(module).unwrap_or_else(|| module.to_vec())
}

fn change_module(bytes: &[u8]) -> Option<Vec<u8>> {
    let (mut module, mut code, mut functions) = (Module::new(), CodeSection::new(), 0);
    for payload in Parser::new(0).parse_all(bytes) {
        match payload.ok()? {
            Payload::Version { encoding: Encoding::Component, .. } => return None,
            Payload::CodeSectionStart { count, .. } => functions = count,
            Payload::CodeSectionEntry(body) => {
                code.raw(&change_function(&body, bytes).ok()?);
                if code.len() == functions {
                    module.section(&code);
                }
            }
            other if let Some((id, range)) = other.as_section() => {
                module.section(&RawSection { id, data: &bytes[range] });
            }
            _ => {}
        }
    }
    Some(module.finish())
}

fn change_function(body: &FunctionBody<'_>, module: &[u8]) -> wasmparser::Result<Vec<u8>> {
    let (mut operators, mut depth) = (body.get_operators_reader()?, 0);
    let mut changed = module[body.range().start..operators.original_position()].to_vec();
    // The depth of the last loop, while only blocks have followed it.
    let (mut head, mut dispatch) = (None, None::<Dispatch>);
    let mut before = [Operator::Nop, Operator::Nop];
    while !operators.eof() {
        let start = operators.original_position();
        let operator = operators.read()?;
        let mut rest = &module[start..operators.original_position()];
        match (&before, &operator, head, &dispatch) {
            ([_, Operator::LocalGet { local_index }], Operator::BrTable { targets }, Some(head), None) => {
                if let Some(first) = targets.targets().next() {
                    InstructionSink::new(&mut changed).i32_eqz().br_if(first?).local_get(*local_index);
                }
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
                    InstructionSink::new(&mut changed).br(depth - 1 - target);
                    rest = &[];
                }
            }
            _ => {}
        }
        changed.extend_from_slice(rest);
        head = match (&before[1], &operator) {
            (_, Operator::Loop { blockty: BlockType::Empty }) => Some(depth),
            (Operator::LocalGet { .. }, _) => None,
            (_, Operator::Block { blockty: BlockType::Empty } | Operator::LocalGet { .. }) => head,
            _ => None,
        };
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => depth += 1,
            Operator::Try { .. } | Operator::TryTable { .. } => return Ok(body.as_bytes().to_vec()),
            Operator::End => depth = depth.saturating_sub(1),
            _ => {}
        }
        dispatch.iter_mut().for_each(|dispatch| dispatch.open = dispatch.open.min(depth));
        before = [std::mem::replace(&mut before[1], Operator::Nop), operator];
    }
    Ok(changed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A function with this code before its table. Its first part has the other code, inside an `if`.
    fn module(test: &str, code: &str) -> Vec<u8> {
        let table = format!("loop block block block local.get 0 {test} br_table 0 1 2 2 end");
        let function = format!("(func (param i32 i32) {table} local.get 1 if {code} end end nop end end)");
        wat::parse_str(format!("(module (memory 1) {function} (data \"a\"))")).unwrap()
    }

    #[test]
    fn only_a_jump_to_an_open_block_changes() {
        let jump = |part, local, depth| format!("i32.const {part} local.set {local} br {depth}");
        let reopened = "block block i32.const 0 local.set 0 br 5 end end".into();
        let same =
            [jump(0, 0, 3), jump(7, 0, 3), jump(2, 1, 3), jump(1, 0, 2), reopened].map(|code| (code.clone(), code));
        for (before, after) in same.into_iter().chain([1, 2].map(|part| (jump(part, 0, 3), jump(part, 0, part)))) {
            assert_eq!(direct(&module("", &before)), module("i32.eqz br_if 0 local.get 0", &after), "{before}");
        }
        assert_eq!(direct(b"\0asm"), b"\0asm");
    }
}
