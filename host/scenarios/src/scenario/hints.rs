//! Makes the message for a key or a value that does not fit a scenario, and adds hints for common mistakes.
//!
//! The TOML reader knows only the Rust types. This file knows more about scenarios, for example that a user who writes
//! `program.nodes = 3` means the key `nodes` at the top of the file.

use crate::reader::{ErrorKind, PathPart, TableSchema, ValueError, table_schemas};
use crate::{Scenario, node_settings, seed};

/// `[program]` and `[client]` have the same type. In hints, these keys belong to `[program]`, and the others to
/// `[client]`.
const SERVER_KEYS: [&str; 15] = [
    "go", "go_test", "wasm", "rust", "flags", "args", "env", "files", "folders", "log", "without", "other", "start",
    "restart", "group",
];

/// Returns the message for an error in a scenario file.
pub(super) fn describe(error: &ValueError) -> String {
    let hint = match (&error.kind, error.key().as_str()) {
        (ErrorKind::Form(_), "program") => "tables [[program.other]] follow it if some servers run another program",
        (ErrorKind::Form(_), "program.nodes" | "client.nodes") => {
            "the number of servers belongs at the top of the file, before the first table"
        }
        (ErrorKind::Form(_), "program.log" | "program.log.built_in") => {
            "log.built_in = \"off\" switches the built-in rules off"
        }
        (ErrorKind::Form(_), "client.delete") => "delete = \"\" switches deletes off",
        (ErrorKind::Form(_), "step.after") => {
            return "`after` is a number of events; for a time after the previous step, write `then`".into();
        }
        (
            ErrorKind::UnknownKey(_),
            "clients.protocol" | "clients.go" | "clients.go_test" | "clients.rust" | "clients.wasm",
        ) => {
            return "the table of a client program is [client]".into();
        }
        (ErrorKind::UnknownKey(_) | ErrorKind::MissingKey(_), _) => return error.describe(&tables_for_hints()),
        _ => return error.to_string(),
    };
    format!("{error}; {hint}")
}

/// Returns the tables of a scenario, each with the keys that a message such as "`loss` belongs in \[network\]" may
/// send there.
///
/// Many tables have the type `Program`, and so the same keys. Each key stays only in the table that is its usual place.
fn tables_for_hints() -> Vec<TableSchema> {
    let mut tables = table_schemas::<Scenario>();
    for table in &mut tables {
        let Some((PathPart::Key(top_level_key), inner_path)) = table.path.split_first() else {
            // The top of a file also has the seed, which is no field of `Scenario`.
            table.add([seed::KEY]);
            continue;
        };
        match (top_level_key.as_str(), inner_path) {
            ("node", []) => table.add(node_settings::names()),
            ("program", []) => table.keys.retain(|(key, _)| SERVER_KEYS.contains(key)),
            ("client", []) => table.keys.retain(|(key, _)| !SERVER_KEYS.contains(key) && *key != "boot"),
            // A table such as `[[client.admin]]` has a type of its own.
            ("client", [PathPart::Key(inner), ..]) if inner != "other" => {}
            // `boot` is only for `[[program.other]]`.
            ("program", _) => table.keys.retain(|(key, _)| *key == "boot"),
            ("client" | "setup", _) | ("operator", [_, ..]) => table.keys.clear(),
            _ => {}
        }
    }
    tables
}
