//! The HTTP routes: pcs's protocol ([`pcs`]), Rhapsody's REST API ([`v1`]) and the web console ([`console`]). Each
//! turns a request into a command of [`crate::commands`], once [`admission`] has authenticated it.

pub mod admission;
pub mod console;
mod exchange;
mod form;
pub mod pcs;
pub mod router;
pub mod v1;

pub use exchange::*;
pub use form::*;
