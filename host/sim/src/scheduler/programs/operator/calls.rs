//! The calls with which the operator, a simulated administrator, reaches the servers.
//!
//! A *call* is one run of a client program on the operator's machine. The request is in its arguments, the reply is its
//! output, and exit code 0 means success. One call runs at a time. The operator kills a program that takes too long.
//!
//! The scenario gives each request as a template, such as `add {node}`. A call has one of three [`Purpose`]s. If a
//! server refuses a membership change, the operator pauses, and then calls the next member.

use super::stages::Stage;
use super::{Context, Operator};
use crate::scheduler::step_list::StepId;
use crate::scheduler::timeline::Timeline;
use raftbox_event::{Change, Effect, Event, LINE_BYTES_MAX, Micros, NodeId, Operation, Signal, excerpt};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Server;
use std::collections::BTreeMap;

/// The most bytes of a reply that count.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// The most characters of a reply in an event.
const EXCERPT_MAX: usize = 160;
/// How long the operator still waits for a reply after the server has ended.
const GRACE_PERIOD: Micros = 50_000;
/// After a call, the operator pauses for its timeout divided by this number. It does not pause after a confirmed change
/// or a correct list of members.
const PAUSE_DIVISOR: Micros = 20;

/// A request that a step wants sent to a server.
#[derive(Clone, Debug)]
pub(super) struct RawRequest {
    pub(super) step: StepId,
    text: String,
    /// The server that the step names. Without one, the operator tries the members until one accepts.
    server: Option<NodeId>,
    refused_by: NodeSet,
}

impl RawRequest {
    pub(super) fn new(step: StepId, text: &str, server: Option<NodeId>) -> Self {
        Self { step, text: text.into(), server, refused_by: NodeSet::EMPTY }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Purpose {
    /// A membership change for the machine of the current job.
    Change(Change),
    RawRequest(RawRequest),
    /// A request for the members that a server knows.
    List,
}

/// A call whose program has not ended.
#[derive(Clone, Debug)]
pub(super) struct Call {
    purpose: Purpose,
    server: NodeId,
    /// How often that server had booted when the call began. A change shows a restart.
    server_boot: u32,
    /// Whether that server was the leader then.
    is_at_leader: bool,
    /// The deadline for the reply; `None` once the operator has killed the program.
    deadline: Option<Micros>,
    output: Vec<u8>,
}

impl Operator {
    fn call_timeout(&self) -> Micros {
        if self.is_healed { self.timeout_after_faults } else { self.timeout }
    }

    pub(super) fn may_call(&self, now: Micros) -> bool {
        self.call.is_none() && now >= self.next_call_at
    }

    /// Chooses one of the candidates that are alive: a leader that it has not tried, or else the next one in turn.
    pub(super) fn choose_server(&mut self, candidates: NodeSet, context: &Context<'_>) -> Option<NodeId> {
        let alive = candidates.filter(|node| context.nodes[node].is_alive());
        if let Some(leader) = context.step_list.logged_leader()
            && alive.has(leader)
            && self.last_called_leader != Some(leader)
        {
            self.last_called_leader = Some(leader);
            self.last_called = leader;
        } else {
            let next_higher = alive.iter().find(|node| *node > self.last_called);
            self.last_called = next_higher.or(alive.iter().next())?;
        }
        Some(self.last_called)
    }

    /// Starts the operator's program with a request for a server.
    pub(super) fn start_call(&mut self, purpose: Purpose, server: NodeId, request: &str, context: &mut Context<'_>) {
        let Some(machine) = self.machine else { return };
        let number = self.roster.server(self.job_node).number;
        let peer = self.roster.server(server).number;

        // The built-in client takes a server and a request. For any other program, the request is its command line.
        let is_built_in = self.config.program.as_ref().is_none_or(|program| program.protocol.is_some());
        let arguments = if is_built_in {
            vec![format!("S{server}"), fill_placeholders(request, number, peer)]
        } else {
            split_arguments(request).iter().map(|word| fill_placeholders(word, number, peer)).collect()
        };
        context.timeline.apply(Operation::Runs(arguments.join("\0")).on(machine));
        context.boot(machine);

        self.call = Some(Call {
            purpose,
            server,
            server_boot: context.nodes[server].boot,
            is_at_leader: context.step_list.logged_leader() == Some(server),
            deadline: Some(context.timeline.now() + self.call_timeout()),
            output: Vec::new(),
        });
    }

    /// Asks the next member for a change. It may ask a learner, because in some libraries a demoted leader still leads.
    pub(super) fn request_change(&mut self, change: Change, context: &mut Context<'_>) {
        let members = self.roster.those(self.group, Server::may_be_member);
        if self.may_call(context.timeline.now())
            && let Some(server) = self.choose_server(members, context)
        {
            let request = self.config.request(change).expect("the plan has checked it").to_owned();
            #[cfg(not(target_family = "wasm"))]
            let request = self.fill_voters(&request, change);
            self.start_call(Purpose::Change(change), server, &request, context);
        }
    }

    /// Replaces `{members}` by the voters after a change.
    #[cfg(not(target_family = "wasm"))]
    fn fill_voters(&self, request: &str, change: Change) -> String {
        use raftbox_scenario::placeholder::{MEMBERS, replace};
        let will_vote = change.result() == raftbox_event::Standing::Voter;
        let voters =
            self.group.filter(|node| if node == self.job_node { will_vote } else { self.roster.server(node).votes() });
        let template = self.config.member.as_deref().unwrap_or("{node}");
        let names = voters.iter().map(|node| fill_placeholders(template, self.roster.server(node).number, 0));
        replace(request, MEMBERS, &Vec::from_iter(names).join(","))
    }

    /// Sends the next raw request, or drops it if no server is left to ask. Returns whether it has done either.
    pub(super) fn send_raw_request(&mut self, context: &mut Context<'_>) -> bool {
        if self.call.is_some() {
            return false;
        }
        let Some(request) = self.raw_requests.pop_front() else { return false };

        let candidates = match request.server {
            Some(server) => NodeSet::only(server),
            None => self.roster.those(self.group, Server::may_be_member),
        };
        if let Some(server) = self.choose_server(candidates - request.refused_by, context) {
            self.start_call(Purpose::RawRequest(request.clone()), server, &request.text, context);
        } else if let Some(server) = request.server {
            context.step_list.report_ignored(request.step, &format!("S{server} is not running"));
        } else {
            context.step_list.report_ignored(request.step, "no server accepted it");
        }
        true
    }

    /// Kills the program of a call that gets no reply, and returns whether it has just done so.
    pub(super) fn kill_overdue_call(&mut self, context: &mut Context<'_>) -> bool {
        let Some(machine) = self.machine else { return false };
        let Some(call) = &mut self.call else { return false };
        let Some(deadline) = &mut call.deadline else { return false };

        let now = context.timeline.now();
        let server = &context.nodes[call.server];
        if !server.is_alive() || server.boot != call.server_boot {
            *deadline = (*deadline).min(now + GRACE_PERIOD);
        } else if server.is_paused {
            // A paused server reads its requests later, when they could undo another change. So wait for it.
            *deadline = now + self.timeout;
        }
        if now < *deadline {
            return false;
        }

        call.deadline = None;
        context.timeline.apply(Signal::Kill.to(machine));
        true
    }

    /// Collects the output of the operator's program, and handles its end.
    pub(super) fn observe_call(&mut self, event: &Event<'_>, timeline: &mut Timeline) {
        let Some(call) = &mut self.call else { return };
        if event.node() != self.machine {
            return;
        }
        match *event {
            Event::Effect(Effect::Printed { line, .. }) if call.output.len() < REPLY_BYTES_MAX => {
                call.output.extend(line);
                // A longer line comes in several events.
                if line.len() < LINE_BYTES_MAX {
                    call.output.push(b'\n');
                }
            }
            Event::Effect(Effect::Exited { code, .. }) => self.finish_call(Some(code), timeline),
            Event::Effect(Effect::Trapped { .. }) => self.finish_call(None, timeline),
            _ => {}
        }
    }

    fn finish_call(&mut self, exit_code: Option<u32>, timeline: &mut Timeline) {
        let Call { purpose, server, is_at_leader, deadline, output, .. } = self.call.take().expect("a call is running");
        let has_succeeded = exit_code == Some(0);
        let has_timed_out = deadline.is_none();
        let reply = if has_timed_out { "no reply".into() } else { String::from_utf8_lossy(&output) };
        let short_reply = excerpt(&reply, EXCERPT_MAX);
        self.next_call_at = timeline.now() + self.call_timeout() / PAUSE_DIVISOR;

        match purpose {
            Purpose::Change(change) if has_succeeded || (!has_timed_out && self.says_already_done(&reply, change)) => {
                assert_eq!(self.stages.front(), Some(&Stage::Change(change)), "a change waits for its request");
                timeline.apply(Operation::Confirms(change).on(self.job_node));
                self.next_call_at = timeline.now();
                self.end_stage();
            }
            Purpose::Change(change) => {
                timeline.apply(Operation::Refuses(short_reply.clone()).on(server));
                if is_at_leader || has_timed_out {
                    self.consider_giving_up(change, timeline);
                }
            }

            Purpose::List if has_succeeded => self.check_list(server, &reply, timeline),
            Purpose::List => timeline.apply(Operation::Refuses(short_reply.clone()).on(server)),

            Purpose::RawRequest(request) => {
                let text = format!("{}: {short_reply}", excerpt(&request.text, EXCERPT_MAX));
                timeline
                    .apply(Operation::Answers(has_succeeded, text.trim_end_matches([':', ' ']).to_owned()).on(server));
                if !has_succeeded && request.server.is_none() && !self.is_healed {
                    self.raw_requests
                        .push_front(RawRequest { refused_by: request.refused_by | NodeSet::only(server), ..request });
                }
            }
        }
        self.poll_after(1, timeline);
    }

    /// Whether an error says that the change has happened before, as after a request whose reply was lost.
    fn says_already_done(&self, reply: &str, change: Change) -> bool {
        self.config.already.get(change.key()).is_some_and(|text| reply.contains(text))
    }

    /// Gives up a change with an unknown result, if the scenario sets `gives_up`.
    fn consider_giving_up(&mut self, change: Change, timeline: &mut Timeline) {
        // Never abandon a new server that is off: the others could wait for it.
        let is_safe = change == Change::Remove || !self.roster.server(self.job_node).is_off;
        if self.config.gives_up == Some(true) && is_safe && !self.is_healed {
            timeline.apply(Operation::GivesUp(change).on(self.job_node));
            self.abandoned_change = Some(BTreeMap::new());
            self.stages.clear();
            self.end_stage();
        }
    }
}

/// Replaces `{node}` and `{node0}` for the server with this `number`, and `{peer}` for the server that is called.
pub(super) fn fill_placeholders(text: &str, number: u8, peer: u8) -> String {
    #[cfg(not(target_family = "wasm"))]
    {
        use raftbox_scenario::placeholder::{PEER, fill_node, replace};
        fill_node(&replace(text, PEER, &peer.to_string()), number.into())
    }
    #[cfg(target_family = "wasm")]
    unreachable!("a browser begins no run of programs: {text} {number} {peer}")
}

/// Splits a command into its arguments. Quotation marks keep spaces in one.
fn split_arguments(command: &str) -> Vec<String> {
    let mut arguments = Vec::new();
    let mut current: Option<String> = None;
    let mut open_quote = None;
    for letter in command.chars() {
        match open_quote {
            None if matches!(letter, '"' | '\'') => {
                open_quote = Some(letter);
                // Even an empty pair of quotation marks is an argument.
                current.get_or_insert_default();
            }
            None if letter.is_whitespace() => arguments.extend(current.take()),
            Some(quote) if quote == letter => open_quote = None,
            _ => current.get_or_insert_default().push(letter),
        }
    }
    arguments.extend(current);
    arguments
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_command_has_words_as_in_a_shell() {
        assert_eq!(super::split_arguments(r#" add  -m='a "b"' "" {node}"#), ["add", r#"-m=a "b""#, "", "{node}"]);
    }
}
