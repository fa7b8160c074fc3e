//! Records the film that the page plays while its engine loads: the first seconds of the run that the page opens with.
//!
//! The page shows this film until its engine is loaded. The engine then continues the same run at the time that the
//! film has reached.

use crate::cluster::guests::built_in;
use anyhow::{Context as _, Error, Result};
use raftbox_event::trace::Keep;
use raftbox_explain::film_clip::Reel;
use raftbox_explain::view::Recording;
use raftbox_explain::view::film::{Film, Speed};
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::engine::{Abort, Engine, Node};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;

/// The scenario that the page opens with, under seed 1.
const FIRST: &str = "first-sight";
/// The playing time of the film on the screen, in microseconds.
const LASTS: u64 = 14_000_000;
/// The virtual time to simulate for the film, in microseconds.
const KNOWN: u64 = 12_000_000;

/// The film, as JSON.
pub(super) fn opening() -> Result<Vec<u8>> {
    let plan = Plan { scenario: Scenario::built_in(FIRST, None)?, seed: 1, interventions: Vec::new() };
    let header = Header::by(plan, vec![sha256(raftbox_guest_bytes::BYTES)]);
    let abort = |abort: Abort| Error::msg(abort.to_string());
    let compiled = Compiled::new(vec![built_in(header.plan.scenario.arena.0)], &Options::default()).map_err(abort)?;
    let engine = Rc::new(Wasmtime::<Turn>::new(&compiled).map_err(abort)?);
    let mut describer = Engine::<Turn>::node(&*engine, 0).map_err(abort)?;
    let mut simulation = Simulation::start(engine, &header, Keep::All).map_err(abort)?;
    while simulation.record().trace.at() < KNOWN && simulation.step(|_| ()).map_err(abort)? {}
    let mut recording = Recording::of(&header.plan.scenario);
    recording.follow(&simulation.record().trace, |datagram| Node::<Turn>::describe(&mut describer, datagram));
    recording.finish();
    let film = Film::new(&recording, Speed::Detail(0), Vec::new());
    let opens = film.opening().context("nothing is explained in the run that the page opens with")?;
    let from = film.pace.film(opens);
    Ok(serde_json::to_vec(&Reel::new(&recording, &film, (from, from + LASTS)))?)
}
