//! A value that keeps the text from which it was parsed, so that it is written back in the same spelling.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::str::FromStr;

/// A value with the text that it was read from.
///
/// The [identity](crate::plan::Header::bytes) of a run has this text, so `start = "500ms"` and `start = "0.5s"` give
/// different digests. Stored runs depend on that. A new key does not need this type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Spelled<T> {
    value: T,
    text: String,
}

/// The value of a key that keeps its text.
pub trait Value: Sized {
    /// Describes the expected value, for the error about a file that has no string there.
    const EXPECTED: &str;

    /// Reads the text. The error names the key, and the right form.
    fn parse(text: &str) -> Result<Self, String>;
}

impl<T> Spelled<T> {
    /// Returns the value.
    pub fn value(&self) -> &T {
        &self.value
    }
}

impl<T: Value> FromStr for Spelled<T> {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(Self { value: T::parse(text)?, text: text.to_owned() })
    }
}

impl<T> fmt::Display for Spelled<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl<T> Serialize for Spelled<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(&self.text)
    }
}

impl<'de, T: Value> Deserialize<'de> for Spelled<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from_text(from, T::EXPECTED)
    }
}

/// Deserializes a string, and parses it. The errors of `T` are reported unchanged, so they must be whole sentences.
pub(crate) fn from_text<'de, D: Deserializer<'de>, T: FromStr<Err = String>>(
    from: D,
    expected: &'static str,
) -> Result<T, D::Error> {
    struct Text(String);

    impl FromStr for Text {
        type Err = String;

        fn from_str(text: &str) -> Result<Self, String> {
            Ok(Self(text.into()))
        }
    }

    let Text(text) = raftbox_event::units::from_text(from, expected)?;
    text.parse().map_err(serde::de::Error::custom)
}
