//! Finds a written value in packets and files, at the places where its bytes are unmistakable.
//!
//! A value is searched as it was sent, and in Base64. A long one counts wherever it is not a part of another value.
//!
//! A short one, such as `22`, can also be an index or a size. It counts only behind its key, and only in a *frame*: the
//! bytes between the two. The frame must have proved itself on the other writes of the run:
//!
//! ```text
//! {"key":"k1","term":22,"value":"22"}
//!
//! frame                   what follows a key and that frame elsewhere
//! ","term":               numbers that were not written to that key, so this frame does not count
//! ","term":22,"value":"   only written values
//! ```
//!
//! If a frame has a part that changes, such as an index, its last bytes can prove themselves instead.
//!
//! Bytes that occur before the write has begun cannot be the value. Such a form does not count anywhere.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use memchr::memmem;
use raftbox_event::EventNumber;
use raftbox_explain::evidence::{DecidingValue, WrittenValue};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The length from which a value needs no frame.
const LONG_BYTES: usize = 8;
/// The most bytes of a frame.
const FRAME_BYTES_MAX: usize = 32;
/// The lengths of the ends of a frame that are tried.
const FRAME_END_BYTES: [usize; 2] = [8, 2];
/// The fewest different values that prove a frame.
const PROVING_VALUES: usize = 3;
/// The most earlier writes that are tried as a control.
const CONTROLS_MAX: usize = 4;

/// The frame of a short value. A long one has none.
pub(super) type Form = Option<Vec<u8>>;

/// A place that may have a value.
#[derive(Clone, Debug)]
pub(super) struct Match {
    pub(super) bytes: Range<usize>,
    pub(super) form: Form,
}

/// A write with the ways to spell its value.
pub(super) struct Target<'a> {
    write: &'a WrittenValue,
    spellings: [Vec<u8>; 2],
}

impl Target<'_> {
    fn is_long(&self) -> bool {
        self.spellings[0].len() >= LONG_BYTES
    }
}

pub(super) struct Search<'a> {
    pub(super) target: Target<'a>,
    /// The last acknowledged writes before it whose values are as easy to find.
    controls: Vec<Target<'a>>,
    /// The spellings of all values of each key.
    by_key: BTreeMap<&'a [u8], BTreeSet<Vec<u8>>>,
}

impl<'a> Search<'a> {
    pub(super) fn new(value: &'a DecidingValue, stored_form: &dyn Fn(&[u8]) -> Vec<u8>) -> Self {
        let target_of = |write: &'a WrittenValue| {
            let stored = stored_form(&write.value);
            let encoded = BASE64_STANDARD.encode(&stored).into_bytes();
            Target { write, spellings: [stored, encoded] }
        };
        let target = target_of(&value.write);

        let mut by_key: BTreeMap<&[u8], BTreeSet<Vec<u8>>> = BTreeMap::new();
        for write in &value.all_writes {
            by_key.entry(&write.key).or_default().extend(target_of(write).spellings);
        }

        let earlier = value.all_writes.iter().filter(|write| write.is_acknowledged && write.began < value.write.began);
        let controls = earlier.rev().map(target_of).filter(|control| control.is_long() == target.is_long());
        Self { controls: controls.take(CONTROLS_MAX).collect(), target, by_key }
    }

    /// Returns the number of bytes before the end of a match that its search needs.
    pub(super) fn context_bytes(&self) -> usize {
        self.target.write.key.len() + FRAME_BYTES_MAX + self.target.spellings[1].len()
    }

    /// Returns the places that may have the value of a write. Only those with a [trusted](Self::trusted_forms) form do.
    pub(super) fn candidates(&self, target: &Target<'_>, bytes: &[u8]) -> Vec<Match> {
        let mut matches = Vec::new();
        for spelling in target.spellings.iter().filter(|spelling| !spelling.is_empty()) {
            for start in memmem::find_iter(bytes, spelling) {
                let place = start..start + spelling.len();
                if !target.is_long() {
                    let frame = frame_before(&target.write.key, bytes, &place);
                    matches.extend(frame.map(|frame| Match { bytes: place, form: Some(frame.to_vec()) }));
                } else if !self.is_part_of_other_value(bytes, &place) {
                    matches.push(Match { bytes: place, form: None });
                }
            }
        }
        matches
    }

    fn is_part_of_other_value(&self, bytes: &[u8], place: &Range<usize>) -> bool {
        let mut longer_values = self.by_key.values().flatten().filter(|other| other.len() > place.len());
        longer_values.any(|other| {
            let mut starts = memmem::find_iter(other, &bytes[place.clone()]).map(|skip| place.start.checked_sub(skip));
            starts.any(|start| start.is_some_and(|start| bytes[start..].starts_with(other)))
        })
    }

    /// Returns those forms of the candidates of a write that are unmistakable in a medium.
    ///
    /// Each of the `sightings` is a form with the event in which it was sent or written.
    pub(super) fn trusted_forms(
        &self,
        target: &Target<'_>,
        sightings: &[(&Form, EventNumber)],
        medium: &[&[u8]],
    ) -> BTreeSet<Form> {
        let mut forms = BTreeSet::from_iter(sightings.iter().map(|(form, _)| (*form).clone()));
        forms.retain(|form| sightings.iter().all(|(other, event)| *other != form || *event >= target.write.began));
        forms.retain(|form| form.as_ref().is_none_or(|frame| self.is_proven(frame, medium)));
        forms
    }

    fn is_proven(&self, frame: &[u8], medium: &[&[u8]]) -> bool {
        let mut ends =
            FRAME_END_BYTES.iter().filter_map(|length| frame.split_at_checked(frame.len().checked_sub(*length)?));
        self.leads_to_values(frame, 0, medium)
            || ends.any(|(start, end)| {
                memmem::find(frame, end) == Some(start.len())
                    && self.leads_to_values(end, FRAME_BYTES_MAX - end.len(), medium)
            })
    }

    /// Whether only values of a key follow that key and then a mark, and whether there are several. At most `gap` bytes
    /// lie between the key and the mark.
    fn leads_to_values(&self, mark: &[u8], gap: usize, medium: &[&[u8]]) -> bool {
        let mut values = BTreeSet::new();
        for (key, spellings) in &self.by_key {
            let keys = medium.iter().flat_map(|bytes| memmem::find_iter(bytes, key).map(|at| &bytes[at + key.len()..]));
            for after_key in keys {
                let nearby = &after_key[..after_key.len().min(gap + mark.len())];
                let Some(rest) = memmem::find(nearby, mark).map(|at| &after_key[at + mark.len()..]) else { continue };

                // An empty value proves nothing, and neither does one that the end of the bytes may have cut.
                let length = rest.iter().position(|byte| !byte.is_ascii_alphanumeric());
                if length == Some(0) {
                    continue;
                }
                match spellings.iter().find(|value| rest.starts_with(value) && ends_number(rest, value.len())) {
                    Some(value) => drop(values.insert(value)),
                    None if length.is_none() => {}
                    None => return false,
                }
            }
        }
        values.len() >= PROVING_VALUES
    }

    /// Whether a medium shows an earlier value, so that it would probably show this one too.
    pub(super) fn has_control_in(&self, medium: &[&[u8]]) -> bool {
        self.controls.iter().any(|control| {
            let mut matches = medium.iter().flat_map(|bytes| self.candidates(control, bytes));
            matches.any(|found| found.form.is_none_or(|frame| self.is_proven(&frame, medium)))
        })
    }

    /// Returns the likely reasons why a medium does not show the value.
    pub(super) fn obstacles(&self) -> &'static str {
        if self.target.is_long() {
            "it may be encrypted, compressed or encoded"
        } else {
            "it is too short to tell from other bytes, or encrypted or compressed"
        }
    }
}

/// Returns the bytes between a short value and the nearest key before it, if the value stands by itself.
fn frame_before<'b>(key: &[u8], bytes: &'b [u8], value: &Range<usize>) -> Option<&'b [u8]> {
    let before = &bytes[value.start.saturating_sub(key.len() + FRAME_BYTES_MAX)..value.start];
    let frame = &before[memmem::rfind(before, key)? + key.len()..];
    let stands_alone = !frame.last()?.is_ascii_digit() && ends_number(bytes, value.end);
    stands_alone.then_some(frame)
}

/// Whether a number that ends before an offset has no further digits.
fn ends_number(bytes: &[u8], offset: usize) -> bool {
    !bytes.get(offset).is_some_and(u8::is_ascii_digit)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the unmistakable places of the last of these values of `k1`.
    fn find(values: &[&str], medium: &str) -> Vec<usize> {
        let write = |(index, value): (u64, &&str)| WrittenValue {
            key: b"k1".into(),
            value: value.as_bytes().into(),
            began: EventNumber::new(index),
            is_acknowledged: true,
        };
        let all_writes = Vec::from_iter((0..).zip(values).map(write));
        let value = DecidingValue { write: all_writes.last().unwrap().clone(), all_writes, receiver: None, servers: 1 };

        let search = Search::new(&value, &<[u8]>::to_vec);
        let candidates = search.candidates(&search.target, medium.as_bytes());
        let sightings = Vec::from_iter(candidates.iter().map(|found| (&found.form, EventNumber::MAX)));
        let forms = search.trusted_forms(&search.target, &sightings, &[medium.as_bytes()]);
        candidates.iter().filter(|found| forms.contains(&found.form)).map(|found| found.bytes.start).collect()
    }

    #[test]
    fn a_long_value_counts_unless_it_is_part_of_another() {
        let values = ["117xxxxxx", "17xxxxxxx", "17xxxxxx"];
        assert_eq!(find(&values, "117xxxxxx 17xxxxxxx 917xxxxxx MTd4eHh4eHg="), [21, 30]);
    }

    #[test]
    fn a_short_value_counts_only_in_a_frame_that_other_values_have_proved() {
        let values = ["2", "4", "6"];
        assert_eq!(find(&values, "k1=2 k1=4 k1= k1=6;"), [17]);
        assert_eq!(find(&values, "k1=Mg== k1=NA== k1=Ng== "), [19]);
        assert_eq!(find(&values, "k1#3 =(2 k1#5 =(4 k1#6 =(6 "), [25]);
        // In order: too few values; a number that nobody wrote; no key; a longer number.
        for medium in ["k1=4 k1=6 ", "k1#2 k1#4 k1#5 k1#6 ", "2 4 6 ", "k1=2 k1=4 k1=66 "] {
            assert_eq!(find(&values, medium), [0; 0], "{medium}");
        }
    }
}
