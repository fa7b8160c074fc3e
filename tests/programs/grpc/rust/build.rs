//! Generates the client of `kv.proto`, without `protoc`.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = protox::compile(["kv.proto"], ["../kv"])?;
    Ok(tonic_prost_build::configure().build_server(false).compile_fds(files)?)
}
