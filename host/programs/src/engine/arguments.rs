//! Replaces the placeholders in the arguments, environment and paths of a program, at each boot of its machine.
//!
//! All servers share one [`Settings`]. `{node}` becomes the number of each, and the scenario provides the values of
//! the other placeholders. A server that joins a running cluster also gets further arguments:
//!
//! ```text
//! in the scenario    --id {node}    and, to join, --join s{peer}
//! on server 1        --id 1
//! on new server 12   --id 12 --join s3
//! ```

use super::addresses::server_names;
use crate::settings::Settings;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::roster::Roster;
use raftbox_scenario::ProgramBoot;
use raftbox_scenario::placeholder::{JOINS, fill_node, replace};

/// Returns the value of `{node}` on a machine. The roster has it for a server, because a replacement gets a new one.
pub(super) fn node_number(node: NodeId, roster: &Roster) -> u32 {
    match Endpoint::of_node(node) {
        Endpoint::Node(_) => roster.server(node).number.into(),
        Endpoint::Client(number) => number,
    }
}

/// Returns the further arguments of a server that joins the cluster, or none for any other program.
fn join_arguments(node: NodeId, boot_number: u32, scenario: &ProgramBoot, roster: &Roster) -> Vec<String> {
    let Some(role) = roster.server(node).joins_as else { return Vec::new() };
    let (templates, member_template) = &scenario.join;

    let mut other_voters = Vec::new();
    let mut members = Vec::new();
    for &other in &scenario.operated {
        let server = roster.server(other);
        if other != node && server.votes() && !server.is_off {
            other_voters.push(other);
        }
        if server.may_be_member() {
            members.push(fill_node(member_template.as_deref().unwrap_or("{node}"), node_number(other, roster)));
        }
    }

    // Each boot asks the next voter, in case the last one was unreachable.
    let peer = match other_voters.len() {
        0 => 0,
        voter_count => node_number(other_voters[boot_number as usize % voter_count], roster),
    };

    // `JOINS` has the names of these placeholders, in the same order.
    let values = [peer.to_string(), members.join(","), role.word().into()];
    let mut arguments = templates.clone();
    for argument in &mut arguments {
        for (name, value) in JOINS.iter().zip(&values) {
            *argument = replace(argument, name, value);
        }
    }
    arguments
}

/// Returns the settings of a program for one boot of a machine.
pub(super) fn fill(
    common: &Settings,
    node: NodeId,
    boot_number: u32,
    scenario: &ProgramBoot,
    roster: &Roster,
) -> Settings {
    let number = node_number(node, roster);
    let fill_text = |text: &String| {
        let placeholders = scenario.placeholders.iter();
        if common.quirks().basic_placeholders {
            // A saved run of an old release needs the plain replacement of that release.
            let text = text.replace("{node}", &number.to_string());
            return placeholders.fold(text, |text, (name, value)| text.replace(name, value));
        }
        let text = placeholders.fold(text.clone(), |text, (name, value)| replace(&text, name, value));
        fill_node(&text, number)
    };

    let mut settings = common.clone();
    let join_arguments = join_arguments(node, boot_number, scenario, roster);
    settings.args = common.args.iter().chain(&join_arguments).map(fill_text).collect();
    for (_, value) in &mut settings.environment {
        *value = fill_text(value);
    }
    for (_, real_path) in &mut settings.mounts {
        *real_path = fill_text(&real_path.to_string_lossy().into()).into();
    }
    settings.folders = common.folders.iter().map(fill_text).collect();
    settings.host_name = match Endpoint::of_node(node) {
        Endpoint::Node(_) => server_names(scenario.hosts.as_ref(), node, number).remove(0),
        Endpoint::Client(_) => format!("c{number}"),
    };
    settings
}
