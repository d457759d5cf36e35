use super::{Setup, parse};
use crate::node_process::authkey;
use rhapsody_host::Paths;
use std::fs;

/// Node n1 has two links, n2 has a host name, and n3 has an address of this machine.
const CONF: &str = "\
totem {
    version: 2
    cluster_name: c
    transport: knet
    token: 1000
    token_coefficient: 100
    crypto_cipher: aes256
    crypto_hash: sha256
    interface {
        linknumber: 1
        mcastport: 6000
    }
}

# a comment
nodelist {
    node {
        ring0_addr: 192.0.2.1
        ring1_addr: fd00::1
        name: n1
        nodeid: 4
    }

    node {
        ring0_addr: n2
        name: n2
        nodeid: 2
    }
    node {
        ring0_addr: 127.0.0.1
        name: n3
        nodeid: 3
    }
}

quorum {
    provider: corosync_votequorum
    two_node: 1
}
";

fn identify(conf: &str, node_name: Option<&str>) -> anyhow::Result<(u32, String)> {
    let root = tempfile::tempdir()?;
    let paths = rhapsody_host::Paths::below(root.path());
    parse(conf).unwrap().identify(&paths, node_name).map(|setup| (setup.id, setup.name))
}

/// [`CONF`] with another address for n3, and without the host name of n2.
fn with_n3_at(address: &str) -> String {
    CONF.replace("127.0.0.1", address).replace("addr: n2", "addr: 203.0.113.2")
}

#[test]
fn settings_nodes_and_addresses_are_parsed() {
    let setup = parse(CONF).unwrap();
    assert_eq!((setup.token_ms, setup.encrypted, setup.cluster_name.as_str()), (1100, true, "c"));
    let nodes: Vec<_> = setup.nodes.iter().map(|node| (node.id, node.name.as_str())).collect();
    assert_eq!(nodes, [(2, "n2"), (3, "n3"), (4, "n1")]);
    assert_eq!(setup.quorum.expected_votes, 3);
    assert!(!setup.endpoints().names().is_empty());
    let addresses = setup.literal_addresses();
    assert_eq!(addresses[&4], ["192.0.2.1:5405".parse().ok(), "[fd00::1]:6000".parse().ok()]);
    assert_eq!(addresses[&2], [None]);
}

#[test]
fn a_given_node_name_must_be_in_the_nodelist() {
    assert_eq!(identify(CONF, Some("n2")).unwrap(), (2, "n2".to_owned()));
    assert!(identify(CONF, Some("n9")).unwrap_err().to_string().contains("n9"));
}

#[test]
fn without_a_name_this_node_is_found_by_a_local_address() {
    assert_eq!(identify(CONF, None).unwrap(), (3, "n3".to_owned()));
    assert_eq!(identify(&with_n3_at("localhost"), None).unwrap(), (3, "n3".to_owned()));
    assert!(identify(&with_n3_at("192.0.2.3"), None).unwrap_err().to_string().contains("n2, n3, n1"));
}

#[test]
fn the_mode_and_the_priorities_choose_the_links() {
    // Sets of links have one bit for each link.
    let (link_1, both_links) = (0b10, 0b11);
    let chosen = |conf: String| parse(&conf).unwrap().routing.choose(both_links, 0);
    assert_eq!(chosen(CONF.replace("mcastport: 6000", "knet_link_priority: 9")), link_1);
    assert_eq!(chosen(CONF.replace("token: 1000", "link_mode: active")), both_links);
}

#[test]
fn unsafe_settings_refuse_a_start_but_not_the_successor_of_a_running_node() {
    let temp = tempfile::tempdir().unwrap();
    let root = temp.path();
    let paths = Paths::below(root);
    for directory in [paths.at("/etc/corosync"), paths.run()] {
        fs::create_dir_all(directory).unwrap();
    }
    let start = || Setup::read_at_start(&paths, Some("n1"));
    let refusal = || format!("{:#}", start().err().unwrap());
    let hash_only = CONF.replace("aes256", "none");
    let with_device = hash_only.replace("two_node: 1", "device {\nmodel: net\n}");
    fs::write(paths.corosync_conf(), &hash_only).unwrap();
    assert!(refusal().contains("cannot read the authkey"), "{}", refusal());
    fs::write(paths.corosync_conf(), &with_device).unwrap();
    assert!(refusal().contains("`host` is missing"), "{}", refusal());

    // These are the files that release 0.1.0 leaves for its successor.
    fs::write(paths.node_name(), "n1").unwrap();
    fs::write(paths.corosync_conf_in_force(), &with_device).unwrap();
    let setup = start().unwrap();
    assert!(setup.has_former_key && setup.authkey == authkey::NO_KEY);
    assert!(setup.witness_problem.is_some() && setup.quorum.device.is_none());

    // A device that was added to the file since then does not come into force.
    fs::write(paths.corosync_conf_in_force(), &hash_only).unwrap();
    assert_eq!(start().unwrap().text, hash_only);
}

#[test]
fn a_bad_file_is_refused_with_its_line() {
    let error = parse(&CONF.replace("nodeid: 3", "nodeid: 2")).err().unwrap().to_string();
    assert!(error.contains("line"), "{error}");
    assert!(parse("totem {\n").is_err());
}
