//! The simulated clusters of the procedures' tests.

#[allow(dead_code)]
#[path = "../../procedures/src/tests/clusters.rs"]
mod clusters;

pub use clusters::*;
use rhapsody_procedures::{View, records};
