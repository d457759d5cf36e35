//! How the programs identify themselves when they are called `pcs` and `pcsd`.

/// The release of pcs whose syntax and output the commands have.
pub const PCS_VERSION: &str = "0.12.0";

/// pcs's capability ids of the command line. Only what is built is listed.
pub fn of_commands() -> impl Iterator<Item = &'static str> {
    include_str!("capabilities.txt").lines()
}
