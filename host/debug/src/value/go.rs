//! Recognises Go's strings, slices, maps, interfaces, channels and functions in the memory of a paused program, and
//! some types of its library.
//!
//! The debugger knows a value as a [`Place`]: its address, and its type from DWARF. This file gives it the [`Shape`]
//! that it has in the source, so that a user sees `[1, 2]` and not the fields of a slice. The names of the fields are
//! those of Go's runtime:
//!
//! ```text
//! string      { str, len }
//! slice       { array, len, cap }
//! interface   { tab or _type, data }
//! map      ─▶ { used, … }
//! ```

use super::text::without_paths;
use super::{Missing, Place, ReadResult, Reader, Scalar, Shape, has_value};
use crate::dwarf::location::little_endian;
use crate::dwarf::types::{Layout, Type};
use std::time::Duration;

/// The values of `reflect.Kind`.
mod kind {
    pub(super) const CHANNEL: u64 = 18;
    pub(super) const FUNCTION: u64 = 19;
    pub(super) const INTERFACE: u64 = 20;
    pub(super) const MAP: u64 = 21;
    pub(super) const SLICE: u64 = 23;
    pub(super) const STRING: u64 = 24;
}

const WORD_BYTES: u64 = 8;
/// The fields that protobuf's generator adds to each message.
const PROTOBUF_FIELDS: [&str; 3] = ["state", "sizeCache", "unknownFields"];

/// Returns the shape of a place, unless its layout alone gives the right one.
pub(super) fn shape(reader: &Reader<'_>, place: &Place) -> ReadResult<Option<Shape>> {
    let is_nil = || Ok(little_endian(&reader.bytes(place, WORD_BYTES)?) == 0);
    Ok(Some(match place.of_type.go_kind {
        kind::STRING => Shape::Text(reader.list(&reader.raw_field(place, "str")?, reader.raw_word(place, "len")?)?),
        kind::SLICE | kind::MAP | kind::CHANNEL | kind::FUNCTION | kind::INTERFACE if is_nil()? => {
            Shape::Scalar(Scalar::Nil)
        }
        kind::SLICE => Shape::List(reader.list(&reader.raw_field(place, "array")?, reader.raw_word(place, "len")?)?),
        kind::MAP => Shape::Map(reader.raw_word(&reader.target(place)?, "used")?),
        kind::CHANNEL => channel(reader, &reader.target(place)?)?,
        kind::INTERFACE => Shape::Dynamic(interface_content(reader, place)?),
        kind::FUNCTION => {
            let pc = little_endian(reader.memory(reader.word(place)?, WORD_BYTES)?);
            let symbols = reader.image.go_symbols(reader.memory).ok_or(Missing::Unreadable)?;
            Shape::Opaque(without_paths(symbols.function_name(reader.memory, pc).ok_or(Missing::Unreadable)?))
        }
        _ => return library_shape(reader, place),
    }))
}

fn library_shape(reader: &Reader<'_>, place: &Place) -> ReadResult<Option<Shape>> {
    let Type { name, id, size, layout, .. } = &*place.of_type;
    Ok(Some(match *name {
        "time.Duration" => {
            let nanos = reader.word(place)?.cast_signed();
            let sign = if nanos < 0 { "-" } else { "" };
            Shape::Named(
                format!("{sign}{:?}", Duration::from_nanos(nanos.unsigned_abs())),
                Scalar::Integer(nanos.into()),
            )
        }
        "time.Time" => time(reader.raw_word(place, "wall")?, reader.raw_word(place, "ext")?.cast_signed())?,
        "sync.Mutex" => {
            let is_locked = reader.bytes(place, 1)?[0] & 1 == 1;
            Shape::Named(if is_locked { "locked" } else { "unlocked" }.into(), Scalar::Bool(is_locked))
        }
        "sync/atomic.Bool" => Shape::Scalar(Scalar::Bool(reader.raw_word(place, "v")? != 0)),
        _ if name.starts_with("sync/atomic.Pointer[") => {
            // The field `v` is an untyped pointer. Only the first field, an empty array of `*T`, has the target's type.
            let marker = reader.member(place, place.of_type.fields().first().ok_or(Missing::Unreadable)?)?;
            let Layout::Array { element, .. } = marker.of_type.layout else { return Ok(None) };
            Shape::Wrapper(reader.raw_field(place, "v")?.part(0, reader.type_of(element)?))
        }
        _ if name.starts_with("sync/atomic.") && place.of_type.field("v").is_some() => {
            Shape::Wrapper(reader.raw_field(place, "v")?)
        }
        _ if PROTOBUF_FIELDS.iter().all(|field| place.of_type.field(field).is_some()) => {
            let mut fields = reader.fields(place)?;
            fields.retain(|(name, _)| !PROTOBUF_FIELDS.contains(&name.as_str()));
            Shape::Record { variant: None, fields }
        }
        // Show a constant's name only for a named type. The constants of a plain `int` are unrelated to each other.
        _ if matches!(layout, Layout::Signed | Layout::Unsigned) && name.contains('.') => {
            let value = reader.word(place)?;
            let constants = reader.image.tables.index.constants.get(id).into_iter().flatten();
            let mut matching = constants.filter(|(_, own)| has_value(own.cast_unsigned(), value, *size));
            let Some((constant, _)) = matching.next() else { return Ok(None) };
            Shape::Named(constant.clone(), Scalar::Integer(reader.integer(place)?))
        }
        _ => return Ok(None),
    }))
}

/// Decodes the two words of a `time.Time`, as the package `time` documents them.
fn time(wall: u64, ext: i64) -> ReadResult<Shape> {
    const SECONDS_FROM_YEAR_1_TO_1885: i64 = 59_453_308_800;
    const SECONDS_FROM_YEAR_1_TO_1970: i64 = 62_135_596_800;
    const NANOS_BITS: u32 = 30;

    let has_monotonic_reading = wall >> 63 == 1;
    let seconds_since_year_1 = if has_monotonic_reading {
        (wall << 1 >> (NANOS_BITS + 1)).cast_signed() + SECONDS_FROM_YEAR_1_TO_1885
    } else {
        ext
    };
    let seconds = i128::from(seconds_since_year_1) - i128::from(SECONDS_FROM_YEAR_1_TO_1970);
    let nanos = seconds * 1_000_000_000 + i128::from(wall & ((1 << NANOS_BITS) - 1));

    let timestamp = jiff::Timestamp::from_nanosecond(nanos).map_err(|_| Missing::Unreadable)?;
    Ok(Shape::Named(timestamp.to_string(), Scalar::Integer(nanos)))
}

fn channel(reader: &Reader<'_>, channel: &Place) -> ReadResult<Shape> {
    let len = reader.raw_word(channel, "qcount")?;
    let capacity = reader.raw_word(channel, "dataqsiz")?;
    let closed = if reader.raw_word(channel, "closed")? == 0 { "" } else { ", closed" };
    Ok(Shape::Named(format!("chan({len} of {capacity}{closed})"), Scalar::Integer(len.into())))
}

/// Returns the value in an interface that is not nil. Its first word leads to the type, and its second to the value.
fn interface_content(reader: &Reader<'_>, interface: &Place) -> ReadResult<Place> {
    let mut descriptor = little_endian(&reader.bytes(interface, WORD_BYTES)?);
    if interface.of_type.field("tab").is_some() {
        descriptor = little_endian(reader.memory(descriptor.wrapping_add(WORD_BYTES), WORD_BYTES)?);
    }

    let module = reader.global("runtime.firstmoduledata").ok_or(Missing::Unreadable)?;
    let offset = descriptor.wrapping_sub(reader.raw_word(&module, "types")?);
    let unknown = || Missing::Mistake("a type that reflection has made".into());
    let type_id = *reader.image.tables.index.dynamic_types.get(&offset).ok_or_else(unknown)?;

    let data = reader.raw_field(interface, "data")?;
    let content_type = reader.type_of(type_id)?;
    if is_single_pointer(reader, &content_type)? {
        Ok(data.part(0, content_type))
    } else {
        reader.at(reader.word(&data)?, type_id)
    }
}

/// Whether a value is nothing but a pointer. An interface then holds the value itself.
fn is_single_pointer(reader: &Reader<'_>, of_type: &Type) -> ReadResult<bool> {
    let inner = match &of_type.layout {
        _ if of_type.size != WORD_BYTES => return Ok(false),
        Layout::Pointer(_) | Layout::Function => return Ok(true),
        Layout::Array { element, .. } => vec![*element],
        Layout::Struct(fields) => fields.iter().map(|field| field.type_id).collect(),
        _ => return Ok(false),
    };
    for type_id in inner {
        if is_single_pointer(reader, &*reader.type_of(type_id)?)? {
            return Ok(true);
        }
    }
    Ok(false)
}
