//! Routes the requests of local clients.

use super::Node;
use crate::Output;
use crate::local::LocalOperations;
use rhapsody_protocol::{CoreError, Request, Response};

impl Node {
    /// Responds from the local state where possible, and forwards all other requests to the DC.
    pub(super) fn route_request(&mut self, id: u64, mut request: Request) {
        self.respell_node(&mut request);
        let response = match request {
            Request::Snapshot => Response::Snapshot { cib: self.cib().to_xml() },
            Request::Version => {
                let (admin_epoch, epoch, num_updates, event) = self.cib_key();
                Response::Version { admin_epoch, epoch, num_updates, event }
            }
            Request::Members => self.clients_reads().members(),
            Request::FenceHistory => Response::FenceHistory { events: self.replica.status().fencings.list() },
            Request::Quorum => self.clients_reads().quorum_figures(),
            Request::GetAttribute { name, node } => {
                self.clients_reads().attribute_values(&name, node.as_deref())
            }
            Request::Statistics => Response::Statistics { values: self.statistics() },
            Request::Stop => {
                self.begin_shutdown();
                Response::Done
            }
            Request::Detach => return self.clients(|c, cx| c.begin_detaching(cx, id)),
            // The daemon handles these itself.
            Request::Events { .. }
            | Request::Reload
            | Request::Note { .. }
            | Request::LogRefusedCall { .. } => Response::Error(CoreError::Unsupported),
            Request::SetAttribute { node, name, value, dampen_ms }
                if self.clients_reads().sets_locally(node.as_deref()) =>
            {
                self.clients.forget_caller(id);
                self.set_own_attribute(&name, value.as_deref(), dampen_ms.unwrap_or(0));
                Response::Done
            }
            other => return self.clients(|c, cx| c.forward(cx, id, other)),
        };
        self.output(Output::Reply { id, response });
    }

    /// Gives the node of a request its configured name. As in Pacemaker, a client may write it in another case.
    fn respell_node(&self, request: &mut Request) {
        let (Request::Fence { node, .. }
        | Request::ConfirmFenced { node }
        | Request::CleanFenceHistory { node: Some(node) }
        | Request::Cleanup { node: Some(node), .. }
        | Request::Refresh { node: Some(node), .. }
        | Request::GetAttribute { node: Some(node), .. }
        | Request::SetAttribute { node: Some(node), .. }) = request
        else {
            return;
        };
        let cluster = self.cluster();
        if cluster.id_of(node).is_none()
            && let Some(name) = cluster.names.values().find(|name| name.eq_ignore_ascii_case(node))
        {
            node.clone_from(name);
        }
    }

    fn begin_shutdown(&mut self) {
        // The client repeats the request, in case this process has been restarted.
        if self.local.is_leaving() {
            return;
        }
        self.fencer(|f, cx| f.freeze_slot_length(cx));
        self.local(LocalOperations::begin_shutdown);
    }

    fn set_own_attribute(&mut self, name: &str, value: Option<&str>, dampen_ms: u64) {
        for (name, value) in self.local.own_state().updates_to_set(name, value, dampen_ms) {
            self.local(|l, cx| l.set_attribute(cx, &name, value.as_deref()));
        }
    }
}
