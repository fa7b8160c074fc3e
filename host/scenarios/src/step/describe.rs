//! Prints the values of a step's keys, for a short sentence about that step, such as `partition S1 S2 | S3`.

use crate::condition::Condition;
use crate::names::{CrashPoint, Jump, Message, Name, Survive, Sync, Target};
use raftbox_event::units::Span;

/// A value that a key of a step can have.
pub(super) trait Words {
    /// The separator between such values in a list.
    const SEPARATOR: &'static str = " ";
    /// Returns its text in a sentence.
    fn words(&self) -> String;
}

/// Implements [`Words`] for types whose words are their text.
macro_rules! words {
    ($($type:ty),*) => {
        $(impl Words for $type {
            fn words(&self) -> String {
                self.to_string()
            }
        })*
    };
}

words!(i32, i64, u8, u32, String, Span, Name, Target, Jump, Message, Sync, Survive, CrashPoint, Condition);

impl<T: Words> Words for Vec<T> {
    const SEPARATOR: &'static str = " | ";

    fn words(&self) -> String {
        self.iter().map(Words::words).collect::<Vec<_>>().join(T::SEPARATOR)
    }
}

#[cfg(test)]
mod tests {
    use crate::step::{Act, Name, Step, When};
    use raftbox_event::{Endpoint, NodeId};

    #[test]
    fn links_that_are_cut_both_ways_are_named_once() {
        let names = |nodes: &[NodeId]| nodes.iter().map(|node| Name(Endpoint::Node(*node))).collect();
        let cut = |from: &[NodeId], to: &[NodeId]| {
            Step { when: When::After(1), act: Act::Cut(names(from), names(to)) }.sentence()
        };
        assert_eq!(cut(&[1, 2], &[1, 2]), "cut between S1 and S2");
        assert_eq!(cut(&[1], &[2, 3]), "cut from S1 to S2 S3");
    }
}
