//! Runs a plan (a scenario with a seed) again, to find out more about its run. A `Header` has the plan, and a `Breach`
//! is a violation of a property.
//!
//! Most methods are experiments on a failure. They change one thing, such as a fault or a rule of the file system, and
//! see whether the run still fails. The results go into the *account*, the explanation of the failure. Each experiment
//! stops when its flag `interrupted` is set. The last two methods repeat the run unchanged, for its trace or its files.

use super::account::unless_interrupted;
use super::nodes::{Nodes, with_engine};
use crate::Error;
use crate::environment::Environment;
use raftbox_check::Breach;
use raftbox_event::Endpoint;
use raftbox_event::trace::Keep;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::perfetto;
use raftbox_observe::files::Files;
use raftbox_programs::{Schedule, WrittenFile};
use raftbox_scenario::Setting;
use raftbox_scenario::plan::Header;
use raftbox_scenario::schedule::{Variation, Variations};
use raftbox_scenario::swarm::mix;
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::Simulation;
use raftbox_tools::early_end::failures_of_trial;
use raftbox_tools::harm::{self, Harm};
use raftbox_tools::likelihood::{self, Likelihood};
use raftbox_tools::needed::{self, FailureSite, Needed};
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

/// Values of the setting `oversleep`, which makes timers late. Each gives the same plan a slightly different timing.
const TIMING_SHIFTS: [&str; 3] = ["70us", "130us", "190us"];

/// Evaluates an expression with a function that creates the engine of a thread.
macro_rules! with_engine_factory {
    ($nodes:expr, |$new_engine:ident| $then:expr) => {
        match $nodes {
            Nodes::Guests(_, compiled) => {
                let $new_engine = &|| Wasmtime::new(compiled).map(Rc::new);
                $then
            }
            Nodes::Programs(servers) => {
                let $new_engine = &|| Ok(servers.engine(&servers.disk));
                $then
            }
        }
    };
}
pub(super) use with_engine_factory;

impl Nodes {
    /// Runs a failing plan without each of its faults. Returns `None` after an interrupt.
    pub(crate) fn find_needed_faults(
        &self,
        header: &Header,
        threads: usize,
        interrupted: &AtomicBool,
    ) -> Result<Option<Needed>, Abort> {
        unless_interrupted(
            with_engine_factory!(self, |new_engine| needed::find(threads, new_engine, header, interrupted)),
            interrupted,
        )
    }

    /// Runs a failing plan without the few faults that its account points to. Returns the result in words, if it has
    /// tried any.
    pub(crate) fn try_suspects(
        &self,
        header: &Header,
        account: &FailureAccount,
        threads: usize,
        interrupted: &AtomicBool,
    ) -> Result<Option<String>, Abort> {
        let Some(node) = account.suspect else { return Ok(None) };
        let chain_times = account.chain.iter().map(|line| line.at).collect();
        let crashes_in_turns = account.crashes_in_turns.clone();
        let scene = FailureSite { node, at: account.shown_at(), line_times: chain_times, crashes_in_turns };

        let tried = with_engine_factory!(self, |new_engine| needed::try_suspects(
            threads,
            new_engine,
            header,
            (&account.breach, &scene),
            interrupted
        ));
        Ok(unless_interrupted(tried, interrupted)?.map(|tried| tried.describe()))
    }

    /// Finds the variations of the machine that a failure of programs needs, by running the plan without each one.
    ///
    /// A *variation* is legal but unusual behaviour that a seed switches on, such as another order of a directory
    /// listing. `faults` describes the faults that the failure needs. The result is that text, after the variations.
    pub(crate) fn try_usual_choices(
        &self,
        header: &Header,
        faults: Option<String>,
        interrupted: &AtomicBool,
    ) -> Result<Option<String>, Abort> {
        let scenario = &header.plan.scenario;
        if !scenario.has_programs() {
            return Ok(faults);
        }

        // The seed chooses the variations, unless the scenario's settings for this seed override them.
        let seed = header.plan.seed;
        let vary = Schedule::for_cluster(seed).with_overrides(&mix(scenario, seed).schedule()).vary;
        let mut needs = Vec::new();
        let mut add_need = |kind: Variation, others: Variations| {
            needs.push(format!("{} (a run with `--set vary={others}` has passed)", kind.describe()));
        };

        for kind in [Variation::Listings, Variation::Clock] {
            if vary.has(kind) && self.passes_with(header, vary.without(kind), None, interrupted)? {
                add_need(kind, vary.without(kind));
            }
        }

        // Two variations cut TCP streams into other segments. Each can suffice for the failure, so remove both at once.
        let uncut = vary.iter().filter(|kind| !kind.cuts_tcp()).collect();
        if let Some(kind) = vary.iter().filter(|kind| kind.cuts_tcp()).last()
            && self.needs_tcp_cuts(header, vary, uncut, interrupted)?
        {
            add_need(kind, uncut);
        }

        needs.extend(faults);
        Ok(if needs.is_empty() { None } else { Some(needs.join("; ")) })
    }

    /// Runs the plan of a stale read with `stale_reads = true`, and adds the hint to that key if it passes.
    pub(crate) fn try_stale_reads(
        &self,
        header: &Header,
        account: &mut FailureAccount,
        environment: &Environment,
        interrupted: &AtomicBool,
    ) -> Result<(), Error> {
        let mut changed = header.clone();
        let (Self::Programs(servers), Some(client)) = (self, &mut changed.plan.scenario.client) else { return Ok(()) };
        client.stale_reads = true;

        let result = failures_of_trial(servers.engine_with_stale_reads(environment)?, &changed, None, interrupted);
        if let Some(failures) = unless_interrupted(result, interrupted)? {
            account.add_stale_reads_trial(&failures);
        }
        Ok(())
    }

    /// Whether the plan fails with the variations `cut`, which split TCP streams, and passes with `uncut`.
    ///
    /// One pass proves little: other segments change all later timing, and that alone ends most races. So the failure
    /// must also come and go with the cuts in runs whose timing differs for another reason.
    fn needs_tcp_cuts(
        &self,
        header: &Header,
        cut: Variations,
        uncut: Variations,
        interrupted: &AtomicBool,
    ) -> Result<bool, Abort> {
        for oversleep in TIMING_SHIFTS {
            if self.passes_with(header, cut, Some(oversleep), interrupted)?
                || !self.passes_with(header, uncut, Some(oversleep), interrupted)?
            {
                return Ok(false);
            }
        }
        self.passes_with(header, uncut, None, interrupted)
    }

    /// Whether a plan passes with these variations, and with this delay of timers. An interrupted run does not pass.
    fn passes_with(
        &self,
        header: &Header,
        vary: Variations,
        oversleep: Option<&str>,
        interrupted: &AtomicBool,
    ) -> Result<bool, Abort> {
        let mut changed = header.clone();
        let settings = &mut changed.plan.scenario.node;
        settings.insert("vary".into(), Setting::Text(vary.to_string()));
        if let Some(time) = oversleep {
            settings.insert("oversleep".into(), Setting::Text(time.into()));
        }

        let result = with_engine!(self.engine()?, |engine| failures_of_trial(engine, &changed, None, interrupted));
        Ok(unless_interrupted(result, interrupted)?.is_some_and(|failures| failures.is_empty()))
    }

    /// Measures when a failure became certain. `progress` gets the number of runs. Returns `None` after an interrupt.
    pub(crate) fn measure_likelihood(
        &self,
        header: &Header,
        breach: &Breach,
        threads: usize,
        progress: &mut dyn FnMut(u32),
        interrupted: &AtomicBool,
    ) -> Result<Option<Likelihood>, Abort> {
        let result = with_engine_factory!(self, |new_engine| likelihood::measure(
            threads,
            new_engine,
            header,
            breach,
            progress,
            interrupted
        ));
        unless_interrupted(result, interrupted)
    }

    /// Looks for a run in which a *wrong step*, a node's violation of a rule of Raft, leads to *harm* that a client
    /// sees.
    ///
    /// `progress` gets the number of tries. Returns `None` after an interrupt.
    pub(crate) fn find_harm(
        &self,
        wrong_step: (&Header, &Breach),
        threads: usize,
        progress: &mut dyn FnMut(u64),
        interrupted: &AtomicBool,
    ) -> Result<Option<Harm>, Abort> {
        let result =
            with_engine_factory!(self, |new_engine| harm::find(threads, new_engine, wrong_step, progress, interrupted));
        unless_interrupted(result, interrupted)
    }

    /// Runs a plan, and returns its trace for Perfetto.
    pub(crate) fn perfetto(&self, header: &Header) -> Result<String, Abort> {
        let trace = self.run(header, &header.bytes(), &self.disk(), Keep::All)?.trace;
        let evidence = Evidence::collect(&header.plan, trace.iter(), None, &mut |_| None);

        // Only a node can decode its own messages. This spare instance never boots.
        with_engine!(self.engine()?, |engine| {
            let mut node = engine.node(0)?;
            Ok(perfetto::write(trace.iter(), &mut |message| node.describe(message), &evidence))
        })
    }

    /// Runs a plan up to an event, and returns the files that the programs have written. Each path starts with its
    /// machine.
    pub(crate) fn written_files(&self, header: &Header, last_event: u64) -> Result<Vec<WrittenFile>, Abort> {
        // A simulated disk knows its files only by number. Their paths follow from the events.
        let mut names = Files::default();
        let mut written = Vec::new();
        with_engine!(self.engine()?, |engine| {
            let mut run = Simulation::start(engine, header, Keep::Nothing)?;
            while run.record().trace.events() <= last_event && run.step(|event| drop(names.observe(event)))? {}

            for node in names.machines() {
                let Some(mut disk) = run.world().disk(node).cloned() else { continue };
                for file in names.list(node) {
                    let mut bytes = vec![0; usize::try_from(disk.len(file.file)).unwrap_or_default()];
                    disk.read(file.file, 0, &mut bytes);
                    let path = format!("{}/{}", Endpoint::of_node(node), file.path);
                    written.push(WrittenFile { path, bytes, is_removed: false });
                }
            }
        });
        Ok(written)
    }
}
