//! Looks at the processes of the programs that a diagnosis names. Apart from logs and their settings, it reads only `/proc`
//! and `/sys`.

use super::logs::{self, End, Log};
use crate::app::App;
use crate::local::cluster_files;
use rhapsody_inspect::certificates;
use rhapsody_inspect::diagnosis::disks::{self, Use};
use rhapsody_inspect::diagnosis::notes::{Notes, Step, Weight};
use rhapsody_inspect::diagnosis::running::{Running, Target, find, name_of};
use rhapsody_inspect::diagnosis::runs::FailedRun;
use rhapsody_inspect::diagnosis::sockets::{self, Listener, Queue, State};
use rhapsody_inspect::diagnosis::{configuration, limits};
use rhapsody_inspect::firewall::Firewall;
use rhapsody_inspect::network::{self, Protocol, Socket};
use rhapsody_inspect::processes::{self, Processes};
use rhapsody_inspect::reader::Reader;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

const CERTIFICATE_BYTES_MAX: u64 = 64 << 10;
/// A queue or a process must stand still for all samples to be blamed.
const SAMPLES: usize = 4;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);
/// A UDP socket above this port is usually that of a client.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Program {
    /// `None` if they cannot be known.
    pub listeners: Option<Vec<Listener>>,
    pub running_s: Option<i64>,
    pub uses: Vec<Use>,
    pub logs: Vec<Log>,
    pub failed_run: Option<FailedRun>,
    pub notes: Notes,
}

fn look(app: &App, targets: &[Target], avoided: &[String]) -> (String, Reader, Processes) {
    let reader = Reader::new(&disks::avoided(avoided, targets.iter().any(|target| target.follows_unknown)));
    let mut all = Processes::read();
    if let Some(root) = app.paths.root() {
        all.remove_other_hosts(root);
    }
    (cluster_files::own_name(app), reader, all)
}

/// The last `count` lines of each log of each target.
pub fn log_ends(
    app: &App,
    targets: &[Target],
    avoided: &[String],
    count: usize,
    age_max_s: i64,
) -> Vec<Vec<End>> {
    let (node, reader, all) = look(app, targets, avoided);
    let ends = |target| {
        let running = find(&all, &reader, target, &node);
        logs::ends(app, &reader, &running, &configuration::read(&reader, &running), count, age_max_s)
    };
    targets.iter().map(ends).collect()
}

pub fn inspect(app: &App, targets: &[Target], avoided: &[String]) -> Vec<Program> {
    let (node, reader, all) = look(app, targets, avoided);
    let running: Vec<Running> = targets.iter().map(|target| find(&all, &reader, target, &node)).collect();
    let runtime = tokio::runtime::Handle::current();
    let (sender, firewall) = std::sync::mpsc::channel();
    let _ = std::thread::Builder::new().spawn(move || {
        let _runtime = runtime.enter();
        let _ = sender.send(Firewall::read());
    });
    let (mut queues, mut states) = (Vec::new(), Vec::new());
    for index in 0..SAMPLES {
        std::thread::sleep(if index == 0 { Duration::ZERO } else { SAMPLE_INTERVAL });
        queues.push(sockets::states().unwrap_or_default());
        states.push(limits::sample(running.iter().flat_map(|it| &it.pids)));
    }
    let (sockets, firewall) = (network::sockets(), firewall.recv_timeout(Duration::from_secs(1)).ok());
    let describe = |running: &Running| {
        let mut program = Program::default();
        let (id, now_ms) = (&running.target.id, jiff::Timestamp::now().as_millisecond());
        program.running_s = running.began_ms.map(|began_ms| (now_ms - began_ms) / 1000);
        if !running.pids.is_empty() {
            add_listeners(&mut program, running, &sockets, &queues, firewall.as_ref());
            limits::examine(&mut program.notes, running, &states);
        } else if running.target.is_active {
            for step in [Step::Listener, Step::Room] {
                program.notes.add(step, Weight::Skipped, format!("no process of {id} was found on {node}"));
            }
        }
        let settings = configuration::read(&reader, running);
        if let Some(limit) = &settings.clients_max {
            limits::examine_clients(&mut program.notes, running, &sockets, limit);
        }
        for path in &settings.certificates {
            if expiry_s(&reader, path).is_some_and(|expiry_s| expiry_s < now_ms / 1000) {
                let text =
                    format!("the certificate {path} on {node}, which the settings of {id} name, has expired");
                program.notes.add(Step::Answer, Weight::Guess, text);
            }
        }
        program.uses = disks::uses(running, &settings.directories);
        (program.logs, program.failed_run) = logs::read(app, &reader, running, &settings);
        program
    };
    running.iter().map(describe).collect()
}

/// Some files of the kernel block a reader, or are consumed by it.
fn expiry_s(reader: &Reader, path: &str) -> Option<i64> {
    let entry = reader.entry(path).ok().filter(|entry| !disks::is_virtual(&entry.target))?;
    certificates::chain_expiry(&reader.head(&entry.target, CERTIFICATE_BYTES_MAX)?)
}

fn add_listeners(
    program: &mut Program,
    running: &Running,
    all: &[Socket],
    queues: &[BTreeMap<u64, State>],
    firewall: Option<&Firewall>,
) {
    let (id, node, own_network) =
        (&running.target.id, running.node, processes::link(std::process::id(), "ns/net"));
    let inodes: BTreeSet<u64> = running.pids.iter().flat_map(|pid| processes::sockets(*pid)).collect();
    let own = all.iter().filter(|socket| socket.peer.is_none() && inodes.contains(&socket.inode));
    let describe = |socket: &Socket| {
        let samples: Option<Vec<&State>> = queues.iter().map(|states| states.get(&socket.inode)).collect();
        let samples = samples.unwrap_or_default();
        Listener {
            address: socket.local,
            is_tcp: socket.protocol == Protocol::Tcp,
            is_v6_only: samples.iter().any(|state| state.is_v6_only),
            is_closed: firewall.is_some_and(|firewall| firewall.closes(socket.protocol, socket.local.port())),
            queue: samples.first().map(|first| Queue {
                samples: samples.iter().map(|state| state.waiting).collect(),
                limit: first.limit,
            }),
        }
    };
    let mut listeners: Vec<Listener> = own.map(describe).collect();
    // PostgreSQL before version 15 talks to itself over UDP.
    listeners.retain(|it| it.is_tcp || it.address.port() < FIRST_EPHEMERAL_PORT);
    listeners.sort_by_key(|it| (it.address.port(), it.address.ip()));
    let mut skip = |text: String| program.notes.add(Step::Listener, Weight::Skipped, text);
    let is_apart = |pid: &u32| processes::link(*pid, "ns/net").is_some_and(|it| Some(it) != own_network);
    let is_container_client = |pid: &u32| ["docker", "podman", "conmon"].contains(&name_of(*pid).as_str());
    if listeners.is_empty() && running.pids.iter().any(|pid| is_apart(pid) || is_container_client(pid)) {
        return skip(format!(
            "the sockets of {id} on {node}, which are in a container or a network namespace"
        ));
    }
    if listeners.iter().any(|it| it.is_tcp && it.queue.is_none()) {
        skip(format!("the queues of {id}, which the kernel of {node} does not tell"));
    }
    if firewall.is_none() {
        skip(format!("the firewall of {node}, because nft takes too long"));
    }
    program.listeners = Some(listeners);
}
