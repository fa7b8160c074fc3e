//! The requests and commands of the operator. Each is one run of the program on its machine, and succeeds with exit code 0.

use super::Operator;
use super::moves::Move;
use crate::scheduler::Scheduler;
use crate::scheduler::script::Number;
use raftbox_event::{Change, Effect, Event, LINE_BYTES_MAX, Micros, NodeId, Operation, Signal, excerpt};
use raftbox_observe::members::NodeSet;
use raftbox_observe::roster::Server;
use std::collections::BTreeMap;

/// The most bytes of a reply that count.
const REPLY_BYTES_MAX: usize = 1 << 20;
/// The most characters of a reply in an event.
const EXCERPT_MAX: usize = 160;
/// How long the operator still waits for a reply after the server has ended.
const LAST_REPLY: Micros = 50_000;
/// The pause after a request, unless it confirms a change or a list, is the timeout divided by this number.
const PAUSES_IN_TIMEOUT: Micros = 20;

/// A request that a step wants sent to a server.
#[derive(Clone, Debug)]
pub(super) struct Errand {
    pub(super) step: Number,
    request: String,
    /// The server that the step names, if any, and the servers that have refused the request.
    server: Option<NodeId>,
    tried: NodeSet,
}

impl Errand {
    pub(super) fn new(step: Number, request: &str, server: Option<NodeId>) -> Self {
        Self { step, request: request.into(), server, tried: NodeSet::EMPTY }
    }
}

#[derive(Clone, Debug)]
pub(super) enum Purpose {
    Change(Change),
    Errand(Errand),
    List,
}

/// A request that waits for its reply.
#[derive(Clone, Debug)]
pub(super) struct Call {
    purpose: Purpose,
    /// The server that was asked, and its boot at that time.
    server: NodeId,
    boot: u32,
    /// Whether that server was the leader at the start.
    is_at_leader: bool,
    /// The deadline for the reply; `None` once the operator has given up.
    until: Option<Micros>,
    output: Vec<u8>,
}

/// Replaces `{node}`, `{node0}` and `{peer}`.
pub(super) fn fill(text: &str, number: u8, peer: u8) -> String {
    #[cfg(not(target_family = "wasm"))]
    {
        use raftbox_scenario::placeholder::{PEER, fill_node, replace};
        fill_node(&replace(text, PEER, &peer.to_string()), number.into())
    }
    #[cfg(target_family = "wasm")]
    unreachable!("a browser begins no run of programs: {text} {number} {peer}")
}

#[cfg(not(target_family = "wasm"))]
impl Operator {
    /// Replaces `{members}` by the voters after a change.
    fn with_voters(&self, request: &str, change: Change) -> String {
        use raftbox_scenario::placeholder::{MEMBERS, replace};
        let will_vote = change.result() == raftbox_event::Standing::Voter;
        let voters =
            self.group.filter(|node| if node == self.node { will_vote } else { self.roster.server(node).votes() });
        let form = self.table.member.as_deref().unwrap_or("{node}");
        let names = voters.iter().map(|node| fill(form, self.roster.server(node).number, 0));
        replace(request, MEMBERS, &Vec::from_iter(names).join(","))
    }
}

impl Scheduler {
    /// Returns the next running server among some, the leader first.
    pub(super) fn next_server(&mut self, operator: &mut Operator, among: NodeSet) -> Option<NodeId> {
        let running = among.filter(|node| self.runs(node));
        let leader = self.leader().filter(|leader| running.has(*leader) && operator.asked_leader != Some(*leader));
        let next = leader.or_else(|| running.iter().find(|node| *node > operator.asked)).or(running.iter().next())?;
        (operator.asked, operator.asked_leader) = (next, leader.or(operator.asked_leader));
        Some(next)
    }

    /// Starts the operator's program.
    pub(super) fn call(&mut self, operator: &mut Operator, purpose: Purpose, server: NodeId, request: &str) {
        let Some(machine) = operator.machine else { return };
        let [number, peer] = [operator.node, server].map(|node| operator.roster.server(node).number);
        let words = match operator.table.program.as_ref().is_none_or(|program| program.protocol.is_some()) {
            true => vec![format!("S{server}"), fill(request, number, peer)],
            false => arguments(request).iter().map(|word| fill(word, number, peer)).collect(),
        };
        self.apply(Operation::Runs(&words.join("\0")).on(machine));
        self.start(machine);
        let until = Some(self.now + operator.timeouts[usize::from(self.healed)]);
        let (boot, is_at_leader) = (self.node(server).boot, self.leader() == Some(server));
        operator.call = Some(Call { purpose, server, boot, is_at_leader, until, output: Vec::new() });
    }

    pub(super) fn may_call(&self, operator: &Operator) -> bool {
        operator.call.is_none() && self.now >= operator.next_call
    }

    /// Asks the next member for a change. It may ask a learner, because in some libraries a demoted leader goes on leading.
    pub(super) fn ask_for_change(&mut self, operator: &mut Operator, change: Change) {
        let members = operator.roster.those(operator.group, Server::may_be_member);
        if self.may_call(operator)
            && let Some(server) = self.next_server(operator, members)
        {
            let request = operator.table.request(change).expect("the plan has checked it").to_owned();
            #[cfg(not(target_family = "wasm"))]
            let request = operator.with_voters(&request, change);
            self.call(operator, Purpose::Change(change), server, &request);
        }
    }

    /// Sends the request of a step, and returns whether there is one.
    pub(super) fn send_errand(&mut self, operator: &mut Operator) -> bool {
        let Some(errand) = operator.errands.pop_front_if(|_| operator.call.is_none()) else { return false };
        let members = operator.roster.those(operator.group, Server::may_be_member);
        match (self.next_server(operator, errand.server.map_or(members, NodeSet::only) - errand.tried), errand.server) {
            (Some(server), _) => self.call(operator, Purpose::Errand(errand.clone()), server, &errand.request),
            (None, Some(server)) => self.script.ignore(errand.step, &format!("S{server} is not running")),
            (None, None) => self.script.ignore(errand.step, "no server accepted it"),
        }
        true
    }

    /// Gives up a request that gets no reply, and returns whether it has just done so.
    ///
    /// A paused server reads its requests later, when they could undo another change. So the operator waits for it.
    pub(super) fn watch_call(&mut self, operator: &mut Operator) -> bool {
        let (Some(machine), Some(Call { server, boot, until: until @ Some(_), .. })) =
            (operator.machine, &mut operator.call)
        else {
            return false;
        };
        if !self.runs(*server) || self.node(*server).boot != *boot {
            *until = (*until).min(Some(self.now + LAST_REPLY));
        } else if self.node(*server).paused {
            *until = Some(self.now + operator.timeouts[0]);
        }
        until.take_if(|until| *until <= self.now).inspect(|_| self.apply(Signal::Kill.to(machine))).is_some()
    }

    /// Gives up a change with an unknown result, if `gives_up` is set. Never for a new server that is off: the others could wait for it.
    fn consider_giving_up(&mut self, operator: &mut Operator, change: Change) {
        let is_safe = change == Change::Remove || !operator.roster.server(operator.node).is_off;
        if operator.table.gives_up == Some(true) && is_safe && !self.healed {
            self.apply(Operation::GivesUp(change).on(operator.node));
            operator.abandoned = Some(BTreeMap::new());
            operator.moves.clear();
            operator.end_move();
        }
    }

    /// Collects the output of the operator's program, and handles its end.
    pub(super) fn follow_call(&mut self, operator: &mut Operator, event: &Event<'_>) {
        let (Event::Effect(effect), Some(call)) = (event, &mut operator.call) else { return };
        let succeeds = match *effect {
            _ if event.node() != operator.machine => return,
            Effect::Printed { line, .. } if call.output.len() < REPLY_BYTES_MAX => {
                return call.output.extend(line.iter().chain((line.len() < LINE_BYTES_MAX).then_some(&b'\n')));
            }
            Effect::Exited { code, .. } => code == 0,
            Effect::Trapped { .. } => false,
            _ => return,
        };
        let Call { purpose, server, is_at_leader, until, output, .. } = operator.call.take().expect("it is there");
        let reply = if until.is_some() { String::from_utf8_lossy(&output) } else { "no reply".into() };
        operator.next_call = self.now + operator.timeouts[usize::from(self.healed)] / PAUSES_IN_TIMEOUT;
        let has_happened =
            |change: Change| operator.table.already.get(change.key()).is_some_and(|text| reply.contains(text));
        match purpose {
            Purpose::Change(change) if succeeds || until.is_some() && has_happened(change) => {
                assert_eq!(operator.moves.front(), Some(&Move::Change(change)), "a change waits for its request");
                self.apply(Operation::Confirms(change).on(operator.node));
                operator.next_call = self.now;
                operator.end_move();
            }
            Purpose::List if succeeds => self.take_list(operator, server, &reply),
            Purpose::Change(_) | Purpose::List => {
                self.apply(Operation::Refuses(&excerpt(&reply, EXCERPT_MAX)).on(server));
                if let Purpose::Change(change) = purpose
                    && (is_at_leader || until.is_none())
                {
                    self.consider_giving_up(operator, change);
                }
            }
            Purpose::Errand(errand) => {
                let text = format!("{}: {}", excerpt(&errand.request, EXCERPT_MAX), excerpt(&reply, EXCERPT_MAX));
                self.apply(Operation::Answers(succeeds, text.trim_end_matches([':', ' '])).on(server));
                if !succeeds && errand.server.is_none() && !self.healed {
                    operator.errands.push_front(Errand { tried: errand.tried | NodeSet::only(server), ..errand });
                }
            }
        }
        self.look_at(operator, self.now + 1);
    }
}

/// Splits a command into its arguments. Quotation marks keep spaces in one.
fn arguments(command: &str) -> Vec<String> {
    let (mut all, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for letter in command.chars() {
        match (quote, letter) {
            (None, '"' | '\'') => (quote, word) = (Some(letter), Some(word.unwrap_or_default())),
            (None, _) if letter.is_whitespace() => all.extend(word.take()),
            _ if quote == Some(letter) => quote = None,
            _ => word.get_or_insert_default().push(letter),
        }
    }
    all.into_iter().chain(word).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_command_has_words_as_in_a_shell() {
        assert_eq!(super::arguments(r#" add  -m='a "b"' "" {node}"#), ["add", r#"-m=a "b""#, "", "{node}"]);
    }
}
