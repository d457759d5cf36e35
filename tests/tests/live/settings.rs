//! Settings that are not supported: those that affect safety are refused, the others appear in `status`.

use rhapsody_tests::{Cluster, can_run_live};
use std::fs;
use std::os::unix::fs::symlink;
use std::process::Command;

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn unsafe_settings_are_refused_and_others_are_reported() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("settings", 2);
    c.authenticate();
    c.set_up("settings", &[]);
    for node in ["n1", "n2"] {
        let device = r"s/two_node: 1/device {\n model: disk\n net {\n host: 127.0.0.1\n }\n }/";
        let options = r"s,^totem {,&\n ip_dscp: 46\n keyfile: /etc/corosync/other.key,";
        c.ok(
            node,
            &format!(
                "cd /etc/corosync && mv authkey other.key && sed -i '{device}; {options}' corosync.conf"
            ),
        );
    }
    c.refused("n1", "rhapsody cluster start", &["quorum device cannot be used", "`disk`"]);
    c.ok("n1", "rhapsody quorum device remove");
    c.ok("n1", "rhapsody cluster start --all --wait=60");
    c.shows("n1", "rhapsody status", &["totem.ip_dscp in corosync.conf is ignored on n1, n2"]);
    c.refused("n1", "rhapsody cluster config set quorum.votes 2", &["`quorum.votes` is not supported"]);

    let pair = r#"<nvpair id="w" name="stonith-watchdog-timeout" value="10s"/>"#;
    let set = format!(r#"<cluster_property_set id="watchdog">{pair}</cluster_property_set>"#);
    for command in [
        "rhapsody property set stonith-watchdog-timeout=10s --force",
        "crm_attribute -n stonith-watchdog-timeout -v 10s",
        "crm -F configure property stonith-watchdog-timeout=10s",
        &format!("cibadmin -C -o crm_config -X '{set}'"),
        "rhapsody cluster cib /run/cib.xml && rhapsody -f /run/cib.xml property set stonith-watchdog-timeout=10s \
         && rhapsody cluster cib-push /run/cib.xml --config",
    ] {
        c.refused(
            "n2",
            command,
            &["stonith-watchdog-timeout=10s cannot fence n1: its watchdog is not armed"],
        );
    }
    let pill = r#"cibadmin -C -o resources -X '<primitive id="pill" class="stonith" type="fence_sbd"/>'"#;
    c.refused("n1", pill, &["sbd does not read its disk on n1, n2"]);
    c.ok("n1", "rhapsody property set shutdown-escalation=5min");
    c.shows("n1", "rhapsody status", &["shutdown-escalation=5min is not supported"]);

    // A new key goes into the file that `keyfile` names.
    c.ok("n1", "rhapsody cluster authkey corosync && test ! -e /etc/corosync/authkey");
    c.ok("n2", "rhapsody cluster stop --force && rhapsody cluster start --wait=60");
    c.see("n1", "n2 has joined with the new key", 30, |view| view.all_online(2));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn nodes_with_only_an_address_take_their_host_names() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("unnamed", 2);
    let nodes = ["n1", "n2"].map(|node| format!("node {{\nring0_addr: {}\n}}\n", c.address(node))).concat();
    let conf = format!(
        "totem {{\nversion: 2\ntransport: udpu\n}}\nnodelist {{\n{nodes}}}\n\
         quorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\n"
    );
    for node in ["n1", "n2"] {
        c.ok(node, "mkdir -p /etc/corosync");
        c.write(node, "/etc/corosync/corosync.conf", &conf);
        c.ok(node, "rhapsody cluster start");
    }
    c.shows("n1", "crm_mon -1", &["partition with quorum", "Online: [ n1 n2 ]"]);
}

#[test]
fn the_core_requires_sbd_where_it_is_enabled_and_has_a_disk() {
    let generator = concat!(env!("CARGO_MANIFEST_DIR"), "/../packaging/systemd/rhapsody-sbd-generator");
    for (is_enabled, settings, is_required) in [
        (true, "SBD_DEVICE=\"/dev/a;/dev/b\"", true),
        (true, "#SBD_DEVICE=/dev/a\nSBD_DEVICE=\"\"", false),
        (false, "SBD_DEVICE=/dev/a", false),
    ] {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        let links = root.join("etc/systemd/system/corosync.service.requires");
        for directory in [&links, &root.join("etc/default"), &root.join("usr/sbin")] {
            fs::create_dir_all(directory).unwrap();
        }
        symlink("/bin/true", root.join("usr/sbin/sbd")).unwrap();
        fs::write(root.join("etc/default/sbd"), settings).unwrap();
        if is_enabled {
            symlink("/lib/systemd/system/sbd.service", links.join("sbd.service")).unwrap();
        }
        assert!(
            Command::new(generator)
                .arg(root.join("out"))
                .env("RHAPSODY_ROOT", root)
                .status()
                .unwrap()
                .success()
        );
        let drop_in =
            fs::read_to_string(root.join("out/rhapsody-core.service.d/sbd.conf")).unwrap_or_default();
        assert_eq!(drop_in.contains("Requires=sbd.service"), is_required, "{settings}");
    }
}
