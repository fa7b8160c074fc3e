//! Writes a run as one HTML file, to watch it in a browser.

fn main() -> Result<(), raftbox::Error> {
    let cluster = raftbox::Cluster::built_in("lossy")?;
    cluster.page(7, "7.html")?;
    Ok(())
}
