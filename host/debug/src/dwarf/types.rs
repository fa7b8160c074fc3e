//! Reads the types of a program in Go or Rust from its DWARF, so that the debugger can decode its values.
//!
//! DWARF is a tree of *entries*, and each type is one. A [`Type`] refers to others by the IDs of their entries, and
//! those are parsed only on demand. So it can contain a pointer to itself.

use super::lines::Line;
use super::{Dwarf, Entry, EntryId};
use gimli::{DwAt, DwAte, constants};
use std::sync::Arc;

// The attributes that Go adds.
const GO_KIND: DwAt = DwAt(0x2900);
const GO_EMBEDDED_FIELD: DwAt = DwAt(0x2903);

#[derive(Clone, Debug)]
pub(crate) struct Type {
    pub(crate) id: EntryId,
    /// A name in Go has the path of its package. One in Rust has paths only in its generic arguments.
    pub(crate) name: &'static str,
    pub(crate) size: u64,
    pub(crate) alignment: u64,
    pub(crate) layout: Layout,
    /// Its `reflect.Kind`, in Go.
    pub(crate) go_kind: u64,
    /// Its generic arguments, in Rust.
    pub(crate) arguments: Vec<EntryId>,
}

#[derive(Clone, Debug)]
pub(crate) enum Layout {
    Bool,
    Signed,
    Unsigned,
    Float,
    Complex,
    Char,
    /// A pointer without a target is Go's `unsafe.Pointer`, or a similar one.
    Pointer(Option<EntryId>),
    Function,
    Array {
        element: EntryId,
        count: u64,
    },
    Struct(Vec<Field>),
    /// An enum of Rust without data: the name and the value of each variant.
    Enumeration(Vec<(&'static str, u64)>),
    /// An enum of Rust with data, or the state of an `async` function. One with a single variant has no discriminant.
    Variants {
        discriminant: Option<Field>,
        variants: Vec<Variant>,
    },
    Unknown,
}

#[derive(Clone, Debug)]
pub(crate) struct Field {
    pub(crate) name: &'static str,
    pub(crate) offset: u64,
    pub(crate) type_id: EntryId,
    /// Whether Go promotes its fields to the struct around it.
    pub(crate) is_embedded: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Variant {
    /// `None` for the variant that has all other values of the discriminant.
    pub(crate) discriminant: Option<u64>,
    /// A struct with the name and the fields of the variant.
    pub(crate) field: Field,
    /// The `await` at which an `async` function waits in this state.
    pub(crate) line: Option<Line>,
}

impl Type {
    pub(crate) fn fields(&self) -> &[Field] {
        if let Layout::Struct(fields) = &self.layout { fields } else { &[] }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&Field> {
        self.fields().iter().find(|field| field.name == name)
    }
}

impl Dwarf {
    pub(crate) fn type_of(&self, id: EntryId) -> Option<Arc<Type>> {
        self.types.get_or_parse(id, || self.parse_type(&self.entry(id)?))
    }

    fn parse_type(&self, entry: &Entry<'_>) -> Option<Type> {
        let name = entry.name().unwrap_or_default();
        let go_kind = entry.number(GO_KIND).unwrap_or(0);
        if entry.tag() == constants::DW_TAG_typedef {
            let target = Arc::unwrap_or_clone(self.type_of(entry.type_id()?)?);
            // The parameters of a generic function in Go have names such as `.param0`.
            let is_named = !name.starts_with('.');
            let go_kind = if go_kind == 0 { target.go_kind } else { go_kind };
            return Some(if is_named { Type { id: entry.id(), name, go_kind, ..target } } else { target });
        }

        let children = entry.children();
        let layout = parse_layout(entry, &children).unwrap_or(Layout::Unknown);
        let size = match layout {
            Layout::Pointer(_) | Layout::Function => self.language.pointer_bytes(),
            Layout::Array { element, count } => self.type_of(element)?.size.checked_mul(count)?,
            _ => entry.number(constants::DW_AT_byte_size).unwrap_or(0),
        };
        let arguments = with_tag(&children, constants::DW_TAG_template_type_parameter).filter_map(Entry::type_id);
        let alignment = entry.number(constants::DW_AT_alignment).unwrap_or(1);
        Some(Type { id: entry.id(), name, size, alignment, layout, go_kind, arguments: arguments.collect() })
    }
}

fn with_tag<'a, 'b>(entries: &'a [Entry<'b>], tag: gimli::DwTag) -> impl Iterator<Item = &'a Entry<'b>> {
    entries.iter().filter(move |entry| entry.tag() == tag)
}

fn parse_layout(entry: &Entry<'_>, children: &[Entry<'_>]) -> Option<Layout> {
    Some(match entry.tag() {
        constants::DW_TAG_base_type => match DwAte(entry.number(constants::DW_AT_encoding)?.try_into().ok()?) {
            constants::DW_ATE_boolean => Layout::Bool,
            constants::DW_ATE_signed | constants::DW_ATE_signed_char => Layout::Signed,
            constants::DW_ATE_unsigned | constants::DW_ATE_unsigned_char => Layout::Unsigned,
            constants::DW_ATE_float => Layout::Float,
            constants::DW_ATE_complex_float => Layout::Complex,
            constants::DW_ATE_UTF => Layout::Char,
            _ => Layout::Unknown,
        },
        constants::DW_TAG_pointer_type => Layout::Pointer(entry.type_id()),
        constants::DW_TAG_subroutine_type => Layout::Function,
        constants::DW_TAG_array_type => {
            let range = with_tag(children, constants::DW_TAG_subrange_type).next()?;
            Layout::Array { element: entry.type_id()?, count: range.number(constants::DW_AT_count)? }
        }
        constants::DW_TAG_enumeration_type => {
            let enumerators = with_tag(children, constants::DW_TAG_enumerator);
            let named_value = |item: &Entry<'_>| item.name().zip(item.number(constants::DW_AT_const_value));
            Layout::Enumeration(enumerators.filter_map(named_value).collect())
        }
        constants::DW_TAG_structure_type | constants::DW_TAG_union_type => {
            match with_tag(children, constants::DW_TAG_variant_part).next() {
                Some(part) => parse_variants(&part.children()),
                None => Layout::Struct(with_tag(children, constants::DW_TAG_member).filter_map(parse_field).collect()),
            }
        }
        _ => Layout::Unknown,
    })
}

fn parse_field(member: &Entry<'_>) -> Option<Field> {
    Some(Field {
        name: member.name().unwrap_or_default(),
        offset: member.number(constants::DW_AT_data_member_location).unwrap_or(0),
        type_id: member.type_id()?,
        is_embedded: member.number(GO_EMBEDDED_FIELD) == Some(1),
    })
}

fn parse_variants(entries: &[Entry<'_>]) -> Layout {
    let parse_variant = |variant: &Entry<'_>| {
        let member = variant.children().into_iter().next()?;
        let line = member.number(constants::DW_AT_decl_file).zip(member.number(constants::DW_AT_decl_line));
        Some(Variant {
            discriminant: variant.number(constants::DW_AT_discr_value),
            field: parse_field(&member)?,
            line: line.map(|(file, number)| member.unit.lines().line(file, number)),
        })
    };
    Layout::Variants {
        discriminant: with_tag(entries, constants::DW_TAG_member).find_map(parse_field),
        variants: with_tag(entries, constants::DW_TAG_variant).filter_map(parse_variant).collect(),
    }
}
