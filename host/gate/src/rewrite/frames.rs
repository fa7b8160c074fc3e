//! Finds the functions that need a check of the stack: those that can recurse, and those with large frames.
//!
//! A call through a table can reach every function in a table that has the type of the call. Functions that only call a few
//! others below them need no check, because their frames fit into [`RESERVE`].

use crate::FEATURES;
use std::collections::BTreeMap;
use wasmparser::{
    ElementItems, FuncType, FuncValidatorAllocations, Operator, Parser, Payload, Result, TypeRef, ValidPayload,
    Validator,
};

/// The maximum number of bytes on the stack that are not counted.
const RESERVE: u32 = 64 << 10;
/// The estimated size of a frame without locals.
const FRAME: u32 = 64;

/// The functions of a module, imported ones first.
#[derive(Default)]
pub(super) struct Frames {
    /// The number of imported functions.
    pub(super) imported: u32,
    /// The estimated size of each frame.
    pub(super) sizes: Vec<u32>,
    /// The number of parameters of each function.
    pub(super) parameters: Vec<u32>,
    /// Whether each function checks the stack. After the functions come the types, for calls through a table.
    checked: Vec<bool>,
    /// The place of each type in `checked`.
    types: Vec<usize>,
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
            Operator::CallIndirect { type_index, .. } => self.checked[self.types[*type_index as usize]],
            _ => false,
        }
    }

    /// Reads a module.
    ///
    /// # Errors
    /// If it is not valid.
    pub(super) fn of(module: &[u8]) -> Result<Self> {
        let mut frames = Self::default();
        let (mut types, mut kinds, mut in_tables): (Vec<FuncType>, Vec<u32>, Vec<u32>) = Default::default();
        let mut calls: Vec<Vec<Callee>> = Vec::new();
        let (mut validator, mut room) = (Validator::new_with_features(FEATURES), FuncValidatorAllocations::default());
        for payload in Parser::new(0).parse_all(module) {
            let payload = payload?;
            if let ValidPayload::Func(function, body) = validator.payload(&payload)? {
                let mut function = function.into_validator(std::mem::take(&mut room));
                for local in body.get_locals_reader()? {
                    let (count, kind) = local?;
                    function.define_locals(0, count, kind)?;
                }
                let (mut callees, mut height) = (Vec::new(), 0);
                for operator in body.get_operators_reader()?.into_iter_with_offsets() {
                    let (operator, offset) = operator?;
                    function.op(offset, &operator)?;
                    height = height.max(function.operand_stack_height());
                    match operator {
                        Operator::Call { function_index } => callees.push(Callee::Function(function_index)),
                        Operator::CallIndirect { type_index, .. } => callees.push(Callee::Type(type_index)),
                        _ => {}
                    }
                }
                frames.sizes.push(FRAME + 8 * (function.len_locals() + height));
                calls.push(callees);
                room = function.into_allocations();
            }
            match payload {
                Payload::TypeSection(section) => {
                    types = section.into_iter_err_on_gc_types().collect::<Result<_>>()?;
                }
                Payload::ImportSection(section) => {
                    for import in section.into_imports() {
                        if let TypeRef::Func(kind) = import?.ty {
                            kinds.push(kind);
                            frames.sizes.push(0);
                            calls.push(Vec::new());
                        }
                    }
                    frames.imported = super::number(kinds.len());
                }
                Payload::FunctionSection(section) => {
                    for kind in section {
                        kinds.push(kind?);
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
        frames.parameters = kinds.iter().map(|kind| super::number(types[*kind as usize].params().len())).collect();
        frames.find(&types, &kinds, &in_tables, &calls);
        Ok(frames)
    }

    /// Finds the functions that check the stack. It removes functions that call nothing, and then again and again those
    /// that call only removed ones. Functions that can recurse are never removed.
    fn find(&mut self, types: &[FuncType], kinds: &[u32], in_tables: &[u32], calls: &[Vec<Callee>]) {
        // Types that are equal share a place.
        let mut places = BTreeMap::new();
        for kind in types {
            let next = calls.len() + places.len();
            self.types.push(*places.entry(format!("{kind:?}")).or_insert(next));
        }
        let count = calls.len() + places.len();
        let mut callers: Vec<Vec<usize>> = vec![Vec::new(); count];
        let mut open = vec![0_usize; count];
        let mut call = |from: usize, to: usize| {
            callers[to].push(from);
            open[from] += 1;
        };
        for (function, callees) in calls.iter().enumerate() {
            for callee in callees {
                call(
                    function,
                    match callee {
                        Callee::Function(callee) => *callee as usize,
                        Callee::Type(kind) => self.types[*kind as usize],
                    },
                );
            }
        }
        for function in in_tables {
            call(self.types[kinds[*function as usize] as usize], *function as usize);
        }
        self.checked = vec![true; count];
        // The largest number of bytes below each function.
        let mut below = vec![0_u32; count];
        let mut ready: Vec<usize> = (0..count).filter(|place| open[*place] == 0).collect();
        while let Some(place) = ready.pop() {
            let depth = below[place].saturating_add(self.sizes.get(place).copied().unwrap_or(0));
            if depth > RESERVE {
                continue;
            }
            self.checked[place] = false;
            for caller in &callers[place] {
                below[*caller] = below[*caller].max(depth);
                open[*caller] -= 1;
                if open[*caller] == 0 {
                    ready.push(*caller);
                }
            }
        }
    }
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
