//! The result of running a program as a test: alone on one machine, with one seed.
//!
//! `Program::run` returns an [`Outcome`]. A test binary can have many tests, and its caller can run it several times
//! for one seed, each time with some of them. [`Outcome::add`] then combines the results.

use crate::ending::Ending;
use crate::files::WrittenFile;
use crate::kernel::Refusal;
use crate::nanos::Nanos;
use crate::schedule::interrupt;
use raftbox_event::trace::Digest;
use raftbox_observe::host_line::MachineLimit;

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// How the program ended.
    pub ending: Ending,
    /// Everything that it printed, and the messages of the host.
    pub output: Vec<u8>,
    /// The virtual time that passed.
    pub time: Nanos,
    /// The number of reads of the clock.
    pub clock_reads: u64,
    /// A hash of its memory at the end, or 0 if the settings do not ask for it.
    pub memory: u64,
    /// The size of its memory at the end.
    pub memory_bytes: u64,
    /// Where the seed has preempted its goroutines or threads.
    pub interruptions: interrupt::Report,
    /// The source lines of the loops that were paused, because they never wait.
    pub loops: std::collections::BTreeSet<String>,
    /// The results of checking the states that its Raft nodes have reported. Each has the name of its test, or an empty
    /// string if that is unknown.
    pub raft: Vec<(String, raftbox_check::facts::JudgedFacts)>,
    /// The limits of the simulated machine that it has reached. Each has the names of the tests in that instance,
    /// joined by `", "`, or an empty string if they are unknown.
    pub limits: Vec<(String, MachineLimit)>,
    /// The calls that a limit has made fail. Each has names as in `limits`.
    pub refusals: Vec<(String, Refusal)>,
    /// The hidden or ignored files that it has looked for, and that its pack lacks. Each has names as in `limits`.
    pub withheld: Vec<(String, String)>,
    /// The files that it wrote, if the settings ask for them.
    pub files: Vec<WrittenFile>,
    /// The reports of its own assertions, once they are taken out of its output.
    pub assertions: raftbox_check::assertions::Counts,
}

impl Outcome {
    /// Creates a result without time, memory and interruptions.
    #[must_use]
    pub fn new(ending: Ending, output: Vec<u8>) -> Self {
        Self { ending, output, ..Self::default() }
    }

    /// Adds the time, memory, loops, limits and Raft results of another instance of the same program. `test` names the
    /// tests that this other instance has run.
    pub fn add(&mut self, other: &Self, test: &str) {
        self.raft.extend(other.raft.iter().map(|(_, judged)| (test.to_owned(), judged.clone())));
        self.limits.extend(other.limits.iter().map(|(_, limit)| (test.to_owned(), *limit)));
        self.refusals.extend(other.refusals.iter().map(|(_, refusal)| (test.to_owned(), refusal.clone())));
        self.withheld.extend(other.withheld.iter().map(|(_, path)| (test.to_owned(), path.clone())));
        self.time += other.time;
        self.clock_reads += other.clock_reads;
        self.memory = self.memory.rotate_left(1) ^ other.memory;
        self.memory_bytes = self.memory_bytes.max(other.memory_bytes);
        self.loops.extend(other.loops.iter().cloned());
    }

    /// Returns the last limit that the instance of a test has reached, or else one that has refused a call of that
    /// test. A failure of the whole program can follow from the call of any test.
    #[must_use]
    pub fn limit_of(&self, test: &str, is_whole_program: bool) -> Option<MachineLimit> {
        let top_level_test = test.split('/').next();
        let concerns_test = |(instance, refusal): &&(String, Refusal)| match &refusal.test {
            Some(caller) if !is_whole_program => top_level_test == Some(caller),
            _ => can_have_run(instance, test),
        };
        let refused = self.refusals.iter().rfind(concerns_test).map(|(_, refusal)| refusal.limit);
        find_for_test(&self.limits, test).copied().or(refused)
    }

    /// Returns a withheld file that the instance of a test has looked for.
    #[must_use]
    pub fn withheld_from(&self, test: &str) -> Option<&str> {
        find_for_test(&self.withheld, test).map(String::as_str)
    }

    /// Returns a hash of the ending, the time and the output.
    #[must_use]
    pub fn digest(&self) -> Digest {
        let Self { ending, time, clock_reads, output, .. } = self;
        let end = format!("{ending:?} {} {clock_reads}", time.as_nanos());
        Digest(xxhash_rust::xxh3::xxh3_128(&[end.as_bytes(), output].concat()))
    }
}

/// Returns the last item of an instance that can have run a test.
fn find_for_test<'a, T>(items: &'a [(String, T)], test: &str) -> Option<&'a T> {
    let found = items.iter().rfind(|(tests, _)| can_have_run(tests, test));
    found.map(|(_, item)| item)
}

/// Whether an instance with the names `tests` can have run a test.
fn can_have_run(tests: &str, test: &str) -> bool {
    tests.is_empty() || tests.split(", ").any(|name| name == test)
}
