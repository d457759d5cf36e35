//! How the programs identify themselves when they are called `pcs` and `pcsd`.

/// The release of pcs whose syntax and output the commands have.
pub const PCS_VERSION: &str = "0.12.0";

/// Lists the ids of the pcs capabilities that the command line implements. Programs that drive pcs test for these ids.
pub fn of_commands() -> impl Iterator<Item = &'static str> {
    include_str!("capabilities.txt").lines()
}
