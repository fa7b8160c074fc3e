//! Finds the fact in a printed line. A line that was meant as a fact always gives one, so that the judge reports its mistakes.

use super::{Fields, RaftFact};
use crate::log_line::{Field, LogLine};

const MARK: &str = "@raft";

/// Returns the text of the fact in a line. A logger can put words before it, or make it the message of a structured line.
#[must_use]
pub fn in_line(line: &str) -> Option<String> {
    if !line.contains(MARK) {
        return None;
    }
    let line = LogLine::new(line);
    let fields = line.fields();
    match fields.iter().filter(|field| field.is_quoted).find_map(|field| after_mark(&field.value)) {
        Some(message) if message.contains('=') => Some(message.to_owned()),
        Some(message) => Some(with_fields(message, &fields)),
        None => after_mark(line.text()).map(str::to_owned),
    }
}

/// Returns the text after the mark, unless that is a part of a name, as in `admin@raft`, `@raft-0` or `@raft:7000`.
fn after_mark(text: &str) -> Option<&str> {
    text.match_indices(MARK).find_map(|(start, _)| {
        let fact = &text[start + MARK.len()..];
        let begins_name = fact.starts_with(|letter: char| letter.is_alphanumeric() || "-_./".contains(letter));
        let has_port = fact.strip_prefix(':').is_some_and(|port| port.starts_with(char::is_numeric));
        let ends_name = text[..start].ends_with(char::is_alphanumeric) && RaftFact::read(fact).is_err();
        (!begins_name && !has_port && !ends_name).then(|| fact.trim())
    })
}

/// Adds those fields of a line that the kind of its fact has. The others belong to the logger.
fn with_fields(message: &str, fields: &[Field<'_>]) -> String {
    let kind = message.split_whitespace().nth(2).unwrap_or_default();
    let mut unused = Fields(fields.iter().map(|field| (field.name, &*field.value)).collect());
    // This takes out the fields that the kind has. The judge reads the result again, and reports a mistake then.
    drop(unused.change(kind));

    let mut fact = message.to_owned();
    for Field { name, value, .. } in fields {
        if unused.0.iter().all(|(other, _)| other != name) {
            // Loggers put spaces between the items of a list.
            fact.extend([" ", name, "=", &value.replace(", ", ",").replace(' ', ",")]);
        }
    }
    fact
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_logger_gives_the_same_fact() {
        for line in [
            "12:00:01 @raft  a 1 members\tvoters=1,2\r",
            "[n1]@raft\ta 1 members voters=[1,2]",
            "INFO@raft a 1 members voters=1,2 outgoing=\"\"",
            "\x1b[32m@raft a 1 members voters=1,2\x1b[0m",
            r#"user=admin@raft msg="@raft a 1 members voters=1,2" term=7"#,
            r#"level=INFO msg="@raft a 1 members" voters="[1 2]" node=1"#,
            r#"{"msg":"store: @raft\ta 1 members voters=1,2\n","node":1}"#,
            r#"level=INFO msg="@raft a 1 members" voters="{1, 2}""#,
            r#"{"voters":[1, 2],"fields":{"message":"@raft a 1 members"},"term":7}"#,
        ] {
            assert_eq!(RaftFact::read(&in_line(line).unwrap()), RaftFact::read("a 1 members voters=1,2"), "{line}");
        }
    }

    #[test]
    fn a_damaged_fact_is_kept_and_a_name_is_none() {
        for line in ["@raft: a 1 commit index=7", r#"{"msg":"@raft","kind":"commit"}"#, r#"msg="@raft a 1 commit ind"#]
        {
            assert!(RaftFact::read(&in_line(line).unwrap()).is_err(), "{line}");
        }
        for line in
            ["mail@raft a 1", "@rafts", "db://me:***@raft:5432", "dialling @raft-0:7000", r#"{"user":"admin@raft"}"#]
        {
            assert_eq!(in_line(line), None, "{line}");
        }
    }
}
