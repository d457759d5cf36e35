//! Simulates a witness on a separate host, and the TCP connections to it.

use super::{Event, Stream, World};
use crate::machine::node_name;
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
    /// The earliest timer of the server that is scheduled.
    wake_at: Option<u64>,
    disk: BTreeMap<ClusterId, Memory>,
    /// When the last write ends. Writes end in order.
    disk_busy_until: u64,
    connections: BTreeMap<u64, Connection>,
    /// The number of connections so far, which is also the id of the latest.
    opened: u64,
    /// Machines that cannot reach it.
    pub cut: BTreeSet<usize>,
    /// The most that a fault adds to the delay of a segment.
    pub delay_ms: u64,
    /// The time that a fault adds to each write.
    pub disk_ms: u64,
    /// Writes fail and are retried until this time.
    pub disk_full_until: u64,
    /// Machines whose heuristics fail.
    pub unhealthy: BTreeSet<usize>,
}

/// A TCP connection from a node process to the witness.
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
    /// Starts the server unless it is running.
    pub fn start_witness(&mut self) {
        let witness = &mut self.witness;
        if witness.server.is_none() {
            witness.server = Some(if self.plan.witness_is_stateless {
                Server::without_memory()
            } else {
                Server::new(self.now, witness.disk.clone())
            });
            self.carry_out_server_outputs();
        }
    }

    /// Stops the witness. If only its process exits, its host closes the connections.
    pub fn stop_witness(&mut self, only_process: bool) {
        self.witness.server = None;
        self.witness.wake_at = None;
        self.witness.generation += 1;
        if only_process {
            for id in self.open_connections(|_| true) {
                self.transmit(id, Direction::ToClient, Segment::Close);
            }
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

    /// The ids of the selected connections that their clients have not closed.
    fn open_connections(&self, is_selected: impl Fn(&Connection) -> bool) -> Vec<u64> {
        let connections = self.witness.connections.iter();
        connections
            .filter(|(_, connection)| connection.number.is_some() && is_selected(connection))
            .map(|(id, _)| *id)
            .collect()
    }

    /// Carries out an output of the witness client in the node on machine `m`.
    pub(super) fn witness_output(&mut self, m: usize, output: client::Output) {
        let process_id = self.machines[m].process_id;
        let current = self.open_connections(|open| (open.m, open.process_id) == (m, process_id)).pop();
        match (output, current) {
            (client::Output::Connect { connection, .. }, _) => self.connect_to_witness(m, connection),
            (client::Output::Send(bytes), Some(id)) => {
                self.transmit(id, Direction::ToServer, Segment::Data(bytes))
            }
            (client::Output::Close, Some(id)) => {
                self.witness.connections.entry(id).and_modify(|connection| connection.number = None);
                self.transmit(id, Direction::ToServer, Segment::Close);
            }
            (client::Output::RunHeuristics { run, .. }, _) => {
                let input = client::Input::Heuristics { run, passed: !self.witness.unhealthy.contains(&m) };
                let duration_ms = self.draws(Stream::Witness).between(2, 200);
                self.after(duration_ms, Event::FromWitness { m, process_id, input });
            }
            // There is no open connection, or the output is about TLS, which is not simulated.
            _ => {}
        }
    }

    /// Opens a connection that the client knows by this `number`.
    fn connect_to_witness(&mut self, m: usize, number: u64) {
        self.witness.opened += 1;
        let id = self.witness.opened;
        let connection = Connection {
            m,
            process_id: self.machines[m].process_id,
            number: Some(number),
            generation: None,
            segments: Default::default(),
        };
        self.witness.connections.insert(id, connection);
        self.transmit(id, Direction::ToServer, Segment::Open);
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

    /// Sends a segment, which takes a millisecond or two unless a fault delays it.
    fn transmit(&mut self, id: u64, direction: Direction, segment: Segment) {
        let Some(connection) = self.witness.connections.get_mut(&id) else { return };
        connection.segments[direction as usize].push_back(segment);
        let delay_limit_ms = self.witness.delay_ms + 2;
        let delay = 1 + self.draws(Stream::Witness).below(delay_limit_ms);
        self.later(delay, move |world| world.deliver(id, direction));
    }

    /// Delivers the oldest segment in this direction, as soon as the path is not cut.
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
            (Direction::ToServer, Segment::Close) => {
                witness.connections.remove(&id);
                self.call_server(|server, now| server.close(now, id, "closed"));
            }
            (Direction::ToServer, Segment::Open) if witness.server.is_some() => {
                connection.generation = Some(witness.generation);
                self.call_server(|server, now| server.accept(now, id, node_name(m)));
            }
            (Direction::ToServer, Segment::Data(bytes))
                if connection.generation == Some(witness.generation) =>
            {
                self.call_server(|server, now| server.receive(now, id, &bytes))
            }
            // The server is down, or has restarted since it accepted the connection.
            _ => self.transmit(id, Direction::ToClient, Segment::Close),
        }
    }

    /// Calls the server with the current time if it is running, and carries out its outputs.
    fn call_server(&mut self, call: impl FnOnce(&mut Server, u64)) {
        let Some(server) = &mut self.witness.server else { return };
        call(server, self.now);
        self.carry_out_server_outputs();
    }

    fn carry_out_server_outputs(&mut self) {
        let Some(server) = &mut self.witness.server else { return };
        let (outputs, deadline) = (server.take_outputs(), server.deadline());
        for output in outputs {
            match output {
                server::Output::Send(id, bytes) => {
                    self.transmit(id, Direction::ToClient, Segment::Data(bytes))
                }
                server::Output::Close(id) => self.transmit(id, Direction::ToClient, Segment::Close),
                // TLS is not simulated.
                server::Output::StartTls { .. } => {}
                server::Output::Log(text) => self.log.line(self.now, "witness", || text),
                server::Output::Store { cluster, number, memory } => {
                    let written_at = self.queue_witness_write();
                    self.at_time_in_server(written_at, move |world| {
                        world.witness.disk.insert(cluster.clone(), memory);
                        world.call_server(|server, now| server.stored(now, &cluster, number));
                    });
                }
            }
        }
        if let Some(deadline) = deadline {
            self.schedule_server_tick(deadline);
        }
    }

    /// Occupies the witness's disk with one more write, and returns when that ends.
    fn queue_witness_write(&mut self) -> u64 {
        let write_ms = self.draws(Stream::Witness).between(1, 15);
        let witness = &mut self.witness;
        let ends_at = self.now.max(witness.disk_full_until) + write_ms + witness.disk_ms;
        witness.disk_busy_until = ends_at.max(witness.disk_busy_until + 1);
        witness.disk_busy_until
    }

    /// Runs the server's timers at this time, unless an earlier tick is scheduled.
    fn schedule_server_tick(&mut self, at: u64) {
        if self.witness.wake_at.is_some_and(|scheduled| scheduled <= at) {
            return;
        }
        self.witness.wake_at = Some(at);
        self.at_time_in_server(at, move |world| {
            if world.witness.wake_at.take_if(|scheduled| *scheduled == at).is_some() {
                world.call_server(Server::tick);
            }
        });
    }

    /// Runs a closure at this time, unless the server has been stopped by then.
    fn at_time_in_server(&mut self, at: u64, step: impl FnOnce(&mut World) + 'static) {
        let generation = self.witness.generation;
        self.later(at.saturating_sub(self.now), move |world| {
            if world.witness.generation == generation {
                step(world);
            }
        });
    }
}
