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

use crate::evidence::{Category, Told};
use crate::failure::Line;
use raftbox_abi::note::Body;
use raftbox_check::{Breach, BreachKind, Clue, is_step_rule};
use raftbox_event::{Endpoint, NodeId};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;
use turns::{Act, Action, Input, Turn};

/// Describes a message between guests, as the guest does.
pub type Describe<'a> = &'a mut dyn FnMut(&[u8]) -> Option<String>;

/// How much a turn has to do with the violation. The turn with the most is marked as the wrong step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    /// It has made a fact.
    #[default]
    Source,
    /// The checker has compared this with the facts.
    Compared,
    /// It shows the violation.
    Shows,
    /// It has claimed something that the violation contradicts.
    Claims,
    /// It has written or read a message or a snapshot that is wrong. These are bytes to raftbox, so either end can be at fault.
    Either,
    /// It has acted against what its node knew.
    Contradicts,
    /// It has taken a fact away.
    Takes,
    /// It has broken a rule on single steps.
    Breaks,
}

/// A turn in the trail.
#[derive(Debug, Default)]
struct Step<'t> {
    part: Part,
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
    steps: BTreeMap<usize, Step<'t>>,
}

/// The lines of an account.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trail {
    /// The wrong steps, the last one first. A standstill usually has none.
    pub(crate) wrong: Vec<WrongStep>,
    /// The other lines, the most important one first.
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone, Debug)]
pub(crate) struct WrongStep {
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
    pub(crate) fn follow(turns: &Turns<'_>, breach: &Breach, story: &[Told], describe: Describe<'_>) -> Self {
        let mut follower = Follower { turns, breach, steps: BTreeMap::new() };
        let clues = &turns.clues;
        // A time limit ends in an arbitrary event.
        let is_standstill = clues.iter().any(|clue| matches!(clue, Clue::Progress(..)));
        if let Some(last) = turns.actions.last().filter(|last| last.moment.event == breach.event && !is_standstill) {
            let step = follower.tell(last, if is_step_rule(&breach.property) { Part::Breaks } else { Part::Shows });
            if last.act == Act::Trap && last.before.role.is_some() {
                step.remark(last.before.to_string());
            }
        }
        clues.iter().for_each(|clue| follower.follow(*clue));
        // A wrong log at a restart was written wrongly, or is read wrongly.
        let is_recovery = |last: &&Action<'_>| {
            last.moment.event == breach.event && matches!(last.note(), Some(Body::Recovered { .. }))
        };
        if let Some(restart) = turns
            .actions
            .last()
            .filter(is_recovery)
            .filter(|_| follower.steps.values().all(|step| step.part < Part::Takes))
        {
            follower.lost_in_restart(restart, follower.steps.first_key_value().map_or(0, |(first, _)| *first));
        }
        follower.finish(if is_standstill { Part::Takes } else { Part::Shows }, story, describe)
    }

    /// Returns the turn that has sent a wrong answer in an event.
    pub(crate) fn of_answer(turns: &Turns<'_>, breach: &Breach, sent: u64, describe: Describe<'_>) -> Self {
        let mut follower = Follower { turns, breach, steps: BTreeMap::new() };
        if let Some(answer) = turns.actions.iter().rfind(|action| action.moment.event == sent) {
            follower.tell(answer, Part::Shows).remark(answer.before.to_string());
        }
        follower.finish(Part::Shows, &[], describe)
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
    fn turn(&mut self, turn: usize, part: Part) -> &mut Step<'t> {
        let step = self.steps.entry(turn).or_default();
        step.part = step.part.max(part);
        step
    }

    /// Adds an action to the turn that has decided it. Votes and snapshots are noted only after their sync.
    fn tell(&mut self, action: &'t Action<'t>, part: Part) -> &mut Step<'t> {
        let turn = match action.note() {
            Some(Body::HardState { vote, .. }) => self.turns.decider(action.turn, *vote),
            Some(Body::Snapshot { .. }) => self.turns.decider(action.turn, 0),
            _ => action.turn,
        };
        self.tell_in(turn, action, part)
    }

    fn tell_in(&mut self, turn: usize, action: &'t Action<'t>, part: Part) -> &mut Step<'t> {
        let step = self.turn(turn, part);
        step.actions.insert(action.moment.event, action);
        step
    }

    /// Adds a restart that has lost something, and the turn that has last rewritten a file since the turn `saved`.
    fn lost_in_restart(&mut self, restart: &'t Action<'t>, saved: usize) -> &mut Step<'t> {
        let between =
            |action: &&Action<'_>| action.node == restart.node && (saved + 1..restart.turn).contains(&action.turn);
        let rewrite = self.turns.actions.iter().filter(between).rfind(|action| matches!(action.act, Act::Rewrite(_)));
        if let Some(rewrite) = rewrite {
            self.tell(rewrite, Part::Takes);
        }
        self.tell(restart, Part::Takes)
    }

    /// Returns the lines. The wrong step has at least the part `least`.
    fn finish(self, least: Part, story: &[Told], describe: Describe<'_>) -> Trail {
        let Self { turns, steps, .. } = self;
        let most = steps.values().map(|step| step.part).max().filter(|most| *most >= least);
        let wrong = steps.iter().rev().filter(|(_, step)| Some(step.part) == most).map(|(turn, _)| *turn);
        // A loss can have two steps too: the write, and the restart that reads it.
        let wrong = Vec::from_iter(wrong.take(if matches!(most, Some(Part::Takes | Part::Either)) { 2 } else { 1 }));
        let (mut trail, mut lines) = (Trail::default(), Vec::new());
        for (place, step) in steps.iter().rev() {
            let (line, Turn { node, began, input, .. }) =
                (words::line(turns, *place, step, story, describe), turns.all[*place]);
            if wrong.contains(place) {
                let events = began.event..turns.all.get(place + 1).map_or(u64::MAX, |next| next.began.event);
                trail.wrong.push(WrongStep { node, events, line });
            } else {
                lines.push((step.part, line));
            }
            if matches!(input, Input::Boot) && step.part >= Part::Shows {
                lines.extend(faults_before(turns, *place, story).map(|line| (Part::Compared, line)));
            }
        }
        lines.sort_by_key(|(part, line)| Reverse((*part, line.event)));
        Trail { lines: lines.into_iter().map(|(_, line)| line).collect(), ..trail }
    }
}

/// Returns the stop before a start of a node, and the last two faults of its disk since its previous start.
fn faults_before(turns: &Turns<'_>, boot: usize, story: &[Told]) -> impl Iterator<Item = Line> {
    let (node, event) = (turns.all[boot].node, |turn: usize| turns.all[turn].began.event);
    let life = turns.boot(node, boot).map_or(0, event)..event(boot);
    let own = story.iter().rev().filter(move |told| told.node == node && life.contains(&told.entry.event));
    let stop = own.clone().find(|told| told.category == Category::Stop);
    own.filter(|told| told.category == Category::Disk).take(2).chain(stop).map(Told::line)
}
