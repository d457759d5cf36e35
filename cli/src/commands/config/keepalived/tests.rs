//! Tests of `config import-keepalived`, from the text of keepalived.conf to the cluster file.

use super::syntax::Source;
use super::*;
use std::path::Path;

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
    texts
        .iter()
        .zip(1..)
        .map(|(text, number)| {
            Ok((format!("n{number}"), NodeFile { path: "k.conf".into(), items: parse(text)? }))
        })
        .collect()
}

fn imported(texts: &[&str]) -> Result<String, String> {
    import(node_files(texts)?, Omissions::default(), false).map(|(text, _)| text)
}

fn imported_with_force(texts: &[&str]) -> Result<String, String> {
    import(node_files(texts)?, Omissions::default(), true).map(|(text, _)| text)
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
    let text =
        PRIMARY.replace("nopreempt", "use_vmac").replace("110", "HIGH") + "virtual_server 192.0.2.10 80 {\n}";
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
    let words: Vec<&str> = PRIMARY
        .split(' ')
        .chain(["é", "\0", "\"", "\\", "{", "}", "\n", "${A}", "\n$A=\\\n", "@a", "${"])
        .collect();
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

#[test]
fn the_backups_scripts_also_run_at_the_start_of_a_node_without_the_addresses() {
    let with = |lines: &str| imported(&[&PRIMARY.replace("nopreempt", lines)]).unwrap();
    assert!(!with("").contains("on_backup"));
    assert_has(
        &with("notify_backup /bin/demote"),
        &[
            r#"parameters = { on_stop = "/bin/demote" }"#,
            r#"parameters = { addresses = "192.0.2.10", on_backup = "/bin/demote" }"#,
            "[clones.VI_1-backup-clone]",
            "first = \"VI_1-backup-clone\"\nthen = \"VI_1\"",
        ],
    );
    assert_has(
        &with("notify_backup /bin/demote\nnotify /bin/n"),
        &[
            "on_backup = \"/bin/n INSTANCE VI_1 BACKUP 0\"",
            "[clones.VI_1-backups-clone]",
            "never FAULT or STOP",
        ],
    );
    assert_has(&with("notify_fault /bin/f"), &["notify_fault runs whenever the addresses leave a node"]);
}

#[test]
fn two_nodes_get_a_warning_of_wait_for_all() {
    assert_has(&imported(&[PRIMARY, PRIMARY]).unwrap(), &["wait_for_all"]);
    assert_has(&imported(&[PRIMARY; 3]).unwrap(), &["more than half of its nodes"]);
}

#[test]
fn settings_without_an_effect_are_listed_whatever_their_value() {
    let lines = "checker_no_swap\ndefault_interface eth0\n$ID=a\n@main router_id ${ID}\nvrrp_netlink_cmd_rcv_bufs_force on";
    let file = imported(&[&PRIMARY.replace("router_id LB1", lines)]).unwrap();
    assert_has(&file, &["checker_no_swap, default_interface, router_id, vrrp_netlink_cmd_rcv_bufs_force\n"]);
}

#[test]
fn a_variable_is_the_only_cause_of_its_refusal() {
    let definitions = "@main $NET=192.0.2\n$BLOCK= \\\n a { \\\n it's\n";
    for (old, new, cause) in [
        ("192.0.2.10/24", "${NET}.10/24", "k.conf:18: the variable $NET is not expanded"),
        ("110", "$HIGH", "k.conf:15: the variable $HIGH is"),
        ("'now master'", "$NET", "k.conf:21: the variable $NET is"),
        ("/usr/local", "${_PWD}", "k.conf:21: the variable $_PWD is"),
        ("nopreempt", "$BLOCK", "k.conf:13: the variable $BLOCK is"),
        ("priority", "@main priority", "k.conf:15: the condition @main is"),
    ] {
        let error = imported(&[&format!("{definitions}{}", PRIMARY.replace(old, new))]).unwrap_err();
        assert!(error.contains(cause) && error.lines().count() == 2, "{error}");
    }
    assert!(imported(&[&PRIMARY.replace("'now master'", "$HOME $1")]).is_ok(), "these are for the script");
    assert_has(&parse("include ${_PWD}/*.conf").unwrap_err(), &["the variable $_PWD"]);
}

#[test]
fn typographic_quotes_are_refused() {
    for line in ["script “/bin/check”", "script “/bin/check now”"] {
        let error = imported(&[&format!("{PRIMARY}vrrp_script s {{\n{line}\n}}")]).unwrap_err();
        assert_has(&error, &["'script' has typographic quotes"]);
    }
}

/// Imports n1/k.conf and n2/k.conf from a directory with these files. Each main file is [`PRIMARY`] after `head`, in
/// which `DIR` stands for that directory.
fn imported_from_disk(head: &str, files: &[(&str, &str)]) -> Result<String, String> {
    let temp = tempfile::tempdir().unwrap();
    let directory = temp.path().to_str().unwrap();
    let main =
        format!("{}\n{}", head.replace("DIR", directory), PRIMARY.replace("include scripts.conf", SCRIPTS));
    for (name, text) in [("n1/k.conf", main.as_str()), ("n2/k.conf", &main)].iter().chain(files) {
        let path = temp.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    let files = files::Files::default();
    let node_files =
        read_arguments(&["n1", "n2"].map(|node| format!("{node}={directory}/{node}/k.conf")), &files)?;
    import(node_files, Omissions { warnings: files.into_warnings(), ..Omissions::default() }, false)
        .map(|(text, _)| text)
}

#[test]
fn an_include_that_serves_all_nodes_gets_a_warning() {
    let files = [("n1/a.conf", ""), ("n2/a.conf", ""), ("shared.conf", "")];
    let warns =
        |head| imported_from_disk(head, &files).unwrap().contains("is read from this machine for all nodes");
    assert!(warns("include DIR/shared.conf") && warns("include ../shar*.conf"));
    assert!(!warns("include /etc/keepalived/a.conf\ninclude /etc/keepalived//a*.conf\ninclude a.conf"));
}

#[test]
fn includes_have_a_limit_in_total() {
    let large = format!("#{}", "x".repeat(1_000_000));
    let import = |count| imported_from_disk(&"include ../large\n".repeat(count), &[("large", &large)]);
    assert!(import(4).is_ok());
    assert_has(&import(5).unwrap_err(), &["k.conf:5: the included files are larger than the limit of 4 MiB"]);
}

#[test]
fn a_check_script_is_searched_in_the_copy_of_its_node() {
    let head = "vrrp_script s {\n script \"/bin/sh /etc/keepalived/no-such-check.sh\"\n}\n\
                vrrp_instance VI_2 {\n virtual_ipaddress { 192.0.2.11 }\n track_script { s }\n}";
    let import = |text| {
        imported_from_disk(head, &[("n1/no-such-check.sh", "true"), ("n2/no-such-check.sh", text)]).unwrap()
    };
    assert!(!import("exit 1").contains("check script"));
    assert_has(
        &import("pidof nginx || systemctl stop keepalived"),
        &["The check script s stops keepalived."],
    );
    assert_has(&imported_from_disk(head, &[]).unwrap(), &["no-such-check.sh cannot be read on this machine"]);
}

/// keepalived 2.2.7 passes these priorities to its `notify` script.
#[test]
fn a_master_without_a_priority_has_the_highest() {
    let file = |state| format!("vrrp_instance a {{\n state {state}\n virtual_ipaddress {{ 192.0.2.10 }}\n}}");
    let scores = ["node = \"n1\"\nscore = 100", "node = \"n2\"\nscore = 255"];
    assert_has(&imported(&[&file("BACKUP"), &file("MASTER")]).unwrap(), &scores);
}

#[test]
fn a_node_without_an_instance_is_named() {
    for text in ["", "global_defs {\n}\n"] {
        assert_has(&imported(&[PRIMARY, text]).unwrap(), &["no address may run on n2"]);
    }
}
