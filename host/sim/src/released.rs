//! Functions of earlier releases, kept for users. Each converts its arguments, and calls the current function.

mod failures;
pub mod plans;
