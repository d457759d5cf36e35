//! The tests of the simulation, as one program.

mod predictions;
mod random;
mod scenarios;
mod versions;
mod wire_format;

/// Whether `RHAPSODY_ALL_SEEDS` asks for each test's full number of seeds, which takes minutes.
fn wants_all_seeds() -> bool {
    std::env::var_os("RHAPSODY_ALL_SEEDS").is_some()
}
