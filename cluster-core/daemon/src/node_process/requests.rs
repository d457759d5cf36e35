//! Requests of clients: which the loop answers itself, which go to the machine, and what is added
//! to the machine's answers on their way back.

use super::{Shell, changes, now};
use crate::node_process::socket::{Answer, ClientId};
use rhapsody_node::Input;
use rhapsody_protocol::{CoreError, EventData, Request, Response, ResponseFrame};
use std::collections::BTreeMap;

/// More requests of one client that wait for their answers are refused.
const OPEN_MAX: usize = 512;
/// With less room in /run no node detaches.
const DETACH_ROOM_BYTES: u64 = 1 << 20;
/// The orderly leave that a signal asked for; no client has this number.
const LEAVE: u64 = 0;

pub struct Requests {
    last: u64,
    open: BTreeMap<u64, Open>,
    leaving: bool,
}

struct Open {
    client: ClientId,
    id: u64,
    statistics: bool,
    /// For the journal, once a change counts: by whom, and what.
    change: Option<(String, String)>,
}

impl Requests {
    /// Numbers go on above those of earlier lives, for which the coordinator may still have answers.
    pub fn of_life(incarnation: u64) -> Requests {
        Requests { last: incarnation << 20, open: BTreeMap::new(), leaving: false }
    }

    /// A number of the machine for a client's request.
    pub fn open(&mut self, client: ClientId, id: u64) -> u64 {
        self.last += 1;
        self.open.insert(self.last, Open { client, id, statistics: false, change: None });
        self.last
    }
}

impl Shell {
    pub fn asked(&mut self, client: ClientId, id: u64, request: Request) -> Option<i32> {
        if !self.clients.is_there(client) {
            return None;
        }
        match request {
            Request::Snapshot => {
                self.snapshots.asked(self.driver.node(), client, id);
                None
            }
            Request::Note { user, text } => {
                self.event(format!("{user}: {text}"), EventData::Command { user, command: text });
                self.answer(client, id, Response::Done);
                None
            }
            Request::LogRefusedCall { resource, tool, reason } => {
                self.event(
                    format!("a call of {tool} by the agent of {resource} was refused: {reason}"),
                    EventData::CallRefused { resource, tool, reason },
                );
                self.answer(client, id, Response::Done);
                None
            }
            Request::Reload => self.reload(client, id),
            request => {
                let request = self.snapshots.judge(self.driver.node(), (client, id), request)?;
                if let Some(text) = (request == Request::Detach).then(|| self.why_not_detach()).flatten() {
                    self.answer(client, id, Response::Error(CoreError::Refused { text }));
                    return None;
                }
                self.ask_machine(client, id, request)
            }
        }
    }

    /// The next processes could not go on as these do.
    fn why_not_detach(&self) -> Option<String> {
        if self.has_other_key_on_disk() {
            let text = "the authkey was changed, and the others might reject this node after its restart; put the old one back, \
                        or give all nodes the new one and run 'rhapsody cluster reload corosync'";
            return Some(text.to_owned());
        }
        let run = self.paths.run();
        let room = rustix::fs::statvfs(&run).ok()?;
        (room.f_bavail.saturating_mul(room.f_frsize) < DETACH_ROOM_BYTES).then(|| {
            format!(
                "{} is full, and what resources were started with would be forgotten; make room first",
                run.display()
            )
        })
    }

    pub fn ask_machine(&mut self, client: ClientId, id: u64, request: Request) -> Option<i32> {
        if self.requests.open.values().filter(|open| open.client == client).count() >= OPEN_MAX {
            let text = "too many requests at once".to_owned();
            self.answer(client, id, Response::Error(CoreError::NotReady { text }));
            return None;
        }
        self.requests.last += 1;
        let statistics = request == Request::Statistics;
        let change = match &request {
            Request::Apply { patch, user, .. } => {
                Some((user.clone().unwrap_or_else(|| "root".to_owned()), changes::told(patch)))
            }
            _ => None,
        };
        self.requests.open.insert(self.requests.last, Open { client, id, statistics, change });
        self.handle(Input::Request { id: self.requests.last, request })
    }

    /// Nobody waits any longer for what it asked.
    pub fn client_gone(&mut self, client: ClientId) -> Option<i32> {
        let of_client = self.requests.open.iter().filter(|(_, open)| open.client == client);
        let abandoned: Vec<u64> = of_client.map(|(number, _)| *number).collect();
        self.requests.open.retain(|_, open| open.client != client);
        abandoned.into_iter().find_map(|id| self.handle(Input::Abandoned { id }))
    }

    /// Everybody who asks how the cluster is learns that something was lost, until this node is started anew.
    pub fn tell_of_loser(&mut self, file: String) -> Option<i32> {
        let input = self.own_attribute("#lost-configuration", Some(file));
        self.handle(input)
    }

    /// The status knows these by their names.
    pub fn own_attribute(&mut self, name: &str, value: Option<String>) -> Input {
        self.requests.last += 1;
        let request = Request::SetAttribute { node: None, name: name.to_owned(), value, dampen_ms: None };
        Input::Request { id: self.requests.last, request }
    }

    /// SIGTERM: the same as a request to stop, asked by nobody.
    pub fn leave_in_order(&mut self) -> Option<i32> {
        if std::mem::replace(&mut self.requests.leaving, true) {
            return None;
        }
        crate::log::info("leaving the cluster in order");
        self.handle(Input::Request { id: LEAVE, request: Request::Stop })
    }

    pub fn reply(&mut self, id: u64, mut response: Response) {
        if id == LEAVE {
            if let Response::Error(error) = response {
                crate::log::error(format!("cannot leave: {}", rhapsody_client::refusal(&error)));
                self.requests.leaving = false;
            }
            return;
        }
        let Some(open) = self.requests.open.remove(&id) else { return };
        if open.statistics {
            response = self.with_links(response);
        }
        if let (Some((user, what)), Response::Applied { version }) = (open.change, &response) {
            let version = format!("{}.{}", version.admin_epoch, version.epoch);
            let text = format!("{user} changed the configuration ({version}): {what}");
            self.event(text, EventData::Change { user, version: Some(version), changes: what });
        }
        if let Response::Members { members, .. } = &mut response {
            let state = self.links.state();
            for member in members {
                // Our own links are up where their addresses are.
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
        self.answer(open.client, open.id, response);
    }

    fn with_links(&self, response: Response) -> Response {
        let mut values = match response {
            Response::Statistics { values } => values,
            // A machine that does not count yet: ours are still worth telling.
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
        self.answer(client, id, Response::Error(CoreError::Refused { text }));
    }

    fn answer(&self, client: ClientId, id: u64, response: Response) {
        self.clients.send(client, Answer::Frame(ResponseFrame { id, response }));
    }
}
