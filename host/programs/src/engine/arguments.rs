//! Fills in the arguments, variables and files of a program for one start.

use super::addresses::server_names;
use crate::settings::Settings;
use raftbox_event::{Endpoint, NodeId};
use raftbox_observe::roster::{Roster, Server};
use raftbox_scenario::ProgramBoot;
use raftbox_scenario::placeholder::{JOINS, fill_node, replace};

/// Returns the number of a machine in `{node}`.
pub(super) fn number(node: NodeId, roster: &Roster) -> u32 {
    match Endpoint::of_node(node) {
        Endpoint::Node(_) => roster.server(node).number.into(),
        Endpoint::Client(number) => number,
    }
}

/// Returns the extra arguments of a server that joins the cluster. `starts` is the number of its boot, which picks the peer.
fn joining(node: NodeId, starts: u32, boot: &ProgramBoot, roster: &Roster) -> Vec<String> {
    let (Some(role), (words, member)) = (roster.server(node).joins_as, &boot.join) else { return Vec::new() };
    let those = |is: fn(Server) -> bool| boot.operated.iter().copied().filter(move |node| is(roster.server(*node)));
    let voters = Vec::from_iter(those(|server| server.votes() && !server.is_off).filter(|other| *other != node));
    let peer = voters.get(starts as usize % voters.len().max(1)).map_or(0, |peer| number(*peer, roster));
    let members =
        those(Server::may_be_member).map(|one| fill_node(member.as_deref().unwrap_or("{node}"), number(one, roster)));
    let values = [peer.to_string(), Vec::from_iter(members).join(","), role.word().into()];
    let fill =
        |word: &String| JOINS.iter().zip(&values).fold(word.clone(), |word, (name, value)| replace(&word, name, value));
    words.iter().map(fill).collect()
}

/// Returns the settings of a program on a machine.
pub(super) fn fill(common: &Settings, node: NodeId, starts: u32, boot: &ProgramBoot, roster: &Roster) -> Settings {
    let number = number(node, roster);
    let filled = |text: &String| {
        let settings_and_values = boot.placeholders.iter();
        if !common.quirks().basic_placeholders {
            let text = settings_and_values.fold(text.clone(), |text, (name, value)| replace(&text, name, value));
            return fill_node(&text, number);
        }
        let text = text.replace("{node}", &number.to_string());
        settings_and_values.fold(text, |text, (name, value)| text.replace(name, value))
    };
    let mut settings = common.clone();
    settings.args = common.args.iter().chain(&joining(node, starts, boot, roster)).map(filled).collect();
    settings.environment.iter_mut().for_each(|(_, value)| *value = filled(value));
    settings.mounts.iter_mut().for_each(|(_, source)| *source = filled(&source.to_string_lossy().into()).into());
    settings.folders = common.folders.iter().map(filled).collect();
    settings.host_name = match Endpoint::of_node(node) {
        Endpoint::Node(_) => server_names(boot.hosts.as_ref(), node, number).remove(0),
        Endpoint::Client(_) => format!("c{number}"),
    };
    settings
}
