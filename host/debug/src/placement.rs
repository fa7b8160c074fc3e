//! Chooses where the debugger instruments a Go or Rust program that is compiled to WebAssembly.
//!
//! A *probe* is an inserted call to the debugger. It passes three operands, and a number that selects its meaning: its
//! [`Site`]. The user's code and its Raft library get a probe before each statement. DWARF's line table shows where
//! those begin: each of its *rows* marks the first instruction of some code of one line. A few functions of the runtime
//! get probes too, so that the debugger can follow allocations, failures and tasks.
//!
//! | [`Site`] | place | operands in Rust | last operand in Go |
//! |---|---|---|---|
//! | `Statement` | before the code of a line | the base of the frame | |
//! | `Entry` | at the start of a function with such lines | the stack pointer | 0, or the point at which it resumes |
//! | `Exit` | at its end | | 0, or 1 if its goroutine only pauses |
//! | `Allocation` | at the end of the allocator | the address and the size | the same |
//! | `Deallocation` | at the start of the function that frees a block | the address | |
//! | `Failure` | in `testing`, and in the handler of panics | | |
//! | `TaskPoll`, `TaskPause`, `TaskDrop` | in tokio | the address of the task | |
//! | `Hook` | at the start of some functions of Go's libraries | | as for `Entry` |
//!
//! The first two operands in Go are always the stack pointer and the goroutine.

use crate::code::{Code, Instruction, Language};
use crate::dwarf::index::Index;
use crate::dwarf::lines::Row;
use crate::dwarf::scopes::Function;
use crate::dwarf::{Dwarf, EntryId};
use crate::error::Result;
use crate::hooks::Hook;
use crate::sources::{SourceFile, Sources};
use raftbox_programs::probes::{FunctionProbes, Operand, Probe};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use wasmparser::Operator;

// The globals of WebAssembly in which the compilers keep the stack pointer, and Go its running goroutine.
const STACK_POINTER: Operand = Operand::Global(0);
const GOROUTINE: Operand = Operand::Global(2);
/// The first argument of each function in Go. It is 0 for a new call.
const RESUME_POINT: u32 = 0;

/// The meaning of a probe. Its number is its index in [`Sites::all`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Site {
    Statement(Statement),
    Entry,
    Exit,
    Allocation,
    Deallocation,
    /// A test of Go fails, or a thread of Rust panics.
    Failure,
    /// tokio polls a task, whose type is this entry.
    TaskPoll(EntryId),
    TaskPause,
    TaskDrop,
    Hook(Hook),
}

/// An instruction at which some code of one source line begins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Statement {
    pub(crate) address: u64,
    pub(crate) function: EntryId,
    /// The function that has the line in the source: `function` itself, or one that is inlined into it.
    pub(crate) instance: EntryId,
    /// The number of inlined calls from `function` down to `instance`.
    pub(crate) inline_depth: usize,
    /// An index into [`Sites::files`].
    pub(crate) file: usize,
    pub(crate) line: u32,
    /// The WebAssembly locals that hold variables there.
    pub(crate) locals: Vec<u32>,
    /// Whether it only precedes a write that the optimiser has moved behind the start of another line.
    pub(crate) is_late_store: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Sites {
    pub(crate) all: Vec<Site>,
    /// The files with probes.
    pub(crate) files: Vec<SourceFile>,
}

/// Collects the probes of a program. Their offsets count from the start of the linked module.
pub(crate) struct Placement<'a> {
    code: &'a Code,
    dwarf: &'a Dwarf,
    index: &'a Index,
    sources: &'a Sources,
    sites: Sites,
    probes: BTreeMap<u32, FunctionProbes>,
}

/// Whether an instruction writes to memory.
fn is_store(operator: &Operator<'_>) -> bool {
    use Operator::{F32Store, F64Store, I32Store, I32Store8, I32Store16, I64Store, I64Store8, I64Store16, I64Store32};
    matches!(operator, I32Store { .. } | I32Store8 { .. } | I32Store16 { .. } | F32Store { .. } | F64Store { .. })
        || matches!(operator, I64Store { .. } | I64Store8 { .. } | I64Store16 { .. } | I64Store32 { .. })
        || matches!(operator, Operator::MemoryCopy { .. } | Operator::MemoryFill { .. })
}

/// Whether a branch can lead to the instruction behind this one.
pub(crate) fn is_label(operator: &Operator<'_>) -> bool {
    matches!(operator, Operator::End | Operator::Else | Operator::Loop { .. })
}

/// Skips the rows of the prologue, in which the frame is not ready.
pub(crate) fn rows_of_body(rows: &[Row], language: Language) -> &[Row] {
    let first = match language {
        Language::Go => rows.iter().position(|row| row.is_statement),
        Language::Rust => rows.iter().position(|row| row.ends_prologue),
    };
    &rows[first.unwrap_or(rows.len())..]
}

/// Whether a probe can stand before the last of these instructions.
pub(crate) fn can_precede(instructions: &[Instruction], language: Language) -> bool {
    let mut operators = instructions.iter().rev().map(|instruction| &instruction.operator);
    match (operators.next(), operators.next()) {
        // A branch would skip the probe.
        (Some(Operator::End | Operator::Else | Operator::Block { .. } | Operator::Loop { .. }), _) => false,
        // raftbox rewrites Go's jumps into shorter code. It would not recognise a jump with a probe inside.
        (Some(Operator::LocalSet { local_index: RESUME_POINT }), _)
        | (Some(Operator::Br { .. }), Some(Operator::LocalSet { local_index: RESUME_POINT })) => {
            language != Language::Go
        }
        _ => true,
    }
}

impl<'a> Placement<'a> {
    /// Returns the sites of a program, and the probes of each function.
    pub(crate) fn of(
        code: &'a Code,
        dwarf: &'a Dwarf,
        index: &'a Index,
        sources: &'a Sources,
    ) -> Result<(Sites, BTreeMap<u32, FunctionProbes>)> {
        let mut placement = Self { code, dwarf, index, sources, sites: Sites::default(), probes: BTreeMap::new() };
        let mut entries = BTreeMap::new();
        for (start, id) in &index.functions {
            let Some(number) = code.function_at(*start) else { continue };
            entries.insert(number, *id);
            placement.add_function(number, *start, *id)?;
        }

        for (number, symbol) in code.names() {
            if !placement.probes.contains_key(&number) {
                placement.add_hook(number, symbol, entries.get(&number).copied());
            }
        }
        Ok((placement.sites, placement.probes))
    }

    /// Adds a site, and returns its probe.
    fn add_site(&mut self, site: Site, some_operands: &[Operand]) -> Probe {
        let operands = std::array::from_fn(|index| some_operands.get(index).copied().unwrap_or_default());
        let number = u32::try_from(self.sites.all.len()).expect("a module has fewer instructions");
        let locals = if let Site::Statement(statement) = &site { statement.locals.clone() } else { Vec::new() };
        self.sites.all.push(site);
        Probe { number, operands, locals }
    }

    /// Adds the probes of a function of the runtime that the debugger follows, if this is one.
    fn add_hook(&mut self, number: u32, symbol: &str, entry: Option<EntryId>) {
        // `Operand::Local(n)` is the function's argument with the index `n`.
        let name = format!("{:#}", rustc_demangle::demangle(symbol));
        let name = name.split("::<").next().unwrap_or_default();
        let task = &[Operand::Local(0)];

        let mut probes = FunctionProbes::default();
        match name.strip_prefix("__rustc::").unwrap_or(name) {
            "runtime.mallocgc" => {
                probes.at_exit = Some(self.add_site(Site::Allocation, &[STACK_POINTER, GOROUTINE, Operand::Result]));
            }
            // The stack of a thread comes straight from the allocator of C.
            "__rust_alloc" | "__rust_alloc_zeroed" | "malloc" => {
                probes.at_exit = Some(self.add_site(Site::Allocation, &[Operand::Result, Operand::Local(0)]));
            }
            "__rust_dealloc" => probes.at_entry = Some(self.add_site(Site::Deallocation, &[Operand::Local(0)])),
            "__rust_realloc" => {
                probes.at_entry = Some(self.add_site(Site::Deallocation, &[Operand::Local(0)]));
                probes.at_exit = Some(self.add_site(Site::Allocation, &[Operand::Result, Operand::Local(3)]));
            }
            "testing.__common_.Fail" | "rust_begin_unwind" => probes.at_entry = Some(self.add_site(Site::Failure, &[])),
            "tokio::runtime::task::raw::dealloc" => probes.at_entry = Some(self.add_site(Site::TaskDrop, task)),
            "tokio::runtime::task::raw::poll" => {
                let arguments = entry.and_then(|entry| self.dwarf.generic_arguments(entry));
                let Some(cell) = arguments.and_then(|arguments| self.index.task_cells.get(arguments)) else { return };
                probes.at_entry = Some(self.add_site(Site::TaskPoll(*cell), task));
                probes.at_exit = Some(self.add_site(Site::TaskPause, &[]));
            }
            name => {
                let Some(hook) = Hook::of_function(name) else { return };
                let operands = [STACK_POINTER, GOROUTINE, Operand::Local(RESUME_POINT)];
                probes.at_entry = Some(self.add_site(Site::Hook(hook), &operands));
            }
        }
        self.probes.insert(number, probes);
    }

    /// Adds the probes of a function, if it has lines in the chosen files.
    fn add_function(&mut self, number: u32, start: u64, id: EntryId) -> Result<()> {
        let rows = rows_of_body(self.dwarf.rows(id, start), self.code.language);
        if !rows.iter().any(|row| self.sources.has_probes(&self.sources.file(&row.line.file))) {
            return Ok(());
        }
        let Some(function) = self.dwarf.function(id) else { return Ok(()) };

        let operands = match self.code.language {
            Language::Go => [STACK_POINTER, GOROUTINE],
            Language::Rust => {
                let base = self.dwarf.locals_of(&function.frame_base, start).next();
                [base.map_or(Operand::Zero, Operand::Local), Operand::Zero]
            }
        };
        let mut inside = BTreeMap::new();
        for (position, statement) in self.find_statements(&function, rows, &self.code.instructions(number)?) {
            inside.insert(position, self.add_site(Site::Statement(statement), &operands));
        }
        if inside.is_empty() {
            return Ok(());
        }

        let [entry_operands, exit_operands]: [&[Operand]; 2] = match self.code.language {
            Language::Go => [
                &[STACK_POINTER, GOROUTINE, Operand::Local(RESUME_POINT)],
                &[STACK_POINTER, GOROUTINE, Operand::Result],
            ],
            Language::Rust => [&[STACK_POINTER], &[]],
        };
        let at_entry = Some(self.add_site(Site::Entry, entry_operands));
        let at_exit = Some(self.add_site(Site::Exit, exit_operands));
        self.probes.insert(number, FunctionProbes { at_entry, inside, at_exit });
        Ok(())
    }

    /// Returns the statements of a function that get a probe, each with the offset of its instruction.
    ///
    /// A line often has several rows, but the user should stop there only once. The optimiser also moves stores away
    /// from their line. Such a *late store* gets a probe too, so that the debugger knows which line has written:
    ///
    /// ```text
    /// row                  instruction   probe
    /// line 7, statement    local.get     yes
    /// line 7, statement    i32.add       no: it repeats the line of the last probe
    /// line 8, statement    block         not yet: a branch could skip a probe here
    ///                      local.get     yes, for the row of line 8
    /// line 7               i32.store     yes, as a late store
    /// line 7, statement    local.get     yes: the probe of the late store does not stand for this statement
    /// ```
    fn find_statements(
        &mut self,
        function: &Function,
        rows: &[Row],
        instructions: &[Instruction],
    ) -> Vec<(usize, Statement)> {
        let mut found = Vec::<(usize, Statement)>::new();
        let mut rows = rows.iter().peekable();
        // The row that still waits for an instruction before which a probe can stand.
        let mut pending_row: Option<Row> = None;
        // Whether a branch can lead here without passing the last probe.
        let mut follows_label = false;
        // The line of the current instruction, and that of the last probe.
        let mut current_line = None;
        let mut probed_line = None;

        for (index, instruction) in instructions.iter().enumerate() {
            // Catch up with the line table. A later row of the same line must not cancel a pending statement.
            while let Some(row) = rows.next_if(|row| row.address <= instruction.address) {
                let continues_statement = pending_row.is_some_and(|last| last.is_statement && last.line == row.line);
                pending_row = Some(Row { is_statement: row.is_statement || continues_statement, ..row.clone() });
                current_line = Some(&row.line);
            }
            follows_label |= is_label(&instruction.operator);

            // Only two kinds of instruction can get a probe: the first possible one of a row, and a store.
            let row = pending_row.take_if(|_| can_precede(&instructions[..=index], self.code.language));
            let may_be_late_store = is_store(&instruction.operator) && current_line != probed_line;
            if row.is_none() && !may_be_late_store {
                continue;
            }
            let Some(statement) = self.statement_at(function, instruction.address) else { continue };

            let previous = found.last().map(|(_, previous)| previous);
            let repeats_line = previous
                .is_some_and(|previous| previous.instance == statement.instance && previous.line == statement.line);
            let follows_late_store = previous.is_some_and(|previous| previous.is_late_store);
            let is_redundant = repeats_line && !follows_label && !follows_late_store;

            // DWARF does not mark the rest of a line after an inlined call as a statement, but it can store the result.
            let ends_inlined_call = previous.is_some_and(|previous| previous.inline_depth > statement.inline_depth);
            let begins_statement = row.is_some_and(|row| row.is_statement || ends_inlined_call);

            if begins_statement && !is_redundant {
                found.push((instruction.position, statement));
                follows_label = false;
                probed_line = current_line;
            } else if may_be_late_store && !repeats_line {
                // Without this probe, the debugger would name the line of the previous probe as the writer.
                found.push((instruction.position, Statement { is_late_store: true, ..statement }));
                probed_line = current_line;
            }
        }
        found
    }

    /// Returns the statement that an instruction belongs to. Code that is inlined from a file without probes, such as
    /// `Vec::push`, counts as the line that calls it.
    fn statement_at(&mut self, function: &Function, address: u64) -> Option<Statement> {
        let calls = self.dwarf.calls_at(function, address);
        let inline_depth =
            calls.iter().rposition(|call| self.sources.has_probes(&self.sources.file(&call.line.file)))?;
        let call = &calls[inline_depth];
        // In DWARF, the line 0 marks code that has no line in the source.
        if call.line.number == 0 {
            return None;
        }

        // The host cannot read locals, so the probe must pass those that hold variables.
        let variables = calls[..=inline_depth].iter().flat_map(|call| &call.variables);
        let locals: BTreeSet<u32> = variables.flat_map(|one| self.dwarf.locals_of(&one.locations, address)).collect();

        let file = self.sources.file(&call.line.file);
        let files = &mut self.sites.files;
        let file = files.iter().rposition(|known| known.name == file.name).unwrap_or_else(|| {
            files.push((*file).clone());
            files.len() - 1
        });

        let locals = locals.into_iter().collect();
        Some(Statement {
            address,
            function: function.id,
            instance: call.instance,
            inline_depth,
            file,
            line: call.line.number,
            locals,
            is_late_store: false,
        })
    }
}
