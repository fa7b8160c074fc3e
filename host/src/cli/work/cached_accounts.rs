//! Keeps each finished *account*, the few events that led to a failure, in the cache.
//!
//! Building one needs many further runs, so `show` takes it from here. The key has all that determines the run.

use crate::cli::results::account::SeedAccount;
use crate::cluster::Nodes;
use crate::environment::Environment;
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::plan::Header;
use raftbox_toolchain::memo::Memo;

/// Returns the cache entry of a violation. The header has the hashes of the modules, and the key of servers has the
/// files that they see.
fn memo(nodes: &Nodes, header: &Header, property: &str, environment: &Environment) -> Option<Memo> {
    let programs = if let Nodes::Programs(servers) = nodes { servers.key() } else { String::new() };
    let key = format!("account {} {programs} {property}", String::from_utf8_lossy(&header.bytes()));
    Memo::new(environment.cache.as_ref()?, &key)
}

pub(crate) fn keep(nodes: &Nodes, header: &Header, seed_account: &SeedAccount, environment: &Environment) {
    if let Some(memo) = memo(nodes, header, &seed_account.account.property, environment) {
        memo.write(&(seed_account.event, &seed_account.account), &[]);
    }
}

/// Returns the account of a violation, if this raftbox has built it for the same plan and the same code.
pub(crate) fn recall(nodes: &Nodes, header: &Header, property: &str, environment: &Environment) -> Option<SeedAccount> {
    let ((event, account), _) = memo(nodes, header, property, environment)?.read::<(_, FailureAccount)>()?;

    // The stored account lacks its violation, which has the event.
    let mut seed_account = SeedAccount::new(header, account);
    seed_account.event = event;
    Some(seed_account)
}
