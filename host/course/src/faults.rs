//! raftbox's own faults for the Raft of a course. A seed draws a list of steps, and `host/toolchain/go/course/faults.go` runs them.
//!
//! Each seed has only some kinds of faults, so that each of them happens often. After the last step the cluster must agree on a new command.

use raftbox_event::Micros;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::seconds;
use std::fmt::{self, Write as _};

/// The environment variable that passes the steps to the lab.
pub const VARIABLE: &str = "RAFTBOX_STEPS";
/// Steps begin within this time.
const LENGTH_MS: u64 = 10_000;

/// A kind of step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct StepKind {
    /// Its name in Go.
    name: &'static str,
    longest_ms: u64,
    highest_amount: u64,
    /// Its sentence, with placeholders.
    template: &'static str,
}

const fn kind(name: &'static str, longest_ms: u64, highest_amount: u64, template: &'static str) -> StepKind {
    StepKind { name, longest_ms, highest_amount, template }
}

const WRITE: StepKind = kind("write", 0, 4, "{amount} {commands go} to each server that accepts");
const FAULTS: [StepKind; 10] = [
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
/// The values of `server` for the present leader, and for all servers. Other values count the servers from 0.
const LEADER: i64 = -1;
const ALL: i64 = -2;

/// A fault or a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LabStep {
    /// Its place among all steps of its seed, from 1.
    pub number: usize,
    /// Its time.
    pub at: Micros,
    kind: StepKind,
    lasts: Micros,
    server: i64,
    amount: u64,
    /// The seed for its choices in Go.
    random: u64,
}

impl fmt::Display for LabStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let server = match self.server {
            LEADER => "the leader".to_owned(),
            ALL => "each server".to_owned(),
            number => format!("S{}", number + 1),
        };
        let go = if self.amount == 1 { "command goes" } else { "commands go" };
        let values = [
            ("{server}", server),
            ("{time}", seconds(self.lasts)),
            ("{amount}", self.amount.to_string()),
            ("{commands go}", go.into()),
        ];
        f.write_str(&values.iter().fold(self.kind.template.to_owned(), |text, (name, value)| text.replace(name, value)))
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
    /// Draws the plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut draw = Draw::new(seed, Concern::Fault, [u64::MAX; 3]);
        let servers = one_of(&mut draw, &[3, 3, 5]);
        let snapshots = one_of(&mut draw, &[0, 0, 2, 5]);
        let longest_pause_ms = one_of(&mut draw, &[300, 600]);
        let mut faults = Vec::from_iter(FAULTS.into_iter().filter(|_| draw.below(2) == 0));
        // Each seed has a fault that can depose a leader.
        faults.push(one_of(&mut draw, &FAULTS[..3]));
        let mut steps = draw_steps(&mut draw, &[WRITE], 500, servers);
        steps.extend(draw_steps(&mut draw, &faults, longest_pause_ms, servers));
        steps.sort_by_key(|step| step.at);
        (1..).zip(&mut steps).for_each(|(number, step)| step.number = number);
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

/// Draws a row of steps of some kinds, with pauses between them. They have no numbers yet.
fn draw_steps(draw: &mut Draw, kinds: &[StepKind], longest_pause_ms: u64, servers: u64) -> Vec<LabStep> {
    let mut steps = Vec::new();
    let mut at_ms = draw.below(longest_pause_ms);
    while at_ms < LENGTH_MS {
        let kind = one_of(draw, kinds);
        // Crashes and cuts mostly hit the leader. The other faults mostly hit all servers.
        let server = match (kind.name, draw.below(6)) {
            ("write", _) | ("crash", 0) => ALL,
            ("isolate" | "split" | "crash", 0..4) => LEADER,
            ("isolate" | "split" | "crash", _) | (_, 0..2) => draw.below(servers).cast_signed(),
            _ => ALL,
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
