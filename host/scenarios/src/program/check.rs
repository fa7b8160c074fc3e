//! Finds the mistakes in the tables of programs: `[program]`, `[client]`, their `other` tables, `[setup]`, and
//! `program` in `[operator]`.
//!
//! All these tables parse into one type, [`Program`], so the parser accepts each key in each of them. This file refuses
//! a key in the wrong table, such as `count` in `[program]`, and values out of range. `Scenario::check` calls
//! [`Scenario::check_programs`] for that.
//!
//! A check returns its first mistake, with the path of the wrong key. The methods of `Program` give the path within
//! their table, or "" for the table itself. Their caller puts the table in front, as in `client.other.0.port`.

use super::{BUILT_IN_RULES_KEY, Program, ProgramKey, Source};
use crate::mistake::{Checked, describe_unknown, nearest, wrong_key};
use crate::step::Name;
use crate::{CLIENTS_MAX, FaultKind, FaultTrait, Scenario, schedule};
use raftbox_event::Endpoint;
use raftbox_observe::logs;

/// The keys of a scenario for programs. The others describe Raft guests, and the clients that raftbox has for them.
const TOP_LEVEL_KEYS: [&str; 26] = [
    "about",
    "client",
    "clock",
    "disk",
    "draw",
    "excuses",
    "expect",
    "faults",
    "for",
    "hosts",
    "known",
    "learners",
    "limits",
    "name",
    "network",
    "node",
    "nodes",
    "operator",
    "profile",
    "program",
    "seed",
    "settle",
    "setup",
    "stable_uptime",
    "step",
    "voters",
];

/// The placeholders that a log rule can have, without their braces.
const LOG_PLACEHOLDERS: [&str; 5] = ["group", "hash", "index", "node", "term"];

// The limits of the built-in client.
pub(super) const PORT_MAX: u32 = 65_535;
const WORKERS_MAX: u32 = 64;
const REGISTERS_MAX: u32 = 32;

/// Returns the mistake that only `owner`, such as "a server", can have this key.
pub(super) fn misplaced_key(key: &str, owner: &str) -> Checked {
    wrong_key(key, format!("only {owner} has `{key}`"))
}

/// Refuses keys that only `owner` can have. Each key comes with whether the table has it.
pub(super) fn refuse_keys_of(owner: &str, keys: &[(&str, bool)]) -> Checked {
    match keys.iter().find(|(_, is_given)| *is_given) {
        Some((key, _)) => misplaced_key(key, owner),
        None => Ok(()),
    }
}

/// The machines that a key may name: this many servers from S1 on, or clients from C1 on.
#[derive(Clone, Copy)]
pub(super) enum Machines {
    Servers(u32),
    Clients(u32),
}

impl Machines {
    fn contains(self, Name(endpoint): Name) -> bool {
        match (self, endpoint) {
            (Self::Servers(count), Endpoint::Node(number)) | (Self::Clients(count), Endpoint::Client(number)) => {
                (1..=count).contains(&number)
            }
            _ => false,
        }
    }
}

/// Checks that each name in the value of `key` is one of these machines.
pub(super) fn check_names(key: &str, names: &[Name], machines: Machines) -> Checked {
    let Some(name) = names.iter().find(|name| !machines.contains(**name)) else { return Ok(()) };

    let (noun, letter, count) = match machines {
        Machines::Servers(count) => ("server", 'S', count),
        Machines::Clients(count) => ("client", 'C', count),
    };
    let available = match count {
        1 => format!("the only {noun} is {letter}1"),
        _ => format!("the {noun}s are {letter}1 to {letter}{count}"),
    };
    wrong_key(key, format!("there is no {noun} {name}; {available}"))
}

impl Scenario {
    /// Checks the top-level keys that a file with programs writes. It refuses unknown keys, and those of Raft guests.
    pub(crate) fn check_keys_of_programs<'a>(keys: impl IntoIterator<Item = &'a String>) -> Checked {
        let Some(key) = keys.into_iter().find(|key| !TOP_LEVEL_KEYS.contains(&key.as_str())) else { return Ok(()) };
        let what = match nearest(key, TOP_LEVEL_KEYS) {
            Some(near) => format!("unknown key `{key}`; did you mean {near}?"),
            None => format!("a cluster of programs has no key `{key}`; it has {}", TOP_LEVEL_KEYS.join(", ")),
        };
        wrong_key(key, what)
    }

    /// Checks the tables of all programs, the operator, and the settings that programs get.
    pub(crate) fn check_programs(&self) -> Checked {
        if !self.has_programs() {
            return self.refuse_keys_that_need_programs();
        }
        // The web page only opens recorded runs of programs, and starts none. So it needs no code for these checks.
        if cfg!(target_family = "wasm") {
            return Ok(());
        }

        for (table, program) in self.programs() {
            program.check(table, self).map_err(|mistake| mistake.in_table(table))?;
        }
        if let Some(hosts) = &self.hosts {
            hosts.check(self.nodes)?;
        }
        if let Some(client) = &self.client {
            client.check_shared_keys(self).map_err(|mistake| mistake.in_table(ProgramKey::Client))?;
        }
        #[cfg(not(target_family = "wasm"))]
        self.check_operator()?;

        self.node.keys().try_for_each(|key| self.check_program_setting("node", key))?;
        self.draw.keys().try_for_each(|key| self.check_program_setting("draw", key))
    }

    /// Checks a scenario without a table `[program]`.
    fn refuse_keys_that_need_programs(&self) -> Checked {
        let what = "there is no table [program]; it says what the nodes run, for example go = \"./server\"";
        if self.client.is_some() {
            wrong_key("client", what)
        } else if self.setup.is_some() {
            wrong_key("setup", what)
        } else if self.operator.is_some() {
            wrong_key("operator", what)
        } else if self.limits.is_some() {
            wrong_key("limits", what)
        } else if self.hosts.is_some() {
            wrong_key("hosts", what)
        } else if self.learners.is_some() {
            wrong_key("learners", "only programs have `learners`; use the step \"members\"")
        } else {
            Ok(())
        }
    }

    /// Checks that a setting of `[node]` or `[draw]` has a use: it steers the schedule of threads, or fills a
    /// placeholder.
    fn check_program_setting(&self, table: &str, key: &str) -> Checked {
        if schedule::KEYS.contains(&key) || self.has_placeholder_for(key) {
            return Ok(());
        }
        let built_in = schedule::KEYS.join(", ");
        let custom = format!("and those that `args`, `env` or `files` name as {{{key}}}");
        wrong_key(format!("{table}.{key}"), format!("programs have no setting `{key}`; they have {built_in}, {custom}"))
    }

    /// Checks that no table `[[client.other]]` names the machine of `[setup]`, which is numbered like one more client.
    /// Only new files get this check, because saved runs must still open.
    pub(crate) fn check_other_clients(&self) -> Checked {
        let clients = Machines::Clients(self.client_programs());
        for (table, program) in self.programs() {
            if table.top_level() == ProgramKey::Client {
                check_names("nodes", &program.nodes, clients).map_err(|mistake| mistake.in_table(table))?;
            }
        }
        Ok(())
    }
}

/// Returns the header of the `other` tables that belong to a table, such as `[[program.other]]`.
fn header_of_others(table: ProgramKey) -> String {
    format!("[[{}.other]]", table.top_level())
}

impl Program {
    /// Checks this program, which is in `table`.
    fn check(&self, table: ProgramKey, scenario: &Scenario) -> Checked {
        self.check_source(table)?;
        self.refuse_misplaced_keys(table)?;
        self.check_machines(table, scenario)?;
        self.check_values()?;
        self.check_log_rules()?;
        self.check_start(table.is_server(), scenario)?;
        self.check_exits()?;
        self.check_client(table, scenario)
    }

    /// Checks that the table says exactly once what to run: a source such as `go`, or the built-in client's `protocol`.
    fn check_source(&self, table: ProgramKey) -> Checked {
        let source_count = self.sources().count();
        let may_have_request = table == ProgramKey::Setup && source_count == 0;
        if !may_have_request {
            let keys = [("request", self.request.is_some()), ("requests", !self.requests.is_empty())];
            refuse_keys_of("a [setup] without a program", &keys)?;
        }

        let sends_requests =
            matches!(table.top_level(), ProgramKey::Client | ProgramKey::Operator) || self.has_setup_requests();
        if self.protocol.is_some() && !sends_requests {
            return misplaced_key("protocol", "[client]");
        }

        if self.is_adapter() {
            return self.check_adapter(table);
        }
        if source_count + usize::from(self.protocol.is_some()) != 1 {
            let header = if table.is_other() { header_of_others(table) } else { format!("[{table}]") };
            let protocol = if sends_requests { "`protocol`, " } else { "" };
            let what =
                format!("{header} needs one of {protocol}`go`, `go_test`, `rust` and `wasm`: the program to run");
            return wrong_key("", what);
        }
        Ok(())
    }

    /// Refuses the keys that belong in another table.
    fn refuse_misplaced_keys(&self, table: ProgramKey) -> Checked {
        // The keys that assign programs to machines.
        if !self.nodes.is_empty() && table == ProgramKey::Setup {
            return wrong_key("nodes", "[setup] runs on a machine of its own, and has no `nodes`");
        }
        if !self.nodes.is_empty() && !table.is_other() {
            return misplaced_key("nodes", &header_of_others(table));
        }
        if !self.other.is_empty() && !matches!(table, ProgramKey::Server | ProgramKey::Client) {
            return misplaced_key("other", if table.is_server() { "[program]" } else { "[client]" });
        }
        if !matches!(table, ProgramKey::OtherServer(_)) {
            let keys = [("boot", self.boot.is_some()), ("group", self.group.is_some()), ("upgrade", self.upgrade)];
            refuse_keys_of("[[program.other]]", &keys)?;
        }
        if self.count.is_some() && table != ProgramKey::Client {
            return misplaced_key("count", "[client]");
        }

        if !table.is_server() {
            let keys = [
                ("log", !self.log.is_empty()),
                ("without", !self.without.is_empty()),
                ("version", self.version.is_some()),
                ("tap", self.tap.is_some()),
                ("syncs", self.syncs.is_some()),
                ("exits", !self.exits.is_empty()),
                ("rescue", self.rescue),
            ];
            refuse_keys_of("a server", &keys)?;
        }

        // raftbox compiles neither a finished module nor the built-in client.
        if !self.flags.is_empty() && self.sources().all(|(kind, _)| kind == Source::Wasm) {
            return misplaced_key("flags", "a program in Go or Rust");
        }

        if !self.pass_env.is_empty() && self.sources().next().is_none() {
            return misplaced_key("pass_env", "a program of your own");
        }

        // The setup and the operator can use the built-in client, but not all its keys.
        if self.timeout.is_some() && table == ProgramKey::Setup {
            return misplaced_key("timeout", "a client");
        }
        if table == ProgramKey::Operator {
            let keys = [
                ("start", self.start.is_some()),
                ("servers", !self.servers.is_empty()),
                ("timeout", self.timeout.is_some()),
            ];
            refuse_keys_of("a client", &keys)?;
        }
        Ok(())
    }

    /// Checks `nodes` and `boot`, which say where and from when the program runs.
    fn check_machines(&self, table: ProgramKey, scenario: &Scenario) -> Checked {
        // The fault `upgrade` chooses its servers itself.
        if table.is_other() && self.nodes.is_empty() && !self.upgrade {
            let header = header_of_others(table);
            let example = if table.is_server() { "S3" } else { "C2" };
            return wrong_key("", format!("{header} needs `nodes`: those that run it, for example [\"{example}\"]"));
        }

        let machines = if table.is_server() {
            Machines::Servers(scenario.nodes)
        } else {
            Machines::Clients(scenario.client_machines())
        };
        check_names("nodes", &self.nodes, machines)?;

        if self.boot == Some(0) {
            return wrong_key("boot", "boot is 0; the first boot is 1");
        }
        Ok(())
    }

    /// Checks the values whose rules are the same in each table.
    fn check_values(&self) -> Checked {
        let numbers = [
            ("count", self.count, CLIENTS_MAX),
            ("port", self.port, PORT_MAX),
            ("workers", self.workers, WORKERS_MAX),
            ("keys", self.keys, REGISTERS_MAX),
        ];
        for (key, number, max) in numbers {
            if let Some(number) = number
                && !(1..=max).contains(&number)
            {
                return wrong_key(key, format!("{key} is {number}; expected 1 to {max}"));
            }
        }

        // A program can be spared only the faults of its machine. Those of the network hit all servers.
        let machine_faults = Vec::from_iter(FaultKind::all_with(FaultTrait::Machine).map(FaultKind::key));
        if let Some(kind) = self.without.iter().find(|kind| !machine_faults.contains(&kind.as_str())) {
            return wrong_key("without", describe_unknown("machine fault", kind, &machine_faults));
        }

        if let Some(name) = self.pass_env.iter().find(|name| name.is_empty() || name.contains(['=', '*', '$', '\0'])) {
            return wrong_key(
                "pass_env",
                format!("{name:?} is no variable; expected a whole name, such as \"LICENSE_KEY\""),
            );
        }

        let paths = self.files.keys().map(|path| ("files", path, "/etc/app.toml"));
        for (key, path, example) in paths.chain(self.folders.iter().map(|path| ("folders", path, "/data"))) {
            if !path.starts_with('/') {
                let what =
                    format!("{path:?} is the path in the program; expected an absolute one, for example {example:?}");
                return wrong_key(key, what);
            }
        }
        Ok(())
    }

    /// Checks the table `log`. A *log rule* gives a meaning to the lines that a server prints, as in
    /// `leader = "became leader at term {term}"`.
    fn check_log_rules(&self) -> Checked {
        for (key, rule) in &self.log {
            self.check_log_rule(key, rule).or_else(|what| wrong_key(format!("log.{key}"), what))?;
        }
        Ok(())
    }

    fn check_log_rule(&self, key: &str, rule: &str) -> Result<(), String> {
        // This entry is a switch, and not a rule.
        if key == BUILT_IN_RULES_KEY {
            return match rule {
                "on" | "off" => Ok(()),
                _ => Err(format!("built_in is {rule:?}; expected \"on\" or \"off\"")),
            };
        }

        if let Some(name) = placeholder_names(rule).find(|name| !LOG_PLACEHOLDERS.contains(name)) {
            return Err(describe_unknown("placeholder", name, &LOG_PLACEHOLDERS));
        }
        let known_keys = [&logs::KEYS.map(|(key, _)| key)[..], &logs::progress::ALL_KEYS].concat();
        if !known_keys.contains(&key) {
            return Err(describe_unknown("rule", key, &known_keys));
        }
        if rule.trim_matches([' ', '*']).is_empty() {
            return Err(format!("{key} would match every line"));
        }

        // Some rules are useless without a certain placeholder, or without another rule.
        let what = match key {
            "vote" if !rule.contains("{node}") => "vote needs {node}: the server that gets the vote".into(),
            "commit" if !rule.contains("{index}") => "commit needs {index}: the last committed entry".into(),
            "applied" if !rule.contains("{index}") => {
                "applied needs {index}, and should have the {hash} of the state".into()
            }
            "term" if !rule.contains("{term}") => "term needs {term}: the new term of the server".into(),
            "follower" | "candidate" if !self.log.contains_key("leader") => {
                format!("{key} needs a rule for leader too")
            }
            _ => return Ok(()),
        };
        Err(what)
    }
}

/// Returns the words between braces in a log rule. Other text between braces, such as JSON, is no placeholder.
fn placeholder_names(rule: &str) -> impl Iterator<Item = &str> {
    let between_braces = rule.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    between_braces.filter(|text| !text.is_empty() && text.chars().all(char::is_alphabetic))
}
