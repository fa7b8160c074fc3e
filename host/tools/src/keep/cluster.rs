//! `raftbox keep` turns a failing run of a cluster into a regression test. This file finds the conditions under which
//! the most seeds fail in the same way.
//!
//! Such conditions are a [`Situation`]: kinds of random faults, and *moves*, which are series of faults that wait for
//! states, such as "cut off the leader once it has committed". A *candidate* is the user's scenario with one situation.
//! Candidates *race*: they run the same seeds until one has failed more often than the others. A [`Witness`] has the
//! moves and faults that one failing run has really had.
//!
//! It tries the cheapest and most readable candidates first:
//!
//! 1. Each move that began before the violation, alone. A move waits for states, so the right one fails in most seeds.
//! 2. The kinds of faults without which the failing seed passes. They are few, so they can come much more often. They
//!    race against all moves together, and against the whole mix of that seed.
//! 3. If the winner still fails rarely, its own failing seeds suggest smaller candidates in the same way.
//!
//! A shrunk *walk* needs no such choice. It is a list of large steps such as "S2 wins an election", which wait for
//! states and roles already.

use super::sampler::{Entry, FIRST_RACE_SEED};
use super::witness::{self, Witness};
use super::{Limits, Measured, RunSeed, Sampler};
use crate::hunt::judge;
use crate::needed::Start;
use crate::shrink::{minimize, without};
use raftbox_check::{Breach, Caveat};
use raftbox_event::Micros;
use raftbox_event::units::Span;
use raftbox_scenario::moves::EACH_LEADS;
use raftbox_scenario::plan::{Header, Plan};
use raftbox_scenario::situation::Situation;
use raftbox_scenario::swarm::mix;
use raftbox_scenario::{FaultKind, NameRule, Scenario};
use raftbox_sim::engine::{Abort, Engine};
use raftbox_sim::world::turn::Turn;
use std::iter;
use std::rc::Rc;

/// The most moves of a run that are tried alone. The latest ones are the likeliest.
const MOVES_MAX: usize = 4;
/// The number of seeds that look for a failing move, if the original run had no move.
const SEEDS_WITH_ALL_MOVES: u64 = 3;
/// The number of rounds in which single moves race only against each other. If none has won by then, the best one races
/// against the kinds of faults.
const ROUNDS_OF_MOVES: u64 = 5;
/// The factors by which the remaining kinds of faults come more often. Each is tried, because a cluster with too many
/// faults does no work.
const DENSITIES: [u32; 3] = [2, 4, 10];
/// A winner is refined only if this many quarters of the allowed runs are left.
const QUARTERS_TO_REFINE: u64 = 2;
/// `reduce` leaves this many quarters of the allowed runs for the race after it.
const QUARTERS_FOR_RACE: u64 = 1;
/// A shortened *fault window*, the time in which faults happen, ends at a multiple of this.
const WINDOW_UNIT: Micros = 100_000;

/// A scenario that `keep` tries.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// Its situation.
    pub situation: Situation,
    scenario: Scenario,
}

/// The result of the search for a situation.
#[derive(Debug)]
pub enum Found {
    /// This candidate was the best.
    Best(Box<Measured<Candidate>>),
    /// No candidate has failed in another seed.
    Nothing,
}

/// Something that a reduction can remove from a failing run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ingredient {
    Kind(FaultKind),
    LossyNetwork,
}

/// The state of the search.
struct Keeper<'s, 'a, 'b, 'c> {
    sampler: &'s mut Sampler<'a, 'b, 'c, Candidate>,
    /// The user's scenario.
    scenario: &'s Scenario,
}

/// Runs `work` with a sampler that looks for a violation in the nodes of a header.
fn with_sampler<E: Engine<Turn> + 'static, T>(
    create_engine: Start<'_, E>,
    (header, breach): (&Header, &Breach),
    limits: Limits<'_>,
    work: impl FnOnce(&mut Sampler<'_, '_, '_, Candidate>) -> T,
) -> T {
    let interrupted = limits.interrupted;
    let start = || -> RunSeed<'_, Candidate> {
        let engine = create_engine();
        Box::new(move |candidate, seed| {
            let plan = Plan::of_seed(candidate.scenario.clone(), seed);
            let header = Header { plan, ..header.clone() };
            witness::sample(engine.clone()?, &header, &candidate.situation, breach, interrupted)
        })
    };
    Sampler::with(limits, &start, work)
}

/// Finds and measures the best situation for the violation of a run.
///
/// # Errors
/// If an engine failed.
pub fn find_situation<E: Engine<Turn> + 'static>(
    create_engine: Start<'_, E>,
    (header, breach): (&Header, &Breach),
    limits: Limits<'_>,
) -> Result<Found, Abort> {
    let Plan { scenario, seed, .. } = &header.plan;
    let mut situation = Situation::of_seed(scenario, *seed);
    if breach.caveats.contains(&Caveat::PosixNames) {
        situation.names = Some(NameRule::Posix);
    }
    // A long fault can have extended the window of this seed. The kept file must have the window that is measured here.
    if situation.long_lasts.is_some() {
        situation.duration = Some(scenario.duration);
    }
    let original = Candidate { situation, scenario: scenario.clone() };

    with_sampler(create_engine, (header, breach), limits, |sampler| {
        let mut keeper = Keeper { sampler, scenario };
        let Some(winner) = keeper.choose(&original, *seed)? else { return Ok(Found::Nothing) };
        let candidate = keeper.trim(&winner);
        let mut measured = keeper.sampler.measure(candidate)?;
        demand_only_needed_kinds(&mut measured);
        Ok(Found::Best(Box::new(measured)))
    })
}

/// Whether the failing runs show that a move can complete by the time of the latest violation.
///
/// The regression test passes only if a move completes. A violation in the middle of a move says nothing about the time
/// that the rest of that move needs after the fix.
fn leaves_time_for_moves(situation: &Situation, failures: &[(u64, Witness)]) -> bool {
    let has_moves_in_window = situation.moves.iter().any(|name| name != EACH_LEADS.name);
    !has_moves_in_window || failures.iter().any(|(_, witness)| witness.has_completed_move)
}

/// Makes a kind of fault optional if some seed has failed without it, or none has failed. That changes no run.
///
/// The regression test passes only if some seed has all required kinds. With many kinds, hardly any seed would, so the
/// test could not pass after the bug is fixed.
fn demand_only_needed_kinds(measured: &mut Measured<Candidate>) {
    let Measured { candidate: Candidate { situation, .. }, witnesses, .. } = measured;
    let is_needed =
        |kind: &String| !witnesses.is_empty() && witnesses.iter().all(|witness| witness.faults.contains(kind));
    let (needed, optional) = situation.faults.drain(..).partition(is_needed);
    situation.faults = needed;
    situation.optional_faults = optional;
}

/// Measures how often a shrunk walk fails. Its situation has the steps that the `reference`, a correct node, performs.
///
/// # Errors
/// If an engine failed.
pub fn measure_row<E: Engine<Turn> + 'static>(
    create_engine: Start<'_, E>,
    reference: Rc<E>,
    (header, breach): (&Header, &Breach),
    limits: Limits<'_>,
) -> Result<Measured<Candidate>, Abort> {
    let Plan { scenario, seed, .. } = &header.plan;
    let steps = steps_performed_by(reference, header)?;
    let situation = Situation { steps, ..Situation::of_seed(scenario, *seed) };
    let candidate = Candidate::new(scenario, situation);
    with_sampler(create_engine, (header, breach), limits, |sampler| sampler.measure(candidate))
}

/// Returns the numbers of the steps that have an effect in a run.
fn steps_performed_by<E: Engine<Turn>>(engine: Rc<E>, header: &Header) -> Result<Vec<u32>, Abort> {
    let scope = judge(engine, header)?.tally.scope();
    let numbers = (1..).take(header.plan.scenario.step.len());
    Ok(numbers.filter(|number| scope.has_step_happened(*number)).collect())
}

/// Limits a situation to the faults that a failing run has had, and gives it the moves of that run.
fn limit_to_witness(witness: &Witness, mut situation: Situation) -> Situation {
    situation.faults.retain(|kind| witness.faults.contains(kind));
    situation.moves = witness.moves.iter().rev().cloned().collect();
    if !situation.faults.iter().any(|kind| kind == FaultKind::Long.key()) {
        situation = Situation { long_kind: None, long_at_leader: None, long_lasts: None, ..situation };
    }
    situation
}

impl Candidate {
    fn new(scenario: &Scenario, situation: Situation) -> Self {
        let mut scenario = scenario.clone();
        situation.apply(&mut scenario);
        Self { situation, scenario }
    }

    /// Returns the ingredients of one of its seeds.
    fn ingredients(&self, seed: u64) -> Vec<Ingredient> {
        let faults = mix(&self.scenario, seed).faults;
        let kinds = FaultKind::ALL.iter().copied().filter(|kind| faults.has(*kind)).map(Ingredient::Kind);
        kinds.chain(self.situation.lossy.then_some(Ingredient::LossyNetwork)).collect()
    }

    /// Switches off those of `all` that are not `remaining`. In each seed, the remaining faults keep their times.
    fn with_only(&self, remaining: &[Ingredient], all: &[Ingredient]) -> Self {
        let mut reduced = self.clone();
        for ingredient in all.iter().filter(|ingredient| !remaining.contains(ingredient)) {
            match ingredient {
                Ingredient::Kind(kind) => {
                    reduced.scenario.faults.switch_off(kind.key()).expect("the kind exists");
                    reduced.situation.faults.retain(|key| key != kind.key());
                }
                Ingredient::LossyNetwork => {
                    reduced.scenario.network.make_reliable();
                    reduced.situation.lossy = false;
                }
            }
        }
        reduced
    }
}

impl Keeper<'_, '_, '_, '_> {
    fn candidate(&self, situation: Situation) -> Candidate {
        Candidate::new(self.scenario, situation)
    }

    /// Returns the best candidate for a failing seed.
    fn choose(&mut self, original: &Candidate, seed: u64) -> Result<Option<Entry<Candidate>>, Abort> {
        let Some((_, witness)) = self.sampler.first_failure(iter::once((original.clone(), seed)))? else {
            return Ok(None);
        };

        let all_moves = self.all_moves(&original.situation);
        let mut best_move = None;
        if let Some(all_moves) = &all_moves {
            let moves = self.suspect_moves(all_moves, &witness)?;
            best_move = self.sampler.race(self.single_moves(all_moves, moves), ROUNDS_OF_MOVES)?;
            if best_move.as_ref().is_some_and(|entry| entry.has_won() || !self.sampler.has_time_left(0)) {
                return Ok(best_move);
            }
        }

        let whole_mix = self.candidate(limit_to_witness(&witness, original.situation.clone()));
        let reduced = self.reduce(original, seed, witness)?;
        let single_move = best_move.iter().map(|entry| entry.candidate.clone());
        let candidates = single_move.chain(self.densities(&reduced)).chain(all_moves).chain([whole_mix]);
        let Some(winner) = self.race_distinct(candidates)? else {
            // After an interrupt, a move that has failed is the best guess, and else the rest of the failing seed.
            let guess = best_move.unwrap_or_else(|| Entry::new(self.candidate(reduced)));
            return Ok(self.sampler.may_guess().then_some(guess));
        };

        let fails_mostly = 2 * winner.failures.len() as u64 > winner.runs;
        if fails_mostly || !self.sampler.has_runs_left(QUARTERS_TO_REFINE) {
            return Ok(Some(winner));
        }
        // The leader of an interrupted race has shown less than the winner.
        let refined = self.refine(&winner)?.filter(|_| !self.sampler.is_interrupted());
        Ok(refined.or(Some(winner)))
    }

    /// Races a winner against the smaller candidates that its own failures suggest.
    fn refine(&mut self, winner: &Entry<Candidate>) -> Result<Option<Entry<Candidate>>, Abort> {
        let Entry { candidate, failures, .. } = winner;
        if candidate.situation.faults.is_empty() && candidate.situation.main_moves().len() > 1 {
            // Each failure names its latest move first.
            let ranks = 0..MOVES_MAX;
            let moves = ranks.flat_map(|rank| failures.iter().filter_map(move |(_, witness)| witness.moves.get(rank)));
            let mut candidates = self.single_moves(candidate, moves.cloned().collect());
            candidates.push(candidate.clone());
            return self.sampler.race(candidates, u64::MAX);
        }

        // The original seed may have needed some kinds only because they shifted its timing. Reducing another failing
        // seed can remove those.
        let (seed, witness) = failures[0].clone();
        let reduced = self.reduce(candidate, seed, witness)?;
        if reduced == candidate.situation {
            return Ok(None);
        }
        self.race_distinct(self.densities(&reduced).into_iter().chain([candidate.clone()]))
    }

    /// Returns the candidate with all moves that the cluster allows, and no other fault.
    fn all_moves(&self, original: &Situation) -> Option<Candidate> {
        // `swarm` gives each seed a random subset. Without it, any seed, such as 0, has all moves.
        let mut unmixed = self.scenario.clone();
        unmixed.faults.swarm = false;
        let allowed = mix(&unmixed, 0).faults.moves?;

        // Moves get the conditions that they have in a search: a steady cluster, and short round trips.
        Some(self.candidate(Situation {
            moves: allowed.only,
            faults: Vec::new(),
            density: None,
            lossy: false,
            quick: allowed.vary,
            client_slowdown: self.scenario.faults.client_slowdown.iter().max().copied(),
            client_rush: None,
            write_before_heal: false,
            flood: None,
            long_kind: None,
            long_at_leader: None,
            long_lasts: None,
            ..original.clone()
        }))
    }

    /// Returns the moves before a failure. If it had none, a few seeds look for a failure with moves.
    fn suspect_moves(&mut self, all_moves: &Candidate, witness: &Witness) -> Result<Vec<String>, Abort> {
        if witness.moves.iter().any(|name| name != EACH_LEADS.name) {
            return Ok(witness.moves.clone());
        }
        let seeds = FIRST_RACE_SEED..FIRST_RACE_SEED + SEEDS_WITH_ALL_MOVES;
        let failure = self.sampler.first_failure(seeds.map(|seed| (all_moves.clone(), seed)))?;
        Ok(failure.map(|(_, witness)| witness.moves).unwrap_or_default())
    }

    /// Returns a candidate for each of the first few moves of a list.
    fn single_moves(&self, all_moves: &Candidate, moves: Vec<String>) -> Vec<Candidate> {
        // `EACH_LEADS` runs after the faults, and only reveals their damage. If the list has it, each candidate needs
        // it too.
        let (last_move, others): (Vec<_>, Vec<_>) = moves.into_iter().partition(|name| name == EACH_LEADS.name);

        let mut candidates: Vec<Candidate> = Vec::new();
        for name in others {
            let is_new = candidates.iter().all(|candidate| !candidate.situation.moves.contains(&name));
            if is_new && candidates.len() < MOVES_MAX {
                let moves = iter::once(name).chain(last_move.first().cloned()).collect();
                candidates.push(self.candidate(Situation { moves, ..all_moves.situation.clone() }));
            }
        }
        candidates
    }

    /// Removes the ingredients without which a seed still fails, and returns the situation that remains.
    fn reduce(&mut self, start: &Candidate, seed: u64, mut witness: Witness) -> Result<Situation, Abort> {
        let all = start.ingredients(seed);
        let mut remaining = all.clone();
        minimize(&mut remaining, |remaining, chunks| {
            if !self.sampler.has_runs_left(QUARTERS_FOR_RACE) {
                return Ok(None);
            }
            let runs = chunks.iter().map(|chunk| (start.with_only(&without(remaining, chunk), &all), seed));
            let Some((index, new_witness)) = self.sampler.first_failure(runs)? else { return Ok(None) };
            witness = new_witness;
            Ok::<_, Abort>(Some(index))
        })?;

        Ok(limit_to_witness(&witness, start.with_only(&remaining, &all).situation))
    }

    /// Returns a candidate for each of the `DENSITIES`, or only one if the situation has no random faults.
    fn densities(&self, situation: &Situation) -> Vec<Candidate> {
        let densities = if situation.faults.is_empty() { vec![None] } else { DENSITIES.map(Some).into() };
        densities.into_iter().map(|density| self.candidate(Situation { density, ..situation.clone() })).collect()
    }

    /// Races some candidates, each only once. Of those with equal results, the first one wins.
    fn race_distinct(
        &mut self,
        candidates: impl Iterator<Item = Candidate>,
    ) -> Result<Option<Entry<Candidate>>, Abort> {
        let mut distinct: Vec<Candidate> = Vec::new();
        for candidate in candidates {
            if distinct.iter().all(|other| other.situation != candidate.situation) {
                distinct.push(candidate);
            }
        }
        self.sampler.race(distinct, u64::MAX)
    }

    /// Shortens the fault window of a winner that has failed early in each seed. The rest would only cost time.
    fn trim(&self, winner: &Entry<Candidate>) -> Candidate {
        let mut situation = winner.candidate.situation.clone();

        // After the fix, the faults that have led to the violation need time to end. So the window is twice as long.
        let begin = self.scenario.faults.from.0;
        let latest_violation = winner.failures.iter().map(|(_, witness)| witness.at).max().unwrap_or(0);
        let end = Span((begin + 2 * latest_violation.saturating_sub(begin)).next_multiple_of(WINDOW_UNIT));

        let has_always_failed = winner.has_won() && winner.failures.len() as u64 == winner.runs;
        let depends_on_times = !self.scenario.step.is_empty() || self.scenario.faults.once.is_some();
        let leaves_time = leaves_time_for_moves(&situation, &winner.failures);
        if has_always_failed && leaves_time && !depends_on_times && end.0 > begin && end < self.scenario.duration {
            situation.duration = Some(end);
        }
        self.candidate(situation)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::keep::Rate;

    #[test]
    fn a_violation_in_the_middle_of_a_move_does_not_shorten_the_fault_window() {
        let with_move = |name: &str| Situation { moves: vec![name.into()], ..Situation::default() };
        let during_move = [(0, Witness::default())];
        let after_move = [(0, Witness { has_completed_move: true, ..Witness::default() })];

        assert!(!leaves_time_for_moves(&with_move("lonely-start"), &during_move));
        assert!(leaves_time_for_moves(&with_move("lonely-start"), &after_move));

        // These need no time in the window.
        assert!(leaves_time_for_moves(&with_move(EACH_LEADS.name), &during_move));
        assert!(leaves_time_for_moves(&Situation::default(), &during_move));
    }

    #[test]
    fn a_kind_that_a_failing_seed_has_lacked_stays_on_but_is_not_demanded() {
        let kinds = |keys: &[&str]| Vec::from_iter(keys.iter().map(ToString::to_string));
        let chaos = Scenario::built_in("chaos", None).unwrap();
        let situation = Situation { faults: kinds(&["crash", "pause", "rot"]), ..Situation::default() };
        let witnesses = [&["crash", "rot"][..], &["crash", "pause"]]
            .map(|keys| Witness { faults: kinds(keys), ..Witness::default() });
        let mut measured = Measured {
            candidate: Candidate::new(&chaos, situation),
            rate: Rate::default(),
            other_failures: 0,
            witnesses: witnesses.into(),
            total_runs: 0,
            is_cut_short: false,
        };

        demand_only_needed_kinds(&mut measured);
        let Candidate { situation, scenario } = measured.candidate;
        assert_eq!(situation.to_string(), "the fault crash, sometimes pause and rot");
        assert_eq!(Candidate::new(&chaos, situation).scenario, scenario);
    }
}
