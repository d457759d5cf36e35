//! Tests of `config import-keepalived`, from the text of keepalived.conf to the cluster file.

use super::syntax::Source;
use super::*;

/// The file of the preferred node. It includes [`SCRIPTS`].
const PRIMARY: &str = r#"! Configuration File for keepalived
global_defs
{
    router_id LB1   # the name
}
include scripts.conf
vrrp_instance VI_1 {
    state BACKUP
    nopreempt
    interface eth0
    priority 110
    authentication { auth_pass 1111 }
    virtual_ipaddress {
        192.0.2.10/24 label eth0:1
    }
    track_script { haproxy }
    notify_master "/usr/local/bin/role 'now master'" joe
}
"#;
/// The content of scripts.conf, with DOS line ends.
const SCRIPTS: &str =
    "vrrp_script haproxy{\r\n script \"killall -0 haproxy\"\r\n weight -20\r\n fall 2\r\n}\r\n";

/// Parses `text` as k.conf. An include of any file but scripts.conf yields `text` again.
fn parse(text: &str) -> Result<Vec<syntax::Item>, String> {
    let source = |name: &str| {
        let text = if name == "scripts.conf" { SCRIPTS } else { text };
        Source { path: name.into(), text: text.to_owned() }
    };
    syntax::parse(&source("k.conf"), &|_: &Path, name: &str| Ok(vec![source(name)]))
}

/// Parses the texts as the files of the nodes n1, n2 and so on.
fn node_files(texts: &[&str]) -> Result<NodeFiles, String> {
    texts.iter().zip(1..).map(|(text, number)| Ok((format!("n{number}"), parse(text)?))).collect()
}

fn imported(texts: &[&str]) -> Result<String, String> {
    import(&node_files(texts)?, false).map(|(text, _)| text)
}

fn imported_with_force(texts: &[&str]) -> Result<String, String> {
    import(&node_files(texts)?, true).map(|(text, _)| text)
}

fn assert_has(text: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in:\n{text}"));
}

#[test]
fn two_nodes_become_one_group() {
    let backup =
        PRIMARY.replace("110", "100").replace("VI_1", "other").replace("track_script { haproxy }", "");
    assert_has(
        &imported(&[PRIMARY, &backup]).unwrap(),
        &[
            "# Not needed without VRRP: authentication, router_id\n",
            r#"parameters = { ip = "192.0.2.10", cidr_netmask = 24, nic = "eth0", iflabel = "1" }"#,
            r#"parameters = { on_start = "/usr/local/bin/role 'now master'", user = "joe" }"#,
            r#"parameters = { command = "killall -0 haproxy", fall = "2", rise = "1" }"#,
            "members = [\"ip-192-0-2-10\", \"VI_1-notify\"]\nmeta = { resource-stickiness = 100000 }",
            // 130 against 120 while the script passes on n1, and 110 against 120 when it fails.
            "node = \"n1\"\nscore = 110",
            "node = \"n2\"\nscore = 120",
            "rule = \"passes-haproxy-check eq 1 and (#uname eq n1)\"\nscore = 20",
            "rule = \"passes-eth0-check eq 0\"\nscore = \"-INFINITY\"",
        ],
    );
}

#[test]
fn a_sync_group_joins_its_instances() {
    let sync_group = "vrrp_sync_group both {\n group {\n VI_1\n VI_2\n }\n notify /bin/n\n}\n\
                vrrp_instance VI_2 {\n virtual_ipaddress { 2001:db8::1 dev eth1 }\n}";
    assert_has(
        &imported(&[&format!("{PRIMARY}{sync_group}")]).unwrap(),
        &[
            "[groups.both]\nmembers = [\"ip-192-0-2-10\", \"ip-2001-db8--1\", ",
            "\"/bin/n GROUP both MASTER 0\"",
        ],
    );
}

#[test]
fn unsupported_settings_are_refused_with_name_and_line() {
    let text = PRIMARY.replace("nopreempt", "use_vmac").replace("110", "$HIGH")
        + "virtual_server 192.0.2.10 80 {\n}";
    let refusals = [
        "k.conf:9: 'use_vmac' has no equivalent",
        "k.conf:11: 'priority' needs",
        "k.conf:19: 'virtual_server'",
    ];
    assert_has(&imported(&[&text]).unwrap_err(), &refusals);
    assert_has(&imported_with_force(&[&text]).unwrap(), &refusals);
}

#[test]
fn instances_that_share_only_some_addresses_are_an_error_even_with_force() {
    let two_addresses = PRIMARY.replace("eth0:1", "eth0:1\n192.0.2.11");
    assert_has(&imported_with_force(&[PRIMARY, &two_addresses]).unwrap_err(), &["both have 192.0.2.10"]);
}

#[test]
fn syntax_errors_are_reported() {
    for (text, problem) in [
        ("a {\n b {\n}", "k.conf:1: the block of 'a' is not closed"),
        ("a\n}", "k.conf:2: '}' closes no block"),
        ("a \"b", "k.conf:1: a quote is not closed"),
        ("include k.conf", "does a file include itself?"),
        ("include {a,b}.conf", "without braces"),
    ] {
        assert_has(&parse(text).unwrap_err(), &[problem]);
    }
}

#[test]
fn shuffled_words_give_an_error_or_a_file_that_can_be_read() {
    let mut random = fastrand::Rng::with_seed(1);
    let mut accepted = 0;
    let words: Vec<&str> = PRIMARY.split(' ').chain(["é", "\0", "\"", "\\", "{", "}", "\n"]).collect();
    for _ in 0..1000 {
        let mut text: Vec<&str> = PRIMARY.split(' ').collect();
        for _ in 0..random.usize(1..4) {
            let at = random.usize(..text.len());
            text[at] = words[random.usize(..words.len())];
        }
        if let Ok(file) = imported_with_force(&[&text.join(" "), PRIMARY]) {
            assert!(rhapsody_ops::plan::Wanted::parse(&file).is_ok(), "{file}");
            accepted += 1;
        }
    }
    assert!(accepted > 100, "too few of the inputs were valid to test the output");
}
