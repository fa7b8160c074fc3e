//! Keeps each finished account in the cache, so that `show` need not repeat its runs and its trials.

use crate::cli::results::account::SeedAccount;
use crate::cluster::Nodes;
use crate::environment::Environment;
use raftbox_explain::failure::FailureAccount;
use raftbox_scenario::plan::Header;
use raftbox_toolchain::memo::Memo;

/// The header has the hashes of the modules, and the key of programs has the files that they see.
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
