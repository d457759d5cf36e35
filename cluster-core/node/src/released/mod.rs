//! Released definitions that cannot change. They convert into what the live code uses.

mod marks;

pub use marks::{Bug, Cover};
