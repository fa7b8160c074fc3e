//! Shows the progress of work whose end is unknown: in one changing line of a terminal, and otherwise in a line from
//! time to time.

use crate::environment::Environment;
use crate::progress::LineSchedule;
use indicatif::ProgressBar;
use std::io::Write;
use std::time::Instant;

/// Work that goes on.
pub(crate) struct Waiting<'a> {
    spinner: Option<ProgressBar>,
    err: &'a mut dyn Write,
    started: Instant,
    lines: LineSchedule,
}

impl<'a> Waiting<'a> {
    #[allow(clippy::disallowed_methods, reason = "progress is no part of a run")]
    pub(crate) fn new(environment: &Environment, err: &'a mut dyn Write) -> Self {
        Self {
            spinner: environment.progress.then(ProgressBar::new_spinner),
            err,
            started: Instant::now(),
            lines: LineSchedule::in_seconds(2, 30),
        }
    }

    /// Shows the state of the work, if it is time for that.
    pub(crate) fn update(&mut self, state: impl FnOnce() -> String) {
        let time = self.started.elapsed();
        if let Some(spinner) = &self.spinner {
            spinner.set_message(state());
            spinner.tick();
        } else if self.lines.take_due(time) {
            drop(writeln!(self.err, "after {} s, {}", time.as_secs(), state()));
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.spinner.iter().for_each(ProgressBar::finish_and_clear);
    }
}
