//! A real rhapsody-pcsd in its own directory, and a client for it.
#![allow(dead_code)]

use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tempfile::TempDir;

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_rhapsody-pcsd");
pub const PASSWORD: &str = "correct horse";

pub struct Pcsd {
    pub root: PathBuf,
    pub port: u16,
    child: Child,
    log: Arc<Mutex<String>>,
    directory: TempDir,
}

/// Creates a root directory that is ready for a settings file.
pub fn new_root() -> TempDir {
    let root = TempDir::new().unwrap();
    std::fs::create_dir_all(root.path().join("etc/rhapsody")).unwrap();
    root
}

pub fn free_port() -> u16 {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

/// Sets a password as an administrator's script would.
pub fn set_password(root: &Path, user: &str, password: &str) {
    let mut child = Command::new(PROGRAM)
        .args(["passwd", user])
        .env("RHAPSODY_ROOT", root)
        .stdin(Stdio::piped())
        .spawn()
        .unwrap();
    child.stdin.take().unwrap().write_all(format!("{password}\n").as_bytes()).unwrap();
    assert!(child.wait().unwrap().success());
}

impl Pcsd {
    /// Starts a daemon with the password of hacluster set, and returns when it listens.
    pub fn start() -> Pcsd {
        Self::start_with("")
    }

    pub fn start_with(more_settings: &str) -> Pcsd {
        let root = new_root();
        let port = free_port();
        std::fs::write(
            root.path().join("etc/rhapsody/pcsd.toml"),
            format!("port = {port}\naddresses = ['127.0.0.1']\n{more_settings}"),
        )
        .unwrap();
        set_password(root.path(), "hacluster", PASSWORD);
        Self::run(root, port)
    }

    pub fn run(directory: TempDir, port: u16) -> Pcsd {
        let root = directory.path().to_owned();
        let (child, log) = Self::spawn(&root, "");
        Pcsd { root, port, child, log, directory }
    }

    /// Starts the process, and returns it and its log when it listens.
    fn spawn(root: &Path, fault: &str) -> (Child, Arc<Mutex<String>>) {
        let mut child = Command::new(PROGRAM)
            .env("RHAPSODY_ROOT", root)
            .env("RHAPSODY_DUTY_FAULT", fault)
            .envs((!fault.is_empty()).then_some(("RUST_BACKTRACE", "0")))
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(child.stderr.take().unwrap());
        let log = Arc::new(Mutex::new(String::new()));
        let mut line = String::new();
        while !line.contains("listening on") {
            line.clear();
            assert!(lines.read_line(&mut line).unwrap() > 0, "ended: {}", log.lock().unwrap());
            log.lock().unwrap().push_str(&line);
        }
        let rest = log.clone();
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(count @ 1..) = lines.read(&mut buffer) {
                rest.lock().unwrap().push_str(&String::from_utf8_lossy(&buffer[..count]));
            }
        });
        (child, log)
    }

    /// Restarts the daemon with its files after [`Pcsd::terminate`].
    pub fn start_again(&mut self) {
        (self.child, self.log) = Self::spawn(&self.root, "");
    }

    /// Restarts the daemon with a fault such as `observe:panic`.
    pub fn restart_with_fault(&mut self, fault: &str) {
        self.kill();
        (self.child, self.log) = Self::spawn(&self.root, fault);
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn log(&self) -> String {
        self.log.lock().unwrap().clone()
    }

    pub fn url(&self, path: &str) -> String {
        format!("https://127.0.0.1:{}{path}", self.port)
    }

    pub async fn login(&self, user: &str, password: &str) -> String {
        let response = client()
            .post(self.url("/remote/auth"))
            .form(&[("username", user), ("password", password)])
            .send()
            .await
            .unwrap();
        assert_eq!(response.status(), 200);
        response.text().await.unwrap()
    }

    pub async fn token(&self) -> String {
        let token = self.login("hacluster", PASSWORD).await;
        assert_eq!(token.len(), 64);
        token
    }

    pub async fn get(&self, token: &str, path: &str) -> (u16, String) {
        let cookie = format!("token={token}");
        let response = client().get(self.url(path)).header("cookie", cookie).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    pub async fn post(&self, token: &str, path: &str, form: &[(&str, &str)]) -> (u16, String) {
        let cookie = format!("token={token}");
        let request = client().post(self.url(path)).header("cookie", cookie).form(form);
        let response = request.send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    pub async fn post_json(&self, token: &str, path: &str, body: &str) -> (u16, Value) {
        let response = client()
            .post(self.url(path))
            .header("cookie", format!("token={token}"))
            .header("content-type", "application/json")
            .body(body.to_owned())
            .send()
            .await
            .unwrap();
        let status = response.status().as_u16();
        (status, serde_json::from_str(&response.text().await.unwrap()).unwrap_or_default())
    }

    /// Runs a command and returns the finished task.
    pub async fn run_command(&self, token: &str, name: &str, params: Value) -> Value {
        let body = json!({"command_name": name, "params": params, "options": {}}).to_string();
        let (status, answer) = self.post_json(token, "/api/v2/task/run", &body).await;
        assert_eq!(status, 200, "{answer}");
        answer
    }

    /// Ends the daemon as a crash would.
    pub fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }

    /// Sends SIGTERM, and returns how long the daemon took to end.
    pub fn terminate(&mut self) -> Duration {
        let started = Instant::now();
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
        assert!(self.child.wait().unwrap().success(), "{}", self.log());
        started.elapsed()
    }
}

impl Drop for Pcsd {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        // The files of a failed test are kept for inspection.
        self.directory.disable_cleanup(std::thread::panicking());
    }
}

/// A client that accepts any certificate, as automation usually does.
pub fn client() -> reqwest::Client {
    static CLIENT: std::sync::OnceLock<()> = std::sync::OnceLock::new();
    CLIENT.get_or_init(|| {
        let _ = rhapsody_tls::provider().as_ref().clone().install_default();
    });
    reqwest::Client::builder()
        .no_proxy()
        .tls_danger_accept_invalid_certs(true)
        .timeout(Duration::from_secs(60))
        .build()
        .unwrap()
}

/// Three hosts that the first one is authenticated to.
pub async fn three() -> (Vec<Pcsd>, String) {
    let hosts: Vec<Pcsd> = (1..=3).map(|_| Pcsd::start()).collect();
    let token = hosts[0].token().await;
    let entries: serde_json::Map<String, Value> = (1..)
        .zip(&hosts)
        .map(|(n, host)| {
            let dest = json!([{"addr": "127.0.0.1", "port": host.port}]);
            let login = json!({"username": "hacluster", "password": PASSWORD, "dest_list": dest});
            (format!("n{n}"), login)
        })
        .collect();
    let answer = hosts[0].run_command(&token, "auth.auth_hosts", json!({"hosts": entries})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    (hosts, token)
}

/// The parameters of `cluster setup` for the hosts of [`three`].
pub fn three_nodes(more: Value) -> Value {
    let mut params = json!({
        "cluster_name": "linuxha",
        "nodes": [
            {"name": "n1", "addrs": ["127.0.0.11"]},
            {"name": "n2", "addrs": ["127.0.0.12"]},
            {"name": "n3", "addrs": ["127.0.0.13"]},
        ],
    });
    params.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    params
}

pub fn codes(answer: &Value) -> Vec<&str> {
    let reports = answer["reports"].as_array().unwrap();
    reports.iter().map(|report| report["message"]["code"].as_str().unwrap()).collect()
}

/// Polls for a condition.
pub async fn until(mut condition: impl AsyncFnMut() -> bool) {
    let (wait, began) = (rhapsody_test_support::Wait::new(Duration::from_secs(90), 50), Instant::now());
    while !condition().await {
        tokio::time::sleep(wait.next_pause(began, "the condition", "false")).await;
    }
}
