//! Supports Go programs that use the assertions of the Antithesis SDK, such as `assert.Sometimes(…)`.
//!
//! A build tag switches the SDK on. It then prints a line of JSON for the assertions that a run reaches. But it is also
//! a failure if no run reaches an assertion. So the build finds the assertions in the sources, and adds a file that
//! declares them: it prints a line with `"hit": false` for each when the program starts.
//!
//! ```text
//! source        assert.Sometimes(retries > 0, "a retry", nil)
//! declaration   {"antithesis_assert": {"assert_type": "sometimes", "message": "a retry", "hit": false, …}}
//! ```

use super::flags::Flags;
use super::{Package, Toolchain, code};
use serde_json::json;

const MODULE: &str = "github.com/antithesishq/antithesis-sdk-go";
/// Some versions of the SDK are on only with this build tag.
const ENABLE_TAG: &str = "enable_antithesis_sdk";
/// The other versions are on unless this one is set.
const DISABLE_TAG: &str = "no_antithesis_sdk";
/// The prefix of the names of the SDK's functions, and their `assert_type`.
const ASSERT_TYPES: [(&str, &str); 3] =
    [("Always", "always"), ("Sometimes", "sometimes"), ("Reachable", "reachability")];

impl Toolchain {
    /// Returns the flags with [`ENABLE_TAG`], if the module of the package uses the SDK and the user has not disabled
    /// it.
    pub(super) fn with_assertions(&self, package: &Package, flags: &Flags) -> Flags {
        let mut flags = flags.clone();
        let uses_sdk = std::fs::read_to_string(package.module.join("go.mod")).is_ok_and(|text| text.contains(MODULE));
        if !uses_sdk {
            return flags;
        }

        // Only the last `-tags` counts, so the new one must repeat the user's tags.
        let user_flags = self.default_flags.split_whitespace().chain(flags.build.iter().map(String::as_str));
        let user_tags = last_tags_value(user_flags).unwrap_or_default();
        if !user_tags.contains(DISABLE_TAG) {
            let mut tags: Vec<&str> = user_tags.split([',', ' ']).filter(|tag| !tag.is_empty()).collect();
            tags.push(ENABLE_TAG);
            let tags_flag = format!("-tags={}", tags.join(","));
            flags.build.push(tags_flag);
        }
        flags
    }
}

/// Whether the flags switch the SDK on.
pub(super) fn are_on(flags: &Flags) -> bool {
    last_tags_value(flags.build.iter().map(String::as_str)).is_some_and(|tags| tags.contains(ENABLE_TAG))
}

fn last_tags_value<'a>(flags: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    flags.filter_map(|flag| flag.trim_start_matches('-').strip_prefix("tags=")).last()
}

/// Returns a line of JSON for each assertion in a file that some run must reach.
pub(super) fn declarations(source: &str) -> String {
    let Some(import_name) = sdk_import_name(source) else { return String::new() };
    let masked = code::masked(source);

    let mut lines = String::new();
    for (prefix, assert_type) in ASSERT_TYPES {
        for (call_start, _) in masked.match_indices(&format!("{import_name}.{prefix}")) {
            let Some(name_len) = masked[call_start..].find('(') else { continue };
            let arguments_start = call_start + name_len + 1;
            if masked[call_start..arguments_start].contains("OrUnreachable") {
                continue;
            }

            if let Some(message) = first_string_argument(&source[arguments_start..], &masked[arguments_start..]) {
                let fields = json!({ "assert_type": assert_type, "message": message, "hit": false, "must_hit": true });
                lines += &json!({ "antithesis_assert": fields }).to_string();
                lines.push('\n');
            }
        }
    }
    lines
}

/// Returns the name under which a file imports the SDK's package `assert`, if it does.
fn sdk_import_name(source: &str) -> Option<&str> {
    let (before_path, _) = source.split_once(&format!("\"{MODULE}/assert\""))?;
    let line_start = before_path.rsplit('\n').next().unwrap_or_default();
    match line_start.split_whitespace().last() {
        None | Some("import") => Some("assert"),
        alias => alias,
    }
}

/// Returns the value of a call's first argument that is a string literal.
///
/// `source` and its [masked](code::masked) copy begin after the opening parenthesis.
fn first_string_argument(source: &str, masked: &str) -> Option<String> {
    let mut depth = 0;
    let mut argument_start = 0;
    for (offset, byte) in masked.bytes().enumerate() {
        match byte {
            b',' | b')' if depth == 0 => {
                let value = parse_string_literal(source[argument_start..offset].trim());
                if value.is_some() || byte == b')' {
                    return value;
                }
                argument_start = offset + 1;
            }
            b'(' | b'[' | b'{' => depth += 1,
            b')' | b']' | b'}' => depth -= 1,
            _ => {}
        }
    }
    None
}

/// Reads a raw string in backticks, or a string in quotes. The common escapes of Go are those of JSON.
fn parse_string_literal(text: &str) -> Option<String> {
    match text.strip_prefix('`').and_then(|rest| rest.strip_suffix('`')) {
        Some(raw) if !raw.contains('`') => Some(raw.to_owned()),
        _ => serde_json::from_str(text).ok(),
    }
}

/// Returns a Go file that prints `lines` when the program starts. `sibling` is the text of another file of its package.
pub(super) fn declarations_file(sibling: &str, lines: &str) -> Option<String> {
    if lines.is_empty() {
        return None;
    }
    let masked = code::masked(sibling);
    let (_, name) = code::package(&masked)?;

    // A child process's standard output can be a pipe to its parent, but `/dev/stdout` is always the output of the run.
    // The flag 1 of `Open` is `O_WRONLY`.
    let quoted = json!(lines);
    let write = format!(
        "fd, _ := raftboxOS.Open(\"/dev/stdout\", 1, 0); raftboxOS.Write(fd, []byte({quoted})); raftboxOS.Close(fd)"
    );
    Some(format!("package {name}\n\nimport raftboxOS \"syscall\"\n\nfunc init() {{ {write} }}\n"))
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
