//! Reads the entries of Go's maps from the memory of a paused program, and searches them as Go's runtime does.
//!
//! A map has a directory of tables, and each table has groups of 8 slots. Each slot has a control byte. A small map has
//! no directory, and points to its only group instead. The names of the fields are those of the runtime:
//!
//! ```text
//! map ─▶ { used, seed, dirPtr, dirLen } ─▶ tables { groups } ─▶ groups { ctrl, slots }
//! ```
//!
//! The highest bits of a key's hash choose the table. The lowest 7 are its control byte, and those above them choose
//! the first group to look at.

use super::go_hash::{HashKeys, hash_32, hash_64};
use super::maps::{Entry, Key};
use super::{List, Missing, Place, ReadResult, Reader, Shape};
use crate::dwarf::types::Layout;

/// A control byte has this bit unless its slot is in use.
const FREE: u8 = 0x80;
/// The control byte of a slot that ends a search. That of a deleted entry differs.
const EMPTY: u8 = 0x80;
const CONTROL_HASH_BITS: u32 = 7;
/// The names of the runtime's random [`HashKeys`]: before Go 1.27, and since then.
const HASH_KEYS_NAMES: [&str; 2] = ["runtime.hashkey", "internal/runtime/maps.hashkey"];

/// Returns the entries of a map, up to the group with which there are `wanted` of them.
pub(super) fn first_entries(reader: &Reader<'_>, map: &Place, wanted: u64) -> ReadResult<Vec<Entry>> {
    let header = reader.target(map)?;
    let directory = directory(reader, &header)?;

    let mut entries = Vec::new();
    if directory.len == 0 {
        // The type of a group is reachable only through that of a table. So make up a table at address 0, and take only
        // the type of its field. This reads no memory.
        let Layout::Pointer(Some(table_type)) = directory.first.of_type.layout else { return Err(Missing::Unreadable) };
        let group_pointer_type = reader.raw_field(&reader.at(0, table_type)?, "groups.data")?.of_type;
        match reader.target(&reader.raw_field(&header, "dirPtr")?.part(0, group_pointer_type)) {
            Err(Missing::Nil) => {}
            group => add_group(reader, &group?, &mut entries)?,
        }
    }

    // Consecutive places of the directory can share a table.
    let mut previous_table = None;
    for index in 0..directory.len {
        let table = reader.target(&directory.get(index)?)?;
        if std::mem::replace(&mut previous_table, table.address()) == table.address() {
            continue;
        }
        let groups = groups(reader, &table)?;
        for group_index in 0..groups.len {
            add_group(reader, &groups.get(group_index)?, &mut entries)?;
            if entries.len() as u64 >= wanted {
                return Ok(entries);
            }
        }
    }
    Ok(entries)
}

/// Returns the value of a key in a map that has a directory.
pub(super) fn search(reader: &Reader<'_>, map: &Place, key: &Key<'_>) -> ReadResult<Place> {
    let header = reader.target(map)?;
    let seed = reader.raw_word(&header, "seed")?;
    let shift = reader.raw_word(&header, "globalShift")?;

    // The bits that choose the table and those below them make up a hash. It has 64 bits only before Go 1.26.
    let hash = match reader.raw_word(&header, "globalDepth")? + shift {
        32 => hash_32(&key.bytes, seed, hash_keys(reader)?).into(),
        _ => hash_64(&key.bytes, seed, hash_keys(reader)?),
    };
    let table_index = u32::try_from(shift).ok().and_then(|shift| hash.checked_shr(shift)).unwrap_or(0);
    let groups = groups(reader, &reader.target(&directory(reader, &header)?.get(table_index)?)?)?;

    // Each step is one group longer than the one before. That visits all groups, whose number is a power of two.
    let wanted_control = hash.to_le_bytes()[0] & !FREE;
    let mut group_index = hash >> CONTROL_HASH_BITS;
    for step in 0..groups.len {
        group_index = (group_index + step) % groups.len;
        let group = groups.get(group_index)?;
        let controls = reader.raw_word(&group, "ctrl")?.to_le_bytes();
        for (slot, _) in (0..).zip(controls).filter(|(_, control)| *control == wanted_control) {
            let (own_key, value) = entry(reader, &group, slot)?;
            if reader.scalar(&own_key)? == *key.scalar {
                return Ok(value);
            }
        }
        if controls.contains(&EMPTY) {
            break;
        }
    }
    Err(Missing::NoSuchKey)
}

fn hash_keys(reader: &Reader<'_>) -> ReadResult<HashKeys> {
    let array = HASH_KEYS_NAMES.iter().find_map(|name| reader.global(name)).ok_or(Missing::Unreadable)?;
    let mut keys = HashKeys::default();
    for (index, key) in (0..).zip(&mut keys) {
        *key = reader.word(&element(reader, &array, index)?)?;
    }
    Ok(keys)
}

fn directory(reader: &Reader<'_>, header: &Place) -> ReadResult<List> {
    reader.list(&reader.raw_field(header, "dirPtr")?, reader.raw_word(header, "dirLen")?)
}

fn groups(reader: &Reader<'_>, table: &Place) -> ReadResult<List> {
    let count = reader.raw_word(table, "groups.lengthMask")?.saturating_add(1);
    reader.list(&reader.raw_field(table, "groups.data")?, count)
}

fn add_group(reader: &Reader<'_>, group: &Place, entries: &mut Vec<Entry>) -> ReadResult<()> {
    let controls = reader.raw_word(group, "ctrl")?.to_le_bytes();
    for (slot, _) in (0..).zip(controls).filter(|(_, control)| control & FREE == 0) {
        entries.push(entry(reader, group, slot)?);
    }
    Ok(())
}

fn entry(reader: &Reader<'_>, group: &Place, slot: u64) -> ReadResult<Entry> {
    let in_array = |name: &str| element(reader, &reader.raw_field(group, name)?, slot);

    // Since Go 1.27, a group can keep its keys apart from its values.
    if group.of_type.field("keys").is_some() {
        return Ok((in_array("keys")?, in_array("elems")?));
    }
    let pair = in_array("slots")?;
    Ok((reader.raw_field(&pair, "key")?, reader.raw_field(&pair, "elem")?))
}

fn element(reader: &Reader<'_>, array: &Place, index: u64) -> ReadResult<Place> {
    match reader.shape(array)? {
        Shape::List(list) => list.get(index),
        _ => Err(Missing::Unreadable),
    }
}
