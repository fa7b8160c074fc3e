//! Reads the entries of Rust's `HashMap` and `BTreeMap` from the memory of a paused program.
//!
//! Each key and each value is a [`Place`]: an address with a type from DWARF. The paths of fields, such as
//! `table.bucket_mask`, are those of the standard library. A `HashMap` is a table of hashbrown, here with four buckets:
//!
//! ```text
//! bucket 3 | bucket 2 | bucket 1 | bucket 0 | control 0 | control 1 | control 2 | control 3
//!                                           ^ `ctrl`
//! ```

use super::{ENTRIES_MAX, Missing, Place, ReadResult, Reader};
use crate::dwarf::EntryId;
use crate::dwarf::location::little_endian;
use crate::dwarf::types::Layout;

const POINTER_BYTES: u64 = 4;
/// A tree with this height has more entries than fit into the memory.
const HEIGHT_MAX: u64 = 16;

pub(super) fn len(reader: &Reader<'_>, map: &Place) -> ReadResult<u64> {
    reader.raw_word(map, if map.bare_type_name() == "HashMap" { "table.table.items" } else { "length" })
}

pub(super) fn entries(reader: &Reader<'_>, map: &Place) -> ReadResult<Vec<(Place, Place)>> {
    match len(reader, map)? {
        0 => Ok(Vec::new()),
        1..=ENTRIES_MAX if map.bare_type_name() == "HashMap" => hash_entries(reader, map),
        1..=ENTRIES_MAX => tree_entries(reader, map),
        _ => Err(Missing::TooLarge),
    }
}

/// A hash table has one control byte for each bucket. The buckets lie before those bytes, in reverse order.
fn hash_entries(reader: &Reader<'_>, map: &Place) -> ReadResult<Vec<(Place, Place)>> {
    /// A control byte has this bit unless its bucket is in use.
    const FREE: u8 = 0x80;

    let table = reader.raw_field(map, "table")?;
    let pair_type = reader.type_of(*table.of_type.arguments.first().ok_or(Missing::Unreadable)?)?;
    let controls_address = reader.address_in(&reader.raw_field(&table, "table.ctrl")?)?;
    let controls = reader.memory(controls_address, reader.raw_word(&table, "table.bucket_mask")? + 1)?;

    let mut entries = Vec::new();
    for (index, _) in (1..).zip(controls).filter(|(_, control)| *control & FREE == 0) {
        let address = controls_address.checked_sub(index * pair_type.size).ok_or(Missing::Unreadable)?;
        let pair = reader.at(address, pair_type.id)?;
        entries.push((reader.raw_field(&pair, "__0")?, reader.raw_field(&pair, "__1")?));
    }
    Ok(entries)
}

fn tree_entries(reader: &Reader<'_>, map: &Place) -> ReadResult<Vec<(Place, Place)>> {
    let [key_type, value_type, ..] = map.of_type.arguments[..] else { return Err(Missing::Unreadable) };
    let option = reader.raw_field(map, "root")?;
    let root = reader.raw_field(&reader.member(&option, &reader.active_variant(&option)?.field)?, "__0")?;
    let leaf = reader.target(&reader.raw_field(&root, "node.pointer")?)?;

    // An inner node begins with a leaf, and has its edges behind that.
    let mut tree = Tree { reader, key_type, value_type, edges_offset: leaf.of_type.size, entries: Vec::new() };
    let height = reader.raw_word(&root, "height")?;
    if height >= HEIGHT_MAX {
        return Err(Missing::Unreadable);
    }
    tree.add_node(&leaf, height)?;
    Ok(tree.entries)
}

struct Tree<'a, 'b> {
    reader: &'a Reader<'b>,
    key_type: EntryId,
    value_type: EntryId,
    edges_offset: u64,
    entries: Vec<(Place, Place)>,
}

impl Tree<'_, '_> {
    /// Adds the entries of a node and of those below it, in the order of their keys.
    fn add_node(&mut self, node: &Place, height: u64) -> ReadResult<()> {
        let reader = self.reader;
        let keys = reader.raw_field(node, "keys")?;
        let values = reader.raw_field(node, "vals")?;
        let len = reader.raw_word(node, "len")?;
        let fits = matches!(keys.of_type.layout, Layout::Array { count, .. } if len <= count);
        if !fits || self.entries.len() as u64 > ENTRIES_MAX {
            return Err(Missing::Unreadable);
        }

        let element =
            |array: &Place, type_id, index: u64| reader.type_of(type_id).map(|own| array.part(index * own.size, own));
        for index in 0..=len {
            if height > 0 {
                let edge = node.address().ok_or(Missing::Unreadable)? + self.edges_offset + index * POINTER_BYTES;
                let child = reader.at(little_endian(reader.memory(edge, POINTER_BYTES)?), node.of_type.id)?;
                self.add_node(&child, height - 1)?;
            }
            if index < len {
                self.entries.push((element(&keys, self.key_type, index)?, element(&values, self.value_type, index)?));
            }
        }
        Ok(())
    }
}
