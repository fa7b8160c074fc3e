//! Reads the values of a TOML file into any type. It words each mistake itself, with the key and its right form.
//!
//! The types are the only description of a file, so a new key needs no code here. To learn the form of a key, the reader offers it a
//! value that no key takes, and looks at the refusal.

mod form;
mod misfit;
#[cfg(test)]
mod tests;

pub(crate) use form::tables;
pub(crate) use misfit::{Kind, Misfit, Part};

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

/// Parses the text of a file.
pub(crate) fn parse(file: &str, text: &str) -> Result<Table, Mistake> {
    text.parse().map_err(|error| Mistake::of_syntax(file, text, &error))
}

/// Reads the table that was parsed from a file.
pub(crate) fn read_table<T: DeserializeOwned>(file: &str, text: &str, table: Table) -> Result<T, Mistake> {
    read(&table.into())
        .map_err(|misfit| Mistake::at(file, text, misfit.offset(text, &[]), misfit.describe(&tables::<T>())))
}

/// Reads a value.
pub(crate) fn read<T: DeserializeOwned>(value: &Value) -> Result<T, Misfit> {
    T::deserialize(Reader(value))
}

struct Reader<'a>(&'a Value);

/// Defines the methods for whole numbers.
macro_rules! numbers {
    ($($method:ident: $type:ty,)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
            visitor.visit_i64(self.number(<$type>::MIN as i64, i64::try_from(<$type>::MAX).unwrap_or(i64::MAX))?)
        }
    )*};
}

impl Reader<'_> {
    fn number(&self, least: i64, most: i64) -> Result<i64, Misfit> {
        let form = match self.0.as_integer() {
            Some(number) if (least..=most).contains(&number) => return Ok(number),
            Some(number) if number > most || least < 0 => format!("a whole number from {least} to {most}"),
            _ if least < 0 => "a whole number".into(),
            _ => "a whole number from 0".into(),
        };
        Err(Form::Value(form).into())
    }
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Misfit;

    /// Reads a type that words its own form.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        match self.0 {
            Value::String(text) => visitor.visit_str(text),
            Value::Integer(number) => visitor.visit_i64(*number),
            Value::Boolean(switch) => visitor.visit_bool(*switch),
            Value::Array(items) => visitor.visit_seq(Items(items, 0)),
            Value::Table(table) => visitor.visit_map(Entries(table.iter(), None)),
            Value::Float(_) | Value::Datetime(_) => Err(Form::of(&visitor).into()),
        }
    }

    numbers! {
        deserialize_u8: u8, deserialize_u16: u16, deserialize_u32: u32, deserialize_u64: u64,
        deserialize_i32: i32, deserialize_i64: i64,
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_bool(self.0.as_bool().ok_or_else(|| Form::of(&"true or false"))?)
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_str(self.0.as_str().ok_or_else(|| Form::of(&"a text in quotation marks"))?)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_some(self)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        visitor.visit_unit()
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        match self.0 {
            Value::Array(items) => visitor.visit_seq(Items(items, 0)),
            _ => Err(Form::List(None, Form::wanted(visitor.visit_seq(Items(&[probe()], 0)).err())).into()),
        }
    }

    fn deserialize_tuple<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Misfit> {
        match self.0 {
            Value::Array(items) if items.len() == len => visitor.visit_seq(Items(items, 0)),
            _ => Err(Form::List(Some(len), Form::wanted(visitor.visit_seq(Items(&[probe()], 0)).err())).into()),
        }
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(self, _: &str, len: usize, visitor: V) -> Result<V::Value, Misfit> {
        match self.0 {
            Value::Array(items) if items.len() == len => visitor.visit_seq(Items(items, 0)),
            _ => Err(Form::of(&visitor).into()),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Misfit> {
        if let Value::Table(table) = self.0 {
            return visitor.visit_map(Entries(table.iter(), None));
        }
        let table = Table::from_iter([(String::new(), probe())]);
        Err(Form::Names(Form::wanted(visitor.visit_map(Entries(table.iter(), None)).err())).into())
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Misfit> {
        visitor.visit_map(Entries(self.0.as_table().ok_or(Form::Table(keys))?.iter(), None))
    }

    serde::forward_to_deserialize_any! {
        i8 i16 f32 f64 char str bytes byte_buf unit unit_struct newtype_struct enum identifier
    }
}

/// A list, and the place of its next item.
struct Items<'a>(&'a [Value], usize);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Misfit;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Misfit> {
        let place = self.1;
        let Some(item) = self.0.get(place) else { return Ok(None) };
        self.1 += 1;
        seed.deserialize(Reader(item)).map(Some).map_err(|misfit| misfit.within(Part::Item(place), item))
    }
}

/// The remaining entries of a table, and the one whose key was read last.
struct Entries<'a>(toml::map::Iter<'a, String, Value>, Option<(&'a String, &'a Value)>);

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Misfit;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Misfit> {
        self.1 = self.0.next();
        let Some((key, value)) = self.1 else { return Ok(None) };
        seed.deserialize(StrDeserializer::<Misfit>::new(key)).map(Some).map_err(|misfit| misfit.under(key, value))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Misfit> {
        let (key, value) = self.1.expect("serde reads a key before its value");
        seed.deserialize(Reader(value)).map_err(|misfit| misfit.under(key, value))
    }
}
