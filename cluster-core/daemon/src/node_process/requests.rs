//! Handles clients' requests. The loop responds to some itself and passes the rest to the driver, whose responses
//! it completes with the state of the links.

use super::{Shell, changes, now};
use crate::node_process::socket::{ClientId, Outgoing};
use rhapsody_node::Input;
use rhapsody_protocol::{CoreError, EventData, Request, Response, ResponseFrame};
use std::collections::BTreeMap;

/// The limit of pending requests for one client. Further ones are refused.
const PENDING_MAX: usize = 512;
/// A node refuses to detach with less free space in /run.
const DETACH_ROOM_BYTES: u64 = 1 << 20;
/// The request number of a shutdown that a signal has caused. No client's request has this number.
const SIGNAL_SHUTDOWN_ID: u64 = 0;

pub struct Requests {
    last: u64,
    open: BTreeMap<u64, PendingRequest>,
    leaving: bool,
}

struct PendingRequest {
    client: ClientId,
    id: u64,
    wants_statistics: bool,
    /// The user and the summary of a change, for the journal once it is applied.
    change: Option<(String, String)>,
}

impl Requests {
    /// The numbers begin above those of earlier incarnations, for which the DC may still send responses.
    pub fn of_incarnation(incarnation: u64) -> Requests {
        Requests { last: incarnation << 20, open: BTreeMap::new(), leaving: false }
    }

    /// Registers a client's request, and returns its number for the driver.
    pub fn open(&mut self, client: ClientId, id: u64) -> u64 {
        self.last += 1;
        self.open.insert(self.last, PendingRequest { client, id, wants_statistics: false, change: None });
        self.last
    }
}

impl Shell {
    pub fn handle_request(&mut self, client: ClientId, id: u64, request: Request) -> Option<i32> {
        if !self.clients.is_connected(client) {
            return None;
        }
        match request {
            Request::Snapshot => {
                self.snapshots.request(self.driver.node(), client, id);
                None
            }
            Request::Note { user, text } => {
                self.event(format!("{user}: {text}"), EventData::Command { user, command: text });
                self.respond(client, id, Response::Done);
                None
            }
            Request::LogRefusedCall { resource, tool, reason } => {
                self.event(
                    format!("a call of {tool} by the agent of {resource} was refused: {reason}"),
                    EventData::CallRefused { resource, tool, reason },
                );
                self.respond(client, id, Response::Done);
                None
            }
            Request::Reload => self.reload(client, id),
            request => {
                let request = self.snapshots.check_acls(self.driver.node(), (client, id), request)?;
                if let Some(text) = (request == Request::Detach).then(|| self.detach_obstacle()).flatten() {
                    self.respond(client, id, Response::Error(CoreError::Refused { text }));
                    return None;
                }
                self.forward_to_driver(client, id, request)
            }
        }
    }

    /// Returns the reason why the next core could not take over, if there is one.
    fn detach_obstacle(&self) -> Option<String> {
        if self.has_other_key_on_disk() {
            let text = "the authkey was changed, and the others might reject this node after its restart; put the old one back, \
                        or give all nodes the new one and run 'rhapsody cluster reload corosync'";
            return Some(text.to_owned());
        }
        let run = self.paths.run();
        let stat = rustix::fs::statvfs(&run).ok()?;
        (stat.f_bavail.saturating_mul(stat.f_frsize) < DETACH_ROOM_BYTES).then(|| {
            format!(
                "{} is full, and what resources were started with would be forgotten; make room first",
                run.display()
            )
        })
    }

    pub fn forward_to_driver(&mut self, client: ClientId, id: u64, request: Request) -> Option<i32> {
        if self.requests.open.values().filter(|open| open.client == client).count() >= PENDING_MAX {
            let text = "too many requests at once".to_owned();
            self.respond(client, id, Response::Error(CoreError::NotReady { text }));
            return None;
        }
        self.requests.last += 1;
        let wants_statistics = request == Request::Statistics;
        let change = match &request {
            Request::Apply { patch, user, .. } => {
                Some((user.clone().unwrap_or_else(|| "root".to_owned()), changes::summarize(patch)))
            }
            _ => None,
        };
        self.requests
            .open
            .insert(self.requests.last, PendingRequest { client, id, wants_statistics, change });
        self.handle(Input::Request { id: self.requests.last, request })
    }

    /// Abandons the pending requests of a client that has disconnected.
    pub fn client_gone(&mut self, client: ClientId) -> Option<i32> {
        let requests_of_client = self.requests.open.iter().filter(|(_, open)| open.client == client);
        let abandoned: Vec<u64> = requests_of_client.map(|(number, _)| *number).collect();
        self.requests.open.retain(|_, open| open.client != client);
        abandoned.into_iter().find_map(|id| self.handle(Input::Abandoned { id }))
    }

    /// Publishes the file of a configuration that lost in a merge. The status shows it until this node restarts.
    pub fn report_lost_configuration(&mut self, file: String) -> Option<i32> {
        let input = self.own_attribute("#lost-configuration", Some(file));
        self.handle(input)
    }

    /// Builds the input that sets a transient attribute of this node.
    pub fn own_attribute(&mut self, name: &str, value: Option<String>) -> Input {
        self.requests.last += 1;
        let request = Request::SetAttribute { node: None, name: name.to_owned(), value, dampen_ms: None };
        Input::Request { id: self.requests.last, request }
    }

    /// Handles SIGTERM as a `Stop` request without a client.
    pub fn shut_down(&mut self) -> Option<i32> {
        if std::mem::replace(&mut self.requests.leaving, true) {
            return None;
        }
        crate::log::info("leaving the cluster in order");
        self.handle(Input::Request { id: SIGNAL_SHUTDOWN_ID, request: Request::Stop })
    }

    /// Completes the driver's response to request number `id`, and sends it to the client.
    pub fn reply(&mut self, id: u64, mut response: Response) {
        if id == SIGNAL_SHUTDOWN_ID {
            if let Response::Error(error) = response {
                crate::log::error(format!("cannot leave: {}", rhapsody_client::refusal(&error)));
                self.requests.leaving = false;
            }
            return;
        }
        let Some(open) = self.requests.open.remove(&id) else { return };
        if open.wants_statistics {
            response = self.with_links(response);
        }
        if let (Some((user, summary)), Response::Applied { version }) = (open.change, &response) {
            let version = format!("{}.{}", version.admin_epoch, version.epoch);
            let text = format!("{user} changed the configuration ({version}): {summary}");
            self.event(text, EventData::Change { user, version: Some(version), changes: summary });
        }
        if let Response::Members { members, .. } = &mut response {
            let state = self.links.state();
            for member in members {
                // A link of this node counts as up if its address is bound.
                let up =
                    if member.id == self.setup.id { Some(&state.bound) } else { state.up.get(&member.id) };
                let written = self.setup.written.get(&member.id).into_iter().flatten();
                for (number, address) in (0..).zip(written) {
                    let Some(address) = address else { continue };
                    member.addresses.push(address.clone());
                    member.link_numbers.push(number);
                    member.links.extend(up.map(|up| up.get(usize::from(number)) == Some(&true)));
                }
            }
        }
        self.respond(open.client, open.id, response);
    }

    fn with_links(&self, response: Response) -> Response {
        let mut values = match response {
            Response::Statistics { values } => values,
            // The driver has no statistics yet, but those of the links are still useful.
            _ => serde_json::json!({}),
        };
        let names = |id: rhapsody_node::NodeId| {
            let node = self.setup.nodes.iter().find(|node| node.id == id);
            node.map_or_else(|| id.to_string(), |node| node.name.clone())
        };
        if let Some(values) = values.as_object_mut() {
            values.insert("links".to_owned(), self.links.state().to_json(names));
            values.insert("events".to_owned(), self.recent.last().into());
            values.insert("mono_ms".to_owned(), now().mono_ms.into());
        }
        Response::Statistics { values }
    }

    pub fn refuse(&self, client: ClientId, id: u64, text: String) {
        self.respond(client, id, Response::Error(CoreError::Refused { text }));
    }

    fn respond(&self, client: ClientId, id: u64, response: Response) {
        self.clients.send(client, Outgoing::Frame(ResponseFrame { id, response }));
    }
}
