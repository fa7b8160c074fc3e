//! Adds the operations on several keys to the workload for registers. Each is a [`Batch`].
//!
//! They use the same keys and values as the single operations, so that one history has them all. A torn write shows
//! only until the next write of its keys, and a torn read only during a write. So each seed draws its own share of
//! batches, and a burst has batches on all keys.

use super::{Content, Registers, Tally, is_cold_key};
use crate::Config;
use crate::batch::{Batch, KeySet};
use crate::operation::{Action, Operation, Reply};
use crate::workload::{Completion, Outcome};
use raftbox_programs::native::{Purpose, RandomStream};
use raftbox_scenario::BatchKind;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The possible shares of batches among the operations of a run, in eighths.
const EIGHTHS: [u64; 3] = [2, 4, 7];
/// While a batch may be torn, all but one of this many operations read its keys.
const CHANGE_IN_DOUBT_EVERY: u64 = 4;
/// The fewest keys that are not cold, for a batch to write only those.
const WARM_KEYS_MIN: usize = 2;

/// The results of one kind of batch.
struct KindResults {
    kind: BatchKind,
    tally: Tally,
    has_found_value: bool,
}

pub(super) struct Batches {
    pub(super) rng: RandomStream,
    /// The kinds that the servers have, those that only read first.
    kinds: Vec<KindResults>,
    eighths: u64,
    key_count: u32,
    /// Whether a `cas_many` can compare a key that it does not write.
    pub(super) has_separate_conditions: bool,
    /// The keys of each batch with an unknown result or a mismatch, until a reply shows them.
    pub(super) doubtful_keys: BTreeSet<u32>,
}

fn only_reads(kind: BatchKind) -> bool {
    !matches!(kind, BatchKind::WriteMany | BatchKind::CasMany | BatchKind::Transact)
}

impl Batches {
    pub(super) fn new(config: &Config, seed: u64) -> Self {
        let mut rng = RandomStream::new(seed, Purpose::Batches);
        let eighths = choose(&mut rng, &EIGHTHS);
        let results = |&kind| KindResults { kind, tally: Tally::default(), has_found_value: false };
        Self {
            rng,
            kinds: config.dialect.batches.keys().map(results).collect(),
            eighths,
            key_count: config.keys,
            has_separate_conditions: config.dialect.batches.values().any(|request| request.condition.is_some()),
            doubtful_keys: BTreeSet::new(),
        }
    }

    pub(super) fn reseed(&mut self, seed: u64) {
        self.rng = RandomStream::new(seed, Purpose::Batches);
    }

    pub(super) fn kind_count(&self) -> u32 {
        u32::try_from(self.kinds.len()).expect("there are few kinds")
    }

    pub(super) fn kind_at(&self, index: u32) -> BatchKind {
        self.kinds[index as usize].kind
    }

    fn results_mut(&mut self, kind: BatchKind) -> &mut KindResults {
        self.kinds.iter_mut().find(|results| results.kind == kind).expect("the client sends only these kinds")
    }

    pub(super) fn tally_mut(&mut self, kind: BatchKind) -> &mut Tally {
        &mut self.results_mut(kind).tally
    }

    /// Draws a kind to send instead of a single operation. Returns `None` if that operation has its turn.
    fn draw_kind(&mut self, single: Operation) -> Option<BatchKind> {
        let fits = |kind: &BatchKind| match single.action {
            Action::Read => only_reads(*kind),
            _ if is_cold_key(single.key) => false,
            Action::Write(_) => !only_reads(*kind),
            Action::Cas(..) => *kind == BatchKind::CasMany,
            _ => false,
        };
        let fitting = Vec::from_iter(self.kinds.iter().map(|results| results.kind).filter(fits));
        if fitting.is_empty() || self.rng.below(8) >= self.eighths {
            return None;
        }
        Some(choose(&mut self.rng, &fitting))
    }

    /// Draws at least two of the candidates, among them `key` if that is one.
    pub(super) fn draw_keys(&mut self, candidates: &[u32], key: u32) -> KeySet {
        loop {
            let keys: KeySet = candidates.iter().copied().filter(|one| *one == key || self.rng.below(2) == 0).collect();
            if keys.len() >= candidates.len().min(2) {
                return keys;
            }
        }
    }

    /// Draws all or one of the keys that a transaction reads. Two transactions that write the same key can lose an
    /// update, and two that write different ones can skew.
    pub(super) fn draw_written_keys(&mut self, reads: KeySet) -> KeySet {
        let one_key = KeySet::from_iter([choose(&mut self.rng, &Vec::from_iter(reads.iter()))]);
        if self.rng.below(2) == 0 { reads } else { one_key }
    }

    /// Returns a batch of a kind, around a key. With `is_whole`, it has all the keys that it can have.
    pub(super) fn build(&mut self, kind: BatchKind, key: u32, is_whole: bool, last_number: &mut u64) -> Operation {
        let all_keys = Vec::from_iter(0..self.key_count);
        // Frequent writes would hide that a cold key is wrong.
        let mut warm_keys = Vec::from_iter((0..self.key_count).filter(|key| !is_cold_key(*key)));
        if warm_keys.len() < WARM_KEYS_MIN {
            warm_keys.clone_from(&all_keys);
        }

        let mut some_of =
            |keys: &[u32]| if is_whole { keys.iter().copied().collect() } else { self.draw_keys(keys, key) };
        let none = KeySet::default();
        let (reads, writes) = match kind {
            BatchKind::ReadAll | BatchKind::ListKeys => (all_keys.into_iter().collect(), none),
            BatchKind::ReadMany => (some_of(&all_keys), none),
            BatchKind::WriteMany => (none, some_of(&warm_keys)),
            BatchKind::Transact => {
                let reads = some_of(&warm_keys);
                (reads, self.draw_written_keys(reads))
            }
            BatchKind::CasMany => unreachable!("it needs the known values, so `conditions` builds it"),
        };

        let batch = Batch::new(kind, reads, writes, *last_number + 1);
        *last_number += writes.len() as u64;
        Operation { key: writes.iter().next().unwrap_or(key), action: Action::Batch(batch) }
    }

    /// Returns a read of a key whose batch may be torn, in place of most other operations. A write would hide the tear.
    pub(super) fn read_doubtful_key(&mut self) -> Option<Operation> {
        if self.doubtful_keys.is_empty() || self.rng.below(CHANGE_IN_DOUBT_EVERY) == 0 {
            return None;
        }
        let key = choose(&mut self.rng, &Vec::from_iter(self.doubtful_keys.iter().copied()));
        Some(Operation { key, action: Action::Read })
    }

    pub(super) fn record_content(&mut self, key: u32) {
        self.doubtful_keys.remove(&key);
    }

    /// Returns the error in the cluster file that the replies suggest. A final step waits for the kind `awaited`.
    pub(super) fn config_error(&self, awaited: Option<BatchKind>, last_error: &str) -> Option<String> {
        for KindResults { kind, tally, has_found_value } in &self.kinds {
            let quote = tally.quote_last_reply(last_error);
            if tally.ok == 0 && awaited == Some(*kind) {
                return Some(format!("no {kind} succeeded; {quote}"));
            }
            if tally.ok > 0 && !has_found_value && !matches!(kind, BatchKind::WriteMany | BatchKind::CasMany) {
                return Some(format!("no {kind} found a value; {quote}"));
            }
        }
        None
    }

    pub(super) fn summaries(&self) -> impl Iterator<Item = String> {
        self.kinds.iter().map(|results| results.tally.summary(&results.kind.to_string()))
    }
}

pub(super) fn choose<T: Copy>(rng: &mut RandomStream, choices: &[T]) -> T {
    choices[usize::try_from(rng.below(choices.len() as u64)).expect("it is an index")]
}

impl Registers {
    /// Returns the operation to send instead of a single one. That is a batch in this run's share of cases.
    pub(super) fn widen(&mut self, single: Operation, is_burst: bool) -> Operation {
        match self.batches.draw_kind(single) {
            Some(BatchKind::CasMany) => self.random_cas_many(single.key, is_burst),
            Some(kind) => self.batches.build(kind, single.key, is_burst, &mut self.last_number),
            None => single,
        }
    }

    /// Counts the reply to a batch, and returns its line of the history.
    pub(super) fn complete_batch(&mut self, batch: Batch, reply: &Reply) -> Outcome {
        let results = match reply {
            Reply::Done => Some(Vec::new()),
            Reply::Values(texts) => self.interpret_values(batch, texts),
            _ => None,
        };

        let tally = self.batches.tally_mut(batch.kind);
        if *reply == Reply::Mismatch {
            tally.misses += 1;
            // The next reads show which value has changed, and whether the server has written some keys anyway.
            self.batches.doubtful_keys.extend(batch.reads.iter());
            return Outcome { kind: Completion::Fail, value: batch.steps(&[]), has_error: true };
        }
        let Some(results) = results else {
            let may_have_effect = !only_reads(batch.kind) && *reply != Reply::Rejected;
            *if may_have_effect { &mut tally.unknown } else { &mut tally.failed } += 1;
            if may_have_effect {
                self.batches.doubtful_keys.extend(batch.writes.iter());
            }
            let kind = if may_have_effect { Completion::Info } else { Completion::Fail };
            return Outcome { kind, value: batch.steps(&[]), has_error: true };
        };

        tally.ok += 1;
        for (key, value) in batch.written() {
            self.remember(key, &Content::Number(value));
        }
        Outcome { kind: Completion::Ok, value: batch.steps(&results), has_error: false }
    }

    /// Returns the result of each read of a batch, or `None` if one of them is unreadable.
    fn interpret_values(&mut self, batch: Batch, texts: &[Option<String>]) -> Option<Vec<Value>> {
        if batch.kind == BatchKind::ListKeys {
            self.batches.results_mut(batch.kind).has_found_value |= texts.iter().any(Option::is_some);
            return Some(texts.iter().map(|text| json!(text.is_some())).collect());
        }

        let mut results = Vec::new();
        for (key, text) in batch.reads.iter().zip(texts) {
            let content = match text {
                Some(text) => self.interpret_value(key, text)?,
                None => Content::Missing,
            };
            self.batches.results_mut(batch.kind).has_found_value |= matches!(content, Content::Number(1..));
            self.remember(key, &content);
            results.push(content.to_json());
        }
        Some(results)
    }
}
