//! Finds the plan that `run` runs, in a scenario or in a link. It also makes links, and warns about a plan.
//!
//! A *plan* is a scenario with a seed. A [`Header`] adds the hashes of the *guests*, the Raft nodes that run it.
//! A *link* is a short text with a plan, the hash of its guest, and the *digest*, a hash of all events of its run.
//! Its *cursor* is the event at which the page opens. A [`Written`] is a link with the number of its format.

use super::paint::{self, BAD, DOUBT, FAINT, GOOD, format_thousands};
use super::script_link::{self, ScriptLink};
use super::{Environment, Error, Run, Seeds, wrong};
use crate::cluster::guests::Guests;
use crate::cluster::{Built, Changes, Nodes, Recipe, scripts};
use crate::compat;
use crate::environment::quoted;
use raftbox_event::EventNumber;
use raftbox_event::trace::Digest;
use raftbox_scenario::Scenario;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_tools::share_link::{self, Broken, RECORDED, ShareLink, Written};
use raftbox_tools::workshop::{UNKNOWN_INTERPRETER, WorkshopLink};
use serde::Serialize;
use std::io::Write;

/// The origin of a run.
#[allow(clippy::large_enum_variant, reason = "a command has one")]
pub(super) enum RunSource {
    /// The run of a link. A workshop link also has a script.
    Link(Written, Option<WorkshopLink>),
    Scenario(Recipe),
}

/// A run that is ready to start.
pub(super) struct PreparedRun {
    pub(super) built: Built,
    pub(super) header: Header,
    /// The link from which the plan comes.
    pub(super) link: Option<Written>,
    /// The script in that link, unless `--guest` replaces it.
    pub(super) script: Option<ScriptLink>,
}

impl RunSource {
    /// Reads the link or the scenario in the arguments.
    pub(super) fn of(args: &Run) -> Result<Self, Error> {
        if let Some(text) = &args.link {
            return decode_link(text);
        }

        let recipe = Recipe::read(&args.scenario, Recipe::is_file(&args.scenario), &args.run_options.changes())?;

        if args.sharing.share {
            check_can_share(&recipe.scenario)?;
        }
        Ok(Self::Scenario(recipe))
    }

    /// Builds the nodes.
    pub(super) fn build(
        self,
        args: &Run,
        environment: &Environment,
        warnings: &mut dyn Write,
    ) -> Result<PreparedRun, Error> {
        match self {
            Self::Link(link, script) => prepare_link(link, script, args, environment),
            Self::Scenario(recipe) => {
                let built = recipe.build(environment, warnings)?;
                let seed = if let Some(Seeds::One(seed)) = args.seed { seed } else { built.default_seed() };
                Ok(PreparedRun { header: built.header(seed), built, link: None, script: None })
            }
        }
    }
}

/// Says before the run that a link cannot carry the modules that a scenario names.
pub(super) fn check_can_share(scenario: &Scenario) -> Result<(), Error> {
    match scenario.modules().next() {
        Some(module) => Err(wrong(format!("--share: {}", Broken::Module(module.into())))),
        None => Ok(()),
    }
}

fn decode_link(text: &str) -> Result<RunSource, Error> {
    if text.contains(RECORDED) {
        return Err(wrong(
            "--link: this link has the events of programs, but not the programs; \
             run `raftbox serve`, and open sandbox.html#LINK at its address",
        ));
    }

    let invalid = |error: Broken| wrong(format!("--link: {error}"));
    if !WorkshopLink::is_one(text) {
        return Ok(RunSource::Link(Written::decode(text).map_err(invalid)?, None));
    }
    let link = WorkshopLink::decode(text).map_err(invalid)?;
    match link.run.clone() {
        Some(run) => Ok(RunSource::Link(run, Some(link))),
        None => Err(wrong(
            "--link: this link has a script, but no run; run `raftbox serve`, and open workshop.html#LINK at its address",
        )),
    }
}

/// Prepares the run of a link. It has the link's own guest, unless `--guest` or `--current` chooses another one.
fn prepare_link(
    written: Written,
    script: Option<WorkshopLink>,
    args: &Run,
    environment: &Environment,
) -> Result<PreparedRun, Error> {
    let Plan { scenario, seed, .. } = written.link.plan.load();
    let guest = args.run_options.guest.as_deref();
    let script = script.filter(|_| guest.is_none()).map(|link| ScriptLink::open(link, environment)).transpose()?;
    let guests = match &script {
        Some(script) if args.current => {
            script.guests_with(&scripts::interpreter(environment)?, &scenario, environment)?
        }
        Some(script) => script.guests(&scenario, environment)?,
        None if guest.is_none() && !args.current => Guests::for_link(&written.link, environment)?,
        None => Guests::read(&scenario, guest, environment)?,
    };
    let nodes = Nodes::compile_guests(guests, &scenario, environment)?;

    let header = nodes.header(written.link.plan.load());
    let changes = args.run_options.changes();
    let built = Built {
        name: String::new(),
        changes,
        scenario,
        seed: Some(seed),
        nodes,
        scope: Default::default(),
        chosen_pace: None,
        election_setting: None,
    };
    Ok(PreparedRun { built, header, link: Some(written), script })
}

/// Returns a link to a run of guests. If one of them is a script, that is a workshop link.
///
/// If the run repeats a link, the new one keeps its cursor. It also keeps its format, on which the digest depends.
pub(super) fn link_of_guests(
    guests: &Guests,
    header: &Header,
    digest: Digest,
    repeated: Option<&Written>,
    script: Option<&ScriptLink>,
) -> Result<String, Broken> {
    let guest_hash = header.guests.first().map_or("", String::as_str);
    let mut link = ShareLink::new(header.plan.store(), guest_hash).with_digest(digest);
    link.cursor = repeated.and_then(|repeated| repeated.link.cursor);
    let format = repeated.map_or(share_link::FORMAT, |repeated| repeated.format);
    let run = Written { link, format };

    let stage = script.map_or("", |script| &script.link.stage);
    for module in guests.modules() {
        if let Some(link) = script_link::encode(module, stage, &run)? {
            return Ok(link);
        }
    }
    share_link::within_limit(run.encode())
}

/// Prints the release that recorded a run, if it is an earlier one.
pub(super) fn print_release(release: Option<&str>, uses_current_node: bool, out: &mut dyn Write) -> Result<(), Error> {
    let Some(release) = release else { return Ok(()) };
    let hint =
        if uses_current_node { "" } else { "; add --current to run the same plan with the current node, and compare" };
    Ok(writeln!(out, "{FAINT}release     {FAINT:#}recorded by raftbox {release}{hint}")?)
}

/// The result of a link: whether its run equals the shared run.
#[derive(Serialize)]
pub(super) struct OpenedLink {
    cursor: Option<EventNumber>,
    /// Whether the digests are equal. `None` if the link has none.
    same: Option<bool>,
    same_guest: bool,
    /// The release that made the link, if it is an earlier one.
    release: Option<&'static str>,
    /// Whether a script runs with the current interpreter, because raftbox lacks that of the link.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    unknown_interpreter: bool,
    /// Whether the run uses the current node instead of the node of the link.
    #[serde(skip)]
    uses_current_node: bool,
}

impl OpenedLink {
    pub(super) fn of(
        Written { link, format }: &Written,
        script: Option<&ScriptLink>,
        header: &Header,
        digest: Digest,
        uses_current_node: bool,
    ) -> Self {
        let same_guest = header.guests.first().is_some_and(|guest| link.is_by(guest));
        let release = compat::releases::that_recorded(kept_releases::with_guest(link.guest), (*format).into());
        let cursor = link.cursor.map(EventNumber::new);

        // The digest includes the hash of the interpreter, so with another one it says nothing about the events.
        let unknown_interpreter = script.is_some_and(ScriptLink::is_interpreter_unknown);
        let same = if unknown_interpreter { None } else { link.is_of(digest) };
        Self { cursor, same, same_guest, release, unknown_interpreter, uses_current_node }
    }

    /// Whether the run differs from the shared one. With `--current`, that is no failure.
    pub(super) fn fails_to_repeat(&self) -> bool {
        self.same == Some(false) && !self.uses_current_node
    }

    pub(super) fn print(&self, out: &mut dyn Write) -> Result<(), Error> {
        let (verdict, style) = match (self.same, self.same_guest) {
            _ if self.uses_current_node => ("(the same plan, run with the current node)", FAINT),
            _ if self.unknown_interpreter => (UNKNOWN_INTERPRETER, DOUBT),
            (Some(true), _) => ("✓ this is the run that the link was made of", GOOD),
            (Some(false), true) => ("✗ differs from the shared run: this raftbox runs the plan differently", BAD),
            (Some(false), false) => {
                ("✗ differs from the shared run: another guest made it; pass that guest with --guest FILE", BAD)
            }
            (None, _) => ("(the link has no digest for a comparison)", FAINT),
        };
        writeln!(out, "{FAINT}opened      {FAINT:#}{style}{verdict}{style:#}")?;
        if let Some(event) = self.cursor {
            writeln!(out, "{FAINT}cursor      {FAINT:#}event {}", format_thousands(event.get()))?;
        }
        print_release(self.release, self.uses_current_node, out)
    }
}

/// Returns a warning for each setting that is probably a mistake, such as equal election timeouts.
/// Only the built-in node gets them, because raftbox does not know the settings of other nodes.
pub(super) fn warnings(scenario: &Scenario, changes: &Changes, environment: &Environment) -> String {
    let has_built_in_node = changes.guest.is_none() && !scenario.has_programs();
    if !has_built_in_node {
        return String::new();
    }

    let mut lines = String::new();
    for warning in scenario.remarks_on_settings() {
        lines += &format!("{DOUBT}!{DOUBT:#} {}\n", paint::wrap(&warning, 2, environment.width));
    }
    lines
}

/// Returns the command that reproduces a run with this seed.
pub(super) fn reproduce_command(args: &Run, built: &Built, seed: u64) -> String {
    match &args.link {
        // `--guest` is the only flag of `RunOptions` that can accompany `--link`.
        Some(link) => {
            let current = if args.current { " --current" } else { "" };
            format!("raftbox run --link {}{current}{}", quoted(link), args.run_options.changes().flags())
        }
        None => run_command(&args.scenario, seed, &built.changes_to_repeat()),
    }
}

/// Returns the command that runs a seed of a scenario.
pub(super) fn run_command(scenario: &str, seed: u64, changes: &Changes) -> String {
    format!("raftbox run {} --seed {seed}{}", quoted(scenario), changes.flags())
}
