//! Draws raftbox's own faults for the Raft of a course's lab, in place of the course's tests.
//!
//! A seed gives a [`FaultSchedule`]: the size of a cluster, and a list of [`LabStep`]s, which are faults and writes.
//! Each seed has only some kinds of faults, so that each of them happens often. After the last step, the cluster must
//! agree on a new command.
//!
//! `host/toolchain/go/course/faults.go` runs the schedule, which it gets as one line of words:
//!
//! ```text
//! 3 0 crash 120000000 500000000 -1 1 77 ...
//! │ │ └─ the first step: its kind, time and duration in nanoseconds, server, amount and seed
//! │ └─ no snapshots
//! └─ three servers
//! ```

use raftbox_event::Micros;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::seconds;
use std::fmt::{self, Write as _};

/// The environment variable that passes the schedule to the lab.
pub const VARIABLE: &str = "RAFTBOX_STEPS";
/// Steps begin within this time.
const SCHEDULE_LENGTH_MS: u64 = 10_000;

/// A kind of step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LabStepKind {
    /// Its name in Go.
    name: &'static str,
    /// The upper limits of a step's duration and of its `amount`.
    longest_ms: u64,
    highest_amount: u64,
    /// Its sentence, with placeholders.
    template: &'static str,
}

const fn kind(name: &'static str, longest_ms: u64, highest_amount: u64, template: &'static str) -> LabStepKind {
    LabStepKind { name, longest_ms, highest_amount, template }
}

const WRITE: LabStepKind = kind("write", 0, 4, "{amount} {commands go} to each server that accepts");
/// A row has the name, the longest duration in milliseconds, the highest amount (1 if unused), and the sentence.
const FAULTS: [LabStepKind; 10] = [
    kind("isolate", 1_500, 1, "{server} is cut off for {time}"),
    kind("split", 1_500, 1, "{server} and the next server are cut off from the others for {time}"),
    kind("crash", 1_000, 1, "{server} crashes for {time}"),
    kind(
        "crash-after-vote",
        2_000,
        1,
        "for {time}, {server} crashes right after each reply to a vote request, and restarts",
    ),
    kind("crash-after-reply", 300, 1, "for {time}, {server} can crash right after a reply, and restarts"),
    kind("late-requests", 2_500, 900, "for {time}, requests to {server} are up to {amount} ms late"),
    kind("late-replies", 2_500, 1_500, "for {time}, replies of {server} are up to {amount} ms late"),
    kind("double", 2_500, 1_500, "for {time}, requests to {server} can come again up to {amount} ms later"),
    kind("lose", 2_000, 1, "for {time}, a third of the requests to {server} and of its replies are lost"),
    kind("stall", 2_000, 200, "for {time}, goroutines of {server} stand still for up to {amount} ms"),
];
/// The first kinds in [`FAULTS`] can depose a leader. This is their number.
const DEPOSING_FAULTS: usize = 3;
/// The longest time between two writes.
const LONGEST_WRITE_PAUSE_MS: u64 = 500;
// Two special values of `LabStep::server`. Other values count the servers from 0.
/// The server that leads when the step happens.
const LEADER: i64 = -1;
/// All servers at once.
const ALL_SERVERS: i64 = -2;

/// A fault or a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabStep {
    /// Its position in its schedule, from 1.
    pub number: usize,
    /// Its time.
    pub at: Micros,
    kind: LabStepKind,
    lasts: Micros,
    server: i64,
    /// A number of commands, or a delay in milliseconds.
    amount: u64,
    /// The seed for its choices in Go.
    random: u64,
}

impl fmt::Display for LabStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let server = match self.server {
            LEADER => "the leader".to_owned(),
            ALL_SERVERS => "each server".to_owned(),
            number => format!("S{}", number + 1),
        };
        let go = if self.amount == 1 { "command goes" } else { "commands go" };
        let values = [
            ("{server}", server),
            ("{time}", seconds(self.lasts)),
            ("{amount}", self.amount.to_string()),
            ("{commands go}", go.into()),
        ];
        let mut text = self.kind.template.to_owned();
        for (placeholder, value) in values {
            text = text.replace(placeholder, &value);
        }
        f.write_str(&text)
    }
}

/// The cluster and the steps of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct FaultSchedule {
    /// The number of servers.
    pub servers: u64,
    /// The number of entries between two snapshots, or 0.
    pub snapshots: u64,
    /// The steps, in order.
    pub steps: Vec<LabStep>,
}

impl FaultSchedule {
    /// Draws the schedule of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut draw = Draw::new(seed, Concern::Fault, [u64::MAX; 3]);
        let servers = one_of(&mut draw, &[3, 3, 5]);
        let snapshots = one_of(&mut draw, &[0, 0, 2, 5]);
        let longest_pause_ms = one_of(&mut draw, &[300, 600]);

        // Keep about half of the kinds, and at least one that can depose a leader.
        let mut faults = Vec::from_iter(FAULTS.into_iter().filter(|_| draw.below(2) == 0));
        faults.push(one_of(&mut draw, &FAULTS[..DEPOSING_FAULTS]));

        let mut steps = draw_steps(&mut draw, &[WRITE], LONGEST_WRITE_PAUSE_MS, servers);
        steps.extend(draw_steps(&mut draw, &faults, longest_pause_ms, servers));
        steps.sort_by_key(|step| step.at);
        for (number, step) in (1..).zip(&mut steps) {
            step.number = number;
        }
        Self { servers, snapshots, steps }
    }

    /// Returns the value of the [variable](VARIABLE).
    #[must_use]
    pub fn encode(&self) -> String {
        let mut text = format!("{} {}", self.servers, self.snapshots);
        for LabStep { at, kind, lasts, server, amount, random, .. } in &self.steps {
            let [at, lasts] = [at, lasts].map(|micros| micros * 1_000);
            write!(text, " {} {at} {lasts} {server} {amount} {random}", kind.name).expect("a string takes everything");
        }
        text
    }
}

fn one_of<T: Copy>(draw: &mut Draw, all: &[T]) -> T {
    all[usize::try_from(draw.below(all.len() as u64)).unwrap_or_default()]
}

/// Draws a series of steps of some kinds, with pauses between them. They have no numbers yet.
fn draw_steps(draw: &mut Draw, kinds: &[LabStepKind], longest_pause_ms: u64, servers: u64) -> Vec<LabStep> {
    let mut steps = Vec::new();
    let mut at_ms = draw.below(longest_pause_ms);
    while at_ms < SCHEDULE_LENGTH_MS {
        let kind = one_of(draw, kinds);
        // Crashes and cuts mostly hit the leader. The other faults mostly hit all servers.
        let server = match (kind.name, draw.below(6)) {
            ("write", _) | ("crash", 0) => ALL_SERVERS,
            ("isolate" | "split" | "crash", 0..4) => LEADER,
            ("isolate" | "split" | "crash", _) | (_, 0..2) => draw.below(servers).cast_signed(),
            _ => ALL_SERVERS,
        };
        let shortest_ms = kind.longest_ms / 8;
        let lasts_ms = shortest_ms + draw.below(kind.longest_ms - shortest_ms + 1);
        // The shift makes small amounts more likely.
        let amount = 1 + (draw.below(kind.highest_amount) >> draw.below(3));
        steps.push(LabStep {
            number: 0,
            at: at_ms * 1_000,
            kind,
            lasts: lasts_ms * 1_000,
            server,
            amount,
            random: draw.number(),
        });
        at_ms += 1 + draw.below(longest_pause_ms);
    }
    steps
}
