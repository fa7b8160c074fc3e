//! Checks that an account, the explanation that raftbox prints for a failure, is true for a run of Raft guests.
//!
//! Each line of an account describes one turn: one call into a node, with the events that follow from it. Some of these
//! events are notes, in which the node reports its Raft state. The check finds each of the [`PHRASES`] in the line,
//! compares its numbers with the events, and removes it. No digit may be left, so no claim can go unchecked:
//!
//! ```text
//! line      S2 appends 4@2; it is in term 3
//! phrases   "appends #@#" with [4, 2]    S2 must note the entry with index 4 and term 2 in this turn
//!           "it is in term #" with [3]   S2 must be in term 3 after this turn
//! ```
//!
//! A guest is a Raft node compiled to WebAssembly. `4@2` is the entry with index 4 and term 2.

use raftbox_abi::note::rpc::{Rpc, RpcNote};
use raftbox_abi::note::{Body, Role};
use raftbox_abi::{Note, hash};
use raftbox_event::trace::Keep;
use raftbox_event::{Cause, Effect, Endpoint, Event, Micros, NodeId};
use raftbox_explain::evidence::Evidence;
use raftbox_explain::failure::{FailureAccount, Line};
use raftbox_explain::story::StoryWriter;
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
    /// The decoded note of each event, if it is one.
    notes: Vec<Option<Note>>,
}

/// The turn of a line.
struct ClaimedTurn<'a> {
    run: &'a Run<'a>,
    node: NodeId,
    /// The indexes of its events in the run.
    events: Range<usize>,
    /// The state of all nodes before the turn.
    before: Nodes,
    /// Their state after the turn.
    after: Nodes,
    /// Their state at the end of `run`.
    at_violation: Nodes,
}

/// Where to look for a note.
#[derive(Clone, Copy)]
enum When {
    InTurn,
    InTurnOrLater,
}

/// Finds the first match of a pattern in which `#` stands for a number. Returns its range and those numbers.
fn find(text: &str, pattern: &str) -> Option<(Range<usize>, Vec<u64>)> {
    text.char_indices().find_map(|(start, _)| {
        let mut literals = pattern.split('#');
        let mut numbers = Vec::new();
        let mut rest = text[start..].strip_prefix(literals.next()?)?;
        for literal in literals {
            let digits = rest.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(rest.len());
            numbers.push(rest[..digits].parse().ok()?);
            rest = rest[digits..].strip_prefix(literal)?;
        }
        Some((start..text.len() - rest.len(), numbers))
    })
}

fn state_of(nodes: &Nodes, node: u64) -> &Node {
    nodes.get(NodeId::try_from(node).expect("it is a node")).expect("it is a node")
}

/// Returns the number that stands for a message in the account, in place of its description.
fn fingerprint(bytes: &[u8]) -> u64 {
    hash(bytes) % 1_000_000_000
}

impl Run<'_> {
    /// Returns the state of all nodes before the event `end`.
    fn nodes_before(&self, end: usize) -> Nodes {
        let mut nodes = Nodes::new(self.servers);
        for (index, ((at, event), note)) in (0..).zip(self.events.iter().zip(&self.notes).take(end)) {
            nodes.observe(&raftbox_observe::Observed { index, at: *at, event, note: note.as_ref() });
        }
        nodes
    }

    fn notes(&self, node: u64, events: Range<usize>) -> impl Iterator<Item = &Body> {
        let own = events.filter(move |event| self.events[*event].1.node().map(u64::from) == Some(node));
        own.filter_map(|event| Some(&self.notes[event].as_ref()?.body))
    }
}

impl ClaimedTurn<'_> {
    /// Whether the node emits a matching note.
    fn notes(&self, when: When, is_match: impl Fn(&Body) -> bool) -> bool {
        let end = match when {
            When::InTurn => self.events.end,
            When::InTurnOrLater => self.run.events.len(),
        };
        self.run.notes(self.node.into(), self.events.start..end).any(is_match)
    }

    /// Whether the turn has a matching effect. If the turn uses the disk, the effect may wait for the sync.
    fn has_effect(&self, is_match: impl Fn(&Effect<'_>) -> bool) -> bool {
        let turn = &self.run.events[self.events.clone()];
        let uses_disk =
            turn.iter().any(|(_, event)| matches!(event, Event::Effect(Effect::Write { .. } | Effect::Sync { .. })));
        let events = if uses_disk { &self.run.events[self.events.start..] } else { turn };
        events.iter().any(|(_, event)| matches!(event, Event::Effect(effect) if is_match(effect)))
    }

    /// Whether the node notes a message to another one.
    fn sends(&self, to: u64, rpc: Rpc) -> bool {
        let is_it = |note: RpcNote| (note.is_sent, note.peer.into(), note.rpc) == (true, to, rpc);
        self.has_effect(|effect| matches!(*effect, Effect::Note { kind, body, .. } if RpcNote::decode(kind, body).is_some_and(is_it)))
    }

    /// Whether an event sends the message that has begun the turn.
    fn sends_input(&self, event: &Event<'_>) -> bool {
        matches!((event, &self.run.events[self.events.start].1),
            (Event::Effect(Effect::Sent { message, .. }), Event::Cause(Cause::Deliver { message: name, .. })) if message == name)
    }

    /// Returns the sender, the time and the bytes of that message.
    fn input(&self) -> Option<(Endpoint, Micros, &[u8])> {
        self.run.events.iter().find_map(|(at, event)| match *event {
            Event::Effect(Effect::Sent { message, bytes, .. }) if self.sends_input(event) => {
                Some((message.from, *at, bytes))
            }
            _ => None,
        })
    }

    /// Whether a phrase about the input or an action is true.
    fn is_action_true(&self, phrase: &str, numbers: &[u64]) -> bool {
        let node = |endpoint: Endpoint| u64::from(endpoint.program());
        match (phrase, numbers) {
            ("gets \"#\" from S#", &[text, from]) => {
                self.input().is_some_and(|(sender, _, bytes)| (fingerprint(bytes), node(sender)) == (text, from))
            }
            ("sent at #.# s", &[seconds, millis]) => self.input().is_some_and(|(_, at, _)| at / 1_000 == seconds * 1_000 + millis),
            ("before S# last started", &[own]) => own == u64::from(self.node),
            ("gets C#'s request", &[client]) => {
                self.input().is_some_and(|(from, ..)| matches!(from, Endpoint::Client(own) if u64::from(own) == client))
            }
            ("sends \"#\" to S#", &[text, to]) => self.has_effect(
                |effect| matches!(effect, Effect::Sent { message, bytes, .. } if (fingerprint(bytes), node(message.to)) == (text, to) && message.from.program() == self.node),
            ),
            ("sends S# an acknowledgement of index # in term #", &[to, index, term]) => self.sends(to, Rpc::Acknowledge { term, index }),
            ("sends S# a granted vote in term #", &[to, term]) => self.sends(to, Rpc::Vote { term, is_granted: true, is_pre_vote: false }),
            ("writes file # from its start", &[own]) => self.has_effect(|effect| {
                matches!(*effect, Effect::Write { file, offset: 0, .. } | Effect::Truncate { file, len: 0, .. } if u64::from(file) == own)
            }),
            ("votes for S# in term #", &[candidate, claimed_term]) => {
                self.notes(When::InTurnOrLater, |body| matches!(*body, Body::HardState { term, vote } if (term, vote.into()) == (claimed_term, candidate)))
            }
            ("writes term # without a vote", &[term]) => self.notes(When::InTurnOrLater, |body| *body == Body::HardState { term, vote: 0 }),
            ("takes a snapshot up to #@#", &[last, last_term]) => {
                self.notes(When::InTurnOrLater, |body| matches!(*body, Body::Snapshot { index, term, .. } if (index, term) == (last, last_term)))
            }
            _ => self.notes(When::InTurn, |body| match (phrase, body) {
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

    /// Whether a phrase about the node's state is true, or `None` if it is about something else.
    ///
    /// `named` are the subjects of a phrase such as "S1, S3 had not synced 4@2".
    fn is_state_true(&self, phrase: &str, numbers: &[u64], named: &[u64]) -> Option<bool> {
        let before = state_of(&self.before, self.node.into());
        let after = state_of(&self.after, self.node.into());
        let end = state_of(&self.at_violation, self.node.into());
        let last_entry = |node: &Node| [node.log.last(), node.log.term(node.log.last())];
        let notes_so_far = |node: &u64| self.run.notes(*node, 0..self.events.end);
        let has_voted =
            |node: &u64| notes_so_far(node).any(|body| *body == Body::HardState { term: after.term, vote: self.node });
        Some(match (phrase, numbers) {
            ("it loses #@#, which was on its disk", &[index, term]) => {
                before.durable >= index && before.log.term(index) == term && after.log.term(index) != term
            }
            ("it loses #@#", &[index, term]) => before.log.term(index) == term && after.log.term(index) != term,
            // `hard` is the node's durable term and vote.
            ("it loses its vote for S# in term #", &[vote, term]) => {
                (before.hard.0, before.hard.1.into()) == (term, vote) && end.hard != before.hard
            }
            ("it loses term #", &[term]) => before.hard.0 == term && end.hard.0 < term,
            (" never appended #@#", &[claimed_index, claimed_term]) => !named
                .iter()
                .flat_map(notes_so_far)
                .any(|body| matches!(*body, Body::Append { index, term, .. } if (index, term) == (claimed_index, claimed_term))),
            (" had not synced #@#", &[index, _]) => named.iter().all(|node| state_of(&self.after, *node).durable < index),
            (" had saved a vote for it", _) => named.iter().all(has_voted),
            (" had saved no vote for it", _) => !named.iter().any(has_voted),
            ("its log ends with #@#, and that of S# with #@#", &[index, term, other, other_index, other_term]) => {
                last_entry(before) == [index, term] && state_of(&self.at_violation, other).log.term(other_index) == other_term
            }
            ("the log of S# ended with #@#", &[other, index, term]) => {
                let sent = self.run.events.iter().position(|(_, event)| self.sends_input(event))?;
                self.run.nodes_before(sent).get(NodeId::try_from(other).ok()?).is_some_and(|node| last_entry(node) == [index, term])
            }
            ("its log ends with #@#", _) => last_entry(after) == numbers,
            ("it is in term #" | "it leads term #", &[term]) => after.term == term,
            ("entry # is of term #", &[index, term]) => after.log.term(index) == term,
            ("has committed up to #@#", &[commit, term]) => {
                (before.commit..=after.commit).contains(&commit) && after.log.term(commit) == term
            }
            ("its commit index is #", &[commit]) => (before.commit..=after.commit).contains(&commit),
            (" of S# in term #, with", &[leader, term]) => (end.leader.into(), end.term) == (leader, term),
            (" in term #, with", &[term]) => end.term == term,
            (" a log up to #@# and commit index #", &[index, term, commit]) => {
                last_entry(end) == [index, term] && end.commit == commit
            }
            ("its # later starts end in the same way", &[count]) => u64::from(end.crashes - after.crashes) == count,
            ("it waits to commit entry #", &[index]) => end.commit + 1 == index && end.log.last() >= index,
            _ => return None,
        })
    }

    /// Removes the phrase about a halt in this turn, whose reason can have any digits.
    fn without_halt(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (_, event) in &self.run.events[self.events.clone()] {
            if let Event::Effect(Effect::Halted { code, reason, .. }) = event {
                text = text.replace(&format!("halts: {} (code {code})", String::from_utf8_lossy(reason)), "");
            }
        }
        text
    }

    /// Removes all known phrases from a clause, and returns the rest. The error is the first false phrase.
    fn remove_true_phrases(&self, clause: &str) -> Result<String, String> {
        let mut rest = clause.to_owned();
        for phrase in PHRASES {
            while let Some((mut range, numbers)) = find(&rest, phrase) {
                let mut subjects: Vec<u64> = Vec::new();
                if phrase.starts_with(" had") || phrase.starts_with(" never") {
                    let words = rest[..range.start].split([' ', ',']);
                    subjects.extend(words.filter_map(|word| word.strip_prefix('S')?.parse::<u64>().ok()));
                }
                let is_true = self
                    .is_state_true(phrase, &numbers, &subjects)
                    .unwrap_or_else(|| self.is_action_true(phrase, &numbers));
                if !is_true {
                    return Err(rest[range].into());
                }

                // The subjects have been checked too.
                if !subjects.is_empty() {
                    range.start = 0;
                }
                rest.replace_range(range, "");
            }
        }
        Ok(rest)
    }
}

/// The known phrases, in which `#` is a number. Of two that begin alike, the longer one is first.
const PHRASES: &[&str] = &[
    "gets \"#\" from S#",
    "sent at #.# s",
    "before S# last started",
    "gets C#'s request",
    "sends \"#\" to S#",
    "sends S# an acknowledgement of index # in term #",
    "sends S# a granted vote in term #",
    "writes file # from its start",
    "votes for S# in term #",
    "writes term # without a vote",
    "takes a snapshot up to #@#",
    "appends #@#",
    "applies #@#",
    "installs a snapshot up to #@#",
    "removes its entries from # on",
    "notes the entries up to # as durable",
    "commits the entries up to #",
    "adopts the members of entry #",
    "it leads term #",
    "leads term #",
    "becomes candidate in term #",
    "answers C#'s read at index #",
    "holds a lease until #.# s",
    "it loses #@#, which was on its disk",
    "it loses #@#",
    "it loses its vote for S# in term #",
    "it loses term #",
    " never appended #@#",
    " had not synced #@#",
    " had saved a vote for it",
    " had saved no vote for it",
    "its log ends with #@#, and that of S# with #@#",
    "the log of S# ended with #@#",
    "its log ends with #@#",
    "it is in term #",
    "entry # is of term #",
    "its commit index is #",
    "has committed up to #@#",
    " of S# in term #, with",
    " in term #, with",
    " a log up to #@# and commit index #",
    "it waits to commit entry #",
    "its # later starts end in the same way",
];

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

/// Checks one line. `story` has the sentences of the run's story, each with the number of its event.
fn check(run: &Run<'_>, story: &[(u64, String)], Line { event, at, text, .. }: &Line) -> Result<(), String> {
    let index = usize::try_from(*event).map_err(|error| error.to_string())?;
    // A turn begins with a cause, which is an input from the simulator. Only `Decide` happens inside a turn.
    let begins_turn =
        |event: &usize| matches!(&run.events[*event].1, Event::Cause(cause) if !matches!(cause, Cause::Decide { .. }));
    let start = (0..=index).rfind(begins_turn).unwrap_or(0);
    let events = start..(index + 1..run.events.len()).find(begins_turn).unwrap_or(run.events.len());
    let (event_time, line_event) = &run.events[index];
    let node = line_event.node().filter(|_| event_time == at).ok_or("its event has no node, or another time")?;

    // A line begins with the story's sentence for its event, or with the name of its node.
    let sentence = story.iter().filter(|(own, _)| own == event).find_map(|(_, sentence)| text.strip_prefix(sentence));
    let rest = sentence.or_else(|| text.strip_prefix(&format!("S{node} "))).ok_or("its event is of another node")?;

    let claimed = ClaimedTurn {
        run,
        node,
        before: run.nodes_before(events.start),
        after: run.nodes_before(events.end),
        at_violation: run.nodes_before(run.events.len()),
        events,
    };
    for part in without_details(&claimed.without_halt(rest)).split("; ") {
        let left = claimed.remove_true_phrases(part).map_err(|phrase| format!("{phrase:?} is false"))?;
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
    let mut story = StoryWriter::of(&header.plan.scenario);
    while simulation.record().checkers.first_breach().is_none()
        && simulation.step(|observed| story.observe(observed)).map_err(|abort| abort.to_string())?
    {}
    let story = Vec::from_iter(story.take().into_iter().map(|entry| (entry.event, entry.text)));

    // Build the account as the `raftbox` command does. A breach is a violation.
    let record = simulation.record();
    let rulings = record.rulings();
    let breach = record
        .checkers
        .first_breach()
        .or_else(|| rulings.iter().find_map(|ruling| ruling.breach()))
        .ok_or("no violation")?;
    let evidence = Evidence::collect(&header.plan, record.trace.iter(), Some(breach), &mut |bytes| {
        Some(fingerprint(bytes).to_string())
    });
    let mut account = FailureAccount::new(&evidence, breach);
    account.add_lanes(&header.plan.scenario, record.trace.iter(), &mut |bytes| Some(bytes.escape_ascii().to_string()));
    super::check_pictures(&account)?;
    change(&mut account);

    // Compare its lines with the events up to the violation.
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
