//! Shows that the command is still at work. All commands share this one mechanism.
//!
//! Code that takes long holds a [`Wait`], which names its *phase*, such as "compiling ./server". A terminal gets a
//! spinner for it. Without one, a thread writes a line whenever the command has been silent for some time:
//!
//! ```text
//! after 5 s, still compiling ./server
//! after 31 s, still searching: 12 of 200 seeds ran, 0 failed
//! after 95 s, still working
//! ```
//!
//! The line has the innermost phase, and the time since the start of the command. Work without a phase gets the last
//! form, so no wait is silent. Only the binary starts that thread; the library writes nothing.

use indicatif::{MultiProgress, ProgressBar, ProgressFinish, ProgressStyle};
use std::io::{self, Write};
use std::sync::{LazyLock, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The first line comes after this much silence. Each later one comes at twice the time of the last.
const FIRST_PAUSE: Duration = Duration::from_secs(5);

/// The longest pause between two lines. Some CI systems end a job after ten silent minutes.
const LONGEST_PAUSE: Duration = Duration::from_secs(120);

/// The thread looks this often whether a line is due.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[allow(clippy::disallowed_methods, reason = "progress is no part of a run")]
static STARTED_AT: LazyLock<Instant> = LazyLock::new(Instant::now);

static PHASES: Mutex<Phases> = Mutex::new(Phases::new());

/// One phase can contain another. This gives each spinner its own line.
static SPINNERS: LazyLock<MultiProgress> = LazyLock::new(MultiProgress::new);

/// Shows a phase until it is dropped.
#[must_use = "the phase ends when this is dropped"]
pub(crate) struct Wait {
    id: u64,
    name: String,
    spinner: Option<ProgressBar>,
}

impl Wait {
    /// Begins a phase that has a spinner instead of lines.
    pub(crate) fn with_spinner(name: &str) -> Self {
        let spinner = ProgressBar::new_spinner().with_message(name.to_owned()).with_finish(ProgressFinish::AndClear);
        let spinner = SPINNERS.add(spinner);
        spinner.set_style(ProgressStyle::with_template("{spinner} {msg} ({elapsed})").expect("the template is valid"));
        spinner.enable_steady_tick(Duration::from_millis(100));
        Self { id: phases().begin(None, now()), name: name.to_owned(), spinner: Some(spinner) }
    }

    /// Begins a phase that gets lines. Unlike a spinner, they do not disturb the other output on a terminal.
    pub(crate) fn with_lines(name: &str) -> Self {
        Self { id: phases().begin(Some(name.to_owned()), now()), name: name.to_owned(), spinner: None }
    }

    /// Begins a phase that gets no lines: it waits for the user, or shows its progress itself.
    pub(crate) fn without_lines() -> Self {
        Self { id: phases().begin(None, now()), name: String::new(), spinner: None }
    }

    /// Marks the phase as a build, which counts against no budget.
    pub(crate) fn of_build(self) -> Self {
        phases().get(self.id).is_build = true;
        self
    }

    /// Sets the text that follows the name of the phase, such as "12 runs".
    pub(crate) fn set_status(&self, status: &str) {
        let text = format!("{}: {status}", self.name);
        if let Some(spinner) = &self.spinner {
            spinner.set_message(text);
        } else if let Some(text_of_lines) = &mut phases().get(self.id).text {
            *text_of_lines = text;
        }
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        phases().end(self.id, now());
    }
}

/// Whether this process is building a program, or compiling one to faster code.
pub(crate) fn is_building() -> bool {
    raftbox_programs::is_optimizing() || phases().open.iter().any(|phase| phase.is_build)
}

/// Returns a progress line, such as "after 5 s, still compiling".
pub(crate) fn format_line(text: &str) -> String {
    format!("after {} s, still {text}", now().as_secs())
}

/// Starts the thread that writes progress lines to the error output of this process.
#[allow(clippy::disallowed_methods, reason = "progress is no part of a run")]
pub fn start_progress_lines() {
    LazyLock::force(&STARTED_AT);
    std::thread::spawn(|| {
        loop {
            std::thread::sleep(POLL_INTERVAL);
            let due_text = phases().take_due_text(now());
            if let Some(text) = due_text {
                // A single write keeps the line in one piece beside those of other threads.
                drop(io::stderr().write_all((format_line(&text) + "\n").as_bytes()));
            }
        }
    });
}

/// An output of the command. Each write ends a silence, and a write that waits for a pager gets no progress lines.
pub struct WatchedOutput<W>(pub W);

impl<W: Write> Write for WatchedOutput<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let _writing = Wait::without_lines();
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

fn now() -> Duration {
    STARTED_AT.elapsed()
}

fn phases() -> MutexGuard<'static, Phases> {
    PHASES.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Phase {
    id: u64,
    /// The text of its lines. `None` if it gets none.
    text: Option<String>,
    began_at: Duration,
    has_had_line: bool,
    is_build: bool,
}

/// The open phases, and the times of their lines. All times count from the start of the command.
struct Phases {
    /// The innermost phase is the last.
    open: Vec<Phase>,
    next_id: u64,
    /// The time of the last output, apart from progress lines.
    silent_since: Duration,
    next_line_at: Duration,
}

impl Phases {
    const fn new() -> Self {
        Self { open: Vec::new(), next_id: 0, silent_since: Duration::ZERO, next_line_at: FIRST_PAUSE }
    }

    fn begin(&mut self, text: Option<String>, now: Duration) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.open.push(Phase { id, text, began_at: now, has_had_line: false, is_build: false });
        id
    }

    fn get(&mut self, id: u64) -> &mut Phase {
        self.open.iter_mut().find(|phase| phase.id == id).expect("a phase is open until its `Wait` is dropped")
    }

    fn end(&mut self, id: u64, now: Duration) {
        let has_lines = self.get(id).text.is_some();
        let has_had_line = self.get(id).has_had_line;
        self.open.retain(|phase| phase.id != id);

        let soon = now + FIRST_PAUSE;
        if !has_lines {
            // It has shown something else, or the user has answered. So the silence begins anew. But the lines of a
            // long phase stay rare, such as those of a search that prints its failures.
            let is_in_long_phase = self.open.last().is_some_and(|outer| outer.has_had_line);
            self.silent_since = now;
            self.next_line_at = if is_in_long_phase { self.next_line_at.max(soon) } else { soon };
        } else if has_had_line {
            self.next_line_at = self.next_line_at.min(soon);
        }
    }

    /// Returns the text of a line, if one is due. It then counts as written.
    fn take_due_text(&mut self, now: Duration) -> Option<String> {
        let is_scheduled = now >= self.next_line_at;
        let mut waiting_since = self.silent_since;
        let text = match self.open.last_mut() {
            None if is_scheduled => "working".to_owned(),
            None => return None,
            Some(phase) => {
                // After a long silence the lines are rare, but a new phase must not wait that long for its first one.
                let needs_first_line =
                    !phase.has_had_line && now >= phase.began_at.max(self.silent_since) + FIRST_PAUSE;
                if !is_scheduled && !needs_first_line {
                    return None;
                }
                let text = phase.text.clone()?;
                phase.has_had_line = true;
                waiting_since = waiting_since.min(phase.began_at);
                text
            }
        };

        self.next_line_at = now + now.saturating_sub(waiting_since).min(LONGEST_PAUSE);
        Some(text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::ops::Range;

    fn at(second: u64) -> Duration {
        Duration::from_secs(second)
    }

    /// Returns the lines that are due in some seconds, each as its time and its text.
    fn lines(phases: &mut Phases, seconds: Range<u64>) -> Vec<String> {
        seconds.filter_map(|second| Some(format!("{second} {}", phases.take_due_text(at(second))?))).collect()
    }

    #[test]
    fn lines_begin_after_five_seconds_and_become_rare_but_never_stop() {
        let expected = [5, 10, 20, 40, 80, 160, 280, 400].map(|second| format!("{second} working"));
        assert_eq!(lines(&mut Phases::new(), 0..500), expected);
    }

    #[test]
    fn a_line_names_the_innermost_phase_and_a_new_phase_gets_one_soon() {
        let mut phases = Phases::new();
        phases.begin(Some("explaining".into()), at(0));
        assert_eq!(lines(&mut phases, 0..21), ["5 explaining", "10 explaining", "20 explaining"]);

        let build = phases.begin(Some("compiling".into()), at(21));
        assert_eq!(lines(&mut phases, 21..50), ["26 compiling"]);
        phases.end(build, at(50));
        assert_eq!(lines(&mut phases, 50..60), ["52 explaining"]);
    }

    #[test]
    fn the_output_of_a_long_phase_brings_no_more_lines() {
        let mut phases = Phases::new();
        let search = phases.begin(Some("searching".into()), at(0));
        assert_eq!(lines(&mut phases, 0..41).len(), 4);

        let write = phases.begin(None, at(41));
        phases.end(write, at(41));
        assert_eq!(lines(&mut phases, 41..100), ["80 searching"]);

        phases.end(search, at(100));
        assert_eq!(lines(&mut phases, 100..110), ["105 working"]);
    }

    #[test]
    fn many_short_phases_are_one_long_wait() {
        let mut phases = Phases::new();
        let first = phases.begin(Some("compiling a".into()), at(0));
        phases.end(first, at(3));
        phases.begin(Some("compiling b".into()), at(3));
        assert_eq!(lines(&mut phases, 3..7), ["5 compiling b"]);
    }

    #[test]
    fn a_wait_for_the_user_gets_no_line_and_ends_the_silence() {
        let mut phases = Phases::new();
        let prompt = phases.begin(None, at(0));
        assert!(lines(&mut phases, 0..100).is_empty());
        phases.end(prompt, at(100));
        assert_eq!(lines(&mut phases, 100..111), ["105 working", "110 working"]);
    }

    #[test]
    fn a_build_is_known_to_the_stopwatches() {
        let _build = Wait::with_lines("compiling").of_build();
        assert!(is_building());
    }
}
