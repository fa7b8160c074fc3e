//! Finds a seed in which leaders without `check_quorum` fail, and prints the few steps that it needs.

fn main() -> Result<(), raftbox::Error> {
    let cluster = raftbox::Cluster::built_in("chaos")?.run_for("5s").set("check_quorum", "false");
    let seed = cluster.search(0..100).fail_fast().run()?.first().expect("a seed fails");
    println!("{}", cluster.shrink(seed, "small.toml")?.expect("it fails again"));
    Ok(())
}
