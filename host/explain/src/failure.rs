//! The account of a failure: the promise, the server that broke it, and the events that led there.
//!
//! Each line is a fact of the run. Rules choose the lines, and a line can be without influence on the failure. Only more runs show
//! which faults it [needs](FailureAccount::needed), and [when it became certain](FailureAccount::certain).
//!
//! | file | chooses the lines for |
//! |---|---|
//! | `chain` | all failures: faults, elections and output |
//! | `answers` | an answer that no order explains |
//! | `programs` | a program that ends or reports a wrong state, and a cluster that stops working |
//! | `raft` | a property of Raft |

mod answers;
mod chain;
mod programs;
mod raft;

pub(crate) use raft::concerns;

use crate::evidence::Evidence;
use crate::timeline::seconds;
use crate::view::EventRef;
use chain::Chain;
use raftbox_check::programs::{ELECTION_SAFETY, LIVENESS};
use raftbox_check::{Breach, BreachKind, LINEARIZABILITY, claim};
use raftbox_event::{Endpoint, Micros, SERVERS_MAX, printable};
use serde::{Deserialize, Serialize};
use std::fmt;

/// An event of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Line {
    /// Its number in the run.
    pub event: u64,
    /// Its time.
    #[serde(rename = "at_us")]
    pub at: Micros,
    /// A mark, as in the story.
    pub mark: char,
    /// The sentence.
    pub text: String,
}

impl Line {
    #[doc(hidden)]
    #[must_use]
    pub fn new(EventRef { event, at }: EventRef, mark: char, text: &str) -> Self {
        Self { event, at, mark, text: printable(text).into_owned() }
    }
}

/// The account of a failure. It prints as at most 14 lines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct FailureAccount {
    /// The violated property.
    pub property: String,
    /// Its promise.
    pub promise: String,
    /// The machine that showed the violation, if it is known.
    pub server: Option<String>,
    /// The violation.
    pub broken: String,
    /// The events that concern it, in order.
    pub chain: Vec<Line>,
    /// The faults without which a run has passed, if such runs were tried.
    pub needed: Option<String>,
    /// The events between which the failure became certain, if that was measured.
    pub certain: Option<String>,
}

impl FailureAccount {
    /// Returns the account of a violation, from the evidence for it.
    #[doc(hidden)]
    #[must_use]
    pub fn new(evidence: &Evidence, breach: &Breach) -> Self {
        let (mut chain, property) = (Chain::new(evidence, evidence.end), &*breach.property);
        let machines = Vec::from_iter(breach.machines().map(Endpoint::program));
        let mut server = evidence.last_machine.filter(|node| machines.contains(node)).or(machines.first().copied());
        let mut broken = breach.to_string();
        match (&breach.kind, server) {
            _ if property == LINEARIZABILITY
                && let Some(wrong) = answers::add(&mut chain) =>
            {
                (server, broken) = wrong;
            }
            (BreachKind::Exit { .. }, Some(node @ ..=SERVERS_MAX)) => programs::add_end(&mut chain, node),
            (BreachKind::Exit { .. } | BreachKind::Standstill, _) if evidence.has_programs => {
                programs::add_standstill(&mut chain);
            }
            (_, Some(_)) if evidence.has_programs && property != ELECTION_SAFETY => {
                programs::add_report(&mut chain, breach.entry, &machines);
            }
            _ => raft::add(&mut chain, breach.term, &machines),
        }
        // A cluster recovers as a whole, unless it is one node that never led again.
        let server = server.filter(|_| property != LIVENESS || machines.len() == 1 && breach.term.is_none());
        Self {
            property: property.to_owned(),
            promise: claim(property).to_owned(),
            server: server.map(|node| Endpoint::of_node(node).to_string()),
            broken: printable(&broken).into_owned(),
            chain: chain.finish(),
            needed: None,
            certain: None,
        }
    }

    /// Returns its lines. Each has a word or a time, a mark or a space, and a text.
    #[must_use]
    pub fn rows(&self) -> Vec<(String, char, String)> {
        let row = |word: &str, text: &str| (word.to_owned(), ' ', text.to_owned());
        let mut rows =
            vec![row("promise", &format!("{} ({})", self.promise, self.property)), row("broken", &self.broken)];
        rows.extend(self.chain.iter().map(|line| (seconds(line.at), line.mark, line.text.clone())));
        rows.push(row(
            "needed",
            self.needed.as_deref().unwrap_or("not tried; --shrink finds the faults that this failure needs"),
        ));
        rows.extend(self.certain.as_deref().map(|certain| row("certain", certain)));
        rows
    }
}

impl fmt::Display for FailureAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows().iter().try_for_each(|(word, mark, text)| writeln!(f, "{word:>10}  {mark} {text}"))
    }
}
