//! Reads this host: its processes, sockets, files, packages, containers, logs and DRBD. It knows no HTTP, no peer and
//! no user's rights.

pub mod certificates;
pub mod containers;
pub mod diagnosis;
pub mod drbd;
pub mod files;
pub mod firewall;
pub mod host;
pub mod masks;
pub mod network;
pub mod packages;
pub mod processes;
pub mod programs;
pub mod reader;
pub mod settings;
pub mod spares;
pub mod unit;

/// Texts of randomly chosen pieces for the tests of the parsers. They are the same in every run.
#[cfg(test)]
fn random_texts(pieces: &[&str]) -> Vec<String> {
    const TEXTS: usize = 2000;
    const PIECES_PER_TEXT: usize = 12;
    let mut state = 1_usize;
    let mut next_piece = || {
        // A linear congruential generator, whose low bits are poor.
        state = state.wrapping_mul(1_103_515_245).wrapping_add(12_345);
        pieces[(state >> 16) % pieces.len()]
    };
    (0..TEXTS).map(|_| (0..PIECES_PER_TEXT).map(|_| next_piece()).collect::<String>()).collect()
}
