//! Forms clusters with join tokens, and takes reinstalled nodes back.

use rhapsody_tests::{Cluster, Output, can_run_live, has, has_programs};

const STORE: &str = "var/lib/rhapsody/join-tokens.json";
const NOT_ACCEPTED: &str = "used, expired, revoked or altered";
/// The log of the service's starts and stops, which all nodes share.
const ACTIONS: &str = "/run/rhapsody-lab/actions";

fn token(c: &Cluster, member: &str, words: &str) -> String {
    c.ok(member, &format!("rhapsody cluster join-token create {words}")).trim().to_owned()
}

fn join_line(token: &str) -> String {
    format!("echo {token} | rhapsody cluster join")
}

fn join(c: &Cluster, node: &str, token: &str) -> Output {
    let output = c.on(node, &join_line(token));
    assert_eq!(output.code, 0, "{node}: {}", output.all());
    output
}

/// Replaces bytes within a token, as someone would who has decoded it.
fn altered(c: &Cluster, token: &str, script: &str) -> String {
    let (prefix, encoded) = token.split_once('_').unwrap();
    let padding = "=".repeat(encoded.len().next_multiple_of(4) - encoded.len());
    let line = format!(
        "echo {encoded}{padding} | basenc -d --base64url | basenc -w0 --base16 | sed -E '{script}' | basenc -d --base16 \
         | basenc -w0 --base64url"
    );
    let changed = format!("{prefix}_{}", c.ok("n1", &line).trim_end_matches('='));
    assert_ne!(changed, token);
    changed
}

/// A plain lab whose n1 is a cluster, and the function that gives a node's address.
fn first_node(name: &str) -> (Cluster, impl Fn(&str) -> String + use<>) {
    let c = Cluster::boot_plain(name, 3, &[]);
    let list = c.must(&["list"]).stdout;
    let first = list.split_whitespace().find(|word| word.starts_with("127.77.")).expect(&list);
    let network = first.rsplit_once('.').unwrap().0.to_owned();
    let address = move |node: &str| format!("{network}.1{}", &node[1..]);
    c.ok("n1", &format!("rhapsody cluster init web addr={}", address("n1")));
    (c, address)
}

#[test]
fn a_token_joins_one_host_once() {
    if !has_programs() {
        return;
    }
    let (c, address) = first_node("join-once");
    let for_n2 = || token(&c, "n1", &format!("n2 addr={}", address("n2")));
    let files = || c.ok("n1", "cat etc/corosync/corosync.conf var/lib/rhapsody/pcsd/known-hosts");
    let before = files();
    let joins_nothing = |node: &str, token: &str| {
        c.refused(node, &join_line(token), &[NOT_ACCEPTED]);
        c.ok(node, "test ! -e etc/corosync/authkey && ! grep hacluster var/lib/rhapsody/pcsd/tokens.json");
    };

    let revoked = for_n2();
    c.ok("n1", "rhapsody cluster join-token revoke n2");
    joins_nothing("n2", &revoked);
    let expired = for_n2();
    c.ok("n1", &format!("sed -i 's/\"expires_at\":[0-9]*/\"expires_at\":1/' {STORE}"));
    joins_nothing("n2", &expired);
    let valid = for_n2();
    joins_nothing("n2", &altered(&c, &valid, "s/.{16}$/0000000000000000/"));
    joins_nothing("n3", &altered(&c, &valid, "s/6E32/6E33/"));
    c.refused("n3", &join_line(&valid), &["the token is for n2, but this host is called n3"]);
    c.refused("n2", &join_line(&valid[..60]), &["not a whole join token"]);
    assert_eq!(files(), before);

    let mailed = c.on("n2", &format!("echo {valid} | fold -w 40 | sed 's/^/> /' | rhapsody cluster join"));
    assert!(mailed.code == 0 && mailed.all().contains("No device can fence 'n1', 'n2'"), "{}", mailed.all());
    c.see("n2", "both are members", 30, |v| v.quorate && v.all_online(2));
    assert_eq!(c.ok("n1", "rhapsody cluster join-token list"), "");
    c.ok("n1", "rhapsody cluster stop n2");
    c.ok("n2", "rhapsody cluster destroy --yes");
    c.refused("n2", &join_line(&valid), &[NOT_ACCEPTED]);
    c.on_each(|node| assert_eq!(c.on(node, "grep -rlsD skip rhjoin1_ var etc run").stdout, ""));
}

#[test]
fn a_join_spares_another_cluster_and_needs_the_members_certificate() {
    if !has_programs() {
        return;
    }
    let (c, address) = first_node("join-safe");
    let [for_n2, for_n3] =
        ["n2", "n3"].map(|node| token(&c, "n1", &format!("{node} addr={}", address(node))));
    c.ok(
        "n3",
        &format!("rhapsody cluster init own addr={} && rhapsody property set batch-limit=7", address("n3")),
    );
    let state = || {
        c.ok("n3", "cat etc/corosync/* var/lib/rhapsody/pcsd/tokens.json | cksum; rhapsody property config")
    };
    let before = state();
    c.refused("n3", &format!("{} --force", join_line(&for_n3)), &["the cluster 'own'"]);
    c.refused("n3", "rhapsody cluster init again", &["the cluster 'own'"]);
    assert_eq!(state(), before);

    // n1 would accept the token, if it got it.
    let grants = c.ok("n1", &format!("cat {STORE}"));
    for file in ["pcsd.crt", "pcsd.key"] {
        c.write("n1", file, c.ok("n3", &format!("cat var/lib/rhapsody/pcsd/{file}")));
    }
    c.ok("n1", "rhapsody pcsd certkey pcsd.crt pcsd.key --force");
    c.refused("n2", &join_line(&for_n2), &["does not have the certificate", "was not sent"]);
    assert_eq!(c.ok("n1", &format!("cat {STORE}")), grants);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_cluster_grows_under_a_service_and_takes_a_node_back() {
    if can_run_live() && has("nft") && has("curl") {
        grow_and_take_back(&Cluster::boot_with("join", 3, &["--systemd", "--token", "3000"]), "embedded");
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn pacemaker_does_the_same() {
    if can_run_live() && has("nft") && has("curl") && has("pacemakerd") {
        grow_and_take_back(
            &Cluster::boot_with("join-pcmk", 3, &["--systemd", "--token", "3000"]),
            "pacemaker",
        );
    }
}

fn grow_and_take_back(c: &Cluster, engine: &str) {
    let agent = format!(
        "#!/bin/sh\ncase $1 in start|stop) echo $1 $(uname -n) >> {ACTIONS} ;; esac\n\
         exec /usr/lib/ocf/resource.d/heartbeat/Dummy \"$@\"\n"
    );
    c.on_each(|node| {
        c.write(node, "/tmp/agent", &agent);
        c.ok(node, "install -D /tmp/agent /usr/lib/ocf/resource.d/logged/Dummy");
        c.ok(
            node,
            "ln -sf rhapsody-agent /usr/sbin/fence_rhapsody_lab && echo 127.0.0.1 localhost > /etc/hosts",
        );
    });
    c.ok("n1", &format!("rhapsody cluster init web addr=10.77.0.11 --engine {engine}"));
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list=n1,n2,n3");
    c.ok(
        "n1",
        "rhapsody resource defaults update resource-stickiness=100 && rhapsody property set dc-deadtime=5s",
    );
    c.ok("n1", "rhapsody resource create app ocf:logged:Dummy --wait=60");

    a_firewalled_host_is_backed_out(c);
    // Pacemaker fences an added node that has no state as soon as another one joins.
    c.ok(
        "n1",
        "rhapsody host auth n3 addr=10.77.0.13 -u hacluster -p rhapsody && rhapsody cluster node add n3",
    );
    c.ok("n1", "rhapsody property set no-quorum-policy=ignore && rhapsody cluster stop n2 --force");
    c.ok(
        "n1",
        "rhapsody cluster start n2 --wait=120 && rhapsody status wait 60 && rhapsody cluster node remove n3",
    );
    c.ok("n1", "rhapsody property set no-quorum-policy=");
    assert!(!join(c, "n3", &token(c, "n2", "n3")).all().contains("No device"));
    c.see("n3", "all are members", 60, |v| v.all_online(3));
    assert!(!c.ok("n1", "rhapsody stonith history").contains(" of n"), "a node was fenced");

    a_node_is_taken_back_only_once_it_is_down(c);
    assert_eq!(c.ok("n1", &format!("cat {ACTIONS}")), "start n1\n", "the service was disturbed");
}

fn a_firewalled_host_is_backed_out(c: &Cluster) {
    c.ok("n2", "nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }'");
    c.ok("n2", "nft add rule inet t c udp dport 5405 drop");
    let for_n2 = token(c, "n1", "n2");
    let as_bearer =
        format!("curl -sk -H 'Authorization: Bearer {for_n2}' https://10.77.0.11:2224/v1/cluster");
    assert_eq!(c.ok("n2", &format!("{as_bearer} -o /dev/null -w '%{{http_code}}'")), "401");
    c.refused("n2", &join_line(&for_n2), &["5405/udp", "the cluster is as before"]);
    c.ok("n1", "! grep -w n2 /etc/corosync/corosync.conf");
    c.ok("n2", "test ! -e /etc/corosync/authkey && ! grep -s token /var/lib/rhapsody/pcsd/known-hosts");
    c.refused("n3", &format!("{} --force", join_line(&for_n2)), &[NOT_ACCEPTED]);
    c.ok("n2", "nft delete table inet t");
    assert!(join(c, "n2", &for_n2).all().contains("n2 uses 10.77.0.12 on link 0"));
}

fn a_node_is_taken_back_only_once_it_is_down(c: &Cluster) {
    const CREATE: &str = "rhapsody cluster join-token create n3";
    c.ok("n1", "rhapsody node attribute n3 rack=7 && rhapsody constraint location app avoids n3");
    c.refused("n1", CREATE, &["still runs"]);
    c.ok("n1", "rhapsody cluster stop n3");
    let early = token(c, "n1", "n3");
    c.ok("n1", "rhapsody cluster start n3 --wait=120");

    // The cluster loses n3, and cannot fence it.
    c.ok("n1", "rhapsody stonith update fence pcmk_host_list=n1,n2 && rhapsody status wait 60");
    c.must(&["partition", "n1,n2", "/", "n3"]);
    c.shows("n1", "rhapsody status", &["n3: UNCLEAN"]);
    c.refused("n1", CREATE, &["neither stopped nor been fenced"]);
    c.ok("n3", "rhapsody cluster destroy --yes && systemctl stop rhapsody-pcsd");
    c.ok("n3", "rm -r /var/lib/rhapsody/pcsd/* /var/lib/pcsd/*; systemctl start rhapsody-pcsd");
    c.must(&["heal"]);
    c.refused("n3", &join_line(&early), &["rhapsody stonith confirm n3"]);
    c.refused("n1", "rhapsody cluster start n3", &["cluster join-token create"]);

    c.ok("n1", "rhapsody stonith confirm n3 --yes");
    c.shows("n1", "rhapsody status", &["OFFLINE: [ n3 ]"]);
    assert!(join(c, "n3", &early).all().contains("No device can fence 'n3'"));
    c.shows("n3", "rhapsody node attribute; rhapsody constraint", &["rack=7", "n3"]);
    c.on_each(|node| assert_eq!(c.ok(node, "rhapsody pcsd status").matches("Online").count(), 3));
}
