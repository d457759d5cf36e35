//! Only the cluster starts a unit that it runs on one node, and its stop leaves nothing behind.

use super::containers::SETTINGS;
use super::services::cluster;
use rhapsody_tests::{Cluster, can_run_live, has, until};
use std::time::Duration;

/// The service notes each of its starts on its node's disk.
const SERVICE: &str = "[Service]\nExecStart=/bin/sh -c 'echo %N >> /srv/starts; exec sleep infinity'\n";
const ONESHOT: &str = "[Service]\nType=oneshot\nRemainAfterExit=yes\n";
const AT_BOOT: &str = "[Install]\nWantedBy=multi-user.target\n";

fn install(c: &Cluster, node: &str, unit: &str, parts: &[&str]) {
    c.write(node, &format!("/etc/systemd/system/{unit}"), parts.concat());
}

/// A cluster of one node, which runs no resource by itself after a boot.
fn single_node(name: &str) -> Option<Cluster> {
    let c = can_run_live().then(|| Cluster::boot_with(name, 1, &["--systemd", "--cluster"]))?;
    c.ok("n1", "rhapsody property set stonith-enabled=false --force && rhapsody cluster disable");
    Some(c)
}

fn await_boot(c: &Cluster, node: &str) {
    until("the end of the boot", Duration::from_secs(120), || {
        let state = c.on(node, "systemctl is-active multi-user.target");
        if state.stdout == "active\n" { Ok(()) } else { Err(state.all()) }
    });
}

/// Cuts the power of n1, and returns those of the units that run after its boot.
fn active_after_boot<'a>(c: &Cluster, units: &[&'a str]) -> Vec<&'a str> {
    c.must(&["crash", "n1"]);
    c.must(&["boot", "n1"]);
    await_boot(c, "n1");
    let is_active = |unit: &&str| c.on("n1", &format!("systemctl is-active {unit}")).stdout == "active\n";
    units.iter().copied().filter(is_active).collect()
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_unit_is_held_only_while_it_is_an_uncloned_resource() {
    let Some(c) = single_node("held") else { return };
    let r = |words: &str| c.ok("n1", &format!("rhapsody {words} 2>&1"));
    let boots = || !active_after_boot(&c, &["web"]).is_empty();
    install(&c, "n1", "web.service", &[SERVICE, AT_BOOT]);
    r("resource create web systemd:web --wait=60");
    c.ok("n1", "systemctl enable web");
    assert!(!r("cluster check || true").contains("enabled-at-boot"));
    r("property set maintenance-mode=true");
    assert!(!boots());
    for unit in ["'rhapsody-hold*'", "web"] {
        c.shows("n1", &format!("journalctl -b -u {unit}"), &["web.service does not start at this boot"]);
    }
    c.ok("n1", "systemctl is-enabled web && systemctl start web && systemctl is-active web");

    r("cluster start --wait=120");
    r("property set maintenance-mode=false");
    r("resource clone web");
    assert!(boots(), "a clone is held");

    r("cluster start --wait=120");
    r("resource unclone web");
    assert!(!boots());
    r("cluster start --wait=120");
    c.see("n1", "the cluster starts the unit", 60, |view| view.running("web") == ["n1"]);
    r("resource delete web");
    assert!(boots(), "a deleted resource is held");

    r("cluster start --wait=120");
    r("resource create web systemd:web");
    // As after a downgrade, the program refuses the command.
    c.write("n1", "/root/older", "#!/bin/sh\n[ $# = 0 ] && exec /root/rhapsody-pcsd\n");
    c.ok("n1", "mv /usr/sbin/rhapsody-pcsd /root && install /root/older /usr/sbin/rhapsody-pcsd");
    assert!(boots(), "the unit is held after a downgrade");
    c.ok("n1", "! systemctl is-failed 'rhapsody-hold*' && mv /root/rhapsody-pcsd /usr/sbin");
    r("cluster destroy --force");
    assert!(boots(), "the unit is held without a cluster");
}

#[test]
#[ignore = "takes long: make test-long"]
fn each_kind_of_unit_is_held_and_the_boot_goes_on() {
    let Some(c) = single_node("held-kinds") else { return };
    let mount = "[Mount]\nWhat=tmpfs\nWhere=/srv/held\nType=tmpfs\n";
    let units: [(&str, &[&str]); 12] = [
        ("real.service", &[SERVICE, AT_BOOT, "Alias=nickname.service\n"]),
        ("db@.service", &[SERVICE, AT_BOOT]),
        ("required.service", &[SERVICE, "[Install]\nRequiredBy=multi-user.target\n"]),
        ("whole.service", &[ONESHOT, "ExecStart=/bin/true\n[Unit]\nWants=part.service\n", AT_BOOT]),
        ("part.service", &[SERVICE, "[Unit]\nPartOf=whole.service\n"]),
        ("pulled.service", &[SERVICE]),
        ("puller.service", &[SERVICE, "[Unit]\nWants=pulled.service\nAfter=pulled.service\n", AT_BOOT]),
        ("pulled.socket", &["[Socket]\nListenStream=8099\n[Install]\nWantedBy=sockets.target\n"]),
        ("srv-held.mount", &[mount, AT_BOOT]),
        ("sshd@trial.service", &[SERVICE, AT_BOOT]),
        ("typed.service", &[SERVICE, AT_BOOT]),
        ("typist.service", &[ONESHOT, "ExecStart=systemctl start typed\n", AT_BOOT]),
    ];
    units.iter().for_each(|(unit, parts)| install(&c, "n1", unit, parts));
    c.ok(
        "n1",
        "systemctl enable real db@1 db@2 required whole puller srv-held.mount sshd@trial typed typist",
    );
    let agents = "systemd:nickname systemd:db@1 service:required systemd:whole systemd:pulled \
                  systemd:srv-held.mount systemd:sshd@trial systemd:typed";
    for (number, agent) in agents.split_whitespace().enumerate() {
        c.ok("n1", &format!("rhapsody resource create r{number} {agent}"));
    }
    let check = c.on("n1", "rhapsody cluster check").all();
    assert_eq!(check.matches("[enabled-at-boot@").count(), 2, "{check}");
    assert!(
        check.contains("its restarts also starts pulled.service") && check.contains("sshd@trial"),
        "{check}"
    );

    let held = ["real", "db@1", "required", "whole", "part", "pulled", "srv-held.mount"];
    let free = ["db@2", "puller", "sshd@trial", "typed"];
    assert_eq!(active_after_boot(&c, &[&held[..], &free].concat()), free);

    c.ok(
        "n1",
        "systemctl disable puller && systemctl enable pulled.socket && rhapsody cluster start --wait=120",
    );
    c.see("n1", "the cluster starts all", 90, |view| {
        (0..8).all(|it| view.running(&format!("r{it}")) == ["n1"])
    });
    c.shows("n1", "rhapsody cluster check", &["pulled.socket starts at boot"]);
}

fn a_dependent_unit_follows_the_unit_that_it_requires(engine: &str) {
    let Some(c) = cluster("dependent", engine) else { return };
    let requires = "[Unit]\nRequires=db.service\nAfter=db.service\nRequiresMountsFor=/srv/uploads\n";
    c.on_each(|node| {
        install(&c, node, "db.service", &[SERVICE]);
        install(&c, node, "app.service", &[SERVICE, requires, AT_BOOT]);
        install(&c, node, "srv-uploads.mount", &["[Mount]\nWhat=tmpfs\nWhere=/srv/uploads\nType=tmpfs\n"]);
        c.ok(node, "systemctl enable app");
    });
    c.ok("n1", "rhapsody resource create db systemd:db --wait=120 && rhapsody cluster stop --all");
    for node in ["n1", "n2"] {
        c.must(&["crash", node]);
        c.must(&["boot", node]);
        await_boot(&c, node);
        c.ok(node, "! systemctl is-active db app srv-uploads.mount");
    }
    c.ok("n1", "rhapsody cluster start --all --wait=120");
    let runs_on = |node: &str, other: &str| {
        until(&format!("app runs only on {node}"), Duration::from_secs(120), || {
            let states = [(node, "app srv-uploads.mount"), (other, "app db")]
                .map(|(node, units)| c.on(node, &format!("systemctl is-active {units}")).stdout);
            if states == ["active\nactive\n", "inactive\ninactive\n"] { Ok(()) } else { Err(states.concat()) }
        });
    };
    c.ok("n1", "rhapsody constraint location db prefers n1");
    runs_on("n1", "n2");
    c.ok("n1", "rhapsody node standby n1");
    runs_on("n2", "n1");
    c.ok("n1", "rhapsody node unstandby n1");
    runs_on("n1", "n2");

    // The upgrade of a package restarts its enabled unit.
    c.ok("n2", "rhapsody cluster stop && systemctl add-wants multi-user.target db && systemctl restart db");
    runs_on("n1", "n2");
    c.shows("n2", "journalctl -b -u db", &["because the cluster runs it on n1"]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn dependent_on_embedded() {
    a_dependent_unit_follows_the_unit_that_it_requires("embedded");
}

#[test]
#[ignore = "takes long: make test-long"]
fn dependent_on_pacemaker() {
    a_dependent_unit_follows_the_unit_that_it_requires("pacemaker");
}

fn an_enabled_cluster_runs_a_unit_once_after_a_power_cut(engine: &str) {
    let Some(c) = cluster("power-cut", engine) else { return };
    c.on_each(|node| {
        install(&c, node, "web.service", &[SERVICE, AT_BOOT]);
        c.ok(node, "systemctl enable web");
    });
    c.ok("n1", "rhapsody cluster enable --all && rhapsody resource create web systemd:web --wait=120");
    c.on_each(|node| {
        c.shows(node, "cat /var/lib/pacemaker/cib/cib.xml", &["type=\"web\""]);
        c.ok(node, "rm -f /srv/starts");
    });
    for action in ["crash", "boot"] {
        c.nodes().iter().for_each(|node| drop(c.must(&[action, node])));
    }
    c.on_each(|node| await_boot(&c, node));
    c.see("n1", "the service is back", 180, |view| view.all_online(2) && view.running("web").len() == 1);
    let starts: String = c.nodes().iter().map(|node| c.on(node, "cat /srv/starts").stdout).collect();
    assert_eq!(starts, "web\n");

    c.ok("n1", "printf '[Service]\\nKillMode=process\\n' >> /etc/systemd/system/web.service && systemctl daemon-reload");
    let check = c.on("n1", "rhapsody cluster check").all();
    assert_eq!(check.contains("[leaves-processes@web@n1]"), engine == "pacemaker", "{check}");
    assert!(!check.contains("enabled-at-boot"), "{check}");
}

#[test]
#[ignore = "takes long: make test-long"]
fn power_cut_on_embedded() {
    an_enabled_cluster_runs_a_unit_once_after_a_power_cut("embedded");
}

#[test]
#[ignore = "takes long: make test-long"]
fn power_cut_on_pacemaker() {
    an_enabled_cluster_runs_a_unit_once_after_a_power_cut("pacemaker");
}

fn a_stopped_node_learns_which_units_to_hold(engine: &str) {
    const LEARNT: &str = "/var/lib/rhapsody/cluster-units.json";
    let Some(c) = cluster("learnt", engine) else { return };
    let units = ["late", "deleted", "cloned"];
    c.on_each(|node| {
        units.iter().for_each(|unit| install(&c, node, &format!("{unit}.service"), &[SERVICE, AT_BOOT]));
        c.ok(node, "systemctl enable late deleted cloned");
    });
    let r = |words: &str| c.ok("n2", &format!("rhapsody {words} 2>&1"));
    r("resource create deleted systemd:deleted --wait=120");
    r("resource create cloned systemd:cloned --wait=120");
    r("cluster stop n1");
    r("cluster disable n1");
    let stored = || c.ok("n1", "cat /var/lib/pacemaker/cib/cib.xml");
    let before = stored();
    r("resource delete deleted");
    r("resource clone cloned");
    r(r#"tools cibadmin -C -o resources -X '<primitive id="late" class="systemd" type="late"/>'"#);
    c.shows("n1", &format!("cat {LEARNT}"), &["late.service"]);
    assert_eq!(active_after_boot(&c, &units), ["deleted", "cloned"]);
    assert_eq!(stored(), before);

    c.ok("n1", "systemctl stop deleted && rhapsody cluster start --wait=180");
    c.shows("n1", &format!("test -e {LEARNT} || echo forgotten"), &["forgotten"]);
    r("cluster stop n1");
    c.shows("n1", &format!("cat {LEARNT}"), &["late.service"]);
    c.ok("n1", &format!("rhapsody cluster destroy --force && test ! -e {LEARNT}"));
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_stopped_node_learns_on_embedded() {
    a_stopped_node_learns_which_units_to_hold("embedded");
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_stopped_node_learns_on_pacemaker() {
    a_stopped_node_learns_which_units_to_hold("pacemaker");
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_stop_ends_the_leftovers_of_an_uncloned_unit() {
    let Some(c) = single_node("leftovers") else { return };
    for (number, (name, mode, options, survives)) in [
        ("workers", "process", "op stop timeout=20s", false),
        ("unkilled", "none", "op stop timeout=30s", false),
        ("spared", "process", "meta kill-leftovers=false", true),
        ("cloned", "process", "clone", true),
        ("crond", "process", "", true),
    ]
    .into_iter()
    .enumerate()
    {
        // The child ignores SIGTERM.
        let child = format!("sleep 900{number}");
        let start = format!("ExecStart=/bin/sh -c '(trap \"\" TERM; exec {child}) & exec sleep infinity'\n");
        install(&c, "n1", &format!("{name}.service"), &["[Service]\n", &start, "KillMode=", mode]);
        c.ok("n1", &format!("rhapsody resource create {name} systemd:{name} {options} --wait=60"));
        c.shows("n1", &format!("pgrep -axf '{child}'"), &[&child]);
        c.ok("n1", &format!("rhapsody resource disable {name} --wait=90"));
        assert_eq!(!c.on("n1", &format!("pgrep -xf '{child}'")).stdout.is_empty(), survives, "{name}");
    }
    let logged = ["workers.service had left processes behind", "had outlived unkilled.service"];
    c.shows("n1", "rhapsody log", &logged);
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_unit_with_an_unsafe_container_is_refused() {
    let Some(c) =
        ["podman", "runc", "busybox"].into_iter().all(has).then(|| single_node("containers")).flatten()
    else {
        return;
    };
    SETTINGS[1..].iter().for_each(|(path, text)| c.write("n1", path, text));
    c.ok("n1", "tar -C /bin -c busybox | podman import -q --change 'VOLUME /data' - localhost/shop");
    let run = |options: &str| {
        let podman = "/usr/bin/podman run --network=host";
        format!("[Service]\nDelegate=yes\nExecStart={podman} {options} localhost/shop /busybox sleep 600\n")
    };
    for (options, says) in [
        ("-v /srv:/data", "container-outlives"),
        ("--cgroups=split -v /srv:/data --restart always", "container-restarts"),
        ("--cgroups=split", "anonymous volume at /data"),
    ] {
        install(&c, "n1", "shop.service", &[&run(options)]);
        c.ok("n1", "systemctl daemon-reload");
        c.refused("n1", "rhapsody resource create shop systemd:shop --disabled", &[says, "--force"]);
    }
    let xml = r#"<primitive id="shop" class="service" type="shop"/>"#;
    let said = c.ok("n1", &format!("! rhapsody tools cibadmin -C -o resources -X '{xml}' 2>&1"));
    assert!(said.contains("anonymous") && said.contains("--force"), "{said}");
    c.refused("n1", "rhapsody resource create-service shop unit=shop", &["anonymous"]);
    c.ok("n1", "rhapsody resource create shop systemd:shop --disabled --force");
    c.ok("n1", "rhapsody resource enable shop --wait=60");
    c.shows("n1", "rhapsody cluster check", &["an anonymous volume at /data", "local-data@shop"]);

    install(&c, "n1", "sound.service", &[&run("--cgroups=split -v /srv:/data/")]);
    c.ok("n1", "rhapsody resource create sound systemd:sound --disabled");
}
