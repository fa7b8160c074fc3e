//! Simplifies a scenario, except its steps and times. Each change gives one value its default from a calm scenario.

use raftbox_event::units::Ratio;
use raftbox_event::units::{Size, Span};
use raftbox_scenario::{Admin, Clients, Disk, Faults, Network, Scenario};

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
    let good = Network::default;
    vec![
        Box::new(move |scenario| scenario.network = Network { latency: scenario.network.latency, ..good() }),
        Box::new(move |scenario| scenario.network.latency = good().latency),
        Box::new(|scenario| scenario.network.link.clear()),
        Box::new(|scenario| scenario.network.loss = Ratio::NEVER),
        Box::new(|scenario| scenario.network.duplicate = Ratio::NEVER),
        Box::new(|scenario| scenario.network.reorder = Ratio::NEVER),
        Box::new(|scenario| scenario.network.late = Ratio::NEVER),
        Box::new(|scenario| scenario.network.corrupt = Ratio::NEVER),
        Box::new(|scenario| scenario.network.spike = Ratio::NEVER),
        Box::new(|scenario| (scenario.network.bandwidth, scenario.network.queue) = (Size(0), Size(0))),
        // Delays without a use get their default, too.
        Box::new(move |scenario| {
            let network = &mut scenario.network;
            if network.reorder == Ratio::NEVER {
                network.reorder_delay = good().reorder_delay;
            }
            if network.late == Ratio::NEVER {
                network.late_delay = good().late_delay;
            }
            if network.spike == Ratio::NEVER {
                network.spike_delay = good().spike_delay;
            }
        }),
    ]
}

/// Returns changes that remove the settings of nodes, also those that seeds draw, all of them or one by one.
pub(super) fn settings(scenario: &Scenario) -> Vec<Change> {
    let one = |name: &String| -> Change {
        let name = name.clone();
        Box::new(move |scenario| {
            scenario.node.remove(&name);
            scenario.draw.remove(&name);
        })
    };
    // A program needs a value for each of its placeholders.
    let (node, draw) = (&scenario.node, &scenario.draw);
    let names = Vec::from_iter(node.keys().chain(draw.keys()).filter(|name| !scenario.has_placeholder_for(name)));
    let each = Vec::from_iter(names.iter().copied().map(one));
    let mut changes: Vec<Change> = vec![Box::new(move |scenario| each.iter().for_each(|change| change(scenario)))];
    changes.extend(names.into_iter().map(one));
    changes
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
        Box::new(|scenario| scenario.operator.iter_mut().for_each(|operator| operator.gives_up = None)),
        Box::new(|scenario| scenario.voters = scenario.voters.filter(|_| scenario.has_programs())),
        Box::new(|scenario| scenario.nodes = (scenario.nodes - 1).max(1)),
        Box::new(|scenario| scenario.arena = Scenario::default().arena),
    ]
}

/// Returns changes that remove one request of `admin` each.
fn admin(scenario: &Scenario) -> Vec<Change> {
    let remove = |gone: &Admin| -> Change {
        let gone = gone.request.clone();
        Box::new(move |scenario| {
            scenario.client.iter_mut().for_each(|client| client.admin.retain(|one| one.request != gone));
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
                0 => 64,
                operations => (operations / 2).max(1),
            }
        }),
        Box::new(|scenario| scenario.clients.operations = scenario.clients.operations.saturating_sub(1).max(1)),
    ]
}
