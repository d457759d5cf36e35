//! Renewed certificates, and the site's authority.

use crate::common::*;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use serde_json::{Value, json};

fn authority() -> CertifiedIssuer<'static, KeyPair> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// Returns the parameters of a request that installs a certificate from this authority.
fn issued(name: &str, authority: &CertifiedIssuer<'_, KeyPair>) -> Value {
    let key = KeyPair::generate().unwrap();
    let certificate = CertificateParams::new([name.to_owned()]).unwrap().signed_by(&key, authority).unwrap();
    json!({"certificate": certificate.pem(), "key": key.serialize_pem(), "force_flags": ["FORCE"]})
}

/// Replaces the files as a renewal job does, and waits until they are served.
async fn renew(pcsd: &Pcsd, pair: &Value) {
    let count = || pcsd.log().matches("pcsd.crt is applied").count();
    let before = count();
    for (file, field) in [("pcsd.key", "key"), ("pcsd.crt", "certificate")] {
        std::fs::write(pcsd.root.join("var/lib/rhapsody/pcsd").join(file), pair[field].as_str().unwrap())
            .unwrap();
    }
    until(async || count() > before).await;
}

pub async fn state(from: &Pcsd, token: &str, node: &str) -> Value {
    let command = json!({
        "command_name": "rhapsody.pcsd.status",
        "params": {"nodes": [node]},
        "options": {"request_timeout": 60},
    });
    from.post_json(token, "/api/v2/task/run", &command.to_string()).await.1["result"][node].take()
}

#[tokio::test]
async fn a_new_certificate_is_accepted_only_from_a_holder_of_the_cluster_key() {
    let (mut hosts, token) = three().await;
    hosts[0].run_command(&token, "cluster.setup", three_nodes(json!({}))).await;
    rhapsody_host::files::write_whole(&hosts[2].root.join("etc/corosync/authkey"), &[7; 256], 0o400).unwrap();
    for (at, name, expected) in [(1, "n2", "Online"), (2, "n3", "Unable to authenticate")] {
        renew(&hosts[at], &issued(name, &authority())).await;
        // An open connection would keep the old certificate.
        hosts[at].terminate();
        hosts[at].start_again();
        until(async || state(&hosts[0], &token, name).await == expected).await;
    }
}

#[tokio::test]
async fn the_authority_replaces_pins() {
    let (one, two, site) = (Pcsd::start(), Pcsd::start(), authority());
    let (token, file) = (one.token().await, one.root.join("etc/rhapsody/ca.pem"));
    let auth = async || {
        let dest = json!([{"addr": "127.0.0.1", "port": two.port}]);
        let host = json!({"username": "hacluster", "password": PASSWORD, "dest_list": dest});
        one.run_command(&token, "auth.auth_hosts", json!({"hosts": {"two": host}})).await["reports"]
            .to_string()
    };
    assert!(auth().await.contains("AUTHORIZATION_SUCCESSFUL"));
    for (text, reason) in
        [("junk".to_owned(), "no PEM certificate"), (site.pem(), "none of these authorities")]
    {
        std::fs::write(&file, text).unwrap();
        assert!(auth().await.contains(reason), "{}", auth().await);
    }
    renew(&two, &issued("other", &site)).await;
    assert!(auth().await.contains("do not include two or 127.0.0.1"), "{}", auth().await);
    renew(&two, &issued("two", &site)).await;
    assert_eq!(state(&one, &token, "two").await, "Online");

    let refused = one.run_command(&token, "rhapsody.pcsd.certkey", issued("one", &authority())).await;
    assert_eq!(codes(&refused), ["INVALID_CERTIFICATE"]);
    let installed = one.run_command(&token, "rhapsody.pcsd.certkey", issued("one", &site)).await;
    assert_eq!(installed["task_finish_type"], "SUCCESS", "{installed}");
}

#[tokio::test]
async fn a_pin_survives_a_token_and_force_for_another_host() {
    let (hosts, token) = three().await;
    let dest = |n: usize| json!([{"addr": "127.0.0.1", "port": hosts[n - 1].port}]);
    let run = async |command: &str, params: Value| {
        hosts[0].run_command(&token, command, params).await["task_finish_type"] == "SUCCESS"
    };
    let log_in = async |n: usize, flags: &[&str]| {
        let host = json!({"username": "hacluster", "password": PASSWORD, "dest_list": dest(n)});
        run("auth.auth_hosts", json!({"hosts": {format!("n{n}"): host}, "force_flags": flags})).await
    };
    let with_token = json!({"hosts": {"n2": {"dest_list": dest(2)}}, "token": hosts[1].token().await});
    renew(&hosts[1], &issued("n2", &authority())).await;
    assert!(!run("rhapsody.host.auth_token", with_token.clone()).await);
    assert!(log_in(3, &["FORCE"]).await && !log_in(2, &[]).await);
    assert!(run("rhapsody.host.auth_token_forced", with_token.clone()).await && log_in(2, &[]).await);
    // This comes last, because its connection stays open across the next renewal.
    assert!(run("rhapsody.host.auth_token", with_token).await);
    renew(&hosts[1], &issued("n2", &authority())).await;
    assert!(!log_in(2, &[]).await);

    // The pins are lost with a damaged file. Forcing one host does not accept the others.
    std::fs::write(hosts[0].root.join("var/lib/rhapsody/pcsd/known-hosts"), "{").unwrap();
    assert!(!log_in(3, &[]).await && log_in(3, &["FORCE"]).await && log_in(3, &[]).await);
    assert!(!log_in(2, &[]).await && log_in(2, &["FORCE"]).await);
}

#[tokio::test]
async fn no_password_is_sent_if_the_pins_cannot_be_read() {
    let pcsd = Pcsd::start();
    let token = pcsd.token().await;
    let of_newer_version = r#"{"format_version": 2, "data_version": 1, "known_hosts": {}}"#;
    std::fs::write(pcsd.root.join("var/lib/rhapsody/pcsd/known-hosts"), of_newer_version).unwrap();
    let peer = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    peer.set_nonblocking(true).unwrap();
    let dest = json!([{"addr": "127.0.0.1", "port": peer.local_addr().unwrap().port()}]);
    let host = json!({"username": "hacluster", "password": PASSWORD, "dest_list": dest});

    for flags in [json!([]), json!(["FORCE"])] {
        let params = json!({"hosts": {"two": host}, "force_flags": flags});
        let refused = pcsd.run_command(&token, "auth.auth_hosts", params).await;
        assert_eq!(codes(&refused), ["UNABLE_TO_READ_KNOWN_HOSTS"]);
        assert!(refused["reports"].to_string().contains("known-hosts: "), "no cause is given: {refused}");
        assert_eq!(peer.accept().unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
    }
}
