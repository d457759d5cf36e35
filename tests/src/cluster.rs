//! A lab of nodes, and a cluster that is set up on it with an operator's commands. `shell` has the methods that run
//! commands on the nodes.

mod output;
mod shell;

pub use output::Output;

use crate::{View, bin_dir, until};
use rustix::fs::{FlockOperation, flock};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// How long `started_elsewhere` waits.
const START_TIMEOUT_S: u64 = 30;

/// A running lab, which is removed on drop.
pub struct Cluster {
    /// The `rhapsody` that runs the lab.
    program: PathBuf,
    /// The name of the lab, not that of the cluster.
    name: String,
    nodes: Vec<String>,
    /// The value of `RHAPSODY_LAB_KIND`. It is always set, because most tests would change the machine's own files in
    /// a lab of plain processes.
    kind: &'static str,
    /// Keeps a second test run from replacing a lab of this name.
    _lock: File,
}

impl Cluster {
    /// Boots `count` nodes (n1, n2, ...) with pcsd running and nothing set up.
    pub fn boot(name: &str, count: usize) -> Cluster {
        Cluster::boot_with(name, count, &[])
    }

    /// Like `boot`, with further options of `lab up`.
    pub fn boot_with(name: &str, count: usize, options: &[&str]) -> Cluster {
        Cluster::boot_from(&bin_dir().join("rhapsody"), name, count, options)
    }

    /// Like `boot_with`, for a test that waits for a lost node. It gets a `token` timeout of one second, with which a
    /// stall of the machine can lose a node too.
    pub fn boot_for_loss(name: &str, count: usize, options: &[&str]) -> Cluster {
        Cluster::boot_with(name, count, &[options, &["--token", "1000"]].concat())
    }

    /// Like `boot_with`, with another `rhapsody` and the daemons in its directory.
    pub fn boot_from(program: &Path, name: &str, count: usize, options: &[&str]) -> Cluster {
        Cluster::boot_as("namespaces", program, name, count, options)
    }

    /// Like `boot_with`, in a lab of plain processes, which needs no privilege. Its nodes share the machine's network,
    /// and only relative paths are their own. Their addresses are those of `lab list`, not those of `address`.
    pub fn boot_plain(name: &str, count: usize, options: &[&str]) -> Cluster {
        // Each user has a lock file of this name.
        let name = format!("{name}-{}", rustix::process::geteuid().as_raw());
        Cluster::boot_as("processes", &bin_dir().join("rhapsody"), &name, count, options)
    }

    fn boot_as(kind: &'static str, program: &Path, name: &str, count: usize, options: &[&str]) -> Cluster {
        let name = format!("t-{name}");
        let lock = lock_lab(&name);
        let cluster = Cluster {
            program: program.to_owned(),
            name,
            nodes: (1..=count).map(|n| format!("n{n}")).collect(),
            kind,
            _lock: lock,
        };
        // Remove any lab that an interrupted run has left.
        cluster.lab(&["down"]);
        let nodes = count.to_string();
        let mut words = vec!["up", "--nodes", &nodes];
        words.extend(options);
        let up = cluster.lab(&words);
        assert_eq!(up.code, 0, "lab up: {}", up.all());
        cluster
    }

    /// Boots nodes, and sets up and starts a cluster on them. Fencing stays enabled, as by default.
    pub fn start(name: &str, count: usize, setup_options: &[&str]) -> Cluster {
        let cluster = Cluster::boot(name, count);
        cluster.authenticate();
        cluster.set_up("linuxha", setup_options);
        cluster.ok("n1", "rhapsody cluster start --all --wait=60");
        cluster
    }

    /// The names of the nodes, without the client.
    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }

    /// The nodes as arguments of `host auth` and `cluster setup`: `n1 addr=10.77.0.11 n2 addr=...`.
    pub fn hosts(&self) -> String {
        let words: Vec<String> =
            self.nodes.iter().map(|node| format!("{node} addr={}", self.address(node))).collect();
        words.join(" ")
    }

    /// Returns the address of a node. Valid for n1 to n9.
    pub fn address(&self, node: &str) -> String {
        format!("10.77.0.1{}", node.trim_start_matches('n'))
    }

    /// Authenticates n1 to all nodes, with the lab's password.
    pub fn authenticate(&self) {
        self.ok("n1", &format!("rhapsody host auth {} -u hacluster -p rhapsody", self.hosts()));
    }

    /// Runs `cluster setup`. The embedded engine gets the shortest `consensus` that Corosync accepts, so that a test
    /// waits only `token` for each lost node.
    pub fn set_up(&self, cluster_name: &str, options: &[&str]) {
        let options = with_short_consensus(options.join(" "));
        self.ok("n1", &format!("rhapsody cluster setup {cluster_name} {} {options}", self.hosts()));
    }

    /// Runs a subcommand of `rhapsody lab` on this lab.
    pub fn lab(&self, words: &[&str]) -> Output {
        let mut command = Command::new(&self.program);
        command.env("RHAPSODY_LAB_KIND", self.kind);
        Output::capture(command.arg("lab").args(words).args(["--name", &self.name]))
    }

    /// Like `lab`, and asserts that the command succeeds.
    pub fn must(&self, words: &[&str]) -> Output {
        let out = self.lab(words);
        assert_eq!(out.code, 0, "lab {words:?}: {}", out.all());
        out
    }

    /// Returns the cluster's status as `node` reports it, or the error.
    pub fn view(&self, node: &str) -> Result<View, String> {
        let out = self.on(node, "rhapsody status xml");
        if out.code != 0 {
            return Err(out.all());
        }
        View::read(&out.stdout)
    }

    /// Waits until the view of `node` satisfies `check`, and returns it. After `limit_s` seconds, panics with `what`.
    pub fn see(&self, node: &str, what: &str, limit_s: u64, check: impl Fn(&View) -> bool) -> View {
        until(what, Duration::from_secs(limit_s), || {
            let view = self.view(node)?;
            if check(&view) { Ok(view) } else { Err(format!("{view:?}")) }
        })
    }

    /// Waits until `node` reports `resource` as started on one node other than `not_on`, and returns that node. An
    /// empty `not_on` accepts any node.
    pub fn started_elsewhere(&self, node: &str, resource: &str, not_on: &str) -> String {
        let what = format!("{resource} runs, but not on {not_on}");
        let view = self.see(node, &what, START_TIMEOUT_S, |view| {
            let nodes = view.running(resource);
            nodes.len() == 1 && nodes[0] != not_on
        });
        view.running(resource).remove(0)
    }

    /// A node that is not one of `others`.
    pub fn other_than(&self, others: &[&str]) -> String {
        self.nodes
            .iter()
            .find(|node| !others.contains(&node.as_str()))
            .expect("the lab has more nodes than are excluded")
            .clone()
    }

    /// Starts pinging `address` from the client, in the background.
    pub fn probe(&self, address: &str, seconds: u32) -> Probe {
        let child = Command::new(&self.program)
            .args(["lab", "probe", "--name", &self.name, address, "--duration", &seconds.to_string()])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the probe starts");
        Probe { child }
    }

    /// Runs `work` for all nodes in parallel.
    pub fn on_each(&self, work: impl Fn(&str) + Sync) {
        std::thread::scope(|scope| {
            for node in self.nodes() {
                scope.spawn(|| work(node));
            }
        });
    }

    /// Returns a path in the host's temporary directory that is unique to this lab.
    pub fn temp(&self, name: &str) -> PathBuf {
        std::env::temp_dir().join(format!("rhapsody-{}-{name}", self.name))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for node in &self.nodes {
                let log =
                    self.on(node, "cd $RHAPSODY_ROOT/var/log/rhapsody && tail -n 40 *.log journal.jsonl");
                eprintln!("==== {node}\n{}", log.all());
            }
        }
        self.lab(&["down"]);
    }
}

/// A running `rhapsody lab probe`.
pub struct Probe {
    child: Child,
}

impl Probe {
    /// Waits for the probe to end, and returns its output.
    pub fn finish(self) -> Output {
        Output::from_process(&self.child.wait_with_output().expect("the probe ends"))
    }
}

/// Adds `consensus=50` to the options of `cluster setup`, unless they select Pacemaker or set `consensus` themselves.
fn with_short_consensus(options: String) -> String {
    if options.contains("pacemaker") || options.contains("consensus=") {
        options
    } else if options.contains("totem ") {
        options.replace("totem ", "totem consensus=50 ")
    } else {
        options + " totem consensus=50"
    }
}

/// Waits until no other test uses a lab of this name. The lock lasts until the file is closed.
fn lock_lab(name: &str) -> File {
    let path = std::env::temp_dir().join(format!("rhapsody-lab-{name}.lock"));
    let file = File::create(path).expect("lock file");
    flock(&file, FlockOperation::LockExclusive).expect("the lock of the lab");
    file
}
