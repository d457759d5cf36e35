//! Compares one monitor of an HTTP check with a shell agent that calls curl. Both query a server on loopback.

use crate::table::Table;
use rhapsody_tests::bin_dir;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};

/// A minimal shell agent. Real ones also load the shell library of resource-agents.
const SHELL_AGENT: &str = r#"case $1 in monitor) exec curl -fsS -m 5 -o /dev/null "$OCF_RESKEY_url" ;; esac"#;
/// Processor time is counted in ticks of 10 ms, so each figure is the mean of this many monitors.
const MONITORS: u32 = 300;

const TICK_MS: f64 = 10.0;

/// The processor time of all children that have ended, in ms.
fn children_ms() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").expect("/proc is mounted");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ');
    // `cutime` and `cstime` are the 14th and 15th fields after the program's name.
    fields.skip(13).take(2).filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() * TICK_MS
}

pub fn measure(table: &mut Table, runs: usize) {
    let server = TcpListener::bind("127.0.0.1:0").expect("loopback has a free port");
    let url = format!("http://{}/health", server.local_addr().expect("it is bound"));
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            BufReader::new(&client).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).count();
            let _ = client.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok");
        }
    });
    let state = tempfile::tempdir().expect("a temporary directory");
    // Only the start updates an attribute, and it is not measured. If it failed, each monitor would try again.
    std::os::unix::fs::symlink("/bin/true", state.path().join("attrd_updater"))
        .expect("the directory is new");
    let path = format!("{}:/usr/bin:/bin", state.path().display());
    let call = |program: &Path, words: &[&str]| {
        let mut command = Command::new(program);
        command
            .args(words)
            .env_clear()
            .env("PATH", &path)
            .env("HA_RSCTMP", state.path())
            .stdout(Stdio::null());
        command.env("OCF_RESKEY_url", &url).env("OCF_RESKEY_CRM_meta_interval", "10000");
        assert!(command.status().is_ok_and(|status| status.success()), "{command:?}");
    };
    let mean_ms = |program: &Path, words: &[&str]| {
        let before = children_ms();
        (0..MONITORS).for_each(|_| call(program, words));
        (children_ms() - before) / f64::from(MONITORS)
    };
    let (agent, has_curl) = (bin_dir().join("rhapsody-agent"), rhapsody_tests::has("curl"));
    call(&agent, &["ocf:rhapsody:ServiceCheck", "start"]);
    let (mut ours, mut peer) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        ours.push(mean_ms(&agent, &["ocf:rhapsody:ServiceCheck", "monitor"]));
        peer.extend(
            has_curl.then(|| mean_ms(Path::new("/bin/sh"), &["-c", SHELL_AGENT, "agent", "monitor"])),
        );
    }
    table.add("processor time of one HTTP check; a shell agent with curl", "ms", "ratio 0.33", ours, peer);
}
