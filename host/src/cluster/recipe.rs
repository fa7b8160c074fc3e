//! Reads the scenario of a cluster, and applies the user's changes.

use super::guests::{Guests, declaration};
use super::pace;
use super::servers::Servers;
use super::{Built, Nodes, pitfalls};
use crate::Error;
use crate::environment::{Environment, quoted};
use crate::pack::{self, Packed};
use crate::test::Scheduling;
use raftbox_event::SERVERS_MAX;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::Program;
use raftbox_scenario::builds::is_module;
use raftbox_scenario::lesson::LessonFile;
use raftbox_scenario::mistake::{Mistake, find};
use raftbox_scenario::placeholder::fill_node;
use raftbox_scenario::{OwnFile, PROFILES, Scenario, Setting, Source, WrongKey, node_settings, profile_text};
use raftbox_tools::error::wrong;
use raftbox_tools::scope::{Item, Scope, Topic};
use raftbox_tools::search::About;
use raftbox_tools::{conformance, files};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The changes of a scenario. Each has a flag of the command.
#[derive(Clone, Debug, Default)]
pub(crate) struct Changes {
    pub(crate) nodes: Option<u32>,
    pub(crate) profile: Option<String>,
    pub(crate) duration: Option<Span>,
    pub(crate) set: Vec<(String, String)>,
    pub(crate) without: Vec<String>,
    pub(crate) guest: Option<PathBuf>,
    pub(crate) old: Option<PathBuf>,
    pub(crate) arena: Option<Size>,
    pub(crate) scheduling: Scheduling,
}

impl Changes {
    /// Describes a search of a scenario with these changes, as far as the command line shows it.
    pub(crate) fn about(&self, tool: &str, name: &str) -> About {
        let (word, flags) = (quoted(name), self.flags());
        let before = if tool == "cluster" { format!("cluster {word} --seeds") } else { format!("run {word} --seed") };
        let command = Some([format!("raftbox {before} "), flags.clone()]);
        About {
            tool: tool.to_owned(),
            name: name.to_owned(),
            scenario: (name.to_owned(), 0),
            command,
            flags,
            ..About::default()
        }
    }

    /// Returns the flags, each with a leading space.
    pub(crate) fn flags(&self) -> String {
        let mut words = Vec::new();
        words.extend(self.nodes.map(|nodes| format!("--nodes {nodes}")));
        words.extend(self.profile.as_ref().map(|profile| format!("--profile {}", quoted(profile))));
        words.extend(self.duration.map(|duration| format!("--for {duration}")));
        words.extend(self.set.iter().map(|(name, value)| format!("--set {}", quoted(&format!("{name}={value}")))));
        words.extend((!self.without.is_empty()).then(|| format!("--without {}", quoted(&self.without.join(",")))));
        let path = |flag: &str, path: &PathBuf| format!("--{flag} {}", quoted(&path.to_string_lossy()));
        words.extend(self.guest.as_ref().map(|guest| path("guest", guest)));
        words.extend(self.old.as_ref().map(|old| path("old", old)));
        words.extend(self.arena.map(|arena| format!("--arena {arena}")));
        words.iter().map(|word| format!(" {word}")).collect::<String>() + &self.scheduling.flags()
    }
}

/// A cluster whose nodes are not built yet.
pub(crate) struct Recipe {
    name: String,
    changes: Changes,
    pub(crate) scenario: Scenario,
    /// The seed in its file.
    seed: Option<u64>,
    origin: Origin,
    scope: Scope,
}

enum Origin {
    BuiltIn,
    /// A file with its path, its text and the name of a variant.
    File(String, String, Option<String>),
    Pack(Packed),
}

impl Recipe {
    /// Whether a name on the command line is that of a file, and not of a built-in scenario.
    pub(crate) fn is_file(name: &str) -> bool {
        name.contains(['/', '\\'])
            || name.contains(".toml:")
            || Path::new(name).extension().is_some_and(|end| end == "toml")
            || name.contains('.') && Path::new(name).is_file()
            || name.ends_with(".pack")
    }

    /// Reads a scenario with its profile, or with another one.
    pub(super) fn unchanged(name: &str, is_file: bool, profile: Option<&str>) -> Result<Self, Error> {
        let (path, variant) = match name.split_once(".toml:") {
            Some((path, variant)) => (format!("{path}.toml"), Some(variant)),
            None => (name.to_owned(), None),
        };
        if let Some(profile) = profile {
            profile_text(PROFILES, profile).map_err(|what| wrong(format!("--profile {profile}: {what}")))?;
        }
        let mistake = |mistake: Mistake| wrong(mistake.to_string());
        let (scenario, seed, origin) = if !is_file {
            (conformance::scenario(name, profile).map_err(mistake)?, None, Origin::BuiltIn)
        } else if pack::is_one(Path::new(&path)) {
            let (scenario, seed, packed) = pack::read_cluster(Path::new(&path))?;
            (scenario, seed, Origin::Pack(packed))
        } else {
            let text = files::read_scenario(Path::new(&path))?;
            let read = Scenario::read_seeded(&path, &text, variant, profile);
            let (mut scenario, seed) = read.map_err(|found| match LessonFile::is_one(&text) {
                true => wrong(format!("{path}: this is a lesson, not a scenario; `raftbox lesson` runs it")),
                false => mistake(found),
            })?;
            if scenario.has_programs() {
                locate_programs(&mut scenario, &path, &text)?;
            }
            (scenario, seed, Origin::File(path, text, variant.map(str::to_owned)))
        };
        Ok(Self { name: name.to_owned(), changes: Changes::default(), scenario, seed, origin, scope: Scope::default() })
    }

    /// Reads a scenario, and changes it.
    pub(crate) fn read(name: &str, is_file: bool, changes: &Changes) -> Result<Self, Error> {
        let mut recipe =
            Self { changes: changes.clone(), ..Self::unchanged(name, is_file, changes.profile.as_deref())? };
        let Changes { profile, guest, old, arena, .. } = changes;
        let given = [("--guest", guest.is_some()), ("--old", old.is_some()), ("--arena", arena.is_some())];
        let first =
            |given: &[(&'static str, bool)]| given.iter().find(|(_, is_given)| *is_given).map(|(flag, _)| *flag);
        if let (true, Some(flag)) = (recipe.scenario.has_programs(), first(&given)) {
            let instead = "its tables [program] and [[program.other]] say what the machines run, and their memory grows by itself";
            return Err(wrong(format!(
                "{flag} is for Raft guests, and {name} describes a cluster of programs: {instead}"
            )));
        }
        if let (Origin::Pack(_), Some(flag)) =
            (&recipe.origin, first(&[given[0], given[1], ("--profile", profile.is_some())]))
        {
            return Err(wrong(format!(
                "{flag}: {name} is a pack, so it has its nodes and its profile; pack it again with this flag"
            )));
        }
        if !recipe.scenario.has_programs() {
            recipe.fit_guest()?;
        }
        recipe.change()?;
        recipe.spare_other_builds()?;
        Ok(recipe)
    }

    /// Leaves out the faults that a module of `--old` or of the file does not declare.
    fn spare_other_builds(&mut self) -> Result<(), Error> {
        let own = match &self.origin {
            Origin::Pack(_) => return Ok(()),
            Origin::File(_, text, variant) => OwnFile { text, variant: variant.as_deref() },
            _ => OwnFile::default(),
        };
        let modules = self.scenario.guests().into_iter().flatten().filter(|name| is_module(name));
        for declared in Vec::from_iter(modules.map(|module| declaration(Path::new(module)))) {
            self.scenario.spare(&declared?, own);
        }
        Ok(())
    }

    /// Fits the scenario to what its guest declares.
    fn fit_guest(&mut self) -> Result<(), Error> {
        let (scenario, declaration) = (&mut self.scenario, self.changes.guest.as_deref().map(declaration).transpose()?);
        let Origin::File(path, text, variant) = &self.origin else {
            declaration.iter().for_each(|declaration| scenario.fit_guest(declaration));
            return Ok(());
        };
        let variant = variant.as_deref();
        let own = OwnFile { text, variant };
        scenario.prefer(own);
        match &declaration {
            Some(declaration) => scenario.fit(declaration, own),
            // Only the built-in node has known settings.
            None => scenario.check_node_settings().map_err(|WrongKey { key, what }| {
                let own = variant.and_then(|variant| find(text, &format!("variant.{variant}.{key}")));
                wrong(Mistake::at(path, text, own.or_else(|| find(text, &key)), what).to_string())
            })?,
        }
        scenario.locate_modules(Path::new(path).parent().unwrap_or(Path::new("")));
        Ok(())
    }

    fn change(&mut self) -> Result<(), Error> {
        let Self { name, changes, scenario, origin, scope, .. } = self;
        let has_built_in_node =
            changes.guest.is_none() && !scenario.has_programs() && !matches!(origin, Origin::Pack(_));
        scenario.arena = changes.arena.unwrap_or(scenario.arena);
        let mut flags = Vec::new();
        if let Some(nodes) = changes.nodes {
            scenario.nodes = nodes;
            flags.push(format!("--nodes {nodes}"));
        }
        if let Some(duration) = changes.duration {
            scenario.duration = duration;
            flags.push(format!("--for {duration}"));
        }
        for (key, value) in &changes.set {
            let setting = match (value.as_str(), value.parse::<u64>()) {
                ("true", _) => Setting::Switch(true),
                ("false", _) => Setting::Switch(false),
                (_, Ok(number)) if number.to_string() == *value => Setting::Number(number),
                _ => Setting::Text(value.clone()),
            };
            if has_built_in_node {
                node_settings::check(key, &setting).map_err(|what| wrong(format!("--set: {what}")))?;
            }
            scenario.check_schedule_setting(key, &setting).map_err(|what| wrong(format!("--set: {what}")))?;
            scenario.set(key, setting);
        }
        for kind in &changes.without {
            scenario.faults.switch_off(kind.trim()).map_err(|what| wrong(format!("--without: {what}")))?;
        }
        for (key, value) in changes.scheduling.fixed.settings() {
            let setting = Setting::Text(value);
            scenario.check_schedule_setting(key, &setting).map_err(wrong)?;
            scenario.set(key, setting);
        }
        scenario.set_builds(changes.guest.as_deref(), changes.old.as_deref());
        let is_changed =
            !flags.is_empty() || !changes.set.is_empty() || !changes.without.is_empty() || changes.profile.is_some();
        if let Some(expect) = scenario.expect.take_if(|_| is_changed)
            && let count @ 1.. = expect.facts.len() + expect.violates.len()
        {
            let item =
                Item::counted(count as u64).because("[expect] holds only without flags that change the scenario");
            scope.add(Topic::LeftOut, "expectations", item);
        }
        scenario.check().map_err(|WrongKey { key, what }| {
            wrong(match key.as_str() {
                "nodes" | "for" | "arena" => format!("--{what}"),
                key if key.starts_with("node") => format!("--set: {what}"),
                _ => format!("{name} with {}: {what}", flags.join(" ")),
            })
        })
    }

    /// Builds and compiles the nodes.
    pub(crate) fn build(self, environment: &Environment, warnings: &mut dyn Write) -> Result<Built, Error> {
        let Self { name, changes, scenario, seed, origin, mut scope } = self;
        let is_packed = matches!(origin, Origin::Pack(_));
        let file = if let Origin::File(path, text, variant) = &origin {
            Some((path.clone(), text.clone(), variant.clone()))
        } else {
            None
        };
        let nodes = match origin {
            Origin::Pack(packed) => {
                scope.merge(&packed.scope);
                scenario.faults.without.iter().for_each(|kind| scope.remove(Topic::Fault, kind));
                packed.compile(&scenario, environment)?
            }
            _ if scenario.has_programs() => Nodes::Programs(Servers::build(&scenario, environment, warnings)?),
            _ => Nodes::of_guests(
                Guests::read(&scenario, changes.guest.as_deref(), environment)?,
                &scenario,
                environment,
            )?,
        };
        if let Nodes::Programs(servers) = &nodes
            && !is_packed
        {
            scope.merge(&crate::test::build::scope_of_builds(&servers.modules));
            pitfalls::find(&scenario, servers.sources(&scenario))
                .iter()
                .try_for_each(|text| writeln!(warnings, "warning: {text}"))?;
        }
        let mut built = Built { name, changes, scenario, seed, nodes, scope };
        built.leave_out_refused_switches()?;
        let Some((path, text, variant)) = file else { return Ok(built) };
        if built.scenario.wants_pace() {
            let (name, changes) = (built.name.clone(), built.changes.clone());
            let paced = |pace| {
                let read = Scenario::read_paced(&path, &text, variant.as_deref(), pace);
                let mut scenario = read.map_err(|mistake| wrong(mistake.to_string()))?;
                locate_programs(&mut scenario, &path, &text)?;
                let origin = Origin::File(path.clone(), text.clone(), variant.clone());
                let mut recipe = Self {
                    name: name.clone(),
                    changes: changes.clone(),
                    scenario,
                    seed,
                    origin,
                    scope: Scope::default(),
                };
                recipe.change().map(|()| recipe.scenario)
            };
            pace::fit(&mut built, &paced, environment, warnings)?;
        }
        let lacks_sites = matches!(&built.nodes, Nodes::Programs(servers) if !servers.has_failpoints());
        let file = OwnFile { text: &text, variant: variant.as_deref() };
        built.scope.demand_faults(&built.scenario, file, lacks_sites);
        built.scope.demand_rates(&built.scenario, file);
        Ok(built)
    }
}

/// A module sees its own folder as `/`. Adds the entries beside the cluster file that this folder lacks.
fn add_files_beside(program: &mut Program, folder: &Path) {
    program.other.iter_mut().for_each(|other| add_files_beside(other, folder));
    let Some(own) = program.wasm.as_deref().and_then(Path::parent) else { return };
    for entry in std::fs::read_dir(folder.join(".")).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        // The simulated machine has its own `/dev`, `/etc`, `/home` and `/tmp`.
        if !own.join(&name).exists() && entry.path().exists() && !matches!(&*name, "dev" | "etc" | "home" | "tmp") {
            program
                .files
                .entry(format!("/{name}"))
                .or_insert_with(|| folder.join(&name).to_string_lossy().into_owned());
        }
    }
}

/// Makes the paths in the file of a cluster relative to the current folder, and checks that they exist.
fn locate_programs(scenario: &mut Scenario, name: &str, text: &str) -> Result<(), Error> {
    let mistake = |key: &str, what: String| wrong(Mistake::at(name, text, find(text, key), what).to_string());
    let path = Path::new(name);
    if scenario.name == Scenario::default().name {
        scenario.name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    }
    let folder = path.parent().unwrap_or(Path::new(""));
    scenario.locate_programs(folder);
    for program in scenario.program_tables() {
        add_files_beside(program, folder);
    }
    let clients = (1..=scenario.client_machines()).map(|client| (SERVERS_MAX + client, client));
    let machines: Vec<_> = (1..=scenario.nodes).map(|node| (node, node)).chain(clients).collect();
    for (place, (key, program)) in scenario.programs().enumerate() {
        let own =
            machines.iter().filter(|(node, _)| scenario.programs_of(*node).iter().any(|(_, runs)| *runs == place));
        let mut files = own.flat_map(|(_, number)| {
            let files = program.files.values().flat_map(|file| scenario.fillings(file));
            files.map(move |file| fill_node(&file, *number))
        });
        if let Some(file) = files.find(|file| !Path::new(file).exists()) {
            return Err(mistake(
                &format!("{key}.files"),
                format!("there is no {file}; the path is relative to this file"),
            ));
        }
        for (kind, source) in program.sources().filter(|(kind, _)| *kind != Source::Wasm) {
            if !source.is_dir() {
                let what = format!("there is no folder {}; the path is relative to this file", source.display());
                return Err(mistake(&format!("{key}.{kind}"), what));
            }
        }
    }
    Ok(())
}
