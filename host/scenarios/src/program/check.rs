//! Finds the mistakes in the table of a program.

use super::Program;
use crate::mistake::unknown;
use crate::step::Name;
use crate::{CLIENTS_MAX, Scenario};
use raftbox_event::Endpoint;
use raftbox_observe::logs;

const PROTOCOLS: [&str; 3] = ["etcd", "http", "redis"];
const FIELDS: [&str; 5] = ["group", "hash", "index", "node", "term"];
/// The random faults that hit one machine.
const MACHINE_FAULTS: [&str; 16] = [
    "after",
    "blackout",
    "clock",
    "crash",
    "full",
    "kill",
    "leader",
    "lie",
    "misdirect",
    "pause",
    "rot",
    "stall",
    "sync_fails",
    "terminate",
    "wipe",
    "write_fails",
];

/// A mistake has the rest of its key, such as `.port`, and a message.
type Checked = Result<(), (String, String)>;

fn wrong(key: &str, what: impl Into<String>) -> Checked {
    Err((if key.is_empty() { String::new() } else { format!(".{key}") }, what.into()))
}

/// Refuses the first of these keys that is given, unless they are allowed.
fn only(is_allowed: bool, place: &str, keys: &[(&str, bool)]) -> Checked {
    let given = keys.iter().find(|(_, is_given)| *is_given && !is_allowed);
    given.map_or(Ok(()), |(key, _)| wrong(key, format!("only {place} has `{key}`")))
}

/// Checks that the names are those of servers, or of clients.
fn exist(key: &str, names: &[Name], are_clients: bool, scenario: &Scenario) -> Checked {
    let (word, letter, count) =
        if are_clients { ("client", 'C', scenario.client_programs()) } else { ("server", 'S', scenario.nodes) };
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

impl Program {
    /// Checks the table with this key.
    pub(super) fn check(&self, key: &str, scenario: &Scenario) -> Checked {
        let (top, is_other) = key.split_once('.').map_or((key, false), |(top, _)| (top, true));
        let (others, is_client) = (format!("[[{top}.other]]"), top != "program");
        only(top == "client", "[client]", &[("protocol", self.protocol.is_some())])?;
        if self.sources().count() + usize::from(self.protocol.is_some()) != 1 {
            let table = if is_other { others } else { format!("[{top}]") };
            let more = if top == "client" { "`protocol`, " } else { "" };
            return wrong(
                "",
                format!("{table} needs one of {more}`go`, `go_test`, `rust` and `wasm`: the program to run"),
            );
        }
        only(is_other || self.is_setup(), &others, &[("nodes", !self.nodes.is_empty())])?;
        only(
            !is_other && !self.is_setup(),
            if is_client { "[client]" } else { "[program]" },
            &[("other", !self.other.is_empty())],
        )?;
        only(is_other && !is_client, "[[program.other]]", &[("boot", self.boot.is_some())])?;
        only(key == "client", "[client]", &[("count", self.count.is_some())])?;
        only(!is_client, "a server", &[("log", self.rules().next().is_some()), ("without", !self.without.is_empty())])?;
        only(
            self.wasm.is_none() && self.protocol.is_none(),
            "a program in Go or Rust",
            &[("flags", !self.flags.is_empty())],
        )?;
        if is_other && self.nodes.is_empty() {
            let example = if is_client { "C2" } else { "S3" };
            return wrong("", format!("{others} needs `nodes`: those that run it, for example [\"{example}\"]"));
        }
        exist("nodes", &self.nodes, is_client, scenario)?;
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
        if let Some(kind) = self.without.iter().find(|kind| !MACHINE_FAULTS.contains(&kind.as_str())) {
            return wrong("without", unknown("machine fault", kind, &MACHINE_FAULTS));
        }
        if let Some(path) = self.files.keys().find(|path| !path.starts_with('/')) {
            return wrong(
                "files",
                format!("{path:?} is the path in the program; expected an absolute one, for example \"/etc/app.toml\""),
            );
        }
        self.check_log()?;
        self.check_start(is_client, scenario)?;
        self.check_client(scenario)
    }

    fn check_log(&self) -> Checked {
        let keys = [&logs::KEYS.map(|(key, _)| key)[..], &logs::progress::KEYS].concat();
        for (key, rule) in self.rules() {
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
            return wrong(&format!("log.{key}"), what);
        }
        Ok(())
    }

    /// Checks the keys of the built-in client.
    fn check_client(&self, scenario: &Scenario) -> Checked {
        let protocol = self.protocol.as_deref();
        if let Some(protocol) = protocol.filter(|protocol| !PROTOCOLS.contains(protocol)) {
            return wrong("protocol", unknown("protocol", protocol, &PROTOCOLS));
        }
        let own = [
            ("port", self.port.is_some()),
            ("servers", !self.servers.is_empty()),
            ("workers", self.workers.is_some()),
            ("keys", self.keys.is_some()),
            ("timeout", self.timeout.is_some()),
        ];
        only(protocol.is_some(), "a client with a `protocol`", &own)?;
        let others =
            [("args", !self.args.is_empty()), ("env", !self.env.is_empty()), ("files", !self.files.is_empty())];
        only(protocol.is_none(), "a program of your own", &others)?;
        exist("servers", &self.servers, false, scenario)?;
        if self.timeout.is_some_and(|timeout| timeout.0 == 0) {
            return wrong("timeout", "timeout is 0s; expected a longer time");
        }
        let is_collection = scenario.added().client.workload.is_some_and(|workload| workload != "register");
        for (key, request, count) in [("read", &self.read, 1), ("write", &self.write, 2), ("cas", &self.cas, 3)] {
            let Some(request) = request else { continue };
            only(matches!(protocol, Some("http" | "redis")), "a client for http or redis", &[(key, true)])?;
            let mut needed = ["{key}", "{value}", "{old}"]
                .into_iter()
                .take(count)
                .skip(usize::from(self.keys == Some(1) || is_collection));
            if let Some(field) = needed.find(|field| !request.contains(field)) {
                let hint = if field == "{key}" { "; for a single value, set keys = 1" } else { "" };
                return wrong(key, format!("{key} lacks {field}{hint}"));
            }
            if protocol == Some("http") && !request.split_whitespace().nth(1).is_some_and(|path| path.starts_with('/'))
            {
                return wrong(
                    key,
                    format!("{key} is {request:?}; expected a method and a path, for example \"GET /kv/{{key}}\""),
                );
            }
        }
        Ok(())
    }
}
