//! Migrates two running nodes from Debian's keepalived, with the commands of docs/keepalived.md.

use crate::services::{VIP, cluster};
use rhapsody_tests::{Cluster, has};

const PAGE: &str = include_str!("../../../docs/keepalived.md");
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
#[ignore = "takes a minute; run by 'make services'"]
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
