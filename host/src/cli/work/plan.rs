//! Finds the plan that `run` runs, in a scenario or in a link, and builds its nodes.
//!
//! A *plan* is a scenario with a seed. A [`Header`] adds the hashes of the *guests*, the Raft nodes that run it. A
//! *link* is a short text with a plan, the hash of its guest, and the *digest*, a hash of all events of its run. Its
//! *cursor* is the event at which raftbox's web page opens the run. A [`Written`] is a link with the number of its
//! format.

use super::script_link::ScriptLink;
use super::sharing::check_can_share;
use crate::cli::arguments::run::{Args, Seeds};
use crate::cli::results::opened_link::OpenedLink;
use crate::cluster::guests::Guests;
use crate::cluster::{Built, Nodes, Recipe, scripts};
use crate::environment::Environment;
use crate::paths::is_scenario_file;
use crate::{Error, compat};
use raftbox_event::EventNumber;
use raftbox_event::trace::Digest;
use raftbox_scenario::compat::kept_releases;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_teaching::workshop::WorkshopLink;
use raftbox_tools::error::wrong;
use raftbox_tools::share_link::{Broken, RECORDED, Written};
use std::io::Write;

/// The origin of a run.
#[allow(clippy::large_enum_variant, reason = "a command has one")]
pub(crate) enum RunSource {
    /// The run of a link. A link from the workshop also has a *script*, a student's Raft in JavaScript.
    Link(Written, Option<WorkshopLink>),
    Scenario(Recipe),
}

/// A run that is ready to start.
pub(crate) struct PreparedRun {
    pub(crate) built: Built,
    pub(crate) header: Header,
    /// The link from which the plan comes.
    pub(crate) link: Option<Written>,
    /// The script in that link, unless `--guest` replaces it.
    pub(crate) script: Option<ScriptLink>,
}

impl RunSource {
    /// Reads the link or the scenario in the arguments.
    pub(crate) fn of(args: &Args) -> Result<Self, Error> {
        if let Some(text) = &args.link {
            return decode_link(text);
        }

        let recipe = Recipe::read(&args.scenario, is_scenario_file(&args.scenario), &args.run_options.changes())?;

        if args.sharing.share {
            check_can_share(&recipe.scenario)?;
        }
        if (args.plan_only || args.causes_only) && recipe.scenario.has_programs() {
            let flag = if args.plan_only { "--plan-only" } else { "--causes-only" };
            return Err(wrong(format!(
                "{flag} is only for guests: a run of programs needs all its events to open in later releases; \
                 omit the flag"
            )));
        }
        Ok(Self::Scenario(recipe))
    }

    /// Builds the nodes.
    pub(crate) fn build(
        self,
        args: &Args,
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
    args: &Args,
    environment: &Environment,
) -> Result<PreparedRun, Error> {
    let Plan { scenario, seed, .. } = written.link.plan.clone();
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

    let header = nodes.header(written.link.plan.clone());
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

/// Compares a run, which has this header and this digest, with the link from which it comes.
pub(crate) fn compare_with_link(
    Written { link, format }: &Written,
    script: Option<&ScriptLink>,
    header: &Header,
    digest: Digest,
    uses_current_node: bool,
) -> OpenedLink {
    let same_guest = header.guests.first().is_some_and(|guest| link.is_by(guest));
    let release = compat::releases::that_recorded(kept_releases::with_guest(link.guest), *format);
    let cursor = link.cursor.map(EventNumber::new);

    // The digest includes the hash of the interpreter, so with another one it says nothing about the events.
    let unknown_interpreter = script.is_some_and(ScriptLink::is_interpreter_unknown);
    let same = if unknown_interpreter { None } else { link.is_of(digest) };
    OpenedLink { cursor, same, same_guest, release, unknown_interpreter, uses_current_node }
}
