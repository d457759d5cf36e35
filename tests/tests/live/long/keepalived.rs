//! Migrates two running nodes from Debian's keepalived, with the commands of docs/keepalived.md.

use super::services::{VIP, cluster};
use rhapsody_tests::{Cluster, has};

const PAGE: &str = include_str!("../../../../docs/keepalived.md");
const SCRIPTS: &str =
    "vrrp_script healthy\n{\n  script \"/usr/bin/test -e /srv/shop/health\"\n  weight -20\n  fall 2\n}\n";
fn configuration(priority: u8) -> String {
    format!(
        "! The shop\nglobal_defs {{\n  script_user root\n}}\ninclude /etc/keepalived/conf.d/*.conf\n\
         vrrp_instance shop {{\n  state BACKUP\n  interface eth0\n  virtual_router_id 51\n  priority {priority}\n  \
         virtual_ipaddress {{\n    {VIP}/24\n  }}\n  track_script {{\n    healthy\n  }}\n  \
         notify_master \"/usr/bin/touch /run/master\"\n  notify_backup \"/usr/bin/rm -f /run/master\"\n}}\n"
    )
}

fn holds(c: &Cluster, node: &str) {
    c.shows(node, "ip -o address; ls /run/master 2> /dev/null", &[VIP, "/run/master"]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_running_pair_keeps_one_holder_of_its_address() {
    let Some(c) = (has("keepalived") && has("arping")).then(|| cluster("keepalived", "embedded")).flatten()
    else {
        return;
    };
    for (node, priority) in [("n1", 110), ("n2", 100)] {
        for (host, directory) in [(node, "/etc/keepalived"), ("n1", &format!("/root/{node}"))] {
            c.ok(host, &format!("mkdir -p {directory}/conf.d"));
            c.write(host, &format!("{directory}/conf.d/scripts.conf"), SCRIPTS);
            c.write(host, &format!("{directory}/keepalived.conf"), configuration(priority));
        }
        c.ok(node, "systemctl enable --now keepalived");
        holds(&c, "n1");
    }
    // The client prints a line each second, with the number of hosts that answered ARP for the address.
    let temp = tempfile::tempdir().unwrap();
    let done = temp.path().join("done");
    let count = format!("arping -b -w 1 -I eth0 {VIP} | grep -o '[[].*]' | sort -u | wc -l");
    let watch =
        c.spawn("client", &format!("for i in $(seq 300); do [ -e {done:?} ] && break; {count}; done"));
    let mut steps = 0;
    for step in PAGE.split("<!-- on ").skip(1) {
        let (node, rest) = step.split_once(" -->\n```sh\n").unwrap();
        c.ok(node, &format!("set -e; cd /root\n{}", rest.split_once("```").unwrap().0));
        // Pause as an administrator would: keepalived needs three seconds to take an address over.
        std::thread::sleep(std::time::Duration::from_secs(5));
        steps += 1;
    }
    assert_eq!(steps, 4);
    c.shows("n2", "rhapsody status", &["ip-10-77-0-100 (ocf:heartbeat:IPaddr2): Started n1"]);
    c.on_each(|node| assert_ne!(c.on(node, "pgrep -x keepalived").code, 0));
    std::fs::write(&done, "").unwrap();
    let holders = String::from_utf8(watch.wait_with_output().unwrap().stdout).unwrap();
    assert!(holders.lines().count() >= 10 && holders.lines().all(|count| count == "1"), "{holders}");
    assert!(!c.ok("n1", "rhapsody log --all").contains("ip-10-77-0-100 stopped"));

    c.ok("n1", "rm /srv/shop/health");
    holds(&c, "n2");
    assert_ne!(c.on("n1", &format!("ip -o address | grep {VIP} || ls /run/master")).code, 0);
    c.ok("n1", "touch /srv/shop/health");
    holds(&c, "n1");
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_backup_is_demoted_at_its_start_and_an_adopted_master_is_not() {
    for engine in ["embedded", "pacemaker"] {
        let Some(c) = cluster("backup", engine) else { continue };
        let configuration = |priority: u8| {
            format!(
                "vrrp_instance db {{\n state BACKUP\n nopreempt\n interface eth0\n priority {priority}\n \
                 virtual_ipaddress {{\n {VIP}/24\n }}\n notify_master \"/etc/become primary\"\n \
                 notify_backup \"/etc/become replica\"\n notify \"/etc/become told\"\n}}\n"
            )
        };
        for (node, priority) in [("n1", 110), ("n2", 100)] {
            c.write(node, "/etc/become", "#!/bin/sh\necho $1 $4 >> /etc/roles\n");
            c.ok(node, "chmod +x /etc/become");
            c.write("n1", &format!("/root/{node}.conf"), configuration(priority));
        }
        let has_roles =
            |node: &str, roles: &str| c.shows(node, "echo [$(cat /etc/roles)]", &[&format!("[{roles}]")]);
        c.ok("n1", &format!("ip address add {VIP}/24 dev eth0"));
        c.ok("n1", "cd /root && rhapsody config import-keepalived n1=n1.conf n2=n2.conf > site.toml");
        c.ok("n1", "rhapsody property set stonith-enabled=false && rhapsody stonith delete fence");
        c.ok("n1", "rhapsody apply /root/site.toml --wait=120");
        has_roles("n1", "primary told MASTER");
        has_roles("n2", "replica told BACKUP");

        c.must(&["crash", "n1"]);
        c.see("n2", "the address has moved", 120, |v| v.running("ip-10-77-0-100") == ["n2"]);
        c.must(&["boot", "n1"]);
        c.shows("n1", "rm -f /etc/roles; rhapsody cluster start --wait=120 && echo started", &["started"]);
        c.ok("n2", "rhapsody status wait 120");
        has_roles("n1", "replica told BACKUP");
        has_roles("n2", "replica told BACKUP primary told MASTER");
    }
}
