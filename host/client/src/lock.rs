//! Chooses the operations of the workload for a lock, and tracks who may hold it. `collections` calls it.
//!
//! Each attempt to acquire the lock uses a new number as the lock's owner. A release names an
//! owner too. If an acquisition times out, it can still take effect at any later time. So the client keeps a list of
//! all possible owners.
//!
//! After the faults, the lock must not be stuck. The client releases it for the possible owners in turn, until it
//! acquires it once more. It then releases it for the last time, so that other clients can finish too:
//!
//! ```text
//! operation          reply      possible owners
//! acquire 1          timeout    1
//! acquire 2          ok         1, 2
//! release 2          timeout    1, 2     the faults end
//! release 2          ok         1
//! acquire 3          ok         3        the final owner
//! release 3          ok                  done
//! ```

use crate::operation::{Action, Reply};
use raftbox_programs::native::RandomStream;

/// The client gives up after this many rejections of its final releases. Some servers reject a release for an owner
/// that does not hold the lock.
const REJECTIONS_MAX: u32 = 40;
/// The largest divisor of the pauses after the faults.
const SPEEDUP_MAX: u64 = 20;

#[derive(Clone, Copy)]
struct PossibleOwner {
    number: u64,
    /// Whether a server has confirmed its acquisition.
    is_confirmed: bool,
}

#[derive(Default)]
pub(crate) struct Lock {
    owners: Vec<PossibleOwner>,
    /// The number of acquisitions that wait for their replies.
    pending_acquisitions: u32,
    /// The first owner that has acquired the lock after the faults. From then on, this client only releases it.
    final_owner: Option<u64>,
    /// The number of rejected releases since then.
    rejections: u32,
}

impl Lock {
    /// Returns the next action. `is_final` says that the faults have ended.
    pub(crate) fn next(&mut self, rng: &mut RandomStream, unused_owner: u64, is_final: bool) -> Action {
        let acquires = self.final_owner.is_none() && (self.owners.is_empty() || rng.below(2) != 0);
        if acquires {
            self.pending_acquisitions += 1;
            return Action::Acquire(unused_owner);
        }
        let owner = self.choose_owner_to_release(rng, is_final);
        Action::Release(owner)
    }

    fn choose_owner_to_release(&mut self, rng: &mut RandomStream, is_final: bool) -> u64 {
        if let Some(final_owner) = self.final_owner
            && self.owners.is_empty()
        {
            return final_owner;
        }

        // At the end, each owner gets its turn.
        if is_final {
            self.owners.rotate_right(1);
            return self.owners[0].number;
        }

        // The newest owner is the most likely holder, so it gets at least half of the releases.
        let count = self.owners.len() as u64;
        let index = if rng.below(2) == 0 { count - 1 } else { rng.below(count) };
        self.owners[usize::try_from(index).expect("it is an index")].number
    }

    /// Updates the possible owners with the reply to an action.
    pub(crate) fn record_reply(&mut self, action: Action, reply: &Reply, is_final: bool) {
        if let Action::Acquire(_) = action {
            self.pending_acquisitions -= 1;
        }

        let has_final_owner = self.has_final_owner();
        match (action, reply) {
            (Action::Acquire(number), Reply::Done) if is_final && !has_final_owner => {
                self.final_owner = Some(number);
                self.owners = vec![PossibleOwner { number, is_confirmed: true }];
            }
            (Action::Acquire(number), Reply::Done | Reply::Unknown) => {
                self.owners.push(PossibleOwner { number, is_confirmed: *reply == Reply::Done });
            }
            // A mismatch says that this owner does not hold the lock now. During the faults, an unconfirmed acquisition
            // can still arrive later, so its owner stays.
            (Action::Release(number), Reply::Done | Reply::Mismatch) => {
                let is_conclusive = has_final_owner || *reply == Reply::Done;
                self.owners.retain(|owner| owner.number != number || !(owner.is_confirmed || is_conclusive));
            }
            (Action::Release(_), Reply::Rejected) if has_final_owner => self.rejections += 1,
            _ => {}
        }
    }

    /// Returns the divisor of the pauses after the faults, so that there is time for each possible owner.
    pub(crate) fn speedup(&self) -> u64 {
        (self.owners.len() as u64).clamp(1, SPEEDUP_MAX)
    }

    /// Whether an acquisition has succeeded after the faults.
    pub(crate) fn has_final_owner(&self) -> bool {
        self.final_owner.is_some()
    }

    pub(crate) fn is_done(&self) -> bool {
        let has_released = self.owners.is_empty() || self.rejections >= REJECTIONS_MAX;
        self.has_final_owner() && self.pending_acquisitions == 0 && has_released
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_programs::native::Purpose;

    const WORKER_COUNT: usize = 6;
    const LAST_STEP_WITH_FAULTS: u64 = 200;

    /// An operation that the server has applied, and whose reply is under way.
    #[derive(Clone, Copy)]
    struct InFlight {
        action: Action,
        has_succeeded: bool,
        is_final: bool,
    }

    /// Runs two clients with three workers each, which lose replies at first. Returns whether both end.
    ///
    /// With `gets_stuck`, an owner that no client knows takes the lock during the faults.
    fn both_end(seed: u64, gets_stuck: bool) -> bool {
        let mut rng = RandomStream::new(seed, Purpose::Program);
        let mut clients = <[Lock; 2]>::default();
        let mut workers: [Option<InFlight>; WORKER_COUNT] = [None; WORKER_COUNT];
        let mut holder = None;
        for step in 1..3_000 {
            let worker = usize::try_from(rng.below(WORKER_COUNT as u64)).unwrap();
            let lock = &mut clients[worker % 2];
            if gets_stuck && step == LAST_STEP_WITH_FAULTS / 2 {
                holder = Some(0);
            }
            if lock.is_done() {
                continue;
            }

            if let Some(InFlight { action, has_succeeded, is_final }) = workers[worker].take() {
                let reply = if !is_final && rng.below(3) == 0 {
                    Reply::Unknown
                } else if has_succeeded {
                    Reply::Done
                } else {
                    Reply::Mismatch
                };
                lock.record_reply(action, &reply, is_final);
            } else {
                let is_final = step > LAST_STEP_WITH_FAULTS;
                let action = lock.next(&mut rng, step, is_final);
                let old_holder = holder;
                holder = match action {
                    Action::Release(owner) => holder.filter(|holder| *holder != owner),
                    _ => holder.or(Some(step)),
                };
                workers[worker] = Some(InFlight { action, has_succeeded: holder != old_holder, is_final });
            }
        }
        clients.iter().all(Lock::is_done)
    }

    #[test]
    fn the_clients_end_only_if_the_lock_becomes_free() {
        for seed in 0..200 {
            for gets_stuck in [false, true] {
                assert_eq!(both_end(seed, gets_stuck), !gets_stuck, "seed {seed}");
            }
        }
    }
}
