//! Rewrites a Rust program with threads and unwinding into plain WebAssembly, which both compilers accept.
//!
//! New types, functions and globals come after the old ones, so nothing changes its number.
//!
//! | file | contents |
//! |---|---|
//! | `survey` | finds the calls at which a thread can be interrupted, and their lines |
//! | `atomics` | replaces atomic instructions |
//! | `unwinding` | replaces exceptions |

mod atomics;
mod survey;
mod unwinding;

pub use super::origins::Workspace;

use crate::ending::ProgramError;
use crate::guide::{Role, STEP_SITE};
use crate::rewrite::call_sites::{self, CallSites};
use std::collections::BTreeMap;
use survey::{ATOMIC, FENCE, Mark, Survey, Weight};
use unwinding::Blocks;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, CustomSection, ExportKind, ExportSection, Function, FunctionSection,
    GlobalSection, GlobalType, Instruction as I, MemoryType, Module, SectionId, TypeSection, ValType,
};
use wasmparser::{FunctionBody, Operator, Parser};

type Done<T = ()> = Result<T, Error<&'static str>>;

/// The sources of the rewrite, for the keys of cached results.
#[doc(hidden)]
pub const LOWERING: &str = concat!(
    include_str!("../rewrite.rs"),
    include_str!("line_tables.rs"),
    include_str!("lower.rs"),
    include_str!("lower/atomics.rs"),
    include_str!("origins.rs"),
    include_str!("lower/survey.rs"),
    include_str!("lower/unwinding.rs"),
    include_str!("call_sites.rs"),
);

/// The export with the lowest address that the stack of a thread may reach.
pub(crate) const STACK_END: &str = "raftbox_stack_end";
/// The bytes below that address that still belong to the stack. Functions without calls use them unchecked.
pub(crate) const STACK_MARGIN: i32 = 1 << 15;
/// The linker gives the stack pointer this number.
const STACK_POINTER: u32 = 0;

/// The numbers of the new globals. Each thread has its own.
#[derive(Clone, Copy)]
struct Globals {
    /// The call site that the next atomic instruction reports to the host as a point of interruption, or 0.
    site: u32,
    /// The number of atomic instructions in this slice of time.
    used: u32,
    /// The panic that unwinds the stack, or 0.
    exception: u32,
    stack_end: u32,
}

struct Lowering<'a> {
    survey: &'a Survey<'a>,
    globals: Globals,
    places: CallSites,
    /// The number of the function that is rewritten next.
    next: u32,
    /// For some instructions, by their offsets in the old module: their offsets in the new bodies of their functions.
    new_offsets: &'a mut BTreeMap<usize, usize>,
    /// The role of a debugger's build, if it has a [guide](crate::guide).
    role: Option<Role>,
}

impl Lowering<'_> {
    /// Writes a call, with the site that it passes to the library, and with its place for stacks.
    fn call(&mut self, function: &mut Function, from: usize, write: impl FnOnce(&mut Function)) {
        let mark = self.survey.mark(from);
        let pass = |function: &mut Function, site: u32| {
            function.instructions().i32_const(site.cast_signed()).global_set(self.globals.site);
        };
        mark.iter().filter(|mark| mark.is_point).for_each(|mark| pass(function, mark.site));
        let own = mark.filter(|mark| self.places.site(mark.site).is_some_and(|site| site.is_own));
        if let Some(mark) = own {
            self.places.calls.push([self.next, u32::try_from(function.byte_len()).unwrap_or(0), mark.site]);
        }
        write(function);
        // If the user's function returns to a library next, the library's next step is a point too.
        let after = |mark: &Mark| if own.is_some() { mark.site | call_sites::AFTER } else { 0 };
        mark.iter().filter(|mark| mark.is_point).for_each(|mark| pass(function, after(mark)));
    }

    /// Writes the call that reports a step to the guide, if the build has one.
    fn report_step(&self, function: &mut Function) -> Done {
        if self.role.is_some() {
            let point = self.survey.export("raftbox_point")?;
            function.instructions().i32_const(0).i32_const(STEP_SITE.cast_signed()).call(point);
        }
        Ok(())
    }

    /// Whether the program decides itself where its points are, and when its slices end.
    fn has_own_preemptions(&self) -> bool {
        self.role != Some(Role::Follows)
    }

    fn check_stack(&self, function: &mut Function) -> Done {
        let mut code = function.instructions();
        code.global_get(STACK_POINTER).global_get(self.globals.stack_end).i32_lt_u().if_(BlockType::Empty);
        code.call(self.survey.export("raftbox_overflow")?).end();
        Ok(())
    }
}

impl Reencode for Lowering<'_> {
    type Error = &'static str;

    fn memory_type(&mut self, memory: wasmparser::MemoryType) -> Done<MemoryType> {
        Ok(MemoryType { shared: false, ..utils::memory_type(self, memory) })
    }

    fn val_type(&mut self, kind: wasmparser::ValType) -> Done<ValType> {
        if kind == wasmparser::ValType::EXNREF { Ok(ValType::I32) } else { utils::val_type(self, kind) }
    }

    fn parse_type_section(&mut self, types: &mut TypeSection, old: wasmparser::TypeSectionReader<'_>) -> Done {
        utils::parse_type_section(self, types, old)?;
        atomics::codes().map(atomics::signature).for_each(|(operands, result)| types.ty().function(operands, result));
        Ok(())
    }

    fn parse_function_section(
        &mut self,
        all: &mut FunctionSection,
        old: wasmparser::FunctionSectionReader<'_>,
    ) -> Done {
        utils::parse_function_section(self, all, old)?;
        (self.survey.types()..).zip(atomics::codes()).for_each(|(number, _)| _ = all.function(number));
        Ok(())
    }

    fn parse_global_section(&mut self, all: &mut GlobalSection, old: wasmparser::GlobalSectionReader<'_>) -> Done {
        utils::parse_global_section(self, all, old)?;
        // The stack of the main thread ends at address 0.
        for value in [0, 0, 0, STACK_MARGIN] {
            all.global(
                GlobalType { val_type: ValType::I32, mutable: true, shared: false },
                &ConstExpr::i32_const(value),
            );
        }
        Ok(())
    }

    fn parse_export_section(&mut self, all: &mut ExportSection, old: wasmparser::ExportSectionReader<'_>) -> Done {
        all.export(STACK_END, ExportKind::Global, self.globals.stack_end);
        utils::parse_export_section(self, all, old)
    }

    fn parse_code_section(&mut self, code: &mut CodeSection, old: wasmparser::CodeSectionReader<'_>) -> Done {
        utils::parse_code_section(self, code, old)?;
        for one in atomics::codes() {
            code.function(&atomics::helper(one, self.globals, self.survey)?);
        }
        Ok(())
    }

    fn parse_function_body(&mut self, code: &mut CodeSection, body: FunctionBody<'_>) -> Done {
        let (start, bytes, survey) = (body.range().start, body.as_bytes(), self.survey);
        let (mut function, mut reader) = (self.new_function_with_parsed_locals(&body)?, body.get_operators_reader()?);
        let (mut blocks, mut has_frame) = (Blocks::new(self.globals.exception, survey.results(self.next)), false);
        while !reader.eof() {
            let (operator, from) = reader.read_with_offset()?;
            if let Some(new_offset) = self.new_offsets.get_mut(&from) {
                *new_offset = function.byte_len();
            }
            let same = &bytes[from - start..reader.original_position() - start];
            let copy = |function: &mut Function| _ = function.raw(same.iter().copied());
            match (&operator, same) {
                (_, [ATOMIC, FENCE, ..]) => {}
                (_, [ATOMIC, which, _align, offset @ ..]) => {
                    // The allocator takes a lock in C, and an optimiser removes some allocations.
                    if survey.is_rust(self.next) || survey.weight(from) != Weight::Quiet {
                        self.report_step(&mut function)?;
                    }
                    let weight = if self.has_own_preemptions() { survey.weight(from) } else { Weight::Quiet };
                    let helper = atomics::call(&mut function, *which, offset, weight)?;
                    self.call(&mut function, from, |to| _ = to.instruction(&I::Call(survey.functions() + helper)));
                }
                (Operator::Call { .. } | Operator::CallIndirect { .. }, _) => {
                    if matches!(operator, Operator::Call { function_index } if survey.polls.contains(&function_index)) {
                        self.report_step(&mut function)?;
                        let cost = i32::from(self.has_own_preemptions());
                        atomics::spend(function.instructions().i32_const(cost), self.globals.used, survey)?;
                    }
                    self.call(&mut function, from, copy);
                    if !matches!(operator, Operator::Call { function_index } if !survey.can_throw(function_index)) {
                        blocks.after_call(&mut function);
                    }
                }
                (Operator::GlobalSet { global_index: STACK_POINTER }, _) if !has_frame => {
                    has_frame = true;
                    copy(&mut function);
                    self.check_stack(&mut function)?;
                }
                (Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryGrow { .. }, _) => {
                    copy(&mut function);
                    super::check_fuel(&mut function.instructions());
                }
                _ if blocks.rewrite(self, &operator, &mut function)? => {}
                _ => copy(&mut function),
            }
        }
        code.function(&function);
        self.next += 1;
        Ok(())
    }

    fn parse_custom_section(&mut self, module: &mut Module, section: wasmparser::CustomSectionReader<'_>) -> Done {
        if section.name() == "name" {
            module.section(&CustomSection { name: "name".into(), data: section.data().into() });
        }
        Ok(())
    }
}

fn rewrite(
    bytes: &[u8],
    workspace: &Workspace,
    role: Option<Role>,
    new_offsets: &mut BTreeMap<usize, usize>,
) -> Done<Vec<u8>> {
    let (survey, mut places) = Survey::new(bytes, workspace)?;
    places.checks_fuel_after_copies = true;
    places.takes_census = true;
    let [site, used, exception, stack_end] = [0, 1, 2, 3].map(|number| survey.globals + number);
    let globals = Globals { site, used, exception, stack_end };
    let (mut lowering, mut whole) =
        (Lowering { survey: &survey, globals, places, next: survey.imports, new_offsets, role }, Module::new());
    lowering.parse_core_module(&mut whole, Parser::new(0), bytes)?;
    let (whole, mut module) = (whole.finish(), Module::new());
    for (id, range) in Parser::new(0).parse_all(&whole).flatten().filter_map(|payload| payload.as_section()) {
        if id != u8::from(SectionId::Tag) {
            module.section(&wasm_encoder::RawSection { id, data: &whole[range] });
        }
    }
    module.section(&CustomSection { name: call_sites::SECTION.into(), data: lowering.places.encode().into() });
    Ok(module.finish())
}

/// Rewrites a program that raftbox has linked, with its line tables.
///
/// # Errors
/// If it has an instruction that Rust does not use.
#[doc(hidden)]
pub fn lower(bytes: &[u8], workspace: &Workspace) -> Result<Vec<u8>, ProgramError> {
    lower_for_debugger(bytes, workspace, None, &mut BTreeMap::new())
}

/// Does the same, for a build with this `role`. Each key of `new_offsets` is the offset of an instruction in `bytes`,
/// and gets the offset of that instruction in the rewritten body of its function.
///
/// # Errors
/// As for [`lower`].
pub fn lower_for_debugger(
    bytes: &[u8],
    workspace: &Workspace,
    role: Option<Role>,
    new_offsets: &mut BTreeMap<usize, usize>,
) -> Result<Vec<u8>, ProgramError> {
    let lowered = rewrite(bytes, workspace, role, new_offsets);
    lowered.map_err(|error| ProgramError(format!("raftbox cannot adapt this program: {error}")))
}
