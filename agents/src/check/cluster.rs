//! Reads and updates cluster state for a check, through the command-line tools that both engines provide.

use crate::child;
use crate::ocf::is_true;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// A monitor makes at most four calls, and they must fit into its timeout.
const TOOL_TIMEOUT: Duration = Duration::from_secs(3);
/// The spellings of false in the CIB.
const FALSE_VALUES: [&str; 5] = ["false", "no", "n", "off", "0"];

fn run_tool(name: &str, args: &[&str]) -> Result<String, String> {
    child::run(Command::new(name).args(args).stdout(Stdio::piped()).stderr(Stdio::null()), "", TOOL_TIMEOUT)
}

/// Sets a transient attribute of this node; `None` deletes it. Returns whether that worked.
pub fn set_attribute(name: &str, value: Option<&str>) -> bool {
    let args = match value {
        Some(value) => vec!["--name", name, "--update", value],
        None => vec!["--name", name, "--delete"],
    };
    run_tool("attrd_updater", &args).inspect_err(|reason| eprintln!("{reason}")).is_ok()
}

/// The resource's fail count on this node; `None` if the query fails.
fn fail_count(resource: &str) -> Option<u64> {
    let output = run_tool("crm_failcount", &["--query", "--resource", resource]).ok()?;
    // Anything but a number is INFINITY.
    Some(output.rsplit_once("value=")?.1.trim().parse().unwrap_or(u64::MAX))
}

/// Whether the resource is unmanaged or in maintenance. False if the query fails.
pub fn is_unmanaged(resource: &str) -> bool {
    meta_attribute(resource, "is-managed").is_some_and(|value| FALSE_VALUES.contains(&value.as_str()))
        || meta_attribute(resource, "maintenance").is_some_and(|value| is_true(&value))
}

/// The value in lower case; `None` if the query fails.
fn meta_attribute(resource: &str, name: &str) -> Option<String> {
    let value =
        run_tool("crm_resource", &["--resource", resource, "--meta", "--get-parameter", name]).ok()?;
    Some(value.trim().to_ascii_lowercase())
}

/// Watches a resource's fail count on this node.
pub struct FailCountWatch<'a> {
    resource: &'a str,
    /// The result of the first query that succeeded.
    first_count: Option<u64>,
    next_query: Instant,
}

impl<'a> FailCountWatch<'a> {
    const QUERY_INTERVAL: Duration = Duration::from_secs(2);

    pub fn new(resource: &'a str) -> Self {
        FailCountWatch { resource, first_count: None, next_query: Instant::now() }
    }

    /// Queries the fail count, and returns whether it has risen since the first successful query. Returns false if the
    /// query fails, and without querying if the last query was less than `QUERY_INTERVAL` ago.
    pub fn poll_increase(&mut self) -> bool {
        if Instant::now() < self.next_query {
            return false;
        }
        let count = fail_count(self.resource);
        self.next_query = Instant::now() + Self::QUERY_INTERVAL;
        count.is_some_and(|count| count > *self.first_count.get_or_insert(count))
    }
}
