//! Switches off the rules that raftbox cannot check in a student's Raft, so that an unusual but correct one never
//! fails.
//!
//! The *watcher* sees only RPCs, and guesses the [`Meaning`] of their fields from the names. If no field of a reply
//! looks like `success`, for example, it cannot follow the logs. It then lowers its [`Level`], from logs to votes,
//! terms or nothing. [`ApplyChecks`] does the same for the messages on `applyCh`. The report names each rule that is
//! off, with the reason.
//!
//! A [`LabShape`] says which fields a message type has, and a [`LabMessage`] has their values.

use super::LabCluster;
use super::progress::LONG_WAIT;
use super::rpcs::RpcKind;
use crate::fields::{LabMessage, LabShape, Meaning, Names};
use crate::report::RulesOff;
use crate::rules::{APPLYING, ApplyChecks, LabRule, Level};
use raftbox_event::{Micros, NodeId};

impl LabCluster {
    /// Whether a rule is on.
    pub(super) fn is_rule_on(&self, rule: &LabRule) -> bool {
        rule.needs <= self.level && (*rule != APPLYING || self.apply_checks > ApplyChecks::Nothing)
    }

    /// Switches off the rules above a level.
    pub(super) fn lower_level(&mut self, level: Level, why: &str) {
        if level >= self.level {
            return;
        }
        let rules = match level {
            Level::Nothing => "all rules",
            Level::Terms => "the rules on votes and logs",
            Level::Votes | Level::Logs => "the rules on logs",
        };
        self.rules_off.insert(RulesOff::several(rules, why));
        self.level = level;
        self.journal.judge.set_sight(level.sight());
    }

    /// Reports that one check of logs is off, unless all of them are.
    fn skip_check(&mut self, check: &str, why: &str) {
        if self.level == Level::Logs {
            self.rules_off.insert(RulesOff::one(check, why));
        }
    }

    /// Switches off some or all checks of `applyCh`.
    pub(super) fn lower_apply_checks(&mut self, checks: ApplyChecks, why: &str) {
        if checks < self.apply_checks {
            let check =
                if checks == ApplyChecks::Nothing { APPLYING.name } else { "the check of the order on applyCh" };
            self.skip_check(check, why);
            self.apply_checks = checks;
        }
    }

    /// Calls `switch_off` with the reason, if a message lacks a field.
    pub(super) fn require_field(
        &mut self,
        shape: &LabShape,
        meaning: Meaning,
        switch_off: impl FnOnce(&mut Self, &str),
    ) {
        if shape.has(meaning) {
            return;
        }
        let is_new = self.missing_fields.insert((shape.name.clone(), meaning));
        if !is_new {
            return;
        }

        let key = meaning.key();
        let form = if matches!(meaning, Meaning::Success | Meaning::VoteGranted) { "FIELD == VALUE" } else { "FIELD" };
        let why =
            format!("{} has no known field for {key}; name it in {}: {key} = \"{form}\"", shape.name, Names::FILE);

        let reported = self.rules_off.len();
        switch_off(self, &why);
        // If its rules were off already, the report still names the field. So one run shows all fields that need a
        // name.
        if self.rules_off.len() == reported {
            self.rules_off.insert(RulesOff::one(&format!("the check of {key} in {}", shape.name), &why));
        }
    }

    /// Switches off the rules above a level, if a message lacks one of these fields.
    pub(super) fn require_fields(&mut self, shape: &LabShape, level: Level, meanings: &[Meaning]) {
        for meaning in meanings {
            self.require_field(shape, *meaning, |cluster, why| cluster.lower_level(level, why));
        }
    }

    /// Reports that one check is off, if a message lacks its field.
    pub(super) fn require_for_check(&mut self, shape: &LabShape, meaning: Meaning, check: &str) {
        self.require_field(shape, meaning, |cluster, why| cluster.skip_check(check, why));
    }

    /// Switches off rules if a request does not look like figure 2.
    pub(super) fn require_request(&mut self, kind: RpcKind, method: &str, shape: &LabShape, message: &LabMessage) {
        if kind != RpcKind::Other {
            self.require_fields(shape, Level::Nothing, &[Meaning::Term]);
        }
        if kind == RpcKind::Vote {
            self.require_fields(shape, Level::Votes, &[Meaning::LastLogIndex, Meaning::LastLogTerm]);
            if message.unsigned(Meaning::Term) == 0 && self.logs.leaders.is_empty() {
                self.lower_level(Level::Nothing, "the first election is not for a term above 0");
            }
        }

        // Some Rafts have a separate RPC for heartbeats, without the fields of the log.
        let has_log = shape.has(Meaning::PrevLogIndex) || shape.has(Meaning::Entries);
        if kind == RpcKind::Append && (has_log || !shape.name.to_lowercase().contains("beat")) {
            let log_fields = [Meaning::PrevLogIndex, Meaning::PrevLogTerm, Meaning::Entries, Meaning::EntryTerm];
            self.require_fields(shape, Level::Votes, &log_fields);
            self.require_for_check(shape, Meaning::LeaderCommit, "the check of commit indexes in requests");
            self.require_for_check(shape, Meaning::EntryCommand, "the comparison of commands");
        }

        if kind != RpcKind::Append && !message.entries.is_empty() {
            self.lower_level(Level::Votes, &format!("{method} has entries, but no known field for prev_log_index"));
        }
        if message.has_bytes && !message.entries.is_empty() {
            self.lower_level(
                Level::Votes,
                &format!("{method} has a snapshot, so the indexes of its entries are unknown"),
            );
        }
    }

    /// Switches off all rules, because the watcher cannot see the handler of a request that can change a server.
    pub(super) fn give_up_on_unseen_handler(&mut self, method: &str) {
        self.lower_level(
            Level::Nothing,
            &format!("the handler of {method} is no method of the value that Make returns"),
        );
    }

    /// A server has the `applyCh` of another one, or of its own earlier boot. So the sender of a message is unknown.
    pub(crate) fn on_shared_channel(&mut self) {
        self.lower_apply_checks(ApplyChecks::Nothing, "two calls of Make got the same applyCh");
    }

    /// Handles a call by a server after its cluster has seemed to end with a `Kill`.
    ///
    /// The cleanup after a test kills all servers at once. If this server lives on, that `Kill` was no cleanup, and the
    /// watcher has missed the rest of the test. So this switches off all rules.
    pub(crate) fn on_call_after_end(&mut self, now: Micros, id: NodeId) {
        let Some((killed, at)) = self.ended_by else { return };
        if self.server(id).is_up && !self.server(id).is_killed && now > at + LONG_WAIT {
            self.ended_by = None;
            let why = format!("S{killed} got Kill without Network.DeleteServer, and other servers went on");
            self.lower_level(Level::Nothing, &why);
        }
    }
}
