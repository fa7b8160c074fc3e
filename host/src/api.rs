//! All that `raftbox` exports.
//!
//! `cluster` and `test` have `Cluster` and `Test`, the interface of the library. The other modules list the names of
//! the layers that earlier releases have exported. Those keep compiling, and no name is added to them.
//!
//! These lists name single items, and never a module of a layer or `*`. A name can point to a stored type, or to a
//! function that keeps a released signature.

#[cfg(feature = "run")]
pub(crate) mod cluster;
#[cfg(feature = "run")]
pub(crate) mod test;

pub mod check;
pub mod event;
pub mod explain;
pub mod observe;
pub mod scenario;
pub mod sim;
pub mod tools;
