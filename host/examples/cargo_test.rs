//! Runs the tests of the Rust package in the folder `channel` under 100 schedules.

fn main() -> Result<(), raftbox::Error> {
    let test = raftbox::Test::cargo("channel")?;
    test.search(0..100).check();
    Ok(())
}
