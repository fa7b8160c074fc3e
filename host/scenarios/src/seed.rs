//! The seed in a scenario file. It is not part of the scenario: a plan has the scenario and the seed separately.

use crate::reader::{ValueError, read};
use serde::de::{self, Deserialize, Deserializer, Visitor};
use std::fmt;
use toml::Table;

pub(crate) const KEY: &str = "seed";

/// The largest number that TOML can write.
const NUMBER_MAX: u64 = i64::MAX.unsigned_abs();

/// A seed in a file: a number, or a text if the number is too large for TOML.
struct Seed(u64);

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct SeedVisitor;

        impl Visitor<'_> for SeedVisitor {
            type Value = Seed;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "a whole number from 0, in quotation marks if it is above {NUMBER_MAX}")
            }

            fn visit_u64<E: de::Error>(self, value: u64) -> Result<Seed, E> {
                Ok(Seed(value))
            }

            fn visit_i64<E: de::Error>(self, value: i64) -> Result<Seed, E> {
                u64::try_from(value).map(Seed).map_err(|_| E::invalid_value(de::Unexpected::Signed(value), &self))
            }

            fn visit_str<E: de::Error>(self, value: &str) -> Result<Seed, E> {
                value.parse().map(Seed).map_err(|_| E::invalid_value(de::Unexpected::Str(value), &self))
            }
        }

        deserializer.deserialize_any(SeedVisitor)
    }
}

/// Removes the seed from a file and returns it.
pub(super) fn take(file: &mut Table) -> Result<Option<u64>, ValueError> {
    let Some(value) = file.remove(KEY) else { return Ok(None) };
    read(&value).map(|Seed(seed)| Some(seed)).map_err(|error| error.under(KEY, &value))
}

/// Writes a seed to a file.
#[cfg(not(target_family = "wasm"))]
pub fn put(seed: u64, file: &mut Table) {
    let value = i64::try_from(seed).map_or_else(|_| toml::Value::from(seed.to_string()), toml::Value::from);
    file.insert(KEY.into(), value);
}

#[cfg(test)]
mod tests {
    use super::{Table, put};
    use crate::Scenario;

    fn seed(text: &str, variant: Option<&str>) -> Result<Option<u64>, String> {
        let read = Scenario::read_seeded("a", text, variant, None);
        read.map(|(_, seed)| seed).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn any_seed_can_be_written_and_read_again() {
        for number in [0, 7, i64::MAX.unsigned_abs(), i64::MAX.unsigned_abs() + 1, u64::MAX] {
            let mut file = Table::new();
            put(number, &mut file);
            assert_eq!(seed(&file.to_string(), None), Ok(Some(number)), "{file}");
        }
        assert_eq!(seed("nodes = 3", None), Ok(None));
    }

    #[test]
    fn a_variant_may_have_its_own_seed() {
        let text = "seed = 1\n[variant.b]\nseed = 2\n[variant.c]\nnodes = 3";
        assert_eq!(
            [None, Some("b"), Some("c")].map(|variant| seed(text, variant)),
            [1, 2, 1].map(|seed| Ok(Some(seed)))
        );
    }

    #[test]
    fn a_seed_that_is_none_is_refused_with_its_place() {
        for wrong in ["-1", "\"x\"", "1.5", "true"] {
            let mistake = seed(&format!("nodes = 3\nseed = {wrong}"), None).unwrap_err();
            assert!(mistake.starts_with("a:2") && mistake.contains("a whole number from 0"), "{mistake}");
        }
    }
}
