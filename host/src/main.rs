//! The `raftbox` command. Its code is in [`raftbox::cli`], so tests can run it in their own process.

#[cfg(unix)]
mod descendants;

use anstream::{AutoStream, ColorChoice};
use raftbox::cli::{Environment, Signal, WatchedOutput, main_with, signal, start_progress_lines};
use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

const BUFFER_BYTES: usize = 1 << 16;

/// Handles a signal. A hunt stops, and prints its results. Other commands end at once.
fn handle(received: Signal) {
    if !signal(received) {
        #[cfg(unix)]
        let _until_exit = descendants::terminate_at_exit();
        std::process::exit(received.code().into());
    }
}

#[cfg(unix)]
#[allow(clippy::disallowed_methods, reason = "a signal can only stop the command")]
fn handle_signals() {
    use signal_hook::consts::{SIGABRT, SIGINT, SIGTERM};
    // Rust aborts when an allocation fails. That gives no result, so the exit code is 3.
    drop(signal_hook::flag::register_conditional_shutdown(SIGABRT, 3, std::sync::Arc::new(true.into())));
    let Ok(mut signals) = signal_hook::iterator::Signals::new([SIGINT, SIGTERM]) else { return };
    std::thread::spawn(move || {
        for received in signals.forever() {
            handle(if received == SIGTERM { Signal::Terminate } else { Signal::Interrupt });
        }
    });
}

#[cfg(not(unix))]
fn handle_signals() {
    drop(ctrlc::set_handler(|| handle(Signal::Interrupt)));
}

/// Returns the standard output, which drops the colours unless a terminal or the user wants them.
fn standard_output() -> Box<dyn Write> {
    let stdout = io::stdout().lock();
    if AutoStream::choice(&stdout) != ColorChoice::Never {
        return Box::new(AutoStream::auto(stdout));
    }

    // Without this buffer, each piece between two colours would cost a system call.
    let buffered: Box<dyn Write> = Box::new(BufWriter::with_capacity(BUFFER_BYTES, stdout));
    Box::new(AutoStream::never(buffered))
}

fn main() -> ExitCode {
    raftbox_sim::bug::exit_on_panic();
    handle_signals();
    start_progress_lines();
    let mut out = BufWriter::with_capacity(BUFFER_BYTES, WatchedOutput(standard_output()));
    // Progress bars write to the error output from other threads, so it is not locked.
    let mut err = WatchedOutput(AutoStream::auto(io::stderr()));
    let code = main_with(std::env::args_os(), &Environment::of_this_process(), &mut out, &mut err);
    // The reader may have closed the pipe, which is no error.
    drop(out.flush());
    ExitCode::from(code)
}
