//! The key `hosts`: the user's own names for the machines of the servers, such as `node1`.
//!
//! With these names, the configuration files of a deployment work as they are. The names `s1`, `s2` and so on stay.

use crate::mistake::{Checked, wrong_key};
use raftbox_event::NodeId;
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::BTreeMap;
use std::fmt;

/// The longest name that DNS allows.
const NAME_BYTES_MAX: usize = 253;

/// The names of the servers' machines. Each text has one or more names, with spaces between them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Hosts {
    /// One text for all machines, with `{node}` or `{node0}`.
    Pattern(String),
    /// One text for each machine, from S1 on.
    List(Vec<String>),
}

impl Hosts {
    /// Returns the names of a machine whose server has this number. The first one is its host name.
    ///
    /// The number differs from `node` after the simulated administrator has replaced the server by one with a new
    /// number.
    #[must_use]
    pub fn names(&self, node: NodeId, number: u32) -> Vec<String> {
        let text = match self {
            Self::Pattern(text) => Some(text),
            Self::List(texts) => texts.get(node as usize - 1),
        };
        let fill = |name: &str| {
            name.replace("{node}", &number.to_string()).replace("{node0}", &number.saturating_sub(1).to_string())
        };
        text.into_iter().flat_map(|text| text.split_whitespace()).map(fill).collect()
    }

    /// Returns the machine of each name that the first `nodes` servers have at the start.
    #[must_use]
    pub fn machines(&self, nodes: u32) -> Vec<(String, NodeId)> {
        let mut machines = Vec::new();
        for node in 1..=nodes {
            for name in self.names(node, node) {
                machines.push((name, node));
            }
        }
        machines
    }

    /// Checks that each of `nodes` servers has a name, and that no name stands for two machines.
    pub(super) fn check(&self, nodes: u32) -> Checked {
        let mut owners = BTreeMap::new();
        for node in 1..=nodes {
            let names = self.names(node, node);
            if names.is_empty() {
                let what = format!("hosts has no name for S{node}; list {nodes} names, or write \"node{{node}}\"");
                return wrong_key("hosts", what);
            }

            for name in names {
                check_name(&name, node).or_else(|what| wrong_key("hosts", what))?;
                if let Some(owner) = owners.insert(name.to_ascii_lowercase(), node).filter(|owner| *owner != node) {
                    let what = format!("S{owner} and S{node} both have the name {name}; add {{node}} to it");
                    return wrong_key("hosts", what);
                }
            }
        }
        Ok(())
    }
}

fn check_name(name: &str, node: NodeId) -> Result<(), String> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
    let has_letter = name.contains(|letter: char| letter.is_ascii_alphabetic());
    if !has_letter || !name.chars().all(is_allowed) || name.len() > NAME_BYTES_MAX {
        return Err(format!(
            "{name:?} is no host name; expected letters, digits, -, _ and ., such as \"node{{node}}\""
        ));
    }

    // The built-in client and adapters find the servers by these names.
    let name = name.to_ascii_lowercase();
    let is_numbered = name.strip_prefix(['s', 'c']).is_some_and(|number| number.parse::<u8>().is_ok_and(|n| n > 0));
    if name == "localhost" || (is_numbered && name != format!("s{node}")) {
        return Err(format!("S{node} cannot have the name {name}, because raftbox gives it to another machine"));
    }
    Ok(())
}

impl<'de> Deserialize<'de> for Hosts {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct HostsVisitor;

        impl<'de> Visitor<'de> for HostsVisitor {
            type Value = Hosts;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a text such as \"node{node}\", or a list with a name for each server")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Hosts, E> {
                Ok(Hosts::Pattern(text.into()))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Hosts, A::Error> {
                let mut texts = Vec::new();
                while let Some(text) = items.next_element()? {
                    texts.push(text);
                }
                Ok(Hosts::List(texts))
            }
        }

        deserializer.deserialize_any(HostsVisitor)
    }
}

#[cfg(test)]
mod tests {
    use crate::Scenario;

    fn read(hosts: &str) -> Result<Scenario, String> {
        let text = format!("nodes = 2\nhosts = {hosts}\nprogram.go = '.'");
        Scenario::read("a", &text, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn a_pattern_follows_the_number_of_a_server_and_a_list_its_machine() {
        let names = |hosts, number| read(hosts).unwrap().hosts.unwrap().names(2, number);
        // The machine is always S2. The second argument is the number of its server.
        assert_eq!(names("'db-{node0} db-{node0}.local'", 2), ["db-1", "db-1.local"]);
        assert_eq!(names("'node{node}'", 12), ["node12"]);
        assert_eq!(names("['alpha', 'beta b', 'spare']", 12), ["beta", "b"]);
    }

    #[test]
    fn a_name_that_would_mislead_is_refused() {
        for (hosts, reason) in [
            ("['alpha']", "no name for S2"),
            ("'node'", "S1 and S2 both have the name node"),
            ("['a', 'A']", "S1 and S2 both"),
            ("'s{node0}'", "S2 cannot have the name s1"),
            ("['localhost', 'b']", "S1 cannot have the name localhost"),
            ("'172.20.0.{node}'", "is no host name"),
            ("'node{nod}'", "is no host name"),
            ("3", "a list with a name for each server"),
        ] {
            let mistake = read(hosts).unwrap_err();
            assert!(mistake.starts_with("a:2:") && mistake.contains(reason), "{mistake}");
        }
        assert!(read("'s{node} node{node}'").is_ok());
    }
}
