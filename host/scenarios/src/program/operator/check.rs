//! Finds the mistakes in the table `[operator]`, and in the keys and steps that need it.
//!
//! The *operator* plays the administrator of real servers. The file gives it a request for each change of members, such
//! as `add = "POST /members/{node}"`. Each check returns its first mistake, with the path of the wrong key. The methods
//! of [`Operator`] give that path within their table.

use super::{Operator, Replacement};
use crate::mistake::{Checked, describe_unknown, wrong_key};
use crate::program::client::has_path;
use crate::program::placeholder::{self, JOINS, MEMBERS, NODES, PEER};
use crate::step::Task;
use crate::{Program, Protocol, Scenario};
use raftbox_event::units::Span;
use raftbox_event::{Change, NodeId, Standing};
use raftbox_observe::roster::change_to;

/// The shortest `timeout`: 1 ms.
const TIMEOUT_MIN: Span = Span(1_000);

const NO_UPGRADE: &str = "an upgrade needs the new program: a table [[program.other]] with upgrade = true";

impl Scenario {
    /// Checks the first members, the upgrade and the operator.
    pub(in crate::program) fn check_operator(&self) -> Checked {
        self.check_learner_count()?;
        self.check_upgrade()?;
        let Some(operator) = &self.operator else { return Ok(()) };

        // Without a program of its own, the operator sends its requests through the built-in client.
        if operator.program.is_none() {
            if self.client.as_ref().is_none_or(|client| client.protocol.is_none()) {
                let what = "without a built-in client, the operator needs `program`, such as \
                            { protocol = \"http\", port = 7000 }";
                return wrong_key("operator", what);
            }
            if self.built_in_clients().all(Program::is_adapter) {
                let what = "beside an adapter, the operator needs `program`, such as { go = \"./ctl\" }";
                return wrong_key("operator", what);
            }
        }

        operator
            .check_texts(self)
            .and_then(|()| operator.check_change_keys(self))
            .and_then(|()| operator.check_list_keys(self))
            .and_then(|()| operator.check_replacements(self))
            .and_then(|()| operator.check_limits(self))
            .map_err(|mistake| mistake.in_table("operator"))
    }

    /// Checks that the first learners leave enough machines for the voters.
    fn check_learner_count(&self) -> Checked {
        let Some(learners) = self.learners else { return Ok(()) };
        let machines = self.main_group().len();
        let voters = self.voters.unwrap_or(1);
        if voters.saturating_add(learners) > machines {
            let most = machines.saturating_sub(voters);
            let what = format!("learners is {learners}; expected at most {most}, the machines that do not vote");
            return wrong_key("learners", what);
        }
        Ok(())
    }

    /// Checks that at most one program is the target of upgrades, and that the fault `upgrade` has one.
    fn check_upgrade(&self) -> Checked {
        let mut targets = self.programs().filter(|(_, program)| program.upgrade);
        if targets.next().is_none() && self.faults.upgrade.is_some() {
            return wrong_key("faults.upgrade", NO_UPGRADE);
        }
        match targets.next() {
            Some((table, _)) => wrong_key(format!("{table}.upgrade"), "only one program can have upgrade = true"),
            None => Ok(()),
        }
    }

    /// Checks that the operator has the request that makes these servers voters or learners, or removes them.
    pub(crate) fn check_change(&self, nodes: &[NodeId], standing: Standing) -> Result<(), String> {
        if let Some(node) = nodes.iter().find(|node| !self.main_group().has(**node)) {
            return Err(format!("S{node} is not in the Raft group of [program]"));
        }

        let has_request = |operator: &Operator| match standing {
            Standing::Voter if operator.adds_voters() => true,
            Standing::Learner if operator.can(Change::AddLearner) => true,
            _ => operator.can(change_to(standing)),
        };
        if nodes.is_empty() || self.operator.as_ref().is_some_and(has_request) {
            return Ok(());
        }

        let keys = match standing {
            Standing::Voter => "`add` or `promote`",
            Standing::Learner => "`add_learner` or `demote`",
            Standing::Spare | Standing::Removed => "`remove`",
        };
        Err(format!("this change of members needs {keys} in a table [operator]"))
    }

    /// Checks that the operator can perform a task.
    pub(crate) fn check_task(&self, task: &Task) -> Result<(), String> {
        let operator = self.operator.as_ref();
        match task {
            Task::Upgrade(..) if self.upgrade_program().is_some() => Ok(()),
            Task::Upgrade(..) => Err(NO_UPGRADE.into()),
            Task::Retire(_) if operator.is_some_and(|operator| operator.can(Change::Remove)) => Ok(()),
            Task::Retire(_) => Err("this step needs `remove` in a table [operator]".into()),
            Task::Replace(_, how, _) if operator.is_some_and(|operator| operator.replacements().contains(how)) => {
                Ok(())
            }
            Task::Replace(_, how, _) => {
                Err(format!("if the server allows this, add {:?} to `replace` in [operator]", how.to_string()))
            }
            Task::Send(request, _) => {
                let operator = operator.ok_or("this step needs a table [operator]")?;
                operator.check_request("", request, &[PEER]).map_err(|wrong| wrong.what)
            }
        }
    }
}

impl Operator {
    /// Checks the form of the request in `key`, which may have only the `known` placeholders.
    fn check_request(&self, key: &str, request: &str, known: &[&str]) -> Checked {
        let protocol = self.program.as_ref().and_then(|program| program.protocol);
        let is_http = matches!(protocol, Some(Protocol::Http | Protocol::Etcd));
        if request.trim().is_empty() || (is_http && !has_path(request)) {
            return wrong_key(
                key,
                format!("{request:?} is no request; expected for example \"PUT /members/{{node}}\""),
            );
        }
        placeholder::check(key, request, known, "")
    }

    /// Checks the requests, and the placeholders in all texts.
    fn check_texts(&self, scenario: &Scenario) -> Checked {
        for change in Change::ALL {
            let Some(request) = self.request(change) else { continue };
            self.check_request(change.key(), request, &[NODES[0], NODES[1], PEER, MEMBERS])?;
            // A request can list all new voters instead of naming the server.
            if change == Change::AddLearner || !request.contains(MEMBERS) {
                check_names_server(change.key(), request)?;
            }
        }
        if let Some(list) = &self.list {
            self.check_request("list", list, &[PEER])?;
        }

        for (key, text) in [("member", &self.member), ("voter", &self.voter), ("learner", &self.learner)] {
            let Some(text) = text else { continue };
            placeholder::check(key, text, &NODES, "")?;
            check_names_server(key, text)?;
        }

        let known_in_join = [&NODES[..], &JOINS].concat();
        for (index, argument) in self.join.iter().enumerate() {
            for text in scenario.expand_settings(argument) {
                placeholder::check(&format!("join.{index}"), &text, &known_in_join, ", and each name in [draw]")?;
            }
        }

        let request_keys = Vec::from_iter(Change::ALL.into_iter().filter(|change| self.can(*change)).map(Change::key));
        for (key, text) in &self.already {
            if !request_keys.contains(&key.as_str()) {
                return wrong_key(format!("already.{key}"), describe_unknown("request", key, &request_keys));
            }
            if text.trim().is_empty() {
                return wrong_key(format!("already.{key}"), "this would match every reply");
            }
        }
        Ok(())
    }

    /// Whether any server can ever be a learner.
    fn has_learners(&self, scenario: &Scenario) -> bool {
        self.can(Change::AddLearner) || self.can(Change::Demote) || scenario.learners > Some(0)
    }

    /// Whether a removed server can be followed by one with a new number.
    fn gives_new_numbers(&self) -> bool {
        let after_removal = self.reuses_machines() && self.replacement_after_removal() == Replacement::NewName;
        let in_replacement = self.replacements().contains(&Replacement::NewName);
        self.adds_servers() && self.can(Change::Remove) && (after_removal || in_replacement)
    }

    /// Checks that the keys for changes of members have the other keys that they need.
    fn check_change_keys(&self, scenario: &Scenario) -> Checked {
        let has_voter_rule = scenario.programs().any(|(_, program)| program.log.contains_key("voter"));
        if self.joins_by_itself() && !has_voter_rule {
            let what = "a new server needs the request `add` or `add_learner`. If it joins by itself, name the line \
                        for that in `log.voter`";
            return wrong_key("join", what);
        }
        if self.add_first && !self.can(Change::Add) && !self.can(Change::AddLearner) {
            return wrong_key("add_first", "add_first needs `add` or `add_learner`");
        }
        if self.can(Change::Promote) && !self.has_learners(scenario) {
            return wrong_key("promote", "no server is ever a learner; add `add_learner`");
        }

        let requests = Change::ALL.into_iter().filter_map(|change| self.request(change));
        let lists_members = self.join.iter().map(String::as_str).chain(requests).any(|text| text.contains(MEMBERS));
        if self.member.is_some() && !lists_members {
            return wrong_key("member", "neither `join` nor a request has {members}");
        }
        if self.gives_new_numbers() && self.new_numbers == Some(false) {
            return wrong_key("new_numbers", "`replace` has \"new-name\"");
        }
        Ok(())
    }

    /// Checks that the request `list` and the texts in its reply come together.
    fn check_list_keys(&self, scenario: &Scenario) -> Checked {
        if self.list.is_some() {
            if self.voter.is_none() {
                let what = "list needs `voter`: the text for a voter in its reply, such as \"voter {node}\"";
                return wrong_key("list", what);
            }
            if self.has_learners(scenario) && self.learner.is_none() {
                return wrong_key("list", "list needs `learner`: the text for a learner in its reply");
            }
        } else if self.voter.is_some() {
            return wrong_key("voter", "voter needs the request `list`");
        } else if self.learner.is_some() {
            return wrong_key("learner", "learner needs the request `list`");
        }
        Ok(())
    }

    /// Checks that the operator can replace a server, and that the new one has its files.
    fn check_replacements(&self, scenario: &Scenario) -> Checked {
        let needs_requests = self.replacements().iter().any(|how| *how != Replacement::NewAddress);
        let has_requests = self.adds_servers() && self.can(Change::Remove) && self.adds_voters();
        if needs_requests && !has_requests {
            return wrong_key("replace", "this replacement needs `remove`, and a way to add a voter");
        }

        let mut file_sources = scenario.program.iter().flat_map(|program| program.files.values());
        if self.gives_new_numbers() && file_sources.any(|source| names_server(source)) {
            let what = "a new server gets a new number, for which `files` has no source; use `args`, \
                        new_numbers = false, or replace = [\"old-name\"] if the server allows it";
            return wrong_key("remove", what);
        }
        Ok(())
    }

    fn check_limits(&self, scenario: &Scenario) -> Checked {
        if self.min_voters.is_some_and(|count| !(1..=scenario.nodes).contains(&count)) {
            return wrong_key("min_voters", "expected 1 to the number of nodes");
        }
        if self.timeout.is_some_and(|timeout| timeout < TIMEOUT_MIN) {
            return wrong_key("timeout", "expected at least 1ms");
        }
        Ok(())
    }
}

/// Whether a text has `{node}` or `{node0}`.
fn names_server(text: &str) -> bool {
    NODES.iter().any(|placeholder| text.contains(placeholder))
}

fn check_names_server(key: &str, text: &str) -> Checked {
    if names_server(text) { Ok(()) } else { wrong_key(key, format!("{key} lacks {{node}}, the number of the server")) }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    const FILE: &str = "nodes = 5\nvoters = 3\nprogram.go = '.'\nclient.protocol = 'http'\nfaults.members.every = '1s'\n\
        [operator]\nadd = 'PUT /{node}'\nremove = 'DELETE /{node}'\n";

    #[test]
    fn a_key_that_would_not_work_is_refused_with_its_line() {
        let step = |keys: &str| format!("[[step]]\nat = '1s'\n{keys}\n[operator]");
        Scenario::read("a", FILE, None).unwrap();
        // Each row replaces `old` by `new` in `FILE`, and has the line and a part of the expected error.
        for (old, new, line, why) in [
            ("voters = 3", "voters = 3\nlearners = 3", 3, "at most 2"),
            ("client.protocol = 'http'", "client.go = '.'", 6, "needs `program`"),
            ("PUT /{node}", "/{node}", 7, "is no request"),
            ("PUT /{node}", "PUT /{id}", 7, "available: {node}, {node0}, {peer}"),
            ("PUT /{node}", "PUT /{peer}", 7, "lacks {node}"),
            ("add = 'PUT /{node}'", "join = ['-join']", 7, "`log.voter`"),
            ("add = ", "promote = ", 7, "ever a learner"),
            ("add = 'PUT /{node}'", "replace = ['old-name']", 7, "a way to add a voter"),
            ("[operator]", "[operator]\nreplace = ['old']", 7, "old-name"),
            ("[operator]", "[operator]\nalready.promote = 'a'", 7, "available: add, remove"),
            ("[operator]", "[operator]\njoin = ['{leader}']", 7, "{peer}, {members}, {role}"),
            ("[operator]", "[operator]\nlist = 'GET /'", 7, "needs `voter`"),
            ("program.go = '.'", "program = { go = '.', files.'/a' = '{node}.toml' }", 8, "`files` has no source"),
            ("faults.members.every = '1s'", "faults.upgrade = { every = '1s', lasts = '0s' }", 5, "upgrade = true"),
            ("faults.members.every = '1s'", "", 6, "no effect"),
            ("[operator]", &step("do = 'members'\nlearners = ['S4']"), 6, "`add_learner`"),
            ("[operator]", &step("do = 'replace'\nnode = 'S1'\nhow = 'old-name'"), 6, "if the server allows"),
            ("[operator]", &step("do = 'replace'\nnode = 'S1'"), 6, "how = \"new-name\""),
            ("[operator]", &step("do = 'send'\nrequest = 'compact'"), 6, "is no request"),
        ] {
            let mistake = Scenario::read("a", &FILE.replace(old, new), None).expect_err(new).to_string();
            assert!(mistake.starts_with(&format!("a:{line}:")) && mistake.contains(why), "{mistake}");
        }
    }
}
