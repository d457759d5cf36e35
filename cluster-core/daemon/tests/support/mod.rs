//! A cluster of real cores on 127.77.C.N: each test has its own C.

#![allow(dead_code)]

use rhapsody_cib::Cib;
use rhapsody_client::{Client, ClientError, Events};
use rhapsody_protocol::{ConfigVersion, Event, Request, Response};
use rustix::process::{Pid, Signal, kill_process};
use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

const TIMEOUT: Duration = Duration::from_secs(30);
/// Corosync's default, with which a stall of a busy machine loses no node.
pub const TOKEN_MS: u64 = 3000;
/// For tests that wait for a lost node.
pub const LOSS_TOKEN_MS: u64 = 1000;

pub struct Cluster {
    directory: TempDir,
    number: u8,
    cores: Vec<Option<Child>>,
}

impl Cluster {
    pub fn new(number: u8, nodes: usize, token_ms: u64) -> Cluster {
        let directory = TempDir::new().unwrap();
        let cluster = Cluster { directory, number, cores: (0..=nodes).map(|_| None).collect() };
        let entries: String = (1..=nodes)
            .map(|n| {
                let address = cluster.address(n);
                format!("    node {{\n        ring0_addr: {address}\n        name: n{n}\n        nodeid: {n}\n    }}\n")
            })
            .collect();
        let two = if nodes == 2 { "    two_node: 1\n    wait_for_all: 0\n" } else { "" };
        let conf = format!(
            "totem {{\n    version: 2\n    cluster_name: c{number}\n    transport: knet\n    token: {token_ms}\n    \
             consensus: 30\n    token_coefficient: 0\n    crypto_cipher: aes256\n    crypto_hash: sha256\n    interface {{\n        \
             linknumber: 0\n        mcastport: {}\n    }}\n}}\nnodelist {{\n{entries}}}\nquorum {{\n    \
             provider: corosync_votequorum\n{two}}}\n",
            cluster.port()
        );
        for n in 1..=nodes {
            let etc = cluster.root(n).join("etc/corosync");
            fs::create_dir_all(&etc).unwrap();
            fs::write(etc.join("corosync.conf"), &conf).unwrap();
            fs::write(etc.join("authkey"), [number; 128]).unwrap();
        }
        cluster
    }

    pub fn address(&self, node: usize) -> String {
        format!("127.77.{}.{node}", self.number)
    }

    pub fn port(&self) -> u16 {
        15405
    }

    pub fn root(&self, node: usize) -> PathBuf {
        self.directory.path().join(format!("n{node}"))
    }

    /// Starts the node's core.
    pub fn start(&mut self, node: usize) {
        self.start_under(node, &[]);
    }

    /// Starts the node's core through another command, which must exec it.
    pub fn start_under(&mut self, node: usize, before: &[&str]) {
        let log = fs::OpenOptions::new().create(true).append(true).open(self.root(node).join("out")).unwrap();
        let words: Vec<&str> = before.iter().copied().chain([env!("CARGO_BIN_EXE_rhapsody-core")]).collect();
        let core = Command::new(words[0])
            .args(&words[1..])
            .args(["--node-name", &format!("n{node}")])
            .env("RHAPSODY_ROOT", self.root(node))
            .env_remove("RUST_BACKTRACE")
            .stdin(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        self.cores[node] = Some(core);
    }

    /// Simulates a power cut: kills all processes of the node, and deletes its /run.
    pub fn crash(&mut self, node: usize) {
        // Kills them all at once, and repeats that for any process that was started meanwhile.
        let root = format!("RHAPSODY_ROOT={}\0", self.root(node).display());
        for _ in 0..100 {
            let processes = processes_with(&root);
            if processes.is_empty() {
                break;
            }
            // Stopped first: a survivor would start a successor, whose environment is unreadable during its exec.
            for signal in [Signal::STOP, Signal::KILL] {
                processes.iter().for_each(|pid| send(signal, pid));
            }
            // A dying process loses its environment before it frees its port and its locks.
            until(|| processes.iter().all(|pid| has_ended(pid)).then_some(()));
        }
        if let Some(mut core) = self.cores[node].take() {
            let _ = core.kill();
            let _ = core.wait();
        }
        let _ = fs::remove_dir_all(self.root(node).join("run"));
    }

    pub fn process(&self, node: usize, file: &str) -> Option<u32> {
        let text = fs::read_to_string(self.root(node).join("run/rhapsody").join(file)).ok()?;
        let pid: u32 = text.split(' ').next()?.parse().ok()?;
        let alive = fs::read_to_string(format!("/proc/{pid}/cmdline")).ok()?.contains("rhapsody-core");
        alive.then_some(pid)
    }

    pub fn try_client(&self, node: usize) -> Option<Client> {
        Client::connect_to(&self.root(node).join("run/rhapsody/core.sock"), "test").ok()
    }

    pub fn client(&self, node: usize) -> Client {
        until(|| self.try_client(node))
    }

    pub fn try_request(&self, node: usize, request: Request) -> Result<Response, ClientError> {
        Client::connect_to(&self.root(node).join("run/rhapsody/core.sock"), "test")?.request(request)
    }

    pub fn cib(&self, node: usize) -> Cib {
        match self.request_ok(node, Request::Snapshot) {
            Response::Snapshot { cib } => Cib::parse(&cib).unwrap(),
            other => panic!("{other:?}"),
        }
    }

    /// Changes the configuration as pcsd does, with a patch against the current CIB.
    pub fn change(&self, node: usize, edit: impl Fn(&mut Cib)) -> Result<Response, ClientError> {
        let old = self.cib(node);
        let mut new = old.clone();
        edit(&mut new);
        let patch = rhapsody_cib::patch::diff(&old, &new).expect("a change");
        let version = old.version();
        let base = ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch };
        let (user, groups) = (Some("test".to_owned()), Vec::new());
        self.try_request(node, Request::Apply { patch, base, force: false, user, groups })
    }

    /// Sets a cluster property.
    pub fn set_property(&self, node: usize, name: &str, value: &str) -> Result<Response, ClientError> {
        // The DC first fills in an empty configuration.
        until(|| self.cib(node).property("cluster-name").map(|_| ()));
        self.change(node, |cib| {
            let section = cib.crm_config_mut();
            let set = cib.child(section, "cluster_property_set").unwrap();
            let id = format!("cib-bootstrap-options-{name}");
            let pair = cib.by_id(&id).unwrap_or_else(|| cib.append(set, "nvpair"));
            for (attribute, value) in [("id", id.as_str()), ("name", name), ("value", value)] {
                cib.set_attr(pair, attribute, value);
            }
        })
    }

    pub fn request_ok(&self, node: usize, request: Request) -> Response {
        self.client(node).request(request).unwrap()
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in 1..self.cores.len() {
            if std::thread::panicking() {
                let out = fs::read_to_string(self.root(node).join("out")).unwrap_or_default();
                let journal = fs::read_to_string(self.root(node).join("var/log/rhapsody/journal.jsonl"));
                eprintln!("--- n{node}\n{out}{}", journal.unwrap_or_default());
            }
            self.crash(node);
        }
    }
}

/// Living processes whose environment contains this.
fn processes_with(variable: &str) -> Vec<String> {
    let pids =
        fs::read_dir("/proc").unwrap().flatten().filter_map(|entry| entry.file_name().into_string().ok());
    let matches = |pid: &String| {
        let environ = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        pid.bytes().all(|byte| byte.is_ascii_digit())
            && environ.windows(variable.len()).any(|part| part == variable.as_bytes())
    };
    pids.filter(matches).collect()
}

/// Whether no thread of the process is left, except as a zombie.
fn has_ended(pid: &str) -> bool {
    let mut threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    threads.all(|thread| {
        fs::read_to_string(thread.path().join("status")).map_or(true, |status| status.contains("State:\tZ"))
    })
}

pub fn kill_hard(pid: Option<u32>) {
    send(Signal::KILL, pid.expect("a process to kill"));
}

/// The process may have ended already.
pub fn send(signal: Signal, pid: impl ToString) {
    let pid = Pid::from_raw(pid.to_string().parse().unwrap()).unwrap();
    let _ = kill_process(pid, signal);
}

#[track_caller]
pub fn until<T>(check: impl FnMut() -> Option<T>) -> T {
    rhapsody_test_support::Wait::new(TIMEOUT, 5).until_some(check)
}

/// The next event with this code.
pub fn event(events: &mut Events, code: &str) -> Event {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        assert!(Instant::now() < deadline, "no event {code}");
        if let Some(event) = events.next(Duration::from_secs(1)).unwrap()
            && event.code == code
        {
            return event;
        }
    }
}
