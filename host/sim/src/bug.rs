//! Reports a panic of the host, such as a broken invariant, as a bug in raftbox. It is never a verdict on the user's
//! code.
//!
//! The `raftbox` command exits at once, because its release build cannot unwind. The library returns an error.

use crate::engine::Abort;
use std::cell::Cell;
use std::io::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind, set_hook, take_hook};
use std::sync::Mutex;

/// The exit code, which is the usual one of a panic.
const EXIT_CODE: i32 = 101;

thread_local! {
    /// The seed of the last run that this thread has begun.
    static SEED: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Records the seed of the run that this thread begins, so that the report of a panic can name it.
pub fn note_seed(seed: u64) {
    SEED.set(Some(seed));
}

fn describe(panic: &(dyn std::any::Any + Send)) -> String {
    let text = match panic.downcast_ref::<String>() {
        Some(formatted) => Some(formatted.as_str()),
        None => panic.downcast_ref::<&str>().copied(),
    };
    let message = text.and_then(|text| text.lines().next()).unwrap_or("a panic without a message");
    let seed = match SEED.get() {
        Some(seed) => format!(" in seed {seed}"),
        None => String::new(),
    };
    format!("an internal check failed{seed} ({message}); this is a bug in raftbox")
}

/// Calls code of the host. After a panic, the state that it has used must be dropped.
///
/// # Errors
/// If it panics.
pub fn catch<T>(work: impl FnOnce() -> T) -> Result<T, Abort> {
    catch_unwind(AssertUnwindSafe(work)).map_err(|panic| Abort(describe(&*panic)))
}

/// Like `catch`, for work that can fail. The report of a panic names `seed`.
///
/// # Errors
/// If it panics or fails.
pub fn catch_in<T, E: From<Abort>>(seed: Option<u64>, work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    SEED.set(seed);
    catch(work)?
}

/// Lets a panic of any thread end the process, before any result of its run is reported or saved.
pub fn exit_on_panic() {
    let print_panic = take_hook();
    let printing = Mutex::new(());
    set_hook(Box::new(move |panic| {
        // One bug often hits several threads. Only the first one prints.
        let _guard = printing.lock();
        print_panic(panic);
        drop(writeln!(std::io::stderr(), "error: {}", describe(panic.payload())));
        std::process::exit(EXIT_CODE);
    }));
}
