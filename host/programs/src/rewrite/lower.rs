//! *Lowers* a Rust program: rewrites its threads and exceptions into plain WebAssembly, which both compilers accept.
//!
//! The toolchain calls [`lower`] after it has linked the program. The host then runs one thread at a time, and switches
//! at *points*: where the user's code calls a library that uses an atomic instruction. A thread that never waits is
//! also paused after each *slice*: a fixed number of atomic instructions and polls of files or sockets.
//!
//! | original | lowered |
//! |---|---|
//! | an atomic instruction | the call of a helper function, which can let the host switch threads |
//! | a call that is a point | first stores the number of its call site in a global, for that helper |
//! | a call that can throw | then checks a global for a pending exception |
//! | the allocation of a stack frame | then checks for a stack overflow |
//!
//! New types, functions and globals come after the old ones, so nothing changes its index.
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
use survey::{ATOMIC_PREFIX, FENCE, MarkedCall, Preemptible, Survey};
use unwinding::Blocks;
use wasm_encoder::reencode::{Error, Reencode, utils};
use wasm_encoder::{
    BlockType, CodeSection, ConstExpr, CustomSection, ExportKind, ExportSection, Function, FunctionSection,
    GlobalSection, GlobalType, MemoryType, Module, SectionId, TypeSection, ValType,
};
use wasmparser::{FunctionBody, Operator, Parser};

type LowerResult<T = ()> = Result<T, Error<&'static str>>;

/// The sources of the rewrite, for the keys of cached results.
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

/// The indexes of the new globals. Each thread has its own.
#[derive(Clone, Copy)]
struct Globals {
    /// The call site that the next atomic instruction reports to the host as a point of interruption, or 0.
    site: u32,
    /// The number of atomic instructions and polls in the current slice.
    slice_used: u32,
    /// The panic that unwinds the stack, or 0.
    exception: u32,
    stack_end: u32,
}

struct Lowering<'a> {
    survey: &'a Survey<'a>,
    globals: Globals,
    call_sites: CallSites,
    /// The index of the function that is being rewritten.
    function_index: u32,
    /// For some instructions, by their offsets in the old module: their offsets in the new bodies of their functions.
    new_offsets: &'a mut BTreeMap<usize, usize>,
    /// In a debugger's build: whether it records its thread switches, or repeats those of another build. See
    /// [guide](crate::guide).
    role: Option<Role>,
}

impl Lowering<'_> {
    /// Writes the call at `old_offset` by means of `write_call`, with the code around it that a point needs.
    fn lower_call(&mut self, function: &mut Function, old_offset: usize, write_call: impl FnOnce(&mut Function)) {
        let Some(MarkedCall { site, is_point }) = self.survey.marked_call(old_offset) else {
            return write_call(function);
        };
        let is_own = self.call_sites.site(site).is_some_and(|site| site.is_own);

        if is_point {
            self.set_site(function, site);
        }
        if is_own {
            let new_offset = u32::try_from(function.byte_len()).unwrap_or(0);
            self.call_sites.calls.push([self.function_index, new_offset, site]);
        }
        write_call(function);

        // If the user's function returns to a library next, the library's next atomic instruction is a point too.
        if is_point {
            self.set_site(function, if is_own { site | call_sites::AFTER } else { 0 });
        }
    }

    fn set_site(&self, function: &mut Function, site: u32) {
        function.instructions().i32_const(site.cast_signed()).global_set(self.globals.site);
    }

    /// Writes the call of the helper for the atomic instruction at `old_offset`.
    fn lower_atomic(
        &mut self,
        function: &mut Function,
        old_offset: usize,
        opcode: u8,
        memory_offset: &[u8],
    ) -> LowerResult {
        // A debugger matches two builds by counting their *steps*: atomic instructions and polls. The allocator's lock
        // in C is no step, because an optimiser removes some allocations.
        let mut preemptible = self.survey.preemptible(old_offset);
        if self.survey.is_rust(self.function_index) || preemptible != Preemptible::Never {
            self.report_step(function)?;
        }
        if !self.has_own_preemptions() {
            preemptible = Preemptible::Never;
        }

        atomics::write_extra_operands(function, memory_offset, preemptible)?;
        let helper = self.survey.function_count() + atomics::helper_index(opcode)?;
        self.lower_call(function, old_offset, |function| _ = function.instructions().call(helper));
        Ok(())
    }

    /// Writes the code that counts a poll of a file or a socket against the slice.
    fn count_poll(&self, function: &mut Function) -> LowerResult {
        self.report_step(function)?;
        let cost = i32::from(self.has_own_preemptions());
        atomics::add_to_slice(function.instructions().i32_const(cost), self.globals.slice_used, self.survey)
    }

    /// Writes the call that reports a step to the guide, if the build has one.
    fn report_step(&self, function: &mut Function) -> LowerResult {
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

    fn check_stack(&self, function: &mut Function) -> LowerResult {
        let mut code = function.instructions();
        code.global_get(STACK_POINTER).global_get(self.globals.stack_end).i32_lt_u().if_(BlockType::Empty);
        code.call(self.survey.export("raftbox_overflow")?).end();
        Ok(())
    }
}

impl Reencode for Lowering<'_> {
    type Error = &'static str;

    fn memory_type(&mut self, memory: wasmparser::MemoryType) -> LowerResult<MemoryType> {
        Ok(MemoryType { shared: false, ..utils::memory_type(self, memory) })
    }

    fn val_type(&mut self, kind: wasmparser::ValType) -> LowerResult<ValType> {
        if kind == wasmparser::ValType::EXNREF { Ok(ValType::I32) } else { utils::val_type(self, kind) }
    }

    fn parse_type_section(&mut self, types: &mut TypeSection, old: wasmparser::TypeSectionReader<'_>) -> LowerResult {
        utils::parse_type_section(self, types, old)?;
        for opcode in atomics::opcodes() {
            let (operands, result) = atomics::signature(opcode);
            types.ty().function(operands, result);
        }
        Ok(())
    }

    fn parse_function_section(
        &mut self,
        section: &mut FunctionSection,
        old: wasmparser::FunctionSectionReader<'_>,
    ) -> LowerResult {
        utils::parse_function_section(self, section, old)?;
        for (type_index, _) in (self.survey.type_count()..).zip(atomics::opcodes()) {
            section.function(type_index);
        }
        Ok(())
    }

    fn parse_global_section(
        &mut self,
        section: &mut GlobalSection,
        old: wasmparser::GlobalSectionReader<'_>,
    ) -> LowerResult {
        utils::parse_global_section(self, section, old)?;
        // These are the fields of `Globals`, in order. The stack of the main thread ends at address 0.
        for value in [0, 0, 0, STACK_MARGIN] {
            section.global(
                GlobalType { val_type: ValType::I32, mutable: true, shared: false },
                &ConstExpr::i32_const(value),
            );
        }
        Ok(())
    }

    fn parse_export_section(
        &mut self,
        section: &mut ExportSection,
        old: wasmparser::ExportSectionReader<'_>,
    ) -> LowerResult {
        section.export(STACK_END, ExportKind::Global, self.globals.stack_end);
        utils::parse_export_section(self, section, old)
    }

    fn parse_code_section(&mut self, code: &mut CodeSection, old: wasmparser::CodeSectionReader<'_>) -> LowerResult {
        utils::parse_code_section(self, code, old)?;
        for opcode in atomics::opcodes() {
            code.function(&atomics::helper(opcode, self.globals, self.survey)?);
        }
        Ok(())
    }

    fn parse_function_body(&mut self, code: &mut CodeSection, body: FunctionBody<'_>) -> LowerResult {
        let survey = self.survey;
        let body_start = body.range().start;
        let mut function = self.new_function_with_parsed_locals(&body)?;
        let mut reader = body.get_operators_reader()?;
        let mut blocks = Blocks::new(self.globals.exception, survey.results(self.function_index));
        let mut has_frame = false;

        while !reader.eof() {
            let (operator, old_offset) = reader.read_with_offset()?;
            if let Some(new_offset) = self.new_offsets.get_mut(&old_offset) {
                *new_offset = function.byte_len();
            }
            let encoded = &body.as_bytes()[old_offset - body_start..reader.original_position() - body_start];
            let copy = |function: &mut Function| _ = function.raw(encoded.iter().copied());

            match (&operator, encoded) {
                // One thread runs at a time, so a fence has no effect.
                (_, [ATOMIC_PREFIX, FENCE, ..]) => {}
                (_, [ATOMIC_PREFIX, opcode, _alignment, memory_offset @ ..]) => {
                    self.lower_atomic(&mut function, old_offset, *opcode, memory_offset)?;
                }
                (Operator::Call { function_index: callee }, _) => {
                    if survey.polls.contains(callee) {
                        self.count_poll(&mut function)?;
                    }
                    self.lower_call(&mut function, old_offset, copy);
                    if survey.can_throw(*callee) {
                        blocks.check_for_exception(&mut function);
                    }
                }
                (Operator::CallIndirect { .. }, _) => {
                    self.lower_call(&mut function, old_offset, copy);
                    blocks.check_for_exception(&mut function);
                }
                // A function's first change of the stack pointer allocates its frame.
                (Operator::GlobalSet { global_index: STACK_POINTER }, _) if !has_frame => {
                    has_frame = true;
                    copy(&mut function);
                    self.check_stack(&mut function)?;
                }
                (Operator::MemoryCopy { .. } | Operator::MemoryFill { .. } | Operator::MemoryGrow { .. }, _) => {
                    copy(&mut function);
                    super::check_fuel(&mut function.instructions());
                }
                _ => {
                    let is_written = blocks.rewrite(self, &operator, &mut function)?;
                    if !is_written {
                        copy(&mut function);
                    }
                }
            }
        }

        code.function(&function);
        self.function_index += 1;
        Ok(())
    }

    fn parse_custom_section(
        &mut self,
        module: &mut Module,
        section: wasmparser::CustomSectionReader<'_>,
    ) -> LowerResult {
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
) -> LowerResult<Vec<u8>> {
    let (survey, mut call_sites) = Survey::new(bytes, workspace)?;
    call_sites.checks_fuel_after_copies = true;
    call_sites.takes_census = true;
    let [site, slice_used, exception, stack_end] = [0, 1, 2, 3].map(|number| survey.global_count + number);
    let globals = Globals { site, slice_used, exception, stack_end };

    let function_index = survey.import_count;
    let mut lowering = Lowering { survey: &survey, globals, call_sites, function_index, new_offsets, role };
    let mut lowered = Module::new();
    lowering.parse_core_module(&mut lowered, Parser::new(0), bytes)?;
    let lowered = lowered.finish();

    // Drop the section that declares the exceptions, and add the table of call sites.
    let mut module = Module::new();
    for (id, range) in Parser::new(0).parse_all(&lowered).flatten().filter_map(|payload| payload.as_section()) {
        if id != u8::from(SectionId::Tag) {
            module.section(&wasm_encoder::RawSection { id, data: &lowered[range] });
        }
    }
    module.section(&CustomSection { name: call_sites::SECTION.into(), data: lowering.call_sites.encode().into() });
    Ok(module.finish())
}

/// Rewrites a program that raftbox has linked, with its line tables.
///
/// # Errors
/// If it has an instruction that Rust does not use.
pub fn lower(bytes: &[u8], workspace: &Workspace) -> Result<Vec<u8>, ProgramError> {
    lower_for_debugger(bytes, workspace, None, &mut BTreeMap::new())
}

/// Does the same, for a build with this `role`. Each key of `new_offsets` is the offset of an instruction in `bytes`.
/// This function sets its value to the offset of that instruction in the rewritten body of its function.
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
