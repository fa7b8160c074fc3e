//! A server that uses raft-rs in many legal and some broken ways, to test the tap. Leaders propose their own commands.

#![allow(clippy::disallowed_methods, reason = "raftbox simulates the threads of this program")]

mod network;
mod node;
mod store;
mod switches;

use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use raft::prelude::Message;

use network::Network;
use node::Node;
use switches::{is_on, own_server};

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

const TICK: Duration = Duration::from_millis(20);

enum Event {
    Tick(u64),
    Received { group: u8, message: Box<Message> },
    Synced { group: u8, ready_number: u64 },
}

fn main() -> Result {
    let (events, inbox) = mpsc::channel();
    let network = Network::start(events.clone())?;
    let open = |group| Node::open(group, network.clone(), events.clone());
    let group_count = if is_on("groups") { 2 } else { 1 };
    let open_all = || (0..group_count).map(open).collect::<Result<Vec<_>>>();
    let mut nodes = open_all()?;

    let ticks = events.clone();
    thread::spawn(move || {
        for tick in 1..u64::MAX {
            thread::sleep(TICK);
            ticks.send(Event::Tick(tick)).unwrap();
        }
    });

    for event in inbox {
        match event {
            Event::Tick(tick) if is_on("reopen") && tick == 20 + 10 * own_server() => {
                nodes.clear();
                nodes = open_all()?;
            }
            Event::Tick(tick) => nodes.iter_mut().for_each(|node| node.tick(tick)),
            Event::Received { group, message } => nodes[usize::from(group)].receive(*message),
            Event::Synced { group, ready_number } => nodes[usize::from(group)].on_synced(ready_number),
        }
        nodes.iter_mut().try_for_each(Node::handle_readies)?;
    }
    Ok(())
}
