//! Tests of the watchdog's lease.

use super::*;
use crate::fixture::Fixture;

const TIMEOUT_S: u32 = 5;

/// Calls the watchdog at a time on the monotonic clock. Returns the end of its quorum lease afterwards.
fn lease_after(
    fixture: &mut Fixture,
    watchdog: &mut Watchdog,
    at: u64,
    call: fn(&mut Watchdog, &mut Context),
) -> u64 {
    fixture.env.now.mono_ms = at;
    let cx = &mut fixture.context(Reads { cluster: fixture.cluster(), local: &fixture.local });
    call(watchdog, cx);
    assert_eq!(watchdog.check_invariants(cx), Ok(()));
    watchdog.lease(cx).unwrap().quorate_until
}

#[test]
fn the_lease_needs_a_quorum_and_counts_from_the_request() {
    const REQUESTED_AT: u64 = 1000;
    let fixture = &mut Fixture::new("", &[1, 2, 3]);
    let armed = Some(Announcement { timeout_s: TIMEOUT_S, disks: 0, slot: "n1".to_owned() });
    let watchdog = &mut Watchdog { armed, ..Watchdog::default() };

    let unconfirmed = lease_after(fixture, watchdog, REQUESTED_AT, Watchdog::on_view);
    assert_eq!(unconfirmed, 0, "this node alone is no quorum");

    let confirmed = lease_after(fixture, watchdog, REQUESTED_AT + 900, |watchdog, cx| {
        let (from, view, stored_detach) = (2, cx.view_id().unwrap(), false);
        watchdog.handle_confirmed(cx, from, view, REQUESTED_AT, stored_detach, Records::new())
    });
    assert_eq!(confirmed, REQUESTED_AT + timing::lease_ms(TIMEOUT_S));

    let unanswered = lease_after(fixture, watchdog, REQUESTED_AT + 2000, Watchdog::tick);
    assert_eq!(unanswered, confirmed, "a request alone does not renew the lease");
}
