//! The witness's end: admits connections, and hands their messages to the [`cluster`] that they belong to.

mod cluster;
mod disk;
mod election;
mod status;

use crate::message::{self, Decoder, Kind, Message, error};
use crate::{NodeId, Revision, Tls};
use cluster::Cluster;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The limit of admitted clients. Those without a certificate may take half of it.
pub const CLIENTS_MAX: usize = 256;
/// The limit of connections that have not finished the handshake.
pub const HANDSHAKES_MAX: usize = 32;
/// The limit of clusters with certificates, and separately of those without.
const CLUSTERS_MAX: usize = 512;
const HANDSHAKE_TIMEOUT_MS: u64 = 10_000;
/// A handshake that has taken this long makes room for a new one.
const SLOW_HANDSHAKE_MS: u64 = 1000;
/// corosync-qdevice insists on being offered [`message::BYTES_MAX`], but the longest valid node list is shorter than this.
const REQUEST_BYTES_MAX: usize = 8192;
/// The protocol's codes for `ffsplit` and `lms`.
const KNOWN_ALGORITHMS: [u16; 2] = [1, 3];

pub type ConnectionId = u64;

/// Identifies a cluster. `authenticated` is part of it, so that clients without a certificate cannot change the state
/// of those with one.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClusterId {
    pub name: String,
    pub authenticated: bool,
}

/// The state that the witness persists for a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    /// The partition that got the vote last, and its heartbeat.
    pub holders: BTreeSet<NodeId>,
    pub heartbeat_ms: u64,
    /// The highest view number that a vote may have been valid for.
    pub views: u64,
    /// A partition needs this change, and this version of corosync.conf.
    pub revision: Revision,
    pub config_version: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    Send(ConnectionId, Vec<u8>),
    /// Starts TLS, after which the caller passes on data only if the client has a certificate for `cluster`. `received`
    /// has the first bytes of the handshake. `own_client` is true for Rhapsody's client, and false for
    /// corosync-qdevice.
    StartTls {
        connection: ConnectionId,
        cluster: String,
        received: Vec<u8>,
        own_client: bool,
    },
    Close(ConnectionId),
    /// Call [`Server::stored`] when this is on disk. It replaces earlier ones for the cluster.
    Store {
        cluster: ClusterId,
        number: u64,
        memory: Memory,
    },
    Log(String),
}

/// The witness's state machine. The caller passes in connections, bytes and the time, and carries out each [`Output`].
#[derive(Debug, Default)]
pub struct Server {
    /// The witness stores each cluster's [`Memory`], and offers the protocol extension.
    is_persistent: bool,
    connections: BTreeMap<ConnectionId, Connection>,
    clusters: BTreeMap<ClusterId, Cluster>,
    outputs: Vec<Output>,
}

#[derive(Debug, Default)]
struct Connection {
    address: String,
    decoder: Decoder,
    accepted_at: u64,
    /// Set by the client's hello.
    cluster: Option<ClusterId>,
    own_client: bool,
    /// Set at the end of the handshake.
    node: Option<NodeId>,
}

impl Server {
    pub fn new(now: u64, stored: impl IntoIterator<Item = (ClusterId, Memory)>) -> Server {
        let restore = |(id, memory): (ClusterId, Memory)| (id.clone(), Cluster::new(now, id, Some(memory)));
        Server {
            is_persistent: true,
            clusters: stored.into_iter().map(restore).collect(),
            ..Server::default()
        }
    }

    /// A witness that has only the plain protocol and stores nothing, like corosync-qnetd.
    pub fn without_memory() -> Server {
        Server::default()
    }

    pub fn accept(&mut self, now: u64, id: ConnectionId, address: String) {
        if self.handshakes().count() >= HANDSHAKES_MAX {
            match self.handshakes().min().filter(|(since, _)| now >= since + SLOW_HANDSHAKE_MS) {
                Some((_, oldest)) => self.close(now, oldest, "too many connections"),
                None => return self.outputs.push(Output::Close(id)),
            }
        }
        self.connections.insert(id, Connection { address, accepted_at: now, ..Connection::default() });
    }

    pub fn receive(&mut self, now: u64, id: ConnectionId, bytes: &[u8]) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.decoder.push(bytes);
        while let Some(connection) = self.connections.get_mut(&id) {
            let Some(message) = connection.decoder.next_message(REQUEST_BYTES_MAX).transpose() else {
                return;
            };
            if let Err(reason) = message.and_then(|message| self.handle(now, id, &message)) {
                self.close(now, id, &reason);
            }
        }
    }

    /// Closes a connection. Call it also for one that the client has closed.
    pub fn close(&mut self, now: u64, id: ConnectionId, reason: &str) {
        let Some(connection) = self.connections.remove(&id) else { return };
        self.outputs.push(Output::Close(id));
        let Some(cluster) = connection.cluster else { return };
        let text = format!("cluster {:?}: {} is disconnected: {reason}", cluster.name, connection.address);
        self.outputs.push(Output::Log(text));
        if let Some((cluster, node)) = self.clusters.get_mut(&cluster).zip(connection.node) {
            cluster.leave(now, node, &mut self.outputs);
        }
    }

    pub fn stored(&mut self, now: u64, cluster: &ClusterId, number: u64) {
        if let Some(cluster) = self.clusters.get_mut(cluster) {
            cluster.stored(now, number, &mut self.outputs);
        }
    }

    /// Call it regularly. Clients then learn of a full or read-only disk before a write fails.
    pub fn set_disk_writable(&mut self, is_writable: bool) {
        self.clusters.values_mut().for_each(|cluster| cluster.disk.is_unwritable = !is_writable);
    }

    pub fn tick(&mut self, now: u64) {
        for (_, id) in self.timeouts().filter(|(at, _)| now >= *at).collect::<Vec<_>>() {
            self.close(now, id, "it is silent");
        }
        self.clusters.values_mut().for_each(|cluster| cluster.tick(now, &mut self.outputs));
    }

    pub fn deadline(&self) -> Option<u64> {
        self.timeouts().map(|(at, _)| at).chain(self.clusters.values().filter_map(Cluster::deadline)).min()
    }

    pub fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    /// The connections that have not finished the handshake, each with the time at which it was accepted.
    fn handshakes(&self) -> impl Iterator<Item = (u64, ConnectionId)> {
        let open = self.connections.iter().filter(|(_, connection)| connection.node.is_none());
        open.map(|(id, connection)| (connection.accepted_at, *id))
    }

    /// Every connection, with the time at which it expires.
    fn timeouts(&self) -> impl Iterator<Item = (u64, ConnectionId)> {
        let clients = self.clusters.values().flat_map(|cluster| cluster.clients().values());
        let handshakes = self.handshakes().map(|(since, id)| (since + HANDSHAKE_TIMEOUT_MS, id));
        handshakes.chain(clients.map(|client| (client.expires(), client.connection)))
    }

    fn handle(&mut self, now: u64, id: ConnectionId, message: &Message) -> Result<(), String> {
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(()) };
        let unexpected = || format!("an unexpected or incomplete message ({:?})", message.kind);
        match (&mut connection.cluster, connection.node, message.kind) {
            (None, _, Kind::Hello) => {
                let name = message.cluster.clone().ok_or_else(unexpected)?;
                connection.cluster = Some(ClusterId { name, authenticated: false });
                connection.own_client = message.knows(message::EXTENSION);
                let reply = Message {
                    tls: Some(Tls::On),
                    wants_certificate: Some(true),
                    ..message.reply(Kind::HelloReply)
                };
                self.outputs.push(Output::Send(id, reply.encode()));
            }
            (Some(cluster), None, Kind::StartTls) if !cluster.authenticated => {
                cluster.authenticated = true;
                self.outputs.push(Output::StartTls {
                    connection: id,
                    cluster: cluster.name.clone(),
                    received: connection.decoder.take_rest(),
                    own_client: connection.own_client,
                });
            }
            (Some(cluster), None, Kind::Init) => {
                let cluster = cluster.clone();
                self.make_room(now, &cluster)?;
                return self.admit(now, id, cluster, message);
            }
            (Some(cluster), Some(node), _) => {
                let cluster = self.clusters.get_mut(cluster);
                cluster
                    .and_then(|cluster| cluster.handle(now, node, message, &mut self.outputs))
                    .ok_or_else(unexpected)?;
            }
            _ => return Err(unexpected()),
        }
        Ok(())
    }

    /// Checks the limits before a client joins the cluster `id`. If the client has a certificate, this disconnects
    /// clients of the same cluster name that have none.
    fn make_room(&mut self, now: u64, id: &ClusterId) -> Result<(), String> {
        // Otherwise a cluster whose nodes disagree about TLS would have two votes.
        const MIXED: &str = "other nodes of this cluster use TLS";
        let same_name = self.clusters.get(&ClusterId { authenticated: !id.authenticated, ..id.clone() });
        let rivals = same_name.into_iter().flat_map(|cluster| cluster.clients().values());
        for rival in rivals.map(|client| client.connection).collect::<Vec<_>>() {
            if !id.authenticated {
                return Err(MIXED.to_owned());
            }
            self.close(now, rival, MIXED);
        }
        self.clusters.retain(|_, cluster| !cluster.is_unused());
        let same_kind = || self.clusters.iter().filter(|(other, _)| other.authenticated == id.authenticated);
        let same_kind_clients: usize = same_kind().map(|(_, cluster)| cluster.clients().len()).sum();
        if self.connections.len() - self.handshakes().count() >= CLIENTS_MAX
            || (!id.authenticated && same_kind_clients >= CLIENTS_MAX / 2)
        {
            return Err("too many clients".to_owned());
        }
        if same_kind().count() >= CLUSTERS_MAX && !self.clusters.contains_key(id) {
            return Err("too many clusters".to_owned());
        }
        Ok(())
    }

    /// Replies to an `Init` message, and adds the client to its cluster.
    fn admit(&mut self, now: u64, id: ConnectionId, name: ClusterId, init: &Message) -> Result<(), String> {
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(()) };
        let extended = self.is_persistent && init.knows(message::EXTENSION);
        let new = || Cluster::new(now, name.clone(), self.is_persistent.then(Memory::default));
        let joined = self.clusters.entry(name.clone()).or_insert_with(new).join(now, id, init, extended);
        let reply = Message {
            error: Some(joined.err().unwrap_or(error::NONE)),
            known_messages: Some(message::known_messages()),
            known_options: Some(message::known_options(extended)),
            known_algorithms: Some(KNOWN_ALGORITHMS.to_vec()),
            request_bytes_max: Some(message::BYTES_MAX as u32),
            reply_bytes_max: Some(message::BYTES_MAX as u32),
            ..init.reply(Kind::InitReply)
        };
        self.outputs.push(Output::Send(id, reply.encode()));
        let node = *connection.node.insert(joined.map_err(error::text)?);
        let text = format!("cluster {:?}: node {node} is connected from {}", name.name, connection.address);
        self.outputs.push(Output::Log(text));
        Ok(())
    }
}
