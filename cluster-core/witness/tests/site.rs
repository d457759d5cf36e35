//! A test fixture: clients and a server, joined by connections without delay.

use rhapsody_witness::client::{self, Answer, Client, Identity};
use rhapsody_witness::server::{self, ClusterId, Memory, Server};
use rhapsody_witness::{Need, NodeId, Partition, Position, Revision, Settings};
use std::collections::{BTreeMap, BTreeSet};

pub const LEASE_MS: u64 = 1250;
pub const FIRST: Revision = Revision { made_in: (1, 1), version: (0, 1), digest: 1 };

pub fn settings() -> Settings {
    Settings {
        heartbeat_ms: 1000,
        lease_ms: LEASE_MS,
        connect_timeout_ms: 2000,
        keep_active: true,
        ..Settings::default()
    }
}

/// Changes bytes on their way.
pub type Mangle = Box<dyn FnMut(&mut Vec<u8>)>;

#[derive(Default)]
pub struct Site {
    pub now: u64,
    pub server: Server,
    pub clients: BTreeMap<NodeId, Client>,
    pub cut: BTreeSet<NodeId>,
    pub unhealthy: BTreeSet<NodeId>,
    pub disk: BTreeMap<ClusterId, Memory>,
    pub disk_hangs: bool,
    pub mangle: Option<Mangle>,
    connections: BTreeMap<NodeId, u64>,
    views: u64,
}

impl Site {
    /// Builds a whole cluster, and runs until it has the vote.
    pub fn new(server: Server, nodes: NodeId, settings: &Settings) -> Site {
        let mut site = Site { server, ..Site::default() };
        let all: Vec<NodeId> = (1..=nodes).collect();
        site.add_cluster("site", &all, settings);
        site.run(2000);
        assert_eq!(site.holders(), all);
        site
    }

    pub fn add_cluster(&mut self, name: &str, nodes: &[NodeId], settings: &Settings) {
        for &node in nodes {
            let identity =
                Identity { cluster: name.to_owned(), node, nodes: nodes.to_vec(), config_version: 1 };
            self.client(node).configure(Some(settings), identity);
        }
        self.form(nodes, Need::Redundant);
    }

    pub fn client(&mut self, node: NodeId) -> &mut Client {
        self.clients.entry(node).or_default()
    }

    /// Forms a partition whose members have the [`FIRST`] configuration.
    pub fn form(&mut self, members: &[NodeId], need: Need) {
        self.views += 1;
        let partition =
            Partition { ring: (self.views, members[0]), members: members.iter().copied().collect(), need };
        let now = self.now;
        for node in members {
            self.client(*node).report(
                now,
                partition.clone(),
                Position { since: FIRST.made_in, revision: FIRST },
            );
        }
    }

    pub fn split(&mut self, parts: &[&[NodeId]]) {
        parts.iter().for_each(|part| self.form(part, Need::Decisive));
        self.run(50);
    }

    pub fn holders(&self) -> Vec<NodeId> {
        self.clients
            .iter()
            .filter(|(_, client)| matches!(client.answer(), Answer::Granted(_)))
            .map(|(id, _)| *id)
            .collect()
    }

    /// Restarts the witness. Only the clients that can reach it notice at once.
    pub fn replace_server(&mut self, server: Server) {
        self.server = server;
        for (node, connection) in self.connections.clone() {
            self.deliver(node, client::Input::Closed { connection, reason: "reset".to_owned() });
        }
    }

    pub fn run(&mut self, ms: u64) {
        for _ in 0..ms / 10 {
            self.now += 10;
            for node in self.clients.keys().copied().collect::<Vec<_>>() {
                self.step_client(node);
            }
            self.step_server();
        }
    }

    fn deliver(&mut self, node: NodeId, input: client::Input) {
        let now = self.now;
        if !self.cut.contains(&node) {
            self.client(node).handle(now, input);
        }
    }

    fn step_client(&mut self, node: NodeId) {
        let now = self.now;
        self.client(node).tick(now);
        for output in self.client(node).take_outputs() {
            if let client::Output::Connect { connection, .. } = output {
                self.connections.insert(node, connection);
            }
            // The server's connection id has the client's connection number above the node id.
            let id = self.connections[&node] << 32 | u64::from(node);
            match output {
                _ if self.cut.contains(&node) => {}
                client::Output::Connect { .. } => self.server.accept(now, id, format!("n{node}")),
                client::Output::Send(mut bytes) => {
                    self.mangle.iter_mut().for_each(|mangle| mangle(&mut bytes));
                    self.server.receive(now, id, &bytes);
                }
                client::Output::Close => self.server.close(now, id, "closed"),
                client::Output::StartTls => {}
                client::Output::RunHeuristics { run, .. } => self.deliver(
                    node,
                    client::Input::Heuristics { run, passed: !self.unhealthy.contains(&node) },
                ),
            }
        }
    }

    fn step_server(&mut self) {
        self.server.tick(self.now);
        for output in self.server.take_outputs() {
            match output {
                server::Output::Send(id, mut bytes) => {
                    self.mangle.iter_mut().for_each(|mangle| mangle(&mut bytes));
                    self.deliver(id as NodeId, client::Input::Received { connection: id >> 32, bytes });
                }
                server::Output::Close(id) => self.deliver(
                    id as NodeId,
                    client::Input::Closed { connection: id >> 32, reason: "closed".to_owned() },
                ),
                server::Output::Store { cluster, number, memory } if !self.disk_hangs => {
                    self.server.stored(self.now, &cluster, number);
                    self.disk.insert(cluster, memory);
                }
                _ => {}
            }
        }
    }
}
