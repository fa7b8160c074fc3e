//! Release 0.1.2 printed the JSON of a run of programs with the keys of a search. Scripts can still read them.

use serde_json::Value;

/// Adds these keys to a run. `search` has the run as its only seed, and `command` repeats it.
pub(crate) fn add_search_keys(run: &mut Value, search: &Value, command: Option<String>) {
    run["command"] = command.into();
    for key in ["program", "seeds", "failed", "wanted", "stopped", "causes", "coverage"] {
        run[key] = search[key].clone();
    }
}
