//! Tests the executor as a real process. The test sends the messages of the node process, and a `sleep` provides its
//! pid.

use crate::support::send;
use rhapsody_client::frame;
use rustix::process::Signal;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;

const TIMEOUT: Duration = Duration::from_secs(20);

struct Fixture {
    root: TempDir,
    node: Child,
    executors: Vec<Child>,
}

impl Fixture {
    fn new() -> Fixture {
        let root = TempDir::new().unwrap();
        fs::create_dir_all(root.path().join("run/rhapsody")).unwrap();
        let node = Command::new("sleep").arg("120").spawn().unwrap();
        let started = start_time(node.id()).unwrap();
        fs::write(root.path().join("run/rhapsody/node.pid"), format!("{} {started}\n", node.id())).unwrap();
        Fixture { root, node, executors: Vec::new() }
    }

    fn start_executor(&mut self) -> Connection {
        let executor = Command::new(env!("CARGO_BIN_EXE_rhapsody-core"))
            .env("RHAPSODY_ROOT", self.root.path())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        self.executors.push(executor);
        self.connect()
    }

    fn connect(&self) -> Connection {
        let socket = self.root.path().join("run/rhapsody/executor.sock");
        let stream = until(|| UnixStream::connect(&socket).ok());
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let mut connection = Connection { stream, greeting: Value::Null };
        connection.send(json!({"do": "hello", "pid": self.node.id()}));
        connection.greeting = connection.receive();
        assert_eq!(connection.greeting["is"], "hello");
        connection
    }

    fn kill_executor(&mut self) {
        let mut executor = self.executors.pop().unwrap();
        executor.kill().unwrap();
        executor.wait().unwrap();
    }

    fn operation_file(&self, name: &str) -> PathBuf {
        self.root.path().join("run/rhapsody/executor").join(name)
    }
}

impl Drop for Fixture {
    fn drop(&mut self) {
        for child in self.executors.iter_mut().chain([&mut self.node]) {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

struct Connection {
    stream: UnixStream,
    greeting: Value,
}

impl Connection {
    fn send(&mut self, message: Value) {
        frame::write(&mut &self.stream, &message).unwrap();
    }

    fn receive(&mut self) -> Value {
        frame::read(&mut &self.stream).unwrap()
    }

    fn run(&mut self, id: u64, script: &str, timeout_ms: u64) {
        self.run_before(id, script, timeout_ms, None);
    }

    fn run_before(&mut self, id: u64, script: &str, timeout_ms: u64, before: Option<u64>) {
        let command = json!({
            "program": "/bin/sh", "args": ["-c", script], "env": {"PATH": "/usr/bin:/bin"}, "stdin": null,
            "timeout_ms": timeout_ms, "grace_ms": 200, "stdout_bytes_max": 1000, "stderr_bytes_max": 1000,
        });
        let tag = format!("tag {id}");
        self.send(json!({"do": "run", "id": id, "tag": tag, "label": "test", "command": command,
            "start_before_mono_ms": before}));
    }

    fn finished(&mut self, id: u64) -> Value {
        let message = self.receive();
        assert_eq!((&message["is"], &message["id"]), (&json!("finished"), &json!(id)), "{message}");
        message["result"].clone()
    }
}

#[track_caller]
fn until<T>(check: impl FnMut() -> Option<T>) -> T {
    rhapsody_test_support::Wait::new(TIMEOUT, 2).until_some(check)
}

fn start_time(pid: u32) -> Option<u64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let rest = stat.rsplit_once(')')?.1;
    if rest.trim_start().starts_with('Z') {
        return None;
    }
    rest.split_ascii_whitespace().nth(19)?.parse().ok()
}

fn pid_in(path: &Path, line: usize) -> u32 {
    until(|| fs::read_to_string(path).ok()?.lines().nth(line)?.split(' ').next()?.parse().ok())
}

#[test]
fn results_are_kept_until_they_are_acknowledged() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    node.run(1, "echo hello; echo ocf-exit-reason:why >&2; exit 7", 5_000);
    let result = node.finished(1);
    assert_eq!(result["finished"]["end"], json!({"exited": 7}));
    assert_eq!(result["finished"]["stdout"], "hello\n");
    // The deadline for the start has passed.
    let touched = fixture.root.path().join("touched");
    node.run_before(2, &format!("touch {}", touched.display()), 5_000, Some(1));
    assert!(node.finished(2)["finished"]["end"]["not_started"].is_string());
    assert!(!touched.exists());
    node.run(3, "sleep 60", 100);
    assert_eq!(node.finished(3)["finished"]["end"], "timed_out");
    node.send(json!({"do": "acknowledge", "id": 1}));
    node.send(json!({"do": "remember", "key": "a/b", "value": "eA=="}));
    // A new node process finds the results that were not acknowledged.
    drop(node);
    let node = fixture.connect();
    let ids: Vec<_> =
        node.greeting["operations"].as_array().unwrap().iter().map(|o| o["id"].clone()).collect();
    assert_eq!(ids, [2, 3]);
    assert_eq!(node.greeting["remembered"], json!({"a/b": "eA=="}));
    assert!(!fixture.operation_file("1.run").exists());
}

/// The executor is killed during an operation. The operation continues and is not repeated, and the successor
/// delivers its result.
#[test]
fn an_operation_survives_the_executor() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let count = fixture.root.path().join("count");
    node.run(9, &format!("echo x >> {}; sleep 1; echo done", count.display()), 20_000);
    node.run(10, "sleep 30", 1_500);
    until(|| count.exists().then_some(()));
    let agent = pid_in(&fixture.operation_file("9.pid"), 1);
    node.send(json!({"do": "remember", "key": "k", "value": "v"}));
    // The executor handles messages in order, so this result proves that it has stored the value.
    node.run(11, "true", 1_000);
    node.finished(11);
    fixture.kill_executor();
    assert!(start_time(agent).is_some(), "the agent goes on");
    let mut node = fixture.start_executor();
    let operations = node.greeting["operations"].as_array().unwrap().clone();
    assert_eq!(operations[0]["tag"], "tag 9");
    assert_eq!(operations[0]["result"], Value::Null);
    assert_eq!(operations[2]["result"]["finished"]["end"], json!({"exited": 0}));
    assert_eq!(node.greeting["remembered"]["k"], "v");
    // A repeated request does not start the operation twice.
    node.run(9, &format!("echo y >> {}", count.display()), 20_000);
    let result = node.finished(9);
    assert_eq!(result["finished"]["end"], json!({"exited": 0}));
    assert_eq!(result["finished"]["stdout"], "done\n");
    assert_eq!(fs::read_to_string(&count).unwrap(), "x\n");
    // The timeout is enforced even though the original executor is gone.
    assert_eq!(node.finished(10)["finished"]["end"], "timed_out");
}

#[test]
fn an_operation_whose_supervisor_is_killed_is_killed_and_lost() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    node.run(5, "sleep 60 & wait", 60_000);
    let agent = pid_in(&fixture.operation_file("5.pid"), 1);
    let supervisor = pid_in(&fixture.operation_file("5.pid"), 0);
    send(Signal::KILL, supervisor);
    assert_eq!(node.finished(5)["lost"], true);
    until(|| start_time(agent).is_none().then_some(()));
    // The supervisor is killed while there is no executor.
    node.run(6, "sleep 60 & wait", 60_000);
    let agent = pid_in(&fixture.operation_file("6.pid"), 1);
    let supervisor = pid_in(&fixture.operation_file("6.pid"), 0);
    fixture.kill_executor();
    send(Signal::KILL, supervisor);
    until(|| start_time(supervisor).is_none().then_some(()));
    let node = fixture.start_executor();
    let operations = node.greeting["operations"].as_array().unwrap().clone();
    assert_eq!(operations[1]["result"]["lost"], true, "{operations:?}");
    until(|| start_time(agent).is_none().then_some(()));
}

#[test]
fn cancelling_ends_the_process_group() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    node.run(5, "sleep 60 & wait", 60_000);
    let agent = pid_in(&fixture.operation_file("5.pid"), 1);
    node.send(json!({"do": "cancel", "id": 5}));
    assert_eq!(node.finished(5)["finished"]["end"], json!({"signaled": 15}));
    assert!(start_time(agent).is_none());
}

#[test]
fn a_second_core_is_refused_and_sigterm_is_forwarded() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let pid = fixture.executors[0].id();
    let second = Command::new(env!("CARGO_BIN_EXE_rhapsody-core"))
        .env("RHAPSODY_ROOT", fixture.root.path())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&second.stderr).into_owned();
    assert_eq!(second.status.code(), Some(1));
    assert!(
        text.starts_with("Error: ") && text.contains("already running") && text.contains(&pid.to_string()),
        "{text}"
    );
    let target_state = fixture.root.path().join("run/rhapsody/core.wanted");
    fs::write(&target_state, "running").unwrap();
    send(Signal::TERM, pid);
    assert_eq!(node.receive(), json!({"is": "terminate"}));
    for key in ["k", "kept/k"] {
        node.send(json!({"do": "remember", "key": key, "value": "v"}));
    }
    node.send(json!({"do": "leave", "detach": false}));
    // The executor exits after the node process.
    fixture.node.kill().unwrap();
    fixture.node.wait().unwrap();
    let status = fixture.executors.pop().unwrap().wait().unwrap();
    assert_eq!(status.code(), Some(0));
    // Only the values about resources that may still be running are kept.
    let left = std::fs::read_dir(fixture.operation_file("remember")).unwrap();
    assert_eq!(left.count(), 1);
    assert_eq!(fs::read_to_string(target_state).unwrap(), "stopped", "pcsd would start it again");
}

/// A service manager restarts a killed executor with `--follow`. Stopping that process stops the core.
#[test]
fn a_follower_forwards_signals_and_ends_with_the_core() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let core = fixture.executors[0].id();
    let follower = Command::new(env!("CARGO_BIN_EXE_rhapsody-core"))
        .arg("--follow")
        .env("RHAPSODY_ROOT", fixture.root.path())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    // The follower is ready for the signal once it has blocked it.
    let status = format!("/proc/{}/status", follower.id());
    let blocked =
        |text: &str| text.lines().any(|line| line.starts_with("SigBlk:") && !line.ends_with("0000"));
    until(|| fs::read_to_string(&status).ok().filter(|text| blocked(text)));
    send(Signal::TERM, follower.id());
    assert_eq!(node.receive(), json!({"is": "terminate"}));
    node.send(json!({"do": "leave", "detach": false}));
    fixture.node.kill().unwrap();
    fixture.node.wait().unwrap();
    assert_eq!(fixture.executors.pop().unwrap().wait().unwrap().code(), Some(0));
    let mut follower = follower;
    assert_eq!(follower.wait().unwrap().code(), Some(0));
    assert_ne!(core, follower.id());
}

#[test]
fn without_a_configuration_the_error_names_the_setup_command() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let core = Command::new(env!("CARGO_BIN_EXE_rhapsody-core")).env("RHAPSODY_ROOT", root).output().unwrap();
    let text = String::from_utf8_lossy(&core.stderr).into_owned();
    assert_eq!(core.status.code(), Some(1), "{text}");
    assert!(text.contains("rhapsody cluster setup"), "{text}");
}

/// A full /run must not make the node's resources fail.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn operations_run_also_where_run_is_full() {
    let mut fixture = Fixture::new();
    let directory = fixture.root.path().join("run/rhapsody/executor");
    fs::create_dir_all(&directory).unwrap();
    let mounted =
        Command::new("mount").args(["-t", "tmpfs", "-o", "size=64k", "none"]).arg(&directory).status();
    if !mounted.is_ok_and(|status| status.success()) {
        return rhapsody_test_support::missing("to mount a tmpfs");
    }
    let mut node = fixture.start_executor();
    let full = fs::write(directory.join("fill"), vec![1; 1 << 20]);
    node.run(1, "echo hello; exit 7", 5_000);
    let result = node.finished(1);
    node.send(json!({"do": "acknowledge", "id": 1}));
    fixture.kill_executor();
    let _ = Command::new("umount").arg("-l").arg(&directory).status();
    assert!(full.is_err());
    assert_eq!(result["finished"]["end"], json!({"exited": 7}), "{result}");
    assert_eq!(result["finished"]["stdout"], "hello\n");
}

/// A file in the place of the directory has the effect of a /run without inodes, and needs no root.
#[test]
fn an_operation_without_files_runs_and_can_be_cancelled() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let directory = fixture.root.path().join("run/rhapsody/executor");
    fs::remove_dir_all(&directory).unwrap();
    fs::write(&directory, "").unwrap();
    // The core recognises an agent's calls by this name.
    node.run(1, "cat /proc/$PPID/comm; exit 7", 60_000);
    let finished = node.finished(1)["finished"].clone();
    assert_eq!((&finished["end"], &finished["stdout"]), (&json!({"exited": 7}), &json!("rhapsody-op\n")));
    node.run(2, "sleep 100", 100_000);
    node.send(json!({"do": "cancel", "id": 2}));
    assert_eq!(node.finished(2)["lost"], false);
}

#[test]
fn a_journal_that_takes_no_line_does_not_stop_the_executor() {
    use std::io::Write;
    let mut fixture = Fixture::new();
    let (_journald, mut stream) = UnixStream::pair().unwrap();
    stream.set_nonblocking(true).unwrap();
    while stream.write(b"noise\n").is_ok() {}
    stream.set_nonblocking(false).unwrap();
    let identity = rustix::fs::fstat(&stream).unwrap();
    let executor = Command::new(env!("CARGO_BIN_EXE_rhapsody-core"))
        .env("RHAPSODY_ROOT", fixture.root.path())
        .env("JOURNAL_STREAM", format!("{}:{}", identity.st_dev, identity.st_ino))
        .stderr(std::os::fd::OwnedFd::from(stream))
        .spawn();
    fixture.executors.push(executor.unwrap());
    fixture.connect();
    let log = fs::read_to_string(fixture.root.path().join("var/log/rhapsody/core.log")).unwrap();
    assert!(log.contains("adopted the node process"), "{log}");
}

/// Runs an operation that prints the pid of its supervisor, and returns that pid.
fn supervisor_of_next_run(node: &mut Connection, id: u64, padding: &str) -> u32 {
    node.run(id, &format!("echo $PPID; : {padding}"), 5_000);
    node.finished(id)["finished"]["stdout"].as_str().unwrap().trim().parse().unwrap()
}

/// Returns a supervisor that has run two operations, and has just become idle. A stalled test may need several tries.
fn reused_supervisor(node: &mut Connection) -> u32 {
    let mut ids = 100..;
    until(|| {
        let [first, second] = [(); 2].map(|()| supervisor_of_next_run(node, ids.next().unwrap(), ""));
        (first == second).then_some(first)
    })
}

#[test]
fn a_supervisor_is_reused_and_ends_when_idle() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let supervisor = reused_supervisor(&mut node);
    until(|| start_time(supervisor).is_none().then_some(()));
}

#[test]
fn a_large_job_or_the_death_of_an_idle_supervisor_leads_to_a_new_one() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    let idle = reused_supervisor(&mut node);
    let second = supervisor_of_next_run(&mut node, 1, &"x".repeat(100_000));
    assert_ne!(second, idle);
    send(Signal::KILL, second);
    until(|| start_time(second).is_none().then_some(()));
    assert_ne!(supervisor_of_next_run(&mut node, 2, ""), second);
}

#[test]
fn an_operation_of_a_reused_supervisor_survives_the_executor() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    reused_supervisor(&mut node);
    let go = fixture.root.path().join("go");
    node.run(1, &format!("until [ -e {} ]; do sleep 0.05; done; exit 7", go.display()), 20_000);
    pid_in(&fixture.operation_file("1.pid"), 1);
    fixture.kill_executor();
    let mut node = fixture.start_executor();
    assert_eq!(node.greeting["operations"][0]["result"], Value::Null);
    fs::write(&go, "").unwrap();
    assert_eq!(node.finished(1)["finished"]["end"], json!({"exited": 7}));
}

#[test]
fn an_agent_has_the_default_oom_score_and_leaves_its_supervisors_alone() {
    let mut fixture = Fixture::new();
    let mut node = fixture.start_executor();
    // Unlike the executor's own score, a higher one needs no privilege.
    fs::write(format!("/proc/{}/oom_score_adj", fixture.executors[0].id()), "100").unwrap();
    node.run(1, "cat /proc/self/oom_score_adj /proc/$PPID/oom_score_adj", 5_000);
    let scores = node.finished(1)["finished"]["stdout"].clone();
    assert!(scores.as_str().unwrap().ends_with("\n100\n"), "{scores}");
    assert!(scores.as_str().unwrap().starts_with("0\n"), "{scores}");
}
