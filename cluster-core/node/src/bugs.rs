//! Planted bugs. They prove that checkers of the simulation can fail, except `UnfencesLazily`, which sets up a scenario.
//! Only debug builds contain them.

use crate::Config;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;

thread_local! {
    static PLANTED: Cell<Option<&'static str>> = const { Cell::new(None) };
    /// Present during [`bugs_reached_by`].
    static REACHED: RefCell<Option<BTreeSet<&'static str>>> = const { RefCell::new(None) };
}

/// Plants the bug of this name in all nodes on the current thread during `run`.
pub fn with_bug<T>(bug: &'static str, run: impl FnOnce() -> T) -> T {
    let outer = PLANTED.replace(Some(bug));
    let result = run();
    PLANTED.set(outer);
    result
}

/// The bugs that a node on the current thread asks for during `run`. No other bug could have changed that run.
pub fn bugs_reached_by(run: impl FnOnce()) -> BTreeSet<&'static str> {
    REACHED.set(Some(BTreeSet::new()));
    run();
    REACHED.take().unwrap_or_default()
}

/// Use [`planted!`] instead. A bug in `config` takes precedence over the one of the thread.
pub(crate) fn is_planted(config: Option<&Config>, bug: &'static str) -> bool {
    if !cfg!(debug_assertions) {
        return false;
    }
    REACHED.with_borrow_mut(|reached| reached.as_mut().map(|reached| reached.insert(bug)));
    config.and_then(|config| config.bug).or(PLANTED.get()) == Some(bug)
}

/// Whether a test has planted this bug, by [`with_bug`] or in a node's [`Config`]. Ask only where the answer matters, so
/// that [`bugs_reached_by`] names few runs.
macro_rules! planted {
    ($bug:ident) => {
        $crate::bugs::is_planted(None, stringify!($bug))
    };
    ($config:expr, $bug:ident) => {
        $crate::bugs::is_planted(Some(&$config), stringify!($bug))
    };
}
pub(crate) use planted;
