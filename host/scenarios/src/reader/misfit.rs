//! A key or a value that does not fit its type: as data, and in words.

use super::form::{Form, Known, header};
use crate::mistake::{alternatives, locate, nearest};
use serde::de::{self, Expected, Unexpected};
use std::fmt;
use toml::Value;

/// A part of the path to a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    Key(String),
    /// A place in a list, from 0.
    Item(usize),
}

/// Joins the keys of a path.
pub(super) fn dotted(path: &[Part]) -> String {
    let keys = path.iter().filter_map(|part| match part {
        Part::Key(key) => Some(key.escape_debug().to_string()),
        Part::Item(_) => None,
    });
    Vec::from_iter(keys).join(".")
}

/// A key or a value that does not fit its type.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.describe(&[]))]
pub(crate) struct Misfit {
    pub(crate) path: Vec<Part>,
    pub(crate) kind: Kind,
    /// The value at the path, in words.
    found: String,
}

#[derive(Debug)]
pub(crate) enum Kind {
    /// The value must have this form.
    Form(Form),
    /// The table has only these keys.
    Unknown(&'static [&'static str]),
    /// The table lacks this key.
    Missing(&'static str),
    /// The type has worded the mistake itself.
    Worded(String),
}

impl From<Kind> for Misfit {
    fn from(kind: Kind) -> Self {
        Self { path: Vec::new(), kind, found: String::new() }
    }
}

impl From<Form> for Misfit {
    fn from(form: Form) -> Self {
        Kind::Form(form).into()
    }
}

impl de::Error for Misfit {
    fn custom<T: fmt::Display>(what: T) -> Self {
        Kind::Worded(what.to_string()).into()
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Form::of(expected).into()
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Form::of(expected).into()
    }

    fn invalid_length(_: usize, expected: &dyn Expected) -> Self {
        Form::of(expected).into()
    }

    fn unknown_field(_: &str, keys: &'static [&'static str]) -> Self {
        Kind::Unknown(keys).into()
    }

    fn missing_field(key: &'static str) -> Self {
        Kind::Missing(key).into()
    }
}

impl Misfit {
    /// Puts the place of a value before the path.
    pub(super) fn within(mut self, part: Part, value: &Value) -> Self {
        if self.path.is_empty() {
            self.found = match value {
                Value::String(text) if text.len() > 40 => "a text".into(),
                Value::String(text) => format!("{text:?}"),
                Value::Integer(number) => number.to_string(),
                Value::Boolean(switch) => switch.to_string(),
                Value::Float(_) => "a decimal number".into(),
                Value::Datetime(_) => "a date or time without quotation marks".into(),
                Value::Array(items) if items.first().is_some_and(Value::is_table) => "a list of tables".into(),
                Value::Array(items) => format!("a list of length {}", items.len()),
                Value::Table(_) => "a table".into(),
            };
        }
        self.path.insert(0, part);
        self
    }

    /// Puts the key of a value before the path.
    pub(crate) fn under(self, key: &str, value: &Value) -> Self {
        self.within(Part::Key(key.into()), value)
    }

    /// Returns the keys of its path, such as `step.after`.
    pub(crate) fn key(&self) -> String {
        dotted(&self.path)
    }

    /// Returns its place in a text, in which its path begins below `table`.
    pub(crate) fn offset(&self, text: &str, table: &[&str]) -> Option<usize> {
        let own = Vec::from_iter(self.path.iter().map(|part| match part {
            Part::Key(key) => key.clone(),
            Part::Item(place) => place.to_string(),
        }));
        let (key, value) = locate(text, &mut table.iter().copied().chain(own.iter().map(String::as_str)))?;
        Some(if matches!(self.kind, Kind::Unknown(_)) { key } else { value })
    }

    /// Words it for a file that can have these tables.
    pub(crate) fn describe(&self, tables: &[Known]) -> String {
        let Self { path, kind, found } = self;
        match kind {
            Kind::Worded(what) => what.clone(),
            Kind::Form(form) => {
                let item = if matches!(path.last(), Some(Part::Item(_))) { "an item of " } else { "" };
                format!("{item}{} is {found}; expected {}", self.key(), form.describe(path))
            }
            Kind::Missing(key) => {
                let table = if path.is_empty() { "the file".into() } else { header(path) };
                let mut keys = tables.iter().filter(|one| dotted(&one.path) == self.key()).flat_map(|one| &one.keys);
                let path = [&path[..], &[Part::Key((*key).into())]].concat();
                match keys.find(|(known, _)| known == key) {
                    Some((_, form)) => format!("{table} needs `{key}`: {}", form.describe(&path)),
                    None => format!("{table} needs `{key}`"),
                }
            }
            Kind::Unknown(keys) => {
                let key = dotted(&path[path.len().saturating_sub(1)..]);
                match (home(&key, tables), nearest(&key, keys.iter().copied())) {
                    (Some(home), None) => format!("`{key}` belongs {home}"),
                    (Some(home), Some(near)) => format!("`{key}` belongs {home}; or did you mean {near}?"),
                    (None, _) => format!("unknown key `{key}`; {}", alternatives(&key, keys)),
                }
            }
        }
    }
}

/// Says which tables have a key.
fn home(key: &str, tables: &[Known]) -> Option<String> {
    let homes = tables.iter().filter(|table| table.keys.iter().any(|(known, _)| *known == key));
    let homes = Vec::from_iter(homes.map(|table| &table.path[..]));
    Some(match homes[..] {
        [] => return None,
        [[], ..] => "at the top of the file, before the first table".into(),
        [first, _, _, _, _, ..] => format!("in a table such as {}", header(first)),
        _ => format!("in {}", Vec::from_iter(homes.into_iter().map(header)).join(" or ")),
    })
}
