//! The story of a run: one sentence for each important event.
//!
//! [`Timeline`] is a fold over the events of a run. It prints nothing: the command and the page show its [`Entry`]s. It
//! combines events that belong together. The twelve cut links of a partition become one sentence that names the sides.
//! A cut-off node's failed pre-votes are counted, and reported when the node finds a leader. Of many rejections, the
//! story has the first of each kind. The timeline reads the [notes](raftbox_abi::note), and does not know how a guest
//! works.
//!
//! | file | concept |
//! |---|---|
//! | `sentence` | a sentence with its topic and its machine, and the sentences so far |
//! | `elections` | vote requests, new leaders, leaders that step down, entries that a leader overwrites |
//! | `faults` | crashes and what they leave on the disk, pauses, clocks, partitions |
//! | `disks` | disks that do not answer |
//! | `clients` | acknowledged operations, and clients that wait |
//! | `log_lines` | log lines of nodes |
//! | `programs` | starts, ends, output and connections of programs |
//! | `members` | the operator of programs, their members and their versions |
//! | `outline` | the few sentences that a short story keeps |
//! | `violations` | violated properties |

mod clients;
mod disks;
mod elections;
mod faults;
mod log_lines;
mod members;
mod outline;
mod programs;
mod sentence;
mod violations;

use crate::marks::Tone;
use crate::phrases::node_range;
use crate::turning_point;
pub use clients::Tally;
use clients::{Clients, highest_commit};
use disks::Disks;
use elections::Elections;
pub use elections::dropped;
use faults::Faults;
use log_lines::LogLines;
use members::Members;
pub use outline::FAULT;
use outline::Part;
use programs::Programs;
pub use raftbox_event::units::seconds;
use raftbox_event::{Cause, Event, Micros, NodeId};
use raftbox_observe::Observed;
use raftbox_observe::nodes::{Node, Nodes};
use raftbox_scenario::Scenario;
pub use sentence::Entry;
use sentence::Story;
pub(crate) use sentence::{Details, Sentence, Topic};
pub use violations::with_violations;

/// The story of a run.
#[derive(Clone, Debug)]
pub struct Timeline {
    nodes: Nodes,
    elections: Elections,
    faults: Faults,
    disks: Disks,
    clients: Clients,
    log_lines: LogLines,
    programs: Programs,
    members: Members,
    story: Story,
    /// The end of the fault window, and whether the story has said that it ended.
    heals: Micros,
    healed: bool,
    /// Whether only a majority is healed then. In a cluster of programs, all nodes are.
    heals_a_majority: bool,
}

impl Timeline {
    /// The story of a run of this scenario, before its first event.
    #[must_use]
    #[doc(hidden)]
    pub fn of(scenario: &Scenario) -> Self {
        Self {
            nodes: Nodes::new(scenario.nodes),
            elections: Elections::default(),
            faults: Faults::new(scenario),
            disks: Disks::new(&scenario.disk),
            clients: Clients::new(scenario),
            log_lines: LogLines::default(),
            programs: Programs::new(scenario),
            members: Members::new(scenario),
            story: Story::default(),
            heals: scenario.duration.0,
            healed: false,
            heals_a_majority: scenario.heals_a_majority(),
        }
    }

    /// Processes the next event.
    pub fn observe(&mut self, observed: &Observed<'_>) {
        let cause = match observed.event {
            Event::Cause(cause) => Some(cause),
            Event::Effect(_) => None,
        };
        if let Some(cause) = cause {
            self.faults.flush(Some(cause), observed.at, &mut self.story);
        }
        self.clients.advance(observed.at, &self.nodes, &mut self.story);
        self.disks.advance(observed.at, &mut self.story);
        (self.story.event, self.story.at) = (observed.index, observed.at);
        if !self.healed && observed.at >= self.heals && !matches!(cause, Some(Cause::Synced { .. }) | None) {
            self.healed = true;
            let healed = if self.heals_a_majority { "at least a majority" } else { "everything" };
            let text = format!("the fault window ends: {healed} is healed; clients finish their operations");
            self.story.add('·', Tone::Plain, text);
        }
        let first = self.story.sentences.len();
        // The files see an effect first, so that a restart precedes the first line of its program. They see a cause last, so that
        // they still know the file of a sync that fails.
        if cause.is_none() {
            self.faults.follow_files(observed, &mut self.story);
        }
        self.log_lines.observe(observed.event, &mut self.story);
        self.programs.observe(observed.event, &mut self.story);
        let turning_point = turning_point::of(observed, |node| self.nodes.get(node));
        self.elections.observe(observed, &self.nodes, &mut self.story);
        if let Some((node, point)) = &turning_point {
            self.elections.add_turning_point(*node, point, &self.nodes, &mut self.story);
            self.faults.add_turning_point(*node, point, &self.nodes, &mut self.story);
        }
        self.faults.observe(observed, &self.nodes, &mut self.story);
        if cause.is_some() {
            self.faults.follow_files(observed, &mut self.story);
        }
        self.members.observe(observed, &mut self.story, first);
        self.disks.observe(observed, &mut self.story);
        self.clients.observe(observed, &mut self.story);
        self.nodes.observe(observed);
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
        self.clients.finish();
        if let Some(refusals) = self.elections.refusals() {
            self.story.add('·', Tone::Faint, refusals);
        }
        let commit = highest_commit(&self.nodes);
        if commit > 0 {
            self.add_applied(commit);
        }
    }

    /// Adds a sentence about the nodes that have applied the last committed entry, and the others.
    fn add_applied(&mut self, commit: u64) {
        let those = |is: &dyn Fn(&Node) -> bool| {
            let nodes = self.nodes.iter().filter(|(_, node)| is(node));
            nodes.map(|(id, _)| id).collect::<Vec<NodeId>>()
        };
        let down = those(&|node| !node.state.is_up());
        let same = those(&|node| node.state.is_up() && node.applied == commit);
        // No tap sees each entry that its program applies.
        let behind = those(&|node| !self.programs.is_active && node.state.is_up() && node.applied != commit);
        let mut text = if same.is_empty() {
            format!("the last committed entry is {commit}")
        } else {
            let have = if same.len() == 1 { "has" } else { "have" };
            format!("{} {have} applied all committed entries, up to {commit}", node_range(&same))
        };
        for (nodes, state) in [(behind, "behind"), (down, "down")] {
            if !nodes.is_empty() {
                text += &format!("; {} {} {state}", node_range(&nodes), if nodes.len() == 1 { "is" } else { "are" });
            }
        }
        let (mark, tone) =
            if same.len() == self.nodes.iter().count() { ('✓', Tone::Good) } else { ('·', Tone::Plain) };
        self.story.add(mark, tone, text).outlined_as(Part::Reaction);
    }

    /// Returns and removes the sentences since the last call.
    pub fn take(&mut self) -> Vec<Entry> {
        self.take_sentences().into_iter().map(|sentence| sentence.entry).collect()
    }

    /// The same with their data.
    pub(crate) fn take_sentences(&mut self) -> Vec<Sentence> {
        std::mem::take(&mut self.story.sentences)
    }

    /// Whether the disk of a node stalls now.
    pub(crate) fn is_stalled(&self, node: NodeId) -> bool {
        self.disks.is_stalled(node)
    }

    /// The current state of the nodes.
    #[must_use]
    pub fn nodes(&self) -> &Nodes {
        &self.nodes
    }

    /// The outcomes of the clients' operations so far.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.clients.tally()
    }
}
