//! The addresses and names of the machines, as one of them sees them.
//!
//! A replacement server gets a new address, and no machine answers at the old one. Only clients still reach it there, as through a
//! load balancer. So a client with a fixed list of servers keeps working.

use crate::net::Host;
use crate::net::tcp::Ip;
use raftbox_event::datagram::Packet;
use raftbox_event::{Endpoint, NodeId, is_client, is_server};
use raftbox_observe::roster::{NUMBER_STEP, NUMBERS_MAX, Roster, Server};
use raftbox_scenario::Hosts;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;

pub(crate) struct Addresses {
    own: NodeId,
    /// All machines, with their current addresses.
    pub(super) machines: Vec<Host>,
    /// The machines that can get a server with another number.
    operated: Vec<NodeId>,
    roster: Roster,
    /// The user's own names for the machines of the servers.
    hosts: Option<Hosts>,
    /// For a client: the address to which each of its ports has last sent, for each server.
    dialed: BTreeMap<(NodeId, u16), Ip>,
    /// The names that its program has, if they are outdated.
    stale_names: Option<String>,
}

fn current(roster: &Roster, node: NodeId) -> Ip {
    Ip::from_be_bytes(if is_server(node) { roster.server(node).address() } else { super::address(node) })
}

/// Returns the names of a machine whose server has this number. The first one is its host name.
pub(super) fn server_names(hosts: Option<&Hosts>, node: NodeId, number: u32) -> Vec<String> {
    let mut names = hosts.map(|hosts| hosts.names(node, number)).unwrap_or_default();
    let usual_name = format!("s{number}");
    if !names.contains(&usual_name) {
        names.push(usual_name);
    }
    names
}

impl Addresses {
    pub(super) fn new(
        own: NodeId,
        all: &[NodeId],
        operated: Vec<NodeId>,
        roster: Roster,
        hosts: Option<Hosts>,
    ) -> Self {
        let machines = all.iter().map(|node| Host { node: *node, ip: current(&roster, *node) }).collect();
        Self { own, machines, operated, roster, hosts, dialed: BTreeMap::new(), stale_names: None }
    }

    pub(super) fn own_ip(&self) -> Ip {
        current(&self.roster, self.own)
    }

    /// Takes the addresses of a roster, if they are newer.
    pub(super) fn update(&mut self, roster: &Roster) {
        if roster.edition != self.roster.edition {
            self.stale_names = self.stale_names.take().or_else(|| Some(self.hosts_file()));
            self.roster = *roster;
            self.machines.iter_mut().for_each(|host| host.ip = current(roster, host.node));
        }
    }

    /// Returns the lines of `/etc/hosts`. Go keeps that file for 5 s, so the names of later servers are there from the start.
    pub(super) fn hosts_file(&self) -> String {
        let mut text = String::new();
        let mut add = |ip: Ip, names: Vec<String>| {
            writeln!(text, "{} {}", Ipv4Addr::from(ip), names.join(" ")).expect("a string takes everything");
        };
        for Host { node, ip } in &self.machines {
            if !is_server(*node) {
                add(*ip, vec![Endpoint::of_node(*node).to_string().to_lowercase()]);
                continue;
            }
            if !self.operated.contains(node) {
                add(*ip, server_names(self.hosts.as_ref(), *node, *node));
                continue;
            }

            let server = self.roster.server(*node);
            let current_names = server_names(self.hosts.as_ref(), *node, server.number.into());
            for number in (0..=NUMBERS_MAX).map(|count| server.number % NUMBER_STEP + count * NUMBER_STEP) {
                let mut names = server_names(self.hosts.as_ref(), *node, number.into());
                let mut moves = server.moves;
                if number != server.number {
                    // A name without a number passes from one server of the machine to the next.
                    names.retain(|name| !current_names.contains(name));
                    moves = 0;
                }
                add(Ip::from_be_bytes(Server { number, moves, ..server }.address()), names);
            }
        }
        text
    }

    /// Returns the old and the new lines, if they have changed since the last call.
    pub(super) fn take_hosts_change(&mut self) -> Option<[String; 2]> {
        Some([self.stale_names.take()?, self.hosts_file()]).filter(|[old, new]| old != new)
    }

    fn has_aliases(&self) -> bool {
        is_client(self.own) && self.roster.edition > 0
    }

    /// Returns the machine with an address.
    pub(super) fn machine_at(&self, ip: Ip) -> Option<NodeId> {
        self.machines.iter().find(|host| host.ip == ip).map(|host| host.node).or_else(|| {
            let [10, _, 0, number] = ip.to_be_bytes() else { return None };
            let node = NodeId::from(number % NUMBER_STEP);
            (self.has_aliases() && self.operated.contains(&node) && number <= self.roster.server(node).number)
                .then_some(node)
        })
    }

    /// Notes the address of a datagram to a machine. The replies must come from that one.
    pub(super) fn note_destination(&mut self, to: NodeId, ip: Ip, datagram: &[u8]) {
        if self.has_aliases()
            && let Some(Packet { ports: (own, _), .. }) = Packet::read(datagram)
        {
            self.dialed.insert((to, own), ip);
        }
    }

    /// Returns the address from which a datagram of a machine comes.
    pub(super) fn source(&self, from: NodeId, datagram: &[u8]) -> Option<Ip> {
        let dialed = || self.dialed.get(&(from, Packet::read(datagram)?.ports.1)).copied();
        let dialed = self.has_aliases().then(dialed).flatten();
        dialed.or_else(|| self.machines.iter().find(|host| host.node == from).map(|host| host.ip))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use raftbox_event::Operation;
    use raftbox_event::SERVERS_MAX;

    #[test]
    fn only_clients_reach_a_machine_at_its_old_addresses() {
        let (mut roster, client) = (Roster::default(), SERVERS_MAX + 1);
        let mut views = [1, client].map(|own| Addresses::new(own, &[1, 2, client], vec![1, 2], roster, None));
        roster.apply(0, 2, Operation::Installs { number: 12, joins_as: None, program: None });
        views.iter_mut().for_each(|view| view.update(&roster));
        assert_eq!(views[0].take_hosts_change(), None);
        roster.apply(0, 2, Operation::ChangesAddress);
        views.iter_mut().for_each(|view| view.update(&roster));
        let reached = |view: &Addresses| {
            [[10, 0, 0, 2], [10, 0, 0, 12], [10, 1, 0, 12], [10, 0, 0, 22]]
                .map(|ip| view.machine_at(Ip::from_be_bytes(ip)))
        };
        assert_eq!(views.each_ref().map(reached), [[None, None, Some(2), None], [Some(2), Some(2), Some(2), None]]);
        let [old, new] = views[0].take_hosts_change().unwrap();
        assert!(old.contains("\n10.0.0.12 s12\n") && new.contains("\n10.1.0.12 s12\n"));
    }

    #[test]
    fn a_name_without_a_number_follows_a_replacement() {
        let mut roster = Roster::default();
        roster.apply(0, 2, Operation::Installs { number: 12, joins_as: None, program: None });
        let hosts = Hosts::List(vec!["alpha".into(), "beta node{node}".into()]);
        let text = Addresses::new(1, &[1, 2], vec![2], roster, Some(hosts)).hosts_file();
        assert!(text.starts_with("10.0.0.1 alpha s1\n10.0.0.2 node2 s2\n10.0.0.12 beta node12 s12\n"), "{text}");
    }
}
