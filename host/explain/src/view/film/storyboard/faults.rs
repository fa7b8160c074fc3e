//! Writes a film's lines about faults of nodes, links, disks and clocks, and about the violations that follow.
//!
//! A film is the replay of a run in the browser. A line is a candidate for one of its captions, and has three texts:
//!
//! ```text
//! text      S1 crashes.
//! more      A majority is still up.
//! because   Each decision needs a majority ...      the page shows this one on request
//! ```
//!
//! The recording has found the faults already, each as a [`Band`] with its start and its end. The [`Writer`] also
//! freezes the film for a moment at the important ones.

use super::writer::{Writer, screen_time};
use crate::phrases::node_names;
use crate::turning_point::{Stop, TurningPoint};
use crate::view::band::{Band, Fault};
use crate::view::client::Operation;
use crate::view::entry::Entry;
use crate::view::film::followed_write::FollowedWrite;
use crate::view::film::line::{FilmLine, Weight, kind, spell_number, upper};
use crate::view::film::lost_write::LostWrite;
use crate::view::{EventRef, Tables};
use raftbox_check::{Breach, claim};
use raftbox_event::sorted::SharedSort as _;
use raftbox_event::{Effect, Endpoint, Event, NodeId};
use raftbox_observe::links::Link;

/// The most pairs of servers, and the most single links, that a line names.
const NAMED_PAIRS_MAX: usize = 3;
const NAMED_LINKS_MAX: usize = 4;

/// An urgent line about a node, such as "S1 crashes". The timeline gets a mark with the same words.
fn urgent_line(clause: String, more: impl Into<String>, because: &str) -> FilmLine {
    FilmLine::new(Weight::Now, format!("{clause}."), more, because).with_mark(clause)
}

impl Writer<'_> {
    pub(super) fn fault_begins(&mut self, band: &Band) -> Option<FilmLine> {
        let at = band.from.at;
        if let Fault::Down(_) | Fault::Paused(_) | Fault::Split(_) = band.fault {
            self.freeze(at, screen_time::FREEZE);
        }
        Some(match &band.fault {
            Fault::Down(node) => self.goes_down(*node, band.from.event),
            Fault::Paused(node) => urgent_line(
                TurningPoint::Pauses.clause(Endpoint::Node(*node)),
                "It keeps its memory, but does nothing.",
                "This happens in real systems: a long garbage collection, a busy host, a laptop that sleeps. The \
                 others can't tell it from a crash.",
            ),
            Fault::Split(_) => splits(self.recording.tables().bands.sides(&band.fault), self.server_count),
            Fault::Lies(node) => FilmLine::new(
                Weight::May,
                format!("S{node}'s disk begins to lie."),
                "It reports writes as saved, and saves nothing.",
                "Some disks and drivers do this. The server can't notice until it restarts, and then its last entries \
                 and votes are gone.",
            ),
            Fault::Stalled(node) => FilmLine::new(
                Weight::Once,
                format!("S{node}'s disk doesn't answer."),
                "Its writes aren't safe yet.",
                "A server must save its term, its vote and its entries before it answers anybody. While the disk is \
                 silent, so is the server.",
            )
            .with_kind(kind::DISK),
            Fault::Clock(node, ppm) => FilmLine::new(
                Weight::Once,
                format!("S{node}'s clock runs {}.", if *ppm > 0 { "fast" } else { "slow" }),
                "",
                "Raft needs clocks only for its timers, so a wrong clock costs time, but no data. Leases are the \
                 exception: they trust that clocks run at nearly the same rate.",
            )
            .with_kind(kind::CLOCK),
            Fault::Late((from, to)) => FilmLine::new(
                Weight::Once,
                format!("Messages from {from} to {to} are slow."),
                "",
                "A late message is as good as a lost one if a timer runs out before it arrives.",
            )
            .with_kind(kind::LATE),
            // `links_cut` describes these together.
            Fault::Cut(_) => return None,
        })
    }

    /// A node crashes, halts or traps in an event.
    fn goes_down(&mut self, node: NodeId, event: u64) -> FilmLine {
        let was_leader = self.leader == Some(node);
        if was_leader {
            self.leader = None;
        }

        // For this event, the tally has the voters that are still up.
        let more = match self.recording.tables().beats.tally(event) {
            None => String::new(),
            Some(up) if up.nodes.is_empty() => "All voters are down.".into(),
            Some(up) if !up.is_quorum() => {
                format!("That leaves {} voters, and a majority is {}.", up.count(), up.needed())
            }
            Some(_) if was_leader => "The others wait for their leader.".into(),
            Some(_) => "A majority is still up.".into(),
        };

        if let Some((_, Event::Effect(Effect::Trapped { .. } | Effect::Halted { .. }))) = self.recording.event(event) {
            let because = "Its code found a state that must not be, or its disk failed. It stops rather than do harm.";
            return urgent_line(format!("S{node} fails"), more, because);
        }
        let because = if was_leader {
            "A leader sends heartbeats all the time. Now none come, and the ring around each server runs out. No \
             message reports the crash: silence is the only sign."
        } else {
            "Each decision needs a majority of the voters, not all of them. So a cluster works while a minority is down."
        };
        urgent_line(TurningPoint::Stops(Stop::Crash).clause(Endpoint::Node(node)), more, because)
    }

    /// A leader appends a write while a split cuts it off from the majority.
    pub(super) fn stuck_write(&mut self, operation: &Operation, node: NodeId, moment: EventRef) -> FilmLine {
        self.freeze(moment.at, 2 * screen_time::FREEZE);
        let subject = FollowedWrite::of(&self.recording.tables().entries, operation);
        let because = "A cut-off leader still appends writes to its log. But it commits only what a majority has, and its \
                       client waits until then. A newer leader may replace these entries (paper, 5.3).";
        let text = format!("S{node} hasn't committed {}.", subject.label);
        FilmLine { subject: Some(subject), ..FilmLine::new(Weight::Must, text, "It reaches no majority.", because) }
    }

    pub(super) fn fault_ends(&mut self, band: &Band) -> Option<FilmLine> {
        let at = band.until?.at;
        let line = match &band.fault {
            Fault::Down(node) => {
                let more = "It starts from what is on its disk.";
                let because = "A server saves its term, its vote and its log before it answers anybody. So a crash costs \
                               time, but no data (paper, figure 2).";
                urgent_line(TurningPoint::RESTARTS.clause(Endpoint::Node(*node)), more, because)
            }
            Fault::Paused(node) => {
                let leads = self.leader == Some(*node);
                let more =
                    if leads { "It still believes that it leads." } else { "It reads the messages that waited." };
                let because = "A paused server can't know what it missed. It finds out from the first message with a higher term.";
                let line = urgent_line(TurningPoint::Resumes.clause(Endpoint::Node(*node)), more, because);
                if leads { line.with_kind(kind::LEADS_ON) } else { line }
            }
            Fault::Split(_) => {
                // A split that changes into another has not healed.
                let begins_now =
                    |other: &Band| matches!(other.fault, Fault::Split(_) | Fault::Cut(_)) && other.from.at == at;
                if self.recording.tables().bands.all().any(begins_now) {
                    return None;
                }
                let because = "Messages arrive again. The next one from the newest leader brings its term along, and \
                               the highest term wins.";
                FilmLine::new(Weight::Now, "The network heals.", "All servers reach each other again.", because)
                    .with_mark("healed")
            }
            _ => return None,
        };
        self.freeze(at, screen_time::FREEZE);
        Some(line)
    }

    /// Some links are cut at the same time, and do not split the network into sides.
    pub(super) fn links_cut(&mut self, moment: EventRef, links: &[Link]) -> FilmLine {
        self.freeze(moment.at, screen_time::FREEZE);
        // The pairs of servers that are cut in both directions.
        let pairs: Vec<_> = links.iter().filter(|(from, to)| from < to && links.contains(&(*to, *from))).collect();
        let because = "Real networks break like this too: a bad cable, a firewall rule, a switch that forgets. Some \
                       servers reach each other, and some don't, so they disagree about who is alive.";
        let (text, more) = match (&pairs[..], links) {
            // One link in both directions, one link in one direction, only pairs, or a mix.
            ([(from, to)], [_, _]) => {
                (format!("{from} and {to} can't reach each other."), "All other links work.".into())
            }
            ([], [(from, to)]) => (format!("{from} can't reach {to}."), format!("The way back from {to} still works.")),
            (pairs, links) if pairs.len() * 2 == links.len() => {
                let shown =
                    Vec::from_iter(pairs.iter().take(NAMED_PAIRS_MAX).map(|(from, to)| format!("{from} and {to}")));
                let more = list_some(&shown, pairs.len(), ", and");
                (format!("{} pairs of servers can't reach each other.", upper(&spell_number(pairs.len()))), more)
            }
            _ => {
                let shown = Vec::from_iter(links.iter().take(NAMED_LINKS_MAX).map(|(from, to)| format!("{from}→{to}")));
                let more = list_some(&shown, links.len(), " and");
                (format!("{} links break.", upper(&spell_number(links.len()))), more)
            }
        };
        FilmLine::new(Weight::Now, text, more, because).with_mark("links break")
    }

    pub(super) fn violation(&mut self, breach: &Breach) -> FilmLine {
        let moment = breach.moment();
        self.freeze(moment.at, 2 * screen_time::FREEZE);
        // In quotes, or the promise would read as a statement about this run.
        let promised = format!("Promised: “{}.”", claim(&breach.property));
        let line =
            FilmLine::new(Weight::Now, "A promise is broken.", promised, breach.to_string()).with_mark("✗ broken");
        let lost = LostWrite::of(self.recording, &self.recording.view(moment.event));
        FilmLine { subject: lost.map(|lost| lost.promised), ..line }
    }
}

/// Lists the first of `total` items, and counts the others after the conjunction.
fn list_some(shown: &[String], total: usize, conjunction: &str) -> String {
    let list = shown.join(", ");
    let rest = total - shown.len();
    if rest == 0 { format!("{list}.") } else { format!("{list}{conjunction} {rest} more.") }
}

/// Returns the first write that a leader appends while this split cuts it off from the majority, with its entry.
pub(super) fn first_stuck_write<'a>(tables: &'a Tables, band: &Band) -> Option<(&'a Operation, &'a Entry)> {
    // Nodes with a bug may commit the write all the same.
    if tables.has_bugs || !matches!(band.fault, Fault::Split(_)) {
        return None;
    }
    let until = band.until.unwrap_or(EventRef { event: u64::MAX, at: u64::MAX });

    let mut first: Option<(&Operation, &Entry)> = None;
    let mut first_event = until.event;
    for (client, _) in tables.operations.clients() {
        for operation in tables.operations.between(client, band.from.at, until.at) {
            if !tables.entries.is_write(operation) {
                continue;
            }
            let Some((_, entry)) = tables.entries.entry_of(operation) else { continue };
            let (_, appended) = entry.first;

            // The recording keeps a count of voters for an append only if its leader reaches no majority.
            let is_earlier = (band.from.event..first_event).contains(&appended.event);
            if is_earlier && tables.beats.tally(appended.event).is_some() {
                first = Some((operation, entry));
                first_event = appended.event;
            }
        }
    }
    first
}

/// The network splits into sides. Nodes on none of them reach all others.
fn splits(sides: &[Vec<NodeId>], server_count: usize) -> FilmLine {
    if sides.iter().map(Vec::len).sum::<usize>() < server_count {
        let sides: Vec<String> = sides.iter().filter(|side| !side.is_empty()).map(node_names).collect();
        let because = "Some servers still reach both sides. So the servers disagree about who is alive.";
        let text = format!("{} can't reach each other.", sides.join(" and "));
        return FilmLine::new(Weight::Now, text, "The others reach everybody.", because).with_mark("links break");
    }

    if sides.len() > 2 {
        let because = "Each message between the sides is lost. Only a side with a majority can elect a leader and \
                       store anything.";
        let text = format!("The network splits into {}.", spell_number(sides.len()));
        let sides: Vec<String> = sides.iter().map(node_names).collect();
        return FilmLine::new(Weight::Now, text, format!("{}.", sides.join("; ")), because).with_mark("split");
    }

    // All but the largest side are cut off.
    let mut sides = sides.to_vec();
    sides.shared_sort_by_key(Vec::len);
    sides.pop();
    let because = "Each message between the sides is lost. All servers still run, and neither side can know whether the \
                   other one crashed.";
    let more = format!("{} can't reach the others.", node_names(&sides.concat()));
    FilmLine::new(Weight::Now, "The network splits.", more, because).with_mark("split")
}
