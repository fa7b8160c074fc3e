//! An [`Engine`] for users' programs: WASI commands, such as servers in Go.
//!
//! A program that waits has a native stack, so its state cannot be copied. A branch of such a run begins at the start.

use super::{Abort, Call, Ended, Engine, Node};
use crate::world::injector::Injector;
use crate::world::turn::Turn;
use raftbox_abi::Boot;
use raftbox_abi::boundary::status;
use raftbox_event::{Endpoint, NodeId, SERVERS_MAX};
use raftbox_programs::interrupt::Choice;
use raftbox_programs::node::{self, Launch, TurnEnd};
use raftbox_programs::simulator::Simulator;
use raftbox_programs::{Order, Program, Schedule, Settings, client};
use std::any::Any;
use std::rc::Rc;
use std::sync::Arc;

/// A program with everything that its machines have in common.
#[derive(Clone)]
pub struct Kind {
    /// The program.
    pub program: Program,
    /// Its arguments, environment and files. `{node}` in them becomes the number of the node.
    pub settings: Settings,
}

/// One thread's engine for the server and client programs.
pub struct Programs(Rc<Vec<Kind>>);

impl Programs {
    /// Creates an engine.
    #[must_use]
    pub fn new(kinds: Vec<Kind>) -> Self {
        Self(Rc::new(kinds))
    }
}

impl Engine<Turn> for Programs {
    type Node = ProgramNode;

    fn node(&self, guest: usize) -> Result<ProgramNode, Abort> {
        Ok(ProgramNode { kinds: Rc::clone(&self.0), kind: guest, node: node::Node::default() })
    }
}

/// The address of a machine: servers have 10.0.0.x, and clients 10.0.1.x.
#[must_use]
pub fn address(node: NodeId) -> [u8; 4] {
    let (net, number) = match Endpoint::of_node(node) {
        Endpoint::Node(node) => (0, node),
        Endpoint::Client(client) => (1, client),
    };
    [10, 0, net, u8::try_from(number).unwrap_or(u8::MAX)]
}

/// Reads a setting of a boot.
fn setting<'a>(settings: &'a str, wanted: &str) -> Option<&'a str> {
    let pairs = settings.lines().filter_map(|line| line.split_once('='));
    pairs.filter(|(name, _)| *name == wanted).map(|(_, value)| value).next_back()
}

/// Reads a setting that is a time, in nanoseconds.
fn time(settings: &str, name: &str) -> Option<u64> {
    Some(setting(settings, name)?.parse::<u64>().ok()?.saturating_mul(1_000))
}

/// Reads the schedule of a run: that of its seed, with the settings of the scenario.
fn schedule(settings: &str) -> Schedule {
    let number = |name: &str| setting(settings, name).and_then(|value| value.parse::<u64>().ok());
    let drawn = Schedule::of(number("seed").unwrap_or_default());
    Schedule {
        look: time(settings, "look").unwrap_or(drawn.look),
        oversleep: time(settings, "oversleep").unwrap_or(drawn.oversleep),
        order: match setting(settings, "order") {
            Some("queue") => Order::Queue,
            Some("shuffled") => Order::Shuffled,
            _ => drawn.order,
        },
        interrupt: match setting(settings, "interrupt").map(str::parse) {
            Some(Ok(Choice::Drawn(strategy))) => strategy,
            _ => drawn.interrupt,
        },
    }
}

/// A machine with a program.
pub struct ProgramNode {
    kinds: Rc<Vec<Kind>>,
    kind: usize,
    node: node::Node,
}

impl ProgramNode {
    /// Returns the environment in which the program starts when its machine boots.
    fn launch(&self, argument: &[u8]) -> Option<Launch> {
        let Boot { node, voters, settings: lines, .. } = Boot::decode(argument)?;
        let Kind { program, settings } = self.kinds.get(self.kind)?;
        let name = |node: NodeId| Endpoint::of_node(node).to_string().to_lowercase();
        let (Endpoint::Node(number) | Endpoint::Client(number)) = Endpoint::of_node(node);
        let filled = |text: &String| text.replace("{node}", &number.to_string());
        let mut settings = settings.clone();
        settings.args = settings.args.iter().map(filled).collect();
        settings.environment.iter_mut().for_each(|(_, value)| *value = filled(value));
        settings.mounts.iter_mut().for_each(|(_, source)| *source = filled(&source.to_string_lossy().into()).into());
        let host =
            |node: &NodeId| format!("{} {}\n", address(*node).map(|part| part.to_string()).join("."), name(*node));
        settings.hosts = voters.iter().map(host).collect();
        settings.host_name = name(node);
        let machines: Arc<[_]> = voters.iter().map(|node| (*node, u32::from_be_bytes(address(*node)))).collect();
        let plan = client::Plan {
            client: number,
            servers: machines.iter().copied().filter(|(node, _)| *node <= SERVERS_MAX).collect(),
            healed: time(lines, "for")?,
            settle: time(lines, "settle")?,
        };
        Some(Launch { plan, program: program.clone(), settings, schedule: schedule(lines), machine: node, machines })
    }
}

impl Node<Turn> for ProgramNode {
    type Image = ();

    fn call(&mut self, host: Box<Turn>, call: Call<'_>) -> (Box<Turn>, Result<Ended, Abort>) {
        let boot = host.boot();
        let launch = if let Call::Boot(argument) = call { self.launch(argument) } else { None };
        let call = match call {
            Call::Boot(_) => node::Call::Boot(boot),
            Call::SIGTERM => node::Call::Terminate,
            Call::Deliver(from, datagram) => node::Call::Deliver(from, datagram),
            Call::Wake => node::Call::Wake,
            Call::Synced(sync, answer) => node::Call::Synced(sync, answer == status::OK),
            Call::Request(..) => {
                return (host, Err(Abort("programs take no requests of raftbox's own clients".into())));
            }
        };
        let (simulator, ended) = self.node.turn(host, call, || launch);
        let host =
            simulator.and_then(|simulator: Box<dyn Simulator>| (simulator as Box<dyn Any>).downcast::<Turn>().ok());
        let ended = match ended {
            Ok(TurnEnd::Waits) => Ok(Ended::Returned),
            Ok(TurnEnd::Crashed) => Ok(Ended::Down),
            Ok(TurnEnd::Stopped(why)) => Ok(Ended::Trapped(why)),
            Err(failure) => Err(Abort(failure.0)),
        };
        match host {
            Some(host) => (host, ended),
            // The turn is never used after the engine has failed.
            None => (Box::new(Turn::new(Injector::default())), ended.and(Err(Abort("a program kept its turn".into())))),
        }
    }

    fn reset(&mut self) {
        self.node = node::Node::default();
    }

    fn save(&mut self) {}

    fn restore(&mut self, (): &()) {}

    fn inspect(&mut self) -> Option<String> {
        None
    }

    fn describe(&mut self, datagram: &[u8]) -> Option<String> {
        raftbox_event::datagram::describe(datagram)
    }
}
