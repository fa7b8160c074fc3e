//! Tests the API for campaigns, which run a user's own node with many seeds. A passing campaign is silent, a failure is
//! reported with all that reproduces it, and the node's own assertions are checked.

use crate::hooked::{HookedEngine, Hooks};
use raftbox::scenario::Setting;
use raftbox::sim::engine::native::Native;
use raftbox::tools::campaign::{Campaign, Report};
use raftbox_abi::note::PropertyKind;
use raftbox_abi::{Imports, property};
use raftbox_guest_bytes::BYTES;
use raftbox_node::Node;

#[test]
fn a_guest_in_rust_needs_no_wasm() {
    Campaign::<Native<Node>>::native().scenario("lossy").nodes(3).run_for("5s").seeds(0..4).check();
}

#[test]
fn what_breaks_is_told_with_the_seed_and_how_to_see_it_again() {
    // Without `check_quorum`, a leader that cannot hear the others leads for ever, because nodes do not vote while they
    // hear from a leader. Seed 7 has that situation.
    let campaign = Campaign::wasm(BYTES).set("check_quorum", Setting::Switch(false)).seeds(6..10);
    let report = campaign.run().unwrap();
    let message = campaign.message(&report).unwrap();
    assert!(message.starts_with("1 of 4 seeds of chaos failed:\n  seed 7: liveness by event "), "{message}");
    assert!(message.ends_with("to reproduce it: RAFTBOX_SEED=7 and the same test, with --nocapture"), "{message}");
    let story = campaign.story(7).unwrap();
    assert!(story.contains("leads term") && story.contains("liveness: Violated"), "{story}");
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

fn claims(duration: &str) -> (Report, Option<String>) {
    let campaign = Campaign::<HookedEngine<Claims>>::native().scenario("calm").nodes(3).run_for(duration).seeds(0..2);
    let report = campaign.run().unwrap();
    let message = campaign.message(&report);
    (report, message)
}

#[test]
fn what_a_guest_says_of_itself_is_counted_and_what_never_was_is_told() {
    let (report, message) = claims("10s");
    assert!(report.broken.is_empty(), "{:?}", report.broken);
    // Returns how often the node reported an assertion, and how often it was true.
    let counts = |kind: &str, name: &str| report.tally.properties[&(kind.to_owned(), name.to_owned())];
    assert!(counts("sometimes", "an alarm rings at an odd time")[1] > 0);
    assert!(counts("always", "a datagram is short")[0] > 100);
    assert_eq!(message.unwrap(), "the guest's property \"a million alarms\" (reachable) was never reached in 2 seeds");
}

#[test]
fn what_a_guest_says_cannot_be_is_a_violation() {
    let (report, _) = claims("60s");
    let (_, broken) = report.broken.first().expect("a leader has a thousand alarms in a minute");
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
    let campaign = Campaign::<HookedEngine<Buggy>>::native().scenario("calm").nodes(3).run_for("2s").seeds(0..1);
    let report = campaign.run().unwrap();
    let (_, broken) = &report.broken[0];
    assert_eq!(broken[0].property, "guest-trap");
    let line = include_str!("campaign_api.rs").lines().position(|line| line.contains("\"too few\"")).unwrap() + 1;
    let panic = format!(
        "panicked at tests/sim/campaign_api.rs:{line}:9: assertion `left == right` failed: too few; left: 1; right: 2"
    );
    assert!(broken[0].what.ends_with(&format!(" trapped in boot 1: {panic}")), "{}", broken[0].what);
    let story = campaign.story(0).unwrap();
    assert!(story.contains(&format!(": {panic}\n")), "{story}");
    assert!(story.contains(" logs info: one less\\u{1b}[2J<b>\n"), "{story}");
}
