//! Campaigns run many seeds of a scenario in `cargo test`. Each failure is reported with a command that reproduces it.
//!
//! ```no_run
//! # mod raftbox { pub use raftbox_tools as tools; }
//! use raftbox::tools::campaign::Campaign;
//! # fn guest() -> Vec<u8> { Vec::new() }
//!
//! // My node, compiled to WebAssembly, survives chaos.
//! Campaign::wasm(&guest()).scenario("chaos").nodes(5).run_for("20s").seeds(0..50).check();
//! ```
//!
//! A guest in Rust can also run as native code, without a build for WebAssembly: `Campaign::<Native<MyNode>>::native()`.
//! Native code can read its environment, so the campaign runs each seed twice and compares the runs.
//!
//! `Campaign::wasm(&new).old(&old).scenario("rolling-upgrade")` runs two builds of a guest in one cluster.
//!
//! | variable | meaning |
//! |---|---|
//! | `RAFTBOX_SEED=17` | run only this seed, and print its timeline |
//! | `RAFTBOX_SEEDS=5000` | run this number of seeds, from the first one on |
//! | `RAFTBOX_JOBS=4` | use this number of threads |

use crate::compat::failures::load;
use crate::error::Error;
use crate::hunt::ledger::Before;
use crate::hunt::settings::refused;
use crate::hunt::story;
use crate::hunt::tally::Tally;
use crate::search::{About, Search, Searchable, Summary};
use raftbox_event::units::Span;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::released::failures::Broken;
use raftbox_scenario::{Declaration, OwnFile, Scenario, Setting};
use raftbox_scenario::{WrongKey, stored};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Creates an engine. Each thread calls it.
type Make<E> = Arc<dyn Fn() -> Result<Rc<E>, Abort> + Send + Sync>;
/// Prepares modules for the nodes of a scenario.
type Ready<E> = Arc<dyn Fn(&Scenario, &[Module]) -> Result<Make<E>, Abort> + Send + Sync>;

/// A module with its name in the scenario, if there are several.
struct Module {
    name: &'static str,
    bytes: Vec<u8>,
}

/// A guest, a scenario and seeds.
#[must_use = "a campaign is run by `check` or `run`"]
pub struct Campaign<E> {
    ready: Ready<E>,
    sha256: String,
    /// The declaration of the guest.
    declaration: Declaration,
    /// That of its older build, if it has one.
    old_declaration: Declaration,
    /// The guest, and its older build. Native guests have no modules.
    modules: Vec<Module>,
    scenario: Scenario,
    /// The text of the scenario. It is empty for a built-in one.
    text: String,
    /// The seed in the text of the scenario.
    own: Option<u64>,
    /// The seeds that the caller set.
    seeds: Option<Range<u64>>,
    twice: bool,
}

/// The results of a campaign.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The number of seeds that ran.
    pub seeds: u64,
    /// The seeds that failed, each with its failures.
    pub broken: Vec<(u64, Vec<Broken>)>,
    /// The counts of events in all seeds.
    pub tally: Tally,
}

impl Campaign<Wasmtime<Turn>> {
    /// Creates a campaign for a guest that is compiled to WebAssembly. `arena` in the scenario sets the memory of its
    /// nodes.
    ///
    /// # Panics
    /// If the module cannot run as a guest. The message lists every problem.
    pub fn wasm(guest: &[u8]) -> Self {
        let admit =
            |bytes: &[u8], arena| raftbox_gate::admit(bytes, Some(arena)).unwrap_or_else(|refusal| panic!("{refusal}"));
        // This early check uses the largest memory, because the scenario that sets the real size is not known yet.
        admit(guest, raftbox_gate::MEMORY_BYTES_MAX);
        let ready = move |scenario: &Scenario, modules: &[Module]| -> Result<Make<Wasmtime<Turn>>, Abort> {
            // `metered` gives each turn a budget, so that an endless loop in the guest traps.
            let used = chosen(scenario, modules);
            let admitted = used.map(|module| admit(&module.bytes, scenario.arena.0).metered()).collect();
            let compiled = Compiled::new(admitted, &Options::default())?;
            Ok(Arc::new(move || Ok(Rc::new(Wasmtime::new(&compiled)?))))
        };
        let modules = vec![Module { name: "new.wasm", bytes: guest.to_vec() }];
        Self { modules, ..Self::of(Arc::new(ready), sha256(guest), raftbox_gate::declaration(guest), false) }
    }

    /// Adds an older build of the guest, which runs beside it: as the scenario says, or on every second node. The scenario
    /// `rolling-upgrade` restarts each node with the other build.
    ///
    /// # Panics
    /// If the module cannot run as a guest. The message lists every problem.
    pub fn old(mut self, guest: &[u8]) -> Self {
        raftbox_gate::admit(guest, Some(raftbox_gate::MEMORY_BYTES_MAX)).unwrap_or_else(|refusal| panic!("{refusal}"));
        self.old_declaration = raftbox_gate::declaration(guest);
        self.modules.truncate(1);
        self.modules.push(Module { name: "old.wasm", bytes: guest.to_vec() });
        self
    }
}

/// Returns the modules that the nodes of a scenario run, in its order. A single module runs on all nodes.
fn chosen<'a>(scenario: &'a Scenario, modules: &'a [Module]) -> impl Iterator<Item = &'a Module> {
    let guests = if modules.len() > 1 { scenario.guests() } else { vec![None] };
    guests.into_iter().filter_map(|name| match name {
        Some(name) => modules.iter().find(|module| module.name == name),
        None => modules.first(),
    })
}

#[cfg(feature = "native")]
impl<G: raftbox_abi::Guest + Clone> Campaign<raftbox_sim::engine::native::Native<G>> {
    /// Creates a campaign for a guest as native code.
    pub fn native() -> Self {
        let name = std::any::type_name::<G>();
        let declaration = Declaration::read(G::DECLARATION).unwrap_or_else(|mistake| panic!("{name}: {mistake}"));
        let make: Make<_> = Arc::new(|| Ok(Rc::new(raftbox_sim::engine::native::Native::new())));
        Self::of(Arc::new(move |_, _| Ok(Arc::clone(&make))), format!("native {name}"), declaration, true)
    }
}

impl<E: Engine<Turn>> Campaign<E> {
    fn of(ready: Ready<E>, sha256: String, declaration: Declaration, twice: bool) -> Self {
        let (scenario, text, modules) = (Scenario::default(), String::new(), Vec::new());
        let old_declaration = Declaration::default();
        let campaign = Self {
            ready,
            sha256,
            declaration,
            old_declaration,
            modules,
            scenario,
            text,
            own: None,
            seeds: None,
            twice,
        };
        campaign.scenario("chaos")
    }

    /// Sets a built-in scenario. The default is `chaos`.
    ///
    /// # Panics
    /// If there is no scenario with this name.
    pub fn scenario(mut self, name: &str) -> Self {
        self.scenario = Scenario::built_in(name, None).unwrap_or_else(|mistake| panic!("{mistake}"));
        self.scenario.fit_guest(&self.declaration);
        (self.own, self.text) = (None, String::new());
        self
    }

    /// Sets the scenario from the text of a scenario file. If the text has a seed, like the output of `raftbox shrink`,
    /// the campaign runs only this seed, unless [`seeds`](Self::seeds) sets others.
    ///
    /// # Panics
    /// If the text has a mistake. The message has its place.
    pub fn scenario_text(mut self, text: &str) -> Self {
        let read = Scenario::read_seeded("the scenario", text, None, None);
        (self.scenario, self.own) = read.unwrap_or_else(|mistake| panic!("{mistake}"));
        let written = OwnFile { text, variant: None };
        self.scenario.prefer(written);
        self.scenario.fit(&self.declaration, written);
        text.clone_into(&mut self.text);
        self
    }

    /// Sets the number of nodes.
    pub fn nodes(mut self, nodes: u32) -> Self {
        self.scenario.nodes = nodes;
        self
    }

    /// Sets the duration in virtual time, for example `"20s"`. Faults end earlier, so that the cluster can settle.
    ///
    /// # Panics
    /// If the text is not a time.
    pub fn run_for(mut self, duration: &str) -> Self {
        let duration: Span = duration.parse().unwrap_or_else(|wrong| panic!("the time {wrong}"));
        let faults = &mut self.scenario.faults;
        (faults.from, faults.until) = (Span(faults.from.0.min(duration.0 / 6)), Span(duration.0 * 5 / 6));
        self.scenario.duration = duration;
        self
    }

    /// Sets a setting of every node.
    pub fn set(mut self, name: &str, setting: Setting) -> Self {
        self.scenario.set(name, setting);
        self
    }

    /// Switches a kind of random fault off, for example `"rot"`.
    ///
    /// # Panics
    /// If there is no such kind.
    pub fn without(mut self, kind: &str) -> Self {
        self.scenario.faults.switch_off(kind).unwrap_or_else(|what| panic!("{what}"));
        self
    }

    /// Adds a step to those of the scenario.
    #[allow(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn step(mut self, step: stored::Step) -> Self {
        self.scenario.step.push(step.load());
        self
    }

    /// Sets the seeds. The default is `0..20`.
    pub fn seeds(mut self, seeds: Range<u64>) -> Self {
        self.seeds = Some(seeds);
        self
    }

    /// Returns the seeds to run, unless a variable sets others.
    fn chosen(&self) -> Range<u64> {
        let own = self.own.and_then(|seed| Some(seed..seed.checked_add(1)?));
        self.seeds.clone().or(own).unwrap_or(0..20)
    }

    /// Runs each seed twice, and compares the runs.
    pub fn twice(mut self) -> Self {
        self.twice = true;
        self
    }

    /// Returns a function that creates engines for the scenario.
    fn make(&self) -> Result<Make<E>, Abort> {
        (self.ready)(&self.placed(), &self.modules)
    }

    /// Returns the scenario with the builds of its nodes.
    fn placed(&self) -> Scenario {
        let mut scenario = self.scenario.clone();
        if let [new, old] = self.modules.as_slice() {
            scenario.set_builds(Some(Path::new(new.name)), Some(Path::new(old.name)));
            scenario.spare(&self.old_declaration, OwnFile { text: &self.text, variant: None });
        }
        scenario
    }

    fn header(&self, seed: u64) -> Header {
        let plan = Plan { scenario: self.placed(), seed, interventions: Vec::new() };
        let guests: Vec<String> = match self.modules.len() {
            0 | 1 => vec![self.sha256.clone()],
            _ => chosen(&plan.scenario, &self.modules).map(|module| sha256(&module.bytes)).collect(),
        };
        Header::by(plan, guests)
    }

    fn about(&self) -> About {
        About { name: self.scenario.name.clone(), ..About::default() }
    }

    /// Returns the search of its seeds. A campaign has no shards.
    fn search(&self) -> Result<Search<'_>, Abort> {
        static NEVER: AtomicBool = AtomicBool::new(false);
        if let Err(WrongKey { what, .. }) = self.scenario.check() {
            panic!("the scenario is not valid: {what}");
        }
        let (make, seeds) = (self.make()?, self.chosen());
        if let Some(reason) = refused(make()?, &self.header(seeds.start))? {
            panic!("every node halted at boot: {reason}; check the settings from `set`");
        }
        let subject = Searchable {
            inputs: None,
            forecast: None,
            about: self.about(),
            run: String::new(),
            before: Box::new(|_| Ok(Before::default())),
            worker: Box::new(move |twice| Searchable::judge(&*make, |seed| self.header(seed), twice, &NEVER)),
            story: Box::new(|seed| self.story(seed)),
        };
        let search = Search::new(Ok(subject), seeds).shard(1, 1);
        Ok(if self.twice { search.twice() } else { search })
    }

    /// Runs all seeds, and returns the results.
    ///
    /// # Errors
    /// If the engine failed.
    ///
    /// # Panics
    /// If the scenario is not valid, or every node rejects its settings.
    pub fn run(&self) -> Result<Report, Abort> {
        match self.search()?.run() {
            Ok(Summary { seeds, failed, tally, .. }) => Ok(Report { seeds, broken: Vec::from_iter(failed), tally }),
            Err(Error::Aborted(abort)) => Err(abort),
            Err(error) => panic!("{error}"),
        }
    }

    /// Runs all seeds, and panics if one of them failed. It also panics if a property that the guest reports as
    /// reachable was never reached.
    ///
    /// # Panics
    /// With the failures, their seeds, and the way to reproduce them.
    pub fn check(&self) {
        self.search().unwrap_or_else(|abort| panic!("{abort}")).check();
    }

    /// Returns the message for a report with failures. It has the shortest run of each cause.
    #[must_use]
    pub fn message(&self, report: &Report) -> Option<String> {
        let mut summary =
            Summary::of(self.about(), report.seeds, report.broken.iter().map(|(seed, broken)| (*seed, load(broken))));
        summary.tally = report.tally.clone();
        summary.failure_message()
    }

    /// Returns the timeline of a seed, like `raftbox run`.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn story(&self, seed: u64) -> Result<String, Abort> {
        story(self.make()?()?, &self.header(seed))
    }
}
