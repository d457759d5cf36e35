use super::released::{parse_advice, parse_sentence};
use super::*;
use crate::readiness::Finding;
use serde_json::{from_value, json};
use std::collections::BTreeSet;

/// Some rows share the id of another one, so that one acknowledgement covers both.
fn findings() -> impl Iterator<Item = Kind> {
    let kinds = ROWS.iter().map(|row| row.kind).filter(|kind| !kind.check_code().is_empty());
    kinds.filter(|kind| {
        !matches!(kind, Kind::Unknown | Kind::DropInIgnored | Kind::CertificateExpired | Kind::NotYetRunning)
    })
}

#[test]
fn each_finding_has_its_own_code() {
    let mut codes = BTreeSet::new();
    for kind in findings() {
        assert!(codes.insert(kind.check_code()), "{kind:?}");
    }
}

#[test]
fn the_id_of_an_older_pcsd_gives_the_same_subjects() {
    for kind in findings() {
        let item = match kind {
            Kind::OperationTimeout => "migrate_to",
            Kind::NotSwitched => "pdu",
            _ => "/etc/systemd/system/shop@.service",
        };
        let sent = kind.says("text").of("NODE").on("n2").item(item);
        let read = Condition::from(&sent.to_finding());
        assert_eq!((read.kind, read.id()), (kind, sent.id()));
        for (word, subject, expected) in [("NODE", read.node(), "n2"), ("RESOURCE", read.resource(), "NODE")]
        {
            assert_eq!(subject == expected, kind.row().id.contains(word), "{kind:?}");
        }
    }
}

#[test]
fn an_unknown_code_keeps_its_id_and_its_error_flag() {
    for (id, error) in [("new-fault@a@b", true), ("link-down", false), ("", true)] {
        let finding = Finding { id: id.to_owned(), error, text: "t".to_owned(), ..Finding::default() };
        let read = Condition::from(&finding);
        assert_eq!((read.kind, read.denies_readiness(), read.to_finding()), (Kind::Unknown, error, finding));
    }
}

#[test]
fn each_version_reads_the_others_findings() {
    let fix = Advice::after("run", "rhapsody cluster sync corosync").on("n1");
    let sent = Kind::PathMissing.says("gone").item("/a").of("web").on("n2").fix(fix);
    assert_eq!(from_value::<Condition>(json!(sent)).unwrap(), sent);
    assert_eq!(from_value::<Finding>(json!(sent)).unwrap(), sent.to_finding());
    assert_eq!(from_value::<Condition>(json!(sent.to_finding())).unwrap().to_finding(), sent.to_finding());
    let mut newer = json!(sent.error(true));
    (newer["data"]["kind"], newer["id"]) = (json!("NewFault"), json!("new-fault@n2"));
    let read = from_value::<Condition>(newer).unwrap();
    assert!(read.kind == Kind::Unknown && read.is_error && read.id() == "new-fault@n2");
}

#[test]
fn only_the_commands_for_the_cluster_are_taken_out_of_a_sentence() {
    for (text, expected) in [
        ("rhapsody resource clear a n2", &["rhapsody resource clear a n2"][..]),
        ("if it is right: rhapsody cluster copy /a", &["rhapsody cluster copy /a"]),
        (
            "run 'rhapsody node drain n1' and 'rhapsody log' later",
            &["rhapsody node drain n1", "rhapsody log"],
        ),
        ("run 'rhapsody stonith test n1' on another node", &[]),
        ("run 'systemctl stop rhapsody-core'", &[]),
    ] {
        assert_eq!(Vec::from_iter(parse_advice(text).commands.iter().map(|it| it.line.as_str())), expected);
    }
}

#[test]
fn parsing_changes_no_text() {
    let pieces =
        ["rhapsody ", " 'rhapsody ", "'", ": ", "; ", " ", "(", "é", "log", " on ", ".", ": rhapsody "];
    let mut state = 1_usize;
    for length in (0..5000).map(|number| number % 9) {
        let mut piece = || {
            state = state.wrapping_mul(1_103_515_245).wrapping_add(12_345);
            pieces[(state >> 16) % pieces.len()]
        };
        let text: String = (0..length).map(|_| piece()).collect();
        assert_eq!(parse_advice(&text).to_string(), text);
        assert_eq!(parse_sentence(Kind::Unknown, &text).sentence(), text);
    }
}
