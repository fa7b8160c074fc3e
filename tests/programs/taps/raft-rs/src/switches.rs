//! The arguments: the number of the server, and switches such as `async+snapshots`. `cases.txt` describes the switches.

use std::sync::LazyLock;

static ARGS: LazyLock<Vec<String>> = LazyLock::new(|| std::env::args().collect());
static SWITCHES: LazyLock<Vec<&str>> = LazyLock::new(|| ARGS[2].split('+').collect());

pub fn own_server() -> u64 {
    ARGS[1].parse().expect("the first argument is the number of the server")
}

pub fn is_on(switch: &str) -> bool {
    SWITCHES.contains(&switch)
}

/// Returns the ID of a server's node in a group. Its last digit is the number of the server.
pub fn node_id(group: u8, server: u64) -> u64 {
    if is_on("shared-ids") { server } else { u64::from(group) * 10 + server }
}
