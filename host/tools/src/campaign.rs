//! Campaigns run many seeds of a scenario in `cargo test`. Each failure is reported with a command that reproduces it.
//!
//! A [`Campaign`] is a builder. It collects a *guest*, which is a Raft node written for raftbox, a scenario and seeds.
//! `check` and `run` then compile the guest for that scenario, and hand the seeds to a search on all cores.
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
//! A guest in Rust can also run as native code, without a build for WebAssembly:
//! `Campaign::<Native<MyNode>>::native()`. Native code can read its environment, so the campaign runs each seed twice
//! and compares the runs.
//!
//! `Campaign::wasm(&new).old(&old).scenario("rolling-upgrade")` runs two builds of a guest in one cluster.
//!
//! | variable | meaning |
//! |---|---|
//! | `RAFTBOX_SEED=17` | run only this seed, and print its timeline |
//! | `RAFTBOX_SEEDS=5000` | run this number of seeds, from the first one on |
//! | `RAFTBOX_JOBS=4` | use this number of threads |

use crate::compat;
use crate::error::Error;
use crate::hunt::ledger::Before;
use crate::hunt::settings::refused;
use crate::hunt::story;
use crate::hunt::tally::Tally;
use crate::masking::Secrets;
use crate::search::{About, Search, Searchable, Summary};
use raftbox_event::units::Span;
use raftbox_scenario::WrongKey;
use raftbox_scenario::compat::released::failures::Broken;
use raftbox_scenario::compat::stored;
use raftbox_scenario::plan::{Header, Plan, sha256};
use raftbox_scenario::{Declaration, OwnFile, Scenario, Setting};
use raftbox_sim::engine::wasmtime::{Compiled, Options, Wasmtime};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::ops::Range;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

const DEFAULT_SEEDS: Range<u64> = 0..20;

/// Creates an engine, which executes the guests. Each thread needs its own.
type EngineFactory<E> = Arc<dyn Fn() -> Result<Rc<E>, Abort> + Send + Sync>;
/// Compiles modules for all threads. This must wait for the final scenario, which sets the size of their memory.
type Compiler<E> = Arc<dyn Fn(&Scenario, &[Module]) -> Result<EngineFactory<E>, Abort> + Send + Sync>;

/// A build of the guest. If there are two, the scenario assigns them to its nodes by their names.
struct Module {
    name: &'static str,
    bytes: Vec<u8>,
}

/// A guest, a scenario and seeds.
#[must_use = "a campaign is run by `check` or `run`"]
pub struct Campaign<E> {
    compile: Compiler<E>,
    /// Identifies the guest in a run: the SHA-256 of its module, or the name of its native type.
    guest_id: String,
    /// The guest's statement about itself, such as the faults that it survives. The scenario is fitted to it.
    declaration: Declaration,
    /// The declaration of its older build, if it has one.
    old_declaration: Declaration,
    /// The guest, and its older build. Native guests have no modules.
    modules: Vec<Module>,
    scenario: Scenario,
    /// The text of the scenario. It is empty for a built-in one. Its keys win over the declarations.
    scenario_text: String,
    /// The seed in the text of the scenario.
    seed_in_text: Option<u64>,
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
        assert_is_guest(guest);
        let modules = vec![Module { name: "new.wasm", bytes: guest.to_vec() }];
        Self { modules, ..Self::new(Arc::new(compile_wasm), sha256(guest), raftbox_gate::declaration(guest)) }
    }

    /// Adds an older build of the guest, which runs beside it: as the scenario says, or on every second node. The
    /// scenario `rolling-upgrade` restarts each node with the other build.
    ///
    /// # Panics
    /// If the module cannot run as a guest. The message lists every problem.
    pub fn old(mut self, guest: &[u8]) -> Self {
        assert_is_guest(guest);
        self.old_declaration = raftbox_gate::declaration(guest);

        // A second call replaces the older build.
        self.modules.truncate(1);
        self.modules.push(Module { name: "old.wasm", bytes: guest.to_vec() });
        self
    }
}

/// Panics if a module cannot run as a guest.
fn assert_is_guest(module: &[u8]) {
    // This early check uses the largest memory, because the scenario that sets the real size is not known yet.
    if let Err(refusal) = raftbox_gate::admit(module, Some(raftbox_gate::MEMORY_BYTES_MAX)) {
        panic!("{refusal}");
    }
}

fn compile_wasm(scenario: &Scenario, modules: &[Module]) -> Result<EngineFactory<Wasmtime<Turn>>, Abort> {
    let memory_bytes = scenario.arena.0;
    let mut guests = Vec::new();
    for module in modules_in_use(scenario, modules) {
        let guest =
            raftbox_gate::admit(&module.bytes, Some(memory_bytes)).unwrap_or_else(|refusal| panic!("{refusal}"));
        // `metered` gives each turn (one call of the guest) a budget, so that an endless loop in the guest traps.
        guests.push(guest.metered());
    }

    let compiled = Compiled::new(guests, &Options::default())?;
    Ok(Arc::new(move || Ok(Rc::new(Wasmtime::new(&compiled)?))))
}

/// Returns the modules that the nodes of a scenario run, in its order. A single module runs on all nodes.
fn modules_in_use<'a>(scenario: &'a Scenario, modules: &'a [Module]) -> impl Iterator<Item = &'a Module> {
    // `None` stands for the default guest, which is the new build.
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

        // Native code needs no compiler. But it can read its environment, so each seed runs twice.
        let create_engine: EngineFactory<_> = Arc::new(|| Ok(Rc::new(raftbox_sim::engine::native::Native::new())));
        let compile: Compiler<_> = Arc::new(move |_, _| Ok(Arc::clone(&create_engine)));
        Self::new(compile, format!("native {name}"), declaration).twice()
    }
}

impl<E: Engine<Turn>> Campaign<E> {
    fn new(compile: Compiler<E>, guest_id: String, declaration: Declaration) -> Self {
        let campaign = Self {
            compile,
            guest_id,
            declaration,
            old_declaration: Declaration::default(),
            modules: Vec::new(),
            scenario: Scenario::default(),
            scenario_text: String::new(),
            seed_in_text: None,
            seeds: None,
            twice: false,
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
        self.seed_in_text = None;
        self.scenario_text = String::new();
        self
    }

    /// Sets the scenario from the text of a scenario file. If the text has a seed, like the output of `raftbox shrink`,
    /// the campaign runs only this seed, unless [`seeds`](Self::seeds) sets others.
    ///
    /// # Panics
    /// If the text has a mistake. The message has its place.
    pub fn scenario_text(mut self, text: &str) -> Self {
        let (mut scenario, seed) =
            Scenario::read_seeded("the scenario", text, None, None).unwrap_or_else(|mistake| panic!("{mistake}"));

        // The keys in the text win over the settings that each seed would choose at random, and over the guest's
        // declaration.
        let written = OwnFile { text, variant: None };
        scenario.prefer_written_settings(written);
        scenario.fit(&self.declaration, written);

        self.scenario = scenario;
        self.seed_in_text = seed;
        text.clone_into(&mut self.scenario_text);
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
        self.scenario.duration = duration;

        // Faults begin within the first sixth of the run, and the last sixth has none.
        let faults = &mut self.scenario.faults;
        faults.from = faults.from.min(Span(duration.0 / 6));
        faults.until = Span(duration.0 * 5 / 6);
        self
    }

    /// Sets a setting of every node.
    pub fn set(mut self, name: &str, setting: Setting) -> Self {
        self.scenario.pin_setting(name, setting);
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
    fn seeds_to_run(&self) -> Range<u64> {
        let seeds_in_text = self.seed_in_text.and_then(|seed| Some(seed..seed.checked_add(1)?));
        self.seeds.clone().or(seeds_in_text).unwrap_or(DEFAULT_SEEDS)
    }

    /// Runs each seed twice, and compares the runs.
    pub fn twice(mut self) -> Self {
        self.twice = true;
        self
    }

    /// Compiles the guest, and returns a function that creates engines for the scenario.
    fn engine_factory(&self) -> Result<EngineFactory<E>, Abort> {
        (self.compile)(&self.scenario_with_builds(), &self.modules)
    }

    /// Returns the scenario with the builds of its nodes.
    fn scenario_with_builds(&self) -> Scenario {
        let mut scenario = self.scenario.clone();
        if let [new, old] = self.modules.as_slice() {
            scenario.set_builds(Some(Path::new(new.name)), Some(Path::new(old.name)));
            // The faults must also fit the older build.
            scenario.limit_faults_to(&self.old_declaration, OwnFile { text: &self.scenario_text, variant: None });
        }
        scenario
    }

    fn header(&self, seed: u64) -> Header {
        let plan = Plan { scenario: self.scenario_with_builds(), seed, interventions: Vec::new() };
        let guests: Vec<String> = match self.modules.len() {
            0 | 1 => vec![self.guest_id.clone()],
            _ => modules_in_use(&plan.scenario, &self.modules).map(|module| sha256(&module.bytes)).collect(),
        };
        Header::by(plan, guests)
    }

    fn about(&self) -> About {
        About { name: self.scenario.name.clone(), ..About::default() }
    }

    /// Returns the search that runs its seeds. A campaign is never split among machines, so it is shard 1 of 1.
    fn search(&self) -> Result<Search<'_>, Abort> {
        static NEVER_INTERRUPTED: AtomicBool = AtomicBool::new(false);

        // Report a mistake in the test itself once, instead of as a failure of each seed.
        if let Err(WrongKey { what, .. }) = self.scenario.check() {
            panic!("the scenario is not valid: {what}");
        }
        let create_engine = self.engine_factory()?;
        let seeds = self.seeds_to_run();
        if let Some(reason) = refused(create_engine()?, &self.header(seeds.start))? {
            panic!("every node halted at boot: {reason}; check the settings from `set`");
        }

        // A campaign keeps no ledger, the file with the result of each seed. So its runs need no name, and have no
        // earlier results.
        let subject = Searchable {
            inputs: None,
            probes: None,
            forecast: None,
            about: self.about(),
            run_name: String::new(),
            secrets: Secrets::default(),
            read_earlier_results: Box::new(|_| Ok(Before::default())),
            create_worker: Box::new(move |twice| {
                Searchable::cluster_worker(&*create_engine, |seed| self.header(seed), None, twice, &NEVER_INTERRUPTED)
            }),
            describe_run: Box::new(|seed| self.story(seed)),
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

    /// Returns the message for a report with failures. It groups similar failures, and names the shortest run of each
    /// group.
    #[must_use]
    pub fn message(&self, report: &Report) -> Option<String> {
        let failures = report.broken.iter().map(|(seed, broken)| (*seed, compat::failures::load(broken)));
        let mut summary = Summary::from_failures(self.about(), report.seeds, failures);
        summary.tally = report.tally.clone();
        summary.failure_message()
    }

    /// Returns the timeline of a seed, like `raftbox run`.
    ///
    /// # Errors
    /// If the engine failed.
    pub fn story(&self, seed: u64) -> Result<String, Abort> {
        let create_engine = self.engine_factory()?;
        story(create_engine()?, &self.header(seed))
    }
}
