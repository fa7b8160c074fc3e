//! Finds the mistakes in the tables of programs.

use super::{Program, ProgramKey};
use crate::mistake::{Checked, nearest, unknown, wrong};
use crate::step::Name;
use crate::{CLIENTS_MAX, FaultKind, FaultTrait, Scenario, schedule};
use raftbox_event::Endpoint;
use raftbox_observe::logs;

/// The keys of a scenario for programs. The others describe Raft guests, and the clients that raftbox has for them.
const KEYS: [&str; 23] = [
    "about", "client", "clock", "disk", "draw", "excuses", "expect", "faults", "for", "known", "learners", "name",
    "network", "node", "nodes", "operator", "profile", "program", "seed", "settle", "setup", "step", "voters",
];
const FIELDS: [&str; 5] = ["group", "hash", "index", "node", "term"];

/// Refuses the first of these keys that is given, unless they are allowed.
pub(super) fn only(is_allowed: bool, place: &str, keys: &[(&str, bool)]) -> Checked {
    let given = keys.iter().find(|(_, is_given)| *is_given && !is_allowed);
    given.map_or(Ok(()), |(key, _)| wrong(*key, format!("only {place} has `{key}`")))
}

/// Checks that the names are among `count` servers, or clients.
pub(super) fn exist(key: &str, names: &[Name], are_clients: bool, count: u32) -> Checked {
    let (word, letter) = if are_clients { ("client", 'C') } else { ("server", 'S') };
    let exists = |name: &Name| match (name.0, are_clients) {
        (Endpoint::Node(number), false) | (Endpoint::Client(number), true) => (1..=count).contains(&number),
        _ => false,
    };
    let missing = names.iter().find(|name| !exists(name));
    missing.map_or(Ok(()), |name| {
        let known = match count {
            1 => format!("the only {word} is {letter}1"),
            _ => format!("the {word}s are {letter}1 to {letter}{count}"),
        };
        wrong(key, format!("there is no {word} {name}; {known}"))
    })
}

impl Scenario {
    /// Checks the keys of a file with programs. Returns the first key that only Raft guests have, and the reason.
    pub(crate) fn check_keys_of_programs<'a>(keys: impl IntoIterator<Item = &'a String>) -> Checked {
        let Some(key) = keys.into_iter().find(|key| !KEYS.contains(&key.as_str())) else { return Ok(()) };
        let what = match nearest(key, KEYS) {
            Some(near) => format!("unknown key `{key}`; did you mean {near}?"),
            None => format!("a cluster of programs has no key `{key}`; it has {}", KEYS.join(", ")),
        };
        wrong(key, what)
    }

    /// Checks what programs need.
    pub(crate) fn check_programs(&self) -> Checked {
        if !self.has_programs() {
            let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
            return match (&self.client, &self.setup) {
                (Some(_), _) => wrong("client", what),
                (_, Some(_)) => wrong("setup", what),
                _ if self.operator.is_some() => wrong("operator", what),
                _ if self.learners.is_some() => {
                    wrong("learners", "only programs have `learners`; use the step \"members\"")
                }
                _ => Ok(()),
            };
        }
        // The page only opens recorded runs of programs, and starts none. So it needs no code for these checks.
        if cfg!(target_family = "wasm") {
            return Ok(());
        }
        for (key, program) in self.programs() {
            program.check(key, self).map_err(|wrong| wrong.within(key))?;
        }
        self.client
            .iter()
            .try_for_each(Program::check_shared_keys)
            .map_err(|wrong| wrong.within(ProgramKey::Client))?;
        #[cfg(not(target_family = "wasm"))]
        self.check_operator()?;
        let is_unknown = |key: &&String| !schedule::KEYS.contains(&key.as_str()) && !self.passes_on(key);
        for (table, key) in [("node", self.node.keys().find(is_unknown)), ("draw", self.draw.keys().find(is_unknown))] {
            if let Some(key) = key {
                let own = format!("and those that `args`, `env` or `files` name as {{{key}}}");
                let what = format!("programs have no setting `{key}`; they have {}, {own}", schedule::KEYS.join(", "));
                return wrong(format!("{table}.{key}"), what);
            }
        }
        Ok(())
    }

    /// Checks that no table `[[client.other]]` names the machine of `[setup]`.
    pub(crate) fn check_other_clients(&self) -> Checked {
        self.programs().filter(|(key, _)| key.top() == ProgramKey::Client).try_for_each(|(key, client)| {
            exist("nodes", &client.nodes, true, self.client_programs()).map_err(|wrong| wrong.within(key))
        })
    }
}

impl Program {
    /// Checks the table with this key. The path in the error begins within the table.
    fn check(&self, key: ProgramKey, scenario: &Scenario) -> Checked {
        let (top, is_other) = (key.top(), key != key.top());
        let (others, is_client) = (format!("[[{top}.other]]"), top != ProgramKey::Server);
        let takes_request = key == ProgramKey::Setup && self.sources().next().is_none();
        only(takes_request, "a [setup] without a program", &[("request", self.request.is_some())])?;
        let sends_requests = matches!(top, ProgramKey::Client | ProgramKey::Operator) || self.request.is_some();
        only(sends_requests, "[client]", &[("protocol", self.protocol.is_some())])?;
        if self.sources().count() + usize::from(self.protocol.is_some()) != 1 {
            let table = if is_other { others } else { format!("[{top}]") };
            let more = if sends_requests { "`protocol`, " } else { "" };
            return wrong(
                "",
                format!("{table} needs one of {more}`go`, `go_test`, `rust` and `wasm`: the program to run"),
            );
        }
        if key == ProgramKey::Setup && !self.nodes.is_empty() {
            return wrong("nodes", "[setup] runs on a machine of its own, and has no `nodes`");
        }
        self.check_table(key, &others)?;
        if is_other && self.nodes.is_empty() && !self.upgrade {
            let example = if is_client { "C2" } else { "S3" };
            return wrong("", format!("{others} needs `nodes`: those that run it, for example [\"{example}\"]"));
        }
        exist("nodes", &self.nodes, is_client, if is_client { scenario.client_machines() } else { scenario.nodes })?;
        if self.boot == Some(0) {
            return wrong("boot", "boot is 0; the first boot is 1");
        }
        let numbers = [
            ("count", self.count, CLIENTS_MAX),
            ("port", self.port, 65_535),
            ("workers", self.workers, 64),
            ("keys", self.keys, 32),
        ];
        for (key, number, most) in numbers {
            if let Some(number) = number.filter(|number| !(1..=most).contains(number)) {
                return wrong(key, format!("{key} is {number}; expected 1 to {most}"));
            }
        }
        let machine_faults = Vec::from_iter(FaultKind::with(FaultTrait::Machine).map(FaultKind::word));
        if let Some(kind) = self.without.iter().find(|kind| !machine_faults.contains(&kind.as_str())) {
            return wrong("without", unknown("machine fault", kind, &machine_faults));
        }
        if let Some(path) = self.files.keys().find(|path| !path.starts_with('/')) {
            return wrong(
                "files",
                format!("{path:?} is the path in the program; expected an absolute one, for example \"/etc/app.toml\""),
            );
        }
        self.check_log()?;
        self.check_start(!is_client, scenario)?;
        self.check_client(key, scenario)
    }

    /// Refuses the keys that belong in another table. `others` is the header of the tables `other`.
    fn check_table(&self, key: ProgramKey, others: &str) -> Checked {
        let (is_other, is_client) = (key != key.top(), key.top() != ProgramKey::Server);
        only(is_other, others, &[("nodes", !self.nodes.is_empty())])?;
        only(
            matches!(key, ProgramKey::Server | ProgramKey::Client),
            if is_client { "[client]" } else { "[program]" },
            &[("other", !self.other.is_empty())],
        )?;
        only(
            is_other && !is_client,
            "[[program.other]]",
            &[("boot", self.boot.is_some()), ("group", self.group.is_some()), ("upgrade", self.upgrade)],
        )?;
        only(key == ProgramKey::Client, "[client]", &[("count", self.count.is_some())])?;
        only(
            !is_client,
            "a server",
            &[
                ("log", !self.log.is_empty()),
                ("without", !self.without.is_empty()),
                ("version", self.version.is_some()),
                ("tap", self.tap.is_some()),
                ("syncs", self.syncs.is_some()),
            ],
        )?;
        only(
            self.wasm.is_none() && self.protocol.is_none(),
            "a program in Go or Rust",
            &[("flags", !self.flags.is_empty())],
        )?;
        only(key != ProgramKey::Setup, "a client", &[("timeout", self.timeout.is_some())])?;
        if key == ProgramKey::Operator {
            let keys = [
                ("start", self.start.is_some()),
                ("servers", !self.servers.is_empty()),
                ("timeout", self.timeout.is_some()),
            ];
            only(false, "a client", &keys)?;
        }
        Ok(())
    }

    fn check_log(&self) -> Checked {
        let keys = [&logs::KEYS.map(|(key, _)| key)[..], &logs::progress::ALL_KEYS].concat();
        for (key, rule) in &self.log {
            let fields = rule.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
            let mut words = fields.filter(|field| !field.is_empty() && field.chars().all(char::is_alphabetic));
            let what = match key.as_str() {
                super::BUILT_IN if matches!(rule.as_str(), "on" | "off") => continue,
                super::BUILT_IN => format!("built_in is {rule:?}; expected \"on\" or \"off\""),
                _ if let Some(word) = words.find(|word| !FIELDS.contains(word)) => {
                    unknown("placeholder", word, &FIELDS)
                }
                key if !keys.contains(&key) => unknown("rule", key, &keys),
                _ if rule.trim_matches([' ', '*']).is_empty() => format!("{key} would match every line"),
                "vote" if !rule.contains("{node}") => "vote needs {node}: the server that gets the vote".into(),
                "commit" if !rule.contains("{index}") => "commit needs {index}: the last committed entry".into(),
                "applied" if !rule.contains("{index}") => {
                    "applied needs {index}, and should have the {hash} of the state".into()
                }
                "term" if !rule.contains("{term}") => "term needs {term}: the new term of the server".into(),
                "follower" | "candidate" if !self.log.contains_key("leader") => {
                    format!("{key} needs a rule for leader too")
                }
                _ => continue,
            };
            return wrong(format!("log.{key}"), what);
        }
        Ok(())
    }
}
