//! The witness's end: admits connections, and hands their messages to the [`cluster`] that they belong to.

mod client;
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
/// The enforced size limit of a request, which the longest valid node list stays below. The advertised limit is
/// [`message::BYTES_MAX`], because corosync-qdevice insists on that.
const REQUEST_BYTES_MAX: usize = 8192;
/// The protocol's codes for `ffsplit` and `lms`.
const KNOWN_ALGORITHMS: [u16; 2] = [1, 3];

/// Identifies a connection. The caller chooses it in [`Server::accept`].
pub type ConnectionId = u64;

/// Identifies a cluster. `authenticated` is part of it, so that clients without a certificate cannot change the state
/// of those with one.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct ClusterId {
    pub name: String,
    /// The cluster's clients use TLS, with a certificate for `name`.
    pub authenticated: bool,
}

/// The state that the witness persists for a cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Memory {
    /// The members of the partition that got the vote last.
    pub holders: BTreeSet<NodeId>,
    /// The heartbeat interval of the holders.
    pub heartbeat_ms: u64,
    /// The highest view number that a vote may have been valid for.
    pub views: u64,
    /// The change that a partition must have if its quorum depends on the vote.
    pub revision: Revision,
    /// The oldest version of corosync.conf that such a partition may have.
    pub config_version: u64,
}

/// An effect for the caller to carry out.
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
    /// Persists `memory`, which replaces the cluster's earlier state. Call [`Server::stored`] when it is on disk.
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
    /// The client is Rhapsody's, not corosync-qdevice.
    own_client: bool,
    /// Set at the end of the handshake.
    node: Option<NodeId>,
}

impl Server {
    /// A witness that persists its state, and resumes with the state that it had `stored`.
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

    /// Registers a new connection. With too many handshakes in progress, closes the oldest if it is slow, or else the
    /// new one.
    pub fn accept(&mut self, now: u64, id: ConnectionId, address: String) {
        if self.handshakes().count() >= HANDSHAKES_MAX {
            match self.handshakes().min().filter(|(since, _)| now >= since + SLOW_HANDSHAKE_MS) {
                Some((_, oldest_id)) => self.close(now, oldest_id, "too many connections"),
                None => return self.outputs.push(Output::Close(id)),
            }
        }
        self.connections.insert(id, Connection { address, accepted_at: now, ..Connection::default() });
    }

    /// Handles bytes from a connection, and closes it if they violate the protocol.
    pub fn receive(&mut self, now: u64, id: ConnectionId, bytes: &[u8]) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.decoder.push(bytes);
        while let Some(connection) = self.connections.get_mut(&id) {
            let result = match connection.decoder.next_message(REQUEST_BYTES_MAX) {
                Ok(Some(message)) => self.handle(now, id, &message),
                Ok(None) => return,
                Err(reason) => Err(reason),
            };
            if let Err(reason) = result {
                self.close(now, id, &reason);
            }
        }
    }

    /// Closes a connection. Call it also for one that the client has closed.
    pub fn close(&mut self, now: u64, id: ConnectionId, reason: &str) {
        let Some(connection) = self.connections.remove(&id) else { return };
        self.outputs.push(Output::Close(id));
        let Some(cluster_id) = connection.cluster else { return };
        let text = format!("cluster {:?}: {} is disconnected: {reason}", cluster_id.name, connection.address);
        self.outputs.push(Output::Log(text));
        if let Some((cluster, node)) = self.clusters.get_mut(&cluster_id).zip(connection.node) {
            cluster.leave(now, node, &mut self.outputs);
        }
    }

    /// Reports that the [`Output::Store`] with this number is on disk.
    pub fn stored(&mut self, now: u64, cluster: &ClusterId, number: u64) {
        if let Some(cluster) = self.clusters.get_mut(cluster) {
            cluster.handle_stored(now, number, &mut self.outputs);
        }
    }

    /// Reports whether the disk is writable. If this is called regularly, clients learn of a full or read-only disk
    /// before a write fails.
    pub fn set_disk_writable(&mut self, is_writable: bool) {
        self.clusters.values_mut().for_each(|cluster| cluster.disk.is_unwritable = !is_writable);
    }

    /// Advances the time: closes silent connections, and resumes elections that have waited for a timeout.
    pub fn tick(&mut self, now: u64) {
        let expired: Vec<_> = self.timeouts().filter(|(at, _)| now >= *at).collect();
        for (_, id) in expired {
            self.close(now, id, "it is silent");
        }
        self.clusters.values_mut().for_each(|cluster| cluster.tick(now, &mut self.outputs));
    }

    /// The time at which [`tick`](Self::tick) must next be called.
    pub fn deadline(&self) -> Option<u64> {
        self.timeouts().map(|(at, _)| at).chain(self.clusters.values().filter_map(Cluster::deadline)).min()
    }

    /// Removes and returns the pending outputs.
    pub fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    /// The connections that have not finished the handshake, each with the time at which it was accepted.
    fn handshakes(&self) -> impl Iterator<Item = (u64, ConnectionId)> {
        let pending = self.connections.iter().filter(|(_, connection)| connection.node.is_none());
        pending.map(|(id, connection)| (connection.accepted_at, *id))
    }

    /// Every connection, with the time at which it expires.
    fn timeouts(&self) -> impl Iterator<Item = (u64, ConnectionId)> {
        let clients = self.clusters.values().flat_map(|cluster| cluster.clients().values());
        let handshakes = self.handshakes().map(|(since, id)| (since + HANDSHAKE_TIMEOUT_MS, id));
        handshakes.chain(clients.map(|client| (client.expires(), client.connection)))
    }

    /// Handles one message. An error is the reason for closing the connection.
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
            (Some(cluster_id), None, Kind::StartTls) if !cluster_id.authenticated => {
                cluster_id.authenticated = true;
                self.outputs.push(Output::StartTls {
                    connection: id,
                    cluster: cluster_id.name.clone(),
                    received: connection.decoder.take_rest(),
                    own_client: connection.own_client,
                });
            }
            (Some(cluster_id), None, Kind::Init) => {
                let cluster_id = cluster_id.clone();
                self.reject_mixed_tls(now, &cluster_id)?;
                self.clusters.retain(|_, cluster| !cluster.is_unused());
                self.check_limits(&cluster_id)?;
                self.admit(now, id, &cluster_id, message)?;
            }
            (Some(cluster_id), Some(node), _) => {
                let cluster = self.clusters.get_mut(cluster_id).ok_or_else(unexpected)?;
                cluster.handle(now, node, message, &mut self.outputs).ok_or_else(unexpected)?;
            }
            _ => return Err(unexpected()),
        }
        Ok(())
    }

    /// Keeps the clients of one cluster name from differing in their use of TLS, which would give the cluster two
    /// votes. Those with a certificate prevail: a new client without one is rejected, and existing ones are closed.
    fn reject_mixed_tls(&mut self, now: u64, cluster_id: &ClusterId) -> Result<(), String> {
        const REASON: &str = "other nodes of this cluster use TLS";
        let rival_id = ClusterId { authenticated: !cluster_id.authenticated, ..cluster_id.clone() };
        let Some(rival) = self.clusters.get(&rival_id) else { return Ok(()) };
        let rival_connections: Vec<ConnectionId> =
            rival.clients().values().map(|client| client.connection).collect();
        if !cluster_id.authenticated && !rival_connections.is_empty() {
            return Err(REASON.to_owned());
        }
        for id in rival_connections {
            self.close(now, id, REASON);
        }
        Ok(())
    }

    /// Checks that there is room for one more client in this cluster.
    fn check_limits(&self, cluster_id: &ClusterId) -> Result<(), String> {
        let same_kind =
            || self.clusters.iter().filter(|(other, _)| other.authenticated == cluster_id.authenticated);
        let same_kind_clients: usize = same_kind().map(|(_, cluster)| cluster.clients().len()).sum();
        let all_clients = self.connections.len() - self.handshakes().count();
        if all_clients >= CLIENTS_MAX || (!cluster_id.authenticated && same_kind_clients >= CLIENTS_MAX / 2) {
            return Err("too many clients".to_owned());
        }
        if same_kind().count() >= CLUSTERS_MAX && !self.clusters.contains_key(cluster_id) {
            return Err("too many clusters".to_owned());
        }
        Ok(())
    }

    /// Replies to an `Init` message, and adds the client to its cluster.
    fn admit(
        &mut self,
        now: u64,
        id: ConnectionId,
        cluster_id: &ClusterId,
        init: &Message,
    ) -> Result<(), String> {
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(()) };
        let extended = self.is_persistent && init.knows(message::EXTENSION);
        let new_cluster = || Cluster::new(now, cluster_id.clone(), self.is_persistent.then(Memory::default));
        let cluster = self.clusters.entry(cluster_id.clone()).or_insert_with(new_cluster);
        let joined = cluster.join(now, id, init, extended);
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
        let node = joined.map_err(error::text)?;
        connection.node = Some(node);
        let text =
            format!("cluster {:?}: node {node} is connected from {}", cluster_id.name, connection.address);
        self.outputs.push(Output::Log(text));
        Ok(())
    }
}
