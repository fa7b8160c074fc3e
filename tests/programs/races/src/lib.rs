//! Small models of races from public bug reports, one report in each module.
//!
//! Each test `bug` fails under some interleaving. Its `twin` has the fix, and passes under all of them. A model runs
//! its race once, and has no sleep or yield that its report does not have. `.ci/races` counts the failures.
#![cfg(test)]

mod aptos_14670;
mod calcit_504;
mod deadpool_325;
mod future_os_252;
mod granian_900;
mod hitbox_208;
mod jupiter_20;
mod mini_redis_76;
mod nexus_737;
mod once_cell_92;
mod queryflux_236;
mod rust_145816;
mod rustfs_4421;
mod tari_4674;
mod tokio_5954;
mod tokio_8278;
mod tsoracle_194;

use std::time::Duration;

/// A wait of this length counts as a hang.
const PATIENCE: Duration = Duration::from_secs(1);

/// Fails the test if the future hangs.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, future).await.expect("the future hangs")
}
