//! Reads the scopes of a function from DWARF: its blocks and its inlined calls, each with its variables.
//!
//! The debugger uses them to turn one frame of the machine into the calls that the source has. If `step` has inlined
//! `send`, an instruction of `send` belongs to two [`SourceCall`]s:
//!
//! ```text
//! scopes                                  calls at that instruction
//! step, with `r`                          step at line 12, with `r` and `peer`
//!   block, with `peer`
//!     send, called in line 12, with `m`   send at the instruction's line, with `m`
//! ```

use super::lines::Line;
use super::location::Locations;
use super::{Dwarf, Entry, EntryId};
use crate::code::Language;
use gimli::{DwAt, constants};
use std::ops::Range;
use std::sync::Arc;

/// Go's attribute for a variable that a closure has captured.
const GO_CLOSURE_OFFSET: DwAt = DwAt(0x2907);

/// A function with code.
pub(crate) struct Function {
    pub(crate) id: EntryId,
    pub(crate) start: u64,
    pub(crate) frame_base: Locations,
    /// Its own scope is the first. Each other one follows the scope around it.
    scopes: Vec<Scope>,
}

struct Scope {
    /// `None` for a block.
    call: Option<CallSite>,
    ranges: Vec<Range<u64>>,
    variables: Vec<Variable>,
    /// The indexes of the scopes directly inside it.
    children: Vec<usize>,
}

struct CallSite {
    /// The entry of the function, or of its inlined copy.
    instance: EntryId,
    /// The line from which an inlined call is made.
    line: Line,
}

#[derive(Clone, Debug)]
pub(crate) struct Variable {
    pub(crate) name: &'static str,
    pub(crate) type_id: EntryId,
    /// The line of its declaration.
    pub(crate) declared_in: Option<u32>,
    /// Whether it has a value when the call begins.
    pub(crate) is_argument: bool,
    /// The index of its scope in the function.
    scope: usize,
    pub(crate) locations: Locations,
}

/// A call as the source has it. Several of them share one frame if the compiler has inlined some.
pub(crate) struct SourceCall<'a> {
    /// The entry of the function, or of its inlined copy.
    pub(crate) instance: EntryId,
    /// The line that it is at.
    pub(crate) line: Line,
    /// The variables in scope, those of the innermost block last.
    pub(crate) variables: Vec<&'a Variable>,
}

impl Entry<'_> {
    pub(super) fn ranges(&self) -> Vec<Range<u64>> {
        let mut ranges = Vec::new();
        let mut list = self.unit.dwarf.sections.die_ranges(self.unit.parsed, &self.raw).ok();
        while let Some(range) = list.as_mut().and_then(|list| list.next().ok()?) {
            ranges.push(range.begin..range.end);
        }
        ranges
    }

    fn to_scope(&self) -> Scope {
        let file = self.number(constants::DW_AT_call_file).unwrap_or(0);
        let line = self.unit.lines().line(file, self.number(constants::DW_AT_call_line).unwrap_or(0));
        let is_call = self.tag() != constants::DW_TAG_lexical_block;
        let call = is_call.then_some(CallSite { instance: self.id(), line });
        Scope { call, ranges: self.ranges(), variables: Vec::new(), children: Vec::new() }
    }

    fn to_variable(&self, scope: usize) -> Option<Variable> {
        let is_argument = self.tag() == constants::DW_TAG_formal_parameter || self.number(GO_CLOSURE_OFFSET).is_some();
        let line = self.inherited(&|entry| entry.number(constants::DW_AT_decl_line));
        Some(Variable {
            name: self.name()?,
            type_id: self.type_id()?,
            declared_in: line.and_then(|line| line.try_into().ok()),
            is_argument,
            scope,
            locations: self.locations(),
        })
    }
}

impl Dwarf {
    pub(crate) fn function(&self, id: EntryId) -> Option<Arc<Function>> {
        self.functions.get_or_parse(id, || Function::parse(&self.entry(id)?))
    }

    /// Returns the name of a function with its path, such as `example.org/raft.(*Node).step` or `raft::Node::step`.
    pub(crate) fn function_name(&self, instance: EntryId) -> String {
        let Some(entry) = self.entry(instance) else { return String::new() };
        match entry.inherited(&|entry| entry.text(constants::DW_AT_linkage_name)) {
            Some(symbol) if self.language == Language::Rust => format!("{:#}", rustc_demangle::demangle(symbol)),
            _ => entry.name().unwrap_or_default().into(),
        }
    }

    /// Whether a function is the body of an `async` function or block, which runs in several calls.
    pub(crate) fn is_async_body(&self, function: EntryId) -> bool {
        self.entry(function).and_then(|entry| entry.name()).is_some_and(|name| name.starts_with("{async_"))
    }

    /// Returns the name of a generic function from its first `<` on.
    pub(crate) fn generic_arguments(&self, function: EntryId) -> Option<&'static str> {
        let name = self.entry(function)?.name()?;
        name.get(name.find('<')?..)
    }

    /// Returns the calls that the instruction at an address belongs to, the outermost first.
    pub(crate) fn calls_at<'a>(&self, function: &'a Function, address: u64) -> Vec<SourceCall<'a>> {
        let mut calls = Vec::new();
        function.collect_calls(0, address, &mut calls);

        let rows = self.rows(function.id, function.start);
        let row = rows.partition_point(|row| row.address <= address).saturating_sub(1);
        if let Some((innermost, row)) = calls.last_mut().zip(rows.get(row)) {
            innermost.line = row.line.clone();
        }
        calls
    }
}

impl Function {
    fn parse(entry: &Entry<'_>) -> Option<Self> {
        let mut scopes = vec![entry.to_scope()];

        // The scope of each entry above the current one, or `None` for an entry of another kind.
        let mut path = vec![Some(0)];
        for (depth, child) in entry.descendants() {
            path.truncate(depth.unsigned_abs());
            let parent = path.last().copied().flatten();
            let mut own_scope = None;
            match (parent, child.tag()) {
                (Some(parent), constants::DW_TAG_lexical_block | constants::DW_TAG_inlined_subroutine) => {
                    own_scope = Some(scopes.len());
                    scopes[parent].children.extend(own_scope);
                    scopes.push(child.to_scope());
                }
                (Some(parent), constants::DW_TAG_variable | constants::DW_TAG_formal_parameter) => {
                    scopes[parent].variables.extend(child.to_variable(parent));
                }
                _ => {}
            }
            path.push(own_scope);
        }

        let start = scopes[0].ranges.first()?.start;
        Some(Self { id: entry.id(), start, frame_base: entry.locations_in(constants::DW_AT_frame_base), scopes })
    }

    /// Whether one of its variables is in scope at an address.
    pub(crate) fn is_in_scope(&self, variable: &Variable, address: u64) -> bool {
        self.scopes[variable.scope].ranges.iter().any(|range| range.contains(&address))
    }

    /// Adds the scope with an index to `calls`, and then those inside it that contain an address.
    fn collect_calls<'a>(&'a self, index: usize, address: u64, calls: &mut Vec<SourceCall<'a>>) {
        let scope = &self.scopes[index];
        if let Some(CallSite { instance, line }) = &scope.call {
            if let Some(caller) = calls.last_mut() {
                caller.line = line.clone();
            }
            calls.push(SourceCall { instance: *instance, line: line.clone(), variables: Vec::new() });
        }
        if let Some(call) = calls.last_mut() {
            call.variables.extend(&scope.variables);
        }

        // Go puts an inlined call beside the block that contains it. So the block comes first.
        for wants_call in [false, true] {
            let contains_address = |child: &&usize| {
                let child = &self.scopes[**child];
                child.call.is_some() == wants_call && child.ranges.iter().any(|range| range.contains(&address))
            };
            if let Some(child) = scope.children.iter().find(contains_address) {
                self.collect_calls(*child, address, calls);
            }
        }
    }
}
