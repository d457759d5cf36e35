//! Fetches the metadata of fence agents, which show the actions and parameters that each one has.

use super::GRACE_MS;
use crate::fencer::{Context, Fencer};
use crate::fencing::agents::Agent;
use crate::fencing::devices::Device;
use crate::{FenceRequest, FenceResult, Output};
use rhapsody_cib::sbd::WATCHDOG_AGENT;
use std::collections::BTreeMap;

/// The timeout of the first request. It is short, because calls wait for the result.
const METADATA_TIMEOUT_MS: u64 = 5_000;
/// The timeout of the second request, which no call waits for.
const METADATA_RETRY_TIMEOUT_MS: u64 = 120_000;

pub(super) struct MetadataRequest {
    pub agent: String,
    pub deadline: u64,
}

impl Fencer {
    /// Requests the metadata of each agent once, before it is needed.
    pub(in crate::fencer) fn request_metadata(&mut self, cx: &mut Context) {
        for device in cx.own_devices() {
            if device.agent == WATCHDOG_AGENT || self.calls.agents.contains_key(&device.agent) {
                continue;
            }
            self.calls.agents.insert(device.agent.clone(), None);
            self.run_metadata(cx, device, METADATA_TIMEOUT_MS);
        }
    }

    fn run_metadata(&mut self, cx: &mut Context, device: Device, timeout_ms: u64) {
        let id = self.next_id(cx.config.incarnation);
        let deadline = cx.now.mono_ms + timeout_ms + GRACE_MS;
        self.calls.metadata_requests.insert(id, MetadataRequest { agent: device.agent.clone(), deadline });
        let request = FenceRequest {
            id,
            device: device.id,
            agent: device.agent,
            action: "metadata".to_owned(),
            target: None,
            params: BTreeMap::new(),
            timeout_ms,
            exec_before_ms: 0,
        };
        cx.output(Output::Fence(Box::new(request)));
    }

    pub(super) fn handle_metadata(&mut self, cx: &mut Context, agent: &str, result: &FenceResult) {
        // A timeout is retried once. Without its metadata an agent is assumed to have every action, and storage fencing
        // would get `reboot`.
        let is_first_request = matches!(self.calls.agents.get(agent), Some(None));
        if is_first_request
            && *result == FenceResult::Timeout
            && let Some(device) = cx.own_devices().into_iter().find(|device| device.agent == agent)
        {
            self.run_metadata(cx, device, METADATA_RETRY_TIMEOUT_MS);
        }
        let capabilities = match result {
            FenceResult::Ok { stdout } => {
                self.power.on_metadata(cx, agent, stdout);
                Agent::read(stdout)
            }
            // A missing agent is reported when it is used.
            _ => Agent::default(),
        };
        self.calls.agents.insert(agent.to_owned(), Some(capabilities));
    }
}
