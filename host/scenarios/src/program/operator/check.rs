//! Finds the mistakes in `[operator]`, and in the keys and steps that need it.

use super::{Operator, Replacement};
use crate::mistake::{Checked, describe_unknown, wrong_key};
use crate::program::client::has_path;
use crate::program::placeholder::{self, JOINS, MEMBERS, NODES, PEER};
use crate::step::Task;
use crate::{Program, Protocol, Scenario};
use raftbox_event::{Change, NodeId, Standing};
use raftbox_observe::roster::change_to;

const NO_UPGRADE: &str = "an upgrade needs the new program: a table [[program.other]] with upgrade = true";

impl Scenario {
    /// Checks the first members, the upgrade and the operator.
    pub(in crate::program) fn check_operator(&self) -> Checked {
        let machines = self.main_group().len();
        if let Some(learners) = self.learners.filter(|count| self.voters.unwrap_or(1).saturating_add(*count) > machines)
        {
            let most = machines.saturating_sub(self.voters.unwrap_or(1));
            return wrong_key(
                "learners",
                format!("learners is {learners}; expected at most {most}, the machines that do not vote"),
            );
        }
        match self.programs().filter(|(_, program)| program.upgrade).collect::<Vec<_>>()[..] {
            [] if self.faults.upgrade.is_some() => return wrong_key("faults.upgrade", NO_UPGRADE),
            [_, (second, _), ..] => {
                return wrong_key(format!("{second}.upgrade"), "only one program can have upgrade = true");
            }
            _ => {}
        }
        let Some(operator) = &self.operator else { return Ok(()) };
        if operator.program.is_none() && self.client.as_ref().is_none_or(|client| client.protocol.is_none()) {
            let what =
                "without a built-in client, the operator needs `program`, such as { protocol = \"http\", port = 7000 }";
            return wrong_key("operator", what);
        }
        if operator.program.is_none() && self.built_in_clients().all(Program::is_adapter) {
            return wrong_key(
                "operator",
                "beside an adapter, the operator needs `program`, such as { go = \"./ctl\" }",
            );
        }
        let checked = operator.check_texts(self).and_then(|()| operator.check_keys(self));
        checked.map_err(|wrong| wrong.in_table("operator"))
    }

    /// Checks that the operator has the request that makes these servers voters or learners, or removes them.
    pub(crate) fn check_change(&self, nodes: &[NodeId], standing: Standing) -> Result<(), String> {
        let can = |operator: &Operator| match standing {
            Standing::Voter if operator.adds_voters() => true,
            Standing::Learner if operator.can(Change::AddLearner) => true,
            _ => operator.can(change_to(standing)),
        };
        let keys = match standing {
            Standing::Voter => "`add` or `promote`",
            Standing::Learner => "`add_learner` or `demote`",
            Standing::Spare | Standing::Removed => "`remove`",
        };
        match nodes.iter().find(|node| !self.main_group().has(**node)) {
            Some(node) => Err(format!("S{node} is not in the Raft group of [program]")),
            None if nodes.is_empty() || self.operator.as_ref().is_some_and(can) => Ok(()),
            None => Err(format!("this change of members needs {keys} in a table [operator]")),
        }
    }

    /// Checks that the operator can perform a task.
    pub(crate) fn check_task(&self, task: &Task) -> Result<(), String> {
        let operator = self.operator.as_ref();
        match task {
            Task::Upgrade(..) => self.upgrade_program().map(drop).ok_or_else(|| NO_UPGRADE.into()),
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
    fn check_request(&self, key: &str, request: &str, known: &[&str]) -> Checked {
        let is_http =
            self.program.as_ref().is_some_and(|one| matches!(one.protocol, Some(Protocol::Http | Protocol::Etcd)));
        if request.trim().is_empty() || is_http && !has_path(request) {
            return wrong_key(
                key,
                format!("{request:?} is no request; expected for example \"PUT /members/{{node}}\""),
            );
        }
        placeholder::check(key, request, known, "")
    }

    fn check_texts(&self, scenario: &Scenario) -> Checked {
        let names_a_server = |key: &str, text: &str| match NODES.iter().any(|name| text.contains(name)) {
            true => Ok(()),
            false => wrong_key(key, format!("{key} lacks {{node}}, the number of the server")),
        };
        for change in Change::ALL {
            let Some(request) = self.request(change) else { continue };
            self.check_request(change.key(), request, &[NODES[0], NODES[1], PEER, MEMBERS])?;
            if change == Change::AddLearner || !request.contains(MEMBERS) {
                names_a_server(change.key(), request)?;
            }
        }
        self.list.iter().try_for_each(|list| self.check_request("list", list, &[PEER]))?;
        for (key, text) in [("member", &self.member), ("voter", &self.voter), ("learner", &self.learner)] {
            text.iter()
                .try_for_each(|text| placeholder::check(key, text, &NODES, "").and(names_a_server(key, text)))?;
        }
        let known = [&NODES[..], &JOINS].concat();
        for (place, text) in self.join.iter().enumerate() {
            let check =
                |text: &String| placeholder::check(&format!("join.{place}"), text, &known, ", and each name in [draw]");
            scenario.expand_settings(text).iter().try_for_each(check)?;
        }
        let keys = Vec::from_iter(Change::ALL.into_iter().filter(|change| self.can(*change)).map(Change::key));
        match self.already.iter().find(|(key, text)| !keys.contains(&key.as_str()) || text.trim().is_empty()) {
            Some((key, _)) if keys.contains(&key.as_str()) => {
                wrong_key(format!("already.{key}"), "this would match every reply")
            }
            Some((key, _)) => wrong_key(format!("already.{key}"), describe_unknown("request", key, &keys)),
            None => Ok(()),
        }
    }

    /// Refuses the first key that lacks another one, or contradicts it.
    fn check_keys(&self, scenario: &Scenario) -> Checked {
        let has_learners = self.can(Change::AddLearner) || self.can(Change::Demote) || scenario.learners > Some(0);
        let renews = self.adds_servers() && self.can(Change::Remove);
        let has_new_names = renews
            && (self.reuses_machines() && self.replacement_after_removal() == Replacement::NewName
                || self.replacements().contains(&Replacement::NewName));
        let mut texts = self
            .join
            .iter()
            .map(String::as_str)
            .chain(Change::ALL.into_iter().filter_map(|change| self.request(change)));
        let files = || scenario.program.iter().flat_map(|program| program.files.values());
        let needs_requests = self.replacements().iter().any(|how| *how != Replacement::NewAddress);
        let mistakes = [
            (
                "join",
                self.joins_by_itself() && scenario.programs().all(|(_, program)| !program.log.contains_key("voter")),
                "a new server needs the request `add` or `add_learner`. If it joins by itself, name the line for that in `log.voter`",
            ),
            (
                "add_first",
                self.add_first && !self.can(Change::Add) && !self.can(Change::AddLearner),
                "add_first needs `add` or `add_learner`",
            ),
            ("promote", self.can(Change::Promote) && !has_learners, "no server is ever a learner; add `add_learner`"),
            (
                "member",
                self.member.is_some() && !texts.any(|text| text.contains(MEMBERS)),
                "neither `join` nor a request has {members}",
            ),
            ("new_numbers", has_new_names && self.new_numbers == Some(false), "`replace` has \"new-name\""),
            (
                "list",
                self.list.is_some() && self.voter.is_none(),
                "list needs `voter`: the text for a voter in its reply, such as \"voter {node}\"",
            ),
            (
                "list",
                self.list.is_some() && has_learners && self.learner.is_none(),
                "list needs `learner`: the text for a learner in its reply",
            ),
            ("voter", self.voter.is_some() && self.list.is_none(), "voter needs the request `list`"),
            ("learner", self.learner.is_some() && self.list.is_none(), "learner needs the request `list`"),
            (
                "replace",
                needs_requests && !(renews && self.adds_voters()),
                "this replacement needs `remove`, and a way to add a voter",
            ),
            (
                "remove",
                has_new_names && files().any(|source| NODES.iter().any(|name| source.contains(name))),
                "a new server gets a new number, for which `files` has no source; use `args`, new_numbers = false, or replace = [\"old-name\"] if the server allows it",
            ),
            (
                "min_voters",
                self.min_voters.is_some_and(|least| least == 0 || least > scenario.nodes),
                "expected 1 to the number of nodes",
            ),
            ("timeout", self.timeout.is_some_and(|timeout| timeout.0 < 1_000), "expected at least 1ms"),
        ];
        mistakes.into_iter().find(|(_, is_wrong, _)| *is_wrong).map_or(Ok(()), |(key, _, what)| wrong_key(key, what))
    }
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
