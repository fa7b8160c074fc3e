//! The story of a run: one sentence for each important event.
//!
//! [`StoryWriter`] is a fold over the events of a run. It prints nothing: the command and the web page show its
//! [`Entry`]s. It combines events that belong together. The twelve cut links of a partition become one sentence that
//! names the sides. A cut-off node's failed pre-votes are counted, and reported when the node finds a leader. Of many
//! rejections, the story has the first of each kind.
//!
//! An event is a *cause*, such as a message that arrives, or an *effect* of a node. A node is a *guest*, a Raft module
//! for raftbox's own interface, or a *program*, an ordinary server on the simulated Linux. The story does not know
//! how either works. It reads the [notes](raftbox_abi::note) in which guests report their steps, and the output of
//! programs.
//!
//! This file passes each event, with its [incidents](crate::incident) and its [decision](crate::decision), to one
//! observer for each subject. They all add their sentences to one list. A sentence that combines events is added late,
//! so the list is not always in the order of the events.
//!
//! | file | concept |
//! |---|---|
//! | `sentence` | a sentence with its topic and its machine, and the sentences so far |
//! | `elections` | vote requests, new leaders, leaders that step down, entries that a leader overwrites |
//! | `faults` | crashes and what they leave on the disk, pauses, clocks |
//! | `links` | cut links and partitions |
//! | `disks` | disks that do not answer |
//! | `late_packets` | packets of programs that a fault has held or delayed |
//! | `clients` | acknowledged operations, and clients that wait |
//! | `log_lines` | log lines of nodes |
//! | `programs` | starts, ends, output and connections of programs |
//! | `members` | the operator of programs, their members and their versions |
//! | `levers` | the actions of their Raft libraries, requests at chosen servers, and moves |
//! | `lookups` | lookups of names that fail |
//! | `outline` | the few sentences that a short story keeps |
//! | `violations` | violated properties |

mod clients;
mod disks;
mod elections;
mod faults;
mod late_packets;
mod levers;
mod links;
mod log_lines;
mod lookups;
mod members;
mod outline;
mod programs;
mod sentence;
mod violations;

use crate::decision::Decision;
use crate::incident::{Detector, Incident};
use crate::marks::Tone;
use crate::phrases::node_range;
pub use clients::Tally;
use clients::{Clients, highest_commit};
use elections::Elections;
pub use elections::dropped;
use faults::Faults;
use late_packets::LatePackets;
use log_lines::LogLines;
use lookups::Lookups;
use members::Members;
pub use outline::FAULT;
use programs::Programs;
use raftbox_event::sorted::Map;
pub use raftbox_event::units::seconds;
use raftbox_event::{Cause, Event, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::members::{Members as Configuration, NodeSet};
use raftbox_observe::nodes::Nodes;
use raftbox_scenario::Scenario;
pub use sentence::Entry;
pub(crate) use sentence::{Details, Sentence, Topic};
use sentence::{OutlineRole, Story};
pub use violations::with_violations;

/// The story of a run.
#[derive(Clone, Debug)]
pub struct StoryWriter {
    /// The role and the log of each node, as it has reported them.
    nodes: Nodes,
    /// The members of the cluster, as each guest has last reported them.
    known_members: Map<NodeId, NodeSet>,
    detector: Detector,
    /// The incidents that the last event has completed.
    incidents: Vec<Incident>,
    elections: Elections,
    faults: Faults,
    late_packets: LatePackets,
    clients: Clients,
    log_lines: LogLines,
    lookups: Lookups,
    programs: Programs,
    members: Members,
    story: Story,
    /// The end of the *fault window*, the part of the run with faults. Afterwards the cluster has to recover.
    fault_window_end: Micros,
    has_reported_window_end: bool,
    /// Whether only a majority is healed then. In a cluster of programs, all nodes are.
    heals_a_majority: bool,
}

impl StoryWriter {
    /// Returns the story of a run of this scenario, before its first event.
    #[must_use]
    pub fn of(scenario: &Scenario) -> Self {
        Self {
            nodes: Nodes::new(scenario.nodes),
            known_members: Map::default(),
            detector: Detector::new(&scenario.disk),
            incidents: Vec::new(),
            elections: Elections::default(),
            faults: Faults::new(scenario),
            late_packets: LatePackets::new(scenario),
            clients: Clients::new(scenario),
            log_lines: LogLines::default(),
            lookups: Lookups::default(),
            programs: Programs::new(scenario),
            members: Members::new(scenario),
            story: Story::default(),
            fault_window_end: scenario.duration.0,
            has_reported_window_end: false,
            heals_a_majority: scenario.heals_a_majority(),
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        let cause = match observed.event {
            Event::Cause(cause) => Some(cause),
            Event::Effect(_) => None,
        };
        self.incidents = self.detector.observe(observed, false, &|node| self.nodes.get(node));

        // First add the sentences that are due before this event: about faults that were collected for one sentence,
        // about the clients' progress, and about disks that have stalled meanwhile.
        if cause.is_some() {
            self.faults.flush(cause, observed.at, &mut self.story);
        }
        links::describe(&self.incidents, &mut self.story);
        self.clients.advance(observed.at, &self.nodes, &mut self.story);
        disks::describe_stalls(&self.incidents, &mut self.story);

        self.story.event = observed.number();
        self.story.at = observed.at;
        if let Some(cause) = cause {
            self.report_window_end_if_due(cause);
        }
        self.describe_event(observed);

        // The nodes come last, so that all observers see the state before the event.
        self.nodes.observe(observed);
        if let Some((node, configuration)) = Configuration::noted(observed) {
            self.known_members.insert(node, configuration.all());
        }
    }

    /// Reports the end of the fault window once, at the first cause from then on that is not the end of a sync.
    fn report_window_end_if_due(&mut self, cause: &Cause) {
        let is_due = self.story.at >= self.fault_window_end && !matches!(cause, Cause::Synced { .. });
        if !is_due || self.has_reported_window_end {
            return;
        }
        self.has_reported_window_end = true;

        let healed = if self.heals_a_majority { "at least a majority" } else { "everything" };
        let text = format!("the fault window ends: {healed} is healed; clients finish their operations");
        self.story.add('·', Tone::Plain, text);
    }

    /// Lets each observer add its sentences about the current event.
    fn describe_event(&mut self, observed: &Observed<'_>) {
        let first_new_sentence = self.story.sentences.len();
        let is_cause = matches!(observed.event, Event::Cause(_));

        // For an effect, update the files before the other observers run. The sentence about a restart then precedes
        // the first line that its program prints.
        if !is_cause {
            self.faults.follow_files(observed, &mut self.story);
        }
        self.log_lines.observe(observed.event, &mut self.story);
        self.programs.observe(observed.event, &mut self.story);
        levers::observe(observed.event, &mut self.story);
        self.lookups.observe(observed.event, &mut self.story);

        self.elections.observe(observed, &self.incidents, &self.nodes, &mut self.story);
        if let Some(decision) = Decision::find(observed, &self.detector) {
            self.elections.add_decision(&decision, &self.nodes, &mut self.story);
        }

        // For a cause, update the files after `faults.observe`, which must still find the file of a sync that fails.
        self.faults.observe(observed, &self.incidents, &self.nodes, &mut self.story);
        if is_cause {
            self.faults.follow_files(observed, &mut self.story);
        }

        // The observer of the members also edits the sentences that those above have just added.
        self.members.observe(observed, &mut self.story, first_new_sentence);
        disks::describe_answers(&self.incidents, &mut self.story);
        self.late_packets.observe(observed, &self.nodes, &mut self.story);
        self.clients.observe(observed, &mut self.story);
    }

    /// Takes a line into account that a node logged right after the last event.
    pub fn log(&mut self, node: NodeId, level: u32, line: &str) {
        self.log_lines.add(node, level, line, &mut self.story);
    }

    /// Returns the number of log lines that are not in the story.
    #[must_use]
    pub fn hidden_lines(&self) -> u64 {
        self.log_lines.hidden()
    }

    /// Adds the last sentences at the end of the run.
    pub fn finish(&mut self) {
        self.faults.flush(None, self.story.at, &mut self.story);
        links::describe(self.detector.finish().as_slice(), &mut self.story);
        self.clients.finish();
        if let Some(refusals) = self.elections.describe_refusal_totals() {
            self.story.add('·', Tone::Faint, refusals);
        }

        let commit_index = highest_commit(&self.nodes);
        if commit_index > 0 {
            self.add_final_progress(commit_index);
        }
    }

    /// Adds a sentence such as "S1 and S2 have applied all committed entries, up to 42; S3 is down".
    fn add_final_progress(&mut self, commit_index: u64) {
        // A removed node may not know of its removal, so the node with the latest commit decides.
        let best_informed = self.nodes.iter().find(|(_, node)| node.commit == commit_index);
        let members = best_informed.and_then(|(id, _)| self.known_members.get(&id));

        let mut caught_up = Vec::new();
        let mut behind = Vec::new();
        let mut outside = Vec::new();
        let mut down = Vec::new();
        for (id, node) in self.nodes.iter() {
            if !node.state.is_up() {
                down.push(id);
            } else if node.applied == commit_index {
                caught_up.push(id);
            } else if members.is_some_and(|members| !members.has(id)) {
                outside.push(id);
            } else if !self.programs.is_active {
                // A program does not report each entry that it applies, so only a guest is known to be behind.
                behind.push(id);
            }
        }

        let mut text = if caught_up.is_empty() {
            format!("the last committed entry is {commit_index}")
        } else {
            let verb = if caught_up.len() == 1 { "has" } else { "have" };
            format!("{} {verb} applied all committed entries, up to {commit_index}", node_range(&caught_up))
        };
        for (nodes, state) in [(behind, "behind"), (down, "down"), (outside, "not in the cluster")] {
            if !nodes.is_empty() {
                let verb = if nodes.len() == 1 { "is" } else { "are" };
                text += &format!("; {} {verb} {state}", node_range(&nodes));
            }
        }

        let have_all_caught_up = caught_up.len() == self.nodes.iter().count();
        let (mark, tone) = if have_all_caught_up { ('✓', Tone::Good) } else { ('·', Tone::Plain) };
        self.story.add(mark, tone, text).outlined_as(OutlineRole::Reaction);
    }

    /// Returns and removes the sentences since the last call.
    pub fn take(&mut self) -> Vec<Entry> {
        self.take_sentences().into_iter().map(|sentence| sentence.entry).collect()
    }

    /// Like [`take`](Self::take), but keeps the topic and the machine of each sentence.
    pub(crate) fn take_sentences(&mut self) -> Vec<Sentence> {
        std::mem::take(&mut self.story.sentences)
    }

    /// Returns the incidents that the last event has completed.
    pub(crate) fn incidents(&self) -> &[Incident] {
        &self.incidents
    }

    /// Returns the current state of the nodes.
    #[must_use]
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// Counts the outcomes of the clients' operations so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.clients.tally()
    }
}
