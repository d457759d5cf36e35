//! Operations on an element of any type, which is given by its id.

mod descriptions;
mod removal;

pub use descriptions::{DescriptionRequest, GetDescriptionRequest, describe, description};
pub use removal::{Request, remove};
