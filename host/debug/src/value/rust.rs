//! Recognises Rust's slices, trait objects and standard containers in the memory of a paused program.
//!
//! The debugger knows a value as a [`Place`]: its address, and its type from DWARF. This file gives it the [`Shape`]
//! that it has in the source, so that a user sees `[1, 2]` and not the fields of a `Vec`:
//!
//! ```text
//! Vec<u64> { buf: { inner: { ptr, cap } }, len }      a list of `len` elements at `ptr`
//! Arc<T> { ptr } ─▶ ArcInner<T> { .., data }          two wrappers, which stand for `data`
//! &dyn Trait { pointer, vtable }                      the value at `pointer`, of the type that owns `vtable`
//! ```
//!
//! A type is recognised by its name and its fields. So a user's own `Vec` or `Mutex` stays a plain struct.

use super::{List, Missing, Place, ReadResult, Reader, Scalar, Shape, has_value, rust_maps};
use crate::dwarf::types::{Layout, Variant};
use std::time::Duration;

/// The types that stand for one of their fields: the name without its generic arguments, and that field.
const WRAPPERS: [(&str, &str); 22] = [
    ("Arc", "ptr"),
    ("ArcInner", "data"),
    ("Atomic", "v"),
    ("Cell", "value"),
    ("HashMap", "base"),
    ("HashSet", "base"),
    ("HashSet", "map"),
    ("BTreeSet", "map"),
    ("ManuallyDrop", "value"),
    ("MaybeDangling", "__0"),
    ("Mutex", "data"),
    ("MutexGuard", "lock"),
    ("NonNull", "pointer"),
    ("Pin", "pointer"),
    ("Rc", "ptr"),
    ("RcInner", "value"),
    ("RefCell", "value"),
    ("RwLock", "data"),
    ("RwLockReadGuard", "data"),
    ("RwLockWriteGuard", "lock"),
    ("UnsafeCell", "value"),
    ("UnsafeCell", "__0"),
];
/// The locks of tokio, which stand for their field `c`. A user's struct can have that name too, so they must also have
/// a field `s`, the semaphore.
const TOKIO_LOCKS: [&str; 2] = ["Mutex", "RwLock"];

/// The size of the strong and the weak count of an `Arc` or an `Rc`.
const COUNTERS_BYTES: u64 = 8;

/// Returns the shape of a place, unless its layout alone gives the right one.
pub(super) fn shape(reader: &Reader<'_>, place: &Place) -> ReadResult<Option<Shape>> {
    let name = place.bare_type_name();
    let has_field = |field: &str| place.of_type.field(field).is_some();
    if let Some((_, field)) = WRAPPERS.iter().find(|(own, field)| *own == name && has_field(field)) {
        return Ok(Some(Shape::Wrapper(reader.raw_field(place, field)?)));
    }

    Ok(Some(match name {
        _ if has_field("data_ptr") && has_field("length") => slice(reader, place)?,
        _ if has_field("pointer") && has_field("vtable") => trait_object(reader, place)?,
        "String" if has_field("vec") => Shape::Text(vector(reader, &reader.raw_field(place, "vec")?)?),
        "Vec" if has_field("buf") => Shape::List(vector(reader, place)?),
        "VecDeque" if has_field("head") => {
            let ring = Some((reader.raw_word(place, "head")?, reader.raw_word(place, "buf.inner.cap")?));
            Shape::List(List { ring, ..vector(reader, place)? })
        }
        "Bytes" if has_field("ptr") && has_field("vtable") => {
            Shape::List(reader.list(&reader.raw_field(place, "ptr")?, reader.raw_word(place, "len")?)?)
        }
        "HashMap" | "BTreeMap" if has_field("table") || has_field("root") => Shape::Map(rust_maps::len(reader, place)?),
        "Duration" if has_field("secs") => {
            let seconds = Duration::from_secs(reader.raw_word(place, "secs")?);
            let duration = seconds.saturating_add(Duration::from_nanos(reader.raw_word(place, "nanos")?));
            Shape::Named(format!("{duration:?}"), Scalar::Integer(duration.as_nanos().cast_signed()))
        }
        "AtomicBool" if has_field("v") => Shape::Scalar(Scalar::Bool(reader.word(place)? != 0)),
        _ if name.starts_with("Atomic") && has_field("v") => Shape::Wrapper(reader.raw_field(place, "v")?),
        _ if TOKIO_LOCKS.contains(&name) && has_field("s") && has_field("c") => {
            Shape::Wrapper(reader.raw_field(place, "c")?)
        }
        _ => return Ok(None),
    }))
}

/// Returns the elements of a `Vec`, or the storage of a `VecDeque`. Their pointer has lost its type.
fn vector(reader: &Reader<'_>, place: &Place) -> ReadResult<List> {
    let element = *place.of_type.arguments.first().ok_or(Missing::Unreadable)?;
    reader.list_behind(&reader.raw_field(place, "buf.inner.ptr")?, element, reader.raw_word(place, "len")?)
}

/// Returns the shape of a pointer with a length, such as `&str`, `Box<[T]>`, or the one in an `Arc<str>`.
fn slice(reader: &Reader<'_>, place: &Place) -> ReadResult<Shape> {
    let name = place.of_type.name;
    let pointer = reader.raw_field(place, "data_ptr")?;
    let len = reader.raw_word(place, "length")?;

    // The counters of an `Arc` or an `Rc` come before its elements.
    let list = if is_reference_counted(name) {
        let inner = reader.target(&pointer)?;
        let first = reader.member(&inner, inner.of_type.fields().last().ok_or(Missing::Unreadable)?)?;
        reader.list_at(first.address().ok_or(Missing::Unreadable)?, first.of_type.id, len)?
    } else {
        reader.list(&pointer, len)?
    };
    let is_text = list.has_bytes() && (name.ends_with("str") || name.contains("<str"));
    Ok(if is_text { Shape::Text(list) } else { Shape::List(list) })
}

fn trait_object(reader: &Reader<'_>, place: &Place) -> ReadResult<Shape> {
    let name = place.of_type.name;
    let type_id = reader.image.tables.index.dynamic_types.get(&reader.raw_word(place, "vtable")?);
    let Some(type_id) = type_id else { return Ok(Shape::Opaque(format!("<{}>", super::text::without_paths(name)))) };

    let content = reader.at(reader.address_in(&reader.raw_field(place, "pointer")?)?, *type_id)?;
    let offset =
        if is_reference_counted(name) { COUNTERS_BYTES.next_multiple_of(content.of_type.alignment.max(1)) } else { 0 };
    Ok(Shape::Dynamic(content.part(offset, content.of_type.clone())))
}

/// Whether the target of a pointer with this type begins with the counters of an `Arc` or an `Rc`.
fn is_reference_counted(type_name: &str) -> bool {
    type_name.contains("ArcInner<") || type_name.contains("RcInner<")
}

impl Reader<'_> {
    /// Returns the variant that an enum or the state of an `async` function has.
    pub(crate) fn active_variant(&self, place: &Place) -> ReadResult<Variant> {
        let Layout::Variants { discriminant, variants } = &place.of_type.layout else {
            return Err(Missing::Unreadable);
        };
        let mut matching = None;
        if let Some(field) = discriminant {
            let tag = self.member(place, field)?;
            let value = self.word(&tag)?;
            matching =
                variants.iter().find(|one| one.discriminant.is_some_and(|own| has_value(own, value, tag.of_type.size)));
        }

        // With a niche, as in `Option<&T>`, one variant has all values that the others do not have.
        let untagged = || variants.iter().find(|variant| variant.discriminant.is_none());
        matching.or_else(untagged).cloned().ok_or(Missing::Unreadable)
    }
}
