//! Shows what a long command is waiting for.
//!
//! On a terminal it is a spinner on standard error. Elsewhere only a slow `cluster start` or `cluster stop`
//! prints anything: a line for each node that is still stopping its resources, or waits for a systemd unit.

use crate::live::Live;
use indicatif::{ProgressBar, ProgressStyle};
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_rest::cluster::Where;
use rhapsody_rest::state::CibOf;
use rhapsody_rest::wait::Wait;
use rhapsody_rest::{self as rest, Waits};
use rhapsody_status::{Entry, Status};
use serde_json::Value;
use std::io::IsTerminal;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// Most commands end before this, and then show no spinner.
const SPINNER_INTERVAL: Duration = Duration::from_millis(400);
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// This is short, because the command's result is shown only after a pending status request has ended.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);

/// The event that a running command waits for.
#[derive(Debug)]
pub enum Awaited {
    /// The named nodes, or all if none is named.
    Start(Vec<String>),
    Stop,
    FencingTest,
    Idle,
}

impl Awaited {
    /// Returns what the command waits for according to its declaration, or `None` if this request returns at once.
    pub fn declared(waits: Waits, params: &Value) -> Option<Awaited> {
        let is_requested = Wait::parse(&params["wait"]).is_some_and(|wait| wait != Wait::No);
        let start = || Awaited::Start(serde_json::from_value(params["nodes"].clone()).unwrap_or_default());
        match waits {
            Waits::OnRequest => is_requested.then_some(Awaited::Idle),
            Waits::Idle => Some(Awaited::Idle),
            Waits::Start => Some(start()),
            Waits::StartOnRequest => is_requested.then(start),
            Waits::Stop => Some(Awaited::Stop),
            Waits::FencingTest => Some(Awaited::FencingTest),
        }
    }

    fn text(&self, status: Option<&Status>) -> String {
        let generic = match self {
            Awaited::Start(_) => "Waiting for the cluster to start",
            Awaited::Stop => "Waiting for the cluster to stop",
            Awaited::FencingTest => "Waiting for the fencing test",
            Awaited::Idle => "Waiting for the cluster to settle",
        };
        let Some(status) = status else { return generic.to_owned() };
        let stopping = stopping(status);
        if !stopping.is_empty() {
            return stopping.join("; ");
        }
        if let Awaited::Start(named) = self {
            let missing = status.nodes.iter().filter(|node| !node.online && !node.is_remote());
            let missing = missing.filter(|node| named.is_empty() || named.contains(&node.name));
            let missing: Vec<&str> = missing.map(|node| node.name.as_str()).collect();
            if !missing.is_empty() {
                return format!("Waiting for {} to join", missing.join(", "));
            }
        }
        let pending = pending(status);
        if pending.is_empty() { generic.to_owned() } else { format!("Waiting: {}", pending.join(", ")) }
    }
}

/// Runs a request and shows its progress on the cluster of `host`, or on the local cluster for `None`.
pub fn during<T>(awaited: Option<Awaited>, host: Option<&str>, request: impl FnOnce() -> T) -> T {
    let Some(awaited) = awaited else { return request() };
    let terminal =
        std::io::stderr().is_terminal() && std::env::var_os("TERM").is_some_and(|term| term != "dumb");
    if !terminal && matches!(awaited, Awaited::Idle | Awaited::FencingTest) {
        return request();
    }
    let (running, ended) = channel();
    thread::scope(|scope| {
        scope.spawn(move || {
            if terminal { spin(&awaited, host, &ended) } else { print_lines(&awaited, host, &ended) }
        });
        let result = request();
        drop(running);
        result
    })
}

fn spin(awaited: &Awaited, host: Option<&str>, ended: &Receiver<()>) {
    let mut spinner = None;
    while ended.recv_timeout(SPINNER_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let units = awaited_units(awaited, host);
        let text = if units.is_empty() { awaited.text(status(host).as_ref()) } else { units.join("; ") };
        let text = text.replace(char::is_control, " ");
        let spinner = spinner.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{spinner} {elapsed:>3} {wide_msg}");
            let style = style.unwrap_or_else(|_| ProgressStyle::default_spinner());
            let spinner = ProgressBar::new_spinner().with_style(style.tick_chars("|/-\\ "));
            spinner.enable_steady_tick(Duration::from_millis(120));
            spinner
        });
        spinner.set_message(text);
    }
    if let Some(spinner) = spinner {
        spinner.finish_and_clear();
    }
}

fn print_lines(awaited: &Awaited, host: Option<&str>, ended: &Receiver<()>) {
    let mut printed = Vec::new();
    while ended.recv_timeout(LINE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let mut lines = status(host).map(|status| stopping(&status)).unwrap_or_default();
        lines.extend(awaited_units(awaited, host));
        for line in lines.iter().filter(|line| !printed.contains(*line)) {
            eprintln!("{line}");
        }
        printed = lines;
    }
}

/// Returns `None` if the cluster does not respond. The command itself reports the error.
fn status(host: Option<&str>) -> Option<Status> {
    let live = host.map_or_else(Live::local, Live::host).ok()?;
    let response = live.run_for(rest::CLUSTER_CIB, &CibOf::default(), STATUS_TIMEOUT).ok()?;
    let cib = Cib::parse(&rest::CLUSTER_CIB.answer(response.result).ok()?).ok()?;
    Some(Status::new(&cib, unix_seconds() as i64))
}

/// A line for each node whose start waits for systemd.
fn awaited_units(awaited: &Awaited, host: Option<&str>) -> Vec<String> {
    let Awaited::Start(nodes) = awaited else { return Vec::new() };
    let query = || {
        let request = Where { nodes: nodes.clone(), all: nodes.is_empty(), ..Where::default() };
        let live = host.map_or_else(Live::local, Live::host).ok()?;
        let response = live.run_for(rest::CLUSTER_START_WAITS_FOR, &request, 2 * STATUS_TIMEOUT).ok()?;
        rest::CLUSTER_START_WAITS_FOR.answer(response.result).ok()
    };
    let waiting = query().into_iter().flatten().filter(|(_, units)| !units.is_empty());
    waiting.map(|(node, units)| format!("{node}: waiting for {}", units.join(", "))).collect()
}

/// Lists the fence actions and resource operations in progress.
fn pending(status: &Status) -> Vec<String> {
    let unclean =
        status.nodes.iter().filter(|node| node.unclean).map(|node| format!("fencing {}", node.name));
    let operations = status.resources.iter().flat_map(Entry::primitives).filter_map(|resource| {
        let task = resource.pending?.to_lowercase();
        let node = resource.place().map(|node| format!(" on {}", node.name)).unwrap_or_default();
        Some(format!("{task} {}{node}", resource.id))
    });
    unclean.chain(operations).collect()
}

/// A line for each node that is stopping and still runs something.
fn stopping(status: &Status) -> Vec<String> {
    let leaving = status.nodes.iter().filter(|node| node.shutdown && !node.resources.is_empty());
    leaving
        .map(|node| {
            let blocked = |id: &&String| status.find(id).iter().any(|resource| resource.blocked);
            let (blocked, running): (Vec<&String>, Vec<&String>) = node.resources.iter().partition(blocked);
            let names = |ids: &[&String]| ids.iter().map(|id| id.as_str()).collect::<Vec<_>>().join(", ");
            let mut text = format!("{}: still stopping", node.name);
            if !running.is_empty() {
                text += &format!(", waiting for {}", names(&running));
            }
            if !blocked.is_empty() {
                text += &format!(
                    "; cannot stop {}: see 'rhapsody status', and try again with 'rhapsody resource cleanup'",
                    names(&blocked)
                );
            }
            text
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_stopping_node_is_shown_with_the_resources_it_waits_for() {
        let text = |rc: u8, shutdown: u64| {
            let op = |id: &str, task: &str, rc: u8| {
                format!(
                    "<lrm_resource id='{id}' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='{id}_last_0' \
                     operation_key='{id}_{task}_0' operation='{task}' transition-key='1:1:0:x' \
                     transition-magic='0:{rc};1:1:0:x' call-id='3' rc-code='{rc}' op-status='0' interval='0'/></lrm_resource>"
                )
            };
            let primitive =
                |id: &str| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>");
            let cib = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='o-s' name='stonith-enabled' \
                 value='false'/></cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>{}{}\
                 </resources><constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
                 join='member' expected='member'><transient_attributes id='1'><instance_attributes id='t'><nvpair id='t-s' \
                 name='shutdown' value='{shutdown}'/></instance_attributes></transient_attributes><lrm id='1'><lrm_resources>\
                 {}{}</lrm_resources></lrm></node_state></status></cib>",
                primitive("a"),
                primitive("b"),
                op("a", "start", 0),
                op("b", "stop", rc),
            );
            stopping(&Status::new(&Cib::parse(&cib).unwrap(), 1_790_000_000))
        };
        assert_eq!(text(0, 0), [""; 0]);
        assert_eq!(text(0, 1_790_000_000), ["n1: still stopping, waiting for a"]);
        assert!(text(1, 1_790_000_000)[0].contains("waiting for a; cannot stop b: see"));
    }

    #[test]
    fn the_spinner_names_pending_actions_and_missing_nodes() {
        let cib = "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='o-s' name='stonith-enabled' \
            value='false'/></cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
            <resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></resources><constraints/></configuration>\
            <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'>\
            <lrm_resources><lrm_resource id='a' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='a_last_0' \
            operation_key='a_start_0' operation='start' transition-key='1:1:0:x' transition-magic='-1:193;1:1:0:x' call-id='-1' \
            rc-code='193' op-status='-1' interval='0'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>";
        let status = Status::new(&Cib::parse(cib).unwrap(), 1_790_000_000);
        let of = |name, params| {
            Awaited::declared(rest::declaration(name)?.waits, &params)
                .map(|awaited| awaited.text(Some(&status)))
        };
        assert_eq!(of("resource.enable", json!({})), None);
        assert_eq!(of("resource.enable", json!({"wait": false})), None);
        assert_eq!(of("resource.enable", json!({"wait": 60})).unwrap(), "Waiting: starting a on n1");
        assert_eq!(of(rest::CLUSTER_START.name, json!({"nodes": ["n2"]})).unwrap(), "Waiting for n2 to join");
        assert_eq!(Awaited::Stop.text(None), "Waiting for the cluster to stop");
    }
}
