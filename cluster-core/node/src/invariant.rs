//! Internal consistency checks; see [`Node::check_invariants`](crate::Node::check_invariants).

/// The error states the invariant that does not hold.
pub(crate) type Checked = Result<(), &'static str>;

pub(crate) fn ensure(holds: bool, invariant: &'static str) -> Checked {
    if holds { Ok(()) } else { Err(invariant) }
}
