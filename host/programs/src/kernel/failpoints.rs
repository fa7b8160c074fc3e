//! The failpoints of gofail in a server. A goroutine pauses at one that fires, and the scheduler may then kill the program.

use super::Kernel;
use crate::errno::SyscallResult;
use crate::random::{Purpose, RandomStream};
use raftbox_event::units::seconds;

/// The longest time between two draws of a failpoint, in nanoseconds. So one in a busy loop does not crowd out the rare ones.
const COOLDOWN: u64 = 4_000_000_000;
/// The longest time for which a goroutine stands still.
const DELAY: u64 = 800_000_000;

/// The import of a module that has failpoints.
const IMPORT: &[u8] = b"\x07raftbox\x09failpoint";

/// Whether a module has failpoints.
#[must_use]
pub fn has_failpoints(module: &[u8]) -> bool {
    memchr::memmem::find(module, IMPORT).is_some()
}

impl Kernel {
    /// A goroutine has reached a failpoint. Returns the time for which it stands still.
    pub(crate) fn reach_failpoint(&mut self, pid: u32, name: &str, seed: u64) -> SyscallResult<u64> {
        let (site, now) = ((raftbox_abi::hash(name.as_bytes()) >> 32) as u32, self.clock.now);
        if self.cooldowns.get(&site).is_some_and(|until| now < *until) {
            return Ok(0);
        }
        let mut rng = RandomStream::keyed(seed, Purpose::Failpoint, [site.into(), now, 0]);
        self.cooldowns.insert(site, now + rng.below(COOLDOWN));
        if !self.machine.as_mut().is_some_and(|machine| machine.fires(site)) {
            return Ok(0);
        }
        let most = DELAY >> (2 * rng.below(4));
        let delay = rng.within((most / 4, most));
        self.print(
            pid,
            format!("the failpoint {name} pauses a goroutine for {}\n", seconds(delay / 1_000)).as_bytes(),
        )?;
        Ok(delay)
    }
}
