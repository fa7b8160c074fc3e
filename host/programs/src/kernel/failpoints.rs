//! The failpoints of gofail in a server. A goroutine pauses at one that fires, and the scheduler may then kill the program.

use super::Kernel;
use crate::errno::SyscallResult;
use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use raftbox_event::units::seconds;

/// The longest time between two draws of a failpoint. So one in a busy loop does not crowd out the rare ones.
const COOLDOWN: Nanos = Nanos::from_secs(4);
/// The longest time for which a goroutine stands still.
const DELAY: Nanos = Nanos::from_millis(800);

/// The import of a module that has failpoints.
const IMPORT: &[u8] = b"\x07raftbox\x09failpoint";

/// Whether a module has failpoints.
#[must_use]
pub fn has_failpoints(module: &[u8]) -> bool {
    memchr::memmem::find(module, IMPORT).is_some()
}

impl Kernel {
    /// A goroutine has reached a failpoint. Returns the time for which it stands still.
    pub(crate) fn reach_failpoint(&mut self, pid: u32, name: &str, seed: u64) -> SyscallResult<Nanos> {
        let (site, now) = ((raftbox_abi::hash(name.as_bytes()) >> 32) as u32, self.clock.now);
        if self.failpoint_cooldowns.get(&site).is_some_and(|until| now < *until) {
            return Ok(Nanos::ZERO);
        }
        let mut rng = RandomStream::keyed(seed, Purpose::Failpoint, [site.into(), now.as_nanos(), 0]);
        self.failpoint_cooldowns.insert(site, now + rng.duration_below(COOLDOWN));
        if !self.machine.as_mut().is_some_and(|machine| machine.failpoint_fires(site)) {
            return Ok(Nanos::ZERO);
        }
        let most = DELAY >> (2 * rng.below(4));
        let delay = rng.duration_within((most / 4, most));
        self.print(
            pid,
            format!("the failpoint {name} pauses a goroutine for {}\n", seconds(delay.as_micros())).as_bytes(),
        )?;
        Ok(delay)
    }
}
