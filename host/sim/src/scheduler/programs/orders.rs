//! Performs the step `request` of a scenario in a cluster of ordinary servers.
//!
//! Such a step says, for example, "C1 reads the key a at S2, and must get 1". Its [`Ask`] has the request in the words
//! of the scenario. It becomes an [`Order`]: the same request in the form that raftbox's built-in client understands.
//! The client prints the answer, and [`Orders`] passes it to the list of steps, which checks the expectation.

use crate::scheduler::nodes::Nodes;
use crate::scheduler::step_list::{StepId, StepList, StepResult};
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Access, ClientId, Endpoint, Event, NodeId, Operation, Order};
use raftbox_observe::client_line::answer_in;
use raftbox_scenario::Scenario;
use raftbox_scenario::step::{Act, Ask, Step};

/// Gives an order to a client, if that runs.
pub(super) fn give(client: ClientId, order: Order, nodes: &Nodes, timeline: &mut Timeline) -> StepResult {
    let machine = Endpoint::Client(client).program();
    if !nodes[machine].is_up || nodes[machine].has_exited {
        return Err(format!("C{client} is not running"));
    }
    timeline.apply(Operation::Orders(order).on(machine));
    Ok(())
}

/// A request of a step, as its client understands it.
#[derive(Clone, Debug)]
struct Translation {
    client: ClientId,
    ask: Ask,
    key: u32,
    access: Access,
}

/// The requests of all steps.
#[derive(Clone, Debug, Default)]
pub(super) struct Orders {
    translations: Vec<Translation>,
    /// The steps whose orders have no answer yet. An order has the id of its step.
    unanswered: Vec<StepId>,
}

impl Orders {
    pub(super) fn new<'a>(scenario: &Scenario, steps: impl Iterator<Item = &'a Step>) -> Self {
        let mut orders = Self::default();
        for step in steps {
            if let Act::Request(client, ask, _) = &step.act
                && let Ok((key, access)) = scenario.access_of(*client, ask)
            {
                orders.translations.push(Translation { client: *client, ask: ask.clone(), key, access });
            }
        }
        orders
    }

    /// Returns the order for the request of a step.
    pub(super) fn order(&self, step: StepId, client: ClientId, ask: &Ask, server: NodeId) -> Result<Order, String> {
        let translation = self.translations.iter().find(|known| known.client == client && known.ask == *ask);
        let Translation { key, access, .. } = *translation.ok_or("the client cannot send this request")?;
        Ok(Order { id: step, server, key, access, insists: false })
    }

    pub(super) fn await_answer(&mut self, step: StepId) {
        self.unanswered.push(step);
    }

    pub(super) fn observe(&mut self, event: &Event<'_>, step_list: &mut StepList) {
        if !self.unanswered.is_empty()
            && let Some((step, answer)) = answer_in(event)
            && let Some(index) = self.unanswered.iter().position(|open| *open == step)
        {
            self.unanswered.remove(index);
            step_list.check_answer(step, answer);
        }
    }

    /// At the end of the run, checks the expectations of the orders that have no answer.
    pub(super) fn report_unanswered(&mut self, step_list: &mut StepList) {
        for step in self.unanswered.drain(..) {
            step_list.check_answer(step, "none");
        }
    }
}
