//! Finds the functions of a WebAssembly module that need a check for stack overflow, and estimates their frames.
//!
//! Engines overflow at different depths, so `counters` adds code that counts the stack. That code is slow, and most
//! functions need none: they cannot recurse, and all frames from theirs down fit into [`UNCOUNTED_BYTES_MAX`].
//!
//! ```text
//! main → walk → walk     `walk` recurses, so it is checked, and so is its caller `main`
//!          └──→ hash     `hash` calls nothing and has a small frame, so it is not checked
//! ```
//!
//! A call through a table can reach every function in a table that has the type of the call. So the call graph has one
//! vertex for each function, and then one for each distinct type, which "calls" those functions.

use crate::FEATURES;
use std::collections::BTreeMap;
use wasmparser::{
    ElementItems, FuncType, FuncValidator, FuncValidatorAllocations, FunctionBody, Operator, Parser, Payload, Result,
    TypeRef, ValidPayload, Validator, ValidatorResources,
};

/// The maximum number of bytes on the stack that are not counted.
const UNCOUNTED_BYTES_MAX: u32 = 64 << 10;
/// The estimated size of a frame without locals.
const EMPTY_FRAME_BYTES: u32 = 64;
/// The estimated size of a local or an operand.
const SLOT_BYTES: u32 = 8;

/// The functions of a module, imported ones first.
#[derive(Default)]
pub(super) struct Frames {
    /// The number of imported functions.
    pub(super) imported: u32,
    /// The estimated size of each frame.
    pub(super) sizes: Vec<u32>,
    /// The number of parameters of each function.
    pub(super) parameters: Vec<u32>,
    /// Whether each vertex of the call graph needs a check.
    checked: Vec<bool>,
    /// The vertex of each type.
    type_vertices: Vec<usize>,
}

impl Frames {
    /// Whether a function checks the stack.
    pub(super) fn checks(&self, function: u32) -> bool {
        self.checked[function as usize]
    }

    /// Whether a call can lead to a function that checks the stack.
    pub(super) fn leads_to_check(&self, call: &Operator<'_>) -> bool {
        match call {
            Operator::Call { function_index } => self.checks(*function_index),
            Operator::CallIndirect { type_index, .. } => self.checked[self.type_vertices[*type_index as usize]],
            _ => false,
        }
    }

    /// Reads a module.
    ///
    /// # Errors
    /// If it is not valid.
    pub(super) fn of(module: &[u8]) -> Result<Self> {
        let mut frames = Self::default();
        let mut types: Vec<FuncType> = Vec::new();
        // The index of the type of each function, and the calls in its code.
        let mut function_types: Vec<u32> = Vec::new();
        let mut calls: Vec<Vec<Callee>> = Vec::new();
        let mut in_tables: Vec<u32> = Vec::new();

        // The validator knows the height of the operand stack after each operator.
        let mut validator = Validator::new_with_features(FEATURES);
        let mut allocations = FuncValidatorAllocations::default();
        for payload in Parser::new(0).parse_all(module) {
            let payload = payload?;
            if let ValidPayload::Func(function, body) = validator.payload(&payload)? {
                let mut function = function.into_validator(std::mem::take(&mut allocations));
                let (frame_size, callees) = analyse_body(&mut function, &body)?;
                frames.sizes.push(frame_size);
                calls.push(callees);
                allocations = function.into_allocations();
            }

            match payload {
                Payload::TypeSection(section) => {
                    types = section.into_iter_err_on_gc_types().collect::<Result<_>>()?;
                }
                Payload::ImportSection(section) => {
                    for import in section.into_imports() {
                        if let TypeRef::Func(ty) = import?.ty {
                            function_types.push(ty);
                            frames.sizes.push(0);
                            calls.push(Vec::new());
                        }
                    }
                    frames.imported = super::to_u32(function_types.len());
                }
                Payload::FunctionSection(section) => {
                    for ty in section {
                        function_types.push(ty?);
                    }
                }
                Payload::ElementSection(section) => {
                    for element in section {
                        add_functions(&element?.items, &mut in_tables)?;
                    }
                }
                _ => {}
            }
        }

        frames.parameters = function_types.iter().map(|ty| super::to_u32(types[*ty as usize].params().len())).collect();
        let graph = frames.build_call_graph(&types, &function_types, &in_tables, &calls);
        frames.checked = frames.find_checked(graph);
        Ok(frames)
    }

    /// Gives each type its vertex, and returns the graph. The arguments are those that [`Self::of`] has collected.
    fn build_call_graph(
        &mut self,
        types: &[FuncType],
        function_types: &[u32],
        in_tables: &[u32],
        calls: &[Vec<Callee>],
    ) -> CallGraph {
        // Types that are equal share a vertex.
        let function_count = calls.len();
        let mut vertex_by_type = BTreeMap::new();
        for ty in types {
            let new_vertex = function_count + vertex_by_type.len();
            self.type_vertices.push(*vertex_by_type.entry(format!("{ty:?}")).or_insert(new_vertex));
        }

        let vertex_count = function_count + vertex_by_type.len();
        let mut graph = CallGraph { callers: vec![Vec::new(); vertex_count], call_counts: vec![0; vertex_count] };
        for (caller, callees) in calls.iter().enumerate() {
            for callee in callees {
                match *callee {
                    Callee::Function(function) => graph.add_call(caller, function as usize),
                    Callee::Type(ty) => graph.add_call(caller, self.type_vertices[ty as usize]),
                }
            }
        }
        for &function in in_tables {
            let ty = function_types[function as usize];
            graph.add_call(self.type_vertices[ty as usize], function as usize);
        }
        graph
    }

    /// Returns whether each vertex needs a check.
    ///
    /// This is a topological sort from the leaves up. It never reaches a vertex in a cycle, or a caller of one.
    fn find_checked(&self, graph: CallGraph) -> Vec<bool> {
        let CallGraph { callers, call_counts: mut pending_calls } = graph;
        let vertex_count = callers.len();
        let mut checked = vec![true; vertex_count];
        // For each vertex, the most stack that one of its calls needs.
        let mut bytes_below = vec![0_u32; vertex_count];

        let mut ready: Vec<usize> = (0..vertex_count).filter(|vertex| pending_calls[*vertex] == 0).collect();
        while let Some(vertex) = ready.pop() {
            // The vertex of a type has no frame.
            let frame_size = self.sizes.get(vertex).copied().unwrap_or(0);
            let depth = bytes_below[vertex].saturating_add(frame_size);
            if depth > UNCOUNTED_BYTES_MAX {
                continue;
            }

            checked[vertex] = false;
            for &caller in &callers[vertex] {
                bytes_below[caller] = bytes_below[caller].max(depth);
                pending_calls[caller] -= 1;
                if pending_calls[caller] == 0 {
                    ready.push(caller);
                }
            }
        }
        checked
    }
}

/// The calls between the vertices. Both lists have one element for each vertex.
struct CallGraph {
    /// The caller in each call to this vertex.
    callers: Vec<Vec<usize>>,
    /// The number of calls from this vertex.
    call_counts: Vec<usize>,
}

impl CallGraph {
    fn add_call(&mut self, caller: usize, callee: usize) {
        self.callers[callee].push(caller);
        self.call_counts[caller] += 1;
    }
}

/// Returns the estimated frame size of a function, and its calls.
fn analyse_body(
    validator: &mut FuncValidator<ValidatorResources>,
    body: &FunctionBody<'_>,
) -> Result<(u32, Vec<Callee>)> {
    for group in body.get_locals_reader()? {
        let (count, ty) = group?;
        validator.define_locals(0, count, ty)?;
    }

    let mut callees = Vec::new();
    let mut operands_max = 0;
    for operator in body.get_operators_reader()?.into_iter_with_offsets() {
        let (operator, offset) = operator?;
        validator.op(offset, &operator)?;
        operands_max = operands_max.max(validator.operand_stack_height());
        match operator {
            Operator::Call { function_index } => callees.push(Callee::Function(function_index)),
            Operator::CallIndirect { type_index, .. } => callees.push(Callee::Type(type_index)),
            _ => {}
        }
    }

    let frame_size = EMPTY_FRAME_BYTES + SLOT_BYTES * (validator.len_locals() + operands_max);
    Ok((frame_size, callees))
}

/// The functions that a call can reach.
enum Callee {
    Function(u32),
    /// Every function of this type in a table.
    Type(u32),
}

/// Adds the functions of an element segment.
fn add_functions(items: &ElementItems<'_>, functions: &mut Vec<u32>) -> Result<()> {
    match items {
        ElementItems::Functions(items) => {
            for function in items.clone() {
                functions.push(function?);
            }
        }
        ElementItems::Expressions(_, items) => {
            for expression in items.clone() {
                if let Operator::RefFunc { function_index } = expression?.get_operators_reader().read()? {
                    functions.push(function_index);
                }
            }
        }
    }
    Ok(())
}
