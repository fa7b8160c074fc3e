//! Records the film that the web page plays while its engine loads: the first seconds of the run that it opens with.
//!
//! The engine then continues the same run at the time that the film has reached. A film slows down where something
//! happens, so its playing time on the screen differs from the virtual time of the run.

use crate::admissions::built_in;
use anyhow::{Context as _, Error, Result};
use raftbox_event::trace::Keep;
use raftbox_explain::view::Recording;
use raftbox_scenario::Scenario;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::engine::{Abort, Engine, Node};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_teaching::film::{Film, Speed};
use raftbox_teaching::film_clip::Reel;
use std::rc::Rc;

/// The scenario that the page opens with, under seed 1.
const OPENING_SCENARIO: &str = "first-sight";
/// The playing time of the film, in microseconds.
const PLAYING_TIME: u64 = 14_000_000;
/// The virtual time to simulate for the film, in microseconds.
const SIMULATED_TIME: u64 = 12_000_000;

/// Returns the film as JSON. It begins at the first moment that has an explanation.
pub(super) fn film_as_json() -> Result<Vec<u8>> {
    let plan = Plan { scenario: Scenario::built_in(OPENING_SCENARIO, None)?, seed: 1, interventions: Vec::new() };
    let header = Header::by(plan, vec![sha256(raftbox_guest_bytes::BYTES)]);
    let recording = record(&header).map_err(|abort| Error::msg(abort.to_string()))?;

    // `Detail(0)` shows only the story of the run, and not every event.
    let film = Film::new(&recording, Speed::Detail(0), Vec::new());
    let virtual_start = film.opening().context("nothing is explained in the run that the page opens with")?;
    let playing_start = film.pace.film(virtual_start);
    let reel = Reel::new(&recording, &film, (playing_start, playing_start + PLAYING_TIME));
    Ok(serde_json::to_vec(&reel)?)
}

/// Runs the built-in Raft node for [`SIMULATED_TIME`].
fn record(header: &Header) -> Result<Recording, Abort> {
    let scenario = &header.plan.scenario;
    let compiled = Compiled::new(vec![built_in(scenario.arena.0)], &Options::default())?;
    let engine = Rc::new(Wasmtime::<Turn>::new(&compiled)?);
    // Only a node can decode its own messages. This spare instance never boots.
    let mut decoder = Engine::<Turn>::node(&*engine, 0)?;

    let mut simulation = Simulation::start(engine, header, Keep::All)?;
    while simulation.record().trace.at() < SIMULATED_TIME && simulation.step(|_| ())? {}

    let mut recording = Recording::of(scenario);
    recording.follow(&simulation.record().trace, |message| Node::<Turn>::describe(&mut decoder, message));
    recording.finish();
    Ok(recording)
}
