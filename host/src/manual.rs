//! Where to find the manual.
//!
//! The manual is in the folder `docs` of the repository, and begins with `docs/README.md`. `raftbox serve` shows it in
//! a browser, with its pictures and a search. Earlier releases had its pages in this module. So that links to them
//! still resolve, each has a module here that names its file.

// The names of pages in earlier releases.
#[doc(hidden)]
pub use self::{
    checkers as conformance, clusters as servers, figures as performance, formats as lessons, formats as run_files,
    lab as course, machine as go, machine as linux, machine as rust, machine as schedules, scenarios as faults,
    scenarios as settings, your_raft as debugging,
};

/// Makes an empty module for each page, which names the page's path in the repository.
macro_rules! pages {
    ($($name:ident $path:literal)*) => {
        $(
            #[doc = concat!("See `", $path, "` in the repository.")]
            pub mod $name {}
        )*
    };
}

pages! {
    adapters "docs/service/adapters.md"
    checkers "docs/reference/properties.md"
    ci "docs/ci/github.md"
    clusters "docs/reference/cluster-file.md"
    commands "docs/reference/commands.md"
    concepts "docs/start/how-it-works.md"
    debugger "docs/failures/debugger.md"
    experiments "docs/learn/experiments.md"
    failures "docs/failures/read-a-failure.md"
    figures "docs/project/figures.md"
    findings "docs/project/findings.md"
    formats "docs/project/formats.md"
    guests "docs/reference/guests.md"
    guide "docs/reference/steps.md"
    histories "docs/uses/histories.md"
    install "docs/start/install.md"
    kept_files "docs/failures/keep.md"
    lab "docs/learn/lab.md"
    machine "docs/reference/machine.md"
    many_machines "docs/ci/many-machines.md"
    page "docs/learn/browser.md"
    scenarios "docs/reference/scenario-file.md"
    scripts "docs/reference/scripts.md"
    taps "docs/reference/taps.md"
    workshop "docs/learn/workshop.md"
    your_project "docs/service/your-project.md"
    your_raft "docs/uses/your-raft.md"
    your_servers "docs/service/own-raft.md"
    your_tests "docs/uses/flaky-tests.md"
    broken_nodes "node-guest/mutants/README.md"
}
