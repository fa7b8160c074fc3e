//! Checks the settings of raftbox's built-in Raft node, and knows which of them are times, sizes, numbers and switches.
//!
//! A node gets its settings as lines of text, in which a time is a number of microseconds. So the number 50 in a file
//! would silently mean 50 microseconds. The built-in node cannot notice that, and a user's own node can have a setting
//! of the same name, in any unit. So the `raftbox` command checks the settings only for the built-in node, and passes
//! those of other nodes on unchecked. Run files and links keep the numbers that they have.
//!
//! Earlier releases documented times as numbers of microseconds, and files with such numbers still work. So the command
//! refuses only the numbers from 1 to 999, which cannot be meant as microseconds. It warns about larger ones.

use super::mistake::nearest;
use super::{Scenario, Setting};
use crate::mistake::{Checked, wrong_key};
use raftbox_event::NodeId;
use raftbox_event::units::{Size, Span};

/// The kind of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SettingKind {
    Time,
    Size,
    Number,
    Switch,
}

/// The settings of the built-in node. The node itself refuses unknown ones, so a setting that is missing here still
/// works.
const SETTINGS: &[(&str, SettingKind)] = &[
    // The interval of the leader's heartbeats. Default: `"50ms"`.
    ("heartbeat", SettingKind::Time),
    // The shortest election timeout. It should exceed `heartbeat`, and the time that the largest command takes to
    // arrive. Default: `"150ms"`.
    ("election_min", SettingKind::Time),
    // The upper limit of the random election timeouts. If it equals `election_min`, they are not random.
    // Default: `"300ms"`.
    ("election_max", SettingKind::Time),
    // A node asks whether it could win before it raises its term (thesis, 9.6). Default: `true`.
    ("pre_vote", SettingKind::Switch),
    // A new leader appends an empty entry (paper, 8). Default: `true`.
    ("no_op", SettingKind::Switch),
    // A leader steps down if it has not heard from a quorum for `election_min` (thesis, 6.2). Default: `true`.
    ("check_quorum", SettingKind::Switch),
    // A node ignores vote requests while it hears from a leader (thesis, 4.2.3). Default: `true`.
    ("sticky_leader", SettingKind::Switch),
    // A leader steps down if its disk has not answered for this time. With 0, it never does. Default: `"2s"`.
    ("disk_stall", SettingKind::Time),
    // A leader answers lease reads at once while no other node can be elected (thesis, 6.4.1). It needs
    // `sticky_leader`. Default: `false`.
    ("lease", SettingKind::Switch),
    // The largest clock drift with which a lease is still safe, in parts per million. Nodes cannot check that their
    // clocks keep to it. Default: `10000`.
    ("lease_drift", SettingKind::Number),
    // How many appends with entries a leader sends to one follower before it waits for an answer. Default: `16`.
    ("inflight_max", SettingKind::Number),
    // The most entries in one append. Default: `64`.
    ("batch_entries", SettingKind::Number),
    // The most bytes of entries or of a snapshot in one message, up to 1/16 of `arena` and 1 MiB. A larger entry is
    // sent alone. Default: `"64KiB"`.
    ("batch_bytes", SettingKind::Size),
    // A leader refuses commands while its log is larger. An entry counts as its bytes plus 64. Default: 1/4 of `arena`,
    // the maximum.
    ("log_bytes", SettingKind::Size),
    // A leader refuses commands while its uncommitted entries are larger. Default: 1/2 of `log_bytes`.
    ("uncommitted_bytes", SettingKind::Size),
    // A node takes a snapshot after it has applied entries of this total size. The limit is 1/2 of `log_bytes`. With 0,
    // it takes snapshots only on request. Default: 1/4 of `log_bytes`.
    ("snapshot_bytes", SettingKind::Size),
    // How many entries a node keeps in its log after a snapshot, for slow followers. They fill at most 1/2 of
    // `snapshot_bytes`. Default: `256`.
    ("snapshot_keep", SettingKind::Number),
    // The most open client sessions. A new one replaces the least recently used. Default: `1024`.
    ("sessions_max", SettingKind::Number),
    // A session expires if it is unused for this time, measured by the timestamps in the log. With 0, it never expires.
    // Default: `"1h"`.
    ("session_expiry", SettingKind::Time),
];

/// The least number of microseconds that a time without a unit can mean.
const BARE_TIME_MIN: u64 = 1_000;

// The defaults of the built-in node, in microseconds.
const DEFAULT_HEARTBEAT: u64 = 50_000;
const DEFAULT_ELECTION_MIN: u64 = 150_000;
const DEFAULT_ELECTION_MAX: u64 = 300_000;

/// The settings of the built-in node that decide when it starts an election.
#[allow(missing_docs, reason = "the fields are named after the settings")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timeouts {
    pub heartbeat: Span,
    pub election_min: Span,
    pub election_max: Span,
}

/// A command of the built-in node may fill at most 1/64 of its memory (`arena`).
const COMMANDS_IN_ARENA: u64 = 64;
/// Room for the other parts of a command with a value: its key, client and number.
const COMMAND_HEAD_BYTES: u64 = 64;

/// Returns the names of the settings.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    SETTINGS.iter().map(|(name, _)| *name)
}

fn kind_of(key: &str) -> Option<SettingKind> {
    SETTINGS.iter().find(|(known, _)| *known == key).map(|(_, kind)| *kind)
}

/// Returns the time of a setting that has no unit, if it can be written with one.
fn time_without_unit(key: &str, setting: &Setting) -> Option<Span> {
    match (kind_of(key), setting) {
        (Some(SettingKind::Time), Setting::Number(micros)) if (1..=Span::MAX.0).contains(micros) => Some(Span(*micros)),
        _ => None,
    }
}

/// Checks a setting for the built-in node.
///
/// # Errors
/// If the value has no unit or the wrong one, or if the name is misspelt.
pub fn check(key: &str, setting: &Setting) -> Result<(), String> {
    let Some(kind) = kind_of(key) else {
        return match nearest(key, SETTINGS.iter().map(|(known, _)| *known)) {
            Some(near) => Err(format!("there is no setting {key:?}; did you mean {near}?")),
            None => Ok(()),
        };
    };

    let check_text = |text: &str| match kind {
        SettingKind::Time => text.parse::<Span>().map(drop),
        SettingKind::Size => text.parse::<Size>().map(drop),
        SettingKind::Number => Err(format!("is {text:?}; expected a whole number without a unit")),
        SettingKind::Switch => Err(format!("is {text:?}; expected true or false")),
    };
    let checked = match (kind, setting) {
        (SettingKind::Time, Setting::Number(number)) if (1..BARE_TIME_MIN).contains(number) => {
            Err(format!("is {number} without a unit; write \"{number}ms\", or \"{number}us\" for microseconds"))
        }
        (SettingKind::Switch, Setting::Number(number)) => Err(format!("is {number}; expected true or false")),
        (_, Setting::Number(_)) | (SettingKind::Switch, Setting::Switch(_)) => Ok(()),
        (_, Setting::Switch(switch)) => check_text(&switch.to_string()),
        (_, Setting::Text(text)) => check_text(text),
    };
    checked.map_err(|what| format!("{key} {what}"))
}

impl Scenario {
    /// Whether leaders should append no entries of their own.
    pub fn has_no_own_entries(&self) -> bool {
        self.node.get("no_op").is_some_and(|setting| setting.value().as_deref() == Ok("false"))
    }

    /// Checks the settings for the built-in node. The error has the path of the wrong key, and the mistake.
    ///
    /// # Errors
    /// The first setting whose value has no unit or the wrong one, or whose name is misspelt; or values of clients that
    /// no node would ever accept.
    pub fn check_node_settings(&self) -> Checked {
        self.check_value_size()?;
        for (key, setting) in &self.node {
            check(key, setting).or_else(|what| wrong_key(format!("node.{key}"), what))?;
        }
        for (key, setting) in self.draws() {
            check(key, setting).or_else(|what| wrong_key(format!("draw.{key}"), what))?;
        }
        for (number, version) in self.version.iter().enumerate() {
            for (key, setting) in &version.set {
                check(key, setting).or_else(|what| wrong_key(format!("version.{number}.set.{key}"), what))?;
            }
        }
        Ok(())
    }

    /// Checks that the built-in node accepts the values that clients write.
    fn check_value_size(&self) -> Checked {
        let [_, _, _, put_weight, _, swap_weight] = self.clients.mix;
        let writes_values = put_weight > 0 || swap_weight > 0;
        let value = self.clients.value;
        let command_bytes = value.0 + COMMAND_HEAD_BYTES;
        let limit = Size(self.arena.0 / COMMANDS_IN_ARENA);
        if !writes_values || command_bytes <= limit.0 {
            return Ok(());
        }

        let enough = Size((command_bytes * COMMANDS_IN_ARENA).next_multiple_of(1 << 20));
        let what = format!(
            "value is {value}, and nodes refuse each command above 1/{COMMANDS_IN_ARENA} of their memory, {limit} with \
             its key; use a smaller value, or arena = \"{enough}\""
        );
        wrong_key("clients.value", what)
    }

    /// The settings that seeds can draw, each with every value.
    fn draws(&self) -> impl Iterator<Item = (&String, &Setting)> {
        self.draw.iter().flat_map(|(key, values)| values.iter().map(move |setting| (key, setting)))
    }

    /// The times of the built-in node that are written without a unit, each with the text to replace it.
    pub fn times_without_unit(&self) -> Vec<String> {
        let settings = self.version.iter().flat_map(|version| &version.set).chain(&self.node).chain(self.draws());
        let mut remarks = Vec::new();
        for (key, setting) in settings {
            if let Some(time) = time_without_unit(key, setting) {
                remarks.push(format!("{key} = {} has no unit and means microseconds; write \"{time}\"", time.0));
            }
        }
        remarks
    }

    /// The same scenario, with a unit for each time of the built-in node. It makes the same run.
    pub fn with_units(mut self) -> Self {
        let versions = self.version.iter_mut().map(|version| &mut version.set);
        let draws = self.draw.iter_mut().flat_map(|(key, values)| values.iter_mut().map(move |setting| (key, setting)));
        for (key, setting) in versions.chain([&mut self.node]).flatten().chain(draws) {
            if let Some(time) = time_without_unit(key, setting) {
                *setting = Setting::Text(time.to_string());
            }
        }
        self
    }

    /// Returns the times of the built-in node in `[node]`, with its defaults.
    #[must_use]
    pub fn timeouts(&self) -> Timeouts {
        let time = |key: &str, default: u64| {
            let micros = self.node.get(key).and_then(|setting| setting.value().ok()?.parse().ok());
            Span(micros.unwrap_or(default))
        };
        Timeouts {
            heartbeat: time("heartbeat", DEFAULT_HEARTBEAT),
            election_min: time("election_min", DEFAULT_ELECTION_MIN),
            election_max: time("election_max", DEFAULT_ELECTION_MAX),
        }
    }

    /// Returns a remark about each value that the built-in node accepts, but that is probably a mistake or an
    /// experiment.
    #[must_use]
    pub fn remarks_on_settings(&self) -> Vec<String> {
        let mut remarks = self.times_without_unit();
        remarks.extend(self.no_leader_possible());

        // A seed can draw other values than these, and a single voter never competes.
        let is_drawn = |key: &str| !self.node.contains_key(key) && self.draws().any(|(drawn, _)| drawn == key);
        if self.voters.unwrap_or(self.nodes) == 1 || is_drawn("election_min") {
            return remarks;
        }

        let Timeouts { heartbeat, election_min, election_max } = self.timeouts();
        if election_min == election_max && !is_drawn("election_max") {
            remarks.push(format!(
                "all election timeouts are {election_min}, so nodes can split the vote again and again (paper, 5.2)"
            ));
        }
        if heartbeat >= election_min && !is_drawn("heartbeat") {
            remarks.push(format!(
                "heartbeats come every {heartbeat}, and a follower can time out after {election_min}, so it can \
                 depose a healthy leader (paper, 5.6)"
            ));
        }
        remarks
    }

    /// The reason why no built-in node can ever win an election, if there is one: its election timeouts end before an
    /// answer can arrive.
    pub fn no_leader_possible(&self) -> Option<String> {
        let is_timeout_drawn = self.draw.get("election_max").is_some_and(|values| !values.is_empty());
        let has_single_voter = self.voters.unwrap_or(self.nodes) == 1;
        if is_timeout_drawn || has_single_voter {
            return None;
        }

        let longest_timeout = (1..=self.nodes).map(|node| self.longest_election_timeout(node)).max()?;
        let latencies = self.network.link.iter().map(|link| link.latency).chain([self.network.latency]);
        let round_trip = 2 * latencies.map(|latency| latency.low.0).min()?;
        if longest_timeout > round_trip {
            return None;
        }
        Some(format!(
            "no node can win an election: the longest election timeout is {}, and a round trip of the network takes \
             at least {}; see election_max in [node] and latency in [network]",
            Span(longest_timeout),
            Span(round_trip)
        ))
    }

    /// Returns the highest `election_max` that a node has in any of its boots, in microseconds.
    fn longest_election_timeout(&self, node: NodeId) -> u64 {
        let mut longest = 0;
        for (_boot, settings) in self.settings(node) {
            let timeout = settings.get("election_max").and_then(|setting| setting.value().ok()?.parse().ok());
            longest = longest.max(timeout.unwrap_or(DEFAULT_ELECTION_MAX));
        }
        longest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::LIBRARY;

    #[test]
    fn a_value_without_its_unit_is_refused_with_the_fix() {
        let wrong = |key: &str, setting: Setting| check(key, &setting).unwrap_err();
        let text = |text: &str| Setting::Text(text.into());
        assert_eq!(
            wrong("heartbeat", Setting::Number(50)),
            "heartbeat is 50 without a unit; write \"50ms\", or \"50us\" for microseconds"
        );
        assert!(wrong("heartbeat", text("64KiB")).starts_with("heartbeat is \"64KiB\"; expected a time with its unit"));
        assert!(wrong("log_bytes", text("5ms")).starts_with("log_bytes is \"5ms\"; expected a size with its unit"));
        assert_eq!(
            wrong("batch_entries", text("5ms")),
            "batch_entries is \"5ms\"; expected a whole number without a unit"
        );
        assert_eq!(wrong("pre_vote", text("no")), "pre_vote is \"no\"; expected true or false");
        assert_eq!(wrong("pre_vote", Setting::Number(0)), "pre_vote is 0; expected true or false");
        assert_eq!(wrong("heartbeet", text("5ms")), "there is no setting \"heartbeet\"; did you mean heartbeat?");
        for (key, setting) in [
            ("heartbeat", text("50ms")),
            ("heartbeat", Setting::Number(50_000)),
            ("disk_stall", Setting::Number(0)),
            ("session_expiry", Setting::Number(90_000_000_000)),
            ("log_bytes", Setting::Number(4096)),
            ("lease", Setting::Switch(true)),
            ("something_else", text("fast")),
        ] {
            assert_eq!(check(key, &setting), Ok(()), "{key}");
        }
    }

    #[test]
    fn a_value_that_every_node_refuses_is_refused_first() {
        let check = |text: &str| Scenario::read("a", text, None).unwrap().check_node_settings();
        let crate::WrongKey { key, what } = check("[clients]\nvalue = \"64KiB\"").unwrap_err();
        assert_eq!(key, "clients.value");
        assert!(what.ends_with("64KiB with its key; use a smaller value, or arena = \"5MiB\""), "{what}");
        assert_eq!(check("arena = \"5MiB\"\n[clients]\nvalue = \"64KiB\""), Ok(()));
        assert_eq!(check("[clients]\nvalue = \"63KiB\""), Ok(()));
        assert_eq!(check("[clients]\nvalue = \"64KiB\"\nmix = [1, 1, 1, 0, 0, 0]"), Ok(()));
    }

    #[test]
    fn a_time_gets_its_unit_and_stays_the_same() {
        let text = "[node]\nheartbeat = 50\nlog_bytes = 50\n[[version]]\nnodes = [\"S1\"]\nset.election_min = 150000";
        let read = Scenario::read("a", text, None).unwrap();
        assert!(read.check_node_settings().is_err());
        let warnings = read.times_without_unit();
        assert_eq!(warnings[0], "election_min = 150000 has no unit and means microseconds; write \"150ms\"");
        let united = read.clone().with_units();
        assert_eq!((united.check_node_settings(), united.times_without_unit().len()), (Ok(()), 0));
        assert_eq!(united.node["heartbeat"], Setting::Text("50us".into()));
        assert_eq!(united.node["log_bytes"], Setting::Number(50));
        let values = |scenario: &Scenario| {
            let settings = scenario.settings(1).remove(0).1;
            settings.into_values().map(|setting| setting.value().unwrap()).collect::<Vec<_>>()
        };
        assert_eq!(values(&united), values(&read));
    }

    #[test]
    fn unwise_timeouts_get_a_remark() {
        let remarks = |text: &str| Scenario::read("a", text, None).unwrap().remarks_on_settings().concat();
        assert!(remarks("node.election_max = '150ms'").starts_with("all election timeouts are 150ms"));
        assert!(remarks("node.heartbeat = '150ms'").starts_with("heartbeats come every 150ms"));
        for wise in ["", "node.election_max = '151ms'", "nodes = 1\nnode.heartbeat = '1s'"] {
            assert_eq!(remarks(wise), "", "{wise}");
        }
        assert_eq!(remarks("node.heartbeat = '1s'\ndraw = { election_min = ['2s'], election_max = ['3s'] }"), "");
    }

    #[test]
    fn elections_that_nobody_can_win_are_explained() {
        let reason = |text: &str| Scenario::read("a", text, None).unwrap().no_leader_possible();
        let typed_without_units = "[node]\nelection_min = \"150us\"\nelection_max = \"300us\"";
        let why = reason(typed_without_units).unwrap();
        assert!(
            why.contains("the longest election timeout is 300us, and a round trip of the network takes at least 1ms")
        );
        assert!(reason("[network]\nlatency = \"200ms\"").is_some());
        assert_eq!(reason("nodes = 1\n[network]\nlatency = \"200ms\""), None);
        for (name, _) in LIBRARY {
            assert_eq!(Scenario::built_in(name, None).unwrap().no_leader_possible(), None, "{name}");
        }
    }
}
