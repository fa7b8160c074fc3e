//! Removes the values from a compose file that git ignores. `init/ignored_files.rs` says why.
//!
//! Each service keeps the names of its lost settings in a list under [`KEY`]. So they pass through an override and
//! through `extends`, as the settings would.

use super::{items, variables};
use crate::init::ignored_files::Withheld;
use std::path::Path;
use yaml_rust2::Yaml;
use yaml_rust2::yaml::Hash;

/// Compose leaves the keys that begin with `x-` to other programs.
const KEY: &str = "x-raftbox-withheld";

/// The keys that say which servers there are, and which program they run. No text of them becomes a value of the
/// cluster file.
const STRUCTURE: [&str; 10] =
    ["build", "depends_on", "deploy", "env_file", "extends", "image", "profiles", "restart", "scale", "secrets"];

/// Returns the services of a document, with only the keys of [`STRUCTURE`].
pub(super) fn without_values(document: &Yaml, file: &Path) -> Yaml {
    let Some(services) = document["services"].as_hash() else { return Yaml::Null };
    let services = services.iter().map(|(name, keys)| (name.clone(), service_without_values(keys, file)));
    table([("services", Yaml::Hash(services.collect()))])
}

fn service_without_values(service: &Yaml, file: &Path) -> Yaml {
    let mut kept = Hash::new();
    let mut lost_keys = Vec::new();
    for (key, value) in service.as_hash().into_iter().flatten() {
        match key.as_str() {
            Some(name) if STRUCTURE.contains(&name) => drop(kept.insert(key.clone(), value.clone())),
            Some("environment") | None => {}
            Some(_) => lost_keys.push(key.clone()),
        }
    }

    // An argument of the build can end up in a variable or in a flag of the compiler.
    if let Some(Yaml::Hash(build)) = kept.get_mut(&text("build"))
        && build.remove(&text("args")).is_some()
    {
        lost_keys.push(text("build.args"));
    }

    let withheld = table([
        ("file", text(&file.to_string_lossy())),
        ("keys", Yaml::Array(lost_keys)),
        ("variables", Yaml::Array(variables(&service["environment"]).into_keys().map(Yaml::String).collect())),
    ]);
    kept.insert(text(KEY), Yaml::Array(vec![withheld]));
    Yaml::Hash(kept)
}

/// Returns the settings that a service has lost in all its files.
pub(super) fn of_service(service: &Yaml) -> Vec<Withheld> {
    let names = |list: &Yaml| items(list).filter_map(Yaml::as_str).map(str::to_owned).collect();
    let read = |item: &Yaml| {
        let file = item["file"].as_str()?.to_owned();
        Some(Withheld { file, keys: names(&item["keys"]), variables: names(&item["variables"]) })
    };
    items(&service[KEY]).filter_map(read).collect()
}

fn text(text: &str) -> Yaml {
    Yaml::String(text.to_owned())
}

fn table<const N: usize>(entries: [(&str, Yaml); N]) -> Yaml {
    Yaml::Hash(entries.into_iter().map(|(key, value)| (text(key), value)).collect())
}
