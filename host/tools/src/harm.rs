//! `--harm`: continues a run from its *wrong step*, the first broken rule of Raft, with aimed faults until a client gets a wrong answer.
//!
//! A *recipe* is a [move](raftbox_scenario::moves): it waits for states of the nodes, and adds crashes and cuts at exactly those
//! events. Correct Raft survives each of them. So a recipe can miss, but it cannot cause harm by itself. The file `recipes` has them.

mod recipes;

use crate::needed::Start;
use crate::shrink::{Shrunk, WantedViolation, materialize_run};
use crate::trials::{self, IsDropped, on_threads};
use raftbox_abi::note::Role;
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_observe::members::NodeSet;
use raftbox_observe::nodes::{Node, State};
use raftbox_scenario::Faults;
use raftbox_scenario::moves::Variation;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Step, Target, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::scheduler::moves::{Cast, Command, Progress, Requests, Runner, Servers};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use recipes::Recipe;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, Ordering};

/// The numbers of commits after which a recipe begins. A later write can hide a lost one, so each recipe has several tries.
const DELAYS: [u64; 4] = [0, 3, 8, 17];

/// The result of the search.
#[derive(Clone, Debug, Default)]
pub struct Harm {
    /// A run in which a client gets a wrong answer. `before` is the number of its aimed steps.
    pub found: Option<Shrunk>,
    /// The number of tries.
    pub runs: u64,
    /// The number of those in which the recipe has reached its end.
    pub completed: u64,
}

/// Whether a recipe has reached its end, and the run with its harm.
type Tried = (bool, Option<Shrunk>);

/// The reason why a recipe has ended early.
enum Stop {
    Missed,
    Aborted(Abort),
}

/// A live run, with the steps that a recipe has added.
struct Aim<'a, E: Engine<Turn>> {
    run: Simulation<E>,
    servers: Servers,
    /// The recipe, once the cluster has recovered from the earlier faults.
    runner: Option<Runner>,
    steps: Vec<Step>,
    header: &'a Header,
    is_ended: IsDropped<'a>,
}

impl<E: Engine<Turn>> Aim<'_, E> {
    /// Takes one step of the run, unless its fault window has ended.
    fn step(&mut self) -> Result<(), Stop> {
        let Self { run, servers, runner, .. } = self;
        let goes_on = run.step(|observed| {
            servers.observe(observed);
            if let Some(runner) = runner {
                runner.observe(observed.event);
            }
        });

        let is_over = self.run.record().trace.at() >= self.header.plan.scenario.duration.0;
        if !goes_on.map_err(Stop::Aborted)? || is_over || (self.is_ended)() { Err(Stop::Missed) } else { Ok(()) }
    }

    fn act(&mut self, act: Act) {
        let events = self.run.record().trace.events();
        self.run.intervene(events, act.clone());
        self.steps.push(Step { when: When::After(events), act });
    }

    /// Ends the faults that are active at the wrong step. Returns a leader that has then committed some entries of its own.
    fn recover(&mut self, wrong: &Breach, delay: u64) -> Result<NodeId, Stop> {
        while self.run.record().trace.at() <= wrong.at {
            self.step()?;
        }

        self.act(Act::Heal(Vec::new(), Vec::new()));
        let nodes = self.servers.nodes().clone();
        for (id, node) in nodes.iter() {
            match node.state {
                State::Up => {}
                State::Paused => self.act(Act::Resume(Target::Node(id))),
                _ => self.act(Act::Restart(Target::Node(id), None)),
            }
        }

        let old_log_end = nodes.iter().map(|(_, node)| node.log.last()).max().unwrap_or(0);
        let serves = |node: &Node| {
            let earlier = node.commit.saturating_sub(delay + 1);
            node.role == Some(Role::Leader) && earlier > old_log_end && node.log.term(earlier) == node.term
        };
        loop {
            if let Some((leader, _)) = self.servers.nodes().iter().find(|(_, node)| serves(node)) {
                return Ok(leader);
            }
            self.step()?;
        }
    }

    /// Follows a recipe to its end.
    fn follow(&mut self, recipe: Recipe, wrong: &Breach, delay: u64) -> Result<(), Stop> {
        let leader = self.recover(wrong, delay)?;
        let partners = recipe.partners(self.servers.running() - NodeSet::only(leader));
        let cast = Cast::new(&self.servers, leader, partners);
        self.runner = Some(Runner::new(recipe.instructions(delay), cast, Variation::default()));

        // A recipe sends no requests and holds no messages, and its patience is the whole fault window.
        let mut requests = Requests::new(None);
        while let Some(runner) = &mut self.runner {
            match runner.advance(&self.servers, &mut requests, false, &|_| false) {
                Progress::Command(Command::Act(act)) => self.act(act),
                Progress::Command(_) => unreachable!("a recipe has only the acts of steps"),
                Progress::WaitBegins => {}
                Progress::Waits => self.step()?,
                Progress::Reached => self.runner = None,
                Progress::Missed => return Err(Stop::Missed),
            }
        }
        Ok(())
    }
}

/// Tries a recipe. Returns its steps, if it has reached its end.
fn aim<E: Engine<Turn>>(
    engine: Rc<E>,
    (header, wrong): (&Header, &Breach),
    (recipe, delay): (Recipe, u64),
    is_ended: IsDropped<'_>,
) -> Result<Option<Vec<Step>>, Abort> {
    let run = Simulation::start(engine, header, Keep::Nothing)?;
    let servers = Servers::new(&header.plan.scenario);
    let mut aim = Aim { run, servers, runner: None, steps: Vec::new(), header, is_ended };
    match aim.follow(recipe, wrong, delay) {
        Ok(()) => Ok(Some(aim.steps)),
        Err(Stop::Missed) => Ok(None),
        Err(Stop::Aborted(abort)) => Err(abort),
    }
}

/// Looks for the harm of a wrong step. `progress` gets the number of tries. Returns `None` if `ends` became true.
///
/// # Errors
/// If an engine failed.
pub fn find<E: Engine<Turn> + 'static>(
    threads: usize,
    engine: Start<'_, E>,
    (header, wrong): (&Header, &Breach),
    progress: &mut dyn FnMut(u64),
    ends: &AtomicBool,
) -> Result<Option<Harm>, Abort> {
    let whole = Header { plan: materialize_run(engine()?, header)?, ..header.clone() };
    // The faults end with the wrong step, and the recipes get a whole fault window.
    let mut calm = whole.clone();
    let (scenario, at) = (&mut calm.plan.scenario, Span(wrong.at + 1));
    let mut is_kept = true;
    scenario.step.retain(|step| {
        is_kept = match step.when {
            When::At(time) => time < at,
            When::After(events) => events <= wrong.event.get(),
            When::Then(_) | When::Once(_) => is_kept,
        };
        is_kept
    });
    scenario.duration.0 += at.0;
    if scenario.faults.from >= at {
        // Failpoints that can never fire would leave a run of the repaired program without a result.
        scenario.faults = Faults::default();
    }
    scenario.faults.until = at;
    let wanted = WantedViolation { property: Some("linearizability".into()), ..WantedViolation::default() };
    let start = || -> trials::Runner<'_, Option<(Recipe, u64)>, Result<Tried, Abort>> {
        let (engine, whole, calm, wanted) = (engine(), &whole, &calm, &wanted);
        Box::new(move |recipe, is_dropped| {
            let is_ended = &|| is_dropped() || ends.load(Ordering::Relaxed);
            let (mut header, steps) = match recipe {
                // The first try adds no faults: a client may get a wrong answer in the original run already.
                None => (whole.clone(), Some(Vec::new())),
                Some(recipe) => (calm.clone(), aim(engine.clone()?, (calm, wrong), recipe, is_ended)?),
            };
            let Some(steps) = steps else { return Ok((false, None)) };
            let before = steps.len();
            header.plan.scenario.step.extend(steps);
            // The plan runs again from its start, to prove that the saved file will repeat the harm.
            let mut run = Simulation::start(engine.clone()?, &header, Keep::Nothing)?;
            let found = wanted.run_until_found(&mut run, is_ended)?.violation().map(|harm| Shrunk {
                plan: header.plan,
                property: harm.property.to_string(),
                what: harm.to_string(),
                before,
                runs: 0,
            });
            Ok((before > 0, found))
        })
    };
    let recipes = Recipe::all(header.plan.scenario.nodes as usize);
    let tries = DELAYS.iter().flat_map(|delay| recipes.iter().map(|recipe| Some((*recipe, *delay))));
    let mut harm = Harm::default();
    let stopped = on_threads(threads, &start, |trials| {
        trials.run([None].into_iter().chain(tries), |tried| {
            let (is_complete, found) = match tried {
                Ok(tried) if !ends.load(Ordering::Relaxed) => tried,
                other => return ControlFlow::Break(other.map(|_| false)),
            };
            harm = Harm { found, runs: harm.runs + 1, completed: harm.completed + u64::from(is_complete) };
            progress(harm.runs);
            if harm.found.is_some() { ControlFlow::Break(Ok(true)) } else { ControlFlow::Continue(()) }
        })
    });
    Ok(stopped.unwrap_or(Ok(true))?.then_some(harm))
}
