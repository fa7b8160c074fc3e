//! The arguments: the number of the server, and switches such as `async+snapshots`. `cases.txt` describes the switches.

use std::sync::LazyLock;

use crate::types::NodeId;

static ARGS: LazyLock<Vec<String>> = LazyLock::new(|| std::env::args().collect());
static SWITCHES: LazyLock<Vec<&str>> = LazyLock::new(|| ARGS[2].split('+').collect());

pub fn own_server() -> u64 {
    ARGS[1].parse().expect("the first argument is the number of the server")
}

pub fn is_on(switch: &str) -> bool {
    SWITCHES.contains(&switch)
}

/// Returns the ID of a server's node in a group.
pub fn node_id(group: u8, server: u64) -> NodeId {
    let number = if is_on("shared-ids") {
        server
    } else if is_on("zero-id") {
        server - 1
    } else if is_on("large-ids") {
        server * 5000
    } else if is_on("longer-ids") {
        server + 7
    } else {
        u64::from(group) * 10 + server
    };
    NodeId::from(number)
}
