//! Leads from an account to the debugger: each step gets its moment, and the account gets the first question to ask.

use super::account::FailureAccount;
use crate::account_line::{Lane, Line};
use raftbox_event::EventNumber;

/// Returns the event that lies inside a server, if a step has one.
///
/// A client learns its answer later than the server gives it, and other turns can lie in between.
fn event_inside_server(step: &Line) -> Option<EventNumber> {
    let is_own_work = matches!(step.lane, Some(Lane::Server(_))) && !step.is_fault;
    step.reply.or(is_own_work.then(|| step.event_number()))
}

impl FailureAccount {
    /// Names the moment of each step. `command` opens this run in the debugger, and takes a question after it.
    #[doc(hidden)]
    pub fn offer_debugger(&mut self, command: String) {
        for step in &mut self.chain {
            // The debugger ends with the violation.
            let event = event_inside_server(step).filter(|event| *event <= self.breach.event);
            step.moment_name = event.map(|event| format!("e{event}"));
        }
        self.debugger = Some(command);
    }

    /// Returns the command with which the search for the cause begins.
    pub(super) fn first_question(&self) -> Option<String> {
        let command = self.debugger.as_ref()?;

        let with_moments = || self.chain.iter().filter(|step| step.moment_name.is_some());
        let marked_step = with_moments().find(|step| step.is_wrong()).or(with_moments().find(|step| step.is_harm));
        let step_with_source = with_moments().rfind(|step| !step.source.is_empty());
        let moment = marked_step.or(step_with_source).and_then(|step| step.moment_name.as_deref());

        Some(format!("{command} at {}", moment.unwrap_or("failure")))
    }
}
