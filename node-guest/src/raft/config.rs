//! The settings of a node: timeouts, size limits and optional features. The members are in `membership.rs`.
//!
//! Each setting is an integer or a flag, so that a scenario can name and vary it. `crate::settings` reads them once, at
//! boot. The defaults suit a network with a latency of a few milliseconds.

use std::fmt;

use super::entry::Entry;
use super::{Micros, NodeId};

/// The settings of one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The interval between a leader's heartbeats.
    pub heartbeat_us: Micros,
    /// The shortest election timeout (paper 5.2); also how long a leader counts as alive for a pre-vote (thesis 9.6).
    pub election_min_us: Micros,
    /// The election timeout is drawn below this.
    pub election_max_us: Micros,
    /// Whether a node asks if it could win before it raises its term (thesis 9.6).
    pub pre_vote: bool,
    /// Whether a new leader appends an empty entry, which commits the entries of earlier terms (paper 8).
    pub no_op: bool,
    /// Whether a leader steps down if it has not heard from a quorum within `election_min_us` (thesis 6.2).
    pub check_quorum: bool,
    /// Whether a node ignores vote requests, including their term, while it hears from a leader (thesis 4.2.3).
    pub sticky_leader: bool,
    /// Whether a leader that a quorum has recently confirmed may answer reads without asking again (thesis 6.4.1).
    pub lease: bool,
    /// The assumed limit of each clock's error in rate, in parts per million. It shortens leases. The node cannot
    /// verify it.
    pub lease_drift_ppm: u32,
    /// A leader steps down if a sync has been running for this long. With 0, it waits forever.
    pub disk_stall_us: Micros,
    /// The maximum number of appends with entries, or of snapshot chunks, in flight to one follower.
    pub inflight_max: u32,
    /// The maximum number of entries in one append.
    pub batch_entries_max: u32,
    /// The maximum size of the entries in one append, and of one snapshot chunk. A larger entry is sent alone.
    pub batch_bytes_max: u64,
    /// The size of the log above which a leader refuses commands. Each entry counts with its overhead.
    ///
    /// The log can still exceed it: a new leader always appends its empty entry, and a follower stores all that it is
    /// sent.
    pub log_bytes_max: u64,
    /// The size of the uncommitted entries above which a leader refuses commands, because their clients would only
    /// wait. One uncommitted entry of the leader's own term is always allowed.
    pub uncommitted_bytes_max: u64,
    /// The size of the applied entries, with their overhead, that triggers a snapshot (thesis 5.1). With 0, none does.
    pub snapshot_bytes: u64,
    /// The number of entries that stay in the log although a snapshot covers them, within half of `snapshot_bytes`. A
    /// follower that lacks only these needs no snapshot.
    pub snapshot_keep: u32,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            heartbeat_us: 50_000,
            election_min_us: 150_000,
            election_max_us: 300_000,
            pre_vote: true,
            no_op: true,
            check_quorum: true,
            sticky_leader: true,
            lease: false,
            lease_drift_ppm: 10_000,
            disk_stall_us: 2_000_000,
            inflight_max: 16,
            batch_entries_max: 64,
            batch_bytes_max: 64 * 1024,
            log_bytes_max: 16 * 1024 * 1024,
            uncommitted_bytes_max: 8 * 1024 * 1024,
            snapshot_bytes: 4 * 1024 * 1024,
            snapshot_keep: 256,
        }
    }
}

/// A setting with an invalid value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The name of the field.
    pub knob: &'static str,
    /// The requirement, for example "above 0".
    pub must: &'static str,
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} must be {}", self.knob, self.must)
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Checks that a node can work with these settings. [`super::Raft::new`] panics on settings that fail.
    pub fn check(&self) -> Result<(), ConfigError> {
        let require = |holds: bool, knob, must| {
            if holds { Ok(()) } else { Err(ConfigError { knob, must }) }
        };

        require(self.heartbeat_us > 0, "heartbeat_us", "above 0")?;
        // Safety does not depend on timing (paper 5.6). So late heartbeats and equal timeouts are allowed, although they
        // can keep a cluster from working.
        require(self.election_min_us > 0, "election_min_us", "above 0")?;
        require(self.election_max_us >= self.election_min_us, "election_max_us", "at least election_min_us")?;

        // A lease relies on followers that refuse votes while they hear from their leader.
        require(!self.lease || self.sticky_leader, "lease", "false without sticky_leader")?;
        require(self.lease_drift_ppm < 1_000_000, "lease_drift_ppm", "below 1000000")?;

        require(self.inflight_max > 0, "inflight_max", "above 0")?;
        require(self.batch_entries_max > 0, "batch_entries_max", "above 0")?;
        require(self.batch_bytes_max > 0, "batch_bytes_max", "above 0")?;

        // A log that is full before a snapshot is due would refuse commands forever.
        require(self.snapshot_bytes <= self.log_bytes_max / 2, "snapshot_bytes", "at most half of log_bytes_max")?;
        require(self.log_bytes_max >= Entry::OVERHEAD_BYTES, "log_bytes_max", "at least the overhead of one entry, 64")
    }

    /// Returns the duration of a lease, by the leader's clock.
    ///
    /// A follower refuses votes for `election_min_us` by its own clock. In the worst case, that clock is fast and the
    /// leader's is slow. With 150 ms and a drift of 1 %, the lease lasts 150 ms × 0.99 / 1.01 = 147 ms.
    pub(super) fn lease_us(&self) -> Micros {
        const MILLION: u64 = 1_000_000;
        let slowest_rate = MILLION - u64::from(self.lease_drift_ppm);
        let fastest_rate = MILLION + u64::from(self.lease_drift_ppm);
        self.election_min_us * slowest_rate / fastest_rate
    }

    /// An election timeout in `[election_min_us, election_max_us)` from one draw, or their value if both are equal.
    ///
    /// The remainder favours low values by less than one in 2^40 for any sane range: nothing an election notices.
    pub(super) fn election_timeout(&self, draw: u64) -> Micros {
        let spread = self.election_max_us - self.election_min_us;
        self.election_min_us + draw.checked_rem(spread).unwrap_or(0)
    }
}

/// Returns whether `id` can name a node. Encodings reserve 0 for "no node".
pub(super) fn is_valid_node_id(id: NodeId) -> bool {
    id != 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_sound() {
        assert_eq!(Config::default().check(), Ok(()));
    }

    #[test]
    fn check_names_the_knob() {
        let broken = |change: fn(&mut Config)| {
            let mut config = Config::default();
            change(&mut config);
            config.check().unwrap_err().to_string()
        };
        assert_eq!(broken(|c| c.heartbeat_us = 0), "heartbeat_us must be above 0");
        assert_eq!(broken(|c| c.election_min_us = 0), "election_min_us must be above 0");
        assert_eq!(broken(|c| c.election_max_us = 1), "election_max_us must be at least election_min_us");
        assert_eq!(broken(|c| (c.lease, c.sticky_leader) = (true, false)), "lease must be false without sticky_leader");
        assert_eq!(broken(|c| c.lease_drift_ppm = 1_000_000), "lease_drift_ppm must be below 1000000");
        assert_eq!(broken(|c| c.inflight_max = 0), "inflight_max must be above 0");
        assert_eq!(broken(|c| c.batch_entries_max = 0), "batch_entries_max must be above 0");
        assert_eq!(broken(|c| c.batch_bytes_max = 0), "batch_bytes_max must be above 0");
        assert_eq!(
            broken(|c| c.snapshot_bytes = c.log_bytes_max),
            "snapshot_bytes must be at most half of log_bytes_max"
        );
        assert!(broken(|c| (c.log_bytes_max, c.snapshot_bytes) = (63, 0)).starts_with("log_bytes_max"));
    }

    #[test]
    fn election_timeout_stays_in_its_range() {
        let config = Config { election_min_us: 100, election_max_us: 103, ..Config::default() };
        let timeouts: Vec<_> = [0, 1, 2, 3, u64::MAX].map(|d| config.election_timeout(d)).into();
        assert_eq!(timeouts, [100, 101, 102, 100, 100]);
    }

    #[test]
    fn equal_timeouts_and_late_heartbeats_are_allowed() {
        let config = Config { heartbeat_us: 200, election_min_us: 100, election_max_us: 100, ..Config::default() };
        assert_eq!(config.check(), Ok(()));
        assert_eq!([0, 1, u64::MAX].map(|draw| config.election_timeout(draw)), [100; 3]);
    }
}
