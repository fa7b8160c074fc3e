//! A program that waits for a child compiles, and gets an error if that child cannot start.

use std::time::Duration;
use wait_timeout::ChildExt;

#[test]
fn works() {
    let child = std::process::Command::new("no-such-program").spawn();
    assert!(child.and_then(|mut child| child.wait_timeout(Duration::from_secs(1))).is_err());
}
