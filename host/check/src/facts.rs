//! Judges the [facts] of the Raft nodes inside programs.
//!
//! A *fact* is a line with `@raft` in which a node reports one step, such as a vote or an appended entry. A server
//! prints it, or a *tap*, which raftbox adds to a Raft library. The checkers of a cluster and the runner of tests
//! collect these lines in [`RaftFacts`]. Its judge applies the same rules of Raft as to raftbox's own nodes. The result
//! for a rule is a *ruling*.
//!
//! The judge runs at the end. Only then are the machine of each ID, the groups, and the departure of each queued reply
//! known. A search also runs it earlier, and trusts that result only if the rules are fixed by then.
//!
//! | file | contents |
//! |---|---|
//! | `machines` | the syncs and the packets of each machine |
//! | `step` | a fact, with the life of its node |
//! | `groups` | sorts the facts into Raft groups, and numbers their nodes |
//! | `past` | finds the logs from before the run, and the members that a user has forced |
//! | `rescues` | the steps by which a program switches rules off |
//! | `twins` | handles nodes of different groups with one ID |
//! | `replies` | finds the event in which a reply has left its node |
//! | `source` | turns the facts of a group into notes for its [`RaftJudge`](crate::RaftJudge) |
//! | `saved` | the data of a node that a sync can have saved |
//! | `rulings` | chooses the rules that these facts can show |
//! | `leaders` | demands a leader in each group while nothing is broken |
//! | `clues` | finds the facts behind a violation |
//! | `library_bugs` | recognises the violations that a known bug of a library has caused |
//! | `stuck_follower` | recognises one of those bugs by the log of a follower |

mod clues;
mod groups;
mod leaders;
mod library_bugs;
mod machines;
mod past;
mod replies;
mod rescues;
mod rulings;
mod saved;
mod source;
mod step;
mod stuck_follower;
#[cfg(test)]
mod tests;
mod twins;

use crate::{Breach, Ruling, Status};
pub(crate) use leaders::StablePeriod;
use machines::Machines;
use raftbox_event::{EventNumber, NodeId, SERVERS_MAX, node_index, printable};
use raftbox_observe::{EventRef, Observed, facts};
pub(crate) use rescues::{Rescue, RescueKind};
use std::ops::Range;

/// raftbox can parse each `@raft` line that a server prints, and no server switches the rules of Raft off by a rescue
/// that its file does not allow. Otherwise the run has no result, but does not fail.
///
/// - Servers need: printed facts
pub(crate) const NAME: &str = "raft-facts";

/// The most bytes of an unreadable fact in a message.
const QUOTE_BYTES_MAX: usize = 120;
/// The machine on which all nodes of a test run.
const TEST_MACHINE: NodeId = 1;

/// A fact that is not parsed yet.
#[derive(Clone, Debug)]
struct FactLine {
    moment: EventRef,
    machine: NodeId,
    /// Identifies the process on that machine: the number of boots so far.
    boot: usize,
    /// The text after `@raft`.
    text: Box<str>,
}

/// A fact that is malformed, or comes before the `start` of its node.
struct UnreadableFact<'a> {
    line: &'a FactLine,
    reason: String,
}

impl UnreadableFact<'_> {
    fn ruling(&self) -> Ruling {
        let FactLine { machine, text, .. } = self.line;
        let quote = printable(&text[..text.floor_char_boundary(QUOTE_BYTES_MAX)]);
        let reason = printable(&self.reason);
        let message = format!("S{machine} prints an unreadable fact, because {reason}: @raft {quote}");
        Ruling::new(NAME, Status::Unknown(message))
    }
}

/// The servers of a cluster, as its cluster file describes them.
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
    /// The boots, syncs and packets, which no fact reports.
    machines: Machines,
    lines: Vec<FactLine>,
}

/// The result for all Raft groups of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JudgedFacts {
    /// The ruling on each rule that was on.
    pub rulings: Vec<Ruling>,
    /// The rules that were off, each with the thing that switches it on.
    pub disabled_rules: Vec<(&'static str, String)>,
    /// The length of the longest log from before the run. No rule has judged an index up to there.
    pub old_entries: u64,
    /// Whether each group had a leader in each stable period.
    pub(crate) leader_rulings: Vec<Ruling>,
    /// The steps that have switched rules off, in order.
    pub(crate) rescues: Vec<Rescue>,
    /// Whether further facts of the same nodes can switch no rule on or off.
    pub(crate) has_fixed_rules: bool,
    /// The first event from which later facts can show that nodes of several groups were taken for one.
    ambiguous_since: Option<EventNumber>,
}

impl JudgedFacts {
    /// Whether a violation may only seem to be one, because its nodes belong to different groups.
    pub(crate) fn may_mix_groups(&self, breach: &Breach) -> bool {
        !rulings::SINGLE_NODE_RULES.contains(&&*breach.property)
            && self.ambiguous_since.is_some_and(|since| since <= breach.event)
    }
}

impl RaftFacts {
    /// Creates the facts of a cluster, before its first event.
    #[must_use]
    pub fn for_cluster(servers: Servers) -> Self {
        Self { servers: Some(servers), ..Self::default() }
    }

    /// Processes the next event of a cluster.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        if let Some((machine @ ..=SERVERS_MAX, text)) = facts::text(observed.event) {
            let boot = self.machines.history(machine).boot_count();
            self.lines.push(FactLine { moment: observed.moment(), machine, boot, text: text.into() });
        } else {
            let has_facts = !self.lines.is_empty();
            self.machines.observe(observed, has_facts);
        }
    }

    /// Adds the next fact of a test. Each of its processes counts as a boot.
    pub fn add_test_fact(&mut self, at: u64, process: u32, text: &str) {
        // A test has no events. Its facts get the numbers 2, 4, 6 and so on, so that the departure of a reply fits
        // between two of them.
        let moment = EventRef { event: 2 * self.lines.len() as u64 + 2, at };
        self.lines.push(FactLine { moment, machine: TEST_MACHINE, boot: process as usize, text: text.into() });
    }

    /// Whether no node has reported a fact yet.
    pub(crate) fn is_empty(&self) -> bool {
        self.lines.is_empty()
    }

    /// Returns the facts so far that can be read, each with its event and its machine.
    pub(crate) fn all(&self) -> impl Iterator<Item = (EventRef, NodeId, facts::RaftFact<'_>)> {
        self.lines.iter().filter_map(|line| Some((line.moment, line.machine, facts::RaftFact::read(&line.text).ok()?)))
    }

    /// Judges the facts so far.
    #[must_use]
    pub fn judge(&self) -> JudgedFacts {
        self.judge_with_stable_periods(&[])
    }

    /// Judges the facts so far, and demands a leader in each period in which enough servers work and are connected.
    pub(crate) fn judge_with_stable_periods(&self, stable_periods: &[StablePeriod]) -> JudgedFacts {
        let groups = match groups::split(self) {
            Ok(groups) => groups,
            Err(unreadable) => return JudgedFacts { rulings: vec![unreadable.ruling()], ..JudgedFacts::default() },
        };

        let has_fixed_rules = groups.iter().all(|group| rulings::are_rules_fixed(self, group));
        let ambiguous_since = groups.iter().filter_map(groups::FactGroup::ambiguous_since).min();
        let mut result = JudgedFacts { has_fixed_rules, ambiguous_since, ..JudgedFacts::default() };
        for group in &groups {
            rulings::judge_group(&mut result, self, group);
            if group.is_judged_together() {
                for stable_period in stable_periods {
                    result.leader_rulings.extend(leaders::judge(self, group, stable_period));
                }
            }
        }
        result.rescues.extend(groups.into_iter().flat_map(|group| group.rescues));
        result.rescues.sort_by_key(|rescue| rescue.moment);
        result
    }

    /// Returns the number of a machine's group in the cluster file. It is 0 in a test.
    fn server_group(&self, machine: NodeId) -> usize {
        let group = self.servers.as_ref().and_then(|servers| servers.groups.get(node_index(machine)));
        group.copied().unwrap_or(0)
    }

    /// Whether the facts come from a cluster, and not from a test.
    fn is_cluster(&self) -> bool {
        self.servers.is_some()
    }

    /// Whether a machine may lose what it has saved: its syncs are not judged, or one of `events` has damaged its disk.
    fn may_forget(&self, machine: NodeId, events: Range<EventNumber>) -> bool {
        self.needed_to_judge_syncs(machine).is_some() || self.machines.history(machine).is_damaged(events)
    }

    /// Returns `None` if the syncs of a machine are judged. Otherwise it names what the user must add for that.
    fn needed_to_judge_syncs(&self, machine: NodeId) -> Option<&'static str> {
        let Some(servers) = &self.servers else {
            return Some("a cluster file: the nodes of a test have no disks of their own");
        };
        if servers.unsynced.contains(&machine) {
            Some("`syncs = true`")
        } else if self.machines.history(machine).writes_files {
            None
        } else {
            Some("a store on disk: a server has written no file")
        }
    }
}
