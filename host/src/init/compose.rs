//! Reads the services of a Docker Compose file, for `raftbox init`.
//!
//! Most keys have a short and a long form. Both give the same [`Service`]:
//!
//! ```text
//! volumes: ['./conf:/etc/kv:ro']     volumes: [{type: bind, source: conf, target: /etc/kv, read_only: true}]
//! environment: [A=1]                 environment: {A: 1}
//! ```
//!
//! Compose fills its variables from the shell and from `.env`. Both can have secrets, so here a variable gets only the
//! default that the compose file itself has.

mod document;
mod withheld;

use super::dockerfile::{BuildSettings, USUAL_NAME};
use super::ignored_files::Withheld;
use super::project_files::normalize;
use super::shell;
use crate::Error;
use crate::paths::folder_of;
use raftbox_tools::error::wrong;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use yaml_rust2::Yaml;

/// A service. Its paths on the host are relative to the current folder.
#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    pub(super) name: String,
    /// All names under which other containers reach it. The first one is its host name.
    pub(super) host_names: Vec<String>,
    pub(super) fixed_address: Option<String>,
    pub(super) image: Option<String>,
    pub(super) build: Option<BuildSettings>,
    pub(super) replicas: usize,
    /// Whether it starts only on demand.
    pub(super) has_profiles: bool,

    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    pub(super) working_folder: Option<String>,
    pub(super) env: BTreeMap<String, String>,
    pub(super) env_files: Vec<String>,
    pub(super) secrets: Vec<String>,
    /// Its settings in files that git ignores.
    pub(super) withheld: Vec<Withheld>,
    /// The source of each path in the container. A volume has none.
    pub(super) mounts: BTreeMap<String, Option<PathBuf>>,
    pub(super) read_only_mounts: Vec<String>,

    pub(super) dependencies: Vec<Dependency>,
    pub(super) restarts: bool,
    /// The TCP ports in the container that it publishes or exposes.
    pub(super) ports: Vec<u16>,
    pub(super) health_check: Vec<String>,
}

/// A service that starts before another one.
#[derive(Clone, Debug)]
pub(super) struct Dependency {
    pub(super) service: String,
    /// Whether the other one also waits for its health check.
    pub(super) must_be_healthy: bool,
}

/// Returns the services of a compose file, in its order.
pub(super) fn read(file: &Path) -> Result<Vec<Service>, Error> {
    let document = document::load_with_override(file)?;
    let Some(services) = document["services"].as_hash() else {
        return Err(wrong(format!("{}: this file has no table `services`; expected a compose file", file.display())));
    };

    let mut read_services = Vec::new();
    let mut base_files = document::BaseFiles::new();
    for (name, keys) in services {
        let keys = document::extended(keys, &document, file, &mut base_files)?;
        read_services.push(Service::read(text(name).unwrap_or_default(), &keys, &document, folder_of(file)));
    }
    Ok(read_services)
}

impl Service {
    /// `folder` is that of the compose file.
    fn read(name: String, keys: &Yaml, document: &Yaml, folder: &Path) -> Self {
        let networks = Vec::from_iter(keys["networks"].as_hash().into_iter().flat_map(|networks| networks.values()));
        let aliases = networks.iter().flat_map(|network| texts(&network["aliases"]));
        let mut host_names = Vec::new();
        let own_names = [text(&keys["hostname"]), Some(name.clone()), text(&keys["container_name"])];
        for host_name in own_names.into_iter().flatten().chain(aliases) {
            if !host_names.contains(&host_name) {
                host_names.push(host_name);
            }
        }

        let deploy = &keys["deploy"];
        let policy = text(&keys["restart"]).or_else(|| text(&deploy["restart_policy"]["condition"]));
        let replicas = text(&deploy["replicas"]).or_else(|| text(&keys["scale"]));
        let ports = items(&keys["ports"]).chain(items(&keys["expose"]));
        Self {
            name,
            host_names,
            fixed_address: networks.iter().find_map(|network| text(&network["ipv4_address"])),
            image: text(&keys["image"]),
            build: build_settings(&keys["build"], folder),
            replicas: replicas.and_then(|count| count.parse().ok()).unwrap_or(1),
            has_profiles: items(&keys["profiles"]).next().is_some(),
            entrypoint: words(&keys["entrypoint"]),
            command: words(&keys["command"]),
            working_folder: text(&keys["working_dir"]),
            env: variables(&keys["environment"]),
            env_files: names(&keys["env_file"], "path"),
            secrets: names(&keys["secrets"], "source"),
            withheld: withheld::of_service(keys),
            mounts: mounts(keys, document, folder),
            read_only_mounts: items(&keys["volumes"]).filter_map(read_only_target).collect(),
            dependencies: dependencies(&keys["depends_on"]),
            restarts: policy.is_some_and(|policy| !matches!(&*policy, "no" | "none" | "false")),
            ports: ports.filter_map(container_port).collect(),
            health_check: texts(&keys["healthcheck"]["test"]),
        }
    }
}

/// Returns the text of a single value, with its variables filled.
fn text(value: &Yaml) -> Option<String> {
    match value {
        // Paths often begin with `$PWD`, which Compose takes for the folder of its file.
        Yaml::String(text) => Some(shell::expand(text, &|name| if name == "PWD" { Some(".".into()) } else { None })),
        Yaml::Real(text) => Some(text.clone()),
        Yaml::Integer(number) => Some(number.to_string()),
        Yaml::Boolean(switch) => Some(switch.to_string()),
        _ => None,
    }
}

/// Returns the items of a list. A single value counts as a list of one.
fn items(value: &Yaml) -> impl Iterator<Item = &Yaml> {
    match value {
        Yaml::Array(items) => items.iter(),
        Yaml::BadValue | Yaml::Null => [].iter(),
        single => std::slice::from_ref(single).iter(),
    }
}

fn texts(value: &Yaml) -> Vec<String> {
    items(value).filter_map(text).collect()
}

/// Returns the names in a list. An item is a name, or a table with the name in `key`.
fn names(value: &Yaml, key: &str) -> Vec<String> {
    items(value).filter_map(|item| text(item).or_else(|| text(&item[key]))).collect()
}

/// Returns the words of a command, which is a list or one text.
fn words(value: &Yaml) -> Option<Vec<String>> {
    match value {
        Yaml::Array(_) => Some(texts(value)),
        _ => text(value).map(|line| shlex::split(&line).unwrap_or_else(|| vec![line])),
    }
}

/// Reads a table of variables, or a list of `NAME=VALUE`. A name without a value takes that of the user's shell.
fn variables(value: &Yaml) -> BTreeMap<String, String> {
    let pair = |name: String, value: Option<String>| {
        let value = value.unwrap_or_else(|| format!("${{{name}}}"));
        (name, value)
    };
    match value {
        Yaml::Hash(table) => table.iter().filter_map(|(name, value)| Some(pair(text(name)?, text(value)))).collect(),
        Yaml::Array(items) => items.iter().flat_map(variables).collect(),
        _ => BTreeMap::from_iter(text(value).map(|line| match line.split_once('=') {
            Some((name, value)) => pair(name.into(), Some(value.into())),
            None => pair(line, None),
        })),
    }
}

fn build_settings(build: &Yaml, folder: &Path) -> Option<BuildSettings> {
    let context = match text(build).or_else(|| text(&build["context"])) {
        Some(context) => context,
        None if build.is_hash() => ".".into(),
        None => return None,
    };
    let context = normalize(&folder.join(context));
    Some(BuildSettings {
        dockerfile: normalize(&context.join(text(&build["dockerfile"]).as_deref().unwrap_or(USUAL_NAME))),
        context,
        target: text(&build["target"]),
        args: variables(&build["args"]),
    })
}

/// Returns the source on the host of each path in the container, from the keys `volumes`, `tmpfs` and `configs`.
fn mounts(keys: &Yaml, document: &Yaml, folder: &Path) -> BTreeMap<String, Option<PathBuf>> {
    let mut mounts = BTreeMap::new();
    let mut add = |target: &str, source: Option<String>| {
        mounts.insert(absolute(target), source.map(|source| normalize(&folder.join(source))));
    };

    for volume in items(&keys["volumes"]) {
        let (source, target) = match text(volume) {
            Some(line) => match line.split(':').collect::<Vec<_>>()[..] {
                [source, target, ..] => (Some(source.to_owned()), Some(target.to_owned())),
                _ => (None, Some(line)),
            },
            None => (text(&volume["source"]), text(&volume["target"])),
        };
        // A source without a path is the name of a volume.
        let is_path =
            |source: &String| source.starts_with(['.', '/', '~', '$']) || volume["type"].as_str() == Some("bind");
        if let Some(target) = target {
            add(&target, source.filter(is_path));
        }
    }

    for line in texts(&keys["tmpfs"]) {
        add(line.split(':').next().unwrap_or_default(), None);
    }
    for config in items(&keys["configs"]) {
        let name = text(config).or_else(|| text(&config["source"])).unwrap_or_default();
        if let Some(file) = text(&document["configs"][&*name]["file"]) {
            add(&text(&config["target"]).unwrap_or(name), Some(file));
        }
    }
    mounts
}

/// Returns the path in the container of an item of `volumes`, if the container cannot write there.
fn read_only_target(volume: &Yaml) -> Option<String> {
    let Some(line) = text(volume) else {
        let target = text(&volume["target"])?;
        return if volume["read_only"].as_bool()? { Some(absolute(&target)) } else { None };
    };

    let [_source, target, options] = Vec::from_iter(line.split(':'))[..] else { return None };
    if options.split(',').any(|option| option == "ro") { Some(absolute(target)) } else { None }
}

/// Returns the absolute form of a path in a container.
fn absolute(target: &str) -> String {
    normalize(&Path::new("/").join(target)).to_string_lossy().into_owned()
}

fn dependencies(value: &Yaml) -> Vec<Dependency> {
    let Some(table) = value.as_hash() else {
        return texts(value).into_iter().map(|service| Dependency { service, must_be_healthy: false }).collect();
    };
    let dependency = |(name, keys): (&Yaml, &Yaml)| {
        Some(Dependency {
            service: text(name)?,
            must_be_healthy: keys["condition"].as_str() == Some("service_healthy"),
        })
    };
    table.iter().filter_map(dependency).collect()
}

/// Returns the port in the container from a value such as `127.0.0.1:8081:8080/tcp`.
fn container_port(value: &Yaml) -> Option<u16> {
    let line = text(value).or_else(|| text(&value["target"]))?;
    line.trim_end_matches("/tcp").rsplit(':').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(keys: &str) -> String {
        let document = document::parse(&format!("configs: {{c: {{file: c.yml}}}}\nkeys: {{{keys}}}")).unwrap();
        format!("{:?}", Service::read("a".into(), &document["keys"], &document, Path::new("deploy")))
    }

    #[test]
    fn the_short_and_the_long_form_of_a_key_are_equal() {
        for (short, long) in [
            ("build: ..", "build: {context: .., dockerfile: Dockerfile}"),
            ("command: -a 'b c' 1", "command: [-a, b c, 1]"),
            ("environment: [A=1, B]", "environment: {A: '${X:-1}', B: null}"),
            (
                "volumes: ['./c:/c:ro', 'v:/v']",
                "volumes: [{type: bind, source: c, target: /c, read_only: true}, {source: v, target: /v}]",
            ),
            ("volumes: ['$PWD/c.yml:/c']", "configs: [c]"),
            ("depends_on: [b]", "depends_on: {b: {condition: service_started}}"),
            ("ports: ['127.0.0.1:81:80/tcp', '53/udp']", "ports: [{target: 80}]"),
            ("restart: always", "deploy: {restart_policy: {condition: on-failure}}"),
            ("env_file: .env", "env_file: [{path: .env}]"),
        ] {
            assert_eq!(service(short), service(long));
            assert_ne!(service(short), service(""));
        }
    }
}
