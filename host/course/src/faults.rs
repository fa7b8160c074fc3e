//! raftbox's own faults for the Raft of a course. A seed draws a list of steps, and `host/toolchain/go/course/faults.go` runs them.
//!
//! Each seed has only some kinds of faults, so that these can go deep. After the last step the cluster must agree on a new command.

use raftbox_event::Micros;
use raftbox_event::draw::{Concern, Draw};
use raftbox_event::units::seconds;
use std::fmt::{self, Write as _};

/// The variable that has the steps.
pub const VARIABLE: &str = "RAFTBOX_STEPS";
/// The milliseconds in which steps begin.
const LENGTH: u64 = 10_000;

/// A kind of step: its name in Go, its longest time and its highest amount, and its sentence. In that, `S` is the server, `T` the time
/// and `N` the amount.
type Kind = (&'static str, u64, u64, &'static str);

const WRITE: Kind = ("write", 0, 4, "N commands go to each server that takes them");
const FAULTS: [Kind; 10] = [
    ("isolate", 1_500, 1, "S is cut off for T"),
    ("split", 1_500, 1, "S and the next server are cut off from the others for T"),
    ("crash", 1_000, 1, "S crashes for T"),
    ("crash-after-vote", 2_000, 1, "for T, S crashes right after each reply to a vote request, and restarts"),
    ("crash-after-reply", 300, 1, "for T, S can crash right after a reply, and restarts"),
    ("late-requests", 2_500, 900, "for T, requests to S are up to N ms late"),
    ("late-replies", 2_500, 1_500, "for T, replies of S are up to N ms late"),
    ("double", 2_500, 1_500, "for T, requests to S can come again up to N ms later"),
    ("lose", 2_000, 1, "for T, a third of the requests to S and of its replies are lost"),
    ("stall", 2_000, 200, "for T, goroutines of S stand still for up to N ms"),
];
/// The servers of a step that are no numbers.
const LEADER: i64 = -1;
const ALL: i64 = -2;

/// A fault or a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    /// Its place among all steps of its seed, from 1.
    pub number: usize,
    /// Its time.
    pub at: Micros,
    kind: Kind,
    lasts: Micros,
    server: i64,
    amount: u64,
    random: u64,
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let server = match self.server {
            LEADER => "the leader".to_owned(),
            ALL => "each server".to_owned(),
            number => format!("S{}", number + 1),
        };
        let text = self.kind.3.replace('N', &self.amount.to_string()).replace('T', &seconds(self.lasts));
        f.write_str(
            &text.replace('S', &server).replace("1 commands go", "1 command goes").replace("takes them", "accepts"),
        )
    }
}

/// The cluster and the steps of a seed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Plan {
    /// The number of servers.
    pub servers: u64,
    /// The number of entries between two snapshots, or 0.
    pub snapshots: u64,
    /// The steps, in order.
    pub steps: Vec<Step>,
}

impl Plan {
    /// Draws the plan of a seed.
    #[must_use]
    pub fn of(seed: u64) -> Self {
        let mut draw = Draw::new(seed, Concern::Fault, [u64::MAX; 3]);
        let mut one_of = |all: &[u64]| all[usize::try_from(draw.below(all.len() as u64)).unwrap_or_default()];
        let (servers, snapshots, pause) = (one_of(&[3, 3, 5]), one_of(&[0, 0, 2, 5]), one_of(&[300, 600]));
        let mut kinds = Vec::from_iter(FAULTS.into_iter().filter(|_| draw.below(2) == 0));
        kinds.push(FAULTS[usize::try_from(draw.below(3)).unwrap_or_default()]);
        let mut steps = Vec::new();
        for (kinds, pause) in [(&[WRITE][..], 500), (&kinds, pause)] {
            let mut at = draw.below(pause);
            while at < LENGTH {
                let kind = kinds[usize::try_from(draw.below(kinds.len() as u64)).unwrap_or_default()];
                let server = match (kind.0, draw.below(6)) {
                    ("write", _) | ("crash", 0) => ALL,
                    ("isolate" | "split" | "crash", 0..4) => LEADER,
                    ("isolate" | "split" | "crash", _) | (_, 0..2) => draw.below(servers).cast_signed(),
                    _ => ALL,
                };
                let (lasts, amount) =
                    (kind.1 / 8 + draw.below(kind.1 - kind.1 / 8 + 1), 1 + (draw.below(kind.2) >> draw.below(3)));
                steps.push(Step {
                    number: 0,
                    at: at * 1_000,
                    kind,
                    lasts: lasts * 1_000,
                    server,
                    amount,
                    random: draw.number(),
                });
                at += 1 + draw.below(pause);
            }
        }
        steps.sort_by_key(|step| step.at);
        (1..).zip(&mut steps).for_each(|(number, step)| step.number = number);
        Self { servers, snapshots, steps }
    }

    /// Returns the value of the [variable](VARIABLE).
    #[must_use]
    pub fn encode(&self) -> String {
        let mut text = format!("{} {}", self.servers, self.snapshots);
        for Step { at, kind, lasts, server, amount, random, .. } in &self.steps {
            write!(text, " {} {at}000 {lasts}000 {server} {amount} {random}", kind.0)
                .expect("a string takes everything");
        }
        text.replace(" 0000", " 0")
    }
}
