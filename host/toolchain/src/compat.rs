//! Keeps the Go builds of earlier releases available, so that a seed that they printed still gives the same run.
//!
//! The *schedule* is the set of rules that turns a seed into the timing and order of goroutines. Its version is in
//! each printed command, as `--schedule N`. This module turns that number into [`Quirks`]. The rest of the crate asks
//! for a quirk by name, and compares no versions.
//!
//! | file | contents |
//! |---|---|
//! | `v0_1_3` | the network code that raftbox 0.1.3 put into Go's library |

pub(crate) mod v0_1_3;

/// The ways in which an old schedule differs from the newest one, which has none of them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quirks {
    /// The host cannot interrupt goroutines.
    pub no_interruptions: bool,
    /// Printing can change a run. So all features that print reports are off: those of Raft libraries, failpoints,
    /// assertions and the labs of courses.
    pub unsteady_runtime: bool,
    /// `encoding/gob` lacks raftbox's faster code.
    pub slow_gob: bool,
    /// Go's library has the network code of 0.1.3, and no edits for `os`, time zones or `io.Copy`.
    pub library_of_0_1_3: bool,
    /// Tests do not overlap in a shared process, as they do in `go test`.
    pub no_test_overlap: bool,
    /// The host does not pause a loop that never waits.
    pub no_loop_pauses: bool,
    /// Goroutines cannot race on files.
    pub no_file_races: bool,
    /// The runtime lacks the edit that keeps spin locks from slowing a run.
    pub slow_spin_locks: bool,
    /// Locks and atomic values take more simulated time.
    pub slow_locks: bool,
    /// `-count` never runs the tests twice in one process.
    pub no_repeated_tests: bool,
    /// Goroutines do not list their locks, and a server reports neither its goroutines nor its memory.
    pub no_census: bool,
    /// The host runs the program without the stored setting `has_schedule_5`.
    pub host_before_schedule_5: bool,
    /// The host runs the program without the stored setting `has_schedule_6`.
    pub host_before_schedule_6: bool,
    /// The host runs the program without the stored setting `has_schedule_7`.
    pub host_before_schedule_7: bool,
}

impl Quirks {
    /// Returns the quirks of `raftbox go test` with a version of the schedule.
    #[must_use]
    pub fn for_tests(schedule: u8) -> Self {
        Self {
            no_interruptions: schedule < 2,
            unsteady_runtime: schedule < 3,
            slow_gob: schedule < 3,
            library_of_0_1_3: schedule < 4,
            no_test_overlap: schedule < 4,
            no_loop_pauses: schedule < 4,
            no_file_races: schedule < 5,
            slow_spin_locks: schedule < 5,
            slow_locks: schedule < 5,
            no_repeated_tests: schedule < 5,
            no_census: schedule < 7,
            host_before_schedule_5: schedule < 5,
            host_before_schedule_6: schedule < 6,
            host_before_schedule_7: schedule < 7,
        }
    }

    /// Returns the quirks of a program in a cluster. There, the version selects only Go's library, not the timing.
    #[must_use]
    pub fn for_cluster(schedule: u8) -> Self {
        Self {
            no_loop_pauses: false,
            slow_locks: false,
            no_repeated_tests: false,
            host_before_schedule_5: false,
            host_before_schedule_6: false,
            host_before_schedule_7: false,
            ..Self::for_tests(schedule)
        }
    }
}
