//! Reuses the last port that a test has freed, in some seeds. Linux chooses ports at random, so the next socket can get the same one.

use crate::random::unusual::Unusual;
use raftbox_scenario::schedule::Variation;
use std::ops::RangeInclusive;

/// The ports for programs that do not name one (`ip_local_port_range`).
pub(super) const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

#[derive(Debug, Default)]
pub(crate) struct FreedPorts {
    pub(crate) unusual: Unusual,
    last: Option<u16>,
}

impl FreedPorts {
    pub(super) fn add(&mut self, port: u16) {
        if EPHEMERAL_PORTS.contains(&port) {
            self.last = Some(port);
        }
    }

    /// Sometimes returns the last freed port. The caller must check that it is still free: a socket may have bound it since.
    pub(super) fn take(&mut self) -> Option<u16> {
        self.last.take_if(|_| self.unusual.happens(Variation::Ports))
    }
}
