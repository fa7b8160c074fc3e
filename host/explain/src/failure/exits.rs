//! Chooses the lines for a server that exits or panics.
//!
//! The [`Chain`] collects the lines of the failure's account, and has room for only a few. So they are added in the
//! order of importance: the exit, a damaged file, the line with its reason, the last output, the origin of the server's
//! state, and earlier faults.
//!
//! A *life* of a server lasts from one start to the next stop. A [`Loss`] is data of a file that a crash has undone.

use super::chain::{Chain, quote_output};
use super::losses::{self, Loss};
use super::{levers, reads, snapshots};
use crate::account_line::{ActionKind, Line};
use crate::evidence::Category;
use crate::evidence::{Exit, Output};
use crate::phrases::ordinal;
use raftbox_check::reasons::{begins_crash, crash_reason, returned_error};
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;
use std::ops::Range;

/// The number of a program's last lines that are quoted, and searched for the name of a file.
const LAST_LINES: usize = 3;

/// Adds the lines for a server that has ended in the event `chain.end`.
pub(super) fn explain_server_exit(chain: &mut Chain<'_>, node: NodeId) {
    rewind_crash_loop(chain, node);
    let exit = chain.end.number();
    let life = chain.life_start(node, EventNumber::MAX)..exit;

    // The first line of a panic has its message. The stack trace after it does not count as the last output. A *turn*
    // is one run of a program after one input.
    let last_turn = chain.evidence.traffic.turn_containing(exit);
    let panic_line = chain.output(node, &last_turn.events).find(|line| begins_crash(&line.text));
    let panic = panic_line.map(|line| line.moment.number());

    // Likewise, skip the usage text that a command prints after its error.
    let error_line = chain.output(node, &last_turn.events).rfind(|line| returned_error(&line.text).is_some());
    let reason = panic.or(error_line.map(|line| line.moment.number()));
    let output_events = life.start..reason.map_or(exit, EventNumber::next);

    if let Some(stop) = chain.last_incident(node, &[Category::Stop], EventNumber::MAX)
        && stop.event_number() == exit
    {
        // A Rust program has left the function of its panic when it ends, so the stack of the panic is wanted too.
        let line =
            stop.line().with_actions(panic.map(|event| (ActionKind::Panic, event))).with_action(ActionKind::Exit);
        chain.add_violating_step(node, chain.with_turn_input(line));
    }

    // Prefer a damaged file that the server complains about to those that it has only read.
    let named_loss = loss_named_in_output(chain, node, &output_events);
    if let Some(loss) = &named_loss {
        // A crash may lose such data, and the bug can be that the server does not cope. So do not blame the write.
        let is_wrong_step = false;
        losses::add(chain, loss, &[], is_wrong_step);
    } else {
        reads::add(chain, &reads::losses_read(chain, node));
    }

    // Only the very last line comes here. The others get the room that is left in the end.
    let mut last_output = chain.output(node, &output_events).rev().take(LAST_LINES).map(quote_output);
    levers::add_unfinished(chain, node, &life);
    if reason.is_none() {
        chain.add(line_of_exiting_task(chain, node));
    }
    chain.add(last_output.next());

    // Show where its state came from.
    chain.add_incident(chain.last_restart(node, &(EventNumber::FIRST..exit)));
    snapshots::add_reported_origin(chain, node, &life);
    chain.add(snapshots::last_state_reset(chain, node, &(life.start.next()..exit)));
    chain.add(snapshots::last_mention(chain, node, &life));

    // Show its earlier faults.
    let failed_lookup = chain.last_incident(node, &[Category::Lookup], exit);
    chain.add_incident(failed_lookup.filter(|lookup| life.contains(&lookup.event_number())));
    chain.add_clock_jumps(node, &(EventNumber::FIRST..exit));
    if named_loss.is_none() {
        chain.add(chain.last_disk_damage(node, exit));
    }
    chain.add(chain.stop_lines_before(node, life.start));

    chain.add(last_output);
}

/// Returns the last output of the goroutine or thread that ends a program in `chain.end`, unless that is the program's
/// last line anyway. Of several lines that one call has printed, such as a message and its stack, it takes the first.
pub(super) fn line_of_exiting_task(chain: &Chain<'_>, node: NodeId) -> Option<Line> {
    let exit = chain.end.number();
    let actions = chain.evidence.last_actions.get(&exit)?;
    let line = chain.line_printed_in(node, actions.line?)?;
    chain.output(node, &(line.moment.number().next()..exit)).next()?;
    Some(
        quote_output(line).with_clauses([format!("that is the last output of the {} that exits", actions.task_word())]),
    )
}

/// If a server fails again at each start, moves `chain.end` back to the first of these exits. The cause lies before it.
fn rewind_crash_loop(chain: &mut Chain<'_>, node: NodeId) {
    let exits = exits_with_same_reason(chain, node);
    if let [latest, .., earliest] = exits[..] {
        let count = ordinal(u32::try_from(exits.len()).unwrap_or(u32::MAX));
        chain.add([Line::new(latest, '✗', &format!("S{node} ends in this way for the {count} time"))]);
        chain.end = earliest;
    }
}

/// Returns the exit at `chain.end`, and those right before it that have the same reason. The latest comes first.
fn exits_with_same_reason(chain: &Chain<'_>, node: NodeId) -> Vec<EventRef> {
    let exits = chain.evidence.exits.iter().rev().filter(|exit| exit.node == node && exit.moment <= chain.end);
    let reason = match exits.clone().next() {
        Some(latest) if latest.moment == chain.end => ExitReason::new(chain, latest),
        _ => return Vec::new(),
    };
    exits.take_while(|exit| ExitReason::new(chain, exit).is_same(&reason)).map(|exit| exit.moment).collect()
}

/// The parts of two exits that must agree for them to count as the same failure.
struct ExitReason {
    code: u32,
    /// The message of its panic or its error, or else all lines of its last turn with output. They have no digits,
    /// because numbers such as times can differ.
    lines: Vec<String>,
}

impl ExitReason {
    fn new(chain: &Chain<'_>, exit: &Exit) -> Self {
        let life = chain.life_start(exit.node, exit.moment.number())..exit.moment.number();
        let last_turn = match chain.output(exit.node, &life).next_back() {
            Some(line) => chain.evidence.traffic.turn_containing(line.moment.number()).events,
            None => life,
        };
        let output: Vec<&Output> = chain.output(exit.node, &last_turn).collect();
        let text: String = output.iter().flat_map(|line| [&line.text, "\n"]).collect();

        // The place of a panic keeps its digits.
        let without_digits = |line: &str| line.replace(|letter: char| letter.is_ascii_digit(), "");
        let lines = if let Some(crash) = crash_reason(&text) {
            let (message, place) = crash.rsplit_once("; at ").unwrap_or((&crash, ""));
            vec![without_digits(message) + place]
        } else if let Some(error) = output.iter().rev().find_map(|line| returned_error(&line.text)) {
            vec![without_digits(&error)]
        } else {
            text.lines().map(without_digits).collect()
        };
        Self { code: exit.code, lines }
    }

    /// Compares only the last lines of both. A server that fails at its start prints its startup messages in the same
    /// turn, and one that has been running does not.
    fn is_same(&self, other: &Self) -> bool {
        let has_same_end = self.lines.ends_with(&other.lines) || other.lines.ends_with(&self.lines);
        self.code == other.code && has_same_end && self.lines.is_empty() == other.lines.is_empty()
    }
}

/// Returns the latest loss of a file that a server names in its last lines in some events.
fn loss_named_in_output<'a>(chain: &Chain<'a>, node: NodeId, events: &Range<EventNumber>) -> Option<Loss<'a>> {
    let last_lines: Vec<_> = chain.output(node, events).rev().take(LAST_LINES).collect();
    let restarts =
        chain.evidence.restarts.iter().filter(|restart| restart.node == node && restart.event_number() < events.end);

    for restart in restarts.rev() {
        for (path, words) in &restart.losses {
            if last_lines.iter().any(|line| names_file(&line.text, path)) {
                return Some(Loss { restart, path, words, change: restart.first_lost_change(path).cloned() });
            }
        }
    }
    None
}

/// Whether a line has the path of a file, or its name. A name such as `log` is also a word, and needs its folder.
fn names_file(line: &str, path: &str) -> bool {
    let file_name = path.rsplit('/').next().unwrap_or(path);
    let needs_folder = file_name.chars().all(|letter| letter.is_ascii_lowercase());

    // A dot at the end of a path belongs to the sentence.
    let is_path_char = |letter: char| letter.is_alphanumeric() || "-_./".contains(letter);
    let mut tokens = line.split(|letter| !is_path_char(letter)).map(|token| token.trim_end_matches('.'));
    tokens.any(|token| token.rsplit('/').next() == Some(file_name) && (!needs_folder || token.contains('/')))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_line_names_a_file_by_its_path_or_an_unusual_name() {
        for (line, path, is_named) in [
            ("open /tmp/marker: empty", "/tmp/marker", true),
            ("cannot read data/log.", "/tmp/data/log", true),
            ("corrupted [file=MANIFEST-000004]", "/db/MANIFEST-000004", true),
            ("cannot read the log", "/tmp/data/log", false),
            ("cannot read state.bin.old", "/tmp/state.bin", false),
        ] {
            assert_eq!(super::names_file(line, path), is_named, "{line}");
        }
    }
}
