//! Builds the plan of a run from a scenario and the arguments, or from a link.

use super::guest::{Guests, declaration};
use super::paint::{self, BAD, DOUBT, FAINT, GOOD, grouped};
use super::{CliError, Environment, Run, What, files, wrong};
use crate::event::trace::Digest;
use crate::scenario::mistake::{Mistake, find};
use crate::scenario::plan::{Header, Plan};
use crate::scenario::release::{self, Release};
use crate::scenario::{OwnFile, Scenario, Setting, node_settings};
use crate::tools::conformance;
use crate::tools::share_link::{RECORDED, ShareLink, Written};
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The plan of a run, and its origin.
pub(super) struct Source {
    pub(super) plan: Plan,
    /// The link that contained the plan.
    pub(super) link: Option<Written>,
}

impl Source {
    /// Returns the plan for the arguments.
    pub(super) fn of(args: &Run) -> Result<Self, CliError> {
        if let Some(text) = &args.link {
            if text.contains(RECORDED) {
                return Err(wrong(
                    "--link: this link has the events of programs, but not the programs; \
                     run `raftbox serve`, and open sandbox.html#LINK at its address",
                ));
            }
            let written = Written::decode(text).map_err(|broken| wrong(format!("--link: {broken}")))?;
            return Ok(Self { plan: written.link.plan.clone(), link: Some(written) });
        }
        let (scenario, own) = scenario(&args.scenario, &args.what)?;
        let seed = args.seed.or(own).unwrap_or(1);
        Ok(Self { plan: Plan { scenario, seed, interventions: Vec::new() }, link: None })
    }
}

impl Source {
    /// Returns the guests for the plan: those of the link, if there is one, unless the arguments set others.
    pub(super) fn guests(&self, args: &Run, environment: &Environment) -> Result<Guests, CliError> {
        let guest = args.what.guest.as_deref();
        match &self.link {
            Some(written) if !args.current && guest.is_none() => Guests::linked(&written.link, environment),
            _ => Guests::read(&self.plan.scenario, guest, environment),
        }
    }
}

/// Returns a link to a run. If a link opened the run, the new link has the same event as its cursor, and the same
/// format, because the digest depends on the format.
pub(super) fn share(header: &Header, digest: Digest, opened: Option<&Written>) -> String {
    let guest = header.guests.first().map_or("", String::as_str);
    let link = ShareLink::new(header.plan.clone(), guest).with_digest(digest);
    let link = ShareLink { cursor: opened.and_then(|opened| opened.link.cursor), ..link };
    Written { link, format: opened.map_or(crate::tools::share_link::FORMAT, |opened| opened.format) }.encode()
}

/// Returns the version of the release that recorded a run, unless its node is still the current one.
pub(super) fn earlier(release: Option<&Release>) -> Option<&'static str> {
    release.filter(|release| !Guests::are_current(release)).map(|release| release.version)
}

/// Prints the release that recorded a run, if it is an earlier one.
pub(super) fn tell_release(release: Option<&str>, current: bool, out: &mut dyn Write) -> Result<(), CliError> {
    let Some(release) = release else { return Ok(()) };
    let hint = if current { "" } else { "; add --current to run the same plan with the current node, and compare" };
    Ok(writeln!(out, "{FAINT}release     {FAINT:#}recorded by raftbox {release}{hint}")?)
}

/// The result of a link: whether its run equals the shared run.
pub(super) struct Opened {
    cursor: Option<u64>,
    same: Option<bool>,
    same_guest: bool,
    /// The release that made the link, if it is an earlier one.
    release: Option<&'static str>,
    /// Whether the run uses the current node instead of the node of the link.
    current: bool,
}

impl Opened {
    pub(super) fn of(Written { link, .. }: &Written, header: &Header, digest: Digest, current: bool) -> Self {
        let same_guest = header.guests.first().is_some_and(|guest| link.is_by(guest));
        let release = earlier(release::with_guest(link.guest));
        Self { cursor: link.cursor, same: link.is_of(digest), same_guest, release, current }
    }

    pub(super) fn is_well(&self) -> bool {
        self.same != Some(false) || self.current
    }

    pub(super) fn json(&self) -> Value {
        json!({ "cursor": self.cursor, "same": self.same, "same_guest": self.same_guest, "release": self.release })
    }

    pub(super) fn tell(&self, out: &mut dyn Write) -> Result<(), CliError> {
        let (verdict, style) = match (self.same, self.same_guest) {
            _ if self.current => ("(the same plan, run with the current node)", FAINT),
            (Some(true), _) => ("✓ this is the run that the link was made of", GOOD),
            (Some(false), true) => ("✗ differs from the shared run: this raftbox runs the plan differently", BAD),
            (Some(false), false) => {
                ("✗ differs from the shared run: another guest made it; pass that guest with --guest FILE", BAD)
            }
            (None, _) => ("(the link has no digest for a comparison)", FAINT),
        };
        writeln!(out, "{FAINT}opened      {FAINT:#}{style}{verdict}{style:#}")?;
        if let Some(event) = self.cursor {
            writeln!(out, "{FAINT}cursor      {FAINT:#}event {}", grouped(event))?;
        }
        tell_release(self.release, self.current, out)
    }
}

/// Returns a scenario with its profile, fitted to the guest, and the seed in its file.
fn read(name: &str, args: &What) -> Result<(Scenario, Option<u64>), CliError> {
    let profile = args.profile.as_deref();
    let (path, variant) = match name.split_once(".toml:") {
        Some((path, variant)) => (format!("{path}.toml"), Some(variant)),
        None => (name.to_owned(), None),
    };
    let is_path =
        path.contains(['/', '\\']) || Path::new(&path).extension().is_some_and(|extension| extension == "toml");
    let mistake = |mistake: Mistake| match profile {
        Some(profile) if mistake.what.starts_with("there is no profile") => {
            wrong(format!("--profile {profile}: {}", mistake.what))
        }
        _ => wrong(mistake.to_string()),
    };
    let declaration = args.guest.as_deref().map(declaration).transpose()?;
    if !is_path {
        let mut scenario = conformance::scenario(name, profile).map_err(mistake)?;
        if let Some(declaration) = &declaration {
            scenario.fit_guest(declaration);
        }
        return Ok((scenario, None));
    }
    let text = files::read_scenario(Path::new(&path))?;
    let (mut scenario, seed) = Scenario::read_seeded(&path, &text, variant, profile).map_err(mistake)?;
    if scenario.has_programs() {
        let what = "this file describes a cluster of programs; run it with";
        return Err(wrong(format!("{what}: raftbox cluster {}", paint::quoted(&path))));
    }
    let own = OwnFile { text: &text, variant };
    scenario.prefer(own);
    match &declaration {
        Some(declaration) => scenario.fit(declaration, own),
        // Only the built-in node has known settings.
        None => scenario.check_node_settings().map_err(|(key, what)| {
            let own = variant.and_then(|variant| find(&text, &format!("variant.{variant}.{key}")));
            wrong(Mistake::at(&path, &text, own.or_else(|| find(&text, &key)), what).to_string())
        })?,
    }
    scenario.locate_modules(Path::new(&path).parent().unwrap_or(Path::new("")));
    Ok((scenario, seed))
}

/// Returns the scenario for the arguments, and the seed in its file.
pub(super) fn scenario(name: &str, args: &What) -> Result<(Scenario, Option<u64>), CliError> {
    let (mut scenario, seed) = read(name, args)?;
    scenario.arena = args.arena.unwrap_or(scenario.arena);
    let mut flags = Vec::new();
    if let Some(nodes) = args.nodes {
        scenario.nodes = nodes;
        flags.push(format!("--nodes {nodes}"));
    }
    if let Some(duration) = args.duration {
        scenario.duration = duration;
        flags.push(format!("--for {duration}"));
    }
    for (key, value) in &args.set {
        let setting = match (value.as_str(), value.parse::<u64>()) {
            ("true", _) => Setting::Switch(true),
            ("false", _) => Setting::Switch(false),
            (_, Ok(number)) if number.to_string() == *value => Setting::Number(number),
            _ => Setting::Text(value.clone()),
        };
        if args.guest.is_none() {
            node_settings::check(key, &setting).map_err(|what| wrong(format!("--set: {what}")))?;
        }
        scenario.set(key, setting);
    }
    for kind in &args.without {
        scenario.faults.switch_off(kind.trim()).map_err(|what| wrong(format!("--without: {what}")))?;
    }
    scenario.set_builds(args.guest.as_deref(), args.old.as_deref());
    if !flags.is_empty() || !args.set.is_empty() || !args.without.is_empty() || args.profile.is_some() {
        // The expectations of a scenario hold only for the unchanged scenario.
        scenario.expect = None;
    }
    scenario.check().map_err(|(key, what)| {
        wrong(match key.as_str() {
            "nodes" | "for" | "arena" => format!("--{what}"),
            key if key.starts_with("node") => format!("--set: {what}"),
            _ => format!("{name} with {}: {what}", flags.join(" ")),
        })
    })?;
    Ok((scenario, seed))
}

/// Prints a warning if a run is too short for its random faults, for each time without a unit, and if no node can ever win an
/// election. Only the settings of the built-in node are known.
pub(super) fn warn(
    scenario: &Scenario,
    what: &What,
    environment: &Environment,
    out: &mut dyn Write,
) -> Result<(), CliError> {
    let of_built_in = || scenario.times_without_unit().into_iter().chain(scenario.no_leader_possible());
    let settings = what.guest.is_none().then(of_built_in).into_iter().flatten();
    for warning in scenario.faults.begin_too_late(scenario.duration).into_iter().chain(settings) {
        writeln!(out, "{DOUBT}!{DOUBT:#} {}", paint::wrap(&warning, 2, environment.width))?;
    }
    Ok(())
}

/// Returns the command that reproduces a run with this seed.
pub(super) fn reproduce(args: &Run, seed: u64) -> String {
    match &args.link {
        // A link allows no other of these flags than --guest.
        Some(link) => {
            let current = if args.current { " --current" } else { "" };
            format!("raftbox run --link {}{current}{}", paint::quoted(link), flags(&args.what))
        }
        None => command(&args.scenario, seed, &args.what),
    }
}

/// Returns the command that runs a seed of a scenario.
pub(super) fn command(scenario: &str, seed: u64, what: &What) -> String {
    format!("raftbox run {} --seed {seed}{}", paint::quoted(scenario), flags(what))
}

/// Returns the flags that determine a run, each with a leading space.
pub(super) fn flags(what: &What) -> String {
    let mut words = Vec::new();
    words.extend(what.nodes.map(|nodes| format!("--nodes {nodes}")));
    words.extend(what.profile.as_ref().map(|profile| format!("--profile {}", paint::quoted(profile))));
    words.extend(what.duration.map(|duration| format!("--for {duration}")));
    words.extend(what.set.iter().map(|(name, value)| format!("--set {}", paint::quoted(&format!("{name}={value}")))));
    words.extend((!what.without.is_empty()).then(|| format!("--without {}", paint::quoted(&what.without.join(",")))));
    let path = |flag: &str, path: &PathBuf| format!("--{flag} {}", paint::quoted(&path.to_string_lossy()));
    words.extend(what.guest.as_ref().map(|guest| path("guest", guest)));
    words.extend(what.old.as_ref().map(|old| path("old", old)));
    words.extend(what.arena.map(|arena| format!("--arena {arena}")));
    words.iter().map(|word| format!(" {word}")).collect()
}
