//! Tests the API for campaigns, which run a user's own node with many seeds. A passing campaign is silent, a failure is
//! reported with all that reproduces it, and the node's own assertions are checked.

use crate::hooked::{HookedEngine, Hooks};
use raftbox::campaign::Campaign;
use raftbox::engine::native::Native;
use raftbox_abi::note::PropertyKind;
use raftbox_abi::{Imports, property};
use raftbox_node::Node;
use raftbox_test_support::header;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;

/// Returns the text of a scenario with three nodes and no faults.
fn calm(duration: &str) -> String {
    format!("profile = 'calm'\nnodes = 3\nfor = '{duration}'")
}

/// Returns the message with which `check` panics.
fn panic_message(search: raftbox::Search<'_>) -> String {
    let panic = catch_unwind(AssertUnwindSafe(|| search.check())).expect_err("the search fails");
    panic.downcast_ref::<String>().expect("the message is a text").clone()
}

#[test]
fn a_guest_in_rust_needs_no_wasm() {
    Campaign::<Native<Node>>::native().scenario("lossy").search(0..2).check();
}

#[test]
fn a_failure_is_reported_with_its_seed_and_the_way_to_repeat_it() {
    let campaign = Campaign::<HookedEngine<Buggy>>::native().scenario_text(&calm("2s"));
    let message = panic_message(campaign.search(7..8));
    assert!(message.contains("failed:\n  seed 7: guest-trap by event "), "{message}");
    assert!(message.ends_with("to reproduce it: RAFTBOX_SEED=7 and the same test, with --nocapture"), "{message}");
}

/// Adds assertions of its own to the built-in node. The number counts the alarms (timer wake-ups) since the boot.
#[derive(Clone)]
struct Claims(u64);

impl Hooks for Claims {
    fn boot(imports: &mut impl Imports) -> Self {
        property::declare(imports, PropertyKind::Reachable, "a hundred alarms");
        property::declare(imports, PropertyKind::Reachable, "a million alarms");
        Self(0)
    }

    fn deliver(&mut self, imports: &mut impl Imports, datagram: &[u8]) {
        property::always(imports, "a datagram is short", datagram.len() < 60_000);
    }

    fn wake(&mut self, imports: &mut impl Imports) {
        self.0 += 1;
        if self.0 == 100 {
            property::reachable(imports, "a hundred alarms");
        }
        let odd = imports.now() % 2 == 1;
        property::sometimes(imports, "an alarm rings at an odd time", odd);
        if self.0 == 1_000 {
            property::unreachable(imports, "a thousand alarms");
        }
    }
}

fn claims(duration: &str) -> Campaign<HookedEngine<Claims>> {
    Campaign::native().scenario_text(&calm(duration))
}

#[test]
fn what_a_guest_says_of_itself_is_counted_and_what_never_was_is_told() {
    let campaign = claims("10s");
    let summary = campaign.search(0..2).run().unwrap();
    assert!(summary.failed.is_empty(), "{summary}");
    // Returns how often the node reported an assertion, and how often it was true.
    let counts = |kind: &str, name: &str| summary.tally.properties[&(kind.to_owned(), name.to_owned())];
    assert!(counts("sometimes", "an alarm rings at an odd time")[1] > 0);
    assert!(counts("always", "a datagram is short")[0] > 100);
    let message = panic_message(campaign.search(0..2));
    assert_eq!(message, "the guest's property \"a million alarms\" (reachable) was never reached in 2 seeds");
}

#[test]
fn what_a_guest_says_cannot_be_is_a_violation() {
    let summary = claims("60s").search(0..2).run().unwrap();
    let broken = summary.failed.values().next().expect("a leader has a thousand alarms in a minute");
    assert_eq!(broken[0].property, "own-properties");
    assert!(broken[0].what.contains("reached \"a thousand alarms\""), "{}", broken[0].what);
}

/// Panics at the second alarm.
#[derive(Clone)]
struct Buggy(Vec<u64>);

impl Hooks for Buggy {
    fn boot(_: &mut impl Imports) -> Self {
        Self(vec![1, 2, 3])
    }

    fn wake(&mut self, imports: &mut impl Imports) {
        self.0.pop();
        imports.log(3, "one less\x1b[2J<b>");
        assert_eq!(self.0.len(), 2, "too few");
    }
}

#[test]
fn a_panic_of_a_native_guest_has_its_message_file_and_line() {
    let campaign = Campaign::<HookedEngine<Buggy>>::native().scenario_text(&calm("2s"));
    let summary = campaign.search(0..1).run().unwrap();
    let broken = &summary.failed[&0];
    assert_eq!(broken[0].property, "guest-trap");
    let line = include_str!("campaign_api.rs").lines().position(|line| line.contains("\"too few\"")).unwrap() + 1;
    let panic = format!(
        "panicked at tests/sim/campaign_api.rs:{line}:9: assertion `left == right` failed: too few; left: 1; right: 2"
    );
    assert!(broken[0].what.ends_with(&format!(" trapped in boot 1: {panic}")), "{}", broken[0].what);

    let header = header("calm", 0, |scenario| scenario.nodes = 3);
    let story = raftbox_tools::hunt::story(Rc::new(HookedEngine::<Buggy>::new()), &header).unwrap();
    assert!(story.contains(&format!(": {panic}\n")), "{story}");
    assert!(story.contains(" logs info: one less\\u{1b}[2J<b>\n"), "{story}");
}
