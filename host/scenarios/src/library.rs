//! The built-in scenarios, and the *profiles*: files with the defaults for the keys that a scenario leaves out.

use super::mistake::{describe_unknown, nearest};
use super::{Mistake, Scenario, parted};

/// The profiles: a name, and the text with the defaults.
pub const PROFILES: &[(&str, &str)] = &[
    ("calm", include_str!("../profiles/calm.toml")),
    ("lossy", include_str!("../profiles/lossy.toml")),
    ("chaos", include_str!("../profiles/chaos.toml")),
    ("scripted", include_str!("../profiles/scripted.toml")),
    ("steps", include_str!("../profiles/steps.toml")),
    ("deep", include_str!("../profiles/deep.toml")),
];

/// The built-in scenarios: a name, and the text.
pub const LIBRARY: &[(&str, &str)] = &[
    // Workloads
    ("first-sight", include_str!("../library/first-sight.toml")),
    ("tour", include_str!("../library/tour.toml")),
    ("calm", include_str!("../library/calm.toml")),
    ("lossy", include_str!("../library/lossy.toml")),
    ("chaos", include_str!("../library/chaos.toml")),
    ("deep", include_str!("../library/deep.toml")),
    ("leases", include_str!("../library/leases.toml")),
    ("churn", include_str!("../library/churn.toml")),
    ("slow-links", include_str!("../library/slow-links.toml")),
    ("endurance", include_str!("../library/endurance.toml")),
    ("rolling-upgrade", include_str!("../library/rolling-upgrade.toml")),
    // Challenges
    ("practice", include_str!("../library/practice.toml")),
    // The lecture
    ("lecture-election", include_str!("../library/lecture-election.toml")),
    ("lecture-timeouts", include_str!("../library/lecture-timeouts.toml")),
    ("lecture-votes", include_str!("../library/lecture-votes.toml")),
    ("lecture-previous", include_str!("../library/lecture-previous.toml")),
    ("lecture-restriction", include_str!("../library/lecture-restriction.toml")),
    ("lecture-commits", include_str!("../library/lecture-commits.toml")),
    ("lecture-reads", include_str!("../library/lecture-reads.toml")),
    // Situations that teach Raft
    ("log-replication", include_str!("../library/log-replication.toml")),
    ("first-election", include_str!("../library/first-election.toml")),
    ("first-write", include_str!("../library/first-write.toml")),
    ("leader-crash", include_str!("../library/leader-crash.toml")),
    ("split-vote", include_str!("../library/split-vote.toml")),
    ("two-leaders", include_str!("../library/two-leaders.toml")),
    ("figure-7", include_str!("../library/figure-7.toml")),
    ("figure-8", include_str!("../library/figure-8.toml")),
    ("denied-vote", include_str!("../library/denied-vote.toml")),
    ("election-restriction", include_str!("../library/election-restriction.toml")),
    ("election-timeout", include_str!("../library/election-timeout.toml")),
    ("silent-leader", include_str!("../library/silent-leader.toml")),
    ("disruptive-rejoin", include_str!("../library/disruptive-rejoin.toml")),
    ("removed-server", include_str!("../library/removed-server.toml")),
    ("partial-partition", include_str!("../library/partial-partition.toml")),
    ("one-link-down", include_str!("../library/one-link-down.toml")),
    ("check-quorum", include_str!("../library/check-quorum.toml")),
    ("stale-read", include_str!("../library/stale-read.toml")),
    ("follower-read", include_str!("../library/follower-read.toml")),
    ("slow-clock", include_str!("../library/slow-clock.toml")),
    ("duplicate-request", include_str!("../library/duplicate-request.toml")),
    ("duplicate-after-snapshot", include_str!("../library/duplicate-after-snapshot.toml")),
    ("session-expired", include_str!("../library/session-expired.toml")),
    ("late-append", include_str!("../library/late-append.toml")),
    ("heartbeat", include_str!("../library/heartbeat.toml")),
    ("commit-beyond", include_str!("../library/commit-beyond.toml")),
    ("vote-lost", include_str!("../library/vote-lost.toml")),
    ("single-server-change", include_str!("../library/single-server-change.toml")),
    ("joint-consensus", include_str!("../library/joint-consensus.toml")),
    ("remove-leader", include_str!("../library/remove-leader.toml")),
    ("removal-uncommitted", include_str!("../library/removal-uncommitted.toml")),
    ("leadership-transfer", include_str!("../library/leadership-transfer.toml")),
    ("lost-disk", include_str!("../library/lost-disk.toml")),
    ("snapshot-race", include_str!("../library/snapshot-race.toml")),
    ("snapshot-sent", include_str!("../library/snapshot-sent.toml")),
    ("stalled-disk", include_str!("../library/stalled-disk.toml")),
    ("slow-leader-disk", include_str!("../library/slow-leader-disk.toml")),
    ("empty-voter", include_str!("../library/empty-voter.toml")),
    ("empty-voter-at-once", include_str!("../library/empty-voter-at-once.toml")),
    ("rolled-back", include_str!("../library/rolled-back.toml")),
    // Tests of Raft courses
    ("lab-initial-election", include_str!("../library/lab-initial-election.toml")),
    ("lab-re-election", include_str!("../library/lab-re-election.toml")),
    ("lab-many-elections", include_str!("../library/lab-many-elections.toml")),
    ("lab-basic-agree", include_str!("../library/lab-basic-agree.toml")),
    ("lab-rpc-bytes", include_str!("../library/lab-rpc-bytes.toml")),
    ("lab-follower-failure", include_str!("../library/lab-follower-failure.toml")),
    ("lab-leader-failure", include_str!("../library/lab-leader-failure.toml")),
    ("lab-fail-agree", include_str!("../library/lab-fail-agree.toml")),
    ("lab-fail-no-agree", include_str!("../library/lab-fail-no-agree.toml")),
    ("lab-concurrent-starts", include_str!("../library/lab-concurrent-starts.toml")),
    ("lab-rejoin", include_str!("../library/lab-rejoin.toml")),
    ("lab-backup", include_str!("../library/lab-backup.toml")),
    ("lab-count", include_str!("../library/lab-count.toml")),
    ("lab-persist-1", include_str!("../library/lab-persist-1.toml")),
    ("lab-persist-2", include_str!("../library/lab-persist-2.toml")),
    ("lab-persist-3", include_str!("../library/lab-persist-3.toml")),
    ("lab-figure-8", include_str!("../library/lab-figure-8.toml")),
    ("lab-unreliable-agree", include_str!("../library/lab-unreliable-agree.toml")),
    ("lab-figure-8-unreliable", include_str!("../library/lab-figure-8-unreliable.toml")),
    ("lab-churn", include_str!("../library/lab-churn.toml")),
    ("lab-churn-unreliable", include_str!("../library/lab-churn-unreliable.toml")),
    ("lab-snapshot-basic", include_str!("../library/lab-snapshot-basic.toml")),
    ("lab-snapshot-install", include_str!("../library/lab-snapshot-install.toml")),
    ("lab-snapshot-install-unreliable", include_str!("../library/lab-snapshot-install-unreliable.toml")),
    ("lab-snapshot-crash", include_str!("../library/lab-snapshot-crash.toml")),
    ("lab-snapshot-crash-unreliable", include_str!("../library/lab-snapshot-crash-unreliable.toml")),
    ("lab-snapshot-crash-all", include_str!("../library/lab-snapshot-crash-all.toml")),
    ("lab-snapshot-init", include_str!("../library/lab-snapshot-init.toml")),
];

/// The text of a built-in scenario, including its variants.
#[must_use]
pub fn text_of(name: &str) -> Option<&'static str> {
    LIBRARY.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// The text of one of these profiles.
///
/// # Errors
/// If none has this name. The message lists them.
pub fn profile_text<'a>(profiles: &[(&str, &'a str)], name: &str) -> Result<&'a str, String> {
    let text = profiles.iter().find(|(known, _)| *known == name).map(|(_, text)| *text);
    text.ok_or_else(|| describe_unknown("profile", name, &Vec::from_iter(profiles.iter().map(|(known, _)| *known))))
}

/// The texts of built-in scenarios and profiles: the current ones, or those of a release.
#[derive(Clone, Copy)]
pub struct Library<'a> {
    /// The name and the text of each scenario.
    pub scenarios: &'a [(&'a str, &'a str)],
    /// The name and the text of each profile.
    pub profiles: &'a [(&'a str, &'a str)],
}

impl Library<'_> {
    /// The texts of this version.
    pub const CURRENT: Library<'static> = Library { scenarios: LIBRARY, profiles: PROFILES };

    /// Reads a scenario, or a variant of it, with its own profile or the given one.
    pub fn read(
        &self,
        file: &str,
        text: &str,
        variant: Option<&str>,
        profile: Option<&str>,
    ) -> Result<Scenario, Mistake> {
        Scenario::read_over(self.profiles, file, text, variant, profile).map(|(scenario, _)| scenario)
    }

    /// Reads the text of a scenario from a share link. The caller checks the result, as for a run file.
    pub fn read_unchecked(&self, file: &str, text: &str) -> Result<Scenario, Mistake> {
        Scenario::parse(self.profiles, file, text, None, None).map(|(scenario, _)| scenario)
    }

    /// A built-in scenario, or a variant of one.
    pub fn built_in(&self, full_name: &str, profile: Option<&str>) -> Result<Scenario, Mistake> {
        let (name, variant) = parted(full_name);
        let Some((_, text)) = self.scenarios.iter().find(|(known, _)| *known == name) else {
            let hint = match nearest(name, self.scenarios.iter().map(|(known, _)| *known)) {
                Some(known) => format!("did you mean {known}?"),
                None => "`raftbox scenarios` lists them".into(),
            };
            let what = format!(
                "there is no built-in scenario with this name; {hint} (for a file, use its path, ./{name}.toml)"
            );
            return Err(Mistake { file: name.into(), place: String::new(), what });
        };
        self.read(name, text, variant, profile)
    }
}

impl Scenario {
    /// A built-in scenario, or a variant such as `figure-8:by-count`, with its own profile or the given one.
    ///
    /// # Errors
    /// If the scenario, variant or profile does not exist.
    pub fn built_in(full_name: &str, profile: Option<&str>) -> Result<Self, Mistake> {
        Library::CURRENT.built_in(full_name, profile)
    }
}
