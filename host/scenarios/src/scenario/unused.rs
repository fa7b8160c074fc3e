//! Finds the keys of a user's file that can have no effect. With them, a run would test less than the file says.

use crate::fact::{Fact, OfNode, Quantity};
use crate::mistake::WrongKey;
use crate::step::{Act, Damage, Task};
use crate::{FaultKind, FaultTrait, OwnFile, PROFILES, ProgramKey, Scenario, Setting, Version};
use raftbox_observe::logs::progress::STANDINGS;

/// The start of a file that `shrink` wrote. Such a file can keep a key whose fault was not needed.
pub const SHRUNK_MARK: &str = "# It violates ";

/// The properties of guests that a cluster of programs has too.
const SHARED_PROPERTIES: [&str; 5] =
    ["election-safety", "state-machine-safety", "linearizability", "member-catches-up", "liveness"];

/// Keys, each with the reason why it has no effect.
#[derive(Default)]
struct Unused(Vec<WrongKey>);

impl Unused {
    fn add(&mut self, is_unused: bool, key: &str, why: &str) {
        if is_unused {
            self.0.push(WrongKey { key: key.into(), what: format!("this has no effect: {why}") });
        }
    }
}

impl Scenario {
    /// Returns the keys that a file writes, and that have no effect in this scenario.
    pub(super) fn unused_keys(&self, own: OwnFile<'_>) -> Vec<WrongKey> {
        let mut unused = Unused::default();
        self.unused_in_network(own, &mut unused);
        self.unused_in_settings(own, &mut unused);
        let has_both =
            self.faults.has(FaultKind::Members) && self.faults.has(FaultKind::Replace) && !self.has_programs();
        let why = "`unsafe_replace` needs Raft guests with the faults `members` and `replace`, or with large steps";
        unused.add(self.faults.unsafe_replace && !has_both && !self.has_large_steps(), "faults.unsafe_replace", why);
        if self.has_programs() {
            self.unused_by_programs(&mut unused);
            self.unused_facts(&mut unused);
        }
        // A kind that the file switches off, as in `members = false`, is no unused key.
        let is_off = |key: &str| self.faults.without.iter().any(|kind| key.strip_prefix("faults.") == Some(kind));
        unused.0.retain(|WrongKey { key, .. }| own.has(key) && !is_off(key));
        unused.0
    }

    fn unused_in_network(&self, own: OwnFile<'_>, unused: &mut Unused) {
        let (network, usual) = (&self.network, crate::Network::default());
        let is_in_order = network.reorder.is_never() && network.duplicate.is_never();
        for (key, is_alone, needed, example) in [
            ("queue", !network.queue.is_zero() && network.bandwidth.is_zero(), "bandwidth", "1MiB"),
            ("spike", !network.spike.is_never() && network.spike_delay.is_zero(), "spike_delay", "200ms"),
            ("spike_delay", !network.spike_delay.is_zero() && network.spike.is_never(), "spike", "1/50"),
            ("late", !network.late.is_never() && network.loss.is_never(), "loss", "1/50"),
            ("late_delay", network.late_delay != usual.late_delay && network.late.is_never(), "late", "1/50"),
            ("reorder_delay", network.reorder_delay != usual.reorder_delay && is_in_order, "reorder", "1/50"),
        ] {
            // A file that writes the needed key itself, as in `spike = 0`, switches it off on purpose.
            let is_unused = is_alone && !own.has(&format!("network.{needed}"));
            let why = format!("`{key}` needs `{needed}`, for example {needed} = {example:?}");
            unused.add(is_unused, &format!("network.{key}"), &why);
        }
    }

    fn unused_in_settings(&self, own: OwnFile<'_>, unused: &mut Unused) {
        // A guest gets any key of [node], and can ignore it.
        let is_profile = |value: &Setting| PROFILES.iter().any(|(name, _)| *name == value.to_string());
        for (key, value) in &self.node {
            let is_misplaced = matches!(key.as_str(), "for" | "settle") || key == "profile" && is_profile(value);
            let why = format!("`{key}` belongs at the top of the file, before the first table");
            unused.add(is_misplaced && !self.passes_on(key), &format!("node.{key}"), &why);
            // A file that sets a drawn setting itself means to pin it.
            let is_drawn = self.draw.get(key).is_some_and(|values| !values.is_empty());
            let why = format!("the profile sets `{key}`, so no seed draws it; use another profile");
            unused.add(is_drawn && !own.has(&format!("node.{key}")), &format!("draw.{key}"), &why);
        }
        for (place, version) in self.version.iter().enumerate() {
            let why = "a version needs nodes, for example [\"S1\"]";
            unused.add(version.nodes.is_empty(), &format!("version.{place}.nodes"), why);
            let later = || self.version[place + 1..].iter().filter(|later| later.boot <= version.boot);
            let is_replaced = |has: &dyn Fn(&Version) -> bool| {
                version.nodes.iter().all(|node| later().any(|later| later.nodes.contains(node) && has(later)))
            };
            let why = "a later [[version]] replaces it on all its nodes; put this table last";
            for key in version.set.keys() {
                unused.add(
                    is_replaced(&|later| later.set.contains_key(key)),
                    &format!("version.{place}.set.{key}"),
                    why,
                );
            }
            unused.add(is_replaced(&|later| later.guest.is_some()), &format!("version.{place}.guest"), why);
        }
        let ([_, _, gets, ..], [_, modes @ ..]) = (self.clients.mix, self.clients.reads);
        let why = "clients never read, because the 3rd weight of `mix` is 0";
        unused.add(gets == 0 && modes != [0; 3] && !self.clients.simple, "clients.reads", why);
        let is_silent = self.faults.walk && self.clients.think.low >= self.duration && self.clients.operations == 1;
        for key in ["value", "mix", "reads"] {
            unused.add(is_silent, &format!("clients.{key}"), "a walk chooses the requests of its clients itself");
        }
    }

    fn unused_by_programs(&self, unused: &mut Unused) {
        let acts = || self.step.iter().map(|step| &step.act);
        let rots = self.faults.has(FaultKind::Rot) || acts().any(|act| matches!(act, Act::Disk(_, Damage::Rot(_))));
        let why = "`rot` in [disk] only chooses the files; add rot = { every = \"5s\" } to [faults]";
        unused.add(!self.disk.rot.is_empty() && !rots, "disk.rot", why);
        let fails = self.faults.has(FaultKind::SyncFails) || acts().any(|act| matches!(act, Act::Fail(_)));
        let why = "no sync fails; add sync_fails = { every = \"5s\", lasts = \"1s\" } to [faults]";
        unused.add(self.disk.stale_cache && !fails, "disk.stale_cache", why);
        for kind in FaultKind::with(FaultTrait::Request) {
            let word = kind.word();
            let why = match kind {
                FaultKind::Members | FaultKind::Replace => {
                    format!("the fault {word} needs a table [operator] with the requests that add and remove a server")
                }
                _ => format!("only Raft guests have the fault {word}; `admin` in [client] sends such requests"),
            };
            unused.add(self.faults.has(kind) && self.lacks_fault(kind), &format!("faults.{word}"), &why);
        }
        let is_idle = self.faults.is_off(FaultKind::Crash) && self.faults.rare.is_some();
        unused.add(is_idle, "faults.rare.every", "`crash` is switched off, and `rare` with it");
        let has_work = FaultKind::with(FaultTrait::Request)
            .any(|kind| self.faults.has(kind) && !self.lacks_fault(kind))
            || acts().any(|act| matches!(act, Act::Request(..) | Act::Operate(_)))
            || self.operator.as_ref().is_some_and(|operator| operator.list.is_some());
        unused.add(!has_work, "operator", "no fault or step uses it; add members = { every = \"2s\" } to [faults]");
        let upgrades =
            self.faults.has(FaultKind::Upgrade) || acts().any(|act| matches!(act, Act::Operate(Task::Upgrade(..))));
        for key in ["arena", "clients", "guest", "version", "expect.no_op"] {
            unused.add(true, key, &format!("only Raft guests have `{key}`"));
        }
        for property in self.expected_violations() {
            let why = format!("only Raft guests can violate {property}; available: {}", SHARED_PROPERTIES.join(", "));
            unused.add(!SHARED_PROPERTIES.contains(&property.as_str()), "expect.violates", &why);
        }
        let used = Vec::from_iter(self.machines().flat_map(|node| self.programs_of(node)).map(|(_, place)| place));
        for (place, (key, program)) in self.programs().enumerate() {
            let is_other = matches!(key, ProgramKey::OtherServer(_) | ProgramKey::OtherClient(_));
            let why = "later tables name all its nodes, so no machine runs this program";
            unused.add(is_other && !program.upgrade && !used.contains(&place), &key.to_string(), why);
            let why = "no server is upgraded; add upgrade = { every = \"2s\", lasts = \"100ms\" } to [faults]";
            unused.add(program.upgrade && !upgrades, &format!("{key}.upgrade"), why);
        }
    }

    /// Adds the facts about quantities that the logs of programs never report.
    fn unused_facts(&self, unused: &mut Unused) {
        let has_rules = STANDINGS.iter().any(|(key, _)| self.progress().has_rule(key));
        let is_of_guests = |quantity| match quantity {
            Quantity::Node(OfNode::Membership, _) => !has_rules && !self.is_operated(),
            Quantity::Node(of, _) => !matches!(of, OfNode::Term | OfNode::Role | OfNode::Leader | OfNode::Commit),
            Quantity::Entry(..) | Quantity::Answer(_) => true,
            Quantity::Winner(_) | Quantity::Elections | Quantity::Leaderless | Quantity::Lines(_) => false,
        };
        let mut add = |key: String, fact: &Fact| {
            let known = "facts about programs know roles, terms, elections, commits and printed lines, and with an operator the members";
            unused.add(fact.quantities().any(is_of_guests), &key, &format!("\"{fact}\" needs Raft guests; {known}"));
        };
        for (place, fact) in self.expect.iter().flat_map(|expect| &expect.facts).enumerate() {
            add(format!("expect.facts.{place}"), fact);
        }
        for (place, step) in self.step.iter().enumerate() {
            step.facts().for_each(|fact| add(format!("step.{place}"), fact));
        }
        self.faults.once.iter().for_each(|fact| add("faults.once".into(), fact));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variant_with_another_profile_is_refused() {
        let text = "profile = 'lossy'\nvariant.same.profile = 'lossy'\nvariant.other.profile = 'calm'";
        let read = |variant| Scenario::read_seeded("a", text, variant, None);
        assert!(read(None).is_ok() && read(Some("same")).is_ok());
        let mistake = read(Some("other")).unwrap_err();
        assert!(mistake.place.starts_with(":3:") && mistake.what.contains("no effect"), "{mistake}");
    }

    #[test]
    fn a_key_without_effect_is_refused_and_its_twin_is_not() {
        let other =
            |node| format!("program.other = [{{ go = 'a', nodes = ['S1'] }}, {{ go = 'b', nodes = ['{node}'] }}]");
        let of_programs = [
            ("disk.rot = ['*']", "disk.rot = ['*']\nfaults.rot.every = '1s'"),
            ("disk.rot = ['*']\nvariant.b.nodes = 1", "disk.rot = ['*']\nvariant.b.faults.rot.every = '1s'"),
            ("disk.stale_cache = true", "disk.stale_cache = true\nprofile = 'chaos'"),
            ("faults.members.every = '1s'", "profile = 'chaos'\nfaults.members = false"),
            ("expect.facts = ['entries dropped by S1 = 0']", "expect.facts = ['term of S1 = 1']"),
            ("expect.violates = ['log-matching']", "expect.violates = ['liveness']"),
            ("expect.no_op = true", "[expect]"),
            (&other("S1"), &other("S2")),
        ];
        let version = |boot| format!("{{ nodes = ['S1'], boot = {boot}, set.no_op = true }}");
        let versions = |first, second| format!("version = [{}, {}]", version(first), version(second));
        let of_guests = [
            ("network.queue = '1KiB'", "network = { queue = '1KiB', bandwidth = '1MiB' }"),
            ("network.spike_delay = '1s'", "network = { spike_delay = '1s', spike = 0 }"),
            ("network.late = '1/2'", "network = { late = '1/2', loss = '1/9' }"),
            ("faults.unsafe_replace = true", "faults.unsafe_replace = true\nprofile = 'chaos'"),
            ("faults.unsafe_replace = true\nprofile = 'lossy'", "faults.unsafe_replace = true\nprofile = 'deep'"),
            ("clients.value = '1KiB'\nprofile = 'deep'", "clients.value = '1KiB'\nprofile = 'chaos'"),
            ("node.profile = 'chaos'", "node.profile = 'fast'"),
            ("draw.no_op = [true]\nprofile = 'scripted'", "draw.no_op = [true]\nnode.no_op = false"),
            ("version = [{ nodes = [] }]", "version = [{ nodes = ['S1'] }]"),
            (&versions(2, 1), &versions(1, 2)),
            ("clients.reads = [0, 1, 0, 0]\nclients.mix = [1, 0, 0, 0, 0, 0]", "clients.reads = [0, 1, 0, 0]"),
        ];
        for (head, pairs) in [("program.go = '.'", &of_programs[..]), ("", &of_guests)] {
            for (unused, twin) in pairs {
                let mistake = Scenario::read("a", &format!("{head}\n{unused}"), None).expect_err(unused);
                assert!(mistake.place.starts_with(":2:") && mistake.what.contains("no effect"), "{mistake}");
                Scenario::read("a", &format!("{head}\n{twin}"), None).unwrap();
                Scenario::read("a", &format!("{SHRUNK_MARK}\n{head}\n{unused}"), None).unwrap();
            }
        }
    }
}
