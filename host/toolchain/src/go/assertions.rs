//! Switches on the SDK of Antithesis, so that a program reports its assertions, and declares those that it may never reach.

use super::flags::Flags;
use super::{Package, Toolchain, code};
use serde_json::json;

const MODULE: &str = "github.com/antithesishq/antithesis-sdk-go";
/// Build tags. Some versions of the SDK are on only with the first one. The others are on unless the second one is set.
const TAGS: [&str; 2] = ["enable_antithesis_sdk", "no_antithesis_sdk"];

/// Returns the last list of tags among some flags.
fn tags<'a>(words: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    words.filter_map(|word| word.trim_start_matches('-').strip_prefix("tags=")).last()
}

/// Whether the flags switch the SDK on.
pub(super) fn are_on(flags: &Flags) -> bool {
    tags(flags.build.iter().map(String::as_str)).is_some_and(|tags| tags.contains(TAGS[0]))
}

/// Returns the first string literal among a call's arguments. `source` and its `masked` copy begin after the opening parenthesis.
fn message(source: &str, masked: &str) -> Option<String> {
    let (mut depth, mut start) = (0, 0);
    for (place, byte) in masked.bytes().enumerate() {
        if depth == 0 && matches!(byte, b',' | b')') {
            let argument = source[start..place].trim();
            let raw =
                argument.strip_prefix('`').and_then(|rest| rest.strip_suffix('`')).filter(|raw| !raw.contains('`'));
            match raw.map(str::to_owned).or_else(|| serde_json::from_str(argument).ok()) {
                None if byte == b',' => start = place + 1,
                found => return found,
            }
        }
        depth += i32::from(b"([{".contains(&byte)) - i32::from(b")]}".contains(&byte));
    }
    None
}

/// Returns the lines by which the SDK would declare the assertions of a file that must come true.
pub(super) fn declarations(source: &str) -> String {
    let Some((before, _)) = source.split_once(&format!("\"{MODULE}/assert\"")) else { return String::new() };
    let alias = before.rsplit('\n').next().and_then(|line| line.split_whitespace().last());
    let (name, masked) = (alias.filter(|alias| *alias != "import").unwrap_or("assert"), code::masked(source));
    let mut lines = String::new();
    for (function, kind) in [("Always", "always"), ("Sometimes", "sometimes"), ("Reachable", "reachability")] {
        for (place, _) in masked.match_indices(&format!("{name}.{function}")) {
            let start = masked[place..].find('(').map_or(masked.len(), |offset| place + offset + 1);
            if masked[place..start].contains("OrUnreachable") {
                continue;
            }
            let line = |message: String| {
                let fields = json!({ "assert_type": kind, "message": message, "hit": false, "must_hit": true });
                format!("{}\n", json!({ "antithesis_assert": fields }))
            };
            lines.extend(message(&source[start..], &masked[start..]).map(line));
        }
    }
    lines
}

/// Returns a file that prints these lines when the program starts. `sibling` is another file of its package.
pub(super) fn declarations_file(sibling: &str, lines: &str) -> Option<String> {
    let masked = code::masked(sibling);
    let (_, name) = code::package(&masked).filter(|_| !lines.is_empty())?;
    let lines = json!(lines);
    // A child's standard output can be a pipe to its parent, but `/dev/stdout` is always the output of the run.
    let write = format!(
        "fd, _ := raftboxOS.Open(\"/dev/stdout\", 1, 0); raftboxOS.Write(fd, []byte({lines})); raftboxOS.Close(fd)"
    );
    Some(format!("package {name}\n\nimport raftboxOS \"syscall\"\n\nfunc init() {{ {write} }}\n"))
}

impl Toolchain {
    /// Returns the flags with the tag for the SDK, if the module of a package uses it.
    pub(super) fn with_assertions(&self, package: &Package, flags: &Flags) -> Flags {
        let mut flags = flags.clone();
        let uses = std::fs::read_to_string(package.module.join("go.mod")).is_ok_and(|text| text.contains(MODULE));
        if uses && flags.is_steady() {
            let own = tags(self.default_flags.split_whitespace().chain(flags.build.iter().map(String::as_str)))
                .unwrap_or_default();
            let all = Vec::from_iter(own.split([',', ' ']).filter(|tag| !tag.is_empty()).chain([TAGS[0]])).join(",");
            flags.build.extend((!own.contains(TAGS[1])).then(|| format!("-tags={all}")));
        }
        flags
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_assertions_that_must_come_true_are_declared() {
        let calls = r#"
            sdk.Sometimes(f("a", 1) == "b", "a \"retry\"", nil); sdk.Always(true, "always", nil) // sdk.Reachable("no", nil)
            sdk.SometimesGreaterThan(a, b, `more`, map[string]any{"c": 1}); sdk.Reachable(constant, nil); g("other")
            sdk.AlwaysOrUnreachable(true, "optional", nil); sdk.Reachable(
                "the end", nil)"#;
        assert_eq!(declarations(calls), "");
        let lines = declarations(&format!("import (\n\tsdk \"{MODULE}/assert\"\n){calls}"));
        let read =
            |line| serde_json::from_str::<serde_json::Value>(line).unwrap()["antithesis_assert"]["message"].clone();
        assert_eq!(Vec::from_iter(lines.lines().map(read)), ["always", "a \"retry\"", "more", "the end"]);
    }
}
