//! Simulates a witness on a separate host, and the TCP connections to it.

use super::{Event, World};
use rhapsody_node::Input;
use rhapsody_witness::server::{self, ClusterId, Memory, Server};
use rhapsody_witness::{Algorithm, Settings, client};
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The interval at which TCP retransmits while the path is cut.
const RETRANSMIT_MS: u64 = 200;

/// The witness's server, its disk, the connections to it, and their faults.
#[derive(Default)]
pub struct Witness {
    /// `None` while it is down.
    server: Option<Server>,
    /// Increases at each stop, so that timers and writes of an earlier server are ignored.
    generation: u64,
    wake_at: Option<u64>,
    disk: BTreeMap<ClusterId, Memory>,
    disk_busy_until: u64,
    connections: BTreeMap<u64, Connection>,
    /// The number of connections so far, which is also the id of the latest.
    opened: u64,
    /// Machines that cannot reach it.
    pub cut: BTreeSet<usize>,
    pub delay_ms: u64,
    pub disk_ms: u64,
    /// Writes fail and are retried until this time.
    pub disk_full_until: u64,
    /// Machines whose heuristics fail.
    pub unhealthy: BTreeSet<usize>,
}

struct Connection {
    m: usize,
    process_id: u64,
    /// The client's number for the connection, until the client closes it.
    number: Option<u64>,
    /// The generation of the server that has accepted the connection.
    generation: Option<u64>,
    /// The segments in flight, in order, for each [`Direction`].
    segments: [VecDeque<Segment>; 2],
}

#[derive(Clone, Copy)]
enum Direction {
    ToServer,
    ToClient,
}

enum Segment {
    Open,
    Data(Vec<u8>),
    Close,
}

/// Quorum device settings with the defaults of corosync.conf.
pub fn device(algorithm: Algorithm, nodes: usize) -> Settings {
    Settings {
        host: "witness".to_owned(),
        votes: if algorithm == Algorithm::LastManStanding { nodes as u32 - 1 } else { 1 },
        algorithm,
        keep_active: true,
        heartbeat_ms: 1000,
        lease_ms: 1250,
        vote_wait_ms: 3000,
        connect_timeout_ms: 2000,
        ..Settings::default()
    }
}

impl World {
    pub fn start_witness(&mut self) {
        let witness = &mut self.witness;
        if witness.server.is_none() {
            let is_stateless = self.plan.witness_is_stateless;
            witness.server = Some(if is_stateless {
                Server::without_memory()
            } else {
                Server::new(self.now, witness.disk.clone())
            });
            self.serve(|_, _| {});
        }
    }

    /// Stops the witness. If only its process exits, its host closes the connections.
    pub fn stop_witness(&mut self, only_process: bool) {
        (self.witness.server, self.witness.wake_at) = (None, None);
        self.witness.generation += 1;
        for id in self.open_connections(|_| only_process) {
            self.transmit(id, Direction::ToClient, Segment::Close);
        }
    }

    /// Both ends of a machine's connection receive these bytes.
    pub fn garble_witness(&mut self, m: usize, bytes: &[u8]) {
        for id in self.open_connections(|connection| connection.m == m) {
            for direction in [Direction::ToClient, Direction::ToServer] {
                self.transmit(id, direction, Segment::Data(bytes.to_vec()));
            }
        }
    }

    fn open_connections(&self, is_selected: impl Fn(&Connection) -> bool) -> Vec<u64> {
        let connections = self.witness.connections.iter();
        connections
            .filter(|(_, connection)| connection.number.is_some() && is_selected(connection))
            .map(|(id, _)| *id)
            .collect()
    }

    pub(super) fn witness_output(&mut self, m: usize, output: client::Output) {
        let process_id = self.machines[m].process_id;
        let current = self.open_connections(|open| (open.m, open.process_id) == (m, process_id)).pop();
        match (output, current) {
            (client::Output::Connect { connection, .. }, _) => {
                self.witness.opened += 1;
                let opened = Connection {
                    m,
                    process_id,
                    number: Some(connection),
                    generation: None,
                    segments: Default::default(),
                };
                self.witness.connections.insert(self.witness.opened, opened);
                self.transmit(self.witness.opened, Direction::ToServer, Segment::Open);
            }
            (client::Output::Send(bytes), Some(id)) => {
                self.transmit(id, Direction::ToServer, Segment::Data(bytes))
            }
            (client::Output::Close, Some(id)) => {
                self.witness.connections.entry(id).and_modify(|connection| connection.number = None);
                self.transmit(id, Direction::ToServer, Segment::Close);
            }
            (client::Output::RunHeuristics { run, .. }, _) => {
                let input = client::Input::Heuristics { run, passed: !self.witness.unhealthy.contains(&m) };
                let duration_ms = self.rng.between(2, 200);
                self.after(duration_ms, Event::FromWitness { m, process_id, input });
            }
            _ => {}
        }
    }

    /// Closes a machine's connection, as the kernel does when the process exits.
    pub(super) fn close_witness_connection(&mut self, m: usize) {
        self.witness_output(m, client::Output::Close);
    }

    pub(super) fn witness_input(&mut self, m: usize, process_id: u64, input: client::Input) {
        if self.machines[m].process_id == process_id {
            self.drive(m, Input::Witness(input));
        }
    }

    fn transmit(&mut self, id: u64, direction: Direction, segment: Segment) {
        let Some(connection) = self.witness.connections.get_mut(&id) else { return };
        connection.segments[direction as usize].push_back(segment);
        let delay = 1 + self.rng.below(self.witness.delay_ms + 2);
        self.later(delay, move |world| world.deliver(id, direction));
    }

    fn deliver(&mut self, id: u64, direction: Direction) {
        let witness = &mut self.witness;
        let Some(connection) = witness.connections.get_mut(&id) else { return };
        let (m, process_id) = (connection.m, connection.process_id);
        if witness.cut.contains(&m) {
            return self.later(RETRANSMIT_MS, move |world| world.deliver(id, direction));
        }
        let Some(segment) = connection.segments[direction as usize].pop_front() else { return };
        match (direction, segment) {
            (Direction::ToClient, segment) => {
                let Some(connection) = connection.number else { return };
                let input = match segment {
                    Segment::Data(bytes) => client::Input::Received { connection, bytes },
                    _ => client::Input::Closed { connection, reason: "closed".to_owned() },
                };
                self.after(0, Event::FromWitness { m, process_id, input });
            }
            (_, Segment::Close) => {
                witness.connections.remove(&id);
                self.serve(|server, now| server.close(now, id, "closed"));
            }
            (_, Segment::Open) if witness.server.is_some() => {
                connection.generation = Some(witness.generation);
                self.serve(|server, now| server.accept(now, id, format!("n{}", m + 1)));
            }
            (_, Segment::Data(bytes)) if connection.generation == Some(witness.generation) => {
                self.serve(|server, now| server.receive(now, id, &bytes))
            }
            _ => self.transmit(id, Direction::ToClient, Segment::Close),
        }
    }

    /// Calls the server if it is running, and carries out its outputs.
    fn serve(&mut self, call: impl FnOnce(&mut Server, u64)) {
        let Some(server) = &mut self.witness.server else { return };
        call(server, self.now);
        let (outputs, deadline) = (server.take_outputs(), server.deadline());
        self.carry_out_for_witness(outputs, deadline);
    }

    fn carry_out_for_witness(&mut self, outputs: Vec<server::Output>, deadline: Option<u64>) {
        for output in outputs {
            match output {
                server::Output::Send(id, bytes) => {
                    self.transmit(id, Direction::ToClient, Segment::Data(bytes))
                }
                server::Output::Close(id) => self.transmit(id, Direction::ToClient, Segment::Close),
                server::Output::StartTls { .. } => {}
                server::Output::Log(text) => self.log.line(self.now, "witness", || text),
                server::Output::Store { cluster, number, memory } => {
                    let written_at = self.now.max(self.witness.disk_full_until)
                        + self.rng.between(1, 15)
                        + self.witness.disk_ms;
                    self.witness.disk_busy_until = written_at.max(self.witness.disk_busy_until + 1);
                    self.on_witness_at(self.witness.disk_busy_until, move |world| {
                        world.witness.disk.insert(cluster.clone(), memory);
                        world.serve(|server, now| server.stored(now, &cluster, number));
                    });
                }
            }
        }
        if let Some(at) = deadline.filter(|at| self.witness.wake_at.is_none_or(|planned| *at < planned)) {
            self.witness.wake_at = Some(at);
            self.on_witness_at(at, move |world| {
                if world.witness.wake_at.take_if(|planned| *planned == at).is_some() {
                    world.serve(Server::tick);
                }
            });
        }
    }

    fn on_witness_at(&mut self, at: u64, step: impl FnOnce(&mut World) + 'static) {
        let generation = self.witness.generation;
        self.later(at.saturating_sub(self.now), move |world| {
            if world.witness.generation == generation {
                step(world);
            }
        });
    }
}
