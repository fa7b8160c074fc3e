//! Compiles the C code.

fn main() {
    println!("cargo::rerun-if-changed=src/unix.c");
    cc::Build::new().cpp(cfg!(feature = "cxx")).file("src/unix.c").compile("unix");
}
