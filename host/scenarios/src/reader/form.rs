//! The forms of values, and the tables that a type has.

use super::misfit::dotted;
use super::{Kind, Misfit, Part, read};
use serde::de::{DeserializeOwned, Expected};
use std::collections::VecDeque;
use toml::value::Datetime;
use toml::{Table, Value};

/// The right form of a value.
#[derive(Clone, Debug)]
pub(crate) enum Form {
    /// One value, in words.
    Value(String),
    /// A list with its length, if that is fixed, and the form of its first item.
    List(Option<usize>, Box<Self>),
    /// A table with these keys.
    Table(&'static [&'static str]),
    /// A table whose keys the user names.
    Names(Box<Self>),
}

/// Returns a value that no key takes.
pub(super) fn probe() -> Value {
    Value::Datetime(Datetime { date: None, time: None, offset: None })
}

impl Form {
    pub(super) fn of(expected: &dyn Expected) -> Self {
        Self::Value(expected.to_string())
    }

    /// Returns the form that a type wanted instead of the [`probe`].
    pub(super) fn wanted(refusal: Option<Misfit>) -> Box<Self> {
        Box::new(match refusal.map(|misfit| misfit.kind) {
            Some(Kind::Form(form)) => form,
            _ => Self::of(&"any value"),
        })
    }

    /// Describes it as the form of the value at a path.
    pub(super) fn describe(&self, path: &[Part]) -> String {
        let key = dotted(path);
        match self {
            Self::Value(words) => words.clone(),
            Self::Table(keys) if keys.len() <= 4 => format!("one table, {}, with {}", header(path), keys.join(", ")),
            Self::Table(_) => format!("one table, {}", header(path)),
            Self::Names(value) => format!("a table, [{key}], with lines NAME = {}", value.describe(path)),
            Self::List(Some(len), first) => format!("a list of {len} items that begins with {}", first.describe(path)),
            Self::List(None, item) => match **item {
                Self::Table(keys) if keys.len() <= 4 => format!("tables [[{key}]], each with {}", keys.join(", ")),
                Self::Table(_) => format!("tables [[{key}]], with double brackets"),
                _ => format!("a list in [brackets] in which each item is {}", item.describe(path)),
            },
        }
    }
}

/// Returns the line that begins the table at a path.
pub(super) fn header(path: &[Part]) -> String {
    match path.last() {
        Some(Part::Item(_)) => format!("[[{}]]", dotted(path)),
        _ => format!("[{}]", dotted(path)),
    }
}

/// A table that a file can have.
pub(crate) struct Known {
    pub(crate) path: Vec<Part>,
    pub(crate) keys: Vec<(&'static str, Form)>,
}

impl Known {
    /// Adds keys that its type has no fields for.
    pub(crate) fn add(&mut self, keys: impl IntoIterator<Item = &'static str>) {
        self.keys.extend(keys.into_iter().map(|key| (key, *Form::wanted(None))));
    }
}

/// Returns a file that has only this value.
pub(super) fn nested(path: &[Part], value: Value) -> Value {
    path.iter().rev().fold(value, |value, part| match part {
        Part::Key(key) => Table::from_iter([(key.clone(), value)]).into(),
        Part::Item(_) => Value::Array(vec![value]),
    })
}

/// Returns the tables of a type, the outer ones first.
pub(crate) fn tables<T: DeserializeOwned>() -> Vec<Known> {
    /// The longest path of a table. Programs contain programs, so the types have no end.
    const DEPTH: usize = 3;
    let form = |path: &[Part]| *Form::wanted(read::<T>(&nested(path, probe())).err());
    let (mut tables, mut open) = (Vec::new(), VecDeque::from([Vec::new()]));
    while let Some(path) = open.pop_front().filter(|path| path.len() <= DEPTH) {
        let with = |part| [&path[..], &[part]].concat();
        let of_key = |key: &str| with(Part::Key(key.into()));
        let keys = match form(&path) {
            Form::Table(keys) => keys,
            Form::Names(_) => &[],
            Form::List(..) => {
                open.push_back(with(Part::Item(0)));
                continue;
            }
            Form::Value(_) => continue,
        };
        open.extend(keys.iter().map(|key| of_key(key)));
        let keys = keys.iter().map(|key| (*key, form(&of_key(key)))).collect();
        tables.push(Known { path, keys });
    }
    tables
}
