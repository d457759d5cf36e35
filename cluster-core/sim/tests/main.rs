//! The tests of the simulation, as one program.

mod predictions;
mod random;
mod scenarios;
mod versions;
mod wire_format;
