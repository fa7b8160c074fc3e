//! Chooses the lines for a server that exits or panics: its last output, the damaged file that it names or has read, and its earlier faults.

use super::chain::{Chain, quoted};
use super::losses::{self, Loss};
use super::{reads, snapshots};
use crate::account_line::{ActionKind, Line};
use crate::incident::Category;
use crate::phrases::{clock, ordinal};
use raftbox_check::reasons::begins_crash;
use raftbox_event::{EventNumber, NodeId};
use raftbox_observe::EventRef;
use std::ops::Range;

/// The number of a program's lines before its end.
const LAST_LINES: usize = 3;
/// The number of jumps of its clock.
const JUMPS_MAX: usize = 2;

/// Adds the lines.
pub(super) fn add(chain: &mut Chain<'_>, node: NodeId) {
    let (evidence, last) = (chain.evidence, chain.end);
    // If the server fails again at each start, the cause lies before the first of these ends.
    let equal = equal_ends(chain, node);
    if let [_, .., first] = equal[..] {
        let count = ordinal(u32::try_from(equal.len()).unwrap_or(u32::MAX));
        chain.add([Line::new(last, '✗', &format!("S{node} ends in this way for the {count} time"))]);
        chain.end = first;
    }
    let (end, from) = (chain.end.number(), chain.life_start(node, EventNumber::MAX));
    let panic = chain.output(node, &evidence.traffic.turn(end).0).find(|line| begins_crash(&line.text));
    let before = from..panic.map_or(end, |line| line.moment.number().next());
    if let Some(stop) = chain.last(node, &[Category::Stop], EventNumber::MAX)
        && stop.event_number() == end
    {
        // A Rust program has left the function of its panic when it ends.
        let line = stop.line().with_actions(panic.map(|line| (ActionKind::Panic, line.moment.number())));
        chain.show(node, chain.with_input(line.by(ActionKind::Exit)));
    }
    let loss = named_loss(chain, node, &before);
    if let Some(loss) = &loss {
        // The server may have to survive that loss, so it is no wrong step.
        losses::add(chain, loss, &[], false);
    } else {
        reads::add(chain, &reads::losses_read(chain, node));
    }
    let mut lines = chain.output(node, &before).rev().take(LAST_LINES).map(quoted);
    chain.add(lines.next());
    chain.add_incident(chain.restart(node, &(EventNumber::FIRST..end)));
    snapshots::add(chain, node, &(from..end));
    chain.add(chain.new_state(node, &(from.next()..end)));
    chain.add(chain.snapshot(node, &(from..end)));
    let jumps = evidence.jumps.iter().rev().filter(|(moment, of, ..)| *of == node && moment.number() < end);
    for (moment, _, jump, ppm) in jumps.take(JUMPS_MAX) {
        chain.add([Line::new(*moment, '✗', &format!("S{node}'s clock {}", clock(*jump, *ppm)))]);
    }
    if loss.is_none() {
        chain.add(chain.damage(node, end));
    }
    chain.add(chain.stop_before(node, from));
    chain.add(lines);
}

/// Adds the end of a client that has failed by itself, and the last restart of a server before it.
pub(super) fn add_client(chain: &mut Chain<'_>, client: NodeId) {
    let Some(exit) = chain.last(client, &[Category::Stop], EventNumber::MAX) else { return };
    if exit.event_number() != chain.end.number() {
        return;
    }

    chain.add([chain.with_input(exit.line().by(ActionKind::Exit)).showing(false)]);
    let restarts =
        (1..=chain.evidence.servers).filter_map(|node| chain.restart(node, &(EventNumber::FIRST..exit.event_number())));
    chain.add_restart(restarts.max_by_key(|restart| restart.event_number()));
}

/// Returns the last ends of a server that have the code and the last line of its failure, the latest first. Numbers can differ.
fn equal_ends(chain: &Chain<'_>, node: NodeId) -> Vec<EventRef> {
    let reason = |moment: EventRef, code: u32| {
        let from = chain.life_start(node, moment.number());
        let line = chain.output(node, &(from..moment.number())).next_back();
        (code, line.map(|line| line.text.replace(|letter: char| letter.is_ascii_digit(), "")))
    };
    let own = chain.evidence.exits.iter().rev().filter(|(moment, of, _)| *of == node && *moment <= chain.end);
    let all = own.map(|(moment, _, code)| (*moment, reason(*moment, *code)));
    let Some((_, wanted)) = all.clone().next().filter(|(moment, _)| *moment == chain.end) else { return Vec::new() };
    all.take_while(|(_, reason)| *reason == wanted).map(|(moment, _)| moment).collect()
}

/// Returns the last restart at which a file lost something, if the last lines in some events name that file.
fn named_loss<'a>(chain: &Chain<'a>, node: NodeId, events: &Range<EventNumber>) -> Option<Loss<'a>> {
    let lines = Vec::from_iter(chain.output(node, events).rev().take(LAST_LINES));
    let is_named = |path: &str| lines.iter().any(|line| names_file(&line.text, path));
    let mut restarts =
        chain.evidence.restarts.iter().rev().filter(|one| one.node == node && one.event_number() < events.end);
    restarts.find_map(|restart| {
        let (path, words) = restart.losses.iter().find(|(path, _)| is_named(path))?;
        Some(Loss { restart, path, words, change: restart.undone(path).cloned() })
    })
}

/// Whether a line has the path of a file, or its name. A name such as `log` is also a word, and needs its folder.
fn names_file(line: &str, path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or(path);
    let is_word = name.chars().all(|letter| letter.is_ascii_lowercase());
    let is_part = |letter: char| letter.is_alphanumeric() || "-_./".contains(letter);
    let is_it = |word: &str| word.rsplit('/').next() == Some(name) && (!is_word || word.contains('/'));
    line.split(|letter| !is_part(letter)).any(|word| is_it(word.trim_end_matches('.')))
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
