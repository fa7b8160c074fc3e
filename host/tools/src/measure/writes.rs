//! Finds the gaps between successful writes, and their latencies, in the history of a run's clients. The meter calls it
//! at the end of a run. Writes count only within the *fault window*, in which clients work and faults happen.
//!
//! The last gap needs care. It is no outage if the clients have nothing more to write, or if it is an ordinary pause
//! that the end of the run cuts off. So it counts only if a request in it was repeated, has failed, or still waits at
//! the end.
//!
//! ```text
//! successes at     unsuccessful at   end     longest gap
//! 1 s, 2 s, 5 s    3 s               9 s     3 s
//! 1 s, 2 s, 5 s    3 s, 6 s          9 s     4 s, and open
//! 1 s, 2 s, 5 s    3 s, 6 s          7 s     3 s
//! ```

use super::{Measurement, percentile};
use raftbox_check::history::recorder::Recorder;
use raftbox_check::history::{Answer, Call, Operation, edn};
use raftbox_check::programs::Programs;
use raftbox_event::Micros;
use raftbox_event::sorted::SharedSort as _;

/// The writes of a run's fault window.
#[derive(Default)]
pub(super) struct Writes {
    /// The times at which clients learned of a success.
    successes: Vec<Micros>,
    latencies: Vec<Micros>,
    /// The last time at which a request was repeated, failed, or still waited at the end.
    last_unsuccessful_at: Option<Micros>,
    /// Whether any client has tried to write.
    has_attempt: bool,
    end: Micros,
}

/// The answers to all operations of a run, also after its fault window.
#[derive(Default)]
pub(super) struct Answers {
    /// The times at which a read was answered.
    reads: Vec<Micros>,
    /// The same for all other operations.
    others: Vec<Micros>,
    /// The last time at which a client began an attempt that did not succeed.
    pub(super) last_vain_attempt: Option<Micros>,
}

impl Answers {
    /// Returns the times of the successes, in order. If the servers allow stale reads, a read needs no working cluster,
    /// so it does not count.
    pub(super) fn successes(&self, are_reads_stale: bool) -> Vec<Micros> {
        let mut successes = self.others.clone();
        if !are_reads_stale {
            successes.extend(&self.reads);
        }
        successes.shared_sort();
        successes
    }

    fn add(&mut self, operation: &Operation, time_of: &dyn Fn(u64) -> Micros) {
        match &operation.answered {
            Some((position, _)) if operation.is_read() => self.reads.push(time_of(*position)),
            Some((position, _)) => self.others.push(time_of(*position)),
            None => self.last_vain_attempt = self.last_vain_attempt.max(Some(time_of(operation.asked))),
        }
    }
}

impl Writes {
    /// Reads the history of a run of *guests*, the Rafts that are written for raftbox. `retries` has the last time at
    /// which a client had to try again: within the fault window, and after it.
    pub(super) fn of_guests(recorder: &Recorder, retries: [Option<Micros>; 2], end: Micros) -> (Self, Answers) {
        let [last_retry_at, late_retry_at] = retries;
        let last_vain_attempt = last_retry_at.max(late_retry_at);
        let mut writes = Self { last_unsuccessful_at: last_retry_at, end, ..Self::default() };
        let mut all_answers = Answers { last_vain_attempt, ..Answers::default() };
        let operations = recorder.history().operations;
        for operation in &operations {
            writes.add(operation, &|position| recorder.time(position));
            all_answers.add(operation, &|position| recorder.time(position));
        }

        // The history lacks the writes that all nodes have refused, and without a leader, a client cannot even open a
        // session. So retries without any answer also count as an attempt to write.
        let mut answers = operations.iter().filter_map(|operation| operation.answered.as_ref());
        let has_answer = answers.any(|(position, _)| recorder.time(*position) < end);
        writes.has_attempt |= last_retry_at.is_some() && !has_answer;
        (writes, all_answers)
    }

    /// Reads the history that the clients of *programs*, ordinary servers, have printed.
    pub(super) fn of_programs(programs: &Programs, end: Micros) -> (Self, Answers) {
        let mut writes = Self { end, ..Self::default() };
        let mut answers = Answers::default();
        let (text, times) = programs.history();
        // The checker reports a history that cannot be read.
        let Ok(recorded) = edn::parse_printed(&text) else { return (writes, answers) };
        let time_of_line = |line: u64| {
            let index = usize::try_from(line).ok().and_then(|line| line.checked_sub(1));
            index.and_then(|index| times.get(index)).copied().unwrap_or(end)
        };

        let (operations, failed) = match &recorded.transactions {
            Some(transactions) => transactions.whole_operations(),
            None => (recorded.history.operations.clone(), recorded.failed().to_vec()),
        };
        for operation in &operations {
            writes.add(operation, &time_of_line);
            answers.add(operation, &time_of_line);
        }

        // A compare-and-set also fails in a healthy cluster, so its failure is no sign of an outage.
        let failed = failed.iter().filter(|operation| !matches!(operation.call, Call::CompareAndSet(..)));
        for operation in failed {
            answers.add(operation, &time_of_line);
            let asked_at = time_of_line(operation.asked);
            if asked_at < end {
                writes.has_attempt |= !operation.is_read();
                writes.last_unsuccessful_at = writes.last_unsuccessful_at.max(Some(asked_at));
            }
        }
        (writes, answers)
    }

    /// Adds an operation. `time_of` gives the time of a position in its history.
    fn add(&mut self, operation: &Operation, time_of: &dyn Fn(u64) -> Micros) {
        let asked_at = time_of(operation.asked);
        if asked_at >= self.end {
            return;
        }
        self.has_attempt |= !operation.is_read();

        let Some((position, answer)) = &operation.answered else {
            self.last_unsuccessful_at = self.last_unsuccessful_at.max(Some(asked_at));
            return;
        };
        let answered_at = time_of(*position);
        if answered_at >= self.end {
            // A client that waits for a read cannot write either.
            self.last_unsuccessful_at = Some(self.end);
        } else if !operation.is_read() && *answer != Answer::Swapped(false) {
            self.successes.push(answered_at);
            self.latencies.push(answered_at.saturating_sub(asked_at));
        }
    }

    pub(super) fn add_to(mut self, measurement: &mut Measurement) {
        self.latencies.shared_sort();
        let median = percentile(&self.latencies, 50);
        let p99 = percentile(&self.latencies, 99);
        measurement.latency = median.zip(p99).map(|(median, p99)| [*median, *p99]);

        self.successes.shared_sort();
        let Some(&last_success) = self.successes.last() else {
            if self.has_attempt {
                measurement.write_gap = Some(self.end);
                measurement.ends_without_writes = true;
            }
            return;
        };

        let longest_gap = self.successes.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0);
        let last_gap = self.end - last_success;
        let is_open = self.last_unsuccessful_at > Some(last_success) && last_gap > longest_gap;
        measurement.write_gap = Some(if is_open { last_gap } else { longest_gap });
        measurement.ends_without_writes = is_open;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn gap(successes: &[Micros], last_unsuccessful_at: Option<Micros>, end: Micros) -> (Option<Micros>, bool) {
        let writes =
            Writes { successes: successes.to_vec(), last_unsuccessful_at, has_attempt: true, end, ..Writes::default() };
        let mut measurement = Measurement::default();
        writes.add_to(&mut measurement);
        (measurement.write_gap, measurement.ends_without_writes)
    }

    #[test]
    fn a_write_that_succeeds_only_after_the_end_keeps_its_gap_open() {
        let mut writes = Writes { end: 9, ..Writes::default() };
        for (asked, answered) in [(0, 1), (1, 2), (3, 12)] {
            let answered = Some((answered, Answer::Done));
            writes
                .add(&Operation { process: 0, key: vec![], call: Call::Delete, asked, answered }, &|position| position);
        }
        let mut measurement = Measurement::default();
        writes.add_to(&mut measurement);
        assert_eq!((measurement.write_gap, measurement.ends_without_writes), (Some(7), true));
    }

    #[test]
    fn the_last_gap_counts_only_with_trouble() {
        assert_eq!(gap(&[1, 5, 2], Some(3), 9), (Some(3), false));
        assert_eq!(gap(&[1, 5, 2], None, 9), (Some(3), false));
        assert_eq!(gap(&[1, 5, 2], Some(6), 9), (Some(4), true));
        assert_eq!(gap(&[1, 5, 2], Some(6), 7), (Some(3), false));
        assert_eq!(gap(&[], None, 9), (Some(9), true));
    }
}
