//! `--share`: makes the *link* of a run, a short text from which the page or `run --link` repeats it.
//!
//! The link of *guests*, the Raft nodes written for raftbox, has their *plan* (a scenario with a seed) and their
//! *digest* (a hash of all events). The page cannot run ordinary *programs*, so their link has all events.

use super::script_link::{self, ScriptLink};
use crate::Error;
use crate::cli::arguments::run::Args;
use crate::cli::results::report::Report;
use crate::cluster::Nodes;
use crate::cluster::guests::Guests;
use crate::site::address::SiteAddress;
use crate::site::shared_run;
use raftbox_event::trace::{Digest, Keep};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::Header;
use raftbox_tools::error::wrong;
use raftbox_tools::share_link::{self, Broken, ShareLink, Written};
use std::fmt::Display;

/// Says before the run that a link cannot carry the modules that a scenario names.
pub(crate) fn check_can_share(scenario: &Scenario) -> Result<(), Error> {
    match scenario.modules().next() {
        Some(module) => Err(wrong(format!("--share: {}", Broken::Module(module.into())))),
        None => Ok(()),
    }
}

/// Returns the link of `--share`. With `--site`, that is the URL which opens the run there.
pub(crate) fn make_link(
    args: &Args,
    report: &Report<'_>,
    nodes: &Nodes,
    repeated_link: Option<&Written>,
    script: Option<&ScriptLink>,
) -> Result<String, Error> {
    let header = report.header;
    let link = match nodes.guests() {
        Some(guests) => {
            link_of_guests(guests, header, report.digest(), repeated_link, script).map_err(link_too_long)?
        }
        None => link_of_programs(nodes, header)?,
    };

    let own_guest_hash = if args.run_options.guest.is_some() { header.guests.first() } else { None };
    Ok(SiteAddress::of_link(args.sharing.site.as_ref(), link, own_guest_hash))
}

/// Runs a plan again, and returns its link.
pub(crate) fn link_of_run(nodes: &Nodes, header: &Header) -> Result<String, Error> {
    let Some(guests) = nodes.guests() else { return link_of_programs(nodes, header) };
    let digest = nodes.run(header, &header.bytes(), &nodes.disk(), Keep::Nothing)?.trace.digest();
    link_of_guests(guests, header, digest, None, None).map_err(link_too_long)
}

/// Returns a link to a run of guests. If one of them is a script, that is a workshop link.
///
/// If the run repeats a link, the new one keeps its cursor. It also keeps its format, on which the digest depends.
fn link_of_guests(
    guests: &Guests,
    header: &Header,
    digest: Digest,
    repeated: Option<&Written>,
    script: Option<&ScriptLink>,
) -> Result<String, Broken> {
    let guest_hash = header.guests.first().map_or("", String::as_str);
    let mut link = ShareLink::new(header.plan.clone(), guest_hash).with_digest(digest);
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

/// Runs programs again, and returns a link with all their events, because the page cannot run programs.
fn link_of_programs(nodes: &Nodes, header: &Header) -> Result<String, Error> {
    share_link::recorded(&shared_run::record(nodes, header, &header.bytes())?).map_err(link_too_long)
}

fn link_too_long(reason: impl Display) -> Error {
    wrong(format!("--share: {reason}; use a shorter run, or share a page or a run file (--html or --out)"))
}
