//! A library whose test calls some of its functions.

/// A list of entries.
#[derive(Clone, Debug, Default)]
pub struct Log<T>(Vec<T>);

impl<T> Log<T> {
    /// Adds an entry.
    pub fn append(&mut self, entry: T) {
        self.0.push(entry);
    }

    /// Removes the later entries.
    pub fn truncate(&mut self, length: usize) {
        self.0.truncate(length);
    }
}

/// Adds up the first 100 entries.
pub fn sum(log: &mut Log<u32>) -> u32 {
    if log.0.len() > 100 {
        log.truncate(100);
    }
    log.0.iter().sum()
}

/// Nothing calls this.
#[must_use]
pub fn unused() -> Vec<u32> {
    vec![0; 3]
}

#[test]
fn entries_add_up() {
    let mut log = Log::default();
    std::thread::scope(|scope| drop(scope.spawn(|| log.append(2))));
    assert_eq!(sum(&mut log), 2);
}
