//! The lines for a violation in the output of servers: two leaders, two states, a term that falls, or a false assertion.

use super::chain::{Chain, quoted};
use super::{Action, Line};
use crate::evidence::{Category, Told};
use crate::timeline::Topic;
use raftbox_check::{Breach, Clue};
use raftbox_event::NodeId;

/// Returns a line that a checker has read, with the input of its turn.
fn report(chain: &Chain<'_>, node: NodeId, event: u64) -> Option<Line> {
    Some(chain.with_input(quoted(chain.output(node, &(event..event + 1)).next()?).by(Action::Log)))
}

/// Adds the elections of a term that two servers have led. A server that restarts between them can have forgotten its vote.
pub(super) fn add_elections(chain: &mut Chain<'_>, term: u64) {
    let all = chain.story(0..u64::MAX).filter(|told| told.topic == Topic::Leadership { term: Some(term) });
    let (Some(first), Some(last)) = (all.clone().next(), all.clone().next_back()) else { return };
    let line = |told: &Told| chain.with_input(told.line().by(Action::Log));
    let lines = [first, last].map(line);
    chain.add(lines.clone());
    match chain.story(first.entry.event..last.entry.event).rfind(|told| told.category == Category::Restart) {
        Some(restart) => {
            chain.mark(restart.node, restart.line());
            chain.add(chain.stop_before(restart.node, restart.entry.event));
        }
        None => chain.mark(last.node, lines[1].clone()),
    }
    for Told { node, entry, .. } in [first, last] {
        chain.add(chain.last(*node, &[Category::State, Category::Restart], entry.event).map(Told::line));
    }
    chain.add(chain.cut(last.entry.event));
}

/// Adds the lines that the checker has compared, and the source of each server's state. The culprit's line is the last clue.
pub(super) fn add(chain: &mut Chain<'_>, breach: &Breach, culprit: NodeId) {
    let printed = |clue: &Clue| if let Clue::Printed(node, event) = *clue { Some((node, event)) } else { None };
    let mut all = Vec::from_iter(breach.clues.iter().filter_map(printed));
    if all.is_empty() {
        all.push((culprit, breach.event));
    }
    let confirmed = |node: NodeId| {
        let own =
            |clue: &Clue| if let Clue::Confirmed(of, event) = *clue { (of == node).then_some(event) } else { None };
        breach.clues.iter().find_map(own).unwrap_or(0)
    };
    chain.add(Vec::from_iter(all.iter().filter_map(|(node, event)| report(chain, *node, *event))));
    // Only states can be compared. A line that another server has confirmed is right.
    let doubtful = all.iter().rev().filter(|(node, event)| confirmed(*node) < *event);
    let source = |&(node, event): &(NodeId, u64)| Some((node, chain.new_state(node, &(confirmed(node)..event))?));
    let is_overtaken =
        |(_, event): &&(NodeId, u64)| chain.election(breach.event).is_some_and(|told| told.entry.event > *event);
    let wrong = doubtful.clone().filter(|_| breach.entry.is_some()).find_map(source).or_else(|| {
        let (node, event) = *doubtful.clone().find(is_overtaken).or(all.last())?;
        Some((node, report(chain, node, event)?))
    });
    wrong.into_iter().for_each(|(node, line)| chain.mark(node, line));
    for (_, event) in &all {
        chain.add(chain.election(*event).map(Told::line));
    }
    for (node, event) in all.into_iter().rev() {
        let events = confirmed(node).min(event)..event;
        chain.add_state(node, &events);
        chain.add(chain.damage(node, event).filter(|line| events.contains(&line.event)));
        chain.add(chain.problem(node, &(events.start.max(chain.life_start(node, event))..event)));
    }
}
