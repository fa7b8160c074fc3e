//! Tracks who may hold a lock. At the end the client releases the lock for each possible owner, so the lock must then be free.

use crate::operation::{Action, Reply};
use raftbox_programs::native::RandomStream;

/// The most rejections of the last releases. Some servers reject a release for an owner that does not hold the lock.
const REJECTIONS_MAX: u32 = 40;

#[derive(Default)]
pub(crate) struct Lock {
    /// The owners that may hold the lock, each with whether it has certainly acquired it.
    owners: Vec<(u64, bool)>,
    /// The number of acquisitions that wait for their replies.
    pending: u32,
    /// The owner that acquired the lock after the faults. From then on this client only releases it, so that other clients can acquire it.
    last_owner: Option<u64>,
    rejections: u32,
}

impl Lock {
    /// Returns the next action. `new` is an unused owner.
    pub(crate) fn next(&mut self, rng: &mut RandomStream, new: u64, is_final: bool) -> Action {
        let count = self.owners.len() as u64;
        let owner = match self.last_owner {
            Some(owner) if count == 0 => owner,
            None if count == 0 || rng.below(2) != 0 => {
                self.pending += 1;
                return Action::Acquire(new);
            }
            _ if is_final => {
                self.owners.rotate_right(1);
                self.owners[0].0
            }
            _ => {
                let place = if rng.below(2) == 0 { count - 1 } else { rng.below(count) };
                self.owners[usize::try_from(place).expect("it is a place")].0
            }
        };
        Action::Cas(owner, owner)
    }

    /// Takes a reply. An acquisition without a result can happen at any later time.
    pub(crate) fn record_reply(&mut self, action: Action, reply: &Reply, is_final: bool) {
        self.pending -= u32::from(matches!(action, Action::Acquire(_)));
        let has_final_owner = self.has_final_owner();
        match (action, reply) {
            (Action::Acquire(owner), Reply::Done) if is_final && !has_final_owner => {
                (self.last_owner, self.owners) = (Some(owner), vec![(owner, true)]);
            }
            (Action::Acquire(owner), Reply::Done | Reply::Unknown) => self.owners.push((owner, *reply == Reply::Done)),
            (Action::Cas(owner, _), Reply::Done | Reply::Mismatch) => {
                let is_over = has_final_owner || *reply == Reply::Done;
                self.owners.retain(|&(other, is_certain)| other != owner || !(is_certain || is_over));
            }
            (Action::Cas(..), Reply::Rejected) => self.rejections += u32::from(has_final_owner),
            _ => {}
        }
    }

    /// Returns the factor by which the final operations hurry, to have time for each possible owner.
    pub(crate) fn speedup(&self) -> u64 {
        (self.owners.len() as u64).clamp(1, 20)
    }

    /// Whether an acquisition has succeeded after the faults.
    pub(crate) fn has_final_owner(&self) -> bool {
        self.last_owner.is_some()
    }

    pub(crate) fn is_done(&self) -> bool {
        self.has_final_owner() && self.pending == 0 && (self.owners.is_empty() || self.rejections >= REJECTIONS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_programs::native::Purpose;

    /// Runs two clients with three workers each, which lose replies at first. Returns whether both end.
    fn both_end(seed: u64, sticks: bool) -> bool {
        let mut rng = RandomStream::new(seed, Purpose::Program);
        let (mut locks, mut holder, mut workers) = (<[Lock; 2]>::default(), None, [None; 6]);
        for step in 1..3_000 {
            let worker = usize::try_from(rng.below(6)).unwrap();
            let (lock, is_final) = (&mut locks[worker % 2], step > 200);
            holder = if sticks && step == 100 { Some(0) } else { holder };
            match workers[worker].take() {
                _ if lock.is_done() => {}
                Some((action, _, false)) if rng.below(3) == 0 => lock.record_reply(action, &Reply::Unknown, false),
                Some((action, true, is_final)) => lock.record_reply(action, &Reply::Done, is_final),
                Some((action, false, is_final)) => lock.record_reply(action, &Reply::Mismatch, is_final),
                None => {
                    let (action, before) = (lock.next(&mut rng, step, is_final), holder);
                    holder = match action {
                        Action::Cas(owner, _) => holder.filter(|holder| *holder != owner),
                        _ => holder.or(Some(step)),
                    };
                    workers[worker] = Some((action, holder != before, is_final));
                }
            }
        }
        locks.iter().all(Lock::is_done)
    }

    #[test]
    fn the_clients_end_only_if_the_lock_becomes_free() {
        (0..200).for_each(|seed| assert!(both_end(seed, false) && !both_end(seed, true), "seed {seed}"));
    }
}
