//! The *account* of a failing seed: the few events that led to its violation. `work/explainer.rs` builds it.
//!
//! A *group* has failures that differ only in details. A search has one account for each of its main groups.

use raftbox_event::EventNumber;
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::plan::Header;
use raftbox_tools::hunt::groups::FailureGroup;
use raftbox_tools::likelihood::Likelihood;
use serde::Serialize;

/// The account of a seed.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct SeedAccount {
    /// The seed.
    pub(crate) seed: u64,
    /// The event of the failure.
    pub(crate) event: EventNumber,
    #[serde(flatten)]
    pub(crate) account: FailureAccount,
    /// With `--likelihood`: `samples`, `runs`, and the `points` of the curve, with `rare` and `certain` among them. A
    /// point has `events`, `at_us` and `failed`.
    pub(crate) likelihood: Option<Likelihood>,
}

impl SeedAccount {
    pub(crate) fn new(header: &Header, account: FailureAccount) -> Self {
        Self { seed: header.plan.seed, event: account.breach.event, account, likelihood: None }
    }

    /// Returns the account as the content of `findings.json`, which the page reads.
    pub(crate) fn to_findings_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("it has no maps")
    }
}

/// Returns the account of a group, if it has one.
pub(crate) fn account_of<'a>(group: &FailureGroup, accounts: &'a [SeedAccount]) -> Option<&'a FailureAccount> {
    // A search that has shrunk its example has only that account, which can have another seed than the group.
    let is_only_account = accounts.len() == 1;
    for SeedAccount { seed, account, .. } in accounts {
        if account.property == group.first.property && (*seed == group.seed || is_only_account) {
            return Some(account);
        }
    }
    None
}
