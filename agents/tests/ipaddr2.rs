//! Tests IPaddr2 in two network namespaces that are connected by a veth pair.

use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};
use tempfile::TempDir;

const VIP: &str = "10.9.0.200";

/// Two namespaces, `a` and `b`, joined by a veth pair. They are removed on drop.
struct Wire {
    a: Child,
    b: Child,
    dir: TempDir,
}

impl Wire {
    /// If namespaces cannot be created, reports the missing requirement and returns `None`.
    fn new(name: &str) -> Option<Wire> {
        if !rhapsody_test_support::has_namespaces() {
            return None;
        }
        let holder = || {
            let mut command = Command::new("unshare");
            command.args(["--net", "sleep", "120"]);
            command.stdin(Stdio::null()).stdout(Stdio::null()).spawn().ok()
        };
        let (Some(a), Some(b)) = (holder(), holder()) else {
            rhapsody_test_support::missing(&format!("{name} needs root, unshare, nsenter and ip"));
            return None;
        };
        let wire = Wire { a, b, dir: TempDir::new().unwrap() };
        let our_namespace = std::fs::read_link("/proc/self/ns/net").unwrap();
        for child in [&wire.a, &wire.b] {
            let link = format!("/proc/{}/ns/net", child.id());
            until("a namespace", || std::fs::read_link(&link).is_ok_and(|l| l != our_namespace));
        }
        let peer = wire.b.id().to_string();
        wire.ip_a(&format!("link add eth0 type veth peer name eth0 netns {peer}"));
        for (side, host) in [(&wire.a, 1), (&wire.b, 2)] {
            wire.ip(side, "link set lo up");
            wire.ip(side, "link set eth0 up");
            wire.ip(side, &format!("addr add 10.9.0.{host}/24 dev eth0"));
            wire.ip(side, &format!("addr add fd09::{host}/64 dev eth0 nodad"));
        }
        Some(wire)
    }

    fn inside(&self, side: &Child, program: &str) -> Command {
        let mut command = Command::new("nsenter");
        command.args(["-t", &side.id().to_string(), "-n", "--", program]);
        command
    }

    fn ip(&self, side: &Child, words: &str) -> String {
        let out = self.inside(side, "ip").args(words.split(' ')).output().unwrap();
        assert!(out.status.success(), "ip {words}: {}", text(&out.stderr));
        text(&out.stdout)
    }

    fn ip_a(&self, words: &str) -> String {
        self.ip(&self.a, words)
    }

    /// Runs the agent in `a`.
    fn agent(&self, action: &str, params: &[(&str, &str)]) -> Output {
        let mut command = self.inside(&self.a, env!("CARGO_BIN_EXE_rhapsody-agent"));
        command.args(["ocf:rhapsody:IPaddr2", action]);
        command.env("HA_RSCTMP", self.dir.path());
        for (name, value) in params {
            command.env(format!("OCF_RESKEY_{name}"), value);
        }
        command.output().unwrap()
    }

    fn code(&self, action: &str, params: &[(&str, &str)]) -> i32 {
        self.agent(action, params).status.code().unwrap()
    }

    /// The pids of the background senders that this test has started.
    fn senders(&self) -> Vec<u32> {
        std::fs::read_dir(self.dir.path())
            .unwrap()
            .filter_map(|f| std::fs::read_to_string(f.ok()?.path()).ok())
            .filter_map(|t| t.split(' ').next()?.parse().ok())
            .filter(|pid| PathBuf::from(format!("/proc/{pid}")).exists())
            .collect()
    }

    fn neighbour(&self, ip: &str) -> String {
        self.ip(&self.b, &format!("neigh show {ip} dev eth0"))
    }

    fn mac_a(&self) -> String {
        let all = self.ip_a("-o link show eth0");
        let words: Vec<&str> = all.split_whitespace().collect();
        let at = words.iter().position(|w| *w == "link/ether").unwrap();
        words[at + 1].to_owned()
    }
}

impl Drop for Wire {
    fn drop(&mut self) {
        for child in [&mut self.a, &mut self.b] {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[track_caller]
fn until(what: &str, f: impl FnMut() -> bool) {
    rhapsody_test_support::Wait::new(Duration::from_secs(5), 5).until_true(what, f);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn start_monitor_stop_are_exact_and_idempotent() {
    let Some(wire) = Wire::new("cycle") else { return };
    let params = [("ip", VIP)];
    let recurring = [("ip", VIP), ("CRM_meta_interval", "10000")];
    assert_eq!(wire.code("monitor", &params), 7, "a probe");
    assert_eq!(wire.code("stop", &params), 0);
    let out = wire.agent("monitor", &recurring);
    assert_eq!(out.status.code(), Some(7));
    assert!(text(&out.stderr).starts_with("ocf-exit-reason:10.9.0.200 is on no"));
    for _ in 0..2 {
        let out = wire.agent("start", &params);
        assert_eq!(out.status.code(), Some(0), "{}", text(&out.stderr));
        // Interface and prefix come from the route, the broadcast address from the prefix.
        let shown = wire.ip_a("-o addr show dev eth0");
        assert!(shown.contains("10.9.0.200/24 brd 10.9.0.255"), "{shown}");
        assert_eq!(wire.code("monitor", &recurring), 0);
    }
    until("the sender", || wire.senders().len() == 1);
    for _ in 0..2 {
        assert_eq!(wire.code("stop", &params), 0);
        assert!(!wire.ip_a("-o addr show dev eth0").contains(VIP));
        until("the sender's end", || wire.senders().is_empty());
        assert_eq!(wire.code("monitor", &params), 7);
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn stop_finds_the_address_whatever_its_prefix() {
    let Some(wire) = Wire::new("prefix") else { return };
    wire.ip_a(&format!("addr add {VIP}/32 dev eth0"));
    let params = [("ip", VIP), ("cidr_netmask", "24")];
    assert_eq!(wire.code("monitor", &params), 0, "an address that answers is active");
    assert_eq!(wire.code("start", &params), 0);
    assert_eq!(wire.code("stop", &params), 0);
    assert!(!wire.ip_a("-o addr show").contains(VIP));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn neighbours_learn_at_start_and_when_the_link_returns() {
    let Some(wire) = Wire::new("neighbours") else { return };
    let v6 = "fd09::200";
    let wrong = "02:00:00:00:00:01";
    let forget = |ip: &str| {
        wire.ip(&wire.b, &format!("neigh replace {ip} lladdr {wrong} dev eth0 nud stale"));
    };
    for ip in [VIP, v6] {
        forget(ip);
        let params = [("ip", ip), ("nodad", "true"), ("arp_interval", "50")];
        let out = wire.agent("start", &params);
        assert_eq!(out.status.code(), Some(0), "{}", text(&out.stderr));
        let mac = wire.mac_a();
        until("the first announcement", || wire.neighbour(ip).contains(&mac));
        until("the sender", || !wire.senders().is_empty());
        // Taking the peer's end down and up makes the agent's interface lose and regain its carrier.
        wire.ip(&wire.b, "link set eth0 down");
        wire.ip(&wire.b, "link set eth0 up");
        forget(ip);
        until("the announcement after link-up", || wire.neighbour(ip).contains(&mac));
        // The sender exits by itself if the address is removed externally.
        let prefix = if ip == VIP { 24 } else { 64 };
        wire.ip_a(&format!("addr del {ip}/{prefix} dev eth0"));
        until("the sender's end", || wire.senders().is_empty());
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn refusals_have_the_right_code_and_say_why() {
    let Some(wire) = Wire::new("refusals") else { return };
    for (action, params, code, word) in [
        ("start", &[][..], 6, "required"),
        ("start", &[("ip", "192.0.2.1")][..], 1, "cidr_netmask"),
        ("start", &[("ip", "192.0.2.1"), ("cidr_netmask", "24")][..], 1, "give nic"),
        ("start", &[("ip", VIP), ("nic", "eth9")][..], 6, "no interface eth9"),
        ("validate-all", &[("ip", VIP), ("nick", "eth0")][..], 6, "nick"),
        ("start", &[("ip", VIP), ("network_namespace", "nowhere")][..], 5, "nowhere"),
        ("dance", &[("ip", VIP)][..], 3, "dance"),
    ] {
        let out = wire.agent(action, params);
        let stderr = text(&out.stderr);
        assert_eq!(out.status.code(), Some(code), "{action} {params:?}: {stderr}");
        assert!(stderr.starts_with("ocf-exit-reason:") && stderr.contains(word), "{stderr}");
    }
    assert_eq!(wire.code("validate-all", &[("ip", VIP), ("nic", "eth0")]), 0);
    assert_eq!(wire.code("stop", &[("ip", VIP), ("nic", "eth9")]), 0);
    assert_eq!(wire.code("monitor", &[("ip", VIP), ("nic", "eth9")]), 7);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_stop_succeeds_without_its_namespace_but_not_if_it_cannot_enter_it() {
    let Some(wire) = Wire::new("namespace") else { return };
    let script = "mount -t tmpfs none /run && mkdir /run/netns && touch /run/netns/stale && \
                  ln -s /proc/self/ns/net /run/netns/closed && \
                  exec setpriv --bounding-set -sys_admin \"$0\" ocf:rhapsody:IPaddr2 stop";
    for (namespace, code) in [("missing", 0), ("stale", 0), ("closed", 4)] {
        let mut command = wire.inside(&wire.a, "unshare");
        command.args(["--mount", "sh", "-c", script, env!("CARGO_BIN_EXE_rhapsody-agent")]);
        let out = command
            .env("OCF_RESKEY_ip", VIP)
            .env("OCF_RESKEY_network_namespace", namespace)
            .output()
            .unwrap();
        assert_eq!(out.status.code(), Some(code), "{namespace}: {}", text(&out.stderr));
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_taken_address_is_noticed() {
    let Some(wire) = Wire::new("taken") else { return };
    wire.ip(&wire.b, "addr add 10.9.0.200/24 dev eth0");
    let out = wire.agent("start", &[("ip", VIP), ("run_arping", "true")]);
    assert_eq!(out.status.code(), Some(1));
    assert!(text(&out.stderr).contains("already used on eth0 by"), "{}", text(&out.stderr));
    assert!(!wire.ip_a("-o addr show dev eth0").contains(VIP));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_sender_holds_no_pipe_and_no_group() {
    let Some(wire) = Wire::new("pipes") else { return };
    // `output` returns only when every process has closed the pipes.
    let began = Instant::now();
    assert_eq!(wire.code("start", &[("ip", VIP)]), 0);
    assert!(began.elapsed() < Duration::from_secs(2));
    until("the sender", || wire.senders().len() == 1);
    let pid = wire.senders()[0];
    let fields = std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap();
    let (_, rest) = fields.rsplit_once(')').unwrap();
    let group = rest.split_whitespace().nth(2).unwrap();
    assert_eq!(group, pid.to_string(), "leads a group of its own");
    let root = std::fs::read_link(format!("/proc/{pid}/cwd")).unwrap();
    assert_eq!(root.to_str(), Some("/"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn an_alternative_name_finds_the_address() {
    let Some(wire) = Wire::new("altname") else { return };
    for name in ["enp11s0", "a-name-longer-than-any-label"] {
        wire.ip_a(&format!("link property add dev eth0 altname {name}"));
        let params = [("ip", VIP), ("nic", name), ("iflabel", "web")];
        assert_eq!(["start", "monitor", "stop"].map(|action| wire.code(action, &params)), [0; 3], "{name}");
        assert!(!wire.ip_a("-o addr").contains(VIP), "{name}");
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn texts_in_latin_1_hide_no_address() {
    let Some(wire) = Wire::new("latin-1") else { return };
    let script = format!(
        r#"ip link set eth0 alias "$(printf 'B\374ro')" && ip addr add {VIP}/24 dev eth0 label "$(printf 'eth0:\374')""#
    );
    assert!(wire.inside(&wire.a, "sh").args(["-c", &script]).status().unwrap().success());
    assert_eq!(["monitor", "stop"].map(|action| wire.code(action, &[("ip", VIP)])), [0; 2]);
    assert!(!wire.ip_a("-o addr").contains(VIP));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn changes_of_a_long_list_fail_no_monitor_and_no_stop() {
    let Some(wire) = Wire::new("churn") else { return };
    let batch = |name: &str, lines: String| {
        let path = wire.dir.path().join(name);
        std::fs::write(&path, lines).unwrap();
        wire.inside(&wire.a, "ip").arg("-batch").arg(path).spawn().unwrap()
    };
    // They need several parts of a dump.
    let others = (0..1000).map(|n| format!("addr add 10.10.{}.{}/32 dev eth0\n", n / 250, n % 250 + 1));
    assert!(batch("others", others.collect()).wait().unwrap().success());
    let params = [("ip", VIP), ("CRM_meta_interval", "10000")];
    assert_eq!(wire.code("start", &params), 0);
    let mut changes =
        batch("changes", "addr add 10.11.0.1/32 dev lo\naddr del 10.11.0.1/32 dev lo\n".repeat(3000));
    let codes = ["monitor", "monitor", "monitor", "stop"].map(|action| wire.code(action, &params));
    assert!(changes.wait().unwrap().success());
    assert_eq!(codes, [0; 4]);
    assert!(!wire.ip_a("-o addr").contains(VIP));
}
