//! Implements `--harm`, which shows that a broken rule of Raft can reach a client.
//!
//! The *wrong step* of a run is its first broken rule, such as a second vote in one term. The *harm* of that step is a
//! wrong answer to a client, which often needs further faults at exactly the right events. A *recipe* adds those: it is
//! a [move](raftbox_scenario::moves), a script that waits for states of the nodes, and then crashes them or cuts their
//! links. Correct Raft survives each recipe. So a recipe can fail to show harm, but it cannot cause harm by itself.
//!
//! [`find`] tries each recipe of the file `recipes`, with each of the `DELAYS`:
//!
//! 1. Repeat the run up to the wrong step, without its later faults.
//! 2. Repair all faults, and wait until a leader commits again.
//! 3. Follow the recipe, and record its faults as steps.
//! 4. Run the plan with these steps from its start, and look for a history that is not linearizable.
//!
//! If no recipe does harm, it tries the unchanged run.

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

/// The numbers of commits after which a recipe begins. A later write can hide a lost one, so each recipe has several
/// tries.
const DELAYS: [u64; 4] = [0, 3, 8, 17];

/// The result of the search.
#[derive(Clone, Debug, Default)]
pub struct Harm {
    /// A run in which a client gets a wrong answer. `before` is the number of the steps that the recipe added.
    pub found: Option<Shrunk>,
    /// The number of tries.
    pub runs: u64,
    /// The number of tries in which the recipe has reached its end.
    pub completed: u64,
}

/// The result of one try.
#[derive(Default)]
struct Tried {
    /// Whether a recipe has reached its end.
    is_complete: bool,
    /// The run, if it has the harm.
    found: Option<Shrunk>,
}

/// The reason why a recipe has ended early. It has `Missed` if a state that it waits for never came.
enum Stop {
    Missed,
    Aborted(Abort),
}

/// A live run, with the steps that a recipe has added.
struct RecipeRun<'a, E: Engine<Turn>> {
    run: Simulation<E>,
    servers: Servers,
    /// The recipe, once the cluster has recovered from the earlier faults.
    runner: Option<Runner>,
    steps: Vec<Step>,
    header: &'a Header,
    is_interrupted: IsDropped<'a>,
}

impl<E: Engine<Turn>> RecipeRun<'_, E> {
    /// Advances the simulation by one step. Fails if the *fault window*, the time in which faults may happen, has
    /// ended.
    fn step(&mut self) -> Result<(), Stop> {
        let Self { run, servers, runner, .. } = self;
        let goes_on = run.step(|observed| {
            servers.observe(observed);
            if let Some(runner) = runner {
                runner.observe(observed.event);
            }
        });
        let goes_on = goes_on.map_err(Stop::Aborted)?;

        let is_over = self.run.record().trace.at() >= self.header.plan.scenario.duration.0;
        if !goes_on || is_over || (self.is_interrupted)() {
            return Err(Stop::Missed);
        }
        Ok(())
    }

    fn add_step(&mut self, act: Act) {
        let events = self.run.record().trace.events();
        self.run.intervene(events, act.clone());
        self.steps.push(Step { when: When::After(events), act });
    }

    /// Ends the faults that are active at the wrong step. Then waits until a leader has committed more than `delay + 1`
    /// new entries of its own term, and returns that leader.
    fn recover(&mut self, wrong_step: &Breach, delay: u64) -> Result<NodeId, Stop> {
        while self.run.record().trace.at() <= wrong_step.at {
            self.step()?;
        }

        // Two empty lists heal all links.
        self.add_step(Act::Heal(Vec::new(), Vec::new()));
        let nodes = self.servers.nodes().clone();
        for (id, node) in nodes.iter() {
            match node.state {
                State::Up => {}
                State::Paused => self.add_step(Act::Resume(Target::Node(id))),
                _ => self.add_step(Act::Restart(Target::Node(id), None)),
            }
        }

        let old_log_end = nodes.iter().map(|(_, node)| node.log.last()).max().unwrap_or(0);
        let has_recovered = |node: &Node| {
            let earlier = node.commit.saturating_sub(delay + 1);
            node.role == Some(Role::Leader) && earlier > old_log_end && node.log.term(earlier) == node.term
        };
        loop {
            if let Some((leader, _)) = self.servers.nodes().iter().find(|(_, node)| has_recovered(node)) {
                return Ok(leader);
            }
            self.step()?;
        }
    }

    /// Follows a recipe to its end.
    fn follow(&mut self, recipe: Recipe, wrong_step: &Breach, delay: u64) -> Result<(), Stop> {
        let leader = self.recover(wrong_step, delay)?;
        let partners = recipe.partners(self.servers.running() - NodeSet::only(leader));
        let cast = Cast::new(&self.servers, leader, partners);
        self.runner = Some(Runner::new(recipe.instructions(delay), cast, Variation::default()));

        // The runner also serves other moves, which send requests, hold messages and time out. A recipe does none of
        // that: it may wait for the whole fault window.
        let mut requests = Requests::new(None);
        let is_patience_over = false;
        let is_held = &|_| false;
        while let Some(runner) = &mut self.runner {
            match runner.advance(&self.servers, &mut requests, is_patience_over, is_held) {
                Progress::Command(Command::Act(act)) => self.add_step(act),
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
fn steps_of_recipe<E: Engine<Turn>>(
    engine: Rc<E>,
    (header, wrong_step): (&Header, &Breach),
    (recipe, delay): (Recipe, u64),
    is_interrupted: IsDropped<'_>,
) -> Result<Option<Vec<Step>>, Abort> {
    let run = Simulation::start(engine, header, Keep::Nothing)?;
    let servers = Servers::new(&header.plan.scenario);
    let mut recipe_run = RecipeRun { run, servers, runner: None, steps: Vec::new(), header, is_interrupted };
    match recipe_run.follow(recipe, wrong_step, delay) {
        Ok(()) => Ok(Some(recipe_run.steps)),
        Err(Stop::Missed) => Ok(None),
        Err(Stop::Aborted(abort)) => Err(abort),
    }
}

/// Returns a run whose faults end with the wrong step, and which then has a whole fault window for a recipe.
fn without_later_faults(header: &Header, wrong_step: &Breach) -> Header {
    let mut header = header.clone();
    let scenario = &mut header.plan.scenario;
    let end_of_faults = Span(wrong_step.at + 1);

    // A step with `Then` or `Once` is timed from the previous step, so it is kept only if that one is.
    let mut is_kept = true;
    scenario.step.retain(|step| {
        is_kept = match step.when {
            When::At(time) => time < end_of_faults,
            When::After(events) => events <= wrong_step.event.get(),
            When::Then(_) | When::Once(_) => is_kept,
        };
        is_kept
    });

    scenario.duration.0 += end_of_faults.0;
    if scenario.faults.from >= end_of_faults {
        // The random faults would never begin, so remove them. Otherwise a run of the repaired program could not pass,
        // because the failpoints that it asks for never fire.
        scenario.faults = Faults::default();
    }
    scenario.faults.until = end_of_faults;
    header
}

/// Runs a plan with more steps, and looks for a wrong answer. It starts at time 0, to prove that a saved file will
/// repeat the harm.
fn try_steps<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    steps: Vec<Step>,
    is_interrupted: IsDropped<'_>,
) -> Result<Tried, Abort> {
    let step_count = steps.len();
    let mut header = header.clone();
    header.plan.scenario.step.extend(steps);

    let wanted = WantedViolation { property: Some("linearizability".into()), ..WantedViolation::default() };
    let mut run = Simulation::start(engine, &header, Keep::Nothing)?;
    let found = wanted.run_until_found(&mut run, is_interrupted)?.violation().map(|harm| Shrunk {
        plan: header.plan,
        property: harm.property.to_string(),
        what: harm.to_string(),
        before: step_count,
        runs: 0,
    });
    Ok(Tried { is_complete: step_count > 0, found })
}

/// Looks for the harm of a wrong step. `progress` gets the number of tries. Returns `None` if `interrupted` became
/// true.
///
/// # Errors
/// If an engine failed.
pub fn find<E: Engine<Turn> + 'static>(
    threads: usize,
    create_engine: Start<'_, E>,
    (header, wrong_step): (&Header, &Breach),
    progress: &mut dyn FnMut(u64),
    interrupted: &AtomicBool,
) -> Result<Option<Harm>, Abort> {
    let original = &Header { plan: materialize_run(create_engine()?, header)?, ..header.clone() };
    let calm = &without_later_faults(original, wrong_step);

    let start_thread = || -> trials::Runner<'_, Option<(Recipe, u64)>, Result<Tried, Abort>> {
        let engine = create_engine();
        Box::new(move |recipe, is_dropped| {
            let is_interrupted = &|| is_dropped() || interrupted.load(Ordering::Relaxed);
            let Some(recipe) = recipe else { return try_steps(engine.clone()?, original, Vec::new(), is_interrupted) };
            match steps_of_recipe(engine.clone()?, (calm, wrong_step), recipe, is_interrupted)? {
                Some(steps) => try_steps(engine.clone()?, calm, steps, is_interrupted),
                None => Ok(Tried::default()),
            }
        })
    };

    // The last try has no recipe: a client may get a wrong answer in the original run already. That run is the worst
    // result. It has all random faults as steps, and after a fix, some wait for log lines that no longer come.
    let recipes = Recipe::all(header.plan.scenario.nodes as usize);
    let delayed_recipes = DELAYS.iter().flat_map(|delay| recipes.iter().map(|recipe| Some((*recipe, *delay))));
    let tries = delayed_recipes.chain([None]);

    let mut harm = Harm::default();
    let early_end = on_threads(threads, &start_thread, |trials| {
        trials.run(tries, |result| match result {
            Err(abort) => ControlFlow::Break(Err(abort)),
            Ok(_) if interrupted.load(Ordering::Relaxed) => ControlFlow::Break(Ok(None)),
            Ok(Tried { is_complete, found }) => {
                harm = Harm { found, runs: harm.runs + 1, completed: harm.completed + u64::from(is_complete) };
                progress(harm.runs);
                if harm.found.is_some() {
                    return ControlFlow::Break(Ok(Some(std::mem::take(&mut harm))));
                }
                ControlFlow::Continue(())
            }
        })
    });
    early_end.unwrap_or(Ok(Some(harm)))
}
