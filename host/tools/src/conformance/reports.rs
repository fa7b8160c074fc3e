//! Embeds the scenarios in `host/tools/reports`, which the conformance suite runs. Each follows a public report of a
//! mistake in an implementation of Raft, and says how a correct node behaves.

macro_rules! reports {
    ($($name:literal,)+) => {
        &[$(($name, include_str!(concat!("../../reports/", $name, ".toml")))),+]
    };
}

/// The reports: a name, and the text of the scenario.
pub const REPORTS: &[(&str, &str)] = reports![
    "candidate-without-pre-votes",
    "client-waits-for-a-lost-answer",
    "damaged-snapshot",
    "deposed-during-a-transfer",
    "elected-during-a-lease",
    "entries-over-a-slow-link",
    "failed-write-of-a-leader",
    "full-leader-disk",
    "heartbeats-overtake-refusals",
    "leader-removes-itself",
    "leader-times-out",
    "many-keys-on-slow-links",
    "member-rejoins-in-the-same-term",
    "new-voter-over-a-slow-link",
    "old-append-after-a-vote",
    "one-vote-after-stepping-down",
    "paused-while-the-leader-writes",
    "power-loss-after-a-commit",
    "refused-by-every-node",
    "removal-known-to-the-leader-alone",
    "removal-that-is-not-committed",
    "removed-member-returns-empty",
    "removed-while-down",
    "replaced-over-a-slow-link",
    "replaced-while-its-disk-hangs",
    "restart-after-a-snapshot",
    "returns-with-an-old-term",
    "slow-syncs",
    "snapshot-after-an-old-heartbeat",
    "snapshot-over-a-slow-link",
    "snapshot-while-clients-write",
    "stalled-disk-under-reads",
    "stranded-in-a-higher-term",
    "sync-of-replaced-entries",
    "three-groups-of-three",
    "transfer-to-a-dead-node",
    "transfer-to-an-unreachable-node",
    "transfer-with-pre-votes",
    "two-changes-in-a-row",
    "two-of-three-campaign",
    "uncommitted-entry-survives",
    "vote-of-an-earlier-term",
    "voter-that-does-not-know",
    "voter-with-old-members",
];
