//! Decides whether a set, or a list without equal elements, is linearizable. In other lists, it finds only some violations.
//!
//! Such a collection only grows, so no search is needed. Of any two reads, one must contain the other. That orders all reads and the
//! elements between them. The history is linearizable exactly if this order never puts an operation before one that ended earlier.

use super::{Elements, Flaw, NEVER, Output};
use raftbox_event::sorted::{Map, SharedSort as _};

/// Returns the first read that no order explains.
pub(super) fn find_flaw(elements: &Elements, is_ordered: bool) -> Option<Flaw> {
    // The place after which each element must be there, and the read that has shown it by then.
    let mut known = Vec::from_iter(elements.by_number.iter().map(|element| (element.first_acknowledged(), None)));
    for read in &elements.outputs {
        for element in &read.elements {
            if read.ended < known[*element].0 {
                known[*element] = (read.ended, Some(read.pair));
            }
        }
    }
    let mut by_time = Vec::from_iter(0..known.len());
    by_time.shared_sort_by_key(|element| known[*element].0);
    let (mut last_read, mut by_size) = (vec![NEVER; known.len()], Map::<usize, &Output>::default());
    for read in &elements.outputs {
        let flaw = |element, state: &str, other: usize| {
            Some(Flaw::impossible(read.pair, element, format!("{state} {}", elements.by_number[other].name)))
        };
        // The element whose request is the latest, after the place of that request.
        let mut newest = (0, 0);
        for &element in &read.elements {
            let asked = elements.by_number[element].adds.first().map_or(NEVER, |add| add.requested);
            let is_again = std::mem::replace(&mut last_read[element], read.ended) == read.ended;
            if is_again && !(is_ordered && elements.by_number[element].is_repeated()) {
                return Some(Flaw::impossible(read.pair, element, "present twice"));
            } else if asked > read.ended {
                return Some(Flaw::impossible(read.pair, element, super::PRESENT));
            } else if is_ordered && !is_again && known[element].0 < newest.0 {
                return flaw(newest.1, "ahead of the earlier", element);
            }
            newest = newest.max((asked, element));
        }
        let lacks = |element: &usize| last_read[*element] != read.ended;
        match by_time.iter().copied().find(lacks).map(|element| (element, known[element])) {
            Some((element, (since, witness))) if since < read.pair.asked => {
                return Some(Flaw { culprit: read.pair, element, state: None, witness });
            }
            Some((element, (since, _))) if since < newest.0 => {
                return flaw(newest.1, "present without the earlier", element);
            }
            _ => {}
        }
        let size = read.elements.len();
        let neighbours =
            [by_size.last_up_to(&size), by_size.iter().rev().take_while(|(other, _)| **other > size).last()];
        let differs = |(_, other): (_, &&Output)| difference(&read.elements, &other.elements, is_ordered, &lacks);
        if let Some((own, other)) = neighbours.into_iter().flatten().find_map(differs) {
            return flaw(own, "present where another read has", other);
        }
        by_size.insert(size, read);
    }
    None
}

/// Returns an element of each of two reads, if neither read contains the other. `lacks` tests the first read.
fn difference(
    own: &[usize],
    other: &[usize],
    is_ordered: bool,
    lacks: &dyn Fn(&usize) -> bool,
) -> Option<(usize, usize)> {
    if is_ordered {
        return own.iter().copied().zip(other.iter().copied()).find(|(own, other)| own != other);
    }
    let missing = other.iter().copied().find(lacks)?;
    let mut sorted = other.to_vec();
    sorted.shared_sort();
    Some((*own.iter().find(|element| sorted.binary_search(element).is_err())?, missing))
}
