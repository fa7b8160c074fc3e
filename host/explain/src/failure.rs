//! Explains a failure in at most nine lines: the promise, the server that broke it, and the events that led there.
//!
//! Each kind of violation has its own rules. These choose lines from the [`Evidence`], the most important
//! one first. A line is marked as the wrong step only if it breaks a rule by itself, or if a crash after it lost acknowledged data.
//!
//! The caller adds the parts that need more runs: the places in the source, the faults that the failure
//! [needs](FailureAccount::needed), and [when it became certain](FailureAccount::certain).
//!
//! | file | contents |
//! |---|---|
//! | `account` | the account as data |
//! | `chain` | the lines so far, and the searches that several rules share |
//! | `answers` | the rules for an answer that no order explains |
//! | `losses` | those for an acknowledged write that a crash has lost |
//! | `reads` | the damaged files that a server has read |
//! | `snapshots` | the way of a snapshot from the server that took it |
//! | `exits` | those for a server that ends |
//! | `facts` | those for a rule of Raft that the facts of a program show |
//! | `server_output` | those for servers that report a wrong state |
//! | `standstill` | those for programs that make no progress |
//! | `waits` | the goroutines and threads that wait during a standstill |
//! | `members` | the last changes of the members, and the versions of the servers |
//! | `quotation` | the part of a program's line that is quoted |
//! | `source` | the places in the source |
//! | `lanes` | the spans and the messages around the lines |
//! | `brief` | its rows for one screen |
//! | `text`, `picture` | an account as text, and as SVG |

mod account;
mod answers;
mod brief;
mod chain;
mod exits;
mod facts;
mod lanes;
mod losses;
mod members;
mod picture;
mod quotation;
mod reads;
mod server_output;
mod snapshots;
mod source;
mod standstill;
mod text;
mod waits;

pub use crate::account_line::Line;
pub use account::{FailureAccount, LabHints};
#[doc(hidden)]
pub use {
    crate::account_line::{Lane, Source, WRONG},
    brief::{BriefRow, RowKind},
    picture::{PICTURE_MARK, PICTURE_WIDTH},
    source::WantedStacks,
    text::REPORT_MARK,
};

use crate::evidence::{Evidence, Output};
use chain::{Chain, quoted};
use raftbox_check::programs::{ELECTION_SAFETY, LIVENESS, MEMBER_CATCHES_UP, MEMBERS_AGREE};
use raftbox_check::{Breach, BreachKind, Caveat, LINEARIZABILITY, claim};
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX, printable};

impl FailureAccount {
    /// Returns the account of a violation, from the evidence for it.
    #[doc(hidden)]
    #[must_use]
    pub fn new(evidence: &Evidence, breach: &Breach) -> Self {
        let property = &*breach.property;
        // A node is not to blame for a step if the run has broken one of its assumptions.
        let is_excused = breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)));
        let mut chain = Chain::new(evidence, breach.is_wrong_step && !is_excused);
        let machines = Vec::from_iter(breach.machines().map(Endpoint::program));
        // Of several machines, the one that acted last has shown the violation.
        let mut server = match evidence.last_machine {
            Some(last) if machines.contains(&last) => Some(last),
            _ => machines.first().copied(),
        };

        // The rule for file names gets a row of its own, because a trial can show that it does not matter.
        let mut plain = breach.clone();
        plain.caveats.retain(|caveat| *caveat != Caveat::PosixNames);
        let is_posix = breach.caveats.contains(&Caveat::PosixNames);
        let mut broken = plain.to_string();
        let mut headline = breach.sentence.clone();

        members::add(&mut chain, &machines);
        if property == LINEARIZABILITY
            && let Some(wrong) = answers::add(&mut chain)
        {
            server = wrong.server;
            headline.clone_from(&wrong.sentence);
            broken = wrong.sentence;
        } else {
            add_lines(&mut chain, breach, server);
        }
        // A cluster recovers as a whole, unless it is one node that never led again.
        if property == LIVENESS && (machines.len() != 1 || breach.term.is_some()) {
            server = None;
        }
        chain.blame(server);
        let Chain { mut lines, suspect, spans, samples, hint, .. } = chain;
        lines.sort_by_key(|line| line.event);
        Self {
            server: server.map(|node| Endpoint::of_node(node).to_string()),
            broken: printable(&broken).into_owned(),
            headline: printable(&headline).into_owned(),
            faults: evidence.faults_at(breach),
            disk: is_posix.then(|| "this run has disk.names = \"posix\"; \"ext4\" was not tried".into()),
            spans,
            samples,
            hint: hint.map(str::to_owned),
            suspect,
            has_programs: evidence.has_programs,
            ..Self::of_lines(breach.clone(), claim(property), lines, None)
        }
    }
}

/// Adds the lines by the rules for this kind of violation. `server` has shown it.
fn add_lines(chain: &mut Chain<'_>, breach: &Breach, server: Option<NodeId>) {
    if let (BreachKind::Exit { .. }, Some(node @ ..=SERVERS_MAX)) = (&breach.kind, server) {
        return exits::add(chain, node);
    }
    if let (BreachKind::Exit { .. }, Some(client)) = (&breach.kind, server) {
        exits::add_client(chain, client);
    }
    if !chain.evidence.has_programs {
        return add_trail(chain);
    }
    if breach.is_of_facts() {
        return facts::add(chain, breach);
    }
    match (&*breach.property, server) {
        (MEMBER_CATCHES_UP, Some(node)) => standstill::add(chain, breach, Some(node)),
        (MEMBERS_AGREE, Some(node)) => members::add_list(chain, node),
        (ELECTION_SAFETY, _) if let Some(term) = breach.term => server_output::add_elections(chain, term),
        (_, Some(node)) if breach.kind == BreachKind::Rule => server_output::add(chain, breach, node),
        _ => standstill::add(chain, breach, None),
    }
}

/// Adds the turns of guests, and the last line that the turn of the violation has logged.
fn add_trail(chain: &mut Chain<'_>) {
    let causal_turns = &chain.evidence.causal_turns;
    let Some(turn) = &causal_turns.last else { return chain.add(causal_turns.lines.clone()) };
    chain.show(turn.node, turn.line.clone());
    chain.add(causal_turns.lines.clone());
    // The lines at the event of a trap have its reason, which the violation has too.
    let is_beside = |Output { moment, .. }: &&Output| moment.at == turn.line.at && moment.event != turn.line.event;
    chain.add(chain.output(turn.node, &turn.events).rfind(is_beside).map(quoted));
}
