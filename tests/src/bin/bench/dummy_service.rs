//! The Dummy resource `service`, whose failovers are timed by the modification time of its state file.

use rhapsody_tests::Cluster;
use std::time::{Duration, SystemTime};

/// Dummy creates this file when it starts.
pub const STATE_FILE: &str = "/run/service.state";

/// The `rhapsody` command that creates the service. It is disabled, so that constraints can be added before it starts.
pub fn create_command() -> String {
    format!("resource create service ocf:heartbeat:Dummy state={STATE_FILE} --disabled")
}

/// Waits until the service runs on `node`, and returns its start time in seconds since 1970. The result is exact to a
/// millisecond, whatever the `poll_interval`.
pub fn await_start(lab: &Cluster, node: &str, poll_interval: Duration) -> f64 {
    let pause = poll_interval.as_secs_f64();
    let script = format!(
        "timeout 120 sh -c 'until test -e {STATE_FILE}; do sleep {pause}; done' && stat -c %.3Y {STATE_FILE}"
    );
    lab.ok(node, &script).trim().parse().expect("stat prints seconds")
}

/// A fault that makes the service fail over.
pub struct Failover<'a> {
    /// The arguments of `rhapsody lab` that cause the fault.
    pub fault: &'a [&'a str],
    /// The node that runs the service before, and must be fenced.
    pub victim: &'a str,
    pub survivor: &'a str,
}

impl Failover<'_> {
    /// Causes the fault, and measures until the service has started on the survivor.
    pub fn measure_ms(&self, lab: &Cluster, poll_interval: Duration) -> f64 {
        let began = SystemTime::UNIX_EPOCH.elapsed().expect("the clock is after 1970");
        lab.must(self.fault);
        let started = await_start(lab, self.survivor, poll_interval);
        assert!(!has_power(lab, self.victim), "the service has moved while {} has power", self.victim);
        (started - began.as_secs_f64()) * 1000.0
    }
}

pub fn has_power(lab: &Cluster, node: &str) -> bool {
    lab.on(node, "true").code == 0
}
