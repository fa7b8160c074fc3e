//! Limits how much a *guest*, a Raft node in WebAssembly, may loop, call and recurse in a *turn*: one call into it.
//!
//! Nothing outside can end a turn in a browser, and a limit in real time would depend on the machine. So
//! [`Admitted::metered`](super::Admitted::metered) adds counters to a module. The host fills them before each call into
//! the guest, and they are not part of its state. A guest that uses them up traps at the same place in every engine.

/// The number of loop iterations and calls in one turn. Long stretches of code without a loop, calls of the host and
/// copies of memory count as several.
pub const LOOPS_MAX: i64 = 200_000_000;

/// The limit for `inspect` and `describe`. It is lower, because a user waits for their text.
pub const TEXT_LOOPS_MAX: i64 = LOOPS_MAX / 10;

/// The number of bytes on the stack of a turn, as the gate estimates them. Browsers have a stack of almost 1 MiB.
pub const STACK_MAX: i32 = 640 << 10;

/// The name of the global that counts down from [`LOOPS_MAX`].
pub const LOOPS: &str = "raftbox loops left";
/// The name of the global that counts down from [`STACK_MAX`].
pub const STACK: &str = "raftbox stack left";

/// Describes the limit that a guest has exceeded, if it trapped for this reason.
///
/// `left` has the values of [`LOOPS`] and [`STACK`], and is empty if the guest has no counters. An exceeded counter is
/// negative.
#[must_use]
pub fn exceeded(left: &[i64]) -> Option<String> {
    match left {
        [..0, _] => Some(format!("it did more than {} million loops and calls in one turn", LOOPS_MAX / 1_000_000)),
        [_, ..0] => Some("it recursed too deeply".to_owned()),
        _ => None,
    }
}
