//! The changes of crates that do not work on WASI as they are. The wrapper applies them to copies.

use crate::Failure;
use std::fs;
use std::path::Path;

/// A change of a crate.
#[derive(Debug)]
enum Change {
    /// Replaces a text in a file, where `$0` stands for the text itself. The text must be there.
    Replace(&'static str, &'static str, &'static str),
    /// Does the same in all sources that have the text.
    Everywhere(&'static str, &'static str),
    /// Appends a text to a file, or creates the file.
    Append(&'static str, &'static str),
}
use Change::{Append, Everywhere, Replace};

/// The changes of a crate.
#[derive(Debug)]
pub(super) struct Patch {
    pub(super) package: &'static str,
    /// The oldest version that can work, and the newest one that is known to.
    pub(super) versions: [&'static str; 2],
    changes: &'static [Change],
}

/// These crates take every WebAssembly for a browser.
const NO_BROWSER: &[Change] =
    &[Everywhere("target_arch = \"wasm32\"", "any()"), Everywhere("target_family = \"wasm\"", "any()")];

pub(super) const PATCHES: [Patch; 4] = [
    Patch { package: "tokio", versions: ["1.51.0", "1.55.0"], changes: TOKIO },
    Patch { package: "hyper-util", versions: ["0.1.0", "0.1.22"], changes: NO_BROWSER },
    Patch { package: "reqwest", versions: ["0.12.0", "0.13.5"], changes: NO_BROWSER },
    // There are no Unix sockets, as on Windows.
    Patch {
        package: "tonic",
        versions: ["0.14.0", "0.14.11"],
        changes: &[Everywhere("target_os = \"windows\"", "all()")],
    },
];

const SCHEDULER: &str = "src/runtime/scheduler/current_thread/mod.rs";
const PARK: &str = "src/runtime/park.rs";

const TOKIO: &[Change] = &[
    // All features compile.
    Replace("src/lib.rs", "not(tokio_unstable),\n    target_family = \"wasm\",", "any(),"),
    Everywhere("all(tokio_unstable, target_os = \"wasi\")", "all()"),
    Append(
        "src/lib.rs",
        "mod raftbox;\n#[cfg(feature = \"signal\")]\n#[path = \"raftbox_signal.rs\"]\npub mod signal;\n",
    ),
    Append("src/raftbox.rs", include_str!("../../guest/tokio/host.rs")),
    Append("src/raftbox_signal.rs", include_str!("../../guest/tokio/signal.rs")),
    // Each runtime has one thread, and the host chooses the order of its tasks.
    Replace("src/runtime/builder.rs", "=> self.build_threaded_runtime()", "=> { crate::raftbox::wants_threads(); self.build_current_thread_runtime() }"),
    Replace(SCHEDULER, "self.tasks.push_back(task);", "$0 crate::raftbox::shuffle(&mut self.tasks);"),
    Replace(PARK, "fn park(&self) {", "$0 return self.park_timeout(Duration::MAX);"),
    Replace(
        PARK,
        "fn park_timeout(&self, dur: Duration) {",
        "$0 return if self.state.swap(EMPTY, SeqCst) != NOTIFIED { crate::raftbox::park(dur) };",
    ),
    // The host can interrupt a task.
    Replace(
        "src/task/coop/mod.rs",
        "pub fn poll_proceed(cx: &mut Context<'_>) -> Poll<RestoreOnPending> {",
        "#[track_caller] $0 #[cfg(feature = \"rt\")] if let Ok(left @ Some(1..)) = context::budget(|cell| cell.get().0) { \
         if crate::raftbox::interrupts(|| crate::task::try_id().map_or(0, |id| id.as_u64()), left < Budget::initial().0) { \
         context::budget(|cell| cell.set(Budget(Some(0)))); } }",
    ),
    // Newer versions take a lock first, and look at the budget afterwards.
    Replace(
        "src/sync/batch_semaphore.rs",
        "cx: &mut Context<'_>) -> Poll<Self::Output> {",
        "$0 if crate::raftbox::is_interruptible() && crate::task::coop::poll_proceed(cx).is_pending() { return Poll::Pending; }",
    ),
    // Blocking work is a task.
    Append(SCHEDULER, "pub(crate) mod raftbox;\n"),
    Append("src/runtime/scheduler/current_thread/raftbox.rs", include_str!("../../guest/tokio/blocking.rs")),
    Replace(
        SCHEDULER,
        "future: F) -> F::Output {\n        pin!(future);",
        "$0 let future = raftbox::share(future); pin!(future);",
    ),
    Replace(
        PARK,
        "            self.park();",
        "if self.with_current(|own| own.inner.state.swap(EMPTY, SeqCst))? == NOTIFIED { continue; } \
         #[cfg(feature = \"rt\")] if crate::runtime::scheduler::current_thread::raftbox::run_others() { continue; } $0",
    ),
    Append(
        "src/runtime/context.rs",
        "#[cfg(feature = \"rt\")]
pub(crate) fn raftbox_run<R>(is_entered: bool, work: impl FnOnce() -> R) -> R {
    let state = if is_entered { EnterRuntime::Entered { allow_block_in_place: true } } else { EnterRuntime::NotEntered };
    let before = CONTEXT.with(|context| context.runtime.replace(state));
    let result = coop::with_unconstrained(work);
    CONTEXT.with(|context| context.runtime.set(before));
    result
}
",
    ),
    Replace(
        "src/runtime/blocking/pool.rs",
        "fn spawn_task(&self, task: Task, rt: &Handle) -> Result<(), SpawnError> {",
        "$0 let work = crate::raftbox::OrElse(Some(task), Task::shutdown_or_run_if_mandatory); \
         rt.spawn(async move { crate::runtime::context::raftbox_run(false, || work.take().run()) }); return Ok(());",
    ),
    Replace(
        "src/runtime/scheduler/block_in_place.rs",
        "scheduler::multi_thread::block_in_place(f)",
        "crate::runtime::context::raftbox_run(false, f)",
    ),
];

impl Patch {
    /// Writes a changed copy of a package.
    pub(super) fn copy(&self, from: &Path, to: &Path, version: &str) -> Result<(), Failure> {
        let files = crate::cache::files_below(from);
        let mut texts = std::collections::BTreeMap::new();
        for file in &files {
            if let (Ok(name), Ok(text)) = (file.strip_prefix(from), fs::read_to_string(file)) {
                texts.insert(name, text.replace("\r\n", "\n"));
            }
        }
        let replace = |text: &mut String, old, new: &str| *text = text.replace(old, &new.replace("$0", old));
        for change in self.changes {
            match *change {
                Replace(file, old, new) => {
                    let text = texts.get_mut(Path::new(file)).filter(|text| text.contains(old));
                    replace(text.ok_or_else(|| self.misfit(version, file))?, old, new);
                }
                Everywhere(old, new) => texts.values_mut().for_each(|text| replace(text, old, new)),
                Append(file, text) => texts.entry(Path::new(file)).or_default().push_str(text),
            }
        }
        texts.iter().try_for_each(|(name, text)| super::keep(&to.join(name), text))
    }

    fn misfit(&self, version: &str, file: &str) -> Failure {
        let (package, known) = (self.package, self.versions[1]);
        Failure(format!(
            "raftbox cannot adapt {package} {version}: its {file} has changed. Version {known} works: \
             cargo update {package} --precise {known}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_is_changed_or_the_error_names_a_version_that_works() {
        let folder = tempfile::tempdir().unwrap();
        let (from, to) = (folder.path().join("from"), folder.path().join("to"));
        let changes = &[Replace("lib.rs", "a\nb", "$0 c"), Everywhere("a", "d"), Append("lib.rs", "!")];
        let patch = Patch { package: "x", versions: ["1.0.0", "1.2.0"], changes };
        crate::rust::keep(&from.join("lib.rs"), "a\r\nb").unwrap();
        patch.copy(&from, &to, "1.1.0").unwrap();
        assert_eq!([&from, &to].map(|one| fs::read_to_string(one.join("lib.rs")).unwrap()), ["a\r\nb", "d\nb c!"]);
        let Failure(error) = patch.copy(&to, &from, "1.3.0").unwrap_err();
        assert!(error.contains("x 1.3.0: its lib.rs") && error.ends_with("cargo update x --precise 1.2.0"), "{error}");
    }
}
