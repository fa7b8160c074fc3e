//! Runs your servers with faults. `tests/programs/register` has such a cluster file.

fn main() -> Result<(), raftbox::Error> {
    let cluster = raftbox::Cluster::open("cluster.toml")?;
    cluster.search(0..2).check();
    Ok(())
}
