//! Turns transactions into operations: whole, to show them, or key by key, for the check of linearizability.
//!
//! A strictly serializable history is linearizable on each key. The *projection* of a transaction onto a register
//! keeps the value that it found there, and the one that it left:
//!
//! ```text
//! read x -> 1, write x 2, write x 3, read y -> 5      compare-and-set x from 1 to 3;  get y -> 5
//! ```
//!
//! Lists need no projection, because their dependencies already decide whether they are linearizable.

use super::{KeyId, Outcome, Step, Transaction, TransactionId, Transactions, ValueId};
use crate::history::{Answer, Call, History, Operation};
use raftbox_event::sorted::Map;

/// The effect of a transaction on one register.
#[derive(Clone, Copy, Default)]
struct Effect {
    found: Option<ValueId>,
    left: Option<ValueId>,
}

impl Transactions {
    fn bytes(&self, value: ValueId) -> Option<Vec<u8>> {
        self.values[value].bytes.clone()
    }

    fn write_call(&self, value: ValueId) -> Call {
        self.bytes(value).map_or(Call::Delete, Call::Put)
    }

    fn to_operation(&self, transaction: &Transaction, key: KeyId, call: Call, answer: Answer) -> Operation {
        let Transaction { process, asked, ended, outcome, .. } = *transaction;
        let answered = (outcome == Outcome::Committed).then_some((ended, answer));
        Operation { process, key: self.keys[key].name.clone(), call, asked, answered }
    }

    /// Returns the operations on registers, and apart from them those that had no effect.
    pub(in crate::history) fn project(&self) -> (History, Vec<Operation>) {
        let mut history = History::default();
        let mut failed = Vec::new();
        for transaction in &self.list {
            let operations =
                if transaction.outcome == Outcome::Aborted { &mut failed } else { &mut history.operations };
            self.project_one(transaction, operations);
        }
        (history, failed)
    }

    fn project_one(&self, transaction: &Transaction, operations: &mut Vec<Operation>) {
        let mut effects: Map<KeyId, Effect> = Map::default();
        for step in &transaction.steps {
            match *step {
                Step::Read(value) if !effects.contains_key(&self.key_of(value)) => {
                    effects.insert(self.key_of(value), Effect { found: Some(value), left: None });
                }
                Step::Write(value) => {
                    let found = effects.get(&self.key_of(value)).and_then(|effect| effect.found);
                    effects.insert(self.key_of(value), Effect { found, left: Some(value) });
                }
                Step::Mismatch { expected, new } => {
                    let call = Call::CompareAndSet(self.bytes(expected), self.bytes(new).unwrap_or_default());
                    operations.push(self.to_operation(transaction, self.key_of(new), call, Answer::Swapped(false)));
                }
                Step::Listed(key) if !effects.contains_key(&key) => {
                    let call = Call::CompareAndSet(None, Vec::new());
                    operations.push(self.to_operation(transaction, key, call, Answer::Swapped(false)));
                }
                _ => {}
            }
        }

        for (key, effect) in effects.iter() {
            let (call, answer) = match (effect.found, effect.left) {
                (Some(found), None) => (Call::Get, Answer::Value(self.bytes(found))),
                (Some(found), Some(left)) if let Some(new) = self.bytes(left) => {
                    (Call::CompareAndSet(self.bytes(found), new), Answer::Swapped(true))
                }
                // No call deletes under a condition. The dependencies still judge that read.
                (_, Some(left)) => (self.write_call(left), Answer::Done),
                (None, None) => continue,
            };
            operations.push(self.to_operation(transaction, *key, call, answer));
        }
    }

    /// Returns each transaction as one operation, and apart from them those that had no effect.
    #[must_use]
    pub fn whole_operations(&self) -> (Vec<Operation>, Vec<Operation>) {
        let with_failure = |has_failed: bool| {
            let ids = (0..self.list.len()).filter(|id| (self.list[*id].outcome == Outcome::Aborted) == has_failed);
            ids.map(|id| self.whole_operation(id)).collect()
        };
        (with_failure(false), with_failure(true))
    }

    /// Returns a transaction as one operation. One with several steps has no key of its own.
    pub(super) fn whole_operation(&self, id: TransactionId) -> Operation {
        let transaction = &self.list[id];
        if transaction.is_swap {
            let mut operations = Vec::new();
            self.project_one(transaction, &mut operations);
            return operations.pop().expect("a compare-and-set has one key");
        }

        let mut calls = Vec::new();
        let mut reads = Vec::new();
        for step in &transaction.steps {
            let (key, call, answer) = self.step_as_call(step);
            if transaction.steps.len() == 1 {
                return self.to_operation(transaction, key, call, answer);
            }
            let name = &self.keys[key].name;
            calls.push((name.clone(), call));
            if let Answer::Value(value) = answer {
                reads.push((name.clone(), value));
            }
        }

        let answer = if reads.is_empty() { Answer::Done } else { Answer::Reads(reads) };
        let Transaction { process, asked, ended, outcome, .. } = *transaction;
        let answered = (outcome == Outcome::Committed).then_some((ended, answer));
        Operation { process, key: Vec::new(), call: Call::Transaction(calls), asked, answered }
    }

    fn step_as_call(&self, step: &Step) -> (KeyId, Call, Answer) {
        match *step {
            Step::Read(value) => (self.key_of(value), Call::Get, Answer::Value(self.bytes(value))),
            Step::ReadList(key, ref elements) => (key, Call::Get, Answer::Value(Some(self.list_text(elements)))),
            Step::Listed(key) => (key, Call::Get, Answer::Value(Some(b"some value".into()))),
            Step::ReadUnanswered(key) => (key, Call::Get, Answer::Done),
            Step::Write(value) => (self.key_of(value), self.write_call(value), Answer::Done),
            Step::Append(value) => {
                (self.key_of(value), Call::Append(self.bytes(value).unwrap_or_default()), Answer::Done)
            }
            Step::Mismatch { .. } => unreachable!("only a compare-and-set has this step"),
        }
    }

    /// Returns a list as a text such as `[1 2]`.
    fn list_text(&self, elements: &[ValueId]) -> Vec<u8> {
        let texts = Vec::from_iter(elements.iter().map(|value| self.values[*value].bytes.as_deref().unwrap_or(b"nil")));
        [b"[", &texts.join(&b' ')[..], b"]"].concat()
    }
}
