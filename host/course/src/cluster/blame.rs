//! Turns a violation in a student's Raft into an *account*: the explanation that the student reads.
//!
//! The other files of `cluster` check each step of a server, and call a method `fail…` here if it breaks a rule. The
//! *journal* has a *line* of text for each earlier step, and the checker passes the lines that prove the violation as
//! *evidence*. An account has:
//!
//! - the rule, and the `place` in the student's code at which it shows,
//! - a few lines that lead to it,
//! - a *suspect*, if an earlier step is the probable cause,
//! - a built-in lesson to read.
//!
//! Some rules are checked by raftbox's general *judge* of Raft, which reads the *notes* about state in the journal.

use super::LabCluster;
use super::server::SnapshotStep;
use crate::journal::{JournalLine, LineKind};
use crate::panics::StackFrame;
use crate::record::SourcePlace;
use crate::rules::{self, APPLYING, DURABLE_TERM, HAS_VOTES, KEEPS, LabRule, Level, ONE_VOTE, PANIC};
use raftbox_check::Breach;
use raftbox_event::NodeId;
use raftbox_explain::failure::{FailureAccount, LabHints};

/// The most calls of a panic's stack that an account names.
const PANIC_FRAMES_MAX: usize = 3;

impl LabCluster {
    /// Reports that the server's present step, at `place`, breaks a rule. `evidence` has the earlier lines that prove
    /// it.
    pub(super) fn fail(
        &mut self,
        rule: LabRule,
        id: NodeId,
        place: &SourcePlace,
        violation: String,
        evidence: &[JournalLine],
    ) {
        self.report_breach(rule, id, place, Breach::new(rule.name, self.journal.last_event(), violation), evidence);
    }

    /// Like `fail`, but for a violation that depends on raftbox's guess whether the student counts entries from 0 or 1.
    /// Until that guess is confirmed, this switches the rules on logs off, and reports no violation.
    pub(super) fn fail_on_indexes(
        &mut self,
        rule: LabRule,
        id: NodeId,
        place: &SourcePlace,
        violation: String,
        evidence: &[JournalLine],
    ) {
        if self.numbering.is_confirmed {
            self.fail(rule, id, place, violation, evidence);
        } else {
            self.lower_level(Level::Votes, &format!("the first entries do not fit figure 2: {violation}"));
        }
    }

    /// Reports a violation that the judge has found in the notes of the server's present step.
    pub(super) fn fail_if_judge_objects(&mut self, id: NodeId, place: &SourcePlace, evidence: &[JournalLine]) {
        for rule in rules::CHECKED_BY_JUDGE {
            if let Some(breach) = self.journal.judge.breach_of(rule.name).cloned() {
                // A step has several notes, and the account ends with the last one. The rule names the section of the
                // paper.
                let last = self.journal.last_event();
                let breach = Breach { event: last.number(), at: last.at, section: None, ..breach };
                self.report_breach(rule, id, place, breach, evidence);
            }
        }
    }

    /// A goroutine of a server has panicked in these calls, the innermost first.
    pub(crate) fn on_panic(&mut self, id: NodeId, message: &str, calls: &[StackFrame]) {
        let mut requests = self.server(id).handlers.values().rev().map(|handler| &handler.request);
        let text = match requests.find(|request| calls.iter().any(|call| call.function == request.method)) {
            Some(request) => {
                format!("S{} → S{id} {}: the handler panics", request.from, request.text(self.level == Level::Logs))
            }
            None => format!("S{id} panics"),
        };

        // Go takes time to print the stack, so the line has the time of the last event.
        self.journal.add_line_at(self.journal.last_event(), LineKind::Step, Some(id), &text);

        // A snapshot shifts the indexes of a log, which is a common cause of a panic.
        let evidence = Vec::from_iter(self.server(id).snapshots().map(|snapshot| snapshot.line.clone()));
        let place = Vec::from_iter(calls.iter().take(PANIC_FRAMES_MAX).map(|call| &*call.place)).join(" ← ");
        self.fail(PANIC, id, &place.into(), format!("S{id} ends with {message}"), &evidence);
    }

    /// Records a violation, if it is the first one and its rule is on.
    fn report_breach(
        &mut self,
        rule: LabRule,
        id: NodeId,
        place: &SourcePlace,
        breach: Breach,
        evidence: &[JournalLine],
    ) {
        if self.finding.is_none() && self.is_rule_on(&rule) {
            self.finding = Some(self.account(rule, id, place, breach, evidence));
        }
    }

    /// Returns the account of a violation that shows in the server's last line.
    pub(super) fn account(
        &self,
        rule: LabRule,
        id: NodeId,
        place: &SourcePlace,
        breach: Breach,
        evidence: &[JournalLine],
    ) -> FailureAccount {
        // A lost entry or a wrong command shows long after its cause, so an earlier suspicious step belongs to the
        // account.
        let suspicious = match rule {
            KEEPS | APPLYING => self.journal.suspicious_step(id, evidence),
            _ => None,
        };
        // These rules are about saved state, so a restart explains how the server has lost it.
        let restart = match rule {
            KEEPS | ONE_VOTE | DURABLE_TERM => self.journal.restart_after(id, evidence),
            _ => None,
        };
        // Of two suspects the earlier one counts, because the later one can be its result.
        let suspect_in_evidence = evidence.iter().find(|line| line.is_suspect);
        let suspect = suspicious.into_iter().chain(suspect_in_evidence).min_by_key(|line| line.number);

        let mut lines = Vec::new();
        if let Some(mut last) = self.journal.last_line(id).cloned() {
            // A server that has lost its vote in a restart follows the rules when it votes again. So that step is
            // marked as a consequence, and not as the mistake.
            last.line =
                last.line.marked_as_violation(rules::BROKEN_BY_VISIBLE_STEP.contains(&rule) && restart.is_none());
            lines.push(last);
        }
        lines.extend(restart.into_iter().chain(suspicious).chain(evidence).cloned());

        let lesson = if rule == ONE_VOTE && restart.is_none() {
            // The rule's own lesson is about a crash.
            HAS_VOTES.lesson
        } else {
            self.lesson(rule, id, suspect, evidence)
        };
        let suspect_place = suspect.and_then(|line| line.place.as_deref()).unwrap_or_default();
        let hints = LabHints::new(place, suspect_place, lesson);
        FailureAccount::of_lines(breach.by(id), rule.text, self.journal.choose_lines(id, &lines), Some(hints))
    }

    /// Returns the lesson about the probable cause, or else the one about the rule.
    fn lesson(
        &self,
        rule: LabRule,
        id: NodeId,
        suspect: Option<&JournalLine>,
        evidence: &[JournalLine],
    ) -> &'static str {
        let server = self.server(id);
        if let Some(suspect) = suspect
            && server.snapshots().flat_map(SnapshotStep::lines).any(|line| line.number == suspect.number)
        {
            return "snapshot-race";
        }
        if rule != APPLYING {
            return rule.lesson;
        }
        if let Some(snapshot) = &server.service.last_snapshot
            && evidence.iter().any(|line| line.number == snapshot.number)
        {
            return "snapshot-race";
        }
        if server.service.got_wrong_message { "log-replication" } else { rule.lesson }
    }
}
