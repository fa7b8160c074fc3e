//! Lets the built-in client behave as in earlier releases, so that their saved runs replay exactly.
//!
//! A run file has the client's configuration, but not its code. So the client must send and print exactly what it did
//! in the release that saved the run. Each change of its behaviour up to release 0.1.8 has a field in [`Quirks`], which
//! turns it off. The list is closed, because a saved run now has its events and its accounts.
//!
//! Three kinds of load occur below. In a *burst*, all workers race for one key. A load spike lasts longer, and has
//! short pauses. A *reader* is an extra worker that only reads, at one server. The *operator* is the simulated
//! administrator who changes the members.

pub(crate) mod v0_1_2;

use raftbox_programs::compat::Version;
use raftbox_scenario::SetupRequest;
use serde::{Deserialize, Deserializer};

/// Reads the requests of the setup. Up to release 0.1.7, a configuration has one request as a text.
pub(crate) fn setup_requests<'de, D: Deserializer<'de>>(stored: D) -> Result<Vec<SetupRequest>, D::Error> {
    match serde_json::Value::deserialize(stored)? {
        serde_json::Value::String(request) => Ok(vec![SetupRequest::plain(request)]),
        list => serde_json::from_value(list).map_err(serde::de::Error::custom),
    }
}

/// The old behaviours of the client that a saved run needs. A new run has none, which is the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Quirks {
    // Until release 0.1.2.
    /// The workload is that of `v0_1_2`: no bursts, wrong old values, watches of etcd or counts.
    pub(crate) plain_workload: bool,
    /// A client that fails prints only its last error, not that of each server.
    pub(crate) reports_only_last_error: bool,
    /// An HTTP body such as `a=b` is sent as plain text, not as a form.
    pub(crate) no_form_content_type: bool,
    /// Quotation marks do not join words in a command of Redis.
    pub(crate) no_quoted_words: bool,

    // Until release 0.1.3.
    /// The client does not report unclear replies, and does not demand a free lock at the end.
    pub(crate) lax_reply_checks: bool,
    /// The client does not check each event of a watch, and reports no doubts about etcd.
    pub(crate) lax_etcd_checks: bool,
    /// Similar `admin` requests get the same name.
    pub(crate) ambiguous_admin_names: bool,
    /// The client does not notice a replica whose index has fallen back.
    pub(crate) ignores_index_regressions: bool,
    /// `{node0}`, `{client}` and `{id}` have no values, and a backslash does not keep other braces.
    pub(crate) basic_placeholders: bool,
    /// The requests of `admin` are sent from the start until the cluster heals, not only during the random faults.
    pub(crate) admin_ignores_fault_window: bool,

    // Until release 0.1.4.
    /// There is no reader at each server, and there are no load spikes.
    pub(crate) no_readers: bool,
    /// Keys of Redis and etcd are deleted only if the user asks for that.
    pub(crate) no_default_deletes: bool,
    /// The operator does not explain why it treats a reply with a successful status as a refusal.
    pub(crate) unexplained_refusals: bool,

    // Until release 0.1.5.
    /// The HTTP status 410 of a read is a rejection, not a missing key.
    pub(crate) gone_is_rejection: bool,
    /// The client sends none of the compare-and-sets that reveal an operation that is applied twice.
    pub(crate) no_traps: bool,

    // Until release 0.1.6.
    /// The history does not say that a compare-and-set has found another value.
    pub(crate) mismatch_is_plain_failure: bool,
    /// The client does not name the operations for which it has no request.
    pub(crate) hides_unsent_operations: bool,
    /// The advice for an unreadable value names the key `answer`, although an adapter cannot have it.
    pub(crate) advises_answer_to_adapters: bool,
    /// A run without a successful compare-and-set is inconclusive, even if its final reads or writes fail too.
    pub(crate) failed_cas_hides_standstill: bool,

    // Until release 0.1.7.
    /// A reset or the limit of 1 MiB ends a body without a length, and no reply is too long for the run to go on.
    pub(crate) accepts_cut_replies: bool,
    /// The history does not say that a write counts as failed only by the usual meaning of its status.
    pub(crate) trusts_statuses: bool,
}

impl Quirks {
    /// Returns the quirks of a stored version. No other code of the client compares versions.
    pub(crate) fn new(version: Version) -> Self {
        let before_0_1_3 = version < Version::V0_1_3;
        let before_0_1_4 = version < Version::V0_1_4;
        let before_0_1_5 = version < Version::V0_1_5;
        let before_0_1_6 = version < Version::V0_1_6;
        let before_0_1_7 = version < Version::V0_1_7;
        let before_0_1_8 = version < Version::V0_1_8;

        Self {
            plain_workload: before_0_1_3,
            reports_only_last_error: before_0_1_3,
            no_form_content_type: before_0_1_3,
            no_quoted_words: before_0_1_3,

            lax_reply_checks: before_0_1_4,
            lax_etcd_checks: before_0_1_4,
            ambiguous_admin_names: before_0_1_4,
            ignores_index_regressions: before_0_1_4,
            basic_placeholders: before_0_1_4,
            admin_ignores_fault_window: before_0_1_4,

            no_readers: before_0_1_5,
            no_default_deletes: before_0_1_5,
            unexplained_refusals: before_0_1_5,

            gone_is_rejection: before_0_1_6,
            no_traps: before_0_1_6,

            mismatch_is_plain_failure: before_0_1_7,
            hides_unsent_operations: before_0_1_7,
            advises_answer_to_adapters: before_0_1_7,
            failed_cas_hides_standstill: before_0_1_7,

            accepts_cut_replies: before_0_1_8,
            trusts_statuses: before_0_1_8,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_run_has_no_quirk() {
        assert_eq!(Quirks::new(Version::CURRENT), Quirks::default());
    }
}
