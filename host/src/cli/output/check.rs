//! The printers of `raftbox check`: `text` and `json`. Both use `scope`, which says which parts of a history were
//! judged.

pub(crate) mod json;
pub(crate) mod scope;
pub(crate) mod text;
