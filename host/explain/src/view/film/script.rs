//! The script of a film: a sentence for each turning point, its reason, and the time on the screen that it claims.
//!
//! | file | concept |
//! |---|---|
//! | `leaders` | elections, leaders that step down, and membership |
//! | `faults` | faults and repairs |
//! | `repair` | logs that get what they missed |
//! | `traffic` | writes that are shown in full, and messages |
//! | `writes` | the captions of those writes |
//! | `programs` | clusters of programs |

mod faults;
mod leaders;
mod programs;
mod repair;
mod traffic;
pub(super) mod writes;

use super::followed_write::{FollowedWrite, LostWrite};
use super::pace::Claim;
use crate::phrases::INSTALLS;
use crate::view::band::{Band, Fault};
use crate::view::client::{Attempt, Operation};
use crate::view::milestone::{Milestone, What};
use crate::view::{EventRef, Recording, in_order};
use leaders::{Election, asks, asks_again, denies, forced_to_ask, hands_over, members, steps_down};
use raftbox_check::{Breach, claim};
use raftbox_event::sorted::Set;
use raftbox_event::{Endpoint, Micros, NodeId};
use repair::{Repair, repairs};

/// The weight of a sentence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weight {
    /// It explains the picture in a quiet time.
    Calm,
    /// It is shown if there is time, but not again soon.
    Once,
    /// It is shown if there is time.
    May,
    /// It is always shown, but may be late.
    Must,
    /// It is shown at once.
    Now,
}

/// A sentence of the script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScriptLine {
    /// Its event.
    pub moment: EventRef,
    /// What happens.
    pub text: String,
    /// A second sentence with more details.
    pub more: String,
    /// The reason.
    pub because: String,
    /// Its text on the timeline, if it has a mark there.
    pub mark: Option<String>,
    /// Its weight.
    pub weight: Weight,
    /// Its topic. It says which fact the sentence needs, and prevents repeated sentences of [`Weight::Once`].
    pub kind: &'static str,
    /// The write that it is about, if it is about one.
    pub subject: Option<FollowedWrite>,
}

impl ScriptLine {
    /// A sentence with more details and a reason.
    #[must_use]
    pub fn new(weight: Weight, text: impl Into<String>, more: impl Into<String>, because: impl Into<String>) -> Self {
        let (text, more, because) = (text.into(), more.into(), because.into());
        Self { moment: EventRef::default(), text, more, because, mark: None, weight, kind: "", subject: None }
    }

    fn at(mut self, moment: EventRef) -> Self {
        self.moment = moment;
        self
    }

    fn mark(mut self, mark: impl Into<String>) -> Self {
        self.mark = Some(mark.into());
        self
    }

    fn of(mut self, kind: &'static str) -> Self {
        self.kind = kind;
        self
    }
}

/// The topics of sentences. `truth.rs` has the fact of each. A sentence without one tells of an event, and stays true.
pub(super) mod kind {
    pub(in crate::view::film) const START: &str = "start";
    pub(in crate::view::film) const BEAT: &str = "beat";
    pub(in crate::view::film) const ASKS_AGAIN: &str = "asks again";
    pub(in crate::view::film) const FAULT: &str = "fault";
    pub(in crate::view::film) const DISK: &str = "disk";
    pub(in crate::view::film) const CLOCK: &str = "clock";
    pub(in crate::view::film) const LATE: &str = "late";
    pub(in crate::view::film) const REPAIR: &str = "repair";
    /// A repair whose second part says that its node leads.
    pub(in crate::view::film) const LEADS_ON: &str = "leads on";
    pub(in crate::view::film) const RETRY: &str = "retry";
    pub(in crate::view::film) const STUCK: &str = "stuck";
    /// A later write, whose copies are not counted aloud.
    pub(in crate::view::film) const BRIEF: &str = "brief";
    /// Its second part names the leader.
    pub(in crate::view::film) const LEADER: &str = "leader";
}

/// Time on the screen, in microseconds.
mod lasts {
    use raftbox_event::Micros;

    /// A timer runs out because a node hears no leader.
    pub(super) const SILENCE: Micros = 1_700_000;
    /// From the first request for votes to the new leader.
    pub(super) const VOTES: Micros = 3_000_000;
    /// From the first request for votes to the first refusal.
    pub(super) const DENIAL: Micros = 1_600_000;
    /// From a client's request to its answer.
    pub(super) const WRITE: Micros = 2_800_000;
    /// A stop when another node has the entry, and when a majority has it.
    pub(super) const COPY: Micros = 400_000;
    pub(super) const MAJORITY: Micros = 1_200_000;
    /// An explanation in a quiet time.
    pub(super) const ASIDE: Micros = 2_800_000;
    /// From the message that repairs a log to its confirmation.
    pub(super) const REPAIR: Micros = 1_800_000;
    /// The flight of an important message.
    pub(super) const MESSAGE: Micros = 400_000;
    /// The flight of any message, if the film shows every event.
    pub(super) const ANY_MESSAGE: Micros = 700_000;
    /// A short stop for a crash, a split or a new leader.
    pub(super) const TURN: Micros = 700_000;
}

/// The number of failed campaigns of a node that are shown in full. A cut-off node never stops trying.
const SHOWN_TRIES: u32 = 2;
/// The minimum time between two failed campaigns that are shown in full.
const DENIAL_EVERY: Micros = 2_000_000;

/// The sentences and the claims of a film.
#[derive(Clone, Debug, Default)]
pub struct Script {
    /// Turning points, in order.
    pub told: Vec<ScriptLine>,
    /// The time on the screen that is claimed.
    pub claims: Vec<Claim>,
    /// The sentences of quiet times: about each write that is shown in full, and explanations of the picture.
    pub calm: Vec<Vec<ScriptLine>>,
}

/// A turning point without its words.
enum Happens<'a> {
    Milestone(&'a Milestone),
    /// A fault begins.
    Breaks(&'a Band),
    /// A fault ends.
    Mends(&'a Band),
    /// Single links break at the same time.
    Links(Vec<(Endpoint, Endpoint)>),
    /// A client retries with another node.
    Retries(&'a Operation, &'a Attempt, NodeId),
    /// A node gets what it missed.
    Repairs(Repair),
    /// A leader appends a write, while a split cuts it off from the majority.
    Stuck(&'a Operation, NodeId),
    /// A property is violated.
    Violates(&'a Breach),
}

/// The state of the script while it is written.
struct Writer<'a> {
    recording: &'a Recording,
    /// The number of machines at the start. Not all of them need to be voters.
    nodes: usize,
    leader: Option<NodeId>,
    /// The winners of elections, with the starts of their campaigns.
    winners: Set<(NodeId, Micros)>,
    /// Failed campaigns that began earlier are not shown in full.
    denied: Micros,
    script: Script,
}

impl Script {
    /// The script of a recording; `detail` goes from 0, the story alone, to 100, every event.
    #[must_use]
    pub fn new(recording: &Recording, detail: u64) -> Self {
        Self::with_ideas(recording, detail, Vec::new())
    }

    /// The same with ideas of what to try, each for the first quiet time after its own.
    pub(super) fn with_ideas(recording: &Recording, detail: u64, ideas: Vec<ScriptLine>) -> Self {
        let nodes = recording.start().shown().count();
        let wins = |beat: &Milestone| match beat.what {
            What::Leads { since, .. } => Some((beat.node, since)),
            _ => None,
        };
        let winners = recording.tables().beats.all().iter().filter_map(wins).collect();
        let mut writer = Writer { recording, nodes, leader: None, winners, denied: 0, script: Self::default() };
        if programs::are_in(recording) {
            writer.programs(detail);
            return writer.script;
        }
        let start = ScriptLine::new(
            Weight::Must,
            format!("{} servers start.", upper(&count(nodes))),
            "They have no leader yet.",
            "Each of them waits for a leader. The first one whose timer runs out asks the others for their votes.",
        );
        writer.script.told.push(start.at(EventRef::default()).of(kind::START));
        for (moment, happens) in happenings(recording) {
            writer.tell(moment, happens);
        }
        writer.writes(detail, ideas);
        writer.messages(detail);
        writer.script
    }
}

/// All turning points, in order.
fn happenings(recording: &Recording) -> Vec<(EventRef, Happens<'_>)> {
    let tables = recording.tables();
    let mut all: Vec<(EventRef, Happens<'_>)> =
        tables.beats.all().iter().map(|beat| (beat.moment, Happens::Milestone(beat))).collect();
    let bands: Vec<&Band> = tables.bands.all().collect();
    let mut links: Vec<(EventRef, Vec<(Endpoint, Endpoint)>)> = Vec::new();
    for band in &bands {
        if let Fault::Cut(link) = band.fault {
            match links.last_mut() {
                Some((moment, together)) if moment.at == band.from.at => together.push(link),
                _ => links.push((band.from, vec![link])),
            }
            continue;
        }
        all.push((band.from, Happens::Breaks(band)));
        let stuck = faults::stuck(recording, band);
        all.extend(stuck.map(|(operation, (node, moment))| (moment, Happens::Stuck(operation, node))));
        if let Some(until) = band.until {
            all.push((until, Happens::Mends(band)));
        }
    }
    all.extend(links.into_iter().map(|(moment, links)| (moment, Happens::Links(links))));
    for (_, operations) in tables.operations.clients() {
        for operation in operations {
            let tries = operation.attempts.windows(2).filter(|pair| pair[0].timeout.is_some());
            all.extend(tries.map(|pair| (pair[1].asked, Happens::Retries(operation, &pair[0], pair[1].to))));
        }
    }
    all.extend(tables.ticks.violations().iter().map(|violation| (violation.moment(), Happens::Violates(violation))));
    all.extend(repairs(recording).into_iter().map(|(moment, repair)| (moment, Happens::Repairs(repair))));
    in_order(all, |(moment, _)| moment.event)
}

/// A small number as a word.
pub(super) fn count(number: usize) -> String {
    const WORDS: [&str; 10] = ["none", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    WORDS.get(number).map_or_else(|| number.to_string(), |word| (*word).to_owned())
}

/// A text with a capital first letter.
#[must_use]
pub fn upper(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| format!("{}{}", first.to_ascii_uppercase(), letters.as_str()))
}

impl Writer<'_> {
    fn claim(&mut self, from: Micros, until: Micros, lasts: Micros) {
        self.script.claims.push(Claim { from, until, lasts });
    }

    fn tell(&mut self, moment: EventRef, happens: Happens<'_>) {
        let usual = match happens {
            Happens::Milestone(_) => kind::BEAT,
            Happens::Breaks(_) | Happens::Links(_) => kind::FAULT,
            Happens::Mends(_) => kind::REPAIR,
            Happens::Retries(..) => kind::RETRY,
            Happens::Stuck(..) => kind::STUCK,
            Happens::Repairs(_) | Happens::Violates(_) => "",
        };
        let told = match happens {
            Happens::Milestone(beat) => self.beat(beat),
            Happens::Breaks(band) => self.breaks(band),
            Happens::Mends(band) => self.mends(band),
            Happens::Links(links) => self.links(moment, &links),
            Happens::Retries(operation, attempt, to) => Some(self.retries(operation, attempt, moment.at, to)),
            Happens::Stuck(operation, node) => Some(self.uncommitted(operation, node, moment)),
            Happens::Repairs(repair) => Some(self.repaired(&repair)),
            Happens::Violates(violation) => Some(self.violates(violation)),
        };
        self.script.told.extend(told.map(|told| if told.kind.is_empty() { told.of(usual) } else { told }.at(moment)));
    }

    fn beat(&mut self, Milestone { moment, node, what }: &Milestone) -> Option<ScriptLine> {
        let (node, at) = (*node, moment.at);
        match what {
            What::Asks { since, tries, forced, told_by, first, .. } => {
                let reach = self.recording.tables().beats.tally(moment.event)?;
                self.claim(*since, at, lasts::SILENCE / Micros::from(*tries));
                if *tries == 1 && !reach.is_quorum() && at >= self.denied {
                    self.denied = at + DENIAL_EVERY;
                    self.claim(at, at, 3 * lasts::TURN);
                }
                match (told_by, forced, tries) {
                    (Some(leader), ..) => Some(hands_over(*leader, node)),
                    (None, true, _) => Some(forced_to_ask(node, reach)),
                    (None, false, 1) => Some(asks(node, *first, reach)),
                    (None, false, 2) => Some(asks_again(node, reach)),
                    _ => None,
                }
            }
            &What::Leads { since, rival, after, .. } => {
                self.claim(since, at, lasts::VOTES);
                self.claim(at, at, lasts::TURN);
                self.leader = Some(node);
                self.leads(node, moment.event, &Election { since, rival, after })
            }
            What::Denies { candidate, since, tries, refusal } => {
                // A denied vote does not matter if the candidate wins anyway.
                if *tries > SHOWN_TRIES || *since < self.denied || self.winners.contains(&(*candidate, *since)) {
                    return None;
                }
                self.denied = at + DENIAL_EVERY;
                self.claim(*since, at, lasts::DENIAL);
                self.claim(at, at, 2 * lasts::TURN);
                let told = denies(node, *candidate, refusal)?;
                Some(ScriptLine { weight: if *tries == 1 { Weight::Must } else { Weight::May }, ..told })
            }
            What::StepsDown(reason) => {
                self.claim(at, at, lasts::TURN / 2);
                self.leader = self.leader.filter(|leader| *leader != node);
                Some(steps_down(node, *reason))
            }
            What::Drops { entries, count, committed } => Some(self.drops(node, entries, *count, *committed)),
            What::Installs { index } => Some(
                ScriptLine::new(
                    Weight::May,
                    format!("S{node} {INSTALLS}."),
                    "The log entries that it missed are gone.",
                    format!(
                        "A log can't grow forever. So a server saves its data as a snapshot, and deletes the entries \
                         behind it. A server that is too far behind gets the snapshot, here up to entry {index} (paper, \
                         7)."
                    ),
                )
                .mark("snapshot"),
            ),
            What::Members { voters, learners, joint } => Some(members(node, voters, learners, *joint)),
        }
    }

    fn violates(&mut self, breach: &Breach) -> ScriptLine {
        let moment = breach.moment();
        self.claim(moment.at, moment.at, 2 * lasts::TURN);
        // In quotes, or the promise would read as a statement about this run.
        let promised = format!("Promised: “{}.”", claim(&breach.property));
        let told = ScriptLine::new(Weight::Now, "A promise is broken.", promised, breach.to_string()).mark("✗ broken");
        let evidence = LostWrite::of(self.recording, &self.recording.view(moment.event));
        ScriptLine { subject: evidence.map(|evidence| evidence.promised), ..told }
    }
}
