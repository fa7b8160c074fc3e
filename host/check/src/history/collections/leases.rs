//! Judges a lock that expires. Each of its entries has the fields `time` and `lease`, in nanoseconds.
//!
//! An acquisition or a renewal that succeeds is a *grant*. The servers cannot begin its lease before they get the
//! request. So the owner certainly holds the lock from the reply until one lease after the request, unless it sends a
//! release. The servers may keep the lock for longer, so nothing follows from a refused acquisition.
//!
//! ```text
//! 1.0 s to 1.2 s   acquire by 7, for 2 s   7 holds the lock from 1.2 s until 3.0 s
//! 2.0 s to 2.1 s   acquire by 8            a violation: two holders
//! 2.0 s to 2.1 s   renew by 7, mismatch    a violation: the lease has ended early
//! 2.9 s to 3.1 s   acquire by 8            fine
//! ```
//!
//! Each operation becomes a write to another register, which fits any order. Only the two operations of a violation
//! both take the free lock, which the checker of linearizability rejects.

use super::{Collection, Entry, EntryType, FREE, Form, Mistake, Pair, text};
use crate::history::entry::Time;
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::units::seconds;
use std::collections::BTreeMap;

/// The starts of the values that stand for an operation, and for the refusal of one. Its words follow.
pub(super) const GRANTED: &str = "granted: ";
pub(super) const REFUSED: &str = "refused: ";

const NANOS_PER_MICRO: u64 = 1_000;

/// An operation with a result. Its times are in nanoseconds.
#[derive(Clone)]
struct LeaseOperation {
    pair: Pair,
    owner: String,
    sent_at: u64,
    ended_at: u64,
    /// The time until which its owner certainly holds the lock, if it is a grant.
    held_until: u64,
}

impl Entry<'_> {
    /// Returns its time and its lease.
    fn lease_fields(&self) -> Result<(u64, u64), Mistake> {
        let fields = self.time.and_then(Time::as_whole_number).zip(self.lease);
        fields.ok_or_else(|| {
            self.mistake("each entry of a lock that expires needs `time` and `lease`, in nanoseconds".into())
        })
    }
}

impl Collection<'_, '_> {
    pub(super) fn has_leases(&self) -> bool {
        self.pairs.iter().any(|pair| self.request(*pair).lease.is_some() || self.request(*pair).f == "renew")
    }

    /// Rewrites a lock that expires, and judges the results among the first `judged_count` entries. Returns whether one
    /// of those could have been wrong.
    pub(super) fn rewrite_leases(&mut self, judged_count: usize) -> Result<bool, Mistake> {
        let operations = self.lease_operations(judged_count)?;
        let violation = self.find_violation(&operations);
        let is_observed = operations.len() > 1 && operations.iter().any(|one| self.is_grant(one.pair));

        let words_of_grant = |grant: &LeaseOperation| {
            let until = seconds(grant.held_until.max(grant.sent_at) / NANOS_PER_MICRO);
            format!("{GRANTED}{} by {} (until {until})", self.request(grant.pair).f, grant.owner)
        };
        let shown = violation.map(|(grant, culprit)| {
            let refusal = format!("{REFUSED}{} by {}", self.request(culprit.pair).f, culprit.owner);
            let words = if self.is_grant(culprit.pair) { words_of_grant(culprit) } else { refusal };
            [(grant.pair, words_of_grant(grant)), (culprit.pair, words)]
        });

        let other_register = format!("leases of {}", self.key.as_deref().unwrap_or("the lock"));
        for &pair in self.pairs {
            let words = format!("{GRANTED}{} by {}", self.request(pair).f, text(&self.request(pair).value));
            self.replace(pair, "write", Form::text(words));
            self.entries[pair.asked].key = Some(Form::text(other_register.clone()));
        }
        for (pair, words) in shown.into_iter().flatten() {
            self.replace(pair, "cas", Form::List(vec![Form::text(FREE), Form::text(words)]));
            self.entries[pair.ended.expect("it has a result")].kind = EntryType::Ok;
        }
        Ok(is_observed)
    }

    fn is_grant(&self, pair: Pair) -> bool {
        self.request(pair).f != "release" && self.result_type(pair) == EntryType::Ok
    }

    /// Whether the servers have answered that the owner does not hold the lock.
    fn finds_lock_lost(&self, pair: Pair) -> bool {
        let is_mismatch = |result: &Entry<'_>| result.kind == EntryType::Fail && result.fail_means_mismatch;
        self.request(pair).f != "acquire" && pair.ended.is_some_and(|ended| is_mismatch(&self.entries[ended]))
    }

    /// Returns the operations with a judged result, in the order of their ends.
    fn lease_operations(&self, judged_count: usize) -> Result<Vec<LeaseOperation>, Mistake> {
        let mut releases: BTreeMap<String, Vec<(Pair, u64)>> = BTreeMap::new();
        for &pair in self.pairs {
            let request = self.request(pair);
            let (sent_at, _) = request.lease_fields()?;
            if request.value == Form::Nil {
                return Err(request.mistake(format!("this :{} has no owner, which a lease needs", request.f)));
            }
            if request.f == "release" && self.result_type(pair) != EntryType::Fail {
                releases.entry(text(&request.value)).or_default().push((pair, sent_at));
            }
        }

        let mut operations = Vec::new();
        for &pair in self.pairs {
            let Some(ended) = pair.ended.filter(|ended| *ended < judged_count) else { continue };
            let (sent_at, lease) = self.request(pair).lease_fields()?;
            let (ended_at, _) = self.entries[ended].lease_fields()?;
            let owner = text(&self.request(pair).value);

            // A release with an unknown result can take effect at any later time.
            let is_over = |release: Pair| self.ok_entry(release).is_some() && release.ended < Some(pair.asked);
            let own_releases = releases.get(&owner).into_iter().flatten();
            let released_at = own_releases.filter(|(release, _)| !is_over(*release)).map(|(_, sent_at)| *sent_at);
            let held_until = released_at.fold(sent_at.saturating_add(lease), u64::min);
            operations.push(LeaseOperation { pair, owner, sent_at, ended_at, held_until });
        }
        operations.shared_sort_by_key(|operation| operation.pair.ended);
        Ok(operations)
    }

    /// Returns the first operation that contradicts a grant, after that grant.
    fn find_violation<'o>(&self, operations: &'o [LeaseOperation]) -> Option<(&'o LeaseOperation, &'o LeaseOperation)> {
        let mut running: Vec<&LeaseOperation> = Vec::new();
        for operation in operations {
            running.retain(|grant| operation.ended_at < grant.held_until);
            let is_grant = self.is_grant(operation.pair);
            let contradicts = |grant: &&&LeaseOperation| {
                if grant.owner == operation.owner {
                    self.finds_lock_lost(operation.pair) && grant.pair.ended < Some(operation.pair.asked)
                } else {
                    // A slow reply can belong to a lease that was over before the other one began.
                    is_grant && grant.ended_at < operation.held_until
                }
            };
            if let Some(grant) = running.iter().rfind(contradicts) {
                return Some((grant, operation));
            }
            if is_grant {
                running.push(operation);
            }
        }
        None
    }
}
