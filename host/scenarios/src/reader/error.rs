//! The error of the TOML reader: a key or a value that does not fit its Rust type.
//!
//! serde creates a [`ValueError`] at the wrong value, with an empty path. On the way out, each list and table puts its
//! index or key in front. [`ValueError::describe`] then makes the message:
//!
//! ```text
//! disk.rot is 7; expected a list in [brackets] ...
//! [faults.pause] needs `lasts`: a time ...
//! `loss` belongs in [network]
//! ```

use super::form::{Form, TableSchema, header};
use super::is_internal_key;
use crate::mistake::{alternatives, locate, nearest};
use serde::de::{self, Expected, Unexpected};
use std::fmt;
use toml::Value;

/// A part of the path to a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PathPart {
    Key(String),
    /// An index in a list, from 0.
    Item(usize),
}

/// Joins the keys of a path.
pub(super) fn dotted(path: &[PathPart]) -> String {
    let keys = path.iter().filter_map(|part| match part {
        PathPart::Key(key) => Some(key.escape_debug().to_string()),
        PathPart::Item(_) => None,
    });
    Vec::from_iter(keys).join(".")
}

/// A key or a value that does not fit its type.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.describe(&[]))]
pub(crate) struct ValueError {
    pub(crate) path: Vec<PathPart>,
    pub(crate) kind: ErrorKind,
    /// The value at the path, in words.
    found: String,
}

#[derive(Debug)]
pub(crate) enum ErrorKind {
    /// The value must have this form.
    Form(Form),
    /// The table has only these keys.
    UnknownKey(&'static [&'static str]),
    /// The table lacks this key.
    MissingKey(&'static str),
    /// The type has its own message.
    Custom(String),
}

impl From<ErrorKind> for ValueError {
    fn from(kind: ErrorKind) -> Self {
        Self { path: Vec::new(), kind, found: String::new() }
    }
}

impl From<Form> for ValueError {
    fn from(form: Form) -> Self {
        ErrorKind::Form(form).into()
    }
}

impl de::Error for ValueError {
    fn custom<T: fmt::Display>(what: T) -> Self {
        ErrorKind::Custom(what.to_string()).into()
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Form::expected(expected).into()
    }

    fn invalid_value(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Form::expected(expected).into()
    }

    fn invalid_length(_: usize, expected: &dyn Expected) -> Self {
        Form::expected(expected).into()
    }

    fn unknown_field(_: &str, keys: &'static [&'static str]) -> Self {
        ErrorKind::UnknownKey(keys).into()
    }

    fn missing_field(key: &'static str) -> Self {
        ErrorKind::MissingKey(key).into()
    }
}

impl ValueError {
    /// Puts the key or the index of a value before the path. The first call gets the wrong value itself, and records
    /// its description.
    pub(super) fn within(mut self, part: PathPart, value: &Value) -> Self {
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
        self.within(PathPart::Key(key.into()), value)
    }

    /// Returns the keys of its path, such as `step.after`.
    pub(crate) fn key(&self) -> String {
        dotted(&self.path)
    }

    /// Returns its byte offset in a text, in which its path begins below `table`.
    pub(crate) fn offset(&self, text: &str, table: &[&str]) -> Option<usize> {
        let parts = Vec::from_iter(self.path.iter().map(|part| match part {
            PathPart::Key(key) => key.clone(),
            PathPart::Item(index) => index.to_string(),
        }));
        let offsets = locate(text, &mut table.iter().copied().chain(parts.iter().map(String::as_str)))?;
        Some(if matches!(self.kind, ErrorKind::UnknownKey(_)) { offsets.key } else { offsets.value })
    }

    /// Returns its message, for a file that can have these tables.
    pub(crate) fn describe(&self, tables: &[TableSchema]) -> String {
        let Self { path, kind, found } = self;
        match kind {
            ErrorKind::Custom(what) => what.clone(),
            ErrorKind::Form(form) => {
                let item = if matches!(path.last(), Some(PathPart::Item(_))) { "an item of " } else { "" };
                format!("{item}{} is {found}; expected {}", self.key(), form.describe(path))
            }
            ErrorKind::MissingKey(key) => {
                let table = if path.is_empty() { "the file".into() } else { header(path) };
                let mut keys =
                    tables.iter().filter(|schema| dotted(&schema.path) == self.key()).flat_map(|schema| &schema.keys);
                let path = [&path[..], &[PathPart::Key((*key).into())]].concat();
                match keys.find(|(known, _)| known == key) {
                    Some((_, form)) => format!("{table} needs `{key}`: {}", form.describe(&path)),
                    None => format!("{table} needs `{key}`"),
                }
            }
            ErrorKind::UnknownKey(keys) => {
                let key = dotted(&path[path.len().saturating_sub(1)..]);
                let keys = Vec::from_iter(keys.iter().copied().filter(|key| !is_internal_key(key)));
                match (describe_owners(&key, tables), nearest(&key, keys.iter().copied())) {
                    (Some(owners), None) => format!("`{key}` belongs {owners}"),
                    (Some(owners), Some(near)) => format!("`{key}` belongs {owners}; or did you mean {near}?"),
                    (None, _) => format!("unknown key `{key}`; {}", alternatives(&key, &keys)),
                }
            }
        }
    }
}

/// The most tables that a message lists.
const LISTED_TABLES_MAX: usize = 4;

/// Says which tables have a key, as in "in \[network\]". Returns `None` if none has it.
fn describe_owners(key: &str, tables: &[TableSchema]) -> Option<String> {
    let owners = tables.iter().filter(|table| table.keys.iter().any(|(known, _)| *known == key));
    let paths = Vec::from_iter(owners.map(|table| &table.path[..]));
    let first = *paths.first()?;
    if first.is_empty() {
        Some("at the top of the file, before the first table".into())
    } else if paths.len() > LISTED_TABLES_MAX {
        Some(format!("in a table such as {}", header(first)))
    } else {
        Some(format!("in {}", Vec::from_iter(paths.into_iter().map(header)).join(" or ")))
    }
}
