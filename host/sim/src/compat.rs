//! The runs of earlier releases must repeat, because a link has only a plan.

pub(crate) mod quirks;
