//! Maps and sets in sorted vectors, and a sort that needs little code.
//!
//! They keep the WebAssembly of raftbox's web page small. The compiler copies a map's code for each type, and these
//! copies are ten times smaller than those of a `BTreeMap`. An insertion moves all later keys, so use them for few
//! keys, or for keys that mostly grow.

#![allow(missing_docs, reason = "the methods mean the same as those of the standard library")]

use std::borrow::Borrow;
use std::cmp::Ordering;

/// A stable sort. In WebAssembly all item types share its code, whereas the standard sort adds some kilobytes for each
/// type.
pub trait SharedSort<T> {
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn shared_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.shared_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    fn shared_sort(&mut self)
    where
        T: Ord,
    {
        self.shared_sort_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn shared_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        if cfg!(target_family = "wasm") {
            for (one, other) in swaps(self.len(), &|one, other| compare(&self[one], &self[other])) {
                self.swap(one, other);
            }
        } else {
            self.sort_by(compare);
        }
    }
}

/// Returns the swaps that sort a list. `compare` gets two indexes into it.
///
/// ```text
/// list      c a b
/// sources   1 2 0            index 0 must get the item that is now at index 1, and so on
/// swaps     (0, 1), (1, 2)
/// ```
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<(usize, usize)> {
    // Equal items keep the order of their indexes, which makes the sort stable.
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_unstable_by(|one, other| compare(*one, *other).then(one.cmp(other)));

    // Follow each cycle of that permutation. An index that is done becomes its own source.
    let mut swaps = Vec::new();
    for start in 0..len {
        let mut index = start;
        loop {
            let source = std::mem::replace(&mut sources[index], index);
            if source == start {
                break;
            }
            swaps.push((index, source));
            index = source;
        }
    }
    swaps
}

/// A map in a sorted vector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Map<K, V>(Vec<(K, V)>);

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<K: Ord, V> Map<K, V> {
    /// Like `binary_search`: returns the index of a key, or as the error the index where it belongs.
    #[inline]
    fn search<Q: Ord + ?Sized>(&self, key: &Q) -> Result<usize, usize>
    where
        K: Borrow<Q>,
    {
        // New and recent keys are mostly the last ones.
        match self.0.last().map(|(last, _)| last.borrow().cmp(key)) {
            None | Some(Ordering::Less) => Err(self.0.len()),
            Some(Ordering::Equal) => Ok(self.0.len() - 1),
            _ => self.0.binary_search_by(|(other, _)| other.borrow().cmp(key)),
        }
    }

    #[inline]
    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| &self.0[index].1)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| &mut self.0[index].1)
    }

    /// The last key that is not greater than this one, with its value.
    pub fn last_up_to(&self, key: &K) -> Option<(&K, &V)> {
        let index = match self.search(key) {
            Ok(index) => index,
            Err(next_index) => next_index.checked_sub(1)?,
        };
        self.0.get(index).map(|(key, value)| (key, value))
    }

    #[inline]
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.search(key).is_ok()
    }

    /// Sets the value of a key, and returns the one before.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.search(&key) {
            Ok(index) => Some(std::mem::replace(&mut self.0[index].1, value)),
            Err(index) => {
                self.0.insert(index, (key, value));
                None
            }
        }
    }

    #[inline]
    pub fn remove<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.search(key).ok().map(|index| self.0.remove(index).1)
    }

    /// The value of a key. If there is none, it gets the default value.
    #[inline]
    pub fn or_default(&mut self, key: K) -> &mut V
    where
        V: Default,
    {
        let index = self.search(&key).unwrap_or_else(|index| {
            self.0.insert(index, (key, V::default()));
            index
        });
        &mut self.0[index].1
    }

    pub fn iter(&self) -> impl DoubleEndedIterator<Item = (&K, &V)> {
        self.0.iter().map(|(key, value)| (key, value))
    }

    pub fn keys(&self) -> impl Iterator<Item = &K> {
        self.0.iter().map(|(key, _)| key)
    }

    pub fn values(&self) -> impl Iterator<Item = &V> {
        self.0.iter().map(|(_, value)| value)
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&K, &mut V)> {
        self.0.iter_mut().map(|(key, value)| (&*key, value))
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut V> {
        self.0.iter_mut().map(|(_, value)| value)
    }

    pub fn into_values(self) -> impl Iterator<Item = V> {
        self.0.into_iter().map(|(_, value)| value)
    }

    /// Removes all keys for which `should_remove` is true, and returns them with their values.
    pub fn extract_if(&mut self, mut should_remove: impl FnMut(&K, &V) -> bool) -> impl Iterator<Item = (K, V)> {
        self.0.extract_if(.., move |(key, value)| should_remove(key, value))
    }

    /// Removes all keys for which `should_keep` is false.
    pub fn retain(&mut self, mut should_keep: impl FnMut(&K, &V) -> bool) {
        self.0.retain(|(key, value)| should_keep(key, value));
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for Map<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(items: I) -> Self {
        let mut map = Self::default();
        for (key, value) in items {
            map.insert(key, value);
        }
        map
    }
}

/// Collects a set. `collect` would first sort the items, with code of its own for each type.
pub fn set_of<T: Ord>(items: impl IntoIterator<Item = T>) -> std::collections::BTreeSet<T> {
    let mut set = std::collections::BTreeSet::new();
    set.extend(items);
    set
}

/// A set in a sorted vector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Set<K>(Map<K, ()>);

impl<K> Default for Set<K> {
    fn default() -> Self {
        Self(Map::default())
    }
}

impl<K: Ord> Set<K> {
    /// Adds a key; `false` if it is there already.
    pub fn insert(&mut self, key: K) -> bool {
        self.0.insert(key, ()).is_none()
    }

    pub fn remove(&mut self, key: &K) -> bool {
        self.0.remove(key).is_some()
    }

    #[inline]
    pub fn contains(&self, key: &K) -> bool {
        self.0.contains_key(key)
    }

    pub fn iter(&self) -> impl Iterator<Item = &K> {
        self.0.keys()
    }

    /// Removes all keys for which `should_keep` is false.
    pub fn retain(&mut self, mut should_keep: impl FnMut(&K) -> bool) {
        self.0.retain(|key, ()| should_keep(key));
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl<K: Ord> FromIterator<K> for Set<K> {
    fn from_iter<I: IntoIterator<Item = K>>(keys: I) -> Self {
        let mut set = Self::default();
        for key in keys {
            set.insert(key);
        }
        set
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_swaps_give_the_order_of_the_standard_sort() {
        for len in 0..200 {
            let mut list: Vec<_> = (0..len).map(|index| (index * index * (len + 3) % 17, index)).collect();
            let mut expected = list.clone();
            expected.sort_by_key(|(key, _)| *key);
            for (one, other) in swaps(len, &|one, other| list[one].0.cmp(&list[other].0)) {
                list.swap(one, other);
            }
            assert_eq!(list, expected);
        }
    }

    #[test]
    fn keys_are_sorted_and_unique() {
        let mut map = Map::default();
        let before: Vec<_> = [5, 9, 1, 5, 7].into_iter().map(|key| map.insert(key, 10 * key)).collect();
        assert_eq!(before, [None, None, None, Some(50), None]);
        *map.or_default(6) += 1;
        assert_eq!(map.iter().collect::<Vec<_>>(), [(&1, &10), (&5, &50), (&6, &1), (&7, &70), (&9, &90)]);
        assert_eq!((map.remove(&5), map.remove(&5), map.get(&7), map.len()), (Some(50), None, Some(&70), 4));
        map.retain(|key, _| *key > 6);
        assert_eq!(map.keys().collect::<Vec<_>>(), [&7, &9]);
        let set: Set<u32> = [3, 1, 3].into_iter().collect();
        assert_eq!(set.iter().collect::<Vec<_>>(), [&1, &3]);
    }
}
