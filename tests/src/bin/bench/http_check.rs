//! Compares one monitor of an HTTP check with a shell agent that calls curl. Both query a server on loopback.

use crate::process::TICKS_PER_SECOND;
use crate::table::Table;
use rhapsody_tests::{bin_dir, has};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use tempfile::TempDir;

const OUR_AGENT: &str = "ocf:rhapsody:ServiceCheck";
/// A minimal shell agent. Real ones also load the shell library of resource-agents.
const SHELL_AGENT: &str = r#"case $1 in monitor) exec curl -fsS -m 5 -o /dev/null "$OCF_RESKEY_url" ;; esac"#;
/// Processor time is counted in ticks of 10 ms, so each figure is the mean of this many monitors.
const MONITORS: u32 = 300;

pub fn measure(table: &mut Table, runs: usize) {
    let environment = Environment::new(start_server());
    let (program, has_curl) = (bin_dir().join("rhapsody-agent"), has("curl"));
    environment.run(&program, &[OUR_AGENT, "start"]);
    let (mut ours, mut peer) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        ours.push(environment.mean_ms(&program, &[OUR_AGENT, "monitor"]));
        if has_curl {
            peer.push(environment.mean_ms(Path::new("/bin/sh"), &["-c", SHELL_AGENT, "agent", "monitor"]));
        }
    }
    table.add("processor time of one HTTP check; a shell agent with curl", "ms", "ratio 0.33", ours, peer);
}

/// Starts a thread that responds to every request with status 200, and returns its URL.
fn start_server() -> String {
    let server = TcpListener::bind("127.0.0.1:0").expect("loopback has a free port");
    let url = format!("http://{}/health", server.local_addr().expect("it is bound"));
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            // Read up to the empty line that ends the request.
            let _ = BufReader::new(&client).lines().map_while(Result::ok).find(String::is_empty);
            let _ = client.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok");
        }
    });
    url
}

/// The environment in which both agents run.
struct Environment {
    url: String,
    /// Holds the agent's state, and a stub of `attrd_updater`.
    directory: TempDir,
}

impl Environment {
    fn new(url: String) -> Environment {
        let directory = tempfile::tempdir().expect("a temporary directory");
        // Only the start updates an attribute, and is not measured. If the update failed, each monitor would retry it.
        let stub = directory.path().join("attrd_updater");
        std::os::unix::fs::symlink("/bin/true", stub).expect("the directory is new");
        Environment { url, directory }
    }

    /// Runs an agent's action, which must succeed.
    fn run(&self, program: &Path, args: &[&str]) {
        let mut command = Command::new(program);
        command
            .args(args)
            .env_clear()
            .env("PATH", format!("{}:/usr/bin:/bin", self.directory.path().display()))
            .env("HA_RSCTMP", self.directory.path())
            .env("OCF_RESKEY_url", &self.url)
            .env("OCF_RESKEY_CRM_meta_interval", "10000")
            .stdout(Stdio::null());
        assert!(command.status().is_ok_and(|status| status.success()), "{command:?}");
    }

    /// Returns the mean processor time of `MONITORS` runs.
    fn mean_ms(&self, program: &Path, args: &[&str]) -> f64 {
        let before = children_ms();
        (0..MONITORS).for_each(|_| self.run(program, args));
        (children_ms() - before) / f64::from(MONITORS)
    }
}

/// The processor time of all children that have exited.
fn children_ms() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("/proc is mounted");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    // `cutime` and `cstime` are the 14th and 15th fields after the program's name.
    let ticks: f64 = fields.skip(13).take(2).filter_map(|ticks| ticks.parse::<f64>().ok()).sum();
    ticks * 1000.0 / TICKS_PER_SECOND
}
