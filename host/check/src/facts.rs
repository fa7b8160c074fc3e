//! Judges the [facts](raftbox_observe::facts) of the Raft nodes inside programs.
//!
//! The judge runs at the end. Only then are the machine of each ID, the groups, and the departure of each queued reply known.
//!
//! | file | contents |
//! |---|---|
//! | `machines` | the syncs and the packets of each machine |
//! | `step` | a fact, with the life of its node |
//! | `groups` | sorts the facts into Raft groups, and numbers their nodes |
//! | `past` | finds the logs from before the run, and rescues |
//! | `twins` | handles nodes of different groups with one ID |
//! | `replies` | finds the event in which a reply has left its node |
//! | `source` | turns the facts of a group into notes for its [`RaftJudge`](crate::RaftJudge) |
//! | `saved` | the data of a node that a sync can have saved |
//! | `rulings` | chooses the rules that these facts can show |
//! | `leaders` | demands a leader in each group while nothing is broken |
//! | `clues` | finds the facts behind a violation |

mod clues;
mod groups;
mod leaders;
mod machines;
mod past;
mod replies;
mod rulings;
mod saved;
mod source;
mod step;
#[cfg(test)]
mod tests;
mod twins;

use crate::{Ruling, Status};
pub(crate) use leaders::QuietTime;
use machines::Machines;
use raftbox_event::{EventNumber, NodeId, SERVERS_MAX, printable};
use raftbox_observe::{EventRef, Observed, facts};

/// Each fact is readable. Otherwise the run has no result; this property never fails it.
///
/// - Servers need: printed facts
pub(crate) const NAME: &str = "raft-facts";

/// A fact as text.
#[derive(Clone, Debug)]
struct FactLine {
    moment: EventRef,
    machine: NodeId,
    boot: usize,
    text: Box<str>,
}

/// The servers of a cluster, by its file.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    /// For each server, a number that it shares with the other servers of its group.
    pub groups: Vec<usize>,
    /// The servers that do not sync on purpose.
    pub unsynced: Vec<NodeId>,
    /// Whether they run several programs, of which some may have no tap.
    pub are_mixed: bool,
}

/// The facts of a run.
#[derive(Clone, Debug, Default)]
pub struct RaftFacts {
    /// `None` in a test, whose nodes all share one machine.
    servers: Option<Servers>,
    machines: Machines,
    lines: Vec<FactLine>,
}

/// The result for all Raft groups of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JudgedFacts {
    /// The ruling on each rule that was on.
    pub rulings: Vec<Ruling>,
    /// The rules that were off, each with the thing that switches it on.
    pub off: Vec<(&'static str, String)>,
    /// The length of the longest log from before the run. No rule has judged an index up to there.
    pub old_entries: u64,
    /// The rulings on the leaders of the groups in quiet times.
    pub(crate) leaders: Vec<Ruling>,
}

impl RaftFacts {
    /// Creates the facts of a cluster, before its first event.
    #[must_use]
    pub fn of_cluster(servers: Servers) -> Self {
        Self { servers: Some(servers), ..Self::default() }
    }

    /// Processes the next event of a cluster.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        match facts::text(observed.event) {
            Some((machine @ ..=SERVERS_MAX, text)) => {
                let boot = self.machines.of(machine).boots();
                self.lines.push(FactLine { moment: observed.moment(), machine, boot, text: text.into() });
            }
            _ => self.machines.observe(observed, !self.lines.is_empty()),
        }
    }

    /// Adds the next fact of a test. Each of its processes counts as a boot.
    pub fn add(&mut self, at: u64, process: u32, text: &str) {
        // Facts get even event numbers, so that the departure of a reply fits between two of them.
        let moment = EventRef { event: 2 * self.lines.len() as u64 + 2, at };
        self.lines.push(FactLine { moment, machine: 1, boot: process as usize, text: text.into() });
    }

    /// Judges the facts so far.
    #[must_use]
    pub fn judge(&self) -> JudgedFacts {
        self.judge_with(&[])
    }

    /// Does the same, and demands leaders in some times.
    pub(crate) fn judge_with(&self, quiet_times: &[QuietTime]) -> JudgedFacts {
        let mut judged = JudgedFacts::default();
        match groups::split(self) {
            Ok(groups) => {
                for group in &groups {
                    rulings::add(&mut judged, self, group);
                    if group.alone.is_none() {
                        judged
                            .leaders
                            .extend(quiet_times.iter().filter_map(|quiet| leaders::judge(self, group, quiet)));
                    }
                }
            }
            Err((FactLine { machine, text, .. }, why)) => {
                let text = printable(&text[..text.floor_char_boundary(120)]);
                let why = format!("S{machine} prints an unreadable fact, because {}: @raft {text}", printable(&why));
                judged.rulings.push(Ruling::new(NAME, Status::Unknown(why)));
            }
        }
        judged
    }

    /// Whether a machine may lose what it has saved: its syncs are not judged, or one of these events has damaged its disk.
    fn may_forget(&self, machine: NodeId, events: std::ops::Range<EventNumber>) -> bool {
        self.without_durability(machine).is_some() || self.machines.of(machine).is_damaged(events)
    }

    /// Returns `None` if the syncs of a machine are judged. Otherwise it names the thing that the user must add for that.
    fn without_durability(&self, machine: NodeId) -> Option<String> {
        match &self.servers {
            None => Some("a cluster file: the nodes of a test have no disks of their own".into()),
            Some(servers) if servers.unsynced.contains(&machine) => Some("`syncs = true`".into()),
            Some(_) if self.machines.of(machine).writes_files => None,
            Some(_) => Some("a store on disk: a server has written no file".into()),
        }
    }
}
