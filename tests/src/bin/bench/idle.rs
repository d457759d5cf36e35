//! Measures what the daemons of an idle cluster do, beside those of an older build. Both clusters run at the same time.

use crate::table::Table;
use rhapsody_tests::{Cluster, bin_dir, has};
use std::path::Path;
use std::thread::{scope, sleep};
use std::time::Duration;

const NODES: usize = 3;
const RESOURCES: usize = 30;
const TOKENS: usize = 2000;
/// The runs of the services are recorded within this time, and new tokens reach all nodes.
const SETTLE_TIME: Duration = Duration::from_secs(90);
const MINUTES_WITH_TOKENS: usize = 2;
const PID: &str = "$(pidof -s rhapsody-pcsd)";
/// Counts the IP packets that leave for another pcsd, or come from this one.
const COUNTER: &str = "nft 'add table inet bench; add counter inet bench sent; \
    add chain inet bench out { type filter hook output priority 0; }; \
    add rule inet bench out tcp dport 2224 counter name sent; add rule inet bench out tcp sport 2224 counter name sent'";
const SENT_BYTES: &str = "nft list counter inet bench sent | awk '/bytes/ { print $4 }'";
const ROWS: [(&str, &str, &str, &str); 6] = [
    ("core", "processor time", "ms", "ratio 1.1"),
    ("pcsd", "processor time", "ms", "ratio 1.2"),
    ("pcsd", "bytes sent", "B", "ratio 1.2"),
    ("pcsd", "requests to the core", "requests", "ratio 1.2"),
    ("pcsd", "files opened", "files", "ratio 1.2"),
    ("pcsd", "bytes sent with 2,000 tokens", "B", "ratio 1.2"),
];
/// The processor time of the core's processes, without their agents.
const CORE_CPU_MS: &str = "for pid in $(pidof rhapsody-core); do cat /proc/$pid/stat; done | \
    awk '{ ticks += $14 + $15 } END { print ticks * 10 }'";

/// Each figure is the mean of all nodes over `minutes`. With 15 it includes one round of the background probes.
pub fn measure(table: &mut Table, minutes: usize, older: Option<&Path>) {
    if !has("strace") || !has("nft") {
        return;
    }
    let (ours, theirs) = scope(|scope| {
        let theirs = older.map(|older| scope.spawn(move || figures(older, "idle-older", minutes)));
        let ours = figures(&bin_dir().join("rhapsody"), "idle", minutes);
        (ours, theirs.map(|thread| thread.join().expect("the older build is measured")))
    });
    for (row, (daemon, name, unit, target)) in ROWS.into_iter().enumerate() {
        let label = format!("an idle {daemon}, each minute: {name}");
        table.add(&label, unit, target, vec![ours[row]], Vec::from_iter(theirs.map(|theirs| theirs[row])));
    }
}

fn figures(program: &Path, name: &str, minutes: usize) -> [f64; ROWS.len()] {
    let lab = start_cluster(program, name);
    let cpu = format!("awk '{{ print ($14 + $15) * 10 }}' /proc/{PID}/stat");
    let [core_cpu_ms, cpu_ms, bytes] = growth(&lab, [CORE_CPU_MS, &cpu, SENT_BYTES], minutes);

    // Tracing costs processor time, so it has a period of its own.
    let trace =
        format!("timeout {minutes}m strace -qqf -o /run/trace -e trace=open,openat,sendto,write -p {PID}");
    lab.on_each(|node| _ = lab.on(node, &trace));
    let calls = |pattern: &str| mean(&lab, &format!("grep -cE '{pattern}' /run/trace")) / minutes as f64;
    let (requests, files) = (calls(r#"\{\\"id\\":"#), calls(r" open(at)?\("));

    lab.write("n1", "/var/lib/rhapsody/tokens.new", tokens_file());
    lab.ok("n1", "cd /var/lib/rhapsody && mv tokens.new api-tokens.json");
    sleep(SETTLE_TIME);
    assert_eq!(mean(&lab, "rhapsody token list | grep -c job-") as usize, TOKENS);
    let [bytes_with_tokens] = growth(&lab, [SENT_BYTES], MINUTES_WITH_TOKENS);
    [core_cpu_ms, cpu_ms, bytes, requests, files, bytes_with_tokens]
}

fn start_cluster(program: &Path, name: &str) -> Cluster {
    let lab = Cluster::boot_from(program, name, NODES, &[]);
    lab.authenticate();
    lab.set_up("idle", &["totem", "token=30000"]);
    lab.ok("n1", "rhapsody cluster start --all --wait=120 && rhapsody property set stonith-enabled=false");
    for number in 0..RESOURCES {
        lab.ok("n1", &format!("rhapsody resource create r{number} ocf:rhapsody:Dummy"));
    }
    lab.on_each(|node| _ = lab.ok(node, COUNTER));
    // The interval of the probes begins with this check, which fails for the lack of fencing.
    lab.on("n1", "rhapsody status wait && rhapsody cluster check");
    sleep(SETTLE_TIME);
    lab
}

/// How much the number that each command prints grows in a minute.
fn growth<const N: usize>(lab: &Cluster, commands: [&str; N], minutes: usize) -> [f64; N] {
    let before = commands.map(|command| mean(lab, command));
    sleep(Duration::from_secs(60 * minutes as u64));
    std::array::from_fn(|index| (mean(lab, commands[index]) - before[index]) / minutes as f64)
}

fn mean(lab: &Cluster, command: &str) -> f64 {
    let number =
        |node: &String| lab.ok(node, command).trim().parse::<f64>().expect("the command prints a number");
    lab.nodes().iter().map(number).sum::<f64>() / NODES as f64
}

fn tokens_file() -> String {
    let record = |number: usize| {
        let token = format!(r#""name":"job-{number}","scope":"read","created_by":"root","created_at":1"#);
        format!(r#"{{"sha256":"{number:064x}","revoked":false,"token":{{{token},"expires_at":4000000000}}}}"#)
    };
    format!(r#"{{"format_version":1,"records":[{}]}}"#, (0..TOKENS).map(record).collect::<Vec<_>>().join(","))
}
