//! `cluster copy` on three nodes with nginx, while a client asks for a page all the time.

use super::{VIP, holder};
use rhapsody_tests::{Cluster, can_run_live, has};

const FILE: &str = "/etc/nginx/nginx.conf";
/// It writes a line for each request, until /etc/stop exists.
const CLIENT: &str = "for i in $(seq 6000); do [ -e /etc/stop ] && break; \
                      curl -fs -m 20 http://10.77.0.100/ || echo failed; sleep 0.1; done > /etc/answers";

fn conf(page: &str) -> String {
    format!(
        "pid /run/nginx.pid;\nevents {{}}\nhttp {{\naccess_log off;\ninclude /etc/nginx/conf.d/*;\n\
         server {{ listen 80; return 200 '{page}\\n'; }}\n}}\n"
    )
}

fn all_have(c: &Cluster, page: &str) {
    c.nodes().iter().for_each(|node| assert_eq!(c.ok(node, &format!("cat {FILE}")), conf(page), "{node}"));
}

fn start(engine: &str) -> Cluster {
    let c = Cluster::boot_with(&format!("copy-{engine}"), 3, &["--systemd"]);
    c.on_each(|node| {
        c.write(node, FILE, conf("old"));
        c.ok(
            node,
            "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab; mkdir -p /var/log/nginx /var/lib/nginx",
        );
    });
    c.authenticate();
    c.set_up("site", &[&format!("totem token=10000 --engine {engine} --start --wait=180")]);
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list=n1,n2,n3 --wait=120");
    c.ok("n1", &format!("rhapsody resource create-service web unit=nginx address={VIP}/24 --wait=120"));
    c
}

/// The file system of the copied files is full on one node. It is not that of the store.
fn a_full_disk_changes_no_node(c: &Cluster, source: &str, full: &str) {
    c.on_each(|node| {
        c.ok(node, "mkdir /etc/site && mount -t tmpfs -o size=1m none /etc/site && mkdir /etc/site/pages");
        c.ok(node, "echo old > /etc/site/pages/a");
    });
    c.ok(full, "! cat /dev/zero > /etc/site/filler");
    c.ok(source, "cd /etc/site/pages && echo new > a && head -c 99999 /dev/urandom > b && chown www-data: b");
    let copy = "rhapsody cluster copy /etc/site/pages --yes";
    c.refused(source, copy, &["No space left on device", "no file was changed on any node"]);
    for node in c.nodes().iter().filter(|node| *node != source) {
        assert_eq!(
            c.ok(node, "cd /etc/site; ls -A pages; ls -A | grep -v filler; cat pages/a"),
            "a\npages\nold\n"
        );
    }
    c.shows(source, "rhapsody status", &["The copy of /etc/site/pages", "is not finished on", full]);
    c.ok(full, "rm /etc/site/filler");
    c.ok(source, copy);
    let describe = "cd /etc/site; ls -A; stat -c '%n %U %G %a' pages/*; cat pages/* | md5sum";
    c.nodes().iter().for_each(|node| assert_eq!(c.ok(node, describe), c.ok(source, describe)));
    assert!(!c.ok(full, "rhapsody status").contains("is not finished"));
}

fn nginx_conf_is_copied_and_taken_back(engine: &str) {
    if !(can_run_live() && has("nginx") && has("curl") && (engine == "embedded" || has("pacemakerd"))) {
        return;
    }
    let c = start(engine);
    let active = &holder(&c, "web-unit");
    let spare = &c.other_than(&[active]);
    let mut client = c.spawn("client", CLIENT);
    c.shows("client", "tail -1 /etc/answers", &["old"]);

    c.write(active, FILE, conf("new"));
    let fix = format!("rhapsody cluster copy {FILE} --from {active}");
    c.shows(spare, "rhapsody cluster check --full || true", &[&fix]);
    c.refused(spare, &fix, &["use --yes"]);
    let plan = c.ok(spare, &format!("{fix} --dry-run"));
    assert!(
        plan.contains(&format!("{spare}: replace {FILE}")) && plan.contains("Used by: web-unit"),
        "{plan}"
    );
    assert_eq!(c.ok(spare, &format!("cat {FILE}")), conf("old"));
    c.ok(spare, &format!("{fix} --yes"));
    all_have(&c, "new");
    c.shows(spare, "rhapsody cluster check || true", &["Not proven"]);
    c.shows("client", "tail -1 /etc/answers", &["old"]);
    c.ok(active, "systemctl reload nginx");
    c.shows("client", "tail -1 /etc/answers", &["new"]);

    c.ok(spare, &format!("rhapsody cluster copy undo {FILE} --yes"));
    all_have(&c, "old");
    c.ok(active, "systemctl reload nginx");
    c.shows("client", "tail -1 /etc/answers", &["old"]);

    // The nodes have no ssh.
    c.ok(spare, "cd /etc/nginx && echo '# note' > conf.d/note && crm cluster copy conf.d/note");
    assert_eq!(c.ok(active, "ls -A /etc/nginx/conf.d"), "note\n");
    a_full_disk_changes_no_node(&c, active, spare);

    c.ok("client", "touch /etc/stop");
    client.wait().unwrap();
    assert_eq!(c.ok("client", "sort -u /etc/answers; rm /etc/stop /etc/answers"), "new\nold\n");
}

#[test]
#[ignore = "takes long: make test-long"]
fn embedded() {
    nginx_conf_is_copied_and_taken_back("embedded");
}

#[test]
#[ignore = "takes long: make test-long"]
fn pacemaker() {
    nginx_conf_is_copied_and_taken_back("pacemaker");
}
