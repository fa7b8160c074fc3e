//! The lines for a server that ends: the first such end, the file that its error names, and the server's earlier faults.

use super::Line;
use super::chain::{Chain, Rank};
use crate::evidence::{Category, Told};
use crate::phrases::{clock, ordinal};
use crate::view::EventRef;
use raftbox_check::reasons::begins_crash;
use raftbox_event::{Endpoint, NodeId};
use std::ops::Range;

/// The number of a program's lines before its end.
const LAST_LINES: usize = 3;
/// The number of jumps of its clock.
const JUMPS_MAX: usize = 2;

/// Adds the lines.
pub(super) fn add(chain: &mut Chain<'_>, node: NodeId) {
    let (evidence, last) = (chain.evidence, chain.end);
    let equal = equal_ends(chain, node);
    if let [_, .., first] = equal[..] {
        let count = ordinal(u32::try_from(equal.len()).unwrap_or(u32::MAX));
        chain.add(Rank::Essential, Line::new(last, '✗', &format!("S{node} ends in this way for the {count} time")));
        chain.end = first;
    }
    let (end, restart) = (chain.end.event, last_of(chain, node, Category::Restart, u64::MAX));
    let from = restart.map_or(0, |told| told.entry.event);
    let (turn, input) = evidence.traffic.turn(end);
    let panic = chain.output(node, &turn).find(|line| begins_crash(&line.text));
    let before = from..panic.map_or(end, |line| line.moment.event + 1);
    chain.output(node, &before).rev().take(LAST_LINES).for_each(|line| chain.quote(Rank::High, line));
    chain.wrong = add_named_loss(chain, node, &before).or(Some(end));
    if chain.wrong == Some(end) {
        chain.earlier_damage(from, node);
    }
    restart.into_iter().for_each(|told| chain.tell(Rank::Essential, told));
    let stop = last_of(chain, node, Category::Stop, from);
    for told in stop.into_iter().chain(chain.story(from).iter().filter(|told| told.node == node)) {
        let rank = match told.category {
            Category::Stop if told.entry.event == end => Rank::Essential,
            Category::Stop | Category::Disk => Rank::High,
            Category::Pause => Rank::Middle,
            _ => continue,
        };
        chain.tell(rank, told);
    }
    stop.into_iter().for_each(|told| chain.words_at(told, Rank::Middle));
    let jumps = evidence.jumps.iter().rev().filter(|(moment, of, ..)| *of == node && moment.event < end);
    for (moment, _, jump, ppm) in jumps.take(JUMPS_MAX) {
        chain.add(Rank::High, Line::new(*moment, '✗', &format!("S{node}'s clock {}", clock(*jump, *ppm))));
    }
    let input = input.filter(|message| message.to == node);
    if let Some((message, arrived)) = input.and_then(|message| Some((message, message.arrived?))) {
        let text = format!("S{node} gets a message from {}: {}", Endpoint::of_node(message.from), message.words);
        chain.add(Rank::Essential, Line::new(arrived, '●', &text));
    }
}

/// Returns the last sentence of a category about a server, before an event.
fn last_of<'a>(chain: &Chain<'a>, node: NodeId, category: Category, before: u64) -> Option<&'a Told> {
    chain.story(0).iter().rfind(|told| told.node == node && told.category == category && told.entry.event < before)
}

/// Returns the last ends of a server that have the code and the last line of its failure, the latest first. Numbers can differ.
fn equal_ends(chain: &Chain<'_>, node: NodeId) -> Vec<EventRef> {
    let reason = |moment: EventRef, code: u32| {
        let from = last_of(chain, node, Category::Restart, moment.event).map_or(0, |told| told.entry.event);
        let line = chain.output(node, &(from..moment.event)).next_back();
        (code, line.map(|line| line.text.replace(|letter: char| letter.is_ascii_digit(), "")))
    };
    let own = chain.evidence.exits.iter().rev().filter(|(moment, of, _)| *of == node && *moment <= chain.end);
    let all = own.map(|(moment, _, code)| (*moment, reason(*moment, *code)));
    let Some((_, wanted)) = all.clone().next().filter(|(moment, _)| *moment == chain.end) else { return Vec::new() };
    all.take_while(|(_, reason)| *reason == wanted).map(|(moment, _)| moment).collect()
}

/// Adds the last restart at which a file lost something, if the last lines in some events name that file. Returns its event.
fn add_named_loss(chain: &mut Chain<'_>, node: NodeId, events: &Range<u64>) -> Option<u64> {
    let lines = Vec::from_iter(chain.output(node, events).rev().take(LAST_LINES));
    let is_named = |path: &str| lines.iter().any(|line| names_file(&line.text, path));
    let mut restarts = chain.evidence.restarts.iter().rev().filter(|one| one.node == node && one.event.0 < events.end);
    let ((event, at), (path, loss)) =
        restarts.find_map(|restart| Some((restart.event, restart.losses.iter().find(|(path, _)| is_named(path))?)))?;
    chain.add(Rank::Essential, Line::new(EventRef { event, at }, '▲', &format!("S{node} restarts; {path} {loss}")));
    last_of(chain, node, Category::Stop, event).into_iter().for_each(|told| chain.tell(Rank::High, told));
    Some(event)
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
