//! The manual: the pages of the folder `docs`, the guide to scenarios, and the list of broken nodes.
//!
//! It exists only in the documentation that a checkout builds with the feature `manual`: packages do not contain the pages.

/// Makes a module of each page. The pages link each other by file names, and the first definition of a link counts.
macro_rules! pages {
    ($($name:ident $path:literal)*) => {
        $(
            #[doc = concat!(
            "[../host/scenarios/README.md]: crate::manual::guide\n",
            "[../tests/mutants/README.md]: crate::manual::broken_nodes\n",
            "[checkers.md]: crate::manual::checkers\n",
            "[commands.md#exit-codes]: crate::manual::commands#exit-codes\n",
            "[conformance.md]: crate::manual::conformance\n",
            "[debugging.md]: crate::manual::debugging\n",
            "[faults.md]: crate::manual::faults\n",
            "[faults.md#faults-that-raft-does-not-survive]: crate::manual::faults#faults-that-raft-does-not-survive\n",
            "[faults.md#the-scenario-chaos]: crate::manual::faults#the-scenario-chaos\n",
            "[go.md]: crate::manual::go\n",
            "[guests.md]: crate::manual::guests\n",
            "[guests.md#properties-of-your-own]: crate::manual::guests#properties-of-your-own\n",
            "[guests.md#test-it-with-cargo-test]: crate::manual::guests#test-it-with-cargo-test\n",
            "[histories.md]: crate::manual::histories\n",
            "[many-machines.md]: crate::manual::many_machines\n",
            "[page.md]: crate::manual::page\n",
            "[performance.md]: crate::manual::performance\n",
            "[run-files.md]: crate::manual::run_files\n",
            "[run-files.md#ledger]: crate::manual::run_files#ledger\n",
            "[rust.md]: crate::manual::rust\n",
            "[schedules.md]: crate::manual::schedules\n",
            "[scenarios.md]: crate::manual::scenarios\n",
            "[scenarios.md#broken-nodes]: crate::manual::scenarios#broken-nodes\n",
            "[scenarios.md#network]: crate::manual::scenarios#network\n",
            "[settings.md]: crate::manual::settings\n",
            "[settings.md#reads-by-lease]: crate::manual::settings#reads-by-lease\n",
            )]
            #[doc = include_str!(concat!("../../", $path))]
            pub mod $name {}
        )*
    };
}

pages! {
    checkers "docs/checkers.md"
    commands "docs/commands.md"
    conformance "docs/conformance.md"
    debugging "docs/debugging.md"
    faults "docs/faults.md"
    go "docs/go.md"
    guests "docs/guests.md"
    histories "docs/histories.md"
    install "docs/install.md"
    many_machines "docs/many-machines.md"
    page "docs/page.md"
    performance "docs/performance.md"
    run_files "docs/run-files.md"
    rust "docs/rust.md"
    schedules "docs/schedules.md"
    scenarios "docs/scenarios.md"
    settings "docs/settings.md"
    guide "host/scenarios/README.md"
    broken_nodes "tests/mutants/README.md"
}
