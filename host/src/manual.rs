//! The manual: the pages of the folder `docs`, the guide to scenarios, and the list of broken nodes.
//!
//! It exists only in the documentation that a checkout builds with the feature `manual`: packages do not contain the
//! pages.

// The names of pages in earlier releases.
#[doc(hidden)]
pub use self::{
    checkers as conformance, clusters as servers, figures as performance, formats as lessons, formats as run_files,
    lab as course, machine as go, machine as linux, machine as rust, machine as schedules, scenarios as faults,
    scenarios as settings, your_raft as debugging,
};

/// Makes a module of each page, from its path in `docs` and the anchors that other pages link to.
///
/// A page links to another one by a label such as `[ci.md]`, which it defines as a relative path. In rustdoc, that path
/// leads nowhere. The first definition of a label counts, so each module begins with better ones. The line
/// `concepts "concepts.md" ["glossary"]` below adds these to every page:
///
/// ```text
/// [concepts.md]: crate::manual::concepts
/// [concepts.md#glossary]: crate::manual::concepts#glossary
/// ```
macro_rules! pages {
    ($($name:ident $path:literal [$($anchor:literal)*])*) => {
        pages! {
            @modules concat!($(
                "[", $path, "]: crate::manual::", stringify!($name), "\n",
                $("[", $path, "#", $anchor, "]: crate::manual::", stringify!($name), "#", $anchor, "\n",)*
            )*),
            $($name $path)*
        }
    };
    (@modules $links:expr, $($name:ident $path:literal)*) => {
        $(
            #[doc = $links]
            #[doc = include_str!(concat!("../../docs/", $path))]
            pub mod $name {}
        )*
    };
}

pages! {
    adapters "adapters.md" []
    checkers "checkers.md" [
        "conformance"
        "excuses"
        "known-failures"
        "notes-that-the-properties-need"
        "properties-of-servers"
        "single-steps"
    ]
    ci "ci.md" []
    clusters "clusters.md" [
        "administration"
        "compare-the-replicas"
        "disks"
        "growth"
        "examples"
        "form-the-cluster"
        "log-rules"
        "moves"
        "placeholders"
        "programs"
        "rare-moments"
        "repeat-a-seed-on-another-machine"
        "replies"
        "the-built-in-client"
        "the-operator"
        "the-profile-chaos"
    ]
    commands "commands.md" [
        "exit-codes"
        "other-flags"
        "read-an-event-line"
        "read-the-output"
        "save-a-run"
        "searches"
        "the-last-failure"
    ]
    concepts "concepts.md" [
        "glossary"
    ]
    debugger "debugger.md" []
    experiments "experiments.md" []
    failures "failures.md" [
        "a-librarys-bug"
        "draw-it"
        "endings"
        "files"
        "read-the-account"
        "shrink-the-run"
        "the-moment-that-made-it-certain"
        "what-a-pass-means"
        "code-that-never-ran"
        "when-something-never-happens"
    ]
    figures "reports/figures.md" [
        "c-code"
        "accounts"
        "edits-that-keep-a-run"
        "bugs-in-go-tests"
        "figure-16-of-the-paper"
        "kept-failures"
        "public-bugs"
        "raft-guests"
        "storage-engines"
        "taps"
        "the-debugger"
        "the-lab"
        "the-page"
    ]
    findings "reports/findings.md" [
        "a-follower-gets-snapshots-without-end"
        "hashicorpraft"
        "raft-libraries"
        "storage-engines"
    ]
    formats "formats.md" [
        "addresses-of-the-page"
        "field-names-of-a-lab"
        "lesson-file"
        "raft-sandbox"
    ]
    guests "guests.md" [
        "limits"
        "native-code"
        "notes"
        "notes-about-messages"
        "properties-of-your-own"
        "settings-and-the-declaration"
    ]
    histories "histories.md" []
    install "install.md" [
        "prebuilt-binary"
        "use-raftbox-as-a-library"
        "versions-of-go-and-rust"
    ]
    kept_files "kept-files.md" []
    lab "lab.md" []
    machine "machine.md" [
        "c-code"
        "coverage"
        "deadlocks"
        "limits"
        "loops-that-never-wait"
        "one-process-for-each-test"
        "repeat-a-seed"
        "tests-that-do-not-run"
        "unusual-choices"
    ]
    many_machines "many-machines.md" []
    page "page.md" [
        "embed-a-cluster-in-your-own-page"
        "write-a-lesson"
    ]
    scenarios "scenarios.md" [
        "keys-in-your-editor"
        "reusing-the-number-of-a-node"
        "situations-that-teach-raft"
        "tests-of-raft-courses"
    ]
    scripts "scripts.md" []
    taps "taps.md" [
        "durability"
        "from-the-wrong-step-to-the-harm"
        "levers"
        "limits"
        "print-facts"
        "tests"
    ]
    workshop "workshop.md" ["how-a-stage-judges"]
    your_project "your-project.md" []
    your_raft "your-raft.md" []
    your_servers "your-servers.md" [
        "find-deeper-bugs"
        "judge-each-step"
    ]
    your_tests "your-tests.md" []
    guide "../host/scenarios/README.md" [
        "large-steps"
    ]
    broken_nodes "../node-guest/mutants/README.md" []
}
