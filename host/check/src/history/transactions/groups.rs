//! Items in numbered groups, such as the writes of each value. A long history has very many small groups, so they
//! share one allocation.

pub(super) struct Groups<T> {
    /// The index of each group's first item, and at last the number of items.
    starts: Vec<usize>,
    items: Vec<T>,
}

impl<T: Copy> Groups<T> {
    /// Groups items, each of which comes with a number below `group_count`. Each group keeps their order.
    pub(super) fn new(group_count: usize, numbered: impl Iterator<Item = (usize, T)>) -> Self {
        let numbered = Vec::from_iter(numbered);
        let mut starts = vec![0; group_count + 1];
        for (group, _) in &numbered {
            starts[*group] += 1;
        }
        for group in 1..=group_count {
            starts[group] += starts[group - 1];
        }

        // Each number is now the end of its group. Filling the groups from behind moves it to the start.
        let mut items = Vec::from_iter(numbered.iter().map(|(_, item)| *item));
        for (group, item) in numbered.into_iter().rev() {
            starts[group] -= 1;
            items[starts[group]] = item;
        }
        Self { starts, items }
    }

    pub(super) fn get(&self, group: usize) -> &[T] {
        &self.items[self.starts[group]..self.starts[group + 1]]
    }
}
