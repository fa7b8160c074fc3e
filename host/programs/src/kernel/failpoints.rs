//! Decides how long a goroutine pauses at a *failpoint*: a line that a Go server has marked for faults, with gofail.
//!
//! The simulator draws whether a failpoint fires. If so, the goroutine pauses there, and the simulator may kill the
//! server during that pause. After each draw, a failpoint has a cooldown of random length.

use super::Kernel;
use crate::errno::SyscallResult;
use crate::nanos::Nanos;
use crate::random::{Purpose, RandomStream};
use raftbox_event::units::seconds;

/// The longest cooldown. Without one, a failpoint in a busy loop would crowd out the rare ones.
const COOLDOWN_MAX: Nanos = Nanos::from_secs(4);
/// The longest pause.
const DELAY_MAX: Nanos = Nanos::from_millis(800);

/// The bytes of the import in a module with failpoints: two names, each behind its length.
const IMPORT: &[u8] = b"\x07raftbox\x09failpoint";

/// Whether a module has failpoints.
#[must_use]
pub fn has_failpoints(module: &[u8]) -> bool {
    memchr::memmem::find(module, IMPORT).is_some()
}

impl Kernel {
    /// Returns the pause of a goroutine that has reached a failpoint, or zero if that does not fire.
    pub(crate) fn reach_failpoint(&mut self, pid: u32, name: &str, seed: u64) -> SyscallResult<Nanos> {
        let site = (raftbox_abi::hash(name.as_bytes()) >> 32) as u32;
        let now = self.clock.now;
        if self.failpoint_cooldowns.get(&site).is_some_and(|until| now < *until) {
            return Ok(Nanos::ZERO);
        }

        let mut rng = RandomStream::keyed(seed, Purpose::Failpoint, [site.into(), now.as_nanos(), 0]);
        self.failpoint_cooldowns.insert(site, now + rng.duration_below(COOLDOWN_MAX));
        if !self.machine.as_mut().is_some_and(|machine| machine.failpoint_fires(site)) {
            return Ok(Nanos::ZERO);
        }

        // Four ranges have the same chance: 200 to 800 ms, 50 to 200 ms, and two more, each a quarter of the last.
        let longest = DELAY_MAX >> (2 * rng.below(4));
        let delay = rng.duration_within((longest / 4, longest));
        let line = format!("the failpoint {name} pauses a goroutine for {}\n", seconds(delay.as_micros()));
        self.print(pid, line.as_bytes())?;
        Ok(delay)
    }
}
