//! Judges one run of a cluster for `raftbox keep`: whether it fails like the original run, and what has led there.
//!
//! `keep` turns a failure into a regression test. It tries *candidates*, scenarios with different faults, and looks for
//! the one in which most seeds fail. Each failing run gives a [`Witness`], from which it derives smaller candidates. A
//! *move* is a named series of faults that waits for states, such as "cut off the leader once it has committed".

use super::{Sample, SampleResult};
use crate::hunt::judge_and_observe;
use crate::scope::{KeptGoal, Topic};
use raftbox_check::{Breach, BreachKind, Caveat};
use raftbox_event::{Cause, Event, Micros, MoveStage, Operation};
use raftbox_observe::Observed;
use raftbox_scenario::judgement::{Failure, GroupKey};
use raftbox_scenario::plan::Header;
use raftbox_scenario::situation::Situation;
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::rc::Rc;
use std::sync::atomic::AtomicBool;

/// The facts of a failing run from which `keep` derives further candidates.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Witness {
    /// The time of the violation.
    pub(super) at: Micros,
    /// The moves that began before it, the latest first. Each is listed once.
    pub(super) moves: Vec<String>,
    /// Whether any move had reached its situation by then.
    pub(super) has_completed_move: bool,
    /// The kinds of random faults that had an effect.
    pub(super) faults: Vec<String>,
}

/// Whether two violations can be in one group. Their messages are not compared, because those have details of their
/// runs.
#[must_use]
pub fn is_alike(original: &Breach, other: &Breach) -> bool {
    let is_excusable = |breach: &Breach| breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)));

    // Servers exit for many reasons, which all violate the same property. So two exits must also have the same reason.
    let is_exit = matches!(original.kind, BreachKind::Exit { .. });
    original.property == other.property
        && original.library_bug() == other.library_bug()
        && is_excusable(original) == is_excusable(other)
        && original.cause() == other.cause()
        && (!is_exit || GroupKey::of(original) == GroupKey::of(other))
}

/// Returns the name of the move that enters a stage in this event.
fn move_in_stage<'a>(observed: &Observed<'a>, wanted: MoveStage) -> Option<&'a str> {
    let Event::Cause(cause) = observed.event else { return None };
    match *cause {
        Cause::Operate { operation: Operation::Move(stage, ref name), .. } if stage == wanted => Some(name),
        _ => None,
    }
}

/// Runs a plan, and compares its failures with the original violation.
pub(super) fn sample<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    situation: &Situation,
    original: &Breach,
    interrupted: &AtomicBool,
) -> Result<Sample, Abort> {
    let seed = header.plan.seed;
    let mut begun_moves = Vec::new();
    let mut first_completion = None;
    let outcome = judge_and_observe(engine, header, interrupted, |observed| {
        if let Some(name) = move_in_stage(observed, MoveStage::Begins) {
            begun_moves.push((observed.at, name.to_owned()));
        }
        if move_in_stage(observed, MoveStage::Reaches).is_some() {
            first_completion.get_or_insert(observed.at);
        }
    })?;
    let Some(outcome) = outcome else { return Ok(Sample { seed, result: SampleResult::Undecided }) };

    let scope = outcome.tally.scope();
    let mut breaches = outcome.broken.iter().filter_map(|failure| failure.breach.as_ref());
    let result = if let Some(breach) = breaches.find(|breach| is_alike(original, breach)) {
        let mut moves = Vec::new();
        for (began_at, name) in begun_moves.into_iter().rev() {
            if began_at <= breach.at && !moves.contains(&name) {
                moves.push(name);
            }
        }
        let effective_kinds = scope.items(Topic::Fault).filter(|(_, item)| item.count > 0);
        let faults = effective_kinds.map(|(kind, _)| kind.to_owned()).collect();
        let has_completed_move = first_completion.is_some_and(|completed_at| completed_at <= breach.at);
        SampleResult::Fails(Witness { at: breach.at, moves, has_completed_move, faults })
    } else if outcome.broken.iter().any(Failure::is_violation) {
        SampleResult::FailsOtherwise
    } else if outcome.is_well() {
        let goal = KeptGoal { situation: situation.clone(), property: original.property.to_string() };
        SampleResult::Passes { has_situation: scope.missing_part(&goal).is_none() }
    } else {
        SampleResult::Undecided
    };
    Ok(Sample { seed, result })
}
