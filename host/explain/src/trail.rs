//! Follows the [clues](Clue) of a violation by guests back to the turns that changed them. Each line of the trail is one turn.
//!
//! | file | concept |
//! |---|---|
//! | `turns` | the turns of a run, with their inputs and their actions |
//! | `entries` | the rules for entries and their commits |
//! | `states` | the rules for state machines, syncs and requests |
//! | `votes` | the rules for votes, elections, leases and members |
//! | `progress` | the last state of a node that makes no progress |
//! | `words` | a turn as a sentence |

mod entries;
mod progress;
mod states;
mod turns;
mod votes;
mod words;

pub(crate) use turns::Turns;

use crate::evidence::{Category, Incident};
use crate::failure::Line;
use raftbox_abi::note::Body;
use raftbox_check::{Breach, BreachKind, Clue};
use raftbox_event::{Endpoint, NodeId};
use std::collections::BTreeMap;
use std::ops::Range;
use turns::{Act, Action, Input, Turn};

/// A turn in the trail.
#[derive(Debug, Default)]
struct Step<'t> {
    /// The place of the turn.
    turn: usize,
    /// Its actions, by their events. They can have waited for a sync, in a later turn.
    actions: BTreeMap<u64, &'t Action<'t>>,
    /// Further facts, as clauses.
    remarks: Vec<String>,
}

impl Step<'_> {
    fn remark(&mut self, remark: String) {
        if !self.remarks.contains(&remark) {
            self.remarks.push(remark);
        }
    }
}

/// The turns that the clues have led to so far.
struct Follower<'t> {
    turns: &'t Turns<'t>,
    breach: &'t Breach,
    /// In the order of the clues, which have the most important one first.
    steps: Vec<Step<'t>>,
    /// The turn that shows the violation.
    last: Option<usize>,
}

/// The lines of an account.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trail {
    /// The turn that shows the violation. A standstill usually has none.
    pub(crate) last: Option<LastTurn>,
    /// The other lines, the most important one first.
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone, Debug)]
pub(crate) struct LastTurn {
    pub(crate) node: NodeId,
    /// The events of its turn.
    pub(crate) events: Range<u64>,
    pub(crate) line: Line,
}

/// Returns the clues of a violation. Without any, its fields lead to some.
fn clues(servers: NodeId, breach: &Breach) -> Vec<Clue> {
    let node = |machine| if let Endpoint::Node(node) = machine { Some(node) } else { None };
    let named = breach.machines().filter_map(node).filter(|node| (1..=servers).contains(node));
    let all = (1..=servers).map(|node| Clue::Progress(node, 0)).collect();
    match (breach.entry, breach.term) {
        _ if !breach.clues.is_empty() => breach.clues.clone(),
        _ if breach.kind == BreachKind::Standstill => all,
        (Some(index), _) => named.map(|node| Clue::Entry(node, index)).collect(),
        (None, Some(term)) => named.flat_map(|node| [Clue::Vote(node), Clue::Election(node, term)]).collect(),
        (None, None) if breach.culprit.is_some() => Vec::new(),
        (None, None) => all,
    }
}

impl Trail {
    /// Follows the clues of a violation. The story has the sentences about faults.
    pub(crate) fn follow(turns: &Turns<'_>, breach: &Breach, incidents: &[Incident], describe: Describe<'_>) -> Self {
        let mut follower = Follower { turns, breach, steps: Vec::new(), last: None };
        let clues = &turns.clues;
        // A time limit ends in an arbitrary event.
        let is_standstill = clues.iter().any(|clue| matches!(clue, Clue::Progress(..)));
        if let Some(last) = turns.actions.last().filter(|last| last.moment.event == breach.event && !is_standstill) {
            let step = follower.show(last);
            if last.act == Act::Trap && last.before.role.is_some() {
                step.remark(last.before.to_string());
            }
        }
        clues.iter().for_each(|clue| follower.follow(*clue));
        follower.finish(story, describe)
    }

    /// Returns the turn that has sent a wrong answer in an event.
    pub(crate) fn of_answer(turns: &Turns<'_>, breach: &Breach, sent: u64, describe: Describe<'_>) -> Self {
        let mut follower = Follower { turns, breach, steps: Vec::new(), last: None };
        if let Some(answer) = turns.actions.iter().rfind(|action| action.moment.event == sent) {
            follower.tell(answer).remark(answer.before.to_string());
        }
        follower.finish(&[], describe)
    }
}

impl<'t> Follower<'t> {
    fn follow(&mut self, clue: Clue) {
        match clue {
            Clue::Entry(node, index) => self.entry(node, index),
            Clue::Copies(index, term) => self.copies(index, term),
            Clue::Origin(index, term) => self.origin(index, term),
            Clue::Commit(node, index) => self.commit(node, index),
            Clue::Applied(node, index) => self.applied(node, index),
            Clue::State(node, index) => self.state(node, index),
            Clue::Sync(node) => self.sync(node),
            Clue::Vote(node) => self.vote(node),
            Clue::Election(node, term) => self.election(node, term),
            Clue::Campaign(node, term) => self.campaign(node, term),
            Clue::MissingVotes(node, term) => self.missing_votes(node, term),
            Clue::Members(node) => self.members(node),
            Clue::Lease(node) => self.lease(node),
            Clue::Request(node, client) => self.request(node, client),
            Clue::Progress(node, peer) => self.progress(node, peer),
            Clue::Printed(..) | Clue::Confirmed(..) | Clue::Fact(..) | Clue::LateSync(..) => {}
        }
    }

    /// Adds a turn.
    fn turn(&mut self, turn: usize) -> &mut Step<'t> {
        match self.steps.iter().position(|step| step.turn == turn) {
            Some(place) => &mut self.steps[place],
            None => self.steps.push_mut(Step { turn, ..Step::default() }),
        }
    }

    /// Adds the action that shows the violation.
    fn show(&mut self, action: &'t Action<'t>) -> &mut Step<'t> {
        let turn = self.tell(action).turn;
        self.last.get_or_insert(turn);
        // A wrong state at a start was written wrongly, or is read wrongly. The first write of a node replaces nothing.
        let is_rewrite =
            |one: &&Action<'_>| one.node == action.node && one.turn < turn && matches!(one.act, Act::Rewrite(_));
        if matches!(self.turns.all[turn].input, Input::Boot)
            && let Some(rewrite) = self.turns.actions.iter().filter(is_rewrite).skip(1).last()
        {
            self.tell(rewrite);
        }
        self.turn(turn)
    }

    /// Adds an action to the turn that has decided it. Votes and snapshots are noted only after their sync.
    fn tell(&mut self, action: &'t Action<'t>) -> &mut Step<'t> {
        let turn = match action.note() {
            Some(Body::HardState { vote, .. }) => self.turns.decider(action.turn, *vote),
            Some(Body::Snapshot { .. }) => self.turns.decider(action.turn, 0),
            _ => action.turn,
        };
        self.tell_in(turn, action)
    }

    fn tell_in(&mut self, turn: usize, action: &'t Action<'t>) -> &mut Step<'t> {
        let step = self.turn(turn);
        step.actions.insert(action.moment.event, action);
        step
    }

    fn finish(self, incidents: &[Incident], describe: Describe<'_>) -> Trail {
        let (turns, mut trail) = (self.turns, Trail::default());
        for step in &self.steps {
            let is_last = self.last == Some(step.turn);
            let (line, Turn { node, began, input, .. }) =
                (words::line(turns, step, is_last, story, describe), turns.all[step.turn]);
            if is_last {
                let events = began.event..turns.all.get(step.turn + 1).map_or(u64::MAX, |next| next.began.event);
                trail.last = Some(LastTurn { node, events, line });
            } else {
                trail.lines.push(line);
            }
            if matches!(input, Input::Boot) {
                trail.lines.extend(faults_before(turns, step.turn, story));
            }
        }
        trail
    }
}

/// Returns the stop before a start of a node, and the last two faults of its disk since its previous start.
fn faults_before(turns: &Turns<'_>, boot: usize, incidents: &[Incident]) -> impl Iterator<Item = Line> {
    let (node, event) = (turns.all[boot].node, |turn: usize| turns.all[turn].began.event);
    let life = turns.boot(node, boot).map_or(0, event)..event(boot);
    let own = story.iter().rev().filter(move |incident| incident.node == node && life.contains(&incident.entry.event));
    let stop = own.clone().find(|incident| incident.category == Category::Stop);
    own.filter(|incident| incident.category == Category::Disk).take(2).chain(stop).map(Incident::line)
}
