//! Evaluates an expression of the debugger, such as `len(r.log) > 3 && r.state == Leader`, in a paused process.
//!
//! A [`Value`] is either still stored in the program, as a [`Place`] with an address and a type, or computed here. A
//! place is read only as far as the expression needs it. Its [`Shape`] hides the layout, so the same code serves a
//! slice of Go and a `Vec` of Rust. Pointers, interfaces, locks and `Some` are followed without any syntax.
//!
//! An expression without a value gives a [`Missing`]. `Missing::Mistake` means that it does not fit the program's
//! types.

use super::{Node, Operator};
use crate::code::Language;
use crate::dwarf::types::Layout;
use crate::value::text::{scalar_text, without_paths};
use crate::value::{Missing, Place, ReadResult, Reader, Scalar, Shape};
use std::cmp::Ordering;

/// The most bytes of a string that is compared.
const COMPARED_BYTES_MAX: u64 = 1 << 24;

/// The value of an expression.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    Stored(Place),
    Computed(Scalar),
}

/// Returns the variable with a name, or `None` if there is none.
pub(crate) type Lookup<'a> = &'a dyn Fn(&str) -> Option<ReadResult<Place>>;

fn mistake<T>(text: String) -> ReadResult<T> {
    Err(Missing::Mistake(text))
}

/// The optimiser of Rust also removes the names of variables, so DWARF cannot tell those from a typo.
fn unknown_variable<T>(name: &str) -> ReadResult<T> {
    mistake(format!("there is no variable `{name}` here, or it is optimised out"))
}

impl Reader<'_> {
    pub(crate) fn value_text(&self, value: &Value, depth: u32) -> ReadResult<String> {
        match value {
            Value::Stored(place) => self.text(place, depth),
            Value::Computed(scalar) => Ok(scalar_text(scalar)),
        }
    }

    pub(crate) fn evaluate(&self, node: &Node, lookup: Lookup<'_>) -> ReadResult<Value> {
        let place_of = |node: &Node| match self.evaluate(node, lookup)? {
            Value::Stored(place) => Ok(place),
            Value::Computed(scalar) => mistake(format!("{} has no parts", scalar_text(&scalar))),
        };
        Ok(match node {
            Node::Literal(scalar) => Value::Computed(scalar.clone()),
            Node::Name(name) => Value::Stored(lookup(name).unwrap_or_else(|| unknown_variable(name))?),
            Node::Field(owner, name) => Value::Stored(self.select(&place_of(owner)?, name)?),
            Node::Index(owner, key) => Value::Stored(self.index(&place_of(owner)?, &self.evaluate(key, lookup)?)?),
            Node::Len(owner) => Value::Computed(Scalar::Integer(self.len(&place_of(owner)?)?.into())),
            Node::Not(inner) => Value::Computed(Scalar::Bool(!self.is_true(inner, lookup)?)),
            Node::Binary(left, operator, right) => Value::Computed(self.combine(left, *operator, right, lookup)?),
        })
    }

    /// Evaluates a condition.
    pub(crate) fn is_true(&self, node: &Node, lookup: Lookup<'_>) -> ReadResult<bool> {
        match self.to_scalar(&self.evaluate(node, lookup)?)? {
            Scalar::Bool(is_true) => Ok(is_true),
            other => mistake(format!("expected true or false, and got {}", scalar_text(&other))),
        }
    }

    fn to_scalar(&self, value: &Value) -> ReadResult<Scalar> {
        match value {
            Value::Stored(place) => self.scalar(place),
            Value::Computed(scalar) => Ok(scalar.clone()),
        }
    }

    /// Does the same as [`content`](Self::content), and also looks into `Some` and into a struct such as `NodeId(3)`.
    fn innermost(&self, place: &Place) -> ReadResult<(Place, Shape)> {
        let (place, shape) = self.content(place)?;
        match &shape {
            Shape::Record { variant: None | Some("Some"), fields }
                if let [(name, inner)] = &fields[..]
                    && name == "0" =>
            {
                self.innermost(inner)
            }
            Shape::Record { variant: Some("None"), .. } => Ok((place, Shape::Scalar(Scalar::Nil))),
            _ => Ok((place, shape)),
        }
    }

    /// Returns a value in the form in which it is compared.
    pub(crate) fn scalar(&self, place: &Place) -> ReadResult<Scalar> {
        match self.innermost(place)? {
            (_, Shape::Scalar(scalar) | Shape::Named(_, scalar)) => Ok(scalar),
            (_, Shape::Text(list) | Shape::List(list)) if list.has_bytes() && list.len <= COMPARED_BYTES_MAX => {
                Ok(Scalar::Text(self.list_bytes(&list, list.len)?.into()))
            }
            (place, _) => {
                mistake(format!("{} cannot be compared; compare one of its parts", without_paths(place.of_type.name)))
            }
        }
    }

    /// Returns the field with a name, as `owner.name` in the source would.
    fn select(&self, owner: &Place, name: &str) -> ReadResult<Place> {
        let (owner, fields) = match self.content(owner)? {
            (_, Shape::Scalar(Scalar::Nil) | Shape::Record { variant: Some("None"), .. }) => return Err(Missing::Nil),
            (owner, Shape::Record { fields, .. }) => (owner, fields),
            // The fields of a type from the library, such as `time.Time`, are still there.
            (owner, _) if owner.of_type.field(name).is_some() => return self.raw_field(&owner, name),
            (owner, _) => (owner, Vec::new()),
        };
        if let Some((_, field)) = fields.iter().find(|(own, _)| own == name) {
            return Ok(field.clone());
        }

        // Go promotes the fields of an embedded struct. In Rust, `Some(x)` and a struct that derefs stand for their
        // content.
        let is_transparent = |own: &str| {
            own == "0" && fields.len() == 1 || owner.of_type.field(own).is_some_and(|field| field.is_embedded)
        };
        for (_, inner) in fields.iter().filter(|(own, inner)| is_transparent(own) && !self.is_same_type(inner, &owner))
        {
            match self.select(inner, name) {
                Err(Missing::Mistake(_) | Missing::Nil) => {}
                found => return found,
            }
        }

        // DWARF does not show `Deref`. So if exactly one field has a field with this name, assume that one is meant.
        if self.image.language() == Language::Rust {
            let has_field = |(_, inner): &&(String, Place)| inner.of_type.field(name).is_some();
            if let [(_, inner)] = Vec::from_iter(fields.iter().filter(has_field))[..] {
                return self.select(inner, name);
            }
        }

        let type_name = without_paths(owner.of_type.name);
        let names = Vec::from_iter(fields.iter().map(|(name, _)| name.as_str())).join(", ");
        let known = if names.is_empty() { names } else { format!("; it has {names}") };
        mistake(format!("{type_name} has no field `{name}`{known}"))
    }

    /// Whether a field leads back to the type of its owner, as in a list whose nodes embed the next one.
    fn is_same_type(&self, field: &Place, owner: &Place) -> bool {
        self.content(field).is_ok_and(|(content, _)| content.of_type.id == owner.of_type.id)
    }

    fn index(&self, owner: &Place, key: &Value) -> ReadResult<Place> {
        let key = self.to_scalar(key)?;
        match self.innermost(owner)? {
            (_, Shape::Text(list) | Shape::List(list)) => {
                let Scalar::Integer(index) = key else { return mistake(format!("{} is no index", scalar_text(&key))) };
                list.get(index.try_into().map_err(|_| Missing::OutOfRange)?)
            }
            (map, Shape::Map(len)) => {
                if let Some(found) = self.try_search(&map, len, &key) {
                    return found;
                }
                for (own_key, value) in self.entries(&map)? {
                    if order(&self.scalar(&own_key)?, &key)? == Some(Ordering::Equal) {
                        return Ok(value);
                    }
                }
                Err(Missing::NoSuchKey)
            }
            (_, Shape::Scalar(Scalar::Nil)) => Err(Missing::Nil),
            (other, _) => mistake(format!("{} has no elements", without_paths(other.of_type.name))),
        }
    }

    fn len(&self, owner: &Place) -> ReadResult<u64> {
        match self.innermost(owner)? {
            (_, Shape::Text(list) | Shape::List(list)) => Ok(list.len),
            (_, Shape::Map(len)) => Ok(len),
            (_, Shape::Scalar(Scalar::Nil)) => Ok(0),
            (other, _) => mistake(format!("{} has no length", without_paths(other.of_type.name))),
        }
    }

    fn combine(&self, left: &Node, operator: Operator, right: &Node, lookup: Lookup<'_>) -> ReadResult<Scalar> {
        let scalar_of = |node: &Node| self.to_scalar(&self.evaluate(node, lookup)?);
        let is_ordered =
            |wanted: fn(Ordering) -> bool| Ok(order(&scalar_of(left)?, &scalar_of(right)?)?.is_some_and(wanted));
        let calculate = |calculation: fn(i128, i128) -> Option<i128>| match (scalar_of(left)?, scalar_of(right)?) {
            (Scalar::Integer(left), Scalar::Integer(right)) => {
                calculation(left, right).map(Scalar::Integer).ok_or(Missing::OutOfRange)
            }
            _ => mistake("only integers can be calculated with".into()),
        };
        Ok(Scalar::Bool(match operator {
            Operator::Or => self.is_true(left, lookup)? || self.is_true(right, lookup)?,
            Operator::And => self.is_true(left, lookup)? && self.is_true(right, lookup)?,
            Operator::Equal => self.are_equal(left, right, lookup)?,
            Operator::NotEqual => !self.are_equal(left, right, lookup)?,
            Operator::Less => is_ordered(Ordering::is_lt)?,
            Operator::LessOrEqual => is_ordered(Ordering::is_le)?,
            Operator::Greater => is_ordered(Ordering::is_gt)?,
            Operator::GreaterOrEqual => is_ordered(Ordering::is_ge)?,
            Operator::Add => return calculate(i128::checked_add),
            Operator::Subtract => return calculate(i128::checked_sub),
            Operator::Multiply => return calculate(i128::checked_mul),
            Operator::Divide => return calculate(i128::checked_div),
            Operator::Remainder => return calculate(i128::checked_rem),
        }))
    }

    fn are_equal(&self, left: &Node, right: &Node, lookup: Lookup<'_>) -> ReadResult<bool> {
        // If either side is `nil`, or a name that is no variable, the type of the other side gives its meaning.
        for (one, other) in [(left, right), (right, left)] {
            let constant_name = match other {
                Node::Name(name) if lookup(name).is_none() => Some(name),
                // A constant of another package in Go, such as `raft.Leader`.
                Node::Field(package, name) if matches!(&**package, Node::Name(package) if lookup(package).is_none()) => {
                    Some(name)
                }
                _ => None,
            };
            let is_nil = *other == Node::Literal(Scalar::Nil);
            if (constant_name.is_some() || is_nil)
                && let Value::Stored(place) = self.evaluate(one, lookup)?
            {
                return match constant_name {
                    Some(name) => self.is_named(&place, name),
                    None => self.is_nil(&place),
                };
            }
        }

        let left = self.to_scalar(&self.evaluate(left, lookup)?)?;
        let right = self.to_scalar(&self.evaluate(right, lookup)?)?;
        Ok(order(&left, &right)? == Some(Ordering::Equal))
    }

    /// As in Go, an interface that holds a nil pointer is not nil.
    fn is_nil(&self, place: &Place) -> ReadResult<bool> {
        if matches!(self.shape(place)?, Shape::Dynamic(_)) {
            return Ok(false);
        }
        let (_, shape) = self.content(place)?;
        Ok(matches!(shape, Shape::Scalar(Scalar::Nil) | Shape::Record { variant: Some("None"), .. }))
    }

    /// Whether a value is a constant or a variant of its type. A name that the type lacks is a mistake.
    fn is_named(&self, place: &Place, name: &str) -> ReadResult<bool> {
        let (place, shape) = if name == "Some" { self.content(place)? } else { self.innermost(place)? };
        let constants = self.image.tables.index.constants.get(&place.of_type.id).into_iter().flatten();
        let names: Vec<&str> = match &place.of_type.layout {
            Layout::Enumeration(variants) => variants.iter().map(|(name, _)| *name).collect(),
            Layout::Variants { variants, .. } => variants.iter().map(|variant| variant.field.name).collect(),
            _ => constants.clone().map(|(name, _)| name.as_str()).collect(),
        };

        match shape {
            Shape::Scalar(Scalar::Nil) => Ok(false),
            _ if names.is_empty() => unknown_variable(name),
            _ if !names.contains(&name) => mistake(format!(
                "{} has no value `{name}`; it has {}",
                without_paths(place.of_type.name),
                names.join(", ")
            )),
            // Several constants of Go can have one value.
            Shape::Named(own_name, scalar) => {
                let has_its_value =
                    |(constant, value): &(String, i64)| constant == name && scalar == Scalar::Integer((*value).into());
                Ok(own_name == name || constants.into_iter().any(has_its_value))
            }
            Shape::Record { variant, .. } => Ok(variant == Some(name)),
            _ => Ok(false),
        }
    }
}

/// Compares two values of one kind. Nil has no order with any value but itself.
fn order(left: &Scalar, right: &Scalar) -> ReadResult<Option<Ordering>> {
    match (left, right) {
        _ if std::mem::discriminant(left) == std::mem::discriminant(right) => Ok(left.partial_cmp(right)),
        (Scalar::Nil, _) | (_, Scalar::Nil) => Ok(None),
        (Scalar::Float(left), Scalar::Integer(right)) => Ok(left.partial_cmp(&(*right as f64))),
        (Scalar::Integer(left), Scalar::Float(right)) => Ok((*left as f64).partial_cmp(right)),
        _ => mistake(format!("{} cannot be compared with {}", scalar_text(left), scalar_text(right))),
    }
}
