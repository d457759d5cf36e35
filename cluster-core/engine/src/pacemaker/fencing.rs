//! Fencing and its history, through pacemaker-fenced.

use super::ipc::{Client, Daemon};
use super::tools::{self, Tool};
use crate::{EngineError, Result, timeout};
use rhapsody_api::core::{CoreError, FenceAction, FenceEvent, FenceState};
use rhapsody_xml::{Document, Element};
use std::cmp::Reverse;
use std::time::Duration;

pub static FENCED: Daemon = Daemon {
    name: "pacemaker-fenced",
    server: c"stonith-ng",
    message_bytes: 128 << 10,
    registration: r#"<stonith_command t="stonith-ng" st_op="register" st_clientname="rhapsody"/>"#,
};
/// The request that `stonith_admin --history` sends, with the same call id and options.
const HISTORY_REQUEST: &str = r#"<stonith_command t="stonith-ng" st_op="st_fence_history" st_callid="2" st_callopt="4098" st_timeout="120"/>"#;
// Values of `st_state` in the daemon's reply. All other states are stages of a pending operation.
const STATE_DONE: &str = "2";
const STATE_FAILED: &str = "4";
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// A fence device may have to power-cycle a machine.
const FENCE_TIMEOUT: Duration = Duration::from_secs(600);

pub async fn fence(node: String, action: FenceAction) -> Result<()> {
    let option = match action {
        FenceAction::Reboot => "--reboot",
        FenceAction::Off => "--fence",
        FenceAction::On => "--unfence",
    };
    let output =
        Tool::new("stonith_admin", &[]).option(option, Some(node)).timeout(FENCE_TIMEOUT).output().await?;
    if output.code == Some(0) {
        Ok(())
    } else {
        Err(EngineError::Core(CoreError::FenceFailed { text: output.reason() }))
    }
}

pub async fn history(fencer: &Client) -> Result<Vec<FenceEvent>> {
    let response = if tools::use_ipc() {
        fencer.call(HISTORY_REQUEST.to_owned(), timeout::or(READ_TIMEOUT)).await?.document
    } else {
        // Without --verbose, the tool shows only the last successful operation.
        Tool::new("stonith_admin", &["--history=*", "--verbose", "--output-as=xml"]).xml().await?
    };
    Ok(events(&response))
}

fn events(response: &Document) -> Vec<FenceEvent> {
    let mut events: Vec<FenceEvent> =
        response.descendants(response.root()).filter_map(|entry| event(response, entry)).collect();
    events.sort_by_key(|event| Reverse(event.completed.unwrap_or(i64::MAX)));
    events
}

/// Each attribute has one name in the daemon's reply and one in the tool's output.
fn event(response: &Document, entry: Element) -> Option<FenceEvent> {
    let text =
        |ipc: &str, tool: &str| response.attr(entry, ipc).or(response.attr(entry, tool)).map(str::to_owned);
    let state = match text("st_state", "status")?.as_str() {
        STATE_DONE | "success" => FenceState::Success,
        STATE_FAILED | "failed" => FenceState::Failed,
        _ => FenceState::Pending,
    };
    let completed = text("st_date", "completed").filter(|_| state != FenceState::Pending);
    Some(FenceEvent {
        target: text("st_target", "target")?,
        action: text("st_device_action", "action")?,
        state,
        client: text("st_clientname", "client").unwrap_or_default(),
        origin: text("st_origin", "origin").unwrap_or_default(),
        delegate: text("st_delegate", "delegate"),
        completed: completed.and_then(|time| time.parse().ok().or_else(|| parse_tool_time(&time))),
        reason: text("exit-reason", "exit-reason"),
    })
}

/// The tool prints local time, which may be followed by a fraction and the offset.
fn parse_tool_time(time: &str) -> Option<i64> {
    rhapsody_cib::time::parse_local(time.get(.."2026-01-01 00:00:00".len())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_formats_are_read_and_pending_comes_first() {
        let response = "<all><st_execute st_target='a' st_device_action='off' st_date='5' st_state='4'/>\
            <fence_event action='off' target='b' status='success' completed='2026-12-28 03:38:05.28Z'/>\
            <st_execute st_target='c' st_device_action='off' st_date='0' st_state='1'/><status code='0'/></all>";
        let events = events(&Document::parse(response).unwrap());
        let summary: Vec<_> =
            events.iter().map(|e| (e.target.as_str(), e.state.as_str(), e.completed.is_some())).collect();
        assert_eq!(summary, [("c", "pending", false), ("b", "success", true), ("a", "failed", true)]);
    }
}
