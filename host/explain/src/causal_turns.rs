//! Explains a violation by guests: follows its [clues](Clue) back to the turns that caused them.
//!
//! A checker leaves clues such as "entry 7 of S2" or "the vote of S3". For each kind of clue, a rule finds the actions that made it so:
//! the append, the sync, the crash that lost it. Each turn with such an action becomes one line of the account.
//!
//! | file | concept |
//! |---|---|
//! | `turns` | the turns of a run, with their inputs and their actions |
//! | `clue_tracer` | the turns that the rules have found so far |
//! | `entries` | the rules for entries and their commits |
//! | `states` | the rules for state machines, syncs and requests |
//! | `votes` | the rules for votes, elections, leases and members |
//! | `progress` | the last state of a node that makes no progress |
//! | `words` | a turn as a sentence |

mod clue_tracer;
mod entries;
mod progress;
mod states;
mod turns;
mod votes;
mod words;

pub(crate) use turns::Turns;

use crate::account_line::Line;
use crate::incident::{Category, Incident};
use crate::phrases::Describe;
use clue_tracer::ClueTracer;
use raftbox_check::{Breach, Clue};
use raftbox_event::{EventNumber, NodeId};
use std::ops::Range;
use turns::{Act, Input, Turn};

/// The turns that have caused a violation, as lines of its account.
#[derive(Clone, Debug, Default)]
pub(crate) struct CausalTurns {
    /// The turn that shows the violation. A standstill usually has none.
    pub(crate) last: Option<ViolatingTurn>,
    /// The other lines, the most important one first.
    pub(crate) lines: Vec<Line>,
}

#[derive(Clone, Debug)]
pub(crate) struct ViolatingTurn {
    pub(crate) node: NodeId,
    /// The events of its turn.
    pub(crate) events: Range<EventNumber>,
    pub(crate) line: Line,
}

impl CausalTurns {
    /// Follows the clues of a violation. The incidents have the sentences about faults and restarts.
    pub(crate) fn follow(turns: &Turns<'_>, breach: &Breach, incidents: &[Incident], describe: Describe<'_>) -> Self {
        let mut tracer = ClueTracer { turns, breach, steps: Vec::new(), last: None };
        let clues = &turns.clues;
        // A time limit ends in an arbitrary event.
        let is_standstill = clues.iter().any(|clue| matches!(clue, Clue::Progress(..)));
        if !is_standstill
            && let Some(last) = turns.actions.last()
            && last.moment.number() == breach.event
        {
            let step = tracer.add_violation(last);
            if last.act == Act::Trap && last.before.role.is_some() {
                step.remark(last.before.to_string());
            }
        }
        clues.iter().for_each(|clue| tracer.follow(*clue));
        tracer.finish(incidents, describe)
    }

    /// Returns the turn that has sent a wrong answer in an event.
    pub(crate) fn of_answer(turns: &Turns<'_>, breach: &Breach, sent: EventNumber, describe: Describe<'_>) -> Self {
        let mut tracer = ClueTracer { turns, breach, steps: Vec::new(), last: None };
        if let Some(answer) = turns.actions.iter().rfind(|action| action.moment.number() == sent) {
            tracer.add(answer).remark(answer.before.to_string());
        }
        tracer.finish(&[], describe)
    }
}

impl ClueTracer<'_> {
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
            Clue::Printed(..) | Clue::Confirmed(..) | Clue::Fact(..) | Clue::LateSync(..) | Clue::ReturnedEntries => {}
        }
    }

    fn finish(self, incidents: &[Incident], describe: Describe<'_>) -> CausalTurns {
        let (turns, mut causal_turns) = (self.turns, CausalTurns::default());
        for step in &self.steps {
            let is_last = self.last == Some(step.turn);
            let Turn { node, began, input, .. } = turns.all[step.turn];
            let line = words::line(turns, step, is_last, incidents, describe);
            if is_last {
                let events =
                    began.number()..turns.all.get(step.turn + 1).map_or(EventNumber::MAX, |next| next.began.number());
                causal_turns.last = Some(ViolatingTurn { node, events, line });
            } else {
                causal_turns.lines.push(line);
            }
            if matches!(input, Input::Boot) {
                causal_turns.lines.extend(faults_before(turns, step.turn, incidents));
            }
        }
        causal_turns
    }
}

/// Returns the stop before a start of a node, and the last two faults of its disk since its previous start.
fn faults_before(turns: &Turns<'_>, boot: usize, incidents: &[Incident]) -> impl Iterator<Item = Line> {
    let node = turns.all[boot].node;
    let event = |turn: usize| turns.all[turn].began.number();
    let life = turns.boot(node, boot).map_or(EventNumber::FIRST, event)..event(boot);
    let own =
        incidents.iter().rev().filter(move |incident| incident.node == node && life.contains(&incident.event_number()));
    let stop = own.clone().find(|incident| incident.category == Category::Stop);
    own.filter(|incident| incident.category == Category::Disk).take(2).chain(stop).map(Incident::line)
}
