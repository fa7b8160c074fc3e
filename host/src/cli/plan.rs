//! Links of runs, the releases that made them, and warnings about a plan.

use super::paint::{self, BAD, DOUBT, FAINT, GOOD, format_thousands};
use super::{Environment, Error, Run, RunOptions, Seeds, wrong};
use crate::cluster::guests::Guests;
use crate::cluster::{Built, Changes, Nodes, Recipe};
use crate::environment::quoted;
use raftbox_event::trace::Digest;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::release::{self, Release};
use raftbox_tools::share_link::{self, Broken, RECORDED, ShareLink, Written};
use serde::Serialize;
use std::io::Write;

/// The origin of a run.
#[allow(clippy::large_enum_variant, reason = "a command has one")]
pub(super) enum RunSource {
    Link(Written),
    Scenario(Recipe),
}

impl RunSource {
    /// Reads the link or the scenario in the arguments.
    pub(super) fn of(args: &Run) -> Result<Self, Error> {
        let Some(text) = &args.link else {
            let recipe = Recipe::read(&args.scenario, Recipe::is_file(&args.scenario), &args.what.changes())?;
            if let Some(module) = recipe.scenario.modules().next().filter(|_| args.sharing.share) {
                return Err(wrong(format!("--share: {}", Broken::Module(module.into()))));
            }
            return Ok(Self::Scenario(recipe));
        };
        if text.contains(RECORDED) {
            return Err(wrong(
                "--link: this link has the events of programs, but not the programs; \
                     run `raftbox serve`, and open sandbox.html#LINK at its address",
            ));
        }
        Written::decode(text).map(Self::Link).map_err(|broken| wrong(format!("--link: {broken}")))
    }

    /// Builds the nodes, and returns them with the plan and its link. A link has its own guests, unless the arguments set others.
    pub(super) fn build(
        self,
        args: &Run,
        environment: &Environment,
        warnings: &mut dyn Write,
    ) -> Result<(Built, Header, Option<Written>), Error> {
        let written = match self {
            Self::Link(written) => written,
            Self::Scenario(recipe) => {
                let built = recipe.build(environment, warnings)?;
                let seed = if let Some(Seeds::One(seed)) = args.seed { seed } else { built.usual_seed() };
                let header = built.header(seed);
                return Ok((built, header, None));
            }
        };
        let Plan { scenario, seed, .. } = written.link.plan.load();
        let guests = match args.what.guest.as_deref() {
            None if !args.current => Guests::linked(&written.link, environment)?,
            guest => Guests::read(&scenario, guest, environment)?,
        };
        let nodes = Nodes::of_guests(guests, &scenario, environment)?;
        let header = nodes.header(written.link.plan.load());
        Ok((
            Built {
                name: String::new(),
                changes: args.what.changes(),
                scenario,
                seed: Some(seed),
                nodes,
                scope: Default::default(),
            },
            header,
            Some(written),
        ))
    }
}

/// Returns a link to a run. If a link opened the run, the new link has the same event as its cursor, and the same
/// format, because the digest depends on the format.
pub(super) fn share(header: &Header, digest: Digest, opened: Option<&Written>) -> Result<String, Broken> {
    let guest = header.guests.first().map_or("", String::as_str);
    let link = ShareLink::new(header.plan.store(), guest).with_digest(digest);
    let link = ShareLink { cursor: opened.and_then(|opened| opened.link.cursor), ..link };
    let format = opened.map_or(share_link::FORMAT, |opened| opened.format);
    share_link::within_limit(Written { link, format }.encode())
}

/// Returns the version of the release that recorded a run, unless its node is still the current one.
pub(super) fn earlier(release: Option<&Release>) -> Option<&'static str> {
    release.filter(|release| !Guests::are_current(release)).map(|release| release.version)
}

/// Like `earlier`, for a run file or a link. Two releases can have the same node, so the number of the format tells them apart.
pub(super) fn recorder(with_node: Option<&Release>, format: u32) -> Option<&'static str> {
    let own = (1..).zip(release::RELEASES).find(|(own, _)| *own == format).map(|(_, release)| release);
    earlier(own.filter(|own| with_node.is_some_and(|release| release.guest == own.guest)).or(with_node))
}

/// Prints the release that recorded a run, if it is an earlier one.
pub(super) fn print_release(release: Option<&str>, current: bool, out: &mut dyn Write) -> Result<(), Error> {
    let Some(release) = release else { return Ok(()) };
    let hint = if current { "" } else { "; add --current to run the same plan with the current node, and compare" };
    Ok(writeln!(out, "{FAINT}release     {FAINT:#}recorded by raftbox {release}{hint}")?)
}

/// The result of a link: whether its run equals the shared run.
#[derive(Serialize)]
pub(super) struct OpenedLink {
    cursor: Option<u64>,
    same: Option<bool>,
    same_guest: bool,
    /// The release that made the link, if it is an earlier one.
    release: Option<&'static str>,
    /// Whether the run uses the current node instead of the node of the link.
    #[serde(skip)]
    current: bool,
}

impl OpenedLink {
    pub(super) fn of(Written { link, format }: &Written, header: &Header, digest: Digest, current: bool) -> Self {
        let same_guest = header.guests.first().is_some_and(|guest| link.is_by(guest));
        let release = recorder(release::with_guest(link.guest), (*format).into());
        Self { cursor: link.cursor, same: link.is_of(digest), same_guest, release, current }
    }

    pub(super) fn is_well(&self) -> bool {
        self.same != Some(false) || self.current
    }

    pub(super) fn print(&self, out: &mut dyn Write) -> Result<(), Error> {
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
            writeln!(out, "{FAINT}cursor      {FAINT:#}event {}", format_thousands(event))?;
        }
        print_release(self.release, self.current, out)
    }
}

/// Returns a warning for each time setting without a unit, and one if no node can ever win an election.
/// Only the built-in node gets them, because raftbox does not know the settings of other nodes.
pub(super) fn warnings(scenario: &Scenario, changes: &Changes, environment: &Environment) -> String {
    let of_built_in = || scenario.times_without_unit().into_iter().chain(scenario.no_leader_possible());
    let settings = (changes.guest.is_none() && !scenario.has_programs()).then(of_built_in).into_iter().flatten();
    let line = |warning: String| format!("{DOUBT}!{DOUBT:#} {}\n", paint::wrap(&warning, 2, environment.width));
    settings.map(line).collect()
}

/// Returns the command that reproduces a run with this seed.
pub(super) fn reproduce(args: &Run, seed: u64) -> String {
    match &args.link {
        // `--guest` is the only flag of `What` that can accompany `--link`.
        Some(link) => {
            let current = if args.current { " --current" } else { "" };
            format!("raftbox run --link {}{current}{}", quoted(link), args.what.changes().flags())
        }
        None => command(&args.scenario, seed, &args.what),
    }
}

/// Returns the command that runs a seed of a scenario.
pub(super) fn command(scenario: &str, seed: u64, what: &RunOptions) -> String {
    format!("raftbox run {} --seed {seed}{}", quoted(scenario), what.changes().flags())
}
