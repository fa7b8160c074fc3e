//! The names that `raftbox` exports from its layers. Each documented name here is a promise to users.
//!
//! A layer's other public items serve only the layers above it. So this list names single items, and never a module of a layer or `*`.
//! A name can point to a stored type, or to a function that keeps a released signature.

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
