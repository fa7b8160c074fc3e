//! A JSON object whose members keep their order, and the exact text of their values.
//!
//! Old digests depend on both, and `serde_json::Value` sorts its keys. That type would also enlarge the web page's
//! module by a second deserializer for each type of a scenario.

use crate::plan::to_json;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use std::fmt;

/// The members of an object: each key with the JSON of its value.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Object(pub(super) Vec<(String, String)>);

impl Object {
    /// Returns the fields of a struct.
    pub(super) fn of(fields: &impl Serialize) -> Self {
        Self::parse(&to_json(fields)).expect("a struct is an object")
    }

    /// Returns `None` if the text is no object.
    pub(super) fn parse(json: &str) -> Option<Self> {
        let mut members = Vec::new();
        let mut rest = json.trim().strip_prefix('{')?.strip_suffix('}')?.trim();
        while !rest.is_empty() {
            if !members.is_empty() {
                rest = rest.strip_prefix(',')?;
            }
            let (key, after_key) = split_first_value(rest)?;
            let (value, after_value) = split_first_value(after_key.strip_prefix(':')?)?;
            members.push((serde_json::from_slice(key.as_bytes()).ok()?, value.trim().to_owned()));
            rest = after_value;
        }
        Some(Self(members))
    }

    /// Converts it to a struct.
    pub(super) fn read<T: DeserializeOwned>(&self) -> serde_json::Result<T> {
        serde_json::from_slice(self.to_string().as_bytes())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the object under a key.
    pub(super) fn child(&self, key: &str) -> Option<Self> {
        Self::parse(&self.0[self.position(key)?].1)
    }

    /// Replaces the value of a key, or appends a new member.
    pub(super) fn set(&mut self, key: &str, json: String) {
        match self.position(key) {
            Some(index) => self.0[index].1 = json,
            None => self.0.push((key.to_owned(), json)),
        }
    }

    /// Sets each member of another object.
    pub(super) fn set_all(&mut self, other: Self) {
        for (key, json) in other.0 {
            self.set(&key, json);
        }
    }

    /// Removes the members with these keys, and returns them in the order of `keys`.
    pub(super) fn take(&mut self, keys: &[&str]) -> Self {
        let mut taken = Vec::new();
        for key in keys {
            if let Some(index) = self.position(key) {
                taken.push(self.0.remove(index));
            }
        }
        Self(taken)
    }

    fn position(&self, key: &str) -> Option<usize> {
        self.0.iter().position(|(known, _)| known == key)
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let members = Vec::from_iter(self.0.iter().map(|(key, json)| format!("{}:{json}", to_json(key))));
        write!(f, "{{{}}}", members.join(","))
    }
}

/// Splits a text behind its first JSON value.
fn split_first_value(text: &str) -> Option<(&str, &str)> {
    let mut values = serde_json::Deserializer::from_slice(text.as_bytes()).into_iter::<IgnoredAny>();
    values.next()?.ok()?;
    let (value, rest) = text.split_at_checked(values.byte_offset())?;
    Some((value, rest.trim_start()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_keeps_the_order_and_the_text_of_its_members() {
        let object = Object::parse(r#" { "d" : 1,"b\"":{"z":[true, "}"],"c":0} , "a":null} "#).unwrap();
        assert_eq!(object.to_string(), r#"{"d":1,"b\"":{"z":[true, "}"],"c":0},"a":null}"#);

        assert_eq!(Object::parse("{}"), Some(Object::default()));
        for wrong in ["[]", "{1:2}", r#"{"a"}"#, r#"{"a":1,}"#, r#"{"a":1 "b":2}"#, r#"{"a":{}"#] {
            assert_eq!(Object::parse(wrong), None, "{wrong}");
        }
    }
}
