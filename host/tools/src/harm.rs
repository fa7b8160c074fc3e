//! `--harm`: continues a run from its *wrong step*, the first broken rule of Raft, with aimed faults until a client gets a wrong answer.
//!
//! A *recipe* waits for states of the nodes, and adds crashes and cuts at exactly those events. Correct Raft survives each of them. So a
//! recipe can miss, but it cannot cause harm by itself.

use crate::needed::Start;
use crate::shrink::{Shrunk, WantedViolation, materialize_run};
use crate::trials::{IsDropped, Runner, on_threads};
use raftbox_abi::note::Role;
use raftbox_check::Breach;
use raftbox_event::trace::Keep;
use raftbox_event::units::Span;
use raftbox_event::{Effect, Endpoint, Event, NodeId};
use raftbox_observe::nodes::{Node, Nodes, State};
use raftbox_scenario::Faults;
use raftbox_scenario::plan::Header;
use raftbox_scenario::step::{Act, Name, Step, Survive, Syncs, Target, When};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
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

#[derive(Clone, Copy)]
enum Recipe {
    /// The leader commits with only `partners` followers, from index `first` on. Then they, or else the leader, lose unsynced data.
    LostCommit { partners: usize, first: usize, leader_forgets: bool },
    /// A leader commits entries of an earlier term, and another one overwrites them.
    Figure8,
    /// The voters of a new leader forget it, and follow the old one.
    LostVotes,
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
    nodes: Nodes,
    steps: Vec<Step>,
    /// The server that has sent a client something in the last turn.
    answered: Option<NodeId>,
    header: &'a Header,
    is_ended: IsDropped<'a>,
}

fn names(nodes: &[NodeId]) -> Vec<Name> {
    nodes.iter().map(|node| Name(Endpoint::Node(*node))).collect()
}

impl<E: Engine<Turn>> Aim<'_, E> {
    fn node(&self, id: NodeId) -> &Node {
        self.nodes.get(id).expect("the cluster has the node")
    }

    /// Returns the running nodes, except some.
    fn others(&self, except: &[NodeId]) -> Vec<NodeId> {
        self.nodes.iter().filter(|(id, node)| node.state.is_up() && !except.contains(id)).map(|(id, _)| id).collect()
    }

    /// Runs on until `find` has a result, at most to the end of the fault window.
    fn wait<T>(&mut self, find: impl Fn(&Self) -> Option<T>) -> Result<T, Stop> {
        loop {
            if let Some(found) = find(self) {
                return Ok(found);
            }
            let Self { run, nodes, answered, .. } = self;
            *answered = None;
            let goes_on = run.step(|seen| {
                nodes.observe(seen);
                if let Event::Effect(Effect::Sent { message, .. }) = seen.event
                    && let (Endpoint::Node(server), Endpoint::Client(_)) = (message.from, message.to)
                {
                    *answered = Some(server);
                }
            });
            let is_over = self.run.record().trace.at() >= self.header.plan.scenario.duration.0;
            if !goes_on.map_err(Stop::Aborted)? || is_over || (self.is_ended)() {
                return Err(Stop::Missed);
            }
        }
    }

    fn until(&mut self, holds: impl Fn(&Self) -> bool) -> Result<(), Stop> {
        self.wait(|aim| holds(aim).then_some(()))
    }

    /// Waits for a leader whose term is above this one. Returns it with its term.
    fn leader(&mut self, above: u64) -> Result<(NodeId, u64), Stop> {
        let leads = |(id, node): (NodeId, &Node)| {
            (node.role == Some(Role::Leader) && node.term > above).then_some((id, node.term))
        };
        self.wait(|aim| aim.nodes.iter().filter_map(leads).max_by_key(|(_, term)| *term))
    }

    /// Waits until a leader has committed a command that it does not have yet, and has then answered a client.
    fn commits(&mut self, leader: NodeId) -> Result<(), Stop> {
        let last = self.node(leader).log.last();
        self.until(|aim| aim.node(leader).commit > last)?;
        self.until(|aim| aim.answered == Some(leader))
    }

    fn act(&mut self, act: Act) {
        let events = self.run.record().trace.events();
        self.run.intervene(events, act.clone());
        self.steps.push(Step { when: When::After(events), act });
    }

    /// Cuts these servers off from the others, and heals all other links. Clients still reach each server.
    fn cut_off(&mut self, nodes: &[NodeId]) {
        self.act(Act::Heal(Vec::new(), Vec::new()));
        let (cut, rest): (Vec<_>, Vec<_>) = self.nodes.iter().map(|(id, _)| id).partition(|id| nodes.contains(id));
        if !cut.is_empty() && !rest.is_empty() {
            self.act(Act::Partition(vec![names(&cut), names(&rest)]));
        }
    }

    fn stall(&mut self, nodes: &[NodeId]) {
        nodes.iter().for_each(|node| self.act(Act::Stall(Syncs::Of(Target::Node(*node)))));
    }

    /// Restarts nodes whose syncs stall, without their unsynced data.
    fn forget(&mut self, nodes: &[NodeId]) {
        for node in nodes.iter().map(|node| Target::Node(*node)) {
            self.act(Act::Crash(node, None));
            self.act(Act::Complete(Syncs::Of(node)));
            self.act(Act::Restart(node, Some(Survive::None)));
        }
    }

    /// Ends the faults that are active at the wrong step. Returns a leader that has then committed some entries of its own.
    fn recover(&mut self, wrong: &Breach, delay: u64) -> Result<(NodeId, u64), Stop> {
        self.until(|aim| aim.run.record().trace.at() > wrong.at)?;
        self.act(Act::Heal(Vec::new(), Vec::new()));
        for (id, state) in Vec::from_iter(self.nodes.iter().map(|(id, node)| (Target::Node(id), node.state))) {
            match state {
                State::Up => {}
                State::Paused => self.act(Act::Resume(id)),
                _ => self.act(Act::Restart(id, None)),
            }
        }
        let index = self.nodes.iter().map(|(_, node)| node.log.last()).max().unwrap_or(0);
        let serves = |(id, node): (NodeId, &Node)| {
            let earlier = node.commit.saturating_sub(delay + 1);
            (node.role == Some(Role::Leader) && earlier > index && node.log.term(earlier) == node.term)
                .then_some((id, node.term))
        };
        self.wait(|aim| aim.nodes.iter().find_map(serves))
    }

    /// Follows a recipe. It ends when a node that may lack a committed write leads and commits. Then the network heals.
    fn follow(&mut self, recipe: Recipe, wrong: &Breach, delay: u64) -> Result<(), Stop> {
        let (leader, term) = self.recover(wrong, delay)?;
        let term = match recipe {
            Recipe::Figure8 => self.figure_8(leader, term, delay)?,
            Recipe::LostVotes => self.lose_votes(leader, term)?,
            Recipe::LostCommit { partners, first, leader_forgets } => {
                let partners = Vec::from_iter(self.others(&[leader]).into_iter().cycle().skip(first).take(partners));
                let side = [&partners[..], &[leader]].concat();
                let (forgetful, holders) =
                    if leader_forgets { (vec![leader], partners) } else { (partners, vec![leader]) };
                self.cut_off(&side);
                self.stall(&forgetful);
                self.commits(leader)?;
                self.cut_off(&holders);
                self.forget(&forgetful);
                term
            }
        };
        let (last, _) = self.leader(term)?;
        self.commits(last)?;
        self.act(Act::Heal(Vec::new(), Vec::new()));
        Ok(())
    }

    /// The followers of `first` apply entries that another leader then overwrites, so they skip its commands. Returns its term.
    fn figure_8(&mut self, first: NodeId, term: u64, more: u64) -> Result<u64, Stop> {
        self.cut_off(&[first]);
        let (second, term) = self.leader(term)?;
        self.cut_off(&[second]);
        self.until(|aim| aim.node(second).log.term(aim.node(second).durable) == term)?;
        self.act(Act::Crash(Target::Node(second), None));
        let rest = self.others(&[first]);
        let highest = |aim: &Self, of: fn(&Node) -> u64| rest.iter().map(|id| of(aim.node(*id))).max().unwrap_or(0);
        // A follower learns of a commit with the next entries, which must be old ones too.
        let shared = highest(self, |node| node.log.last());
        let wanted = (shared + 3 + more).min(self.node(first).log.last().saturating_sub(2)).max(shared + 1);
        self.until(|aim| highest(aim, |node| node.commit) >= wanted)?;
        let applied = highest(self, |node| node.commit);
        self.cut_off(&[first]);
        self.act(Act::Restart(Target::Node(second), Some(Survive::All)));
        self.until(|aim| aim.node(second).commit >= applied && aim.node(second).role == Some(Role::Leader))?;
        self.until(|aim| aim.answered == Some(second))?;
        self.cut_off(&[second]);
        Ok(self.node(second).term)
    }

    /// Follows `Recipe::LostVotes`, and returns the term of the leader whose voters forgot it.
    fn lose_votes(&mut self, old: NodeId, term: u64) -> Result<u64, Stop> {
        self.act(Act::Pause(Target::Node(old)));
        self.cut_off(&[old]);
        let campaigns = |(id, node): (NodeId, &Node)| (node.role == Some(Role::Candidate)).then_some(id);
        let candidate = self.wait(|aim| aim.nodes.iter().find_map(campaigns))?;
        let voters = self.others(&[old, candidate]);
        self.stall(&voters);
        let (new, term) = self.leader(term)?;
        self.cut_off(&[new]);
        self.forget(&voters);
        self.act(Act::Resume(Target::Node(old)));
        let (index, others) = (self.node(old).log.last() + 2, self.others(&[new]));
        let leader = self.wait(|aim| others.iter().copied().find(|id| aim.node(*id).commit > index))?;
        self.commits(leader)?;
        self.cut_off(&[leader]);
        Ok(term)
    }
}

/// Tries a recipe. Returns its steps, if it has reached its end.
fn aim<E: Engine<Turn>>(
    engine: Rc<E>,
    (header, wrong): (&Header, &Breach),
    (recipe, delay): (Recipe, u64),
    is_ended: IsDropped<'_>,
) -> Result<Option<Vec<Step>>, Abort> {
    let (run, nodes) = (Simulation::start(engine, header, Keep::Nothing)?, Nodes::new(header.plan.scenario.nodes));
    let mut aim = Aim { run, nodes, steps: Vec::new(), answered: None, header, is_ended };
    match aim.follow(recipe, wrong, delay) {
        Ok(()) => Ok(Some(aim.steps)),
        Err(Stop::Missed) => Ok(None),
        Err(Stop::Aborted(abort)) => Err(abort),
    }
}

fn recipes(nodes: usize) -> Vec<Recipe> {
    let lost = |partners, first, leader_forgets| Recipe::LostCommit { partners, first, leader_forgets };
    let sides = (1..=nodes / 2).flat_map(|partners| (0..nodes - 1).map(move |first| (partners, first)));
    let sides = sides.flat_map(|(partners, first)| [lost(partners, first, false), lost(partners, first, true)]);
    [lost(0, 0, false), Recipe::Figure8, Recipe::LostVotes].into_iter().chain(sides).collect()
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
    let start = || -> Runner<'_, Option<(Recipe, u64)>, Result<Tried, Abort>> {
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
    let recipes = recipes(header.plan.scenario.nodes as usize);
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
