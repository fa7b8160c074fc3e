//! Reads DWARF, the tables in which a compiler describes a program.
//!
//! DWARF has one *unit* for each package. A unit is a tree of *entries*, such as functions, variables and types. A
//! large program has millions of them, and a question needs a few. So each part is parsed when it is first used.
//!
//! | file | contents |
//! |---|---|
//! | `index` | finds the entries that no other one refers to: functions, globals and constants |
//! | `lines` | the line of each instruction |
//! | `scopes` | the inlined calls and the variables of a function |
//! | `location` | the address or the registers of a variable |
//! | `types` | the layout of values |

pub(crate) mod index;
pub(crate) mod lines;
pub(crate) mod location;
pub(crate) mod scopes;
pub(crate) mod types;

use crate::code::{Code, Language};
use crate::error::Result;
use gimli::{AttributeValue, DebugInfoOffset, DwAt, DwTag, EndianSlice, LittleEndian, UnitOffset, constants};
use lines::LineTable;
use scopes::Function;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use types::Type;

type Bytes = EndianSlice<'static, LittleEndian>;

/// Identifies an entry by its offset in the section `.debug_info`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct EntryId(usize);

/// The DWARF of one module.
pub(crate) struct Dwarf {
    language: Language,
    sections: gimli::Dwarf<Bytes>,
    /// The units, in the order of their offsets.
    units: Vec<LazyUnit>,
    functions: Parsed<Function>,
    types: Parsed<Type>,
}

struct LazyUnit {
    offset: usize,
    header: gimli::UnitHeader<Bytes>,
    parsed: OnceLock<Option<gimli::Unit<Bytes>>>,
    lines: OnceLock<LineTable>,
}

/// The entries of one kind that have been parsed.
struct Parsed<T>(Mutex<BTreeMap<EntryId, Arc<T>>>);

impl<T> Parsed<T> {
    fn new() -> Self {
        Self(Mutex::new(BTreeMap::new()))
    }

    /// Returns a cached entry, or else parses it. The lock is not held during `parse`, which can need other entries.
    fn get_or_parse(&self, id: EntryId, parse: impl FnOnce() -> Option<T>) -> Option<Arc<T>> {
        if let Some(known) = self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&id) {
            return Some(Arc::clone(known));
        }
        let parsed = Arc::new(parse()?);
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(id, Arc::clone(&parsed));
        Some(parsed)
    }
}

impl Dwarf {
    pub(crate) fn new(code: &Code) -> Result<Self> {
        let load = |id: gimli::SectionId| {
            let content = code.custom_sections.get(id.name()).copied().unwrap_or_default();
            Ok::<_, gimli::Error>(EndianSlice::new(content, LittleEndian))
        };
        let sections = gimli::Dwarf::load(load)?;

        let mut units = Vec::new();
        let mut headers = sections.units();
        while let Some(header) = headers.next()? {
            units.push(LazyUnit { offset: header.offset().0, header, parsed: OnceLock::new(), lines: OnceLock::new() });
        }
        Ok(Self { language: code.language, sections, units, functions: Parsed::new(), types: Parsed::new() })
    }

    fn unit<'a>(&'a self, lazy: &'a LazyUnit) -> Option<Unit<'a>> {
        let parsed = lazy.parsed.get_or_init(|| self.sections.unit(lazy.header).ok()).as_ref()?;
        Some(Unit { dwarf: self, lazy, parsed })
    }

    fn unit_of(&self, id: EntryId) -> Option<Unit<'_>> {
        let index = self.units.partition_point(|unit| unit.offset <= id.0).checked_sub(1)?;
        self.unit(&self.units[index])
    }

    fn entry(&self, id: EntryId) -> Option<Entry<'_>> {
        let unit = self.unit_of(id)?;
        let raw = unit.parsed.entry(UnitOffset(id.0 - unit.lazy.offset)).ok()?;
        Some(Entry { unit, raw })
    }
}

#[derive(Clone, Copy)]
struct Unit<'a> {
    dwarf: &'a Dwarf,
    lazy: &'a LazyUnit,
    parsed: &'a gimli::Unit<Bytes>,
}

impl<'a> Unit<'a> {
    fn lines(self) -> &'a LineTable {
        self.lazy.lines.get_or_init(|| LineTable::read(self))
    }

    fn text(self, value: AttributeValue<Bytes>) -> Option<&'static str> {
        self.dwarf.sections.attr_string(self.parsed, value).ok()?.to_string().ok()
    }
}

#[derive(Clone)]
struct Entry<'a> {
    unit: Unit<'a>,
    raw: gimli::DebuggingInformationEntry<Bytes>,
}

impl Entry<'_> {
    fn id(&self) -> EntryId {
        EntryId(self.unit.lazy.offset + self.raw.offset().0)
    }

    fn tag(&self) -> DwTag {
        self.raw.tag()
    }

    fn number(&self, name: DwAt) -> Option<u64> {
        match self.raw.attr_value(name)? {
            AttributeValue::Sdata(number) => Some(number.cast_unsigned()),
            AttributeValue::Addr(number) | AttributeValue::FileIndex(number) => Some(number),
            AttributeValue::Flag(is_set) => Some(is_set.into()),
            AttributeValue::Encoding(encoding) => Some(encoding.0.into()),
            other => other.udata_value(),
        }
    }

    fn text(&self, name: DwAt) -> Option<&'static str> {
        self.unit.text(self.raw.attr_value(name)?)
    }

    fn reference(&self, name: DwAt) -> Option<EntryId> {
        match self.raw.attr_value(name)? {
            AttributeValue::UnitRef(offset) => Some(EntryId(self.unit.lazy.offset + offset.0)),
            AttributeValue::DebugInfoRef(DebugInfoOffset(offset)) => Some(EntryId(offset)),
            _ => None,
        }
    }

    /// Reads this entry, or else the one that it is a copy of. An inlined call has its names only in the original.
    fn inherited<T>(&self, read: &dyn Fn(&Entry<'_>) -> Option<T>) -> Option<T> {
        read(self).or_else(|| {
            let origin = self.reference(constants::DW_AT_abstract_origin);
            let origin = origin.or_else(|| self.reference(constants::DW_AT_specification))?;
            self.unit.dwarf.entry(origin)?.inherited(read)
        })
    }

    fn name(&self) -> Option<&'static str> {
        self.inherited(&|entry| entry.text(constants::DW_AT_name))
    }

    fn type_id(&self) -> Option<EntryId> {
        self.inherited(&|entry| entry.reference(constants::DW_AT_type))
    }

    /// Returns all entries below it in the order of a walk, each with its depth. A child has the depth 1.
    fn descendants(&self) -> Vec<(isize, Self)> {
        let mut found = Vec::new();
        let Ok(mut cursor) = self.unit.parsed.entries_at_offset(self.raw.offset()) else { return found };
        if self.raw.has_children() && cursor.next_dfs().is_ok() {
            while let Ok(Some(raw)) = cursor.next_dfs()
                && raw.depth() > 0
            {
                found.push((raw.depth(), Self { unit: self.unit, raw: raw.clone() }));
            }
        }
        found
    }

    fn children(&self) -> Vec<Self> {
        self.descendants().into_iter().filter(|(depth, _)| *depth == 1).map(|(_, entry)| entry).collect()
    }
}
