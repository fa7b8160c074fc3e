//! Builds the debugger's index of a program's DWARF: its functions by address, and its globals and constants by name.
//!
//! DWARF is a tree of *entries*, such as functions, variables and types. Most are reached from another one, and are
//! parsed only when a question needs them. This is the only pass over all entries, and it skips the insides of
//! functions.

use super::location::{Location, Registers};
use super::{Dwarf, Entry, EntryId};
use crate::error::Result;
use gimli::{DwAt, constants};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Go's attribute for the offset of a type's descriptor among all descriptors.
const GO_RUNTIME_TYPE: DwAt = DwAt(0x2904);
/// The linker gives a function that it has dropped this address, the one after it, or 0.
pub(super) const DROPPED: u64 = 0xffff_fffe;
/// The end of the name of Rust's table of methods for a trait object.
const VTABLE_SUFFIX: &str = "::{vtable}";

/// A variable with a fixed address.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Global {
    pub(crate) address: u64,
    pub(crate) type_id: EntryId,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Index {
    /// The functions with code, by their first addresses.
    pub(crate) functions: BTreeMap<u64, EntryId>,
    /// The globals by name. A name in Go includes the path of its package. One in Rust has no path, so several
    /// variables can share it.
    pub(crate) globals: BTreeMap<String, Vec<Global>>,
    /// The constants of each type in Go, with their values.
    pub(crate) constants: BTreeMap<EntryId, Vec<(String, i64)>>,
    /// The type of the value behind an interface, by the offset of Go's descriptor or the address of Rust's table.
    pub(crate) dynamic_types: BTreeMap<u64, EntryId>,
    /// The types `Cell<FUTURE, SCHEDULER>`, in which tokio keeps its tasks, by the text behind `Cell`.
    pub(crate) task_cells: BTreeMap<String, EntryId>,
}

impl Index {
    pub(crate) fn build(dwarf: &Dwarf) -> Result<Self> {
        let mut index = Self::default();
        for unit in dwarf.units.iter().filter_map(|lazy| dwarf.unit(lazy)) {
            let mut cursor = unit.parsed.entries();
            // The depth of the function whose entries are skipped.
            let mut function_depth = None;
            while let Some(raw) = cursor.next_dfs()? {
                if function_depth.is_some_and(|depth| raw.depth() > depth) {
                    continue;
                }
                let is_function = raw.tag() == constants::DW_TAG_subprogram;
                function_depth = is_function.then_some(raw.depth());
                index.add(&Entry { unit, raw: raw.clone() });
            }
        }
        Ok(index)
    }

    /// Adds an entry if it is of a wanted kind. `None` means that it lacks an attribute, and is no error.
    fn add(&mut self, entry: &Entry<'_>) -> Option<()> {
        if let Some(offset @ 1..) = entry.number(GO_RUNTIME_TYPE) {
            self.dynamic_types.entry(offset).or_insert(entry.id());
        }

        match entry.tag() {
            constants::DW_TAG_subprogram => {
                let start = entry.ranges().first()?.start;
                if start != 0 && start != DROPPED && start != DROPPED + 1 {
                    self.functions.insert(start, entry.id());
                }
            }
            constants::DW_TAG_variable => self.add_global(entry)?,
            constants::DW_TAG_constant => {
                let name = entry.name()?.rsplit('.').next()?;
                let value = entry.number(constants::DW_AT_const_value)?.cast_signed();
                self.constants.entry(entry.type_id()?).or_default().push((name.into(), value));
            }
            constants::DW_TAG_structure_type => {
                let arguments = entry.name()?.strip_prefix("Cell").filter(|rest| rest.contains("tokio::"))?;
                self.task_cells.insert(arguments.into(), entry.id());
            }
            _ => {}
        }
        Some(())
    }

    fn add_global(&mut self, entry: &Entry<'_>) -> Option<()> {
        let name = entry.name()?;
        let type_id = entry.type_id()?;
        let location = entry.unit.dwarf.locate(&entry.locations(), 0, &Registers::default(), &[]);
        let Location::Memory(address) = location else { return None };

        if name.ends_with(VTABLE_SUFFIX) {
            let value_type = entry.unit.dwarf.entry(type_id)?.reference(constants::DW_AT_containing_type)?;
            self.dynamic_types.insert(address, value_type);
        } else {
            self.globals.entry(name.into()).or_default().push(Global { address, type_id });
        }
        Some(())
    }
}
