//! Processes, and the kernel that they share.

pub(crate) mod family;
pub(crate) mod fibers;
pub(crate) mod machine;
pub(crate) mod mappings;
pub(crate) mod process;
