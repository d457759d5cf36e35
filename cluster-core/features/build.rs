//! Cargo only resolves the features of build dependencies for a crate that has a build script.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
}
