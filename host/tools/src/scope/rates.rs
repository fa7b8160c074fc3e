//! Adds rates and bursts to a scope, which lists what a search has really tested.
//!
//! A *rate*, such as `network.loss`, hits a share of the messages or of the crashes. A *burst* starts faults of several
//! kinds together. Before a search, [`Scope::demand_rates`] adds an item with a count of 0 for each one that the user's
//! own file sets. Each run then adds its hits. An item that stays at 0 is reported with its [`Absence`] and its remedy.

use super::counter::Happening;
use super::faults::enabled_kinds;
use super::{Absence, Counter, Item, Scope, Topic};
use raftbox_event::units::Ratio;
use raftbox_scenario::{FaultKind, Network, OwnFile, Scenario};
use raftbox_sim::scheduler::network::RATES;

const WITHIN_TURN: &str = "faults.crash.within_turn";
const AGAIN: &str = "faults.crash.again";
const BURST: &str = "faults.burst";

impl Scope {
    /// Adds an item with a count of 0 for each rate that the user's file sets, and for its bursts.
    pub fn demand_rates(&mut self, scenario: &Scenario, file: OwnFile<'_>) {
        let Scenario { network, faults, duration, .. } = scenario;
        if faults.burst.is_some() && file.has(BURST) && !faults.is_off(FaultKind::Burst) {
            let (absence, why) = match enabled_kinds(scenario).len() {
                ..2 => (Absence::Certain, "it needs two other kinds of faults; add one"),
                _ => (Absence::Rare, "no seed drew one with two kinds; use a shorter `every`"),
            };
            let why = format_args!("the fault `burst` never happened: {why}, or remove it");
            self.add(Topic::Rate, BURST, Item::counted(0).if_absent(absence, why));
        }

        let mut demand = |key: &str, rate: &Ratio, absence, why: &str| {
            if !rate.is_never() && file.has(key) {
                self.add(Topic::Rate, key, Item::counted(0).if_absent(absence, format_args!("`{key}` never {why}")));
            }
        };
        // The rates must be in the order of their keys in `RATES`.
        let Network { loss, duplicate, reorder, late, corrupt, spike, .. } = network;
        for (key, rate) in RATES.into_iter().zip([loss, duplicate, reorder, late, corrupt, spike]) {
            demand(key, rate, Absence::Rare, "hit a message; use a higher rate, or remove it");
        }

        let Some(crash) = &faults.crash else { return };
        if faults.is_off(FaultKind::Crash) {
            return;
        }
        demand(WITHIN_TURN, &crash.within_turn, Absence::Rare, "hit a turn; use a higher rate, or remove it");
        demand(AGAIN, &crash.again, Absence::Rare, "hit a restart; use a higher rate, or remove it");
        if faults.from.0 + crash.lasts.low.0 >= duration.0 {
            let why = format!("happens: no node restarts within {duration}, because `lasts` is too long; shorten that");
            demand(AGAIN, &crash.again, Absence::Certain, &why);
        }
    }

    /// Adds the crashes that have followed a restart, and the bursts.
    pub(super) fn add_repeats(&mut self, again: usize, bursts: usize) {
        for (key, count) in [(AGAIN, again), (BURST, bursts)].into_iter().filter(|(_, count)| *count > 0) {
            self.add(Topic::Rate, key, Item::counted(count as u64));
        }
    }

    /// Adds the hits of each rate in a live run. `messages` has those of the network, in the order of [`RATES`].
    pub fn add_rates(&mut self, messages: [u64; RATES.len()], counter: &Counter) {
        let crashes = (WITHIN_TURN, counter.get(Happening::CrashInTurn));
        let hits = RATES.into_iter().zip(messages).chain([crashes]);
        for (key, count) in hits.filter(|(_, count)| *count > 0) {
            self.add(Topic::Rate, key, Item::counted(count));
        }
    }
}
