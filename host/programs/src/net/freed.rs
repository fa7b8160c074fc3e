//! Lets a new socket get the port that another one has just closed, in some seeds.
//!
//! Tests often find a free port by listening at port 0 and closing that listener. Linux chooses ports at random, so the
//! next socket can then take the same one. That is legal but rare, and so one of the [`Variation`]s that a seed draws.

use crate::random::unusual::Unusual;
use raftbox_scenario::schedule::Variation;
use std::ops::RangeInclusive;

/// The ports for programs that do not name one (`ip_local_port_range`).
pub(super) const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

#[derive(Debug, Default)]
pub(crate) struct FreedPorts {
    /// Draws whether a port is reused.
    pub(crate) unusual: Unusual,
    last: Option<u16>,
}

impl FreedPorts {
    pub(super) fn add(&mut self, port: u16) {
        if EPHEMERAL_PORTS.contains(&port) {
            self.last = Some(port);
        }
    }

    /// Sometimes returns the last freed port. The caller must check that it is still free: a socket may have bound it
    /// since.
    pub(super) fn take(&mut self) -> Option<u16> {
        self.last.take_if(|_| self.unusual.happens(Variation::Ports))
    }
}
