//! Checks the properties of Raft for your own node. `raftbox new my-raft` creates one.

fn main() -> Result<(), raftbox::Error> {
    let cluster = raftbox::Cluster::built_in("lossy")?.guest("my-raft");
    cluster.search(0..8).check();
    Ok(())
}
