//! Generates Rust code from the protobuf definitions.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed=proto");
    let messages = protox::compile(["etcd.proto", "unary.proto"], ["proto"])?;
    tonic_prost_build::configure().compile_fds(messages)?;
    Ok(())
}
