//! Compares call stacks, to find the call that decided an action of a server, such as a reply or a write.
//!
//! The explanation of a failure shows that call, because the innermost one often only prints or writes to a socket.
//! All stacks have the innermost call first. `send:66 ← run:81` means that line 81 of `run` has called `send`.

use raftbox_observe::source::Frame;

/// Returns the number of innermost calls that two stacks share, if they share some and both have more.
pub(super) fn shared_calls(stack: &[Frame], other: &[Frame]) -> Option<usize> {
    stack.iter().zip(other).position(|(own, other)| own != other).filter(|count| *count > 0)
}

/// Returns the number of innermost calls that only pass on a server's report of a step, such as a commit.
///
/// `other_kinds` has the stacks of reports of other kinds. A line that reports commits and votes alike has decided
/// neither. With `fact:29 ← commit:156` and `fact:29 ← vote:237`, the result is 1.
pub(super) fn reporting_calls<'a>(stack: &[Frame], other_kinds: impl Iterator<Item = &'a [Frame]>) -> usize {
    other_kinds.filter_map(|other| shared_calls(stack, other)).min().unwrap_or(0)
}

/// Returns the index of the call in `stack` whose function has put two actions in their order.
///
/// `write:124 ← send:66 ← run:81` and `save:60 ← run:82` diverge in `run`, so the result is 2. The stacks of unrelated
/// threads have no such function.
pub(super) fn parting_call(stack: &[Frame], other: &[Frame]) -> Option<usize> {
    let mut from_outside = stack.iter().enumerate().rev().zip(other.iter().rev());
    let ((index, own), other) = from_outside.find(|((_, own), other)| own != other)?;
    (own.function == other.function && own.file == other.file).then_some(index)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Reads calls such as `db.sync:7 save:60`. A name with a dot is in a dependency.
    pub(in crate::failure) fn frames(calls: &str) -> Vec<Frame> {
        let frame = |call: &str| {
            let (function, line) = call.split_once(':').unwrap();
            let in_dependency = function.contains('.');
            Frame { function: function.into(), file: "main.go".into(), line: line.parse().unwrap(), in_dependency }
        };
        calls.split(' ').map(frame).collect()
    }

    #[test]
    fn only_calls_that_other_kinds_of_notes_share_are_skipped() {
        let skipped = |others: &[&str]| {
            let others = Vec::from_iter(others.iter().copied().map(frames));
            reporting_calls(&frames("print:3 fact:29 commit:156 run:9"), others.iter().map(Vec::as_slice))
        };
        assert_eq!(skipped(&["print:3 fact:29 vote:237 run:8", "boot:57"]), 2);
        assert_eq!(skipped(&["print:3 fact:29 vote:237 run:8", "print:3 boot:57"]), 1);
        assert_eq!(skipped(&["print:4 fact:29 vote:237"]), 0);
        assert_eq!(skipped(&["print:3 fact:29 commit:156 run:9"]), 0);
        assert_eq!(skipped(&[]), 0);
    }

    #[test]
    fn stacks_part_only_inside_one_function() {
        let parting = |other| parting_call(&frames("write:124 send:66 run:81 main:135"), &frames(other));
        assert_eq!(parting("save:60 run:82 main:135"), Some(2));
        assert_eq!(parting("save:60 flusher:97"), None);
        assert_eq!(parting("write:124 send:66 run:81 main:135"), None);
    }
}
