//! Runs the tests of the Go package in the folder `queue` under 100 schedules.

fn main() -> Result<(), raftbox::Error> {
    let test = raftbox::Test::go("queue")?;
    test.search(0..100).check();
    Ok(())
}
