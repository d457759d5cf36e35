//! Finds out whether a service was restarted while its check kept running: in place by the embedded engine, or by
//! systemd or an administrator.

use super::record::now_ms;
use super::{DEFAULT_START_TIMEOUT, cluster};
use rhapsody_cib::{Cib, Element, duration};
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// How the embedded engine marks a crash until the next regular monitor, and how it records it then.
const CRASHED_PREFIX: &str = "#crashed-";
const RESTARTED_IN_PLACE: &str = "restarted in place";

/// The time of the latest such restart on `node`, or of the unit's latest start.
pub fn latest_ms(cib: &Cib, service: &str, node: &str) -> Option<u64> {
    let primitive = cluster::resource(cib, service)?;
    let is_unit = matches!(cib.attr(primitive, "class"), Some("systemd" | "service"));
    let of_unit = cib.attr(primitive, "type").filter(|_| is_unit).and_then(unit_started_ms);
    of_unit.max(in_place_ms(cib, service, node))
}

fn in_place_ms(cib: &Cib, service: &str, node: &str) -> Option<u64> {
    let marked = cluster::attribute_in(cib, node, &format!("{CRASHED_PREFIX}{service}"));
    let failure_id = format!("{service}_last_failure_0");
    let is_crash = |op: &Element| {
        cib.attr(*op, "id") == Some(&failure_id)
            && cib.attr(*op, "exit-reason").is_some_and(|reason| reason.starts_with(RESTARTED_IN_PLACE))
    };
    let crash = cib.descendants(cib.node_state(node)?).find(is_crash);
    let recorded_s: Option<u64> = crash.and_then(|op| cib.attr(op, "last-rc-change")?.parse().ok());
    // The history rounds down to seconds, so the crash may have come after a pass in the same one.
    let recorded = recorded_s.map(|seconds| seconds.saturating_add(1).saturating_mul(1000));
    marked.and_then(|time| time.parse().ok()).max(recorded)
}

fn unit_started_ms(unit: &str) -> Option<u64> {
    let properties = "--property=InactiveExitTimestampMonotonic,ActiveEnterTimestampMonotonic";
    let output = cluster::run_tool("systemctl", &["show", properties, "--", unit]).ok()?;
    let started_us = output.lines().filter_map(|line| line.split_once('=')?.1.parse().ok()).max()?;
    let uptime = Duration::try_from(clock_gettime(ClockId::Monotonic)).ok()?;
    now_ms().checked_sub(uptime.checked_sub(Duration::from_micros(started_us))?.as_millis() as u64)
}

/// The timeout of the check's start operation, which a monitor is not told.
pub fn start_timeout(cib: &Cib, check: &str) -> Duration {
    let operations = cluster::resource(cib, check).and_then(|check| cib.child(check, "operations"));
    let start =
        operations.and_then(|all| cib.children(all).find(|op| cib.attr(*op, "name") == Some("start")));
    let timeout_ms = start.and_then(|start| duration::parse_ms(cib.attr(start, "timeout")?));
    timeout_ms.map_or(DEFAULT_START_TIMEOUT, Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(status: &str) -> Cib {
        Cib::parse(&format!(
            "<cib><configuration><resources><primitive id='web' class='lsb' type='web'/><primitive id='c'>\
             <operations><op name='start' timeout='2min'/></operations></primitive></resources></configuration>\
             <status><node_state uname='n1'>{status}</node_state></status></cib>"
        ))
        .unwrap()
    }

    #[test]
    fn a_restart_in_place_is_found_before_and_after_it_is_counted() {
        let latest = |status: &str| latest_ms(&cib(status), "web", "n1");
        let marked = "<transient_attributes><instance_attributes><nvpair name='#crashed-web' value='7200'/>\
                      </instance_attributes></transient_attributes>";
        let failure = |reason| {
            format!("<lrm_rsc_op id='web_last_failure_0' last-rc-change='7' exit-reason='{reason}'/>")
        };
        assert_eq!(latest(marked), Some(7200));
        assert_eq!(latest(&failure("restarted in place: killed")), Some(8000));
        assert_eq!(latest(&failure("killed")), None);
        assert_eq!(start_timeout(&cib(""), "c"), Duration::from_secs(120));
    }
}
