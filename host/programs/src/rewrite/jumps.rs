//! Makes the usual path through a Go function short and straight. That changes no run, except where it follows the count of instructions.
//!
//! Go compiles a function to nested blocks, with a table that picks a block by the number in a local. A call picks the first block, so
//! that one gets a test before the table. A function with jumps has a loop around the blocks: a jump sets the local and repeats the
//! loop. If the picked block is still open, a branch to its end does the same.
//!
//! Go programs are far larger than the processor's caches. So hints tell the compiler which code to move out of the way: the table, and
//! each `if` with a call, which grows the stack or panics.

use wasm_encoder::{BranchHint, BranchHints, CodeSection, InstructionSink, Module, RawSection};
use wasmparser::{BlockType, FunctionBody, Operator, Parser, Payload, TypeRef};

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

/// The branches of a function that are almost always or never taken.
#[derive(Default)]
struct Hints {
    all: Vec<BranchHint>,
    /// The place of the last `if`, while no branch or end has followed it.
    open_if: Option<usize>,
}

impl Hints {
    fn add(&mut self, place: usize, is_taken: bool) {
        let branch_func_offset = u32::try_from(place).expect("a function is smaller than its module");
        self.all.push(BranchHint { branch_func_offset, branch_hint_value: is_taken.into() });
    }

    /// Takes the next operator, with its place in the changed function.
    fn follow(&mut self, operator: &Operator<'_>, place: usize) {
        match operator {
            Operator::If { blockty: BlockType::Empty } => self.open_if = Some(place),
            Operator::Call { .. } if let Some(place) = self.open_if.take() => self.add(place, false),
            Operator::End | Operator::Else | Operator::If { .. } | Operator::BrIf { .. } => self.open_if = None,
            _ => {}
        }
    }
}

/// Returns the changed module. An invalid one stays as it is, for the compiler to report.
pub(crate) fn direct(module: Vec<u8>) -> Vec<u8> {
    change_module(&module).unwrap_or(module)
}

fn change_module(bytes: &[u8]) -> Option<Vec<u8>> {
    let (mut module, mut code, mut hints) = (Module::new(), CodeSection::new(), BranchHints::new());
    let (mut imports, mut functions) = (0, 0);
    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.ok()?;
        if let Payload::ImportSection(all) = &payload {
            let all = all.clone().into_imports().flatten();
            imports = all.map(|import| u32::from(matches!(import.ty, TypeRef::Func(_)))).sum();
        }
        match payload {
            Payload::CodeSectionStart { count, .. } => functions = count,
            Payload::CodeSectionEntry(body) => {
                let (changed, Hints { all, .. }) = change_function(&body, bytes).ok()?;
                hints.function_hints(imports + code.len(), all);
                if code.raw(&changed).len() == functions {
                    module.section(&hints).section(&code);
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

fn change_function(body: &FunctionBody<'_>, module: &[u8]) -> wasmparser::Result<(Vec<u8>, Hints)> {
    let (mut operators, mut depth) = (body.get_operators_reader()?, 0);
    let mut changed = module[body.range().start..operators.original_position()].to_vec();
    // The depth of the last loop, while only blocks have followed it.
    let (mut head, mut dispatch) = (None, None::<Dispatch>);
    let (mut before, mut hints) = ([Operator::Nop, Operator::Nop], Hints::default());
    while !operators.eof() {
        let start = operators.original_position();
        let operator = operators.read()?;
        let mut rest = &module[start..operators.original_position()];
        match (&before, &operator, &dispatch) {
            ([Operator::Block { .. }, Operator::LocalGet { local_index }], Operator::BrTable { targets }, None) => {
                if let Some(first) = targets.targets().next() {
                    InstructionSink::new(&mut changed).i32_eqz();
                    hints.add(changed.len(), true);
                    InstructionSink::new(&mut changed).br_if(first?).local_get(*local_index);
                }
                let targets = targets.targets().map(|target| Ok(depth - (target? + 1).min(depth)));
                let targets = targets.collect::<wasmparser::Result<_>>()?;
                dispatch = head.map(|head| Dispatch { depth: head, local: *local_index, targets, open: depth });
            }
            (
                [Operator::I32Const { value }, Operator::LocalSet { local_index }],
                Operator::Br { relative_depth },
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
        hints.follow(&operator, changed.len());
        changed.extend_from_slice(rest);
        head = match (&before[1], &operator) {
            (_, Operator::Loop { blockty: BlockType::Empty }) => Some(depth),
            (Operator::LocalGet { .. }, _) => None,
            (_, Operator::Block { blockty: BlockType::Empty } | Operator::LocalGet { .. }) => head,
            _ => None,
        };
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => depth += 1,
            Operator::Try { .. } | Operator::TryTable { .. } => {
                return Ok((body.as_bytes().to_vec(), Hints::default()));
            }
            Operator::End => depth = depth.saturating_sub(1),
            _ => {}
        }
        dispatch.iter_mut().for_each(|dispatch| dispatch.open = dispatch.open.min(depth));
        before = [std::mem::replace(&mut before[1], Operator::Nop), operator];
    }
    Ok((changed, hints))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test before a table, with its hint.
    const TEST: &str = r#"i32.eqz (@metadata.code.branch_hint "\01") br_if 0 local.get 0"#;
    const RARE: &str = r#"(@metadata.code.branch_hint "\00")"#;

    /// A module with an import, and a function with this code before its table. Its first part has the other code.
    fn module(head: &str, test: &str, code: &str) -> Vec<u8> {
        let table = format!("{head} block block block local.get 0 {test} br_table 0 1 2 2 end");
        let function = format!("(func (param i32 i32) {table} {code} end nop end end)");
        wat::parse_str(format!(r#"(module (import "a" "b" (func (result i32))) (memory 1) {function} (data "a"))"#))
            .unwrap()
    }

    #[test]
    fn only_a_jump_to_an_open_block_changes() {
        let jump = |part, local, depth| format!("local.get 1 if i32.const {part} local.set {local} br {depth} end");
        let reopened = "local.get 1 if block block i32.const 0 local.set 0 br 5 end end end".into();
        let same =
            [jump(0, 0, 3), jump(7, 0, 3), jump(2, 1, 3), jump(1, 0, 2), reopened].map(|code| (code.clone(), code));
        for (before, after) in same.into_iter().chain([1, 2].map(|part| (jump(part, 0, 3), jump(part, 0, part)))) {
            assert_eq!(direct(module("loop", "", &before)), module("loop", TEST, &after), "{before}");
        }
        assert_eq!(direct(module("block", "", &jump(1, 0, 3))), module("block", TEST, &jump(1, 0, 3)));
        assert_eq!(direct(b"\0asm".into()), b"\0asm");
    }

    #[test]
    fn an_if_around_a_call_is_rare() {
        let code = |rare| format!("local.get 1 {rare} if call 0 br_if 2 end local.get 1 if end call 0 drop");
        assert_eq!(direct(module("block", "", &code(""))), module("block", TEST, &code(RARE)));
    }
}
