//! Checks the lines of an account of guests against the events of its run.
//!
//! Each phrase that the test knows is compared with the events, and struck out. No number may be left in a line.

use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, Role};
use raftbox_abi::{Note, hash};
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::{FailureAccount, Line};
use raftbox_explain::timeline::Timeline;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_scenario::plan::Header;
use raftbox_sim::engine::Engine;
use raftbox_sim::simulation::Simulation;
use raftbox_sim::world::turn::Turn;
use std::ops::Range;
use std::rc::Rc;

/// The events of a run up to its violation.
struct Run<'a> {
    servers: NodeId,
    events: Vec<(Micros, Event<'a>)>,
    notes: Vec<Option<Note>>,
}

/// The turn of a line.
struct Claimed<'a> {
    run: &'a Run<'a>,
    node: NodeId,
    events: Range<usize>,
    /// The nodes before the turn, after it, and at the violation.
    nodes: [Nodes; 3],
}

/// Returns the range and the numbers of the first place in a text that fits a pattern, in which `#` is a number.
fn find(text: &str, pattern: &str) -> Option<(Range<usize>, Vec<u64>)> {
    text.char_indices().find_map(|(start, _)| {
        let (mut parts, mut numbers) = (pattern.split('#'), Vec::new());
        let mut rest = text[start..].strip_prefix(parts.next()?)?;
        for part in parts {
            let digits = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
            numbers.push(rest[..digits].parse().ok()?);
            rest = rest[digits..].strip_prefix(part)?;
        }
        Some((start..text.len() - rest.len(), numbers))
    })
}

/// The test's description of a message.
fn number(bytes: &[u8]) -> u64 {
    hash(bytes) % 1_000_000_000
}

impl Run<'_> {
    fn nodes(&self, before: usize) -> Nodes {
        let mut nodes = Nodes::new(self.servers);
        for (index, ((at, event), note)) in (0..).zip(self.events.iter().zip(&self.notes).take(before)) {
            nodes.observe(&raftbox_observe::Observed { index, at: *at, event, note: note.as_ref() });
        }
        nodes
    }

    fn notes(&self, node: u64, events: Range<usize>) -> impl Iterator<Item = &Body> {
        let own = events.filter(move |event| self.events[*event].1.node().map(u64::from) == Some(node));
        own.filter_map(|event| Some(&self.notes[event].as_ref()?.body))
    }
}

impl Claimed<'_> {
    fn state(&self, when: usize, node: u64) -> &Node {
        self.nodes[when].get(NodeId::try_from(node).expect("it is a node")).expect("it is a node")
    }

    /// Whether the node notes something in the turn. `later` also allows the time after it.
    fn notes(&self, later: bool, is: impl Fn(&Body) -> bool) -> bool {
        let end = if later { self.run.events.len() } else { self.events.end };
        self.run.notes(self.node.into(), self.events.start..end).any(is)
    }

    /// Whether the node does something in the turn. If it writes, that can also wait for the sync.
    fn does(&self, is: impl Fn(&Effect<'_>) -> bool) -> bool {
        let is_write =
            |(_, event): &(_, Event<'_>)| matches!(event, Event::Effect(Effect::Write { .. } | Effect::Sync { .. }));
        let end = if self.run.events[self.events.clone()].iter().any(is_write) {
            self.run.events.len()
        } else {
            self.events.end
        };
        self.run.events[self.events.start..end]
            .iter()
            .any(|(_, event)| matches!(event, Event::Effect(effect) if is(effect)))
    }

    /// Whether the node notes a message to another one.
    fn sends(&self, to: u64, rpc: Rpc) -> bool {
        let is_it = |note: RpcNote| (note.is_sent, note.peer.into(), note.rpc) == (true, to, rpc);
        self.does(|effect| matches!(*effect, Effect::Note { kind, body, .. } if RpcNote::decode(kind, body).is_some_and(is_it)))
    }

    /// Whether an event sends the message that has begun the turn.
    fn is_input(&self, event: &Event<'_>) -> bool {
        matches!((event, &self.run.events[self.events.start].1),
            (Event::Effect(Effect::Sent { message, .. }), Event::Cause(Cause::Deliver { message: name, .. })) if message == name)
    }

    /// Returns the sender, the time and the bytes of that message.
    fn input(&self) -> Option<(Endpoint, Micros, &[u8])> {
        self.run.events.iter().find_map(|(at, event)| match *event {
            Event::Effect(Effect::Sent { message, bytes, .. }) if self.is_input(event) => {
                Some((message.from, *at, bytes))
            }
            _ => None,
        })
    }

    /// Whether a phrase about the input or an action is true.
    fn is_done(&self, phrase: &str, numbers: &[u64]) -> bool {
        let node = |endpoint: Endpoint| u64::from(endpoint.program());
        match (phrase, numbers) {
            ("gets \"#\" from S#", &[text, from]) => {
                self.input().is_some_and(|(sender, _, bytes)| (number(bytes), node(sender)) == (text, from))
            }
            ("sent at #.# s", &[whole, part]) => self.input().is_some_and(|(_, at, _)| at / 1_000 == whole * 1_000 + part),
            ("before S# last started", &[own]) => own == u64::from(self.node),
            ("gets C#'s request", &[client]) => {
                self.input().is_some_and(|(from, ..)| matches!(from, Endpoint::Client(own) if u64::from(own) == client))
            }
            ("sends \"#\" to S#", &[text, to]) => self.does(
                |effect| matches!(effect, Effect::Sent { message, bytes, .. } if (number(bytes), node(message.to)) == (text, to) && message.from.program() == self.node),
            ),
            ("sends S# an acknowledgement of index # in term #", &[to, index, term]) => self.sends(to, Rpc::Acknowledge { term, index }),
            ("sends S# a granted vote in term #", &[to, term]) => self.sends(to, Rpc::Vote { term, is_granted: true, is_pre_vote: false }),
            ("writes file # from its start", &[own]) => self.does(|effect| {
                matches!(*effect, Effect::Write { file, offset: 0, .. } | Effect::Truncate { file, len: 0, .. } if u64::from(file) == own)
            }),
            ("votes for S# in term #", &[own, of]) => {
                self.notes(true, |body| matches!(*body, Body::HardState { term, vote } if (term, vote.into()) == (of, own)))
            }
            ("writes term # without a vote", &[term]) => self.notes(true, |body| *body == Body::HardState { term, vote: 0 }),
            ("takes a snapshot up to #@#", &[last, of]) => {
                self.notes(true, |body| matches!(*body, Body::Snapshot { index, term, .. } if (index, term) == (last, of)))
            }
            _ => self.notes(false, |body| match (phrase, body) {
                ("appends #@#", Body::Append { index, term, .. })
                | ("applies #@#", Body::Apply { index, term, .. })
                | ("installs a snapshot up to #@#", Body::Install { index, term, .. }) => [*index, *term] == numbers,
                ("removes its entries from # on", Body::Truncate { from: own })
                | ("notes the entries up to # as durable", Body::Durable { last: own })
                | ("commits the entries up to #", Body::Commit { index: own })
                | ("adopts the members of entry #", Body::Config { index: own, .. })
                | ("leads term #", Body::Role { role: Role::Leader, term: own, .. })
                | ("becomes candidate in term #", Body::Role { role: Role::Candidate, term: own, .. }) => [*own] == numbers,
                ("answers C#'s read at index #", Body::Read { client, index, .. }) => [(*client).into(), *index] == numbers,
                ("holds a lease until #.# s", Body::Lease { until }) => [until / 1_000_000, until / 1_000 % 1_000] == numbers,
                _ => false,
            }),
        }
    }

    /// Whether a remark about a state is true. `named` are the nodes before the phrase.
    fn holds(&self, phrase: &str, numbers: &[u64], named: &[u64]) -> Option<bool> {
        let [before, after, end] = [0, 1, 2].map(|when| self.state(when, self.node.into()));
        let last = |node: &Node| [node.log.last(), node.log.term(node.log.last())];
        let so_far = |node: &u64| self.run.notes(*node, 0..self.events.end);
        let has_voted =
            |node: &u64| so_far(node).any(|body| *body == Body::HardState { term: after.term, vote: self.node });
        Some(match (phrase, numbers) {
            ("it loses #@#, which was on its disk", &[index, term]) => {
                before.durable >= index && before.log.term(index) == term && after.log.term(index) != term
            }
            ("it loses #@#", &[index, term]) => before.log.term(index) == term && after.log.term(index) != term,
            ("it loses its vote for S# in term #", &[vote, term]) => {
                (before.hard.0, before.hard.1.into()) == (term, vote) && end.hard != before.hard
            }
            ("it loses term #", &[term]) => before.hard.0 == term && end.hard.0 < term,
            (" never appended #@#", &[at, of]) => !named
                .iter()
                .flat_map(so_far)
                .any(|body| matches!(*body, Body::Append { index, term, .. } if (index, term) == (at, of))),
            (" had not synced #@#", &[index, _]) => named.iter().all(|node| self.state(1, *node).durable < index),
            (" had saved a vote for it", _) => named.iter().all(has_voted),
            (" had saved no vote for it", _) => !named.iter().any(has_voted),
            ("its log ends with #@#, and that of S# with #@#", &[index, term, other, its, of]) => {
                last(before) == [index, term] && self.state(2, other).log.term(its) == of
            }
            ("the log of S# ended with #@#", &[other, index, term]) => {
                let sent = self.run.events.iter().position(|(_, event)| self.is_input(event))?;
                self.run.nodes(sent).get(NodeId::try_from(other).ok()?).is_some_and(|node| last(node) == [index, term])
            }
            ("its log ends with #@#", _) => last(after) == numbers,
            ("it is in term #" | "it leads term #", &[term]) => after.term == term,
            ("entry # is of term #", &[index, term]) => after.log.term(index) == term,
            ("has committed up to #@#", &[commit, term]) => {
                (before.commit..=after.commit).contains(&commit) && after.log.term(commit) == term
            }
            ("its commit index is #", &[commit]) => (before.commit..=after.commit).contains(&commit),
            (" of S# in term #, with", &[leader, term]) => (end.leader.into(), end.term) == (leader, term),
            (" in term #, with", &[term]) => end.term == term,
            (" a log up to #@# and commit index #", &[index, term, commit]) => {
                last(end) == [index, term] && end.commit == commit
            }
            ("its # later starts end in the same way", &[count]) => u64::from(end.crashes - after.crashes) == count,
            ("it waits to commit entry #", &[index]) => end.commit + 1 == index && end.log.last() >= index,
            _ => return None,
        })
    }

    /// Strikes out the halt of the turn, with its reason.
    fn without_halt(&self, text: &str) -> String {
        self.run.events[self.events.clone()].iter().fold(text.into(), |text: String, (_, event)| match event {
            Event::Effect(Effect::Halted { code, reason, .. }) => {
                text.replace(&format!("halts: {} (code {code})", String::from_utf8_lossy(reason)), "")
            }
            _ => text,
        })
    }

    /// Strikes out all true phrases of a part of a line. Returns the rest, or a false phrase.
    fn strike(&self, part: &str) -> Result<String, String> {
        let mut rest = part.to_owned();
        for phrase in PHRASES.split('|') {
            while let Some((mut place, numbers)) = find(&rest, phrase) {
                let names =
                    rest[..place.start].split([' ', ',']).filter_map(|word| word.strip_prefix('S')?.parse().ok());
                let named =
                    Vec::from_iter(names.filter(|_| phrase.starts_with(" had") || phrase.starts_with(" never")));
                if !self.holds(phrase, &numbers, &named).unwrap_or_else(|| self.is_done(phrase, &numbers)) {
                    return Err(rest[place].into());
                }
                place.start = if named.is_empty() { place.start } else { 0 };
                rest.replace_range(place, "");
            }
        }
        Ok(rest)
    }
}

/// The phrases. Of two that begin alike, the longer one is first.
const PHRASES: &str = "gets \"#\" from S#|sent at #.# s|before S# last started|gets C#'s request|sends \"#\" to S#|\
    sends S# an acknowledgement of index # in term #|sends S# a granted vote in term #|\
    writes file # from its start|votes for S# in term #|writes term # without a vote|takes a snapshot up to #@#|appends #@#|applies #@#|\
    installs a snapshot up to #@#|removes its entries from # on|notes the entries up to # as durable|commits the entries up to #|\
    adopts the members of entry #|it leads term #|leads term #|becomes candidate in term #|answers C#'s read at index #|\
    holds a lease until #.# s|it loses #@#, which was on its disk|it loses #@#|it loses its vote for S# in term #|it loses term #| \
    never appended #@#| had not synced #@#| had saved a vote for it| had saved no vote for it|\
    its log ends with #@#, and that of S# with #@#|the log of S# ended with #@#|its log ends with #@#|it is in term #|entry # is of term #|\
    its commit index is #|has committed up to #@#| of S# in term #, with| in term #, with| a log up to #@# and commit index #|it waits to commit entry #|\
    its # later starts end in the same way";

/// Removes the details in parentheses that event lines have too: the operation of a request, and the members.
fn without_details(text: &str) -> String {
    let mut text = text.to_owned();
    for start in ["request (", "(voters "] {
        while let Some((from, length)) = text.find(start).and_then(|from| Some((from, text[from..].find(')')?))) {
            text.replace_range(from + start.find('(').unwrap_or(0)..=from + length, "");
        }
    }
    text
}

fn check(run: &Run<'_>, story: &[(u64, String)], Line { event, at, text, .. }: &Line) -> Result<(), String> {
    let place = usize::try_from(*event).map_err(|error| error.to_string())?;
    let begins_turn =
        |event: &usize| matches!(&run.events[*event].1, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. }));
    let start = (0..=place).rfind(begins_turn).unwrap_or(0);
    let events = start..(place + 1..run.events.len()).find(begins_turn).unwrap_or(run.events.len());
    let node = run.events[place]
        .1
        .node()
        .filter(|_| run.events[place].0 == *at)
        .ok_or("its event has no node, or another time")?;
    let sentence = story.iter().filter(|(own, _)| own == event).find_map(|(_, sentence)| text.strip_prefix(sentence));
    let rest = sentence.or_else(|| text.strip_prefix(&format!("S{node} "))).ok_or("its event is of another node")?;
    let nodes = [events.start, events.end, run.events.len()].map(|before| run.nodes(before));
    let claimed = Claimed { run, node, events, nodes };
    for part in without_details(&claimed.without_halt(rest)).split("; ") {
        let left = claimed.strike(part).map_err(|phrase| format!("{phrase:?} is false"))?;
        if left.contains(|letter: char| letter.is_ascii_digit()) {
            return Err(format!("the test does not know {left:?}"));
        }
    }
    Ok(())
}

/// Returns the account of the first violation in a run of guests. `change` can falsify it.
///
/// # Errors
/// If the run has no violation, a line is not true, or the picture is not legible.
pub fn true_account<E: Engine<Turn>>(
    engine: Rc<E>,
    header: &Header,
    change: impl FnOnce(&mut FailureAccount),
) -> Result<FailureAccount, String> {
    let mut simulation = Simulation::start(engine, header, Keep::All).map_err(|abort| abort.to_string())?;
    let (mut timeline, mut story) = (Timeline::of(&header.plan.scenario), Vec::new());
    while simulation.record().checkers.first_breach().is_none()
        && simulation.step(|observed| timeline.observe(observed)).map_err(|abort| abort.to_string())?
    {}
    story.extend(timeline.take().into_iter().map(|entry| (entry.event, entry.text)));
    let (record, rulings) = (simulation.record(), simulation.record().rulings());
    let breach = record
        .checkers
        .first_breach()
        .or_else(|| rulings.iter().find_map(|ruling| ruling.breach()))
        .ok_or("no violation")?;
    let evidence = Evidence::collect(&header.plan, record.trace.iter(), Some(breach), &mut |bytes| {
        Some(number(bytes).to_string())
    });
    let mut account = FailureAccount::new(&evidence, breach);
    account.add_lanes(&header.plan.scenario, record.trace.iter(), &mut |bytes| Some(bytes.escape_ascii().to_string()));
    super::check_pictures(&account)?;
    change(&mut account);
    let events = Vec::from_iter(record.trace.iter().zip(0..=breach.event.get()).map(|(event, _)| event));
    let note = |(_, event): &(Micros, Event<'_>)| match *event {
        Event::Effect(Effect::Note { kind, body, .. }) => Note::decode(kind, body),
        _ => None,
    };
    let run = Run { servers: header.plan.scenario.nodes, notes: events.iter().map(note).collect(), events };
    for line in &account.chain {
        check(&run, &story, line).map_err(|why| format!("{why}: {}\n{account}", line.text))?;
    }
    Ok(account)
}
