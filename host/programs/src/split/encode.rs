//! Writes the three WebAssembly modules into which a Go program is [split](super), so that an edit compiles little.
//!
//! Go's linker writes addresses into the code, and one new string moves most of them. So a function can be reused from
//! an earlier build only if it loads its addresses from somewhere else:
//!
//! | module | contents |
//! |---|---|
//! | [`base`] | all functions of one build, which later builds reuse. They load each address from a second memory |
//! | [`data`] | the memory of this build, and that second memory with this build's addresses |
//! | [`delta`] | the functions that the base lacks, and a start function that fills Go's table of functions |
//!
//! A run must not depend on the split. So the code must use the same *fuel*, wasmtime's count of instructions. For a
//! split program, `i64.load` and `call_indirect` are free, and `nop` costs 1:
//!
//! ```text
//! original                   split                            fuel
//! i64.const ADDRESS          i32.const OFFSET, i64.load       1      in the base
//! call FUNCTION              i32.const SLOT, call_indirect    1      from the delta into the base
//! i64.load, call_indirect    nop, and that instruction        1
//! nop                        nothing                          0
//! ```

use super::go_module::{FIRST_SLOT, GoModule, PAGE_BYTES, table_slot, to_u32};
use super::instructions::{self, Instruction};
use super::reuse::Reuse;
use crate::rewrite;
use raftbox_abi::boundary::MEMORY;
use wasm_encoder::{
    CodeSection, ConstExpr, DataSection, ElementSection, Elements, EntityType, ExportKind, ExportSection, Function,
    FunctionSection, GlobalType, HeapType, ImportSection, InstructionSink, MemArg, MemorySection, MemoryType, Module,
    NameMap, NameSection, RawSection, RefType, SectionId, StartSection, TableSection, TableType,
};

/// The name under which the other modules import from the data.
pub(crate) const DATA: &str = "raftbox data";
/// The name under which the delta imports from the base.
pub(crate) const BASE: &str = "raftbox base";

/// The export with Go's table of functions, through whose slots it makes indirect calls.
pub(crate) const GO_TABLE: &str = "table";
/// A copy of the base's original table. The delta copies functions from there to their slots in Go's table.
const BASE_TABLE: &str = "original table";
/// The memory with the addresses for the base. They are in the order of the instructions that load them.
const ADDRESS_MEMORY: &str = "addresses";

// The indexes of the tables and the memories, in each module that has them.
const GO_TABLE_INDEX: u32 = 0;
const BASE_TABLE_INDEX: u32 = 1;
const GO_MEMORY_INDEX: u32 = 0;
const ADDRESS_MEMORY_INDEX: u32 = 1;
/// The index of the delta's only element segment, which lists its functions.
const DELTA_SEGMENT_INDEX: u32 = 0;

/// The size of an address in the second memory.
const ADDRESS_BYTES: u8 = 8;
/// The operand of the load of an address. Its alignment is a power of two.
const ADDRESS_LOAD: MemArg = MemArg { offset: 0, align: ADDRESS_BYTES.ilog2(), memory_index: ADDRESS_MEMORY_INDEX };

/// Returns a base with all functions of a program.
pub(crate) fn base(program: &GoModule<'_>) -> Vec<u8> {
    let functions = Vec::from_iter(0..program.functions.len());
    let mut imports = host_imports(program);
    imports.import(DATA, MEMORY, memory_type(0));
    imports.import(DATA, ADDRESS_MEMORY, memory_type(0));

    // Both tables begin with all functions. They and the globals are exported for the delta.
    let mut tables = TableSection::new();
    let mut elements = ElementSection::new();
    let mut exports = memory_export();
    let function_indexes = Vec::from_iter(functions.iter().map(|function| to_u32(program.imports.len() + function)));
    for (table, name) in [(GO_TABLE_INDEX, GO_TABLE), (BASE_TABLE_INDEX, BASE_TABLE)] {
        tables.table(table_type(table_slot(functions.len())));
        elements.active(Some(table), &offset(FIRST_SLOT), Elements::Functions((&function_indexes).into()));
        exports.export(name, ExportKind::Table, table);
    }
    for global in 0..program.globals.len() {
        exports.export(&global_name(global), ExportKind::Global, to_u32(global));
    }

    // The nth address in the code becomes a load of the nth word of the second memory.
    let mut next_offset = 0;
    let code = code_section(program, &functions, &mut |instruction, sink| match instruction {
        Instruction::Address(_) => {
            sink.i32_const(next_offset).i64_load(ADDRESS_LOAD);
            next_offset += i32::from(ADDRESS_BYTES);
            true
        }
        _ => false,
    });

    let mut module = with_types(program);
    module.section(&imports).section(&function_section(program, &functions)).section(&tables);
    module.section(&RawSection { id: SectionId::Global.into(), data: program.global_section });
    module.section(&exports).section(&elements).section(&code).section(&name_section(program, &functions));
    rewrite::prepare_go(&module.finish())
}

/// Returns the data of a program, or `None` if one of its segments is invalid.
///
/// The module also has the program's imports, although it calls none. So the host can check and inspect them as for a
/// whole program.
pub(crate) fn data(program: &GoModule<'_>, reuse: &Reuse) -> Option<Vec<u8>> {
    // For each function of the base, find the addresses that it has in this program.
    let mut addresses_by_function = vec![&[][..]; reuse.base.functions.len()];
    for (function, in_base) in program.functions.iter().zip(&reuse.in_base) {
        if let Some(base_index) = in_base {
            addresses_by_function[*base_index] = &function.addresses[..];
        }
    }

    // A function of the base that this program does not use gets zeros.
    let mut address_image = Vec::new();
    for (function, addresses) in reuse.base.functions.iter().zip(addresses_by_function) {
        let end = address_image.len() + usize::from(ADDRESS_BYTES) * function.address_count;
        address_image.extend(addresses.iter().flat_map(|address| address.to_le_bytes()));
        address_image.resize(end, 0);
    }

    let mut memories = MemorySection::new();
    memories.memory(memory_type(program.memory_pages));
    memories.memory(memory_type((address_image.len() as u64).div_ceil(PAGE_BYTES)));
    let mut exports = memory_export();
    exports.export(ADDRESS_MEMORY, ExportKind::Memory, ADDRESS_MEMORY_INDEX);

    // Go can write as many segments as a module may have, so they become one.
    let mut segments = DataSection::new();
    segments.active(GO_MEMORY_INDEX, &offset(0), program.memory_image()?);
    segments.active(ADDRESS_MEMORY_INDEX, &offset(0), address_image);

    let mut module = with_types(program);
    module.section(&host_imports(program)).section(&memories).section(&exports).section(&segments);
    Some(module.finish())
}

/// Returns the delta of a program, or `None` if one of its globals is invalid.
pub(crate) fn delta(program: &GoModule<'_>, reuse: &Reuse) -> Option<Vec<u8>> {
    let functions = Vec::from_iter((0..program.functions.len()).filter(|index| reuse.in_base[*index].is_none()));
    let import_count = program.imports.len();

    let mut imports = host_imports(program);
    imports.import(DATA, MEMORY, memory_type(0));
    imports.import(BASE, GO_TABLE, table_type(0));
    imports.import(BASE, BASE_TABLE, table_type(0));
    for (global, global_type) in program.globals.iter().enumerate() {
        imports.import(BASE, &global_name(global), GlobalType::try_from(*global_type).ok()?);
    }

    // A call within the delta stays direct, and one into the base goes through Go's table. Imports keep their indexes.
    let mut code = code_section(program, &functions, &mut |instruction, sink| {
        let Instruction::Call { function_index } = instruction else { return false };
        let Some(callee) = function_index.checked_sub(import_count) else { return false };
        match functions.binary_search(&callee) {
            Ok(in_delta) => sink.call(to_u32(import_count + in_delta)),
            Err(_) => {
                sink.i32_const(slot_operand(callee)).call_indirect(GO_TABLE_INDEX, program.functions[callee].type_index)
            }
        };
        true
    });

    // The start function takes and returns nothing, so it has the type of `_start`.
    let start = StartSection { function_index: to_u32(import_count + functions.len()) };
    let mut declarations = function_section(program, &functions);
    declarations.function(program.functions[program.entry].type_index);
    code.function(&arrange_table(reuse));
    let mut elements = ElementSection::new();
    elements.passive(Elements::Functions((to_u32(import_count)..start.function_index).collect()));

    let mut module = with_types(program);
    module.section(&imports).section(&declarations).section(&memory_export()).section(&start);
    module.section(&elements).section(&code).section(&name_section(program, &functions));
    Some(rewrite::prepare_go(&module.finish()))
}

/// Returns the function that puts each function of the program into its slot of Go's table.
///
/// It runs at each start of a process. So it moves whole ranges, and skips those that the base has in the right slots.
/// For a base with the functions `a b c d`, and a program that adds `x`:
///
/// ```text
/// program   in_base            instruction
/// a b       Some(0), Some(1)   none
/// x         None               table.init, from the delta's functions
/// c d       Some(2), Some(3)   table.copy, from the base's original table
/// ```
fn arrange_table(reuse: &Reuse) -> Function {
    let mut function = Function::new([]);
    let mut sink = function.instructions();

    // A table cannot shrink, so surplus slots become empty.
    let program_len = reuse.in_base.len();
    let base_len = reuse.base.functions.len();
    let difference = to_u32(program_len.abs_diff(base_len)).cast_signed();
    if program_len > base_len {
        sink.ref_null(HeapType::FUNC).i32_const(difference).table_grow(GO_TABLE_INDEX).drop();
    } else {
        sink.i32_const(slot_operand(program_len))
            .ref_null(HeapType::FUNC)
            .i32_const(difference)
            .table_fill(GO_TABLE_INDEX);
    }

    // A range has only new functions, or functions that are adjacent in the base too. `first` is its first function.
    let mut first = 0;
    let mut next_in_delta = 0;
    for range in reuse.in_base.chunk_by(|one, next| one.map(|base_index| base_index + 1) == *next) {
        let len = to_u32(range.len()).cast_signed();
        match range[0] {
            Some(base_index) if base_index == first => {}
            Some(base_index) => {
                sink.i32_const(slot_operand(first))
                    .i32_const(slot_operand(base_index))
                    .i32_const(len)
                    .table_copy(GO_TABLE_INDEX, BASE_TABLE_INDEX);
            }
            None => {
                sink.i32_const(slot_operand(first))
                    .i32_const(next_in_delta)
                    .i32_const(len)
                    .table_init(GO_TABLE_INDEX, DELTA_SEGMENT_INDEX);
                next_in_delta += len;
            }
        }
        first += range.len();
    }
    sink.end();
    function
}

/// Copies the code of some functions, with the changes that keep their fuel.
///
/// `replace` gets each address and each direct call, and returns whether it has written a replacement.
fn code_section(
    program: &GoModule<'_>,
    functions: &[usize],
    replace: &mut dyn FnMut(Instruction, &mut InstructionSink<'_>) -> bool,
) -> CodeSection {
    let mut code = CodeSection::new();
    let mut rewritten = Vec::new();
    for &index in functions {
        let body = program.functions[index].body;
        let mut copied = 0;
        rewritten.clear();
        let scanned = instructions::for_each(body, table_slot(index), &mut |instruction, range| {
            rewritten.extend(&body[copied..range.start]);
            copied = range.end;
            match instruction {
                Instruction::Nop => {}
                Instruction::I64Load | Instruction::CallIndirect { .. } => {
                    InstructionSink::new(&mut rewritten).nop();
                    rewritten.extend(&body[range]);
                }
                Instruction::VariableLength => {
                    rewritten.extend(&body[range]);
                    rewrite::check_fuel(&mut InstructionSink::new(&mut rewritten));
                }
                Instruction::Address(_) | Instruction::Call { .. } => {
                    if !replace(instruction, &mut InstructionSink::new(&mut rewritten)) {
                        rewritten.extend(&body[range]);
                    }
                }
            }
            Some(())
        });
        scanned.expect("`GoModule::read` has scanned this function");
        rewritten.extend(&body[copied..]);
        code.raw(&rewritten);
    }
    code
}

/// Begins a module with the types of a program.
fn with_types(program: &GoModule<'_>) -> Module {
    let mut module = Module::new();
    module.section(&RawSection { id: SectionId::Type.into(), data: program.type_section });
    module
}

fn host_imports(program: &GoModule<'_>) -> ImportSection {
    let mut imports = ImportSection::new();
    for import in &program.imports {
        imports.import(import.module, import.name, EntityType::Function(import.type_index));
    }
    imports
}

fn function_section(program: &GoModule<'_>, functions: &[usize]) -> FunctionSection {
    let mut section = FunctionSection::new();
    for &index in functions {
        section.function(program.functions[index].type_index);
    }
    section
}

fn name_section(program: &GoModule<'_>, functions: &[usize]) -> NameSection {
    let mut names = NameMap::new();
    for (new_index, &index) in (to_u32(program.imports.len())..).zip(functions) {
        if let Some(name) = program.functions[index].name {
            names.append(new_index, name);
        }
    }
    let mut section = NameSection::new();
    section.functions(&names);
    section
}

/// Each module exports the memory, because the host reads a stack through the instance that calls it.
fn memory_export() -> ExportSection {
    let mut exports = ExportSection::new();
    exports.export(MEMORY, ExportKind::Memory, GO_MEMORY_INDEX);
    exports
}

fn global_name(index: usize) -> String {
    format!("global {index}")
}

fn slot_operand(function: usize) -> i32 {
    table_slot(function).cast_signed()
}

fn offset(value: u32) -> ConstExpr {
    ConstExpr::i32_const(value.cast_signed())
}

fn memory_type(pages: u64) -> MemoryType {
    MemoryType { minimum: pages, maximum: None, memory64: false, shared: false, page_size_log2: None }
}

fn table_type(slots: u32) -> TableType {
    TableType { element_type: RefType::FUNCREF, table64: false, minimum: slots.into(), maximum: None, shared: false }
}
