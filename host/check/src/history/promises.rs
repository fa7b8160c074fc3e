//! The promises by which a history is judged, where the servers make weaker ones than the default.

use super::transactions::Isolation;

/// By default, each operation takes effect at one moment between its request and its answer.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Promises {
    pub(crate) isolation: Isolation,
    /// Set if a read may return an old state.
    pub(crate) stale_reads: Option<StaleReads>,
    /// The number of entries before the first fault of a clock, if there is one. No lease holds after that.
    pub(crate) entries_with_true_clocks: Option<usize>,
}

/// After the faults the clients pause, and then read at each server. Only these *final reads* must be current.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StaleReads {
    pub(crate) entries_before_pause: usize,
    /// Whether one current read suffices, because a server has an excuse. A history does not name the server of a read.
    pub(crate) some_may_lag: bool,
}
