//! Checks that each line of an account is true: of guests, of programs, and of a lab. Its picture must be legible.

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
