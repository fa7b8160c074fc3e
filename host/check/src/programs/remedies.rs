//! Lists the properties that a cluster of programs has not switched on, each with the things that it lacks for that.
//!
//! A result prints such a *remedy* after the word "add". It must name nothing that the cluster has, so it follows from
//! the clients, the log rules, and the lines of this run.

use super::{ELECTION_SAFETY, HISTORY, ISOLATION, LIVENESS, MACHINE_LIMITS, MEMBER_CATCHES_UP, Programs};
use crate::{LINEARIZABILITY, Ruling, state_machine_safety, term_monotonic};
use raftbox_observe::logs::progress::{APPLIED, TERM};

const LEADER: &str = "leader";

/// The most important rules that only *facts* can show: the lines in which a server reports the steps of its Raft.
const RULES_NEEDING_FACTS: [&str; 3] = ["election-restriction", "saved-before-reply", "commit-rule"];

/// Joins the things that a property lacks.
fn both(first: Option<String>, second: Option<String>) -> Option<String> {
    first.into_iter().chain(second).reduce(|first, second| format!("{first} and {second}"))
}

impl Programs {
    /// The properties that a cluster of several servers lacks among its `rulings`, each with what switches it on.
    pub(crate) fn disabled_properties(&self, rulings: &[Ruling]) -> Vec<(&'static str, String)> {
        // Such a run can lack a ruling that its file has switched on.
        if rulings.iter().any(|ruling| ruling.property == MACHINE_LIMITS) {
            return Vec::new();
        }

        let has_several_servers = self.groups.server_groups.len() > 1;
        let is_off = |property: &str| has_several_servers && rulings.iter().all(|ruling| ruling.property != property);
        let facts = self.judged_facts();

        let has_several_groups = self.leaders.logs.has_several_groups();
        let terms_of_leaders = if has_several_groups { " with {term} and {group}" } else { " with {term}" };
        let mut disabled = vec![
            (ELECTION_SAFETY, self.missing_rule(LEADER, terms_of_leaders)),
            (term_monotonic::NAME, self.missing_rule(TERM, "")),
            (state_machine_safety::NAME, self.missing_rule(APPLIED, " with {hash}")),
            (MEMBER_CATCHES_UP, self.remedy_for_catching_up()),
            (LIVENESS, self.remedy_for_liveness()),
            (LINEARIZABILITY, self.remedy_for_history().to_owned()),
        ];
        // With one of these rulings, the clients have printed a history.
        if !is_off(ISOLATION) || !is_off(HISTORY) {
            disabled.retain(|(property, _)| *property != LINEARIZABILITY);
        }
        let is_listed_by_facts = |property| facts.disabled_rules.iter().any(|(listed, _)| *listed == property);
        disabled.retain(|(property, _)| is_off(property) && !is_listed_by_facts(*property));

        let is_raft_without_facts =
            self.leaders.has_roles && facts.rulings.is_empty() && facts.disabled_rules.is_empty();
        for rule in RULES_NEEDING_FACTS {
            if is_raft_without_facts && is_off(rule) {
                disabled.push((rule, "facts, as in docs/reference/taps.md".into()));
            }
        }

        disabled.extend(facts.disabled_rules.iter().cloned());
        disabled
    }

    /// Names a log rule with its `placeholders`, or only its line if the file has the rule.
    fn missing_rule(&self, key: &str, placeholders: &str) -> String {
        if self.unmatched_log_rules().any(|unmatched| unmatched == key) {
            format!("a line that matches `log.{key}`")
        } else {
            format!("`log.{key}`{placeholders}")
        }
    }

    /// Names the thing that a run lacks to have a time for its recovery.
    fn missing_for_recovery(&self) -> Option<String> {
        if self.settle_window.is_some() {
            return None;
        }
        Some(if self.clients.exist { "a run without actions by hand" } else { "a client" }.into())
    }

    fn remedy_for_catching_up(&self) -> String {
        let has_source = self.raft_nodes.has_tap() || !self.replicas.progress.goal().is_empty();
        let rule = self.missing_rule(APPLIED, "");
        both(self.missing_for_recovery(), (!has_source).then(|| rule.clone())).unwrap_or(rule)
    }

    fn remedy_for_liveness(&self) -> String {
        let rule = (!self.leaders.has_roles).then(|| self.missing_rule(LEADER, ""));
        both(self.missing_for_recovery(), rule).unwrap_or_else(|| "requests after the faults".into())
    }

    fn remedy_for_history(&self) -> &'static str {
        if !self.clients.exist {
            "a client"
        } else if self.clients.is_built_in {
            "a `workload` that reads and writes"
        } else {
            "a history to the output of your client"
        }
    }
}
