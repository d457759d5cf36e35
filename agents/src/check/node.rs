//! The start, monitor and stop of a NodeCheck.

use super::record::{Record, is_within, now_ms};
use super::state::{Limits, State};
use super::{ASK_INTERVAL, Check, Settings, cluster, forecast};
use std::time::Duration;

/// A node's attributes are lost when the cluster restarts on it in maintenance, so they are set again this often.
const REPUBLISH_INTERVAL: Duration = Duration::from_secs(30);

pub fn start(check: &Check, settings: &Settings) {
    // There are no earlier results to rely on, so the first one decides.
    let state = State::default().after(&settings.attempt(), Limits { fall: 1, rise: 1 });
    let mut record = Record { state, ..Record::default() };
    decide_on_ban(check, settings, &mut record, false);
    check.publish_and_save(settings, record);
}

pub fn monitor(check: &Check, settings: &Settings) {
    let before = check.store().load();
    let mut record = Record { state: before.state.after(&settings.attempt(), settings.limits), ..before };
    let is_banned = before.state.is_down && !before.is_open;
    // This stands if the scheduler gives no answer, so that a slow one stops nothing.
    record.is_open = !is_banned;
    decide_on_ban(check, settings, &mut record, is_banned);
    record.state.is_published &=
        record.is_open == before.is_open && is_within(REPUBLISH_INTERVAL, record.published_at_ms);
    check.publish_and_save(settings, record);
}

/// With `fail_open`, a node that is down counts as passing while a steered resource could run nowhere else.
fn decide_on_ban(check: &Check, settings: &Settings, record: &mut Record, is_banned: bool) {
    if !(record.state.is_down && settings.fails_open) {
        (record.is_open, record.asked_at_ms) = (false, 0);
    } else if !is_within(ASK_INTERVAL, record.asked_at_ms) {
        let ask = || forecast::needs_node(cluster::read_cib()?, check.id(), check.node()?, is_banned);
        (record.is_open, record.asked_at_ms) = (ask().unwrap_or(record.is_open), now_ms());
    }
}

/// Clears a failing result, so that a stopped check bans no node. A passing result stays, so that restarting the check
/// moves no resource.
pub fn stop(check: &Check) {
    let Record { state, .. } = check.store().load();
    if state.is_down {
        check.publish_result(None);
    }
    if !state.notice.is_empty() || !state.is_published {
        check.publish_notice("");
    }
}
