//! Reads and updates cluster state for a check, through the command-line tools that both engines provide.

use crate::child;
use crate::ocf::is_true;
use std::process::{Command, Stdio};
use std::time::Duration;

/// A monitor makes at most four calls, and they must fit into its timeout.
const TOOL_TIMEOUT: Duration = Duration::from_secs(3);

fn run_tool(name: &str, args: &[&str]) -> Result<String, String> {
    child::run(Command::new(name).args(args).stdout(Stdio::piped()).stderr(Stdio::null()), "", TOOL_TIMEOUT)
}

/// Sets a transient attribute of this node; an empty value deletes it. Returns whether that worked.
pub fn publish(name: &str, value: &str) -> bool {
    let change: &[&str] = if value.is_empty() { &["--delete"] } else { &["--update", value] };
    run_tool("attrd_updater", &[&["--name", name], change].concat())
        .inspect_err(|reason| eprintln!("{reason}"))
        .is_ok()
}

/// The resource's fail count on this node; `None` if the query fails.
pub fn fail_count(resource: &str) -> Option<u64> {
    let output = run_tool("crm_failcount", &["--query", "--resource", resource]).ok()?;
    // Anything but a number is INFINITY.
    Some(output.rsplit_once("value=")?.1.trim().parse().unwrap_or(u64::MAX))
}

/// Whether the resource is unmanaged or in maintenance. False if the query fails.
pub fn is_unmanaged(resource: &str) -> bool {
    let meta = |name| {
        let value =
            run_tool("crm_resource", &["--resource", resource, "--meta", "--get-parameter", name]).ok()?;
        Some(value.trim().to_ascii_lowercase())
    };
    meta("is-managed").is_some_and(|value| ["false", "no", "n", "off", "0"].contains(&value.as_str()))
        || meta("maintenance").is_some_and(|value| is_true(&value))
}
