//! Variants of a scenario: the same scenario with the changes of a table `[variant.NAME]`.
//!
//! A variant overrides values of the file, as the file overrides values of its profile: another guest, setting or
//! expectation. Its steps are added after those of the file. Its full name is, for example, `figure-8:by-count`.

use serde::de::IgnoredAny;
use serde::{Deserialize as _, Deserializer};
use std::collections::BTreeMap;

/// The description of a variant in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Variant {
    /// Its name.
    pub name: String,
    /// Its full name, beginning with the scenario: `figure-8:by-count`.
    pub whole: String,
    /// The difference to the scenario, in a sentence.
    pub about: String,
}

/// The full name of a variant.
pub(crate) fn full_name(scenario: &str, variant: &str) -> String {
    format!("{scenario}:{variant}")
}

/// Splits a full name into the names of the scenario and, if there is one, the variant.
#[must_use]
pub fn parted(whole: &str) -> (&str, Option<&str>) {
    whole.split_once(':').map_or((whole, None), |(scenario, variant)| (scenario, Some(variant)))
}

/// The variants in the text of a scenario, sorted by name; none if the text is invalid.
#[must_use]
pub fn variants(scenario: &str, text: &str) -> Vec<Variant> {
    let Ok(mut table) = toml::from_str::<toml::Table>(text) else { return Vec::new() };
    let mut variants = Vec::new();
    for (name, variant) in take_variants(&mut table).unwrap_or_default() {
        let about = variant.get("about").and_then(toml::Value::as_str).unwrap_or_default().to_owned();
        variants.push(Variant { whole: full_name(scenario, &name), about, name });
    }
    variants
}

/// Removes the variants from a file and returns them.
pub(super) fn take_variants(file: &mut toml::Table) -> Result<BTreeMap<String, toml::Table>, String> {
    let Some(variants) = file.remove("variant") else { return Ok(BTreeMap::new()) };
    let toml::Value::Table(variants) = variants else {
        return Err("variant is not a table; begin a variant with [variant.NAME]".into());
    };

    let mut tables = BTreeMap::new();
    for (name, value) in variants {
        let toml::Value::Table(table) = value else {
            return Err(format!("the variant {name} is not a table; begin it with [variant.{name}]"));
        };
        if !name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-') {
            return Err(format!("{name:?} is not a variant name: use only lowercase letters, digits and -"));
        }
        tables.insert(name, table);
    }
    Ok(tables)
}

/// Merges a variant into its file.
pub(super) fn merge_variant(file: &mut toml::Table, variant: &toml::Table) {
    let mut variant = variant.clone();
    if let (Some(toml::Value::Array(steps)), Some(toml::Value::Array(variant_steps))) =
        (file.get_mut("step"), variant.get_mut("step"))
    {
        steps.append(variant_steps);
        variant.remove("step");
    }
    super::merge_tables(file, &variant);
}

/// Skips the variants, which are not part of a scenario.
pub(super) fn passed_over<'de, D: Deserializer<'de>>(from: D) -> Result<(), D::Error> {
    IgnoredAny::deserialize(from).map(|_| ())
}
