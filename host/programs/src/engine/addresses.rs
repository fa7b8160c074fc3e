//! Maps between the machines of a cluster and their IP addresses, and writes the names for `/etc/hosts`.
//!
//! Each `SimulatedMachine` has its own [`Addresses`], and asks it for the receiver or the sender of each datagram. The
//! simulator knows a machine only by its fixed [`NodeId`]. But the address of a machine can change, because a run can
//! replace its server, or move that server to another address. The [`Roster`] lists the current server of each machine.
//! A server's address is `10.MOVES.0.NUMBER`, and its default host name is `sNUMBER`:
//!
//! ```text
//! machine 2                    name   address     servers reach it at   clients reach it at
//! at the start                 s2     10.0.0.2    10.0.0.2              10.0.0.2
//! a new server replaces s2     s12    10.0.0.12   10.0.0.12             10.0.0.2, 10.0.0.12
//! s12 moves to a new address   s12    10.1.0.12   10.1.0.12             10.0.0.2, 10.0.0.12, 10.1.0.12
//! ```
//!
//! So clients can still use an old address, as if a load balancer forwarded it. That keeps a client with a fixed list
//! of servers working. The reply must then seem to come from the old address, or the client's TCP would reject it.

use crate::net::Host;
use crate::net::tcp::Ip;
use raftbox_event::datagram::Packet;
use raftbox_event::{Endpoint, NodeId, is_client, is_server};
use raftbox_observe::roster::{NUMBER_STEP, NUMBERS_MAX, Roster, Server};
use raftbox_scenario::Hosts;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;

/// The addresses of all machines, as one machine sees them.
pub(crate) struct Addresses {
    own_node: NodeId,
    /// All machines, with their current addresses.
    pub(super) machines: Vec<Host>,
    /// The machines whose server the run can replace.
    replaceable_nodes: Vec<NodeId>,
    roster: Roster,
    /// The host names that the user has chosen for the servers.
    custom_names: Option<Hosts>,
    /// For a client: the address to which it has last sent, by the receiving machine and its own port.
    last_destinations: BTreeMap<(NodeId, u16), Ip>,
    /// The lines that the program still has in `/etc/hosts`, if the roster has changed since they were written.
    outdated_hosts_file: Option<String>,
}

fn current_ip(roster: &Roster, node: NodeId) -> Ip {
    let octets = if is_server(node) { roster.server(node).address() } else { super::address(node) };
    Ip::from_be_bytes(octets)
}

/// Returns the names of a machine whose server has this number. The first one is its host name.
pub(super) fn server_names(custom_names: Option<&Hosts>, node: NodeId, number: u32) -> Vec<String> {
    let mut names = custom_names.map(|hosts| hosts.names(node, number)).unwrap_or_default();
    let default_name = format!("s{number}");
    if !names.contains(&default_name) {
        names.push(default_name);
    }
    names
}

fn write_hosts_line(text: &mut String, ip: Ip, names: &[String]) {
    writeln!(text, "{} {}", Ipv4Addr::from(ip), names.join(" ")).expect("a string takes everything");
}

impl Addresses {
    pub(super) fn new(
        own_node: NodeId,
        nodes: &[NodeId],
        replaceable_nodes: Vec<NodeId>,
        roster: Roster,
        custom_names: Option<Hosts>,
    ) -> Self {
        Self {
            own_node,
            machines: nodes.iter().map(|&node| Host { node, ip: current_ip(&roster, node) }).collect(),
            replaceable_nodes,
            roster,
            custom_names,
            last_destinations: BTreeMap::new(),
            outdated_hosts_file: None,
        }
    }

    pub(super) fn own_ip(&self) -> Ip {
        current_ip(&self.roster, self.own_node)
    }

    /// Adopts the addresses of a roster. Its `edition` counts the changes of addresses.
    pub(super) fn update(&mut self, roster: &Roster) {
        if roster.edition == self.roster.edition {
            return;
        }

        if self.outdated_hosts_file.is_none() {
            self.outdated_hosts_file = Some(self.hosts_file());
        }
        self.roster = *roster;
        for host in &mut self.machines {
            host.ip = current_ip(roster, host.node);
        }
    }

    /// Returns the lines of `/etc/hosts`, such as `10.0.0.2 s2`.
    pub(super) fn hosts_file(&self) -> String {
        let mut text = String::new();
        for &Host { node, ip } in &self.machines {
            if !is_server(node) {
                write_hosts_line(&mut text, ip, &[Endpoint::of_node(node).to_string().to_lowercase()]);
            } else if self.replaceable_nodes.contains(&node) {
                self.write_all_servers_of(node, &mut text);
            } else {
                write_hosts_line(&mut text, ip, &server_names(self.custom_names.as_ref(), node, node));
            }
        }
        text
    }

    /// Writes a line for each server that a machine can ever have: s2, s12, s22 and so on for machine 2.
    ///
    /// Go caches `/etc/hosts` for 5 s, so the name of a future server must be there from the start.
    fn write_all_servers_of(&self, node: NodeId, text: &mut String) {
        let current = self.roster.server(node);
        let current_names = server_names(self.custom_names.as_ref(), node, current.number.into());
        let first_number = current.number % NUMBER_STEP;

        for replacement_count in 0..=NUMBERS_MAX {
            let number = first_number + replacement_count * NUMBER_STEP;
            let mut names = server_names(self.custom_names.as_ref(), node, number.into());
            let mut server = current;
            if number != current.number {
                // A custom name without a number, such as `beta`, belongs to the current server alone.
                names.retain(|name| !current_names.contains(name));
                server = Server { number, moves: 0, ..current };
            }
            write_hosts_line(text, Ip::from_be_bytes(server.address()), &names);
        }
    }

    /// Returns the old and the new lines of `/etc/hosts`, if they have changed since the last call.
    pub(super) fn take_hosts_change(&mut self) -> Option<[String; 2]> {
        let old = self.outdated_hosts_file.take()?;
        let new = self.hosts_file();
        if old == new { None } else { Some([old, new]) }
    }

    /// Whether this machine is a client, and some server has an old address.
    fn reaches_old_addresses(&self) -> bool {
        is_client(self.own_node) && self.roster.edition > 0
    }

    /// Returns the machine that gets a datagram for this address.
    pub(super) fn machine_at(&self, ip: Ip) -> Option<NodeId> {
        if let Some(host) = self.machines.iter().find(|host| host.ip == ip) {
            return Some(host.node);
        }

        // The address can be that of an earlier server, or an earlier one of the current server.
        let [10, _moves, 0, number] = ip.to_be_bytes() else { return None };
        let node = NodeId::from(number % NUMBER_STEP);
        let is_forwarded = self.reaches_old_addresses()
            && self.replaceable_nodes.contains(&node)
            && number <= self.roster.server(node).number;
        is_forwarded.then_some(node)
    }

    /// Returns the other server with this address, if this machine is a server too.
    pub(super) fn peer_at(&self, ip: Ip) -> Option<NodeId> {
        self.machine_at(ip).filter(|node| is_server(self.own_node) && is_server(*node) && *node != self.own_node)
    }

    /// Remembers the address of an outgoing datagram, so that [`Self::source_ip`] can give it to the replies.
    pub(super) fn note_destination(&mut self, to: NodeId, ip: Ip, datagram: &[u8]) {
        if self.reaches_old_addresses()
            && let Some(Packet { ports: (own_port, _), .. }) = Packet::read(datagram)
        {
            self.last_destinations.insert((to, own_port), ip);
        }
    }

    /// Returns the address that the program sees as the sender of an incoming datagram.
    pub(super) fn source_ip(&self, from: NodeId, datagram: &[u8]) -> Option<Ip> {
        if self.reaches_old_addresses()
            && let Some(Packet { ports: (_, own_port), .. }) = Packet::read(datagram)
            && let Some(ip) = self.last_destinations.get(&(from, own_port))
        {
            return Some(*ip);
        }
        self.machines.iter().find(|host| host.node == from).map(|host| host.ip)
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
        // `views` has the addresses as S1 sees them, and as a client does. The steps are those in the header's table.
        // `10.0.0.22` belongs to a future server, so nobody reaches it.
        let mut views = [1, client].map(|own| Addresses::new(own, &[1, 2, client], vec![1, 2], roster, None));
        roster.apply(0, 2, &Operation::Installs { number: 12, joins_as: None, program: None });
        views.iter_mut().for_each(|view| view.update(&roster));
        assert_eq!(views[0].take_hosts_change(), None);
        roster.apply(0, 2, &Operation::ChangesAddress);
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
        roster.apply(0, 2, &Operation::Installs { number: 12, joins_as: None, program: None });
        let hosts = Hosts::List(vec!["alpha".into(), "beta node{node}".into()]);
        let text = Addresses::new(1, &[1, 2], vec![2], roster, Some(hosts)).hosts_file();
        assert!(text.starts_with("10.0.0.1 alpha s1\n10.0.0.2 node2 s2\n10.0.0.12 beta node12 s12\n"), "{text}");
    }
}
