//! Describes an anomaly: the transactions that take part in it, and a sentence for each step of its proof.
//!
//! ```text
//! write skew (G2-item)
//! T1, process 0, line 3 to line 5: transaction [get "x", get "y", put "x" = "1"] → "x" = "0", "y" = "0"
//! T2, process 1, line 4 to line 6: transaction [get "x", get "y", put "y" = "1"] → "x" = "0", "y" = "0"
//! T2 before T1: T2 read "x" = "0", which T1 replaced with "1"
//! T1 before T2: T1 read "y" = "0", which T2 replaced with "1"
//! ```

use super::anomaly::{Anomaly, AnomalyKind, Basis, Dependency, DependencyKind, Proof, Reason, Succession};
use super::{Outcome, TransactionId, Transactions, ValueId};
use crate::history::{Operation, call_with_key, shown, value_or_nothing};
use raftbox_event::sorted::SharedSort as _;

/// The most transactions, and the most dependencies, that a text lists.
const LISTED_MAX: usize = 12;

/// Returns the first of some lines, and then the number of the others.
fn abridged(lines: impl ExactSizeIterator<Item = String>, plural: &str) -> Vec<String> {
    let more = (lines.len() > LISTED_MAX).then(|| format!("and {} more {plural}", lines.len() - LISTED_MAX));
    lines.take(LISTED_MAX).chain(more).collect()
}

/// An anomaly, ready to be shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Explanation {
    /// Its kind.
    pub kind: AnomalyKind,
    /// The transactions that it names, in the order of their requests.
    pub participants: Vec<Participant>,
    /// The index of the participant whose answer has revealed it.
    pub culprit: usize,
    /// The cycle, from the culprit back to it. It is empty if one read is wrong by itself.
    pub cycle: Vec<Edge>,
    /// The sentence about such a read.
    pub wrong_read: Option<String>,
}

/// A transaction that an explanation names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Participant {
    /// Its name in the sentences, such as `T1`.
    pub name: String,
    /// Its steps, its answer and its times.
    pub operation: Operation,
    /// Whether it certainly had no effect.
    pub has_failed: bool,
}

/// The reason why one participant must come before another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Edge {
    /// The index of the earlier participant.
    pub from: usize,
    /// The index of the later one.
    pub to: usize,
    /// The kind of the dependency.
    pub kind: DependencyKind,
    /// Its key, unless it is one in real time.
    pub key: Option<Vec<u8>>,
    /// The reason in words.
    pub sentence: String,
}

impl Explanation {
    /// Returns its name with its label, such as `write skew (G2-item)`.
    #[must_use]
    pub fn title(&self) -> String {
        match self.kind.label() {
            Some(label) => format!("{} ({label})", self.kind.name()),
            None => self.kind.name().into(),
        }
    }

    /// Returns the steps of the proof, one sentence for each.
    #[must_use]
    pub fn sentences(&self) -> Vec<String> {
        let name = |index: usize| &self.participants[index].name;
        let edges =
            self.cycle.iter().map(|edge| format!("{} before {}: {}", name(edge.from), name(edge.to), edge.sentence));
        self.wrong_read.iter().cloned().chain(abridged(edges, "dependencies")).collect()
    }

    /// Returns the whole explanation below its title. `name_time` names a time of the history, such as "line 7".
    #[must_use]
    pub fn lines(&self, name_time: &dyn Fn(u64) -> String) -> Vec<String> {
        let mut lines =
            abridged(self.participants.iter().map(|participant| participant.line(name_time)), "transactions");
        if self.cycle.is_empty() {
            lines.extend(self.sentences());
        } else {
            lines.push("no order of them fits this cycle:".into());
            lines.extend(self.sentences().iter().map(|sentence| format!("  {sentence}")));
        }
        lines
    }

    /// Returns the title and the proof in one line.
    #[must_use]
    pub fn in_one_line(&self) -> String {
        format!("{}: {}", self.title(), self.sentences().join("; "))
    }
}

impl Participant {
    /// Returns its name, its process and its times.
    pub(super) fn heading(&self, name_time: &dyn Fn(u64) -> String) -> String {
        let Operation { process, asked, answered, .. } = &self.operation;
        match answered {
            Some((ended, _)) => {
                format!("{}, process {process}, {} to {}", self.name, name_time(*asked), name_time(*ended))
            }
            None => format!("{}, process {process}, from {}", self.name, name_time(*asked)),
        }
    }

    /// Returns its answer, or why it has none.
    pub(super) fn result(&self) -> String {
        let without_answer = if self.has_failed { "failed" } else { "no answer" };
        self.operation.answered.as_ref().map_or(without_answer.into(), |(_, answer)| answer.to_string())
    }

    fn line(&self, name_time: &dyn Fn(u64) -> String) -> String {
        format!(
            "{}: {} → {}",
            self.heading(name_time),
            call_with_key(&self.operation.call, &self.operation.key),
            self.result()
        )
    }
}

impl Transactions {
    /// Describes an anomaly of these transactions.
    #[must_use]
    pub fn explain(&self, anomaly: &Anomaly) -> Explanation {
        let mut ids = vec![anomaly.culprit];
        match &anomaly.proof {
            Proof::Read { other, .. } => ids.extend(other),
            Proof::Cycle(cycle) => {
                for dependency in cycle {
                    ids.push(dependency.to);
                    if let Reason::Overwrote(succession) | Reason::Missed(succession) = dependency.reason
                        && let Basis::SeenBy(reader, _) = succession.basis
                    {
                        ids.push(reader);
                    }
                }
            }
        }
        ids.shared_sort();
        ids.dedup();

        let words = Words { transactions: self, ids };
        let participant = |id: &TransactionId| Participant {
            name: words.name(*id),
            operation: self.whole_operation(*id),
            has_failed: self.list[*id].outcome == Outcome::Aborted,
        };
        let (cycle, wrong_read) = match &anomaly.proof {
            Proof::Cycle(cycle) => (cycle.iter().map(|dependency| words.edge(*dependency)).collect(), None),
            Proof::Read { value, other } => (Vec::new(), Some(words.wrong_read(anomaly, *value, *other))),
        };
        let participants = words.ids.iter().map(participant).collect();
        Explanation { kind: anomaly.kind, participants, culprit: words.index(anomaly.culprit), cycle, wrong_read }
    }
}

/// Writes the sentences of one explanation.
struct Words<'a> {
    transactions: &'a Transactions,
    /// Its participants, in order.
    ids: Vec<TransactionId>,
}

impl Words<'_> {
    fn index(&self, id: TransactionId) -> usize {
        self.ids.binary_search(&id).expect("each named transaction is a participant")
    }

    fn name(&self, id: TransactionId) -> String {
        format!("T{}", self.index(id) + 1)
    }

    fn key(&self, value: ValueId) -> String {
        shown(&self.transactions.keys[self.transactions.key_of(value)].name)
    }

    fn value(&self, value: ValueId) -> String {
        value_or_nothing(self.transactions.values[value].bytes.as_deref())
    }

    fn is_in_list(&self, value: ValueId) -> bool {
        self.transactions.keys[self.transactions.key_of(value)].is_list
    }

    /// Returns `"x" = "1"` for a register, and `"1" in "x"` for a list.
    fn entry(&self, value: ValueId) -> String {
        if self.is_in_list(value) {
            format!("{} in {}", self.value(value), self.key(value))
        } else {
            format!("{} = {}", self.key(value), self.value(value))
        }
    }

    fn wrong_read(&self, anomaly: &Anomaly, value: ValueId, other: Option<TransactionId>) -> String {
        let reader = self.name(anomaly.culprit);
        let other = other.map(|id| self.name(id)).unwrap_or_default();
        let key = self.key(value);
        let read = format!("{reader} read {}", self.entry(value));
        match anomaly.kind {
            AnomalyKind::AbortedRead => format!("{read}, which comes from {other}, but {other} failed"),
            AnomalyKind::IntermediateRead => format!("{read}, but not the later change of {key} by the same {other}"),
            AnomalyKind::ReadOfLaterStep => format!("{read} before it wrote that itself"),
            AnomalyKind::MissedOwnWrite => format!("{reader} changed {key}, and then read it without that change"),
            AnomalyKind::NonRepeatableRead => {
                format!("{reader} read {key} twice, and saw a change that it had not made")
            }
            AnomalyKind::DuplicateElement => format!("{read} twice, but only {other} appended it, once"),
            AnomalyKind::IncompatibleOrder => format!("{read} at a place where {other} read another element"),
            AnomalyKind::ReorderedAppends => format!("{read}, but the previous append of {other} is not before it"),
            _ => format!("{read}, which no transaction wrote"),
        }
    }

    fn edge(&self, Dependency { from, to, reason }: Dependency) -> Edge {
        let (first, second) = (self.name(from), self.name(to));
        let sentence = match reason {
            Reason::RealTime => format!("{first} ended before {second} began"),
            Reason::Read(value) => format!("{second} read {}, which {first} wrote", self.entry(value)),
            Reason::Missed(Succession { new, .. }) if self.is_in_list(new) => {
                format!("{first} read {} without {}, which {second} appended", self.key(new), self.value(new))
            }
            Reason::Missed(succession) => {
                format!("{first} read {}, which {second} {}", self.entry(succession.old), self.change(succession))
            }
            Reason::Overwrote(Succession { old, new, basis }) if self.is_in_list(new) => {
                let (key, old, new) = (self.key(new), self.value(old), self.value(new));
                format!("{first} appended {old} to {key}, and {second} appended {new} later{}", self.basis(basis))
            }
            Reason::Overwrote(succession) => {
                format!("{first} wrote {}, which {second} {}", self.entry(succession.old), self.change(succession))
            }
        };
        let transactions = self.transactions;
        let key = reason.value().map(|value| transactions.keys[transactions.key_of(value)].name.clone());
        Edge { from: self.index(from), to: self.index(to), kind: reason.kind(), key, sentence }
    }

    fn change(&self, Succession { new, basis, .. }: Succession) -> String {
        if self.transactions.is_absent(new) {
            format!("deleted{}", self.basis(basis))
        } else {
            format!("replaced with {}{}", self.value(new), self.basis(basis))
        }
    }

    /// Says why two writes have this order, unless that is evident.
    fn basis(&self, basis: Basis) -> String {
        match basis {
            Basis::List | Basis::FirstValue | Basis::ReadByWriter => String::new(),
            Basis::Replaces(read) if self.is_in_list(read) => " (the first append directly follows a read)".into(),
            Basis::Replaces(read) => format!(" (the first write directly follows a read of {})", self.value(read)),
            Basis::RealTime => " (the older write had ended before the newer one began)".into(),
            Basis::SeenBy(reader, value) => {
                format!(" ({} comes after both writers, and read {})", self.name(reader), self.entry(value))
            }
            Basis::Chain => " (other dependencies force this order of the writes)".into(),
        }
    }
}
