//! `rhapsody lab probe`: measures the outages of an address.

use std::process::{ExitCode, Stdio};
use std::time::Duration;

use anyhow::{Context, Result};

use super::args::{LabSelector, ProbeArgs};
use crate::lab::Lab;
use crate::monotonic_us;
use crate::paths::Dir;
use crate::probe::{self, GAP, Mode, Outage, ProbeOptions, Report};
use crate::state::CLIENT;

/// How long an address must respond without an outage before `--crash` cuts the power, and how long to wait for that.
const STEADY_FOR: Duration = Duration::from_secs(1);
const STEADY_TIMEOUT: Duration = Duration::from_secs(30);

pub fn run(selector: &LabSelector, args: ProbeArgs) -> Result<ExitCode> {
    if let Some(raw_log) = args.from {
        println!("{}", Report::read(&raw_log, GAP, None)?);
        return Ok(ExitCode::SUCCESS);
    }
    // clap requires the address unless `--from` is given.
    let address = args.address.unwrap_or_default();
    let duration = args.duration.map(Duration::try_from_secs_f64).transpose();
    let options = ProbeOptions {
        interval: Duration::from_millis(args.interval),
        count: args.count,
        duration: duration.context("--duration is not a time")?,
        log: args.log,
    };
    let lab = selector.lab()?;
    match args.crash {
        Some(node) => probe_during_crash(&lab, &address, &node, options),
        None => probe_in_foreground(&lab, &address, &options),
    }
}

/// Prints each outage when it ends, and a summary at the end. The exit code is a failure if there was no reply at all.
fn probe_in_foreground(lab: &Lab, address: &str, options: &ProbeOptions) -> Result<ExitCode> {
    let state = lab.state()?;
    state.holder(CLIENT)?; // fails if the client is gone
    let dir = Dir::for_lab(lab.name());
    let (mut command, log) = probe::command(&dir, &state, address, options, Mode::PrintOutages)?;
    println!("raw log: {}", log.display());
    let status = command.stdin(Stdio::null()).status().context("cannot start the probe")?;
    if !status.success() {
        return Ok(ExitCode::FAILURE);
    }
    let report = Report::read(&log, GAP, None)?;
    // The probe has already printed every outage except one that never ended.
    if let Some(outage) = unfinished_outage(&report) {
        println!("{outage}");
    }
    println!("{}", report.summary());
    Ok(if report.answers == 0 { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

/// Cuts a node's power and measures how long the address is unreachable. The exit code is a failure if it still is at
/// the end.
fn probe_during_crash(lab: &Lab, address: &str, node: &str, mut options: ProbeOptions) -> Result<ExitCode> {
    // The duration counts from the crash, so the probe itself runs until it is stopped.
    let duration = options.duration.take().unwrap_or_default();
    lab.state()?.holder(node)?; // fails if the node is unknown or off
    let probe = lab.probe(address, &options)?;
    println!("raw log: {}", probe.log().display());
    probe.wait_steady(STEADY_FOR, STEADY_TIMEOUT)?;

    let crash_us = lab.crash(node)?;
    println!("power of {node} cut");
    std::thread::sleep(duration.saturating_sub(Duration::from_micros(monotonic_us() - crash_us)));

    let report = probe.stop()?;
    for outage in report.outages.iter().filter(|outage| outage.ends_after(crash_us)) {
        println!("{}", describe_since_crash(outage, crash_us, report.ended_us));
    }
    println!("{}", report.summary());
    Ok(if unfinished_outage(&report).is_some() { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

fn unfinished_outage(report: &Report) -> Option<&Outage> {
    report.outages.last().filter(|outage| outage.to_us.is_none())
}

/// Describes an outage with times relative to the crash. An unfinished one lasts until `probe_end_us`.
fn describe_since_crash(outage: &Outage, crash_us: u64, probe_end_us: u64) -> String {
    let ms_since_crash = |us: u64| (us as f64 - crash_us as f64) / 1000.0;
    let to_us = outage.to_us.unwrap_or(probe_end_us);
    let end_remark = if outage.to_us.is_none() { ", the end of the probe" } else { "" };
    let late_remark = match outage.late_us {
        0 => String::new(),
        us => format!("; the probe itself was late by {} ms", us / 1000),
    };
    format!(
        "outage {:.0} ms (no answer from {:+.0} ms to {:+.0} ms{end_remark}{late_remark})",
        (to_us - outage.from_us) as f64 / 1000.0,
        ms_since_crash(outage.from_us),
        ms_since_crash(to_us),
    )
}
