//! Coverage marks. Each is placed at a rule that only a rare sequence of faults needs, and a scenario of the simulation
//! must hit it. That shows that the scenario still reaches the case it was written for. Release builds have none.

use std::cell::Cell;

thread_local! {
    /// The mark that a test waits for. A hit clears it.
    static WATCHED: Cell<Option<&'static str>> = const { Cell::new(None) };
}

/// Whether a node hits the mark of this name on the current thread during `run`.
pub fn is_hit_by(mark: &'static str, run: impl FnOnce()) -> bool {
    WATCHED.set(Some(mark));
    run();
    WATCHED.take().is_none()
}

pub(crate) fn hit_if(mark: &'static str, applies: impl FnOnce() -> bool) {
    if cfg!(debug_assertions) && WATCHED.get() == Some(mark) && applies() {
        WATCHED.set(None);
    }
}

/// Hits a mark. The optional condition is evaluated only while a test waits for that mark.
macro_rules! cover {
    ($mark:ident) => {
        $crate::coverage::hit_if(stringify!($mark), || true)
    };
    ($mark:ident, $applies:expr) => {
        $crate::coverage::hit_if(stringify!($mark), || $applies)
    };
}
pub(crate) use cover;
