//! Reads the entries of Rust's `HashMap` and `BTreeMap` from the memory of a paused program, and searches them.
//!
//! Each key and each value is a [`Place`]: an address with a type from DWARF. The paths of fields, such as
//! `table.bucket_mask`, are those of the standard library. A `HashMap` is a table of hashbrown, here with four buckets:
//!
//! ```text
//! bucket 3 | bucket 2 | bucket 1 | bucket 0 | control 0 | control 1 | control 2 | control 3
//!                                           ^ `ctrl`
//! ```

use super::maps::{Entry, Key, KeyType};
use super::{Missing, Place, ReadResult, Reader};
use crate::dwarf::EntryId;
use crate::dwarf::location::little_endian;
use crate::dwarf::types::{Layout, Type};
use siphasher::sip::SipHasher13;
use std::cmp::Ordering;
use std::sync::Arc;

const POINTER_BYTES: u64 = 4;
/// A tree with this height has more entries than fit into the memory.
const HEIGHT_MAX: u64 = 16;

/// A control byte has this bit unless its bucket is in use.
const FREE: u8 = 0x80;
/// The control byte of a bucket that ends a search. That of a deleted entry differs.
const EMPTY: u8 = 0xff;
/// A search looks at this many control bytes at once. The table repeats its first ones at its end for that.
const GROUP_BYTES: u64 = 8;

fn is_hashed(map: &Place) -> bool {
    map.bare_type_name() == "HashMap"
}

pub(super) fn len(reader: &Reader<'_>, map: &Place) -> ReadResult<u64> {
    reader.raw_word(map, if is_hashed(map) { "table.table.items" } else { "length" })
}

/// Returns the first `wanted` entries of a map, or all.
pub(super) fn first_entries(reader: &Reader<'_>, map: &Place, wanted: u64) -> ReadResult<Vec<Entry>> {
    if len(reader, map)? == 0 {
        return Ok(Vec::new());
    }
    let wanted = wanted.try_into().unwrap_or(usize::MAX);
    if is_hashed(map) {
        return Table::read(reader, map)?.first_entries(wanted);
    }

    let tree = Tree::read(reader, map)?;
    let mut entries = Vec::new();
    tree.add_entries(&tree.root, tree.height, wanted, &mut entries)?;
    Ok(entries)
}

/// Returns the value of a key in a map that is not empty.
pub(super) fn search(reader: &Reader<'_>, map: &Place, key: &Key<'_>) -> ReadResult<Place> {
    if is_hashed(map) {
        Table::read(reader, map)?.search(key, default_hash(reader, map, key)?)
    } else {
        Tree::read(reader, map)?.search(key)
    }
}

/// Returns the hash of a key in a map with a `RandomState`. hashbrown uses only as many bits as a pointer has.
#[allow(clippy::cast_possible_truncation, reason = "a pointer has 32 bits")]
fn default_hash(reader: &Reader<'_>, map: &Place, key: &Key<'_>) -> ReadResult<u32> {
    // `Hash` ends a string with a byte that is no UTF-8, and begins a slice with its length.
    let input = match key.of_type {
        KeyType::Integer { .. } => key.bytes.clone(),
        KeyType::String => [&key.bytes[..], &[0xff]].concat(),
        KeyType::Bytes => [&(key.bytes.len() as u32).to_le_bytes(), &key.bytes[..]].concat(),
    };
    let first_key = reader.raw_word(map, "hash_builder.k0")?;
    let second_key = reader.raw_word(map, "hash_builder.k1")?;
    Ok(SipHasher13::new_with_keys(first_key, second_key).hash(&input) as u32)
}

/// A hash table. It has one control byte for each bucket. The buckets lie before those bytes, in reverse order.
struct Table<'a, 'b> {
    reader: &'a Reader<'b>,
    pair_type: Arc<Type>,
    controls_address: u64,
    bucket_count: u64,
}

impl<'a, 'b> Table<'a, 'b> {
    fn read(reader: &'a Reader<'b>, map: &Place) -> ReadResult<Self> {
        let table = reader.raw_field(map, "table")?;
        Ok(Self {
            reader,
            pair_type: reader.type_of(*table.of_type.arguments.first().ok_or(Missing::Unreadable)?)?,
            controls_address: reader.address_in(&reader.raw_field(&table, "table.ctrl")?)?,
            bucket_count: reader.raw_word(&table, "table.bucket_mask")? + 1,
        })
    }

    fn entry(&self, bucket: u64) -> ReadResult<Entry> {
        let address = self.controls_address.checked_sub((bucket + 1) * self.pair_type.size);
        let pair = self.reader.at(address.ok_or(Missing::Unreadable)?, self.pair_type.id)?;
        Ok((self.reader.raw_field(&pair, "__0")?, self.reader.raw_field(&pair, "__1")?))
    }

    fn first_entries(&self, wanted: usize) -> ReadResult<Vec<Entry>> {
        let controls = self.reader.memory(self.controls_address, self.bucket_count)?;
        let used_buckets = (0..).zip(controls).filter(|(_, control)| *control & FREE == 0);
        used_buckets.take(wanted).map(|(bucket, _)| self.entry(bucket)).collect()
    }

    /// The lowest bits of the hash choose the first bucket to look at, and the highest 7 are the key's control byte.
    fn search(&self, key: &Key<'_>, hash: u32) -> ReadResult<Place> {
        let wanted_control = hash.to_be_bytes()[0] >> 1;

        // Each step is one group longer than the one before. That visits all groups, whose number is a power of two.
        let mut start = u64::from(hash);
        for step in 0..self.bucket_count.div_ceil(GROUP_BYTES) {
            start = (start + step * GROUP_BYTES) % self.bucket_count;
            let controls = self.reader.memory(self.controls_address + start, GROUP_BYTES)?;
            for (bucket, _) in (start..).zip(controls).filter(|(_, control)| **control == wanted_control) {
                let (own_key, value) = self.entry(bucket % self.bucket_count)?;
                if self.reader.scalar(&own_key)? == *key.scalar {
                    return Ok(value);
                }
            }
            if controls.contains(&EMPTY) {
                break;
            }
        }
        Err(Missing::NoSuchKey)
    }
}

/// A B-tree. An inner node with `n` entries has `n + 1` children, and all leaves have the height 0.
struct Tree<'a, 'b> {
    reader: &'a Reader<'b>,
    key_type: EntryId,
    value_type: EntryId,
    root: Place,
    height: u64,
}

impl<'a, 'b> Tree<'a, 'b> {
    fn read(reader: &'a Reader<'b>, map: &Place) -> ReadResult<Self> {
        let [key_type, value_type, ..] = map.of_type.arguments[..] else { return Err(Missing::Unreadable) };
        let option = reader.raw_field(map, "root")?;
        let reference = reader.raw_field(&reader.member(&option, &reader.active_variant(&option)?.field)?, "__0")?;
        let root = reader.target(&reader.raw_field(&reference, "node.pointer")?)?;

        let height = reader.raw_word(&reference, "height")?;
        if height >= HEIGHT_MAX {
            return Err(Missing::Unreadable);
        }
        Ok(Self { reader, key_type, value_type, root, height })
    }

    /// Returns the entries of one node, in the order of their keys.
    fn own_entries(&self, node: &Place) -> ReadResult<Vec<Entry>> {
        let keys = self.reader.raw_field(node, "keys")?;
        let values = self.reader.raw_field(node, "vals")?;
        let len = self.reader.raw_word(node, "len")?;
        if !matches!(keys.of_type.layout, Layout::Array { count, .. } if len <= count) {
            return Err(Missing::Unreadable);
        }

        let key_type = self.reader.type_of(self.key_type)?;
        let value_type = self.reader.type_of(self.value_type)?;
        let element = |array: &Place, of_type: &Arc<Type>, index| array.part(index * of_type.size, Arc::clone(of_type));
        Ok((0..len).map(|index| (element(&keys, &key_type, index), element(&values, &value_type, index))).collect())
    }

    /// Returns the child before the entry with this index. An inner node begins like a leaf, and its edges follow.
    fn child(&self, node: &Place, index: usize) -> ReadResult<Place> {
        let edge = node.address().ok_or(Missing::Unreadable)? + node.of_type.size + index as u64 * POINTER_BYTES;
        self.reader.at(little_endian(self.reader.memory(edge, POINTER_BYTES)?), node.of_type.id)
    }

    /// Adds the entries of a node and of those below it, in the order of their keys, until there are `wanted` of them.
    fn add_entries(&self, node: &Place, height: u64, wanted: usize, entries: &mut Vec<Entry>) -> ReadResult<()> {
        let own_entries = self.own_entries(node)?;
        for index in 0..=own_entries.len() {
            if height > 0 {
                self.add_entries(&self.child(node, index)?, height - 1, wanted, entries)?;
            }
            if entries.len() >= wanted {
                break;
            }
            entries.extend(own_entries.get(index).cloned());
        }
        Ok(())
    }

    fn search(&self, key: &Key<'_>) -> ReadResult<Place> {
        let mut node = self.root.clone();
        for height in (0..=self.height).rev() {
            let mut smaller_count = 0;
            for (own_key, value) in self.own_entries(&node)? {
                match self.reader.scalar(&own_key)?.partial_cmp(key.scalar) {
                    Some(Ordering::Less) => smaller_count += 1,
                    Some(Ordering::Equal) => return Ok(value),
                    _ => break,
                }
            }
            if height > 0 {
                node = self.child(&node, smaller_count)?;
            }
        }
        Err(Missing::NoSuchKey)
    }
}
