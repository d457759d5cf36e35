//! Tests of the watchdog's lease.

use super::*;
use crate::fixture::Fixture;

#[test]
fn the_lease_needs_a_quorum_and_counts_from_the_request() {
    let mut fixture = Fixture::new("", &[1, 2, 3]);
    let armed = Some(Announcement { timeout_s: 5, disks: 0, slot: "n1".to_owned() });
    let mut watchdog = Watchdog { armed, ..Watchdog::default() };
    let mut step = |at: u64, call: fn(&mut Watchdog, &mut Context)| {
        fixture.env.now.mono_ms = at;
        let cx = &mut fixture.context(Reads { cluster: fixture.cluster(), local: &fixture.local });
        call(&mut watchdog, cx);
        assert_eq!(watchdog.check_invariants(cx), Ok(()));
        watchdog.lease(cx).unwrap().quorate_until
    };
    assert_eq!(step(1000, Watchdog::on_view), 0);
    let confirmed_at = step(1900, |watchdog, cx| {
        let view = cx.view_id().unwrap();
        watchdog.handle_confirmed(cx, 2, view, 1000, false, Records::new())
    });
    assert_eq!(confirmed_at, 1000 + timing::lease_ms(5));
    assert_eq!(step(3000, Watchdog::tick), confirmed_at);
}
