//! Runs the witness's own server and clients for one decision.

use crate::NodeId;
use rhapsody_witness::client::{self, Client, Identity};
use rhapsody_witness::server::{self, ClusterId, Memory, Server};
use rhapsody_witness::{Grant, Partition, Position, Settings, Tls};
use std::collections::BTreeMap;

const STEP_MS: u64 = 450;
/// Long enough for the reservation of a restarted server, and for the first lease of a connection.
const STEPS: u64 = 8;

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

/// The partition that gets the vote. `reports` has each running node's report to the witness.
pub fn vote(
    memory: &mut Memory,
    reports: &BTreeMap<NodeId, (Partition, Position)>,
) -> Option<(Partition, Grant)> {
    let cluster = ClusterId { name: "test".to_owned(), authenticated: false };
    let mut server = Server::new(0, [(cluster.clone(), memory.clone())]);
    let mut clients: BTreeMap<u64, (Client, u64)> = BTreeMap::new();
    for (node, (partition, position)) in reports {
        let mut client = Client::default();
        let identity =
            Identity { cluster: cluster.name.clone(), node: *node, nodes: [1, 2].into(), config_version: 1 };
        client.configure(Some(&settings()), identity);
        client.report(1, partition.clone(), *position);
        clients.insert(u64::from(*node), (client, 0));
    }
    for now in (0..STEPS).map(|step| 1 + step * STEP_MS) {
        server.tick(now);
        clients.values_mut().for_each(|(client, _)| client.tick(now));
        while exchange(now, &mut server, &mut clients, memory) {}
        let mut granted =
            clients.values().filter_map(|(client, _)| client.partition().cloned().zip(client.grant()));
        if let Some(vote) = granted.next() {
            assert!(granted.all(|other| other == vote), "two partitions have the vote");
            return Some(vote);
        }
    }
    None
}

/// Returns false if nothing was left to deliver. Each client is paired with its own number for its connection.
fn exchange(
    now: u64,
    server: &mut Server,
    clients: &mut BTreeMap<u64, (Client, u64)>,
    memory: &mut Memory,
) -> bool {
    let mut is_busy = false;
    for (id, (client, number)) in clients.iter_mut() {
        for output in client.take_outputs() {
            is_busy = true;
            match output {
                client::Output::Connect { connection, .. } => {
                    *number = connection;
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
                let (client, connection) = clients.get_mut(&id).unwrap();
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
