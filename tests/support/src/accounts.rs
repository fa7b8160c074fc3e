//! Checks that each line of an account is true: of guests, of programs, and of a lab.

mod guests;
mod lab;
mod patterns;
mod programs;

pub use guests::true_account;
pub use lab::true_lab_account;
pub use patterns::check_sources;
pub use programs::check_program_account;
