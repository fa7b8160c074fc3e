//! Leads from the *account*, the explanation of a failure, to `raftbox debug`.
//!
//! Each step of the account gets the name of its *moment*, such as `e4711` for event 4711. The debugger can show a
//! server's stack and variables there. The account ends with a first command to try: `raftbox debug … at e4711`.

use super::account::FailureAccount;
use crate::account_line::{Lane, Line};
use raftbox_event::EventNumber;

/// Returns the event of a step in which a server runs, if it has one. For a client's answer, that is the reply.
///
/// A client learns its answer later than the server gives it, and the server can have run again in between.
fn event_inside_server(step: &Line) -> Option<EventNumber> {
    if step.reply.is_some() {
        return step.reply;
    }
    let is_own_work = matches!(step.lane, Some(Lane::Server(_))) && !step.is_fault;
    if is_own_work { Some(step.event_number()) } else { None }
}

impl FailureAccount {
    /// Names the moment of each step. `command` opens this run in the debugger, and takes a question after it.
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

        // Prefer the step that broke the rule, then a false reply, then the harm, and then the last one with a stack.
        let with_moments = || self.chain.iter().filter(|step| step.moment_name.is_some());
        let wrong_step = with_moments().find(|step| step.is_wrong());
        let false_reply = with_moments().find(|step| Some(step.event_number()) == self.false_reply);
        let marked_step = wrong_step.or(false_reply).or(with_moments().find(|step| step.is_harm));
        let step_with_source = with_moments().rfind(|step| !step.source.is_empty());
        let moment = marked_step.or(step_with_source).and_then(|step| step.moment_name.as_deref());

        Some(format!("{command} at {}", moment.unwrap_or("failure")))
    }
}
