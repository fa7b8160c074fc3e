//! Runs a plan again to learn more: the faults that its failure needs, its likelihood, a trace, and the files of its machines.

use super::{Nodes, with_engine};
use raftbox_check::{Breach, Caveat};
use raftbox_event::Endpoint;
use raftbox_event::trace::Keep;
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::FailureAccount;
use raftbox_explain::perfetto;
use raftbox_observe::files::Files;
use raftbox_programs::{Schedule, WrittenFile};
use raftbox_scenario::plan::Header;
use raftbox_scenario::schedule::{Variation, Variations};
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{NameRule, Setting};
use raftbox_sim::engine::Abort;
use raftbox_sim::engine::wasmtime::Wasmtime;
use raftbox_sim::engine::{Engine as _, Node as _};
use raftbox_sim::simulation::Simulation;
use raftbox_tools::harm::{self, Harm};
use raftbox_tools::hunt::{Outcome, judge_until};
use raftbox_tools::likelihood::{self, Likelihood};
use raftbox_tools::needed::{self, Needed};
use raftbox_tools::shrink::suspects::{self, Scene};
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Evaluates an expression with a function that creates the engine of a thread.
macro_rules! on_engines {
    ($nodes:expr, |$start:ident| $then:expr) => {
        match $nodes {
            Nodes::Guests(_, compiled) => {
                let $start = &|| Wasmtime::new(compiled).map(Rc::new);
                $then
            }
            Nodes::Programs(servers) => {
                let $start = &|| Ok(servers.engine(&servers.disk));
                $then
            }
        }
    };
}

/// Discards the result after an interrupt, which can abort a program in the middle of its turn. That abort is no error.
pub(super) fn unless_ended<T>(result: Result<Option<T>, Abort>, ends: &AtomicBool) -> Result<Option<T>, Abort> {
    if ends.load(Ordering::Relaxed) { Ok(None) } else { result }
}

impl Nodes {
    /// Runs a failing plan without each of its faults. Returns `None` if `ends` became true.
    pub(crate) fn needed(&self, header: &Header, threads: usize, ends: &AtomicBool) -> Result<Option<Needed>, Abort> {
        unless_ended(on_engines!(self, |start| needed::find(threads, start, header, ends)), ends)
    }

    /// Runs a failing plan without the few faults that its account points to. Returns the result in words, if it has tried any.
    pub(crate) fn try_suspects(
        &self,
        header: &Header,
        account: &FailureAccount,
        threads: usize,
        ends: &AtomicBool,
    ) -> Result<Option<String>, Abort> {
        let Some(node) = account.suspect else { return Ok(None) };
        let scene = Scene { node, at: account.shown_at(), shown: account.chain.iter().map(|line| line.at).collect() };
        let tried =
            on_engines!(self, |start| suspects::try_out(threads, start, header, (&account.breach, &scene), ends));
        Ok(unless_ended(tried, ends)?.map(|tried| tried.words(account.shrink_command())))
    }

    /// Runs the plan with the rules of ext4, if a crash before the failure can have lost file names that ext4 keeps.
    pub(super) fn try_ext4(
        &self,
        header: &Header,
        account: &mut FailureAccount,
        ends: &AtomicBool,
    ) -> Result<(), Abort> {
        if !account.breach.caveats.contains(&Caveat::PosixNames) {
            return Ok(());
        }

        let mut changed = header.clone();
        changed.plan.scenario.disk.names = Some(NameRule::Ext4);
        let outcome = on_engines!(self, |start| start().and_then(|engine| judge_until(engine, &changed, ends)));
        if let Some(outcome) = unless_ended(outcome, ends)? {
            account.add_ext4_trial(&outcome.failures);
        }
        Ok(())
    }

    /// Runs the plan without each unusual choice of its seed. Adds the choices that its failure needs to `faults`, the text of its needs.
    pub(crate) fn try_usual_choices(
        &self,
        header: &Header,
        faults: Option<String>,
        ends: &AtomicBool,
    ) -> Result<Option<String>, Abort> {
        let scenario = &header.plan.scenario;
        if !scenario.has_programs() {
            return Ok(faults);
        }
        let vary = Schedule::of_cluster(header.plan.seed).with(&mix(scenario, header.plan.seed).schedule()).vary;
        let mut needs = Vec::new();
        let mut add_need = |kind: Variation, others: Variations| {
            needs.push(format!("{} (a run with `--set vary={others}` has passed)", kind.describe()));
        };

        for kind in [Variation::Listings, Variation::Clock] {
            if vary.has(kind) && self.passes_with(header, vary.without(kind), None, ends)? {
                add_need(kind, vary.without(kind));
            }
        }

        // Each of the two kinds of cuts can suffice for the failure, so both go together.
        let uncut = vary.iter().filter(|kind| !kind.cuts_tcp()).collect();
        if let Some(kind) = vary.iter().filter(|kind| kind.cuts_tcp()).last()
            && self.needs_cuts(header, vary, uncut, ends)?
        {
            add_need(kind, uncut);
        }
        Ok(needs.into_iter().chain(faults).reduce(|first, second| format!("{first}; {second}")))
    }

    /// Other segments change all later timing, and that alone ends most races. So the failure must also follow the cuts in runs whose
    /// timing differs for another reason.
    fn needs_cuts(
        &self,
        header: &Header,
        cut: Variations,
        uncut: Variations,
        ends: &AtomicBool,
    ) -> Result<bool, Abort> {
        for oversleep in ["70us", "130us", "190us"] {
            if self.passes_with(header, cut, Some(oversleep), ends)?
                || !self.passes_with(header, uncut, Some(oversleep), ends)?
            {
                return Ok(false);
            }
        }
        self.passes_with(header, uncut, None, ends)
    }

    /// Whether a plan passes with these parts of a schedule. An interrupted run does not.
    fn passes_with(
        &self,
        header: &Header,
        vary: Variations,
        oversleep: Option<&str>,
        ends: &AtomicBool,
    ) -> Result<bool, Abort> {
        let mut changed = header.clone();
        let settings = &mut changed.plan.scenario.node;
        settings.insert("vary".into(), Setting::Text(vary.to_string()));
        if let Some(time) = oversleep {
            settings.insert("oversleep".into(), Setting::Text(time.into()));
        }

        let outcome = on_engines!(self, |start| start().and_then(|engine| judge_until(engine, &changed, ends)));
        Ok(unless_ended(outcome, ends)?.as_ref().is_some_and(Outcome::is_well))
    }

    /// Measures when a failure became certain. `progress` gets the number of runs. Returns `None` if `ends` became true.
    pub(crate) fn likelihood(
        &self,
        header: &Header,
        breach: &Breach,
        threads: usize,
        progress: &mut dyn FnMut(u32),
        ends: &AtomicBool,
    ) -> Result<Option<Likelihood>, Abort> {
        unless_ended(
            on_engines!(self, |start| likelihood::measure(threads, start, header, breach, progress, ends)),
            ends,
        )
    }

    /// Looks for the harm of a wrong step. `progress` gets the number of tries. Returns `None` if `ends` became true.
    pub(crate) fn harm(
        &self,
        wrong: (&Header, &Breach),
        threads: usize,
        progress: &mut dyn FnMut(u64),
        ends: &AtomicBool,
    ) -> Result<Option<Harm>, Abort> {
        unless_ended(on_engines!(self, |start| harm::find(threads, start, wrong, progress, ends)), ends)
    }

    /// Runs a plan, and returns its trace for Perfetto.
    pub(crate) fn perfetto(&self, header: &Header) -> Result<String, Abort> {
        let trace = self.run(header, &header.bytes(), &self.disk(), Keep::All)?.trace;
        let evidence = Evidence::collect(&header.plan, trace.iter(), None, &mut |_| None);
        with_engine!(self.engine()?, |engine| {
            let mut node = engine.node(0)?;
            Ok(perfetto::write(trace.iter(), &mut |message| node.describe(message), &evidence))
        })
    }

    /// Runs a plan up to an event, and returns the files that the programs have written. Each path starts with its machine.
    pub(crate) fn files(&self, header: &Header, last: u64) -> Result<Vec<WrittenFile>, Abort> {
        let (mut names, mut all) = (Files::default(), Vec::new());
        with_engine!(self.engine()?, |engine| {
            let mut run = Simulation::start(engine, header, Keep::Nothing)?;
            while run.record().trace.events() <= last && run.step(|seen| drop(names.observe(seen)))? {}
            for node in names.machines() {
                let Some(mut disk) = run.world().disk(node).cloned() else { continue };
                for file in names.list(node) {
                    let mut bytes = vec![0; usize::try_from(disk.len(file.file)).unwrap_or_default()];
                    disk.read(file.file, 0, &mut bytes);
                    let path = format!("{}/{}", Endpoint::of_node(node), file.path);
                    all.push(WrittenFile { path, bytes, is_removed: false });
                }
            }
        });
        Ok(all)
    }
}
