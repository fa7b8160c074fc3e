//! Finds the keys of a user's file that can have no effect. With them, a run would test less than the file says.
//!
//! For example, `network.queue` does nothing without `network.bandwidth`. The reader of scenarios calls
//! [`Scenario::unused_keys`], and refuses a file with such a key.
//!
//! The search has two phases. First, the `find_…` functions collect each key that would have no effect. They look at
//! the complete scenario, which includes the defaults of its *profile*. Then only the keys that the user wrote remain.
//! So a function may add a key without asking whether the file has it.
//!
//! Many keys apply to only one kind of node: to *guests*, which are Raft nodes written for raftbox, or to *programs*,
//! which are ordinary servers.

use crate::condition::{Condition, OfNode, Quantity};
use crate::mistake::WrongKey;
use crate::step::{Act, Damage, Task};
use crate::{FaultKind, FaultTrait, Network, OwnFile, PROFILES, Pace, Scenario, Setting, Version};
use raftbox_observe::logs::progress::STANDINGS;

/// The start of a file that `shrink` wrote. Such a file can keep a key whose fault was not needed.
pub const SHRUNK_MARK: &str = "# It violates ";

/// The properties of guests that a cluster of programs has too.
const SHARED_PROPERTIES: [&str; 5] =
    ["election-safety", "state-machine-safety", "linearizability", "member-catches-up", "liveness"];

/// Keys, each with the reason why it has no effect.
#[derive(Default)]
struct UnusedKeys(Vec<WrongKey>);

impl UnusedKeys {
    fn add(&mut self, key: &str, reason: &str) {
        self.0.push(WrongKey { key: key.into(), what: format!("this has no effect: {reason}") });
    }
}

impl Scenario {
    /// Returns the keys that a file writes, and that have no effect in this scenario.
    pub(super) fn unused_keys(&self, file: OwnFile<'_>) -> Vec<WrongKey> {
        let mut unused = UnusedKeys::default();
        self.find_unused_network_keys(file, &mut unused);
        self.find_unused_settings(file, &mut unused);
        self.find_unused_versions(&mut unused);
        self.find_unused_client_keys(&mut unused);
        self.find_unused_unsafe_replace(&mut unused);
        if self.faults.comebacks && !self.faults.walk {
            unused.add("faults.comebacks", "`comebacks` needs `walk = true`");
        }
        if self.faults.density.len() > 1 && !self.faults.swarm {
            unused.add("faults.density", "a `density` with several factors needs `swarm = true`");
        }
        for (key, is_set) in [
            ("client_slowdown", !self.faults.client_slowdown.is_empty()),
            ("client_stretch", self.faults.client_stretch.is_some()),
            ("client_rush", !self.faults.client_rush.is_empty()),
            ("write_before_heal", self.faults.write_before_heal),
        ] {
            if is_set && !self.has_programs() {
                unused.add(&format!("faults.{key}"), &format!("`{key}` needs a cluster of programs"));
            }
        }
        if self.stable_uptime.is_some() && !self.has_programs() {
            unused.add("stable_uptime", "`stable_uptime` needs a cluster of programs");
        }
        if self.faults.pace.is_some() && !self.accepts_pace(file) {
            unused.add(Pace::KEY, "`pace` needs a cluster of programs with `profile = \"chaos\"`");
        }
        if self.has_programs() {
            self.find_unused_disk_keys(&mut unused);
            self.find_impossible_faults(&mut unused);
            self.find_idle_operator(&mut unused);
            self.find_guest_keys(&mut unused);
            self.find_unused_programs(&mut unused);
            self.find_guest_conditions(&mut unused);
        }

        // Keep the keys that the user wrote. A fault that the file switches off, as in `members = false`, is meant to
        // have no effect.
        let is_off = |key: &str| self.faults.without.iter().any(|kind| key.strip_prefix("faults.") == Some(kind));
        let UnusedKeys(mut keys) = unused;
        keys.retain(|WrongKey { key, .. }| file.has(key) && !is_off(key));
        keys
    }

    /// Finds the keys of `[network]` that work only together with another one.
    fn find_unused_network_keys(&self, file: OwnFile<'_>, unused: &mut UnusedKeys) {
        let mut add_lacking = |key: &str, needed: &str, example: &str| {
            // A file that writes the needed key itself, as in `spike = 0`, switches it off on purpose.
            if !file.has(&format!("network.{needed}")) {
                let reason = format!("`{key}` needs `{needed}`, for example {needed} = {example:?}");
                unused.add(&format!("network.{key}"), &reason);
            }
        };

        let network = &self.network;
        if !network.queue.is_zero() && network.bandwidth.is_zero() {
            add_lacking("queue", "bandwidth", "1MiB");
        }
        if !network.spike.is_never() && network.spike_delay.is_zero() {
            add_lacking("spike", "spike_delay", "200ms");
        }
        if !network.spike_delay.is_zero() && network.spike.is_never() {
            add_lacking("spike_delay", "spike", "1/50");
        }
        if !network.late.is_never() && network.loss.is_never() {
            add_lacking("late", "loss", "1/50");
        }

        let defaults = Network::default();
        if network.late_delay != defaults.late_delay && network.late.is_never() {
            add_lacking("late_delay", "late", "1/50");
        }
        let is_in_order = network.reorder.is_never() && network.duplicate.is_never();
        if network.reorder_delay != defaults.reorder_delay && is_in_order {
            add_lacking("reorder_delay", "reorder", "1/50");
        }
    }

    /// Finds the unused keys of `[node]`, which has fixed settings, and of `[draw]`, from which each seed picks values.
    fn find_unused_settings(&self, file: OwnFile<'_>, unused: &mut UnusedKeys) {
        let is_profile = |value: &Setting| PROFILES.iter().any(|(name, _)| *name == value.to_string());
        for (key, value) in &self.node {
            // In TOML, a key below the header `[node]` belongs to that table. A guest gets any such key, and can ignore
            // it. A program uses it only through a placeholder.
            let is_top_level_key = matches!(key.as_str(), "for" | "settle") || (key == "profile" && is_profile(value));
            if is_top_level_key && !self.has_placeholder_for(key) {
                let reason = format!("`{key}` belongs at the top of the file, before the first table");
                unused.add(&format!("node.{key}"), &reason);
            }

            // `[node]` wins over `[draw]`. A file that sets a drawn setting itself means to pin it.
            let is_drawn = self.draw.get(key).is_some_and(|values| !values.is_empty());
            if is_drawn && !file.has(&format!("node.{key}")) {
                let reason = format!("the profile sets `{key}`, so no seed draws it; use another profile");
                unused.add(&format!("draw.{key}"), &reason);
            }
        }
    }

    /// Finds the unused keys of the tables `[[version]]`, which give some nodes other settings or another guest.
    fn find_unused_versions(&self, unused: &mut UnusedKeys) {
        for (index, version) in self.version.iter().enumerate() {
            if version.nodes.is_empty() {
                unused.add(&format!("version.{index}.nodes"), "a version needs nodes, for example [\"S1\"]");
            }

            let later_versions = &self.version[index + 1..];
            let reason = "a later [[version]] replaces it on all its nodes; put this table last";
            for key in version.set.keys() {
                if is_overridden(version, later_versions, &|later| later.set.contains_key(key)) {
                    unused.add(&format!("version.{index}.set.{key}"), reason);
                }
            }
            if is_overridden(version, later_versions, &|later| later.guest.is_some()) {
                unused.add(&format!("version.{index}.guest"), reason);
            }
        }
    }

    /// Finds the unused keys of `[clients]`, the clients of guests.
    fn find_unused_client_keys(&self, unused: &mut UnusedKeys) {
        let clients = &self.clients;

        // `mix` has a weight for each kind of operation, and `reads` for each mode of reading.
        let [_, _, read_weight, ..] = clients.mix;
        let [_, other_mode_weights @ ..] = clients.reads;
        if read_weight == 0 && other_mode_weights != [0; 3] && !clients.simple {
            unused.add("clients.reads", "clients never read, because the 3rd weight of `mix` is 0");
        }

        // In a walk, random steps send the requests. The clients add none if they think for the whole run.
        let are_clients_silent = clients.think.low >= self.duration && clients.operations == 1;
        if self.faults.walk && are_clients_silent {
            for key in ["value", "mix", "reads"] {
                unused.add(&format!("clients.{key}"), "a walk chooses the requests of its clients itself");
            }
        }
    }

    fn find_unused_unsafe_replace(&self, unused: &mut UnusedKeys) {
        let has_both_faults = self.faults.has(FaultKind::Members) && self.faults.has(FaultKind::Replace);
        let has_effect = (has_both_faults && !self.has_programs()) || self.has_large_steps();
        if self.faults.unsafe_replace && !has_effect {
            let reason =
                "`unsafe_replace` needs Raft guests with the faults `members` and `replace`, or with large steps";
            unused.add("faults.unsafe_replace", reason);
        }
    }

    /// Whether the action of any scripted step matches.
    fn has_step(&self, is_wanted: fn(&Act) -> bool) -> bool {
        self.step.iter().any(|step| is_wanted(&step.act))
    }

    /// Finds the keys of `[disk]` that describe a fault which never happens.
    fn find_unused_disk_keys(&self, unused: &mut UnusedKeys) {
        let can_rot =
            self.faults.has(FaultKind::Rot) || self.has_step(|act| matches!(act, Act::Disk(_, Damage::Rot(_))));
        if !self.disk.rot.is_empty() && !can_rot {
            unused.add("disk.rot", "`rot` in [disk] only chooses the files; add rot = { every = \"5s\" } to [faults]");
        }

        let can_fail_sync = self.faults.has(FaultKind::SyncFails) || self.has_step(|act| matches!(act, Act::Fail(_)));
        if self.disk.stale_cache && !can_fail_sync {
            let reason = "no sync fails; add sync_fails = { every = \"5s\", lasts = \"1s\" } to [faults]";
            unused.add("disk.stale_cache", reason);
        }
    }

    /// Finds the random faults that cannot happen to these programs.
    fn find_impossible_faults(&self, unused: &mut UnusedKeys) {
        for kind in FaultKind::all_with(FaultTrait::Request) {
            if self.faults.has(kind) && self.lacks_request_for(kind) {
                let key = kind.key();
                let reason =
                    format!("the fault {key} needs a table [operator] with the requests that add and remove a server");
                unused.add(&format!("faults.{key}"), &reason);
            }
        }

        if !self.faults.is_off(FaultKind::Compact) {
            unused.add("faults.compact.at", "only Raft guests have a setting for the size of their log");
        }

        if !self.faults.is_off(FaultKind::Moves) && self.client_programs() == 0 {
            unused.add("faults.moves", "moves wait for commits, so they need a table [client]");
        }

        if !self.faults.flood.is_empty() && !self.can_flood() {
            let needs = "the built-in client for http or redis, with several registers and without `stale_reads`";
            unused.add("faults.flood", &format!("`flood` needs {needs}"));
        }

        if !self.faults.flood.is_empty() && self.faults.swarm && self.faults.is_off(FaultKind::Long) {
            unused.add("faults.flood", "with `swarm`, `flood` needs the fault `long`");
        }

        if self.faults.write_before_heal && self.registers_of(1).is_none() {
            unused.add("faults.write_before_heal", "`write_before_heal` needs the built-in client, with registers");
        }

        if self.faults.is_off(FaultKind::Crash) && self.faults.rare.is_some() {
            unused.add("faults.rare.every", "`crash` is switched off, and `rare` with it");
        }
    }

    /// Finds a table `[operator]` whose requests to change or list the members are never sent.
    fn find_idle_operator(&self, unused: &mut UnusedKeys) {
        let serves_fault = [FaultKind::Members, FaultKind::Replace]
            .into_iter()
            .any(|kind| self.faults.has(kind) && !self.lacks_request_for(kind));
        let serves_step = self.has_step(Act::is_for_operator);
        let lists_members = self.operator.as_ref().is_some_and(|operator| operator.list.is_some());
        if !serves_fault && !serves_step && !lists_members {
            unused.add("operator", "no fault or step uses it; add members = { every = \"2s\" } to [faults]");
        }
    }

    /// Finds the keys and the expected violations that only guests can have.
    fn find_guest_keys(&self, unused: &mut UnusedKeys) {
        for key in ["arena", "clients", "guest", "version", "expect.no_op"] {
            unused.add(key, &format!("only Raft guests have `{key}`"));
        }
        for property in self.expected_violations() {
            if !SHARED_PROPERTIES.contains(&property.as_str()) {
                let available = SHARED_PROPERTIES.join(", ");
                let reason = format!("only Raft guests can violate {property}; available: {available}");
                unused.add("expect.violates", &reason);
            }
        }
    }

    /// Finds the programs that no machine ever runs.
    fn find_unused_programs(&self, unused: &mut UnusedKeys) {
        let can_upgrade =
            self.faults.has(FaultKind::Upgrade) || self.has_step(|act| matches!(act, Act::Operate(Task::Upgrade(..))));
        let assignments = self.machines().flat_map(|node| self.programs_of(node));
        let used_indexes: Vec<usize> = assignments.map(|(_boot, index)| index).collect();

        for (index, (key, program)) in self.programs().enumerate() {
            if key.is_other() && !program.upgrade && !used_indexes.contains(&index) {
                unused.add(&key.to_string(), "later tables name all its nodes, so no machine runs this program");
            }
            if program.upgrade && !can_upgrade {
                let reason = "no server is upgraded; add upgrade = { every = \"2s\", lasts = \"100ms\" } to [faults]";
                unused.add(&format!("{key}.upgrade"), reason);
            }
        }
    }

    /// Finds the conditions, such as `entries dropped by S1 = 0`, about quantities that these programs never report.
    fn find_guest_conditions(&self, unused: &mut UnusedKeys) {
        let mut check_condition = |key: &str, condition: &Condition| {
            if !condition.quantities().all(|quantity| self.programs_report(quantity)) {
                let known = "facts about programs know roles, terms, elections, logs, commits, snapshots, answers and printed lines, and with an operator the members";
                unused.add(key, &format!("\"{condition}\" needs Raft guests; {known}"));
            }
        };

        if let Some(expect) = &self.expect {
            for (index, condition) in expect.conditions.iter().enumerate() {
                check_condition(&format!("expect.facts.{index}"), condition);
            }
        }
        for (index, step) in self.step.iter().enumerate() {
            for condition in step.conditions() {
                check_condition(&format!("step.{index}"), condition);
            }
        }
        if let Some(condition) = &self.faults.once {
            check_condition("faults.once", condition);
        }
    }

    /// Whether raftbox can learn a quantity from the lines that the programs print, or from their operator.
    fn programs_report(&self, quantity: Quantity) -> bool {
        match quantity {
            Quantity::Node(OfNode::Membership, _) => {
                let has_log_rule = STANDINGS.iter().any(|(key, _)| self.progress_reader().has_rule(key));
                has_log_rule || self.operator_changes_members()
            }
            Quantity::Node(OfNode::Term | OfNode::Role | OfNode::Leader | OfNode::Commit, _) => true,
            // A hook in the server's Raft library reports these, or the server prints them.
            Quantity::Node(OfNode::Log | OfNode::Applied | OfNode::Installed, _) | Quantity::Entry(..) => true,
            Quantity::Answer(client) => self.registers_of(client).is_some(),
            Quantity::Node(..) => false,
            Quantity::Winner(_) | Quantity::Elections | Quantity::Leaderless | Quantity::Lines(_) => true,
        }
    }
}

/// Whether later tables override a key of `version` on each of its nodes, from its first boot on.
fn is_overridden(version: &Version, later_versions: &[Version], has_key: &dyn Fn(&Version) -> bool) -> bool {
    version.nodes.iter().all(|node| {
        later_versions.iter().any(|later| later.boot <= version.boot && later.nodes.contains(node) && has_key(later))
    })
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
    fn a_variant_with_a_name_is_refused() {
        let text = "name = 'file'\nvariant.plain.about = 'text'\nvariant.named.name = 'other'";
        let read = |variant| Scenario::read_seeded("a", text, variant, None);
        assert!(read(None).is_ok() && read(Some("plain")).is_ok());
        let mistake = read(Some("named")).unwrap_err();
        assert!(mistake.place.starts_with(":3:") && mistake.what.contains("no effect"), "{mistake}");
    }

    #[test]
    fn a_key_without_effect_is_refused_and_its_twin_is_not() {
        let other =
            |node| format!("program.other = [{{ go = 'a', nodes = ['S1'] }}, {{ go = 'b', nodes = ['{node}'] }}]");
        // Each pair has a text with an unused key in its first line, and a similar text that is accepted.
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
            ("faults.comebacks = true", "faults.comebacks = true\nprofile = 'deep'"),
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
