//! Operations on an element of any type, which is given by its id.

mod descriptions;
mod removal;

pub use descriptions::{DescriptionRequest, GetDescriptionRequest, describe, description};
pub(crate) use removal::is_fencing_disabled;
pub use removal::{Request, remove};
