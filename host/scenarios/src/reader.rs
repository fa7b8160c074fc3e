//! Reads the values of a TOML file into any type, as a serde `Deserializer` with error messages for people.
//!
//! serde would say "invalid type: integer, expected a sequence". This reader names the key, and the *form* that its
//! value must have:
//!
//! ```text
//! disk.rot is 7; expected a list in [brackets] in which each item is a text in quotation marks
//! ```
//!
//! The Rust types are the only description of a file, so a new key needs no code here. But serde cannot say what the
//! items of a list must be. So the reader offers the type a list with a *probe*, a value that no key accepts, and takes
//! the form from the error.

mod error;
mod form;
#[cfg(test)]
mod tests;

pub(crate) use error::{ErrorKind, PathPart, ValueError};
pub(crate) use form::{TableSchema, table_schemas};

use crate::Mistake;
use form::{Form, probe};
use serde::de::value::StrDeserializer;
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use toml::{Table, Value};

/// Reads a file.
///
/// # Errors
/// The first mistake, with its place.
pub fn read_file<T: DeserializeOwned>(file: &str, text: &str) -> Result<T, Mistake> {
    read_table(file, text, parse(file, text)?)
}

/// Whether a field with this key is only for raftbox itself. No file has such a key, and no message names it.
pub(crate) fn is_internal_key(key: &str) -> bool {
    key.starts_with('_')
}

/// Parses the text of a file.
pub(crate) fn parse(file: &str, text: &str) -> Result<Table, Mistake> {
    text.parse().map_err(|error| Mistake::of_syntax(file, text, &error))
}

/// Reads the table that was parsed from a file.
pub(crate) fn read_table<T: DeserializeOwned>(file: &str, text: &str, table: Table) -> Result<T, Mistake> {
    read(&table.into())
        .map_err(|error| Mistake::at(file, text, error.offset(text, &[]), error.describe(&table_schemas::<T>())))
}

/// Reads a value.
pub(crate) fn read<T: DeserializeOwned>(value: &Value) -> Result<T, ValueError> {
    T::deserialize(Reader(value))
}

/// The deserializer of one TOML value.
struct Reader<'a>(&'a Value);

/// Defines the methods for whole numbers.
macro_rules! numbers {
    ($($method:ident: $type:ty,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
            visitor.visit_i64(self.number(<$type>::MIN as i64, i64::try_from(<$type>::MAX).unwrap_or(i64::MAX))?)
        }
    )*};
}

impl Reader<'_> {
    /// Returns the value, if it is a whole number from `min` to `max`.
    fn number(&self, min: i64, max: i64) -> Result<i64, ValueError> {
        let form = match self.0.as_integer() {
            Some(number) if (min..=max).contains(&number) => return Ok(number),
            Some(number) if number > max || min < 0 => format!("a whole number from {min} to {max}"),
            _ if min < 0 => "a whole number".into(),
            _ => "a whole number from 0".into(),
        };
        Err(Form::Value(form).into())
    }
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = ValueError;

    /// Reads a type whose own visitor says what it expects.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match self.0 {
            Value::String(text) => visitor.visit_str(text),
            Value::Integer(number) => visitor.visit_i64(*number),
            Value::Boolean(switch) => visitor.visit_bool(*switch),
            Value::Array(items) => visitor.visit_seq(Items::new(items)),
            Value::Table(table) => visitor.visit_map(Entries::new(table)),
            Value::Float(_) | Value::Datetime(_) => Err(Form::expected(&visitor).into()),
        }
    }

    numbers! {
        deserialize_u8: u8, deserialize_u16: u16, deserialize_u32: u32, deserialize_u64: u64,
        deserialize_i32: i32, deserialize_i64: i64,
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_bool(self.0.as_bool().ok_or_else(|| Form::expected(&"true or false"))?)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_str(self.0.as_str().ok_or_else(|| Form::expected(&"a text in quotation marks"))?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_some(self)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        visitor.visit_unit()
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match self.0 {
            Value::Array(items) => visitor.visit_seq(Items::new(items)),
            _ => Err(Form::List { len: None, item: probe_item_form(visitor) }.into()),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, ValueError> {
        match self.0 {
            Value::Array(items) if items.len() == len => visitor.visit_seq(Items::new(items)),
            _ => Err(Form::List { len: Some(len), item: probe_item_form(visitor) }.into()),
        }
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        match self.0 {
            Value::Array(items) if items.len() == len => visitor.visit_seq(Items::new(items)),
            _ => Err(Form::expected(&visitor).into()),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        if let Value::Table(table) = self.0 {
            return visitor.visit_map(Entries::new(table));
        }
        let probe_table = Table::from_iter([(String::new(), probe())]);
        let probe_error = visitor.visit_map(Entries::new(&probe_table)).err();
        Err(Form::Map(Form::from_probe_error(probe_error)).into())
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        let table = self.0.as_table().ok_or(Form::Table(keys))?;
        if let Some((key, value)) = table.iter().find(|(key, _)| is_internal_key(key)) {
            return Err(ValueError::from(ErrorKind::UnknownKey(keys)).under(key, value));
        }
        visitor.visit_map(Entries::new(table))
    }

    serde::forward_to_deserialize_any! {
        i8 i16 f32 f64 char str bytes byte_buf unit unit_struct newtype_struct enum identifier
    }
}

/// Returns the form that the visitor of a list expects of its first item.
fn probe_item_form<'de, V: Visitor<'de>>(visitor: V) -> Box<Form> {
    Form::from_probe_error(visitor.visit_seq(Items::new(&[probe()])).err())
}

/// Hands the items of a list to serde.
struct Items<'a> {
    items: &'a [Value],
    next_index: usize,
}

impl<'a> Items<'a> {
    fn new(items: &'a [Value]) -> Self {
        Self { items, next_index: 0 }
    }
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = ValueError;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ValueError> {
        let index = self.next_index;
        let Some(item) = self.items.get(index) else { return Ok(None) };
        self.next_index += 1;
        seed.deserialize(Reader(item)).map(Some).map_err(|error| error.within(PathPart::Item(index), item))
    }
}

/// Hands the entries of a table to serde.
struct Entries<'a> {
    remaining: toml::map::Iter<'a, String, Value>,
    /// The entry whose key was read last.
    current: Option<(&'a String, &'a Value)>,
}

impl<'a> Entries<'a> {
    fn new(table: &'a Table) -> Self {
        Self { remaining: table.iter(), current: None }
    }
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = ValueError;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, ValueError> {
        self.current = self.remaining.next();
        let Some((key, value)) = self.current else { return Ok(None) };
        seed.deserialize(StrDeserializer::<ValueError>::new(key)).map(Some).map_err(|error| error.under(key, value))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, ValueError> {
        let (key, value) = self.current.expect("serde reads a key before its value");
        seed.deserialize(Reader(value)).map_err(|error| error.under(key, value))
    }
}
