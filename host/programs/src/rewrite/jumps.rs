//! Speeds up Go programs: makes the jumps in their functions direct, and marks their rare branches.
//!
//! WebAssembly has no `goto`. So Go cuts a function into *parts*, and puts a *dispatch* at its start: a table that
//! picks a part by the number in a local. A jump sets that local, and returns to the dispatch through a loop:
//!
//! ```text
//! loop
//!   block block block
//!     local.get $part                            added: if $part is 0, skip the table
//!     br_table 0 1 2
//!   end   part 0
//!     i32.const 2, local.set $part, br $loop     becomes a `br` to the end of the block before part 2
//!   end   part 1
//!   end   part 2
//! end
//! ```
//!
//! A new call begins with part 0, so that one gets a test before the table. A jump can be direct only if it goes
//! forward, because then the block before its target is still open.
//!
//! Go programs are far larger than the processor's caches. So branch hints tell the compiler which code to move out of
//! the way: the table, and each `if` with a call, which grows the stack or panics.
//!
//! The rewrite changes no run, except where that depends on the count of instructions.

use wasm_encoder::{BranchHint, BranchHints, CodeSection, InstructionSink, Module, RawSection};
use wasmparser::{BlockType, BrTable, FunctionBody, Operator, Parser, Payload, TypeRef};

/// The dispatch of a function that has a loop. A *depth* is the number of blocks around something.
///
/// A branch names its target by a *label*, which counts outwards: `br 0` is for the innermost block. In the example of
/// the header, `loop_depth` is 0 and `target_depths` is `[3, 2, 1]`. The jump in part 0 is at the depth 3, so it is
/// `br 2`. The direct branch to part 2 is `br 1`.
struct Dispatch {
    loop_depth: u32,
    /// The local with the number of the part.
    local: u32,
    /// For each part, the depth of the block that ends before it.
    target_depths: Vec<u32>,
    /// The lowest depth of any instruction since the table. The table's blocks at or beyond it have ended.
    min_depth: u32,
}

impl Dispatch {
    /// Returns the label of a direct branch that can replace a `br label` at `depth`, after `local` was set to `part`.
    fn direct_label(&self, local: u32, part: i32, label: u32, depth: u32) -> Option<u32> {
        let goes_to_dispatch = depth.checked_sub(label) == Some(self.loop_depth + 1);
        if local != self.local || !goes_to_dispatch {
            return None;
        }
        let target_depth = *self.target_depths.get(usize::try_from(part).ok()?)?;
        let is_still_open = (self.loop_depth + 1..self.min_depth).contains(&target_depth);
        if is_still_open { Some(depth - 1 - target_depth) } else { None }
    }
}

/// Whether a branch is taken, with its number in WebAssembly's section of branch hints.
#[derive(Clone, Copy)]
enum Likelihood {
    Rare = 0,
    Usual = 1,
}

/// The branches of a function that are almost always or never taken.
#[derive(Default)]
struct Hints {
    branches: Vec<BranchHint>,
    /// The offset of the last `if`, while no branch or end has followed it.
    open_if: Option<usize>,
}

impl Hints {
    fn add(&mut self, offset: usize, likelihood: Likelihood) {
        let branch_func_offset = u32::try_from(offset).expect("a function is smaller than its module");
        self.branches.push(BranchHint { branch_func_offset, branch_hint_value: likelihood as u32 });
    }

    /// Marks an `if` as rare if a call comes before its first branch or end. It must get each operator in order, with
    /// its offset in the rewritten function.
    fn follow(&mut self, operator: &Operator<'_>, offset: usize) {
        match operator {
            Operator::If { blockty: BlockType::Empty } => self.open_if = Some(offset),
            Operator::Call { .. } if let Some(if_offset) = self.open_if.take() => self.add(if_offset, Likelihood::Rare),
            Operator::End | Operator::Else | Operator::If { .. } | Operator::BrIf { .. } => self.open_if = None,
            _ => {}
        }
    }
}

/// Returns the rewritten module. An invalid one stays as it is, for the compiler to report.
pub(crate) fn direct(module: Vec<u8>) -> Vec<u8> {
    rewrite_module(&module).unwrap_or(module)
}

/// Rewrites each function, and copies all other sections.
fn rewrite_module(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut module = Module::new();
    let mut code = CodeSection::new();
    let mut hints = BranchHints::new();
    let mut import_count = 0;
    let mut body_count = 0;

    for payload in Parser::new(0).parse_all(bytes) {
        let payload = payload.ok()?;
        if let Payload::ImportSection(imports) = &payload {
            let imports = imports.clone().into_imports().flatten();
            import_count = imports.map(|import| u32::from(matches!(import.ty, TypeRef::Func(_)))).sum();
        }
        match payload {
            Payload::CodeSectionStart { count, .. } => body_count = count,
            Payload::CodeSectionEntry(body) => {
                let (new_body, function_hints) = rewrite_function(&body, bytes).ok()?;
                // Imported functions come first in the numbering of functions.
                hints.function_hints(import_count + code.len(), function_hints.branches);
                code.raw(&new_body);
                // After the last function, write both sections. The hints must come before the code.
                if code.len() == body_count {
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

/// Returns the new body of a function, and its hints.
///
/// It copies one operator after the other, and recognises the dispatch and the jumps by the last three of them.
fn rewrite_function(body: &FunctionBody<'_>, module: &[u8]) -> wasmparser::Result<(Vec<u8>, Hints)> {
    let mut operators = body.get_operators_reader()?;
    // The declarations of the locals stay as they are.
    let mut output = module[body.range().start..operators.original_position()].to_vec();
    let mut hints = Hints::default();
    let mut last_two = [Operator::Nop, Operator::Nop];
    let mut depth = 0;
    // The depth of the last loop, while only the start of a dispatch has followed it.
    let mut loop_depth = None;
    let mut dispatch: Option<Dispatch> = None;

    while !operators.eof() {
        let start = operators.original_position();
        let operator = operators.read()?;
        let mut kept_bytes = &module[start..operators.original_position()];

        match (&last_two, &operator, &dispatch) {
            // `block, local.get $part, br_table` is the table of the dispatch. Turn its labels into depths.
            ([Operator::Block { .. }, Operator::LocalGet { local_index }], Operator::BrTable { targets }, None) => {
                let local = *local_index;
                write_test_for_first_part(&mut output, &mut hints, targets, local)?;
                let target_depths = targets.targets().map(|label| Ok(depth - (label? + 1).min(depth)));
                let target_depths = target_depths.collect::<wasmparser::Result<_>>()?;
                dispatch = loop_depth.map(|loop_depth| Dispatch { loop_depth, local, target_depths, min_depth: depth });
            }
            // `i32.const PART, local.set $part, br $loop` is a jump. Only its `br` is replaced.
            (
                [Operator::I32Const { value }, Operator::LocalSet { local_index }],
                Operator::Br { relative_depth },
                Some(dispatch),
            ) => {
                if let Some(label) = dispatch.direct_label(*local_index, *value, *relative_depth, depth) {
                    InstructionSink::new(&mut output).br(label);
                    kept_bytes = &[];
                }
            }
            _ => {}
        }
        hints.follow(&operator, output.len());
        output.extend_from_slice(kept_bytes);

        // A dispatch begins with `loop`, any number of `block`s, and one `local.get`. Forget any other loop.
        loop_depth = match (&last_two[1], &operator) {
            (_, Operator::Loop { blockty: BlockType::Empty }) => Some(depth),
            (Operator::LocalGet { .. }, _) => None,
            (_, Operator::Block { blockty: BlockType::Empty } | Operator::LocalGet { .. }) => loop_depth,
            _ => None,
        };

        // Follow the nesting, to know which blocks of the dispatch are still open.
        match operator {
            Operator::Block { .. } | Operator::Loop { .. } | Operator::If { .. } => depth += 1,
            // Go emits no exceptions, so this is not its code.
            Operator::Try { .. } | Operator::TryTable { .. } => {
                return Ok((body.as_bytes().to_vec(), Hints::default()));
            }
            Operator::End => depth = depth.saturating_sub(1),
            _ => {}
        }
        if let Some(dispatch) = &mut dispatch {
            dispatch.min_depth = dispatch.min_depth.min(depth);
        }
        last_two = [std::mem::replace(&mut last_two[1], Operator::Nop), operator];
    }
    Ok((output, hints))
}

/// Writes a branch to the first target of a table. The number of the part is on the stack, and is there again after it.
fn write_test_for_first_part(
    output: &mut Vec<u8>,
    hints: &mut Hints,
    table: &BrTable<'_>,
    local: u32,
) -> wasmparser::Result<()> {
    if let Some(first_label) = table.targets().next() {
        InstructionSink::new(output).i32_eqz();
        hints.add(output.len(), Likelihood::Usual);
        InstructionSink::new(output).br_if(first_label?).local_get(local);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The test before a table, with its hint.
    const TEST: &str = r#"i32.eqz (@metadata.code.branch_hint "\01") br_if 0 local.get 0"#;
    const RARE: &str = r#"(@metadata.code.branch_hint "\00")"#;

    /// Returns a module whose function has a dispatch on local 0. `head` opens it: `loop` as in Go, or `block` for
    /// none. `test` stands before the table, and `code` is part 0.
    fn module(head: &str, test: &str, code: &str) -> Vec<u8> {
        let table = format!("{head} block block block local.get 0 {test} br_table 0 1 2 2 end");
        let function = format!("(func (param i32 i32) {table} {code} end nop end end)");
        wat::parse_str(format!(r#"(module (import "a" "b" (func (result i32))) (memory 1) {function} (data "a"))"#))
            .unwrap()
    }

    #[test]
    fn only_a_jump_to_an_open_block_changes() {
        // Inside this `if`, `br 3` goes to the loop, `br 2` to part 2, and `br 1` to part 1.
        let jump = |part, local, depth| format!("local.get 1 if i32.const {part} local.set {local} br {depth} end");
        let reopened = "local.get 1 if block block i32.const 0 local.set 0 br 5 end end end".into();
        // These stay as they are: a backward jump, an unknown part, another local, a branch that is not to the loop,
        // and a backward jump from inside new blocks.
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
