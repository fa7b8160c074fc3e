//! Released methods of the world and the scheduler's parts that raftbox itself does not call.

use crate::engine::Engine;
use crate::scheduler::network::Network;
use crate::scheduler::remarks::{IGNORED, Remark};
use crate::scheduler::workload::Workload;
use crate::world::World;
use crate::world::injector::Injector;
use crate::world::turn::Turn;
use raftbox_event::Endpoint;

impl Network {
    /// Whether a link carries messages.
    #[inline]
    pub fn is_up(&mut self, from: Endpoint, to: Endpoint) -> bool {
        self.connects(from, to)
    }
}

impl Workload {
    /// Counts refusals as release 0.1.0 did: it compared the number of replies with that of the next attempt.
    pub fn counts_as_0_1_0(&mut self) {
        self.quirks_mut().counts_refusing_replies = true;
    }
}

impl Remark {
    /// Whether the step did nothing.
    #[must_use]
    pub fn is_ignored(&self) -> bool {
        self.why.starts_with(IGNORED)
    }
}

impl<E: Engine<Turn>> World<E> {
    /// The name of [`injector`](Self::injector) in release 0.1.0.
    pub fn decider(&mut self) -> &mut Injector {
        self.injector()
    }
}
