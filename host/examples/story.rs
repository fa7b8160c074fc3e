//! Prints what happens when five nodes elect a leader and lose it. Each scenario and lesson works, such as `figure-8`.

fn main() -> Result<(), raftbox::Error> {
    let cluster = raftbox::Cluster::built_in("tour")?;
    println!("{}", cluster.story(1)?);
    Ok(())
}
