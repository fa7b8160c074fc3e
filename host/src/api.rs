//! The interface of the library. `lib.rs` exports it, with the types that it returns.

#[cfg(feature = "native")]
pub(crate) mod campaign;
pub(crate) mod cluster;
pub(crate) mod test;
