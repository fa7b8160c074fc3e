//! Checks accounts. An account is the explanation that raftbox prints for a failure: the broken rule, and the few
//! events that led to it, each as a sentence.
//!
//! Each sentence must be true, so these modules compare it with the run itself, without the code that wrote it. There
//! is one module for each kind of run: guests, programs, and the lab of a course. `pictures` checks that the drawing of
//! an account is legible.

mod guests;
mod lab;
mod patterns;
mod pictures;
mod programs;

pub use guests::true_account;
pub use lab::true_lab_account;
pub use patterns::check_sources;
pub use pictures::{WIDTHS, check_picture, check_pictures};
pub use programs::check_program_account;
