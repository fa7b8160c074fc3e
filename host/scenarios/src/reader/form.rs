//! Describes what a TOML file may contain, for error messages: the *form* of each value, and the keys of each table.
//!
//! serde has no way to ask a type for that. So this file lets the type read a *probe*, a value that no key accepts, and
//! takes the form from the error:
//!
//! ```text
//! file                 form in the error
//! disk = PROBE         a table with the keys sync, survive, rot, ...
//! disk.rot = PROBE     a list in which each item is a text in quotation marks
//! ```

use super::error::dotted;
use super::{ErrorKind, PathPart, ValueError, is_internal_key, read};
use serde::de::{DeserializeOwned, Expected};
use std::collections::VecDeque;
use toml::value::Datetime;
use toml::{Table, Value};

/// The most keys of a table that a message lists.
const LISTED_KEYS_MAX: usize = 4;

/// The form that a value must have.
#[derive(Clone, Debug)]
pub(crate) enum Form {
    /// One value, in words.
    Value(String),
    /// A list with its length, if that is fixed, and the form of its first item.
    List { len: Option<usize>, item: Box<Self> },
    /// A table with these keys.
    Table(&'static [&'static str]),
    /// A table whose keys the user names, and the form of its values.
    Map(Box<Self>),
}

/// Returns a value that no key takes.
pub(super) fn probe() -> Value {
    Value::Datetime(Datetime { date: None, time: None, offset: None })
}

impl Form {
    pub(super) fn expected(expected: &dyn Expected) -> Self {
        Self::Value(expected.to_string())
    }

    /// Returns the form that a type wanted instead of the [`probe`].
    pub(super) fn from_probe_error(error: Option<ValueError>) -> Box<Self> {
        match error.map(|error| error.kind) {
            Some(ErrorKind::Form(form)) => Box::new(form),
            _ => Box::new(Self::any()),
        }
    }

    fn any() -> Self {
        Self::expected(&"any value")
    }

    /// Describes it as the form of the value at a path.
    pub(super) fn describe(&self, path: &[PathPart]) -> String {
        let key = dotted(path);
        match self {
            Self::Value(words) => words.clone(),
            Self::Table(keys) if keys.len() <= LISTED_KEYS_MAX => {
                format!("one table, {}, with {}", header(path), keys.join(", "))
            }
            Self::Table(_) => format!("one table, {}", header(path)),
            Self::Map(value) => format!("a table, [{key}], with lines NAME = {}", value.describe(path)),
            Self::List { len: Some(len), item: first } => {
                format!("a list of {len} items that begins with {}", first.describe(path))
            }
            Self::List { len: None, item } => match **item {
                Self::Table(keys) if keys.len() <= LISTED_KEYS_MAX => {
                    format!("tables [[{key}]], each with {}", keys.join(", "))
                }
                Self::Table(_) => format!("tables [[{key}]], with double brackets"),
                _ => format!("a list in [brackets] in which each item is {}", item.describe(path)),
            },
        }
    }
}

/// Returns the line that begins the table at a path.
pub(super) fn header(path: &[PathPart]) -> String {
    match path.last() {
        Some(PathPart::Item(_)) => format!("[[{}]]", dotted(path)),
        _ => format!("[{}]", dotted(path)),
    }
}

/// A table that a file can have.
pub(crate) struct TableSchema {
    pub(crate) path: Vec<PathPart>,
    pub(crate) keys: Vec<(&'static str, Form)>,
}

impl TableSchema {
    /// Adds keys that its type has no fields for.
    pub(crate) fn add(&mut self, keys: impl IntoIterator<Item = &'static str>) {
        self.keys.extend(keys.into_iter().map(|key| (key, Form::any())));
    }
}

/// Returns a file that has only this value, at this path.
pub(super) fn file_with(path: &[PathPart], value: Value) -> Value {
    path.iter().rev().fold(value, |value, part| match part {
        PathPart::Key(key) => Table::from_iter([(key.clone(), value)]).into(),
        PathPart::Item(_) => Value::Array(vec![value]),
    })
}

/// Returns the tables of a type, the outer ones first.
pub(crate) fn table_schemas<T: DeserializeOwned>() -> Vec<TableSchema> {
    /// The longest path of a table. A `Program` can contain others, so the search would never end otherwise.
    const DEPTH_MAX: usize = 3;
    let form_at = |path: &[PathPart]| *Form::from_probe_error(read::<T>(&file_with(path, probe())).err());

    // Search breadth first, from the top of the file.
    let mut tables = Vec::new();
    let mut queue = VecDeque::from([Vec::new()]);
    while let Some(path) = queue.pop_front().filter(|path| path.len() <= DEPTH_MAX) {
        let child = |part| [&path[..], &[part]].concat();
        let names = match form_at(&path) {
            Form::Table(names) => names,
            Form::Map(_) => &[],
            Form::List { .. } => {
                queue.push_back(child(PathPart::Item(0)));
                continue;
            }
            Form::Value(_) => continue,
        };

        let mut keys = Vec::new();
        for &name in names.iter().filter(|name| !is_internal_key(name)) {
            let key_path = child(PathPart::Key(name.into()));
            keys.push((name, form_at(&key_path)));
            queue.push_back(key_path);
        }
        tables.push(TableSchema { path, keys });
    }
    tables
}
