//! The events that other threads send to the loop, and their dispatch.

use super::clients::{ClientId, Requester};
use super::executor_link::Greeting;
use super::names::Resolved;
use super::snapshots::CibKey;
use super::socket::RequestSlot;
use super::{EXIT_FAILURE, Shell, now, permits};
use crate::executor::protocol::{KnownOperation, ToNode};
use crate::links::{LinkEvent, Secret};
use crate::{log, systemd};
use rhapsody_conf::Found;
use rhapsody_node::{Input, Runner};
use rhapsody_protocol::Request;
use std::os::unix::net::UnixStream;
use std::sync::Arc;

/// Something that the event loop must handle.
pub enum LoopEvent {
    Link(LinkEvent),
    Witness(rhapsody_witness::client::Input),
    Signal(i32),
    Executor(ToNode),
    /// The connection to the executor with this number has ended.
    ExecutorGone {
        connection: u64,
    },
    /// A successor of the executor has completed the handshake.
    ExecutorBack {
        stream: UnixStream,
        greeting: Greeting,
    },
    /// There is a sign that this resource has changed its state; see [`crate::service_events`].
    ServiceEvent {
        resource: String,
        reason: String,
    },
    /// A request on the core socket.
    Request {
        requester: Requester,
        request: Request,
        slot: RequestSlot,
    },
    /// A change that has passed the check of the ACLs.
    Permitted {
        requester: Requester,
        request: Request,
    },
    /// A client of the core socket has disconnected.
    ClientGone {
        client: ClientId,
    },
    /// An event of a client of the permit socket, with the number of its connection.
    Permit(u64, permits::ClientEvent),
    /// The CIB was serialized for clients. `key` identifies its state.
    SnapshotWritten {
        key: CibKey,
        is_brief: bool,
        response: Arc<str>,
    },
    /// The write of the configuration with this sequence number has ended.
    Persisted {
        seq: u64,
        result: Result<(), String>,
        /// The [cause](rhapsody_event_log::disk_error::cause_of) of a failure.
        cause: Option<&'static str>,
    },
    /// The write of this version of corosync.conf has ended. `key` is the authkey that the file names.
    CorosyncConfStored {
        version: u64,
        result: Result<(), String>,
        key: anyhow::Result<Vec<u8>>,
    },
    /// A configuration that lost in a merge was saved under this file name.
    LoserSaved {
        name: String,
    },
    /// The scheduler's result for the request with this number.
    Scheduled {
        request: u64,
        transition: Result<Box<Runner>, String>,
    },
    /// The host names of corosync.conf were looked up. `generation` identifies the version of the file.
    Addresses {
        generation: u64,
        addresses: Resolved,
    },
    /// The discovered nodes, including this one.
    Found(Found),
    /// The authkey on this disk, read because a peer uses an unknown one. The links adopt it if it is that one.
    KeyOnDisk(Vec<u8>),
    /// The authkey on this disk, read periodically. It is never adopted, and only serves to warn if it differs from the
    /// one in use.
    KeyChecked(Vec<u8>),
    /// The settings of the corosync.conf on this disk, read periodically and after each change of the one in force.
    ConfOnDisk(Option<String>),
    /// The disks that sbd reads have changed.
    SbdDisks(Option<String>),
}

impl Shell {
    /// Dispatches an event. Like all handlers of the loop, it returns an exit code if this process must end.
    pub(super) fn handle_event(&mut self, event: LoopEvent) -> Option<i32> {
        match event {
            LoopEvent::Link(event) => self.handle_link_event(event),
            LoopEvent::Witness(input) => self.handle(Input::Witness(input)),
            LoopEvent::Signal(signal) => self.handle_signal(signal),
            LoopEvent::Executor(message) => self.handle_executor_message(message),
            LoopEvent::ExecutorGone { connection } => {
                self.executor.on_disconnected(connection);
                None
            }
            LoopEvent::ExecutorBack { stream, greeting } => self.handle_new_executor(stream, greeting),
            LoopEvent::ServiceEvent { resource, reason } => {
                self.handle(Input::ServiceEvent { resource, reason })
            }
            // The slot is bound to a name, so that it is held until the request has been handled.
            LoopEvent::Request { requester, request, slot: _slot } => self.handle_request(requester, request),
            LoopEvent::Permitted { requester, request } => self.forward_to_driver(requester, request),
            LoopEvent::ClientGone { client } => self.abandon_requests_of(client),
            LoopEvent::Permit(connection, event) => self.handle_permit_client(connection, event),
            LoopEvent::SnapshotWritten { key, is_brief, response } => {
                self.snapshots.on_written(self.driver.node(), key, is_brief, response);
                None
            }
            LoopEvent::Persisted { seq, result, cause } => {
                self.report_disk_error(cause);
                self.handle(Input::Persisted { seq, result })
            }
            LoopEvent::CorosyncConfStored { version, result, key } => {
                self.use_key_if_current(version, key);
                self.driver.on_corosync_conf_stored(now(), result);
                self.carry_out_effects()
            }
            LoopEvent::LoserSaved { name } => self.report_lost_configuration(name),
            LoopEvent::Scheduled { request, transition } => {
                self.handle(Input::Scheduled { request, transition })
            }
            LoopEvent::Addresses { generation, addresses } => {
                self.handle_addresses(generation, &addresses);
                self.carry_out_effects()
            }
            LoopEvent::Found(found) => self.handle_found(found),
            LoopEvent::KeyOnDisk(key) => {
                self.links.offer_secret(Secret::new(&key, self.setup.encrypted));
                None
            }
            LoopEvent::KeyChecked(key) => {
                self.notices.has_other_key_on_disk = key != self.setup.authkey;
                None
            }
            LoopEvent::ConfOnDisk(settings) => self.on_conf_on_disk(settings),
            LoopEvent::SbdDisks(disks) => self.report_sbd_disks(disks),
        }
    }

    fn handle_link_event(&mut self, event: LinkEvent) -> Option<i32> {
        match event {
            LinkEvent::Connectivity(connectivity) => return self.handle(Input::Connectivity(connectivity)),
            LinkEvent::Datagram { from, bytes } => return self.handle(Input::Datagram { from, bytes }),
            LinkEvent::UnknownKey => self.key_reader.read_again(),
            LinkEvent::NewKey(key) => self.on_new_key(key),
            LinkEvent::Duplicate(node) => log::error(format!(
                "two running machines claim to be node {node}; the one that was here first counts. \
                 Shut the copy down"
            )),
        }
        None
    }

    fn handle_signal(&mut self, signal: i32) -> Option<i32> {
        match signal {
            // Services are being killed and no unit can be stopped, so the other nodes must not wait for a clean
            // shutdown.
            libc::SIGTERM if systemd::is_gone() => {
                log::warning("this machine is being forced down: the node cannot leave in order");
                Some(EXIT_FAILURE)
            }
            libc::SIGTERM | libc::SIGINT => self.shut_down(),
            libc::SIGHUP => Some(self.restart("asked by SIGHUP")),
            _ => None,
        }
    }

    fn handle_executor_message(&mut self, message: ToNode) -> Option<i32> {
        match message {
            ToNode::Finished { id, result } => {
                self.on_run_finished(id, &result);
                self.carry_out_effects()
            }
            ToNode::Terminate => self.shut_down(),
            // It belongs to the handshake, which is over before messages reach the loop.
            ToNode::Hello { .. } => None,
        }
    }

    fn handle_new_executor(&mut self, stream: UnixStream, greeting: Greeting) -> Option<i32> {
        log::info("a new executor has adopted this node process");
        let operations = self.executor.on_reconnected(stream, greeting);
        self.handle_earlier_results(operations)
    }

    /// Handles the results that an executor had before this process was connected to it.
    pub(super) fn handle_earlier_results(&mut self, operations: Vec<KnownOperation>) -> Option<i32> {
        operations.into_iter().find_map(|operation| {
            self.on_run_finished(operation.id, &operation.result?);
            self.carry_out_effects()
        })
    }
}
