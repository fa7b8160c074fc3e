//! The account of a failure: the promise, the server that broke it, and the events that led there.
//!
//! Each line is there because a fact of the violation leads to it. For Raft guests, `trail` follows these facts. Only more runs show
//! the places in the source, the faults that the failure [needs](FailureAccount::needed), and [when it became certain](FailureAccount::certain).
//!
//! | file | contents |
//! |---|---|
//! | `chain` | the lines so far, and the facts that several rules follow |
//! | `answers` | the rules for an answer that no order explains |
//! | `ends` | those for a server that ends |
//! | `facts` | those for a rule of Raft that the facts of a program show |
//! | `reports` | those for servers that report a wrong state |
//! | `standstill` | those for programs that make no progress |
//! | `members` | the last changes of the members, and the versions of the servers |
//! | `source` | the places in the source |

mod answers;
mod chain;
mod ends;
mod facts;
mod members;
mod reports;
mod source;
mod standstill;

pub(crate) use source::Action;
#[doc(hidden)]
pub use source::Source;

use crate::evidence::{Evidence, Output};
use crate::timeline::seconds;
use crate::view::EventRef;
use chain::{Chain, quoted};
use raftbox_check::programs::{ELECTION_SAFETY, LIVENESS, MEMBER_CATCHES_UP, MEMBERS_AGREE};
use raftbox_check::{Breach, BreachKind, LINEARIZABILITY, claim, is_seen_by_clients, is_step_rule};
use raftbox_event::{Endpoint, Micros, NodeId, SERVERS_MAX, printable};
use raftbox_scenario::judgement::Failure;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The mark of the wrong step.
#[doc(hidden)]
pub const WRONG: char = '!';

/// The meaning of that mark.
const LEGEND: &str = "! is the first step to examine; the mistake can be earlier";
const STEP_LEGEND: &str = "! is the step that broke the rule";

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
    /// A mark, as in the story.
    pub mark: char,
    /// The sentence.
    pub text: String,
    /// The places of its actions in the source, if they are known.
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
        Self { event, at, mark, text: printable(text).into_owned(), source: Vec::new(), actions: Vec::new() }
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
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
    /// The server of the wrong step, or else of the violation.
    #[doc(hidden)]
    #[serde(skip)]
    pub suspect: Option<NodeId>,
    #[serde(skip)]
    has_programs: bool,
}

/// The hints for a student, whose failure cannot be tried with other faults. A hint that is not known is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabHints {
    /// The line and the function of the wrong step in the student's sources.
    pub place: String,
    /// The same for an earlier step that is probably its cause.
    pub suspect: String,
    /// The built-in lesson about the rule.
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
        let (mut chain, property) = (Chain::new(evidence), &*breach.property);
        let machines = Vec::from_iter(breach.machines().map(Endpoint::program));
        let mut server = evidence.last_machine.filter(|node| machines.contains(node)).or(machines.first().copied());
        let mut broken = breach.to_string();
        members::add(&mut chain, &machines);
        match (&breach.kind, server) {
            _ if property == LINEARIZABILITY
                && let Some(wrong) = answers::add(&mut chain) =>
            {
                (server, broken) = wrong;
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
        let (suspect, chain) = (chain.suspect, chain.finish());
        let is_last_state = breach.kind != BreachKind::Rule || property == MEMBER_CATCHES_UP || !evidence.has_programs;
        let shown = if is_last_state { "the last state of the servers" } else { "what came before the violation" };
        let is_unknown = !chain.iter().any(Line::is_wrong);
        let unknown = is_unknown.then(|| format!("raftbox cannot identify the wrong step; the lines show {shown}"));
        // A cluster recovers as a whole, unless it is one node that never led again.
        let server = server.filter(|_| property != LIVENESS || machines.len() == 1 && breach.term.is_none());
        Self {
            property: property.to_owned(),
            promise: claim(property).to_owned(),
            server: server.map(|node| Endpoint::of_node(node).to_string()),
            broken: printable(&broken).into_owned(),
            chain,
            unknown,
            no_source: None,
            later: Vec::new(),
            harm: None,
            needed: None,
            certain: None,
            lab: None,
            breach: breach.clone(),
            suspect: suspect.or(server),
            has_programs: evidence.has_programs,
        }
    }

    /// Returns the account of a violation in the lab of a course, whose watcher has chosen the lines.
    #[doc(hidden)]
    #[must_use]
    pub fn in_lab(breach: Breach, promise: &str, chain: Vec<Line>, lab: LabHints) -> Self {
        Self {
            property: breach.property.to_string(),
            promise: promise.to_owned(),
            server: breach.culprit.map(|server| server.to_string()),
            broken: breach.sentence.clone(),
            chain,
            unknown: None,
            no_source: None,
            later: Vec::new(),
            harm: None,
            needed: None,
            certain: None,
            lab: Some(lab),
            breach,
            suspect: None,
            has_programs: false,
        }
    }

    /// Adds what has followed, from all `failures` of a run that has clients.
    #[doc(hidden)]
    pub fn add_sequel(&mut self, failures: &[Failure]) {
        let others = failures.iter().filter(|failure| failure.breach.is_some() && failure.property != self.property);
        self.later = others.map(|failure| failure.property.clone()).collect();
        self.later.dedup();
        if is_seen_by_clients(&self.property) {
            return;
        }
        self.harm = Some(match failures.iter().find(|failure| is_seen_by_clients(&failure.property)) {
            Some(Failure { breach: Some(breach), .. }) => {
                printable(&format!("{} ({})", breach.sentence, breach.property)).into()
            }
            Some(Failure { property, .. }) => format!("not known, because {property} is undecided"),
            None => "no client saw any in this run".into(),
        });
    }

    /// Returns the time of the last wrong step, or else of the violation.
    #[doc(hidden)]
    #[must_use]
    pub fn wrong_at(&self) -> Micros {
        self.chain.iter().rfind(|line| line.is_wrong()).map_or(self.breach.at, |line| line.at)
    }

    /// Returns the server to examine first, with the event of the wrong step, or else of the violation.
    #[doc(hidden)]
    #[must_use]
    pub fn blamed(&self) -> Option<(NodeId, u64)> {
        let wrong = self.chain.iter().find(|line| line.is_wrong());
        // The account of a lab knows only the server that showed the violation. Its wrong step can be that of another one.
        let shown = self.server.as_ref().filter(|server| wrong.is_none_or(|line| line.text.starts_with(*server)));
        let server = self.suspect.or(shown.and(self.breach.culprit).map(Endpoint::program))?;
        Some((server, wrong.map_or(self.breach.event, |line| line.event.min(self.breach.event))))
    }

    /// Returns it as one line, with the place that is most probably wrong.
    #[doc(hidden)]
    #[must_use]
    pub fn summary(&self) -> String {
        let place = self.lab.iter().flat_map(|lab| [&lab.suspect, &lab.place]).find(|place| !place.is_empty());
        let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
        format!("{}: {}{place}", self.property, self.broken)
    }

    /// Returns its lines. Each has a word or a time, a mark or a space, and a text.
    #[must_use]
    pub fn rows(&self) -> Vec<(String, char, String)> {
        let Self { property, promise, broken, .. } = self;
        let row = |word: &str, text: &str| (word.to_owned(), ' ', text.to_owned());
        let chain = self.chain.iter().flat_map(|line| {
            let sources = line.source.iter().map(|source| row("", &source.text));
            [(seconds(line.at), line.mark, line.text.clone())].into_iter().chain(sources)
        });
        let is_step = is_step_rule(property) && self.lab.is_none() && !self.has_programs || self.breach.is_of_facts();
        let meaning = if is_step { STEP_LEGEND } else { LEGEND };
        let legend = self.chain.iter().any(Line::is_wrong).then(|| row("mark", meaning));
        let (chain, mut rows) = (chain.chain(legend), Vec::new());
        if let Some(LabHints { place, suspect, lesson }) = &self.lab {
            rows.extend([row("rule", &format!("{property}: {promise}")), row("broken", broken)]);
            rows.extend((!place.is_empty()).then(|| row("seen at", place)));
            rows.extend((!suspect.is_empty()).then(|| ("suspect".into(), WRONG, suspect.clone())));
            rows.extend(chain);
            rows.push(row("servers", "S1 has me = 0, S2 has me = 1, and so on"));
            rows.extend((!lesson.is_empty()).then(|| row("lesson", &format!("raftbox lesson {lesson}"))));
        } else {
            let untried =
                format!("not tried; `{}` finds the faults that this failure needs", shrink_command(self.has_programs));
            rows.extend([row("promise", &format!("{promise} ({property})")), row("broken", broken)]);
            rows.extend(chain);
            rows.extend((!self.later.is_empty()).then(|| row("later", &self.later.join(", "))));
            rows.extend(self.harm.as_deref().map(|harm| row("harm", harm)));
            rows.extend(self.unknown.as_deref().map(|unknown| row("unknown", unknown)));
            rows.extend(self.no_source.as_deref().map(|reason| row("source", reason)));
            rows.push(row("needed", self.needed.as_deref().unwrap_or(&untried)));
            rows.extend(self.certain.as_deref().map(|certain| row("certain", certain)));
        }
        rows
    }
}

/// Adds the turns of guests, and the last line that the wrong one has logged.
fn add_trail(chain: &mut Chain<'_>) {
    let trail = &chain.evidence.trail;
    trail.wrong.iter().for_each(|step| chain.mark(step.node, step.line.clone()));
    chain.add(trail.lines.iter().cloned());
    // The lines at the event of a trap have its reason, which the violation has too.
    let logged = trail.wrong.first().and_then(|step| {
        chain.output(step.node, &step.events).rfind(|logged: &&Output| logged.moment.event != step.line.event)
    });
    chain.add(logged.map(quoted));
}

impl fmt::Display for FailureAccount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows().iter().try_for_each(|(word, mark, text)| writeln!(f, "{word:>10}  {mark} {text}"))
    }
}
