//! The account of a failure: the promise, the server that broke it, and the events that led there.
//!
//! Only two things make a line the wrong step: it breaks a rule by itself, or a crash after it has lost acknowledged data.
//!
//! Each line is there because a fact of the violation leads to it. For Raft guests, `trail` follows these facts. Only more runs show
//! the places in the source, the faults that the failure [needs](FailureAccount::needed), and [when it became certain](FailureAccount::certain).
//!
//! | file | contents |
//! |---|---|
//! | `chain` | the lines so far, and the facts that several rules follow |
//! | `answers` | the rules for an answer that no order explains |
//! | `losses` | those for an acknowledged write that a crash has lost |
//! | `ends` | those for a server that ends |
//! | `facts` | those for a rule of Raft that the facts of a program show |
//! | `reports` | those for servers that report a wrong state |
//! | `standstill` | those for programs that make no progress |
//! | `members` | the last changes of the members, and the versions of the servers |
//! | `source` | the places in the source |
//! | `lanes` | the spans and the messages around the lines |
//! | `text`, `picture` | an account as text, and as SVG |

mod answers;
mod chain;
mod ends;
mod facts;
mod lanes;
mod losses;
mod members;
mod picture;
mod reports;
mod source;
mod standstill;
mod text;

pub(crate) use lanes::{Phase, Span};
pub(crate) use source::Action;
#[doc(hidden)]
pub use {
    lanes::Lane,
    picture::{PICTURE_MARK, PICTURE_WIDTH},
    source::Source,
    text::REPORT_MARK,
};

use crate::evidence::{Evidence, Output};
use crate::phrases::shortened;
use crate::view::EventRef;
use chain::{Chain, quoted};
use raftbox_check::programs::{ELECTION_SAFETY, LIVENESS, MEMBER_CATCHES_UP, MEMBERS_AGREE};
use raftbox_check::{Breach, BreachKind, Caveat, LINEARIZABILITY, claim, is_seen_by_clients};
use raftbox_event::{Endpoint, Micros, NodeId, SERVERS_MAX, printable};
use raftbox_scenario::judgement::Failure;
use serde::{Deserialize, Serialize};
use std::ops::Not;

/// The mark of the wrong step.
#[doc(hidden)]
pub const WRONG: char = '!';

/// The most characters of a long sentence in a label.
pub(crate) const LABEL_MAX: usize = 110;

/// Returns the command that shrinks a failure.
#[doc(hidden)]
#[must_use]
pub fn shrink_command(has_programs: bool) -> &'static str {
    if has_programs { "raftbox cluster --shrink FILE" } else { "raftbox shrink" }
}

/// An event of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Line {
    /// Its number in the run.
    pub event: u64,
    /// Its time.
    #[serde(rename = "at_us")]
    pub at: Micros,
    /// A mark, as in the story. A wrong step has `!`.
    pub mark: char,
    /// The sentence.
    pub text: String,
    /// The main clause of the sentence, if that has further ones. It is for the picture, and can change in any release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    label: Option<String>,
    /// Its lane. It is for the picture, and can change in any release.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lane: Option<Lane>,
    /// Whether it shows a violation, without being the wrong step. It is for the picture, and can change in any release.
    #[serde(default, skip_serializing_if = "Not::not")]
    is_harm: bool,
    /// The lines of the user's source around it. It is for the picture, and can change in any release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    excerpt: Option<source::Excerpt>,
    /// The places of its actions in the source, if they are known. Each has `action`, `earlier` (for "after"), `text`, and the
    /// `stack` with each `function`, `file` and `line`.
    #[doc(hidden)]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub source: Vec<Source>,
    /// The actions whose places are not known yet, each with its event.
    #[serde(skip)]
    actions: Vec<(Action, u64)>,
}

impl Line {
    #[doc(hidden)]
    #[must_use]
    pub fn new(EventRef { event, at }: EventRef, mark: char, text: &str) -> Self {
        let (text, source, actions) = (printable(text).into_owned(), Vec::new(), Vec::new());
        Self { event, at, mark, text, label: None, lane: None, is_harm: false, excerpt: None, source, actions }
    }

    /// Sets the part of the sentence that the picture shows.
    #[doc(hidden)]
    #[must_use]
    pub fn labelled(self, label: &str) -> Self {
        Self { label: (label != self.text).then(|| printable(label).into()), ..self }
    }

    /// Adds clauses to the sentence, but not to its label.
    pub(crate) fn with(mut self, clauses: impl IntoIterator<Item = String>) -> Self {
        for clause in clauses {
            self.label.get_or_insert_with(|| self.text.clone());
            self.text += &format!("; {}", printable(&clause));
        }
        self
    }

    /// Makes it the line that shows a violation: the wrong step, or else the harm.
    #[doc(hidden)]
    #[must_use]
    pub fn showing(self, is_wrong_step: bool) -> Self {
        Self { mark: if is_wrong_step { WRONG } else { '✗' }, is_harm: !is_wrong_step, ..self }
    }

    fn label(&self) -> &str {
        self.label.as_ref().unwrap_or(&self.text)
    }

    fn lane(&self) -> Lane {
        self.lane.unwrap_or(Lane::Network)
    }

    fn moment(&self) -> EventRef {
        EventRef { event: self.event, at: self.at }
    }

    /// Returns the words for its part in the failure, if it has one.
    fn tag(&self) -> Option<&'static str> {
        if self.is_wrong() { Some("Wrong step") } else { self.is_harm.then_some("The harm") }
    }

    /// Whether it is a wrong step.
    #[doc(hidden)]
    #[must_use]
    pub fn is_wrong(&self) -> bool {
        self.mark == WRONG
    }

    /// Returns it with a new mark.
    pub(crate) fn marked(self, mark: char) -> Self {
        Self { mark, ..self }
    }
}

/// The account of a failure. It has at most nine events, each with the places in the source that raftbox knows.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FailureAccount {
    /// The violated property.
    pub property: String,
    /// Its promise.
    pub promise: String,
    /// The machine that showed the violation, if it is known.
    pub server: Option<String>,
    /// The violation.
    pub broken: String,
    /// The events that concern it, in order.
    pub chain: Vec<Line>,
    /// The violation without its circumstances. It is for the picture, and can change in any release.
    headline: String,
    /// The harm, if it comes after these events. It is for the picture, and can change in any release.
    ending: Option<Line>,
    /// The states of nodes over time. It is for the picture, and can change in any release.
    spans: Vec<Span>,
    /// The arrows between nodes. It is for the picture, and can change in any release.
    messages: Vec<lanes::Arrow>,
    /// In a standstill, each `stack` that does not move, with its `servers`, its `call` and its `text`.
    waits: Vec<source::Wait>,
    #[serde(skip)]
    samples: source::Samples,
    /// The command that repeats the run, if it is known.
    #[doc(hidden)]
    pub command: Option<String>,
    /// The version of raftbox, and the hash and the compiler of each module.
    #[doc(hidden)]
    pub versions: Vec<String>,
    /// Says that the account marks no wrong step, if so.
    #[doc(hidden)]
    pub unknown: Option<String>,
    /// The reason why its lines have no places in the source, if the user can change that.
    #[doc(hidden)]
    pub no_source: Option<String>,
    /// The other properties that the run has violated, the earliest first.
    #[doc(hidden)]
    pub later: Vec<String>,
    /// Says whether a client has seen harm, if the violation is a step inside the cluster.
    #[doc(hidden)]
    pub harm: Option<String>,
    /// Only for a read of an old value: says how `stale_reads` concerns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    hint: Option<String>,
    /// The faults without which a run has passed, if such runs were tried.
    pub needed: Option<String>,
    /// The events between which the failure became certain, if that was measured.
    pub certain: Option<String>,
    /// The hints, if the failure is in the lab of a course.
    #[doc(hidden)]
    #[serde(flatten)]
    pub lab: Option<LabHints>,
    /// The violation with its fields.
    #[doc(hidden)]
    #[serde(skip)]
    pub breach: Breach,
    /// The server whose faults are worth a trial.
    #[doc(hidden)]
    #[serde(skip)]
    pub suspect: Option<NodeId>,
    #[serde(skip)]
    has_programs: bool,
}

/// The hints for a student, whose failure cannot be tried with other faults. A hint that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabHints {
    /// In a lab: the line and the function of the wrong step in the student's sources.
    pub place: String,
    /// In a lab: the same for an earlier step that is probably its cause.
    pub suspect: String,
    /// In a lab: the built-in lesson about the rule.
    pub lesson: String,
}

impl LabHints {
    /// Creates the hints. The places are foreign text.
    #[must_use]
    pub fn new(place: &str, suspect: &str, lesson: &str) -> Self {
        Self { place: printable(place).into(), suspect: printable(suspect).into(), lesson: lesson.into() }
    }
}

impl FailureAccount {
    /// Returns the account of a violation, from the evidence for it.
    #[doc(hidden)]
    #[must_use]
    pub fn new(evidence: &Evidence, breach: &Breach) -> Self {
        let is_excused = breach.caveats.iter().any(|caveat| matches!(caveat, Caveat::Assumption(_)));
        let (mut chain, property) = (Chain::new(evidence, breach.is_wrong_step && !is_excused), &*breach.property);
        let machines = Vec::from_iter(breach.machines().map(Endpoint::program));
        let mut server = evidence.last_machine.filter(|node| machines.contains(node)).or(machines.first().copied());
        let (mut broken, mut headline) = (breach.to_string(), breach.sentence.clone());
        members::add(&mut chain, &machines);
        match (&breach.kind, server) {
            _ if property == LINEARIZABILITY
                && let Some(wrong) = answers::add(&mut chain) =>
            {
                (server, broken) = wrong;
                headline.clone_from(&broken);
            }
            (BreachKind::Exit { .. }, Some(node @ ..=SERVERS_MAX)) => ends::add(&mut chain, node),
            _ if !evidence.has_programs => add_trail(&mut chain),
            _ if breach.is_of_facts() => facts::add(&mut chain, breach),
            (_, Some(node)) if property == MEMBER_CATCHES_UP => standstill::add(&mut chain, breach, Some(node)),
            (_, Some(node)) if property == MEMBERS_AGREE => members::add_list(&mut chain, node),
            _ if let (ELECTION_SAFETY, Some(term)) = (property, breach.term) => {
                reports::add_elections(&mut chain, term);
            }
            (BreachKind::Rule, Some(node)) => reports::add(&mut chain, breach, node),
            _ => standstill::add(&mut chain, breach, None),
        }
        // A cluster recovers as a whole, unless it is one node that never led again.
        let server = server.filter(|_| property != LIVENESS || machines.len() == 1 && breach.term.is_none());
        let Chain { mut lines, suspect, spans, samples, hint, .. } = chain;
        lines.sort_by_key(|line| line.event);
        Self {
            server: server.map(|node| Endpoint::of_node(node).to_string()),
            broken: printable(&broken).into_owned(),
            headline: printable(&headline).into_owned(),
            spans,
            samples,
            hint: hint.map(str::to_owned),
            suspect: suspect.or(server),
            has_programs: evidence.has_programs,
            ..Self::of_lines(breach.clone(), claim(property), lines, None)
        }
    }

    /// Returns the account of a violation with some lines, as the watcher of a lab chooses them.
    #[doc(hidden)]
    #[must_use]
    pub fn of_lines(breach: Breach, promise: &str, chain: Vec<Line>, lab: Option<LabHints>) -> Self {
        let is_known = chain.iter().any(Line::is_wrong);
        // A standstill is noticed some time after the last line, in an arbitrary event.
        let ending = chain
            .iter()
            .all(|line| line.tag().is_none())
            .then(|| ending(&breach).labelled(&format!("{} fails", breach.property)));
        Self {
            property: breach.property.to_string(),
            promise: promise.to_owned(),
            server: breach.culprit.map(|server| server.to_string()),
            broken: breach.sentence.clone(),
            headline: breach.sentence.clone(),
            unknown: (!is_known).then(|| "raftbox cannot identify the wrong step".into()),
            versions: vec![concat!("raftbox ", env!("CARGO_PKG_VERSION")).into()],
            suspect: breach.culprit.map(Endpoint::program),
            chain,
            ending,
            lab,
            breach,
            ..Self::default()
        }
    }

    /// Returns the steps of its picture.
    pub(crate) fn steps(&self) -> impl Iterator<Item = &Line> {
        self.chain.iter().chain(&self.ending)
    }

    /// Returns the harm of a wrong step, among the violations of its run: the first later one that a client has seen.
    #[doc(hidden)]
    #[must_use]
    pub fn harm_of<'a>(breach: &Breach, failures: &'a [Failure]) -> Option<&'a Breach> {
        let mut all = failures.iter().filter_map(|failure| failure.breach.as_ref());
        all.find(|harm| breach.is_wrong_step && harm.event > breach.event && is_seen_by_clients(&harm.property))
    }

    /// Ends its picture with a later violation.
    #[doc(hidden)]
    pub fn end_with(&mut self, harm: &Breach) {
        self.ending = Some(ending(harm));
    }

    /// Adds what has followed, from all `failures` of a run that has clients.
    #[doc(hidden)]
    pub fn add_sequel(&mut self, failures: &[Failure]) {
        // An earlier violation has an account of its own.
        let is_later =
            |failure: &&Failure| failure.breach.as_ref().is_some_and(|other| other.event >= self.breach.event);
        let others = failures.iter().filter(is_later).filter(|failure| failure.property != self.property);
        self.later = others.map(|failure| failure.property.clone()).collect();
        self.later.dedup();
        if is_seen_by_clients(&self.property) {
            return;
        }
        if let Some(harm) = Self::harm_of(&self.breach, failures) {
            self.end_with(harm);
        }
        self.harm = Some(match failures.iter().find(|failure| is_seen_by_clients(&failure.property)) {
            Some(Failure { breach: Some(earlier), .. }) if earlier.event < self.breach.event => {
                format!("not known, because {} has failed before", earlier.property)
            }
            Some(Failure { breach: Some(breach), .. }) => {
                printable(&format!("{} ({})", breach.sentence, breach.property)).into()
            }
            Some(Failure { property, .. }) => format!("not known, because {property} is undecided"),
            None => "no client saw any in this run".into(),
        });
    }

    /// Returns the time at which the violation first showed.
    #[doc(hidden)]
    #[must_use]
    pub fn shown_at(&self) -> Micros {
        self.chain.iter().find(|line| line.is_harm).map_or(self.breach.at, |line| line.at)
    }

    /// Returns the server and the event of the wrong step.
    #[doc(hidden)]
    #[must_use]
    pub fn blamed(&self) -> Option<(NodeId, u64)> {
        Some((self.suspect?, self.chain.iter().find(|line| line.is_wrong())?.event.min(self.breach.event)))
    }

    /// Returns it as one line, with the place that is most probably wrong.
    #[doc(hidden)]
    #[must_use]
    pub fn summary(&self) -> String {
        let place = self.lab.iter().flat_map(|lab| [&lab.suspect, &lab.place]).find(|place| !place.is_empty());
        let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
        format!("{}: {}{place}", self.property, self.broken)
    }
}

/// Returns a violation as the last step of a picture.
fn ending(breach: &Breach) -> Line {
    let label = match breach.kind {
        BreachKind::WrongAnswer { .. } => "a client gets a wrong answer".into(),
        _ => shortened(&breach.sentence, LABEL_MAX),
    };
    let line = Line::new(breach.moment(), ' ', &breach.sentence).labelled(&label).showing(false);
    Line { lane: Some(breach.culprit.map_or(Lane::Clients, Lane::from)), ..line }
}

/// Adds the turns of guests, and the last line that the turn of the violation has logged.
fn add_trail(chain: &mut Chain<'_>) {
    let trail = &chain.evidence.trail;
    trail.last.iter().for_each(|turn| chain.show(turn.node, turn.line.clone()));
    chain.add(trail.lines.iter().cloned());
    // The lines at the event of a trap have its reason, which the violation has too.
    let logged = trail.last.as_ref().and_then(|turn| {
        let is_beside = |Output { moment, .. }: &&Output| moment.at == turn.line.at && moment.event != turn.line.event;
        chain.output(turn.node, &turn.events).rfind(is_beside)
    });
    chain.add(logged.map(quoted));
}
