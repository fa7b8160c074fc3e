//! Keeps the web page small: it reads the large structs only from tables.
//!
//! serde also derives code that reads a struct from a list of its values, which no file has. A struct avoids that code
//! with `#[cfg_attr(target_family = "wasm", serde(remote = "Self"))]`, and an entry in the list below.

use crate::step::verbs::Table;
use crate::{Faults, Program, Scenario};
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;

/// Wraps a deserializer or a visitor, and passes on only tables.
struct OnlyTables<Inner>(Inner);

impl<'de, Inner: Visitor<'de>> Visitor<'de> for OnlyTables<Inner> {
    type Value = Inner::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(f)
    }

    fn visit_map<Map: MapAccess<'de>>(self, map: Map) -> Result<Self::Value, Map::Error> {
        self.0.visit_map(map)
    }
}

impl<'de, Inner: Deserializer<'de>> Deserializer<'de> for OnlyTables<Inner> {
    type Error = Inner::Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Self::Error> {
        self.0.deserialize_any(visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Self::Error> {
        self.0.deserialize_struct(name, fields, OnlyTables(visitor))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf option unit unit_struct newtype_struct
        seq tuple tuple_struct map enum identifier ignored_any
    }
}

/// Implements the traits by the functions that `remote = "Self"` derives instead.
macro_rules! read_only_from_tables {
    ($($name:ty),*) => {$(
        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
                Self::serialize(self, to)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
                Self::deserialize(OnlyTables(from))
            }
        }
    )*};
}

read_only_from_tables!(Faults, Program, Scenario, Table);
