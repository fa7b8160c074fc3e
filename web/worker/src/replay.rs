//! Records a run in a web worker, and returns the data that the page draws for any moment of it, as JSON.
//!
//! A *step* is one input with its effects, mostly one call into one server. The page shows only the ends of steps,
//! because a server's variables are known only there. A call of this file simulates at most one step. So the worker
//! can watch its clock, and answer other requests in between.
//!
//! The page plays the run as a *film*, which slows down where much happens. Its *pace* converts between the simulated
//! time and the *film time* on the screen.

use crate::probe::{Probe, for_page};
use crate::workshop::Account;
use raftbox_abi::source;
use raftbox_event::trace::Keep;
use raftbox_event::{Effect, Event, Micros};
use raftbox_explain::view::picture::Picture;
use raftbox_explain::view::{Recording, View, note};
use raftbox_sim::engine::{Abort, Engine as _, Node};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use raftbox_teaching::figure::{self, Figure};
use raftbox_teaching::film::{Film, Speed};
use raftbox_teaching::film_clip::TRAIL;
use raftbox_tools::run_file::RunFile;
use raftbox_web_engine::engine::{Browser, BrowserNode};
use serde_json::{Value, json};
use std::rc::Rc;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// A recording ends early at this number of events, or of their bytes, so that a flood cannot exhaust the memory.
const EVENTS_MAX: u64 = 1_000_000;
const BYTES_MAX: u64 = 128 << 20;
/// The most effects that the description of a step has.
const EFFECTS_MAX: usize = 8;

/// A run with its recording so far.
#[wasm_bindgen]
pub struct Replay {
    simulation: Simulation<Browser>,
    /// This node never boots. It only describes messages.
    describer: BrowserNode,
    probe: Probe,
    recording: Recording,
    /// The film as of the last call of `timeline`.
    film: Film,
    /// The state that was last asked for. The next one is usually near.
    view: View,
    /// The number of events at the end of each step.
    step_ends: Vec<u64>,
    is_complete: bool,
}

impl Replay {
    pub(crate) fn start(engine: &Rc<Browser>, file: &RunFile) -> Result<Self, Abort> {
        let header = file.header();
        let simulate = |keep| Simulation::start_as(Rc::clone(engine), &header, file.identity(), keep);
        let recording = Recording::of(&header.plan.scenario);
        Ok(Self {
            simulation: simulate(Keep::All)?,
            describer: engine.node(0)?,
            probe: Probe::new(simulate(Keep::Nothing)?),
            view: recording.start().clone(),
            recording,
            film: Film::default(),
            step_ends: Vec::new(),
            is_complete: false,
        })
    }

    fn is_full(&self) -> bool {
        self.recording.events() >= EVENTS_MAX || self.recording.bytes() >= BYTES_MAX
    }

    /// Returns the sentences of a step, and the source lines that caused its effects.
    fn describe_step(&self, start: u64, end: u64) -> Value {
        let mut effects = Vec::new();
        let mut lines = Vec::new();
        for (moment, event) in self.recording.iter(start).take_while(|(moment, _)| moment.event < end) {
            match event {
                Event::Effect(Effect::Note { kind: source::LOCATION, body, .. }) => {
                    if let Some(line) = source::decode(body).and_then(|stack| Some(stack.first()?.line))
                        && !lines.contains(&line)
                    {
                        lines.push(line);
                    }
                }
                Event::Effect(Effect::Sent { .. } | Effect::Trapped { .. }) => effects.push(moment.event),
                _ if note(&event).is_some() => effects.push(moment.event),
                _ => {}
            }
        }

        let sentence = |event: &u64| self.recording.sentence(*event).map(|entry| for_page(&entry.text));
        json!({
            "cause": sentence(&start),
            "effects": Vec::from_iter(effects.iter().take(EFFECTS_MAX).filter_map(sentence)),
            "omittedEffects": effects.len().saturating_sub(EFFECTS_MAX),
            "lines": lines,
        })
    }
}

#[wasm_bindgen]
impl Replay {
    /// Records the next step. Returns `false` if the recording is over.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn advance(&mut self) -> Result<bool, JsError> {
        if self.is_complete || self.is_full() {
            return Ok(false);
        }
        if !self.simulation.step(|_| ())? {
            self.is_complete = true;
            self.recording.finish();
            return Ok(false);
        }

        let describe = |message: &[u8]| Node::<Turn>::describe(&mut self.describer, message);
        self.recording.follow(&self.simulation.record().trace, describe);
        self.step_ends.push(self.recording.events());
        Ok(true)
    }

    /// Returns the number of recorded events.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.recording.events()
    }

    /// Returns the pace of the recording so far, and the digest of a complete run.
    pub fn timeline(&mut self) -> String {
        self.film = Film::new(&self.recording, Speed::Detail(0), Vec::new());
        let (run, film): (Vec<Micros>, Vec<Micros>) = self.film.pace.knots().iter().copied().unzip();
        let digest = self.is_complete.then(|| self.simulation.record().trace.digest().to_string());
        json!({ "run": run, "film": film, "events": self.events(), "digest": digest }).to_string()
    }

    /// Returns the cluster at a time on the screen, with the messages that have just arrived.
    pub fn frame_at(&mut self, film_time: Micros) -> String {
        let event = self.recording.event_at(self.film.pace.run(film_time));
        self.frame(event.unwrap_or(0), Some(film_time))
    }

    /// Returns the cluster after the step that has an event.
    pub fn frame_after(&mut self, event: u64) -> String {
        self.frame(event, None)
    }

    /// Describes the step that has an event. During playback, `film_time` adds the caption and the recent messages.
    fn frame(&mut self, event: u64, film_time: Option<Micros>) -> String {
        let event = event.min(self.events().saturating_sub(1));
        let step = self.step_ends.partition_point(|end| *end <= event);
        let start = self.step_ends[..step].last().copied().unwrap_or(0);
        let end = self.step_ends.get(step).copied().unwrap_or(0);
        self.recording.seek(&mut self.view, end.saturating_sub(1));

        // A message stays in the picture for the film time `TRAIL` after its arrival.
        let since = film_time.map_or(self.view.at(), |time| self.film.pace.run(time.saturating_sub(TRAIL)));
        // Only the first sentence of a caption is used. The second explains a correct Raft, which this need not be.
        let is_still = false;
        let caption = film_time.and_then(|time| self.film.said(time, &self.recording, &self.view, is_still));
        let frame = json!({
            "start": start,
            "end": end,
            "picture": Picture::new(&self.recording, &self.view, since),
            "figure": Figure::live(&self.recording, &self.view),
            "caption": caption.map(|line| for_page(&line.text)),
            "step": self.describe_step(start, end),
        });
        frame.to_string()
    }

    /// Returns the steps of a failure with their figures. The recording must have reached the failure.
    #[must_use]
    pub fn beats(&self, account: &Account) -> String {
        json!(figure::of_failure(&self.recording, &account.0)).to_string()
    }

    /// Prepares [`Self::servers`] for the `end` of a frame. Call it until it returns `false`.
    ///
    /// # Errors
    /// If the browser failed.
    pub fn approach(&mut self, end: u64) -> Result<bool, JsError> {
        Ok(self.probe.approach(end)?)
    }

    /// Returns the variables and the latest log lines of each server.
    pub fn servers(&mut self) -> String {
        Value::from_iter(self.view.shown().map(|(id, _)| self.probe.server(id))).to_string()
    }
}
