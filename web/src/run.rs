//! The functions that JavaScript calls.
//!
//! The page's scripts use the free functions. [`LoadedFile`] and [`Run`] run a file without the page, so that tests and benchmarks can
//! compare the browser's engine with wasmtime. Each error is thrown as an `Error` with a message for people.

use crate::built_in::built_in;
use crate::engine::{Browser, Image};
use crate::guest::Admitted;
use crate::last_engine;
use raftbox_event::trace::Keep;
use raftbox_guest_bytes::BYTES;
use raftbox_scenario::plan::{Header, sha256};
use raftbox_sim::simulation::{self, Simulation};
use raftbox_tools::run_file::RunFile;
use wasm_bindgen::JsError;
use wasm_bindgen::prelude::wasm_bindgen;

/// Runs once, when the page's module is ready: it sends the page's own panics to the browser's console.
#[wasm_bindgen(start)]
fn start() {
    #[wasm_bindgen]
    extern "C" {
        #[wasm_bindgen(js_namespace = console)]
        fn error(line: &str);
    }
    std::panic::set_hook(Box::new(|panic| error(&panic.to_string())));
}

/// Puts the page into the document.
#[wasm_bindgen]
pub fn mount() {
    crate::page::mount();
}

/// Whether somebody has reached a goal in the run that the page shows, which is to be one of that scenario: a property is
/// violated, or a fact is so.
#[wasm_bindgen]
#[must_use]
#[allow(clippy::needless_pass_by_value, reason = "what comes from JavaScript is owned")]
pub fn reached(scenario: &str, violates: Option<String>, fact: Option<String>) -> bool {
    crate::page::reached(scenario, violates.as_deref(), fact.as_deref())
}

/// How often somebody has done something to the run that the page shows.
#[wasm_bindgen]
#[must_use]
pub fn moves() -> usize {
    crate::page::moves()
}

/// Shows a built-in scenario, as it is by itself, at a time in milliseconds. It plays from there, or waits.
#[wasm_bindgen]
pub fn play(scenario: &str, from: u32, waits: bool) {
    crate::page::play(scenario, u64::from(from) * 1000, waits);
}

/// Lets a run play on until this property is violated, whatever else breaks before. With an empty name, any violation stops it.
#[wasm_bindgen]
pub fn aim(property: String) {
    crate::page::aim(property);
}

/// The time of the run that the page shows, in milliseconds.
#[wasm_bindgen]
#[must_use]
pub fn time() -> u32 {
    u32::try_from(crate::page::time_shown() / 1000).unwrap_or(u32::MAX)
}

/// When a property is violated in the run that the page shows, in milliseconds; nothing if it is not, or if that is not one of the
/// scenario.
#[wasm_bindgen]
#[must_use]
pub fn violated(scenario: &str, property: &str) -> Option<u32> {
    let at = crate::page::violated(scenario, property)?;
    u32::try_from(at.div_ceil(1000)).ok()
}

/// The SHA-256 of the built-in guest, in hex: the command of the same build has the same.
#[wasm_bindgen]
#[must_use]
pub fn guest() -> String {
    sha256(BYTES)
}

/// The plan and the guest of a run file. JavaScript knows this type as `Plan`.
#[wasm_bindgen(js_name = Plan)]
pub struct LoadedFile {
    header: Header,
    /// The bytes with which the digest starts.
    identity: Vec<u8>,
}

#[wasm_bindgen(js_class = Plan)]
impl LoadedFile {
    /// The plan of a run file. What the file holds of events is checked, and not needed.
    ///
    /// # Errors
    /// If the file is none, or damaged.
    pub fn read(file: &[u8]) -> Result<LoadedFile, JsError> {
        let file = RunFile::read(file)?;
        Ok(Self { identity: file.identity().to_vec(), header: file.head.header.load() })
    }

    /// How much memory each node has, in bytes.
    #[must_use]
    pub fn arena(&self) -> u64 {
        self.header.plan.scenario.arena.0
    }
}

/// A moment of a run.
#[wasm_bindgen]
pub struct Moment(simulation::SavedState<Image>);

/// A run.
#[wasm_bindgen]
pub struct Run {
    simulation: Simulation<Browser>,
}

#[wasm_bindgen]
impl Run {
    /// A run of a plan, before its first event. Its guest is the built-in one, or another as the gate's `admit` gives it.
    ///
    /// # Errors
    /// If the plan is for another guest, or the browser has no room.
    #[wasm_bindgen(constructor)]
    pub fn new(plan: &LoadedFile, guest: Option<Vec<u8>>) -> Result<Run, JsError> {
        let arena = plan.arena();
        let brought = match guest {
            Some(guest) => {
                Some(Admitted::read(&guest).ok_or_else(|| JsError::new("this is nothing that the gate gave"))?)
            }
            None => None,
        };
        let ours = brought.as_ref().map_or_else(self::guest, |guest| guest.sha256.clone());
        if let Some(theirs) = plan.header.guests.iter().find(|theirs| **theirs != ours) {
            let problem = format!("this run was made with another guest: {theirs}, and the one here is {ours}");
            return Err(JsError::new(&problem));
        }
        let admitted = || Ok(vec![brought.unwrap_or_else(|| built_in(arena))]);
        let engine = last_engine::get(&[ours], arena, admitted).map_err(|problem| JsError::new(&problem))?;
        let simulation = Simulation::start_as(engine, &plan.header, &plan.identity, Keep::All)?;
        Ok(Self { simulation })
    }

    /// Takes so many steps, or as many as are left; `false` when the run is over.
    ///
    /// # Errors
    /// If the browser failed, which says nothing about the run. It is then of no more use.
    pub fn step(&mut self, steps: u32) -> Result<bool, JsError> {
        for _ in 0..steps {
            if !self.simulation.step(|_| ())? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// The digest so far.
    #[must_use]
    pub fn digest(&self) -> String {
        self.simulation.record().trace.digest().to_string()
    }

    /// How many events there were so far.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.simulation.record().trace.events()
    }

    /// How many turns nodes had so far.
    #[must_use]
    pub fn turns(&mut self) -> u64 {
        self.simulation.world().turns()
    }

    /// The lines that guests have logged, and the reasons of their traps. No digest includes them.
    #[must_use]
    pub fn log(&self) -> Vec<String> {
        self.simulation.record().log.iter().map(|(_, line)| line.line.clone()).collect()
    }

    /// All of the run now, to come back to.
    pub fn save(&mut self) -> Moment {
        Moment(self.simulation.save())
    }

    /// Goes back, or forward, to a moment of this run.
    pub fn restore(&mut self, moment: &Moment) {
        self.simulation.restore(&moment.0);
    }

    /// The description that a node gives of its state; nothing while it is down.
    #[must_use]
    pub fn inspect(&mut self, node: u32) -> Option<String> {
        self.simulation.world().inspect(node)
    }
}
