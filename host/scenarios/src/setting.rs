//! A setting of a node, such as `heartbeat = "50ms"`: as a scenario file has it, and as the node reads it (`50000`).

use raftbox_event::units::{Size, Span};
use serde::de::{self, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A setting of a node in a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Setting {
    /// A switch.
    Switch(bool),
    /// A number.
    Number(u64),
    /// A time, a size, or any other text.
    Text(String),
}

impl<'de> Deserialize<'de> for Setting {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct SettingVisitor;

        impl Visitor<'_> for SettingVisitor {
            type Value = Setting;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("true, false, a whole number from 0, or a text such as \"150ms\", \"64KiB\" or \"fast\"")
            }

            fn visit_bool<E: de::Error>(self, value: bool) -> Result<Setting, E> {
                Ok(Setting::Switch(value))
            }

            fn visit_u64<E: de::Error>(self, value: u64) -> Result<Setting, E> {
                Ok(Setting::Number(value))
            }

            fn visit_i64<E: de::Error>(self, value: i64) -> Result<Setting, E> {
                let number =
                    u64::try_from(value).map_err(|_| E::invalid_value(de::Unexpected::Signed(value), &self))?;
                Ok(Setting::Number(number))
            }

            fn visit_str<E: de::Error>(self, value: &str) -> Result<Setting, E> {
                Ok(Setting::Text(value.into()))
            }
        }

        deserializer.deserialize_any(SettingVisitor)
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Switch(value) => value.fmt(f),
            Self::Number(value) => value.fmt(f),
            Self::Text(text) => text.fmt(f),
        }
    }
}

impl Setting {
    /// The value as the guest reads it: times in microseconds, sizes in bytes, switches as `true` or `false`, and any
    /// other text as it is.
    ///
    /// # Errors
    /// If a text does not fit into one line.
    pub fn value(&self) -> Result<String, String> {
        match self {
            Self::Switch(value) => Ok(value.to_string()),
            Self::Number(value) => Ok(value.to_string()),
            Self::Text(text) if text.contains(char::is_control) => {
                Err(format!("{text:?} has a line break or another control character"))
            }
            Self::Text(text) if text.len() > SETTING_MAX => {
                Err(format!("it has {} bytes; the maximum is {SETTING_MAX}", text.len()))
            }
            // A text of digits alone is no quantity, and keeps its zeros.
            Self::Text(text) if text.bytes().all(|byte| byte.is_ascii_digit()) => Ok(text.clone()),
            Self::Text(text) => {
                if let Ok(Span(micros)) = text.parse() {
                    Ok(micros.to_string())
                } else if let Ok(Size(bytes)) = text.parse() {
                    Ok(bytes.to_string())
                } else {
                    Ok(text.clone())
                }
            }
        }
    }
}

/// The longest text of a setting, in bytes.
const SETTING_MAX: usize = 1024;
