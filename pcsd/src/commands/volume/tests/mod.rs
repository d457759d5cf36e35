mod adopt;
mod diagnosis;
mod loop_devices;
mod promote;
#[path = "../../../../inspect/src/drbd/testdata/samples.rs"]
mod samples;

use super::meeting::meet;
use rhapsody_cib::Cib;
use rhapsody_procedures::volume::{Handlers, Record, validate_creation, with_disk};
use rhapsody_requests::volume::{CreateVolume, PlannedDisk};
use serde_json::json;
use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

fn request(disks: [&str; 2]) -> CreateVolume {
    let disks = ["n1", "n2"].into_iter().zip(disks).map(|(node, path)| (node.to_owned(), path.to_owned()));
    let mut request = CreateVolume::default();
    (request.name, request.disks, request.mount) = ("data".into(), disks.collect(), "/srv/data".into());
    request
}

fn record(version: u8) -> Record {
    let members = [1, 2].map(|number| {
        let disk = PlannedDisk::new(&format!("n{number}"), &format!("/dev/vg/{number}"), 0, None);
        json!({"disk": disk, "address": format!("192.0.2.{number}:7789")})
    });
    let record = json!({
        "request": request(["/dev/vg/1", "/dev/vg/2"]), "members": members, "version": version, "minor": 3,
        "uuid": "uuid", "secret": "hush", "rate": 10,
    });
    serde_json::from_value(record).unwrap()
}

/// The CIB as a creation leaves it.
fn cib() -> Cib {
    record(8).added_to(&Cib::empty(), 0).unwrap()
}

#[test]
fn a_request_with_text_that_could_reach_drbds_file_is_refused() {
    let nodes = ["n1", "n2", "n3"].map(str::to_owned);
    let good = request(["/dev/vg/1", "/dev/disk/by-path/pci-0000:00:1f.2-ata-1"]);
    let mut with_slash = good.clone();
    (with_slash.mount, with_slash.identities) = ("/srv/data/".into(), vec!["x".into()]);
    assert_eq!(validate_creation(&with_slash, &nodes).unwrap(), good);
    let edits: [fn(&mut CreateVolume); 14] = [
        |it| it.accept = vec!["anything".into()],
        |it| it.name = "all".into(),
        |it| it.name = "../x".into(),
        |it| it.name = String::new(),
        |it| it.mount = "/".into(),
        |it| it.mount = "/srv/../etc".into(),
        |it| it.mount = "/srv/a b".into(),
        |it| it.fstype = Some("vfat".into()),
        |it| it.rate = Some(0),
        |it| it.disks["n1"] = "/dev/x\"; }".into(),
        |it| it.disks["n1"] = "/dev/../etc/passwd".into(),
        |it| it.disks["n1"] = "sdb".into(),
        |it| drop(it.disks.insert("n3".into(), "/dev/vg/3".into())),
        |it| drop(it.disks.pop().and(it.disks.insert("n9".into(), "/dev/vg/9".into()))),
    ];
    for edit in edits {
        let mut bad = good.clone();
        edit(&mut bad);
        assert!(validate_creation(&bad, &nodes).is_err(), "{bad:?}");
    }
}

#[test]
fn a_creation_is_refused_where_the_cluster_would_not_start_the_volume() {
    let rows = [
        ("x", "y", None),
        ("maintenance-mode", "y", Some("the cluster is in maintenance mode")),
        ("x", "standby", Some("n2 is in standby")),
        ("x", "maintenance", Some("n2 is in maintenance")),
    ];
    for (property, attribute, expected) in rows {
        let cib = format!(
            r#"<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration><crm_config>
            <cluster_property_set id="p"><nvpair id="p1" name="{property}" value="true"/></cluster_property_set>
            </crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2">
            <instance_attributes id="a"><nvpair id="a1" name="{attribute}" value="true"/></instance_attributes>
            </node></nodes><resources/><constraints/></configuration><status>
            <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
            <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
            </status></cib>"#
        );
        let view = rhapsody_procedures::View::parse(cib.into(), 0).unwrap();
        let all = super::setting::obstacles(&view, &request(["/dev/vg/1", "/dev/vg/2"]), 0);
        let found = all.iter().filter_map(|it| it.strip_suffix(", and would not start the volume"));
        assert_eq!(Vec::from_iter(found), Vec::from_iter(expected));
    }
}

#[test]
fn the_file_of_each_version_is_fenced_and_takes_another_disk() {
    for version in [8, 9] {
        let file = with_disk(&record(version).file(), "n2", "/dev/vg/2", "/dev/vg/new").unwrap();
        let quorum = if version == 9 { "options { quorum majority; }" } else { "" };
        let common =
            format!("common {{ net {{ protocol A; after-sb-0pri discard-younger-primary; }} {quorum} }}\n");
        let resource =
            &rhapsody_inspect::drbd::config::Config::parse(&(common + &file)).unwrap().resources["data"];
        assert!(resource.lack_of_fencing.is_none() && resource.discarding.is_empty());
        let [fence, unfence] = Handlers::of(version).commands();
        assert_eq!((&resource.fence_command, &resource.unfence_commands), (&Some(fence), &vec![unfence]));
        assert_eq!(resource.quorum_of_all, None);
        let disks = ["n1", "n2"].map(|node| resource.host(node).unwrap().volumes[0].disk.clone().unwrap());
        assert_eq!(disks, ["/dev/vg/1", "/dev/vg/new"]);
        assert!(with_disk(file.split_once('\n').unwrap().1, "n2", "/dev/vg/new", "/dev/x").is_err());
    }
}

#[test]
#[ignore = "needs drbd-utils: make test-system"]
fn drbdadm_accepts_the_file_of_each_version() {
    for (version, program) in [(8, "/lib/drbd/drbdadm-84"), (9, "/usr/sbin/drbdadm")] {
        if !std::path::Path::new(program).exists() {
            return rhapsody_test_support::missing("needs drbd-utils");
        }
        // A loaded module decides which version drbdadm is.
        if std::path::Path::new("/proc/drbd").exists() {
            return rhapsody_test_support::skipped("DRBD's module is loaded");
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("global {{ usage-count no; }}\n{}", record(version).file())).unwrap();
        let mut command = std::process::Command::new(program);
        command.env("__DRBD_NODE__", "n1").arg("--config-file").arg(file.path()).args([
            "--dry-run",
            "dump",
            "all",
        ]);
        let output = command.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let config =
            rhapsody_inspect::drbd::config::Config::parse(&String::from_utf8_lossy(&output.stdout)).unwrap();
        let resource = &config.resources["data"];
        assert_eq!(
            (resource.host("n2").unwrap().volumes[0].minor, &resource.lack_of_fencing),
            (Some(3), &None)
        );

        // The advice for a mirror without fencing is followed.
        let hosts = record(version).file();
        let hosts = &hosts[hosts.find("    on ").unwrap()..];
        let settings = Handlers::of(version).settings();
        let text = format!(
            "global {{ usage-count no; }} resource data {{ device minor 3; meta-disk internal; {settings}\n{hosts}"
        );
        std::fs::write(&file, text).unwrap();
        let output = command.output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let advised =
            rhapsody_inspect::drbd::config::Config::parse(&String::from_utf8_lossy(&output.stdout)).unwrap();
        assert_eq!(
            advised.resources["data"].fence_command.as_ref(),
            Some(&Handlers::of(version).commands()[0])
        );
    }
}

#[test]
fn the_resources_are_valid_and_need_free_ids() {
    let cib = cib();
    assert!(cib.errors().is_empty(), "{:?}", cib.errors());
    let mirror = rhapsody_ops::volume::find(&cib, "data").unwrap();
    assert_eq!((mirror.nodes(&cib), mirror.bars(&cib).count()), (vec!["n1".to_owned(), "n2".to_owned()], 1));
    // DRBD's handlers fail on a constraint that differs from theirs.
    assert!(cib.to_xml().contains(r#"role="Master" score="-INFINITY""#));
    assert_eq!(record(8).added_to(&cib, 0).err().unwrap(), "data-drbd-clone");
}

#[test]
fn the_check_never_advises_to_delete_the_constraint_of_a_stale_copy() {
    use crate::commands::test_clusters::{cluster, set_transient, settled, site};
    let view = settled(&cluster("", ""), |cib| {
        *cib = record(8).added_to(cib, 0).unwrap();
        ["n1", "n2"].into_iter().for_each(|node| set_transient(cib, node, "master-data-drbd", "10000"));
    });
    let checked = rhapsody_readiness::check(&view.cib, &site(), rhapsody_readiness::Scope::All);
    let text = serde_json::json!(checked).to_string();
    assert!(
        !checked.ready && text.contains("keep the constraint") && !text.contains("delete drbd"),
        "{text}"
    );
}

#[test]
fn no_promotion_is_predicted_if_drbds_quorum_needs_every_host() {
    use crate::commands::test_clusters::{cluster, set_transient, settled, site};
    let view = settled(&cluster("", ""), |cib| {
        *cib = record(9).added_to(cib, 0).unwrap();
        let bar = rhapsody_ops::volume::find(cib, "data").unwrap().bars(cib).next().unwrap().element();
        cib.remove(bar);
        ["n1", "n2"].into_iter().for_each(|node| set_transient(cib, node, "master-data-drbd", "10000"));
    });
    let mut site = site();
    let check = |site: &_| {
        json!(rhapsody_readiness::check(&view.cib, site, rhapsody_readiness::Scope::All)).to_string()
    };
    assert!(!check(&site).contains("cannot be promoted"));
    for node in ["n1", "n2"] {
        let finding = rhapsody_reports::conditions::Kind::MirrorQuorum.says("").of("data-drbd").on(node);
        site.file_findings.push(finding);
    }
    assert!(check(&site).contains("cannot be promoted: DRBD's quorum needs every host"));
}

#[tokio::test]
async fn the_port_must_be_open_to_the_other_node() {
    let free = |host: &str| -> SocketAddr { TcpListener::bind((host, 0)).unwrap().local_addr().unwrap() };
    let (a, b, long) = (free("127.0.0.2"), free("127.0.0.3"), Duration::from_secs(600));
    assert_eq!(tokio::join!(meet(a, b, "token", long), meet(b, a, "token", long)), (Ok(()), Ok(())));
    let error = meet(a, b, "token", Duration::from_millis(50)).await.unwrap_err();
    assert!(error.contains(&format!("cannot connect to {b}")), "{error}");
}
