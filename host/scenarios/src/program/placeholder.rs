//! Fills and checks the placeholders, such as `{node}`, in the arguments and the requests of programs.
//!
//! A run fills a text in several passes. Each pass calls [`replace`], except that the last one calls [`fill`] or
//! [`unescape`]. A backslash protects a placeholder until then:
//!
//! ```text
//! in the file                     --id={node} --batch={batch} --log=\{node}
//! replace(.., "{batch}", "8")     --id={node} --batch=8 --log=\{node}
//! fill_node(.., 2)                --id=2 --batch=8 --log={node}
//! ```
//!
//! A misspelt placeholder would reach the program as it is, so the reader of scenarios refuses unknown ones. But braces
//! also occur in JSON, in shell variables and in templates. The check leaves those alone.

use super::batch::mentions;
use super::capture::placeholders_of;
use super::{BatchKind, CONDITIONS, ITEMS, Program, Protocol};
use crate::mistake::{Checked, wrong_key};
use crate::{Scenario, Setting};

/// The placeholders for the sender of a request, and for its unique number.
pub const REQUEST_IDS: [&str; 2] = ["{client}", "{id}"];
/// The placeholders for the number of a machine, from 1 and from 0.
pub const NODES: [&str; 2] = ["{node}", "{node0}"];
/// The placeholder for the time from the start of a program to the end of the faults.
pub const FAULTS_LEFT: &str = "{faults_left}";
/// The placeholder for the number of the server that gets a request of the operator.
pub const PEER: &str = "{peer}";
/// The placeholder for a list of servers.
pub const MEMBERS: &str = "{members}";
/// The placeholders of a joining server: for the number of a voter, for all members, and for whether it joins as a
/// voter or a learner.
pub const JOINS: [&str; 3] = [PEER, MEMBERS, "{role}"];

/// The end of the name of a placeholder whose value is encoded, as in `{value:base64}`.
pub const BASE64: &str = ":base64";

/// A pair of braces in a text, without other braces in it. It may be a placeholder.
struct BracePair<'a> {
    /// All the text before the opening brace.
    before: &'a str,
    /// The braces, and the text between them.
    text: &'a str,
}

/// Returns the innermost pairs of braces. For example, `{"v":{value}}` has only `{value}`.
fn brace_pairs(text: &str) -> impl Iterator<Item = BracePair<'_>> {
    text.match_indices('{').filter_map(|(start, _)| {
        let (before, rest) = text.split_at(start);
        let next_brace = 1 + rest[1..].find(['{', '}'])?;
        let text = &rest[..=next_brace];
        if text.ends_with('}') { Some(BracePair { before, text }) } else { None }
    })
}

/// Whether a pair of braces has a name in it. An object of JSON never has.
fn encloses_name(pair: &str) -> bool {
    let name = pair.trim_matches(['{', '}']).trim_end_matches(BASE64);
    name.starts_with(char::is_alphabetic) && name.chars().all(|c| c.is_alphanumeric() || "_-+.".contains(c))
}

/// Replaces two placeholders by numbers. This must be the last replacement in a text, because it also turns `\{name}`
/// into `{name}`.
#[must_use]
pub fn fill(text: &str, names: [&str; 2], numbers: [u64; 2]) -> String {
    let mut text = text.to_owned();
    for (name, number) in names.into_iter().zip(numbers) {
        text = replace(&text, name, &number.to_string());
    }
    unescape(&text)
}

/// Replaces a placeholder wherever no backslash precedes it. `name` includes the braces.
#[must_use]
pub fn replace(text: &str, name: &str, value: &str) -> String {
    let escaped = format!("\\{name}");
    let parts: Vec<String> = text.split(&escaped).map(|part| part.replace(name, value)).collect();
    parts.join(&escaped)
}

/// Replaces `{node}` and `{node0}` by the number of a machine, as `fill` does.
#[must_use]
pub fn fill_node(text: &str, number: u32) -> String {
    fill(text, NODES, [number, number - 1].map(u64::from))
}

/// Protects the braces in a text that a run would take for placeholders. [`unescape`] undoes this.
#[must_use]
pub fn escape(text: &str) -> String {
    let mut escaped = text.to_owned();
    // From the end, so that the earlier positions stay valid.
    for pair in Vec::from_iter(brace_pairs(text)).into_iter().rev() {
        let is_foreign = pair.before.ends_with(['$', '%', '{']) && !NODES.contains(&pair.text);
        if encloses_name(pair.text) && !is_foreign {
            escaped.insert(pair.before.len(), '\\');
        }
    }
    escaped
}

/// Turns `\{name}` into `{name}`.
#[must_use]
pub fn unescape(text: &str) -> String {
    let mut unescaped = text.to_owned();
    for pair in brace_pairs(text) {
        if encloses_name(pair.text) {
            unescaped = unescaped.replace(&format!("\\{}", pair.text), pair.text);
        }
    }
    unescaped
}

impl Scenario {
    /// Returns each text that some seed makes of `text`, when it fills the placeholders of settings.
    ///
    /// With `node.a = 1` and `draw.b = [2, 3]`, the text `{a}-{b}` gives `1-2` and `1-3`.
    #[must_use]
    pub fn expand_settings(&self, text: &str) -> Vec<String> {
        // A fixed setting wins over a drawn one, so it is replaced first.
        let mut texts = vec![text.to_owned()];
        for (name, value) in &self.node {
            texts = expand_setting(texts, name, std::slice::from_ref(value));
        }
        for (name, values) in &self.draw {
            texts = expand_setting(texts, name, values);
        }
        texts
    }
}

/// Replaces each text that has the placeholder of a setting by one text for each of its values.
fn expand_setting(texts: Vec<String>, name: &str, values: &[Setting]) -> Vec<String> {
    let placeholder = format!("{{{name}}}");
    let mut expanded = Vec::new();
    for text in texts {
        if text.contains(&placeholder) {
            expanded.extend(values.iter().map(|value| replace(&text, &placeholder, &value.to_string())));
        } else {
            expanded.push(text);
        }
    }
    expanded
}

/// Returns the first pair of braces that looks like a placeholder, but is not a known one.
fn first_unknown<'a>(text: &'a str, known: &[&str]) -> Option<&'a str> {
    for pair in brace_pairs(text) {
        // `\{name}` is escaped. `${name}`, `%{name}` and `{{name}}` belong to other languages.
        if pair.before.ends_with(['\\', '$', '%', '{']) || known.contains(&pair.text) {
            continue;
        }
        let plain = pair.text.replace(BASE64, "");
        if ["{key}", "{value}", "{old}"].contains(&plain.as_str()) && known.contains(&plain.as_str()) {
            continue;
        }

        // The user probably meant `{ node }` as a placeholder too.
        let is_known_without_spaces = known.contains(&pair.text.replace(' ', "").as_str());
        if encloses_name(pair.text) || is_known_without_spaces {
            return Some(pair.text);
        }
    }
    None
}

/// Removes the placeholders of requests. A server can get them in its arguments, as the patterns of its routes.
fn without_routes(text: &str) -> String {
    text.replace("{key}", "").replace("{value}", "")
}

/// Removes the keys from a command of Redis. Braces in them, as in `{user}:{key}`, choose a slot of its cluster.
fn without_hash_tags(command: &str) -> String {
    let mut words = Vec::new();
    for (index, word) in command.split_whitespace().enumerate() {
        let is_key = index == 1 || word.contains("{key}");
        if !is_key {
            words.push(word);
        }
    }
    words.join(" ")
}

/// Checks that the text of `key` has only `known` placeholders. The mistake lists these, followed by `hint`.
pub(super) fn check(key: &str, text: &str, known: &[&str], hint: &str) -> Checked {
    let Some(name) = first_unknown(text, known) else { return Ok(()) };

    let available = if known.is_empty() { "none".into() } else { known.join(", ") };
    let mut what = format!("there is no placeholder {name} here; available: {available}{hint}");
    if encloses_name(name) {
        what += &format!(". For the text itself, write '\\{name}'");
    }
    wrong_key(key, what)
}

impl Program {
    /// Checks that raftbox replaces each placeholder. The path in the error begins within the table.
    pub(super) fn check_placeholders(&self, scenario: &Scenario) -> Checked {
        self.check_startup_placeholders(scenario)?;
        self.check_request_placeholders(scenario)
    }

    /// Checks the texts with which a user's program is built and started.
    fn check_startup_placeholders(&self, scenario: &Scenario) -> Checked {
        let setting_names = scenario.node.keys().chain(scenario.draw.keys());
        let settings: Vec<String> = setting_names.map(|name| format!("{{{name}}}")).collect();
        let mut known = NODES.to_vec();
        known.push(FAULTS_LEFT);
        known.extend(settings.iter().map(String::as_str));

        // raftbox fills these texts for each machine.
        let args = self.args.iter().enumerate().map(|(index, text)| (format!("args.{index}"), text));
        let env = self.env.values().map(|text| ("env".to_owned(), text));
        let file_sources = self.files.values().map(|text| ("files".to_owned(), text));
        let folders = self.folders.iter().map(|text| ("folders".to_owned(), text));
        for (key, text) in args.chain(env).chain(file_sources).chain(folders) {
            if let Some(name) = known.iter().find(|name| text.contains(&format!("${name}"))) {
                let what = format!("${name} would keep its $; write {name} for the value, or '$\\{name}' for the text");
                return wrong_key(key, what);
            }
            // The value of a setting can have placeholders too.
            for text in scenario.expand_settings(text) {
                check(&key, &without_routes(&text), &known, ", and each name in [draw]")?;
            }
        }

        // It never fills these.
        let flags = self.flags.iter().map(|text| ("flags", text));
        let file_targets = self.files.keys().map(|text| ("files", text));
        for (key, text) in flags.chain(file_targets) {
            if let Some(name) = known.iter().find(|name| text.contains(*name)) {
                let what = format!("{name} has no value here, only in `args`, `env` and the sources of `files`");
                return wrong_key(key, what);
            }
        }
        Ok(())
    }

    /// Checks the requests and the headers of the built-in client.
    fn check_request_placeholders(&self, scenario: &Scenario) -> Checked {
        let uses = |protocol| scenario.built_in_clients().any(|client| client.protocol == Some(protocol));
        let of_setup = scenario.setup_placeholders();
        let of_setup = Vec::from_iter(of_setup.iter().map(String::as_str));
        let of_client = Vec::from_iter(scenario.client.iter().flat_map(|client| placeholders_of(&client.capture)));
        let of_client = Vec::from_iter(of_client.iter().map(String::as_str));

        let in_any = [&REQUEST_IDS[..], &of_setup].concat();
        let in_read = [&in_any[..], &["{key}"]].concat();
        let in_write = [&in_read[..], &["{value}"]].concat();
        let in_cas = [&in_write[..], &["{old}"], &of_client].concat();
        let in_condition = [&in_read[..], &["{old}"], &of_client].concat();
        let in_batch = [&in_any[..], &[ITEMS]].concat();
        let in_conditional_batch = [&in_batch[..], &[CONDITIONS]].concat();
        let mut templates: Vec<(String, Option<&String>, &[&str])> = vec![
            ("read".into(), self.read.as_ref(), &in_read),
            ("delete".into(), self.delete.as_ref(), &in_read),
            ("write".into(), self.write.as_ref(), &in_write),
            ("cas".into(), self.cas.as_ref(), &in_cas),
            ("release".into(), self.release.as_ref(), &in_cas),
            ("renew".into(), self.renew.as_ref(), &in_cas),
            ("answer".into(), self.answer.as_ref(), &["{key}"]),
            ("state".into(), self.state.as_ref(), &of_setup),
            ("request".into(), self.request.as_ref(), &[]),
        ];
        templates.extend(self.capture.values().map(|place| ("capture".into(), Some(place), &["{key}"][..])));
        for (kind, batch) in self.batches() {
            let in_item = match kind {
                BatchKind::WriteMany => &in_write,
                BatchKind::CasMany => &in_cas,
                _ => &in_read,
            };
            let in_request = match (&batch.item, &batch.condition) {
                (_, Some(_)) => &in_conditional_batch,
                (Some(_), None) => &in_batch,
                (None, None) => &in_any,
            };
            templates.push((format!("{kind}.request"), Some(&batch.request), in_request));
            templates.push((format!("{kind}.item"), batch.item.as_ref(), in_item));
            templates.push((format!("{kind}.condition"), batch.condition.as_ref(), &in_condition));
            let in_answer: &[&str] = if kind == BatchKind::ListKeys { &[] } else { &["{key}", "{index}"] };
            templates.push((format!("{kind}.answer"), batch.answer.as_ref(), in_answer));
        }
        for (key, text, known) in templates {
            let Some(text) = text else { continue };
            let text = if uses(Protocol::Redis) { without_hash_tags(text) } else { text.clone() };
            check(&key, &text, known, "")?;
        }

        for (key, request) in [("release", &self.release), ("renew", &self.renew)] {
            let names_owner = |text: &String| mentions(text, "value") || mentions(text, "old") || !of_client.is_empty();
            if request.as_ref().is_some_and(|text| !names_owner(text)) {
                let what = format!("{key} lacks {{value}}, the owner; it would {key} the lock of another owner");
                return wrong_key(key, what);
            }
        }
        for text in self.headers.values() {
            check("headers", text, &[&in_any[..], &of_client].concat(), "")?;
        }

        self.check_setup_placeholders()?;
        let mut known_in_admin = [&NODES[..], &of_setup].concat();
        if uses(Protocol::Etcd) {
            known_in_admin.push("{revision}");
        }
        for (index, admin) in self.admin.iter().enumerate() {
            check(&format!("admin.{index}"), &admin.request, &known_in_admin, "")?;
        }
        Ok(())
    }

    /// Checks that each request of `[setup]` uses only the fields that an earlier one has captured.
    fn check_setup_placeholders(&self) -> Checked {
        let mut known = Vec::from_iter(NODES.map(str::to_owned));
        for (index, entry) in self.requests.iter().enumerate() {
            let names = Vec::from_iter(known.iter().map(String::as_str));
            check(&format!("requests.{index}.request"), &entry.request, &names, "")?;
            known.extend(placeholders_of(&entry.capture));
        }
        Ok(())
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
        // Each row has more keys for `[program]` and `[client]`, and then the line, the column and a part of the error.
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
