//! Loads a Docker Compose file as plain YAML, for `raftbox init`. It resolves three ways to share keys:
//!
//! | way | example | resolved by |
//! |---|---|---|
//! | a merge key of YAML | `<<: *common` | [`parse`] |
//! | a second file | `compose.override.yml` | [`load_with_override`] |
//! | a service that extends another one | `extends: base` | [`extended`] |

use super::withheld;
use crate::Error;
use crate::init::ignored_files::is_ignored;
use crate::init::project_files::normalize;
use crate::paths::folder_of;
use raftbox_tools::error::wrong;
use raftbox_tools::files;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use yaml_rust2::parser::Parser;
use yaml_rust2::{Event, Yaml, YamlLoader};

/// The most values of a file, with each use of an anchor counted whole. A few lines of anchors can stand for billions.
const VALUES_MAX: u64 = 200_000;
/// Tables and lists nest at most this deep, and so do services that extend each other.
const DEPTH_MAX: usize = 32;

/// The keys whose lists an overriding service replaces. It adds to all other lists.
const COMMANDS: [&str; 3] = ["command", "entrypoint", "test"];

/// Returns the content of a compose file, merged with `NAME.override.yml` or `.yaml` if that exists.
pub(super) fn load_with_override(file: &Path) -> Result<Yaml, Error> {
    let mut document = load(file)?;
    let overrides = ["override.yaml", "override.yml"].map(|extension| file.with_extension(extension));
    if let Some(other) = overrides.iter().find(|other| other.is_file()) {
        merge(&mut document, load(other)?);
    }
    Ok(document)
}

/// The content of the files that `extends` has named so far. Many services can name the same one.
pub(super) type BaseFiles = BTreeMap<PathBuf, Yaml>;

/// Returns a service with the keys of the one that it extends. `document` is the content of `file`.
pub(super) fn extended(service: &Yaml, document: &Yaml, file: &Path, bases: &mut BaseFiles) -> Result<Yaml, Error> {
    // Collect the service, its base, the base of that, and so on.
    let mut chain = vec![service.clone()];
    let mut file = file.to_owned();
    let mut is_in_base_file = false;
    loop {
        let extends = chain[chain.len() - 1]["extends"].clone();
        // A missing key reads as a "bad value".
        if extends.is_badvalue() {
            break;
        }
        if let Some(other) = extends["file"].as_str() {
            file = normalize(&folder_of(&file).join(other));
            is_in_base_file = true;
            if !bases.contains_key(&file) {
                bases.insert(file.clone(), load(&file)?);
            }
        }

        let document = if is_in_base_file { &bases[&file] } else { document };
        let name = extends.as_str().or_else(|| extends["service"].as_str()).unwrap_or_default();
        let base = &document["services"][name];
        if base.is_badvalue() || chain.len() > DEPTH_MAX {
            return Err(wrong(format!(
                "{}: `extends` names the service {name:?}, which is missing or extends itself",
                file.display()
            )));
        }
        chain.push(base.clone());
    }

    let mut whole = Yaml::Null;
    for service in chain.into_iter().rev() {
        merge(&mut whole, service);
    }
    Ok(whole)
}

fn load(file: &Path) -> Result<Yaml, Error> {
    let text = files::read_text(file, "compose file")?;
    let document = parse(&text).map_err(|what| wrong(format!("{}: {what}", file.display())))?;
    Ok(if is_ignored(file)? { withheld::without_values(&document, file) } else { document })
}

pub(super) fn parse(text: &str) -> Result<Yaml, String> {
    check_size(text)?;
    let documents = YamlLoader::load_from_str(text).map_err(|error| error.to_string())?;
    Ok(documents.into_iter().next().map_or(Yaml::Null, resolve_merge_keys))
}

/// Refuses a text whose values would be too many or too deep, before any is copied.
fn check_size(text: &str) -> Result<(), String> {
    let mut parser = Parser::new_from_str(text);
    let mut value_count = 0;
    let mut anchor_sizes = BTreeMap::new();
    // Each open table or list has its anchor, and the number of values before it.
    let mut open = Vec::new();
    loop {
        let (event, position) = parser.next_token().map_err(|error| error.to_string())?;
        match event {
            Event::StreamEnd => return Ok(()),
            Event::MappingStart(anchor, _) | Event::SequenceStart(anchor, _) => open.push((anchor, value_count)),
            Event::MappingEnd | Event::SequenceEnd => {
                if let Some((anchor, count_before)) = open.pop() {
                    anchor_sizes.insert(anchor, value_count - count_before);
                }
            }
            Event::Alias(anchor) => value_count += anchor_sizes.get(&anchor).unwrap_or(&0),
            _ => {}
        }

        value_count += 1;
        if value_count > VALUES_MAX || open.len() > DEPTH_MAX {
            return Err(format!(
                "line {}: a compose file has at most {VALUES_MAX} values in {DEPTH_MAX} levels",
                position.line()
            ));
        }
    }
}

/// Replaces each key `<<` by the keys of its tables. A table's own keys win, and then the earlier table.
fn resolve_merge_keys(value: Yaml) -> Yaml {
    match value {
        Yaml::Array(items) => Yaml::Array(items.into_iter().map(resolve_merge_keys).collect()),
        Yaml::Hash(table) => {
            let mut table: yaml_rust2::yaml::Hash =
                table.into_iter().map(|(key, value)| (key, resolve_merge_keys(value))).collect();
            let bases = match table.remove(&Yaml::String("<<".into())) {
                Some(Yaml::Array(bases)) => bases,
                base => Vec::from_iter(base),
            };
            for (key, value) in bases.into_iter().filter_map(Yaml::into_hash).flatten() {
                if !table.contains_key(&key) {
                    table.insert(key, value);
                }
            }
            Yaml::Hash(table)
        }
        other => other,
    }
}

/// Merges `over` into `under`, by the rules of Compose.
fn merge(under: &mut Yaml, over: Yaml) {
    match (under, over) {
        (Yaml::Hash(under), Yaml::Hash(over)) => {
            for (key, value) in over {
                match (under.get_mut(&key), key.as_str()) {
                    (Some(old), Some(name)) if COMMANDS.contains(&name) => *old = value,
                    // Variables can be a list in one file, and a table in the other. So both become items of a new
                    // list, which `compose::variables` flattens.
                    (Some(old), Some("environment")) => *old = Yaml::Array(vec![old.clone(), value]),
                    (Some(old), _) => merge(old, value),
                    (None, _) => drop(under.insert(key, value)),
                }
            }
        }
        (Yaml::Array(under), Yaml::Array(over)) => under.extend(over),
        (_, Yaml::Null) => {}
        (under, over) => *under = over,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_keys_win_over_merged_ones() {
        let document = parse("a: &a {x: 1, y: 1}\nb: &b {<<: *a, y: 2, z: 2}\nc: {z: 3, <<: [*b, {x: 4}]}").unwrap();
        assert_eq!(["x", "y", "z"].map(|key| document["c"][key].as_i64().unwrap()), [1, 2, 3]);
    }

    #[test]
    fn anchors_that_multiply_are_refused() {
        let levels = (1..40).map(|level| format!("a{level}: &a{level} [*a{0}, *a{0}]\n", level - 1));
        let error = parse(&format!("a0: &a0 [x]\n{}", String::from_iter(levels))).unwrap_err();
        assert!(error.contains("at most 200000 values"), "{error}");
        assert!(parse(&"[".repeat(100)).unwrap_err().contains("32 levels"));
    }

    #[test]
    fn a_service_replaces_the_command_of_its_base_and_adds_to_its_lists() {
        let document = parse("services:\n a: {command: [x], volumes: [v]}\n b: {extends: a, command: [y], volumes: [w]}\n c: {extends: c}").unwrap();
        let service =
            |name| extended(&document["services"][name], &document, Path::new("compose.yml"), &mut BaseFiles::new());
        assert_eq!(service("b").unwrap(), parse("{command: [y], volumes: [v, w], extends: a}").unwrap());
        assert!(service("c").unwrap_err().to_string().contains("extends itself"));
    }
}
