//! Reduces a list until a failure needs each of its items. The shrinkers of clusters and of tests share this.
//!
//! It tries to remove chunks of neighbouring items, from the end of the list to its start. Each pass halves the size
//! of the chunks. One removal can make another one possible, so the pass over single items repeats until it removes
//! nothing. Here the failure needs `c` and `f`:
//!
//! ```text
//! size  list       tried            removed
//! 4     abcdefgh   efgh, abcd       -
//! 2     abcdefgh   gh, ef, cd, ab   gh, ab
//! 1     cdef       f, e, d, c       e, d
//! 1     cf         f, c             -
//! ```

use std::ops::Range;

/// Returns a copy of a list without one chunk.
#[must_use]
pub fn without<T: Clone>(items: &[T], chunk: &Range<usize>) -> Vec<T> {
    [&items[..chunk.start], &items[chunk.end..]].concat()
}

/// Removes items, first many at a time and then one by one, until every item is needed.
///
/// `first_removable` returns the index of the first chunk [without] which the failure stays. It gets all remaining
/// chunks of a pass, so that it can try several at once.
pub fn minimize<T: Clone, E>(
    items: &mut Vec<T>,
    mut first_removable: impl FnMut(&[T], &[Range<usize>]) -> Result<Option<usize>, E>,
) -> Result<(), E> {
    let mut chunk_size = items.len().div_ceil(2);
    while chunk_size > 0 {
        // The last chunk comes first, so a removal does not shift the chunks that are still to try.
        let len_before = items.len();
        let chunk_ends = (1..=len_before).rev().step_by(chunk_size);
        let chunks = Vec::from_iter(chunk_ends.map(|end| end.saturating_sub(chunk_size)..end));

        let mut untried = chunks.as_slice();
        while let Some(index) = first_removable(items, untried)? {
            items.drain(untried[index].clone());
            untried = &untried[index + 1..];
        }

        if chunk_size > 1 || items.len() == len_before {
            chunk_size /= 2;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_needed_items_stay() {
        for needed in [&[][..], &[0], &[999], &[3, 500, 501]] {
            let (mut items, mut runs): (Vec<u32>, _) = ((0..1000).collect(), 0);
            let fails = |list: &[u32], gaps: &[std::ops::Range<usize>]| {
                Ok::<_, ()>(gaps.iter().position(|gap| {
                    runs += 1;
                    needed.iter().all(|item| super::without(list, gap).contains(item))
                }))
            };
            super::minimize(&mut items, fails).unwrap();
            assert!(items == needed && runs < 100, "{items:?} after {runs} runs");
        }
    }
}
