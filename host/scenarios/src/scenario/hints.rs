//! Describes a key or a value that does not fit a scenario, and adds hints for common mistakes.

use crate::reader::{Kind, Misfit, Part, tables};
use crate::{Scenario, node_settings, seed};

/// `[program]` and `[client]` have the same type. In hints, these keys belong to `[program]`, and the others to `[client]`.
const OF_SERVERS: [&str; 15] = [
    "go", "go_test", "wasm", "rust", "flags", "args", "env", "files", "folders", "log", "without", "other", "start",
    "restart", "group",
];

pub(super) fn describe(misfit: &Misfit) -> String {
    let hint = match (&misfit.kind, misfit.key().as_str()) {
        (Kind::Form(_), "program") => "tables [[program.other]] follow it if some servers run another program",
        (Kind::Form(_), "program.nodes" | "client.nodes") => {
            "the number of servers belongs at the top of the file, before the first table"
        }
        (Kind::Form(_), "program.log" | "program.log.built_in") => {
            "log.built_in = \"off\" switches the built-in rules off"
        }
        (Kind::Form(_), "client.delete") => "delete = \"\" switches deletes off",
        (Kind::Form(_), "step.after") => {
            return "`after` is a number of events; for a time after the previous step, write `then`".into();
        }
        (Kind::Unknown(_), "clients.protocol" | "clients.go" | "clients.go_test" | "clients.rust" | "clients.wasm") => {
            return "the table of a client program is [client]".into();
        }
        (Kind::Unknown(_) | Kind::Missing(_), _) => return with_tables(misfit),
        _ => return misfit.to_string(),
    };
    format!("{misfit}; {hint}")
}

fn with_tables(misfit: &Misfit) -> String {
    let mut tables = tables::<Scenario>();
    for table in &mut tables {
        let Some((Part::Key(top), rest)) = table.path.split_first() else {
            table.add([seed::KEY]);
            continue;
        };
        match (top.as_str(), rest) {
            ("node", []) => table.add(node_settings::names()),
            ("program", []) => table.keys.retain(|(key, _)| OF_SERVERS.contains(key)),
            ("client", []) => table.keys.retain(|(key, _)| !OF_SERVERS.contains(key) && *key != "boot"),
            ("client", [Part::Key(inner), ..]) if inner != "other" => {}
            ("program", _) => table.keys.retain(|(key, _)| *key == "boot"),
            ("client" | "setup", _) | ("operator", [_, ..]) => table.keys.clear(),
            _ => {}
        }
    }
    misfit.describe(&tables)
}
