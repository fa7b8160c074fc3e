//! Explains a failure: the promise, the server that broke it, and at most nine events that led there.
//!
//! That explanation is a [`FailureAccount`]. Each of the events is a *line*, and together they are the *chain*. The
//! printed text has further rows, which `failure/text.rs` adds.
//!
//! An account starts from a [`Breach`], the violation of a property as a checker reports it. Each kind of violation has
//! its own rules. These choose lines from the [`Evidence`], the most important one first. This file picks the rules,
//! and assembles the result.
//!
//! A line is marked as the *wrong step* only if it breaks a rule by itself, or if a crash after it lost acknowledged
//! data. Otherwise the line that shows the violation is the *harm*.
//!
//! Most rules are for *programs*, ordinary servers on the simulated Linux. *Guests*, the Raft modules for raftbox's own
//! interface, report each step. So their evidence already has the *turns* that caused the violation, each one input of
//! a node with the node's reaction.
//!
//! The caller adds the parts that need more runs: the places in the source, the faults that the failure
//! [needs](FailureAccount::needed), and [when it became certain](FailureAccount::certain).
//!
//! | file | contents |
//! |---|---|
//! | `account` | the account as data |
//! | `chain` | the lines so far, and the searches that several rules share |
//! | `answers` | the rules for an answer that no order explains |
//! | `transactions` | those for an anomaly of transactions |
//! | `losses` | those for an acknowledged write that a crash has lost |
//! | `reads` | the damaged files that a server has read |
//! | `snapshots` | the origin of a server's state: its restart, or a snapshot and the server that took it |
//! | `exits` | those for a server that ends |
//! | `client_exit` | those for a client that ends with a failure |
//! | `facts` | those for a rule of Raft that the facts of a program show |
//! | `server_output` | those for servers that report a wrong state |
//! | `standstill` | those for programs that make no progress |
//! | `repeated_errors` | the errors that servers print again and again during a standstill |
//! | `waits` | the goroutines and threads that wait during a standstill |
//! | `members` | the last changes of the members, and the versions of the servers |
//! | `levers` | the steps that raftbox has asked for |
//! | `quotation` | the part of a program's line that is quoted |
//! | `source` | the places in the source |
//! | `debugger` | the moments of the lines, and the first question for the debugger |
//! | `lanes` | the spans and the messages around the lines |
//! | `saved` | an account in a run file |
//! | `brief` | its rows for one screen |
//! | `text`, `markdown`, `picture` | an account for the terminal, as a report, and as SVG |

mod account;
mod answers;
mod brief;
mod chain;
mod client_exit;
mod debugger;
mod exits;
mod facts;
mod lanes;
mod levers;
mod losses;
mod markdown;
mod members;
mod picture;
mod quotation;
mod reads;
mod repeated_errors;
mod saved;
mod server_output;
mod snapshots;
mod source;
mod standstill;
mod text;
mod transactions;
mod waits;

pub use crate::account_line::Line;
pub use account::{FailureAccount, LabHints, ValuePath};
pub use saved::SavedAccount;
pub use {
    crate::account_line::{Lane, Source, WRONG},
    account::NamedDuty,
    brief::{BriefRow, RowKind},
    markdown::REPORT_MARK,
    picture::{PICTURE_MARK, PICTURE_WIDTH},
    source::WantedStacks,
};

use crate::evidence::Evidence;
use chain::{Chain, quote_output};
use raftbox_check::programs::{ELECTION_SAFETY, ISOLATION, LIVENESS, MEMBER_CATCHES_UP, MEMBERS_AGREE};
use raftbox_check::{Breach, BreachKind, Caveat, claim, is_about_answers};
use raftbox_event::{Endpoint, NodeId, is_server, printable};

impl FailureAccount {
    /// Returns the account of a violation, from the evidence for it.
    #[must_use]
    pub fn new(evidence: &Evidence, breach: &Breach) -> Self {
        let property = &*breach.property;
        let machines: Vec<NodeId> = breach.machines().map(Endpoint::program).collect();

        // A node is not to blame for a step if the run has broken one of its assumptions.
        let is_excused = breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)));
        let mut chain = Chain::new(evidence, breach.is_wrong_step && !is_excused);

        // Of several machines, the one that acted last has shown the violation.
        let mut server = match evidence.last_machine {
            Some(last) if machines.contains(&last) => Some(last),
            _ => machines.first().copied(),
        };

        // `PosixNames` says that a crash can have lost file names that ext4 keeps. That caveat gets a row of its own,
        // because a later run with ext4 can show that it does not matter.
        let mut disk = None;
        let mut without_names_caveat = breach.clone();
        if breach.caveats.contains(&Caveat::PosixNames) {
            disk = Some("this run has disk.names = \"posix\"; \"ext4\" was not tried".into());
            without_names_caveat.caveats.retain(|caveat| *caveat != Caveat::PosixNames);
        }
        let mut broken = without_names_caveat.to_string();
        let mut headline = breach.sentence.clone();

        members::add_last_changes(&mut chain, &machines);
        if is_about_answers(property)
            && let Some(wrong_answer) = transactions::explain(&mut chain).or_else(|| answers::explain(&mut chain))
        {
            // The checker sees only the clients' history. This sentence also names the server.
            server = wrong_answer.server;
            headline.clone_from(&wrong_answer.sentence);
            broken = wrong_answer.sentence;
        } else {
            explain_by_kind(&mut chain, breach, server);
        }

        // Liveness is a property of the whole cluster. So name a server only if the violation names that one alone, and
        // no term.
        if property == LIVENESS && (machines.len() != 1 || breach.term.is_some()) {
            server = None;
        }
        chain.blame(server);
        let asked = levers::mark_asked_steps(&mut chain, evidence.stalls_work_at(breach));

        let false_reply = answers::write_with_false_reply(evidence).filter(|_| is_about_answers(property));

        // The lines were chosen by their importance, but are read in the order of time.
        let Chain { mut lines, suspect, spans, samples, hint, age_of_loss, .. } = chain;
        lines.sort_by_key(|line| line.event);
        Self {
            server: server.map(|node| Endpoint::of_node(node).to_string()),
            broken: printable(&broken).into_owned(),
            headline: printable(&headline).into_owned(),
            faults: evidence.faults_at(breach),
            moves: evidence.moves_at(breach),
            disk,
            age: age_of_loss.and_then(losses::remark_on_age),
            spans,
            samples,
            asked,
            hint,
            false_reply: false_reply.map(|write| write.last_event().number()),
            may_pass_with_stale_reads: answers::may_pass_with_stale_reads(evidence, breach),
            suspect,
            crashes_in_turns: evidence.crashes_in_turns(),
            has_programs: evidence.has_programs,
            duty: evidence.missed_duty.map(NamedDuty::from),
            anomaly: evidence.anomaly.as_ref().filter(|_| property == ISOLATION).map(Into::into),
            ..Self::of_lines(breach.clone(), claim(property), lines, None)
        }
    }
}

/// Adds the lines by the rules for this kind of violation. `machine` has shown it.
fn explain_by_kind(chain: &mut Chain<'_>, breach: &Breach, machine: Option<NodeId>) {
    if let (BreachKind::Exit { .. }, Some(node)) = (&breach.kind, machine) {
        if is_server(node) {
            return exits::explain_server_exit(chain, node);
        }
        if client_exit::explain(chain, node) == client_exit::Reason::Own {
            return;
        }
    }

    if !chain.evidence.has_programs {
        return add_guest_turns(chain);
    }
    if breach.is_from_facts() {
        return facts::explain(chain, breach);
    }
    match (&*breach.property, machine) {
        (MEMBER_CATCHES_UP, Some(node)) => standstill::explain(chain, breach, Some(node)),
        (MEMBERS_AGREE, Some(node)) => members::explain_wrong_list(chain, node),
        (ELECTION_SAFETY, _) if let Some(term) = breach.term => server_output::explain_two_leaders(chain, term),
        (_, Some(node)) if breach.kind == BreachKind::Rule => server_output::explain(chain, breach, node),
        _ => standstill::explain(chain, breach, None),
    }
}

/// Adds the turns of guests, and the last line that the turn of the violation has logged.
fn add_guest_turns(chain: &mut Chain<'_>) {
    let causal_turns = &chain.evidence.causal_turns;
    let Some(turn) = &causal_turns.violating_turn else {
        chain.add(causal_turns.lines.clone());
        return;
    };
    chain.add_violating_step(turn.node, turn.line.clone());
    chain.add(causal_turns.lines.clone());

    // The lines at the event of a trap are skipped: they have its reason, which the violation has too.
    let last_logged = chain
        .output(turn.node, &turn.events)
        .rfind(|logged| logged.moment.at == turn.line.at && logged.moment.event != turn.line.event);
    chain.add(last_logged.map(quote_output));
}
