//! Lists the simplifications of a scenario that the shrinker tries, apart from those of its steps and times.
//!
//! Most changes give one value its default, such as no loss of messages. The others lower a count, such as that of the
//! nodes. The shrinker runs each changed scenario, and keeps the change if the violation stays.

use raftbox_event::units::Ratio;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::{Admin, Clients, Disk, Faults, Network, Scenario};

/// The limit that is tried first for clients whose `operations` is 0, which means no limit.
const FIRST_OPERATION_LIMIT: u64 = 64;

/// A change of a scenario. The search repeats it as long as it changes the scenario and the violation stays.
pub(super) type Change = Box<dyn Fn(&mut Scenario)>;

/// Returns all changes for a scenario, with the largest ones first.
pub(super) fn changes(scenario: &Scenario) -> Vec<Change> {
    let mut changes = network();
    changes.extend(settings(scenario));
    changes.extend(cluster());
    // Programs have their own clients.
    changes.extend(if scenario.has_programs() { admin(scenario) } else { clients() });
    changes
}

fn network() -> Vec<Change> {
    let default_network = Network::default;
    vec![
        Box::new(move |scenario| scenario.network = Network { latency: scenario.network.latency, ..default_network() }),
        Box::new(move |scenario| scenario.network.latency = default_network().latency),
        Box::new(|scenario| scenario.network.link.clear()),
        Box::new(|scenario| scenario.network.loss = Ratio::NEVER),
        Box::new(|scenario| scenario.network.duplicate = Ratio::NEVER),
        Box::new(|scenario| scenario.network.reorder = Ratio::NEVER),
        Box::new(|scenario| scenario.network.late = Ratio::NEVER),
        Box::new(|scenario| scenario.network.corrupt = Ratio::NEVER),
        Box::new(|scenario| scenario.network.spike = Ratio::NEVER),
        Box::new(|scenario| (scenario.network.bandwidth, scenario.network.queue) = (Size(0), Size(0))),
        // Reset the delay of each fault that never happens.
        Box::new(move |scenario| {
            let network = &mut scenario.network;
            if network.reorder == Ratio::NEVER {
                network.reorder_delay = default_network().reorder_delay;
            }
            if network.late == Ratio::NEVER {
                network.late_delay = default_network().late_delay;
            }
            if network.spike == Ratio::NEVER {
                network.spike_delay = default_network().spike_delay;
            }
        }),
    ]
}

/// Returns changes that remove the settings of nodes, including those that each seed picks at random. The first change
/// removes all of them, and each further change removes one.
pub(super) fn settings(scenario: &Scenario) -> Vec<Change> {
    let remove_setting = |name: &String| -> Change {
        let name = name.clone();
        Box::new(move |scenario| {
            scenario.node.remove(&name);
            scenario.draw.remove(&name);
        })
    };

    // A program needs a value for each of its placeholders.
    let names = scenario.node.keys().chain(scenario.draw.keys());
    let removable = Vec::from_iter(names.filter(|name| !scenario.has_placeholder_for(name)));

    let removals = Vec::from_iter(removable.iter().copied().map(remove_setting));
    let remove_all: Change = Box::new(move |scenario| {
        for remove in &removals {
            remove(scenario);
        }
    });
    std::iter::once(remove_all).chain(removable.into_iter().map(remove_setting)).collect()
}

fn cluster() -> Vec<Change> {
    vec![
        Box::new(|scenario| scenario.disk.survive = Ratio::NEVER),
        Box::new(|scenario| scenario.disk.sync = Disk::default().sync),
        Box::new(|scenario| scenario.disk.node.clear()),
        Box::new(|scenario| scenario.clock = scenario.clock.exact()),
        Box::new(|scenario| scenario.faults = Faults::default()),
        Box::new(|scenario| scenario.faults.sites = None),
        Box::new(|scenario| scenario.faults.core = false),
        Box::new(|scenario| scenario.faults.budget = None),
        Box::new(|scenario| (scenario.faults.from, scenario.faults.until) = (Span(0), Span(0))),
        Box::new(|scenario| scenario.version.clear()),
        Box::new(|scenario| {
            if let Some(operator) = &mut scenario.operator {
                operator.gives_up = None;
            }
        }),
        Box::new(|scenario| scenario.voters = scenario.voters.filter(|_| scenario.has_programs())),
        Box::new(|scenario| scenario.nodes = (scenario.nodes - 1).max(1)),
        Box::new(|scenario| scenario.arena = Scenario::default().arena),
    ]
}

/// Returns changes that remove one request of `admin` each, which the built-in client sends at random.
fn admin(scenario: &Scenario) -> Vec<Change> {
    let remove = |admin: &Admin| -> Change {
        let request = admin.request.clone();
        Box::new(move |scenario| {
            if let Some(client) = &mut scenario.client {
                client.admin.retain(|other| other.request != request);
            }
        })
    };
    scenario.client.iter().flat_map(|client| &client.admin).map(remove).collect()
}

fn clients() -> Vec<Change> {
    vec![
        Box::new(|scenario| {
            let Clients { count, operations, keys, .. } = scenario.clients;
            scenario.clients = Clients { count, operations, keys, ..Clients::default() };
        }),
        Box::new(|scenario| scenario.clients.count = (scenario.clients.count / 2).max(1)),
        Box::new(|scenario| scenario.clients.count = (scenario.clients.count - 1).max(1)),
        Box::new(|scenario| scenario.clients.keys = 1),
        Box::new(|scenario| {
            scenario.clients.operations = match scenario.clients.operations {
                0 => FIRST_OPERATION_LIMIT,
                operations => (operations / 2).max(1),
            }
        }),
        Box::new(|scenario| scenario.clients.operations = scenario.clients.operations.saturating_sub(1).max(1)),
    ]
}
