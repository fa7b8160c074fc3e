//! Reads values for the debugger from the memory of a paused process in Go or Rust. It runs no code of the program.
//!
//! A [`Place`] is a type with its storage. Its [`Shape`] is its meaning in the source: a `Vec` is a list, and no struct
//! with a pointer. Expressions and texts work on shapes, and so on both languages. A [`Reader`] finds them:
//!
//! ```text
//! place                            shape
//! Arc<Mutex<Vec<u8>>> at 0x100     Wrapper, Wrapper, ..., and at last a List
//! map[string]int at 0x200          Map, with its number of entries
//! ```
//!
//! The program owns the memory, so each read is checked, and each walk has a limit.
//!
//! | file | contents |
//! |---|---|
//! | `go`, `rust` | the shapes of each language's own types |
//! | `repeats` | quotes a string, and shortens long runs of one character |
//! | `maps` | reads the entries of a map, or finds one key |
//! | `go_maps`, `go_hash`, `rust_maps` | do that for each language |
//! | `text` | writes a value as the source would |

mod go;
mod go_hash;
mod go_maps;
pub(crate) mod maps;
mod repeats;
mod rust;
mod rust_maps;
pub(crate) mod text;

use crate::code::Language;
use crate::dwarf::EntryId;
use crate::dwarf::location::{Location, little_endian};
use crate::dwarf::types::{Field, Layout, Type};
use crate::heap::Heap;
use crate::image::Image;
use crate::moment::Moment;
use std::borrow::Cow;
use std::cell::RefCell;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

/// The most entries that are read from a map.
pub(crate) const ENTRIES_MAX: u64 = 100_000;
/// The most pointers and wrappers that are followed in a row.
const WRAPPERS_MAX: usize = 32;

/// The reason why there is no value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Missing {
    OptimisedOut,
    NotYetSet,
    /// The variable of an `async` body was set before an `.await`, and the compiler has not kept it.
    LostAtAwait,
    /// A pointer on the way to it has outlived its target.
    Freed,
    /// A pointer on the way to it is nil, or an option is `None`.
    Nil,
    /// Its address is outside the memory, or its bytes are no value of its type.
    Unreadable,
    NoSuchKey,
    OutOfRange,
    TooLarge,
    /// The expression does not fit the variables or their types. The text says why.
    Mistake(String),
}

impl Missing {
    /// Whether the debugger cannot know the value. In the other cases, the program itself has none.
    pub(crate) fn is_unknown(&self) -> bool {
        matches!(self, Self::Mistake(_) | Self::OptimisedOut | Self::NotYetSet | Self::LostAtAwait | Self::Freed)
    }
}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OptimisedOut => f.write_str("optimised out"),
            Self::NotYetSet => f.write_str("not yet set"),
            Self::LostAtAwait => f.write_str("not kept across .await"),
            Self::Freed => f.write_str("moved or dropped"),
            Self::Nil => f.write_str("unreachable, because a pointer on the way is nil or None"),
            Self::Unreadable => f.write_str("unreadable"),
            Self::NoSuchKey => f.write_str("no such key"),
            Self::OutOfRange => f.write_str("out of range"),
            Self::TooLarge => write!(f, "more than {ENTRIES_MAX} entries"),
            Self::Mistake(text) => f.write_str(text),
        }
    }
}

pub(crate) type ReadResult<T> = Result<T, Missing>;

/// A value that has not been read yet.
#[derive(Clone, Debug)]
pub(crate) struct Place {
    pub(crate) of_type: Arc<Type>,
    pub(crate) location: Location,
    /// A moment since which its bytes have not changed, if it lies in an immutable variable of Rust.
    pub(crate) constant_since: Option<Moment>,
}

impl Place {
    pub(crate) fn new(of_type: Arc<Type>, location: Location) -> Self {
        Self { of_type, location, constant_since: None }
    }

    /// Returns the name of its type without the generic arguments of Rust.
    fn bare_type_name(&self) -> &'static str {
        self.of_type.name.split('<').next().unwrap_or_default()
    }

    pub(crate) fn address(&self) -> Option<u64> {
        if let Location::Memory(address) = self.location { Some(address) } else { None }
    }

    /// Returns the value of another type that lies at an offset in this one.
    pub(crate) fn part(&self, offset: u64, of_type: Arc<Type>) -> Self {
        let location = match &self.location {
            Location::Memory(address) => Location::Memory(address.wrapping_add(offset)),
            Location::Bytes(bytes) => Location::Bytes(
                usize::try_from(offset).ok().and_then(|start| bytes.get(start..)).unwrap_or(&[]).to_vec(),
            ),
        };
        // The content of a cell can change in an immutable variable too.
        let constant_since = self.constant_since.filter(|_| !self.of_type.name.starts_with("UnsafeCell<"));
        Self { of_type, location, constant_since }
    }
}

/// A value without parts.
#[derive(Clone, Debug, PartialEq, PartialOrd)]
pub(crate) enum Scalar {
    Nil,
    Bool(bool),
    Integer(i128),
    Float(f64),
    Text(Vec<u8>),
}

/// The elements of an array, a slice or a ring buffer.
#[derive(Clone, Debug)]
pub(crate) struct List {
    /// The first element of the storage.
    first: Place,
    pub(crate) len: u64,
    /// For a ring buffer: the index of its first element in the storage, and the capacity.
    ring: Option<(u64, u64)>,
}

impl List {
    pub(crate) fn get(&self, index: u64) -> ReadResult<Place> {
        if index >= self.len {
            return Err(Missing::OutOfRange);
        }
        let slot = self.ring.map_or(index, |(head, capacity)| head.wrapping_add(index) % capacity.max(1));
        Ok(self.first.part(slot.wrapping_mul(self.first.of_type.size), Arc::clone(&self.first.of_type)))
    }

    pub(crate) fn has_bytes(&self) -> bool {
        self.ring.is_none() && self.first.of_type.size == 1 && matches!(self.first.of_type.layout, Layout::Unsigned)
    }
}

/// The meaning of a value in the source.
#[derive(Clone, Debug)]
pub(crate) enum Shape {
    Scalar(Scalar),
    /// A number that reads as this text: a constant, a variant, a character, a duration.
    Named(String, Scalar),
    /// A string.
    Text(List),
    List(List),
    /// A map or a set with this number of entries. [`Reader::entries`] reads them.
    Map(u64),
    /// A struct, a tuple, or a variant with its name.
    Record {
        variant: Option<&'static str>,
        fields: Vec<(String, Place)>,
    },
    /// A pointer or a container that stands for its content, such as `Arc` and `Mutex`.
    Wrapper(Place),
    /// The content of an interface.
    Dynamic(Place),
    /// A value that has only this description.
    Opaque(String),
}

/// Reads the memory of one process by the types in the DWARF of its program, the `image`.
pub(crate) struct Reader<'a> {
    pub(crate) image: &'a Image,
    memory: &'a [u8],
    heap: &'a Heap,
    /// The bytes of memory that it has read, in that order.
    pub(crate) reads: RefCell<Vec<Range<u64>>>,
}

impl<'a> Reader<'a> {
    pub(crate) fn new(image: &'a Image, memory: &'a [u8], heap: &'a Heap) -> Self {
        Self { image, memory, heap, reads: RefCell::default() }
    }

    pub(crate) fn type_of(&self, id: EntryId) -> ReadResult<Arc<Type>> {
        self.image.dwarf.type_of(id).ok_or(Missing::Unreadable)
    }

    pub(crate) fn at(&self, address: u64, type_id: EntryId) -> ReadResult<Place> {
        Ok(Place::new(self.type_of(type_id)?, Location::Memory(address)))
    }

    /// Returns a variable with a fixed address.
    pub(crate) fn global(&self, name: &str) -> Option<Place> {
        let [global] = self.image.tables.index.globals.get(name)?[..] else { return None };
        self.at(global.address, global.type_id).ok()
    }

    pub(crate) fn memory(&self, address: u64, size: u64) -> ReadResult<&'a [u8]> {
        let range = usize::try_from(address).ok().zip(usize::try_from(size).ok());
        let bytes = range.and_then(|(start, size)| self.memory.get(start..)?.get(..size)).ok_or(Missing::Unreadable)?;
        self.reads.borrow_mut().push(address..address + size);
        Ok(bytes)
    }

    /// Returns the first bytes of a place.
    pub(crate) fn bytes(&self, place: &Place, size: u64) -> ReadResult<Cow<'a, [u8]>> {
        match &place.location {
            Location::Memory(address) => self.memory(*address, size).map(Cow::Borrowed),
            Location::Bytes(bytes) => {
                let wanted =
                    usize::try_from(size).ok().and_then(|size| bytes.get(..size)).ok_or(Missing::OptimisedOut)?;
                wanted.iter().copied().collect::<Option<Vec<u8>>>().map(Cow::Owned).ok_or(Missing::OptimisedOut)
            }
        }
    }

    /// Returns the first bytes of a list of bytes.
    pub(crate) fn list_bytes(&self, list: &List, most: u64) -> ReadResult<Cow<'a, [u8]>> {
        if list.len == 0 { Ok(Cow::Borrowed(&[])) } else { self.bytes(&list.first, list.len.min(most)) }
    }

    /// Reads a number or a pointer of at most 8 bytes, also one inside structs with a single field.
    pub(crate) fn word(&self, place: &Place) -> ReadResult<u64> {
        Ok(little_endian(&self.bytes(place, place.of_type.size.min(8))?))
    }

    pub(crate) fn member(&self, place: &Place, field: &Field) -> ReadResult<Place> {
        Ok(place.part(field.offset, self.type_of(field.type_id)?))
    }

    /// Follows the names of fields as the compiler has laid them out, such as `buf.inner.ptr`.
    pub(crate) fn raw_field(&self, place: &Place, path: &str) -> ReadResult<Place> {
        let mut current = place.clone();
        for name in path.split('.') {
            let mistake =
                || Missing::Mistake(format!("the debugger does not know this layout of {}", place.of_type.name));
            current = self.member(&current, current.of_type.field(name).ok_or_else(mistake)?)?;
        }
        Ok(current)
    }

    pub(crate) fn raw_word(&self, place: &Place, path: &str) -> ReadResult<u64> {
        self.word(&self.raw_field(place, path)?)
    }

    /// Reads a pointer, unless it has outlived its target.
    fn address_in(&self, pointer: &Place) -> ReadResult<u64> {
        let address = self.word(pointer)?;
        if self.heap.is_dangling(address, pointer.constant_since) { Err(Missing::Freed) } else { Ok(address) }
    }

    /// Returns the target of a plain pointer.
    pub(crate) fn target(&self, pointer: &Place) -> ReadResult<Place> {
        let Layout::Pointer(Some(target)) = pointer.of_type.layout else { return Err(Missing::Unreadable) };
        match self.address_in(pointer)? {
            0 => Err(Missing::Nil),
            address => self.at(address, target),
        }
    }

    /// Returns `len` elements from the target of a plain pointer on.
    fn list(&self, pointer: &Place, len: u64) -> ReadResult<List> {
        let Layout::Pointer(Some(element)) = pointer.of_type.layout else { return Err(Missing::Unreadable) };
        self.list_behind(pointer, element, len)
    }

    /// Does the same for a pointer of another type. The pointer of an empty list needs no target.
    fn list_behind(&self, pointer: &Place, element: EntryId, len: u64) -> ReadResult<List> {
        let address = if len == 0 { self.word(pointer)? } else { self.address_in(pointer)? };
        self.list_at(address, element, len)
    }

    fn list_at(&self, address: u64, element: EntryId, len: u64) -> ReadResult<List> {
        let first = self.at(address, element)?;
        let end = len.checked_mul(first.of_type.size).and_then(|size| size.checked_add(address));
        let fits = len == 0 || end.is_some_and(|end| end <= self.memory.len() as u64);
        if fits { Ok(List { first, len, ring: None }) } else { Err(Missing::Unreadable) }
    }

    pub(crate) fn shape(&self, place: &Place) -> ReadResult<Shape> {
        let own_shape = match self.image.language() {
            Language::Go => go::shape(self, place)?,
            Language::Rust => rust::shape(self, place)?,
        };
        own_shape.map_or_else(|| self.plain_shape(place), Ok)
    }

    /// Follows pointers, wrappers and interfaces. Returns the value behind them with its shape.
    pub(crate) fn content(&self, place: &Place) -> ReadResult<(Place, Shape)> {
        let mut current = place.clone();
        for _ in 0..WRAPPERS_MAX {
            match self.shape(&current)? {
                Shape::Wrapper(inner) | Shape::Dynamic(inner) => current = inner,
                shape => return Ok((current, shape)),
            }
        }
        Err(Missing::Unreadable)
    }

    /// Returns the shape that the layout of a type has in both languages.
    fn plain_shape(&self, place: &Place) -> ReadResult<Shape> {
        Ok(match &place.of_type.layout {
            _ if place.of_type.name == "()" => Shape::Opaque("()".into()),
            Layout::Bool => Shape::Scalar(Scalar::Bool(self.word(place)? & 1 == 1)),
            Layout::Signed | Layout::Unsigned => Shape::Scalar(Scalar::Integer(self.integer(place)?)),
            Layout::Float => Shape::Scalar(Scalar::Float(float(&self.bytes(place, place.of_type.size)?))),
            Layout::Complex => {
                let bytes = self.bytes(place, place.of_type.size)?;
                let (real, imaginary) = bytes.split_at(bytes.len() / 2);
                Shape::Opaque(format!("({}{:+}i)", float(real), float(imaginary)))
            }
            Layout::Char => {
                let letter =
                    u32::try_from(self.word(place)?).ok().and_then(char::from_u32).ok_or(Missing::Unreadable)?;
                Shape::Named(format!("{letter:?}"), Scalar::Text(letter.to_string().into()))
            }
            Layout::Enumeration(variants) => {
                let value = self.word(place)?;
                let is_chosen = |(_, own): &&(&str, u64)| has_value(*own, value, place.of_type.size);
                let (name, _) = variants.iter().find(is_chosen).ok_or(Missing::Unreadable)?;
                Shape::Named((*name).into(), Scalar::Integer(value.into()))
            }
            Layout::Pointer(_) | Layout::Function if self.word(place)? == 0 => Shape::Scalar(Scalar::Nil),
            Layout::Pointer(Some(_)) => Shape::Wrapper(self.target(place)?),
            Layout::Pointer(None) | Layout::Function => Shape::Opaque(format!("{:#x}", self.word(place)?)),
            Layout::Array { element, count } => {
                Shape::List(List { first: place.part(0, self.type_of(*element)?), len: *count, ring: None })
            }
            Layout::Struct(_) => Shape::Record { variant: None, fields: self.fields(place)? },
            Layout::Variants { .. } => {
                let variant = self.active_variant(place)?;
                let content = self.member(place, &variant.field)?;
                Shape::Record { variant: Some(content.of_type.name), fields: self.fields(&content)? }
            }
            Layout::Unknown => Shape::Opaque(format!("<{}>", place.of_type.name)),
        })
    }

    /// Returns the fields of a struct, without those that raftbox has added. Those of a tuple have numbers as names.
    fn fields(&self, place: &Place) -> ReadResult<Vec<(String, Place)>> {
        let mut fields = Vec::new();
        for field in place.of_type.fields().iter().filter(|field| field.name != "_" && !is_added_by_raftbox(field.name))
        {
            let number = field.name.strip_prefix("__").filter(|number| number.parse::<u32>().is_ok());
            fields.push((number.unwrap_or(field.name).into(), self.member(place, field)?));
        }
        Ok(fields)
    }

    fn integer(&self, place: &Place) -> ReadResult<i128> {
        let bytes = self.bytes(place, place.of_type.size.min(16))?;
        let is_negative =
            matches!(place.of_type.layout, Layout::Signed) && bytes.last().is_some_and(|last| *last >= 0x80);
        let mut widened = [if is_negative { 0xff } else { 0 }; 16];
        widened[..bytes.len()].copy_from_slice(&bytes);
        Ok(i128::from_le_bytes(widened))
    }
}

/// Whether a field or a variable belongs to a tap, the code that raftbox adds to a Raft library.
pub(crate) fn is_added_by_raftbox(name: &str) -> bool {
    name.starts_with("raftbox")
}

/// Compares a constant of DWARF, which can have a sign, with a number of some bytes from memory.
fn has_value(constant: u64, value: u64, size: u64) -> bool {
    let mask = u64::MAX >> (64 - 8 * size.clamp(1, 8));
    constant & mask == value & mask
}

fn float(bytes: &[u8]) -> f64 {
    match <[u8; 4]>::try_from(bytes) {
        // Convert through text, so that the `f32` 0.1 prints as 0.1, and not as 0.10000000149011612.
        Ok(narrow) => f32::from_le_bytes(narrow).to_string().parse().unwrap_or(f64::NAN),
        Err(_) => f64::from_bits(little_endian(bytes)),
    }
}
