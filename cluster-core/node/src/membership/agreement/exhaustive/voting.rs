//! Runs the witness's own server and clients for one decision.

use crate::NodeId;
use rhapsody_witness::client::{self, Client, Identity};
use rhapsody_witness::server::{self, ClusterId, Memory, Server};
use rhapsody_witness::{Grant, Partition, Position, Settings, Tls};
use std::collections::BTreeMap;

/// The simulated clock starts at this time, and advances in steps of [`STEP_MS`].
const START_MS: u64 = 1;
const STEP_MS: u64 = 450;
/// Long enough for the reservation of a restarted server, and for the first lease of a connection.
const STEPS: u64 = 8;

/// One node's report to the witness.
pub struct Report {
    pub partition: Partition,
    pub position: Position,
}

/// The witness's vote, and the partition that has it.
#[derive(PartialEq)]
pub struct Vote {
    pub partition: Partition,
    pub grant: Grant,
}

/// A node's client of the witness.
struct Peer {
    client: Client,
    /// The client's own number for its connection. The server knows the connection by the node's id.
    connection: u64,
}

/// The `quorum.device` section of the checked cluster.
pub fn settings() -> Settings {
    Settings {
        host: "witness".to_owned(),
        tls: Tls::Off,
        votes: 1,
        keep_active: true,
        heartbeat_ms: 1000,
        lease_ms: 1250,
        connect_timeout_ms: 2000,
        ..Settings::default()
    }
}

/// Lets the witness decide on the running nodes' reports. `memory` is the witness's disk.
pub fn vote(memory: &mut Memory, reports: &BTreeMap<NodeId, Report>) -> Option<Vote> {
    let cluster = ClusterId { name: "test".to_owned(), authenticated: false };
    let mut server = Server::new(0, [(cluster.clone(), memory.clone())]);
    let mut peers: BTreeMap<u64, Peer> = BTreeMap::new();
    for (&node, report) in reports {
        let mut client = Client::default();
        let identity =
            Identity { cluster: cluster.name.clone(), node, nodes: [1, 2].into(), config_version: 1 };
        client.configure(Some(&settings()), identity);
        client.report(START_MS, report.partition.clone(), report.position);
        peers.insert(u64::from(node), Peer { client, connection: 0 });
    }
    for now in (0..STEPS).map(|step| START_MS + step * STEP_MS) {
        server.tick(now);
        peers.values_mut().for_each(|peer| peer.client.tick(now));
        while deliver(now, &mut server, &mut peers, memory) {}
        let mut votes = peers.values().filter_map(|peer| vote_of(&peer.client));
        if let Some(vote) = votes.next() {
            assert!(votes.all(|other| other == vote), "two partitions have the vote");
            return Some(vote);
        }
    }
    None
}

fn vote_of(client: &Client) -> Option<Vote> {
    Some(Vote { partition: client.partition()?.clone(), grant: client.grant()? })
}

/// Delivers the pending outputs of the clients and then of the server. Returns false if there were none.
fn deliver(now: u64, server: &mut Server, peers: &mut BTreeMap<u64, Peer>, memory: &mut Memory) -> bool {
    let mut is_busy = false;
    for (id, peer) in peers.iter_mut() {
        for output in peer.client.take_outputs() {
            is_busy = true;
            match output {
                client::Output::Connect { connection, .. } => {
                    peer.connection = connection;
                    server.accept(now, *id, String::new());
                }
                client::Output::Send(bytes) => server.receive(now, *id, &bytes),
                other => panic!("unexpected: {other:?}"),
            }
        }
    }
    for output in server.take_outputs() {
        is_busy = true;
        match output {
            server::Output::Send(id, bytes) => {
                let Peer { client, connection } = peers.get_mut(&id).unwrap();
                client.handle(now, client::Input::Received { connection: *connection, bytes });
            }
            server::Output::Store { cluster, number, memory: stored } => {
                *memory = stored;
                server.stored(now, &cluster, number);
            }
            server::Output::Log(_) => {}
            other => panic!("unexpected: {other:?}"),
        }
    }
    is_busy
}
