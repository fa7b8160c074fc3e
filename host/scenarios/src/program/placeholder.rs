//! Placeholders such as `{node}` in the texts of a program: their values, and their mistakes.

use super::{Program, Protocol};
use crate::Scenario;
use crate::mistake::{Checked, wrong};

/// The placeholders for the sender of a request, and for its unique number.
pub const IDS: [&str; 2] = ["{client}", "{id}"];
/// The placeholders for the number of a machine, from 1 and from 0.
pub(super) const NODES: [&str; 2] = ["{node}", "{node0}"];
/// The placeholder for the time from the start of a program to the end of the faults.
pub const FAULTS_LEFT: &str = "{faults_left}";
/// The placeholder for the number of the server that gets a request of the operator.
pub const PEER: &str = "{peer}";
/// The placeholder for a list of servers.
pub const MEMBERS: &str = "{members}";
/// The placeholders of a joining server: for the number of a voter, for all members, and for whether it joins as a voter or a learner.
pub const JOINS: [&str; 3] = [PEER, MEMBERS, "{role}"];

/// Returns each pair of braces without braces in it, with the text before it.
fn braces(text: &str) -> impl Iterator<Item = (&str, &str)> {
    text.match_indices('{').filter_map(|(start, _)| {
        let (before, rest) = text.split_at(start);
        let pair = &rest[..rest[1..].find(['{', '}'])? + 2];
        pair.ends_with('}').then_some((before, pair))
    })
}

/// Whether a pair of braces has a name in it. An object of JSON never has.
fn is_name(pair: &str) -> bool {
    let name = pair.trim_matches(['{', '}']);
    name.starts_with(char::is_alphabetic) && name.chars().all(|one| one.is_alphanumeric() || "_-+.".contains(one))
}

/// Replaces two placeholders by numbers. This must be the last replacement in a text, because it also turns `\{name}` into `{name}`.
#[must_use]
pub fn fill(text: &str, names: [&str; 2], numbers: [u64; 2]) -> String {
    let values = names.into_iter().zip(numbers);
    unescape(&values.fold(text.to_owned(), |text, (name, number)| replace(&text, name, &number.to_string())))
}

/// Replaces a placeholder wherever no backslash precedes it.
#[must_use]
pub fn replace(text: &str, name: &str, value: &str) -> String {
    let escaped = format!("\\{name}");
    Vec::from_iter(text.split(&escaped).map(|part| part.replace(name, value))).join(&escaped)
}

/// Replaces `{node}` and `{node0}` by the number of a machine, as `fill` does.
#[must_use]
pub fn fill_node(text: &str, number: u32) -> String {
    fill(text, NODES, [number, number - 1].map(u64::from))
}

/// Turns `\{name}` into `{name}`.
#[must_use]
pub fn unescape(text: &str) -> String {
    let names = braces(text).filter(|(_, pair)| is_name(pair));
    names.fold(text.to_owned(), |text, (_, pair)| text.replace(&format!("\\{pair}"), pair))
}

/// Returns the first placeholder that is not known. `${name}`, `%{name}` and `{{name}}` belong to other languages.
fn first_unknown<'a>(text: &'a str, known: &[&str]) -> Option<&'a str> {
    let own = braces(text).filter(|(before, pair)| !before.ends_with(['\\', '$', '%', '{']) && !known.contains(pair));
    own.map(|(_, pair)| pair).find(|pair| is_name(pair) || known.contains(&pair.replace(' ', "").as_str()))
}

/// Removes the placeholders of requests. A server can get them in its arguments, as the patterns of its routes.
fn without_routes(text: &str) -> String {
    text.replace("{key}", "").replace("{value}", "")
}

/// Removes the keys from a command of Redis. Braces in them, as in `{user}:{key}`, choose a slot of its cluster.
fn without_hash_tags(command: &str) -> String {
    let words = command.split_whitespace().enumerate();
    Vec::from_iter(words.filter(|(place, word)| *place != 1 && !word.contains("{key}")).map(|(_, word)| word)).join(" ")
}

pub(super) fn check(key: &str, text: &str, known: &[&str], hint: &str) -> Checked {
    let Some(name) = first_unknown(text, known) else { return Ok(()) };
    let known = if known.is_empty() { "none".into() } else { known.join(", ") };
    let what = format!("there is no placeholder {name} here; available: {known}{hint}");
    wrong(key, if is_name(name) { format!("{what}. For the text itself, write '\\{name}'") } else { what })
}

impl Program {
    /// Checks that raftbox replaces each placeholder. The path in the error begins within the table.
    pub(super) fn check_placeholders(&self, scenario: &Scenario) -> Checked {
        let settings =
            Vec::from_iter(scenario.node.keys().chain(scenario.draw.keys()).map(|name| format!("{{{name}}}")));
        let of_machine =
            Vec::from_iter(NODES.into_iter().chain([FAULTS_LEFT]).chain(settings.iter().map(String::as_str)));
        let args = self.args.iter().enumerate().map(|(place, text)| (format!("args.{place}"), text));
        let env = self.env.values().map(|text| ("env".to_owned(), text));
        for (key, text) in args.chain(env).chain(self.files.values().map(|text| ("files".to_owned(), text))) {
            if let Some(name) = of_machine.iter().find(|name| text.contains(&format!("${name}"))) {
                return wrong(
                    key,
                    format!("${name} would keep its $; write {name} for the value, or '$\\{name}' for the text"),
                );
            }
            for text in scenario.fillings(text) {
                check(&key, &without_routes(&text), &of_machine, ", and each name in [draw]")?;
            }
        }
        let fixed = self.flags.iter().map(|text| ("flags", text)).chain(self.files.keys().map(|text| ("files", text)));
        for (key, text) in fixed {
            if let Some(name) = of_machine.iter().find(|name| text.contains(*name)) {
                return wrong(
                    key,
                    format!("{name} has no value here, only in `args`, `env` and the sources of `files`"),
                );
            }
        }
        let uses = |protocol| scenario.built_in_clients().any(|client| client.protocol == Some(protocol));
        let all = [IDS[0], IDS[1], "{key}", "{value}", "{old}"];
        for (key, text, known) in [
            ("read", &self.read, &all[..3]),
            ("delete", &self.delete, &all[..3]),
            ("write", &self.write, &all[..4]),
            ("cas", &self.cas, &all[..]),
            ("release", &self.release, &all[..]),
            ("answer", &self.answer, &["{key}"]),
            ("state", &self.state, &[]),
            ("request", &self.request, &[]),
        ] {
            let text = text
                .as_deref()
                .map(|text| if uses(Protocol::Redis) { without_hash_tags(text) } else { text.to_owned() });
            text.iter().try_for_each(|text| check(key, text, known, ""))?;
        }
        if self.release.as_ref().is_some_and(|text| !text.contains("{value}") && !text.contains("{old}")) {
            return wrong("release", "release lacks {value}, the owner; it would release the lock of another owner");
        }
        self.headers.values().try_for_each(|text| check("headers", text, &IDS, ""))?;
        let of_admin = Vec::from_iter(NODES.into_iter().chain(uses(Protocol::Etcd).then_some("{revision}")));
        let mut admin = self.admin.iter().enumerate();
        admin.try_for_each(|(place, admin)| check(&format!("admin.{place}"), &admin.request, &of_admin, ""))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(program: &str, client: &str) -> Result<Scenario, String> {
        let text = format!("[program]\ngo = '.'\n{program}\n[client]\nprotocol = 'http'\n{client}");
        Scenario::read("a", &text, None).map_err(|mistake| mistake.to_string())
    }

    #[test]
    fn a_text_that_would_not_work_is_refused_with_its_place() {
        for (program, client, place, why) in [
            ("args = ['a', '{node-1}']", "", "3:14", "available: {node}, {node0}"),
            ("args = ['{ node }']", "", "3:9", "no placeholder { node }"),
            ("env.A = '${node}'", "", "3:1", "write {node} for the value"),
            ("env.A = '{size}'", "", "3:1", "[draw]"),
            ("args = ['{a}']", "[draw]\na = ['{nod}']", "3:9", "no placeholder {nod}"),
            ("flags = ['-tags={node}']", "", "3:1", "only in `args`"),
            ("", "read = 'GET /{key}/{value}'", "6:1", "no placeholder {value}"),
            ("", "write = 'PUT /{key} {\"v\":{value},\"n\":{seq}}'", "6:1", "{client}, {id}"),
            ("", "release = 'PUT /b'\nwrite = 'PUT /a {value}'\nworkload = 'lock'", "6:1", "lacks {value}"),
            ("", "headers.a = '{uuid}'", "6:1", "'\\{uuid}'"),
            ("", "state = 'GET /{node}'", "6:1", "available: none"),
            ("", "admin = [{ request = 'PUT /{revision}', every = '1s' }]", "6:10", "no placeholder {revision}"),
            ("", "unknown = [500, '5xx']", "6:17", "[500, 503]"),
            ("", "rejected = ['500-599']", "6:13", "[500, 503]"),
            ("", "missing = ['']", "6:12", "every reply"),
            ("", "missing = ['no {key}']", "6:12", "no placeholders"),
            ("", "missing = [500]\nunknown = [500]", "6:12", "also in `unknown`"),
        ] {
            let mistake = read(program, client).unwrap_err();
            assert!(mistake.starts_with(&format!("a:{place}: ")) && mistake.contains(why), "{mistake}");
        }
    }

    #[test]
    fn routes_and_hash_tags_are_no_mistakes() {
        read("args = ['/kv/{key}']", "").unwrap();
        let redis = |write| {
            Scenario::read(
                "a",
                &format!("program.go = '.'\nclient = {{ protocol = 'redis', write = '{write}' }}"),
                None,
            )
        };
        assert!(redis("SET {user}:{key} {value}").is_ok() && redis("SET {key} {value} {ttl}").is_err());
    }

    #[test]
    fn other_braces_stay() {
        let text = r#"{"a":{},"b":{"c":{node0}}} {a: 1} ${HOME} {{end}} x{2} \{tag} \{node} {node}"#;
        read(&format!("args = ['{text}']"), "headers.a = '{client}-{id}'\nrejected = [503, '503 busy']").unwrap();
        assert_eq!(fill_node(text, 1), r#"{"a":{},"b":{"c":0}} {a: 1} ${HOME} {{end}} x{2} {tag} {node} 1"#);
    }
}
