//! All that pcsd does when nobody types. Each duty is a row of [`table`], and the [`driver`] runs the rows.
//!
//! A duty works in steps, and each step says when the next is due. It learns of the cluster from the [`observer`].

pub mod driver;
pub mod observer;
#[cfg(test)]
mod reference;
pub mod results;
mod table;

pub use driver::{Duties, Job};
pub use table::Id;

use crate::app::App;
use std::sync::Arc;
use std::time::Duration;

/// A duty that waits for an event takes a step after this time anyway, in case it has missed one.
const SLOW_LOOK: Duration = Duration::from_secs(60);

/// The state of a duty between its steps. After a panic it begins again with the default.
pub trait Work: Default + Send + 'static {
    /// It has a thread of its own, so it may block.
    async fn step(&mut self, app: &Arc<App>) -> Next;
}

/// An event that starts a step before its time.
#[derive(Clone, Copy, PartialEq)]
pub enum Wake {
    /// The CIB has a new version, or the engine has started or stopped.
    Cib,
    /// The digests of a node have changed, or are no longer known.
    Digests,
}

/// The result of a step.
#[must_use]
pub struct Next {
    /// The time until the next step, unless the duty is woken.
    delay: Option<Duration>,
    /// No step starts within this time, even if the duty is woken.
    rest: Duration,
    error: Option<String>,
}

impl Next {
    pub const WHEN_WOKEN: Next = Next::after(SLOW_LOOK);
    /// The duty has no more work in this process.
    pub const NEVER: Next = Next { delay: None, rest: Duration::ZERO, error: None };

    pub const fn after(delay: Duration) -> Next {
        Next { delay: Some(delay), rest: Duration::ZERO, error: None }
    }

    pub fn resting(self, rest: Duration) -> Next {
        Next { rest, ..self }
    }

    /// A step fails if it cannot do its work on this node. A stopped cluster and an absent peer are no failures.
    pub fn with_error(self, error: impl Into<Option<String>>) -> Next {
        Next { error: self.error.or(error.into()), ..self }
    }
}
