//! Shows that a long build goes on: with a spinner on a terminal, and otherwise with a line from time to time.

use indicatif::{MultiProgress, ProgressBar, ProgressFinish, ProgressStyle};
use std::io::{self, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

/// Whether builds write lines to the error output. The command does, and the library stays silent.
static LOGS_BUILDS: AtomicBool = AtomicBool::new(false);

/// Lets all later builds of this process write progress lines to the error output.
#[cfg(feature = "cli")]
pub(crate) fn log_builds() {
    LOGS_BUILDS.store(true, Ordering::Relaxed);
}

/// The times of progress lines. Each comes at twice the time of the last one, up to a longest pause.
///
/// For a build, they come after 5, 10, 20, 40, 80, 140 and 200 s, and then each minute.
#[derive(Clone, Copy)]
pub(crate) struct LineSchedule {
    next: Duration,
    longest_pause: Duration,
}

impl LineSchedule {
    pub(crate) const fn in_seconds(first: u64, longest_pause: u64) -> Self {
        Self { next: Duration::from_secs(first), longest_pause: Duration::from_secs(longest_pause) }
    }

    /// Whether a line is due at this time. If so, it counts as written.
    pub(crate) fn take_due(&mut self, elapsed: Duration) -> bool {
        let is_due = elapsed >= self.next;
        if is_due {
            self.next = elapsed + elapsed.min(self.longest_pause);
        }
        is_due
    }
}

/// The first line comes after 5 s, so a build after a small edit prints none.
const BUILD_LINES: LineSchedule = LineSchedule::in_seconds(5, 60);

/// One phase can contain another. This gives each spinner its own line.
static SPINNERS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

/// Shows one phase of a build until it is dropped. The default shows nothing.
#[derive(Default)]
pub(crate) struct BuildProgress {
    _spinner: Option<ProgressBar>,
    /// Dropping this ends the thread that writes the lines.
    _logging: Option<Sender<()>>,
}

impl BuildProgress {
    pub(crate) fn on_terminal(phase: &str) -> Self {
        let spinner = ProgressBar::new_spinner().with_message(phase.to_owned()).with_finish(ProgressFinish::AndClear);
        let spinner = SPINNERS.add(spinner);
        spinner.set_style(ProgressStyle::with_template("{spinner} {msg} ({elapsed})").expect("the template is valid"));
        spinner.enable_steady_tick(Duration::from_millis(100));
        Self { _spinner: Some(spinner), _logging: None }
    }

    #[allow(clippy::disallowed_methods, reason = "progress is no part of a run")]
    pub(crate) fn in_log(phase: &str) -> Self {
        if !LOGS_BUILDS.load(Ordering::Relaxed) {
            return Self::default();
        }

        let (sender, receiver) = mpsc::channel();
        let phase = phase.to_owned();
        std::thread::spawn(move || {
            log(&phase, &mut |pause| receiver.recv_timeout(pause) == Err(RecvTimeoutError::Timeout), &mut io::stderr());
        });
        Self { _spinner: None, _logging: Some(sender) }
    }
}

/// Writes lines until the build ends. `outlasts` waits for a pause, and returns whether the build still runs.
fn log(phase: &str, outlasts: &mut dyn FnMut(Duration) -> bool, err: &mut dyn Write) {
    let mut elapsed = Duration::ZERO;
    let mut lines = BUILD_LINES;
    while outlasts(lines.next - elapsed) {
        elapsed = lines.next;
        lines.take_due(elapsed);
        drop(writeln!(err, "after {} s, still {phase}", elapsed.as_secs()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_of_build(seconds: u64) -> String {
        let mut waited = Duration::ZERO;
        let mut outlasts = |pause| {
            waited += pause;
            waited < Duration::from_secs(seconds)
        };
        let mut lines = Vec::new();
        log("compiling", &mut outlasts, &mut lines);
        String::from_utf8(lines).unwrap()
    }

    #[test]
    fn only_a_long_build_writes_lines() {
        assert_eq!(log_of_build(4), "");
        let lines = [5, 10, 20, 40, 80, 140, 200].map(|seconds| format!("after {seconds} s, still compiling\n"));
        assert_eq!(log_of_build(210), lines.concat());
    }
}
