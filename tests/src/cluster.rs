//! A lab of nodes, and a cluster that is set up on it with an operator's commands.

use crate::{View, bin_dir, until};
use std::fs::File;
use std::os::fd::AsFd;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// The exit code and output of a command.
#[derive(Debug, Clone)]
pub struct Output {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Output {
    /// Both streams, for searching in what a user would see.
    pub fn all(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }
}

/// A running lab, which is removed on drop.
pub struct Cluster {
    program: PathBuf,
    name: String,
    nodes: Vec<String>,
    // Keeps a second test run from replacing a lab of this name. The test harness runs one lab for each core.
    _lock: File,
}

impl Cluster {
    /// Boots `count` nodes (n1, n2, ...) with pcsd running and nothing set up.
    pub fn boot(name: &str, count: usize) -> Cluster {
        Cluster::boot_with(name, count, &[])
    }

    /// Like `boot`, with further options of `lab up`.
    pub fn boot_with(name: &str, count: usize, options: &[&str]) -> Cluster {
        // Tests wait for lost nodes, and the default of `cluster setup` would more than double that time.
        let has_token = options.iter().any(|option| ["--token", "--bare"].contains(option));
        let token: &[&str] = if has_token { &[] } else { &["--token", "1000"] };
        Cluster::boot_with_defaults(name, count, &[options, token].concat())
    }

    /// Like `boot_with`, but keeps the default `token` timeout.
    pub fn boot_with_defaults(name: &str, count: usize, options: &[&str]) -> Cluster {
        Cluster::boot_from(&bin_dir().join("rhapsody"), name, count, options)
    }

    /// Like `boot_with_defaults`, with another `rhapsody` and the daemons in its directory.
    pub fn boot_from(program: &Path, name: &str, count: usize, options: &[&str]) -> Cluster {
        let lock = File::create(std::env::temp_dir().join(format!("rhapsody-lab-t-{name}.lock")))
            .expect("lock file");
        flock(&lock);
        let cluster = Cluster {
            program: program.to_owned(),
            name: format!("t-{name}"),
            nodes: (1..=count).map(|n| format!("n{n}")).collect(),
            _lock: lock,
        };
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

    pub fn nodes(&self) -> &[String] {
        &self.nodes
    }

    /// `n1 addr=10.77.0.11 n2 addr=...`
    pub fn hosts(&self) -> String {
        let words: Vec<String> = self.nodes.iter().map(|n| format!("{n} addr={}", self.address(n))).collect();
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
        let options = match options.join(" ") {
            given if given.contains("pacemaker") || given.contains("consensus=") => given,
            given if given.contains("totem ") => given.replace("totem ", "totem consensus=50 "),
            given => given + " totem consensus=50",
        };
        self.ok("n1", &format!("rhapsody cluster setup {cluster_name} {} {options}", self.hosts()));
    }

    /// Runs a subcommand of `rhapsody lab` on this lab.
    pub fn lab(&self, words: &[&str]) -> Output {
        run(Command::new(&self.program).arg("lab").args(words).args(["--name", &self.name]))
    }

    /// Like `lab`, and asserts that the command succeeds.
    pub fn must(&self, words: &[&str]) -> Output {
        let out = self.lab(words);
        assert_eq!(out.code, 0, "lab {words:?}: {}", out.all());
        out
    }

    /// Runs a shell command line on a node.
    pub fn on(&self, node: &str, command: &str) -> Output {
        run(&mut self.shell(node, command))
    }

    /// Starts a shell command line on a node, with its stdout piped.
    pub fn spawn(&self, node: &str, command: &str) -> Child {
        self.shell(node, command)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()
            .expect("lab exec starts")
    }

    fn shell(&self, node: &str, command: &str) -> Command {
        let mut process = Command::new(&self.program);
        process.args(["lab", "exec", "--name", &self.name, node, "--", "sh", "-c", command]);
        process
    }

    /// Runs a shell command line that must succeed, with `typed` as its standard input.
    pub fn types(&self, node: &str, command: &str, typed: &str) {
        let mut child = self.shell(node, command).stdin(Stdio::piped()).spawn().expect("lab exec starts");
        // Ignore a broken pipe: the command may not read its input.
        let _ = std::io::Write::write_all(child.stdin.as_mut().expect("stdin is piped"), typed.as_bytes());
        drop(child.stdin.take());
        assert!(child.wait().expect("lab exec ends").success(), "{node}# {command}");
    }

    /// Runs a shell command line that must succeed, and returns its stdout.
    pub fn ok(&self, node: &str, command: &str) -> String {
        let out = self.on(node, command);
        assert_eq!(out.code, 0, "{node}# {command}\n{}", out.all());
        out.stdout
    }

    /// Runs a command that must exit with 1 and print all of `words` to stderr.
    pub fn refused(&self, node: &str, command: &str, words: &[&str]) -> Output {
        let out = self.on(node, command);
        assert_eq!(out.code, 1, "{node}# {command}\n{}", out.all());
        for word in words {
            assert!(out.stderr.contains(word), "{node}# {command}\nno {word:?} in: {}", out.stderr);
        }
        out
    }

    /// Waits until a command prints all of `parts` in this order; any white space counts as one blank.
    pub fn shows(&self, node: &str, command: &str, parts: &[&str]) {
        until(&format!("{node}# {command}"), Duration::from_secs(60), || {
            let out = self.on(node, command).all();
            let text = out.split_whitespace().collect::<Vec<_>>().join(" ");
            let found = parts.iter().try_fold(text.as_str(), |rest, part| {
                rest.split_once(part).map(|(_, rest)| rest).ok_or_else(|| format!("no {part:?} in:\n{out}"))
            });
            found.map(drop)
        });
    }

    /// Returns the cluster's status as `node` reports it, or the error.
    pub fn view(&self, node: &str) -> Result<View, String> {
        let out = self.on(node, "rhapsody status xml");
        if out.code != 0 {
            return Err(out.all());
        }
        View::read(&out.stdout)
    }

    /// Waits until the view of `node` satisfies `check`.
    pub fn see(&self, node: &str, what: &str, limit_s: u64, check: impl Fn(&View) -> bool) -> View {
        until(what, Duration::from_secs(limit_s), || {
            let view = self.view(node)?;
            if check(&view) { Ok(view) } else { Err(format!("{view:?}")) }
        })
    }

    /// Waits until `node` reports `resource` as started on one node other than `not_on`, and returns that node.
    pub fn started_elsewhere(&self, node: &str, resource: &str, not_on: &str) -> String {
        let view = self.see(node, &format!("{resource} runs, but not on {not_on}"), 30, |v| {
            v.running(resource).len() == 1 && v.running(resource)[0] != not_on
        });
        view.running(resource)[0].clone()
    }

    /// A node that is not one of `others`.
    pub fn other_than(&self, others: &[&str]) -> String {
        self.nodes
            .iter()
            .find(|n| !others.contains(&n.as_str()))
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

    /// Writes a file in a node.
    pub fn write(&self, node: &str, path: &str, content: impl AsRef<[u8]>) {
        let mut process = self.shell(node, &format!("cat > {path}"));
        let mut child = process.stdin(Stdio::piped()).spawn().expect("lab exec starts");
        std::io::Write::write_all(child.stdin.as_mut().expect("stdin is piped"), content.as_ref())
            .expect("the node takes the file");
        drop(child.stdin.take());
        assert!(child.wait().expect("lab exec ends").success(), "write {path} on {node}");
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
                let log = self.on(node, "tail -n 40 /var/log/rhapsody/*.log /var/log/rhapsody/journal.jsonl");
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
        let out = self.child.wait_with_output().expect("the probe ends");
        output(out)
    }
}

fn run(command: &mut Command) -> Output {
    output(command.stdin(Stdio::null()).output().expect("rhapsody starts"))
}

fn output(out: std::process::Output) -> Output {
    Output {
        code: out.status.code().unwrap_or(-1),
        stdout: String::from_utf8_lossy(&out.stdout).into_owned(),
        stderr: String::from_utf8_lossy(&out.stderr).into_owned(),
    }
}

fn flock(file: &File) {
    rustix::fs::flock(file.as_fd(), rustix::fs::FlockOperation::LockExclusive).expect("the lock of the lab");
}
