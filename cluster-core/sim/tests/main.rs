//! The tests of the simulation, as one program.

mod random;
mod scenarios;
mod versions;
mod wire_format;
