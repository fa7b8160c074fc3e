//! The keys that say when a real server or client runs:
//!
//! ```toml
//! [program]
//! start = "S1 has printed ready"   # the first start waits for a condition, or for a time such as "2s"
//! restart = "1s"                   # after an exit, it starts again this much later
//! exits = [75, "lost the lease"]   # the exits that need no other excuse
//! ```

use super::Program;
use crate::condition::Quantity;
use crate::mistake::{Checked, wrong_key};
use crate::spelled::{Spelled, Value};
use crate::step::When;
use crate::{Scenario, Setting};
use raftbox_check::programs::ExpectedExit;
use raftbox_event::NodeId;
use raftbox_event::units::Span;

/// The shortest `restart`: 1 ms.
const RESTART_MIN: Span = Span(1_000);

/// The pause between the exit of a server and its next start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Restart(pub Span);

impl Value for Restart {
    const EXPECTED: &str = "a time in quotation marks, such as restart = \"1s\"";

    fn parse(text: &str) -> Result<Self, String> {
        text.parse().map(Self).map_err(|what| format!("restart {what}"))
    }
}

impl Value for When {
    const EXPECTED: &str = "a time in quotation marks, such as start = \"1s\"";

    fn parse(text: &str) -> Result<Self, String> {
        let is_time = text.starts_with(|first: char| first.is_ascii_digit());
        let when = if is_time { text.parse().map(Self::At) } else { text.parse().map(Self::Once) };
        when.map_err(|what| format!("start {what}. To wait for output, write \"S1 has printed ready\""))
    }
}

impl When {
    /// Whether it waits for an election, or for a time without a leader.
    pub(super) fn names_leader(&self) -> bool {
        let Self::Once(condition) = self else { return false };
        condition.quantities().any(|quantity| matches!(quantity, Quantity::Elections | Quantity::Leaderless))
    }
}

impl Program {
    pub(super) fn check_start(&self, is_server: bool, scenario: &Scenario) -> Checked {
        match self.start.as_ref().map(Spelled::value) {
            Some(_) if self.boot.is_some_and(|boot| boot > 1) => {
                return wrong_key("start", "only the first program of a machine has `start`");
            }
            Some(When::At(at)) if *at >= scenario.duration => {
                return wrong_key(
                    "start",
                    format!("start is {at}; expected less than for, which is {}", scenario.duration),
                );
            }
            Some(When::Once(condition)) => {
                condition.check(scenario.nodes, scenario.client_count()).or_else(|what| wrong_key("start", what))?;
            }
            _ => {}
        }

        match self.restart.as_ref().map(Spelled::value) {
            Some(_) if !is_server => wrong_key("restart", "only a server has `restart`"),
            Some(Restart(pause)) if *pause < RESTART_MIN => {
                wrong_key("restart", format!("restart is {pause}; expected at least 1ms"))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn check_exits(&self) -> Checked {
        match self.exits.iter().find(|entry| expected_exit(entry).is_none()) {
            Some(entry) => {
                let expected = "an exit code up to 255, or a part of the last line";
                wrong_key("exits", format!("exits has \"{entry}\"; expected {expected}"))
            }
            None => Ok(()),
        }
    }
}

/// Reads an entry of `exits`. A blank text is refused, because it would match nearly each line.
fn expected_exit(entry: &Setting) -> Option<ExpectedExit> {
    match entry {
        Setting::Number(code) => u8::try_from(*code).ok().map(ExpectedExit::Code),
        Setting::Text(text) if !text.trim().is_empty() => Some(ExpectedExit::Line(text.clone())),
        _ => None,
    }
}

impl Scenario {
    /// Returns the time or the condition for which a machine waits before its first start.
    #[must_use]
    pub fn start_of(&self, node: NodeId) -> Option<When> {
        let first_program = self.possible_programs(node).next()?;
        Some(first_program.start.as_ref()?.value().clone())
    }

    /// Returns the exits that any program of a server expects.
    pub(super) fn expected_exits(&self, node: NodeId) -> Vec<ExpectedExit> {
        self.possible_programs(node).flat_map(|program| &program.exits).filter_map(expected_exit).collect()
    }

    /// Returns the time after which a server starts again if it exits.
    #[must_use]
    pub fn restart_of(&self, node: NodeId) -> Option<Span> {
        self.possible_programs(node).find_map(|program| Some(program.restart.as_ref()?.value().0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::SERVERS_MAX;

    const FILE: &str = "nodes = 2\n[program]\ngo = '.'\nstart = 'a leader is known'\nrestart = '1s'\nlog.leader = 'boss'\n\
        [[program.other]]\ngo = '.'\nnodes = ['S1']\n[setup]\ngo = '.'\nstart = '2s'\n";

    #[test]
    fn a_printed_line_names_no_leader() {
        let starts = ["a leader is known", "elections >= 2", "S1 has printed a leader", "1s"];
        assert_eq!(starts.map(|text| When::parse(text).unwrap().names_leader()), [true, true, false, false]);
    }

    fn read(text: &str) -> Result<Scenario, String> {
        Scenario::read("a", text, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn the_keys_are_written_where_they_were_read() {
        for (client, clients) in [("", 0), ("[client]\ngo = '.'\ncount = 2", 2)] {
            let scenario = read(&format!("{FILE}{client}")).unwrap();
            let setup = SERVERS_MAX + clients + 1;
            assert_eq!((scenario.client_programs(), scenario.setup_machine()), (clients, Some(setup)));
            assert_eq!([1, 2].map(|node| scenario.restart_of(node)), [None, Some(Span(1_000_000))]);
            assert!(matches!(
                [1, 2, setup].map(|node| scenario.start_of(node)),
                [None, Some(When::Once(_)), Some(When::At(_))]
            ));
            let mut file = toml::Table::try_from(&scenario).unwrap();
            file.retain(|key, _| matches!(key, "nodes" | "program" | "client" | "setup"));
            assert!(!file.to_string().contains('('), "{file}");
            assert_eq!(read(&file.to_string()).unwrap(), scenario);
        }
    }

    #[test]
    fn the_setup_is_no_client() {
        let with = |client: &str| read(&format!("{FILE}[client]\ngo = '.'\n{client}"));
        assert_eq!(with("count = 64").unwrap().client_machines(), 65);
        assert!(with("count = 65").unwrap_err().contains("count is 65"));
        assert!(with("other = [{ go = '.', nodes = ['C1'] }]").is_ok());
        let mistake = with("other = [{ go = '.', nodes = ['C2'] }]").unwrap_err();
        assert!(mistake.contains("there is no client C2; the only client is C1"), "{mistake}");
    }

    #[test]
    fn a_wrong_key_is_refused_with_its_place() {
        // Each row replaces `old` by `new` in `FILE`, and has the line, the column and a part of the expected error.
        for (old, new, place, why) in [
            ("a leader is known", "later", "4:9", "expected a quantity"),
            ("a leader is known", "S3 has printed x", "4:1", "S3"),
            ("'1s'", "true", "5:11", "such as restart = \"1s\""),
            ("'1s'", "'0s'", "5:1", "at least 1ms"),
            ("restart = '1s'", "exits = [256]", "5:1", "an exit code up to 255"),
            ("restart = '1s'", "exits = [3, ' ']", "5:1", "a part of the last line"),
            ("start = '2s'", "exits = [3]", "12:1", "only a server"),
            ("start = '2s'", "rescue = true", "12:1", "only a server"),
            ("'2s'", "'1h'", "12:1", "less than for"),
            ("start = '2s'", "restart = '2s'", "12:1", "only a server"),
            ("start = '2s'", "protocol = 'http'", "12:1", "only [client]"),
            ("start = '2s'", "arg = 1", "12:1", "did you mean args"),
        ] {
            let mistake = read(&format!("{}[client]\ngo = '.'", FILE.replace(old, new))).unwrap_err();
            assert!(mistake.starts_with(&format!("a:{place}: ")) && mistake.contains(why), "{mistake}");
        }
    }
}
