//! The seed in a scenario file. It is not part of the scenario: a plan has the scenario and the seed separately.

use super::Scenario;
use serde::de::{self, Deserialize, Deserializer, Visitor};
use std::fmt;
use toml::Table;
use toml::de::{DeTable, ValueDeserializer};

/// The key.
const KEY: &str = "seed";

/// The largest number that TOML can write.
const NUMBER_MAX: u64 = i64::MAX.unsigned_abs();

/// A seed in a file: a number, or a text if the number is too large for TOML.
struct Seed(u64);

impl<'de> Deserialize<'de> for Seed {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Seeds;

        impl Visitor<'_> for Seeds {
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

        deserializer.deserialize_any(Seeds)
    }
}

/// Reads a file without its seed and its switches, but checks the seed.
pub(super) fn without(text: &str) -> Result<Scenario, toml::de::Error> {
    let mut file = DeTable::parse(text)?;
    if let Some(seed) = file.get_mut().remove(KEY) {
        Seed::deserialize(ValueDeserializer::from(seed))?;
    }
    super::switches::removed(file.get_mut());
    Scenario::deserialize(toml::Deserializer::from(file))
}

/// Removes the seed from a file and returns it.
pub(super) fn taken(file: &mut Table) -> Result<Option<u64>, toml::de::Error> {
    file.remove(KEY).map(|seed| Seed::deserialize(seed).map(|Seed(seed)| seed)).transpose()
}

/// Writes a seed to a file.
#[cfg(not(target_family = "wasm"))]
pub fn put(seed: u64, file: &mut Table) {
    let value = i64::try_from(seed).map_or_else(|_| toml::Value::from(seed.to_string()), toml::Value::from);
    file.insert(KEY.into(), value);
}

#[cfg(test)]
mod tests {
    use super::{Scenario, Table, put};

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
