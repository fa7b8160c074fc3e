//! The workload for locks that expire. The servers grant such a lock for the time of a *lease*, which its owner can
//! renew.
//!
//! Each attempt to acquire a lock has a new owner. An owner that has got it is a *holder*. It renews its lease some
//! times, and then releases the lock, or abandons it. Meanwhile the other workers try to acquire that lock, which shows
//! whether the servers give it away too soon.
//!
//! After the faults, the client must acquire each lock once more. So an abandoned lock must expire.

use crate::operation::{Action, Operation, Reply};
use crate::workload::{Completion, Generator, Outcome, PAUSE, Pause, Tally, random_key};
use crate::{Config, RunInfo};
use raftbox_observe::setup_state::Captured;
use raftbox_programs::native::{Nanos, Purpose, RandomStream};
use std::collections::{BTreeMap, BTreeSet};

/// A holder that can renew gives up its lock at one of this many turns.
const GIVE_UP_EVERY: u64 = 12;
/// One of this many holders that give up abandons its lock, instead of releasing it.
const ABANDON_EVERY: u64 = 3;
/// One of this many turns of a holder comes about when its lease ends, so that it races with the expiry.
const LATE_TURN_EVERY: u64 = 8;
/// A holder whose renewals fail stops after this many leases. A new leader may have started its lease afresh.
const LEASES_OF_PATIENCE: u64 = 4;

#[derive(Clone, Copy)]
struct Holder {
    key: u32,
    owner: u64,
    confirmed_at: Nanos,
    next_turn_at: Nanos,
}

pub(crate) struct Leases {
    rng: RandomStream,
    lease: Nanos,
    key_count: u32,
    can_renew: bool,

    now: Nanos,
    last_owner: u64,
    /// A lock can have several, until the servers have told all but one that they have lost it.
    holders: Vec<Holder>,
    /// The fields that each owner got with its lock.
    tokens: BTreeMap<u64, Captured>,
    /// The locks that the client has acquired after the faults.
    reacquired: BTreeSet<u32>,
    tallies: BTreeMap<&'static str, Tally>,
}

impl Leases {
    pub(crate) fn new(config: &Config, lease: Nanos, run_info: &RunInfo, seed: u64) -> Self {
        Self {
            rng: RandomStream::new(seed, Purpose::Program),
            lease,
            key_count: config.keys,
            can_renew: config.dialect.renew.is_some(),
            now: Nanos::ZERO,
            last_owner: run_info.first_number(),
            holders: Vec::new(),
            tokens: BTreeMap::new(),
            reacquired: BTreeSet::new(),
            tallies: BTreeMap::new(),
        }
    }

    fn has_succeeded(&self, name: &str) -> bool {
        self.tallies.get(name).is_some_and(|tally| tally.ok > 0)
    }

    fn has_tested_renewal(&self) -> bool {
        !self.can_renew || self.has_succeeded("renew")
    }

    fn first_lock_to_reacquire(&self) -> Option<u32> {
        (0..self.key_count).find(|key| !self.reacquired.contains(key))
    }

    fn acquire(&mut self, key: u32) -> Operation {
        self.last_owner += 1;
        Operation { key, action: Action::Acquire(self.last_owner) }
    }

    /// Removes a holder, so that no renewal follows its release.
    fn release(&mut self, index: usize) -> Operation {
        let Holder { key, owner, .. } = self.holders.remove(index);
        Operation { key, action: Action::Release(owner) }
    }

    fn renew(&mut self, index: usize) -> Operation {
        self.holders[index].next_turn_at = self.draw_next_turn();
        let Holder { key, owner, .. } = self.holders[index];
        Operation { key, action: Action::Renew(owner) }
    }

    fn draw_next_turn(&mut self) -> Nanos {
        let is_late = self.rng.below(LATE_TURN_EVERY) == 0;
        let bounds = if is_late { (self.lease / 4 * 3, self.lease) } else { (self.lease / 8, self.lease / 2) };
        self.now + self.rng.duration_within(bounds)
    }

    /// Draws an operation for the time of the faults.
    fn random_operation(&mut self) -> Operation {
        if let Some(index) = self.holders.iter().position(|holder| holder.next_turn_at <= self.now) {
            if self.can_renew && self.rng.below(GIVE_UP_EVERY) > 0 {
                return self.renew(index);
            }
            if self.rng.below(ABANDON_EVERY) > 0 {
                return self.release(index);
            }
            self.holders.remove(index);
        }
        let key = random_key(&mut self.rng, self.key_count);
        self.acquire(key)
    }

    fn final_operation(&mut self) -> Operation {
        match self.holders.len().checked_sub(1) {
            Some(newest) if self.has_tested_renewal() => self.release(newest),
            Some(newest) => self.renew(newest),
            None => self.acquire(self.first_lock_to_reacquire().unwrap_or(0)),
        }
    }

    fn update_holders(&mut self, Operation { key, action }: Operation, reply: &Reply) {
        match (action, reply) {
            (Action::Acquire(owner), Reply::Done) => {
                let next_turn_at = self.draw_next_turn();
                self.holders.push(Holder { key, owner, confirmed_at: self.now, next_turn_at });
            }
            (Action::Renew(owner), _) => {
                let Some(index) = self.holders.iter().position(|holder| holder.owner == owner) else { return };
                let holder = &mut self.holders[index];
                if *reply == Reply::Done {
                    holder.confirmed_at = self.now;
                } else if *reply == Reply::Mismatch || self.now > holder.confirmed_at + self.lease * LEASES_OF_PATIENCE
                {
                    self.holders.remove(index);
                } else {
                    holder.next_turn_at = self.now;
                }
            }
            _ => {}
        }
    }
}

impl Generator for Leases {
    fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::User);
    }

    fn set_time(&mut self, now: Nanos) {
        self.now = now;
    }

    fn value_text(&self, value: u64) -> String {
        value.to_string()
    }

    fn pause(&mut self, _is_healed: bool, _has_failed: bool) -> Pause {
        Pause { duration: self.rng.duration_within(PAUSE).min(self.longest_pause()), starts_burst: false }
    }

    fn longest_pause(&self) -> Nanos {
        self.lease / 2
    }

    /// A holder cannot wait for a stalled server, or its lease would end. So most attempts during the faults give up
    /// early. The others stay to get a late answer.
    fn timeout(&mut self, _operation: Operation, is_healed: bool, usual: Nanos) -> Nanos {
        if is_healed || self.rng.below(4) == 0 { usual } else { usual.min(self.lease / 2) }
    }

    fn record_capture(&mut self, acquisition: Operation, _reply: &Reply, fields: Captured) {
        let (_, owner) = acquisition.action.old_and_new();
        self.tokens.insert(owner, fields);
    }

    fn captured(&self, owner: u64) -> Option<&Captured> {
        self.tokens.get(&owner)
    }

    fn next(&mut self, is_healed: bool) -> (Operation, Option<u32>) {
        if is_healed { (self.final_operation(), Some(0)) } else { (self.random_operation(), None) }
    }

    fn complete(&mut self, operation: Operation, final_step: Option<u32>, reply: &Reply, text: &str) -> Outcome {
        self.update_holders(operation, reply);
        let is_ok = *reply == Reply::Done;
        if is_ok && final_step.is_some() && matches!(operation.action, Action::Acquire(_)) {
            self.reacquired.insert(operation.key);
        }

        let kind = match reply {
            Reply::Done => Completion::Ok,
            Reply::Mismatch | Reply::Rejected => Completion::Fail,
            _ => Completion::Info,
        };
        let name = operation.name();
        self.tallies.entry(name).or_insert_with(|| Tally::new(name)).record(kind, text);
        Outcome { kind, value: operation.value(), has_error: !is_ok }
    }

    fn is_done(&self) -> bool {
        self.first_lock_to_reacquire().is_none() && self.has_tested_renewal() && self.has_succeeded("release")
    }

    fn awaited_operation(&self) -> &'static str {
        if self.first_lock_to_reacquire().is_some() {
            "acquire"
        } else if self.has_tested_renewal() {
            "release"
        } else {
            "renew"
        }
    }

    fn config_error(&self, last_error: &str) -> Option<String> {
        if self.tallies.is_empty() {
            return Some(format!("no acquire succeeded; last error: {last_error}"));
        }
        let (name, tally) = self.tallies.iter().find(|(_, tally)| tally.ok == 0)?;
        Some(format!("no {name} succeeded; {}", tally.quote_last_reply(last_error)))
    }

    fn summary(&self) -> Option<String> {
        Some(Vec::from_iter(self.tallies.values().map(Tally::summary)).join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_names_the_operation_that_it_waits_for() {
        let mut config = Config { keys: 1, ..crate::tests::config("lock") };
        config.dialect.renew = Some("renew".into());
        let mut leases = Leases::new(&config, Nanos::from_secs(1), &RunInfo::default(), 0);
        for name in ["acquire", "renew", "release"] {
            assert_eq!(leases.awaited_operation(), name);
            let (operation, final_step) = leases.next(true);
            assert_eq!(operation.name(), name);
            leases.complete(operation, final_step, &Reply::Done, "");
        }
        assert!(leases.is_done());
    }
}
